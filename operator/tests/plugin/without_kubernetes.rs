//! The commands with `--url` and an API key, but no kubeconfig. Kubernetes only prepares the published values.

use confman_operator_testing::wait::{ensure, eventually};
use serde_json::json;

use crate::cluster::{Cluster, OPS_API_KEY};
use crate::reviews::assert_shows;
use crate::terminal::Terminal;

const KEY: &str = "/teams/payments/rate-limit";

fn command_line(arguments: &str) -> String {
    format!(
        "env KUBECONFIG=/nowhere CONFMAN_API_KEY={OPS_API_KEY} TMPDIR=. KUBE_EDITOR='sed -i s/20/25/' kubectl-confman {arguments}"
    )
}

fn check(terminal: &Terminal, arguments: &str, code: i32, parts: &[&str]) -> String {
    let output = terminal.capture(&command_line(arguments));
    assert_shows(&output, code, parts);
    output.0
}

/// Runs a command that submits a request, checks the request's diff, and returns its ID.
fn check_request(terminal: &Terminal, arguments: &str, diff: &[&str]) -> String {
    let screen = check(terminal, arguments, 0, &["0 of 2 approvals"]);
    let id = screen
        .split([':', '\n'])
        .find(|word| word.starts_with("pr-"))
        .expect("an ID");
    check(terminal, &format!("diff {id}"), 0, diff);
    id.to_owned()
}

/// Submits a value through Kubernetes, and returns the request's name and ID.
fn submit(terminal: &Terminal, value: &str) -> (String, String) {
    let (screen, _) = terminal.capture(&format!(
        "kubectl confman submit payments/rate-limit {value} -o json 2>/dev/null"
    ));
    let object: serde_json::Value = serde_json::from_str(&screen).expect("JSON");
    let field = |name: &str| object["metadata"][name].as_str().expect("a text").to_owned();
    (field("name"), field("uid"))
}

/// Publishes a value through Kubernetes, and returns the request's ID.
fn publish(terminal: &Terminal, value: &str) -> String {
    let (name, id) = submit(terminal, value);
    let approved = terminal.capture_confirmed(&format!("kubectl confman approve {name} --context bob"));
    assert_shows(&approved, 0, &["published"]);
    id
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_work_with_the_nodes_alone() {
    let workflow = json!({"requireApproval": true, "minApprovers": 1, "channels": ["kubernetes", "http"]});
    let cluster = Cluster::with_defaults(json!({"workflow": workflow})).await;
    let terminal = &cluster.terminal();
    publish(terminal, "10");
    let second = publish(terminal, "20");

    check(terminal, &format!("submit {KEY} 20"), 0, &["nothing has changed"]);
    check(terminal, &format!("diff {KEY}"), 0, &["-10", "+20"]);
    check(
        terminal,
        &format!("explain {second}"),
        0,
        &["published as version 2", "approved by user:bob"],
    );
    let revert = check_request(terminal, &format!("revert {second}"), &["-20", "+10"]);
    check(
        terminal,
        "explain",
        0,
        &["0 of 2 approvals", &format!("approve {revert}")],
    );
    check(terminal, &format!("withdraw {revert}"), 0, &["withdrawn"]);
    check_request(terminal, &format!("rollback {KEY} --to-version 1"), &["-20", "+10"]);
    check_request(terminal, "restore /teams/payments --to 1h", &["-20"]);
    let edit = check_request(terminal, "edit /teams/payments", &["-20", "+25"]);

    let _watch = terminal.start(&format!("exec {} >watched 2>&1", command_line("watch /teams/payments")));
    wait_until_watched(terminal, "Watching /teams/payments").await;
    publish(terminal, "30");
    wait_until_watched(terminal, "rate-limit version 3: 30").await;
    check(terminal, "review --all", 0, &["Outdated"]);
    check(
        terminal,
        &format!("review {edit}"),
        0,
        &["State         Outdated", &format!("amend {edit}")],
    );

    publish(terminal, "40 --expires-after 1h");
    check(
        terminal,
        "compare / /teams/payments --exit-code",
        7,
        &["+30", "without the temporary changes of rate-limit"],
    );
    check_request(terminal, "promote /teams/payments /", &["+30"]);
}

/// Returns a command line that runs `command` with its output on a pipe whose reader has already gone.
fn into_closed_pipe(command: &str) -> String {
    format!(r#"bash -c 'exec 3> >(:); wait $!; exec "$@" >&3' - {command}"#)
}

#[tokio::test(flavor = "multi_thread")]
async fn closed_pipe_neither_drops_nor_confirms_a_change() {
    let workflow = json!({"requireApproval": true, "minApprovers": 1, "channels": ["kubernetes", "http"]});
    let cluster = Cluster::with_defaults(json!({"workflow": workflow})).await;
    let terminal = &cluster.terminal();
    publish(terminal, "10");

    let import = into_closed_pipe(&command_line("import /teams/payments --from-file a.env"));
    assert_shows(
        &terminal.capture(&format!("echo piped=1 >a.env; {import}")),
        0,
        &["1 added"],
    );
    check(terminal, "review --all", 0, &["pr-"]);

    let compare = into_closed_pipe(&command_line("compare / /teams/payments --exit-code"));
    assert_shows(&terminal.capture(&compare), 7, &[]);

    let approve = format!("kubectl-confman approve {} --context bob", submit(terminal, "20").0);
    let unseen_change = terminal.capture_confirmed(&into_closed_pipe(&approve));
    assert_shows(&unseen_change, 2, &["standard output was closed"]);
    assert_shows(&terminal.capture_confirmed(&approve), 0, &["published"]);
}

async fn wait_until_watched(terminal: &Terminal, text: &str) {
    eventually("the watch prints it", async || {
        let (screen, _) = terminal.capture("cat watched");
        ensure(screen.contains(text), screen)
    })
    .await;
}
