//! Imports an adopted `ConfigMap` into the namespace that projects it. Its content is already published, so the source is
//! the edit that admission ignored, or a rendered manifest. While it is paused, or has a deploy that a rule has refused,
//! the source is its present content. A paused projection that is not adopted is imported likewise, in any format.
//!
//! For example, a Helm release changes `app.yaml` in a `ConfigMap` that accepts no deploys. Admission keeps the
//! published content, and notes the ignored edit in an annotation. `import --from-configmap` submits that edit for
//! review.

use std::collections::BTreeSet;
use std::path::Path;

use confman_api::ids::ConfigKey;
use confman_api::value::ConfigValue;
use confman_crds::{ConfigNamespace, DeployState, Projection, ProjectionFormat};
use confman_formats::write::to_flat_text;
use confman_formats::{Entry, Format, ImportResult};
use confman_translate::adoption;
use confman_translate::config_map::standing::Marks;
use confman_translate::rollout::config_maps_of;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

use super::rebase;
use crate::change::view::EffectiveView;
use crate::client::connection::{Connection, Options};
use crate::failure::{Failure, FailureKind};
use crate::files::{Files, manifests};
use crate::output::print_notice;
use crate::output::suggestion::{KUBECTL_CONFMAN, key_arguments};
use crate::projection;
use crate::projection::plan::{Changes, Store, plan};
use crate::text::sanitize;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    /// The files that a manifest changes.
    Manifest,
    /// The whole content of a paused `ConfigMap`, which may have been edited by hand.
    Paused,
    /// The whole content, with a deploy that is in effect although a rule keeps the nodes from publishing it.
    RefusedDeploy,
}

impl Source {
    fn of(map: &ConfigMap) -> Self {
        if Marks::of(&map.metadata).is_paused {
            Self::Paused
        } else if adoption::deploy_status(&map.metadata).is_some_and(|status| status.state == DeployState::Refused) {
            Self::RefusedDeploy
        } else {
            Self::Manifest
        }
    }
}

/// The unpublished edit of a projected `ConfigMap`. `import.rs` calls `import`, then `rebase`, then `deletes`.
pub(super) struct AdoptedEdit {
    projection: Projection,
    /// The entries to submit.
    content: ConfigMap,
    /// The `ConfigMap` as it is in Kubernetes, with the annotations that record its last deploy.
    stored: Box<ConfigMap>,
    source: Source,
    /// The keys of the files that the manifest removes. They are deleted even without `--prune`.
    removed: BTreeSet<ConfigKey>,
    /// The keys that the ignored edit changes, but whose new value is binary or too large for admission to keep.
    unrecorded: Vec<ConfigKey>,
    /// The edit of a projection that is not adopted, whose entries need not be named or typed like its keys.
    changes: Option<Changes>,
}

impl AdoptedEdit {
    /// Returns `None` unless `files` names a `ConfigMap` that `namespace`, a name or a path, has adopted, or projects
    /// and is paused.
    pub(super) async fn find(options: &Options, files: &Files, namespace: &str) -> Result<Option<Self>, Failure> {
        let Some(name) = files.config_map() else {
            return Ok(None);
        };
        let connection = Connection::open(options)?;
        let Some(map) = connection.find::<ConfigMap>(name).await? else {
            return Ok(None);
        };
        if let Some(owner) = Marks::of(&map.metadata).adopter
            && let Some(object) = connection.find::<ConfigNamespace>(owner).await?
            && (owner == namespace || object.spec.path == namespace)
            && let Some(projection) = projection::find(&object, name)
            && projection.format == ProjectionFormat::Keys
        {
            return Self::new(&map, projection).map(Some);
        }
        Box::pin(Self::find_paused(&connection, map, namespace)).await
    }

    /// Handles a paused projection that is not adopted. Its writer is the `ConfigNamespace` that last filled it.
    async fn find_paused(connection: &Connection, map: ConfigMap, namespace: &str) -> Result<Option<Self>, Failure> {
        let name = map.name_any();
        let marks = Marks::of(&map.metadata);
        if marks.is_paused
            && let Some(owner) = marks.writer
            && let Some(object) = connection.find::<ConfigNamespace>(owner).await?
            && (owner == namespace || object.spec.path == namespace)
            && let projections = object.resolved_projections()
            && let Some(found) = projections.iter().find(|it| config_maps_of(it).contains(&name))
        {
            let store = Store::from_view(&Box::pin(EffectiveView::read(connection, owner)).await?)?;
            let mut edit = Self::new(&map, found)?;
            // This works out which changes of keys would make the projection produce the present content.
            let planned = plan(&store, &projections, &[], vec![(found, map)])?;
            for warning in planned.warnings {
                print_notice(&sanitize(&format!("warning: {warning}")));
            }
            edit.changes = Some(planned.changes);
            return Ok(Some(edit));
        }
        Ok(None)
    }

