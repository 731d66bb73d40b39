//! Verifies this node's audit chain in small batches, with a bounded number of events per request.

use std::ops::Bound;

use axum::body::Body;
use confman_api::audit::{AuditHeadView, AuditVerifyView, BrokenView};
use confman_api::limits;
use confman_api::problem::{Problem, ProblemType};
use confman_core::access::Action;
use confman_core::audit::{AuditHead, Chain, ChainError};
use confman_core::ids::NamespacePath;
use confman_core::state::StateView as _;
use confman_store::{AuditPosition, AuditRange, FilterAction, Order, ReadError, SnapshotView, StateReader};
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
    chain: Chain,
    last: Option<AuditPosition>,
    broken: Option<ChainError>,
}

/// Verifies from the first event, or from the cursor, towards the current head. Returns a cursor if events remain.
pub async fn verify(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let start = cursor::decode(ctx)?.map(|text| parse_cursor(&text)).transpose()?;
    let actor = ctx.actor()?;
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
    let (head, mut verifier) = app.read_blocking(move |view| begin(view, start)).await?;
    let first = verifier.chain.count();
    let end = head.count.min(first.saturating_add(limits::AUDIT_VERIFY.value as u64));
    while verifier.broken.is_none() && verifier.chain.count() < end {
        let permit = app.audit_permits().acquire().await;
        let head = head.clone();
        verifier = app
            .read_blocking(move |view| verifier.verify_batch(view, &head))
            .await?;
        drop(permit);
    }
    reply::json_with_freshness(read_point, &to_view(ctx, &head, &verifier))
}

/// Verifies the entire chain in `state`, and returns the number of events.
pub(crate) fn verify_chain(state: &StateReader) -> Result<Result<u64, ChainError>, ReadError> {
    state.read(|view| {
        let (head, mut verifier) = begin(view, None)?;
        while verifier.broken.is_none() && verifier.chain.count() < head.count {
            verifier = verifier.verify_batch(view, &head)?;
        }
        let ended = verifier.broken.map_or_else(|| verifier.chain.finish(&head), Err);
        Ok(ended.map(|()| head.count))
    })
}

fn to_view(ctx: &RequestContext, head: &AuditHead, verifier: &ChainVerifier) -> AuditVerifyView {
    let count = verifier.chain.count();
    let complete = count >= head.count;
    let mut broken = verifier.broken.clone();
    if complete && broken.is_none() {
        broken = verifier.chain.finish(head).err();
    }
    let has_more = !complete && broken.is_none();
    let next = verifier.last.filter(|_| has_more);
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
            event: error.event().map(str::to_owned),
            detail: error.to_string(),
        }),
        next_cursor: next.map(|AuditPosition { index, seq }| cursor::encode(ctx, &format!("{count}.{index}.{seq}"))),
    }
}

/// Parses a cursor into the number of events already verified and the position of the last. A forged cursor misleads
/// only its sender.
fn parse_cursor(text: &str) -> Result<(u64, AuditPosition), Problem> {
    let (count, rest) = text.split_once('.').ok_or_else(cursor::invalid_cursor)?;
    let count = count.parse().map_err(|_| cursor::invalid_cursor())?;
    Ok((count, parse_position(rest)?))
}

fn begin(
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
        order: Order::OldestFirst,
        limit: 1,
        walk: 1,
    };
    let page = view.audit_below(&NamespacePath::root(), range, |_| FilterAction::Keep)?;
    let verifier = page.items.first().map(|last| ChainVerifier {
        chain: Chain::after(count, last),
        last: Some(at),
        broken: None,
    });
    Ok((head, verifier.unwrap_or_default()))
}

impl ChainVerifier {
    /// Verifies the next batch. Events missing at the end are reported as a chain that ends too early.
    fn verify_batch(mut self, view: &SnapshotView<'_>, head: &AuditHead) -> Result<Self, ReadError> {
        let range = AuditRange {
            from: self.last.map_or(Bound::Unbounded, Bound::Excluded),
            to: Bound::Unbounded,
            order: Order::OldestFirst,
            limit: BATCH_SIZE,
            walk: BATCH_SIZE,
        };
        let before = self.chain.count();
        view.audit_below(&NamespacePath::root(), range, |event| {
            if self.chain.count() == head.count || self.broken.is_some() {
                return FilterAction::End;
            }
            self.broken = self.chain.push(event).err();
            self.last = Some(AuditPosition {
                index: event.position.index,
                seq: event.seq,
            });
            FilterAction::PassOver
        })?;
        if self.broken.is_none() && self.chain.count() == before {
            self.broken = self.chain.finish(head).err();
        }
        Ok(self)
    }
}
