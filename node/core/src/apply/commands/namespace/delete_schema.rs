//! Deletes every revision of a stored schema that nothing binds or refers to.

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context, authorize, granting_groups};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::audit::{AuditAction, AuditChange};
use crate::digest::Digest;
use crate::ids::NamespacePath;
use crate::namespace::{NamespaceSettings, SchemaReference};
use crate::outcome::{Outcome, Rejection};
use crate::proposal::DeleteSchema;
use crate::publish_request::PublishRequest;
use crate::schema_access::{latest_schema, schema_owner};
use crate::schema_text::find_references;
use crate::state::{Change, SchemaUser, StateView};

use super::put_namespace::check_revision;

/// Something that needs the schema.
struct Dependent {
    /// Only the viewers of this path may see `detail`.
    owner: NamespacePath,
    detail: String,
}

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &DeleteSchema) -> ApplyResult<StateUpdate, V> {
    let path = &command.path;
    let owner = schema_owner(context.view, path).map_err(ApplyError::Storage)?;
    let caller = context.authenticated_caller(&command.actor, &owner)?;
    let lineage = context.lineage(&owner)?;
    authorize(&caller.actor, Action::Govern, &lineage, &owner)?;
    let latest = latest_schema(context.view, path).map_err(ApplyError::Storage)?;
    let latest = latest.ok_or_else(|| Rejection::SchemaNotFound {
        path: path.clone(),
        revision: command.expected_revision.unwrap_or(1),
    })?;
    let revision = latest.reference.revision;
    check_revision(&format!("schema {path}"), revision, command.expected_revision)?;
    if let Some(dependent) = find_dependent(context.view, path).map_err(ApplyError::Storage)? {
        let detail = if context.can_read(&caller.actor, &dependent.owner)? {
            dependent.detail
        } else {
            "something that you may not read uses it; ask a root admin, who is told what".to_owned()
        };
        Err(Rejection::SchemaInUse {
            path: path.clone(),
            detail,
        })?;
    }
    // Stored audit chains record a deletion as storing no new revision, and replay must reproduce their hashes.
    let event = AuditEventBuilder::new(AuditAction::SchemaStored, caller.principal(), path);
    let change = AuditChange {
        previous_version: Some(revision),
        ..AuditChange::from_digests(Some(Digest::of(latest.text.as_bytes())), None)
    };
    let groups = granting_groups(&caller.actor, Action::Govern, &lineage);
    let mut journal = Journal::new(context);
    journal.record_event(event.caller(&caller, groups).change(change));
    let revisions = context.view.schema_revisions_at(path).map_err(ApplyError::Storage)?;
    journal.put_all(revisions.into_iter().map(Change::DeleteSchema));
    Ok(journal.finish(Outcome::SchemaDeleted))
}

/// Looks only for direct references, since every indirect one ends in a direct one.
fn find_dependent<V: StateView>(view: &V, path: &NamespacePath) -> Result<Option<Dependent>, V::Error> {
    for user in view.possible_schema_users(path)? {
        if let Some(dependent) = check_user(view, &user, path)? {
            return Ok(Some(dependent));
        }
    }
    Ok(None)
}

fn check_user<V: StateView>(view: &V, user: &SchemaUser, path: &NamespacePath) -> Result<Option<Dependent>, V::Error> {
    Ok(match user {
        SchemaUser::Namespace(owner) => {
            let is_user = view
                .namespace(owner)?
                .is_some_and(|it| settings_use(&it.settings, path));
            is_user.then(|| Dependent {
                owner: owner.clone(),
                detail: format!("namespace {owner} uses it; change its schema first"),
            })
        }
        SchemaUser::Request(owner, id) => {
            let request = view.request(id)?;
            let change = request.as_ref().and_then(PublishRequest::settings_change);
            let is_user = change.is_some_and(|change| settings_use(&change.settings, path));
            is_user.then(|| Dependent {
                owner: owner.clone(),
                detail: format!("the open request {id} uses it; withdraw or reject that first"),
            })
        }
        SchemaUser::Schema(reference) if reference.path == *path => None,
        SchemaUser::Schema(reference) => {
            let stored = view.schema(reference)?;
            let referring = stored.filter(|stored| has_path(&find_references(&stored.text), path));
            referring.map(|stored| Dependent {
                owner: stored.owner().clone(),
                detail: format!("{} refers to it; delete that schema first", reference.uri()),
            })
        }
    })
}

fn settings_use(settings: &NamespaceSettings, path: &NamespacePath) -> bool {
    let binding = settings.governance.schema.as_ref();
    binding.is_some_and(|binding| has_path(&binding.references(), path))
}

fn has_path(references: &[SchemaReference], path: &NamespacePath) -> bool {
    references.iter().any(|reference| reference.path == *path)
}
