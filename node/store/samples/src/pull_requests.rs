//! Samples with forges, approver rules and the evidence of pull requests.

use confman_core::audit::{AuditAction, AuditEvent, AuditWorkflow};
use confman_core::cluster::ClusterRecord;
use confman_core::identity::{Forge, ForgeKind};
use confman_core::namespace::ConfigNamespace;
use confman_core::principal::Principal;
use confman_core::proposal::{Command, ReportPullRequestCheck, VerifyPullRequests};
use confman_core::publish_request::{
    CoveringPullRequest, Evidence, ForgeApproval, PublishRequest, PullRequestCheck, PullRequestRecord, RequestState,
    RequiredRule, Requirements,
};
use confman_core::pull_request::{
    ForgeReview, ForgeUser, Manifest, ManifestChange, ManifestOptions, MergedPullRequest, ReviewDecision,
};
use confman_core::review_rules::{ApproverRule, PullRequestSource, ReviewRules};

use super::{digest, key, options, path, request_id, time, verdict};

pub fn cluster_record() -> ClusterRecord {
    let forge = |name: &str, kind| Forge {
        name: name.to_owned(),
        kind,
        url: format!("https://{name}.example.org"),
        bots: [].into(),
        teams: [].into(),
        ca_pem: Some("PEM".to_owned()),
        groups: [(Principal::group("dba"), [Principal::user("bob")].into())].into(),
    };
    let mut cluster = super::cluster_record();
    cluster.identity.forges = vec![forge("git", ForgeKind::Gitea), forge("hub", ForgeKind::Github)];
    cluster
}

fn rule() -> ApproverRule {
    ApproverRule {
        keys: vec!["MAX_*".to_owned()],
        subjects: [Principal::group("dba")].into(),
        count: 2,
        machines: false,
    }
}

pub fn namespace() -> ConfigNamespace {
    let mut namespace = super::namespace("/teams/payments");
    namespace.pull_requests_merged_after = Some(time(4));
    namespace.settings.governance.review_rules = ReviewRules {
        approvers: vec![rule()],
        pull_requests: Some(PullRequestSource {
            forge: "git".to_owned(),
            repository: "acme/config".to_owned(),
            repository_id: 7,
            branch: "main".to_owned(),
            files: vec!["base.yaml".to_owned(), "prod.yaml".to_owned()],
            config_set: Some("payments".to_owned()),
            values_path: None,
            min_native_approvals: 1,
        }),
    };
    namespace
}

fn record() -> PullRequestRecord {
    PullRequestRecord {
        forge: "git".to_owned(),
        repository: "acme/config".to_owned(),
        repository_id: 7,
        number: 12,
        url: "https://git.example.org/acme/config/pulls/12".to_owned(),
        commit: "a".repeat(40),
        merge_commit: "b".repeat(40),
        merged_at: time(8),
        contributors: [Principal::user("ada")].into(),
        has_human_author: true,
        approvals: vec![ForgeApproval {
            principal: Principal::user("bob"),
            login: Principal::parse("user:git/2").expect("a subject"),
            groups: [Principal::group("dba")].into(),
        }],
    }
}

pub fn request() -> PublishRequest {
    let evidence = Evidence {
        teams_read_at: None,
        source: digest(3),
        pull_requests: vec![CoveringPullRequest {
            record: record(),
            keys: [key("MAX_RETRIES")].into(),
            writers: [].into(),
            members: [].into(),
            notes: vec!["not counted: renovate is a bot".to_owned()],
        }],
    };
    PublishRequest {
        requirements: Requirements {
            rules: vec![RequiredRule {
                namespace: path("/teams"),
                rule: rule(),
                reviewers: std::collections::BTreeSet::new(),
                is_passed_below: false,
            }],
            min_native_approvals: 1,
            any_spelling: false,
            new_root_admins: std::collections::BTreeSet::new(),
            successor: None,
            co_authors: std::collections::BTreeMap::new(),
            restored_approvals: None,
            accepts_more_deploys: false,
        },
        pull_request_check: Some(Box::new(PullRequestCheck::Verified(evidence))),
        ..super::request("request-5", RequestState::Published, 20)
    }
}

pub fn audit_event() -> AuditEvent {
    let event = super::audit_event("/teams/payments", 30, 0);
    AuditEvent {
        action: AuditAction::RequestApproved,
        workflow: event.workflow.map(|workflow| AuditWorkflow {
            pull_request: Some(Box::new(record())),
            ..workflow
        }),
        ..event
    }
}

pub(crate) fn commands() -> Vec<(&'static str, Command)> {
    let user = |id, name: &str| ForgeUser {
        id,
        name: name.to_owned(),
        is_bot: id < 0,
    };
    let manifest = Manifest {
        values: [(key("MAX_RETRIES"), digest(5))].into(),
        options: ManifestOptions {
            request: options(),
            prune: true,
        },
    };

    let decisions = [
        ReviewDecision::ChangesRequested,
        ReviewDecision::Dismissed,
        ReviewDecision::Approved,
    ];
    let reviews = decisions.map(|decision| ForgeReview {
        user: user(2, "bob"),
        decision,
        submitted_at: time(7),
        change: Some(digest(6)),
    });

    let verify = VerifyPullRequests {
        request_id: request_id("request-5"),
        digest: digest(2),
        source: digest(3),
        pull_requests: vec![MergedPullRequest {
            number: 12,
            commit: "a".repeat(40),
            merge_commit: "b".repeat(40),
            merged_at: time(8),
            change: ManifestChange::between(&Manifest::default(), &manifest),
            author: user(1, "ada"),
            pushers: Some(vec![user(1, "ada")]),
            committers: vec![user(-2, "actions")],
            is_by_content: false,
            retargeted_at: Some(time(6)),
            reviews: reviews.into(),
        }],
        manifest,
        directory: None,
        verdict: Some(verdict()),
    };

    let report = |check| {
        let request_id = request_id("request-5");
        Command::ReportPullRequestCheck(ReportPullRequestCheck {
            request_id,
            check,
            writers: None,
        })
    };

    vec![
        ("verify-pull-requests", Command::VerifyPullRequests(verify)),
        (
            "report-not-covered",
            report(PullRequestCheck::NotCovered("drift".to_owned())),
        ),
        (
            "report-forge-unavailable",
            report(PullRequestCheck::ForgeUnavailable("down".to_owned())),
        ),
    ]
}
