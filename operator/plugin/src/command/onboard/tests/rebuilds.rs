//! Tests that everything that `onboard` changes is in what it prints, at any point of the onboarding.

use confman_api::value::ConfigValue;
use serde_json::{Value, json};

use super::{ARGS, Objects, Write, input, print};
use crate::command::onboard::reader_template::items;
use crate::command::onboard::rebuild::add_config_sets;

/// Returns the team's own manifests and the cluster, as they are before the onboarding.
fn repository() -> Objects {
    let mut objects = Objects::new();
    objects.add_sharer("DaemonSet", &json!({"name": "agent"}));
    objects.get("DaemonSet", "agent")["apiVersion"] = json!("apps/v1");
    objects.pod()["initContainers"] =
        json!([{"name": "first"}, {"name": "migrate", "envFrom": [{"configMapRef": {"name": "env"}}]}]);
    objects
}

fn printout(objects: &Objects, line: &str) -> Value {
    print::to_json(&input(line), &objects.state(), &objects.plan(line))
}

/// Applies a strategic merge patch, in which the items of a list merge if they have names.
fn merge(object: &mut Value, patch: &Value) {
    match (object, patch) {
        (Value::Object(members), Value::Object(changes)) => {
            for (name, change) in changes {
                merge(members.entry(name).or_insert(Value::Null), change);
            }
            members.retain(|_, value| !value.is_null());
        }
        (Value::Array(list), Value::Array(changes)) if changes.iter().all(|it| it["name"].is_string()) => {
            for change in changes {
                match list.iter_mut().find(|it| it["name"] == change["name"]) {
                    Some(item) => merge(item, change),
                    None => list.push(change.clone()),
                }
            }
        }
        (other, _) => other.clone_from(patch),
    }
}

fn counterpart<'o>(objects: &'o mut Objects, object: &Value) -> &'o mut Value {
    let name = object["metadata"]["name"].as_str().expect("a name");
    objects.get(object["kind"].as_str().expect("a kind"), name)
}

fn rebuild_from(printed: &Value) -> Objects {
    let mut objects = repository();
    objects.0.extend_from_slice(items(&printed["manifests"]));
    for patch in items(&printed["rebuild"]["patches"]) {
        merge(counterpart(&mut objects, patch), patch);
    }
    let delegations = objects.get("ConfmanCluster", "demo")["spec"]["delegations"].as_array_mut();
    let entries = items(&printed["rebuild"]["cluster"]["spec"]["delegations"]);
    delegations.expect("a list").extend_from_slice(entries);
    objects
}

/// Onboards with `command`, where `approve` stands for the reviewers and the operator. Each printout on the way must
/// rebuild exactly what the writes make of the repository.
fn assert_complete(command: &str, approve: fn(&mut Objects)) {
    let (mut live, mut expected) = (repository(), repository());
    let mut printouts = vec![printout(&live, command)];
    expected.write(live.plan(command).setup);
    live.write(live.plan(command).setup);
    printouts.push(printout(&live, command));
    // The address of a reader is unknown until its namespace is declared.
    if input(command).args.reader {
        printouts.clear();
    }
    approve(&mut live);
    printouts.push(printout(&live, command));
    expected.write(live.plan(command).switch.into_iter().map(Write::Patch));
    live.write(live.plan(command).switch.into_iter().map(Write::Patch));
    printouts.push(printout(&live, command));

    assert!(expected.spec()["rollout"].is_object());
    for (index, printed) in printouts.iter().enumerate() {
        let mut rebuilt = rebuild_from(printed);
        assert_eq!(rebuilt.0.len(), expected.0.len(), "printout {index}");
        for object in &expected.0 {
            assert_eq!(*counterpart(&mut rebuilt, object), *object, "printout {index}");
        }
    }
}

#[test]
fn printout_of_an_adoption_is_complete() {
    assert_complete(&format!("{ARGS} --adopt --reload"), Objects::adopt_as_operator);
}

