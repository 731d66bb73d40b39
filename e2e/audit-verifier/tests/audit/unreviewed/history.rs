//! Plays histories with `minApprovers: 0` or an owner, and checks who may publish without an approval.

use confman_core::access::Role;
use confman_core::audit::{AuditAction, AuditEvent};
use confman_core::cluster::{ClusterGovernance, NEWEST_VERSION};
use confman_core::ids::{Period, StandbyName};
use confman_core::namespace::{Channels, Governance, PublishMode, Workflow};
use confman_core::proposal::{ActivateStandby, Command, GovernCluster, PublishWaiting};
use confman_core::publish_request::{Decision, PublishingOptions, RequestSpec};
use confman_core::stamp::GovernanceStatement;
use confman_testing::builders::{
    KEY, UNREVIEWED, caller, governance, http_review_command, initialise_at, put_entry_command, request_id, seconds,
    sign, spec, stamp_key, subject, workflow,
};
use confman_testing::world::World;
use proptest::prelude::*;
use proptest::sample::select;

/// By the ordinary rules, this user is no person.
pub(super) const OWNER: &str = "system:admin";
const OWNER_SUBJECT: &str = "user:system:admin";
const NO_APPROVERS: Workflow = Workflow {
    min_approvers: 0,
    ..UNREVIEWED
};

