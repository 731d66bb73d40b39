//! `validate`, which runs here with an empty environment: no kubeconfig, no credential and no kubectl.

mod agreement;
mod api_server;
mod pruning;
mod skipped;

use std::fs::{self, File};
use std::process::Command;

use confman_api::digest::Digest;
use serde_json::{Value, json};

use crate::reviews::{assert_shows, screen_and_code};
use crate::terminal::plugin_bin_dir;

/// A working directory with manifests. Its file `stdin` is the standard input.
struct Checkout(tempfile::TempDir);

impl Checkout {
    fn new() -> Self {
        let checkout = Self(tempfile::tempdir().expect("a temporary folder"));
        checkout.write("stdin", "");
        checkout
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        let path = self.0.path().join(name);
        fs::create_dir_all(path.parent().expect("it is in a folder")).expect("a folder can be made");
        fs::write(path, content).expect("it can be written");
    }

    fn run(&self, arguments: &str) -> (String, Option<i32>) {
        let mut command = Command::new(plugin_bin_dir().join("kubectl-confman"));
        command
            .arg("validate")
            .args(arguments.split(' '))
            .env_clear()
            .current_dir(self.0.path());
        command.stdin(File::open(self.0.path().join("stdin")).expect("it exists"));
        screen_and_code(&command.output().expect("the plugin can be run"))
    }

    #[track_caller]
    fn check(&self, arguments: &str, code: i32, parts: &[&str]) -> String {
        let output = self.run(arguments);
        assert_shows(&output, code, parts);
        output.0
    }
}

fn object(kind: &str, name: &str, spec: &Value) -> String {
    let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": spec});
    format!("---\n{object}\n")
}

/// A `ConfigNamespace` that is named after the last segment of its path.
fn namespace(path: &str, mut spec: Value) -> String {
    spec["path"] = json!(path);
    spec["clusterRef"] = json!({"name": "demo"});
    object("ConfigNamespace", path.rsplit('/').next().expect("a segment"), &spec)
}

fn shop(properties: &Value) -> String {
    namespace(
        "/shop",
        json!({"schema": {"inline": json!({"properties": properties}).to_string()}}),
    )
}

/// A `ConfigSet` whose `values` start on line 8.
fn set(target: &str, values: &[&str]) -> String {
    format!(
        "---\napiVersion: confman.io/v1alpha1\nkind: ConfigSet\nmetadata: {{name: {target}}}\nspec:\n  \
         namespaceRef: {{name: {target}}}\n  values:\n    {}\n",
        values.join("\n    ")
    )
}

#[test]
fn every_error_has_its_line_however_the_file_is_saved() {
    let checkout = Checkout::new();
    let file =
        json!({"contentMediaType": "application/yaml", "contentSchema": {"properties": {"port": {"maximum": 65535}}}});
    checkout.write(
        "c/z.yaml",
        shop(&json!({"db.pool": {"maximum": 9}, "app.yaml": file, "country": {"type": "string"}})),
    );
    checkout.write(
        "c/m.yaml",
        namespace("/shop/eu", json!({"workflow": {"minAprovers": 2}})),
    );
    let text = set(
        "eu",
        &[
            "db.pool: 10",
            "app.yaml: |",
            "  name: shop",
            "  port: 99999",
            "country: no",
        ],
    ) + "  prun: true\n";
    let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    let utf16: Vec<u8> = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for saved in [text.as_bytes(), windows.as_bytes(), utf16.as_slice()] {
        checkout.write("c/a.yaml", saved);
        let errors = [
            "c/a.yaml:8: error: ConfigSet eu: /db.pool: is greater than 9",
            "c/a.yaml:11: error: ConfigSet eu: /app.yaml",
            "c/a.yaml:12: error: ConfigSet eu: /country",
            "c/a.yaml:13: error: ConfigSet eu: spec.prun: unknown field",
            "c/m.yaml:2: error: ConfigNamespace eu: spec.workflow.minAprovers: unknown field",
            "3 objects: 5 errors",
        ];
        checkout.check("-f c -o text", 3, &errors);
    }
}

#[test]
fn each_step_of_a_handover_is_valid() {
    let checkout = Checkout::new();
    let child = namespace("/shop/db", json!({})) + &set("db", &["url: a"]);
    let write = |name: &str, child: &str, values: &[&str]| {
        let parent = namespace("/shop", json!({})) + &set("shop", values);
        checkout.write(name, format!("{parent}{child}"));
    };
    write("before.yaml", "", &["limit: 1", "db/url: a"]);
    write("copied.yaml", &child, &["limit: 1", "db/url: a"]);
    write("changed.yaml", &child, &["limit: 1", "db/url: b"]);
    write("after.yaml", &child, &["limit: 1"]);
    checkout.check("-f copied.yaml", 0, &["already belongs to /shop/db"]);
    checkout.check("-f copied.yaml --base before.yaml", 0, &["still answers"]);
    checkout.check("-f changed.yaml --base copied.yaml", 0, &[]);
    checkout.check("-f after.yaml --base copied.yaml", 0, &["hands the folder db/"]);
    checkout.check("-f copied.yaml --base after.yaml", 3, &["write url in /shop/db"]);
}

