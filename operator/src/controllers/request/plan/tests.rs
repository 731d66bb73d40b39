//! Tests of the plan, status and Events for each state of a request.

use std::collections::{BTreeMap, BTreeSet};
use std::slice::from_ref;

use confman_api::digest::Digest;
use confman_api::ids::{ConfigKey, LogPosition, NamespacePath, RequestId, Timestamp};
use confman_api::internal::{PublishRequest as Recorded, RequestState, Step};
use confman_api::publish_request::{ReviewView, UndoneView};
use confman_crds::{PublishRequest, PublishRequestStatus};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde_json::{Value, json};

use super::*;
use crate::controllers::request::model::RelayResult;
use crate::controllers::request::{events, requeue, status};
use crate::node_client::result_cache::CachedResults;

const DIGEST: &str = "sha256:1111111111111111111111111111111111111111111111111111111111111111";

fn review(reviewer: &str, decision: &str) -> Value {
    json!({"reviewer": reviewer, "decision": decision, "reviewedDigest": DIGEST, "stamp": {
        "username": reviewer, "clusterId": "cluster-1", "objectUid": "uid-1", "requester": "ada",
        "time": "1970-01-01T00:00:00Z", "keyId": "one", "signature": "c2lnbmVk"}})
}

fn observed(reviews: &[Value], view: RequestLookup) -> Observed {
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
        path: None,
        namespace_revision: Some(7),
        cached_results: CachedResults::default(),
        premature_deletes: Vec::new(),
    }
}

fn submitted_view(state: RequestState, steps: &[(StepKind, &str)]) -> RequestLookup {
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
        dismissed_at: None,
        is_by_machine: false,
        key_issuers: BTreeSet::new(),
    };
    let spec = serde_json::from_value(json!({"namespaceRef": "payments", "key": "api-version", "operation": "Put"}));
    let request = PublishRequestView::from_request(Recorded {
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
        options: confman_api::publish_request::PublishingOptions::default(),
        is_delayed: false,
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
        revised_by: None,
        is_sensitive: false,
        waits_for_publisher: false,
        inheritance: None,
        pull_request_check: None,
        temporary: None,
        requirements: confman_api::publish_request::Requirements::default(),
    });
    let request = request.expect("a view");
    let review = ReviewView {
        reverts: None,
        reason_erased: None,
        comment_erased: None,
        approvals_missing: None,
        own_approval: None,
        waiting: None,
        diff: serde_json::from_str(
            r#"{"entries":[{"op":"add","path":"","value":"v2"}],"truncated":false,"masked":false}"#,
        )
        .expect("a diff"),
        settings: None,
        last_version: Some(0),
        approvals_needed: 2,
        approvals_counted: request.approvers.clone(),
        eligible_approvers: [Principal::user("bob"), Principal::group("leads")].into(),
        authors_needing_review: std::collections::BTreeSet::new(),
        outdated_keys: Vec::new(),
        impact: None,
        rollouts: Vec::new(),
        refusals: None,
        outdated: None,
        conflicts: Vec::new(),
        effective: Vec::new(),
        unsettled: Vec::new(),
        needs_admin: false,
        subtree: None,
        native_approvals_missing: None,
        unmet_rules: Vec::new(),
    };
    RequestLookup::Found(Box::new(PublishRequestView {
        review: Some(review),
        ..request
    }))
}

/// Returns the review details of a view from `submitted_view`.
fn review_of(view: &mut RequestLookup) -> &mut ReviewView {
    let RequestLookup::Found(request) = view else {
        unreachable!("the request was submitted")
    };
    request.review.as_mut().expect("review details")
}

/// Returns the view of an approved request that is held until one minute after the epoch.
fn held_view(reason: &str, message: &str) -> RequestLookup {
    let mut view = submitted_view(RequestState::Approved, &[(StepKind::Approved, "bob")]);
    let waiting = json!({"reason": reason, "message": message, "until": "1970-01-01T00:01:00Z"});
    review_of(&mut view).waiting = serde_json::from_value(waiting).expect("a hold");
    view
}

