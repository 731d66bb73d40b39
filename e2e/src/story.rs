//! The demo scenario (the "story"), which the end-to-end test also asserts: it installs Confman on Kubernetes and
//! follows changes from a user's request to a pod's read.
//!
//! `DEMO_STEPS` lists the steps, which share a `DemoContext` and are implemented in the submodules.

mod cold_start;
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
mod tutorial;

use std::path::PathBuf;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use crate::harness::console::{Console, PollResult};
use crate::harness::images::{self, Replacement};
use crate::harness::kubectl::{Kubectl, check_condition};
use crate::harness::kubernetes::Kubernetes;
use crate::harness::release::Release;
use anyhow::Context as _;
use confman_api::cluster_version::MIN_SERVING_VERSION;
use serde_json::Value;

pub use crate::harness::kubernetes::{INSTALL_MANIFEST, NAMESPACE, SYSTEM_NAMESPACE};
pub use day_two::reconfigure_during_reads;
pub use govern::loosen_governance;
pub use measure::{measure_approval_to_read, median};
pub use readme::run_quick_start;
pub use recording::record_resources;
pub use rollout_cases::RolloutCases;
pub(crate) use rollout_variants::OPERATOR_KILL_STEPS;
pub use tutorial::{run_config_map_guide_on_new_cluster, run_tutorial_on_new_cluster};

const SAMPLES: &str = "e2e/src/story/samples/";
/// Name of the `ConfmanCluster`, and of its client Service.
pub(crate) const CLUSTER: &str = "demo";
/// Name of the `ConfigNamespace`.
pub(crate) const CONFIG_NAMESPACE: &str = "payments";
pub(crate) const PATH: &str = "/teams/payments";
pub(crate) const KEY: &str = "api-version";
/// That key as the plugin names it: `NAMESPACE/KEY`.
pub(crate) const QUALIFIED_KEY: &str = "payments/api-version";
pub(crate) const READER_KEY_SECRET: &str = "reader-api-key";
pub(crate) const REQUESTER: &str = "ada";
pub(crate) const APPROVER: &str = "bob";

pub struct Step {
    pub title: &'static str,
    /// Printed under the title.
    pub why: &'static str,
    /// Returns a one-line summary.
    run: fn(&mut DemoContext<'_>) -> anyhow::Result<String>,
    /// `kubectl` commands that are run and shown if the step fails.
    diagnostics: &'static [&'static str],
}