#[test]
fn foreign_files_are_skipped_but_broken_manifests_are_not() {
    let checkout = Checkout::new();
    checkout.write("c/chart.yaml", "{{ if .Values.on }}: [\n");
    checkout.write("c/other.yaml", "apiVersion: example.com/v1\nkind: ConfigSet\n");
    checkout.check("-f c", 4, &["no Confman manifest"]);
    checkout.check("-f -", 4, &["no Confman manifest"]);
    checkout.check("-f - --base -", 2, &["only once"]);
    checkout.write("c/a.yaml", set("shop", &["a: 1"]));
    checkout.check(
        "-f c -f c/a.yaml",
        0,
        &["c/a.yaml:6: unknown:", "no ConfigNamespace shop"],
    );
    checkout.write(
        "c/b.yaml",
        set("eu", &["a: 1", "a: 2"]) + &set("shop", &["a: 1"]) + &object("Configset", "x", &json!({})),
    );
    checkout.check(
        "-f c",
        3,
        &[
            "c/b.yaml:9: error:",
            "key twice",
            "also defined at c/a.yaml:4",
            "c/b.yaml:19: error: kind",
        ],
    );
}

#[test]
fn helm_output_lists_and_several_clusters_are_read() {
    let checkout = Checkout::new();
    let list = format!(
        r#"{{"apiVersion": "v1", "kind": "List", "items": [{}]}}"#,
        shop(&json!({"a": {"maximum": 1}})).replace("---", "")
    );
    checkout.write("list.json", list);
    let other = object(
        "ConfigNamespace",
        "other",
        &json!({"path": "/shop", "clusterRef": {"name": "other"}}),
    );
    let rendered = set("shop", &["a: 2"]).replace("---\n", "---\n# Source: app/templates/set.yaml\n");
    checkout.write("stdin", rendered + &other + &set("other", &["a: 2"]));
    checkout.check(
        "-f - -f list.json",
        3,
        &[
            "<stdin>:9: error:",
            "(from app/templates/set.yaml)",
            "4 objects: 1 error,",
        ],
    );
}

#[test]
fn changed_schema_counts_and_only_new_violations_fail() {
    let checkout = Checkout::new();
    let strict = shop(&json!({"a": {"maximum": 1}}));
    let values = set("shop", &["a: 2", "b: 1", "c: 7"]);
    checkout.write("loose.yaml", values.clone() + &shop(&json!({})));
    checkout.write("strict.yaml", values + &strict);
    checkout.check("-f strict.yaml --base loose.yaml", 3, &["strict.yaml:8: error:"]);
    checkout.check(
        "-f loose.yaml --base strict.yaml",
        0,
        &["spec.schema changes", "0 warnings"],
    );
    checkout.check(
        "-f strict.yaml --base strict.yaml --exit-code",
        0,
        &["already in the base"],
    );
    checkout.write(
        "next.yaml",
        set("shop", &["a: 2", "b: 5"]) + "  prune: true\n" + &strict,
    );
    checkout.check(
        "-f next.yaml --base strict.yaml",
        0,
        &["needs 2 approvals", "-1\n+5", "-7"],
    );
    checkout.check(
        "-f next.yaml --base strict.yaml --as ada --exit-code",
        7,
        &["needs 1 approval"],
    );
    checkout.write("next.yaml", set("shop", &["a: 3"]) + &strict);
    checkout.check(
        "-f next.yaml --base strict.yaml",
        3,
        &["next.yaml:8: error:", "1 error,"],
    );
}

#[test]
fn schemas_outside_the_namespace_are_used_or_reported_as_unknown() {
    let checkout = Checkout::new();
    let schema = json!({"properties": {"a": {"maximum": 1}}}).to_string();
    checkout.write("schema.json", &schema);
    let bind = |source: Value| {
        checkout.write(
            "c.yaml",
            set("shop", &["a: 4242"]) + &namespace("/teams/shop", json!({"schema": source})),
        );
    };
    bind(json!({"ref": {"path": "/teams/shop", "revision": 3}}));
    let screen = checkout.check(
        "-f c.yaml --base -",
        0,
        &["--schema /teams/shop@3=FILE", "/teams is not in the input"],
    );
    assert!(!screen.contains("4242"), "{screen}");
    checkout.check("-f c.yaml --schema /teams/shop@3=schema.json", 3, &["c.yaml:8: error:"]);

    bind(json!({"configMapRef": {"name": "rules", "key": "s", "digest": Digest::of(schema.as_bytes()).to_string()}}));
    checkout.check("-f c.yaml", 0, &["no readable ConfigMap rules"]);
    for (text, error) in [(schema.as_str(), "c.yaml:8: error:"), ("{}", "has another digest")] {
        let map = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "rules"}, "data": {"s": text}});
        checkout.write("stdin", map.to_string());
        checkout.check("-f c.yaml -f -", 3, &[error]);
    }
    for needs_key in [
        json!({"required": ["password"]}),
        json!({"dependentRequired": {"a": ["password"]}}),
    ] {
        bind(json!({"inline": needs_key.to_string()}));
        checkout.check("-f c.yaml", 0, &["password", "outside these manifests"]);
    }
}

