//! Says who administers a `ConfmanCluster`, and whether review is off because one owner runs it.

use std::fmt::Display;

use confman_api::principal::Principal;
use confman_crds::{ConfmanCluster, REVIEW_OFF};
use confman_translate::cluster_governance;

use crate::objects::conditions::find_true;
use crate::output::suggestion::prefix_with_kubernetes;
use crate::output::table::WARNING;
use crate::text::sanitize;

/// `spec.owner` alone does not tell, since it may stay after review is turned on.
pub(crate) fn is_review_off(cluster: &ConfmanCluster) -> bool {
    let status = cluster.status.as_ref();
    status.is_some_and(|status| find_true(&status.conditions, REVIEW_OFF).is_some())
}

/// Returns the owner, while review is off.
pub(crate) fn owner(cluster: &ConfmanCluster) -> Option<&str> {
    is_review_off(cluster).then(|| cluster.spec.owner.as_deref().unwrap_or("one admin"))
}

/// Returns the spec's root admins, under the names that the nodes report for their changes. An AWS session has another
/// one there.
pub(crate) fn resolved_root_admins(cluster: &ConfmanCluster) -> Vec<String> {
    let Ok(governance) = cluster_governance(&cluster.spec) else {
        return cluster.spec.all_root_admins();
    };
    let resolve = |admin: &Principal| governance.identity.resolve_person(admin).to_string();
    governance.root_admins.iter().map(resolve).collect()
}

/// Explains what `login` must expect with review on, unless it may be a person.
pub(crate) fn machine_notice(cluster: &ConfmanCluster, login: &Principal) -> Option<String> {
    let identity = cluster_governance(&cluster.spec).ok()?.identity.with_defaults();
    (!identity.may_be_human(login)).then(|| {
        format!(
            "With review on, {login} counts as a machine, so its changes need two approvals.\n`onboard --apply` is \
             best run by a root admin whose personal login is a Kubernetes admin."
        )
    })
}

pub(crate) fn describe(owner: impl Display) -> String {
    sanitize(&format!("{owner} owns the cluster, and publishes changes unreviewed"))
}

pub(crate) fn enable_review_command() -> String {
    format!("{} enable-review --admins NAME,NAME", prefix_with_kubernetes())
}

pub(crate) fn render_notice(owner: impl Display) -> String {
    format!(
        "{WARNING}Review is off:{WARNING:#} {}.\nTo turn it on, for good: {}\n",
        describe(owner),
        enable_review_command()
    )
}
