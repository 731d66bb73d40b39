//! Samples of what is stored for unsettled changes, from cluster version 5 on.

use std::collections::BTreeMap;
use std::sync::Arc;

use confman_core::digest::Digest;
use confman_core::entry::ConfigEntry;
use confman_core::namespace::ConfigNamespace;
use confman_core::principal::{Actor, Principal};
use confman_core::proposal::{Command, DecideRollout, RolloutDecision, UndoWrite};
use confman_core::rollout::{ChangeState, TemporaryKind, WithheldChange};
use confman_core::verdict::Verdict;
use confman_store::codec::{LedgerQueue, SharedChange};
use confman_store_samples::{
    audit_event, cluster_record, key, namespace_with_rollout, path, proposal, request_id, version,
};
use serde_json::json;

use super::Golden;

const PAYMENTS: &str = "/teams/payments";

pub(super) fn check(golden: &mut Golden) {
    let mut cluster = cluster_record();
    cluster.layers_since = Some(70);
    golden.check("layers", &cluster);
    // Version 0 stands for a key that did not exist, and must not be read as an absent field.
    for number in [0, 3] {
        let mut restored = version(PAYMENTS, "MAX_RETRIES", 5, "five");
        restored.restores = Some(number);
        golden.check(&format!("restores-{number}"), &restored);
        let mut event = audit_event(PAYMENTS, 21, 1);
        event.change.as_mut().expect("a change").rests_on = Some(number);
        golden.check(&format!("rests-on-{number}"), &event);
    }
    golden.check("ledger", &namespace_with_ledger());
    let mut joined = namespace_with_rollout();
    let rollout = Arc::make_mut(joined.rollout.as_mut().expect("a rollout"));
    rollout.scope = confman_core::rollout_settings::RolloutScope::ReadersAndConfigMaps;
    let attempt = rollout.attempt.as_mut().expect("an attempt");
    attempt.awaits_pods = true;
    attempt.stages_entered = 2;
    golden.check("joined-ledger", &joined);
    for (name, fields) in [
        ("blame", json!({"changes": [4], "cause": "the canary crashes"})),
        ("requeue", json!({"cause": "a new image"})),
        ("awaitPods", json!({"isWaiting": true})),
        ("finish", json!({"results": [[4, "untested"]]})),
        ("adopt", json!({"upTo": 9})),
    ] {
        let command = json!({"namespace": PAYMENTS, "revision": 7, "step": {name: fields}});
        let command = Command::MoveRollout(serde_json::from_value(command).expect("a move"));
        golden.check_proposal(&format!("move-{}", name.to_lowercase()), &proposal(command));
    }
    golden.check_proposal("abort-request", &proposal(named_abort()));
    golden.check_proposal("undo-with-conflicts", &proposal(undo_with_conflicts()));
    check_version_6(golden);
    let change = WithheldChange::new(path("/teams"), 258);
    golden.check("", &SharedChange { change, queues: 3 });
    golden.check("", &LedgerQueue(vec![7, 258]));
}

fn check_version_6(golden: &mut Golden) {
    let mut event = audit_event(PAYMENTS, 21, 1);
    let change = event.change.as_mut().expect("a change");
    (change.rests_on, change.undoes) = (Some(3), Some(2));
    golden.check("undoes", &event);

    let failure = json!({"version": 2, "base": 1, "digest": Digest::of(b"two"), "requestId": "pr-9",
        "rollout": PAYMENTS, "at": event.time});
    let outcomes = json!({"failures": [failure], "undone": [{"version": 2, "by": 4}]});
    let mut entry = ConfigEntry::plain(&path(PAYMENTS), &key("limit"), 4);
    entry.outcomes = serde_json::from_value(outcomes).expect("outcomes");
    golden.check("outcomes", &entry);

    let mut namespace = namespace_with_rollout();
    let rollout = Arc::make_mut(namespace.rollout.as_mut().expect("a rollout"));
    rollout.changes.push(WithheldChange {
        needs: [(key("limit"), 4)].into(),
        corrects: [4].into(),
        ..WithheldChange::new(path(PAYMENTS), 11)
    });
    golden.check("fix", &namespace);
}

fn namespace_with_ledger() -> ConfigNamespace {
    let mut namespace = namespace_with_rollout();
    let rollout = Arc::make_mut(namespace.rollout.as_mut().expect("a rollout"));
    rollout.covered.push(WithheldChange {
        state: ChangeState::Failed("the canary crashes".to_owned()),
        temporary: Some(TemporaryKind::Expiring),
        bases: BTreeMap::from([(key("limit"), 1)]).into(),
        needs: [(key("limit"), 3)].into(),
        hidden_by: [6].into(),
        failed_at: Some(5),
        ..WithheldChange::new(path(PAYMENTS), 4)
    });
    let activation = WithheldChange {
        temporary: Some(TemporaryKind::Activation),
        kept_by: rollout.attempt.clone().map(Box::new),
        ..WithheldChange::new(path(PAYMENTS), 11)
    };
    rollout.changes.push(activation);
    rollout.promotion.as_mut().expect("a promotion").login = Some(Actor::new(Principal::user("bob")));
    namespace
}

fn named_abort() -> Command {
    Command::DecideRollout(DecideRollout {
        actor: Actor::new(Principal::user("bob")),
        namespace: path(PAYMENTS),
        decision: RolloutDecision::Abort,
        revision: None,
        comment: None,
        request_id: Some(request_id("pr-9")),
        batch: None,
    })
}

fn undo_with_conflicts() -> Command {
    let views = json!({"fingerprint": Digest::of(b"views"), "read": {"rollouts": [PAYMENTS]}, "conflicts": [PAYMENTS]});
    Command::UndoWrite(UndoWrite {
        namespace: path(PAYMENTS),
        key: key("limit"),
        version: 3,
        cause: "the canary crashes".to_owned(),
        verdict: Some(Verdict {
            views: Some(serde_json::from_value(views).expect("validated views")),
            ..Verdict::default()
        }),
    })
}
