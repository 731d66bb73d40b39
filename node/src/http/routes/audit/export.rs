//! Streams the whole audit chain as JSON lines, oldest first, holding only a few events in memory. Events that are
//! filtered out, or that the caller may not read, become stubs, so that the chain can still be verified.
//!
//! A verifier checks the rules of review as well as the hashes, and one of an earlier release would report some newer
//! kinds of events as violations. Those events become stubs too, unless the query asks for them with `erased`, `full`,
//! `allTimes` or `allRequests`. The first line then says `filtered` if a version may be hidden, so that verifiers
//! accept the gap. `docs/reference/audit-format.md` describes these parameters and events.
//!
//! A reset is a correction of the log's time by root admins, after a wrong clock. An attestation is the later event
//! that records the erasure of a comment. `had_owner` says that the cluster began with one owner and with review off.

use std::collections::BTreeSet;
use std::io;
use std::ops::Bound;
use std::sync::Arc;

use axum::body::{Body, Bytes};
use confman_api::audit::{AuditBegin, AuditEnd, AuditLine};
use confman_api::problem::{Problem, ProblemType};
use confman_core::audit::{AuditAction, AuditEvent, AuditHead};
use confman_core::causes::with_causes;
use confman_core::cluster::ClusterRecord;
use confman_core::cluster_version::Feature;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::log_time::TimeResets;
use confman_core::principal::Principal;
use confman_core::state::StateView as _;
use confman_store::{AuditPosition, AuditRange, FilterAction, ReadError, ScanOrder, SnapshotView, StateReader};
use http::header::{ACCEPT, CONTENT_TYPE};
use http::{HeaderValue, Response};
use tokio::sync::Semaphore;

use super::App;
use super::filter::AuditFilter;
use crate::http::extract::context::{RequestContext, bad_parameter, reject_parameters};
use crate::http::response::reply;

/// Media types that request an export. The response uses the first.
const EXPORT_MEDIA_TYPES: [&str; 2] = ["application/x-ndjson", "application/jsonl"];
const BATCH_SIZE: usize = 64;
/// How many events an export searches for one that it must hide before it sends its first line.
const MAX_EVENTS_SEARCHED: usize = 100_000;

/// Selects the events that an export shows in full.
#[expect(clippy::struct_excessive_bools, reason = "each is a query parameter")]
pub(super) struct ExportScope {
    /// Events outside this namespace and its descendants are hidden.
    pub(super) namespace: NamespacePath,
    pub(super) filter: AuditFilter,
    /// Whether events with an erased comment are shown. Verifiers before 0.4.0 take them for altered ones.
    pub(super) shows_erased: bool,
    /// Whether events with `change.restsOn` are shown, as well as erased ones. Verifiers before 0.5.0 reject them.
    pub(super) is_full: bool,
    /// Whether events whose time was later reset are shown. Verifiers before 0.6.0 reject a time that goes back.
    pub(super) has_all_times: bool,
    /// Whether the events for which [`breaks_earlier_rules`] holds are shown.
    pub(super) has_all_requests: bool,
    /// Returns whether an event inside `namespace` may be read by the caller.
    pub(super) is_readable: Box<dyn Fn(&AuditEvent) -> bool + Send + Sync>,
}

impl ExportScope {
    /// Whether `event` is inside the namespace, and the caller may read it.
    fn covers(&self, event: &AuditEvent) -> bool {
        let namespace = &event.resource.namespace;
        (*namespace == self.namespace || namespace.is_below(&self.namespace)) && (self.is_readable)(event)
    }

    /// Returns the time resets whose wrongly dated events this export hides: either all resets or none.
    ///
    /// Such events can be verified only together with their reset. So they are shown only in a full export without a
    /// filter that asks for them, and that includes the event of every reset.
    fn hiding_resets(
        &self,
        view: &SnapshotView<'_>,
        cluster: &ClusterRecord,
        had_owner: bool,
    ) -> Result<TimeResets, ReadError> {
        // The verifier of 0.6.0 rejects a reset by the owner alone.
        let accepts_resets = self.has_all_times && (self.has_all_requests || !had_owner);
        let is_whole = accepts_resets && self.is_full && self.filter.is_empty();
        for reset in &cluster.time_resets.done {
            if !is_whole
                || !view
                    .audit_event(reset.index, 0)?
                    .is_some_and(|event| self.covers(&event))
            {
                return Ok(cluster.time_resets.clone());
            }
        }
        Ok(TimeResets::default())
    }

