//! What reviewers are shown before they agree, and what becomes of a request that nobody can review.

use std::process::Output;

use confman_operator_testing::wait::eventually;

use crate::cluster::Cluster;
use crate::people::Terminal;

/// Everything that is on the terminal afterwards, and the exit code.
pub(crate) fn said(output: &Output) -> (String, Option<i32>) {
    let text = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes).into_owned());
    (text.concat(), output.status.code())
}

#[tokio::test(flavor = "multi_thread")]
async fn people_agree_to_what_they_were_shown() {
    let cluster = Cluster::serving().await;
    let terminal = Terminal::new(&cluster.world.namespace, cluster.nodes.http_url(0));
    let run = |line: &str| tokio::task::block_in_place(|| said(&terminal.run(line)));
    let approve = |line: &str| tokio::task::block_in_place(|| said(&terminal.answer(line, "y")));

    // A new value is in the request, however long it is.
    run("seq 1 5000 | kubectl confman submit payments/numbers --text --file -");
    let (screen, code) = approve("kubectl confman approve --context bob");
    assert!(screen.contains("+5000") && code == Some(0), "{code:?} {screen}");

    // What it takes the place of is in the nodes.
    run("seq 5001 10000 | kubectl confman submit payments/numbers --text --file -");
    let (screen, code) = approve("env -u CONFMAN_API_KEY kubectl confman approve --context bob");
    assert!(
        screen.contains("the change above is cut") && code == Some(3),
        "{code:?} {screen}"
    );
    let (screen, code) = approve("kubectl confman approve --context bob");
    assert!(
        screen.contains("-5000") && screen.contains("+10000") && code == Some(0),
        "{code:?} {screen}"
    );

    // What was asked for before is asked for anew, also when the request of then is gone.
    let name_of = |screen: &str| screen.split(':').next().unwrap_or_default().to_owned();
    for size in ["small", "large"] {
        let (screen, _) = run(&format!("kubectl confman submit payments/size {size}"));
        approve(&format!("kubectl confman approve {} --context bob", name_of(&screen)));
        run("kubectl delete publishrequests --all");
    }
    let (screen, code) = run("kubectl confman submit payments/size small");
    assert!(
        screen.contains("0 of 1 approvals") && code == Some(0),
        "{code:?} {screen}"
    );
    approve(&format!("kubectl confman approve {} --context bob", name_of(&screen)));

    // Two want another value for one key, and one comes first.
    let [first, late] = ["red", "blue"].map(|colour| {
        let (screen, _) = run(&format!("kubectl confman submit payments/colour {colour}"));
        screen.split(':').next().unwrap_or_default().to_owned()
    });
    let (screen, code) = approve(&format!("kubectl confman approve {first} --context bob"));
    assert_eq!(code, Some(0), "{screen}");
    eventually("the other one is outdated", async || {
        let (screen, _) = run(&format!("kubectl confman review {late} --context bob"));
        if screen.contains("Outdated") {
            Ok(())
        } else {
            Err(screen)
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_the_cluster_refuses_leaves_nothing_behind() {
    let cluster = Cluster::serving().await;
    let terminal = Terminal::new(&cluster.world.namespace, cluster.nodes.http_url(0));
    let run = |line: &str| tokio::task::block_in_place(|| said(&terminal.run(line)));

    let (screen, code) = run("kubectl confman submit payments/colour red --expected-version 7");
    assert!(screen.contains("version") && code == Some(3), "{code:?} {screen}");
    let (names, _) = run("kubectl get publishrequests -o name");
    assert!(!names.contains("colour"), "{names}");

    // One that was applied by hand is taken back.
    run("kubectl confman render payments/colour red --expected-version 7 | kubectl apply -f -");
    let (screen, code) = run("kubectl confman withdraw");
    assert!(screen.contains("deleted") && code == Some(0), "{code:?} {screen}");

    // What no object may hold is written to the nodes, and asked for by its digest.
    let (screen, code) = run("kubectl confman submit payments/long many-words --draft");
    assert!(
        screen.contains("0 of 1 approvals") && code == Some(0),
        "{code:?} {screen}"
    );
    run("printf '\\377\\376' | kubectl confman submit payments/store --file -");
    let (specs, _) = run("kubectl get publishrequests -o jsonpath={.items[*].spec}");
    assert!(specs.contains("\"draft\"") && !specs.contains("many-words"), "{specs}");
    assert!(specs.contains(r#""binary":"//4=""#), "{specs}");

    let (screen, code) = run("kubectl confman audit payments/typo");
    assert_eq!(code, Some(4), "{screen}");
    let (screen, code) = run("kubectl confman tree payments");
    assert!(
        screen.starts_with("/teams/payments") && code == Some(0),
        "{code:?} {screen}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn who_watches_sees_one_request_rejected_and_another_published_by_hand() {
    let cluster = Cluster::serving().await;
    let terminal = Terminal::new(&cluster.world.namespace, cluster.nodes.http_url(0));
    let run = |line: &str| {
        let (screen, code) = tokio::task::block_in_place(|| said(&terminal.answer(line, "y")));
        assert_eq!(code, Some(0), "{line}: {screen}");
    };
    let watched = async |text: &str| {
        eventually(&format!("the watch shows {text}"), async || {
            let (screen, _) = said(&terminal.run("cat watched"));
            if screen.contains(text) { Ok(screen) } else { Err(screen) }
        })
        .await
    };
    let _watch = terminal.start("exec kubectl confman watch payments >watched 2>&1");
    watched("Watching /teams/payments").await;
    run(
        r#"kubectl patch cns payments --context platform --type=merge -p '{"spec": {"workflow": {"publish": "manual"}}}'"#,
    );
    watched("namespace.updated").await;

    run("kubectl confman submit payments/colour red");
    run("kubectl confman reject --comment 'too loud' --context bob");
    watched("request.rejected /teams/payments/colour").await;

    run("kubectl confman submit payments/colour blue");
    run("kubectl confman approve --context bob");
    let screen = watched("request.approved").await;
    assert!(!screen.contains("config.published"), "{screen}");
    run("kubectl confman publish --context bob");
    watched(r#"config.published /teams/payments/colour version 1: "blue""#).await;
}
