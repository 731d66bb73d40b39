//! The rules that turn an edit of a `ConfigSet` into a `PublishRequest`.
//!
//! `classify_write` decides whether a write is a new edit, which keys it prunes, and who counts as a contributor.
//! Admission stamps the resulting request, and the operator creates it with `build_request`. The plugin uses the same
//! rules for `diff -f` and `render`.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::digest::Digest;
use confman_api::ids::{ConfigKey, Timestamp};
use confman_api::internal::RequestSpec;
use confman_api::publish_request::{Terms, spec_digest};
use confman_api::value::ConfigValue;
use confman_crds::{
    ConfigSet, ConfigSetEdit, ConfigSetRef, ConfigSetSpec, KeyChange, PublishRequest, PublishRequestSpec, RESUBMIT,
};
use serde_json::Value;

use super::request::{check_total_size, convert_key_change, request_spec};
use super::text::truncate;
use super::{FieldError, all_or_errors, has_large_number, terms};
pub use crate::compat::config_set::*;

/// Longest part of a request's name taken from the `ConfigSet`, leaving space for the nonce suffix.
const MAX_PREFIX_CHARS: usize = 200;

/// The effect of creating or updating a `ConfigSet`.
#[derive(Clone, Debug, PartialEq)]
pub enum WriteEffect {
    /// Nothing relevant changed, so the last edit stays current.
    Unchanged,
    /// There is nothing to publish or delete.
    Empty,
    /// A new edit, with the spec of its request.
    Edit(Box<PublishRequestSpec>),
}

/// Returns every entry of the spec, sorted by key, with the name of the map that holds it.
fn entries(spec: &ConfigSetSpec) -> Vec<(&'static str, KeyChange)> {
    let put = |key: &String, fill: &dyn Fn(&mut KeyChange)| {
        let mut change = KeyChange {
            key: key.clone(),
            ..KeyChange::default()
        };
        fill(&mut change);
        change
    };
    let mut all = Vec::new();
    for (key, value) in &spec.values {
        all.push(("values", put(key, &|change| change.value = Some(value.clone()))));
    }
    for (key, text) in &spec.json_values {
        all.push(("jsonValues", put(key, &|change| change.json = Some(text.clone()))));
    }
    for (key, text) in &spec.secret_refs {
        all.push(("secretRefs", put(key, &|change| change.secret_ref = Some(text.clone()))));
    }
    for (key, text) in &spec.binary_values {
        all.push(("binaryValues", put(key, &|change| change.binary = Some(text.clone()))));
    }
    all.sort_by(|(_, one), (_, other)| one.key.cmp(&other.key));
    all
}

/// Returns whether `value` is or contains a null.
pub fn has_null(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Array(items) => items.iter().any(has_null),
        Value::Object(members) => members.values().any(has_null),
        Value::Bool(_) | Value::Number(_) | Value::String(_) => false,
    }
}

/// Parses the desired values. The error lists the invalid entries.
pub fn desired_values(spec: &ConfigSetSpec) -> Result<BTreeMap<ConfigKey, ConfigValue>, FieldError> {
    let entries = entries(spec);
    check_key_count(entries.len())?;
    let mut seen = BTreeSet::new();
    let changes = all_or_errors(entries.iter().map(|(map, entry)| {
        let field = format!("spec.{map}.{}", entry.key);
        if !seen.insert(&entry.key) {
            return Err(FieldError::new(&field, "the key is listed twice"));
        }
        if entry.value.as_ref().is_some_and(has_null) {
            let detail = "it has a null, which kubectl and Kustomize drop; give the value as text in spec.jsonValues";
            return Err(FieldError::new(&field, detail));
        }
        if entry.value.as_ref().is_some_and(has_large_number) {
            let detail =
                "it has a number over 9007199254740992, which may have been rounded; quote it, or use spec.jsonValues";
            return Err(FieldError::new(&field, detail));
        }
        convert_key_change(&field, entry).map_err(|error| FieldError::new(&field, error.detail))
    }))?;
    check_total_size("spec.values", &changes)?;
    let values = changes.into_iter();
    Ok(values.filter_map(|change| Some((change.key, change.value?))).collect())
}

