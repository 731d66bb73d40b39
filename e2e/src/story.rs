//! The story that the demo shows and the e2e test asserts: one change, from a person's request to a pod's read.

mod config_set;
mod day_two;
mod failover;
mod govern;
mod install;
mod lifecycle;
mod measure;
mod outage;
mod people;
mod plugin;
mod publish;
mod reading;
mod readme;
mod recording;
mod rollout;
mod rollout_cases;
mod rollout_variants;
pub mod shell;
mod teams;

use std::path::PathBuf;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use crate::harness::console::{Console, PollResult};
use crate::harness::images::{self, Replacement};
use crate::harness::kubectl::{Kubectl, check_condition};
use crate::harness::kubernetes::Kubernetes;
use crate::harness::release::Release;
use anyhow::Context as _;
use serde_json::Value;

pub use crate::compat::story::*;
pub use crate::harness::kubernetes::{INSTALL_MANIFEST, NAMESPACE, SYSTEM_NAMESPACE};
pub use day_two::reconfigure_during_reads;
pub use govern::loosen_governance;
pub use lifecycle::LIFECYCLE_STEPS;
pub use measure::{measure_approval_to_read, median};
pub use readme::run_quick_start;
pub use recording::record_resources;
pub use rollout_cases::RolloutCases;
pub use rollout_variants::OPERATOR_KILL_STEPS;

/// What the story declares, and whoever tries Confman.
const SAMPLES: &str = "manifests/samples/";
/// Name of the `ConfmanCluster`, and of its client Service.
pub const CLUSTER: &str = "demo";
/// Name of the `ConfigNamespace`.
pub const CONFIG_NAMESPACE: &str = "payments";
/// Its path.
pub const PATH: &str = "/teams/payments";
/// The key that is changed.
pub const KEY: &str = "api-version";
/// The same as people call it.
pub const QUALIFIED_KEY: &str = "payments/api-version";
/// Secret with the API key of the pod that reads.
pub const READER_KEY_SECRET: &str = "reader-api-key";
/// The person who asks.
pub const REQUESTER: &str = "ada";
/// The person who approves.
pub const APPROVER: &str = "bob";

/// One step: what it is called, why it matters, what it does, and what to look at when it fails.
pub struct Step {
    /// What happens.
    pub title: &'static str,
    /// Why one should care, in a sentence.
    pub why: &'static str,
    run: fn(&mut DemoContext<'_>) -> anyhow::Result<String>,
    diagnostics: &'static [&'static str],
}

/// What the steps share.
pub struct DemoContext<'a> {
    /// Where it is shown.
    pub console: &'a Console,
    /// Where it plays.
    pub kubernetes: &'a Kubernetes,
    /// What people have at hand: the plugin too, in the Kubernetes namespace of the samples.
    pub kubectl: Kubectl,
    /// Pod that led when the story last looked.
    pub leader: String,
    /// Values of the story's key and their versions, in their order.
    pub published: Vec<(String, u64)>,
    /// Name of the request that waits for a review.
    pub open: String,
    /// What manifests say instead of the names of the images, and of the person who installs.
    replacements: Vec<Replacement>,
    /// The release that runs instead of this build, and the directory with its binaries.
    released: Option<(Release, PathBuf)>,
    /// Where such manifests are written, and stay for as long as this Kubernetes does.
    dir: PathBuf,
    /// Part of the name of each request that is made by hand, so that the story can be played again on the same Kubernetes.
    run_id: String,
}

