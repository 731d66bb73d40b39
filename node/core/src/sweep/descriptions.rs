//! Finds the free text in past and requested settings: descriptions, display names, tags and the values of labels.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::Row;
use crate::deploy_scope::DEPLOYS_LABEL;
use crate::entry::EntryMeta;
use crate::erasure::{Part, SettingsText};
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::NamespaceSettings;
use crate::outcome::Outcome;
use crate::publish_request::{GovernanceChange, PublishRequest, Subject};
use crate::rollout_settings::SAFEGUARDS_LABEL;
use crate::state::StateView;

impl Row {
    pub(super) fn edit_descriptions(&mut self, edit: &mut dyn FnMut(Part, &mut String)) {
        if let Self::Settings(record) = self {
            edit_json(&mut record.before, Part::Old, edit);
            edit_json(&mut record.after, Part::New, edit);
        } else if let Self::Request(request) = self {
            edit_request(request, edit);
        } else if let Self::Idempotency(record) = self
            && let Outcome::Request(request) = &mut record.outcome
        {
            edit_request(request, edit);
        }
    }

    /// Lists the texts that only one side of a settings record has.
    pub(crate) fn changed_descriptions<V: StateView>(&mut self, view: &V) -> Result<BTreeSet<String>, V::Error> {
        let (mut old, mut new) = (BTreeSet::new(), BTreeSet::new());
        for (part, text) in self.text_parts(view)? {
            let side = if matches!(part, Part::Old(_)) {
                &mut old
            } else {
                &mut new
            };
            side.insert(text);
        }
        Ok(&old ^ &new)
    }

    /// Lists the texts that must stay in this row's settings, each with the reason and the way out.
    pub(crate) fn descriptions_in_use<V: StateView>(&mut self, view: &V) -> Result<BTreeMap<String, String>, V::Error> {
        let mut in_use = BTreeMap::new();
        // The approvals of an open request cover its settings.
        if let Self::Request(request) = self
            && !request.state.is_final()
        {
            let reason = format!("the open request {} has it; withdraw or reject that first", request.id);
            edit_request(request, &mut |_, text| {
                in_use.insert(text.clone(), reason.clone());
            });
        }
        let Some((namespace, key)) = self.described(view)? else {
            return Ok(in_use);
        };
        let name = key
            .as_ref()
            .map_or_else(|| namespace.to_string(), |key| namespace.join(key));
        let mut note = |_: Part, text: &mut String| {
            in_use.insert(
                text.clone(),
                format!("it still describes {name}; if it is the secret, change it first"),
            );
        };
        if let Some(key) = &key {
            let entry = view.entry(&namespace, key)?;
            edit_meta(&mut entry.map_or_default(|entry| entry.meta), &mut note);
        } else if let Some(current) = view.namespace(&namespace)? {
            edit_settings(&mut current.settings.clone(), &mut note);
        }
        Ok(in_use)
    }

    /// The namespace or key whose settings the row has.
    fn described<V: StateView>(&self, view: &V) -> Result<Option<(NamespacePath, Option<ConfigKey>)>, V::Error> {
        if let Self::Settings(record) = self {
            let event = view.audit_event(record.index, record.seq)?;
            return Ok(event.map(|event| (event.resource.namespace, event.resource.key)));
        }
        Ok(self
            .request()
            .map(|request| (request.namespace.clone(), request.key().cloned())))
    }
}

fn edit_request(request: &mut PublishRequest, edit: &mut dyn FnMut(Part, &mut String)) {
    let Subject::Governance(change) = &mut request.subject else {
        return;
    };
    match change.as_mut() {
        GovernanceChange::Settings(change) => edit_settings(&mut change.settings, edit),
        GovernanceChange::Entry { meta, .. } => edit_meta(meta, edit),
        GovernanceChange::Identity(_)
        | GovernanceChange::StampKey(_)
        | GovernanceChange::Cluster(_)
        | GovernanceChange::Erasure(_) => {}
    }
}

fn edit_settings(settings: &mut NamespaceSettings, edit: &mut dyn FnMut(Part, &mut String)) {
    if let Some(text) = &mut settings.description {
        edit(Part::New(SettingsText::Description), text);
    }
    if let Some(text) = &mut settings.display_name {
        edit(Part::New(SettingsText::DisplayName), text);
    }
    for (name, text) in &mut settings.labels {
        if is_free_label(name) {
            edit(Part::New(SettingsText::Labels), text);
        }
    }
}

/// The other labels hold rules, which an erasure must not change.
fn is_free_label(name: &str) -> bool {
    ![SAFEGUARDS_LABEL, DEPLOYS_LABEL].contains(&name)
}

fn edit_meta(meta: &mut EntryMeta, edit: &mut dyn FnMut(Part, &mut String)) {
    if let Some(text) = &mut meta.description {
        edit(Part::New(SettingsText::Description), text);
    }
    for mut tag in std::mem::take(&mut meta.tags) {
        edit(Part::New(SettingsText::Tags), &mut tag);
        meta.tags.insert(tag);
    }
}

/// Edits one side of a settings record, which has only the members that changed.
fn edit_json(json: &mut String, side: fn(SettingsText) -> Part, edit: &mut dyn FnMut(Part, &mut String)) {
    let Ok(original) = serde_json::from_str::<Value>(json) else {
        return;
    };
    let mut settings = original.clone();
    for (name, kind) in [
        ("description", SettingsText::Description),
        ("displayName", SettingsText::DisplayName),
        ("tags", SettingsText::Tags),
        ("labels", SettingsText::Labels),
    ] {
        for text in settings.get_mut(name).into_iter().flat_map(strings_mut) {
            edit(side(kind), text);
        }
    }
    if settings != original {
        *json = settings.to_string();
    }
}

fn strings_mut(member: &mut Value) -> Vec<&mut String> {
    match member {
        Value::String(text) => vec![text],
        Value::Array(tags) => tags.iter_mut().flat_map(strings_mut).collect(),
        Value::Object(labels) => {
            let free = labels.iter_mut().filter(|(name, _)| is_free_label(name));
            free.flat_map(|(_, value)| strings_mut(value)).collect()
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => Vec::new(),
    }
}
