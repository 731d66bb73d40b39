//! `validate` names what it skips, and `--strict` fails on it.

use std::fs::File;
use std::os::unix::fs::symlink;
use std::process::Command;

use confman_api::digest::Digest;
use serde_json::json;

use super::{Checkout, namespace, object, set, shop};
use crate::reviews::{assert_shows, screen_and_code};
use crate::terminal::{kubernetes_bin_dir, plugin_bin_dir};

const SCHEMA: &str = r#"{"properties": {"port": {"maximum": 65535}}}"#;

fn valid_checkout() -> Checkout {
    let checkout = Checkout::new();
    checkout.write("c/shop.yaml", shop(&json!({})) + &set("shop", &["port: 80"]));
    checkout
}

#[track_caller]
fn assert_skips(checkout: &Checkout, arguments: &str, parts: &[&str]) {
    checkout.check(arguments, 0, parts);
    checkout.check(&format!("{arguments} --strict"), 3, parts);
}

#[test]
fn strict_passes_without_what_only_the_cluster_has() {
    let checkout = Checkout::new();
    let spec = json!({
        "schema": {"inline": r#"{"required": ["password"]}"#},
        "projections": [{"configMapName": "web", "format": "keys"}],
    });
    checkout.write("c/shop.yaml", namespace("/shop", spec) + &set("shop", &["port: 80"]));
    checkout.write(
        "c/map.yaml",
        "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: web}\ndata: {a: b}\n",
    );
    checkout.write("c/other.yaml", "apiVersion: example.com/v1\nkind: ConfigSet\n");
    checkout.write(
        "c/kustomization.yaml",
        "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\n",
    );
    checkout.write("c/empty.yaml", "");
    let named = ["no valid ConfmanCluster", "example.com/v1", "content of ConfigMap web"];
    checkout.check("--strict -f c -f c/shop.yaml --base -", 0, &named);
}

#[test]
fn each_skipped_file_and_object_is_named() {
    let values = set("eu", &["port: 99999"]);
    let misspelt = values.replace("confman.io", "configman.io");
    let broken = format!("{misspelt}  a: [\n");
    let cluster = object("ConfmanCluster", "prod-demo", &json!({"rootAdmins": ["group:admins"]}));
    let flux = "kind: Kustomization\nspec: {patches: [{target: {kind: ConfigSet}}]}";
    let nested = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigSet", "spec": {"values": {"port": 99999}}});
    let release = |object| json!({"kind": "HelmRelease", "spec": {"values": {"extraObjects": [object]}}}).to_string();
    let (array, in_release) = (json!([nested]).to_string(), release(nested));
    let text_in_release = release(json!(values));
    for (file, text, part) in [
        ("c/a.json", array.as_str(), "inside another document"),
        ("c/a.yaml", in_release.as_str(), "inside another document"),
        ("c/a.yaml", text_in_release.as_str(), "inside another document"),
        ("c/prod/kustomization.yaml", "resources: [..]", "is not rendered"),
        ("c/Kustomization", "namePrefix: a-", "is not rendered"),
        ("c/Chart.yaml", "name: shop", "helm template"),
        ("c/a.yaml", flux, "its patches"),
        ("c/a.yaml", misspelt.as_str(), "its apiVersion is configman.io/v1alpha1"),
        ("c/a.yaml", broken.as_str(), "invalid YAML"),
        ("c/a.yaml", cluster.as_str(), "renamed to prod-demo"),
        ("c/a.yaml", values.as_str(), "no ConfigNamespace eu"),
        ("c/.a.yaml", values.as_str(), "hidden file"),
    ] {
        let checkout = valid_checkout();
        checkout.write(file, text);
        assert_skips(&checkout, "-f c", &[part]);
        checkout.check("--strict -f c/shop.yaml --base c", 0, &[]);
    }
}

#[test]
fn strict_needs_every_parent_namespace() {
    let checkout = Checkout::new();
    checkout.write(
        "c.yaml",
        namespace("/teams/shop", json!({})) + &set("shop", &["port: 99999"]),
    );
    assert_skips(&checkout, "-f c.yaml", &["/teams is not in the input", "a stub"]);
    checkout.write("stdin", namespace("/teams", json!({})));
    checkout.check("--strict -f c.yaml -f -", 0, &[]);
    checkout.write("stdin", namespace("/teams", json!({"schema": {"inline": SCHEMA}})));
    checkout.check("--strict -f c.yaml -f -", 3, &["is greater than 65535"]);
}

#[test]
fn strict_fails_on_a_namespace_that_is_invalid_in_the_base_too() {
    let checkout = Checkout::new();
    checkout.write("base.yaml", namespace("/shop", json!({"workflow": 1})));
    checkout.write("c.yaml", set("shop", &["port: 99999"]));
    assert_skips(
        &checkout,
        "-f base.yaml -f c.yaml --base base.yaml",
        &["its spec is invalid"],
    );
}

#[test]
fn hidden_manifests_are_named_until_they_are_given() {
    let checkout = valid_checkout();
    checkout.write("c/.github/ci.yaml", "on: push");
    symlink(".", checkout.0.path().join("c/.github/loop")).expect("a link can be made");
    checkout.write("c/.deploy/eu/a.yaml", namespace("/shop/eu", json!({})));
    checkout.write("c/.us.yaml", namespace("/shop/us", json!({})));
    assert_skips(&checkout, "-f c", &["c/.deploy:1:", "c/.us.yaml:1:"]);
    checkout.check("--strict -f c -f c/.deploy/eu -f c/.us.yaml", 0, &["4 objects"]);
}

#[test]
fn empty_input_is_named() {
    let checkout = valid_checkout();
    assert_skips(&checkout, "-f - -f c", &["<stdin>:1:", "is empty"]);
    checkout.write("d/notes.txt", "");
    assert_skips(&checkout, "-f c -f d", &["d:1:", "is empty"]);
    checkout.write("d/kustomization.yaml", "resources: [../c]");
    checkout.check("-f d", 4, &["is not rendered"]);
}

#[test]
fn input_with_only_unrelated_config_maps_is_named() {
    let checkout = valid_checkout();
    let map = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "rules"}, "data": {"s": SCHEMA}});
    checkout.write("stdin", map.to_string());
    assert_skips(&checkout, "-f - -f c", &["<stdin>:1:", "has no Confman object"]);

    let reference = json!({"name": "rules", "key": "s", "digest": Digest::of(SCHEMA.as_bytes()).to_string()});
    checkout.write(
        "c/eu.yaml",
        namespace("/shop/eu", json!({"schema": {"configMapRef": reference}})),
    );
    checkout.check("--strict -f - -f c", 0, &[]);
}