pub struct DemoContext<'a> {
    pub console: &'a Console,
    pub kubernetes: &'a Kubernetes,
    /// A `kubectl` that has the plugin and defaults to the samples' Kubernetes namespace.
    pub kubectl: Kubectl,
    /// The pod that was the leader when last checked.
    pub leader: String,
    /// The published values of `KEY` with their versions, oldest first.
    pub published: Vec<(String, u64)>,
    /// Name of the request that is waiting for review.
    pub open: String,
    /// Substitutions in manifests, for the image names and the installing user.
    replacements: Vec<Replacement>,
    /// The release that runs instead of this build, and the directory with its binaries.
    released: Option<(Release, PathBuf)>,
    /// Whether pods read over plain HTTP: a release's default, and an option of this build.
    reads_plain_http: bool,
    /// Directory for the rewritten manifests; it lives as long as the Kubernetes cluster.
    dir: PathBuf,
    /// Suffix for the names of manually created requests, so that the demo can run again on the same cluster.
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
            reads_plain_http: false,
            dir: kubernetes.dir()?,
            run_id: format!("{:x}", since_epoch.as_secs()),
        })
    }

    fn use_release(&mut self, binaries: PathBuf) -> anyhow::Result<()> {
        let release = Release::of_binaries(&binaries)?;
        // This build's plugin refuses such a cluster.
        if release.cluster_version < MIN_SERVING_VERSION {
            shell::link_plugin(self.kubernetes, &binaries.join("kubectl-confman"))?;
        }
        self.released = Some((release, binaries));
        self.reads_plain_http = true;
        Ok(())
    }

    /// Fails if the version numbers have a gap.
    fn record_published(&mut self, value: &str, version: u64) -> anyhow::Result<()> {
        if let Some((_, before)) = self.published.last() {
            anyhow::ensure!(version == before + 1, "published as version {version} after {before}");
        }
        self.published.push((value.to_owned(), version));
        Ok(())
    }

    fn run_as_admin(&self, arguments: &[&str]) -> anyhow::Result<String> {
        self.kubectl.run(self.console, None, arguments)
    }

    fn run_as(&self, user: &str, arguments: &[&str]) -> anyhow::Result<String> {
        self.kubectl.run(self.console, Some(user), arguments)
    }

    /// Runs `kubectl confman approve` in a terminal, confirms its prompt, and returns the output.
    fn approve_as(&self, user: &str, target: &str) -> anyhow::Result<String> {
        let line = self.kubectl.format_command(Some(user), &["confman", "approve", target]);
        self.kubectl.run_confirming_prompts(self.console, &line)
    }

    fn apply(&self, manifest: &str) -> anyhow::Result<()> {
        self.kubectl.run_hiding_output(self.console, &["apply", "-f", manifest])
    }

    fn patch_cluster(&self, patch: &str) -> anyhow::Result<String> {
        self.run_as_admin(&["patch", "confmancluster", CLUSTER, "--type=merge", "-p", patch])
    }

    fn wait_for<T>(
        &self,
        kind: &str,
        name: &str,
        check: impl Fn(&Value) -> anyhow::Result<PollResult<T>>,
    ) -> anyhow::Result<T> {
        let object = (NAMESPACE, kind, name);
        self.kubectl.wait_for(self.console, object, STEP_TIMEOUT, check)
    }

    fn await_condition(&self, kind: &str, name: &str, condition: &str) -> anyhow::Result<Value> {
        self.wait_for(kind, name, |object| {
            Ok(check_condition(object, condition).map(|()| object.clone()))
        })
    }

    fn request_name(&self, suffix: &str) -> String {
        format!("{KEY}-{suffix}-{}", self.run_id)
    }

    /// Applies this run's substitutions and returns the path of the copy.
    fn prepare_manifest(&self, path: &str) -> anyhow::Result<String> {
        images::copy_manifest(path, &self.dir, &self.replacements)
    }
}

const OPERATOR_LOGS: &str = "kubectl -n confman-system logs deployment/confman-operator --tail=50";
const ADMISSION_LOGS: &str = "kubectl -n confman-system logs deployment/confman-admission --tail=50";
const HELM_TEST_LOGS: &str = "kubectl -n confman-system logs confman-check --tail=10";
const CLUSTER_STATUS: &str = "kubectl -n confman-demo describe confmancluster demo";
const NODE_LOGS: &str = "kubectl -n confman-demo logs demo-0 --tail=50";
const READER_LOGS: &str = "kubectl -n confman-demo logs reader --tail=20";
const PODS: &str = "kubectl get pods -A -o wide";
const EVENTS: &str = "kubectl get events -A --sort-by=.lastTimestamp";
const CONFIG_SETS: &str = "kubectl -n confman-demo get configsets -o yaml";
const ROLLOUT_STATUS: &str = "kubectl -n confman-demo get confignamespace checkout -o jsonpath={.status}";
const REQUESTS: &str = "kubectl -n confman-demo get publishrequests -o yaml";

