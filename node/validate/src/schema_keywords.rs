//! Tells those who bind a schema which of its keywords would not check what they seem to.

use confman_core::cluster_version::BindingVersion;
use confman_core::effect::Edit;
use confman_core::ids::NamespacePath;
use confman_core::namespace::{ConfigNamespace, SchemaBinding};
use confman_core::outcome::Rejection;
use confman_core::proposal::Command;
use confman_core::snapshot::{Snapshot, inheritance_layers};
use confman_core::warning::Warning;
use confman_schema::{NamespaceDocument, ParsedValue, SchemaSet};

use super::binding_keys::old_binding_warning;
use super::namespaces::lineage_with_schema;
use super::schemas::invalid_schema_rejection;
use super::view_object::ViewObject;
use super::{MAX_KEYS, ValidationError, Validator, compile_with_references, own_schema_text};

impl Validator {
    /// Warns about the schema that `namespace` itself binds. This reads no values, but may compile the schema.
    pub fn schema_warnings<V: Snapshot>(
        &self,
        view: &V,
        namespace: &ConfigNamespace,
    ) -> Result<Vec<Warning>, V::Error> {
        let Some(text) = own_schema_text(view, namespace)? else {
            return Ok(Vec::new());
        };
        let Ok(schema) = compile_with_references(&self.schemas, view, &text)? else {
            return Ok(Vec::new());
        };
        let mut warnings = schema.warnings(namespace.schema_bound_at);
        // One reason to bind again is enough, and looking for another lists keys.
        if !warnings
            .iter()
            .any(|warning| warning.code == Warning::OLD_SCHEMA_BINDING)
        {
            warnings.extend(old_binding_warning(view, namespace, &schema)?);
        }
        Ok(warnings)
    }

    /// Warns about `schema` as the binding of `path`, and about the effective values there that become secret or escape a
    /// keyword.
    pub fn binding_warnings<V: Snapshot>(
        &self,
        view: &V,
        path: &NamespacePath,
        schema: Option<&SchemaBinding>,
    ) -> Result<Vec<Warning>, V::Error> {
        let mut warnings = Vec::new();
        match self.add_binding_warnings(view, path, schema, &mut warnings) {
            Err(ValidationError::State(error)) => Err(error),
            // Warnings are only advice, so a view that is too large to load gets those that were found until then.
            Ok(()) | Err(_) => Ok(warnings),
        }
    }

    fn add_binding_warnings<V: Snapshot>(
        &self,
        view: &V,
        path: &NamespacePath,
        schema: Option<&SchemaBinding>,
        warnings: &mut Vec<Warning>,
    ) -> Result<(), ValidationError<V::Error>> {
        let lineage = lineage_with_schema(view, path, schema, self.host.cluster_version())?;
        let schemas = self.compile_schema_set(view, &lineage)?;
        if let Some(own) = lineage.first() {
            // The operator asks on every reconciliation, so this leaves out the search of descendants in `schema_warnings`.
            if let Some(text) = own_schema_text(view, own)? {
                warnings.extend(self.compile_schema(view, &text)?.warnings(own.schema_bound_at));
            }
            warnings.extend(self.new_secret_warnings(view, own)?);
        }
        warnings.extend(self.escaping_value_warnings(view, path, &schemas)?);
        Ok(())
    }

    pub(super) fn escaping_value_warnings<V: Snapshot>(
        &self,
        view: &V,
        path: &NamespacePath,
        schemas: &SchemaSet,
    ) -> Result<Vec<Warning>, ValidationError<V::Error>> {
        let layers = inheritance_layers(view.namespaces(), path);
        let mut keys = Vec::new();
        if schemas.may_warn_about_members() {
            for layer in &layers {
                keys.extend(view.live_keys(layer, "", MAX_KEYS)?);
            }
        }
        let mut warnings = schemas.member_warnings(&keys);
        if schemas.may_warn_about_values() {
            warnings.extend(schemas.value_warnings(ViewObject::new(self, view).load(layers.iter())?));
        }
        Ok(warnings)
    }

    /// Warns about the new values of `edit` that escape a keyword. They did not exist when the schema was bound.
    pub(super) fn escaping_edit_warnings<V: Snapshot>(
        &self,
        view: &V,
        path: &NamespacePath,
        edit: &Edit<'_>,
    ) -> Vec<Warning> {
        // Validation reports a schema that cannot be loaded.
        let schemas = self.schema_set_in(view, path).unwrap_or_default();
        let mut warnings = schemas.member_warnings(edit.new_values().map(|(key, _)| key));
        warnings.extend(schemas.old_binding_warnings(edit.new_values().map(|(key, _)| key)));
        if !schemas.may_warn_about_values() {
            return warnings;
        }
        let mut written = NamespaceDocument::default();
        for (key, value) in edit.new_values().filter(|(_, value)| value.protection().is_none()) {
            written.replace(key, Some(ParsedValue::from_value(value)));
        }
        warnings.extend(schemas.value_warnings(&written));
        warnings
    }

    /// Rejects a `command` that binds `schema` anew, if it misspells a check, or a `contentSchema` does not compile.
    pub(super) fn check_new_binding<V: Snapshot>(
        &self,
        view: &V,
        command: &Command,
        path: &NamespacePath,
        schema: Option<&SchemaBinding>,
    ) -> Result<(), ValidationError<V::Error>> {
        let current = view.namespace(path)?;
        let is_bound = current.is_some_and(|current| current.settings.governance.schema.as_ref() == schema);
        if is_bound {
            return Ok(());
        }
        let compiled = match schema {
            None => return Ok(()),
            Some(SchemaBinding::Inline(text)) => self.compile_schema(view, text)?,
            Some(SchemaBinding::Stored(reference)) => match view.schema(reference)? {
                Some(stored) => self.compile_schema(view, &stored.text)?,
                // The state machine reports a missing schema.
                None => return Ok(()),
            },
        };
        let compiled = compiled.meaning_at(BindingVersion(Some(self.host.cluster_version())));
        let is_misspelt = !compiled.misspellings().is_empty();
        let rejection = match compiled.content_error() {
            Some(error) => invalid_schema_rejection(error),
            None if is_misspelt => Rejection::InvalidField {
                field: "schema".to_owned(),
                detail: compiled.misspellings().join(". ") + ". Start an annotation's name with x-",
            },
            None => return Ok(()),
        };
        // The rejection quotes the schema, so a caller who may not read that gets the state machine's instead.
        self.dry_run(view, command.clone())??;
        Err(rejection.into())
    }
}
