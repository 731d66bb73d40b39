//! Each situation of a request, what is done about it, and what its status says.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::digest::Digest;
use confman_api::ids::{ConfigKey, LogPosition, NamespacePath, RequestId, Timestamp};
use confman_api::internal::{PublishRequest as Recorded, RequestState, Step};
use confman_api::publish_request::{ReviewView, UndoneView};
use confman_crds::{PublishRequest, PublishRequestStatus};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde_json::{Value, json};

use super::*;
use crate::controllers::request::model::Done;
use crate::controllers::request::{events, requeue, status};
use crate::node_client::answers::Holding;
use crate::runtime::reach::NAMESPACE_MISSING;

const DIGEST: &str = "sha256:1111111111111111111111111111111111111111111111111111111111111111";

fn review(reviewer: &str, decision: &str) -> Value {
    json!({"reviewer": reviewer, "decision": decision, "reviewedDigest": DIGEST, "stamp": {
        "username": reviewer, "clusterId": "cluster-1", "objectUid": "uid-1", "requester": "ada",
        "time": "1970-01-01T00:00:00Z", "keyId": "one", "signature": "c2lnbmVk"}})
}

fn observed(reviews: &[Value], view: View) -> Observed {
    let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "PublishRequest",
        "metadata": {"name": "change", "namespace": "apps", "uid": "uid-1", "generation": 1},
        "spec": {"namespaceRef": {"name": "payments"}, "key": "api-version", "operation": "Put", "text": "v2",
            "requestedBy": {"username": "ada", "clusterId": "cluster-1", "specDigest": DIGEST, "nonce": "n",
                "time": "2026-01-01T00:00:00Z", "keyId": "one", "signature": "c2lnbmVk"}},
        "status": {"reviews": reviews}});
    let object: PublishRequest = serde_json::from_value(object).expect("a request");
    Observed {
        object,
        id: RequestId::parse("uid-1").expect("an id"),
        view,
        revision: Some(7),
        answers: Holding::default(),
    }
}

fn known(state: RequestState, steps: &[(StepKind, &str)]) -> View {
    let step = |(index, (kind, actor)): (usize, &(StepKind, &str))| Step {
        kind: *kind,
        actor: Principal::user(actor),
        login: None,
        groups: BTreeSet::new(),
        at: Timestamp::from_millis(0),
        position: LogPosition {
            term: 1,
            index: index as u64 + 10,
        },
        comment: None,
    };
    let spec = serde_json::from_value(json!({"namespaceRef": "payments", "key": "api-version", "operation": "Put"}));
    let request = PublishRequestView::of(Recorded {
        id: RequestId::parse("uid-1").expect("an id"),
        object: Some(confman_api::internal::RequestObject {
            kubernetes_namespace: "apps".to_owned(),
            name: "change".to_owned(),
            requested_by_username: "ada".to_owned(),
        }),
        namespace: NamespacePath::parse("/teams/payments").expect("a path"),
        subject: confman_api::internal::Subject::Key(confman_api::internal::RequestSpec {
            key: ConfigKey::parse("api-version").expect("a key"),
            ..spec.expect("a spec")
        }),
        value: None,
        key_states: Vec::new(),
        terms: confman_api::publish_request::Terms::default(),
        is_held: false,
        undone: None,
        spec_digest: Digest::ZERO,
        digest: Digest::parse(DIGEST).expect("a digest"),
        base_version: 0,
        requested_by: Principal::user("ada"),
        contributors: [Principal::user("ada")].into(),
        required_approvals: 2,
        state,
        steps: steps.iter().enumerate().map(step).collect(),
        published_version: (state == RequestState::Published).then_some(1),
        resubmits: None,
        is_sensitive: false,
        waits_for_publisher: false,
        inheritance: None,
    });
    let request = request.expect("a view");
    let review = ReviewView {
        waiting: None,
        diff: serde_json::from_str(
            r#"{"entries":[{"op":"add","path":"","value":"v2"}],"truncated":false,"masked":false}"#,
        )
        .expect("a diff"),
        last_version: Some(0),
        approvals_needed: 2,
        approvals_counted: request.approvers.clone(),
        eligible_approvers: [Principal::user("bob"), Principal::group("leads")].into(),
        outdated_keys: Vec::new(),
        impact: None,
        refusals: None,
        effective: Vec::new(),
        needs_admin: false,
    };
    View::Known(Box::new(PublishRequestView {
        review: Some(review),
        ..request
    }))
}