/// Returns the view of a published request whose undo window ends one minute after the epoch.
fn undoable_view(undone_by: Option<&str>) -> RequestLookup {
    let mut view = submitted_view(RequestState::Published, &[(StepKind::Approved, "bob")]);
    if let RequestLookup::Found(request) = &mut view {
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

/// Returns the view of a request whose check of pull requests came to `check`, a `PullRequestState`.
fn checked_view(state: RequestState, check: &str) -> RequestLookup {
    let published: &[_] = &[(StepKind::Submitted, "ada"), (StepKind::Published, "bob")];
    let mut view = submitted_view(state, &published[..=usize::from(state == RequestState::Published)]);
    let pull = json!({"repository": "acme/config", "number": 7, "url": "https://git.example/acme/config/pulls/7", "commit": "c0ffee",
        "mergedAt": "1970-01-01T00:00:00Z", "approvers": ["user:bob"], "notes": ["user:git/9 has no alias"]});
    if let RequestLookup::Found(request) = &mut view {
        let mut result = json!({"state": check, "message": "the reason"});
        if check == "Verified" {
            result = json!({"state": check, "items": [pull]});
            request.approvers = vec![Principal::user("bob")];
        }
        request.pull_requests = serde_json::from_value(result).expect("a check");
    }
    view
}

#[test]
fn status_matches_snapshot_for_each_pull_request_check() {
    use RequestState::{PendingReview, Published, Withdrawn};
    let mut lacking = checked_view(PendingReview, "Verified");
    let review = review_of(&mut lacking);
    let rule = json!({"keys": ["api-*"], "subjects": ["group:dba"], "count": 1, "approvers": [],
        "message": "1 approval from group:dba for api-*"});
    review.unmet_rules = vec![serde_json::from_value(rule).expect("a rule")];
    (review.approvals_counted, review.approvals_needed) = (vec![Principal::user("bob")], 1);
    review.native_approvals_missing = Some(1);
    let views = [
        checked_view(PendingReview, "Checking"),
        checked_view(PendingReview, "NotCovered"),
        checked_view(PendingReview, "ForgeUnavailable"),
        checked_view(Withdrawn, "ForgeUnavailable"),
        lacking,
        checked_view(Published, "Verified"),
    ];
    let lines = views.map(|view| describe_status(&observed(&[], view)));
    insta::assert_snapshot!(lines.join("\n"));
}

#[test]
fn status_counts_rules_for_machines_and_asks_for_the_last_approval() {
    let mut view = checked_view(RequestState::PendingReview, "Verified");
    let rule = json!({"keys": [], "subjects": [], "count": 1, "approvers": [], "machines": true, "message": "lint"});
    review_of(&mut view).unmet_rules = vec![serde_json::from_value(rule).expect("a rule")];
    assert_eq!(status_of(&observed(&[], view)).unmet_machine_rules, Some(1));

    let mut view = checked_view(RequestState::PendingReview, "Verified");
    review_of(&mut view).approvals_missing = Some(0);
    let status = status_of(&observed(&[], view));
    assert_eq!(status.unmet_machine_rules, None);
    assert!(status.unmet_rules.concat().starts_with("a reviewer to approve again"));
}

#[test]
fn unreviewed_publish_differs_from_already_published() {
    for (published_at, expected) in [(11, "Published"), (10, "AlreadyPublished")] {
        let steps = [(StepKind::Submitted, "ada"), (StepKind::Published, "ada")];
        let mut view = submitted_view(RequestState::Published, &steps);
        if let RequestLookup::Found(request) = &mut view {
            request.required_approvals = 0;
            request.steps[1].position.index = published_at;
        }
        let status = status_of(&observed(&[], view));
        assert_eq!(status.conditions[0].reason, expected);
        let events = events::new_events(&PublishRequestStatus::default(), &status, false);
        assert_eq!(events[1].reason, expected);
        assert_eq!(events[1].note.contains("unreviewed"), expected == "Published");
    }
}

#[test]
fn published_pull_request_shows_no_missing_approval() {
    let status = status_of(&observed(&[], checked_view(RequestState::Published, "Verified")));
    assert_eq!(
        (status.counted_approvals, status.required_approvals),
        (Some(1), Some(1))
    );
    let pull = json!({"url": "https://git.example/acme/config/pulls/7", "repository": "acme/config", "number": 7,
        "commit": "c0ffee", "approvers": ["user:bob"], "notes": ["user:git/9 has no alias"]});
    assert_eq!(json!(status.pull_requests), json!([pull]));
}

#[test]
fn rejected_undo_or_publish_is_resent_only_if_rewritten() {
    for (decision, reason, view) in [
        ("Undo", "Forbidden", undoable_view(None)),
        ("Publish", "Frozen", held_view("Frozen", "")),
    ] {
        let mut observed = observed(&[review("bob", decision)], view);
        let status = observed.object.status.as_mut().expect("a status");
        status.refused_reviews = vec![to_refused_review(&status.reviews[0], reason, "no")];
        assert_eq!(describe_plan(&observed), format!("[refused {reason} of bob]"));
        let status = observed.object.status.as_mut().expect("a status");
        status.refused_reviews[0].reviewed_at = Some("1969-01-01T00:00:00Z".to_owned());
        assert_eq!(describe_plan(&observed), format!("[relay {decision} by bob]"));
    }
    assert_eq!(
        describe_plan(&observed(&[review("ada", "Undo")], undoable_view(Some("bob")))),
        "[]"
    );
}

#[test]
fn request_is_requeued_for_hold_undo_window_or_pull_request_check() {
    let seconds = |view: RequestLookup, now: i64| {
        let RequestLookup::Found(request) = view else {
            unreachable!("the request was submitted")
        };
        requeue::next_delay(&request, jiff::Timestamp::from_second(now).expect("in range")).map(|delay| delay.as_secs())
    };
    assert_eq!(seconds(held_view("Frozen", ""), 50), Some(11));
    assert_eq!(seconds(held_view("Frozen", ""), 70), Some(300));
    assert_eq!(seconds(undoable_view(None), 50), Some(11));
    assert_eq!(seconds(undoable_view(None), 70), None);
    assert_eq!(seconds(undoable_view(Some("bob")), 50), None);
    for (check, now, expected) in [
        ("Checking", 0, 1),
        ("Checking", 4, 4),
        ("Checking", 900, 30),
        ("NotCovered", 0, 30),
        ("ForgeUnavailable", 0, 30),
        ("Verified", 0, 300),
    ] {
        let view = checked_view(RequestState::PendingReview, check);
        assert_eq!(seconds(view, now), Some(expected), "{check} at {now}");
    }
}

fn describe_plan(observed: &Observed) -> String {
    let relay = |relay: &ReviewAction| match relay {
        ReviewAction::Review(review, _) => format!("relay {} by {}", review.decision, review.reviewer),
        ReviewAction::Withdraw(review, _) => format!("withdraw by {}", review.reviewer),
        ReviewAction::Refused(refused) => format!("refused {} of {}", refused.reason, refused.reviewer),
    };
    match plan(observed) {
        Plan::Deleting => "nothing".to_owned(),
        Plan::Wait(Cause { reason, .. }) => format!("wait: {reason}"),
        Plan::Stall(Cause { reason, message }) => format!("stall: {reason}: {message}"),
        Plan::Submit(command) => format!("submit {}", command.request_id),
        Plan::Close => "close".to_owned(),
        Plan::Relay(relays) => format!("[{}]", relays.iter().map(relay).collect::<Vec<_>>().join(", ")),
    }
}

#[test]
fn planned_commands_match_snapshot_for_each_case() {
    use RequestState::{PendingReview, Published};
    use StepKind::{Approved, Submitted};
    let submitted: &[_] = &[(Submitted, "ada")];
    let approved: &[_] = &[(Submitted, "ada"), (Approved, "bob")];
    let bob = review("bob", "Approve");
    let mut wrong_stamp = review("bob", "Approve");
    wrong_stamp["reviewer"] = json!("cleo");
    let mut repeated = review("bob", "Approve");
    repeated["stamp"]["time"] = json!("2026-01-02T00:00:00Z");
    let mut uncounted = submitted_view(PendingReview, approved);
    review_of(&mut uncounted).approvals_counted.clear();
    let mut unstamped = review("dan", "Approve");
    unstamped["stamp"] = Value::Null;
    let mut bare = observed(&[], RequestLookup::NotSubmitted);
    bare.object.spec.requested_by = None;
    let mut invalid = observed(&[], RequestLookup::NotSubmitted);
    invalid.object.spec.text = None;
    let mut already_reported = observed(from_ref(&wrong_stamp), submitted_view(Published, approved));
    if let Some(status) = &mut already_reported.object.status {
        let review = status.reviews[0].clone();
        status.refused_reviews = vec![to_refused_review(&review, "SelfApproval", "as it was")];
    }
    let pending =
        |reviews: &[Value], steps: &[(StepKind, &str)]| observed(reviews, submitted_view(PendingReview, steps));
    let no_cluster = RequestLookup::Unavailable(Reason::ClusterMissing.with(""));
    let too_late = observed(from_ref(&repeated), submitted_view(Published, approved));
    let situations = vec![
        ("cluster missing", observed(&[], no_cluster)),
        ("unknown", observed(&[], RequestLookup::NotSubmitted)),
        ("no stamp", bare),
        ("no value", invalid),
        ("no reviews", pending(&[], submitted)),
        ("new review", pending(from_ref(&bob), submitted)),
        ("recorded review", pending(from_ref(&bob), approved)),
        ("said again", pending(from_ref(&repeated), approved)),
        ("said again after it counted", observed(&[repeated], uncounted)),
        ("said again too late", too_late),
        ("changed mind", pending(&[review("bob", "Reject")], approved)),
        ("second review", pending(&[bob, review("cleo", "Approve")], approved)),
        ("withdrawn", pending(&[review("ada", "Withdraw")], submitted)),
        ("another's stamp", pending(&[wrong_stamp], submitted)),
        ("no stamp on review", pending(&[unstamped], submitted)),
        ("too late, already told", already_reported),
    ];
    let lines: Vec<_> = situations
        .iter()
        .map(|(name, observed)| format!("{name}: {}", describe_plan(observed)))
        .collect();
    insta::assert_snapshot!(lines.join("\n"));
}

#[test]
fn status_matches_snapshot_for_each_state() {
    use StepKind::{Approved, Published, Rejected, Submitted, Superseded, Withdrawn};
    let cases: &[(RequestState, &[(StepKind, &str)])] = &[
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
    let lines: Vec<_> = cases
        .iter()
        .map(|(state, steps)| describe_status(&observed(&[], submitted_view(*state, steps))))
        .collect();
    insta::assert_snapshot!(lines.join("\n"));
}

#[test]
fn unknown_state_is_neither_ready_nor_stalled() {
    let steps = &[(StepKind::Submitted, "ada"), (StepKind::Unknown, "bob")];
    let status = describe_status(&observed(&[], submitted_view(RequestState::Unknown, steps)));
    assert!(status.contains("Ready=Unknown UnknownState"), "{status}");
    assert!(!status.contains("Stalled=True"), "{status}");
}

#[test]
fn previously_published_manifest_is_ready() {
    let steps = &[(StepKind::Submitted, "ada"), (StepKind::Superseded, "ada")];
    let mut reapplied = submitted_view(RequestState::Superseded, steps);
    if let RequestLookup::Found(request) = &mut reapplied {
        request.published_version = Some(3);
    }
    insta::assert_snapshot!(describe_status(&applied_by_flux(reapplied.clone())));

    let mut by_hand = observed(&[], reapplied.clone());
    assert!(describe_status(&by_hand).contains("Ready=False AlreadyApplied"));
    // An upgrade leaves it as the earlier release has reported it.
    by_hand.object.status = Some(status_of(&applied_by_flux(reapplied)));
    assert!(conditions::is_true(&status_of(&by_hand).conditions, "Ready"));
}

fn applied_by_flux(view: RequestLookup) -> Observed {
    let mut observed = observed(&[], view);
    let labels = observed.object.labels_mut();
    labels.insert("kustomize.toolkit.fluxcd.io/name".to_owned(), "apps".to_owned());
    observed
}

#[test]
fn refused_deletion_does_not_wait_for_its_key() {
    let mut refused = observed(&[], RequestLookup::NotSubmitted);
    let cause = Reason::KeyInherited.with("rate is inherited from /teams");
    let result = RelayResult {
        rejection: Some(cause.clone()),
        ..RelayResult::default()
    };
    refused.object.status = status::compute_status(&refused, &plan(&refused), &result, &conditions::now());
    assert_eq!(plan(&refused), Plan::Stall(cause.clone()));
    refused.view = RequestLookup::Unavailable(Reason::ClusterUnavailable.with(""));
    assert_eq!(
        plan(&refused),
        Plan::Stall(cause),
        "an outage must not erase the refusal"
    );
}

/// `make gitops` runs the Argo CD and Flux health rules in `manifests/gitops` against this snapshot.
#[test]
fn committed_gitops_statuses_snapshot_is_current() {
    use RequestState::{PendingReview, Published, Rejected, Superseded, Withdrawn};
    let mut applied_before = submitted_view(Superseded, &[(StepKind::Superseded, "ada")]);
    if let RequestLookup::Found(request) = &mut applied_before {
        request.published_version = Some(3);
    }
    let after = |state, kind, actor: &str| submitted_view(state, &[(kind, actor)]);
    let states = [
        ("pending", after(PendingReview, StepKind::Submitted, "ada")),
        ("published", after(Published, StepKind::Approved, "bob")),
        ("no change", after(Published, StepKind::Published, "ada")),
        ("rejected", after(Rejected, StepKind::Rejected, "bob")),
        ("withdrawn", after(Withdrawn, StepKind::Withdrawn, "ada")),
        ("superseded", after(Superseded, StepKind::Superseded, "bob")),
        ("applied before", applied_before),
        (
            "scheduled",
            held_view("Scheduled", "it is scheduled for 1970-01-01T00:01:00.000Z"),
        ),
        (
            "frozen",
            held_view("Frozen", "/teams is frozen until 1970-01-01T00:01:00.000Z"),
        ),
        ("undone", undoable_view(Some("bob"))),
        ("checking", checked_view(PendingReview, "Checking")),
        ("not covered", checked_view(PendingReview, "NotCovered")),
        ("forge down", checked_view(PendingReview, "ForgeUnavailable")),
        ("verified", checked_view(Published, "Verified")),
    ];
    let statuses = states.map(|(state, view)| (state, status_of(&applied_by_flux(view))));
    let directory = std::fs::canonicalize("../e2e/pods/recorded").expect("the folder");
    insta::with_settings!({snapshot_path => directory, prepend_module_to_snapshot => false}, {
        insta::assert_yaml_snapshot!("requests", BTreeMap::from(statuses));
    });
}

fn status_of(observed: &Observed) -> PublishRequestStatus {
    let result = RelayResult {
        request: match &observed.view {
            RequestLookup::Found(request) => Some(request.as_ref().clone()),
            RequestLookup::NotSubmitted | RequestLookup::Lost | RequestLookup::Unavailable(..) => None,
        },
        ..RelayResult::default()
    };
    let now = Time(jiff::Timestamp::UNIX_EPOCH);
    status::compute_status(observed, &plan(observed), &result, &now).expect("a status")
}

#[test]
fn request_is_outdated_also_if_no_key_has_changed() {
    let mut outdated = submitted_view(RequestState::PendingReview, &[(StepKind::Submitted, "ada")]);
    review_of(&mut outdated).outdated = Some("pull request 1 was used up".to_owned());
    let status = describe_status(&observed(&[], outdated));
    assert!(status.contains("Outdated: pull request 1 was used up"), "{status}");
}

#[test]
fn outdated_request_status_warns_approvers() {
    let mut outdated = submitted_view(RequestState::PendingReview, &[(StepKind::Submitted, "ada")]);
    review_of(&mut outdated).last_version = Some(4);
    insta::assert_snapshot!(describe_status(&observed(&[], outdated)));
}

#[test]
fn status_needs_admin_only_while_open() {
    for (state, is_open) in [(RequestState::PendingReview, true), (RequestState::Withdrawn, false)] {
        let mut view = submitted_view(state, &[(StepKind::Submitted, "ada")]);
        review_of(&mut view).needs_admin = true;
        let status = status_of(&observed(&[], view));
        let is_mentioned = status
            .conditions
            .iter()
            .any(|it| it.message.contains("an admin of the namespace"));
        assert_eq!((status.needs_admin, is_mentioned), (is_open, is_open), "{state}");
    }
}

#[test]
fn status_shows_diff_approvers_and_violations() {
    let view = submitted_view(RequestState::PendingReview, &[(StepKind::Submitted, "ada")]);
    let RequestLookup::Found(request) = &view else {
        unreachable!("the request was submitted")
    };
    let mut result = RelayResult {
        request: Some(request.as_ref().clone()),
        ..RelayResult::default()
    };
    let now = Time(jiff::Timestamp::UNIX_EPOCH);
    let mut observed = observed(&[], view);
    let violation = confman_crds::Violation {
        pointer: "/api-version".to_owned(),
        message: "it must be a number".to_owned(),
    };
    result.violations = vec![violation];
    let status = status::compute_status(&observed, &plan(&observed), &result, &now).expect("a status");
    assert_eq!(status.diff.as_deref(), Some("+\"v2\""));
    assert_eq!(status.eligible_approvers, ["user:bob", "group:leads"]);
    assert_eq!(status.violations, result.violations);

    // While the review's rejection is cached, the violations that caused it are kept too.
    let refused_review = serde_json::from_value(review("bob", "Approve")).expect("a review");
    let message = "the schema does not allow it";
    result.refused_reviews = vec![to_refused_review(&refused_review, "ValidationFailed", message)];
    result.violations.clear();
    observed.object.status = Some(status.clone());
    let later = status::compute_status(&observed, &plan(&observed), &result, &now).expect("a status");
    assert_eq!(later.violations, status.violations);
    result.refused_reviews.clear();
    let solved = status::compute_status(&observed, &plan(&observed), &result, &now).expect("a status");
    assert!(solved.violations.is_empty());
}

#[test]
fn finished_request_drops_the_diff_that_the_nodes_no_longer_have() {
    for (state, is_kept) in [(RequestState::PendingReview, true), (RequestState::Published, false)] {
        let mut view = submitted_view(state, &[(StepKind::Submitted, "ada")]);
        let stored = status_of(&observed(&[], view.clone()));
        review_of(&mut view).diff = None;
        let mut later = observed(&[], view);
        later.object.status = Some(stored);
        assert_eq!(status_of(&later).diff.is_some(), is_kept, "{state}");
    }
}

fn describe_status(observed: &Observed) -> String {
    let next = status_of(observed);
    let mut lines = vec![next.state.clone().unwrap_or_default()];
    for condition in &next.conditions {
        let (type_, status) = (&condition.type_, &condition.status);
        lines.push(format!(
            "  {type_}={status} {}: {}",
            condition.reason, condition.message
        ));
    }
    let new_events = events::new_events(&observed.object.status.clone().unwrap_or_default(), &next, false);
    for event in new_events {
        lines.push(format!("  event {}: {}", event.reason, event.note));
    }
    lines.join("\n")
}

#[test]
fn unreachable_cluster_keeps_last_status() {
    let mut observed = observed(&[], RequestLookup::Unavailable(Reason::ClusterUnavailable.with("")));
    let now = Time(jiff::Timestamp::UNIX_EPOCH);
    let next_status =
        |observed: &Observed| status::compute_status(observed, &plan(observed), &RelayResult::default(), &now);
    assert!(next_status(&observed).is_some(), "a first status reports the wait");
    if let Some(status) = &mut observed.object.status {
        status.state = Some("PendingReview".to_owned());
    }
    assert_eq!(next_status(&observed), observed.object.status);
    // A deleted namespace is different: the request can no longer be reviewed here, and tools must not wait for it.
    observed.view = RequestLookup::Unavailable(Reason::NamespaceMissing.with("there is no ConfigNamespace payments"));
    let status = next_status(&observed).expect("a status");
    assert_eq!(status.state.as_deref(), Some("PendingReview"));
    let condition = status.conditions.iter().find(|condition| condition.type_ == "Approved");
    assert!(
        condition.is_some_and(|condition| condition.reason == "NamespaceMissing"),
        "{status:?}"
    );
    if let Some(status) = &mut observed.object.status {
        status.state = Some("Published".to_owned());
    }
    assert_eq!(next_status(&observed), observed.object.status, "a final state is kept");
}

#[test]
fn rejection_is_relayed_before_approval_and_publish() {
    let reviews = [
        review("bob", "Publish"),
        review("dan", "Approve"),
        review("cleo", "Reject"),
    ];
    let planned = describe_plan(&observed(&reviews, submitted_view(RequestState::PendingReview, &[])));
    let positions = ["Reject", "Approve", "Publish"].map(|decision| planned.find(decision).expect("it is relayed"));
    assert!(positions.is_sorted(), "{planned}");
}

/// Returns `view` with the state of a standby change or an expiring request.
fn with_temporary(mut view: RequestLookup, temporary: Value) -> RequestLookup {
    if let RequestLookup::Found(request) = &mut view {
        request.temporary = serde_json::from_value(temporary).expect("a temporary state");
        request.standby = request.temporary.as_ref().and_then(|it| it.standby);
    }
    view
}

#[test]
fn standby_change_is_ready_until_it_is_invalid() {
    let described = |failure: Option<&str>| {
        let mut view = submitted_view(RequestState::Approved, &[(StepKind::Approved, "bob")]);
        review_of(&mut view).last_version = Some(2);
        let temporary =
            json!({"duration": "1h", "standby": "off", "availableUntil": "1970-04-01T00:00:00Z", "failure": failure});
        describe_status(&observed(&[], with_temporary(view, temporary)))
    };
    let available = described(None);
    assert!(available.contains("Ready=True Standby"), "{available}");
    let invalid = described(Some("the schema forbids it"));
    assert!(
        invalid.contains("Stalled=True StandbyInvalid: the schema forbids it"),
        "{invalid}"
    );
}

#[test]
fn expiry_is_an_error_only_if_it_fails() {
    let mut temporary = json!({"duration": "1m", "expiresAt": "1970-01-01T00:01:00Z"});
    let mut view = with_temporary(undoable_view(Some("bob")), temporary.clone());
    let early = describe_status(&observed(&[], view.clone()));
    assert!(early.contains("Stalled=True Undone"), "{early}");
    if let RequestLookup::Found(request) = &mut view {
        request.undone.as_mut().expect("an undo").by = Principal::nodes();
    }
    let expired = describe_status(&observed(&[], view));
    assert!(expired.contains("Ready=True Expired: Expired at"), "{expired}");
    temporary["failure"] = json!("the schema forbids it");
    let overdue = describe_status(&observed(&[], with_temporary(undoable_view(None), temporary)));
    assert!(
        overdue.contains("Stalled=True ExpiryFailed: the schema forbids it"),
        "{overdue}"
    );
}

#[test]
fn approval_behind_unsettled_change_is_explained_and_resent() {
    let mut observed = observed(
        &[review("bob", "Approve")],
        submitted_view(RequestState::PendingReview, &[]),
    );
    let RequestLookup::Found(request) = observed.view.clone() else {
        unreachable!("the request was submitted")
    };
    let stored = observed.object.status.as_mut().expect("a status");
    stored.refused_reviews = vec![to_refused_review(
        &stored.reviews[0],
        "RolloutRefused",
        "pr-7 is temporary",
    )];
    let result = RelayResult {
        request: Some(*request),
        refused_reviews: stored.refused_reviews.clone(),
        ..RelayResult::default()
    };
    assert_eq!(describe_plan(&observed), "[relay Approve by bob]");
    let next = status::compute_status(&observed, &plan(&observed), &result, &Time(jiff::Timestamp::UNIX_EPOCH));
    let conditions = next.expect("a status").conditions;
    let approved = conditions
        .iter()
        .find(|found| found.type_ == "Approved")
        .expect("a condition");
    assert_eq!(approved.message, "pr-7 is temporary. The operator keeps trying");
}
