//! Tests of when the ledger may take over. The last good files are from log index 5, and change 7 sets the bad ones.

use confman_api::projection::{Projection as Files, Publication};
use confman_crds::{ConfigNamespace, PROJECTION_OWNER_ANNOTATION, ROLLOUT_RETRY_ANNOTATION};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use serde_json::{Value, from_value, json};

use super::plan::{Observed, ObservedProjection, Planned, plan};
use crate::config_map::plan::content_digest;
use crate::controllers::rollout::status::RolloutProgress;
use crate::reason::Reason;

const READ_INDEX: u64 = 20;

fn owner() -> ConfigNamespace {
    let spec = json!({"clusterRef": {"name": "demo"}, "path": "/shop"});
    from_value(json!({"metadata": {"name": "shop", "namespace": "apps"}, "spec": spec})).expect("a namespace")
}

fn files(value: &str) -> Files {
    Files {
        data: [("workers".to_owned(), value.to_owned())].into(),
        index: READ_INDEX,
        ..Files::default()
    }
}

fn digest(value: &str) -> String {
    content_digest(&files(value))
}

fn merged(mut object: Value, fields: &Value) -> Value {
    for (name, value) in fields.as_object().expect("an object") {
        object[name] = value.clone();
    }
    object
}

fn change(index: u64, fields: &Value) -> Publication {
    let change = json!({"index": index, "namespace": "/shop", "isUndo": false, "isUndone": false, "isReplaced": false,
        "autoUndo": false, "projectedKeys": 1});
    from_value(merged(change, fields)).expect("a publication")
}

fn replaced() -> Value {
    json!({"isReplaced": true, "replacedKeys": 1})
}

fn stage(value: &str, fields: &Value) -> Value {
    let stage = json!({"name": "a", "configMapName": "a", "digest": digest(value), "revision": 5,
        "deliveredRevision": 5, "workloads": []});
    merged(stage, fields)
}

fn at_rest() -> Value {
    let idle = stage("good", &json!({}));
    json!({"configMapName": "shop", "digest": digest("good"), "revision": 5, "firstRevision": 1,
        "lastGood": {"digest": digest("good"), "revision": 5}, "stages": [idle, idle]})
}

fn with_change_in(stages: &[Value]) -> Value {
    let fields = json!({"digest": digest("bad"), "revision": 7, "changes": [7], "stages": stages});
    merged(at_rest(), &fields)
}

/// The states in which change 7 has not become part of the last good files.
fn unfinished_records() -> Vec<Value> {
    let [good, bad] = ["good", "bad"].map(|value| stage(value, &json!({})));
    let in_canary = with_change_in(&[stage("bad", &json!({"restart": "7-a"})), good.clone()]);
    let failed = json!({"failed": [{"revision": 7, "contentRevision": 7, "message": "it crashes"}], "held": [7],
        "lastGood": {"digest": digest("good"), "revision": 8}});
    vec![
        merged(in_canary.clone(), &json!({"lastGood": null})),
        in_canary,
        with_change_in(&[stage("good", &json!({"failure": "it crashes"})), good]),
        with_change_in(&[bad.clone(), bad]),
        merged(at_rest(), &failed),
        merged(at_rest(), &json!({"deferred": [7]})),
        at_rest(),
    ]
}

fn observed<'a>(owner: &'a ConfigNamespace, record: &Value, published: &str, all: &[Publication]) -> Observed<'a> {
    Observed {
        owner,
        cluster_id: "c",
        is_declared: true,
        stored: RolloutProgress {
            rollouts: Vec::from_iter(from_value::<Option<_>>(record.clone()).expect("a record")),
            watch_progress: None,
        },
        projections: vec![ObservedProjection {
            name: "shop".to_owned(),
            files: Ok(files(published)),
            publications: all.to_vec(),
            config_maps: Vec::new(),
        }],
        watched: Vec::new(),
        has_reader_changes: false,
    }
}

fn blocker(planned: &Planned) -> &str {
    assert_eq!(planned.adopt_up_to, None);
    planned.progress.rollouts[0].blocked.as_deref().expect("it is blocked")
}

fn annotated(value: &str) -> ConfigNamespace {
    let mut owner = owner();
    let annotations = owner.annotations_mut();
    annotations.insert(ROLLOUT_RETRY_ANNOTATION.to_owned(), value.to_owned());
    owner
}

/// Returns the object after the command at the end of `message`.
fn after_command(message: &str) -> ConfigNamespace {
    annotated(message.rsplit_once('=').expect("an annotation").1)
}

#[test]
fn rollout_at_rest_is_adopted_with_its_status_unchanged() {
    let owner = owner();
    let observed = observed(&owner, &at_rest(), "good", &[]);
    let planned = plan(&observed);
    assert_eq!(planned.adopt_up_to, Some(READ_INDEX));
    assert_eq!(planned.progress.rollouts, observed.stored.rollouts);
}

#[test]
fn unfinished_change_blocks_in_every_run_and_names_both_ways_out() {
    let owner = annotated("1");
    for record in unfinished_records() {
        let mut observed = observed(&owner, &record, "bad", &[change(7, &json!({}))]);
        let first = plan(&observed);
        let message = blocker(&first);
        let command = "kubectl annotate --overwrite -n apps confignamespace shop confman.io/retry-rollout=accept-";
        for part in ["the change at revision 7 did not", "Undo or revert", command] {
            assert!(message.contains(part), "{message}");
        }
        assert_eq!(first.progress.rollouts[0].stages, observed.stored.rollouts[0].stages);
        observed.stored = first.progress.clone();
        let second = plan(&observed);
        assert_eq!(second.adopt_up_to, None);
        assert_eq!(second.progress.rollouts, first.progress.rollouts);
    }
}

