//! Adapts `ConfigSet` objects to the editing rules in [`confman_api::config_set`], and turns the resulting edit into a
//! `PublishRequest`.
//!
//! Admission stamps the request for the edit that `find_write_kind` returns, and the operator creates it with
//! `build_request`. The plugin uses the same functions for `diff -f` and `render`.
//!
//! An *edit* is a write of a set that needs a request. Admission records it in `spec.edit`, with its author's stamp and
//! the keys that it prunes (deletes). A key's *stored* name is the spelling that
//! the nodes use, which may differ from the written one for a nested key. The operator *renews* an edit by having it
//! stamped again with other deletions, as when a key moves to another set.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::config_set::{
    self as rules, EditError, KeyValues, NewConfigSet, NewEdit, ReportedStatus, SetWrite, StoredConfigSet, StoredEdit,
};
use confman_api::digest::Digest;
use confman_api::ids::{NamespacePath, Timestamp};
use confman_api::internal::{RequestSpec, RequestState};
use confman_api::publish_request::{PublishingOptions, spec_digest};
use confman_api::setting_name::to_stored;
use confman_crds::{
    ConfigSet, ConfigSetRef, ConfigSetSpec, KeyChange, PublishRequest, PublishRequestSpec, RESUBMIT_ANNOTATION,
};
use serde_json::Value;

use super::request::{check_total_size, convert_key_change, request_spec};
use super::{FieldError, collect_or_combine_errors, has_large_number, publishing};

#[derive(Clone, Debug, PartialEq)]
pub enum WriteEffect {
    /// Nothing relevant changed, so the last edit stays current.
    Unchanged,
    /// There is nothing to publish or delete.
    Empty,
    /// A new edit, with the spec of its request.
    Edit(Box<PublishRequestSpec>),
}

/// Returns every entry of the spec as it is written, sorted by stored key, with the name of the map that holds it.
fn sorted_entries(spec: &ConfigSetSpec) -> Vec<(&'static str, KeyChange)> {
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
    all.sort_by_cached_key(|(_, entry)| to_stored(&entry.key).into_owned());
    all
}

/// Whether `value` is null, or has a null at any depth.
pub fn has_null(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Array(items) => items.iter().any(has_null),
        Value::Object(members) => members.values().any(has_null),
        Value::Bool(_) | Value::Number(_) | Value::String(_) => false,
    }
}