#[test]
fn break_is_an_error_only_against_a_base_that_works() {
    let checkout = Checkout::new();
    let projected = namespace(
        "/shop",
        json!({"projections": [{"configMapName": "env", "format": "dotenv"}]}),
    );
    for (file, text) in [("good.yaml", "{}"), ("bad.yaml", "{")] {
        let spec = json!({"namespaceRef": {"name": "shop"}, "values": {"UID": "1", "a.json": text}});
        checkout.write(file, object("ConfigSet", "app", &spec) + &projected);
    }
    checkout.check("-f bad.yaml", 0, &["not valid JSON"]);
    let parts = ["not valid JSON", "workflow.warnings: warn"];
    checkout.check("-f bad.yaml --base good.yaml", 3, &parts);
    checkout.check("-f good.yaml --base bad.yaml", 0, &[]);
}

#[test]
fn requests_follow_the_cluster_defaults_and_are_immutable() {
    let checkout = Checkout::new();
    let cluster = json!({"rootAdmins": ["group:admins"], "defaults": {"workflow": {"warnings": "deny"}}});
    checkout.write("c.yaml", object("ConfmanCluster", "demo", &cluster) + &shop(&json!({})));
    for (file, text) in [("good.yaml", "{}"), ("bad.yaml", "{")] {
        let spec = json!({"namespaceRef": {"name": "shop"}, "key": "a.json", "operation": "Put", "text": text, "expectedVersion": 4});
        checkout.write(file, object("PublishRequest", "one", &spec));
    }
    checkout.check("-f c.yaml -f good.yaml", 0, &["good.yaml:2: unknown:"]);
    checkout.check(
        "-f c.yaml -f bad.yaml",
        3,
        &["bad.yaml:2: error:", "workflow.warnings is deny"],
    );
    checkout.check("-f good.yaml --base bad.yaml", 3, &["spec is immutable"]);
}

#[test]
fn no_format_shows_a_secret_or_lets_text_escape() {
    let checkout = Checkout::new();
    let secrets = shop(&json!({"a": {"x-confman-sensitive": true}, "b": {"x-confman-encrypted": true}}));
    let odd_field = "  \"x\\n::error::\\e[2J```\": 1\n";
    checkout.write(
        "a,b%.yaml",
        set("shop", &["a: hunter2", "b: hunter2"]) + odd_field + &secrets,
    );
    for (format, parts) in [
        ("text", ["a is a secret", "b is a secret"]),
        ("json", ["\"valid\": false", "\"line\": 9"]),
        ("markdown", ["````text\n", "3 errors"]),
        ("github", ["::error file=a%2Cb%25.yaml,line=8::", "::notice "]),
    ] {
        let screen = checkout.check(&format!("-f a,b%.yaml --base - -o {format}"), 3, &parts);
        for hidden in ["hunter2", "\n::error::", "\u{1b}"] {
            assert!(!screen.contains(hidden), "{screen}");
        }
    }
}

#[test]
fn shipped_examples_are_valid() {
    let checkout = Checkout::new();
    std::os::unix::fs::symlink(
        std::fs::canonicalize("..").expect("the repository"),
        checkout.0.path().join("repo"),
    )
    .expect("a link can be made");
    checkout.check(
        "-n confman-demo -f repo/manifests -f repo/e2e/src/story",
        0,
        &[" 0 errors"],
    );
    for example in fs::read_dir(checkout.0.path().join("repo/docs/examples")).expect("the examples exist") {
        let name = example.expect("it can be listed").file_name();
        let (screen, code) = checkout.run(&format!("-f repo/docs/examples/{}", name.display()));
        assert!(matches!(code, Some(0 | 4)), "{screen}");
    }
}

