//! The `spec` of a `ConfigSet`: how a patch changes it, and what admission makes of it.

use std::collections::BTreeMap;

use confman_core::ids::{ConfigKey, Period, StandbyName, Timestamp};
use confman_core::publish_request::PublishingOptions;
use confman_core::pull_request::{Manifest, ManifestOptions};
use confman_core::value::{ConfigValue, ValueError};
use serde_json::{Value as Json, json};

use super::document::{Location, ManifestError, Source, find, members, text_member};
use crate::export::Values;
use crate::limits;
use crate::message::excerpt;
use crate::tree::{Node, Value};

const DIRECTIVE: &str = "$patch";

/// Where each field and key was last written, by its path below `spec`.
pub(super) type Origins<'a> = BTreeMap<Vec<String>, Location<'a>>;

pub(super) struct Spec<'a> {
    /// An object with at most the member `spec`, so that the paths of JSON patches apply.
    document: Json,
    origins: Origins<'a>,
    start: Location<'a>,
}

impl<'a> Spec<'a> {
    pub(super) fn new(source: Source<'a>, set: &Node) -> Result<Self, ManifestError> {
        let content = spec_without_reason(set).map(|spec| source.to_json(&spec)).transpose()?;
        let mut spec = Self::from_json(content.unwrap_or_default(), Origins::new(), source.at(set));
        spec.record_origins(source, set);
        Ok(spec)
    }

    pub(super) fn from_json(content: Json, origins: Origins<'a>, start: Location<'a>) -> Self {
        let document = Json::from_iter([("spec", content)]);
        Self {
            document,
            origins,
            start,
        }
    }

    fn record_origins(&mut self, source: Source<'a>, document: &Node) {
        for (field, node) in document.member("spec").map_or_default(members) {
            self.origins.insert(vec![field.clone()], source.at(node));
            for (key, node) in members(node) {
                self.origins.insert(vec![field.clone(), key.clone()], source.at(node));
            }
        }
    }

    /// Applies a strategic merge patch. Kustomize has no schema for a custom resource, so it replaces lists.
    pub(super) fn merge(&mut self, source: Source<'a>, patch: &Node) -> Result<(), ManifestError> {
        self.record_origins(source, patch);
        if let Some(spec) = spec_without_reason(patch) {
            let merged = merge(source, self.document["spec"].take(), &spec)?;
            self.document = json!({"spec": merged});
        }
        Ok(())
    }

    /// Applies one operation of a JSON patch (RFC 6902).
    pub(super) fn apply_operation(&mut self, source: Source<'a>, operation: &Node) -> Result<(), ManifestError> {
        let (at, path) = (source.at(operation), text_member(operation, "path").unwrap_or_default());
        // Copies and moves could grow the document without bounds.
        if !matches!(
            text_member(operation, "op"),
            Some("add" | "remove" | "replace" | "test")
        ) {
            return Err(at.error("only the operations add, remove, replace and test are supported"));
        }
        let segments: Vec<_> = path.split('/').collect();
        match segments[..] {
            ["", "metadata", "labels" | "annotations", ..] | ["", "spec", "reason"] => return Ok(()),
            ["", "spec", ..] if segments.len() <= limits::MAX_DEPTH => {}
            _ => return Err(at.error("a JSON patch may only change the spec, labels and annotations")),
        }
        // Kustomize reads JSON patches, unlike manifests, as YAML 1.1.
        let is_word = |text: &str| ["y", "n", "yes", "no", "on", "off"].contains(&text.to_ascii_lowercase().as_str());
        let is_disputed = |node: &Node| {
            let is_number =
                |name: &str| name.starts_with(|first: char| first.is_ascii_digit() || "+-.".contains(first));
            let is_other_type =
                |name: &str| is_word(name) || is_number(name) || ["True", "TRUE", "False", "FALSE"].contains(&name);
            matches!(&node.value, Value::Styled(text, _) if is_word(text))
                || members(node).iter().any(|(name, _)| is_other_type(name))
        };
        if let Some(node) = find(operation, &is_disputed) {
            let reason =
                "in a JSON patch, this may be read as a boolean or a number; quote a value, or use a merge patch";
            return Err(source.at(node).error(reason));
        }
        let parsed = serde_json::from_value(source.to_json(operation)?);
        let parsed = parsed.map_err(|_| at.error("the operation needs a valid path and a value"))?;
        json_patch::patch(&mut self.document, &[parsed])
            .map_err(|_| at.error("the path does not exist in the ConfigSet, or its test fails"))?;
        let names = segments.iter().skip(2).take(2);
        let names = names.map(|name| name.replace("~1", "/").replace("~0", "~"));
        self.origins.insert(names.collect(), at);
        Ok(())
    }

