//! Proptest strategies for random histories of actions by users, machines and forgers, through objects and over HTTP.
//! They use four namespaces and two keys, and most actors lack the required role.

use confman_core::entry::EntryMeta;
use confman_core::namespace::{Channels, PublishMode, Workflow};
use confman_core::publish_request::Decision;
use proptest::prelude::*;

use crate::builders::{UNREVIEWED, workflow};

/// Every actor, with the groups that they log in with.
pub const PEOPLE: [&str; 12] = [
    "ada",
    "eve",
    "bob",
    "carol",
    "dan",
    "ann",
    "root",
    "zoe+reviewers",
    "bob+reviewers+staff",
    "ada+developers",
    "system:serviceaccount:ci:bot",
    "kubernetes-admin+reviewers",
];
const ANN: usize = 5;
const ROOT: usize = 6;
/// The path of each namespace and the object that declares it. The last one is created over HTTP.
pub const NAMESPACES: [(&str, &str); 4] = [("/pay", "pay"), ("/pay/eu", "eu"), ("/alone", "alone"), ("/web", "web")];
/// The aliases that a history can add, as (login, person).
pub(crate) const ALIASES: [(&str, &str); 4] = [
    ("user:eve", "user:ada"),
    ("user:dan", "user:carol"),
    ("user:bob", "user:rob"),
    ("user:zoe", "user:ann"),
];
pub(crate) const KEYS: [&str; 2] = ["rate", "limit"];
pub(crate) const SUBJECTS: [&str; 6] = ["bob", "carol", "dan", "ada", "group:reviewers", "group:developers"];

#[derive(Clone, Copy, Debug)]
pub enum StampValidity {
    Genuine,
    /// Signed by another key under the trusted key's ID.
    Forged,
    /// Signed by a key that nobody registered.
    Unknown,
    OtherCluster,
}

/// One step of a random history. `who` indexes `PEOPLE`, `at` indexes `NAMESPACES` and `KEYS`, and for requests `which`
/// counts back from the latest.
#[derive(Clone, Debug)]
pub enum HistoryAction {
    Submit {
        who: usize,
        at: (usize, usize),
        /// `None` requests a deletion.
        value: Option<u8>,
        expecting: Option<u64>,
        on_behalf_of: Option<usize>,
        stamp: StampValidity,
    },
    /// Replays an earlier submission with its old stamp under a new UID.
    Replay {
        which: usize,
    },
    Review {
        who: usize,
        which: usize,
        decision: Decision,
        stamp: StampValidity,
        /// Uses the digest of this other request.
        digest_of: Option<usize>,
        /// Reviews over HTTP instead of with a stamp.
        http: bool,
    },
    Draft {
        who: usize,
        at: (usize, usize),
        value: u8,
    },
    /// Deletes the draft of a request's key. The draft's author then tries to approve the request.
    Discard {
        who: usize,
        which: usize,
    },
    Open {
        who: usize,
        at: (usize, usize),
        /// `None` requests a deletion.
        value: Option<u8>,
        /// Submits the key's current draft.
        by_draft: bool,
    },
    RollBack {
        who: usize,
        at: (usize, usize),
        to: u64,
    },
    AddAlias {
        who: usize,
        which: usize,
    },
    ObjectDeleted {
        which: usize,
    },
    Write {
        who: usize,
        at: (usize, usize),
        value: u8,
    },
    /// Deletes a key directly, without review.
    Delete {
        who: usize,
        at: (usize, usize),
    },
    /// Sets a key's metadata. A second admin approves any loosening.
    Describe {
        who: usize,
        at: (usize, usize),
        meta: EntryMeta,
    },
    RevokeRoles {
        who: usize,
        namespace: usize,
        subject: usize,
    },
    GrantPublisher {
        who: usize,
        namespace: usize,
        subject: usize,
    },
    SetWorkflow {
        who: usize,
        namespace: usize,
        workflow: Option<Workflow>,
        /// Whether a second admin approves a loosening.
        approved: bool,
    },
    Release {
        namespace: usize,
    },
    RotateStampKey,
    Wait {
        seconds: i64,
    },
}

/// A cluster's initial settings, and the actions to run on it.
#[derive(Clone, Debug)]
pub struct History {
    pub floor: Workflow,
    /// The workflow of `/pay/eu`.
    pub below: Option<Workflow>,
    pub actions: Vec<HistoryAction>,
}

fn any_workflow() -> impl Strategy<Value = Workflow> {
    let reviewed = prop_oneof![
        3 => Just(workflow(1)),
        3 => Just(workflow(2)),
        1 => Just(workflow(3)),
        2 => Just(UNREVIEWED),
    ];
    let publish = prop::option::weighted(0.35, Just(PublishMode::Manual));
    (reviewed, publish).prop_map(|(workflow, publish)| Workflow { publish, ..workflow })
}

/// The workflow floor of `/`, which usually opens both channels.
fn any_floor() -> impl Strategy<Value = Workflow> {
    let channels = prop::option::weighted(0.7, Just(Channels::BOTH));
    (any_workflow(), channels).prop_map(|(workflow, channels)| Workflow { channels, ..workflow })
}

