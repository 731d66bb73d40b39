//! Prints the end of a review screen, which only the nodes know: whom a request reaches, and its comments. What they
//! cannot supply is left out with a warning, because a review must work with Kubernetes alone.

use confman_api::approval_status::OwnApprovalView;
use confman_api::client::{Client, ClientError};
use confman_api::comment::CommentView;
use confman_api::delivery::DeliveryState;
use confman_api::ids::{NamespacePath, RequestId};
use confman_api::internal::{RequestState, StepKind};
use confman_api::names::{actor_name, request_name};
use confman_api::publish_request::{PublishRequestView, StepView};
use confman_api::readers::{ReaderScope, ReadersView};
use confman_api::revision::{RevisionView, RevisionsView};
use confman_crds::ClusterRef;
use confman_translate::changes::render_full;
use futures::future::{join, join3};

use crate::client::connection::Connection;
use crate::client::nodes::{NodeConnection, collect_pages};
use crate::failure::Failure;
use crate::optional;
use crate::output::write;
use crate::request::difference::format_impact;
use crate::request::{carriers, format_fields, on_nodes};
use crate::text::{excerpt, shown_keys};

const LATEST_COMMENTS: usize = 3;

/// Which comments to show.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Comments {
    All,
    /// The start of the last few, so that a long thread does not push the diff away from a prompt.
    Latest,
    /// Like `Latest`, before a rejection or withdrawal, where it does not matter whether an approval would count.
    BeforeClosing,
}

/// What a warning says is missing.
const DETAILS: &str = "the request's readers and comments";

/// A request on the nodes, and what was read beside it.
pub(crate) struct Found {
    nodes: NodeConnection,
    request: PublishRequestView,
    early: Early,
}

/// Answers that were read together with the request, to save a round trip. A missing one is asked for afterwards.
#[derive(Default)]
struct Early {
    readers: Option<ReadersView>,
    comments: Option<Vec<CommentView>>,
}

/// Prints the details of a Kubernetes object's request, which has the ID `id` in `cluster`.
pub(crate) async fn print_for_object(
    connection: &Connection,
    cluster: &ClusterRef,
    id: &str,
    shown: Comments,
) -> Result<(), Failure> {
    let found = Box::pin(find(connection, cluster, id, None)).await;
    Box::pin(print_found(found, shown)).await
}

/// Reads what [`print_found`] prints. `open_in` is the request's namespace, if it is thought to be open.
pub(crate) async fn find(
    connection: &Connection,
    cluster: &ClusterRef,
    id: &str,
    open_in: Option<NamespacePath>,
) -> Option<Found> {
    let nodes = Box::pin(NodeConnection::connect(connection, Some(cluster))).await;
    let nodes = optional::or_warn(DETAILS, nodes)?;
    let (client, parsed_id) = (&nodes.client, RequestId::parse(id).ok()?);

    let (request, readers, comments) = join3(
        Box::pin(on_nodes::read_request(DETAILS, &nodes, id)),
        Box::pin(async { client.readers(open_in.as_ref()?, ReaderScope::Request(id)).await.ok() }),
        Box::pin(list_comments(client, &parsed_id)),
    )
    .await;
    let request = request?;
    let early = Early {
        readers: readers.filter(|_| open_in.as_ref() == Some(&request.namespace)),
        comments: comments.ok(),
    };
    Some(Found { nodes, request, early })
}

pub(crate) async fn print_found(found: Option<Found>, shown: Comments) -> Result<(), Failure> {
    let Some(Found { nodes, request, early }) = found else {
        return Ok(());
    };
    let review = request
        .review
        .as_ref()
        .filter(|_| !request.state.is_final() && request.governance.is_none());
    let impact = review.and_then(|review| review.impact.as_ref()).map(format_impact);
    write(&format_fields([("Also changes", impact.unwrap_or_default())]))?;
    Box::pin(print_with(&nodes, &request, early, shown)).await
}

pub(crate) async fn print(
    nodes: &NodeConnection,
    request: &PublishRequestView,
    shown: Comments,
) -> Result<(), Failure> {
    Box::pin(print_with(nodes, request, Early::default(), shown)).await
}

