//! Tests the permission table, by trying every action and command with every role.

use confman_core::access::{Action, Role, allows};
use confman_core::api_key::{ApiKeyRecord, KeyScope};
use confman_core::digest::Digest;
use confman_core::namespace::{ConfigNamespace, Governance, is_authorized};
use confman_core::outcome::Rejection;
use confman_core::principal::{Actor, Principal};
use confman_core::proposal::{Command, IssueApiKey, Precondition, PutDraft, PutSchema};
use confman_core::publish_request::Decision;
use confman_core::secret_access::may_read_secrets;
use confman_core::state::Change;
use confman_testing::builders::{
    UNREVIEWED, caller, governance, key, path, put_entry_command, put_namespace_command, result_label, seconds,
    settings, spec, subject, user, value,
};
use confman_testing::world::World;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum GrantLocation {
    Own,
    /// In its parent, which it inherits from.
    Parent,
    /// In its parent, which it does not inherit from.
    ParentCut,
    /// In `/`, which it inherits from by way of its parent.
    Root,
    /// In `/`, which it does not inherit from.
    RootCut,
}

const LOCATIONS: [GrantLocation; 5] = [
    GrantLocation::Own,
    GrantLocation::Parent,
    GrantLocation::ParentCut,
    GrantLocation::Root,
    GrantLocation::RootCut,
];

/// Which of the [`LETTERS`] may perform each action, with one column for each of [`LOCATIONS`].
#[rustfmt::skip]
const TABLE: [(Action, [&str; 5]); 9] = [
    (Action::ReadPublished,   ["VSEPA", "VSEPA", "-----", "VSEPA", "----A"]),
    (Action::ReadDrafts,      ["--EPA", "--EPA", "-----", "--EPA", "----A"]),
    (Action::EditDraft,       ["--EPA", "--EPA", "-----", "--EPA", "----A"]),
    (Action::Submit,          ["--EPA", "--EPA", "-----", "--EPA", "----A"]),
    (Action::Review,          ["---PA", "---PA", "-----", "---PA", "----A"]),
    (Action::Publish,         ["---PA", "---PA", "-----", "---PA", "----A"]),
    (Action::Rollback,        ["---PA", "---PA", "-----", "---PA", "----A"]),
    (Action::Govern,          ["----A", "----A", "-----", "----A", "----A"]),
    (Action::DeleteNamespace, ["----A", "----A", "-----", "----A", "----A"]),
];

/// The same table for whole commands.
#[rustfmt::skip]
const COMMANDS: [(&str, [&str; 5]); 10] = [
    ("submit",        ["--EPA", "--EPA", "-----", "--EPA", "----A"]),
    ("approve",       ["---PA", "---PA", "-----", "---PA", "----A"]),
    ("reject",        ["---PA", "---PA", "-----", "---PA", "----A"]),
    ("write",         ["---PA", "---PA", "-----", "---PA", "----A"]),
    ("tighten",       ["----A", "----A", "-----", "----A", "----A"]),
    ("declare below", ["----A", "----A", "-----", "----A", "----A"]),
    ("draft",         ["--EPA", "--EPA", "-----", "--EPA", "----A"]),
    ("make below",    ["----A", "----A", "-----", "----A", "----A"]),
    ("store schema",  ["----A", "----A", "-----", "----A", "----A"]),
    ("issue key",     ["----A", "----A", "-----", "----A", "----A"]),
];

const LETTERS: [(Role, &str); 5] = [
    (Role::Viewer, "V"),
    (Role::SecretReader, "S"),
    (Role::Editor, "E"),
    (Role::Publisher, "P"),
    (Role::Admin, "A"),
];

/// The letter of each role for which `is_allowed` is true, and a dash for the others.
fn letters(is_allowed: impl Fn(Role) -> bool) -> String {
    LETTERS
        .iter()
        .map(|(role, letter)| if is_allowed(*role) { letter } else { "-" })
        .collect()
}

/// The base governance of `/a/b`, before the role under test is granted: ada edits and bob publishes.
fn base_governance(inherit: bool) -> Governance {
    Governance {
        inherit,
        ..governance(&[(Role::Editor, &["ada"]), (Role::Publisher, &["bob"])])
    }
}