/// The Kubernetes cluster must already be up.
pub(crate) const DEMO_STEPS: &[Step] = &[
    Step {
        title: "Container images are built and loaded",
        why: "No Docker daemon is needed: an image holds little more than the stripped binary and its libraries.",
        run: install::load_images,
        diagnostics: &[PODS],
    },
    Step {
        title: "CRDs, operator and admission are installed with Helm",
        why: "There are two charts: the CRDs survive an uninstall, and everything else can be removed and reinstalled.",
        run: install::install_operator,
        diagnostics: &[HELM_TEST_LOGS, OPERATOR_LOGS, ADMISSION_LOGS, PODS, EVENTS],
    },
    Step {
        title: "A cluster of three nodes and the namespaces of three teams are declared",
        why: "Roles and the number of required approvals are declared in manifests.",
        run: install::apply_samples,
        diagnostics: &[CLUSTER_STATUS, NODE_LOGS, OPERATOR_LOGS, ADMISSION_LOGS, PODS, EVENTS],
    },
    Step {
        title: "ada applies a ConfigSet; bob approves, and its keys go live together",
        why: "Values live in a manifest. Each edit, including a revert, becomes one reviewed request.",
        run: config_set::publish,
        diagnostics: &[CONFIG_SETS, REQUESTS, OPERATOR_LOGS, ADMISSION_LOGS],
    },
    Step {
        title: "ada submits a change, and cannot approve it herself",
        why: "Nobody can approve their own request; no flag or role overrides this.",
        run: people::submit,
        diagnostics: &[REQUESTS, OPERATOR_LOGS, ADMISSION_LOGS],
    },
    Step {
        title: "cleo may submit but not approve; bob approves, and the change is published",
        why: "An approval covers exactly the content that goes live. Approvals and the publication are recorded in the Raft log.",
        run: people::approve,
        diagnostics: &[REQUESTS, OPERATOR_LOGS, ADMISSION_LOGS, NODE_LOGS],
    },
    Step {
        title: "The same workflow with plain kubectl",
        why: "A request is a Kubernetes object, and reviews are added to its status. The plugin is only a convenience.",
        run: publish::publish_with_kubectl,
        diagnostics: &[REQUESTS, OPERATOR_LOGS, ADMISSION_LOGS, NODE_LOGS],
    },
    Step {
        title: "The change is rolled back to the previous version",
        why: "Every version is kept. A rollback needs approval like any other change.",
        run: people::roll_back,
        diagnostics: &[REQUESTS, OPERATOR_LOGS, NODE_LOGS],
    },
    Step {
        title: "Teams inherit shared values, and can override them",
        why: "The value in the nearest namespace wins, and the output shows where each one comes from.",
        run: teams::inherit,
        diagnostics: &[REQUESTS, OPERATOR_LOGS, NODE_LOGS],
    },
    Step {
        title: "A pod reads the value through the Service",
        why: "Readers need no Kubernetes API: an API key from a Secret and any node are enough.",
        run: reading::read_from_pod,
        diagnostics: &[NODE_LOGS, PODS, EVENTS],
    },
    Step {
        title: "The leader's pod is deleted; the value is still read",
        why: "The other nodes keep serving their local state while they elect a new leader.",
        run: failover::delete_leader,
        diagnostics: &[CLUSTER_STATUS, NODE_LOGS, READER_LOGS],
    },
    Step {
        title: "Operator, admission and the API server go down and come back; every read succeeds",
        why: "Nodes serve reads without them. Clusters, requests and the stamp signing key survive the reinstall.",
        run: outage::uninstall_and_reinstall,
        diagnostics: &[HELM_TEST_LOGS, OPERATOR_LOGS, ADMISSION_LOGS, READER_LOGS, PODS, EVENTS],
    },
    Step {
        title: "The next change goes live, and the audit trail is verified",
        why: "Each action has an audit event. The events form a hash chain, which the plugin verifies on this machine.",
        run: people::audit,
        diagnostics: &[REQUESTS, CLUSTER_STATUS, OPERATOR_LOGS, NODE_LOGS],
    },
    Step {
        title: "An approved value crashes the canary, and is undone automatically",
        why: "bob approves the change together with its undo. The main Deployment keeps the old values until the canary has passed.",
        run: rollout::crash_canary,
        diagnostics: &[ROLLOUT_STATUS, CONFIG_SETS, OPERATOR_LOGS, PODS],
    },
];

/// Number of leading steps after which a Confman cluster is serving.
const SETUP_STEPS: usize = 3;

