//! Lists and deletes a namespace with everything below it. Versions and audit events stay.

use std::collections::{BTreeMap, BTreeSet};

use crate::access::Action;
use crate::api_key::ApiKeyRecord;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage, authorize, invalid_field};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::steps::withdraw_open_request;
use crate::apply::unsettled::{check_subtree_leaves_no_rollout, list_returning_keys};
use crate::audit::AuditAction;
use crate::digest::Digest;
use crate::hold::Hold;
use crate::ids::{NamespacePath, RequestId, Timestamp};
use crate::namespace::{ConfigNamespace, Governance, RoleAssignments, is_authorized, iter_lineage};
use crate::outcome::Rejection;
use crate::principal::{Actor, Principal};
use crate::publish_request::{PublishRequest, Subtree, SubtreeNamespace};
use crate::state::{Change, StateView};
use crate::stored_text::{self, StoredText};

/// Lists what `actor` would end by deleting `path` recursively, or refuses as that deletion would.
pub(crate) fn plan<V: StateView>(
    context: &Context<'_, V>,
    actor: &Actor,
    path: &NamespacePath,
) -> ApplyResult<Subtree, V> {
    let lineage = context.existing_lineage(path)?;
    authorize(actor, Action::DeleteNamespace, &lineage, path)?;
    if path.is_root() {
        Err(invalid_field("path", "/ cannot be deleted"))?;
    }
    let subtree = list(context, path)?.ok_or_else(|| {
        let (namespaces, items) = (Subtree::MAX_NAMESPACES, Subtree::MAX_ITEMS);
        let detail = format!(
            "one deletion takes up to {namespaces} namespaces, with {items} keys, drafts, open requests and \
             API keys in all. First delete parts of {path}: its children with --recursive, or its keys with --all"
        );
        invalid_field("recursive", detail)
    })?;

    for namespace in &subtree.namespaces {
        let lineage = context.lineage(&namespace.path)?;
        if !is_authorized(iter_lineage(&lineage), actor, Action::DeleteNamespace) {
            Err(Rejection::NamespaceNotEmpty {
                path: path.clone(),
                occupant: "a namespace below it of which you are no admin; ask an admin of /".to_owned(),
            })?;
        }
    }
    check_can_go(context, &subtree, &lineage, Some(actor))?;
    Ok(subtree)
}

/// Rejects the deletion during a freeze of any of its namespaces, and while an ancestor rolls out one of their changes.
/// Their own rollouts and temporary changes end with them. A frozen descendant is named only to a `reader` of it.
pub(crate) fn check_can_go<V: StateView>(
    context: &Context<'_, V>,
    subtree: &Subtree,
    lineage: &Lineage,
    reader: Option<&Actor>,
) -> ApplyResult<(), V> {
    let (top, ancestors) = lineage.split_first().ok_or(Rejection::ClusterNotInitialised)?;
    for SubtreeNamespace { path, .. } in &subtree.namespaces {
        let own = context.lineage(path)?;
        let Some(hold) = context.find_hold(|now| Hold::find(None, &own, now)) else {
            continue;
        };
        let may_read = reader.map(|actor| context.can_read(actor, path)).transpose()?;
        let cause = if *path == top.path || may_read == Some(true) {
            hold.to_string()
        } else {
            format!("a namespace below {} is frozen", top.path)
        };
        let detail = format!("{cause}; nothing is deleted, so try again after the freeze");
        Err(Rejection::Frozen { detail })?;
    }
    check_subtree_leaves_no_rollout(&top.path, ancestors)?;
    Ok(())
}

/// Returns whether the subtree of `request` now has something that it does not show.
pub(crate) fn is_outdated<V: StateView>(context: &Context<'_, V>, request: &PublishRequest) -> ApplyResult<bool, V> {
    let current = list(context, &request.namespace)?;
    let both = request.subtree().zip(current);
    Ok(both.is_none_or(|(shown, current)| !shown.covers(&current)))
}

/// Lists what is at and below `path`, or returns `None` if that is too much. Recursive deletions of `path` are left out.
pub(crate) fn list<V: StateView>(context: &Context<'_, V>, path: &NamespacePath) -> ApplyResult<Option<Subtree>, V> {
    let below = context.view.namespaces_below(path).map_err(ApplyError::Storage)?;
    if below.len() >= Subtree::MAX_NAMESPACES {
        return Ok(None);
    }

    let mut api_keys = BTreeMap::new();
    for key in context.view.api_keys_within(path).map_err(ApplyError::Storage)? {
        if key.revoked_at.is_none() {
            api_keys.insert(key.name.clone(), key.governing_namespace());
        }
    }

    let (mut namespaces, mut items) = (Vec::new(), api_keys.len());
    for namespace in context.namespace(path)?.into_iter().chain(below) {
        let mut listed = describe(context.view, &namespace).map_err(ApplyError::Storage)?;
        listed.keys.extend(list_returning_keys(context, &namespace.path)?);
        if namespace.path == *path && listed.requests.len() <= Subtree::MAX_ITEMS {
            for id in listed.requests.clone() {
                if context.load_request(&id)?.subtree().is_some() {
                    listed.requests.remove(&id);
                }
            }
        }
        items += listed.keys.len() + listed.drafts.len() + listed.requests.len();
        if items > Subtree::MAX_ITEMS {
            return Ok(None);
        }
        namespaces.push(listed);
    }
    Ok(Some(Subtree { namespaces, api_keys }))
}

