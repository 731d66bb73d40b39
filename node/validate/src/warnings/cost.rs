//! Recognises the requests whose warnings take less time to compute than a switch to a blocking thread. Most of them
//! have none, which the old and the new value show without the request's effect.
//!
//! A request passes two filters. `simply_replaced_version` rejects it if its warnings could be slow to compute, and the
//! caller then uses a blocking thread. `may_warn_about_replacement` tells whether they must be computed at all. A new
//! kind of warning must be caught by one of the two, or simple requests silently lose it. Debug builds assert that.

use std::borrow::Cow;

use confman_core::entry::Version;
use confman_core::principal::Principal;
use confman_core::publish_request::{PublishRequest, RequestedChange};
use confman_core::snapshot::Snapshot;
use confman_core::unsettled::Withheld;
use confman_core::value::{ConfigValue, ValueType};
use confman_core::warning::Warning;

use super::super::{MayRead, Validator};
use super::advisory::invalid_reference_warning;
use super::lists::written_list;
use super::rendering::can_render_value;
use super::spellings::added_members;
use super::standby::may_disarm;
use super::syntax::{invalid_syntax_warning, merge_remains_warning};
use super::{ComparedValue, WrittenValue, type_change_warning};

const MAX_VALUE_BYTES: usize = 4 << 10;
/// Limits the keys with metadata in each ancestor, which are searched for final ones.
const MAX_ANCESTOR_ROWS: usize = 16;

impl Validator {
    /// Like [`Self::request_warnings`], for an async worker. Returns `None` unless it needs only a few small rows and
    /// compiles no schema. That is the case for a change to one existing key in a namespace without descendants.
    pub fn cheap_warnings<V: Snapshot>(
        &self,
        view: &V,
        request: &PublishRequest,
        may_read: MayRead<'_>,
    ) -> Result<Option<Vec<Warning>>, V::Error> {
        let mut changes = request.changes();
        let (Some(change), None) = (changes.next(), changes.next()) else {
            return Ok(None);
        };
        let Some(live) = self.simply_replaced_version(view, request, &change)? else {
            return Ok(None);
        };
        if self.may_warn_about_replacement(view, request, &change, &live) {
            return self.request_warnings(view, request, may_read).map(Some);
        }
        debug_assert_eq!(
            self.request_warnings(view, request, may_read)?,
            Vec::<Warning>::new(),
            "`may_warn_about_replacement` covers every warning"
        );
        Ok(Some(Vec::new()))
    }

    /// Returns the live version that `change` replaces, if both values are small, and no other key, namespace or
    /// unsettled change is involved.
    fn simply_replaced_version<V: Snapshot>(
        &self,
        view: &V,
        request: &PublishRequest,
        change: &RequestedChange<'_>,
    ) -> Result<Option<Version>, V::Error> {
        let namespace = &request.namespace;
        let is_small =
            |value: Option<&ConfigValue>| value.is_some_and(|it| it.canonical_bytes().len() <= MAX_VALUE_BYTES);
        // Each condition excludes work that needs more than the two values. In order: parsing a large value, validating
        // a later undo, comparing a list with the inherited one, compiling a schema or checking a file's content,
        // loading which keys are secret, checking descendants, checking this or another standby change, the handover of
        // a Consul folder (`created_over_keys`), changes in a rollout, and the key's earlier failures (`outcomes`).
        let is_simple = is_small(change.value)
            && !request.options.allows_undo()
            && written_list(change.key, change.value).is_none()
            && self
                .cached_schemas(view.namespaces(), namespace)
                .is_some_and(|active| !active.schema_set.checks_content())
            && self.cached_marked_keys(view, namespace).is_some()
            && view.namespaces_below(namespace)?.is_empty()
            && !request.is_standby()
            && !may_disarm(view, namespace, change.key, change.value)?
            && view
                .namespaces()
                .get(namespace)
                .is_none_or(|own| !own.created_over_keys)
            && Withheld::around(view, namespace)?.changes().is_empty()
            && view
                .described_entry(namespace, change.key)?
                .is_none_or(|entry| entry.outcomes.is_empty());
        if !is_simple {
            return Ok(None);
        }

        for ancestor in namespace.ancestors() {
            // The values of final keys are parsed, whatever their size.
            if view.may_have_final_keys(&ancestor, MAX_ANCESTOR_ROWS)? {
                return Ok(None);
            }
        }

        // A new key or member is compared with the names of the other keys.
        let live = view.get_live_version(namespace, change.key)?;
        let permanent = live.filter(|live| live.expiry.is_none());
        let old = permanent.as_ref().and_then(|live| live.value.as_ref());
        let keeps_names = is_small(old) && added_members(change.key, old, change.value).is_empty();
        Ok(permanent.filter(|_| keeps_names))
    }

    /// Returns false only if a request that simply replaces `live` has no warnings.
    fn may_warn_about_replacement<V: Snapshot>(
        &self,
        view: &V,
        request: &PublishRequest,
        change: &RequestedChange<'_>,
        live: &Version,
    ) -> bool {
        let namespace = &request.namespace;
        // The checks below need the plain text, so a protected value always takes the full computation.
        let plain = change.value.filter(|value| value.protection().is_none());
        let Some((old, value)) = ComparedValue::from_version(live, namespace).zip(plain) else {
            return true;
        };
        // An earlier version may have been temporary, or have been undone by the operator.
        let depends_on_history = change.to_version.is_some()
            || change.base_version != live.number
            || live.published_by == Principal::operator();
        // The checks below use their strictest arguments: the value is not treated as a secret, which never adds a
        // warning, portability is checked, and no problem is excused because the old value has it too.
        let put = WrittenValue {
            key: change.key,
            value: Cow::Borrowed(value),
            is_hidden: false,
        };
        let own = view.namespaces().get(namespace);
        // A member that stops being an object can collide with a key below it.
        depends_on_history
            || old.value.value_type() == ValueType::Json
            || type_change_warning(change.key, old, ComparedValue { value, origin: None }, false).is_some()
            || invalid_syntax_warning(&put, None, true, false).is_some()
            || merge_remains_warning(&put, None, false).is_some()
            || invalid_reference_warning(change.key, value).is_some()
            || !own.is_some_and(|own| can_render_value(own, &put))
            || !self
                .escaping_edit_warnings(view, namespace, &request.to_value_edit())
                .is_empty()
    }
}
