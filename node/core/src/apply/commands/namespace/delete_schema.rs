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
use crate::schema_access::{latest_schema, schema_owner};
use crate::schema_text::find_references;
use crate::state::{Change, StateView};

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
    // Released verifiers know no action for a deletion, so it is recorded as storing no new revision.
    let event = AuditEventBuilder::new(AuditAction::SchemaStored, caller.principal(), path);
    let change = AuditChange {
        previous_version: Some(revision),
        ..AuditChange::from_digests(Some(Digest::of(latest.text.as_bytes())), None)
    };
    let groups = granting_groups(&caller.actor, Action::Govern, &lineage);
    let mut journal = Journal::new(context);
    journal.record_event(event.caller(&caller, groups).change(change));
    let mut revisions = context.view.schema_revisions().map_err(ApplyError::Storage)?;
    revisions.retain(|reference| reference.path == *path);
    journal.put_all(revisions.into_iter().map(Change::DeleteSchema));
    Ok(journal.finish(Outcome::SchemaDeleted))
}

/// Looks only for direct references, since every indirect one ends in a direct one.
fn find_dependent<V: StateView>(view: &V, path: &NamespacePath) -> Result<Option<Dependent>, V::Error> {
    let root = NamespacePath::root();
    for namespace in view.namespace(&root)?.into_iter().chain(view.namespaces_below(&root)?) {
        if settings_use(&namespace.settings, path) {
            return Ok(Some(Dependent {
                owner: namespace.path.clone(),
                detail: format!("namespace {} uses it; change its schema first", namespace.path),
            }));
        }
    }
    for id in view.open_requests()? {
        if let Some(request) = view.request(&id)?
            && let Some(change) = request.settings_change()
            && settings_use(&change.settings, path)
        {
            return Ok(Some(Dependent {
                owner: request.namespace.clone(),
                detail: format!("the open request {id} uses it; withdraw or reject that first"),
            }));
        }
    }
    for reference in view.schema_revisions()? {
        if reference.path != *path
            && let Some(stored) = view.schema(&reference)?
            && has_path(&find_references(&stored.text), path)
        {
            return Ok(Some(Dependent {
                owner: stored.owner().clone(),
                detail: format!("{} refers to it; delete that schema first", reference.uri()),
            }));
        }
    }
    Ok(None)
}

fn settings_use(settings: &NamespaceSettings, path: &NamespacePath) -> bool {
    let binding = settings.governance.schema.as_ref();
    binding.is_some_and(|binding| has_path(&binding.references(), path))
}

fn has_path(references: &[SchemaReference], path: &NamespacePath) -> bool {
    references.iter().any(|reference| reference.path == *path)
}