    /// Whether the first line must say `filtered`, so that released verifiers accept what follows a version that they
    /// do not see: a hidden one or, for 0.5.0, one with `change.undoes`. That flag also makes them check less, so this
    /// searches the log to avoid setting it needlessly.
    fn needs_filtered_flag(&self, view: &SnapshotView<'_>, cluster: &ClusterRecord) -> Result<bool, ReadError> {
        if !self.filter.is_empty() {
            return Ok(true);
        }
        if self.is_full {
            return view.has_undo_beneath(|event| self.covers(event));
        }
        if !cluster.has(Feature::UnsettledChanges) {
            return Ok(false);
        }
        self.may_cover(view, cluster, |event| Ok(needs_full_export(event)))
    }

    /// Whether the lack of `allRequests` may hide an event that the export would otherwise show.
    fn may_hide_requests(
        &self,
        view: &SnapshotView<'_>,
        cluster: &ClusterRecord,
        had_owner: bool,
    ) -> Result<bool, ReadError> {
        if self.has_all_requests || !cluster.has(Feature::LateUndo) {
            return Ok(false);
        }
        self.may_cover(view, cluster, |event| breaks_earlier_rules(view, event, had_owner))
    }

    /// Whether the export covers an event for which `matches` holds, from cluster version 5 on. Also true if there are
    /// too many events to tell.
    fn may_cover(
        &self,
        view: &SnapshotView<'_>,
        cluster: &ClusterRecord,
        matches: impl Fn(&AuditEvent) -> Result<bool, ReadError>,
    ) -> Result<bool, ReadError> {
        let range = AuditRange {
            from: Bound::Included(AuditPosition {
                index: cluster.layers_since.unwrap_or(0),
                seq: 0,
            }),
            to: Bound::Unbounded,
            order: ScanOrder::OldestFirst,
            limit: 1,
            walk: MAX_EVENTS_SEARCHED,
        };
        let mut failed = None;
        let found = view.audit_in_subtree(&self.namespace, range, |event| match matches(event) {
            Ok(true) if (self.is_readable)(event) => FilterAction::Keep,
            Ok(_) => FilterAction::PassOver,
            Err(error) => {
                failed = Some(error);
                FilterAction::End
            }
        })?;
        failed.map_or(Ok(!found.items.is_empty() || found.next.is_some()), Err)
    }
}

fn began_with_owner(view: &SnapshotView<'_>) -> Result<bool, ReadError> {
    let range = AuditRange {
        from: Bound::Unbounded,
        to: Bound::Unbounded,
        order: ScanOrder::OldestFirst,
        limit: 1,
        walk: 1,
    };
    let first = view.audit_in_subtree(&NamespacePath::root(), range, |event| {
        if event.names_owner() {
            FilterAction::Keep
        } else {
            FilterAction::End
        }
    })?;
    Ok(!first.items.is_empty())
}

/// Whether verifiers before 0.7.0 may report a violation because of `event`. They know no unreviewed request and no late
/// undo, and may take the owner for a machine. They skip the rest of a request whose submission is hidden.
fn breaks_earlier_rules(view: &SnapshotView<'_>, event: &AuditEvent, is_review_off: bool) -> Result<bool, ReadError> {
    let Some(workflow) = &event.workflow else {
        return Ok(false);
    };
    if event.action == AuditAction::ConfigUnreviewed {
        // They take this for a direct write, which never expires and has no `restsOn`.
        return Ok(workflow.options.expires_after.is_some() || needs_full_export(event));
    }
    Ok(is_review_off || event.is_of_unreviewed_request() || is_late_undo(view, event)?)
}

/// Whether the operator undoes a request in `event`, after the undo window that the request was approved with.
fn is_late_undo(view: &SnapshotView<'_>, event: &AuditEvent) -> Result<bool, ReadError> {
    let is_automatic = event.action == AuditAction::ConfigRolledBack && event.actor.principal == Principal::operator();
    let Some(workflow) = event.workflow.as_ref().filter(|_| is_automatic) else {
        return Ok(false);
    };
    let (Some(window), None) = (workflow.options.undo_window, workflow.options.expires_after) else {
        return Ok(false);
    };
    let published_at = view
        .request(&workflow.request_id)?
        .and_then(|request| request.published_at());
    Ok(published_at.is_some_and(|time| event.time >= window.end_from(time)))
}

/// Whether `event` has `change.restsOn`, which names an earlier version that it builds on. Verifiers before 0.5.0
/// reject that.
fn needs_full_export(event: &AuditEvent) -> bool {
    event.change.as_ref().is_some_and(|change| change.rests_on.is_some())
}

/// Whether `event` undoes a version while a later temporary value of the same key stays live.
fn is_undo_beneath(event: &AuditEvent) -> bool {
    event.change.as_ref().is_some_and(|change| change.undoes.is_some())
}

/// The key of which `event` writes a version.
fn written_key(event: &AuditEvent) -> Option<(NamespacePath, ConfigKey)> {
    event.change.as_ref()?.new_version?;
    Some((event.resource.namespace.clone(), event.resource.key.clone()?))
}

