//! Says what a published change waits for before applications get it, until when, and how to hurry it. A failed lookup
//! only warns, because these notes accompany a command's result.
//!
//! For example, a change is queued behind another one until that has finished its soak. The notes come from the nodes'
//! view of the rollout, or else from the request's `Delivered` condition.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::ids::{NamespacePath, Timestamp};
use confman_api::rollout::{RolloutChangeState, RolloutChangeView, RolloutView};
use confman_crds::{ConfigNamespace, PublishRequest};
use kube::ResourceExt as _;

use crate::client::connection::Connection;
use crate::client::nodes::NodeConnection;
use crate::failure::Failure;
use crate::optional::look_up;
use crate::output::print_notice;
use crate::output::suggestion::{KUBECTL_CONFMAN, shell_quote};
use crate::request::delivery::delivered_condition;
use crate::request::outcome::live_publication;
use crate::text::{comma_separated, sanitize};

const NOTES: &str = "notes on the rollout";
const URGENT_ADVICE: &str = "A change submitted with --urgent goes first";

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Note {
    pub(crate) text: String,
    /// The name of the change that waits.
    pub(crate) change: String,
}

/// Returns `note` as one line of text, so that no part of it can pose as a suggested command.
pub(crate) fn to_line(note: &str) -> String {
    sanitize(note).replace('\n', " ")
}

pub(crate) fn print(notes: &[String]) {
    for note in notes {
        print_notice(&to_line(note));
    }
}

/// Describes what the published `object` waits for.
pub(crate) async fn for_object(connection: &Connection, object: &PublishRequest) -> Vec<String> {
    if live_publication(object).is_none() {
        return Vec::new();
    }
    let notes = Box::pin(async {
        let namespace = connection.get_config_namespace(&object.spec.namespace_ref.name).await?;
        let Ok(path) = NamespacePath::parse(&namespace.spec.path) else {
            return Ok(Vec::new());
        };
        let nodes = NodeConnection::connect(connection, Some(&namespace.spec.cluster_ref)).await?;
        read_notes(&nodes, &path, object.metadata.uid.as_deref()).await
    });
    let notes = look_up(NOTES, notes).await;
    notes.into_iter().flatten().map(|note| note.text).collect()
}

/// Like [`read_notes`], with a warning instead of a failure.
pub(crate) async fn for_readers(nodes: &NodeConnection, path: &NamespacePath, id: Option<&str>) -> Vec<String> {
    let found = look_up(NOTES, Box::pin(read_notes(nodes, path, id))).await;
    found.into_iter().flatten().map(|note| note.text).collect()
}

/// Describes the changes that the applications of `path` do not all get yet; with `id`, only that request's.
pub(crate) async fn read_notes(
    nodes: &NodeConnection,
    path: &NamespacePath,
    id: Option<&str>,
) -> Result<Vec<Note>, Failure> {
    let view = Box::pin(nodes.client.rollout(path)).await;
    let view = view.map_err(|error| nodes.to_failure(&format!("read the rollout of {path}"), &error))?;
    let is_wanted = |change: &&RolloutChangeView| {
        id.is_none_or(|id| change.request_id.as_ref().is_some_and(|it| it.as_str() == id))
    };
    let wanted = view.changes.iter().filter(is_wanted);
    let described = wanted.filter_map(|change| {
        Some(Note {
            text: describe_reader_wait(&view, change, nodes.object_uid.is_some())?,
            change: change.name(),
        })
    });
    Ok(described.collect())
}

/// Whether pods still have a change that was withdrawn or undone.
pub(crate) fn is_returning(view: &RolloutView) -> bool {
    let mut workloads = view.observed.iter().flat_map(|observed| &observed.workloads);
    workloads.any(|workload| workload.is_returning)
}