/// A number names a request, counting back from the latest.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Step {
    Submit(&'static str, PublishingOptions),
    Review(&'static str, usize, Decision),
    Activate(&'static str, usize),
    /// Sets the workflow of `/payments`, and the publisher that it has besides a machine.
    Govern(&'static str, Option<Workflow>, &'static str),
    EnableReview,
    /// After this many seconds, the leader publishes or expires whatever is due.
    Wait(u32),
}

#[derive(Clone, Debug)]
pub(crate) struct History {
    pub(super) has_owner: bool,
    pub(super) steps: Vec<Step>,
}

pub(super) fn expiring() -> PublishingOptions {
    PublishingOptions {
        expires_after: Some(Period::from_secs(60)),
        ..PublishingOptions::default()
    }
}

pub(super) fn standby() -> PublishingOptions {
    PublishingOptions {
        standby: Some(StandbyName::parse("off").expect("a name")),
        available_for: Some(Period::from_secs(1000)),
        ..expiring()
    }
}

pub(crate) fn any_history() -> impl Strategy<Value = History> {
    let actor = || {
        select(vec![
            OWNER,
            OWNER,
            "ada",
            "bob",
            "ann",
            "ruth",
            "system:serviceaccount:ci:bot",
        ])
    };
    let undoable = PublishingOptions {
        undo_window: Some(Period::from_secs(600)),
        ..PublishingOptions::default()
    };
    let options = select(vec![PublishingOptions::default(), undoable, expiring(), standby()]);
    let decision = select(vec![
        Decision::Approve,
        Decision::Publish,
        Decision::Undo,
        Decision::Withdraw,
    ]);
    let manual = Workflow {
        publish: Some(PublishMode::Manual),
        ..NO_APPROVERS
    };
    let rules = prop::option::of(select(vec![NO_APPROVERS, manual, UNREVIEWED, workflow(1)]));
    let settings = (select(vec![OWNER, "ann"]), rules, select(vec!["ada", "bob"]));
    let step = prop_oneof![
        10 => (actor(), options).prop_map(|(who, options)| Step::Submit(who, options)),
        8 => (actor(), 0..2_usize, decision).prop_map(|(who, which, decision)| Step::Review(who, which, decision)),
        5 => (actor(), 0..2_usize).prop_map(|(who, which)| Step::Activate(who, which)),
        5 => settings.prop_map(|(who, rules, publisher)| Step::Govern(who, rules, publisher)),
        1 => Just(Step::EnableReview),
        10 => (0..60_u32).prop_map(Step::Wait),
    ];
    (any::<bool>(), prop::collection::vec(step, 20..60)).prop_map(|(has_owner, steps)| History { has_owner, steps })
}

pub(crate) fn play(history: &History) -> World {
    let mut world = start(history.has_owner);
    for step in &history.steps {
        if let Step::Wait(period) = step {
            world.now = Period::from_secs(*period).end_from(world.now);
        }
        for command in commands(&world, *step) {
            let known = world.state.audit().len();
            let was_review_off = !cluster_governance(&world).root_admins.contains(&subject("ruth"));
            world.propose_validated(command, None);
            for event in &world.state.audit()[known..] {
                let Some(requester) = unapproved_requester(&world, event) else {
                    continue;
                };
                let is_allowed = if event.resource.key.is_some() {
                    // No step loosens `/`, so nothing is exempt once an owner has turned review on.
                    (was_review_off || !history.has_owner) && can_write_directly(&world, &requester)
                } else {
                    was_review_off && requester == OWNER_SUBJECT
                };
                assert!(is_allowed, "{requester} alone published {event:#?} in {history:?}");
            }
        }
    }
    world
}

/// If `event` publishes a request that nobody else has approved, returns who submitted it.
fn unapproved_requester(world: &World, event: &AuditEvent) -> Option<String> {
    let is_publication = event.change.is_some() && event.action != AuditAction::ConfigRolledBack;
    let own = event.workflow.as_ref().filter(|_| is_publication)?;
    let is_related = |other: &AuditEvent| {
        let other = other.workflow.as_ref();
        other.is_some_and(|it| {
            it.request_id == own.request_id || (it.options.standby.is_some() && it.digest == own.digest)
        })
    };
    let related = || world.state.audit().iter().filter(|other| is_related(other));
    let requester = &related().next().expect("a submission").actor.principal;
    let is_approved = related().any(|it| it.action == AuditAction::RequestApproved && it.actor.principal != *requester);
    (!is_approved).then(|| requester.to_string())
}

/// Publishing a value changes nobody's rights, so the state after it tells.
fn can_write_directly(world: &World, principal: &str) -> bool {
    let write = put_entry_command(principal, "/payments", "probe", "1");
    world.clone().apply(write).is_ok()
}

fn start(has_owner: bool) -> World {
    let admins: &[&str] = if has_owner { &[OWNER_SUBJECT] } else { &["root", "ruth"] };
    let floor = Workflow {
        channels: Some(Channels::BOTH),
        ..NO_APPROVERS
    };
    let key = stamp_key(KEY, seconds(86_400));
    let mut bootstrap = initialise_at(NEWEST_VERSION, "c1", admins, floor, Some(key));
    if let Command::InitialiseCluster(command) = &mut bootstrap {
        command.identity.owner = has_owner.then(|| subject(OWNER_SUBJECT));
    }
    let mut world = World::empty();
    world.apply(bootstrap).expect("a bootstrap");
    let admin = if has_owner { OWNER } else { "root" };
    world
        .declare(admin, "/payments", "payments", payments(None, "bob"))
        .expect("a declaration");
    world
}

fn payments(workflow: Option<Workflow>, publisher: &str) -> Governance {
    let roles: &[(Role, &[&str])] = &[
        (Role::Editor, &["ada", "bob"]),
        (Role::Publisher, &[publisher, "serviceaccount:ci/bot"]),
        (Role::Admin, &["ann"]),
    ];
    Governance {
        workflow,
        ..governance(roles)
    }
}

fn cluster_governance(world: &World) -> ClusterGovernance {
    ClusterGovernance::in_force(&world.cluster(), &world.namespace("/").expect("the root"))
}

fn commands(world: &World, step: Step) -> Vec<Command> {
    let id = |which: usize| {
        let events = world.state.audit().iter().rev();
        let submission = events
            .filter(|it| it.action == AuditAction::RequestSubmitted)
            .nth(which);
        submission
            .and_then(|it| it.workflow.as_ref())
            .map_or("r0", |it| it.request_id.as_str())
    };
    let command = match step {
        Step::Submit(who, options) => {
            let text = world.log.len().to_string();
            let wanted = RequestSpec {
                more: spec("", "limit", &text).changes().collect(),
                options,
                ..spec("payments", "rate", &text)
            };
            Command::SubmitRequest(world.submission(who, &format!("r{text}"), wanted))
        }
        Step::Review(who, which, decision) => http_review_command(
            id(which),
            caller(who),
            &world.review_statement(who, id(which), decision),
        ),
        Step::Activate(who, which) => Command::ActivateStandby(ActivateStandby {
            actor: caller(who),
            request_id: request_id(id(which)),
            duration: None,
            is_end: false,
            comment: None,
            verdict: None,
        }),
        Step::Govern(who, rules, publisher) => {
            Command::DeclareNamespace(world.declaration(who, "/payments", "payments", payments(rules, publisher)))
        }
        Step::EnableReview => enable_review(world),
        Step::Wait(_) => {
            let ids = world.state.requests().map(|request| request.id.clone());
            let trigger = |request_id| PublishWaiting {
                request_id,
                verdict: None,
                refusal: None,
            };
            return ids.map(trigger).map(Command::PublishWaiting).collect();
        }
    };
    vec![command]
}

fn enable_review(world: &World) -> Command {
    let mut governance = cluster_governance(world);
    governance.identity.owner = None;
    governance.root_admins.extend(["root", "ruth"].map(subject));
    let statement = GovernanceStatement {
        governance_digest: governance.digest(),
        previous: world.cluster().governance_stamp,
        ..world.governance_statement(OWNER, "/", "main", &Governance::inherited())
    };
    let stamp = sign(statement, KEY);
    Command::GovernCluster(GovernCluster {
        governance,
        stamp,
        is_immediate: true,
    })
}
