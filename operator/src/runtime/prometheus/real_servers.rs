//! Runs the client against Prometheus and `VictoriaMetrics`, each with its default settings and the same samples.

use std::path::Path;
use std::process::Command;

use confman_launcher::ports::ReservedPort;
use confman_launcher::processes::Process;
use confman_launcher::wait::{ensure, eventually};
use jiff::Timestamp;

use super::{Client, Query};

const TOOL_SCRIPT: &str = "../e2e/build/tool";

fn tool(name: &str, dir: &Path) -> Command {
    let mut command = Command::new(std::fs::canonicalize(TOOL_SCRIPT).expect("the script"));
    command.arg(name).current_dir(dir);
    command
}

/// Returns five minutes of the series `age`, whose value is the number of seconds before `now`.
fn samples(now: i64) -> String {
    let ages = (0..=60).rev().map(|step: i64| step * 5);
    let lines: Vec<_> = ages.map(|age| format!("age {age} {}", now - age)).collect();
    format!("{}\n# EOF\n", lines.join("\n"))
}

async fn ask(client: &Client, promql: &str, start: i64, end: i64) -> Result<Vec<f64>, String> {
    let query = Query {
        promql: promql.to_owned(),
        start: Timestamp::from_second(start).expect("in range"),
        end: Timestamp::from_second(end).expect("in range"),
    };
    client.query(&query).await
}

async fn assert_answers(client: &Client, now: i64) {
    eventually("the samples can be queried", async || {
        let values = ask(client, "age", now - 60, now - 60).await;
        ensure(values == Ok(vec![60.0]), values)
    })
    .await;
    let baseline = ask(client, "age", now - 60, now).await.expect("a range");
    assert!(
        [60.0, 45.0, 0.0].iter().all(|age| baseline.contains(age)),
        "{baseline:?}"
    );
    assert_eq!(ask(client, "age", now, now).await, Ok(vec![0.0]));

    let present = Timestamp::now().as_second();
    for (promql, expected) in [
        ("vector(1)", vec![1.0]),
        ("1 / 4", vec![0.25]),
        ("missing", Vec::new()),
        ("sum(rate(missing[4m])) or vector(0)", vec![0.0]),
    ] {
        let mut range = ask(client, promql, present - 60, present).await.expect(promql);
        range.dedup();
        assert_eq!(range, expected, "{promql}");
        assert_eq!(ask(client, promql, present, present).await, Ok(expected), "{promql}");
    }
    for seconds in [0, 60] {
        let error = ask(client, "sum(", now - seconds, now)
            .await
            .expect_err("it is not valid");
        assert!(error.starts_with("Prometheus refuses the query: "), "{error}");
        let earlier = ask(client, "sum(", now - seconds - 100, now - 100).await;
        assert_eq!(earlier, Err(error), "the message does not depend on the time");
    }
}

#[tokio::test]
#[ignore = "downloads Prometheus; `make test-long` runs it"]
async fn prometheus_answers_checks_and_baselines() -> anyhow::Result<()> {
    let (dir, port, now) = (tempfile::tempdir()?, ReservedPort::new()?, Timestamp::now().as_second());
    std::fs::write(dir.path().join("samples"), samples(now))?;
    std::fs::write(dir.path().join("prometheus.yml"), "global: {}")?;
    let mut import = tool("promtool", dir.path());
    import.args(["tsdb", "create-blocks-from", "openmetrics", "samples", "data"]);
    let imported = import.output()?;
    anyhow::ensure!(imported.status.success(), "{imported:?}");
    let mut command = tool("prometheus", dir.path());
    command.args(["--config.file=prometheus.yml", "--storage.tsdb.path=data"]);
    command.arg(format!("--web.listen-address={}", port.address()));
    let _server = Process::start("prometheus", &mut command, dir.path())?;
    let client = Client::new(&format!("http://{}", port.address()), Some("team"), None, None)?;
    assert_answers(&client, now).await;
    Ok(())
}

#[tokio::test]
#[ignore = "downloads VictoriaMetrics; `make test-long` runs it"]
async fn victoria_metrics_answers_checks_and_baselines() -> anyhow::Result<()> {
    let (dir, port) = (tempfile::tempdir()?, ReservedPort::new()?);
    let mut command = tool("victoria-metrics", dir.path());
    command.arg("-storageDataPath=data");
    command.arg(format!("-httpListenAddr={}", port.address()));
    let _server = Process::start("victoria-metrics", &mut command, dir.path())?;
    let url = format!("http://{}", port.address());
    let client = Client::new(&url, Some("team"), None, None)?;
    let now = eventually("the samples are imported", async || {
        let now = Timestamp::now().as_second();
        let request = client.http.post(format!("{url}/api/v1/import/prometheus"));
        let response = request.body(samples(now)).send().await;
        response.and_then(reqwest::Response::error_for_status).map(|_| now)
    })
    .await;
    assert_answers(&client, now).await;
    Ok(())
}

#[test]
#[ignore = "downloads Prometheus; `make test-long` runs it"]
fn alerts_fire_until_their_cause_is_fixed() -> anyhow::Result<()> {
    let tested = tool("promtool", Path::new("../e2e/testdata"))
        .args(["test", "rules", "alerts-test.yaml", "operator-alerts-test.yaml"])
        .output()?;
    anyhow::ensure!(tested.status.success(), "{tested:?}");
    Ok(())
}