/// Parses the values that `spec` lists, by key. The error lists the invalid entries, or the limit that is exceeded.
pub fn desired_values(spec: &ConfigSetSpec) -> Result<KeyValues, FieldError> {
    let entries = sorted_entries(spec);
    rules::check_key_count(entries.len())?;
    let mut seen = BTreeMap::new();
    let changes = collect_or_combine_errors(entries.iter().map(|(map, entry)| {
        let field = format!("spec.{map}.{}", entry.key);
        if let Some(other) = seen.insert(to_stored(&entry.key), field.clone()) {
            let detail = format!("the key is listed twice, also as {other}; remove one");
            return Err(FieldError::new(&field, detail));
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

impl From<EditError> for FieldError {
    fn from(error: EditError) -> Self {
        match error {
            EditError::PastSchedule(at) => publishing::past_schedule_error(at),
            EditError::TooManyKeys(keys) => {
                let limit = RequestSpec::MAX_KEYS;
                let detail = format!("{keys} keys are listed or pruned, the limit is {limit}; split the ConfigSet");
                Self::new("spec.values", detail)
            }
            EditError::TooManyContributors(count) => {
                let limit = RequestSpec::MAX_ON_BEHALF_OF;
                let detail = format!(
                    "{count} other people have unpublished edits here, the limit is {limit}; have the open request approved, or go back to \
                     the live values first"
                );
                Self::new("spec.onBehalfOf", detail)
            }
        }
    }
}

fn resubmit_annotation(set: &ConfigSet) -> Option<&str> {
    set.metadata
        .annotations
        .as_ref()?
        .get(RESUBMIT_ANNOTATION)
        .map(String::as_str)
}

fn valid_options(spec: &ConfigSetSpec) -> Option<PublishingOptions> {
    publishing::parse(&spec.options()).ok()
}

fn to_status(set: &ConfigSet) -> ReportedStatus<'_> {
    // An unknown state counts as closed.
    let is_closed = |state: &str| state.parse().ok().is_none_or(RequestState::is_final);
    set.status
        .as_ref()
        .map_or_else(ReportedStatus::default, |status| ReportedStatus {
            request: status.request.as_deref(),
            is_request_closed: status.request_state.as_deref().is_some_and(is_closed),
            published_edit: status.published_edit.as_deref(),
            published_keys: &status.published_keys,
            drifted_keys: &status.drifted_keys,
        })
}

/// Returns the leftovers of `stored` that writing `spec` neither lists again nor prunes.
fn leftovers(stored: Option<&ConfigSet>, spec: &ConfigSetSpec) -> Vec<String> {
    let Some(stored) = stored.filter(|_| spec.prune.is_none()) else {
        return Vec::new();
    };
    let entries = [sorted_entries(&stored.spec), sorted_entries(spec)];
    let listed = entries.iter().flatten().map(|(_, entry)| entry.key.as_str());
    let mut dropped = rules::keys_to_prune(true, to_status(stored).published_keys, listed);
    dropped.retain(|key| stored.spec.is_leftover(key));
    dropped
}

fn to_stored_set(set: &ConfigSet) -> StoredConfigSet<'_> {
    StoredConfigSet {
        name: set.metadata.name.as_deref().unwrap_or_default(),
        values: desired_values(&set.spec).ok(),
        options: valid_options(&set.spec),
        prune: set.spec.prunes(),
        leftovers: leftovers(Some(set), &set.spec),
        resubmit: resubmit_annotation(set),
        last_edit: set.spec.edit.as_ref().map(|edit| StoredEdit {
            nonce: &edit.requested_by.nonce,
            author: &edit.requested_by.username,
            contributors: &edit.contributors,
            replaced: &edit.replaced,
            deletes: &edit.deletes,
            options: publishing::parse(&edit.options()).ok(),
        }),
        status: to_status(set),
    }
}

/// Returns the `publishAt` of `spec` if it has passed, so that an edit ignores it. `None` if the options are invalid.
pub fn past_schedule(spec: &ConfigSetSpec, now: Timestamp) -> Option<Timestamp> {
    valid_options(spec)?.past_schedule(now)
}

/// Tells the author of a set that the `keys` which it no longer lists stay live.
pub fn not_pruned_message(keys: &str) -> String {
    format!("still live, but not in the spec: {keys}. Set spec.prune to true to request the deletion")
}

/// Names the `keys` of the deleted `set`, which no other set continues.
pub fn abandoned_message(set: &str, keys: &str) -> String {
    format!(
        "still live, although ConfigSet {set} was deleted: {keys}. To request the deletion, apply {set} with no values"
    )
}

/// Tells the author of an edit that the sets to which its `keys` move wait for it in turn.
pub fn no_safe_order_message(keys: &str) -> String {
    format!(
        "no order is safe, because the sets that take over these keys need this edit first: {keys}. Keep the keys here for now, \
         and remove them in a later commit"
    )
}

/// Whether `lower` inherits the values of `upper`, if the paths in `isolated` have `inherit: false`.
pub fn inherits(lower: &NamespacePath, upper: &NamespacePath, isolated: &BTreeSet<NamespacePath>) -> bool {
    let mut between = lower
        .self_and_ancestor_strs()
        .take_while(|path| *path != upper.as_str());
    lower.is_below(upper) && !between.any(|path| isolated.contains(path))
}

/// Returns the drifted keys that applying `spec` would reset, although it does not edit their values; see
/// [`rules::overwritten_keys`]. The values are parsed only if a key has drifted.
pub fn overwritten_keys<'a>(stored: &'a ConfigSet, spec: &ConfigSetSpec) -> Vec<&'a str> {
    let values = |spec: &ConfigSetSpec| desired_values(spec).unwrap_or_default();
    match to_status(stored).drifted_keys {
        [] => Vec::new(),
        drifted => rules::overwritten_keys(drifted, &values(&stored.spec), &values(spec)),
    }
}

/// Validates `new`, and determines whether writing it over `stored` is a new edit that needs a request; see
/// [`rules::classify_write`].
pub fn classify_write(
    stored: Option<&ConfigSet>,
    new: &ConfigSet,
    username: &str,
    now: Timestamp,
) -> Result<WriteEffect, FieldError> {
    Ok(match find_write_kind(stored, new, username, now)? {
        SetWrite::Unchanged => WriteEffect::Unchanged,
        SetWrite::Empty => WriteEffect::Empty,
        SetWrite::Edit(edit) => match build_request_spec(&new.spec, edit) {
            spec if spec.changes.is_empty() => WriteEffect::Empty,
            spec => WriteEffect::Edit(Box::new(spec)),
        },
    })
}

/// Like [`classify_write`], but returns the edit itself instead of its request.
pub fn find_write_kind(
    stored: Option<&ConfigSet>,
    new: &ConfigSet,
    username: &str,
    now: Timestamp,
) -> Result<SetWrite, FieldError> {
    let (spec, leftovers) = (&new.spec, leftovers(stored, &new.spec));
    let new = NewConfigSet {
        values: desired_values(spec)?,
        options: publishing::parse(&spec.options())?,
        prune: spec.prunes(),
        leftovers: &leftovers,
        reason: spec.reason.as_deref(),
        on_behalf_of: &spec.on_behalf_of,
        resubmit: resubmit_annotation(new),
    };
    let stored = stored.map(to_stored_set);
    Ok(rules::classify_write(stored.as_ref(), &new, username, now)?)
}

/// Returns the spec of the request that writing `spec` over `stored` would create, even if that write is not a new
/// edit.
pub fn implied_request_spec(stored: Option<&ConfigSet>, spec: &ConfigSetSpec, now: Timestamp) -> PublishRequestSpec {
    let options = valid_options(spec).map(|options| options.without_past_schedule(now));
    let (entries, published) = (sorted_entries(spec), stored.map_or_default(to_status).published_keys);
    let (listed, leftovers) = (entries.iter().map(|(_, entry)| &entry.key), leftovers(stored, spec));
    let edit = NewEdit {
        deletes: rules::keys_to_prune(spec.prunes(), published, listed.chain(&leftovers).map(String::as_str)),
        options: options.unwrap_or_default(),
        ..NewEdit::default()
    };
    build_request_spec(spec, edit)
}

/// Builds a request spec that lists every key, changed or not. The nodes compute the difference, so no component in
/// between can select a subset of the edit.
pub fn build_request_spec(spec: &ConfigSetSpec, edit: NewEdit) -> PublishRequestSpec {
    // The request has the stored names, which its digest and stamp cover, as in the requests that Kubernetes holds.
    let puts = sorted_entries(spec).into_iter().map(|(_, entry)| KeyChange {
        key: to_stored(&entry.key).into_owned(),
        ..entry
    });
    let deletes = edit.deletes.into_iter().map(|key| KeyChange {
        key,
        operation: "Delete".to_owned(),
        ..KeyChange::default()
    });
    let request = PublishRequestSpec::from_changes(spec.namespace_ref.clone(), puts.chain(deletes).collect());
    PublishRequestSpec {
        reason: edit.reason,
        on_behalf_of: edit.contributors,
        ..request.with_options(publishing::to_crd(edit.options))
    }
}

/// Whether the values of `spec` are meant to stay, unlike those of a standby or temporary change.
pub const fn is_permanent(spec: &ConfigSetSpec) -> bool {
    spec.standby.is_none() && spec.expires_after.is_none()
}

/// Returns the digest of `spec`, which the requester's stamp covers.
pub fn request_digest(spec: &PublishRequestSpec) -> Result<Digest, FieldError> {
    request_spec(spec).map(|spec| spec_digest(&spec))
}

/// Returns the digest that the stamp of an edit covers. An edit without any change has no request, and only names its author.
pub fn edit_digest(spec: &PublishRequestSpec) -> Result<Digest, FieldError> {
    if spec.changes.is_empty() {
        return Ok(Digest::ZERO);
    }
    request_digest(spec)
}

/// Returns the last edit of `set` as it was stamped. `None` unless the stamp matches the current values.
pub fn stamped_edit(set: &ConfigSet) -> Option<NewEdit> {
    let edit = set.spec.edit.as_ref()?;
    let stamped = NewEdit {
        deletes: edit.deletes.clone(),
        leftovers: edit.leftovers.clone(),
        reason: edit.reason.clone(),
        contributors: edit.contributors.clone(),
        replaced: edit.replaced.clone(),
        options: publishing::parse(&edit.options()).ok()?,
    };
    let digest = edit_digest(&build_request_spec(&set.spec, stamped.clone())).ok()?;
    (digest.to_string() == edit.requested_by.spec_digest).then_some(stamped)
}

/// Which deletions the operator may ask for when it renews an edit in its author's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RenewalScope {
    /// The edit is recent, so its commit may still be arriving.
    AnyKeys,
    /// Only those that the edit has already.
    StampedKeys,
}

