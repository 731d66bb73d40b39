//! Creates a release's recording: makes the released binary write every kind of record, then archives its data and
//! responses.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

use confman_core::access::Role;
use confman_core::namespace::RollbackMode;
use confman_core::principal::Principal;
use confman_core::publish_request::Decision;
use confman_launcher::wait::eventually;
use confman_node::cli::dev::DevUsers;
use reqwest::Method;
use serde_json::{Value, json};

use super::{
    CLUSTER_ID, idempotent_write, owned, post_as, released_node, run, shipped_log, version_eight, version_five,
    version_four, version_nine, version_seven, version_six, version_ten, version_three, version_two,
};
use crate::approval::workflow::{APPS, expect_request, publish};
use crate::harness::bodies::request_path;
use crate::harness::cluster::{Cluster, Settings};
use crate::observability::metrics::scrape;
use crate::storage::recovery::{back_up, file_url, send_request, start};

pub(super) async fn send(cluster: &Cluster, method: Method, path: &str, body: Option<Value>) -> Value {
    let response = send_request(cluster, method, path, body.as_ref()).await;
    assert!(response.status < 300, "{path}: {}", response.text);
    serde_json::from_str(&response.text).unwrap_or_default()
}

pub(super) async fn create(cluster: &Cluster, path: &str, settings: Value) {
    let body = json!({"path": path, "settings": settings});
    send(cluster, Method::POST, "/namespaces", Some(body)).await;
}

/// A workflow with one approval. From cluster version 4, an empty one would inherit the root's direct writes.
pub(super) fn reviewed() -> Value {
    json!({"requireApproval": true, "minApprovers": 1})
}

/// Writes values of every type, with history, metadata, a draft, a deletion, an override and a failing webhook.
async fn write_values(cluster: &Cluster) {
    let webhook = json!({"name": "hook", "url": format!("https://{}/in", cluster.ip(0)), "secret": "absent"});
    let governance = json!({"owner": "payments", "roles": {"viewer": ["key:issued"]},
        "historyRetention": {"versions": 5, "days": 30}});
    let mut settings = json!({"description": "No review", "labels": {"tier": "1"}, "governance": governance});
    create(cluster, "/open", settings.clone()).await;
    create(cluster, "/open/child", json!({"governance": {}})).await;
    for (key, value) in [
        ("text", json!("grüße\n")),
        ("number", json!(1)),
        ("number", json!(2.5)),
        ("boolean", json!(true)),
        ("null", Value::Null),
        ("object", json!({"list": [1, "two"], "large": "x".repeat(8192)})),
        ("deleted", json!(0)),
        ("child/text", json!("override")),
    ] {
        send(cluster, Method::PUT, &format!("/config/open/{key}"), Some(value)).await;
    }
    for (key, media_type, bytes) in [
        ("binary", "application/octet-stream", &b"\x00\xff\x01"[..]),
        (
            "reference?type=secret-ref",
            "text/plain",
            b"vault://payments/stripe#key",
        ),
    ] {
        let request = cluster.api(0).request(Method::PUT, &format!("/config/open/{key}"));
        request.body(media_type, bytes).await.assert_status(200);
    }
    send(cluster, Method::DELETE, "/config/open/deleted", None).await;
    let rollback = json!({"toVersion": 1});
    send(cluster, Method::POST, "/rollback/open/number", Some(rollback)).await;
    let meta = json!({"description": "A number", "tags": ["sample"], "final": true, "pins": [1]});
    send(cluster, Method::PATCH, "/config/open/number:meta", Some(meta)).await;
    send(cluster, Method::PUT, "/drafts/open/text", Some(json!("draft"))).await;

    settings["webhooks"] = json!([webhook]);
    send(cluster, Method::PUT, "/namespaces/open", Some(settings)).await;
    assert_eq!(idempotent_write(cluster).await.status, 200);
    eventually("the delivery has failed once", async || {
        let status = send(cluster, Method::GET, "/namespaces/open:webhooks", None).await;
        (status["status"][0]["state"] == "failing").then_some(()).ok_or(status)
    })
    .await;
}

/// Creates requests from Kubernetes objects in the states published, superseded, rejected and pending.
async fn write_stamped_requests(cluster: &Cluster) {
    let node_client = cluster.operator_client(0);
    let roles = [(Role::Editor, "user:ada"), (Role::Publisher, "user:bob")];
    let workflow = Some(confman_core::namespace::Workflow::REVIEWED);
    let declaration = cluster.stamper.declare(APPS, "/apps", &roles, workflow);
    let declared = node_client.declare_namespace(&declaration).await;
    declared.expect("root declares");
    let submit = async |id: &str, key: &str| {
        let submission = cluster.stamper.submit(id, "ada", APPS, key, "1");
        let submitted = node_client.submit(&submission).await;
        expect_request(submitted.expect("ada submits").outcome)
    };
    submit("superseded", "colour").await;
    publish(cluster, &node_client, "published", "colour", "\"blue\"").await;
    let rejected = submit("rejected", "size").await;
    let review = cluster.stamper.review(&rejected, "bob", Decision::Reject);
    node_client.review(&review).await.expect("bob rejects");
    submit("pending", "weight").await;
}

