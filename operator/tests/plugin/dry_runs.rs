//! `submit --dry-run` and `import --dry-run` store nothing, and exit as the real command does, with either backend.

use confman_crds::{ConfigNamespace, PublishRequest};
use confman_operator_testing::api::ApiExt as _;
use kube::api::ListParams;
use serde_json::json;

use crate::cluster::{Cluster, OPS_API_KEY};
use crate::reviews::assert_shows;
use crate::terminal::Terminal;

/// The arguments, the exit codes through Kubernetes and over HTTP, and a part of the dry run's output.
const CASES: &[(&str, i32, i32, &str)] = &[
    ("submit /shop/web/rate-limit 21", 0, 0, "+21"),
    ("submit /shop/web/ratelimit 21", 0, 0, "did you mean rate-limit?"),
    ("submit /shop/web/rate-limit 101", 3, 3, "\n  /rate-limit: "),
    ("import /shop/web --from-file high.yaml", 3, 3, "\n  /rate-limit: "),
    ("submit /shop/web/region us", 3, 3, "final"),
    ("submit /shop/web/a.json { --text", 3, 3, "workflow.warnings"),
    ("submit /shop/frozen/port 80", 0, 0, "+80"),
    ("submit /shop/missing/port 80", 4, 4, "/shop/missing"),
    ("submit missing/port 80", 3, 4, "missing"),
    ("submit /shop/web 1 --draft", 2, 3, "config namespace"),
    ("import /shop/web --from-file same.yaml", 0, 0, "1 unchanged"),
    ("submit /shop/web/port 80 --expected-version 7", 0, 3, ""),
    ("submit /shop/web/port 81 --expected-version 7", 3, 3, "expects 7"),
    ("submit /shop/web/gone --delete", 0, 4, ""),
    ("submit /shop/web/typo --delete", 3, 4, "has no key typo"),
    ("submit /shop/web/large --file large.txt", 0, 0, ""),
    ("submit /shop/web/huge --file huge.txt", 2, 2, ""),
    ("submit /shop/web/large --file large.txt --draft", 0, 0, ""),
    ("import /shop/http-only --from-file same.yaml", 3, 0, "+80"),
    ("submit /shop/objects-only/typo --delete", 3, 3, ""),
    ("submit /shop/web/pin 1234", 3, 0, ""),
    ("submit /shop/web/token hunter2", 2, 2, "--credentials allow"),
    ("submit /shop/web/token hunter2 --draft", 2, 2, "--credentials allow"),
    ("submit /shop/web/token hunter2 --credentials allow", 0, 0, "hunter2"),
    ("submit /shop/web/password hunter2", 2, 0, ""),
    ("submit /shop/web/password hunter3 --draft", 0, 0, ""),
    ("submit /shop/web/port 81 --auto-undo", 3, 3, "autoUndo"),
    ("submit /shop/web/port 81 --wait=delivered", 2, 2, "--wait"),
];

fn send(terminal: &Terminal, method: &str, path: &str, body: &str) {
    let line = format!(
        "curl -sS --fail-with-body --noproxy '*' -H 'X-API-Key: {OPS_API_KEY}' -H 'Content-Type: application/json' \
         -X {method} -d '{body}' $CONFMAN_URL/api/v1/{path}"
    );
    assert_shows(&terminal.capture(&line), 0, &[]);
}

