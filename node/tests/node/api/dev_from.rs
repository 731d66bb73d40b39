//! `confman-node dev --from`: an application's tests get the values of manifests, or of a file.

use std::io::Write as _;
use std::process::{Output, Stdio};

use serde_json::{Value, json};

use crate::harness::cluster::NODE_BINARY;

const SHOP: &str = "
apiVersion: confman.io/v1alpha1
kind: ConfigNamespace
metadata: {name: shop}
spec: {clusterRef: {name: demo}, path: /shop, workflow: {minApprovers: 2}}
---
apiVersion: confman.io/v1alpha1
kind: ConfigSet
metadata: {name: shop}
spec:
  namespaceRef: {name: shop}
  values: {db/url: postgres, db/pool/size: 5, enabled: yes}
  jsonValues: {id: '9007199254740991'}
  binaryValues: {logo: AAE=}
";

/// Runs `dev` with `arguments` in a folder with `files`, and with the first of them on standard input.
fn run(files: &[(&str, &str)], arguments: &str, script: &str) -> Output {
    let dir = tempfile::tempdir().expect("a folder");
    for (name, text) in files {
        std::fs::write(dir.path().join(name), text).expect("a file");
    }
    // The tests themselves may run under `nohup`.
    let mut command = std::process::Command::new("perl");
    command
        .args(["-e", "$SIG{HUP} = 'DEFAULT'; exec @ARGV", NODE_BINARY, "dev"])
        .args(arguments.split(' '))
        .args(["--", "sh", "-c", script]);
    command.current_dir(dir.path()).env("no_proxy", "*");
    command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let mut child = command.spawn().expect("the node starts");
    // The node may have refused its arguments already.
    let _ = child.stdin.take().expect("a pipe").write_all(files[0].1.as_bytes());
    child.wait_with_output().expect("the node ends")
}

fn read(files: &[(&str, &str)], arguments: &str, path: &str) -> Value {
    let script = format!(
        r#"curl -fsS --oauth2-bearer "$(cat "$CONFMAN_TOKEN_FILE")" "$CONFMAN_URL/api/v1/effective{path}?plain=true""#
    );
    let output = run(files, arguments, &script);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).expect("only the command prints")
}

#[test]
fn serves_the_example_with_inheritance() {
    let example = std::fs::canonicalize("../manifests/example").expect("the example");
    let arguments = format!("--from {}", example.display());
    let values = read(&[("unused", "")], &arguments, "/environments/prod/us-east/api-gateway");
    assert_eq!(values, json!({"rate-limit": 1000, "timeout-ms": 5000}));
}

#[test]
fn reads_manifests_as_kubectl_does() {
    let expected = json!({"db": {"url": "postgres", "pool": {"size": 5}}, "enabled": true, "id": 9_007_199_254_740_991_u64, "logo": "AAE="});
    assert_eq!(read(&[("shop.yaml", SHOP)], "--from -", "/shop"), expected);

    let child = "{apiVersion: confman.io/v1alpha1, kind: ConfigNamespace, metadata: {name: eu}, \
                 spec: {path: /shop/eu, inherit: false}}";
    let files = [("shop.yaml", SHOP), ("eu.yml", child), ("chart.yaml", "{{ not YAML")];
    assert_eq!(read(&files, "--from .", "/shop/eu"), json!({}));
}

#[test]
fn serves_a_file_of_values() {
    let files = [(
        "values.yaml",
        "db: {password: hunter2-Secret, size: 5}\nversion: 1.10\n",
    )];
    let arguments = "--from values.yaml --path /teams/shop";
    let refused = String::from_utf8(run(&files, arguments, "true").stderr).expect("text");
    assert!(refused.contains("--import-option numbers=text"), "{refused}");

    let values = read(
        &files,
        &format!("{arguments} --import-option numbers=text"),
        "/teams/shop",
    );
    assert_eq!(
        values,
        json!({"db": {"password": "hunter2-Secret", "size": 5}, "version": "1.10"})
    );
}