async fn print_with(
    nodes: &NodeConnection,
    request: &PublishRequestView,
    early: Early,
    shown: Comments,
) -> Result<(), Failure> {
    let (client, id) = (&nodes.client, &request.id);
    if let Some(delivery) = &request.delivery
        && delivery.state == DeliveryState::Failed
    {
        write(&format_fields([("Delivery", format!("Failed: {}", delivery.message))]))?;
    }
    write(&format_fields([("Machines", format_machine_reviews(&request.steps))]))?;
    let erased = request.erasure.iter().flat_map(|it| &it.erased_keys);
    write(&format_fields([("Erased values", shown_keys(erased))]))?;

    let (readers, (revisions, comments)) = join(
        Box::pin(read_readers(client, request, early.readers)),
        Box::pin(read_conversation(client, request, early.comments)),
    )
    .await;
    if let Some(readers) = readers {
        write(&format_fields([("Readers", format_readers(&readers))]))?;
    }

    let own = request.review.as_ref().and_then(|review| review.own_approval);
    let own = own.filter(|_| shown != Comments::BeforeClosing);
    if let Some(own) = own.filter(|_| request.state == RequestState::PendingReview && nodes.reviews_as_caller()) {
        write(&format_fields([("Your approval", format_own_approval(own))]))?;
    }

    if shown == Comments::All {
        write(&carriers::render(nodes, carriers::of_request(request)))?;
        write(&format_decisions(&request.steps))?;
    }

    let mut listed = Vec::new();
    if let Some(revisions) = revisions {
        write(&format_revisions(&revisions, id))?;
        listed = revisions.revisions;
    }
    write(&format_comments(&comments, id, &listed, shown))
}

/// Returns who would get an open request.
async fn read_readers(
    client: &Client,
    request: &PublishRequestView,
    early: Option<ReadersView>,
) -> Option<ReadersView> {
    if request.state.is_final() {
        return None;
    }
    if early.is_some() {
        return early;
    }
    let scope = ReaderScope::Request(request.id.as_str());
    optional::answer_or_warn("the request's readers", client.readers(&request.namespace, scope).await)
}

/// Returns the revisions of a request that has several, and the comments on all of them.
async fn read_conversation(
    client: &Client,
    request: &PublishRequestView,
    early: Option<Vec<CommentView>>,
) -> (Option<RevisionsView>, Vec<CommentView>) {
    let id = &request.id;
    let revisions = if request.resubmits.is_some() || request.revised_by.is_some() {
        optional::answer_or_warn("the request's revisions", client.list_revisions(id).await)
    } else {
        None
    };
    let comments = if revisions.is_some() {
        collect_pages(async |paging| client.list_conversation(id, &paging).await).await
    } else if let Some(comments) = early {
        Ok(comments)
    } else {
        list_comments(client, id).await
    };
    let comments = optional::answer_or_warn("the request's comments", comments);
    (revisions, comments.unwrap_or_default())
}

async fn list_comments(client: &Client, id: &RequestId) -> Result<Vec<CommentView>, ClientError> {
    collect_pages(async |paging| client.list_comments(id, &paging).await).await
}

/// Lists all revisions of request `id`, with the decisions on each revision other than `id`. Then shows how `id`
/// differs from an earlier revision.
fn format_revisions(view: &RevisionsView, id: &RequestId) -> String {
    let mut lines = Vec::new();
    for (number, revision) in (1..).zip(&view.revisions) {
        let is_other = revision.id != *id;
        let state = if is_other {
            revision.state.to_string()
        } else {
            "this one".to_owned()
        };
        lines.push(format!(
            "{number}. {}, {state}",
            request_name(&revision.id, revision.name.as_deref())
        ));

        for step in revision.steps.iter().filter(|_| is_other) {
            lines.push(format!(
                "   {:?} by {}, {}",
                step.kind,
                actor_name(&step.actor),
                step.at
            ));
            let comment = step.comment.iter().flat_map(|comment| comment.lines());
            lines.extend(comment.map(|line| format!("   > {line}")));
        }
    }

    let mut changes = Vec::new();
    if let Some(since) = &view.since {
        let seen = if since.seen { ", your last look" } else { "" };
        let options = if since.options_changed {
            "other publishing options, and "
        } else {
            ""
        };
        let earlier = view.revisions.iter().find(|revision| revision.id == since.id);
        let name = request_name(&since.id, earlier.and_then(|revision| revision.name.as_deref()));
        changes.push(format!("{name}{seen}: {options}{} of the keys", since.keys.len()));
        let diffs = since.keys.iter();
        changes.extend(diffs.map(|it| format!("@ {}\n{}", it.key.shown(), render_full(&it.diff).trim_end())));
    }

    format_fields([("Revisions", lines.join("\n")), ("Changed since", changes.join("\n"))])
}

