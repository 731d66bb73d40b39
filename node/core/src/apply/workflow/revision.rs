//! Links a new request to its previous revision: the one that it amends or resubmits, or the last edit of its `ConfigSet`.
//! Only the conversation and the contributors carry over. Approvals, rules and freezes apply as to any new request.

use std::collections::{BTreeMap, BTreeSet};

use crate::apply::caller::Caller;
use crate::apply::context::{ApplyError, ApplyResult, Context, invalid_field};
use crate::apply::journal::Journal;
use crate::apply::steps::withdraw_open_request;
use crate::cluster_version::Feature;
use crate::config_set::request_name;
use crate::digest::Digest;
use crate::ids::{NamespacePath, RequestId};
use crate::outcome::Rejection;
use crate::publish_request::{PublishRequest, RequestState};
use crate::stamp::RequesterStatement;
use crate::state::{Change, StateView};
use crate::stored_text;
use crate::unsettled::{Changed, History};

/// Bounds a request's size, since each revision adds its contributors to those of the last.
const MAX_CONTRIBUTORS: usize = 128;

/// Links `request` to its previous revision, and returns that one if it must be stored again with [`replace`].
///
/// There are three cases, and each leaves the link in `request.resubmits`. First, `spec.amends` names a request to
/// replace, even an open one. Second, an HTTP request `resubmits` a closed one, which the caller has checked. In both,
/// the earlier contributors carry over, so they cannot approve. Third, for the Kubernetes object of a `ConfigSet`, the
/// caller has set `resubmits` to the set's last unpublished edit.
///
/// A request's state `is_final` once it is published or closed. The new `request` starts that way if it changes
/// nothing.
pub(super) fn link<V: StateView>(
    context: &Context<'_, V>,
    caller: &Caller,
    request: &mut PublishRequest,
) -> ApplyResult<Option<PublishRequest>, V> {
    let amends = request.spec().and_then(|spec| spec.amends.clone());
    let Some(id) = amends.as_ref().or(request.resubmits.as_ref()) else {
        return Ok(None);
    };
    if !context.has(Feature::Revisions) {
        return Ok(None);
    }
    let earlier = context.load_request(id)?;
    if amends.is_some() {
        if earlier.namespace != request.namespace {
            // The caller may not be allowed to know that a request in another namespace exists.
            Err(Rejection::RequestNotFound { request_id: id.clone() })?;
        }
        // A manifest that is applied again has nothing left to amend.
        if request.state.is_final() && earlier.state.is_final() {
            return Ok(None);
        }
        check_amendable(context, caller, &earlier)?;
        check_amendment(context, &earlier, request)?;
        request.resubmits = amends;
    } else if request.object.is_some() {
        // This is an edit of a `ConfigSet`. Admission has already named its contributors, so none are copied. The
        // operator withdraws the earlier request, so an open one is not returned: `replace` would withdraw it here.
        return Ok(Some(earlier).filter(|it| it.state.is_final()));
    }
    request.contributors.extend(earlier.contributors.iter().cloned());
    if request.contributors.len() > MAX_CONTRIBUTORS {
        let detail = format!("its revisions would have over {MAX_CONTRIBUTORS} contributors; submit a new request");
        Err(invalid_field("amends", detail))?;
    }
    // A request can be resubmitted several times, and keeps the link to its first successor.
    Ok(Some(earlier).filter(|it| it.revised_by.is_none()))
}

/// Checks that `caller` may replace `earlier`, whatever the new content is.
fn check_amendable<V: StateView>(
    context: &Context<'_, V>,
    caller: &Caller,
    earlier: &PublishRequest,
) -> ApplyResult<(), V> {
    let (id, requester) = (&earlier.id, &earlier.requested_by);
    let is_requester = context.cluster()?.identity.resolve_person(requester) == *caller.principal();
    let detail = if let Some(next) = &earlier.revised_by {
        format!("request {id} already has a later revision, {next}; amend that one")
    } else if earlier.spec().is_none() {
        format!("request {id} changes governance; change the settings again instead")
    } else if earlier.state == RequestState::Published {
        format!("request {id} is published; submit a new request")
    } else if earlier.state == RequestState::Approved && !is_requester {
        format!("request {id} is approved, so only {requester} may amend it; ask them, or submit a new request")
    } else if let Some(set) = ConfigSetName::of_last_edit(context, earlier)? {
        format!("request {id} belongs to ConfigSet {}; edit that instead", set.name)
    } else {
        return Ok(());
    };
    Err(invalid_field("amends", detail))?
}

