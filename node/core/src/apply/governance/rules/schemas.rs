//! Checks the schemas that a namespace binds, and finds the changes of a binding that need approval.

use crate::apply::context::{ApplyError, ApplyResult, Context, check_length};
use crate::cluster_version::Feature;
use crate::loosening::Loosening;
use crate::namespace::{Governance, SchemaBinding, SchemaReference};
use crate::outcome::Rejection;
use crate::principal::Actor;
use crate::schema::max_schema_bytes;
use crate::schema_text::load_referenced;
use crate::state::StateView;
use crate::stored_text;

/// Checks a newly bound schema and the schemas that it refers to. A schema that `actor` may not read is reported as not
/// found.
pub(crate) fn check_new_schema<V: StateView>(
    context: &Context<'_, V>,
    actor: &Actor,
    before: Option<&Governance>,
    governance: &Governance,
) -> ApplyResult<(), V> {
    if let Some(text) = governance.new_inline_schema(before) {
        check_schema_references(context, actor, text)?;
    }
    if let Some(reference) = governance.newly_bound_schema(before) {
        let text = bindable_text(context, actor, reference)?.ok_or_else(|| schema_not_found(reference))?;
        check_schema_references(context, actor, &text)?;
    }
    check_schema_exists(context, governance)
}

/// Rejects a schema `text` that exceeds the size limit of the current cluster version.
pub(crate) fn check_schema_length<V: StateView>(
    context: &Context<'_, V>,
    field: &str,
    text: &str,
) -> Result<(), Rejection> {
    let version = context.cluster().map_or(1, |cluster| cluster.version);
    check_length(field, Some(text), max_schema_bytes(version))
}

/// Rejects a schema that refers to a stored schema that is missing or that `actor` may not read.
pub(crate) fn check_schema_references<V: StateView>(
    context: &Context<'_, V>,
    actor: &Actor,
    text: &str,
) -> ApplyResult<(), V> {
    if !context.has(Feature::SchemaReferences) {
        return Ok(());
    }
    load_referenced(text, |reference| bindable_text(context, actor, reference))??;
    Ok(())
}

/// Returns the text of a stored schema if `actor` is a viewer of its owner.
fn bindable_text<V: StateView>(
    context: &Context<'_, V>,
    actor: &Actor,
    reference: &SchemaReference,
) -> ApplyResult<Option<String>, V> {
    let Some(stored) = context.view.schema(reference).map_err(ApplyError::Storage)? else {
        return Ok(None);
    };
    Ok(context.can_read(actor, stored.owner())?.then_some(stored.text))
}

fn schema_not_found(reference: &SchemaReference) -> Rejection {
    Rejection::SchemaNotFound {
        path: reference.path.clone(),
        revision: reference.revision,
    }
}

pub(crate) fn check_schema_exists<V: StateView>(
    context: &Context<'_, V>,
    governance: &Governance,
) -> ApplyResult<(), V> {
    match &governance.schema {
        Some(SchemaBinding::Stored(reference)) => match context.view.schema(reference).map_err(ApplyError::Storage)? {
            Some(_) => Ok(()),
            None => Err(schema_not_found(reference))?,
        },
        Some(SchemaBinding::Inline(_)) | None => Ok(()),
    }
}

/// Replacing or removing a bound schema always counts as a loosening, since the text does not show whether the new
/// schema is laxer. Binding the first schema does not.
pub(super) fn schema_loosening(before: Option<&SchemaBinding>, after: Option<&SchemaBinding>) -> Option<Loosening> {
    match (before, after) {
        (Some(before), Some(after)) if before != after => {
            Some(Loosening::with_content(stored_text::schema_replaced(), after))
        }
        (Some(_), None) => Some(Loosening::new(stored_text::schema_removed())),
        (Some(_), Some(_)) | (None, Some(_) | None) => None,
    }
}
