//! Tests that a stamp is valid only for what it was made for, only once, and only until its key expires.

use confman_core::digest::Digest;
use confman_core::ids::Timestamp;
use confman_core::namespace::{NamespaceSettings, SchemaBinding};
use confman_core::proposal::{Command, RegisterStampKey, Review, SubmitRequest};
use confman_core::publish_request::{Decision, RequestSpec};
use confman_core::stamp::{
    GovernanceStatement, RequesterStatement, ReviewStatement, Signed, StampKeyStatement, Statement,
};
use confman_testing::builders::{
    KEY, KEY_DAYS, cluster_id, declare_namespace, governance, nonce, path, register_key_command, request_id,
    result_label, seconds, settings, sign, signing_key, spec, stamp_key, stamped_review_command, value, workflow,
};
use confman_testing::world::World;

/// Each decision on r1, with a user who may make it.
const REVIEWS: [(&str, Decision); 3] = [
    ("bob", Decision::Approve),
    ("bob", Decision::Reject),
    ("ada", Decision::Withdraw),
];

/// A world with `/payments` and ada's request r1, which needs two approvals.
fn world() -> World {
    let mut world = World::with_payments(workflow(2));
    world.submit("ada", "r1", "1000").expect("a submission");
    world
}

fn submission(spec: RequestSpec, requester: Signed<RequesterStatement>) -> Command {
    Command::SubmitRequest(SubmitRequest {
        request_id: request_id("r2"),
        spec,
        requester,
        verdict: None,
    })
}

fn submit(world: &mut World, spec: RequestSpec, requester: Signed<RequesterStatement>) -> String {
    result_label(&world.apply(submission(spec, requester)))
}

/// The result of a submission whose statement is changed before signing.
fn submit_with(change: impl FnOnce(&mut RequesterStatement)) -> String {
    let mut world = world();
    let desired = spec("payments", "limit", "5");
    let mut statement = world.requester_statement("ada", "r2", &desired);
    change(&mut statement);
    submit(&mut world, desired, sign(statement, KEY))
}

/// The result of each review of r1 whose statement is changed before signing.
fn review_with(change: impl Fn(&mut ReviewStatement)) -> [String; 3] {
    let outcome = |(name, decision)| {
        let mut world = world();
        let mut statement = world.review_statement(name, "r1", decision);
        change(&mut statement);
        result_label(&world.apply(stamped_review_command("r1", sign(statement, KEY))))
    };
    REVIEWS.map(outcome)
}

#[test]
fn unmodified_stamp_is_accepted() {
    assert_eq!(submit_with(|_| {}), "ok");
    assert_eq!(review_with(|_| {}), ["ok"; 3]);
}

#[test]
fn requester_stamp_is_bound_to_cluster_and_spec() {
    assert_eq!(submit_with(|it| it.cluster_id = cluster_id("c2")), "InvalidStamp");
    assert_eq!(submit_with(|it| it.spec_digest = Digest::of(b"other")), "InvalidStamp");
}

#[test]
fn requester_stamp_is_bound_to_every_spec_field() {
    let changes: [fn(&mut RequestSpec); 6] = [
        |spec| spec.namespace_ref = "orders".to_owned(),
        |spec| spec.key = confman_testing::builders::key("rate"),
        |spec| spec.value = Some(value("6")),
        |spec| spec.expected_version = Some(0),
        |spec| spec.reason = Some("because".to_owned()),
        |spec| _ = spec.on_behalf_of.insert("bob".to_owned()),
    ];
    for (at, change) in changes.into_iter().enumerate() {
        let mut world = world();
        let mut desired = spec("payments", "limit", "5");
        let statement = world.requester_statement("ada", "r2", &desired);
        change(&mut desired);
        let submitted = submit(&mut world, desired, sign(statement, KEY));
        assert_eq!(submitted, "InvalidStamp", "change {at}");
    }
}