/// Says who is left with a failed change.
fn describe_failure(view: &RolloutView, change: &RolloutChangeView) -> String {
    if view.is_watch {
        "has failed, and all applications still get it".to_owned()
    } else if change.is_activation {
        "has failed, and stays with the applications that have it".to_owned()
    } else if !view.unstaged.is_empty() {
        format!("has failed, and still goes to {}", comma_separated(&view.unstaged))
    } else if is_returning(view) {
        "has failed, and the pods that have it are being replaced".to_owned()
    } else {
        "is withheld from all applications".to_owned()
    }
}

fn describe_reader_wait(view: &RolloutView, change: &RolloutChangeView, has_kubernetes: bool) -> Option<String> {
    let (name, target) = (change.name(), shell_quote(view.namespace.as_str()));
    let is_queued = match change.state {
        RolloutChangeState::Queued => true,
        RolloutChangeState::RollingOut | RolloutChangeState::Unknown => false,
        RolloutChangeState::Baking => return None,
        RolloutChangeState::Failed => {
            let why = change.message.as_ref().map_or_default(|why| format!(" ({why})"));
            return Some(format!(
                "{name} {}{why}. To take it back or retry, see: {KUBECTL_CONFMAN} rollout status {target}",
                describe_failure(view, change)
            ));
        }
    };

    if view.is_watch {
        return None;
    }

    let name = match view.unstaged.as_slice() {
        [] => name,
        unstaged => format!("{name} is live for {}, and for the others", comma_separated(unstaged)),
    };
    if view.is_orphaned {
        return Some(format!(
            "{name} waits for reviewers, since the ConfigNamespace was deleted. See: {KUBECTL_CONFMAN} rollout status {target}"
        ));
    }
    if let Some(why) = &change.message {
        let state = if is_queued { "queued" } else { "rolling out" };
        return Some(format!("{name} is {state}: {why}"));
    }

    let promote = format!("{KUBECTL_CONFMAN} rollout promote {target}");
    let Some(attempt) = &view.attempt else {
        let blocked = view.blocked.as_ref().map_or_default(|why| format!(" ({why})"));
        return Some(if has_kubernetes && blocked.is_empty() {
            format!("{name} rolls out next. If the operator is down, a reviewer can start it: {promote}")
        } else {
            format!("{name} waits for its rollout to start{blocked}. A reviewer can start it: {promote}")
        });
    };

    let phase = attempt.stage.as_deref().map_or_else(|| "the bake".to_owned(), soak_in);
    let running = view.changes.iter();
    let running = running.filter(|it| matches!(it.state, RolloutChangeState::RollingOut | RolloutChangeState::Baking));
    let owner = comma_separated(running.map(RolloutChangeView::name));

    let (end, who) = if attempt.is_urgent && attempt.stage.is_some() {
        ("which is brief".to_owned(), "After that, a reviewer can move on")
    } else if attempt.has_soaked {
        ("which is over".to_owned(), "A reviewer can move on")
    } else if attempt.ends_at.is_some() && !has_kubernetes {
        (
            describe_end(attempt.ends_at),
            "One reviewer can move on then, or two can skip it",
        )
    } else {
        (describe_end(attempt.ends_at), "Two reviewers can skip it")
    };

    Some(if is_queued {
        format!("{name} is queued behind {owner}: it waits for {phase}, {end}. {URGENT_ADVICE}. {who}: {promote}")
    } else {
        format!("{name} is rolling out: it waits for {phase}, {end}. {who}: {promote}")
    })
}

fn soak_in(stage: &str) -> String {
    format!("the soak in stage {stage}")
}

fn describe_end(end: Option<Timestamp>) -> String {
    end.map_or_else(
        || "which begins once the applications are healthy".to_owned(),
        |end| format!("until {end} at the earliest"),
    )
}