#[test]
fn final_key_cannot_be_overridden() {
    let checkout = Checkout::new();
    checkout.write("a.yaml", shop(&json!({})) + &set("shop", &["region: eu"]));
    checkout.write("b.yaml", set("us", &["region: us"]) + &namespace("/shop/us", json!({})));
    checkout.check("-f .", 0, &["0 errors"]);
    let refused = ["b.yaml:8: error:", "region is final in /shop"];
    checkout.check("-f . --final /shop/region", 3, &refused);
    checkout.check("-f . --final /shop/region --base a.yaml", 3, &refused);
    checkout.check("-f . --final /shop/region --base .", 0, &["0 errors"]);
    checkout.check("-f . --final /shop/regoin", 2, &["no manifest sets regoin in /shop"]);
}

#[test]
fn warnings_of_admission_are_given() {
    let checkout = Checkout::new();
    let frozen = namespace("/shop", json!({"freeze": {"until": "2020-01-01T00:00:00Z"}}));
    let spec = json!({"namespaceRef": {"name": "shop"}, "key": "id", "operation": "Put", "value": 9_007_199_254_740_994_u64,
        "requestedBy": {"username": "ada"}});
    checkout.write("c.yaml", frozen + &object("PublishRequest", "one", &spec));
    checkout.check(
        "-f c.yaml",
        0,
        &["freezes nothing", "may have rounded", "leave them out"],
    );
}

#[test]
fn warning_hides_no_error_in_the_same_field() {
    let checkout = Checkout::new();
    let too_deep = (0..40).fold(json!(9_007_199_254_740_994_u64), |inner, _| json!([inner]));
    let spec = json!({"namespaceRef": {"name": "shop"}, "key": "id", "operation": "Put", "value": too_deep});
    checkout.write("c.yaml", shop(&json!({})) + &object("PublishRequest", "one", &spec));
    checkout.check("-f c.yaml", 3, &["may have rounded", "levels deep"]);
}

#[test]
fn text_that_escapes_its_keyword_gets_a_warning() {
    let checkout = Checkout::new();
    let rules = shop(&json!({"rate": {"maximum": 100}}));
    checkout.write("c.yaml", set("shop", &["rate: '100000'"]) + &rules);
    checkout.check("-f c.yaml", 0, &["c.yaml:8: warning:", "maximum"]);
}

#[test]
fn name_that_kubernetes_refuses_is_an_error() {
    let checkout = Checkout::new();
    checkout.write("c.yaml", namespace("/my_shop", json!({})));
    checkout.check("-f c.yaml", 3, &["metadata.name: "]);
}

#[test]
fn existing_cluster_with_a_generated_owner_is_valid() {
    let spec = json!({"image": "node", "owner": "user:botocore-session-1798900000"});
    let manifests = object("ConfmanCluster", "demo", &spec) + &namespace("/shop", json!({}));
    let checkout = Checkout::new();
    checkout.write("c.yaml", manifests);
    checkout.check("-f c.yaml", 0, &[]);
}

#[test]
fn change_needs_no_review_with_an_owner_or_without_approvers() {
    let cluster = |admins: &[&str]| {
        let spec = json!({"image": "node", "owner": "user:kubernetes-admin", "rootAdmins": admins});
        object("ConfmanCluster", "demo", &spec) + &namespace("/shop", json!({}))
    };
    let unreviewed = json!({"workflow": {"requireApproval": false, "minApprovers": 0}});
    for (settings, is_unreviewed) in [
        (cluster(&[]), true),
        (cluster(&["user:ada", "user:bob"]), false),
        (namespace("/shop", unreviewed), true),
    ] {
        let checkout = Checkout::new();
        checkout.write("old.yaml", settings.clone() + &set("shop", &["limit: 1"]));
        checkout.write("new.yaml", settings + &set("shop", &["limit: 2"]));
        let screen = checkout.check("-f new.yaml --base old.yaml", 0, &["+2"]);
        assert_eq!(screen.contains("needs no review"), is_unreviewed, "{screen}");
        assert!(!screen.contains("fewer than two"), "{screen}");
    }
}

#[test]
fn dropped_key_and_past_schedule_of_a_set_are_warnings() {
    let checkout = Checkout::new();
    let write = |name: &str, mut spec: Value| {
        spec["namespaceRef"] = json!({"name": "shop"});
        checkout.write(name, shop(&json!({})) + &object("ConfigSet", "shop", &spec));
    };
    write("base.yaml", json!({"values": {"rate": 1, "debug": true}}));
    write("kept.yaml", json!({"values": {"rate": 1}, "prune": false}));
    checkout.check(
        "-f kept.yaml --base base.yaml",
        0,
        &["not in the spec: debug. Set spec.prune"],
    );
    let past = "2020-01-01T00:00:00Z";
    write("pruned.yaml", json!({"values": {"rate": 1}, "publishAt": past}));
    let screen = checkout.check("-f pruned.yaml --base base.yaml", 0, &["is in the past"]);
    assert!(!screen.contains("Set spec.prune"), "{screen}");
}