/// Returns `true` if `Accept` asks for an export. Rejects pagination parameters in that case.
pub(super) fn is_requested(ctx: &RequestContext) -> Result<bool, Problem> {
    let lines = ctx.headers().get_all(ACCEPT).iter();
    let mut ranges = lines
        .filter_map(|line| line.to_str().ok())
        .flat_map(|line| line.split(','));
    let requested = ranges.any(|range| {
        let mut parts = range.split(';').map(str::trim);
        let name = parts.next().unwrap_or("");
        EXPORT_MEDIA_TYPES.iter().any(|known| known.eq_ignore_ascii_case(name)) && !parts.any(is_zero_quality)
    });
    if !requested {
        reject_parameters(
            ctx,
            &["erased", "full", "allTimes", "allRequests"],
            "is for an export; a page always has such events",
        )?;
        return Ok(false);
    }
    let reason = "is for pages; an export is always the whole chain";
    reject_parameters(ctx, &["cursor", "limit"], reason)?;
    for addition in ["values", "detail"] {
        if ctx.bool_parameter(addition)? {
            let reason = "is for pages; an export has only the hashed fields, so that it can be verified";
            return Err(bad_parameter(addition, reason));
        }
    }
    if ctx.parameter("order") == Some("newest") {
        let reason = "must be oldest: an export begins with the oldest event";
        return Err(bad_parameter("order", reason));
    }
    Ok(true)
}

fn is_zero_quality(part: &str) -> bool {
    part.strip_prefix("q=")
        .is_some_and(|quality| quality.starts_with('0') && quality.trim_end_matches(['0', '.']).is_empty())
}

/// Starts streaming an export that ends at the chain's current head.
pub(super) async fn export(app: &App, scope: ExportScope) -> Result<Response<Body>, Problem> {
    let (head, cluster, applied) = app
        .read_blocking(|view| Ok((view.audit_head()?, view.cluster()?, view.applied_position())))
        .await?;
    let cluster = cluster.ok_or_else(|| Problem::new(ProblemType::NotInitialised, "the cluster is not initialised"))?;
    let cluster_id = cluster.cluster_id.clone();

    let permit = Arc::clone(&app.audit_permits).acquire_owned().await;
    // This view is at least as new as the head, so the search misses no event of the export.
    let search = app.read_blocking(move |view| {
        let had_owner = began_with_owner(view)?;
        let hiding_resets = scope.hiding_resets(view, &cluster, had_owner)?;
        let has_gaps = !hiding_resets.is_unused() || scope.may_hide_requests(view, &cluster, had_owner)?;
        let filtered = has_gaps || scope.needs_filtered_flag(view, &cluster)?;
        drop(permit);
        Ok((scope, filtered, has_gaps, hiding_resets, had_owner))
    });
    let (scope, filtered, has_gaps, hiding_resets, had_owner) = search.await?;

    let begin = AuditLine::Begin(AuditBegin {
        format: AuditBegin::FORMAT,
        cluster_id,
        namespace: scope.namespace.clone(),
        filtered,
        all_versions: filtered && scope.is_full && scope.filter.is_empty() && !has_gaps,
    });
    let mut first = Vec::new();
    begin.write(&mut first).map_err(|error| {
        tracing::error!(%error, "an export cannot be written as JSON");
        Problem::new(ProblemType::Internal, "the export cannot be written as JSON")
    })?;

    let exporter = AuditExporter {
        state: app.reader.state().clone(),
        permits: Arc::clone(&app.audit_permits),
        scope,
        hiding_resets,
        is_review_off: had_owner,
        head,
        last_index: applied.map_or(0, |it| it.index),
        last_position: None,
        shown_keys: BTreeSet::new(),
        lines: first,
        exported: 0,
        hidden: 0,
        is_done: false,
    };
    let chunks = futures::stream::try_unfold(exporter, AuditExporter::next_chunk);

    let mut response = Response::new(Body::from_stream(chunks));
    let content_type = HeaderValue::from_static(EXPORT_MEDIA_TYPES[0]);
    response.headers_mut().insert(CONTENT_TYPE, content_type);
    reply::set_no_store(&mut response);
    reply::set_vary_accept(&mut response);
    Ok(response)
}

struct AuditExporter {
    state: StateReader,
    permits: Arc<Semaphore>,
    scope: ExportScope,
    hiding_resets: TimeResets,
    /// As of the event that is being exported.
    is_review_off: bool,
    head: AuditHead,
    /// The export has the events of every log entry up to this one.
    last_index: u64,
    last_position: Option<AuditPosition>,
    /// In a full export with a filter, the keys of which a version has been shown.
    shown_keys: BTreeSet<(NamespacePath, ConfigKey)>,
    /// Encoded lines that have not been sent yet.
    lines: Vec<u8>,
    exported: u64,
    hidden: u64,
    is_done: bool,
}