/// Creates requests over HTTP under a stored schema: encrypted, sensitive, withdrawn, approved and a governance change.
/// Returns the ID of the pending request for the encrypted value.
async fn write_http_requests(cluster: &Cluster, people: &DevUsers) -> String {
    let schema =
        json!({"properties": {"password": {"x-confman-encrypted": true}, "pin": {"x-confman-sensitive": true}}});
    send(cluster, Method::PUT, "/schemas/open", Some(schema)).await;
    let governance = json!({"workflow": reviewed(), "schema": {"stored": {"path": "/open", "revision": 1}}});
    create(cluster, "/vault", json!({"governance": governance})).await;
    let manual = json!({"governance": {"workflow": {"requireApproval": true, "minApprovers": 1, "publish": "manual"}}});
    create(cluster, "/manual", manual).await;

    let (ada, bob) = (people.issue_token("ada"), people.issue_token("bob"));
    let submit = async |namespace: &str, key: &str, value: &str| {
        let body = json!({"namespace": namespace, "key": key, "value": value, "reason": "recorded"});
        post_as(cluster, &ada, "/publish-requests", &body).await
    };
    for (namespace, key, value, token, action) in [
        ("/vault", "password", "first", &bob, "approve"),
        ("/vault", "pin", "1234", &bob, "approve"),
        ("/vault", "pin", "5678", &ada, "withdraw"),
        ("/manual", "waiting", "approved", &bob, "approve"),
    ] {
        let request = submit(namespace, key, value).await;
        let path = format!("{}/{action}", request_path(&request));
        let decision = json!({"digest": request["digest"], "comment": "ok"});
        post_as(cluster, token, &path, &decision).await;
    }
    let loosened = json!({"workflow": {"requireApproval": false}});
    let pending = send_request(cluster, Method::PUT, "/namespaces/manual:workflow", Some(&loosened)).await;
    assert_eq!(pending.status, 202, "{}", pending.text);
    let open = submit("/vault", "password", "second").await;
    open["id"].as_str().expect("an id").to_owned()
}

/// Issues two API keys, revokes one, and returns the secret of the other.
async fn issue_keys(cluster: &Cluster) -> String {
    let issue = async |name: &str| {
        let body = json!({"name": name, "environment": "test"});
        send(cluster, Method::POST, "/keys", Some(body)).await
    };
    issue("revoked").await;
    send(cluster, Method::DELETE, "/keys/revoked", None).await;
    issue("issued").await["key"].as_str().expect("a key").to_owned()
}

async fn read_everything(cluster: &Cluster, mut paths: Vec<String>) -> BTreeMap<String, Value> {
    let listed = async |path: &str, member: &str| {
        let items = cluster.api(0).get(path).await.item_fields(member);
        let names = items.iter().map(|name| name.as_str().expect("a name").to_owned());
        names.collect::<Vec<_>>()
    };
    paths.extend(
        [
            "/admin/identity",
            "/admin/stamp-keys",
            "/audit?limit=500",
            "/audit/apps",
            "/drafts/open/text",
            "/history/open/deleted",
            "/keys",
            "/publish-requests",
            "/publish-requests?state=PendingReview&namespace=/apps",
            "/schemas/open",
        ]
        .map(str::to_owned),
    );
    for id in listed("/publish-requests", "id").await {
        paths.push(format!("/publish-requests/{id}"));
    }
    let namespaces = listed("/namespaces", "path").await;
    for namespace in namespaces.iter().filter(|path| *path != "/") {
        paths.extend([format!("/namespaces{namespace}"), format!("/effective{namespace}")]);
        for key in listed(&format!("/config{namespace}"), "key").await {
            let key = format!("{namespace}/{key}");
            paths.extend([
                format!("/config{key}"),
                format!("/config{key}:meta"),
                format!("/history{key}"),
            ]);
        }
    }
    let mut responses = BTreeMap::new();
    for path in paths {
        let response = cluster.api(0).get(&path).await;
        // From cluster version 10, an admin gets no secrets. The checks read those with a role for them.
        if response.status == 403 && response.text.contains("secretReader") {
            continue;
        }
        assert_eq!(response.status, 200, "{path}: {}", response.text);
        responses.insert(path, response.json());
    }
    responses
}

pub(super) async fn export_audit(cluster: &Cluster, path: &str) -> String {
    let export = cluster.api(0).get(path).header("accept", "application/x-ndjson").await;
    export.assert_status(200);
    export.text
}

pub(super) fn copy(from: &Path, to: &Path) {
    run(Command::new("cp").arg("-R").args([from, to]));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "replaces the recording; needs the released binary"]
