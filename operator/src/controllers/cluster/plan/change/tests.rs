//! Tests of the changes planned for a running cluster: scaling, rolling updates, lost nodes and volumes.

use confman_api::ids::ClusterId;
use confman_api::internal::{BackupStatus, MemberRole, MemberStatus, NodeStatus};
use confman_crds::{ConfmanClusterStatus, Storage};
use k8s_openapi::api::core::v1::Secret;
use serde_json::json;

use super::*;
use crate::controllers::cluster::members::{has_quorum, required_pod_count};
use crate::controllers::cluster::model::{NodeLoss, ObservedClaim, ObservedPod, Operation, PrunableObject, Step};
use crate::controllers::cluster::plan::plan;
use crate::controllers::cluster::plan::tests::starting_cluster;
use crate::controllers::cluster::resources::metadata;
use crate::controllers::cluster::resources::prune_protection::{prunable_secrets, secret_labels};
use crate::controllers::cluster::resources::settings::{self, SETTINGS_ANNOTATION};
use crate::names::ClusterNames;
use crate::node_client::clients::NodeAddress;

const LAST_LOG_INDEX: u64 = 5000;

fn member(ordinal: usize, role: MemberRole) -> MemberStatus {
    MemberStatus {
        node_id: format!("id-{ordinal}"),
        address: format!("node-{ordinal}:1"),
        role,
        matched_index: Some(LAST_LOG_INDEX),
    }
}

/// Returns the status of node `ordinal` in a cluster whose first `members` nodes vote and whose node 0 leads.
fn node_status(ordinal: usize, members: usize) -> NodeStatus {
    let role = |ordinal| {
        if ordinal == 0 {
            MemberRole::Leader
        } else {
            MemberRole::Follower
        }
    };
    let is_member = ordinal < members;
    NodeStatus {
        node_id: format!("id-{ordinal}"),
        cluster_id: is_member.then(|| ClusterId::parse("cluster-1").expect("an id")),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        role: if is_member { role(ordinal) } else { MemberRole::Learner },
        term: u64::from(is_member),
        leader: is_member.then(|| "id-0".to_owned()),
        last_log_index: if is_member { LAST_LOG_INDEX } else { 0 },
        last_log_term: u64::from(is_member),
        last_applied_index: if is_member { LAST_LOG_INDEX } else { 0 },
        members: (0..members)
            .filter(|_| is_member)
            .map(|ordinal| member(ordinal, role(ordinal)))
            .collect(),
        backup: BackupStatus::default(),
        sealing_key: None,
        is_current: false,
        is_cut_off: false,
        serves_https: false,
        purge_index: None,
    }
}

/// Returns a healthy cluster with `members` voters, `desired` replicas, and a running pod for each of either.
pub(crate) fn running_cluster(members: usize, desired: usize) -> Observed {
    let count = members.max(desired);
    let mut observed = starting_cluster();
    observed.cluster.spec.replicas = i32::try_from(desired).expect("a count");
    observed.cluster.status = Some(ConfmanClusterStatus {
        cluster_id: Some("cluster-1".to_owned()),
        ..ConfmanClusterStatus::default()
    });
    let settings = settings::digest(&observed.cluster.spec);
    let set = json!({"metadata": {"generation": 2}, "status": {"replicas": count, "observedGeneration": 2}, "spec": {
        "selector": {}, "serviceName": "demo-peers", "template": {"metadata": {"annotations": {SETTINGS_ANNOTATION: settings}}}}});
    observed.stateful_set = Some(serde_json::from_value(set).expect("a StatefulSet"));
    let node = |ordinal| NodeAddress {
        pod: format!("demo-{ordinal}"),
        internal_url: format!("https://node-{ordinal}:2"),
        peer_address: format!("node-{ordinal}:1"),
    };
    let pod = |ordinal| ObservedPod {
        uid: format!("uid-{ordinal}"),
        settings_digest: Some(settings.clone()),
        cluster_id: Some("cluster-1".to_owned()),
        restarted_at: None,
        kubernetes_node: None,
        is_running: true,
        is_terminating: false,
        startup_problem: None,
    };
    observed.nodes = (0..count).map(node).collect();
    observed.pods = (0..count).map(|ordinal| Some(pod(ordinal))).collect();
    observed.claims = vec![None; count];
    observed.unreachable_for = vec![None; count];
    observed.node_losses = vec![None; count];
    observed.node_statuses = (0..count).map(|ordinal| Some(node_status(ordinal, members))).collect();
    observed
}

pub(crate) fn modified(mut observed: Observed, change: impl FnOnce(&mut Observed)) -> Observed {
    change(&mut observed);
    observed
}