fn any_stamp() -> impl Strategy<Value = StampValidity> {
    prop_oneof![
        20 => Just(StampValidity::Genuine),
        1 => Just(StampValidity::Forged),
        1 => Just(StampValidity::Unknown),
        1 => Just(StampValidity::OtherCluster),
    ]
}

fn any_decision() -> impl Strategy<Value = Decision> {
    prop_oneof![
        20 => Just(Decision::Approve),
        1 => Just(Decision::Reject),
        1 => Just(Decision::Withdraw),
        8 => Just(Decision::Publish),
    ]
}

fn any_meta() -> impl Strategy<Value = EntryMeta> {
    let description = prop::option::of(0..3_u8);
    let pinned = prop::collection::btree_set(1..3_u64, 0..2);
    (description, any::<bool>(), pinned).prop_map(|(description, is_final, pins)| EntryMeta {
        description: description.map(|description| description.to_string()),
        is_final,
        pins,
        ..EntryMeta::default()
    })
}

/// An actor who is usually an admin.
fn likely_admin() -> impl Strategy<Value = usize> {
    prop_oneof![2 => Just(ANN), 2 => Just(ROOT), 1 => 0..PEOPLE.len()]
}

fn any_action() -> impl Strategy<Value = HistoryAction> {
    let who = || 0..PEOPLE.len();
    // Favour one key, its override in the child namespace and the latest request, so that actions build on each other.
    let at = || prop_oneof![4 => Just((0, 0)), 2 => Just((1, 0)), 3 => (0..NAMESPACES.len(), 0..KEYS.len())];
    let which = || prop_oneof![1 => Just(0), 2 => 0..4_usize];
    let wanted = || prop::option::weighted(0.75, 0..4_u8);
    let submit = (
        who(),
        at(),
        wanted(),
        prop::option::weighted(0.1, 0..3_u64),
        prop::option::weighted(0.2, who()),
        any_stamp(),
    );
    let review = (
        who(),
        which(),
        any_decision(),
        any_stamp(),
        prop::option::weighted(0.05, 0..4_usize),
        any::<bool>(),
    );
    let open = (who(), at(), wanted(), any::<bool>());
    let ask = (
        likely_admin(),
        0..=NAMESPACES.len(),
        prop::option::of(any_workflow()),
        any::<bool>(),
    );
    let change = || (likely_admin(), 0..NAMESPACES.len(), 0..SUBJECTS.len());
    prop_oneof![
        8 => submit.prop_map(|(who, at, value, expecting, on_behalf_of, stamp)| {
            HistoryAction::Submit { who, at, value, expecting, on_behalf_of, stamp }
        }),
        1 => (0..4_usize).prop_map(|which| HistoryAction::Replay { which }),
        40 => review.prop_map(|(who, which, decision, stamp, digest_of, http)| {
            HistoryAction::Review { who, which, decision, stamp, digest_of, http }
        }),
        4 => (who(), at(), 0..4_u8).prop_map(|(who, at, value)| HistoryAction::Draft { who, at, value }),
        2 => (who(), which()).prop_map(|(who, which)| HistoryAction::Discard { who, which }),
        5 => open.prop_map(|(who, at, value, by_draft)| HistoryAction::Open { who, at, value, by_draft }),
        3 => (who(), at(), 0..4_u64).prop_map(|(who, at, to)| HistoryAction::RollBack { who, at, to }),
        1 => (likely_admin(), 0..ALIASES.len()).prop_map(|(who, which)| HistoryAction::AddAlias { who, which }),
        1 => (0..4_usize).prop_map(|which| HistoryAction::ObjectDeleted { which }),
        2 => (who(), at(), 0..4_u8).prop_map(|(who, at, value)| HistoryAction::Write { who, at, value }),
        3 => (who(), at()).prop_map(|(who, at)| HistoryAction::Delete { who, at }),
        3 => (likely_admin(), at(), any_meta()).prop_map(|(who, at, meta)| HistoryAction::Describe { who, at, meta }),
        5 => change().prop_map(|(who, namespace, subject)| HistoryAction::RevokeRoles { who, namespace, subject }),
        1 => change().prop_map(|(who, namespace, subject)| HistoryAction::GrantPublisher { who, namespace, subject }),
        4 => ask.prop_map(|(who, namespace, workflow, approved)| HistoryAction::SetWorkflow { who, namespace, workflow, approved }),
        1 => (0..NAMESPACES.len()).prop_map(|namespace| HistoryAction::Release { namespace }),
        1 => Just(HistoryAction::RotateStampKey),
        2 => (-20..40_i64).prop_map(|seconds| HistoryAction::Wait { seconds }),
    ]
}

pub fn any_history() -> impl Strategy<Value = History> {
    let actions = prop::collection::vec(any_action(), 30..130);
    let below = prop::option::weighted(0.3, any_workflow());
    (any_floor(), below, actions).prop_map(|(floor, below, actions)| History { floor, below, actions })
}
