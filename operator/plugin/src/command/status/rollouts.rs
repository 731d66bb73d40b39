//! The notes of `status` on the changes that wait in a rollout.

use std::collections::BTreeSet;

use confman_api::delivery::{NowKind, NowView};
use confman_api::ids::NamespacePath;

use crate::client::nodes::NodeConnection;
use crate::request::waiting;
use crate::{concurrent, optional};

/// Describes the changes that the applications of `paths` do not all get yet. Namespaces that inherit one rollout
/// report the same changes, and each is listed once.
pub(super) async fn fetch_notes(
    nodes: &NodeConnection,
    paths: &[NamespacePath],
    now: Option<&NowView>,
) -> BTreeSet<waiting::Note> {
    let wanted = select(paths, now);
    let answers = concurrent::all(wanted.iter().map(|path| waiting::read_notes(nodes, path, None))).await;

    let (mut lines, mut failures) = (BTreeSet::new(), Vec::new());
    for answer in answers {
        match answer {
            Ok(found) => lines.extend(found),
            Err(failure) => failures.push(failure),
        }
    }
    failures.retain(optional::hides_something);
    let what = format!(
        "the waiting changes of {} of {} namespaces",
        failures.len(),
        wanted.len()
    );
    if let Some(first) = failures.into_iter().next() {
        optional::or_warn::<()>(&what, Err(first));
    }
    lines
}

/// Returns the namespaces whose rollout to read: those at or above `paths` that `now` names. If it may not name all,
/// that is every one of `paths`.
fn select<'a>(paths: &'a [NamespacePath], now: Option<&'a NowView>) -> BTreeSet<&'a NamespacePath> {
    let Some(now) = now.filter(|now| !now.truncated) else {
        return paths.iter().collect();
    };
    let at_or_above: BTreeSet<&str> = paths.iter().flat_map(NamespacePath::self_and_ancestor_strs).collect();
    let kinds = [NowKind::Rollout, NowKind::Promotion, NowKind::Failure, NowKind::Unknown];
    let unfinished = now.items.iter().filter(|item| kinds.contains(&item.kind));
    unfinished
        .map(|item| &item.namespace)
        .filter(|path| at_or_above.contains(path.as_str()))
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::client::connection::Options;
    use crate::output::hold_notices;

    fn company(size: usize) -> Vec<NamespacePath> {
        let paths = (0..size).map(|number| NamespacePath::parse(&format!("/co/s{number}")).expect("a path"));
        paths.collect()
    }

    #[test]
    fn only_named_rollouts_are_read_unless_the_list_is_incomplete() {
        let item = |kind: &str, path: &str| json!({"kind": kind, "namespace": path, "keys": [], "message": ""});
        let items = [
            item("rollout", "/co/s269"),
            item("failure", "/co/s269"),
            item("promotion", "/co"),
            item("freeze", "/co/s1"),
            item("rollout", "/other"),
        ];
        let mut now: NowView = serde_json::from_value(json!({"items": items})).expect("a list");
        let paths = company(270);
        let selected: Vec<_> = select(&paths, Some(&now))
            .into_iter()
            .map(NamespacePath::as_str)
            .collect();
        assert_eq!(selected, ["/co", "/co/s269"]);

        now.truncated = true;
        assert_eq!(select(&paths, Some(&now)).len(), 270);
        assert_eq!(select(&paths, None).len(), 270);
    }

    #[tokio::test]
    async fn unread_rollouts_cause_one_warning() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let options = Options {
            url: vec![format!("http://{}", listener.local_addr().expect("an address"))],
            ..Options::default()
        };
        // It closes each connection without an answer.
        tokio::spawn(async move { while listener.accept().await.is_ok() {} });
        let nodes = NodeConnection::connect_direct(&options).expect("a client");

        let paths = company(3);
        let (lines, notices) = hold_notices(Box::pin(fetch_notes(&nodes, &paths, None))).await;
        assert!(lines.is_empty());
        let start =
            "warning: the waiting changes of 3 of 3 namespaces may be missing: cannot read the rollout of /co/s0";
        assert!(
            matches!(notices.as_slice(), [only] if only.starts_with(start)),
            "{notices:?}"
        );
    }
}