/// Returns which deletions a renewal of the last edit may have: any in the first hour, and later no new ones.
///
/// `None` if the edit cannot be renewed: the set has `prune: false`, the edit has no count of `renewals` because it
/// does not prune or was made by an earlier release, or that count has reached its limit.
pub fn renewal_scope(spec: &ConfigSetSpec, now: Timestamp) -> Option<RenewalScope> {
    const MAX_RENEWALS: i32 = 32;
    const RECENT_MILLIS: i64 = 60 * 60 * 1000;

    let edit = spec.edit.as_ref().filter(|_| spec.prunes())?;
    edit.renewals.filter(|count| *count < MAX_RENEWALS)?;
    let edited_at = Timestamp::parse(&edit.requested_by.time).ok()?;
    let is_recent = now.as_millis().saturating_sub(edited_at.as_millis()) < RECENT_MILLIS;
    Some(if is_recent {
        RenewalScope::AnyKeys
    } else {
        RenewalScope::StampedKeys
    })
}

/// Builds the request for the last edit of `set`. Returns `None` unless the edit's stamp matches the current values.
pub fn build_request(set: &ConfigSet) -> Option<PublishRequest> {
    let (name, edit) = (set.metadata.name.clone()?, set.spec.edit.as_ref()?);
    let spec = Some(build_request_spec(&set.spec, stamped_edit(set)?)).filter(|spec| !spec.changes.is_empty())?;
    let request_name = rules::request_name(&name, &edit.requested_by.nonce);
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
        again.metadata.annotations = Some([(RESUBMIT_ANNOTATION.to_owned(), "1".to_owned())].into());
        let classify = |old: &ConfigSet, new: &ConfigSet| classify_write(Some(old), new, "bob", now());
        assert!(matches!(classify(&stored, &again), Ok(WriteEffect::Edit(_))));
        assert_eq!(classify(&again, &again), Ok(WriteEffect::Unchanged));
        assert_eq!(classify(&again, &stored), Ok(WriteEffect::Unchanged));
    }

    #[test]
    fn only_recent_edit_with_prune_can_gain_deletions() {
        let scope = |prune: bool, renewals: Option<i32>, time: &str| {
            let edit = json!({"requestedBy": {"username": "ada", "time": time}, "renewals": renewals});
            renewal_scope(&set(json!({"prune": prune, "edit": edit}), Value::Null).spec, now())
        };
        let recent = "2026-01-31T23:30:00.000Z";
        assert_eq!(scope(true, Some(0), recent), Some(RenewalScope::AnyKeys));
        assert_eq!(scope(true, Some(0), PAST), Some(RenewalScope::StampedKeys));
        for (prune, renewals) in [(false, Some(0)), (true, None), (true, Some(32))] {
            assert_eq!(scope(prune, renewals, recent), None);
        }
    }

    #[test]
    fn authors_remain_contributors_until_edit_is_published() {
        let contributors = |status: Value| {
            let spec = json!({"values": {"a": 2}, "onBehalfOf": ["dan", "bob"]});
            edit(&edited_by_ada(status), spec).expect("an edit")["onBehalfOf"].clone()
        };
        let unpublished = contributors(json!({"publishedEdit": "n0"}));
        assert_eq!(unpublished, json!(["ada", "cleo", "dan"]));
        assert_eq!(contributors(json!({"publishedEdit": "n1"})), json!(["dan"]));
    }

    /// Writes each spec over a published `{"a": 1, "b": 1}` as admission would, and returns the last edit's contributors.
    fn contributors_after(writes: &[(&str, Value)]) -> Vec<String> {
        let published =
            json!({"values": {"a": 1, "b": 1}, "edit": {"requestedBy": {"username": "zoe", "nonce": "n0"}}});
        let status = json!({"publishedEdit": "n0", "publishedKeys": ["a", "b"]});
        let mut stored = set(published, status.clone());
        for (user, spec) in writes {
            let new = set(spec.clone(), Value::Null);
            let written = find_write_kind(Some(&stored), &new, user, now()).expect("it is valid");
            let SetWrite::Edit(edit) = written else {
                unreachable!("{spec} is no edit");
            };
            let mut spec = spec.clone();
            spec["edit"] = json!({"requestedBy": {"username": user, "nonce": "n1"},
                "contributors": edit.contributors, "replaced": edit.replaced});
            stored = set(spec, status.clone());
        }
        stored.spec.edit.expect("an edit").contributors
    }

    fn values(a: i64, b: i64) -> Value {
        json!({"values": {"a": a, "b": b}})
    }

    #[test]
    fn author_leaves_contributors_once_their_values_are_back() {
        let (eve, carried) = (("eve", values(0, 1)), ("own", values(0, 2)));
        assert_eq!(contributors_after(&[eve.clone(), carried.clone()]), ["eve"]);
        let added = ("eve", json!({"values": {"a": 1, "b": 1, "c": 1}}));
        for earlier in [
            vec![eve.clone()],
            vec![eve.clone(), carried],
            vec![eve.clone(), ("eve", values(5, 1))],
            vec![eve, ("dan", values(5, 1))],
            vec![added],
        ] {
            let writes = [earlier, vec![("own", values(1, 2))]].concat();
            assert!(contributors_after(&writes).is_empty(), "{writes:?}");
        }
    }

    #[test]
    fn author_stays_contributor_while_any_of_their_edits_may_remain() {
        let urgent = |a: i64| json!({"values": {"a": a, "b": 1}, "urgent": true});
        let pruning = |listed: Value| json!({"values": listed, "prune": true});
        let named = json!({"values": {"a": 0, "b": 2}, "onBehalfOf": ["eve"]});
        for writes in [
            // A file that the next editor changes again may still have their lines.
            vec![("eve", values(0, 1)), ("own", values(5, 1))],
            vec![("eve", values(0, 1)), ("eve", values(0, 0)), ("own", values(1, 0))],
            vec![("eve", urgent(0)), ("eve", urgent(5)), ("own", urgent(1))],
            vec![("eve", values(0, 1)), ("own", named), ("own", values(1, 2))],
            vec![
                ("own", pruning(json!({"a": 2, "b": 1}))),
                ("eve", pruning(json!({"a": 2}))),
                ("own", pruning(json!({"a": 3}))),
            ],
        ] {
            assert_eq!(contributors_after(&writes), ["eve"], "{writes:?}");
        }
    }

    #[test]
    fn added_author_replaces_only_open_request() {
        let named = |status: Value, name: &str| {
            let spec = json!({"values": {"a": 1, "b": "x"}, "onBehalfOf": [name]});
            edit(&edited_by_ada(status), spec).is_some()
        };
        assert!(named(json!({"requestState": "PendingReview"}), "dan"));
        assert!(!named(json!({"requestState": "PendingReview"}), "cleo"));
        assert!(!named(json!({"requestState": "Rejected"}), "dan"));
        assert!(!named(json!({"publishedEdit": "n1"}), "dan"));
    }

    #[test]
    fn changed_options_replace_only_open_request() {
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
    fn past_publish_at_is_ignored() {
        let spec = |a: i64| json!({"values": {"a": a, "b": "x"}, "publishAt": PAST});
        let mut stored = edited_by_ada(json!({"requestState": "PendingReview"}));
        let created = classify_write(None, &set(spec(1), Value::Null), "bob", now());
        assert!(matches!(created, Ok(WriteEffect::Edit(request)) if request.publish_at.is_none()));
        assert_eq!(edit(&stored, spec(2)).expect("a revert").get("publishAt"), None);
        stored.spec.publish_at = Some(PAST.to_owned());
        stored.spec.edit.as_mut().expect("an edit").publish_at = Some(PAST.to_owned());
        // A sync keeps the request and its approvals.
        assert_eq!(edit(&stored, spec(1)), None);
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
        assert_eq!(edit(&stored, json!({"prune": false})), None);
        for spec in [json!({}), json!({"prune": true})] {
            let pruned = edit(&stored, spec).expect("an edit");
            assert_eq!(pruned["changes"], json!([{"key": "a", "operation": "Delete"}]));
        }
    }

    #[test]
    fn key_that_an_earlier_release_left_live_needs_an_explicit_prune() {
        let write = |stored: &ConfigSet, spec: Value| match find_write_kind(
            Some(stored),
            &set(spec, Value::Null),
            "bob",
            now(),
        )
        .expect("it is valid")
        {
            SetWrite::Edit(edit) => json!({"deletes": edit.deletes, "leftovers": edit.leftovers}),
            SetWrite::Unchanged | SetWrite::Empty => Value::Null,
        };
        let released = edited_by_ada(json!({"publishedKeys": ["a", "b", "old"]}));
        assert_eq!(write(&released, json!({"values": {"a": 1, "b": "x"}})), Value::Null);
        let mut first = write(&released, json!({"values": {"a": 1}}));
        assert_eq!(first, json!({"deletes": ["b"], "leftovers": ["old"]}));

        first["requestedBy"] = json!({"username": "bob", "nonce": "n2"});
        first["renewals"] = json!(0);
        let status = json!({"publishedKeys": ["a", "old"]});
        let edited = set(json!({"values": {"a": 1}, "edit": first}), status);
        assert!(edited.spec.prunes_key("b") && !edited.spec.prunes_key("old"));
        for (spec, deletes, leftovers) in [
            (json!({"values": {"c": 1}}), json!(["a"]), json!(["old"])),
            (json!({"values": {"a": 1, "old": 1}}), json!([]), json!([])),
            (json!({"values": {"a": 1}, "prune": true}), json!(["old"]), json!([])),
        ] {
            assert_eq!(
                write(&edited, spec),
                json!({"deletes": deletes, "leftovers": leftovers})
            );
        }
    }

    #[test]
    fn respelling_nested_key_changes_and_prunes_nothing() {
        // A digit sorts between the two separators.
        let spec = |key: &str| json!({"values": {key: 1, "db2": 2}, "prune": true});
        let stored = set(spec("db¦url"), json!({"publishedKeys": ["db2", "db¦url"]}));
        assert_eq!(edit(&stored, spec("db/url")), None);
        let request = |key: &str| implied_request_spec(Some(&stored), &set(spec(key), Value::Null).spec, now());
        assert_eq!(request("db/url"), request("db¦url"));
        let mut by_hand = request("db/url");
        assert!(by_hand.keys().eq(["db2", "db¦url"]));
        let digest = request_digest(&by_hand).expect("a digest");
        by_hand.changes[1].key = "db/url".to_owned();
        assert_eq!(request_digest(&by_hand), Ok(digest));
    }

    #[test]
    fn both_spellings_of_nested_key_are_rejected() {
        let spec = set(json!({"values": {"db/url": 1, "db¦url": 1}}), Value::Null).spec;
        let error = desired_values(&spec).expect_err("a duplicate").to_string();
        assert!(error.contains("listed twice, also as spec.values.db/url"), "{error}");
    }

    #[test]
    fn keys_too_large_for_status_are_rejected() {
        let values: Value = (0..600).map(|number| (format!("{number:0250}"), json!(1))).collect();
        let error = desired_values(&set(json!({"values": values}), Value::Null).spec).expect_err("too large");
        assert!(error.to_string().contains("the keys have 150000 bytes"), "{error}");
    }

    #[test]
    fn every_invalid_entry_is_listed() {
        let spec = json!({"values": {" a": 1, "n": [null], "twice": 1}, "secretRefs": {"s": "plain"},
            "binaryValues": {"twice": "AA==", "z": "?"}});
        let error = desired_values(&set(spec, Value::Null).spec)
            .expect_err("invalid")
            .to_string();
        for field in [
            "values. a",
            "values.n",
            "secretRefs.s",
            "binaryValues.twice",
            "binaryValues.z",
        ] {
            assert!(error.contains(&format!("spec.{field}: ")), "{error}");
        }
    }
}