async fn record_released_data() {
    let (node, release) = released_node();
    let directory = tempfile::tempdir().expect("a temporary directory");
    let out = directory.path();
    let write = |name: &str, text: &str| std::fs::write(out.join(name), text).expect("the file can be written");
    let people = DevUsers::load(out).expect("a key");
    let secrets = tempfile::tempdir().expect("a temporary directory");
    let settings = Settings::nodes(1).direct_writes();
    let settings = settings.with_env("CONFMAN_WEBHOOK_SECRETS_DIR", secrets.path().display().to_string());
    let settings = settings.with_env("CONFMAN_FORGE_SECRETS_DIR", secrets.path().display().to_string());
    let mut cluster = Cluster::prepare_with_id(settings, CLUSTER_ID);
    cluster.set_binary_and_env(&node, "CONFMAN_BACKUP_URL", &file_url(&out.join("backups")));
    cluster.set_binary_and_env(&node, "CONFMAN_BACKUP_INTERVAL_SECONDS", "0");
    cluster.start_node(0);
    let mut body = cluster.bootstrap_request();
    body.root_admins.push(Principal::api_key("reader"));
    body.root_admins.extend(DevUsers::principals());
    body.identity = people.identity();
    body.workflow.rollback = (release.cluster_version >= 7).then_some(RollbackMode::Instant);
    let forge = if release.cluster_version >= 3 {
        Some(version_three::start_forge(secrets.path(), &mut body.identity).await)
    } else {
        None
    };
    cluster.bootstrap(&body).await;
    cluster.wait_ready(0).await;
    assert_eq!(cluster.status(0).await.expect("a status").version, release.version);

    let mut extra_paths = Vec::new();
    if release.cluster_version >= 4 {
        extra_paths.push(Box::pin(version_four::record_erasure(&cluster, &people)).await);
    }
    write("issued-key", &issue_keys(&cluster).await);
    write_values(&cluster).await;
    write_stamped_requests(&cluster).await;
    write("open-request", &write_http_requests(&cluster, &people).await);
    if release.cluster_version >= 2 {
        let requests = version_two::record(&cluster, &people, release).await;
        write(version_two::REQUESTS_FILE, &requests.to_string());
    }
    if let Some(forge) = forge {
        let request = version_three::record(&cluster, &people, &forge).await;
        write(version_three::REQUEST_FILE, &request.to_string());
        extra_paths.extend([
            format!("{}/comments", request_path(&request)),
            "/drafts/ruled/port".to_owned(),
        ]);
    }
    if release.cluster_version >= 5 {
        Box::pin(version_five::record(&cluster, &people)).await;
    }
    if release.cluster_version >= 6 {
        let temporary = Box::pin(version_six::record(&cluster, &people)).await;
        write(version_six::TEMPORARY_FILE, &temporary.to_string());
    }
    if release.cluster_version >= 7 {
        Box::pin(version_seven::record(&cluster, &people, out)).await;
        Box::pin(owned::record(&node, &people, out)).await;
    }
    if release.cluster_version >= 8 {
        Box::pin(version_eight::record(&cluster, &people, out)).await;
    }
    if release.cluster_version >= 9 {
        version_nine::record(&cluster).await;
    }
    if release.cluster_version >= 10 {
        Box::pin(version_ten::record(&cluster, &people)).await;
        Box::pin(shipped_log::record(&node, &people, out)).await;
    }
    if release.cluster_version >= 4 {
        let delivery = Box::pin(version_four::record(&cluster, &people)).await;
        write(version_four::DELIVERY_FILE, &delivery.to_string());
        write(
            version_four::ERASED_EXPORT_FILE,
            &export_audit(&cluster, "/audit?erased=true").await,
        );
    }
    let responses = read_everything(&cluster, extra_paths).await;
    write("responses.json", &json!(responses).to_string());
    write("audit.jsonl", &export_audit(&cluster, "/audit").await);

    // Only an erasure has flushed the state, so opening this copy replays everything else from the log.
    cluster.kill(0);
    copy(&cluster.data_dir(0), &out.join("killed"));

    start(&mut cluster).await;
    send(&cluster, Method::GET, "/config?consistency=linearizable", None).await;
    let metrics = scrape(&cluster, 0).await.expect("metrics").text;
    let declarations: Vec<_> = metrics.lines().filter(|line| line.starts_with("# TYPE")).collect();
    write("metrics.txt", &declarations.join("\n"));
    send(&cluster, Method::POST, "/admin/snapshot", None).await;
    back_up(&cluster).await;
    assert!(cluster.process(0).stop("TERM").await.success());
    copy(&cluster.data_dir(0), &out.join("stopped"));

    // Exclude RocksDB's info logs, which contain this machine's name.
    let options = ["--exclude=LOG", "--exclude=LOG.old.*", "--owner=0", "--group=0", "-czf"];
    run(Command::new("tar")
        .args(options)
        .args([&release.archive(), "-C"])
        .args([out, Path::new(".")]));
}
