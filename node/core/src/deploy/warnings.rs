//! What admins should know about a namespace that accepts deploys: which descendants block them, and which of its
//! `ConfigMap`s lack an approval that they would need today.
//!
//! A message has the form `PROBLEM; WAY OUT`.

use std::sync::Arc;

use crate::deploy_scope::{DeployScope, DeployScopes};
use crate::digest::Digest;
use crate::effect::{inheriting_descendants, is_protected};
use crate::identity::Identity;
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::{ConfigNamespace, approver_rules, effective_workflow, iter_lineage};
use crate::publish_request::{PublishRequest, RequestState};
use crate::reviewers::deploy_floor::{find_floor, is_approved_by};
use crate::state::StateView;
use crate::warning::Warning;

/// Who reads a message about a descendant.
#[derive(Clone, Copy)]
pub enum Audience<'a> {
    /// A caller who may read these paths.
    Caller(&'a dyn Fn(&NamespacePath) -> bool),
    /// Whoever deploys or reads objects in the Kubernetes namespace of the parent's `ConfigNamespace`. They may have no
    /// role, so they learn only of the descendants that are declared there too.
    KubernetesNamespace,
}

/// A protected descendant that keeps deploys from being published, in the words for one audience.
pub(crate) struct BlockingChild {
    pub(crate) name: String,
    pub(crate) way_out: String,
}

impl BlockingChild {
    /// Describes the first namespace of `lineage`, which inherits from `parent`.
    pub(crate) fn describe<V: StateView>(
        view: &V,
        parent: &NamespacePath,
        lineage: &[Arc<ConfigNamespace>],
        audience: Audience<'_>,
    ) -> Result<Self, V::Error> {
        let Some((child, ancestors)) = lineage.split_first() else {
            return Ok(Self::hidden(parent));
        };

        let last_request = match &child.governance_request {
            Some(id) => view.request(id)?,
            None => None,
        };
        let requested = last_request.as_ref().and_then(PublishRequest::settings_change);
        // An object claims its path only once all of its spec is approved.
        let object = child.claim.as_ref().or_else(|| requested?.claim.as_ref());

        let is_visible = match audience {
            Audience::Caller(may_read) => may_read(&child.path),
            Audience::KubernetesNamespace => {
                let declared = ancestors.iter().find(|ancestor| ancestor.path == *parent);
                let both = object.zip(declared.and_then(|declared| declared.claim.as_ref()));
                both.is_some_and(|(own, above)| own.kubernetes_namespace == above.kubernetes_namespace)
            }
        };
        if !is_visible {
            return Ok(Self::hidden(parent));
        }

        let place = object.map_or_else(|| child.path.to_string(), |claim| format!("ConfigNamespace {claim}"));
        let requested_workflow = requested.and_then(|change| change.applied_to(&child.settings).governance.workflow);
        let asks_to_be_unprotected = requested_workflow.is_some_and(|it| it.protect_inherited == Some(false));
        let way_out = match last_request.as_ref().filter(|request| !request.state.is_final()) {
            _ if effective_workflow(iter_lineage(ancestors)).protect_inherited == Some(true) => {
                format!("set inherit: false in {place}, since an ancestor demands that protection")
            }
            Some(request) if asks_to_be_unprotected => {
                format!("approve request {} of {place}, which turns that off", request.id)
            }
            Some(_) | None => format!("set workflow.protectInherited: false in {place}"),
        };

        let name = child.path.to_string();
        Ok(Self { name, way_out })
    }

    fn hidden(parent: &NamespacePath) -> Self {
        Self {
            name: "a namespace below".to_owned(),
            way_out: format!(
                "have its admins turn that off. `kubectl confman doctor` names it to anyone with a role in {parent}"
            ),
        }
    }
}

fn warning(code: &str, message: String) -> Option<Warning> {
    Some(Warning::new(code, &ConfigKey::parse("acceptDeploys").ok()?, message))
}

