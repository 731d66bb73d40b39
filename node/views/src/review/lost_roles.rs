//! Says who loses access when a request stops a namespace from inheriting roles, by `inherit` or `inheritRoles`.

use std::sync::Arc;

use confman_core::access_loss::{AccessLoss, find_access_losses};
use confman_core::cluster::ClusterRecord;
use confman_core::ids::{ConfigKey, Timestamp};
use confman_core::namespace::ConfigNamespace;
use confman_core::principal::Actor;
use confman_core::publish_request::PublishRequest;
use confman_core::warning::Warning;

/// Keeps the warning within the length of a message.
const MAX_NAMES: usize = 10;

/// `lineage` is that of the request's namespace.
pub fn warning(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    cluster: Option<&ClusterRecord>,
    now: Timestamp,
) -> Option<Warning> {
    let own = lineage.first().filter(|_| !request.deletes_namespace())?;
    let settings = request.settings_change()?.applied_to(&own.settings);
    if !own.settings.governance.gets_roles_from_above() || settings.governance.gets_roles_from_above() {
        return None;
    }
    let field = if settings.governance.inherit {
        "inheritRoles"
    } else {
        "inherit"
    };

    let requester = Actor {
        groups: request.steps.first()?.groups.clone(),
        ..Actor::new(request.requested_by.clone())
    };
    let losses = find_access_losses(cluster?, lineage, &settings, &requester, now);
    if losses.is_empty() {
        return None;
    }
    let listed = losses.iter().take(MAX_NAMES);
    let mut names: Vec<String> = listed.map(|loss| describe(request, loss)).collect();
    if losses.len() > MAX_NAMES {
        names.push(format!("and {} more", losses.len() - MAX_NAMES));
    }
    let message = format!(
        "these lose the role that they inherit in {} and below: {}; to keep one, grant it there",
        own.path,
        names.join(", ")
    );
    Some(Warning::new(
        Warning::ROLES_LOST,
        &ConfigKey::parse(field).ok()?,
        message,
    ))
}

fn describe(request: &PublishRequest, loss: &AccessLoss) -> String {
    let prefix = if loss.subject == request.requested_by {
        "the requester "
    } else {
        ""
    };
    let right = match (loss.before.role, loss.after.role) {
        (Some(before), None) => before.to_string(),
        (Some(before), Some(after)) if after < before => format!("{before}, remains {after}"),
        (Some(_) | None, _) => "reading secrets".to_owned(),
    };
    format!("{prefix}{} ({right})", loss.subject)
}