fn with_unreachable(mut observed: Observed, ordinals: &[usize]) -> Observed {
    for ordinal in ordinals {
        observed.node_statuses[*ordinal] = None;
    }
    observed
}

pub(crate) fn claim(requested: &str, capacity: Option<&str>) -> ObservedClaim {
    ObservedClaim {
        requested_size: requested.to_owned(),
        storage_class: None,
        capacity: capacity.map(str::to_owned),
        volume: None,
        is_lost: false,
        is_prunable: false,
    }
}

/// Marks the pods with these ordinals as created from an earlier spec.
fn with_outdated_pods(observed: Observed, ordinals: &[usize]) -> Observed {
    modified(observed, |observed| {
        for ordinal in ordinals {
            observed.pods[*ordinal].as_mut().expect("a pod").settings_digest = Some("earlier".to_owned());
        }
    })
}

fn describe_changes(observed: &Observed) -> String {
    let operation = |operation: &Operation| match operation {
        Operation::AddMember { pod, .. } => format!("add {pod}"),
        Operation::RemoveMember { pod, .. } => format!("remove {pod}"),
        Operation::TransferLeadership { pod } => format!("move leader from {pod}"),
        Operation::ReplacePod { pod, .. } => format!("replace {pod}"),
        Operation::RecreateVolume { pod, .. } => format!("renew volume of {pod}"),
        Operation::GrowVolume { claim, size } => format!("grow {claim} to {size}"),
        Operation::RecreateStatefulSet => "remake StatefulSet".to_owned(),
    };
    let change = |change: &PendingChange| {
        let operations: Vec<_> = change.operations.iter().map(operation).collect();
        let cause = &change.cause;
        format!("[{}] {}: {}", operations.join(", "), cause.reason, cause.message)
    };
    let changes: Vec<_> = pending_changes(observed).iter().map(change).collect();
    if changes.is_empty() {
        return "nothing".to_owned();
    }
    changes.join(" | ")
}

#[test]
fn scaling_plans_next_membership_change() {
    let learner = modified(running_cluster(2, 3), |observed| {
        let leader = observed.node_statuses[0].as_mut().expect("a status");
        leader.members[1].role = MemberRole::Learner;
    });
    let removed = modified(running_cluster(1, 3), |observed| {
        let old = NodeStatus {
            members: node_status(1, 3).members,
            ..node_status(1, 1)
        };
        observed.node_statuses[1] = Some(old);
    });
    let behind = modified(running_cluster(3, 5), |observed| {
        let leader = observed.node_statuses[0].as_mut().expect("a status");
        leader.members[2].matched_index = Some(LAST_LOG_INDEX - 2000);
    });
    let situations = vec![
        ("as many as are wanted", running_cluster(3, 3)),
        ("one, and three are wanted", running_cluster(1, 3)),
        (
            "one, and the last of three does not start",
            with_unreachable(running_cluster(1, 3), &[2]),
        ),
        ("a second one joins", learner),
        ("two, and the third is there", running_cluster(2, 3)),
        ("three, and five are wanted while one is behind", behind),
        ("the volume of a removed member", removed),
        ("five, and three are wanted", running_cluster(5, 3)),
        ("four, and three are wanted", running_cluster(4, 3)),
        ("three, and one is wanted while that leads", running_cluster(3, 1)),
        ("no leader answers", with_unreachable(running_cluster(3, 1), &[0])),
    ];
    let lines = situations.into_iter().map(|(name, observed)| {
        let pods = required_pod_count(&observed);
        format!("{name} ({pods} pods): {}", describe_changes(&observed))
    });
    let lines: Vec<_> = lines.collect();
    insta::assert_snapshot!(lines.join("\n"));
}

