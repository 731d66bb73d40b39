//! What a command asks of the API server: one login, one port-forward, and only the objects that it names.

use crate::cluster::Cluster;
use crate::failures::publish;
use crate::port_forward::{Calls, start_recording_proxy};
use crate::reviews::assert_shows;

fn count(calls: &[String], part: &str) -> usize {
    calls.iter().filter(|call| call.contains(part)).count()
}

#[tokio::test(flavor = "multi_thread")]
async fn command_connects_once_and_reads_only_what_it_names() {
    let cluster = Cluster::serving().await;
    cluster.world.bind_role("confman-reach-nodes", &["ada", "bob"]).await;
    let request = publish(&cluster.terminal(), "submit payments/limit 1000");

    let seen = Calls::default();
    let (server, _proxy) = start_recording_proxy(&[&cluster], seen.clone()).await;
    // A new terminal has no cached login.
    let terminal = cluster.terminal();
    terminal.add_context("far", &server, "ada", &cluster.world.namespace);
    let run = |line: &str, shown: &str| -> Vec<String> {
        assert_shows(&terminal.capture(line), 0, &[shown]);
        let calls: Vec<String> = std::mem::take(&mut *seen.lock().expect("no holder has panicked"));
        for call in &calls {
            let is_list = ["/confignamespaces?", "/configsets?", "/publishrequests?"]
                .iter()
                .any(|list| call.starts_with("GET ") && call.contains(list));
            assert!(!is_list || call.contains("fieldSelector="), "{line}: {call}");
        }
        calls
    };
    let plugin = "env -u CONFMAN_URL kubectl confman --context far";

    // Both sides connect at the same time.
    let calls = run(&format!("{plugin} promote payments payments"), "nothing to promote");
    for once in [
        "/selfsubjectreviews",
        "/confmanlogins?",
        "/portforward",
        "/confmanclusters/",
        "/confignamespaces/",
    ] {
        assert_eq!(count(&calls, once), 1, "{once}: {calls:#?}");
    }

    // The value and the rollout are read at the same time.
    let calls = run(&format!("{plugin} get /teams/payments/limit"), "1000");
    assert_eq!(count(&calls, "/portforward"), 1, "{calls:#?}");

    let calls = run(&format!("{plugin} review {request}"), "limit");
    assert_eq!(count(&calls, "/publishrequests/"), 1, "{calls:#?}");

    let completion = "exec -a kubectl_complete-confman kubectl-confman --context far get payments/";
    run(completion, "payments/limit");
}