/// Checks that the content of `request` is a revision of `earlier`.
///
/// The amendment is based on the current versions. If a key has changed since `earlier` was submitted, the amendment
/// would silently overwrite that change, so its author must acknowledge it with `expectedVersion`.
fn check_amendment<V: StateView>(
    context: &Context<'_, V>,
    earlier: &PublishRequest,
    request: &PublishRequest,
) -> ApplyResult<(), V> {
    let id = &earlier.id;
    let bases: BTreeMap<_, _> = earlier.changes().map(|it| (it.key, it.base_version)).collect();
    let keys: BTreeSet<_> = request.keys().collect();
    let mut history = History::new(context.view);
    let mut overwritten = None;
    for change in request
        .effective_changes()
        .filter(|change| change.expected_version.is_none())
    {
        let Some(base) = bases.get(change.key).filter(|base| **base != change.base_version) else {
            continue;
        };
        let changed = history
            .changed_since(&request.namespace, change.key, *base)
            .map_err(ApplyError::Storage)?;
        // Only a new permanent value can be overwritten by mistake, so a temporary change, or one that has been undone,
        // needs no `expectedVersion`. Before cluster version 5, every new version does.
        if matches!(changed, Changed::Permanently(_)) || !context.has(Feature::UnsettledChanges) {
            overwritten.get_or_insert(change);
        }
    }
    let detail = if request.resubmits.is_some() {
        "give either amends or resubmits".to_owned()
    } else if request.state.is_final() {
        format!("this revision changes nothing; withdraw request {id} instead")
    } else if !bases.keys().any(|key| keys.contains(key)) {
        format!("request {id} is about other keys; keep one of them, or submit a new request")
    } else if let Some(change) = overwritten {
        let (key, version) = (change.key, change.base_version);
        format!("{key} has changed since request {id}; merge version {version}, and give it as expectedVersion")
    } else {
        return Ok(());
    };
    Err(invalid_field("amends", detail))?
}

/// Records that `request` follows `earlier`, and withdraws `earlier` in the name of `caller` if it is open.
pub(super) fn replace<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    caller: &Caller,
    mut earlier: PublishRequest,
    request: &PublishRequest,
) {
    earlier.revised_by = Some(request.id.clone());
    if earlier.state.is_final() {
        journal.put(Change::PutRequest(Box::new(earlier)));
    } else {
        let name = request
            .object
            .as_ref()
            .map_or(request.id.as_str(), |it| it.name.as_str());
        let comment = stored_text::amended_as(name);
        withdraw_open_request(context, journal, Some(caller), Some(comment), &mut earlier);
    }
}

/// Identifies a `ConfigSet` by the name of one of its `PublishRequest` objects: `limits-3fa9c1d2` gives `limits`.
#[derive(Clone, Copy)]
pub(crate) struct ConfigSetName<'a> {
    kubernetes_namespace: &'a str,
    name: &'a str,
}

impl<'a> ConfigSetName<'a> {
    fn from_object(kubernetes_namespace: &'a str, object_name: &'a str) -> Option<Self> {
        let (name, _) = object_name.rsplit_once('-')?;
        Some(Self {
            kubernetes_namespace,
            name,
        })
    }

    /// Returns the `ConfigSet` that the submitted object belongs to, if any.
    ///
    /// `statement` is the content of the object's stamp, whose `nonce` is a random value that admission chooses. A
    /// `ConfigSet`'s request is named after the set and the first eight digits of that nonce. Any other object is named
    /// before it has a nonce, so its name does not match.
    pub(crate) fn of_submission<V: StateView>(
        context: &Context<'_, V>,
        statement: &'a RequesterStatement,
    ) -> Option<Self> {
        let has_revisions = context.has(Feature::Revisions);
        let set = Self::from_object(&statement.kubernetes_namespace, &statement.name);
        set.filter(|set| has_revisions && request_name(set.name, &statement.nonce) == statement.name)
    }

    /// Returns the `ConfigSet` whose last edit is `request`, if any.
    fn of_last_edit<V: StateView>(
        context: &Context<'_, V>,
        request: &'a PublishRequest,
    ) -> ApplyResult<Option<Self>, V> {
        let object = request.object.as_ref();
        let Some(set) = object.and_then(|it| Self::from_object(&it.kubernetes_namespace, &it.name)) else {
            return Ok(None);
        };
        Ok((set.last_edit(context)?.as_ref() == Some(&request.id)).then_some(set))
    }

    /// The request of the set's last edit.
    ///
    /// The *applied specs* are a table that maps the name of a `PublishRequest` object and the digest of its spec to
    /// the request that published it. The last edit is stored in the same table, under the set's name and the zero
    /// digest, which no spec has.
    fn last_edit<V: StateView>(self, context: &Context<'_, V>) -> ApplyResult<Option<RequestId>, V> {
        let row = context
            .view
            .applied_spec(self.kubernetes_namespace, self.name, Digest::ZERO);
        row.map_err(ApplyError::Storage)
    }

    /// The request of the set's last edit, if that was for `namespace` and was not published.
    pub(crate) fn unpublished_edit<V: StateView>(
        self,
        context: &Context<'_, V>,
        namespace: &NamespacePath,
    ) -> ApplyResult<Option<RequestId>, V> {
        let last = self
            .last_edit(context)?
            .map(|id| context.load_request(&id))
            .transpose()?;
        let last = last.filter(|it| it.namespace == *namespace && it.state != RequestState::Published);
        Ok(last.map(|it| it.id))
    }

    /// Returns the write that records `request_id` as the set's last edit.
    pub(crate) fn last_edit_row(self, request_id: &RequestId) -> Change {
        Change::PutAppliedSpec {
            kubernetes_namespace: self.kubernetes_namespace.to_owned(),
            name: self.name.to_owned(),
            spec_digest: Digest::ZERO,
            request_id: request_id.clone(),
        }
    }
}
