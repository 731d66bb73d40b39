//! Tests client addresses behind trusted proxies, and the limits on connections and watches.

use confman_api::problem::ProblemType;
use serde_json::json;

use crate::harness::cluster::Settings;
use crate::observability::metrics::wait_metric;
use crate::replication::catch_up::{cluster, write};

#[tokio::test(flavor = "multi_thread")]
async fn forwarded_address_is_throttled_and_audited() {
    let settings = Settings {
        login_failures: 2,
        ..Settings::nodes(1)
    };
    let cluster = cluster(settings.with_env("CONFMAN_TRUSTED_PROXIES", "127.0.0.0/8,10.0.8.0/24")).await;
    let api = cluster.api(0);
    let wrong = |hops: &str| api.with_key("wrong").get("/whoami").header("x-forwarded-for", hops);
    wrong("192.0.2.1").retry_until(429, "").await;
    wrong("192.0.2.2").await.assert_status(401);

    let written = api.put_text("/config/apps/colour", "blue");
    let written = written.header("x-forwarded-for", "192.0.2.66, 192.0.2.1, 10.0.8.3");
    written.await.assert_status(200);
    let actors = api.get("/audit/apps").await.item_fields("actor");
    let addresses: Vec<_> = actors.iter().filter_map(|actor| actor.get("ip")).collect();
    assert_eq!(addresses, [&json!("192.0.2.1")], "{actors:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn watches_are_limited_separately_from_connections() {
    const WATCHES: u64 = 15;
    let settings = Settings::nodes(1)
        .with_env("CONFMAN_MAX_CONNECTIONS", "4")
        .with_env("CONFMAN_MAX_WATCHES_PER_PRINCIPAL", WATCHES.to_string());
    let cluster = cluster(settings).await;
    let index = write(&cluster, 0, "colour", "blue").await;
    let api = cluster.api(0);
    let (mut polls, mut streams) = (Vec::new(), Vec::new());
    for number in 1..=WATCHES {
        if let Some(path) = ["/config/apps/colour", "/effective/apps"].get(usize::try_from(number % 3).expect("small"))
        {
            let poll = api.get(&format!("{path}?wait=60s&index={index}"));
            polls.push(tokio::spawn(poll.into_future()));
        } else {
            let url = format!("http://{}/api/v1/watch/apps", cluster.http_address(0));
            let stream = crate::harness::http::http2_client()
                .get(url)
                .header("x-api-key", &cluster.reader_key);
            streams.push(stream.send().await.expect("a stream"));
        }
        wait_metric(&cluster, 0, "confman_watchers", |watchers| watchers == number).await;
    }
    let rejected = api.get("/watch/apps").await;
    rejected.assert_problem(ProblemType::RateLimited);
    assert_eq!(rejected.problem().limit.as_deref(), Some("15 watches"));

    write(&cluster, 0, "colour", "green").await;
    for poll in polls {
        let response = poll.await.expect("an answer");
        assert!(response.text.contains("green"), "{response:?}");
    }
}
