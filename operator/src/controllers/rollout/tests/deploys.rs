//! Tests of what a team's deploys do to a rollout: they disconnect a workload, leave files out, or overwrite a `ConfigMap`.

use confman_crds::PAUSED_ANNOTATION;
use confman_translate::adoption;
use kube::ResourceExt as _;
use serde_json::{Value, json};

use super::nodes::Publish;
use super::simulation::World;
use super::workloads::{Reads, at};
use super::{BAKE, ENV_FROM, WRITE_LIMITS, admitted, onboarded, onboarded_spec, web};
use crate::controllers::rollout::model::observed::PodAdmission;

fn deploy_with(world: &mut World, config_map: &'static str) {
    let stale = world.config_maps["shop"].clone();
    world.config_maps.entry(config_map.to_owned()).or_insert(stale);
    let workload = &mut world.workloads[0];
    workload.reads = Reads::EnvFrom(config_map);
    workload.spec.config_maps = [config_map.to_owned()].into();
    workload.deploy(config_map);
}

#[test]
fn nothing_is_delivered_to_a_disconnected_workload() {
    let mut world = onboarded(ENV_FROM);
    let earlier = world.publish("colour", "red");
    world.deliver(&[]);
    deploy_with(&mut world, "old");
    world.run_until_status("RolloutBlocked", "deployment/web --adopt --apply");
    let switch = world.publish_as(Publish::Activation, "switch", "on");
    world.run(3 * BAKE);
    assert_eq!(
        [world.delivery_of(earlier), world.delivery_of(switch)],
        ["RolloutBlocked"; 2]
    );
    assert_eq!((world.restarts(), world.reached("on")), (vec![1], vec![0]));

    deploy_with(&mut world, "shop");
    world.run_until(|world| world.delivery_of(switch) == "Delivered");
    assert!(world.all_have("on"));
}

#[test]
fn workload_that_was_disconnected_before_the_operator_looked_is_found() {
    let spec = onboarded_spec(&[web(ENV_FROM)], &Value::Null);
    let mut world = World::new(spec, vec![web(Reads::EnvFrom("old"))]);
    deploy_with(&mut world, "old");
    world.run_until_status("RolloutBlocked", "neither uses");
    let switch = world.publish_as(Publish::Activation, "switch", "on");
    world.run(4 * BAKE);
    assert_eq!(world.delivery_of(switch), "RolloutBlocked");
}

#[test]
fn file_that_the_template_leaves_out_is_not_delivered_and_restarts_nothing() {
    let mut world = onboarded(ENV_FROM);
    world.workloads[0].spec.visible_keys = [("shop".to_owned(), ["colour".to_owned()].into())].into();
    let unused = world.publish("deny.conf", "all");
    world.run_until(|world| world.nodes.ledger.changes.is_empty());
    world.run(2);
    assert_eq!(world.delivery_of(unused), "NotProjected");
    assert_eq!(world.reached("all"), [0]);
    world.publish("colour", "red");
    world.deliver(&[]);
}

#[test]
fn only_pods_that_started_on_overwritten_values_are_replaced() {
    for writes in WRITE_LIMITS {
        let mut world = onboarded(ENV_FROM).killed_after(writes);
        let managers =
            json!([{"manager": "confman-operator", "time": at(0)}, {"manager": "helm", "time": at(world.now)}]);
        let map = world.config_maps.get_mut("shop").expect("it is projected");
        adoption::adopt(map, "shop");
        map.data = Some([("colour".to_owned(), "stale".to_owned())].into());
        map.metadata.managed_fields = serde_json::from_value(managers).expect("managers");
        world.workloads[0].spec.desired += 1;
        world.workloads[0].pods[0].exit(world.now);
        world.run_without_operator(5);
        assert_eq!(world.reached("stale"), [2]);
        world.deliver(&[]);
        assert_eq!((world.workloads[0].evictions, world.restarts()), (2, vec![0]));
    }
}

#[test]
fn paused_config_map_keeps_its_edit_while_that_rolls_out() {
    let mut world = admitted(web(ENV_FROM), &Value::Null);
    let map = world.config_maps.get_mut("shop").expect("it is projected");
    adoption::adopt(map, "shop");
    map.annotations_mut()
        .insert(PAUSED_ANNOTATION.to_owned(), "true".to_owned());
    map.data = Some([("colour".to_owned(), "red".to_owned())].into());
    world.run_until_status("RolloutBlocked", "is paused");
    assert!(!world.delivery.contains("delivered to"), "{}", world.delivery);
    let change = world.publish("colour", "red");
    world.run_until(|world| {
        assert_eq!(world.colour_in("shop"), "red");
        world.delivery_of(change) == "Delivered"
    });
    assert!(world.all_have("red"));
}

#[test]
fn status_that_counted_all_files_causes_no_restart() {
    let mut world = onboarded(ENV_FROM);
    world.publish("size", "large");
    world.publish("colour", "red");
    world.run_until_status("Baking", "");
    world.workloads[0].spec.visible_keys = [("shop".to_owned(), ["colour".to_owned()].into())].into();
    world.deliver(&[]);
    assert_eq!(world.restarts(), [1]);
}

fn without_namespace_label() -> World {
    let mut world = admitted(web(ENV_FROM), &Value::Null);
    world.reconcile();
    world.pod_admission = PodAdmission::Unlabelled;
    world
}

#[test]
fn lost_namespace_label_blocks_ordinary_changes_until_it_is_set() {
    for decision in [PodAdmission::On, PodAdmission::Off] {
        let mut world = without_namespace_label();
        world.publish("colour", "red");
        world.run_until_status("RolloutBlocked", "kubectl label namespace apps");
        world.run(3 * BAKE);
        assert_eq!(world.reached("red"), [0]);
        world.pod_admission = decision;
        world.deliver(&[]);
    }
}

#[test]
fn lost_namespace_label_blocks_no_urgent_change_or_switch() {
    for how in [Publish::Urgent, Publish::Activation] {
        let mut world = without_namespace_label();
        world.publish("colour", "red");
        world.run_until_status("RolloutBlocked", "kubectl label namespace apps");
        world.publish_as(how, "switch", "on");
        world.run_until(|world| world.all_have("on"));
        world.run(3 * BAKE);
        assert_eq!(world.reached("red"), [0]);
    }
}

#[test]
fn namespace_that_never_had_the_label_is_not_blocked() {
    let mut world = onboarded(ENV_FROM);
    world.pod_admission = PodAdmission::Unlabelled;
    world.publish("colour", "red");
    world.deliver(&[]);
}
