//! Recognises the requests whose warnings take less time to compute than a switch to a blocking thread.

use confman_core::publish_request::PublishRequest;
use confman_core::snapshot::Snapshot;
use confman_core::unsettled::Withheld;
use confman_core::value::ConfigValue;

use super::super::Validator;
use super::lists::written_list;
use super::spellings::added_members;

const MAX_VALUE_BYTES: usize = 4 << 10;
/// Limits the keys with metadata in each ancestor, which are searched for final ones.
const MAX_ANCESTOR_ROWS: usize = 16;

impl Validator {
    /// Returns true if [`Self::request_warnings`] reads only a few small rows and compiles no schema, so that it can run
    /// on an async worker. That is the case for a change to one existing key in a namespace without descendants.
    pub fn has_cheap_warnings<V: Snapshot>(&self, view: &V, request: &PublishRequest) -> Result<bool, V::Error> {
        let (namespace, mut changes) = (&request.namespace, request.changes());
        let (Some(change), None) = (changes.next(), changes.next()) else {
            return Ok(false);
        };
        let is_small =
            |value: Option<&ConfigValue>| value.is_some_and(|it| it.canonical_bytes().len() <= MAX_VALUE_BYTES);
        let is_simple = is_small(change.value)
            && !request.terms.allows_undo()
            && written_list(change.key, change.value).is_none()
            && self.cached_schemas(view.namespaces(), namespace).is_some()
            && self.cached_secret_schemas(view.namespaces(), namespace).is_some()
            && view.namespaces_below(namespace)?.is_empty()
            && view
                .namespaces()
                .get(namespace)
                .is_none_or(|own| !own.created_over_keys)
            && Withheld::around(view, namespace)?.changes().is_empty();
        if !is_simple {
            return Ok(false);
        }
        for ancestor in namespace.ancestors() {
            // The values of final keys are parsed, whatever their size.
            if view.may_have_final_keys(&ancestor, MAX_ANCESTOR_ROWS)? {
                return Ok(false);
            }
        }
        // A new key or member is compared with the names of the other keys.
        let live = view.get_live_version(namespace, change.key)?;
        let old = live.filter(|live| live.expiry.is_none()).and_then(|live| live.value);
        Ok(is_small(old.as_ref()) && added_members(change.key, old.as_ref(), change.value).is_empty())
    }
}
