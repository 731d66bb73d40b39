//! Tests the audit trail over HTTP and the CLI: filters, exports, redacted stubs and tamper detection.

use std::io::Write as _;
use std::process::{Command, Stdio};

use confman_core::access::Role;
use confman_node::cli::audit::{Anchor, VerifiedExport, VerifyError, verify};
use confman_testing::alter::{edits, moves, rechained};
use serde_json::Value;

use crate::approval::workflow::{APPS, publish};
use crate::harness::cluster::{Cluster, NODE_BINARY, Settings};
use crate::harness::http::{HttpRequest, HttpResponse};
use crate::replication::status::start_admin_cluster;
use crate::storage::recovery::output_text;

/// Starts a cluster with `/apps`, readable by both API keys, and `/hidden`, readable only by the reader key (a root
/// admin).
async fn setup() -> Cluster {
    let cluster = start_admin_cluster(Settings::nodes(1)).await;
    let node_client = cluster.operator_client(0);
    let apps: &[(Role, &str)] = &[
        (Role::Viewer, "key:stranger"),
        (Role::Editor, "user:ada"),
        (Role::Publisher, "user:bob"),
    ];
    cluster.declare(APPS, "/apps", apps).await;
    cluster.declare("secret", "/hidden", &apps[1..]).await;
    publish(&cluster, &node_client, "request-1", "colour", "\"blue\"").await;
    let secret = cluster
        .stamper
        .submit("request-2", "ada", "secret", "codename", "\"x\"");
    node_client.submit(&secret).await.expect("ada may submit");
    publish(&cluster, &node_client, "request-3", "shape", "\"round\"").await;
    cluster
}

fn audit(cluster: &Cluster, rest: &str, key: &str) -> HttpRequest {
    cluster.api(0).with_key(key).get(&format!("/audit{rest}"))
}

async fn export(cluster: &Cluster, rest: &str, key: &str) -> Vec<String> {
    let response = audit(cluster, rest, key).header("accept", "application/jsonl").await;
    response.assert_status(200);
    assert_eq!(response.header("content-type"), "application/x-ndjson");
    response.text.lines().map(str::to_owned).collect()
}

fn verify_lines(lines: &[String]) -> Result<VerifiedExport, VerifyError> {
    let text = lines.join("\n") + "\n";
    verify(text.as_bytes(), None)
}

