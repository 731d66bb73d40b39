//! Each situation of a cluster that works, and what is changed in it.

use confman_api::ids::ClusterId;
use confman_api::internal::{BackupStatus, MemberRole, MemberStatus, NodeStatus};
use confman_crds::{ConfmanClusterStatus, Storage};
use k8s_openapi::api::core::v1::Secret;
use serde_json::json;

use super::*;
use crate::controllers::cluster::members::{is_available, pods};
use crate::controllers::cluster::model::{Act, ClaimSeen, Loss, PodSeen, Step, Tracked};
use crate::controllers::cluster::plan::plan;
use crate::controllers::cluster::plan::tests::observed;
use crate::controllers::cluster::resources::metadata;
use crate::controllers::cluster::resources::settings::{self, SETTINGS};
use crate::controllers::cluster::resources::unowned::{labels, secrets};
use crate::names::Names;
use crate::node_client::courier::NodeAddress;

/// Index of the last entry of everybody's log.
const LAST: u64 = 5000;

fn member(ordinal: usize, role: MemberRole) -> MemberStatus {
    MemberStatus {
        node_id: format!("id-{ordinal}"),
        address: format!("node-{ordinal}:1"),
        role,
        matched_index: Some(LAST),
    }
}

/// What the node `ordinal` of a cluster says whose first `members` nodes vote; the first one leads.
fn answer(ordinal: usize, members: usize) -> NodeStatus {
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
        version: "0.1.0".to_owned(),
        role: if is_member { role(ordinal) } else { MemberRole::Learner },
        term: u64::from(is_member),
        leader: is_member.then(|| "id-0".to_owned()),
        last_log_index: if is_member { LAST } else { 0 },
        last_log_term: u64::from(is_member),
        last_applied_index: if is_member { LAST } else { 0 },
        members: (0..members)
            .filter(|_| is_member)
            .map(|ordinal| member(ordinal, role(ordinal)))
            .collect(),
        backup: BackupStatus::default(),
        sealing_key: None,
    }
}

/// A cluster that does well: `members` vote, `wanted` are wanted, and a pod runs for each of both.
pub(crate) fn cluster(members: usize, wanted: usize) -> Observed {
    let count = members.max(wanted);
    let mut observed = observed();
    observed.cluster.spec.replicas = i32::try_from(wanted).expect("a few");
    observed.cluster.status = Some(ConfmanClusterStatus {
        cluster_id: Some("cluster-1".to_owned()),
        ..ConfmanClusterStatus::default()
    });
    let settings = settings::digest(&observed.cluster.spec);
    let set = json!({"metadata": {"generation": 2}, "status": {"replicas": count, "observedGeneration": 2}, "spec": {
        "selector": {}, "serviceName": "demo-peers", "template": {"metadata": {"annotations": {SETTINGS: settings}}}}});
    observed.stateful_set = Some(serde_json::from_value(set).expect("a StatefulSet"));
    let node = |ordinal| NodeAddress {
        pod: format!("demo-{ordinal}"),
        courier_url: format!("https://node-{ordinal}:2"),
        peer_address: format!("node-{ordinal}:1"),
    };
    let pod = |ordinal| PodSeen {
        uid: format!("uid-{ordinal}"),
        settings: Some(settings.clone()),
        cluster_id: Some("cluster-1".to_owned()),
        machine: None,
        is_running: true,
        is_going: false,
        obstacle: None,
    };
    observed.nodes = (0..count).map(node).collect();
    observed.pods = (0..count).map(|ordinal| Some(pod(ordinal))).collect();
    observed.claims = vec![None; count];
    observed.silent = vec![None; count];
    observed.lost = vec![None; count];
    observed.answers = (0..count).map(|ordinal| Some(answer(ordinal, members))).collect();
    observed
}

/// The same with something else about it.
pub(crate) fn with(mut observed: Observed, change: impl FnOnce(&mut Observed)) -> Observed {
    change(&mut observed);
    observed
}

