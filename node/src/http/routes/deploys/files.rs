//! Turns the files of a deploy into the keys and values that a projection renders as exactly those files.
//!
//! A deploy's files are the changed entries of a `ConfigMap`. The namespace's `DeployScopes` say which keys each
//! `ConfigMap` may change, and with which prefix. Each file is compared with its `DeployBase`, the key's last good
//! permanent value, and left out if it equals that and no other change of the key is under way.
//!
//! A change is unfinished while it is temporary, or a rollout is still delivering it. A file's `before` is the digest
//! of the file into which the operator merged the edit. `is_applied` says that the pods have the files already.

use std::collections::BTreeMap;

use confman_api::deploy::{DeployRequest, DeployScopes, FileContent};
use confman_api::limits;
use confman_core::deploy::{DeployBase, refuse_secret, withheld_from_config_maps};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::outcome::Rejection;
use confman_core::proposal::{DeployedValue, PublishDeploy};
use confman_core::snapshot::{Snapshot, lineage};
use confman_core::value::ConfigValue;
use confman_formats::write::{Layout, to_flat_text};
use confman_store::SnapshotView;

use crate::http::routes::projection::file_content;
use crate::validate::{ValidationError, Validator};

pub(super) struct Plan {
    /// Leaves out the files that are served already.
    pub(super) command: PublishDeploy,
    /// Why the command cannot be published yet: one of its keys has an unfinished change, or has changed since the
    /// operator merged the deploy.
    pub(super) obstacle: Option<Rejection>,
}

impl Plan {
    /// Builds the command for `request`. Fails if a file is a secret, or cannot be turned into a key and a value.
    pub(super) fn new(
        validator: &Validator,
        view: &SnapshotView<'_>,
        request: &DeployRequest,
    ) -> Result<Self, ValidationError> {
        let namespace = &request.namespace;
        let mut plan = Self {
            command: PublishDeploy {
                namespace: namespace.clone(),
                config_map: request.config_map.clone(),
                id: request.id.clone(),
                user: request.user.clone(),
                changes: BTreeMap::new(),
                is_applied: request.is_applied,
                has_other_readers: request.has_other_readers,
                verdict: None,
            },
            obstacle: None,
        };

        let own = view.namespaces().get(namespace);
        let scopes = own.map_or_default(|own| DeployScopes::from_labels(&own.settings.labels));
        // The state machine refuses a `ConfigMap` or key that is out of scope. Such files must not be compared with the
        // stored values here.
        let Some(scope) = scopes.0.get(&request.config_map) else {
            return Ok(plan);
        };

        let keys = FileKeys::load(view, namespace, scope.prefix())?;
        let lineage = lineage(view.namespaces(), namespace);
        // These are the changes that rollouts keep out of the `ConfigMap`s so far. They are not part of a key's base.
        let withheld = withheld_from_config_maps(&lineage);
        let schemas = validator.schema_set_in(view, namespace)?;

        for (name, file) in &request.files {
            let key = keys.find(name)?;
            let mut value = file
                .content
                .as_ref()
                .map(|content| to_value(name, content))
                .transpose()?;

            // A key outside the scope enters the command unchecked, so that the state machine refuses the deploy.
            if scope.covers(&key) {
                let base = DeployBase::load(view, &withheld, namespace, &key)?;
                if base.is_secret || schemas.key_rules(key.as_str()).is_masked() {
                    return Err(ValidationError::Refused(refuse_secret(&key)));
                }
                if base.unfinished.is_none() && base.value.as_ref().map(file_content) == file.content {
                    continue;
                }

                let (before, text) = (file.before, value.clone());
                let change = DeployedValue { before, value: text };
                // A trial is a staged edit of a temporary value, which is withdrawn again after the stages. It does not
                // wait for that temporary change to end.
                if request.is_applied || !DeployBase::is_trial(view, &lineage, &key, &change)? {
                    plan.obstacle = plan.obstacle.or_else(|| base.find_obstacle(&key, before));
                }

                // A file has no type, and the text `8080` or `true` is also how a number or boolean is rendered.
                if let Some(text) = &value
                    && let Some(typed) = file.content.as_ref().and_then(to_typed_value)
                {
                    // The form with fewer schema violations wins. If they are equal, a key that had no text stays
                    // typed.
                    let as_text = validator.preview_violations_in(view, namespace, &key, text)?.len();
                    let as_typed = validator.preview_violations_in(view, namespace, &key, &typed)?.len();
                    let was_typed = base.value.is_some_and(|old| old.json_string().is_none());
                    if as_typed < as_text || (as_typed == as_text && was_typed) {
                        value = Some(typed);
                    }
                }
            }

            let before = file.before;
            plan.command.changes.insert(key, DeployedValue { before, value });
        }
        Ok(plan)
    }
}

/// The keys behind the names of files. `db__url` can stand for the key `db:url`.
struct FileKeys {
    prefix: String,
    /// The live keys that start with `prefix`, by their file name.
    live: BTreeMap<String, Vec<ConfigKey>>,
}

impl FileKeys {
    fn load(view: &SnapshotView<'_>, namespace: &NamespacePath, prefix: String) -> Result<Self, ValidationError> {
        let mut live = BTreeMap::<_, Vec<_>>::new();
        for key in Snapshot::live_keys(view, namespace, &prefix, limits::VIEW_KEYS.value)? {
            if let Some(name) = key.as_str().strip_prefix(&prefix).and_then(file_name) {
                live.entry(name).or_default().push(key);
            }
        }
        Ok(Self { prefix, live })
    }

    /// Returns the live key that is rendered as the file `name`, or else a new key of that name after the prefix.
    fn find(&self, name: &str) -> Result<ConfigKey, Rejection> {
        match self.live.get(name).map(Vec::as_slice) {
            Some([key]) => Ok(key.clone()),
            Some(_) => Err(invalid_file(
                name,
                "several keys have this file name; delete all but one",
            )),
            // A new key must be rendered under exactly this name again.
            None if file_name(name).as_deref() != Some(name) => {
                Err(invalid_file(name, "no key can have this file name; rename it"))
            }
            None => ConfigKey::parse(&format!("{}{name}", self.prefix))
                .map_err(|error| invalid_file(name, &format!("{error}; rename it"))),
        }
    }
}

fn file_name(inner_key: &str) -> Option<String> {
    Layout::Files.name_for_key(&ConfigKey::parse(inner_key).ok()?).ok()
}

fn to_value(name: &str, content: &FileContent) -> Result<ConfigValue, Rejection> {
    let value = match content {
        FileContent::Text(text) => ConfigValue::from_text(text),
        FileContent::Binary(encoded) => ConfigValue::from_base64(encoded),
    };
    value.map_err(|error| invalid_file(name, &error.to_string()))
}

/// Returns the number, boolean or document that is rendered as exactly this text, if there is one.
fn to_typed_value(content: &FileContent) -> Option<ConfigValue> {
    let FileContent::Text(text) = content else { return None };
    ConfigValue::from_json_text(text)
        .ok()
        .filter(|value| to_flat_text(value) == *text)
}

fn invalid_file(name: &str, detail: &str) -> Rejection {
    Rejection::InvalidField {
        field: format!("the file {name:?}"),
        detail: detail.to_owned(),
    }
}
