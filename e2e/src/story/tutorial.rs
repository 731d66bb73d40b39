//! Follows the README and the tutorial on one new Kubernetes, and the guide "Protecting a `ConfigMap`" on another, as
//! an engineer who has only kind's admin login.
//!
//! No command is rewritten: the images are loaded under the names that the pages use.

mod audit;
mod page;
mod plain_kubectl;
mod review;
mod setup;
mod typo;

use super::{ADMISSION_LOGS, EVENTS, PODS, Step, run_in_new_context};
use crate::harness::console::Console;
use crate::harness::kubernetes::{Kubernetes, Origin};

const OWNER: &str = "kubernetes-admin";
/// The application's Kubernetes namespace, and the name of its `ConfigNamespace`.
const SHOP: &str = "shop";

const DIAGNOSTICS: &[&str] = &[
    PODS,
    EVENTS,
    "kubectl get confmanclusters,confignamespaces,publishrequests -A -o jsonpath={.items[*].status}",
    "kubectl -n config logs demo-0 --tail=50",
    ADMISSION_LOGS,
    // Both replicas, because only the leader works.
    "kubectl -n confman-system logs deployment/confman-operator --all-pods --tail=15",
];

const TUTORIAL_STEPS: &[Step] = &[
    Step {
        title: "The engineer has the images and one login, but no plugin",
        why: "The pages assume nothing else.",
        run: setup::prepare_tutorial,
        diagnostics: &[PODS],
    },
    Step {
        title: "The README installs Confman, and a pod reads an approved value",
        why: "The pod is in another Kubernetes namespace, and uses TLS and its ServiceAccount token.",
        run: plain_kubectl::follow_readme,
        diagnostics: DIAGNOSTICS,
    },
    Step {
        title: "The tutorial applies the example, changes a value and rolls it back",
        why: "The evidence is what the watching pod prints.",
        run: plain_kubectl::follow_tutorial,
        diagnostics: DIAGNOSTICS,
    },
    Step {
        title: "The tutorial's audit export is verified independently",
        why: "That verifier also counts the approvals.",
        run: plain_kubectl::verify_export,
        diagnostics: DIAGNOSTICS,
    },
];

const GUIDE_STEPS: &[Step] = &[
    Step {
        title: "The engineer has the images, the plugin and one login",
        why: "The pages assume nothing else.",
        run: setup::prepare_guide,
        diagnostics: &[PODS],
    },
    Step {
        title: "nginx is protected; a typo reaches one pod, and is undone",
        why: "The evidence is what the kubelet reports and the pods serve.",
        run: typo::protect_and_deploy,
        diagnostics: DIAGNOSTICS,
    },
    Step {
        title: "Review is turned on, and a change is approved",
        why: "One command does it, and lists the ConfigMaps that still accept deploys.",
        run: review::enable,
        diagnostics: DIAGNOSTICS,
    },
    Step {
        title: "The owner can neither publish alone nor turn review off",
        why: "Neither Helm's old values nor an edit brings the owner back.",
        run: review::expect_owner_is_bound,
        diagnostics: DIAGNOSTICS,
    },
    Step {
        title: "The two admins publish with their own logins",
        why: "Neither needs cluster-admin, with which one could impersonate the other.",
        run: review::publish_as_admins,
        diagnostics: DIAGNOSTICS,
    },
    Step {
        title: "The audit log is verified",
        why: "The plugin and the independent verifier count the same unreviewed requests.",
        run: audit::verify,
        diagnostics: DIAGNOSTICS,
    },
];

/// Runs the README's and the tutorial's commands on a temporary local Kubernetes, and checks what they promise.
///
/// # Errors
/// At the first step that fails, after printing diagnostics.
pub fn run_tutorial_on_new_cluster(console: &Console) -> anyhow::Result<()> {
    run_on_new_cluster(console, "tutorial", TUTORIAL_STEPS)
}

/// Does the same for `docs/guides/protecting-a-configmap.md`, which installs Confman with an owner.
///
/// # Errors
/// As [`run_tutorial_on_new_cluster`].
pub fn run_config_map_guide_on_new_cluster(console: &Console) -> anyhow::Result<()> {
    run_on_new_cluster(console, "guide", GUIDE_STEPS)
}

fn run_on_new_cluster(console: &Console, name: &str, steps: &[Step]) -> anyhow::Result<()> {
    let name = format!("confman-{name}-{}", std::process::id());
    Kubernetes::with_temporary_cluster(console, &name, Origin::Local, |console, kubernetes| {
        run_in_new_context(console, kubernetes, steps).map(drop)
    })
}