/// The nodes of these ordinals do not answer.
fn silent(mut observed: Observed, ordinals: &[usize]) -> Observed {
    for ordinal in ordinals {
        observed.answers[*ordinal] = None;
    }
    observed
}

/// A claim without a storage class.
pub(crate) fn claim(requested: &str, capacity: Option<&str>) -> ClaimSeen {
    ClaimSeen {
        requested: requested.to_owned(),
        class: None,
        capacity: capacity.map(str::to_owned),
        volume: None,
        is_lost: false,
        is_tracked: false,
    }
}

/// Pods of these ordinals were made with earlier settings.
fn outdated(observed: Observed, ordinals: &[usize]) -> Observed {
    with(observed, |observed| {
        for ordinal in ordinals {
            observed.pods[*ordinal].as_mut().expect("a pod").settings = Some("earlier".to_owned());
        }
    })
}

fn outline(observed: &Observed) -> String {
    let act = |act: &Act| match act {
        Act::AddMember { pod, .. } => format!("add {pod}"),
        Act::RemoveMember { pod, .. } => format!("remove {pod}"),
        Act::MoveLeader { pod } => format!("move leader from {pod}"),
        Act::ReplacePod { pod, .. } => format!("replace {pod}"),
        Act::RenewVolume { pod, .. } => format!("renew volume of {pod}"),
        Act::GrowVolume { claim, size } => format!("grow {claim} to {size}"),
        Act::RemakeStatefulSet => "remake StatefulSet".to_owned(),
    };
    let change = |change: &Change| {
        let acts: Vec<_> = change.acts.iter().map(act).collect();
        format!("[{}] {}: {}", acts.join(", "), change.reason, change.message)
    };
    let changes: Vec<_> = next(observed).iter().map(change).collect();
    if changes.is_empty() {
        return "nothing".to_owned();
    }
    changes.join(" | ")
}

#[test]
fn each_number_of_members_has_its_next_step() {
    let learner = with(cluster(2, 3), |observed| {
        let leader = observed.answers[0].as_mut().expect("it answers");
        leader.members[1].role = MemberRole::Learner;
    });
    let removed = with(cluster(1, 3), |observed| {
        let old = NodeStatus {
            members: answer(1, 3).members,
            ..answer(1, 1)
        };
        observed.answers[1] = Some(old);
    });
    let behind = with(cluster(3, 5), |observed| {
        let leader = observed.answers[0].as_mut().expect("it answers");
        leader.members[2].matched_index = Some(LAST - 2000);
    });
    let situations = vec![
        ("as many as are wanted", cluster(3, 3)),
        ("one, and three are wanted", cluster(1, 3)),
        ("one, and the last of three does not start", silent(cluster(1, 3), &[2])),
        ("a second one joins", learner),
        ("two, and the third is there", cluster(2, 3)),
        ("three, and five are wanted while one is behind", behind),
        ("the volume of a removed member", removed),
        ("five, and three are wanted", cluster(5, 3)),
        ("four, and three are wanted", cluster(4, 3)),
        ("three, and one is wanted while that leads", cluster(3, 1)),
        ("no leader answers", silent(cluster(3, 1), &[0])),
    ];
    let lines = situations
        .into_iter()
        .map(|(name, observed)| format!("{name} ({} pods): {}", pods(&observed), outline(&observed)));
    let lines: Vec<_> = lines.collect();
    insta::assert_snapshot!(lines.join("\n"));
}

