//! Boundary tests: each limit accepts its maximum and rejects one more.

use confman_core::access::Role;
use confman_core::cluster::NEWEST_VERSION;
use confman_core::deploy::DEPLOYS_LABEL;
use confman_core::namespace::{Claim, NamespaceSettings, Workflow};
use confman_core::proposal::{Command, InitialiseCluster};
use confman_core::publish_request::{Decision, KeyChange, Operation, RequestSpec};
use confman_core::rollout_settings::SAFEGUARDS_LABEL;
use confman_core::stamp::{RequesterStatement, StampedUser};
use confman_core::value::ConfigValue;
use confman_testing::builders::{
    KEY, KEY_DAYS, declare_namespace, governance, initialise, key, register_key_command, result_label, seconds,
    settings, sign, spec, stamp_key, stamped_review_command, subject, user, value, workflow,
};
use confman_testing::world::World;

fn text(bytes: usize) -> String {
    "x".repeat(bytes)
}

fn submit(change: impl FnOnce(&mut RequestSpec)) -> String {
    let mut wanted = spec("payments", "rate", "1");
    change(&mut wanted);
    result_label(&World::with_payments(workflow(1)).submit_spec("ada", "r1", wanted))
}

fn declare(change: impl FnOnce(&mut NamespaceSettings)) -> String {
    let mut world = World::new();
    let mut settings = settings(governance(&[]));
    change(&mut settings);
    let command = world.declaration_with_settings("root", "/payments", "payments", settings);
    result_label(&world.apply(Command::DeclareNamespace(command)))
}

fn comment(bytes: usize, decision: Decision) -> String {
    let mut world = World::with_request(workflow(1));
    let name = if decision == Decision::Withdraw { "ada" } else { "bob" };
    let mut statement = world.review_statement(name, "r1", decision);
    statement.comment = Some(text(bytes));
    result_label(&world.apply(stamped_review_command("r1", sign(statement, KEY))))
}

fn bootstrap(change: impl FnOnce(&mut InitialiseCluster)) -> String {
    let mut world = World::empty();
    let key = stamp_key(KEY, seconds(KEY_DAYS * 24 * 3600));
    let mut command = initialise("c1", &["root"], workflow(1), Some(key));
    if let Command::InitialiseCluster(initialise) = &mut command {
        change(initialise);
    }
    result_label(&world.apply(command))
}

fn assert_limit(limit: usize, outcome: impl Fn(usize) -> String) {
    assert_eq!(outcome(limit), "ok", "at the limit {limit}");
    assert_eq!(outcome(limit + 1), "InvalidField", "above the limit {limit}");
}

#[test]
fn requested_value_may_have_1_mib_from_cluster_version_six() {
    let mut wanted = spec("payments", "rate", "1");
    wanted.value = Some(ConfigValue::from_text(&text(1 << 20)).expect("a value"));
    for (version, expected) in [(5, "InvalidField"), (6, "ok"), (NEWEST_VERSION, "ok")] {
        let mut world = World::with_payments_at(version, workflow(1));
        assert_eq!(result_label(&world.submit_spec("ada", "r1", wanted.clone())), expected);
    }
}

#[test]
fn requested_value_is_limited_to_128_kib_before_cluster_version_six() {
    let submit = |value| {
        let wanted = RequestSpec {
            value: Some(value),
            ..spec("payments", "rate", "1")
        };
        result_label(&World::with_payments_at(5, workflow(1)).submit_spec("ada", "r1", wanted))
    };
    assert_limit(128 * 1024, |bytes| submit(value(&text(bytes))));
    assert_limit(128 * 1024, |bytes| {
        submit(ConfigValue::from_bytes(vec![0; bytes]).expect("a value"))
    });
}

#[test]
fn put_requires_value_and_accepts_null() {
    assert_eq!(submit(|spec| spec.value = None), "InvalidField");
    assert_eq!(submit(|spec| spec.value = Some(value("null"))), "ok");
    let submitted = submit(|spec| spec.value = Some(ConfigValue::from_text("").expect("a value")));
    assert_eq!(submitted, "ok");
}

#[test]
fn reason_and_comment_are_limited_to_2_kib() {
    assert_limit(2048, |bytes| submit(|spec| spec.reason = Some(text(bytes))));
    for decision in [Decision::Approve, Decision::Reject, Decision::Withdraw] {
        assert_limit(2048, |bytes| comment(bytes, decision));
    }
}

#[test]
fn limits_count_bytes_not_characters() {
    assert_eq!(submit(|spec| spec.reason = Some("ü".repeat(1024))), "ok");
    assert_eq!(submit(|spec| spec.reason = Some("ü".repeat(1025))), "InvalidField");
}