/// An approved request that waits until one minute after the epoch.
fn held(reason: &str, message: &str) -> View {
    let mut view = known(RequestState::Approved, &[(StepKind::Approved, "bob")]);
    if let View::Known(request) = &mut view
        && let Some(review) = &mut request.review
    {
        let waiting = json!({"reason": reason, "message": message, "until": "1970-01-01T00:01:00Z"});
        review.waiting = serde_json::from_value(waiting).expect("a hold");
    }
    view
}

/// A published request whose undo window ends one minute after the epoch.
fn undoable(undone_by: Option<&str>) -> View {
    let mut view = known(RequestState::Published, &[(StepKind::Approved, "bob")]);
    if let View::Known(request) = &mut view {
        request.undo_until = Some(Timestamp::from_millis(60_000));
        request.undone = undone_by.map(|by| UndoneView {
            by: Principal::user(by),
            at: Timestamp::from_millis(0),
            position: LogPosition { term: 1, index: 20 },
            comment: Some("too high".to_owned()),
        });
    }
    view
}

#[test]
fn a_refused_undo_or_publish_is_sent_again_only_when_it_is_written_again() {
    for (decision, reason, view) in [
        ("Undo", "Forbidden", undoable(None)),
        ("Publish", "Frozen", held("Frozen", "")),
    ] {
        let mut observed = observed(&[review("bob", decision)], view);
        let status = observed.object.status.as_mut().expect("a status");
        status.refused_reviews = vec![refused(&status.reviews[0], reason, "no")];
        assert_eq!(outline(&observed), format!("[refused {reason} of bob]"));
        let status = observed.object.status.as_mut().expect("a status");
        status.refused_reviews[0].reviewed_at = Some("1969-01-01T00:00:00Z".to_owned());
        assert_eq!(outline(&observed), format!("[relay {decision} by bob]"));
    }
    assert_eq!(
        outline(&observed(&[review("ada", "Undo")], undoable(Some("bob")))),
        "[]"
    );
}

#[test]
fn a_request_is_reconciled_when_its_hold_or_undo_window_ends() {
    let seconds = |view: View, now: i64| {
        let View::Known(request) = view else {
            unreachable!("it is known")
        };
        requeue::delay(&request, jiff::Timestamp::from_second(now).expect("in range")).map(|delay| delay.as_secs())
    };
    assert_eq!(seconds(held("Frozen", ""), 50), Some(11));
    assert_eq!(seconds(held("Frozen", ""), 70), Some(300));
    assert_eq!(seconds(undoable(None), 50), Some(11));
    assert_eq!(seconds(undoable(None), 70), None);
    assert_eq!(seconds(undoable(Some("bob")), 50), None);
}

fn outline(observed: &Observed) -> String {
    let relay = |relay: &Relay| match relay {
        Relay::Review(review, _) => format!("relay {} by {}", review.decision, review.reviewer),
        Relay::Withdraw(review, _) => format!("withdraw by {}", review.reviewer),
        Relay::Refused(refused) => format!("refused {} of {}", refused.reason, refused.reviewer),
    };
    match plan(observed) {
        Plan::Nothing => "nothing".to_owned(),
        Plan::Wait(reason, _) => format!("wait: {reason}"),
        Plan::Stall(reason, message) => format!("stall: {reason}: {message}"),
        Plan::Submit(command) => format!("submit {}", command.request_id),
        Plan::Relay(relays) => format!("[{}]", relays.iter().map(relay).collect::<Vec<_>>().join(", ")),
    }
}

