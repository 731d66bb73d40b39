//! Tests of the planner against the nodes' real ledger, with simulated pods and Prometheus.

mod availability;
mod canaries;
mod copies;
mod deploys;
mod disruptions;
mod health;
mod hidden;
mod incidents;
mod laws;
mod nodes;
mod ordering;
mod properties;
mod recovery;
mod simulation;
mod twins;
mod verdicts;
mod watch;
mod workloads;

use confman_crds::WorkloadKind::{self, Deployment};
use serde_json::{Value, json};

use self::simulation::World;
use self::workloads::{FakeWorkload, Reads};
use crate::controllers::rollout::model::observed::PodAdmission;

/// Writes per reconcile before the operator is killed: unlimited, one or two.
const WRITE_LIMITS: [usize; 3] = [usize::MAX, 1, 2];
const ENV_FROM: Reads = Reads::EnvFrom("shop");
const DIRECTORY: Reads = Reads::Directory("shop");
const FORMS: [Reads; 3] = [Reads::Polling, Reads::AtStart, ENV_FROM];
const RESTARTED_FORMS: [Reads; 2] = [Reads::AtStart, ENV_FROM];
/// Soak, readiness deadline and bake, in seconds.
const SOAK: usize = 10;
const DEADLINE: usize = 30;
const BAKE: usize = 45;

fn stage(name: &str, workloads: &[FakeWorkload]) -> Value {
    let names: Vec<_> = workloads.iter().map(|workload| &workload.name).collect();
    json!({"name": name, "workloads": names, "soak": format!("{SOAK}s"), "deadline": format!("{DEADLINE}s")})
}

fn rollout(stages: &[Value]) -> Value {
    json!({"stages": stages, "bake": format!("{BAKE}s")})
}

fn projections(rollout: Option<&Value>) -> Value {
    json!([{"configMapName": "shop", "format": "keys", "effective": true, "rollout": rollout}])
}

/// A check of the error rate of the workload `name`.
fn checks(name: &str) -> Value {
    json!([{"name": "errors", "query": name, "max": 0.5}])
}

fn web(reads: Reads) -> FakeWorkload {
    FakeWorkload::new(Deployment, "web", reads, 8)
}

/// The spec that `onboard` writes, with `overrides` for the fields of its stage.
fn onboarded_spec(workloads: &[FakeWorkload], overrides: &Value) -> Value {
    let mut canary = stage("canary", workloads);
    canary["pods"] = json!(1);
    canary["perWorkload"] = json!(true);
    canary["restart"] = json!(workloads[0].reads != Reads::Polling);
    for (field, value) in overrides.as_object().into_iter().flatten() {
        canary[field] = value.clone();
    }
    let mut spec = json!({"rollout": rollout(&[canary])});
    if workloads
        .iter()
        .any(|workload| [ENV_FROM, DIRECTORY].contains(&workload.reads))
    {
        spec["projections"] = projections(None);
    }
    spec
}

fn onboarded_with(workloads: Vec<FakeWorkload>, overrides: &Value) -> World {
    World::new(onboarded_spec(&workloads, overrides), workloads)
}

/// Eight pods of `web`, with a canary of one.
fn onboarded(reads: Reads) -> World {
    onboarded_with(vec![web(reads)], &Value::Null)
}

/// Like [`onboarded_with`] one workload, in a Kubernetes namespace that has opted in to pod admission.
fn admitted(workload: FakeWorkload, overrides: &Value) -> World {
    let mut world = onboarded_with(vec![workload], overrides);
    world.pod_admission = PodAdmission::On;
    world
}

/// Workloads with pod admission that each read the `ConfigMap` of their name. It has the key of that name, and `colour`.
fn unrelated(workloads: Vec<FakeWorkload>) -> World {
    let mut spec = onboarded_spec(&workloads, &Value::Null);
    let names = workloads.iter().map(|workload| &workload.name.name);
    spec["projections"] = names
        .map(|name| json!({"configMapName": name, "format": "keys", "effective": true, "files": ["colour", name]}))
        .collect();
    let mut world = World::new(spec, workloads);
    world.pod_admission = PodAdmission::On;
    world
}

fn projection_parts(main: WorkloadKind) -> (Value, Vec<FakeWorkload>) {
    let workloads = vec![
        FakeWorkload::new(Deployment, "canary", Reads::EnvFrom("shop-canary"), 2),
        FakeWorkload::new(main, "main", ENV_FROM, 2),
    ];
    let stages = [stage("canary", &workloads[..1]), stage("main", &workloads[1..])];
    (json!({"projections": projections(Some(&rollout(&stages)))}), workloads)
}

/// The workloads `canary` and `main`, each in its own stage of a projection.
fn projected(main: WorkloadKind) -> World {
    let (spec, workloads) = projection_parts(main);
    World::new(spec, workloads)
}

/// Like [`projected`], and a third workload, `web`, polls under `spec.rollout`.
fn mixed() -> World {
    let (mut spec, mut workloads) = projection_parts(Deployment);
    workloads.push(web(Reads::Polling));
    spec["rollout"] = onboarded_spec(&workloads[2..], &Value::Null)["rollout"].take();
    World::new(spec, workloads)
}