#[test]
fn exits_with_the_code_of_the_command() {
    let output = run(&[("shop.yaml", SHOP)], "--from shop.yaml", "exit 42");
    assert_eq!(output.status.code(), Some(42));
}

#[test]
fn stopped_command_cleans_up_while_the_node_serves() {
    for (name, number) in [("HUP", 1), ("INT", 2), ("QUIT", 3), ("TERM", 15)] {
        let script = format!(
            r#"trap 'curl -fsS "$CONFMAN_URL/api/v1/whoami" >/dev/null --oauth2-bearer "$(cat "$CONFMAN_TOKEN_FILE")" \
            && echo cleaned up; exit' {name}; kill -{name} $PPID; while sleep 0.05; do :; done"#
        );
        let output = run(&[("shop.yaml", SHOP)], "--from shop.yaml", &script);
        assert_eq!(String::from_utf8_lossy(&output.stdout), "cleaned up\n", "{name}");
        assert_eq!(output.status.code(), Some(128 + number), "{name}");
    }
}

#[test]
fn hangup_stops_nothing_under_nohup() {
    let script = "kill -HUP $PPID $$; sleep 0.2; echo running";
    let mut command = std::process::Command::new("nohup");
    command.args([NODE_BINARY, "dev", "--port", "0", "--", "sh", "-c", script]);
    let output = command.output().expect("nohup");
    assert_eq!(String::from_utf8_lossy(&output.stdout), "running\n");
    assert_eq!(output.status.code(), Some(0));
}

#[test]
fn key_and_folder_of_one_name_have_the_shape_of_one_publish() {
    let names = ["a", "b", "c", "d", "e", "f", "g", "h"];
    let values = names.map(|name| format!("{name}/x: 2, {name}: 1")).join(", ");
    let manifests = SHOP.replace("enabled: yes", &values);
    let view = read(&[("shop.yaml", &manifests)], "--from . --from shop.yaml", "/shop");
    for name in names {
        assert_eq!(
            (&view[name], &view[format!("{name}/x")]),
            (&json!(1), &json!(2)),
            "{view}"
        );
    }
}

#[test]
fn doubtful_input_runs_nothing_and_names_the_way_out() {
    let set = SHOP.split_once("---").expect("two documents").1;
    let patch = set.replace("postgres", "mysql");
    let rival = set
        .replace("metadata: {name: shop}", "metadata: {name: rival}")
        .replace("postgres", "mysql");
    let typos = [
        ("kind: ConfigSet", "kind: Configset"),
        ("  values:", "  value:"),
        (
            "confman.io/v1alpha1\nkind: ConfigSet",
            "confman.com/v1alpha1\nkind: ConfigSet",
        ),
    ];
    let [kind, field, group] = typos.map(|(right, wrong)| SHOP.replace(right, wrong));
    for (files, advice) in [
        (vec![("a.yaml", kind.as_str())], "no kind \"Configset\""),
        (vec![("a.yaml", &field)], "spec.value is not a field"),
        (vec![("a.yaml", &group)], "the apiVersion must be"),
        (vec![("values.yaml", "a: 1")], "--path /shop"),
        (vec![("set.yaml", set)], "add that file with --from"),
        (vec![("a.yaml", SHOP), ("patch.yaml", &patch)], "kubectl kustomize"),
        (
            vec![("a.yaml", SHOP), ("kustomization.yaml", "patches: []")],
            "kubectl kustomize",
        ),
        (vec![("a.yaml", SHOP), ("b.yaml", &rival)], "remove it from one"),
    ] {
        let output = run(&files, "--from .", "echo ran");
        let message = String::from_utf8_lossy(&output.stderr);
        assert!(message.contains(advice), "{message}");
        assert_eq!((output.status.code(), output.stdout.len()), (Some(1), 0));
    }
}