/// Warns of each descendant that blocks the deploys to `path`, or will once review is on: it inherits their keys, is
/// protected, and requires approval or has an approver rule. It reads no keys, so a descendant that overrides all of them is listed too.
pub fn blocked_deploys<V: StateView>(
    view: &V,
    path: &NamespacePath,
    audience: Audience<'_>,
) -> Result<Vec<Warning>, V::Error> {
    let (Some(parent), Some(cluster)) = (view.namespace(path)?, view.cluster()?) else {
        return Ok(Vec::new());
    };
    let scopes = DeployScopes::from_labels(&parent.settings.labels);
    if scopes.0.is_empty() {
        return Ok(Vec::new());
    }

    let config_maps = scopes.0.into_keys().collect::<Vec<_>>().join(", ");
    let mut warnings = Vec::<Warning>::new();
    for child in inheriting_descendants(view, path)? {
        let mut lineage = Vec::new();
        for ancestor in child.path.self_and_ancestors() {
            lineage.extend(view.namespace(&ancestor)?);
        }
        if !is_protected(&lineage, &cluster) {
            continue;
        }

        let has_own_rule = approver_rules(&lineage).any(|(owner, _)| owner.is_below(path));
        let (code, when) = if has_own_rule || effective_workflow(iter_lineage(&lineage)).require_approval {
            (Warning::DEPLOYS_BLOCKED, "")
        } else if cluster.identity.owner.is_some() {
            (Warning::DEPLOYS_BLOCKED_BY_REVIEW, "with review on, ")
        } else {
            continue;
        };

        let BlockingChild { name, way_out } = BlockingChild::describe(view, path, &lineage, audience)?;
        let message = format!(
            "{when}a deploy of ConfigMap {config_maps} to {path} is denied if it changes a key that {name} inherits \
             under workflow.protectInherited; {way_out}"
        );
        // Hidden descendants all have the same message.
        let new = warning(code, message).filter(|found| !warnings.contains(found));
        warnings.extend(new);
        if warnings.len() == Warning::MAX_LISTED {
            break;
        }
    }
    Ok(warnings)
}

/// Warns of each `ConfigMap` of the first namespace of `lineage` that accepts deploys without the approval that turning
/// that on would need today. `load_requests` gives that namespace's requests, and is called only if they matter.
/// If it cannot give all of them, nothing is known.
pub fn unapproved_deploys<E>(
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
    load_requests: impl FnOnce() -> Result<Option<Vec<PublishRequest>>, E>,
) -> Result<Vec<Warning>, E> {
    let (Some(own), Some(floor @ [ancestor, ..])) = (lineage.first(), find_floor(lineage)) else {
        return Ok(Vec::new());
    };
    let scopes = DeployScopes::from_labels(&own.settings.labels);
    if scopes.0.is_empty() {
        return Ok(Vec::new());
    }
    let Some(mut approved) = load_requests()? else {
        return Ok(Vec::new());
    };
    approved.retain(|request| {
        let has_met_floor = request.requirements.accepts_more_deploys || is_approved_by(floor, request, identity);
        request.state == RequestState::Published && has_met_floor
    });
    let mut warnings = Vec::new();
    for (name, scope) in &scopes.0 {
        if !approved.iter().any(|request| grants(request, name, scope)) {
            let message = format!(
                "ConfigMap {name} accepts deploys to {}, which would now need the approval of an admin of {}; it keeps \
                 working. To request that approval, remove acceptDeploys from its projection, and add it again",
                own.path, ancestor.path
            );
            warnings.extend(warning(Warning::UNAPPROVED_DEPLOYS, message));
        }
    }
    Ok(warnings)
}

/// Returns whether `request` asked its reviewers for `scope`, rather than carrying it along with another change.
fn grants(request: &PublishRequest, config_map: &str, scope: &DeployScope) -> bool {
    let Some(change) = request.settings_change() else {
        return false;
    };
    let scopes = DeployScopes::from_labels(&change.settings.labels);
    let Some(requested) = scopes.0.get(config_map).filter(|requested| requested.includes(scope)) else {
        return false;
    };
    let digest = Some(Digest::of_canonical(requested));
    change.loosened.iter().any(|loosening| loosening.text == digest)
}