#[test]
fn review_stamp_is_bound_to_cluster_object_requester_and_digest() {
    let invalid = ["InvalidStamp"; 3];
    assert_eq!(review_with(|it| it.cluster_id = cluster_id("c2")), invalid);
    assert_eq!(review_with(|it| it.object_uid = "r2".to_owned()), invalid);
    assert_eq!(review_with(|it| it.requester = "eve".to_owned()), invalid);
    let other = Digest::of(b"other");
    assert_eq!(review_with(|it| it.digest = other), ["DigestMismatch"; 3]);
}

#[test]
fn review_stamp_is_bound_to_its_decision() {
    let decisions = [Decision::Approve, Decision::Reject, Decision::Withdraw];
    for carried in decisions {
        for decision in decisions {
            let mut world = world();
            let name = if carried == Decision::Withdraw { "ada" } else { "bob" };
            let mut statement = world.review_statement(name, "r1", carried);
            let mut command = stamped_review_command("r1", sign(statement.clone(), KEY));
            statement.decision = decision;
            let stamp = sign(statement, KEY);
            if let Command::ApproveRequest(review) | Command::RejectRequest(review) = &mut command {
                review.review = Review::Stamped(Box::new(stamp));
            } else if let Command::WithdrawRequest(withdraw) = &mut command {
                withdraw.cause = confman_core::proposal::WithdrawCause::ByRequester(Box::new(stamp));
            }
            let expected = if carried == decision { "ok" } else { "WrongDecision" };
            let result = result_label(&world.apply(command));
            assert_eq!(result, expected, "{decision} carried as {carried}");
        }
    }
}

type Forgery = fn(&mut GovernanceStatement);

#[test]
fn governance_stamp_is_bound_to_cluster_object_path_and_fields() {
    let changes: [(&str, Forgery); 5] = [
        ("cluster", |stamped| stamped.cluster_id = cluster_id("c2")),
        ("Kubernetes namespace", |stamped| {
            stamped.kubernetes_namespace = "apps".to_owned();
        }),
        ("name", |stamped| stamped.name = "other".to_owned()),
        ("path", |stamped| stamped.path = path("/other")),
        ("digest", |stamped| stamped.governance_digest = Digest::of(b"other")),
    ];
    for (what, change) in changes {
        let mut world = world();
        let mut statement = world.governance_statement("root", "/orders", "orders", &governance(&[]));
        change(&mut statement);
        let command = declare_namespace("orders", sign(statement, KEY), settings(governance(&[])));
        let result = result_label(&world.apply_declaration(&command));
        assert_eq!(result, "InvalidStamp", "{what}");
    }
}

type Alteration<'a> = &'a dyn Fn(&mut NamespaceSettings);