impl<'a> DemoContext<'a> {
    fn new(console: &'a Console, kubernetes: &'a Kubernetes) -> anyhow::Result<Self> {
        let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).context("read the clock")?;
        let mut kubectl = shell::set_up(kubernetes)?;
        let colours = if console.has_colour() {
            "CLICOLOR_FORCE"
        } else {
            "NO_COLOR"
        };
        kubectl.variables.push((colours, "1".to_owned()));
        Ok(Self {
            console,
            kubernetes,
            kubectl,
            leader: String::new(),
            published: Vec::new(),
            open: String::new(),
            replacements: Vec::new(),
            released: None,
            dir: kubernetes.dir()?,
            run_id: format!("{:x}", since_epoch.as_secs()),
        })
    }

    fn use_release(&mut self, binaries: PathBuf) -> anyhow::Result<()> {
        self.released = Some((Release::of_binaries(&binaries)?, binaries));
        Ok(())
    }

    /// Release 0.1.0 has no Kubernetes logins, `ConfigSet` or rollouts.
    fn runs_first_release(&self) -> bool {
        matches!(&self.released, Some((release, _)) if release.cluster_version == 1)
    }

    /// Remembers what went live; numbers of versions have no gaps.
    fn record_published(&mut self, value: &str, version: u64) -> anyhow::Result<()> {
        if let Some((_, before)) = self.published.last() {
            anyhow::ensure!(version == before + 1, "published as version {version} after {before}");
        }
        self.published.push((value.to_owned(), version));
        Ok(())
    }

    /// Runs `kubectl` as the admin, and shows the command and its output.
    fn run_as_admin(&self, arguments: &[&str]) -> anyhow::Result<String> {
        self.kubectl.run(self.console, None, arguments)
    }

    /// Waits until `look` finds something in an object of the samples' Kubernetes namespace.
    fn wait_for<T>(
        &self,
        kind: &str,
        name: &str,
        check: impl Fn(&Value) -> anyhow::Result<PollResult<T>>,
    ) -> anyhow::Result<T> {
        let object = (NAMESPACE, kind, name);
        self.kubectl.wait_for(self.console, object, STEP_TIMEOUT, check)
    }

    /// Waits until `condition` of such an object is true, and returns the object.
    fn await_condition(&self, kind: &str, name: &str, condition: &str) -> anyhow::Result<Value> {
        self.wait_for(kind, name, |object| {
            Ok(check_condition(object, condition).map(|()| object.clone()))
        })
    }

    /// Name of one of this run's requests that are made by hand.
    fn request_name(&self, suffix: &str) -> String {
        format!("{KEY}-{suffix}-{}", self.run_id)
    }

    /// A copy of the manifest at `path` that fits this Kubernetes.
    fn prepare_manifest(&self, path: &str) -> anyhow::Result<String> {
        images::copy_manifest(path, &self.dir, &self.replacements)
    }
}

const OPERATOR_LOGS: &str = "kubectl -n confman-system logs deployment/confman-operator --tail=50";
const ADMISSION_LOGS: &str = "kubectl -n confman-system logs deployment/confman-admission --tail=50";
const CLUSTER_STATUS: &str = "kubectl -n confman-demo describe confmancluster demo";
const NODE_LOGS: &str = "kubectl -n confman-demo logs demo-0 --tail=50";
const READER_LOGS: &str = "kubectl -n confman-demo logs reader --tail=20";
const PODS: &str = "kubectl get pods -A -o wide";
const EVENTS: &str = "kubectl get events -A --sort-by=.lastTimestamp";
const CONFIG_SETS: &str = "kubectl -n confman-demo get configsets -o yaml";
const ROLLOUT_STATUS: &str = "kubectl -n confman-demo get confignamespace checkout -o jsonpath={.status}";
const REQUESTS: &str = "kubectl -n confman-demo get publishrequests -o yaml";