/// Runs the whole demo on a running Kubernetes cluster.
///
/// # Errors
/// At the first step that fails, after printing diagnostics.
pub fn run_demo<'a>(console: &'a Console, kubernetes: &'a Kubernetes) -> anyhow::Result<DemoContext<'a>> {
    run_in_new_context(console, kubernetes, DEMO_STEPS)
}

/// Runs only the setup steps, for tests that continue on their own with a serving cluster. It keeps plain HTTP for
/// their readers.
///
/// # Errors
/// As [`run_demo`].
pub fn run_setup<'a>(console: &'a Console, kubernetes: &'a Kubernetes) -> anyhow::Result<DemoContext<'a>> {
    let mut demo = DemoContext::new(console, kubernetes)?;
    demo.reads_plain_http = true;
    demo.run_steps(&DEMO_STEPS[..SETUP_STEPS])?;
    Ok(demo)
}

/// As [`run_setup`], with a release's charts, and its node and operator from `binaries`.
///
/// # Errors
/// As [`run_demo`].
pub fn run_setup_on_release(console: &Console, kubernetes: &Kubernetes, binaries: PathBuf) -> anyhow::Result<()> {
    let mut demo = DemoContext::new(console, kubernetes)?;
    demo.use_release(binaries)?;
    demo.run_steps(&DEMO_STEPS[..SETUP_STEPS])
}

/// Installs a release from its charts and `binaries`, and upgrades it to this build. A release that can roll to this
/// build also goes through the whole demo before, and through failures and a restore afterwards.
///
/// # Errors
/// As [`run_demo`].
pub fn run_lifecycle(console: &Console, kubernetes: &Kubernetes, binaries: PathBuf) -> anyhow::Result<()> {
    let starts_cold = Release::of_binaries(&binaries)?.cluster_version < MIN_SERVING_VERSION;
    let mut demo = DemoContext::new(console, kubernetes)?;
    demo.use_release(binaries)?;
    if starts_cold {
        demo.run_steps(&DEMO_STEPS[..SETUP_STEPS])?;
        demo.run_steps(cold_start::STEPS)
    } else {
        demo.run_steps(DEMO_STEPS)?;
        demo.run_steps(lifecycle::STEPS)
    }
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
    /// Runs `steps` in order; each builds on the state that the previous ones left.
    ///
    /// # Errors
    /// At the first step that fails, after printing diagnostics.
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

    fn print_diagnostics(&self, step: &Step) {
        self.console.note("\nWhat to look at:");
        for command in step.diagnostics {
            self.console.command(command);
            let arguments: Vec<_> = command.split_whitespace().skip(1).collect();
            // Whole lines, because an error's cause comes last.
            match self.kubectl.run_silently(&arguments) {
                Ok(printed) => self.console.note(&last_lines(&printed, 30)),
                Err(error) => self.console.note(&format!("{error:#}")),
            }
        }
    }
}

fn last_lines(text: &str, count: usize) -> String {
    let lines: Vec<_> = text.lines().collect();
    lines[lines.len().saturating_sub(count)..].join("\n")
}

pub fn print_next_steps(console: &Console) {
    console.title("Everything is still running. Try it yourself:");
    console.note(
        "make demo-shell                                            open a shell for this cluster, then run:\n\
         kubectl confman status                                     cluster health and pending requests\n\
         kubectl confman whoami --context ada                       her subject and roles\n\
         kubectl edit configset payments --context ada              change several values in one request\n\
         kubectl confman approve --context bob                      review the request and approve it\n\
         kubectl get configsets                                     whether the live values equal the manifest\n\
         kubectl confman submit payments/limit 10 --context ada     submit a change of one key\n\
         kubectl confman watch teams                                see changes as they happen\n\
         \n\
         Try to bypass review: approve as ada, or edit a PublishRequest.\n\
         make demo-down                                             removes everything",
    );
}

/// How long Kubernetes and Confman may take for one step on two busy cores.
const STEP_TIMEOUT: Duration = Duration::from_mins(5);