    fn error(&self, path: &[&str], reason: &str) -> ManifestError {
        let path: Vec<_> = path.iter().map(|name| (*name).to_owned()).collect();
        let origin = (0..=path.len()).rev().find_map(|end| self.origins.get(&path[..end]));
        let field = excerpt(&path.join("."));
        origin.unwrap_or(&self.start).error(format!("spec.{field} {reason}"))
    }

    /// Reads the field `name`. The API server drops a field that is null.
    fn field<'s, T>(
        &'s self,
        name: &str,
        expected: &str,
        parse: impl Fn(&'s Json) -> Option<T>,
    ) -> Result<Option<T>, ManifestError> {
        let value = Some(&self.document["spec"][name]).filter(|value| !value.is_null());
        let invalid = || self.error(&[name], &format!("must be {expected}"));
        value.map(|value| parse(value).ok_or_else(invalid)).transpose()
    }

    pub(super) fn to_manifest(&self) -> Result<Manifest, ManifestError> {
        if !self.document["spec"].is_object() {
            return Err(self.start.error("the ConfigSet has no spec"));
        }
        let values = convert_values(&self.document["spec"]).map_err(|(path, reason)| self.error(&path, reason))?;
        let values = values.into_iter().map(|(key, value)| (key, value.digest())).collect();
        let flag = |name| Ok(self.field(name, "true or false", Json::as_bool)?.unwrap_or_default());
        let period = |value: &Json| Period::parse(value.as_str()?).ok();
        let time = |value: &Json| Timestamp::parse(value.as_str()?).ok();
        let label = |value: &Json| StandbyName::parse(value.as_str()?).ok();
        let request = PublishingOptions {
            undo_window: self.field("undoWindow", "a period such as 1h", period)?,
            auto_undo: flag("autoUndo")?,
            publish_at: self.field("publishAt", "a time such as YYYY-MM-DDThh:mm:ssZ", time)?,
            urgent: flag("urgent")?,
            expires_after: self.field("expiresAfter", "a period such as 1h", period)?,
            standby: self.field("standby", "a name such as payments-off", label)?,
            available_for: self.field("availableFor", "a period such as 90d", period)?,
        };
        let prune = self.field("prune", "true or false", Json::as_bool)?.unwrap_or(true);
        let options = ManifestOptions { request, prune };
        Ok(Manifest { values, options })
    }
}

/// The reason is prose that decides nothing, so its spelling must not cause a refusal.
fn spec_without_reason(document: &Node) -> Option<Node> {
    let mut spec = document.member("spec")?.clone();
    if let Value::Map(members) = &mut spec.value {
        members.retain(|(name, _)| name != "reason");
    }
    Some(spec)
}

