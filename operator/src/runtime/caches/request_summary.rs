//! The reduced form of a `PublishRequest` that the operator lists, watches and caches. Only names and state are parsed;
//! the rest is skipped or kept as raw JSON, so that one deeply nested object cannot break the whole list.

mod raw_object;

use std::collections::BTreeMap;

use confman_api::ids::Period;
use confman_api::internal::RequestState;
use confman_crds::{PendingKey, PublishRequest};
use confman_translate::tracking::{TRACKING_KEYS, is_tracked};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ObjectMeta, Time};
use kube::Resource;
use serde::de::{Error as _, IgnoredAny};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::value::RawValue;

use self::raw_object::RawObject;
use crate::request_state;
use crate::runtime::conditions;

/// The fields of a `PublishRequest` that are needed to decide whether and when to reconcile it.
#[derive(Clone, Debug, Default, Serialize, Resource)]
#[resource(inherit = PublishRequest)]
pub(crate) struct RequestSummary {
    /// Identity, versions and timestamps, plus only the labels and annotations that deployment tools track objects by.
    pub metadata: ObjectMeta,
    pub spec: SpecSummary,
    pub status: StatusSummary,
    /// The object's raw JSON, cached while the request is open and unreviewed and the cache has space.
    #[serde(skip)]
    whole: Option<RawObject>,
    /// The ID of the cluster that the request was made for, if it has a stamp.
    #[serde(skip)]
    pub(crate) stamped_cluster_id: Option<String>,
    /// Whether this version came from a list rather than from a watch event, and so is probably not news.
    #[serde(skip)]
    pub(crate) is_listed: bool,
}

/// The fields of a `RequestSummary` that are deserialized from the object.
#[derive(Deserialize)]
struct ParsedFields {
    #[serde(deserialize_with = "seen_metadata")]
    metadata: ObjectMeta,
    #[serde(default)]
    spec: ParsedSpec,
    #[serde(default)]
    status: StatusSummary,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct ParsedSpec {
    namespace_ref: ReferenceSummary,
    key: String,
    config_set_ref: Option<ReferenceSummary>,
    requested_by: Option<StampSummary>,
}

impl<'de> Deserialize<'de> for RequestSummary {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = Box::<RawValue>::deserialize(deserializer)?;
        let ParsedFields { metadata, spec, status } = serde_json::from_str(text.get()).map_err(D::Error::custom)?;
        let mut summary = Self {
            metadata,
            stamped_cluster_id: spec
                .requested_by
                .map(|stamp| stamp.cluster_id)
                .filter(|id| !id.is_empty()),
            spec: SpecSummary {
                namespace_ref: spec.namespace_ref,
                key: spec.key,
                config_set_ref: spec.config_set_ref,
            },
            status,
            whole: None,
            is_listed: false,
        };
        // A request with reviews is re-read when it is reconciled, so that a just-retracted review is not relayed.
        if !summary.is_final() && summary.status.reviews.is_empty() {
            summary.whole = RawObject::try_new(text);
        }
        Ok(summary)
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SpecSummary {
    #[serde(default)]
    pub namespace_ref: ReferenceSummary,
    /// Empty for a change set.
    #[serde(default)]
    pub key: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub config_set_ref: Option<ReferenceSummary>,
}

/// The fields of a requester's or reviewer's stamp that scheduling depends on.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct StampSummary {
    cluster_id: String,
    time: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct ReviewSummary {
    stamp: Option<StampSummary>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct ReasonSummary {
    reason: String,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct ReferenceSummary {
    #[serde(default)]
    pub name: String,
}

/// The status fields that scheduling and expiry depend on.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct StatusSummary {
    /// `None` until the request has been submitted.
    #[serde(default)]
    pub state: Option<String>,
    /// The steps that the cluster has recorded, oldest first.
    #[serde(default)]
    pub recorded: Vec<StepSummary>,
    /// Whether a rollout may still change its `Delivered` condition.
    #[serde(
        default,
        skip_serializing,
        rename = "conditions",
        deserialize_with = "conditions::is_delivering"
    )]
    pub is_delivering: bool,
    #[serde(default, skip_serializing)]
    pub(crate) archived: bool,
    #[serde(default, skip_serializing)]
    reviews: Vec<ReviewSummary>,
    #[serde(default, skip_serializing)]
    refused_reviews: Vec<ReasonSummary>,
    #[serde(default, skip_serializing)]
    summary: Option<ReasonSummary>,
    #[serde(default, skip_serializing)]
    undo_window: Option<String>,
    #[serde(default, skip_serializing)]
    undo_until: Option<String>,
    #[serde(default, skip_serializing)]
    undone: Option<IgnoredAny>,
    #[serde(default, skip_serializing)]
    expires_at: Option<IgnoredAny>,
    #[serde(default, skip_serializing)]
    pub(crate) observed_generation: Option<i64>,
    /// Only a `ConfigSet` has this field and the following ones.
    #[serde(default, skip_serializing)]
    pub(crate) published_path: Option<String>,
    #[serde(default, skip_serializing)]
    pub(super) published_edit: Option<String>,
    #[serde(default, skip_serializing)]
    pub(super) published_cluster_id: Option<String>,
    #[serde(default, skip_serializing)]
    pub(super) request_state: Option<String>,
    #[serde(default, skip_serializing)]
    pub(crate) pending_keys: BTreeMap<String, PendingKey>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct StepSummary {
    /// When the step was recorded, in RFC 3339 format.
    #[serde(default)]
    pub time: String,
    /// Index of the step's entry in the Raft log.
    #[serde(default)]
    pub(crate) index: i64,
}

impl RequestSummary {
    /// Whether the request is in a terminal state. A published request may still be undone: see [`Self::undo_until`].
    pub(crate) fn is_final(&self) -> bool {
        request_state::parse(self.status.state.as_deref()).is_some_and(RequestState::is_final)
    }

