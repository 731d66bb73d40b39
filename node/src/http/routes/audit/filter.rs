//! Parses and applies the filter parameters of an audit query.

use std::collections::BTreeMap;

use confman_api::problem::Problem;
use confman_core::audit::{AuditAction, AuditEvent, AuditKind};
use confman_core::ids::{ConfigKey, RequestId, Timestamp};
use confman_core::principal::{Principal, SubjectError};
use confman_core::state::StateView as _;
use confman_store::{ReadError, ScanOrder, SnapshotView};
use serde::Deserialize as _;
use serde::de::IntoDeserializer as _;
use serde::de::value::Error;

use crate::http::extract::context::{RequestContext, bad_parameter};

const MAX_CACHED_SETS: usize = 1_000;

/// The filters of an audit query. An event must match every field that is set.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct AuditFilter {
    actor: Option<ActorFilter>,
    key: Option<ConfigKey>,
    action: Option<AuditAction>,
    kind: Option<AuditKind>,
    request: Option<RequestId>,
    /// Earliest event time, inclusive.
    from: Option<Timestamp>,
    /// Latest event time, exclusive.
    to: Option<Timestamp>,
    /// Only the changes that no second person approved.
    pub(super) exceptions: bool,
    /// Whether each of the change sets that were loaded last has `key`.
    sets: BTreeMap<RequestId, bool>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ActorFilter {
    Exact(Principal),
    /// A principal as people write it: without its kind, and perhaps without its realm.
    Name(String),
}

impl ActorFilter {
    pub(crate) fn parse(text: &str) -> Result<Self, SubjectError> {
        match Principal::parse(text) {
            Err(SubjectError::UnknownKind { .. }) if !text.is_empty() => Ok(Self::Name(text.to_owned())),
            parsed => parsed.map(Self::Exact),
        }
    }

    pub(crate) fn matches(&self, principal: &Principal) -> bool {
        match self {
            Self::Exact(expected) => principal == expected,
            Self::Name(name) => {
                *name == principal.name
                    || name.split_once('/') == Some((principal.realm.as_str(), principal.name.as_str()))
            }
        }
    }
}

impl AuditFilter {
    pub(super) fn from_query(ctx: &RequestContext) -> Result<Self, Problem> {
        let filter = Self {
            actor: parse_parameter(ctx, "actor", ActorFilter::parse)?,
            key: parse_parameter(ctx, "key", ConfigKey::parse_typed)?,
            action: parse_parameter(ctx, "action", parse_action)?,
            kind: parse_parameter(ctx, "kind", AuditKind::parse)?,
            request: parse_parameter(ctx, "request", RequestId::parse)?,
            from: parse_parameter(ctx, "from", Timestamp::parse)?,
            to: parse_parameter(ctx, "to", Timestamp::parse)?,
            exceptions: ctx.bool_parameter("exceptions")?,
            sets: BTreeMap::new(),
        };
        match (filter.from, filter.to) {
            (Some(from), Some(to)) if to < from => Err(bad_parameter("to", "must not be before from")),
            (Some(_) | None, Some(_) | None) => Ok(filter),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(super) fn matches(&mut self, view: &SnapshotView<'_>, event: &AuditEvent) -> Result<bool, ReadError> {
        let time = view.corrected_time(event.position.index, event.time)?;
        let is_in_range = self.from.is_none_or(|from| time >= from) && self.to.is_none_or(|to| time < to);
        Ok(is_in_range
            && self.matches_fields(event)
            && self.matches_key(view, event)?
            && (!self.exceptions || event.exception(view)?.is_some()))
    }

    /// The events about a whole change set name no key, so its request is asked.
    fn matches_key(&mut self, view: &SnapshotView<'_>, event: &AuditEvent) -> Result<bool, ReadError> {
        let Some(key) = &self.key else { return Ok(true) };
        let set = event.workflow.as_ref().filter(|it| it.set_size.is_some());
        let Some(id) = set.filter(|_| event.resource.key.is_none()).map(|it| &it.request_id) else {
            return Ok(event.resource.key.as_ref() == Some(key));
        };
        if let Some(has_key) = self.sets.get(id) {
            return Ok(*has_key);
        }
        let has_key = view.request(id)?.is_some_and(|it| it.keys().any(|own| own == key));
        if self.sets.len() == MAX_CACHED_SETS {
            self.sets.clear();
        }
        self.sets.insert(id.clone(), has_key);
        Ok(has_key)
    }

    fn matches_fields(&self, event: &AuditEvent) -> bool {
        let request = event.workflow.as_ref().map(|workflow| &workflow.request_id);
        self.actor.as_ref().is_none_or(|actor| is_by(event, actor))
            && self.action.is_none_or(|action| event.action == action)
            && self.request.as_ref().is_none_or(|expected| request == Some(expected))
            && self.kind.is_none_or(|kind| event.detail().kind == kind)
    }

    /// Returns `true` if an event with this corrected `time` and all that follow it in `order` are outside the range.
    pub(super) fn is_past_time_range(&self, time: Timestamp, order: ScanOrder) -> bool {
        match order {
            ScanOrder::OldestFirst => self.to.is_some_and(|to| time >= to),
            ScanOrder::NewestFirst => self.from.is_some_and(|from| time < from),
        }
    }
}

/// The nodes record the approvals of a pull request, which are nevertheless its approvers' actions.
fn is_by(event: &AuditEvent, actor: &ActorFilter) -> bool {
    let pull = event
        .workflow
        .as_ref()
        .and_then(|workflow| workflow.pull_request.as_ref());
    actor.matches(&event.actor.principal)
        || event.actor.login.as_ref().is_some_and(|login| actor.matches(login))
        || pull.is_some_and(|pull| pull.approvals.iter().any(|approval| actor.matches(&approval.principal)))
}

pub(crate) fn parse_parameter<T, E: std::fmt::Display>(
    ctx: &RequestContext,
    name: &'static str,
    parse: impl FnOnce(&str) -> Result<T, E>,
) -> Result<Option<T>, Problem> {
    let parsed = ctx.parameter(name).map(parse).transpose();
    parsed.map_err(|error| bad_parameter(name, &format!("is not valid: {error}")))
}

fn parse_action(text: &str) -> Result<AuditAction, &'static str> {
    let parsed: Result<_, Error> = AuditAction::deserialize(text.into_deserializer());
    parsed.map_err(|_| "no such action; docs/reference/audit-format.md lists them")
}