fn check_key_count(keys: usize) -> Result<(), FieldError> {
    let limit = RequestSpec::MAX_KEYS;
    if keys > limit {
        let detail = format!("{keys} keys are listed or pruned, the limit is {limit}; split the ConfigSet");
        return Err(FieldError::new("spec.values", detail));
    }
    Ok(())
}

/// Returns the keys that `stored` has published and `spec` would prune.
fn keys_to_prune(stored: Option<&ConfigSet>, spec: &ConfigSetSpec) -> Vec<String> {
    let Some(status) = stored.and_then(|stored| stored.status.as_ref()).filter(|_| spec.prune) else {
        return Vec::new();
    };
    let listed: BTreeSet<String> = entries(spec).into_iter().map(|(_, entry)| entry.key).collect();
    let published = status.published_keys.iter();
    published.filter(|key| !listed.contains(*key)).cloned().collect()
}

/// Returns the authors of the unpublished edits of `stored`.
fn unpublished_authors(stored: &ConfigSet) -> impl Iterator<Item = &String> {
    let published = stored.status.as_ref().and_then(|status| status.published_edit.as_ref());
    let edit = stored.spec.edit.iter();
    let edit = edit.filter(move |edit| Some(&edit.requested_by.nonce) != published);
    edit.flat_map(|edit| edit.contributors.iter().chain([&edit.requested_by.username]))
}

fn is_resubmitted(stored: &ConfigSet, new: &ConfigSet) -> bool {
    let annotation = |set: &ConfigSet| set.metadata.annotations.as_ref()?.get(RESUBMIT).cloned();
    annotation(new).is_some() && annotation(new) != annotation(stored)
}

/// Returns the last edit if its request can still be published.
fn open_edit(stored: &ConfigSet) -> Option<&ConfigSetEdit> {
    let edit = stored.spec.edit.as_ref()?;
    let Some(status) = &stored.status else {
        return Some(edit);
    };
    let nonce = &edit.requested_by.nonce;
    // Right after an edit, the status still describes the previous request.
    let name = request_name(stored.metadata.name.as_deref().unwrap_or_default(), nonce);
    let is_current = status.request.as_ref().is_none_or(|request| *request == name);
    let state = status.request_state.as_deref().filter(|_| is_current);
    let is_open = matches!(state, None | Some("PendingReview" | "Approved"));
    (is_open && status.published_edit.as_ref() != Some(nonce)).then_some(edit)
}

/// Returns whether `spec` adds an author to an open request. That request does not yet bar them from approving.
fn adds_author(stored: &ConfigSet, spec: &ConfigSetSpec) -> bool {
    let known: Vec<_> = unpublished_authors(stored).collect();
    open_edit(stored).is_some() && spec.on_behalf_of.iter().any(|name| !known.contains(&name))
}

/// Returns whether `spec` changes the terms of an open request to `new_terms`.
fn changes_terms(stored: &ConfigSet, spec: &ConfigSetSpec, new_terms: Terms) -> bool {
    // Compare the specs too, because `new_terms` changes by itself once `publishAt` passes.
    terms::from_config_set(&stored.spec) != terms::from_config_set(spec)
        && open_edit(stored).is_some_and(|edit| terms::from_edit(edit) != Ok(new_terms))
}

/// Returns `publishAt` if it has passed and is left over from an earlier write. Edits ignore such a time.
pub fn expired_schedule(stored: &ConfigSet, spec: &ConfigSetSpec, now: Timestamp) -> Option<Timestamp> {
    let at = terms::from_config_set(spec).ok()?.publish_at.filter(|at| *at <= now)?;
    (terms::from_config_set(&stored.spec).ok()?.publish_at == Some(at)).then_some(at)
}

/// Returns the terms of a request created from `spec` at `now`.
fn terms_for_new_request(
    stored: Option<&ConfigSet>,
    spec: &ConfigSetSpec,
    now: Timestamp,
) -> Result<Terms, FieldError> {
    let mut new_terms = terms::from_config_set(spec)?;
    if stored.is_some_and(|stored| expired_schedule(stored, spec, now).is_some()) {
        new_terms.publish_at = None;
    }
    terms::check_schedule(new_terms, now)?;
    Ok(new_terms)
}

