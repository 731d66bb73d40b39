//! `import` and `export` of files and `ConfigMaps`, with and without Kubernetes.

use confman_operator_testing::wait::{ensure, eventually};

use crate::cluster::{Cluster, OPS_API_KEY};
use crate::reviews::assert_shows;

#[tokio::test(flavor = "multi_thread")]
async fn import_is_one_request_and_export_matches() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let run = |line: &str| terminal.capture(line);
    let approve = || terminal.capture_confirmed("kubectl confman approve --context bob");

    let from_config_map = r"mkdir in && printf 'a: 1\n' > in/app.yaml && printf '\211\0' > in/logo &&
        kubectl --context admin create configmap app --from-file in &&
        kubectl --context admin create role maps --verb get --resource configmaps &&
        kubectl --context admin create rolebinding maps --role maps --user ada &&
        until kubectl get configmap app; do test $((n += 1)) -lt 100 || exit; done &&
        kubectl confman import payments --from-configmap app";
    assert_shows(&run(from_config_map), 0, &["+a: 1", "2 added", "0 of 1 approvals"]);
    assert_shows(&approve(), 0, &["2 keys"]);
    let output = run("kubectl confman export payments --to-directory out && diff -r in out");
    assert_shows(&output, 0, &[]);

    let import = "kubectl confman import payments --from-file app.env --prune";
    let refused = run(&format!(
        r"printf 'DB_PASSWORD=hunter2\nPORT=80\n' > app.env && {import}"
    ));
    assert_shows(&refused, 2, &["app.env:1: DB_PASSWORD", "--credentials skip"]);
    let output = run(&format!("{import} --credentials skip"));
    assert_shows(&output, 0, &["1 added, 0 changed, 2 deleted"]);
    assert_shows(&approve(), 0, &["3 keys"]);
    let output = run(&format!("{import} --credentials skip"));
    assert_shows(&output, 0, &["1 unchanged; nothing was submitted"]);

    let not_ready = run(r#"cluster=$(kubectl --context admin get confmanclusters -o name) &&
        kubectl --context admin create -f - <<END &&
{"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace", "metadata": {"name": "orphan"},
 "spec": {"path": "/missing/orphan", "clusterRef": {"name": "${cluster#*/}"}}}
END
        kubectl --context admin wait confignamespace/orphan --for condition=Ready=false &&
        kubectl confman import orphan --from-file app.env --credentials skip"#);
    assert!(
        not_ready.0.contains("ConfigNamespace orphan is not Ready: "),
        "{not_ready:?}"
    );

    // `/` has no ConfigNamespace, so it is reached over HTTP even though there is a kubeconfig.
    let direct = |line: &str| run(&format!("export CONFMAN_API_KEY={OPS_API_KEY}; {line}"));
    let export = "KUBECONFIG=/nowhere kubectl-confman export /teams/payments --format dotenv";
    assert_eq!(direct(export), ("PORT=80\n".to_owned(), Some(0)));
    let imported = direct("echo 'region: eu' | kubectl confman import / --from-file - --format yaml");
    assert_shows(&imported, 0, &["pr-", "0 of 2 approvals"]);
    let closed = direct("kubectl confman submit /teams/payments/PORT 81 --dry-run --no-kubernetes");
    assert_shows(&closed, 3, &["takes no requests over HTTP"]);
    let list = "kubectl confman import payments --from-file - --format yaml --flatten . --arrays brackets";
    assert_shows(&run(&format!("echo 'allowed: [a, b, c]' | {list}")), 0, &["3 added"]);
    assert_shows(&approve(), 0, &["3 keys", "Readers       1 in the last 24 hours"]);
    assert_shows(&run("kubectl confman readers payments"), 0, &["key:ops", "outdated"]);
    let shorter = run(&format!("echo 'allowed: [a]' | {list} --dry-run"));
    assert_shows(
        &shorter,
        0,
        &["deletes allowed[1], allowed[2]", "2 deleted, 1 unchanged"],
    );
    let alone = "KUBECONFIG=/nowhere kubectl-confman";
    assert_shows(&direct(&format!("{alone} review --all")), 0, &["/region", "key:ops"]);
    assert_shows(&direct(&format!("{alone} withdraw")), 0, &["withdrawn"]);
}

/// A chart's output as Windows saves it, with empty documents, a list and objects that are not adopted.
const RENDERED: &str = "\u{feff}---\r\n# Source: empty.yaml\r\n---\r\n---\r\napiVersion: v1\r\nkind: List\r\nitems:\r\n\
    - {apiVersion: v1, kind: Service, metadata: {name: app}}\r\n\
    - {apiVersion: v1, kind: ConfigMap, metadata: {name: other}}\r\n\
    - {apiVersion: v1, kind: ConfigMap, metadata: {name: app, namespace: \"\"}, data: {conf: \"a=1\\nb=1\\n\"}}\r\n";

#[tokio::test(flavor = "multi_thread")]
async fn edit_of_a_manifest_is_reported_and_merged_with_a_hotfix() {
    let cluster = Cluster::serving().await;
    cluster.world.bind_role("cluster-admin", &["ada"]).await;
    let terminal = cluster.terminal();
    let run = |line: &str| terminal.capture(line);
    let publish = |text: &str| {
        let import =
            format!("mkdir -p in && printf '{text}' > in/conf && kubectl confman import payments --from-file in");
        assert_shows(&run(&import), 0, &[]);
        assert_shows(
            &terminal.capture_confirmed("kubectl confman approve --context bob"),
            0,
            &[],
        );
    };
    let config_map_has = |text: &str| {
        let (stored, _) = run("kubectl get configmap app -o yaml");
        ensure(stored.contains(text), stored)
    };
    publish(r"a=1\nb=1\n");
    let adopt = r#"kubectl --context admin create configmap app --from-file in &&
        kubectl --context admin annotate configmap app confman.io/adopt=payments &&
        kubectl --context platform patch confignamespace payments --type merge \
            -p '{"spec": {"projections": [{"configMapName": "app", "format": "keys"}]}}'"#;
    assert_shows(&run(adopt), 0, &[]);
    eventually("it is adopted", async || {
        // The projection can be approved only once the operator has submitted it.
        let _ = terminal.capture_confirmed("kubectl confman --context bob approve namespace/payments");
        config_map_has("confman.io/adopted")
    })
    .await;
    publish(r"a=hotfix\nb=1\n");
    eventually("the hotfix is projected", async || config_map_has("a=hotfix")).await;

    let pipe =
        |old: &str, new: &str, command: &str| run(&format!("printf %s '{}' | {command}", RENDERED.replace(old, new)));
    let diff = "kubectl confman diff --exit-code -f -";
    assert_shows(&pipe("", "", diff), 0, &["ConfigMap app", "no changes"]);
    assert_shows(&pipe("b=1", "b=2", diff), 3, &["+b=2", "would be ignored"]);
    let import = "kubectl confman import payments --from-configmap app --dry-run";
    let rendered = format!("{import} --rendered -");
    assert_shows(&pipe("b=1", "b=2", &rendered), 0, &[" a=hotfix", "+b=2"]);
    assert_shows(&pipe("a=1", "a=2", &rendered), 0, &["conflicts", "-a=hotfix", "+a=2"]);
    let deploy = r#"kubectl patch configmap app --field-manager helm -p '{"data": {"conf": "a=1\nb=3\n"}}'"#;
    assert_shows(&run(deploy), 0, &[]);
    assert_shows(&run(import), 0, &[" a=hotfix", "+b=3"]);
}
