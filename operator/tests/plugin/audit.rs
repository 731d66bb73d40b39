//! `kubectl confman audit`, with and without `--follow`.

use std::process::Stdio;
use std::time::Duration;

use confman_operator_testing::wait::{ensure, eventually};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, BufReader, Lines};
use tokio::process::{Child, ChildStdout};
use tokio::time::timeout;

use crate::cluster::Cluster;
use crate::reviews::assert_shows;
use crate::terminal::Terminal;

const PATIENCE: Duration = Duration::from_mins(1);

struct Follower {
    process: Child,
    lines: Lines<BufReader<ChildStdout>>,
}

impl Follower {
    fn start(terminal: &Terminal, arguments: &str) -> Self {
        let line = format!("exec kubectl-confman audit --follow {arguments}");
        let mut process = terminal.start_with(&line, Stdio::piped());
        let lines = BufReader::new(process.stdout.take().expect("it is piped")).lines();
        Self { process, lines }
    }

    /// Returns the events up to the first whose line contains `part`.
    async fn read_until(&mut self, part: &str) -> Vec<Value> {
        let mut events = Vec::new();
        loop {
            let line = timeout(PATIENCE, self.lines.next_line()).await.expect(part);
            let line = line.expect("it is text").expect("it keeps running");
            events.push(serde_json::from_str(&line).expect("every line is JSON"));
            if line.contains(part) {
                return events;
            }
        }
    }

    async fn close(self) {
        let Self { mut process, lines } = self;
        drop(lines);
        let status = timeout(PATIENCE, process.wait()).await.expect("it notices");
        assert!(status.expect("it has run").success());
    }
}

fn publish(terminal: &Terminal, value: &str) {
    assert_shows(
        &terminal.capture(&format!("kubectl confman submit payments/colour {value}")),
        0,
        &[],
    );
    let approved = terminal.capture_confirmed("kubectl confman approve --context bob");
    assert_shows(&approved, 0, &["published"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn follow_resumes_without_gap_or_duplicate() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let mut first = Follower::start(&terminal, "payments --state-file state");
    assert_eq!(first.read_until("namespace.created").await.len(), 1);
    publish(&terminal, "red");
    let seen = first.read_until("config.published").await;
    first.close().await;

    publish(&terminal, "green");
    let last = seen.last().expect("an event");
    let after = format!("payments/colour --after {}", last["id"].as_str().expect("an ID"));
    for arguments in ["payments --state-file state", after.as_str()] {
        let mut resumed = Follower::start(&terminal, arguments);
        let events = resumed.read_until("config.published").await;
        let actions: Vec<_> = events.iter().filter_map(|event| event["action"].as_str()).collect();
        assert_eq!(actions, ["request.submitted", "request.approved", "config.published"]);
        assert_eq!(events[2]["change"]["newVersion"], 2);
        resumed.close().await;
    }

    let by_kind = terminal.capture("kubectl confman audit payments --kind request.approved");
    assert!(
        by_kind.0.contains("request.approved") && !by_kind.0.contains("config.published"),
        "{by_kind:?}"
    );
    for flags in ["-o wide", "--values"] {
        let table = terminal.capture(&format!("kubectl confman audit payments/colour {flags}"));
        assert_shows(&table, 0, &["REQUEST", " colour-"]);
    }
    let follow = "kubectl confman audit payments --follow";
    let recovered = json!({"clusterId": "lost", "path": "/teams/payments", "after": "evt_1_0"});
    let line = format!("echo '{recovered}' > state; {follow} --state-file state");
    assert_shows(
        &terminal.capture(&line),
        2,
        &["belongs to cluster lost", "remove state"],
    );
    assert_shows(
        &terminal.capture(&format!("{follow} --after 999999")),
        2,
        &["beyond the log"],
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn listing_says_when_it_stops_at_the_limit() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    publish(&terminal, "red");
    publish(&terminal, "green");
    for (flags, is_cut) in [
        ("--limit 5", true),
        ("--limit 6", false),
        ("--values --limit 1", true),
        ("--values --limit 2", false),
    ] {
        let output = terminal.capture(&format!("kubectl confman audit payments/colour {flags}"));
        assert_shows(&output, 0, &["config.published"]);
        assert_eq!(output.0.contains("--limit lists more"), is_cut, "{flags}: {}", output.0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn exceptions_list_an_undo_but_not_the_approved_change() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let audit = |arguments: &str| terminal.capture(&format!("kubectl confman audit {arguments}"));
    publish(&terminal, "red");
    publish(&terminal, "green --undo-window 1h");
    assert_shows(&audit("payments/colour --exceptions"), 0, &["No exception"]);

    let history = audit("payments/colour --kind config.published -o json").0;
    let history: Value = serde_json::from_str(&history).expect("it is JSON");
    let request = history["items"][0]["detail"]["requestName"].as_str().expect("a name");
    let undone = terminal.capture_confirmed(&format!("kubectl confman undo {request} -m '=1+1'"));
    assert_shows(&undone, 0, &[]);

    assert_shows(
        &audit("payments --exceptions --since 90d"),
        0,
        &["undo", "user:ada", "colour"],
    );
    let csv = audit("payments/colour --exceptions --since 2020-01-01 -o csv");
    let row = r#""undo","request.undone","user:ada","/teams/payments","","colour""#;
    assert_shows(&csv, 0, &[r#""time","exception""#, row, r#""'=1+1""#]);
    assert_eq!(csv.0.trim_end().lines().count(), 2, "{}", csv.0);

    assert_shows(&audit("payments --until 2020-01-01"), 0, &["No event"]);
    assert_shows(&audit("payments --since 1h --until 2h"), 2, &["before --since"]);
    assert_shows(&audit("--verify -o csv"), 2, &["only `audit` prints CSV"]);
    assert_ne!(audit("payments/color --exceptions").1, Some(0));
}

#[tokio::test(flavor = "multi_thread")]
async fn operator_records_outcome_of_watch() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let patch = json!({"spec": {"watch": {"checks": [{"name": "errors", "query": "up", "min": 0.5}]}}});
    let kubectl = "kubectl --context platform";
    let patch = format!("{kubectl} patch confignamespace/payments --type merge --patch '{patch}'");
    assert_shows(&terminal.capture(&patch), 0, &[]);
    let wait_for_status = async |what: &str, holds: fn(&str) -> bool| {
        eventually(what, async || {
            let (screen, _) = terminal.capture(&format!("{kubectl} get confignamespace/payments -o yaml"));
            ensure(holds(&screen), screen)
        })
        .await;
    };
    wait_for_status("the watch begins", |screen| screen.contains("suspectsAfter")).await;
    publish(&terminal, "red");
    // Changes that start together also end together, and this watch's check never passes.
    wait_for_status("the first change is watched", |screen| screen.contains("running: true")).await;
    publish(&terminal, "green");
    let mut follower = Follower::start(&terminal, "payments");
    let events = follower.read_until("rollout replaced: ").await;
    let published = events.iter().find(|event| event["action"] == "config.published");
    let outcome = events.last().expect("an event");
    assert_eq!(
        outcome["actor"]["principal"],
        confman_api::principal::Principal::nodes().to_string()
    );
    assert_eq!(
        outcome["workflow"]["requestId"],
        published.expect("it is published")["workflow"]["requestId"]
    );
    wait_for_status("the queue is empty", |screen| !screen.contains("pendingOutcomes")).await;
}