/// Returns the drifted keys that `spec` would reset although this edit does not touch their values.
pub fn overwritten_keys<'a>(stored: &'a ConfigSet, spec: &ConfigSetSpec) -> Vec<&'a str> {
    let drifted = stored.status.as_ref().map(|status| &status.drifted_keys);
    let Some(drifted) = drifted.filter(|keys| !keys.is_empty()) else {
        return Vec::new();
    };
    let (before, after) = (
        desired_values(&stored.spec).unwrap_or_default(),
        desired_values(spec).unwrap_or_default(),
    );
    let is_unedited = |key: &&str| {
        ConfigKey::parse(key).is_ok_and(|key| after.contains_key(&key) && after.get(&key) == before.get(&key))
    };
    drifted.iter().map(String::as_str).filter(is_unedited).collect()
}

/// Builds the reason shown to reviewers. Overwritten keys come first, since the editor may not have intended that.
fn request_reason(stored: Option<&ConfigSet>, spec: &ConfigSetSpec) -> Option<String> {
    let keys = stored.map(|stored| overwritten_keys(stored, spec)).unwrap_or_default();
    if keys.is_empty() {
        return spec.reason.clone();
    }
    let given = spec.reason.as_deref().unwrap_or_default();
    let text = format!(
        "[overwrites changes from elsewhere: {}] {given}",
        truncate(&keys.join(", "), 512)
    );
    Some(truncate(text.trim_end(), RequestSpec::MAX_REASON_BYTES))
}

/// Decides what it means that `username` writes `new` over `stored`: no change, nothing to publish, or a new edit.
pub fn classify_write(
    stored: Option<&ConfigSet>,
    new: &ConfigSet,
    username: &str,
    now: Timestamp,
) -> Result<WriteEffect, FieldError> {
    let (spec, values) = (&new.spec, desired_values(&new.spec)?);
    let terms = terms_for_new_request(stored, spec, now)?;
    let deletes = keys_to_prune(stored, spec);
    let is_unchanged = |stored: &ConfigSet| {
        let before = stored.spec.edit.iter().flat_map(|edit| &edit.deletes);
        desired_values(&stored.spec).is_ok_and(|old| old == values)
            && (stored.spec.prune == spec.prune || before.eq(&deletes))
            && !is_resubmitted(stored, new)
            && !adds_author(stored, spec)
            && !changes_terms(stored, spec, terms)
    };
    if stored.is_some_and(is_unchanged) {
        return Ok(WriteEffect::Unchanged);
    }
    if values.is_empty() && deletes.is_empty() {
        return Ok(WriteEffect::Empty);
    }
    check_key_count(values.len() + deletes.len())?;
    let authors = stored.into_iter().flat_map(unpublished_authors);
    let others = authors.chain(&spec.on_behalf_of).filter(|name| *name != username);
    let contributors: Vec<String> = others.cloned().collect::<BTreeSet<_>>().into_iter().collect();
    let (count, limit) = (contributors.len(), RequestSpec::MAX_ON_BEHALF_OF);
    if count > limit {
        let detail = format!(
            "{count} other people have unpublished edits here, the limit is {limit}; have the open request approved, or go back to \
             the live values first"
        );
        return Err(FieldError::new("spec.onBehalfOf", detail));
    }
    let request = build_request_spec(spec, &deletes, request_reason(stored, spec), contributors, terms);
    Ok(WriteEffect::Edit(Box::new(request)))
}

/// Returns the request that `spec` implies over `stored`, whether or not it is a new edit.
pub fn implied_request_spec(stored: Option<&ConfigSet>, spec: &ConfigSetSpec, now: Timestamp) -> PublishRequestSpec {
    let terms = terms_for_new_request(stored, spec, now).unwrap_or_default();
    build_request_spec(spec, &keys_to_prune(stored, spec), None, Vec::new(), terms)
}

/// Builds a request spec that lists every key, changed or not. The node computes the difference, so nobody else can
/// select a subset.
fn build_request_spec(
    spec: &ConfigSetSpec,
    deletes: &[String],
    reason: Option<String>,
    on_behalf_of: Vec<String>,
    terms: Terms,
) -> PublishRequestSpec {
    let puts = entries(spec).into_iter().map(|(_, entry)| entry);
    let deletes = deletes.iter().map(|key| KeyChange {
        key: key.clone(),
        operation: "Delete".to_owned(),
        ..KeyChange::default()
    });
    PublishRequestSpec {
        reason,
        on_behalf_of,
        undo_window: terms.undo_window.map(|window| window.to_string()),
        auto_undo: terms.auto_undo,
        publish_at: terms.publish_at.map(|at| at.to_string()),
        ..PublishRequestSpec::from_changes(spec.namespace_ref.clone(), puts.chain(deletes).collect())
    }
}

