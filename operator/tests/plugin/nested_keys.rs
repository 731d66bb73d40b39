//! Moves a Consul tree in and works with its keys, without typing or seeing their stored separator.

use serde_json::json;

use crate::cluster::{Cluster, OPS_API_KEY};
use crate::reviews::assert_shows;
use crate::terminal::Terminal;

const SIZE: &str = "/teams/payments/db/pool/size";
/// The values are `10`, a byte that is not text, and `x`.
const TREE: &str = r#"[{"key": "shop/db/pool/size", "flags": 0, "value": "MTA="},
    {"key": "shop/loadBalancer/icon", "flags": 0, "value": "/w=="},
    {"key": "shop/loadBalancer/url", "flags": 0, "value": "eA=="}]"#;

/// The arguments, the exit code and a part of the output, which are the same with either backend.
const CASES: &[(&str, i32, &str)] = &[
    ("get /teams/payments/db/pool/size", 0, "20"),
    ("get /teams/payments/loadBalancer/url -o wide", 0, "loadBalancer/url"),
    ("get /teams/payments/db.pool.size", 4, SIZE),
    ("get /teams/payments/db/none", 4, "tree /teams/payments`"),
    ("get /Teams/limit", 2, "/Teams/limit: "),
    ("submit /Teams/limit 1", 2, "/Teams/limit: "),
    ("history /teams/payments/db/pool/size", 0, "2 (live)"),
    ("diff /teams/payments/db/pool/size", 0, "+20"),
    ("audit /teams/payments/db/pool/size", 0, SIZE),
    ("activity /teams/payments", 0, SIZE),
    ("search pool/size /teams/payments", 0, SIZE),
    ("export /teams/payments --to-file flat.yaml", 0, "--flatten /"),
    ("export /teams/payments --format configmap", 3, "db/pool/size"),
    ("tree /teams/payments", 0, "db/pool/size"),
    ("export /teams/payments --key db/pool/size", 0, "20"),
    ("submit /teams/payments/db/pool/size 30 --dry-run", 0, "-20"),
    (
        "submit /teams/payments/ue/limit 1",
        4,
        "submit /teams/payments --key ue/limit VALUE",
    ),
    ("submit /teams/payments/Ue/limit 1", 4, "--key Ue/limit"),
    ("submit /teams/payments --key db/user app --dry-run", 0, "app"),
    ("edit /teams/payments --delete-folder load", 4, "begins with load/"),
];

fn check(terminal: &Terminal, line: &str, code: i32, shown: &str) -> String {
    let output = terminal.capture(line);
    assert_shows(&output, code, &[shown]);
    assert!(!output.0.contains('¦'), "{line}: {}", output.0);
    output.0
}

fn confirm(terminal: &Terminal, arguments: &str, shown: &str) {
    let output = terminal.capture_confirmed(&format!("kubectl confman {arguments} --context bob"));
    assert_shows(&output, 0, &[shown]);
    assert!(!output.0.contains('¦'), "{arguments}: {}", output.0);
}

#[tokio::test(flavor = "multi_thread")]
async fn nested_keys_are_typed_and_shown_with_slashes() {
    let workflow = json!({"requireApproval": true, "minApprovers": 1, "channels": ["kubernetes", "http"],
        "defaultUndoWindow": "1h", "maxUndoWindow": "1h"});
    let cluster = Cluster::with_defaults(json!({"workflow": workflow})).await;
    let terminal = &cluster.terminal();
    let run = |line: &str, code: i32, shown: &str| check(terminal, &format!("kubectl confman {line}"), code, shown);
    let direct = format!("KUBECONFIG=/nowhere CONFMAN_API_KEY={OPS_API_KEY} kubectl-confman");

    check(terminal, &format!("echo '{TREE}' >tree.json"), 0, "");
    let source = "payments --from-file tree.json --prefix shop --flatten /";
    run(&format!("render {source}"), 0, "db/pool/size");
    run(&format!("import {source}"), 0, "0 of 1 approvals");
    confirm(terminal, "approve", "db/pool/size");
    let submitted = run(&format!("submit {SIZE} 20"), 0, "0 of 1 approvals");
    let mut words = submitted.split([':', '\n']);
    let request = words.find(|word| word.starts_with("db-pool-size-")).expect("a name");
    confirm(terminal, "approve", "db/pool/size");

    for &(arguments, code, shown) in CASES {
        run(arguments, code, shown);
        check(terminal, &format!("{direct} {arguments}"), code, shown);
    }
    run("submit payments/ue/limit 1", 4, "--key ue/limit");
    run(&format!("render {SIZE} 30"), 0, "db/pool/size");
    confirm(terminal, &format!("undo {request}"), "undone by user:bob");
    assert_eq!(run("get payments/db/pool/size", 0, ""), "10");

    // A deleted key is found by its history.
    let delete = "TMPDIR=. KUBE_EDITOR='sed -i /db[/]pool/d' kubectl confman edit payments";
    check(terminal, delete, 0, "0 of 1 approvals");
    confirm(terminal, "approve", "db/pool/size");
    run(&format!("history {SIZE}"), 0, "(deleted)");
    run(
        &format!("erase {SIZE} --version 2 --dry-run --context bob"),
        0,
        "db/pool/size",
    );
    run(&format!("rollback {SIZE} --to-version 1"), 0, "0 of 1 approvals");

    // Programs get the stored name, which also works as input, and values keep their characters.
    let stored = terminal.capture("kubectl confman get payments/loadBalancer¦url -o json");
    assert_shows(&stored, 0, &["loadBalancer¦url"]);
    let value = terminal.capture("kubectl confman submit payments/loadBalancer/url a¦b --dry-run");
    assert_shows(&value, 0, &["a¦b"]);

    // `doctor` lists a folder that awaits its handover, which must also delete the key that no editor shows.
    let child = json!({"clusterRef": {"name": "demo"}, "path": "/teams/payments/loadbalancer"});
    let created = cluster.world.create("platform", "confignamespaces", "balancer", child);
    created.await.expect("platform governs");
    check(
        terminal,
        "kubectl --context admin wait --for=condition=Ready confignamespace/balancer",
        0,
        "",
    );
    let (findings, _) = terminal.capture("kubectl confman doctor --context bob");
    assert_eq!(findings.matches("to hand the folder over").count(), 1, "{findings}");
    let handover = format!("{direct} edit /teams/payments --delete-folder loadBalancer/");
    check(terminal, &handover, 0, "this hands the folder loadBalancer/ to");
}