#[test]
fn on_behalf_of_is_limited_to_16_users() {
    assert_limit(16, |people| {
        submit(|spec| spec.on_behalf_of = (0..people).map(|at| format!("u{at}")).collect())
    });
    assert_limit(256, |bytes| submit(|spec| spec.on_behalf_of.extend([text(bytes)])));
}

#[test]
fn huge_expected_version_is_rejected_as_mismatch() {
    for expected in [1, (1 << 53) - 1, 1 << 53, (1 << 53) + 1, u64::MAX] {
        let submitted = submit(|spec| spec.expected_version = Some(expected));
        assert_eq!(submitted, "VersionMismatch", "{expected}");
    }
    assert_eq!(submit(|spec| spec.expected_version = Some(0)), "ok");
}

#[test]
fn expected_versions_beyond_double_precision_have_distinct_digests() {
    let digest = |expected| {
        let mut wanted = spec("payments", "rate", "1");
        wanted.expected_version = Some(expected);
        confman_core::publish_request::spec_digest(&wanted)
    };
    assert_ne!(digest(1 << 53), digest((1 << 53) + 1));
}

#[test]
fn descriptive_settings_have_limits() {
    assert_limit(128, |bytes| {
        declare(|settings| settings.display_name = Some(text(bytes)))
    });
    assert_limit(2048, |bytes| {
        declare(|settings| settings.description = Some(text(bytes)))
    });
    assert_limit(256, |bytes| {
        declare(|settings| settings.governance.owner = Some(text(bytes)))
    });
}

#[test]
fn roles_are_limited_to_256_subjects() {
    assert_limit(256, |count| {
        declare(|settings| {
            let subjects = |range: std::ops::Range<usize>| range.map(|at| subject(&format!("u{at}"))).collect();
            settings.governance.roles.insert(Role::Viewer, subjects(0..100));
            settings.governance.roles.insert(Role::Admin, subjects(100..count));
        })
    });
}

#[test]
fn min_approvers_must_be_1_to_16() {
    for (min, expected) in [
        (0, "InvalidField"),
        (1, "ok"),
        (16, "ok"),
        (17, "InvalidField"),
        (255, "InvalidField"),
    ] {
        let declared = declare(|settings| settings.governance.workflow = Some(workflow(min)));
        assert_eq!(declared, expected, "{min}");
        let initialised = bootstrap(|command| command.workflow = workflow(min));
        assert_eq!(initialised, expected, "{min} at bootstrap");
    }
    assert_eq!(Workflow::MAX_APPROVERS, 16);
}

#[test]
fn bootstrap_requires_1_to_64_admins() {
    let admins = |count: usize| (0..count).map(|at| subject(&format!("u{at}"))).collect::<Vec<_>>();
    assert_limit(64, |count| bootstrap(|command| command.root_admins = admins(count)));
    assert_eq!(bootstrap(|command| command.root_admins.clear()), "InvalidField");
}

#[test]
fn invalid_kubernetes_names_are_rejected() {
    let long = "n".repeat(253);
    for (name, expected) in [
        (long.as_str(), "ok"),
        (&format!("{long}n"), "InvalidField"),
        ("", "InvalidField"),
        ("a/b", "InvalidField"),
        ("a b", "InvalidField"),
        ("a\u{0}b", "InvalidField"),
        ("ü", "InvalidField"),
    ] {
        let results = [
            ("cluster", bootstrap(|command| name.clone_into(&mut command.name))),
            (
                "namespace",
                bootstrap(|it| name.clone_into(&mut it.kubernetes_namespace)),
            ),
            ("object", claim_with(|claim| name.clone_into(&mut claim.name))),
            ("uid", claim_with(|claim| name.clone_into(&mut claim.uid))),
            ("request", submit_with(|statement| name.clone_into(&mut statement.name))),
        ];
        for (what, result) in results {
            assert_eq!(result, expected, "{what} {name:?}");
        }
    }
}

fn claim_with(change: impl FnOnce(&mut Claim)) -> String {
    let mut world = World::new();
    let mut claim = confman_testing::builders::claim("payments");
    change(&mut claim);
    let governance = governance(&[]);
    let statement = world.governance_statement("root", "/payments", &claim.name, &governance);
    let mut command = declare_namespace("payments", sign(statement, KEY), settings(governance));
    command.claim = claim;
    result_label(&world.apply_declaration(&command))
}