#[test]
fn file_that_is_too_large_to_search_is_named() {
    let checkout = valid_checkout();
    for name in ["c/dump.json", "c/.dump.json"] {
        let file = File::create(checkout.0.path().join(name)).expect("a file can be made");
        file.set_len(100 << 30).expect("it can be sparse");
    }
    assert_skips(
        &checkout,
        "-f c",
        &["c/dump.json:1:", "c/.dump.json:1:", "is not searched"],
    );
    checkout.check("-f c/dump.json", 2, &["limit of 64 MiB"]);
}

#[test]
fn symlinks_neither_loop_nor_hide_manifests() {
    let checkout = valid_checkout();
    let link = |target: &str, name: &str| symlink(target, checkout.0.path().join(name)).expect("a link can be made");
    link(".", "c/one.yaml");
    link(".", "c/two.yaml");
    checkout.check("--strict -f c", 0, &["2 objects"]);
    checkout.write("d/eu.yaml", namespace("/shop/eu", json!({})));
    link("../d", "c/linked");
    assert_skips(&checkout, "-f c", &["c/linked:1:", "not followed"]);
    checkout.check("--strict -f c -f c/linked", 0, &["3 objects"]);
    link("gone", "c/dangling.yaml");
    link("self.yaml", "c/self.yaml");
    link("/dev/null", "c/device.yaml");
    assert_skips(
        &checkout,
        "-f c -f d",
        &["c/dangling.yaml:1:", "c/self.yaml:1:", "c/device.yaml:1:"],
    );
    checkout.check("-f c/dangling.yaml", 2, &["cannot read"]);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "only Linux enforces this cap")]