/// Describes those of `requests` that are queued, in the order of `namespaces`, unless `explained` has their names.
pub(crate) fn for_queued(
    namespaces: &[ConfigNamespace],
    requests: &[PublishRequest],
    explained: &BTreeSet<String>,
) -> Vec<String> {
    let describe = |object: &PublishRequest| {
        let name = object.name_any();
        let delivered = delivered_condition(object.status.as_ref()?)?;
        let is_new = delivered.reason == "Queued" && !explained.contains(&name);
        is_new.then(|| format!("{name} is queued: {}", delivered.message))
    };
    let mut by_namespace = BTreeMap::<String, Vec<String>>::new();
    for request in requests {
        let notes = by_namespace.entry(request.spec.namespace_ref.name.clone()).or_default();
        notes.extend(describe(request));
    }
    let own = namespaces.iter().filter_map(|it| by_namespace.remove(&it.name_any()));
    own.flatten().collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::request::example;

    #[test]
    fn queued_change_names_the_bake_its_end_and_both_remedies() {
        let view = json!({"namespace": "/shop", "revision": 12, "stages": [], "readers": [],
            "changes": [{"index": 11, "namespace": "/shop", "requestId": "pr-9", "keys": [], "state": "Baking"},
                {"index": 14, "namespace": "/shop", "requestId": "pr-13", "keys": [], "state": "Queued"}],
            "attempt": {"id": 12, "since": "2026-01-02T12:00:00Z", "endsAt": "2026-01-02T12:10:00Z", "hasSoaked": false,
                "isForEveryone": true, "readers": [], "namespaces": [], "pods": []}});
        let view: RolloutView = serde_json::from_value(view).expect("a rollout");
        assert_eq!(describe_reader_wait(&view, &view.changes[0], false), None);
        let note = describe_reader_wait(&view, &view.changes[1], false).expect("it waits");
        for part in [
            "behind pr-9",
            "the bake, until 2026-01-02T12:10",
            "--urgent",
            "rollout promote /shop",
        ] {
            assert!(note.contains(part), "{note}");
        }
    }

    #[test]
    fn failed_change_is_reported_with_its_reason() {
        let view = json!({"namespace": "/shop", "revision": 12, "stages": [], "readers": [], "changes": [
            {"index": 14, "namespace": "/shop", "requestId": "pr-13", "keys": [], "state": "Failed", "message": "aborted"}]});
        let view: RolloutView = serde_json::from_value(view).expect("a rollout");
        let note = describe_reader_wait(&view, &view.changes[0], false).expect("it is withheld");
        assert!(
            note.contains("(aborted)") && note.ends_with("rollout status /shop"),
            "{note}"
        );
    }

    #[test]
    fn only_kubernetes_has_an_operator_to_wait_for() {
        let view = json!({"namespace": "/shop", "revision": 12, "stages": [], "readers": [],
            "changes": [{"index": 14, "namespace": "/shop", "requestId": "pr-13", "keys": [], "state": "Queued"}]});
        let view: RolloutView = serde_json::from_value(view).expect("a rollout");
        for has_kubernetes in [false, true] {
            let note = describe_reader_wait(&view, &view.changes[0], has_kubernetes).expect("it waits");
            assert_eq!(note.contains("operator"), has_kubernetes, "{note}");
            assert!(note.ends_with("rollout promote /shop"), "{note}");
        }
    }

    #[test]
    fn queued_request_is_described_by_its_condition_unless_the_nodes_explain_it() {
        let queued = json!({"type": "Delivered", "status": "False", "reason": "Queued", "message": "another change bakes",
            "lastTransitionTime": "2026-01-02T03:04:05Z"});
        let (request, namespace) = example(&json!({"state": "Published", "conditions": [queued]}));
        let name = request.name_any();
        let (namespaces, requests) = ([namespace], [request]);
        let notes = for_queued(&namespaces, &requests, &BTreeSet::new());
        assert_eq!(notes, [format!("{name} is queued: another change bakes")]);
        assert!(for_queued(&namespaces, &requests, &BTreeSet::from([name])).is_empty());
    }
}
