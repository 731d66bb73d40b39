//! Tests of `--accept-deploys`, and of who else writes a `ConfigMap`.

use serde_json::json;

use super::adoptions::ADOPT;
use super::{ExistingPath, NamespacePath, Objects, Step, input, targets};

const ACCEPT: &str = "/teams/shop web --editors devs --reviewers leads --adopt --accept-deploys";

#[test]
fn new_team_gets_a_request_instead_of_a_config_set() {
    let mut objects = Objects::new();
    objects.write(objects.plan(ACCEPT).setup);
    assert!(objects.state().config_set.is_none());
    assert_eq!(
        objects.get("RoleBinding", "confman-deploys")["subjects"][0]["name"],
        "confman-admission"
    );
    assert_eq!(
        objects.get("Role", "confman-configmaps-shop")["rules"][0]["resourceNames"],
        json!(["env", "files"])
    );
    for line in [ACCEPT, ADOPT, "/teams/shop web --adopt --approve"] {
        let plan = objects.plan(line);
        assert_eq!((plan.setup.len(), plan.awaited_requests.len()), (0, 1), "{line}");
    }
    objects.get("ConfigMap", "env")["data"]["LEVEL"] = json!("warn");
    objects.assert_refused(&input(ACCEPT), "delete publishrequest shop-first-values-1");
}

#[test]
fn keys_leave_the_config_set_unpruned_once_deploys_are_accepted() {
    let mut objects = Objects::new();
    objects.finish_adoption(ADOPT);
    objects.get("ConfigSet", "shop")["spec"]["prune"] = json!(true);
    objects.write(objects.plan(&format!("{ACCEPT} --configmap env")).setup);
    objects.set_condition("ConfigNamespace", "shop", "Ready", "Ready");
    assert!(matches!(objects.adoption_step(), Step::Wait(_)));
    let projections = objects.spec()["projections"].clone();
    objects.get("ConfigNamespace", "shop")["status"]["projections"] = projections;
    assert_eq!(objects.adoption_step(), Step::CleanUp);

    objects.get("ConfigSet", "shop")["status"] = json!({"driftedKeys": ["files/app.yaml"]});
    assert!(objects.plan(ADOPT).cleanup.is_empty());
    objects.get("ConfigSet", "shop")["status"] = json!({});
    objects.write(objects.plan(ADOPT).cleanup);
    let spec = objects.state().config_set.expect("a ConfigSet").spec;
    assert!(!spec.prunes() && spec.values.keys().eq(["files/app.yaml"]));
    assert_eq!(objects.adoption_step(), Step::Done);

    assert_eq!(targets(&objects.plan(ACCEPT).cleanup), ["configset/shop"]);
    objects.write(objects.plan(ACCEPT).cleanup);
    assert!(objects.state().config_set.is_none());
}

#[test]
fn new_path_below_the_teams_own_lets_its_deploys_pass() {
    let parent = json!({"metadata": {"name": "teams"}, "spec": {"clusterRef": {"name": "demo"}, "path": "/teams"}});
    for (has_parent, must_protect, workflow) in [
        (true, false, json!({"protectInherited": false})),
        (true, true, json!(null)),
        (false, false, json!(null)),
    ] {
        let (mut objects, mut input) = (Objects::new(), input(ACCEPT));
        input.must_protect_inherited = must_protect;
        let plan = |objects: &Objects| {
            let mut state = objects.state();
            if has_parent {
                state.ancestors = vec![serde_json::from_value(parent.clone()).expect("an object")];
            }
            super::plan(&input, &state).expect("a plan")
        };
        let first = plan(&objects);
        assert_eq!(
            first.notes.concat().contains("deploys to /teams are denied"),
            must_protect
        );
        objects.write(first.setup);
        assert_eq!(objects.spec()["workflow"], workflow);
        let second = plan(&objects);
        assert!(second.setup.is_empty() && !second.has_other_settings);
    }
}

#[test]
fn every_mode_lets_the_deploys_above_pass_and_says_from_when() {
    for line in ["/teams/shop", "/teams/shop web", "/teams/shop web --reader", ACCEPT] {
        for (is_in_use, is_owner, waits) in [(true, false, true), (true, true, false), (false, false, false)] {
            let (mut objects, mut input) = (Objects::new(), input(line));
            input.existing_paths.extend(is_in_use.then(|| ExistingPath {
                path: NamespacePath::parse("/teams/shop/eu").expect("a path"),
                owner: None,
                is_offboarded: false,
            }));
            input.deploying_ancestor = input.args.path.parent();
            input.is_unreviewed = is_owner;
            let plan = super::plan(&input, &objects.state()).expect("a plan");
            let notes = plan.notes.concat();
            assert!(notes.contains("deploys to /teams pass"), "{line}: {notes}");
            assert_eq!(notes.contains("Until that is approved"), waits, "{line}: {notes}");
            objects.write(plan.setup);
            assert_eq!(objects.spec()["workflow"], json!({"protectInherited": false}), "{line}");
        }
    }
}