    /// Returns the end of the undo window, even if past. `None` if there is no window or the request was undone.
    pub(crate) fn undo_until(&self) -> Option<jiff::Timestamp> {
        let until = self.status.undo_until.as_ref().filter(|_| self.status.undone.is_none());
        until?.parse().ok()
    }

    /// Whether the undo window is open. Until it closes the object must not be deleted, because an undo through
    /// Kubernetes is written to the object. The window of an expiring request stays open until it is taken back.
    pub(crate) fn is_undoable(&self, now: jiff::Timestamp) -> bool {
        self.undo_until()
            .is_some_and(|until| now <= until || self.status.expires_at.is_some())
    }

    /// Returns the time until which a new `workflow.maxUndoWindow` can move the end of the undo window: the end of the
    /// window that was requested. `None` if there is no window or the request was undone.
    pub(crate) fn latest_undo_until(&self) -> Option<jiff::Timestamp> {
        let until = self.undo_until()?;
        let requested_end = || {
            let window = Period::parse(self.status.undo_window.as_deref()?).ok()?;
            let window = jiff::SignedDuration::from_secs(window.as_secs().into());
            self.finished_at()?.checked_add(window).ok()
        };
        Some(requested_end().map_or(until, |end| end.max(until)))
    }

    /// Whether a review is newer than the last step that the cluster has recorded, so that someone waits for its result.
    pub(crate) fn has_new_review(&self) -> bool {
        let parse = |time: &str| time.parse::<jiff::Timestamp>().ok();
        let recorded_at = self.status.recorded.last().and_then(|step| parse(&step.time));
        let mut stamps = self.status.reviews.iter().filter_map(|review| review.stamp.as_ref());
        stamps.any(|stamp| parse(&stamp.time) > recorded_at)
    }

    /// Returns why the cluster does not have the request, or else why it has refused reviews of the open request.
    pub(crate) fn refusal_reasons(&self) -> impl Iterator<Item = &String> {
        let status = &self.status;
        let of_submission = status.summary.iter().filter(|_| status.state.is_none());
        let of_reviews = status.refused_reviews.iter().filter(|_| !self.is_final());
        of_submission.chain(of_reviews).map(|refusal| &refusal.reason)
    }

    /// Parses the cached JSON into the full object. `None` if it was not cached or is unparsable.
    pub(crate) fn full_object(&self) -> Option<PublishRequest> {
        self.whole.as_ref()?.parse()
    }

    pub(crate) fn finished_at(&self) -> Option<jiff::Timestamp> {
        let last = self.status.recorded.last().filter(|_| self.is_final())?;
        last.time.parse().ok()
    }