    fn new(map: &ConfigMap, projection: &Projection) -> Result<Self, Failure> {
        let mut edit = Self {
            projection: projection.clone(),
            content: ConfigMap::default(),
            stored: Box::new(map.clone()),
            source: Source::of(map),
            removed: BTreeSet::new(),
            unrecorded: Vec::new(),
            changes: None,
        };
        if edit.source != Source::Manifest {
            edit.content.clone_from(map);
            return Ok(edit);
        }
        for (file, change) in adoption::ignored_changes(&map.metadata) {
            let key = projection::key_of(projection, &file)?;
            // Admission records the new text, or only a digest if it cannot keep that, or neither for a removed file.
            if let Some(text) = change.text {
                edit.content.data.get_or_insert_default().insert(file, text);
            } else if change.digest.is_some() {
                edit.unrecorded.push(key);
            } else {
                edit.removed.insert(key);
            }
        }
        Ok(edit)
    }

    pub(super) fn is_adopted(&self) -> bool {
        self.changes.is_none()
    }

    /// Replaces the edit with what deploying the manifests at `path` would change.
    pub(super) fn read_rendered(&mut self, path: &Path) -> Result<(), Failure> {
        let (name, namespace) = (self.stored.name_any(), self.stored.namespace().unwrap_or_default());
        let found = manifests::read_objects(&[path.to_owned()])?
            .into_iter()
            .rfind(|object| {
                object["kind"] == "ConfigMap"
                    && object["metadata"]["name"] == name
                    && manifests::namespace_of(object).is_none_or(|named| named == namespace)
            });
        let found = found.ok_or_else(|| {
            FailureKind::NotFound.with_message(format!(
                "the manifests have no ConfigMap {name} for namespace {namespace}.\nRender them with the release's \
                 name and namespace"
            ))
        })?;
        self.content = manifests::to_config_map(&found)?;
        // The merged content only tells which files change. `content` keeps the manifest's own text, since `rebase`
        // merges that into the permanent values.
        let merged = adoption::preview_deploy(&self.stored, &self.content).map;
        let changed = manifests::changed_files(&self.stored, &merged);
        let remaining = adoption::entries(&merged);
        let removed = changed.iter().filter(|file| !remaining.contains_key(**file));
        self.removed = removed
            .map(|file| projection::key_of(&self.projection, file))
            .collect::<Result<_, _>>()?;
        let ConfigMap { data, binary_data, .. } = &mut self.content;
        data.get_or_insert_default()
            .retain(|file, _| changed.contains(file.as_str()));
        binary_data
            .get_or_insert_default()
            .retain(|file, _| changed.contains(file.as_str()));
        self.unrecorded.clear();
        self.source = Source::Manifest;
        Ok(())
    }

    /// Carries the `imported` files of a deploy over to the permanent values in `view`.
    pub(super) async fn rebase(&self, view: &EffectiveView, imported: &mut ImportResult) -> Result<(), Failure> {
        match self.source {
            Source::Manifest => rebase::merge_edit(view, &self.projection, &self.stored, &self.content, imported),
            Source::Paused => Ok(()),
            Source::RefusedDeploy => {
                print_notice("note: this is the content of a refused deploy; files that it removed need --prune");
                rebase::remove_temporary(view, imported).await
            }
        }
    }

    /// Returns the new values under their keys, after the importer has checked them for credentials.
    pub(super) fn import(&self, files: &Files, namespace: &str) -> Result<ImportResult, Failure> {
        if let Some(changes) = &self.changes {
            return self.import_changes(files, changes);
        }
        let checked = files.import_whole_entries(&self.projection.config_map_name, &self.content)?;
        let mut imported = ImportResult::default();
        for (file, mut entry) in checked.entries {
            // The importer may decode a text, whereas the manifest counts as published only with the same bytes.
            if let Some(text) = self.content.data.as_ref().and_then(|data| data.get(file.as_str()))
                && let Ok(value) = ConfigValue::from_text(text)
            {
                entry.value = value;
            }
            imported
                .entries
                .insert(projection::key_of(&self.projection, file.as_str())?, entry);
        }
        for file in checked.skipped {
            imported
                .skipped
                .insert(projection::key_of(&self.projection, file.as_str())?);
        }
        let is_empty = imported.entries.is_empty() && self.removed.is_empty();
        match self.advice_on_unrecorded(namespace) {
            Some(advice) if is_empty => return Err(FailureKind::Usage.with_message(advice)),
            Some(advice) => print_notice(&sanitize(&format!("warning: {advice}"))),
            None if is_empty => print_notice("note: the ConfigMap is adopted, and has no edit to submit"),
            None => {}
        }
        Ok(imported)
    }

