//! Reports what a change of a namespace's settings would do.

use std::sync::Arc;

use confman_api::schema::{AccessLossView, SchemaReport};
use confman_core::access_loss::find_access_losses;
use confman_core::cluster::ClusterRecord;
use confman_core::ids::Timestamp;
use confman_core::namespace::{ConfigNamespace, NamespaceSettings};
use confman_core::principal::Actor;
use confman_core::proposal::PutNamespace;
use confman_core::publish_request::RequestState;
use confman_core::snapshot::{NamespaceMap, lineage};
use confman_core::state::Change;
use confman_core::warning::Warning;

use crate::namespace_warnings::{unmeetable_rules, withdrawal_warning};

/// Says who loses access through `put`, whether that waits for approval, and adds to `warnings`. `changes` are the rows
/// that `put` would write.
pub fn report(
    namespaces: &NamespaceMap,
    cluster: Option<&ClusterRecord>,
    caller: &Actor,
    put: &PutNamespace,
    changes: &[Change],
    mut warnings: Vec<Warning>,
    now: Timestamp,
) -> SchemaReport {
    let mut needs_approval = false;
    let mut written = None;
    for change in changes {
        if let Change::PutRequest(request) = change {
            let is_withdrawn = request.state == RequestState::Withdrawn;
            warnings.extend(withdrawal_warning(&request.id, "withdraws").filter(|_| is_withdrawn));
            needs_approval |= request.state == RequestState::PendingReview && !request.is_unreviewed();
        } else if let Change::PutNamespace(namespace) = change
            && namespace.path == put.path
        {
            written = Some(&namespace.settings);
        }
    }

    let current = lineage(namespaces, &put.path);
    let mut access_losses = Vec::new();
    if let Some((cluster, stored)) = cluster.zip(current.first().filter(|it| it.path == put.path)) {
        let losses_by = |settings: &NamespaceSettings| find_access_losses(cluster, &current, settings, caller, now);
        let immediate = losses_by(written.unwrap_or(&stored.settings));
        for loss in losses_by(&put.settings) {
            let waits = needs_approval && immediate.iter().all(|it| it.subject != loss.subject);
            access_losses.push(AccessLossView::new(loss, waits));
        }

        let known = unmeetable_rules(&current, cluster);
        let unmeetable = unmeetable_rules(&with_settings(&current, &put.settings), cluster);
        warnings.extend(unmeetable.into_iter().filter(|it| !known.contains(it)));
    }

    SchemaReport {
        live: Vec::new(),
        requests: Vec::new(),
        warnings,
        access_losses,
    }
}

fn with_settings(lineage: &[Arc<ConfigNamespace>], settings: &NamespaceSettings) -> Vec<Arc<ConfigNamespace>> {
    let mut changed = lineage.to_vec();
    if let Some(first) = changed.first_mut() {
        Arc::make_mut(first).settings = settings.clone();
    }
    changed
}