#[test]
fn each_situation_has_its_commands() {
    use RequestState::{PendingReview, Published};
    use StepKind::{Approved, Submitted};
    let submitted: &[_] = &[(Submitted, "ada")];
    let approved: &[_] = &[(Submitted, "ada"), (Approved, "bob")];
    let bob = review("bob", "Approve");
    let mut masked = review("bob", "Approve");
    masked["reviewer"] = json!("cleo");
    let mut again = review("bob", "Approve");
    again["stamp"]["time"] = json!("2026-01-02T00:00:00Z");
    let mut uncounted = known(PendingReview, approved);
    if let View::Known(view) = &mut uncounted
        && let Some(review) = &mut view.review
    {
        review.approvals_counted.clear();
    }
    let mut unstamped = review("dan", "Approve");
    unstamped["stamp"] = Value::Null;
    let mut bare = observed(&[], View::Unknown);
    bare.object.spec.requested_by = None;
    let mut invalid = observed(&[], View::Unknown);
    invalid.object.spec.text = None;
    let mut told = observed(std::slice::from_ref(&masked), known(Published, approved));
    if let Some(status) = &mut told.object.status {
        let review = status.reviews[0].clone();
        status.refused_reviews = vec![refused(&review, "SelfApproval", "as it was")];
    }
    let situations = vec![
        (
            "cluster missing",
            observed(&[], View::NotYet("ClusterMissing", String::new())),
        ),
        ("unknown", observed(&[], View::Unknown)),
        ("no stamp", bare),
        ("no value", invalid),
        ("no reviews", observed(&[], known(PendingReview, submitted))),
        (
            "new review",
            observed(std::slice::from_ref(&bob), known(PendingReview, submitted)),
        ),
        (
            "recorded review",
            observed(std::slice::from_ref(&bob), known(PendingReview, approved)),
        ),
        (
            "said again",
            observed(std::slice::from_ref(&again), known(PendingReview, approved)),
        ),
        (
            "said again after it counted",
            observed(std::slice::from_ref(&again), uncounted),
        ),
        ("said again too late", observed(&[again], known(Published, approved))),
        (
            "changed mind",
            observed(&[review("bob", "Reject")], known(PendingReview, approved)),
        ),
        (
            "second review",
            observed(&[bob, review("cleo", "Approve")], known(PendingReview, approved)),
        ),
        (
            "withdrawn",
            observed(&[review("ada", "Withdraw")], known(PendingReview, submitted)),
        ),
        ("another's stamp", observed(&[masked], known(PendingReview, submitted))),
        (
            "no stamp on review",
            observed(&[unstamped], known(PendingReview, submitted)),
        ),
        ("too late, already told", told),
    ];
    let lines: Vec<_> = situations
        .iter()
        .map(|(name, observed)| format!("{name}: {}", outline(observed)))
        .collect();
    insta::assert_snapshot!(lines.join("\n"));
}

#[test]
fn each_state_has_its_status() {
    use StepKind::{Approved, Published, Rejected, Submitted, Superseded, Withdrawn};
    let ends: &[(RequestState, &[(StepKind, &str)])] = &[
        (RequestState::PendingReview, &[(Submitted, "ada"), (Approved, "bob")]),
        (
            RequestState::Approved,
            &[(Submitted, "ada"), (Approved, "bob"), (Approved, "cleo")],
        ),
        (
            RequestState::Published,
            &[
                (Submitted, "ada"),
                (Approved, "bob"),
                (Approved, "cleo"),
                (Published, "cleo"),
            ],
        ),
        (RequestState::Published, &[(Submitted, "ada"), (Published, "ada")]),
        (RequestState::Rejected, &[(Submitted, "ada"), (Rejected, "bob")]),
        (RequestState::Withdrawn, &[(Submitted, "ada"), (Withdrawn, "ada")]),
        (RequestState::Superseded, &[(Submitted, "ada"), (Superseded, "bob")]),
    ];
    let lines: Vec<_> = ends
        .iter()
        .map(|(state, steps)| said_of(&observed(&[], known(*state, steps))))
        .collect();
    insta::assert_snapshot!(lines.join("\n"));
}

