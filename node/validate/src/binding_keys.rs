//! Warns about existing keys when a namespace binds a schema: those that become secret, and those that an old binding
//! misses.
//!
//! A binding keeps the meaning that schemas had at the cluster version of its time (`schema_bound_at`). An old one may
//! thus not apply to another spelling of a key, or to a setting inside a Spring file, until the schema is bound again.

use std::sync::Arc;

use confman_core::cluster_version::Feature;
use confman_core::effect::inheriting_descendants;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::namespace::ConfigNamespace;
use confman_core::snapshot::{Snapshot, inheritance_layers};
use confman_core::warning::Warning;
use confman_schema::{CompiledSchema, SchemaSet};

use super::plain_secrets::find_unprotected;
use super::{MAX_KEYS, ValidationError, Validator, own_schema_text};

const MAX_NAMED_SECRETS: usize = 20;

/// Warns if `namespace` bound `schema` at a cluster version in which schemas did not apply to other spellings of a key,
/// or to the settings that Spring reads, and that matters for an existing key.
pub(super) fn old_binding_warning<V: Snapshot>(
    view: &V,
    namespace: &ConfigNamespace,
    schema: &CompiledSchema,
) -> Result<Option<Warning>, V::Error> {
    let path = &namespace.path;
    if !namespace.schema_bound_at.has(Feature::SchemaSpellings)
        && let Some(key) = describe_missed_key(view, path, |key| schema.has_other_spelling_of(key.as_str()))?
    {
        let problem = format!("keywords for another spelling do not apply to {key}");
        return Ok(CompiledSchema::old_binding_warning(&problem));
    }
    if namespace.schema_bound_at.has(Feature::SpringSettings) {
        return Ok(None);
    }
    let applications: Vec<String> = path.segments().map(str::to_owned).collect();
    let Some(key) = describe_missed_key(view, path, |key| schema.covers_settings_of(key.as_str(), &applications))?
    else {
        return Ok(None);
    };
    let problem = format!("{key} is not checked as Spring reads it");
    Ok(CompiledSchema::missing_feature_warning(
        &problem,
        Feature::SpringSettings,
    ))
}

/// Describes the first key that `is_missed`, in the effective view of `path` or else in a descendant.
fn describe_missed_key<V: Snapshot>(
    view: &V,
    path: &NamespacePath,
    is_missed: impl Fn(&ConfigKey) -> bool,
) -> Result<Option<String>, V::Error> {
    for layer in inheritance_layers(view.namespaces(), path) {
        if let Some(key) = view.live_keys(&layer, "", MAX_KEYS)?.into_iter().find(&is_missed) {
            return Ok(Some(key.shown().into_owned()));
        }
    }
    let is_below = keys_below(view, path)?.iter().any(is_missed);
    Ok(is_below.then(|| "a key of a descendant".to_owned()))
}

/// Lists up to [`MAX_KEYS`] keys of the descendants that inherit from `path`. No warning names them, since its reader may have
/// no role there.
fn keys_below<V: Snapshot>(view: &V, path: &NamespacePath) -> Result<Vec<ConfigKey>, V::Error> {
    let mut keys = Vec::new();
    for descendant in inheriting_descendants(view, path)? {
        if keys.len() >= MAX_KEYS {
            break;
        }
        keys.extend(view.live_keys(&descendant.path, "", MAX_KEYS - keys.len())?);
    }
    Ok(keys)
}

impl Validator {
    /// Warns about the keys that become secret under the schema of `proposed`. If that schema is already bound, this
    /// warns only about the keys that it marks under another spelling, until their values are stored as secrets.
    pub(super) fn new_secret_warnings<V: Snapshot>(
        &self,
        view: &V,
        proposed: &ConfigNamespace,
    ) -> Result<Vec<Warning>, ValidationError<V::Error>> {
        let Some(text) = own_schema_text(view, proposed)? else {
            return Ok(Vec::new());
        };
        let schema = self.compile_schema(view, &text)?;
        let marking = SchemaSet::from_bindings([(Arc::clone(&schema), proposed.schema_bound_at)]);
        if !marking.has_secrets() {
            return Ok(Vec::new());
        }
        let stored = view.namespace(&proposed.path)?;
        let is_bound =
            stored.is_some_and(|stored| stored.settings.governance.schema == proposed.settings.governance.schema);
        let current = self.schema_set_in(view, &proposed.path)?;
        let is_new = |key: &ConfigKey| {
            marking.key_rules(key.as_str()).is_masked() && !current.key_rules(key.as_str()).is_masked()
        };
        let layers = inheritance_layers(view.namespaces(), &proposed.path);
        let mut keys = Vec::new();
        for owner in &layers {
            keys.extend(find_unprotected(view, &layers, owner, |key| {
                Some(marking.key_rules(key))
            })?);
        }
        let mut unnamed = 0;
        if is_bound {
            keys.retain(|key| !schema.key_rules(key.as_str()).is_masked());
        } else {
            // `PlainSecret` says enough about a key that the schema encrypts under its very name.
            keys.retain(|key| is_new(key) && !schema.key_rules(key.as_str()).encrypted);
            unnamed = keys_below(view, &proposed.path)?.into_iter().filter(is_new).count();
        }
        Ok(describe_secrets(&keys, unnamed))
    }
}

fn describe_secrets(keys: &[ConfigKey], in_descendants: usize) -> Vec<Warning> {
    let message = "is a secret under this schema, so it is masked and left out of ConfigMaps; if that is not meant, list the \
                   key in the schema's properties without a mark";
    let mut warnings = Vec::new();
    for key in keys.iter().take(MAX_NAMED_SECRETS) {
        warnings.push(Warning::new(Warning::BECOMES_SECRET, key, message.to_owned()));
    }
    let more = keys.len() - warnings.len() + in_descendants;
    if more > 0
        && let Ok(setting) = ConfigKey::parse("schema")
    {
        let message = format!("other keys that become secret and leave ConfigMaps, here or in descendants: {more}");
        warnings.push(Warning::new(Warning::BECOMES_SECRET, &setting, message));
    }
    warnings
}
