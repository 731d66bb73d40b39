//! Compiles schemas together with the stored schemas that they reference, and validates new ones before they enter the
//! log.

use std::borrow::Cow;
use std::sync::Arc;

use confman_core::digest::Digest;
use confman_core::namespace::{ConfigNamespace, SchemaBinding};
use confman_core::outcome::Rejection;
use confman_core::proposal::{Command, DeclareNamespace, PutNamespace};
use confman_core::schema::MAX_SCHEMA_BYTES;
use confman_core::schema_text::{find_references, load_referenced};
use confman_core::snapshot::Snapshot;
use confman_core::validation_error::TakesLong;
use confman_schema::{CompiledSchema, SchemaCache};

use super::{ValidationError, Validator};

impl Validator {
    /// Compiles `text`. On an async worker, only uses the cache.
    pub(super) fn compile_schema<V: Snapshot>(
        &self,
        view: &V,
        text: &str,
    ) -> Result<Arc<CompiledSchema>, ValidationError<V::Error>> {
        Ok(if self.may_block {
            compile_with_references(&self.schemas, view, text)??
        } else {
            let ready = self.schemas.get_cached(Digest::of(text.as_bytes()));
            ready
                .ok_or(TakesLong)?
                .map_err(|error| invalid_schema_rejection(&error))?
        })
    }

    /// Rejects a command that stores or binds an invalid schema.
    pub(super) fn check_schema<V: Snapshot>(
        &self,
        view: &V,
        command: &Command,
    ) -> Result<(), ValidationError<V::Error>> {
        let Some(text) = schema_text(command) else {
            return Ok(());
        };
        let compiled = self.compile_schema(view, text);
        if matches!(compiled, Err(ValidationError::Refused(_))) && !find_references(text).is_empty() {
            // The compiler's error can reveal the contents of stored schemas. Dry-run first, so that a caller who may
            // not read those schemas gets the state machine's rejection instead.
            self.dry_run(view, command.clone())??;
        }
        compiled.map(drop)
    }
}

#[expect(clippy::wildcard_enum_match_arm, reason = "few commands carry a schema")]
fn schema_text(command: &Command) -> Option<&str> {
    match command {
        Command::PutSchema(put) => Some(&put.text),
        Command::DeclareNamespace(DeclareNamespace { settings, .. })
        | Command::PutNamespace(PutNamespace { settings, .. }) => settings.governance.new_inline_schema(None),
        _ => None,
    }
}

/// Compiles `text` or returns it from `cache`. A missing stored schema is not cached as an error, since it may be
/// stored later.
pub fn compile_with_references<V: Snapshot>(
    cache: &SchemaCache,
    view: &V,
    text: &str,
) -> Result<Result<Arc<CompiledSchema>, Rejection>, V::Error> {
    let digest = Digest::of(text.as_bytes());
    if let Some(ready) = cache.get_cached(digest) {
        return Ok(ready.map_err(|error| invalid_schema_rejection(&error)));
    }
    // Release 0.1.0 accepts a `$ref` to a stored schema where it is only data, as in `examples`. Such a schema compiles
    // without loading any stored schema.
    if text.len() <= MAX_SCHEMA_BYTES
        && !find_references(text).is_empty()
        && CompiledSchema::compile(text).is_ok_and(|schema| schema.cluster_version() == 1)
    {
        return Ok(cache
            .get(digest, text)
            .map_err(|error| invalid_schema_rejection(&error)));
    }
    let stored = load_referenced(text, |reference| {
        view.schema(reference).map(|found| found.map(|stored| stored.text))
    })?;
    Ok(stored.and_then(|stored| {
        cache
            .get_with_stored(digest, text, &stored)
            .map_err(|error| invalid_schema_rejection(&error))
    }))
}

pub(super) fn invalid_schema_rejection(error: &dyn std::error::Error) -> Rejection {
    Rejection::InvalidField {
        field: "schema".to_owned(),
        detail: error.to_string(),
    }
}

/// Returns the text of the schema that `namespace` itself binds, if any.
pub fn own_schema_text<'n, V: Snapshot>(
    view: &V,
    namespace: &'n ConfigNamespace,
) -> Result<Option<Cow<'n, str>>, V::Error> {
    match &namespace.settings.governance.schema {
        None => Ok(None),
        Some(SchemaBinding::Inline(text)) => Ok(Some(Cow::Borrowed(text))),
        Some(SchemaBinding::Stored(reference)) => Ok(view.schema(reference)?.map(|stored| Cow::Owned(stored.text))),
    }
}