    /// Whether Argo CD, Flux or Helm manages the object, and so would recreate it or report it as missing.
    pub(crate) fn is_managed_by_deploy_tool(&self) -> bool {
        is_tracked(&self.metadata)
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct MetadataSummary {
    name: Option<String>,
    namespace: Option<String>,
    uid: Option<String>,
    resource_version: Option<String>,
    generation: Option<i64>,
    creation_timestamp: Option<Time>,
    deletion_timestamp: Option<Time>,
    #[serde(default)]
    labels: BTreeMap<String, String>,
    #[serde(default)]
    annotations: BTreeMap<String, String>,
}

/// Deserializes the metadata that a summary keeps. Skips `managedFields`, which is nested as deeply as the request's
/// value.
pub(super) fn seen_metadata<'de, D: Deserializer<'de>>(deserializer: D) -> Result<ObjectMeta, D::Error> {
    let summary = MetadataSummary::deserialize(deserializer)?;
    // An annotation can be as large as the value, so keep only the tracking ones.
    let keep_tracking_keys = |mut all: BTreeMap<String, String>| {
        all.retain(|name, _| TRACKING_KEYS.contains(&name.as_str()));
        Some(all)
    };
    Ok(ObjectMeta {
        labels: keep_tracking_keys(summary.labels),
        annotations: keep_tracking_keys(summary.annotations),
        name: summary.name,
        namespace: summary.namespace,
        uid: summary.uid,
        resource_version: summary.resource_version,
        generation: summary.generation,
        creation_timestamp: summary.creation_timestamp,
        deletion_timestamp: summary.deletion_timestamp,
        ..ObjectMeta::default()
    })
}

#[cfg(test)]
mod tests {
    use kube::core::{ObjectList, WatchEvent};

    use super::*;

    fn deeply_nested_request(levels: usize) -> String {
        let value = format!("{}1{}", r#"{"a":"#.repeat(levels), "}".repeat(levels));
        format!(
            r#"{{"apiVersion":"confman.io/v1alpha1","kind":"PublishRequest","metadata":{{"name":"deep","namespace":"apps",
            "uid":"u","managedFields":[{{"fieldsV1":{value}}}]}},"spec":{{"namespaceRef":{{"name":"payments"}},"value":{value}}},
            "status":{{"state":"Published","reviews":[]}}}}"#
        )
    }

    #[test]
    fn too_deeply_nested_object_is_still_summarised() {
        let text = deeply_nested_request(9_000);
        assert!(serde_json::from_str::<PublishRequest>(&text).is_err());
        let list =
            format!(r#"{{"apiVersion":"v1","kind":"List","metadata":{{"resourceVersion":"1"}},"items":[{text}]}}"#);
        let list: ObjectList<RequestSummary> = serde_json::from_str(&list).expect("the list is read");
        assert_eq!(list.items[0].spec.namespace_ref.name, "payments");
        assert!(list.items[0].is_final());
        let event = format!(r#"{{"type":"ADDED","object":{text}}}"#);
        let event: WatchEvent<RequestSummary> = serde_json::from_str(&event).expect("the event is read");
        assert!(matches!(event, WatchEvent::Added(seen) if seen.metadata.name.as_deref() == Some("deep")));
    }

    #[test]
    fn full_object_is_cached_only_while_open_and_unreviewed() {
        let summary = |state: &str, reviews: &str| {
            let text = format!(
                r#"{{"apiVersion":"confman.io/v1alpha1","kind":"PublishRequest","metadata":{{"name":"rate","uid":"u"}},
                "spec":{{"namespaceRef":{{"name":"payments"}},"key":"rate","operation":"Put","value":7}},
                "status":{{"state":"{state}","reviews":{reviews}}}}}"#
            );
            serde_json::from_str::<RequestSummary>(&text).expect("an object")
        };
        let full = summary("PendingReview", "[]").full_object().expect("it is kept");
        assert_eq!(
            (full.spec.key.as_str(), full.metadata.uid.as_deref()),
            ("rate", Some("u"))
        );
        assert!(summary("Published", "[]").full_object().is_none());
        let reviewed = summary("PendingReview", r#"[{"reviewer":"ana","decision":"Approve"}]"#);
        assert!(reviewed.full_object().is_none());
        let deep = deeply_nested_request(500).replace("Published", "PendingReview");
        let deep: RequestSummary = serde_json::from_str(&deep).expect("an object");
        assert!(deep.full_object().is_none(), "a live read reports the error");
    }

    #[test]
    fn tracking_labels_and_annotations_are_detected() {
        let summary = |metadata: &str| {
            let text = format!(
                r#"{{"metadata":{metadata},"status":{{"state":"Rejected","recorded":[{{"time":"2026-01-02T03:04:05Z"}}]}}}}"#
            );
            serde_json::from_str::<RequestSummary>(&text).expect("an object")
        };
        let by_hand = summary(
            r#"{"annotations":{"kubectl.kubernetes.io/last-applied-configuration":"{}"},"labels":{"team":"a"}}"#,
        );
        assert!(!by_hand.is_managed_by_deploy_tool() && !summary("{}").is_managed_by_deploy_tool());
        for tracked in [
            r#"{"annotations":{"argocd.argoproj.io/tracking-id":"apps:confman.io/PublishRequest:apps/x"}}"#,
            r#"{"labels":{"kustomize.toolkit.fluxcd.io/name":"apps"}}"#,
            r#"{"annotations":{"meta.helm.sh/release-name":"apps"}}"#,
        ] {
            assert!(summary(tracked).is_managed_by_deploy_tool(), "{tracked}");
        }
        assert_eq!(
            by_hand.finished_at().map(jiff::Timestamp::as_second),
            Some(1_767_323_045)
        );
    }
}