#[test]
fn printout_of_a_switch_is_complete() {
    assert_complete(ARGS, Objects::project);
}

#[test]
fn printout_of_a_reader_is_complete() {
    assert_complete(&format!("{ARGS} --reader --restart"), Objects::offer_tls);
}

#[test]
fn objects_that_are_defined_elsewhere_are_only_comments() {
    let objects = Objects::after_switch();
    let mut state = objects.state();
    state.pod_admission.is_labelled = true;
    let printed = print::to_yaml(&input(ARGS), &state, &objects.plan(ARGS)).expect("YAML");
    for (prefix, fragment) in [
        ("#namespace| ", "confman.io/canary"),
        ("#namespace| ", "Prune=false"),
        ("#cluster| ", "/teams/shop"),
        ("#kustomization| ", "confman.io/rollout"),
    ] {
        let mut lines = printed.lines().filter_map(|line| line.strip_prefix(prefix));
        assert!(lines.any(|line| line.contains(fragment)), "{fragment}: {printed}");
    }
    let mut kinds: Vec<_> = printed.lines().filter_map(|line| line.strip_prefix("kind: ")).collect();
    kinds.dedup();
    assert_eq!(kinds, ["RoleBinding", "ConfigNamespace", "ConfigSet"]);
}

#[test]
fn gitops_account_may_declare_and_edit_but_not_review() {
    let printed = printout(&Objects::after_switch(), "/teams/shop web --gitops flux-system/config");
    let account = json!({"kind": "ServiceAccount", "namespace": "flux-system", "name": "config"});
    let manifests = items(&printed["manifests"]).iter();
    let bindings = manifests.filter(|it| items(&it["subjects"]).contains(&account));
    let roles: Vec<_> = bindings.map(|it| &it["roleRef"]["name"]).collect();
    assert_eq!(roles, ["confman-edit", "confman-governor"]);
    let admins = &printed["rebuild"]["cluster"]["spec"]["rootAdmins"];
    assert_eq!(*admins, json!(["serviceaccount:flux-system/config"]));
}

#[test]
fn config_sets_are_printed_once_and_values_outside_them_are_noted() {
    let mut objects = Objects::after_switch();
    objects.get("ConfigSet", "shop")["status"] = json!({"driftedKeys": ["ZIP"]});
    let mut temporary = objects.get("ConfigSet", "shop").clone();
    temporary["metadata"]["name"] = json!("incident");
    temporary["spec"]["expiresAfter"] = json!("1h");
    temporary["spec"]["values"] = json!({"HOTFIX": "on"});
    objects.0.push(temporary);
    let value = ConfigValue::from_text("info").expect("a value");
    for line in [ARGS, "/teams/shop web --reader", "/teams/shop"] {
        let (mut input, mut plan) = (input(line), Objects::after_switch().plan(line));
        input.live_digests = [("BRIEF".to_owned(), value.digest())].into();
        input.permanent_keys = ["HOTFIX", "LEVEL"].map(str::to_owned).into();
        add_config_sets(&input, &objects.all("ConfigSet"), &mut plan).expect("valid sets");
        assert_eq!(plan.manifests.iter().filter(|it| it["kind"] == "ConfigSet").count(), 1);
        assert!(plan.notes.last().expect("a note").ends_with(": HOTFIX, ZIP"), "{line}");
    }
}

#[test]
fn root_admin_warning_is_extracted_with_the_entries() {
    let (objects, line) = (Objects::after_switch(), "/teams/shop web --gitops flux-system/config");
    let printed = print::to_yaml(&input(line), &objects.state(), &objects.plan(line)).expect("YAML");
    let part: String = printed.lines().filter_map(|it| it.strip_prefix("#cluster| ")).collect();
    assert!(part.contains("# Warning: rootAdmins") && part.contains("an ancestor of /teams/shop"));
}
