//! Types shared by the steps of a rollout.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_api::digest::Digest;
use confman_api::ids::RequestId;
use confman_api::projection::{Projection as Files, Publication};
use confman_crds::{ConfigNamespace, RolloutStatus, WorkloadRef};
use confman_translate::rollout::Stage;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;

use crate::controllers::namespace::model::Trouble;
use crate::controllers::namespace::projection::plan::Write;

/// Hex digits of a digest that go into a name.
const SHORT_DIGEST: usize = 12;
/// A name has at most 253 characters, of which a snapshot's suffix takes 17.
const MAX_PREFIX: usize = 236;

/// Everything that a plan is made from.
#[derive(Clone, Debug)]
pub(super) struct Observed<'a> {
    pub(super) owner: &'a ConfigNamespace,
    /// The `configMapName` of the projection.
    pub(super) name: &'a str,
    pub(super) stages: &'a [Stage],
    /// What is published now.
    pub(super) live: &'a Files,
    /// The stored progress.
    pub(super) old: Option<RolloutStatus>,
    /// What was published after the oldest content that a stage has passed. It was read after `live`.
    pub(super) publications: Vec<Publication>,
    /// The `ConfigMap`s of the stages, and the snapshots, by name.
    pub(super) config_maps: BTreeMap<String, ConfigMap>,
    /// Each workload, or why it cannot be read.
    pub(super) workloads: BTreeMap<WorkloadRef, Result<Workload, String>>,
    pub(super) now: Timestamp,
}

/// A `Deployment`, StatefulSet or `DaemonSet`.
#[derive(Clone, Debug, Default)]
pub(super) struct Workload {
    pub(super) uid: String,
    /// The `ConfigNamespace` that it lets restart it.
    pub(super) opt_in: Option<String>,
    /// The `ConfigMap`s that its pods use.
    pub(super) config_maps: BTreeSet<String>,
    /// The restart annotation of its pod template.
    pub(super) restart: Option<String>,
    /// Digest of its pod template without that annotation.
    pub(super) template: String,
    /// Why it does not replace all of its pods by itself, and the fix.
    pub(super) hold: Option<&'static str>,
    /// Whether the counts describe its present spec.
    pub(super) is_observed: bool,
    pub(super) desired: i32,
    pub(super) total: i32,
    pub(super) updated: i32,
    pub(super) available: i32,
    /// Label selector of its pods.
    pub(super) selector: String,
    /// Its running pods; none unless they were listed.
    pub(super) pods: Option<Vec<Pod>>,
}

/// A pod of a workload.
#[derive(Clone, Debug, Default)]
pub(super) struct Pod {
    pub(super) name: String,
    pub(super) uid: String,
    /// Its restart annotation.
    pub(super) restart: Option<String>,
    /// Why it is not ready.
    pub(super) unready: Option<String>,
    /// How it crash-loops, or cannot be created from its configuration.
    pub(super) crash: Option<String>,
    /// Whether it was created a moment ago.
    pub(super) is_young: bool,
    /// Whether it waits for a node or an image, which no configuration causes.
    pub(super) lacks_node_or_image: bool,
}

/// What is to be done, in this order.
#[derive(Clone, Debug)]
pub(super) struct Plan {
    /// Stored before the first step.
    pub(super) status: RolloutStatus,
    pub(super) steps: Vec<Step>,
    /// What is wrong with the `ConfigMap`s.
    pub(super) troubles: Vec<Trouble>,
    /// When to look again: workloads and pods are not watched.
    pub(super) again: Option<Duration>,
}

/// One write.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Step {
    /// Write a stage's `ConfigMap` or a snapshot.
    Write(Write),
    /// Set the restart annotation of a pod template.
    Restart {
        workload: WorkloadRef,
        uid: String,
        restart: String,
    },
    /// Delete an unready pod with abandoned content, for which its StatefulSet would wait forever.
    DeletePod {
        workload: WorkloadRef,
        name: String,
        uid: String,
    },
    /// Ask the nodes to undo a request.
    Undo {
        id: RequestId,
        digest: Digest,
        cause: String,
    },
}

/// A log index as the status stores it.
pub(super) fn revision(index: u64) -> i64 {
    i64::try_from(index).unwrap_or(i64::MAX)
}

/// The log index in the restart annotation of `pod`.
pub(super) fn revision_of(pod: &Pod) -> Option<i64> {
    pod.restart.as_deref()?.split_once('-')?.0.parse().ok()
}

/// The first hex digits of `digest`.
pub(super) fn short(digest: &str) -> String {
    digest
        .trim_start_matches("sha256:")
        .chars()
        .take(SHORT_DIGEST)
        .collect()
}

/// Name of the `ConfigMap` that keeps a copy of the content with `digest`. The nodes render only what is published now.
pub(super) fn snapshot(projection: &str, digest: &str) -> String {
    let prefix: String = projection.chars().take(MAX_PREFIX).collect();
    format!("{}-rev-{}", prefix.trim_end_matches('.'), short(digest))
}

/// The snapshots that `status` needs.
pub(in crate::controllers::namespace) fn snapshots(status: &RolloutStatus) -> BTreeSet<String> {
    let digests = status.stages.iter().map(|stage| &stage.digest).chain([&status.digest]);
    digests
        .map(|digest| snapshot(&status.config_map_name, digest))
        .collect()
}