fn format_own_approval(own: OwnApprovalView) -> String {
    let effect = match (own.would_count, own.given) {
        (true, false) => "would count",
        (true, true) => "would count if you gave it again",
        (false, true) => "is given",
        (false, false) => "would not count",
    };
    match own.missing_after {
        0 if own.would_count => format!("{effect}, and is the last one needed"),
        0 => effect.to_owned(),
        1 => format!("{effect}; 1 other person must approve"),
        count => format!("{effect}; {count} other people must approve"),
    }
}

fn format_readers(readers: &ReadersView) -> String {
    match (readers.count, readers.unreachable_nodes) {
        (0, 0) => String::new(),
        (count, 0) => format!("{count} in the last 24 hours"),
        (count, nodes) => format!("at least {count} in the last 24 hours; {nodes} of the nodes did not answer"),
    }
}

/// Lists the reviews of machines, which the count of approvals leaves out.
fn format_machine_reviews(steps: &[StepView]) -> String {
    let mut reviews = Vec::new();
    for step in steps.iter().filter(|step| step.machine && step.dismissed_at.is_none()) {
        let verb = format!("{:?}", step.kind).to_lowercase();
        reviews.push(format!("{} {verb}", step.actor));
    }
    reviews.join(", ")
}

/// Lists the decisions that have a comment, with the numbers that `erase --step` takes.
fn format_decisions(steps: &[StepView]) -> String {
    let mut lines = Vec::new();
    for (index, step) in steps.iter().enumerate() {
        if let Some(comment) = step.comment.as_ref().filter(|_| step.kind != StepKind::Submitted) {
            lines.push(format!(
                "step {index}: {:?} by {}, {}",
                step.kind,
                actor_name(&step.actor),
                step.at
            ));
            lines.extend(comment.lines().map(|line| format!("> {line}")));
        }
    }
    format_fields([("Decisions", lines.join("\n"))])
}

fn format_comments(comments: &[CommentView], own: &RequestId, revisions: &[RevisionView], shown: Comments) -> String {
    let is_brief = shown != Comments::All;
    let omitted = if is_brief {
        comments.len().saturating_sub(LATEST_COMMENTS)
    } else {
        0
    };
    let mut lines = Vec::from_iter((omitted > 0).then(|| format!("{omitted} earlier; `review` shows all")));
    for CommentView {
        id,
        request_id,
        author,
        at,
        key,
        comment,
    } in &comments[omitted..]
    {
        let subject = key.as_ref().map_or_default(|key| format!(" on {}", key.shown()));
        let revision = if request_id == own {
            String::new()
        } else {
            let other = revisions.iter().find(|it| it.id == *request_id);
            let name = request_name(request_id, other.and_then(|it| it.name.as_deref()));
            format!(", in revision {name}")
        };
        lines.push(format!("#{id} {author}{subject}, {at}{revision}"));
        let text = if is_brief {
            &excerpt(comment.trim(), 200)
        } else {
            comment
        };
        // Each line is marked, so that none can pass for another author's comment or for a field.
        lines.extend(text.lines().map(|line| format!("> {line}")));
    }
    format_fields([("Comments", lines.join("\n"))])
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn comments_stay_quoted_text_and_are_cut_before_a_prompt() {
        let comment = json!({"id": 1, "requestId": "pr-7", "author": "user:ada", "at": "2026-01-02T03:04:05.000Z",
            "key": "port", "comment": "Why?\u{1b}[2J\nuser:bob"});
        let comments: Vec<CommentView> = serde_json::from_value(json!(vec![comment; 5])).expect("comments");
        let own = RequestId::parse("pr-7").expect("an ID");
        let all = format_comments(&comments, &own, &[], Comments::All);
        for part in ["#1 user:ada on port, 2026", "> Why?\\u{1b}[2J\n", "> user:bob\n"] {
            assert_eq!(all.matches(part).count(), 5, "{all}");
        }
        let latest = format_comments(&comments, &own, &[], Comments::Latest);
        assert!(latest.contains("2 earlier") && latest.lines().count() == 7, "{latest}");
    }
}