#[test]
fn pods_with_earlier_settings_are_replaced_one_at_a_time_and_the_leader_last() {
    let three = || cluster(3, 3);
    let going = with(outdated(three(), &[0, 1]), |observed| {
        observed.pods[2].as_mut().expect("a pod").is_going = true;
    });
    let stopping = with(outdated(three(), &[0]), |observed| {
        observed.pods[0].as_mut().expect("a pod").is_going = true;
    });
    let electing = with(outdated(three(), &[0]), |observed| {
        for answer in observed.answers.iter_mut().flatten() {
            answer.role = MemberRole::Follower;
        }
    });
    let starting = silent(outdated(three(), &[0, 1]), &[2]);
    let ill = silent(outdated(three(), &[0, 1, 2]), &[1]);
    let idle = with(outdated(three(), &[0, 1, 2]), |observed| {
        for ordinal in [1, 2] {
            observed.pods[ordinal].as_mut().expect("a pod").is_running = false;
            observed.answers[ordinal] = None;
        }
    });
    let template = with(outdated(three(), &[0, 1, 2]), |observed| {
        observed.stateful_set.as_mut().expect("it is there").metadata.generation = Some(3);
    });
    let joining = outdated(cluster(3, 5), &[0, 1, 2, 4]);
    let situations = vec![
        ("all are outdated", outdated(three(), &[0, 1, 2])),
        ("the last one is on its way out", going),
        ("the new one starts", starting),
        ("the leader is left", outdated(three(), &[0])),
        ("the leader stops, and still serves", stopping),
        ("the leader is left, and nobody leads for a moment", electing),
        ("the only node", outdated(cluster(1, 1), &[0])),
        ("one that is outdated does not answer", ill),
        ("two do not even run", idle),
        ("the StatefulSet is behind", template),
        ("two join as well", joining),
    ];
    let lines = situations
        .into_iter()
        .map(|(name, observed)| format!("{name}: {}", outline(&observed)));
    let lines: Vec<_> = lines.collect();
    insta::assert_snapshot!(lines.join("\n"));
}

#[test]
fn a_lost_volume_is_replaced_while_the_others_do_well() {
    let lost = |members: usize, loss: &Loss, ordinals: &[usize]| {
        let mut observed = silent(cluster(members, members), ordinals);
        observed.lost[members - 1] = Some(loss.clone());
        outline(&observed)
    };
    let machine = Loss::Machine("worker-2".to_owned());
    let lines = [
        lost(3, &Loss::Volume, &[2]),
        lost(5, &Loss::Volume, &[4, 3]),
        lost(3, &Loss::Volume, &[2, 1]),
        lost(1, &Loss::Volume, &[0]),
        lost(3, &machine, &[2]),
    ];
    insta::assert_snapshot!(lines.join("\n"));
}

#[test]
fn the_only_voter_gets_new_settings_after_those_that_are_wanted_have_joined() {
    let observed = with(cluster(1, 3), |observed| {
        observed.answers[1..].fill(None);
        observed.pods[0].as_mut().expect("it is there").settings = Some("earlier".to_owned());
    });
    let acts: Vec<_> = next(&observed).into_iter().flat_map(|change| change.acts).collect();
    assert_eq!(acts, []);
}

#[test]
fn two_lost_volumes_of_five_do_not_wait_for_each_other() {
    let observed = with(cluster(5, 5), |observed| {
        observed.answers[3..].fill(None);
        observed.lost[3..].fill(Some(Loss::Volume));
    });
    let planned = outline(&observed);
    assert!(
        planned.contains("demo-3 is lost, and it gets an empty one"),
        "{planned}"
    );
}