fn huge_unrelated_files_fit_under_a_memory_cap() {
    let checkout = valid_checkout();
    checkout.write(
        "c/data.json",
        format!(r#"{{"ConfigMap": [{}1]}}"#, r#"{"a":1},"#.repeat(1_500_000)),
    );
    let padding = " ".repeat(65 * 1024 * 1024);
    checkout.write("c/dump.yaml", &padding);
    let output = Command::new("sh")
        .args(["-c", r#"ulimit -d 400000 && exec "$0" validate --strict -f c"#])
        .arg(plugin_bin_dir().join("kubectl-confman"))
        .current_dir(checkout.0.path())
        .output()
        .expect("the plugin can be run");
    assert_shows(&screen_and_code(&output), 0, &["2 objects"]);
    checkout.write("c/dump.yaml", set("eu", &["a: 1"]) + &padding);
    checkout.check("-f c/dump.yaml", 2, &["limit of 64 MiB"]);
}

#[test]
fn references_follow_the_names_that_kustomize_gives() {
    let checkout = Checkout::new();
    checkout.write(
        "confman/kustomization.yaml",
        include_str!("../../../../manifests/kustomize/kustomization.yaml"),
    );
    checkout.write(
        "confman/name-references.yaml",
        include_str!("../../../../manifests/kustomize/name-references.yaml"),
    );
    checkout.write("schema.json", SCHEMA);
    let reference = json!({"name": "rules", "key": "schema.json", "digest": Digest::of(SCHEMA.as_bytes()).to_string()});
    checkout.write(
        "shop.yaml",
        namespace("/shop", json!({"schema": {"configMapRef": reference}})),
    );
    checkout.write(
        "demo.yaml",
        object("ConfmanCluster", "demo", &json!({"rootAdmins": ["group:admins"]})),
    );
    let render = |components: &[&str], value: &str| {
        checkout.write("set.yaml", set("shop", &[value]));
        let kustomization = json!({
            "namePrefix": "prod-",
            "resources": ["demo.yaml", "shop.yaml", "set.yaml"],
            "components": components,
            "configMapGenerator": [{"name": "rules", "files": ["schema.json"]}],
        });
        checkout.write("kustomization.yaml", kustomization.to_string());
        let output = Command::new(kubernetes_bin_dir().join("kubectl"))
            .arg("kustomize")
            .arg(checkout.0.path())
            .output()
            .expect("kubectl can be run");
        assert_shows(&screen_and_code(&output), 0, &[]);
        checkout.write("stdin", output.stdout);
    };
    render(&[], "port: 99999");
    assert_skips(&checkout, "-f -", &["renamed to prod-shop", "renamed to prod-rules-"]);
    render(&["confman"], "port: 99999");
    checkout.check("--strict -f -", 3, &["is greater than 65535", "1 error,"]);
    render(&["confman"], "port: 80");
    checkout.check("--strict -f -", 0, &["0 unknown"]);
}

#[test]
fn github_gets_diffs_in_the_log_with_commands_stopped() {
    let checkout = Checkout::new();
    checkout.write("c.yaml", shop(&json!({})) + &set("shop", &["a: '##[error]text'"]));
    let screen = checkout.check("-f c.yaml --base - -o github", 0, &["::notice::"]);
    let (_, stopped) = screen.split_once("\n::stop-commands::").expect("commands are stopped");
    let (token, rest) = stopped.split_once('\n').expect("the token ends its line");
    let (log, _) = rest
        .split_once(&format!("\n::{token}::\n"))
        .expect("commands are resumed");
    assert!(log.contains("##[error]text"), "{screen}");
}