/// The story, in order. The Kubernetes itself comes up before it.
pub const DEMO_STEPS: &[Step] = &[
    Step {
        title: "Images of the programs are made and loaded",
        why: "Without a Docker daemon: the stripped program and the libraries it links to, nothing else.",
        run: install::load_images,
        diagnostics: &[PODS],
    },
    Step {
        title: "Kinds, operator and admission are installed with Helm",
        why: "Two charts: the definitions outlive everything, the rest can be removed and brought back.",
        run: install::install_operator,
        diagnostics: &[OPERATOR_LOGS, ADMISSION_LOGS, PODS, EVENTS],
    },
    Step {
        title: "A cluster of three nodes and the namespaces of three teams are declared",
        why: "Who may do what, and how many must approve, stands in manifests.",
        run: install::apply_samples,
        diagnostics: &[CLUSTER_STATUS, NODE_LOGS, OPERATOR_LOGS, ADMISSION_LOGS, PODS, EVENTS],
    },
    Step {
        title: "ada applies a ConfigSet; bob approves, and its keys go live together",
        why: "Values live in a manifest. Each edit of it, a revert included, becomes one reviewed request.",
        run: config_set::publish,
        diagnostics: &[CONFIG_SETS, REQUESTS, OPERATOR_LOGS, ADMISSION_LOGS],
    },
    Step {
        title: "ada asks for a change, and cannot approve it herself",
        why: "Four eyes, always: there is no flag and no role that lifts this.",
        run: people::submit,
        diagnostics: &[REQUESTS, OPERATOR_LOGS, ADMISSION_LOGS],
    },
    Step {
        title: "cleo may ask but not approve; bob may, and it is published",
        why: "Whoever approves has read exactly what goes live. The Raft log counts, publishes, and is the record.",
        run: people::approve,
        diagnostics: &[REQUESTS, OPERATOR_LOGS, ADMISSION_LOGS, NODE_LOGS],
    },
    Step {
        title: "The same with nothing but kubectl",
        why: "A request is an object, and its status is an inbox for reviews. The plugin only makes it pleasant.",
        run: publish::publish_with_kubectl,
        diagnostics: &[REQUESTS, OPERATOR_LOGS, ADMISSION_LOGS, NODE_LOGS],
    },
    Step {
        title: "That was a mistake: back to the version before",
        why: "Every version is kept. Going back is a change like any other, with four eyes on it.",
        run: people::roll_back,
        diagnostics: &[REQUESTS, OPERATOR_LOGS, NODE_LOGS],
    },
    Step {
        title: "Teams inherit what holds for all, and may differ",
        why: "The nearest value wins, and each says where it comes from.",
        run: teams::inherit,
        diagnostics: &[REQUESTS, OPERATOR_LOGS, NODE_LOGS],
    },
    Step {
        title: "A pod reads the value over HTTP, through the Service",
        why: "Readers need no Kubernetes API: an API key from a Secret and any node are enough.",
        run: reading::read_from_pod,
        diagnostics: &[NODE_LOGS, PODS, EVENTS],
    },
    Step {
        title: "The leader's pod is deleted; the value is still read",
        why: "The other nodes go on serving what they have applied while they elect a leader.",
        run: failover::delete_leader,
        diagnostics: &[CLUSTER_STATUS, NODE_LOGS, READER_LOGS],
    },
    Step {
        title: "Operator, admission and the API server go away and come back; every read is answered",
        why: "Nodes need none of them to serve. Clusters, requests and the key that signs stamps are found again.",
        run: outage::uninstall_and_reinstall,
        diagnostics: &[OPERATOR_LOGS, ADMISSION_LOGS, READER_LOGS, PODS, EVENTS],
    },
    Step {
        title: "The next change goes live, and the audit trail tells it all",
        why: "One event for each step, chained by hashes, which are computed anew on this machine.",
        run: people::audit,
        diagnostics: &[REQUESTS, CLUSTER_STATUS, OPERATOR_LOGS, NODE_LOGS],
    },
    Step {
        title: "An approved value crashes the canary, and is undone with nobody acting",
        why: "bob approves the change together with its undo. The main Deployment keeps the old values until the canary has passed.",
        run: rollout::crash_canary,
        diagnostics: &[ROLLOUT_STATUS, CONFIG_SETS, OPERATOR_LOGS, PODS],
    },
];

/// How many steps it takes until a cluster serves.
const SETUP_STEPS: usize = 3;