#[test]
fn stamp_key_needs_valid_id_and_public_key() {
    let register = |key_id: &str, public: Option<Vec<u8>>| {
        let mut key = stamp_key(key_id, seconds(100));
        key.public_key = public.unwrap_or(key.public_key);
        result_label(&World::new().apply(register_key_command(key, KEY)))
    };
    assert_limit(64, |length| register(&"k".repeat(length), None));
    assert_eq!(register("K-1._z", None), "ok");
    for bad in ["", "a b", "a/b", "ü"] {
        assert_eq!(register(bad, None), "InvalidField", "{bad:?}");
    }
    // The point of order one would accept forged signatures, and 2 is not the y coordinate of any point.
    let mut identity = vec![0; 32];
    identity[0] = 1;
    let mut no_point = vec![0; 32];
    no_point[0] = 2;
    for bad in [Vec::new(), vec![1; 31], vec![1; 33], identity, no_point] {
        assert_eq!(register("k2", Some(bad.clone())), "InvalidField", "{bad:?}");
    }
    assert_eq!(register(KEY, None), "InvalidField", "the name is taken by another key");
}

#[test]
fn stamp_key_lifetime_is_limited_to_90_days() {
    let day = 24 * 3600;
    for (name, end, expected) in [
        ("ended", 0, "StampKeyExpired"),
        ("short", 1, "ok"),
        ("longest", 90 * day, "ok"),
        ("too-long", 90 * day + 1, "InvalidField"),
    ] {
        let registered = World::new().apply(register_key_command(stamp_key(name, seconds(end)), KEY));
        assert_eq!(result_label(&registered), expected, "{name}");
    }
}

fn submit_with(change: impl FnOnce(&mut RequesterStatement)) -> String {
    let mut world = World::with_payments(workflow(1));
    let wanted = spec("payments", "rate", "1");
    let mut statement = world.requester_statement("ada", "r1", &wanted);
    change(&mut statement);
    let mut command = world.submission("ada", "r1", wanted);
    command.requester = sign(statement, KEY);
    result_label(&world.apply(Command::SubmitRequest(command)))
}

#[test]
fn stamped_user_needs_valid_names_and_at_most_200_groups() {
    let groups = |count: usize| (0..count).map(|at| format!("g{at}")).collect::<Vec<_>>();
    let with = |username: &str, groups: Vec<String>| StampedUser {
        groups,
        ..user(username)
    };
    let long = "g".repeat(256);
    let cases = [
        (with("ada", groups(200)), "ok"),
        (with("ada", groups(201)), "InvalidStamp"),
        (with("ada", vec![long.clone()]), "ok"),
        (with("ada", vec![format!("{long}g")]), "InvalidStamp"),
        (with("ada", vec![String::new()]), "InvalidStamp"),
        (with("ada", vec!["a\nb".to_owned()]), "InvalidStamp"),
        (with("", Vec::new()), "InvalidStamp"),
        (with("a\u{0}da", Vec::new()), "InvalidStamp"),
        (with(&"u".repeat(256), Vec::new()), "Forbidden"),
        (with(&"u".repeat(257), Vec::new()), "InvalidStamp"),
        (with("oidc/ada", Vec::new()), "Forbidden"),
    ];
    for (user, expected) in cases {
        let submitted = submit_with(|statement| statement.user = user.clone());
        assert_eq!(submitted, expected, "{user:?}");
    }
}

#[test]
fn stamp_allows_200_groups_from_cluster_version_2() {
    for (version, count, expected) in [
        (1, 64, "ok"),
        (1, 65, "InvalidStamp"),
        (2, 200, "ok"),
        (2, 201, "InvalidStamp"),
    ] {
        let mut world = World::with_payments_at(version, workflow(1));
        let groups: Vec<_> = (0..count).map(|at| format!("+g{at}")).collect();
        let command = world.submission(&format!("ada{}", groups.concat()), "r1", spec("payments", "rate", "1"));
        assert_eq!(result_label(&world.apply(Command::SubmitRequest(command))), expected);
    }
}

#[test]
fn values_of_a_request_are_limited_to_4_mib_in_total() {
    assert_limit(4 << 20, |bytes| {
        let share = |part: usize| bytes / 5 + if part == 0 { bytes % 5 } else { 0 };
        let changes = (0..5).map(|part| KeyChange {
            key: key(&format!("part-{part}")),
            operation: Operation::Put,
            value: Some(ConfigValue::from_bytes(vec![0; share(part)]).expect("a value")),
            expected_version: None,
            to_version: None,
            draft: None,
        });
        submit(|spec| *spec = RequestSpec::from_changes("payments".to_owned(), changes).expect("changes"))
    });
}

#[test]
fn labels_with_settings_have_limits() {
    for (label, limit) in [(SAFEGUARDS_LABEL, 128 << 10), (DEPLOYS_LABEL, 64 << 10)] {
        assert_limit(limit, |bytes| {
            let padded = format!("{{{}}}", " ".repeat(bytes - 2));
            declare(|settings| settings.labels = [(label.to_owned(), padded)].into())
        });
    }
}