/// Returns `base` with `patch` merged in; `None` if the patch removes it.
fn merge(source: Source<'_>, base: Json, patch: &Node) -> Result<Option<Json>, ManifestError> {
    let error = |reason| Err(source.at(patch).error(reason));
    let Value::Map(patches) = &patch.value else {
        return match (base, source.to_json(patch)?) {
            (_, Json::Null) => Ok(None),
            (Json::String(_), Json::Number(_) | Json::Bool(_)) => error(
                "Kustomize turns this into text if the value that it replaces is quoted; quote it, or use a JSON patch",
            ),
            (base, value) if base.is_object() || (!base.is_null() && base.is_array() != value.is_array()) => {
                error("Kustomize cannot change the type of a mapping or a list; use a JSON patch")
            }
            (_, value) => Ok(Some(value)),
        };
    };
    let mut merged = match (base, patch.member(DIRECTIVE).map(|it| it.value.scalar_text())) {
        (Json::Object(_) | Json::Null, Some(Some("delete"))) => return Ok(None),
        (Json::Object(_), Some(Some("replace"))) => {
            let kept = patches.iter().filter(|(name, _)| name != DIRECTIVE);
            let kept = kept.map(|(name, node)| Ok((name, source.to_json(node)?)));
            return kept.collect::<Result<_, _>>().map(Some);
        }
        (_, Some(_)) => return error("$patch is supported only as delete or replace, on a mapping that exists"),
        (Json::Object(members), None) => members,
        (Json::Null, None) => serde_json::Map::new(),
        (_, None) => return error("Kustomize cannot replace a scalar or a list with a mapping; use a JSON patch"),
    };
    for (name, node) in patches {
        if let Some(value) = merge(source, merged.remove(name).unwrap_or_default(), node)? {
            merged.insert(name.clone(), value);
        }
    }
    Ok(Some(merged.into()))
}

/// Converts the values that `spec` lists. The error has the path of a field, and what is wrong with it.
pub(super) fn convert_values(spec: &Json) -> Result<Values, (Vec<&str>, &'static str)> {
    let mut values = Values::new();
    for field in ["values", "jsonValues", "secretRefs", "binaryValues"] {
        // The API server drops a field that is null.
        if !spec[field].is_null() && !spec[field].is_object() {
            return Err((vec![field], "must be a mapping"));
        }
        for (name, value) in spec[field].as_object().into_iter().flatten() {
            let error = |reason| (vec![field, name.as_str()], reason);
            let key = ConfigKey::parse_typed(name).map_err(|_| error("is not a valid key"))?;
            let value = convert_value(field, value).map_err(error)?;
            if values.insert(key, value).is_some() {
                return Err(error("is listed twice; remove one"));
            }
        }
    }
    Ok(values)
}

/// Converts an entry of the map `field`, as admission does.
fn convert_value(field: &str, value: &Json) -> Result<ConfigValue, &'static str> {
    let converted = match (field, value.as_str()) {
        ("values", _) if is_altered(value) => {
            return Err("has a null, a $patch or a number over 2^53, which Kubernetes tools alter; use jsonValues");
        }
        ("values", _) => ConfigValue::from_json_text(&value.to_string()),
        (_, None) => return Err("must be text; quote it"),
        ("jsonValues", Some(text)) => ConfigValue::from_json_text(text),
        ("secretRefs", Some(text)) => ConfigValue::from_reference(text),
        (_, Some(text)) => ConfigValue::from_base64(text),
    };
    // The error's own text may quote the value.
    converted.map_err(|error| {
        if matches!(error, ValueError::TooLarge { .. }) {
            "is too large"
        } else {
            "is not valid; `kubectl confman validate -f` says why"
        }
    })
}

fn is_altered(value: &Json) -> bool {
    const MAX_EXACT_INTEGER: f64 = 9_007_199_254_740_992.0;
    match value {
        Json::Null => true,
        Json::Number(number) => number.as_f64().is_none_or(|number| number.abs() > MAX_EXACT_INTEGER),
        Json::Array(items) => items.iter().any(is_altered),
        Json::Object(members) => members.contains_key(DIRECTIVE) || members.values().any(is_altered),
        Json::Bool(_) | Json::String(_) => false,
    }
}