/// Creates the namespaces, values and files that the cases name.
async fn prepare(cluster: &Cluster, terminal: &Terminal) {
    let shop = json!({"path": "/shop", "settings": {"governance": {"roles": {"editor": ["user:ada"]}}}});
    send(terminal, "POST", "namespaces", &shop.to_string());
    send(terminal, "PUT", "config/shop/region", r#""eu""#);
    send(terminal, "PATCH", "config/shop/region:meta", r#"{"final": true}"#);

    let schema = json!({"properties": {"rate-limit": {"maximum": 100}, "pin": {"x-confman-sensitive": true},
        "password": {"x-confman-encrypted": true}}});
    let web = json!({"schema": {"inline": schema.to_string()}, "workflow": {"warnings": "deny"}});
    let namespaces = cluster.world.api::<ConfigNamespace>("platform").await;
    for (name, mut spec) in [
        ("web", web),
        ("frozen", json!({"freeze": {}})),
        ("http-only", json!({"workflow": {"channels": ["http"]}})),
        ("objects-only", json!({"workflow": {"channels": ["kubernetes"]}})),
    ] {
        spec["clusterRef"] = json!({"name": "demo"});
        spec["path"] = json!(format!("/shop/{name}"));
        let created = cluster.world.create("platform", "confignamespaces", name, spec).await;
        created.expect("platform governs");
        namespaces.wait_condition(name, "Ready", "True").await;
    }
    send(terminal, "PUT", "config/shop/web/port", "80");
    send(terminal, "PUT", "config/shop/web/gone", "1");
    send(terminal, "DELETE", "config/shop/web/gone", "");
    send(terminal, "PUT", "config/shop/http-only/pin", r#""marker""#);
    let files = "echo 'rate-limit: 101' >high.yaml && echo 'port: 80' >same.yaml && printf %200000s x >large.txt";
    assert_shows(&terminal.capture(files), 0, &[]);
    assert_shows(&terminal.capture("printf %1100000s x >huge.txt"), 0, &[]);
}

/// The key `pin` has no value yet, so only its schema says that it is sensitive.
fn assert_new_sensitive_key_stays_hidden(terminal: &Terminal, direct: &str) {
    let files = r"printf 'pin: marker\nzone: west\n' >pin.yaml && cat pin.yaml high.yaml >invalid.yaml";
    assert_shows(&terminal.capture(files), 0, &[]);
    let import = "import /shop/web --from-file";
    let edit = "TMPDIR=. EDITOR='cp pin.yaml' kubectl confman edit web";
    let refusal = "pin is sensitive, and a request object would show it; leave it out";
    for (line, code, shown) in [
        (format!("{direct} {import} pin.yaml --dry-run"), 0, "west"),
        (
            format!("{direct} {import} pin.yaml --dry-run -o json"),
            0,
            "a secret value",
        ),
        (format!("{direct} {import} invalid.yaml"), 3, "/rate-limit: "),
        (format!("kubectl confman {import} invalid.yaml"), 3, "/rate-limit: "),
        (format!("kubectl confman {import} pin.yaml --dry-run"), 3, refusal),
        (format!("kubectl confman {import} pin.yaml"), 3, refusal),
        (edit.to_owned(), 3, refusal),
        ("kubectl confman promote http-only web".to_owned(), 3, refusal),
    ] {
        let output = terminal.capture(&line);
        assert_shows(&output, code, &[shown]);
        assert!(!output.0.contains("marker"), "{line}: {output:?}");
    }
}

/// The caller checks that no request was opened.
fn assert_typed_password_is_not_stored(terminal: &Terminal, direct: &str) {
    assert_shows(&terminal.capture("echo 'token: hunter2' >token.yaml"), 0, &[]);
    for plugin in ["kubectl confman", direct] {
        for arguments in [
            "submit /shop/web/token hunter2",
            "submit /shop/web/token hunter2 --draft",
            "submit /shop/web/app --file token.yaml",
            "edit /shop/web",
        ] {
            let output = terminal.capture(&format!("TMPDIR=. EDITOR='cp token.yaml' {plugin} {arguments}"));
            assert_shows(&output, 2, &["looks like a credential", "--credentials allow"]);
            assert!(!output.0.contains("hunter2"), "{arguments}: {output:?}");
        }
    }
    let draft = terminal.capture(&format!(
        "curl -sS --noproxy '*' -o /dev/null -w '%{{http_code}}' -H 'X-API-Key: {OPS_API_KEY}' \
         $CONFMAN_URL/api/v1/drafts/shop/web/token"
    ));
    assert_eq!(draft.0, "404");
}

#[tokio::test(flavor = "multi_thread")]
async fn dry_run_exits_as_the_real_command() {
    let defaults = json!({"workflow": {"requireApproval": false, "channels": ["kubernetes", "http"]}});
    let keys = "only:AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=\n";
    let cluster = Box::pin(Cluster::start(json!(null), defaults, Some(keys))).await;
    let terminal = cluster.terminal();
    Box::pin(prepare(&cluster, &terminal)).await;

    let direct = format!("KUBECONFIG=/nowhere CONFMAN_API_KEY={OPS_API_KEY} kubectl-confman");
    assert_new_sensitive_key_stays_hidden(&terminal, &direct);
    assert_typed_password_is_not_stored(&terminal, &direct);
    // Cleo may create objects, but has no role.
    let without_role = "kubectl confman submit web/port 82 --context cleo";
    let mut commands = vec![(without_role.to_owned(), 3, "no role")];
    for &(arguments, through_kubernetes, over_http, shown) in CASES {
        commands.push((format!("kubectl confman {arguments}"), through_kubernetes, shown));
        commands.push((format!("{direct} {arguments}"), over_http, shown));
    }
    let mut mismatches = Vec::new();
    let mut check = |line: &str, expected: i32, shown: &str| {
        let (screen, code) = terminal.capture(line);
        if code != Some(expected) || !screen.contains(shown) {
            mismatches.push(format!(
                "{line}: expected {expected} and {shown:?}, got {code:?}: {screen:.500}"
            ));
        }
    };

    for (line, code, shown) in &commands {
        check(&format!("{line} --dry-run"), *code, shown);
    }
    check(&format!("{direct} review --all"), 0, "No request is open");
    let requests = cluster.world.api::<PublishRequest>("admin").await;
    let objects = requests.list(&ListParams::default()).await.expect("admin may list");
    assert_eq!(objects.items.len(), 0, "a dry run created an object");
    for (line, code, _) in &commands {
        check(line, *code, "");
    }
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n"));
}