fn actions(response: &HttpResponse) -> Vec<String> {
    response.assert_status(200);
    let items = response.json()["items"].as_array().expect("items").clone();
    let action = |event: &Value| event["action"].as_str().expect("an action").to_owned();
    items.iter().map(action).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn export_verifies_and_every_alteration_is_detected() {
    let cluster = setup().await;
    let lines = export(&cluster, "", &cluster.reader_key).await;
    let whole = verify_lines(&lines).expect("the export verifies");
    assert_eq!(
        (whole.events, whole.hidden, whole.has_end),
        (lines.len() as u64 - 2, 0, true)
    );
    for altered in edits(&lines).into_iter().chain(moves(&lines)) {
        assert!(verify_lines(&altered.lines).is_err(), "{} is undetected", altered.what);
    }

    let anchor = Anchor {
        count: whole.events,
        hash: whole.hash,
    };
    let with_anchor = |lines: &[String]| {
        let text = lines.join("\n") + "\n";
        verify(text.as_bytes(), Some(anchor))
    };
    assert!(with_anchor(&lines).is_ok());
    let without_end = verify_lines(&lines[..lines.len() - 2]).expect("a prefix is unaltered");
    assert!(!without_end.has_end, "truncation is reported");
    let missing = with_anchor(&lines[..lines.len() - 2]);
    assert!(matches!(missing, Err(VerifyError::BeforeHead { .. })), "{missing:?}");
    let mut edited = lines.clone();
    edited[1] = edited[1].replace("cluster.initialised", "namespace.created");
    let recomputed = rechained(&edited);
    assert!(verify_lines(&recomputed).is_ok(), "a recomputed chain verifies");
    let recomputed = with_anchor(&recomputed);
    assert!(
        matches!(recomputed, Err(VerifyError::OtherHead { .. })),
        "{recomputed:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn partial_export_has_verifiable_stubs_that_leak_nothing() {
    let cluster = setup().await;
    for (rest, key) in [
        ("/apps", &cluster.stranger_key),
        ("/apps", &cluster.reader_key),
        ("/apps?action=config.published", &cluster.reader_key),
        ("?actor=user:bob", &cluster.reader_key),
        ("/apps?from=2000-01-01T00:00:00Z", &cluster.reader_key),
    ] {
        let lines = export(&cluster, rest, key).await;
        let partial = verify_lines(&lines).expect("the partial export verifies");
        assert!(
            partial.is_complete() && partial.hidden > 0 && partial.hidden < partial.events,
            "{rest}: {partial:?}"
        );
        let text = lines.concat();
        for secret in ["/hidden", "codename", "request-2"] {
            assert!(!text.contains(secret), "{rest}: {secret}");
        }
        assert!(text.contains("\"colour\""), "{rest}");
        for altered in moves(&lines).into_iter().chain(edits(&lines)) {
            let verified = verify_lines(&altered.lines);
            assert!(verified.is_err(), "{rest}: {} is undetected", altered.what);
        }
    }
    let response = audit(&cluster, "", &cluster.stranger_key).await;
    assert_eq!(response.status, 404);
}

#[tokio::test(flavor = "multi_thread")]
async fn trail_filters_by_actor_key_action_request_and_time() {
    let cluster = setup().await;
    let key = &cluster.reader_key;
    let published = "request.submitted request.approved config.published";
    for (rest, expected) in [
        ("/apps?order=oldest&request=request-1", published),
        ("/apps?order=oldest&key=shape", published),
        (
            "?order=oldest&action=request.submitted&actor=user:ada&key=codename",
            "request.submitted",
        ),
        ("?action=namespace.created", "namespace.created namespace.created"),
        ("?to=2000-01-01T00:00:00Z", ""),
        ("?from=2100-01-01T00:00:00Z&to=2100-01-01T00:00:00Z", ""),
        (
            "?from=2000-01-01T00:00:00Z&action=cluster.initialised&to=2100-01-01T00:00:00%2B01:00",
            "cluster.initialised",
        ),
        ("?actor=user:nobody", ""),
    ] {
        assert_eq!(actions(&audit(&cluster, rest, key).await).join(" "), expected, "{rest}");
    }

    let mut seen = Vec::new();
    let mut rest = "?order=oldest&actor=user:bob&limit=1".to_owned();
    loop {
        let response = audit(&cluster, &rest, key).await;
        seen.extend(actions(&response));
        let Some(cursor) = response.json()["pagination"]["nextCursor"].as_str().map(str::to_owned) else {
            break;
        };
        let foreign = audit(&cluster, &format!("?order=oldest&actor=user:ada&cursor={cursor}"), key).await;
        assert_eq!(foreign.problem().field.as_deref(), Some("cursor"), "bound to its query");
        rest = format!("?order=oldest&actor=user:bob&limit=1&cursor={cursor}");
    }
    let bobs = ["request.approved", "config.published"].repeat(2);
    assert_eq!(seen, bobs);

    let last = audit(&cluster, "?limit=1", key).await.json()["items"][0].clone();
    let at = last["time"].as_str().expect("a time");
    let from = audit(&cluster, &format!("?from={at}"), key).await;
    assert!(
        actions(&from).contains(&"config.published".to_owned()),
        "from is included"
    );
    let to = audit(&cluster, &format!("?to={at}"), key).await;
    assert!(!to.item_fields("id").contains(&last["id"]), "to is excluded");
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_add_detail_on_request_and_filter_by_kind() {
    let cluster = setup().await;
    let read = |rest: &str| audit(&cluster, rest, &cluster.reader_key);
    let plain = read("?kind=config.published").await;
    assert_eq!(actions(&plain), ["config.published"; 2]);
    assert!(!plain.text.contains("\"detail\""), "{}", plain.text);
    for (values, new_value) in [(false, Value::Null), (true, Value::from("round"))] {
        let response = read(&format!("?kind=config.published&detail=true&values={values}")).await;
        let newest = response.json()["items"][0].clone();
        assert_eq!(newest["detail"]["kind"], "config.published");
        assert_eq!(newest["change"]["newValue"], new_value);
    }
    assert!(actions(&read("?kind=rollout.failed").await).is_empty());
    read("?kind=unknown").await.assert_field("kind");
    read("?action=Unknown").await.assert_field("action");
    read("?detail=true")
        .header("accept", "application/jsonl")
        .await
        .assert_field("detail");
}

#[tokio::test(flavor = "multi_thread")]
async fn root_admin_can_verify_chain_on_node() {
    let cluster = setup().await;
    let response = audit(&cluster, ":verify?consistency=linearizable", &cluster.reader_key).await;
    response.assert_status(200);
    let found = response.json();
    let lines = export(&cluster, "", &cluster.reader_key).await;
    let whole = verify_lines(&lines).expect("the export verifies");
    assert_eq!(found["ok"], true);
    assert_eq!(found["complete"], true);
    assert_eq!(found["count"].as_u64(), Some(whole.events));
    assert_eq!(found["head"]["count"].as_u64(), Some(whole.events));
    assert_eq!(found["head"]["hash"], whole.hash.to_string());
    let rejected = audit(&cluster, ":verify", &cluster.stranger_key).await;
    rejected.assert_status(404);
    let forged = audit(&cluster, ":verify?cursor=AAAA", &cluster.reader_key).await;
    forged.assert_field("cursor");
}

#[tokio::test(flavor = "multi_thread")]
async fn verify_command_reports_bad_line_and_truncation() {
    let cluster = setup().await;
    let lines = export(&cluster, "", &cluster.reader_key).await;
    let (whole, truncated) = (lines.join("\n") + "\n", lines[..4].join("\n") + "\n");
    let edited = whole.replacen("user:bob", "user:eve", 1);
    let is_by_bob = |line: &String| line.contains("\"principal\":\"user:bob\"");
    let at = lines.iter().position(is_by_bob).expect("an event by Bob") + 1;
    let output = assert_verify(&["-"], &whole, 0, "verified");
    assert!(!output.contains("note:"), "{output}");
    let head = output.lines().find_map(|line| line.strip_prefix("head: "));
    let head = head.expect("the head is printed");
    assert_verify(&["-", "--head", head], &truncated, 1, "has 3 events");
    assert_verify(&["-"], &truncated, 8, "incomplete: the export is truncated");
    let output = assert_verify(&["-"], "", 8, "incomplete: the export is empty");
    assert!(!output.contains("verified"), "{output}");
    let output = assert_verify(&["-"], &edited, 1, "was altered");
    assert!(output.contains(&format!("line {at}: event evt_")), "{output}");
    let mut later = lines.clone();
    later[1] = later[1].replace("cluster.initialised", "cluster.founded");
    assert_verify(&["-"], &later.join("\n"), 1, "was altered");
    assert_verify(&["-"], &rechained(&later).join("\n"), 8, "incomplete");
    assert_verify(&["/no/such/file"], "", 1, "cannot be opened");
    assert_verify(&["-", "--head", "0:sha256:00"], "", 2, "");
    let endless = format!("{}\n{}", lines[0], "x".repeat(2 << 20));
    assert_verify(&["-"], &endless, 1, "line 2 is longer than");
}

/// Runs `audit verify` with `input` on stdin, and asserts its exit code and a part of its output. Returns the output.
#[track_caller]
pub(crate) fn assert_verify(arguments: &[&str], input: &str, code: i32, part: &str) -> String {
    let mut command = Command::new(NODE_BINARY);
    command.args(["audit", "verify"]).args(arguments).stdin(Stdio::piped());
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("the program starts");
    let mut standard_input = child.stdin.take().expect("standard input is a pipe");
    // The process may exit before it has read all input.
    let _ = standard_input.write_all(input.as_bytes());
    drop(standard_input);
    let output = child.wait_with_output().expect("the program ends");
    let printed = output_text(&output);
    assert_eq!(output.status.code(), Some(code), "{printed}");
    assert!(printed.contains(part), "{printed}");
    printed
}

#[tokio::test(flavor = "multi_thread")]
async fn after_resumes_behind_event_or_log_index() {
    let cluster = setup().await;
    let read = |query: String| audit(&cluster, &format!("/apps?order=oldest&{query}"), &cluster.stranger_key);
    let all = read("after=0".to_owned()).await;
    assert!(!all.header("confman-cluster-id").is_empty());
    let events = all.json()["items"].as_array().expect("items").clone();
    assert!(events.len() > 3, "{events:?}");
    for (position, event) in events.iter().enumerate() {
        let rest = read(format!("after={}", event["id"].as_str().expect("an ID"))).await;
        assert_eq!(rest.json()["items"], Value::from(events[position + 1..].to_vec()));
    }
    for index in [all.header("confman-index").to_owned(), u64::MAX.to_string()] {
        assert!(actions(&read(format!("after={index}")).await).is_empty());
    }
    read("after=evt_1".to_owned()).await.assert_status(400);
    let export = read("after=0".to_owned()).header("accept", "application/jsonl");
    export.await.assert_status(400);
    audit(&cluster, "/apps?after=0", &cluster.stranger_key)
        .await
        .assert_status(400);
}