    /// The importer sees each value as text, and only checks it for credentials.
    fn import_changes(&self, files: &Files, changes: &Changes) -> Result<ImportResult, Failure> {
        let written = changes.iter().filter_map(|(key, value)| Some((key, value.as_ref()?)));
        let texts = written
            .clone()
            .map(|(key, value)| (key.as_str().to_owned(), to_flat_text(value)));
        let content = ConfigMap {
            data: Some(texts.collect()),
            ..ConfigMap::default()
        };
        let checked = files.import_whole_entries(&self.projection.config_map_name, &content)?;
        let mut imported = ImportResult::default();
        for (key, value) in written.filter(|(key, _)| !checked.skipped.contains(*key)) {
            let entry = Entry {
                value: value.clone(),
                // The value has its type already. A typed format keeps `is_unchanged` from equating a text with a
                // number.
                format: Format::Json,
                is_credential: checked.entries.get(key).is_some_and(|entry| entry.is_credential),
            };
            imported.entries.insert(key.clone(), entry);
        }
        imported.skipped.extend(checked.skipped);
        Ok(imported)
    }

    fn advice_on_unrecorded(&self, namespace: &str) -> Option<String> {
        let mut lines =
            vec!["the edit had values that are binary or too large to keep. Submit them from your files:".to_owned()];
        for key in &self.unrecorded {
            lines.push(format!(
                "  {KUBECTL_CONFMAN} submit {} --file FILE",
                key_arguments(namespace, key)
            ));
        }
        (!self.unrecorded.is_empty()).then(|| lines.join("\n"))
    }

    /// Whether the entries are the whole content, so that `--prune` can tell what is gone.
    pub(super) fn is_complete(&self) -> bool {
        self.source != Source::Manifest && self.changes.is_none()
    }

    /// Whether to delete `key`, which is not among the imported ones.
    pub(super) fn deletes(&self, key: &ConfigKey, prune: bool) -> bool {
        if let Some(changes) = &self.changes {
            return prune && changes.get(key).is_some_and(Option::is_none);
        }
        self.removed.contains(key) || (prune && self.is_complete() && projection::covers(&self.projection, key))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn config_map(value: Value) -> ConfigMap {
        serde_json::from_value(value).expect("a ConfigMap")
    }

    fn edit_of(map: &ConfigMap) -> AdoptedEdit {
        let projection = json!({"configMapName": "env", "format": "keys", "folder": "env"});
        AdoptedEdit::new(map, &serde_json::from_value(projection).expect("a projection")).expect("valid keys")
    }

    fn key(name: &str) -> ConfigKey {
        ConfigKey::parse_typed(name).expect("a key")
    }

    #[test]
    fn ignored_edit_has_only_its_own_changes() {
        let mut map = config_map(json!({"data": {"same": "1", "changed": "1", "gone": "1"}}));
        adoption::adopt(&mut map, "shop");
        let attempted = config_map(json!({"data": {"same": "1", "changed": "2\r\n"}, "binaryData": {"logo": "AP8="}}));
        adoption::record_ignored_changes(&mut map, &attempted);
        let edit = edit_of(&map);
        assert_eq!(json!(edit.content.data), json!({"changed": "2\r\n"}));
        assert!(edit.deletes(&key("env/gone"), false));
        assert!(!edit.deletes(&key("env/same"), true));
        let advice = edit.advice_on_unrecorded("shop").expect("advice");
        assert!(advice.ends_with("submit shop --key env/logo --file FILE"), "{advice}");
    }

    #[test]
    fn paused_config_map_prunes_only_its_folder() {
        let edit = edit_of(&config_map(
            json!({"metadata": {"annotations": {"confman.io/paused": "true"}}}),
        ));
        assert!(edit.deletes(&key("env/gone"), true));
        assert!(!edit.deletes(&key("env/gone"), false));
        for other in ["gone", "env2/gone", "env/deeper/gone"] {
            assert!(!edit.deletes(&key(other), true), "{other}");
        }
    }
}