fn describe<V: StateView>(view: &V, namespace: &ConfigNamespace) -> Result<SubtreeNamespace, V::Error> {
    let (path, settings, limit) = (&namespace.path, &namespace.settings, Subtree::MAX_ITEMS + 1);
    let rollout = namespace.active_rollout();
    Ok(SubtreeNamespace {
        path: path.clone(),
        keys: view.list_keys(path, limit)?.into_iter().collect(),
        drafts: view.draft_keys(path, limit)?.into_iter().collect(),
        requests: view.open_requests_in(path)?.into_iter().collect(),
        roles: settings.governance.roles.clone(),
        temporary_roles: settings.governance.temporary_roles.clone(),
        webhooks: settings.webhooks.iter().map(|it| it.name.as_str().to_owned()).collect(),
        has_schema: settings.governance.schema.is_some(),
        has_unfinished_rollout: rollout.is_some_and(|it| it.unfinished().next().is_some()),
        managed_by: namespace.claim.clone(),
        content_revision: view.content_revision(path)?,
        rules_digest: Digest::of_canonical(&Governance {
            roles: RoleAssignments::new(),
            temporary_roles: BTreeSet::new(),
            ..settings.governance.clone()
        }),
    })
}

/// Ends the drafts, open requests and claim of `namespace`, and records that `request` has deleted it.
pub(crate) fn close<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    request: &PublishRequest,
    namespace: &SubtreeNamespace,
) -> ApplyResult<(), V> {
    for id in &namespace.requests {
        let comment = Some(stored_text::deleted_by(&request.namespace, &request.id));
        withdraw_open_request(context, journal, None, comment, &mut context.load_request(id)?);
    }
    journal.put_all(namespace.drafts.iter().map(|key| Change::DeleteDraft {
        namespace: namespace.path.clone(),
        key: key.clone(),
    }));
    journal.put_all(namespace.managed_by.iter().map(|claim| Change::DeleteClaim {
        kubernetes_namespace: claim.kubernetes_namespace.clone(),
        name: claim.name.clone(),
    }));
    journal.put(Change::PutAppliedSpec {
        kubernetes_namespace: String::new(),
        name: String::new(),
        spec_digest: Digest::of_canonical(&namespace.path),
        request_id: request.id.clone(),
    });
    Ok(())
}

pub(crate) fn revoke_api_keys<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    subtree: &Subtree,
    publisher: &Principal,
) -> ApplyResult<(), V> {
    for (name, scope) in &subtree.api_keys {
        if let Some(key) = context.view.api_key(name).map_err(ApplyError::Storage)? {
            let event = AuditEventBuilder::new(AuditAction::ApiKeyRevoked, publisher, scope);
            journal.record_event(event.comment(StoredText::text_of(&key)));
            journal.put(Change::PutApiKey(Box::new(ApiKeyRecord {
                revoked_at: Some(context.time),
                ..key
            })));
        }
    }
    Ok(())
}

/// Returns the request that has deleted `path` recursively, and when. `None` while there is a namespace at `path`.
///
/// # Errors
/// Only if `view` could not be read.
pub fn find_recursive_deletion<V: StateView>(
    view: &V,
    path: &NamespacePath,
) -> Result<Option<(RequestId, Timestamp)>, V::Error> {
    if view.namespace(path)?.is_some() {
        return Ok(None);
    }
    let Some(id) = view.applied_spec("", "", Digest::of_canonical(path))? else {
        return Ok(None);
    };
    let Some(published) = view.request(&id)?.and_then(|mut request| request.steps.pop()) else {
        return Ok(None);
    };
    // The path may have been used since, and deleted in another way.
    if view.content_revision(path)? != published.position.index {
        return Ok(None);
    }
    Ok(Some((id, view.corrected_time(published.position.index, published.at)?)))
}

/// Like a dry run of the recursive deletion of `path` by `actor`, whose aliases are resolved. Returns what it would end.
///
/// # Errors
/// Only if `view` could not be read.
pub fn plan_recursive_deletion<V: StateView>(
    view: &V,
    now: Timestamp,
    actor: &Actor,
    path: &NamespacePath,
) -> Result<Result<Subtree, Rejection>, V::Error> {
    match plan(&Context::for_reading(view, now)?, actor, path) {
        Ok(subtree) => Ok(Ok(subtree)),
        Err(ApplyError::Rejected(refusal)) => Ok(Err(refusal.rejection)),
        Err(ApplyError::Storage(fault)) => Err(fault),
    }
}