#[test]
fn revert_is_adopted_and_its_change_is_not_taken_for_delivered() {
    let owner = owner();
    let all = [change(7, &replaced()), change(9, &json!({}))];
    for record in unfinished_records() {
        let planned = plan(&observed(&owner, &record, "good", &all));
        assert_eq!(planned.adopt_up_to, Some(READ_INDEX), "{record}");
        assert!(planned.progress.rollouts[0].stages.iter().all(|it| !it.deferred));
        assert_eq!(planned.progress.watch_progress.expect("progress").replaced, [7]);
    }
}

#[test]
fn acceptance_covers_only_the_files_that_it_names_and_keeps_the_stages() {
    let (owner, all) = (owner(), [change(7, &json!({}))]);
    for record in unfinished_records() {
        let accepting = after_command(blocker(&plan(&observed(&owner, &record, "bad", &all))));
        let planned = plan(&observed(&accepting, &record, "bad", &all));
        assert_eq!(planned.adopt_up_to, Some(READ_INDEX), "{record}");
        assert!(planned.progress.rollouts[0].stages.iter().all(|it| it.deferred));
        assert_eq!(plan(&observed(&accepting, &record, "worse", &all)).adopt_up_to, None);
    }
}

#[test]
fn change_beneath_a_temporary_value_blocks() {
    let owner = owner();
    let hidden = change(7, &merged(replaced(), &json!({"hiddenKeys": 1})));
    for record in unfinished_records() {
        let planned = plan(&observed(&owner, &record, "good", std::slice::from_ref(&hidden)));
        assert!(blocker(&planned).contains("revision 7"));
    }
}

#[test]
fn new_files_without_a_change_are_adopted_only_at_rest() {
    let owner = owner();
    let planned = plan(&observed(&owner, &at_rest(), "reformatted", &[]));
    assert_eq!(planned.adopt_up_to, Some(READ_INDEX));
    assert!(planned.progress.rollouts[0].stages.iter().all(|it| it.deferred));

    let failed = with_change_in(&[stage("good", &json!({"failure": "it crashes"}))]);
    let planned = plan(&observed(&owner, &failed, "bad", &[]));
    assert!(blocker(&planned).contains("have not passed the stages of ConfigMap shop"));
}

#[test]
fn without_a_record_the_last_stage_has_the_good_files() {
    let owner = owner();
    let map = |value: &str, writer: &str| -> Option<ConfigMap> {
        let metadata = json!({"name": "shop", "annotations": {PROJECTION_OWNER_ANNOTATION: writer}});
        from_value(json!({"metadata": metadata, "data": {"workers": value}})).expect("a ConfigMap")
    };
    for (config_maps, is_adopted) in [
        (vec![None, None], true),
        (vec![map("old", "shop"), map("new", "shop")], true),
        (vec![None, map("old", "other")], true),
        (vec![map("new", "shop"), map("old", "shop")], false),
        (vec![map("new", "shop"), None], false),
    ] {
        let mut observed = observed(&owner, &Value::Null, "new", &[]);
        observed.projections[0].config_maps = config_maps;
        // The entry that reports an obstacle must not be taken for a record.
        for _ in 0..2 {
            let planned = plan(&observed);
            assert_eq!(planned.adopt_up_to.is_some(), is_adopted);
            observed.stored = planned.progress;
        }
    }
}

#[test]
fn rollout_of_readers_delays_the_handover_without_blocking() {
    let owner = owner();
    let mut observed = observed(&owner, &Value::Null, "new", &[]);
    observed.has_reader_changes = true;
    let planned = plan(&observed);
    let status = &planned.progress.rollouts[0];
    assert_eq!((planned.adopt_up_to, &status.blocked), (None, &None));
    assert_eq!(status.problem.as_ref().expect("a problem").reason, "AwaitingValues");
}

#[test]
fn files_that_cannot_be_rendered_block() {
    let owner = owner();
    let mut observed = observed(&owner, &at_rest(), "good", &[]);
    observed.projections[0].files = Err(Reason::TooLarge.with("over 1 MiB"));
    assert_eq!(blocker(&plan(&observed)), "over 1 MiB");
}

#[test]
fn watched_change_blocks_until_it_is_taken_back_or_accepted() {
    let plan_watch = |owner: &ConfigNamespace, fields: &Value| {
        let progress = json!({"clusterId": "c", "firstRevision": 1, "revision": 7, "deliveredRevision": 5,
            "suspectsAfter": 5, "failure": "it crashes"});
        let mut observed = observed(owner, &Value::Null, "", &[]);
        observed.projections.clear();
        observed.stored.watch_progress = from_value(progress).expect("progress");
        observed.watched = vec![change(7, fields)];
        plan(&observed)
    };
    let blocked = plan_watch(&owner(), &json!({}));
    assert_eq!(blocked.adopt_up_to, None);
    let message = blocked.progress.watch_progress.and_then(|it| it.blocked);
    for (owner, fields) in [
        (after_command(&message.expect("it is blocked")), json!({})),
        (owner(), replaced()),
        (owner(), json!({"isUndone": true})),
    ] {
        assert_eq!(plan_watch(&owner, &fields).adopt_up_to, Some(u64::MAX), "{fields}");
    }
}