#[test]
fn deployer_raises_the_question_unless_the_flag_answers_it() {
    let mut objects = Objects::new();
    objects.get("ConfigMap", "env")["metadata"]["managedFields"] = json!([{"manager": "argocd-controller"}]);
    assert_eq!(objects.plan(ADOPT).undecided_maps, ["env"]);
    assert!(objects.plan(&format!("{ACCEPT}=false")).undecided_maps.is_empty());
    objects.assert_noted(ACCEPT, "ServerSideDiff=true,IncludeMutationWebhook=true");
    assert!(!objects.plan(ACCEPT).notes.concat().contains("jsonPointers"));
}

#[test]
fn gain_of_a_workload_depends_on_its_checksum() {
    let mut objects = Objects::new();
    objects.assert_noted(ADOPT, "web gains a canary for each change that is made through Confman");
    objects.assert_noted(ACCEPT, "web gains a canary: a deployed edit");
    objects.get("Deployment", "web")["spec"]["template"]["metadata"] =
        json!({"annotations": {"checksum/a-secret": "1", "checksum/config": "2"}});
    objects.assert_noted(ACCEPT, "the annotation checksum/config gives Deployment web");
}

#[test]
fn deployer_that_gets_no_canary_is_named() {
    for (manager, fragment) in [
        ("HashiCorp", "env gets no canary: HashiCorp writes it"),
        ("pulumi-kubernetes-1f2e", "enableConfigMapMutable"),
    ] {
        let mut objects = Objects::new();
        objects.get("ConfigMap", "env")["metadata"]["managedFields"] = json!([{"manager": manager}]);
        objects.assert_noted(ACCEPT, fragment);
        objects.assert_noted(&format!("{ACCEPT} --configmap env"), "made through Confman");
    }
    let mut objects = Objects::new();
    objects.get("ConfigMap", "env")["metadata"]["managedFields"] = json!([{"manager": "kustomize-controller"}]);
    assert!(!objects.plan(ACCEPT).notes.concat().contains("gets no canary"));
}

#[test]
fn content_of_a_controller_is_adopted_only_by_name() {
    for (manager, field, adopted) in [
        ("service-ca-operator", "f:data", 1),
        ("service-ca-operator", "f:metadata", 2),
        ("kustomize-controller", "f:data", 2),
        ("kapp-controller", "f:data", 2),
        ("pulumi-kubernetes-1f2e", "f:data", 2),
        ("HashiCorp", "f:data", 2),
        ("confman-operator", "f:data", 2),
    ] {
        let mut objects = Objects::new();
        objects.get("ConfigMap", "env")["metadata"]["managedFields"] =
            json!([{"manager": manager, "fieldsV1": {field: {}}}]);
        assert_eq!(objects.plan(ADOPT).awaited_maps.len(), adopted, "{manager}");
    }
    let mut objects = Objects::new();
    objects.get("ConfigMap", "env")["metadata"]["annotations"] =
        json!({"service.beta.openshift.io/inject-cabundle": "true"});
    objects.assert_noted(ADOPT, "pass --configmap env");
    assert_eq!(objects.plan(&format!("{ADOPT} --configmap env")).awaited_maps, ["env"]);
}

#[test]
fn only_pods_of_unknown_controllers_are_named() {
    let mut objects = Objects::new();
    for (name, kind) in [("web-1", "ReplicaSet"), ("clone-1", "CloneSet")] {
        let owner = json!({"apiVersion": "v1", "kind": kind, "name": "owner", "uid": "1"});
        objects.add_sharer("Pod", &json!({"name": name, "ownerReferences": [owner]}));
    }
    objects.assert_noted(ADOPT, "env is used by Deployment web, Pod clone-1\n");
}

#[test]
fn owner_accepts_deploys_unless_told_otherwise() {
    for (flag, count) in [("", 2), (" --accept-deploys=false", 0)] {
        let mut owner = input(&format!("/teams/shop web --adopt{flag}"));
        owner.is_unreviewed = true;
        let plan = Objects::new().try_plan(&owner).expect("a plan");
        assert_eq!((plan.deployed_maps().len(), plan.undecided_maps.len()), (count, 0));
    }
}
