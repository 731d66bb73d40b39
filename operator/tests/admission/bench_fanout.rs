//! `make bench NAME=fanout`: creates `COUNT` namespaces with projections, publishes in their parent, and approves
//! unrelated requests meanwhile. Three nodes, the operator and admission run as processes from the directory
//! `CONFMAN_BINARIES`.
//!
//! The bare client is curl, and one raw watch times both it and the operator, so this driver may be a debug build.

pub(crate) mod installation;
pub(crate) mod usage;

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::io::Write as _;
use std::time::{Duration, Instant};

use confman_operator_testing::kubernetes::create_namespace;
use confman_operator_testing::world::World;
use futures::{AsyncBufReadExt as _, StreamExt as _};
use http::Request;
use kube::Client;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use self::installation::{CONCURRENCY, Installation, OPERATOR, namespace_json};
use self::usage::Usage;

/// Alternating rounds of the bare client and the operator.
const ROUNDS: usize = 5;
const TIMEOUT: Duration = Duration::from_mins(40);

/// Watches the `ConfigMap`s in `namespace`. The task returns the moment at which `count` of them contain `marker`.
async fn watch_for(
    client: &Client,
    namespace: &str,
    selector: &str,
    marker: &str,
    count: usize,
) -> AbortOnDropHandle<Instant> {
    let path = format!("/api/v1/namespaces/{namespace}/configmaps?fieldSelector={selector}");
    let get = move |query: &str| {
        Request::get(format!("{path}&{query}"))
            .body(Vec::new())
            .expect("a request")
    };
    let list: Value = client.request(get("limit=1")).await.expect("a list");
    let mut version = list["metadata"]["resourceVersion"]
        .as_str()
        .expect("a version")
        .to_owned();
    let (client, marker) = (client.clone(), marker.to_owned());
    AbortOnDropHandle::new(tokio::spawn(async move {
        let mut seen = BTreeSet::new();
        loop {
            // If the watch ends, the next one starts with the current state.
            let request = get(&format!("watch=true&resourceVersion={}", std::mem::take(&mut version)));
            let mut lines = Box::pin(client.request_stream(request).await.expect("a watch").lines());
            while let Some(Ok(line)) = lines.next().await {
                if line.contains(&marker) {
                    let name = line
                        .split_once(r#""name":""#)
                        .and_then(|(_, rest)| rest.split_once('"'));
                    seen.insert(name.expect("a name").0.to_owned());
                }
                if seen.len() == count {
                    return Instant::now();
                }
            }
        }
    }))
}

/// Runs `action`, and returns the seconds from its start until `watch` ends.
async fn time(watch: AbortOnDropHandle<Instant>, action: impl Future<Output = ()>) -> f64 {
    let started = Instant::now();
    action.await;
    (watch.await.expect("the watch succeeds") - started).as_secs_f64()
}

struct Bench {
    installation: Installation,
    count: usize,
    /// The Kubernetes namespace of the bare client, which the operator does not watch.
    bare_namespace: String,
}

impl Bench {
    async fn watch_children(&self, marker: &str) -> AbortOnDropHandle<Instant> {
        let Installation { admin, world, .. } = &self.installation;
        watch_for(admin, &world.namespace, "", marker, self.count).await
    }

    async fn create_children(&self) -> f64 {
        let watch = self.watch_children("child-").await;
        let creating = futures::stream::iter(0..self.count).for_each_concurrent(CONCURRENCY, async |number| {
            let name = format!("child-{number}");
            self.installation
                .create_namespace(&namespace_json(&name, "/parent", true))
                .await;
        });
        time(watch, creating).await
    }

    /// Creates or updates `ConfigMap`s like the projected ones, with the operator's credentials.
    async fn write_bare(&self, value: &str, is_new: bool) -> f64 {
        let collection = format!("api/v1/namespaces/{}/configmaps", self.bare_namespace);
        let requests = (0..self.count).map(|number| {
            let name = format!("child-{number}");
            let annotations = json!({confman_crds::PROJECTION_OWNER_ANNOTATION: name,
                confman_crds::PROJECTION_DIGEST_ANNOTATION: format!("sha256:{value:0>64}"),
                confman_crds::PROJECTION_REVISION_ANNOTATION: value});
            let map = json!({"apiVersion": "v1", "kind": "ConfigMap", "data": {"colour": value}, "metadata": {
                "name": name, "labels": {confman_crds::PROJECTION_LABEL: "true"}, "annotations": annotations}});
            if is_new {
                ("POST", collection.clone(), map)
            } else {
                ("PUT", format!("{collection}/{name}"), map)
            }
        });
        let mut curl = self.installation.curl(requests);
        let watch = watch_for(&self.installation.admin, &self.bare_namespace, "", value, self.count).await;
        time(watch, async {
            assert!(curl.status().await.expect("curl is installed").success());
        })
        .await
    }

    /// Runs `work` while approving requests in another namespace, one at a time. Returns its result, and the seconds
    /// from each approval until its value was both readable and projected.
    async fn with_unrelated(&self, label: &str, work: impl Future<Output = f64>) -> (f64, Vec<f64>) {
        let (installation, done) = (&self.installation, CancellationToken::new());
        let name = |number: usize| format!("unrelated-{label}-{number}");
        let mut digest = installation.submit("other", &name(0)).await;
        let approving = async {
            let mut latencies = Vec::new();
            tokio::time::sleep(Duration::from_millis(300)).await;
            loop {
                let (value, namespace) = (name(latencies.len()), &installation.world.namespace);
                let watch = watch_for(&installation.admin, namespace, "metadata.name%3Dother", &value, 1).await;
                let started = Instant::now();
                installation.approve(&value, &digest).await;
                watch.await.expect("the watch succeeds");
                installation.wait_readable("other", &value).await;
                latencies.push(started.elapsed().as_secs_f64());
                if done
                    .run_until_cancelled(tokio::time::sleep(Duration::from_secs(1)))
                    .await
                    .is_none()
                {
                    return latencies;
                }
                digest = installation.submit("other", &name(latencies.len())).await;
            }
        };
        let working = async {
            let _done = done.clone().drop_guard();
            work.await
        };
        tokio::join!(Box::pin(working), Box::pin(approving))
    }

    async fn usage_when_idle(&self) -> Usage {
        self.installation.wait_idle().await;
        Usage::read(&self.installation.read_metrics().await)
    }

    async fn run(&self) -> String {
        let (installation, count) = (&self.installation, self.count);
        let before = self.usage_when_idle().await;
        let (created, during_creation) = self.with_unrelated("creation", Box::pin(self.create_children())).await;
        let creation_usage = self.usage_when_idle().await.columns_since(&before, count);
        eprintln!("created in {created:.1} s");

        self.write_bare("initial", true).await;
        let (mut bare, mut published) = (Vec::new(), Vec::new());
        for round in 0..ROUNDS {
            let value = format!("round-{round}");
            let digest = installation.submit("parent", &value).await;
            let before = self.usage_when_idle().await;
            let seconds = self.write_bare(&value, false).await;
            let between = self.usage_when_idle().await;
            bare.push((seconds, between.columns_since(&before, count)));
            let watch = self.watch_children(&value).await;
            let took = time(watch, Box::pin(installation.approve(&value, &digest))).await;
            published.push((took, self.usage_when_idle().await.columns_since(&between, count)));
            eprintln!("{value}: bare client {seconds:.2} s, operator {took:.2} s");
        }
        let digest = installation.submit("parent", "round-last").await;
        let watch = self.watch_children("round-last").await;
        let publishing = time(watch, Box::pin(installation.approve("round-last", &digest)));
        let (_, during_publish) = self.with_unrelated("publish", publishing).await;

        let [(bare, bare_usage), (published, publish_usage)] = [bare, published].map(|mut rounds| {
            rounds.sort_by(|a, b| a.0.total_cmp(&b.0));
            rounds.swap_remove(ROUNDS / 2)
        });
        let [during_publish, during_creation] = [during_publish, during_creation].map(|all| {
            format!(
                "{:.2} s (slowest of {})",
                all.iter().copied().fold(0.0, f64::max),
                all.len()
            )
        });
        let ratio = published / bare;
        let mut report =
            String::from("\n| Work | Time | Calls and reconciles per ConfigMap | CPU seconds |\n|---|---|---|---|\n");
        for row in [
            format!(
                "Parent approval to the last of {count} ConfigMaps | {published:.2} s, {ratio:.2}× the bare client | {publish_usage}"
            ),
            format!("Bare client, {CONCURRENCY} updates at once | {bare:.2} s | {bare_usage}"),
            format!("{count} new namespaces, until all are projected | {created:.1} s | {creation_usage}"),
            format!(
                "Unrelated approval, until readable and projected | {during_publish} during the publish, {during_creation} during creation | |"
            ),
        ] {
            writeln!(report, "| {row} |").expect("a string grows");
        }
        let peak = installation.operator.memory().peak_kib / 1024;
        format!(
            "{report}\nMedian of {ROUNDS} rounds. Calls and CPU count until the operator is idle. Its peak memory: {peak} MiB.\n"
        )
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes minutes; make bench NAME=fanout runs it"]
async fn measure_fan_out() {
    let count = std::env::var("COUNT").map_or(1000, |text| text.parse().expect("COUNT is a number"));
    let installation = Box::pin(Installation::start(&[])).await;
    let bare = World {
        namespace: create_namespace(&installation.admin).await,
    };
    bare.bind_role("confman-projector", &[OPERATOR]).await;
    let bench = Bench {
        installation,
        count,
        bare_namespace: bare.namespace,
    };
    let report = tokio::time::timeout(TIMEOUT, Box::pin(bench.run()))
        .await
        .expect("it finishes in time");
    std::io::stdout().write_all(report.as_bytes()).expect("stdout is open");
}