impl AuditExporter {
    /// Returns the next chunk, or `None` after the last. An error aborts the connection, leaving the export without its
    /// end line.
    async fn next_chunk(mut self) -> io::Result<Option<(Bytes, Self)>> {
        if self.is_done {
            return Ok(None);
        }
        // Hold the permit only while reading, so that a slow client does not block other exports.
        let permit = Arc::clone(&self.permits).acquire_owned().await;
        let task = tokio::task::spawn_blocking(move || {
            let state = self.state.clone();
            let read = state.read(|view| self.read_batch(view));
            drop(permit);
            read.map(|()| self)
        });
        let mut exporter = task.await.map_err(io::Error::other)?.inspect_err(|error| {
            tracing::error!(error = with_causes(error), "an audit export failed");
        })?;
        let lines = std::mem::take(&mut exporter.lines);
        Ok(Some((lines.into(), exporter)))
    }

    /// Encodes the next batch of events, followed by the end line once the head is reached.
    fn read_batch(&mut self, view: &SnapshotView<'_>) -> io::Result<()> {
        let (mut failed, exported_before) = (None, self.exported);
        if exported_before < self.head.count {
            let range = AuditRange {
                from: self.last_position.map_or(Bound::Unbounded, Bound::Excluded),
                to: Bound::Unbounded,
                order: ScanOrder::OldestFirst,
                limit: BATCH_SIZE,
                walk: BATCH_SIZE,
            };
            let page = view.audit_in_subtree(&NamespacePath::root(), range, |event| {
                if self.exported == self.head.count {
                    return FilterAction::End;
                }
                failed = failed.take().or_else(|| self.write_event(view, event).err());
                FilterAction::PassOver
            });
            page.map_err(io::Error::other)?;
        }
        if let Some(error) = failed {
            return Err(error);
        }
        if self.exported == self.head.count {
            self.is_done = true;
            let end = AuditLine::End(AuditEnd {
                count: self.head.count,
                hidden: self.hidden,
                hash: self.head.hash,
            });
            end.write(&mut self.lines)?;
        } else if self.exported == exported_before {
            return Err(io::Error::other("the state has fewer events than its head says"));
        }
        Ok(())
    }

    /// Returns whether `event` is exported in full rather than as a stub.
    ///
    /// The export must cover it, the filter must match it, and the query must ask for its kind if earlier verifiers
    /// reject that. An erased event is shown only together with its attestation, without which it would count as
    /// altered. Hiding an undo can turn `is_full` off for the rest of the export.
    fn is_shown(&mut self, view: &SnapshotView<'_>, event: &AuditEvent) -> io::Result<bool> {
        if !self.scope.has_all_requests
            && breaks_earlier_rules(view, event, self.is_review_off).map_err(io::Error::other)?
        {
            if is_undo_beneath(event) && self.scope.is_full && self.scope.covers(event) {
                // Later events with `restsOn` may depend on this one, so the rest of the export hides them too.
                self.scope.is_full = false;
                self.scope.shows_erased = true;
            }
            return Ok(false);
        }
        // Once a version of a key is shown, an undo beneath its temporary value passes every filter. Without that undo,
        // the later expiry would seem to skip a version that still stands.
        let is_needed = is_undo_beneath(event) && written_key(event).is_some_and(|key| self.shown_keys.contains(&key));
        let is_visible = self.scope.covers(event)
            && self.hiding_resets.corrected(event.position.index, event.time) == event.time
            && (self.scope.is_full || !needs_full_export(event))
            && (is_needed || self.scope.filter.matches(view, event).map_err(io::Error::other)?);
        let Some((index, seq)) = event.erased_in().filter(|_| is_visible) else {
            return Ok(is_visible);
        };
        if !(self.scope.shows_erased || self.scope.is_full) || index > self.last_index {
            return Ok(false);
        }
        let attestation = view.audit_event(index, seq).map_err(io::Error::other)?;
        attestation.map_or(Ok(true), |it| self.is_shown(view, &it))
    }

    fn write_event(&mut self, view: &SnapshotView<'_>, event: &AuditEvent) -> io::Result<()> {
        let line = if self.is_shown(view, event)? {
            if self.scope.is_full && !self.scope.filter.is_empty() {
                self.shown_keys.extend(written_key(event));
            }
            AuditLine::Event(Box::new(event.clone()))
        } else {
            self.hidden += 1;
            AuditLine::Hidden(event.to_stub())
        };
        self.is_review_off &= !event.turns_review_on();
        self.exported += 1;
        self.last_position = Some(AuditPosition {
            index: event.position.index,
            seq: event.seq,
        });
        Ok(line.write(&mut self.lines)?)
    }
}