#[test]
fn a_manifest_that_was_published_before_is_ready() {
    let steps = &[(StepKind::Submitted, "ada"), (StepKind::Superseded, "ada")];
    let mut again = known(RequestState::Superseded, steps);
    if let View::Known(request) = &mut again {
        request.published_version = Some(3);
    }
    insta::assert_snapshot!(said_of(&observed(&[], again)));
}

/// Argo CD and Flux judge these by the rules in `manifests/gitops`: `make gitops`.
#[test]
fn the_committed_statuses_for_gitops_tools_are_current() {
    use RequestState::{PendingReview, Published, Rejected, Superseded, Withdrawn};
    let mut applied_before = known(Superseded, &[(StepKind::Superseded, "ada")]);
    if let View::Known(request) = &mut applied_before {
        request.published_version = Some(3);
    }
    let states = [
        ("pending", known(PendingReview, &[(StepKind::Submitted, "ada")])),
        ("published", known(Published, &[(StepKind::Approved, "bob")])),
        ("no change", known(Published, &[(StepKind::Published, "ada")])),
        ("rejected", known(Rejected, &[(StepKind::Rejected, "bob")])),
        ("withdrawn", known(Withdrawn, &[(StepKind::Withdrawn, "ada")])),
        ("superseded", known(Superseded, &[(StepKind::Superseded, "bob")])),
        ("applied before", applied_before),
        (
            "scheduled",
            held("Scheduled", "it is scheduled for 1970-01-01T00:01:00.000Z"),
        ),
        (
            "frozen",
            held("Frozen", "/teams is frozen until 1970-01-01T00:01:00.000Z"),
        ),
        ("undone", undoable(Some("bob"))),
    ];
    let statuses = states.map(|(state, view)| (state, status_of(&observed(&[], view))));
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../e2e/gitops/recorded");
    insta::with_settings!({snapshot_path => folder, prepend_module_to_snapshot => false}, {
        insta::assert_yaml_snapshot!("requests", BTreeMap::from(statuses));
    });
}

fn status_of(observed: &Observed) -> PublishRequestStatus {
    let done = Done {
        request: match &observed.view {
            View::Known(request) => Some(request.as_ref().clone()),
            View::Unknown | View::Lost | View::NotYet(..) => None,
        },
        ..Done::default()
    };
    let now = Time(jiff::Timestamp::UNIX_EPOCH);
    status::status(observed, &plan(observed), &done, &now).expect("there is something to say")
}

#[test]
fn who_approves_what_is_of_the_past_is_told() {
    let mut outdated = known(RequestState::PendingReview, &[(StepKind::Submitted, "ada")]);
    if let View::Known(request) = &mut outdated
        && let Some(review) = &mut request.review
    {
        review.last_version = Some(4);
    }
    insta::assert_snapshot!(said_of(&observed(&[], outdated)));
}

#[test]
fn status_asks_for_an_admin_only_while_the_request_is_open() {
    for (state, is_open) in [(RequestState::PendingReview, true), (RequestState::Withdrawn, false)] {
        let mut view = known(state, &[(StepKind::Submitted, "ada")]);
        if let View::Known(request) = &mut view
            && let Some(review) = &mut request.review
        {
            review.needs_admin = true;
        }
        let status = status_of(&observed(&[], view));
        let is_said = status
            .conditions
            .iter()
            .any(|it| it.message.contains("an admin of the namespace"));
        assert_eq!((status.needs_admin, is_said), (is_open, is_open), "{state}");
    }
}