#[test]
fn volumes_grow_and_the_next_ones_are_as_large() {
    let sized = |template: &str, sizes: [(&str, &str); 3]| {
        let mut observed = with(cluster(3, 3), |observed| {
            observed.cluster.spec.storage.size = "20Gi".to_owned();
        });
        let claims = json!([{"spec": {"resources": {"requests": {"storage": template}}}}]);
        let spec = observed
            .stateful_set
            .as_mut()
            .and_then(|set| set.spec.as_mut())
            .expect("a spec");
        spec.volume_claim_templates = Some(serde_json::from_value(claims).expect("claims"));
        observed.claims = sizes
            .map(|(requested, capacity)| Some(claim(requested, Some(capacity))))
            .into();
        outline(&observed)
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
fn volumes_of_no_cluster_yet_are_made_again_as_the_spec_says_now() {
    let storage = |size: &str, class: Option<&str>| Storage {
        size: size.to_owned(),
        storage_class_name: class.map(str::to_owned),
    };
    // Three claims without a volume, of which the first has one by now.
    let asked = |wanted: Storage, template: &Storage, claims: &Storage| {
        let mut observed = with(cluster(3, 3), |observed| {
            (observed.answers, observed.cluster.spec.storage) = (vec![None; 3], wanted);
            let claim = ClaimSeen {
                class: claims.storage_class_name.clone(),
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
    let acts = |observed: &Observed| volumes::renew_unused(observed).map_or(Vec::new(), |change| change.acts);
    let (typo, fast) = (storage("10Gi", Some("fats")), storage("10Gi", Some("fast")));
    assert_eq!(acts(&asked(fast.clone(), &typo, &typo)), [Act::RemakeStatefulSet]);
    assert!(acts(&asked(fast.clone(), &fast, &fast)).is_empty());
    let renewed = |observed: &Observed| {
        let acts = acts(observed).into_iter();
        let pods = acts.filter_map(|act| {
            if let Act::RenewVolume { pod, .. } = act {
                Some(pod)
            } else {
                None
            }
        });
        pods.collect::<Vec<_>>()
    };
    // What is on a volume is known once its node answers.
    let corrected = asked(fast.clone(), &fast, &typo);
    assert_eq!(renewed(&corrected), ["demo-1", "demo-2"]);
    let empty = with(corrected.clone(), |observed| {
        observed.answers[0] = Some(NodeStatus {
            cluster_id: None,
            ..answer(0, 3)
        });
    });
    assert_eq!(renewed(&empty), ["demo-0", "demo-1", "demo-2"]);
    let smaller = asked(
        storage("1Gi", None),
        &storage("1024Mi", None),
        &storage("10Ti", Some("standard")),
    );
    assert_eq!(renewed(&smaller), ["demo-1", "demo-2"]);
    let adopted = with(corrected, |observed| {
        observed.cluster.spec.adopt_cluster_id = Some("cluster-0".to_owned());
    });
    assert!(acts(&adopted).is_empty(), "everything is on its volumes");
}

#[test]
fn a_majority_of_the_members_must_follow_one_leader() {
    let silent = |members, wanted, ordinals: &[usize]| silent(cluster(members, wanted), ordinals);
    let deposed = with(cluster(3, 3), |observed| {
        for ordinal in [1, 2] {
            observed.answers[ordinal].as_mut().expect("it answers").leader = None;
        }
    });
    let situations = vec![
        ("all answer", silent(3, 3, &[]), true),
        ("the leader does not answer the operator", silent(3, 3, &[0]), true),
        ("only the leader answers", silent(3, 3, &[1, 2]), false),
        ("nobody answers", silent(3, 3, &[0, 1, 2]), false),
        ("those who join do not count", silent(1, 5, &[3, 4]), true),
        ("nobody follows", deposed, false),
    ];
    for (name, observed, available) in situations {
        assert_eq!(is_available(&observed.answers), available, "{name}");
    }
}

#[test]
fn a_secret_has_no_label_that_it_could_be_pruned_by_and_loses_that_of_an_earlier_operator() {
    let observed = cluster(3, 3);
    let all = metadata::labels(&observed.cluster, &Names::of(&observed.cluster));
    let secret = |labels: &metadata::Labels| -> Option<Secret> {
        let secret = json!({"metadata": {"name": "demo-ca", "labels": labels}});
        Some(serde_json::from_value(secret).expect("a Secret"))
    };
    let now = labels(all.clone());
    assert_eq!(now["app.kubernetes.io/name"], "confman");
    assert_eq!(secrets([&secret(&now), &None]), []);
    let earlier = secrets([&secret(&all), &None]);
    assert_eq!(earlier, [Tracked::Secret("demo-ca".to_owned())]);
    let plan = plan(&with(observed, |observed| observed.tracked_secrets = earlier.clone()));
    assert!(plan.steps.contains(&Step::Untrack(earlier[0].clone())), "{plan:?}");
}