#[test]
fn governance_stamp_is_bound_to_webhooks_and_schema() {
    let hook = |url: &str| {
        let text = format!(r#"{{"name":"hook","url":"{url}","secret":"hook"}}"#);
        vec![serde_json::from_str(&text).expect("a target")]
    };
    let schema = |text: &str| Some(SchemaBinding::Inline(text.to_owned()));
    let mut desired = settings(governance(&[]));
    desired.webhooks = hook("https://hooks.example.org/");
    desired.governance.schema = schema("{}");
    let changes: [(&str, Alteration<'_>); 4] = [
        ("nothing", &|_| {}),
        ("another target", &|settings| {
            settings.webhooks = hook("https://evil.example/");
        }),
        ("no target", &|settings| settings.webhooks.clear()),
        ("another schema", &|settings| {
            settings.governance.schema = schema("true");
        }),
    ];
    for (what, change) in changes {
        let mut world = world();
        let mut command = world.declaration_with_settings("root", "/orders", "orders", desired.clone());
        change(&mut command.settings);
        let expected = if what == "nothing" { "ok" } else { "InvalidStamp" };
        let declared = world.apply(Command::DeclareNamespace(command));
        assert_eq!(result_label(&declared), expected, "{what}");
    }
}

#[test]
fn declaration_from_undelegated_namespace_is_rejected() {
    let mut world = world();
    let mut statement = world.governance_statement("root", "/orders", "orders", &governance(&[]));
    statement.kubernetes_namespace = "apps".to_owned();
    let mut command = declare_namespace("orders", sign(statement, KEY), settings(governance(&[])));
    command.claim.kubernetes_namespace = "apps".to_owned();
    assert_eq!(result_label(&world.apply_declaration(&command)), "NotDelegated");
}

/// One command for each use of a stamp, signed by `signer` under the ID `key_id`.
fn stamped_commands(world: &World, key_id: &str, signer: &str) -> Vec<Command> {
    let desired = spec("payments", "limit", "5");
    let requester = signed(world.requester_statement("ada", "r2", &desired), key_id, signer);
    let declared = world.governance_statement("root", "/orders", "orders", &governance(&[]));
    let key = StampKeyStatement {
        cluster_id: cluster_id("c1"),
        key: stamp_key("k2", Timestamp::from_millis(world.now.as_millis() + 1000)),
    };
    let declared = declare_namespace("orders", signed(declared, key_id, signer), settings(governance(&[])));
    let key = signed(key, key_id, signer);
    let mut commands = vec![
        submission(desired, requester),
        Command::DeclareNamespace(declared),
        Command::RegisterStampKey(RegisterStampKey { key }),
    ];
    for (name, decision) in REVIEWS {
        let review = signed(world.review_statement(name, "r1", decision), key_id, signer);
        commands.push(stamped_review_command("r1", review));
    }
    commands
}

fn signed<S: Statement>(statement: S, key_id: &str, signer: &str) -> Signed<S> {
    Signed::sign(statement, key_id, &signing_key(signer))
}

fn result_labels(world: &World, key_id: &str, signer: &str) -> Vec<String> {
    let commands = stamped_commands(world, key_id, signer).into_iter();
    commands
        .map(|command| result_label(&world.clone().apply(command)))
        .collect()
}

#[test]
fn every_stamp_needs_valid_signature_from_known_key() {
    let world = world();
    assert_eq!(result_labels(&world, KEY, KEY), ["ok"; 6]);
    assert_eq!(result_labels(&world, KEY, "mallory"), ["InvalidStamp"; 6]);
    assert_eq!(result_labels(&world, "mallory", "mallory"), ["UnknownStampKey"; 6]);
    assert_eq!(result_labels(&world, "mallory", KEY), ["UnknownStampKey"; 6]);
}

#[test]
fn stamps_are_valid_until_exact_key_expiry() {
    let mut world = world();
    let end = seconds(KEY_DAYS * 24 * 3600);
    world.now = end;
    assert_eq!(result_labels(&world, KEY, KEY), ["ok"; 6]);
    world.now = Timestamp::from_millis(end.as_millis() + 1);
    assert_eq!(result_labels(&world, KEY, KEY), ["StampKeyExpired"; 6]);
}

#[test]
fn expired_key_allows_description_edit_but_not_new_stamp() {
    let mut world = world();
    let statement = world.governance_statement("root", "/orders", "orders", &governance(&[]));
    let declare = |governance_stamp, display_name: &str| {
        let mut settings = settings(governance(&[]));
        settings.display_name = Some(display_name.to_owned());
        Command::DeclareNamespace(declare_namespace("orders", governance_stamp, settings))
    };
    let stamp = sign(statement.clone(), KEY);
    assert_eq!(result_label(&world.apply(declare(stamp.clone(), "Orders"))), "ok");
    world.now = seconds((KEY_DAYS + 1) * 24 * 3600);
    assert_eq!(result_label(&world.apply(declare(stamp, "All orders"))), "ok");
    let again = GovernanceStatement {
        time: world.now,
        ..statement
    };
    let result = result_label(&world.apply(declare(sign(again, KEY), "Orders")));
    assert_eq!(result, "StampKeyExpired");
}

#[test]
fn key_expiry_uses_log_time_despite_clock_skew() {
    let mut world = world();
    let command = register_key_command(stamp_key("k2", seconds(100)), KEY);
    world.apply(command).expect("a key");
    world.now = seconds(200);
    world.submit("ada", "r3", "3").expect("a submission");
    world.now = seconds(50);
    assert_eq!(result_labels(&world, "k2", "k2"), ["StampKeyExpired"; 6]);
}

/// The result of bob's approval of r1, changed after signing.
fn approve_tampered(alter: impl FnOnce(&mut Signed<ReviewStatement>)) -> String {
    let mut world = world();
    let mut review = sign(world.review_statement("bob", "r1", Decision::Approve), KEY);
    alter(&mut review);
    result_label(&world.apply(stamped_review_command("r1", review)))
}

#[test]
fn tampered_signature_is_rejected() {
    let alterations: [fn(&mut Vec<u8>); 4] = [
        |signature| signature[0] ^= 1,
        |signature| signature[63] ^= 0x80,
        |signature| signature.truncate(63),
        Vec::clear,
    ];
    for alter in alterations {
        assert_eq!(approve_tampered(|it| alter(&mut it.signature)), "InvalidStamp");
    }
}

#[test]
fn tampered_statement_is_rejected() {
    let alterations: [fn(&mut ReviewStatement); 5] = [
        |statement| statement.user.username = "carol".to_owned(),
        |statement| statement.user.groups.push("staff".to_owned()),
        |statement| statement.user.uid = Some("1".to_owned()),
        |statement| statement.comment = Some("fine".to_owned()),
        |statement| statement.time = seconds(1),
    ];
    for alter in alterations {
        assert_eq!(approve_tampered(|it| alter(&mut it.statement)), "InvalidStamp");
    }
}

#[test]
fn stamp_kinds_are_domain_separated() {
    let messages = [
        RequesterStatement::KIND,
        ReviewStatement::KIND,
        GovernanceStatement::KIND,
        StampKeyStatement::KIND,
    ];
    for (at, kind) in messages.iter().enumerate() {
        assert!(!messages[..at].contains(kind), "{kind} twice");
    }
    let statement = world().review_statement("bob", "r1", Decision::Approve);
    assert!(statement.message().starts_with(b"confman.io/review-stamp/v1\n{"));
}

#[test]
fn reused_nonce_is_rejected() {
    let mut world = world();
    let desired = spec("payments", "limit", "5");
    let mut statement = world.requester_statement("ada", "r2", &desired);
    statement.nonce = nonce("r1");
    let submitted = submit(&mut world, desired.clone(), sign(statement, KEY));
    assert_eq!(submitted, "StampReplayed");
    let first = spec("payments", "rate", "1000");
    let same = sign(world.requester_statement("ada", "r1", &first), KEY);
    let replayed = submit(&mut world, first, same);
    assert_eq!(replayed, "StampReplayed", "the very stamp of r1 under another uid");
    world.withdraw("ada", "r1").expect("a withdrawal");
    let mut statement = world.requester_statement("ada", "r2", &desired);
    statement.nonce = nonce("r1");
    let submitted = submit(&mut world, desired, sign(statement, KEY));
    assert_eq!(submitted, "StampReplayed", "after its request has ended");
}

#[test]
fn nonce_must_be_32_hex_digits() {
    for (given, expected) in [
        ("0123456789abcdef0123456789abcdef", "ok"),
        ("0123456789abcdef0123456789abcde", "InvalidStamp"),
        ("0123456789abcdef0123456789abcdef0", "InvalidStamp"),
        ("0123456789abcdef0123456789abcdeg", "InvalidStamp"),
        ("", "InvalidStamp"),
    ] {
        let submitted = submit_with(|statement| given.clone_into(&mut statement.nonce));
        assert_eq!(submitted, expected, "{given:?}");
    }
}