/// Plays the whole story on a Kubernetes that is up.
///
/// # Errors
/// At the first step that fails, after saying what to look at.
pub fn run_demo<'a>(console: &'a Console, kubernetes: &'a Kubernetes) -> anyhow::Result<DemoContext<'a>> {
    run_in_new_context(console, kubernetes, DEMO_STEPS)
}

/// Plays it until a cluster serves, for a test that goes on by itself.
///
/// # Errors
/// As [`play`].
pub fn run_setup<'a>(console: &'a Console, kubernetes: &'a Kubernetes) -> anyhow::Result<DemoContext<'a>> {
    run_in_new_context(console, kubernetes, &DEMO_STEPS[..SETUP_STEPS])
}

/// Plays the whole story on a release: its charts, and its node and operator from `binaries`. [`LIFECYCLE_STEPS`] goes on from there.
///
/// # Errors
/// As [`play`].
pub fn run_demo_on_release<'a>(
    console: &'a Console,
    kubernetes: &'a Kubernetes,
    binaries: PathBuf,
) -> anyhow::Result<DemoContext<'a>> {
    let mut demo = DemoContext::new(console, kubernetes)?;
    demo.use_release(binaries)?;
    demo.run_steps(DEMO_STEPS)?;
    Ok(demo)
}

fn run_in_new_context<'a>(
    console: &'a Console,
    kubernetes: &'a Kubernetes,
    steps: &[Step],
) -> anyhow::Result<DemoContext<'a>> {
    let mut demo = DemoContext::new(console, kubernetes)?;
    demo.run_steps(steps)?;
    Ok(demo)
}

impl DemoContext<'_> {
    /// Plays `steps`, each of which finds what those before it have left.
    ///
    /// # Errors
    /// At the first step that fails, after saying what to look at.
    pub fn run_steps(&mut self, steps: &[Step]) -> anyhow::Result<()> {
        let console = self.console;
        for (index, step) in steps.iter().enumerate() {
            console.step(index + 1, steps.len(), step.title);
            console.explain(step.why);
            let started = Instant::now();
            match (step.run)(self) {
                Ok(result) => console.done(&result, started.elapsed()),
                Err(error) => {
                    console.failed(&format!("{error:#}"));
                    self.print_diagnostics(step);
                    return Err(error.context(format!("step {} failed: {}", index + 1, step.title)));
                }
            }
        }
        Ok(())
    }

    /// Runs the commands that tell most about a failed step, and shows them for the person to go on.
    fn print_diagnostics(&self, step: &Step) {
        self.console.note("\nWhat to look at:");
        for command in step.diagnostics {
            self.console.command(command);
            let arguments: Vec<_> = command.split_whitespace().skip(1).collect();
            match self.kubectl.run_silently(&arguments) {
                Ok(printed) => self.console.output(&last_lines(&printed, 30)),
                Err(error) => self.console.output(&format!("{error:#}")),
            }
        }
    }
}

fn last_lines(text: &str, count: usize) -> String {
    let lines: Vec<_> = text.lines().collect();
    lines[lines.len().saturating_sub(count)..].join("\n")
}

/// Tells how to look around in what the story has left running.
pub fn print_next_steps(console: &Console) {
    console.title("Everything is still running. Try it yourself:");
    console.note(
        "make demo-shell                                            a shell that knows this Kubernetes; in it:\n\
         kubectl confman status                                     how the cluster does, and what waits\n\
         kubectl confman whoami --context ada                       her subject and roles\n\
         kubectl edit configset payments --context ada              change several values in one request\n\
         kubectl confman approve --context bob                      read it, and let it go live\n\
         kubectl get configsets                                     whether the live values equal the manifest\n\
         kubectl confman submit payments/limit 10 --context ada     ask for a change of one key\n\
         kubectl confman watch teams                                see changes as they happen\n\
         \n\
         Try to cheat: approve as ada, or edit a PublishRequest.\n\
         make demo-down                                             removes everything",
    );
}

/// The longest that Kubernetes and Confman may take for one step on two busy cores.
const STEP_TIMEOUT: Duration = Duration::from_mins(5);
