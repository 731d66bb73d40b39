//! Verifies this node's audit chain in small batches, with a bounded number of events per request.

use std::ops::Bound;

use axum::body::Body;
use confman_api::audit::{AuditHeadView, AuditVerifyView, BrokenView};
use confman_api::limits;
use confman_api::problem::{Problem, ProblemType};
use confman_core::access::Action;
use confman_core::audit::{AuditHead, ChainError, VerifiedChain};
use confman_core::ids::NamespacePath;
use confman_core::state::StateView as _;
use confman_store::{AuditPosition, AuditRange, FilterAction, ReadError, ScanOrder, SnapshotView, StateReader};
use http::Response;

use super::parse_position;
use crate::auth::access::{Namespaces, is_allowed};
use crate::http::App;
use crate::http::extract::context::RequestContext;
use crate::http::extract::cursor;
use crate::http::response::reply;

const BATCH_SIZE: usize = 256;

#[derive(Default)]
struct ChainVerifier {
    chain: VerifiedChain,
    last_position: Option<AuditPosition>,
    error: Option<ChainError>,
}

/// Verifies the audit chain from its first event, or from the cursor, towards the current head. The response has a
/// cursor if events remain.
pub async fn verify(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let start = cursor::decode(ctx)?.map(|text| parse_cursor(&text)).transpose()?;
    let actor = ctx.authenticated()?;
    let root = NamespacePath::root();
    let may_read = |namespaces: &Namespaces| is_allowed(namespaces, actor, Action::ReadPublished, &root);
    let read_point = app.wait_for_consistency(ctx, may_read).await?;
    let namespaces = app.reader.state().namespaces();
    if !may_read(&namespaces) {
        let detail = "the path names no namespace that the caller may read";
        return Err(Problem::new(ProblemType::NotFound, detail));
    }
    if !is_allowed(&namespaces, actor, Action::Govern, &root) {
        let detail = "only an admin of / may have the whole chain verified";
        return Err(Problem::new(ProblemType::Forbidden, detail));
    }
    let (head, mut verifier) = app.read_blocking(move |view| start_verification(view, start)).await?;
    let first = verifier.chain.count();
    let end = head
        .count
        .min(first.saturating_add(limits::AUDIT_EVENTS_VERIFIED.value as u64));
    while verifier.error.is_none() && verifier.chain.count() < end {
        let permit = app.audit_permits.acquire().await;
        let head = head.clone();
        verifier = app
            .read_blocking(move |view| verifier.verify_batch(view, &head))
            .await?;
        drop(permit);
    }
    reply::json_with_freshness(read_point, &build_verify_view(ctx, &head, &verifier))
}

/// Verifies the entire chain in `state`, and returns the number of events.
pub(crate) fn verify_chain(state: &StateReader) -> Result<Result<u64, ChainError>, ReadError> {
    state.read(|view| {
        let (head, mut verifier) = start_verification(view, None)?;
        while verifier.error.is_none() && verifier.chain.count() < head.count {
            verifier = verifier.verify_batch(view, &head)?;
        }
        let ended = verifier.error.map_or_else(|| verifier.chain.finish(&head), Err);
        Ok(ended.map(|()| head.count))
    })
}

fn build_verify_view(ctx: &RequestContext, head: &AuditHead, verifier: &ChainVerifier) -> AuditVerifyView {
    let count = verifier.chain.count();
    let complete = count >= head.count;
    let mut broken = verifier.error.clone();
    if complete && broken.is_none() {
        broken = verifier.chain.finish(head).err();
    }
    let has_more = !complete && broken.is_none();
    let next = verifier.last_position.filter(|_| has_more);
    AuditVerifyView {
        ok: broken.is_none(),
        complete,
        count,
        head: AuditHeadView {
            count: head.count,
            hash: head.hash,
            time: head.time,
        },
        broken: broken.map(|error| BrokenView {
            event: error.event_id().map(str::to_owned),
            detail: error.to_string(),
        }),
        next_cursor: next.map(|AuditPosition { index, seq }| cursor::encode(ctx, &format!("{count}.{index}.{seq}"))),
    }
}

/// Parses a cursor into the number of events already verified and the position of the last one. The cursor is not
/// authenticated, because a forged one only affects its sender's own result.
fn parse_cursor(text: &str) -> Result<(u64, AuditPosition), Problem> {
    let (count, rest) = text.split_once('.').ok_or_else(cursor::invalid_cursor)?;
    let count = count.parse().map_err(|_| cursor::invalid_cursor())?;
    Ok((count, parse_position(rest)?))
}

fn start_verification(
    view: &SnapshotView<'_>,
    start: Option<(u64, AuditPosition)>,
) -> Result<(AuditHead, ChainVerifier), ReadError> {
    let head = view.audit_head()?;
    let Some((count, at)) = start else {
        return Ok((head, ChainVerifier::default()));
    };
    let range = AuditRange {
        from: Bound::Included(at),
        to: Bound::Included(at),
        order: ScanOrder::OldestFirst,
        limit: 1,
        walk: 1,
    };
    let page = view.audit_in_subtree(&NamespacePath::root(), range, |_| FilterAction::Keep)?;
    let verifier = page.items.first().map(|last| ChainVerifier {
        chain: VerifiedChain::resume_after(count, last),
        last_position: Some(at),
        error: None,
    });
    Ok((head, verifier.unwrap_or_default()))
}

impl ChainVerifier {
    /// Verifies the next batch of events. If the events run out before `head`, records that the chain ends too early.
    fn verify_batch(mut self, view: &SnapshotView<'_>, head: &AuditHead) -> Result<Self, ReadError> {
        let range = AuditRange {
            from: self.last_position.map_or(Bound::Unbounded, Bound::Excluded),
            to: Bound::Unbounded,
            order: ScanOrder::OldestFirst,
            limit: BATCH_SIZE,
            walk: BATCH_SIZE,
        };
        let before = self.chain.count();
        let mut attestations = Vec::new();
        view.audit_in_subtree(&NamespacePath::root(), range, |event| {
            if self.chain.count() == head.count || self.error.is_some() {
                return FilterAction::End;
            }
            self.error = self.chain.push(event).err();
            attestations.extend(event.erased_in());
            self.last_position = Some(AuditPosition {
                index: event.position.index,
                seq: event.seq,
            });
            FilterAction::PassOver
        })?;
        // Look the attestations up now: a cursor does not carry the erased events along.
        for (index, seq) in attestations {
            let attested = view.audit_event(index, seq)?.map(|it| self.chain.attest(&it));
            self.error = self.error.or(attested.and_then(Result::err));
        }
        self.error = self.error.or(self.chain.check_attested().err());
        if self.error.is_none() && self.chain.count() == before {
            self.error = self.chain.finish(head).err();
        }
        Ok(self)
    }
}
