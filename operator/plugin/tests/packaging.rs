//! Tests of the plugin binary that need no cluster: the krew manifest, shell completion, `render` and `audit --verify`.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::process::Command;

use serde_json::Value;

/// See <https://krew.sigs.k8s.io/docs/developer-guide/plugin-manifest/>.
#[test]
fn krew_manifest_is_valid() {
    let manifest: Value = serde_yaml::from_str(include_str!("../krew.yaml")).expect("it is YAML");
    assert_eq!(manifest["apiVersion"], "krew.googlecontainertools.github.com/v1alpha2");
    assert_eq!(manifest["kind"], "Plugin");
    assert_eq!(manifest["metadata"]["name"], "confman");
    let spec = &manifest["spec"];
    let version = concat!("v", env!("CARGO_PKG_VERSION"));
    assert_eq!(spec["version"], version, "the version of the workspace");
    let short = spec["shortDescription"].as_str().expect("a text");
    assert!(short.len() <= 50 && !short.ends_with('.'), "{short}");
    assert!(spec["platforms"].is_null(), "`make dist` appends them");
}

#[test]
fn downloads_do_not_use_api_group_domain() {
    for file in [include_str!("../krew.yaml"), include_str!("../../../e2e/release/dist")] {
        assert!(!file.contains("confman.io"), "the project does not own it: {file}");
    }
}

/// kubectl runs `kubectl_complete-confman WORD… LAST` and reads one candidate per line, then a directive for the shell.
#[test]
fn kubectl_completes_commands_and_options() {
    let directory = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("completion");
    std::fs::create_dir_all(&directory).expect("a folder can be made");
    let binary = directory.join("kubectl_complete-confman");
    let _ = std::fs::remove_file(&binary);
    std::os::unix::fs::symlink(env!("CARGO_BIN_EXE_kubectl-confman"), &binary).expect("a link can be made");
    let complete = |words: &[&str]| {
        let output = Command::new(&binary).args(words).output().expect("it can be run");
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).expect("text")
    };
    let commands = complete(&["re"]);
    let names: Vec<_> = commands
        .lines()
        .map(|line| line.split('\t').next().unwrap_or_default())
        .collect();
    assert_eq!(
        names,
        [
            "readers",
            "render",
            "resubmit",
            "review",
            "reject",
            "revert",
            "restore",
            "recover",
            "reset-time",
            ":4"
        ],
        "{commands}"
    );
    assert!(complete(&["submit", "--exp"]).starts_with("--expected-version\t"));
    assert!(complete(&["status", "-o", "y"]).starts_with("yaml\t"));
}

/// Manifests for Git are often rendered where no Kubernetes cluster is available.
#[test]
fn render_works_without_cluster() {
    let mut command = Command::new(env!("CARGO_BIN_EXE_kubectl-confman"));
    let words = [
        "render",
        "payments/rate-limit",
        "1000",
        "--reason",
        "Black Friday",
        "-n",
        "shop",
    ];
    let output = command
        .args(words)
        .env("KUBECONFIG", "/nowhere")
        .output()
        .expect("it can be run");
    assert!(output.status.success(), "{output:?}");
    insta::assert_snapshot!(String::from_utf8_lossy(&output.stdout));
}

#[test]
fn render_stops_at_a_password_unless_it_is_allowed() {
    for (arguments, code, has_password) in [
        ("hunter2", 2, false),
        ("hunter2 --credentials allow", 0, true),
        ("vault://shop/db#password --secret-ref", 0, false),
        ("changeme", 0, false),
    ] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_kubectl-confman"));
        command.args(["render", "shop/db-password"]).args(arguments.split(' '));
        let output = command.env("KUBECONFIG", "/nowhere").output().expect("it can be run");
        let screen = [output.stdout, output.stderr].concat();
        let screen = String::from_utf8_lossy(&screen);
        assert_eq!(output.status.code(), Some(code), "{screen}");
        assert_eq!(screen.contains("hunter2"), has_password, "{screen}");
        assert_eq!(screen.contains("--credentials allow"), code != 0, "{screen}");
    }
}

#[test]
fn mounted_config_map_renders_with_block_scalars() {
    let volume = tempfile::tempdir().expect("a temporary folder");
    let (path, link) = (|name: &str| volume.path().join(name), std::os::unix::fs::symlink);
    std::fs::create_dir(path("..2026")).expect("a folder can be made");
    link("..2026".to_owned(), path("..data")).expect("a link can be made");
    for (name, bytes) in [
        (".env", &b"A=1"[..]),
        ("app.yaml", b"a: 1\nb: no\n"),
        ("logo", b"\x89\0"),
    ] {
        std::fs::write(path("..2026").join(name), bytes).expect("it can be written");
        link(format!("..data/{name}"), path(name)).expect("a link can be made");
    }
    let mut command = Command::new(env!("CARGO_BIN_EXE_kubectl-confman"));
    let command = command.args(["render", "shop", "--from-file"]).arg(volume.path());
    let output = command.env("KUBECONFIG", "/nowhere").output().expect("it can be run");
    assert!(output.status.success() && output.stderr.is_empty(), "{output:?}");
    let expected = r#"apiVersion: confman.io/v1alpha1
kind: ConfigSet
metadata:
  name: shop
spec:
  namespaceRef:
    name: shop
  values:
    ".env": "A=1"
    app.yaml: |
      a: 1
      b: no
  binaryValues:
    logo: "iQA="
"#;
    assert_eq!(String::from_utf8_lossy(&output.stdout), expected);
}

/// Runs `audit --verify` against a server that sends `headers` and `body`, and then closes the connection.
fn verify_download(headers: &str, body: &str) -> Option<i32> {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let url = format!("http://{}", listener.local_addr().expect("an address"));
    let response = format!("HTTP/1.1 200 OK\r\nconnection: close\r\n{headers}\r\n{body}");
    std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().expect("the plugin connects");
        for line in BufReader::new(&stream).lines() {
            if line.expect("a request").is_empty() {
                break;
            }
        }
        stream.write_all(response.as_bytes()).expect("the plugin reads");
    });
    let mut plugin = Command::new(env!("CARGO_BIN_EXE_kubectl-confman"));
    plugin.env_clear().args(["audit", "/", "--verify", "--no-kubernetes"]);
    plugin.args(["--api-key", "key", "--url", &url]);
    plugin.output().expect("it can be run").status.code()
}

#[test]
fn truncated_audit_download_is_incomplete() {
    let page = include_str!("../../../docs/reference/audit-format.md");
    let (_, rest) = page.split_once("```jsonl\n").expect("an example");
    let (export, _) = rest.split_once("```").expect("its end");
    let end_line = export.rfind("{\"end\"").expect("an end line");
    for headers in [String::new(), format!("content-length: {}\r\n", export.len())] {
        assert_eq!(verify_download(&headers, export), Some(0));
        for kept in [0, end_line - 10, end_line] {
            assert_eq!(verify_download(&headers, &export[..kept]), Some(8), "{kept} {headers}");
        }
    }
    let altered = export[..end_line].replace("Friday", "Monday");
    assert_eq!(verify_download("", &altered), Some(6));
}