#[test]
fn a_reviewer_finds_in_status_what_changes_and_who_may_agree() {
    let view = known(RequestState::PendingReview, &[(StepKind::Submitted, "ada")]);
    let View::Known(request) = &view else {
        unreachable!("it is known")
    };
    let mut done = Done {
        request: Some(request.as_ref().clone()),
        ..Done::default()
    };
    let now = Time(jiff::Timestamp::UNIX_EPOCH);
    let mut observed = observed(&[], view);
    let violation = confman_crds::Violation {
        pointer: "/api-version".to_owned(),
        message: "it must be a number".to_owned(),
    };
    done.violations = vec![violation];
    let status = status::status(&observed, &plan(&observed), &done, &now).expect("there is something to say");
    assert_eq!(status.diff.as_deref(), Some("+\"v2\""));
    assert_eq!(status.eligible_approvers, ["user:bob", "group:leads"]);
    assert_eq!(status.violations, done.violations);

    // Why a review was refused is remembered; so is what the schema said then.
    let refused_review = serde_json::from_value(review("bob", "Approve")).expect("a review");
    done.refused_reviews = vec![refused(
        &refused_review,
        "ValidationFailed",
        "the schema does not allow it",
    )];
    done.violations.clear();
    observed.object.status = Some(status.clone());
    let later = status::status(&observed, &plan(&observed), &done, &now).expect("there is something to say");
    assert_eq!(later.violations, status.violations);
    done.refused_reviews.clear();
    let solved = status::status(&observed, &plan(&observed), &done, &now).expect("there is something to say");
    assert!(solved.violations.is_empty());
}

/// State, conditions and events of a request that the cluster knows.
fn said_of(observed: &Observed) -> String {
    let next = status_of(observed);
    let mut lines = vec![next.state.clone().unwrap_or_default()];
    for condition in &next.conditions {
        let (type_, status) = (&condition.type_, &condition.status);
        lines.push(format!(
            "  {type_}={status} {}: {}",
            condition.reason, condition.message
        ));
    }
    let told = events::events(&observed.object.status.clone().unwrap_or_default(), &next);
    lines.extend(
        told.iter()
            .map(|happened| format!("  event {}: {}", happened.reason, happened.note)),
    );
    lines.join("\n")
}

#[test]
fn a_cluster_that_cannot_be_asked_has_not_forgotten() {
    let mut observed = observed(&[], View::NotYet("ClusterUnavailable", String::new()));
    let now = Time(jiff::Timestamp::UNIX_EPOCH);
    let said = |observed: &Observed| status::status(observed, &plan(observed), &Done::default(), &now);
    assert!(
        said(&observed).is_some(),
        "before the first answer it says that it waits"
    );
    if let Some(status) = &mut observed.object.status {
        status.state = Some("PendingReview".to_owned());
    }
    assert_eq!(said(&observed), None);
    // What is gone for good is another thing: nobody can decide about it here, and tools must not wait for that.
    observed.view = View::NotYet(NAMESPACE_MISSING, "there is no ConfigNamespace payments".to_owned());
    let status = said(&observed).expect("it says so");
    assert_eq!(status.state.as_deref(), Some("PendingReview"));
    let condition = status.conditions.iter().find(|condition| condition.type_ == "Approved");
    assert!(
        condition.is_some_and(|condition| condition.reason == NAMESPACE_MISSING),
        "{status:?}"
    );
    if let Some(status) = &mut observed.object.status {
        status.state = Some("Published".to_owned());
    }
    assert_eq!(said(&observed), None, "what is decided stays so");
}

#[test]
fn an_objection_is_relayed_before_what_would_publish() {
    let reviews = [
        review("bob", "Publish"),
        review("dan", "Approve"),
        review("cleo", "Reject"),
    ];
    let planned = outline(&observed(&reviews, known(RequestState::PendingReview, &[])));
    let places = ["Reject", "Approve", "Publish"].map(|decision| planned.find(decision).expect("it is relayed"));
    assert!(places.is_sorted(), "{planned}");
}
