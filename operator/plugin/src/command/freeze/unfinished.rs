//! Lists the published changes that will still roll out, because a freeze stops only publishing.

use std::collections::BTreeSet;

use confman_api::delivery::NowKind;
use confman_api::ids::NamespacePath;
use confman_api::rollout::{RolloutChangeState, RolloutView};
use tokio::time::timeout;

use crate::backend::Backend;
use crate::client::location::ConfigLocation;
use crate::concurrent;
use crate::optional::LOOKUP_TIMEOUT;
use crate::output::print_notice;
use crate::output::suggestion::{KUBECTL_CONFMAN, shell_quote};
use crate::request::waiting;
use crate::text::shown_keys;

pub(super) async fn print(backend: &Backend, location: &ConfigLocation) {
    let found = timeout(LOOKUP_TIMEOUT, Box::pin(describe_all(backend, location))).await;
    let (lines, is_complete) = found.ok().flatten().unwrap_or_default();
    waiting::print(&lines);
    if !is_complete {
        print_notice(&format!(
            "note: a freeze does not stop published changes; `{KUBECTL_CONFMAN} rollout status NAMESPACE` lists them"
        ));
    }
}

/// Describes the rollouts of the namespace and its descendants, and returns whether all could be read.
async fn describe_all(backend: &Backend, location: &ConfigLocation) -> Option<(Vec<String>, bool)> {
    let frozen = location.as_namespace().ok()?;
    let nodes = backend.nodes(Some(location)).await.ok()?;
    let now = nodes.client.now().await.ok()?;
    let mut paths = BTreeSet::from([&frozen]);
    for item in &now.items {
        if matches!(item.kind, NowKind::Rollout | NowKind::Promotion) && item.namespace.is_below(&frozen) {
            paths.insert(&item.namespace);
        }
    }
    let mut lines = Vec::new();
    let mut is_complete = !now.truncated;
    let mut seen = BTreeSet::new();
    let rollouts = concurrent::all(paths.into_iter().map(|path| nodes.client.rollout(path))).await;
    for found in rollouts {
        match found {
            Ok(rollout) => {
                if seen.insert(rollout.namespace.clone()) && !rollout.is_watch {
                    lines.extend(describe_rollout(&rollout, &frozen));
                }
            }
            Err(error) => is_complete &= error.is_not_found(),
        }
    }
    Some((lines, is_complete))
}

fn describe_rollout(rollout: &RolloutView, frozen: &NamespacePath) -> Vec<String> {
    let mut lines = Vec::new();
    for change in rollout.changes.iter().chain(&rollout.covered) {
        let source = &change.namespace;
        let is_related = source == frozen || source.is_below(frozen) || frozen.is_below(source);
        let will_spread = matches!(
            change.state,
            RolloutChangeState::Queued | RolloutChangeState::RollingOut
        );
        if !(is_related && will_spread) {
            continue;
        }
        let name = change.name();
        lines.push(format!(
            "warning: {name} ({}) is published, and will still roll out in {}. To stop it:",
            shown_keys(&change.keys),
            rollout.namespace
        ));
        lines.push(if change.is_activation {
            format!("  {KUBECTL_CONFMAN} undo {name}")
        } else {
            format!(
                "  {KUBECTL_CONFMAN} rollout abort {} --request {name}",
                shell_quote(rollout.namespace.as_str())
            )
        });
    }
    lines
}