#[test]
fn rolling_update_replaces_one_pod_leader_last() {
    let three = || running_cluster(3, 3);
    let terminating = modified(with_outdated_pods(three(), &[0, 1]), |observed| {
        observed.pods[2].as_mut().expect("a pod").is_terminating = true;
    });
    let stopping = modified(with_outdated_pods(three(), &[0]), |observed| {
        observed.pods[0].as_mut().expect("a pod").is_terminating = true;
    });
    let electing = modified(with_outdated_pods(three(), &[0]), |observed| {
        for status in observed.node_statuses.iter_mut().flatten() {
            status.role = MemberRole::Follower;
        }
    });
    let starting = with_unreachable(with_outdated_pods(three(), &[0, 1]), &[2]);
    let unhealthy = with_unreachable(with_outdated_pods(three(), &[0, 1, 2]), &[1]);
    let idle = modified(with_outdated_pods(three(), &[0, 1, 2]), |observed| {
        for ordinal in [1, 2] {
            observed.pods[ordinal].as_mut().expect("a pod").is_running = false;
            observed.node_statuses[ordinal] = None;
        }
    });
    let template = modified(with_outdated_pods(three(), &[0, 1, 2]), |observed| {
        observed.stateful_set.as_mut().expect("a set").metadata.generation = Some(3);
    });
    let joining = with_outdated_pods(running_cluster(3, 5), &[0, 1, 2, 4]);
    let situations = vec![
        ("all are outdated", with_outdated_pods(three(), &[0, 1, 2])),
        ("the last one is on its way out", terminating),
        ("the new one starts", starting),
        ("the leader is left", with_outdated_pods(three(), &[0])),
        ("the leader stops, and still serves", stopping),
        ("the leader is left, and nobody leads for a moment", electing),
        ("the only node", with_outdated_pods(running_cluster(1, 1), &[0])),
        ("one that is outdated does not answer", unhealthy),
        ("two do not even run", idle),
        ("the StatefulSet is behind", template),
        ("two join as well", joining),
    ];
    let lines: Vec<_> = situations
        .iter()
        .map(|(name, observed)| format!("{name}: {}", describe_changes(observed)))
        .collect();
    insta::assert_snapshot!(lines.join("\n"));
}

#[test]
fn lost_volume_is_replaced_only_if_others_healthy() {
    let lost = |members: usize, loss: &NodeLoss, ordinals: &[usize]| {
        let mut observed = with_unreachable(running_cluster(members, members), ordinals);
        observed.node_losses[members - 1] = Some(loss.clone());
        describe_changes(&observed)
    };
    let machine = NodeLoss::HostNotReady("worker-2".to_owned());
    let lines = [
        lost(3, &NodeLoss::VolumeLost, &[2]),
        lost(5, &NodeLoss::VolumeLost, &[4, 3]),
        lost(3, &NodeLoss::VolumeLost, &[2, 1]),
        lost(1, &NodeLoss::VolumeLost, &[0]),
        lost(3, &machine, &[2]),
    ];
    insta::assert_snapshot!(lines.join("\n"));
}

#[test]
fn single_voter_restart_waits_for_scale_up() {
    let observed = modified(running_cluster(1, 3), |observed| {
        observed.node_statuses[1..].fill(None);
        observed.pods[0].as_mut().expect("a pod").settings_digest = Some("earlier".to_owned());
    });
    let changes = pending_changes(&observed);
    assert!(changes.iter().all(|change| change.operations.is_empty()), "{changes:?}");
}

#[test]
fn two_lost_volumes_of_five_do_not_deadlock() {
    let observed = modified(running_cluster(5, 5), |observed| {
        observed.node_statuses[3..].fill(None);
        observed.node_losses[3..].fill(Some(NodeLoss::VolumeLost));
    });
    let planned = describe_changes(&observed);
    assert!(
        planned.contains("demo-3 is lost, and it gets an empty one"),
        "{planned}"
    );
}

#[test]
fn larger_size_expands_template_and_existing_claims() {
    let sized = |template: &str, sizes: [(&str, &str); 3]| {
        let mut observed = running_cluster(3, 3);
        observed.cluster.spec.storage.size = "20Gi".to_owned();
        let claims = json!([{"spec": {"resources": {"requests": {"storage": template}}}}]);
        let set = observed.stateful_set.as_mut().and_then(|set| set.spec.as_mut());
        set.expect("a spec").volume_claim_templates = Some(serde_json::from_value(claims).expect("claims"));
        observed.claims = sizes
            .map(|(requested, capacity)| Some(claim(requested, Some(capacity))))
            .into();
        describe_changes(&observed)
    };
    let lines = [
        sized("10Gi", [("10Gi", "10Gi"); 3]),
        sized("20Gi", [("10Gi", "10Gi"), ("20Gi", "10Gi"), ("20480Mi", "20Gi")]),
        sized("20Gi", [("20Gi", "20Gi"), ("20Gi", "20Gi"), ("20Gi", "10Gi")]),
        sized("20Gi", [("20Gi", "21Gi"); 3]),
    ];
    insta::assert_snapshot!(lines.join("\n"));
}