/// Returns the name of the request for the edit with this nonce.
pub fn request_name(set: &str, nonce: &str) -> String {
    let prefix: String = set.chars().take(MAX_PREFIX_CHARS).collect();
    let suffix: String = nonce.chars().take(8).collect();
    format!("{}-{suffix}", prefix.trim_end_matches(['.', '-']))
}

/// Returns the digest that the stamp of a request with this spec binds.
pub fn request_digest(spec: &PublishRequestSpec) -> Result<Digest, FieldError> {
    request_spec(spec).map(|spec| spec_digest(&spec))
}

/// Builds the request for the last edit of `set`. Returns `None` unless the edit's stamp matches the current values.
pub fn build_request(set: &ConfigSet) -> Option<PublishRequest> {
    let (name, edit) = (set.metadata.name.clone()?, set.spec.edit.as_ref()?);
    let terms = terms::from_edit(edit).ok()?;
    let spec = build_request_spec(
        &set.spec,
        &edit.deletes,
        edit.reason.clone(),
        edit.contributors.clone(),
        terms,
    );
    if request_digest(&spec).ok()?.to_string() != edit.requested_by.spec_digest {
        return None;
    }
    let request_name = request_name(&name, &edit.requested_by.nonce);
    let spec = PublishRequestSpec {
        requested_by: Some(edit.requested_by.clone()),
        config_set_ref: Some(ConfigSetRef { name }),
        ..spec
    };
    Some(PublishRequest::new(&request_name, spec))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const PAST: &str = "2026-01-01T00:00:00.000Z";
    const FUTURE: &str = "2026-03-01T00:00:00.000Z";

    fn now() -> Timestamp {
        Timestamp::parse("2026-02-01T00:00:00Z").expect("a time")
    }

    fn set(mut spec: Value, status: Value) -> ConfigSet {
        spec["namespaceRef"] = json!({"name": "payments"});
        let mut set = ConfigSet::new("app", serde_json::from_value(spec).expect("a spec"));
        set.status = serde_json::from_value(status).expect("a status");
        set
    }

    fn edit(stored: &ConfigSet, spec: Value) -> Option<Value> {
        match classify_write(Some(stored), &set(spec, Value::Null), "bob", now()).expect("it is valid") {
            WriteEffect::Edit(spec) => Some(json!(spec)),
            WriteEffect::Unchanged | WriteEffect::Empty => None,
        }
    }

    fn edited_by_ada(status: Value) -> ConfigSet {
        let edit = json!({"requestedBy": {"username": "ada", "nonce": "n1"}, "contributors": ["cleo"]});
        set(json!({"values": {"a": 1, "b": "x"}, "edit": edit}), status)
    }

    #[test]
    fn only_changed_values_or_resubmit_create_edit() {
        let stored = edited_by_ada(json!({}));
        let same = json!({"values": {"a": 1}, "jsonValues": {"b": "\"x\""}, "reason": "r", "prune": true});
        assert_eq!(edit(&stored, same), None);
        assert!(edit(&stored, json!({"values": {"a": "1", "b": "x"}})).is_some());
        let mut again = stored.clone();
        again.metadata.annotations = Some([(RESUBMIT.to_owned(), "1".to_owned())].into());
        assert!(matches!(
            classify_write(Some(&stored), &again, "bob", now()),
            Ok(WriteEffect::Edit(_))
        ));
        assert_eq!(
            classify_write(Some(&again), &again, "bob", now()),
            Ok(WriteEffect::Unchanged)
        );
        assert_eq!(
            classify_write(Some(&again), &stored, "bob", now()),
            Ok(WriteEffect::Unchanged)
        );
    }

    #[test]
    fn authors_remain_contributors_until_edit_is_published() {
        let contributors = |status: Value| {
            let spec = json!({"values": {"a": 2}, "onBehalfOf": ["dan", "bob"]});
            edit(&edited_by_ada(status), spec).expect("an edit")["onBehalfOf"].clone()
        };
        assert_eq!(
            contributors(json!({"publishedEdit": "n0"})),
            json!(["ada", "cleo", "dan"])
        );
        assert_eq!(contributors(json!({"publishedEdit": "n1"})), json!(["dan"]));
    }

    #[test]
    fn added_author_replaces_only_open_request() {
        let named = |status: Value, name: &str| {
            edit(
                &edited_by_ada(status),
                json!({"values": {"a": 1, "b": "x"}, "onBehalfOf": [name]}),
            )
            .is_some()
        };
        assert!(named(json!({"requestState": "PendingReview"}), "dan"));
        assert!(!named(json!({"requestState": "PendingReview"}), "cleo"));
        assert!(!named(json!({"requestState": "Rejected"}), "dan"));
        assert!(!named(json!({"publishedEdit": "n1"}), "dan"));
    }

    #[test]
    fn changed_terms_replace_only_open_request() {
        let spec = json!({"values": {"a": 1, "b": "x"}, "undoWindow": "60m", "autoUndo": true, "publishAt": FUTURE});
        let request = edit(&edited_by_ada(json!({"requestState": "Approved"})), spec.clone()).expect("an edit");
        assert_eq!(
            [&request["undoWindow"], &request["autoUndo"], &request["publishAt"]],
            [&json!("1h"), &json!(true), &json!(FUTURE)]
        );
        let of_earlier_edit = json!({"request": "app-n0", "requestState": "Published", "publishedEdit": "n0"});
        assert!(edit(&edited_by_ada(of_earlier_edit), spec.clone()).is_some());
        for status in [json!({"requestState": "Rejected"}), json!({"publishedEdit": "n1"})] {
            assert_eq!(edit(&edited_by_ada(status), spec.clone()), None);
        }
    }

    #[test]
    fn past_publish_at_is_rejected_unless_left_over() {
        let spec = |a: i64| json!({"values": {"a": a, "b": "x"}, "publishAt": PAST});
        let mut stored = edited_by_ada(json!({"requestState": "PendingReview"}));
        let refused = classify_write(Some(&stored), &set(spec(1), Value::Null), "bob", now());
        assert_eq!(refused.expect_err("it is past").field, "spec.publishAt");
        stored.spec.publish_at = Some(PAST.to_owned());
        stored.spec.edit.as_mut().expect("an edit").publish_at = Some(PAST.to_owned());
        assert_eq!(
            edit(&stored, spec(1)),
            None,
            "a sync keeps the request and its approvals"
        );
        assert_eq!(edit(&stored, spec(2)).expect("an edit").get("publishAt"), None);
    }

    #[test]
    fn reason_lists_overwritten_drifted_keys() {
        let stored = edited_by_ada(json!({"driftedKeys": ["a", "b"]}));
        let request = edit(&stored, json!({"values": {"a": 1, "b": "y"}, "reason": "new b"})).expect("an edit");
        assert_eq!(request["reason"], "[overwrites changes from elsewhere: a] new b");
    }

    #[test]
    fn prune_deletes_only_keys_published_by_set() {
        let stored = edited_by_ada(json!({"publishedKeys": ["a"]}));
        assert_eq!(edit(&stored, json!({})), None);
        let pruned = edit(&stored, json!({"prune": true})).expect("an edit");
        assert_eq!(pruned["changes"], json!([{"key": "a", "operation": "Delete"}]));
    }

    #[test]
    fn keys_too_large_for_status_are_rejected() {
        let values: Value = (0..600).map(|number| (format!("{number:0250}"), json!(1))).collect();
        let error = desired_values(&set(json!({"values": values}), Value::Null).spec).expect_err("too large");
        assert!(error.to_string().contains("the keys have 150000 bytes"), "{error}");
    }

    #[test]
    fn every_invalid_entry_is_listed() {
        let spec = json!({"values": {"a/b": 1, "n": [null], "twice": 1}, "secretRefs": {"s": "plain"},
            "binaryValues": {"twice": "AA==", "z": "?"}});
        let error = desired_values(&set(spec, Value::Null).spec)
            .expect_err("invalid")
            .to_string();
        for field in [
            "values.a/b",
            "values.n",
            "secretRefs.s",
            "binaryValues.twice",
            "binaryValues.z",
        ] {
            assert!(error.contains(&format!("spec.{field}: ")), "{error}");
        }
    }
}