/// Grants a role directly in the state, since granting it by command would need approval.
fn assign(world: &mut World, at: &str, role: Role, holder: &str) {
    let mut namespace = stored(world, at);
    let roles = &mut namespace.settings.governance.roles;
    roles.entry(role).or_default().insert(subject(holder));
    world.state.commit(vec![Change::PutNamespace(Box::new(namespace))]);
}

/// `/`, `/a` and `/a/b`, where `holder` has `role` at `location`, and ada's request r1 in `/a/b` is pending.
fn world(location: GrantLocation, role: Role, holder: &str) -> World {
    let mut world = World::with_floor(UNREVIEWED);
    let inherits = match location {
        GrantLocation::Own | GrantLocation::Parent | GrantLocation::Root => true,
        GrantLocation::ParentCut | GrantLocation::RootCut => false,
    };
    world.add_namespace("/a", governance(&[]));
    world.add_namespace("/a/b", base_governance(inherits));
    let granted_at = match location {
        GrantLocation::Own => "/a/b",
        GrantLocation::Parent | GrantLocation::ParentCut => "/a",
        GrantLocation::Root | GrantLocation::RootCut => "/",
    };
    assign(&mut world, granted_at, role, holder);
    world
        .submit_spec("ada", "r1", spec("b", "rate", "1"))
        .expect("a submission");
    world
}

fn stored(world: &World, at: &str) -> ConfigNamespace {
    ConfigNamespace::clone(&world.namespace(at).expect("it exists"))
}

fn lineage(world: &World) -> Vec<ConfigNamespace> {
    ["/a/b", "/a", "/"].iter().map(|at| stored(world, at)).collect()
}

#[test]
fn table_covers_every_action_and_role() {
    let named: Vec<Action> = TABLE.iter().map(|(action, _)| *action).collect();
    assert_eq!(named, Action::ALL);
    assert_eq!(LETTERS.map(|(role, _)| role), Role::ALL);
}

#[test]
fn role_permissions_match_table() {
    for (action, expected) in TABLE {
        assert_eq!(letters(|role| allows(role, action)), expected[0], "{action}");
    }
}

#[test]
fn role_inheritance_matches_table() {
    for (at, location) in LOCATIONS.into_iter().enumerate() {
        for holder in ["zoe", "group:staff", "serviceaccount:ci/bot", "key:reader"] {
            let mut actor = Actor::new(subject(holder));
            if holder == "group:staff" {
                actor = Actor::new(Principal::user("zoe"));
                actor.groups.insert(subject(holder));
            }
            let lineages = Role::ALL.map(|role| lineage(&world(location, role, holder)));
            for (action, expected) in TABLE {
                let is_allowed = |role: Role| is_authorized(&lineages[role as usize], &actor, action);
                assert_eq!(letters(is_allowed), expected[at], "{action} by {holder}, {location:?}");
            }
        }
    }
}

#[test]
fn secrets_need_secret_reader_or_a_machine_with_viewer() {
    for (holder, location, expected) in [
        ("zoe", GrantLocation::Parent, "-S---"),
        ("key:app", GrantLocation::Parent, "VS---"),
        ("serviceaccount:ci/bot", GrantLocation::Own, "VS---"),
        ("user:anonymous/anonymous", GrantLocation::Own, "-----"),
        ("key:app", GrantLocation::RootCut, "-----"),
    ] {
        let actor = Actor::new(subject(holder));
        let reads_secrets = |role: Role| {
            let world = world(location, role, holder);
            may_read_secrets(&world.cluster(), &lineage(&world), &actor, &actor)
        };
        assert_eq!(letters(reads_secrets), expected, "{holder}, {location:?}");
    }
}

#[test]
fn strongest_of_several_roles_applies() {
    let mut world = world(GrantLocation::Own, Role::Viewer, "zoe");
    let zoe = Actor::new(Principal::user("zoe"));
    assert!(!is_authorized(&lineage(&world), &zoe, Action::Review));
    assign(&mut world, "/a", Role::Publisher, "zoe");
    let may = |action| is_authorized(&lineage(&world), &zoe, action);
    assert!(may(Action::Review), "a weaker role below takes nothing away");
    assert!(!may(Action::Govern), "two roles do not add up to a stronger one");
}