#[test]
fn unused_volumes_are_recreated_to_match_spec() {
    let storage = |size: &str, class: Option<&str>| Storage {
        size: size.to_owned(),
        storage_class_name: class.map(str::to_owned),
    };
    // Three claims, of which only the first is bound.
    let with_storage = |desired: Storage, template: &Storage, claims: &Storage| {
        let mut observed = modified(running_cluster(3, 3), |observed| {
            (observed.node_statuses, observed.cluster.spec.storage) = (vec![None; 3], desired);
            let claim = ObservedClaim {
                storage_class: claims.storage_class_name.clone(),
                ..claim(&claims.size, None)
            };
            observed.claims = vec![Some(claim); 3];
            observed.claims[0].as_mut().expect("a claim").capacity = Some(claims.size.clone());
        });
        let template = json!([{"spec": {"storageClassName": template.storage_class_name,
            "resources": {"requests": {"storage": template.size}}}}]);
        let set = observed.stateful_set.as_mut().and_then(|set| set.spec.as_mut());
        set.expect("a spec").volume_claim_templates = Some(serde_json::from_value(template).expect("claims"));
        observed
    };
    let operations =
        |observed: &Observed| volumes::recreate_unused_claims(observed).map_or(Vec::new(), |change| change.operations);
    let (typo, fast) = (storage("10Gi", Some("fats")), storage("10Gi", Some("fast")));
    assert_eq!(
        operations(&with_storage(fast.clone(), &typo, &typo)),
        [Operation::RecreateStatefulSet]
    );
    assert!(operations(&with_storage(fast.clone(), &fast, &fast)).is_empty());
    let renewed = |observed: &Observed| {
        let operations = operations(observed).into_iter();
        let pods = operations.filter_map(|operation| {
            if let Operation::RecreateVolume { pod, .. } = operation {
                Some(pod)
            } else {
                None
            }
        });
        pods.collect::<Vec<_>>()
    };
    // A bound volume is known to be empty only once its node responds.
    let corrected = with_storage(fast.clone(), &fast, &typo);
    assert_eq!(renewed(&corrected), ["demo-1", "demo-2"]);
    let empty = modified(corrected.clone(), |observed| {
        observed.node_statuses[0] = Some(NodeStatus {
            cluster_id: None,
            ..node_status(0, 3)
        });
    });
    assert_eq!(renewed(&empty), ["demo-0", "demo-1", "demo-2"]);
    let too_large = storage("10Ti", Some("standard"));
    let smaller = with_storage(storage("1Gi", None), &storage("1024Mi", None), &too_large);
    assert_eq!(renewed(&smaller), ["demo-1", "demo-2"]);
    let adopted = modified(corrected, |observed| {
        observed.cluster.spec.adopt_cluster_id = Some("cluster-0".to_owned());
    });
    assert!(operations(&adopted).is_empty(), "everything is on its volumes");
}

#[test]
fn quorum_requires_majority_following_one_leader() {
    let unreachable =
        |members, wanted, ordinals: &[usize]| with_unreachable(running_cluster(members, wanted), ordinals);
    let deposed = modified(running_cluster(3, 3), |observed| {
        for ordinal in [1, 2] {
            observed.node_statuses[ordinal].as_mut().expect("a status").leader = None;
        }
    });
    let situations = vec![
        ("all answer", unreachable(3, 3, &[]), true),
        ("the leader does not answer the operator", unreachable(3, 3, &[0]), true),
        ("only the leader answers", unreachable(3, 3, &[1, 2]), false),
        ("nobody answers", unreachable(3, 3, &[0, 1, 2]), false),
        ("those who join do not count", unreachable(1, 5, &[3, 4]), true),
        ("nobody follows", deposed, false),
    ];
    for (name, observed, available) in situations {
        assert_eq!(has_quorum(&observed.node_statuses), available, "{name}");
    }
}

#[test]
fn secrets_omit_instance_label_and_old_ones_lose_it() {
    let observed = running_cluster(3, 3);
    let all = metadata::labels(&observed.cluster, &ClusterNames::for_cluster(&observed.cluster));
    let secret = |labels: &metadata::Labels| -> Option<Secret> {
        let secret = json!({"metadata": {"name": "demo-ca", "labels": labels}});
        Some(serde_json::from_value(secret).expect("a Secret"))
    };
    let now = secret_labels(all.clone());
    assert_eq!(now["app.kubernetes.io/name"], "confman");
    assert_eq!(prunable_secrets([&secret(&now), &None]), []);
    let earlier = prunable_secrets([&secret(&all), &None]);
    assert_eq!(earlier, [PrunableObject::Secret("demo-ca".to_owned())]);
    let plan = plan(&modified(observed, |observed| {
        observed.prunable_secrets = earlier.clone();
    }));
    assert!(
        plan.steps.contains(&Step::ProtectFromPruning(earlier[0].clone())),
        "{plan:?}"
    );
}