#[test]
fn subject_without_role_is_denied_everything() {
    let world = world(GrantLocation::Own, Role::Admin, "zoe");
    for stranger in ["yan", "Zoe", "zoe ", "group:zoe", "user:oidc/zoe", "key:zoe"] {
        let actor = Actor::new(Principal::parse(stranger).unwrap_or_else(|_| Principal::user(stranger)));
        for action in Action::ALL {
            assert!(!is_authorized(&lineage(&world), &actor, action), "{stranger}: {action}");
        }
    }
}

fn over_http_command(name: &str, command: &str) -> Command {
    let actor = caller(name);
    match command {
        "draft" => Command::PutDraft(PutDraft {
            actor,
            namespace: path("/a/b"),
            key: key("rate"),
            value: value("4"),
            is_deletion: false,
            expected_version: None,
            expected: Precondition::Any,
            verdict: None,
        }),
        "make below" => put_namespace_command(name, "/a/b/d", settings(governance(&[]))),
        "store schema" => Command::PutSchema(PutSchema {
            actor,
            path: path("/a/b"),
            text: "{}".to_owned(),
            expected_revision: None,
        }),
        "issue key" => Command::IssueApiKey(IssueApiKey {
            key: ApiKeyRecord {
                name: "a/b/reader".to_owned(),
                hash: Digest::of(b"reader"),
                environment: "test".to_owned(),
                scope: KeyScope {
                    namespace: Some(path("/a/b")),
                    read_only: true,
                },
                created_by: actor.principal.clone(),
                created_at: seconds(0),
                expires_at: None,
                revoked_at: None,
            },
            actor,
        }),
        other => unreachable!("nobody tries to {other}"),
    }
}

fn attempt(world: &mut World, name: &str, command: &str) -> String {
    let result = match command {
        "submit" => world.submit_spec(name, "r2", spec("b", "limit", "2")),
        "approve" => world.review(name, "r1", Decision::Approve),
        "reject" => world.review(name, "r1", Decision::Reject),
        "write" => world.apply(put_entry_command(name, "/a/b", "other", "3")),
        "tighten" => {
            let mut tighter = stored(world, "/a/b").settings.governance;
            tighter.workflow = Some(confman_testing::builders::workflow(3));
            world.declare(name, "/a/b", "b", tighter)
        }
        "declare below" => world.declare(name, "/a/b/c", "c", governance(&[])),
        over_http => world.apply(over_http_command(name, over_http)),
    };
    if let Err(Rejection::Forbidden {
        principal, namespace, ..
    }) = &result
    {
        assert_eq!(principal.name, user(name).actor().principal.name);
        assert_eq!(namespace, &path("/a/b"));
    }
    result_label(&result)
}

#[test]
fn command_permissions_match_table() {
    for (command, expected) in COMMANDS {
        for (at, location) in LOCATIONS.into_iter().enumerate() {
            for (holder, name) in [("zoe", "zoe"), ("group:staff", "zoe+staff")] {
                let outcome = |role| match attempt(&mut world(location, role, holder), name, command).as_str() {
                    "ok" => true,
                    "Forbidden" => false,
                    other => unreachable!("{command} by {role} {name}, {location:?}: {other}"),
                };
                assert_eq!(letters(outcome), expected[at], "{command} by {name}, {location:?}");
            }
        }
    }
}

#[test]
fn only_requester_may_withdraw_regardless_of_role() {
    for role in Role::ALL {
        let mut world = world(GrantLocation::Own, role, "zoe");
        assert_eq!(result_label(&world.withdraw("zoe", "r1")), "InvalidStamp", "{role}");
    }
    let mut world = world(GrantLocation::Own, Role::Viewer, "zoe");
    let mut without_ada = stored(&world, "/a/b");
    without_ada.settings.governance.roles.remove(&Role::Editor);
    world.state.commit(vec![Change::PutNamespace(Box::new(without_ada))]);
    assert_eq!(result_label(&world.withdraw("ada", "r1")), "ok", "also without a role");
}
