//! Tests concurrent writes under a schema: each succeeds, at worst on a retry, and the schema is still enforced.

use futures::future::join_all;
use serde_json::{Value, json};

use crate::api::writing::DevNode;
use crate::harness::http::HttpResponse;

const WRITERS: usize = 64;

/// Runs `WRITERS` concurrent writers under `schema`, each putting its number at `key(number)`. Returns the responses.
async fn write_concurrently(schema: Value, key: impl Fn(usize) -> String) -> Vec<HttpResponse> {
    let dev = DevNode::start().await;
    dev.create_namespace("/busy", json!({"schema": {"inline": schema.to_string()}}))
        .await;
    let write = async |number| dev.api.put(&format!("/config/busy/{}", key(number)), number).await;
    join_all((0..WRITERS).map(write)).await
}

fn count(responses: &[HttpResponse], status: u16) -> usize {
    responses.iter().filter(|response| response.status == status).count()
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_writes_use_one_log_entry_each() {
    let schema = json!({"additionalProperties": {"type": "integer"}});
    let responses = write_concurrently(schema, |_| "rate".to_owned()).await;
    assert_eq!(count(&responses, 200), WRITERS);
    let index = |response: &HttpResponse| response.header("confman-index").parse::<usize>().expect("an index");
    let last = responses.iter().map(index).max().expect("somebody has written");
    // Allow for a few entries that the node writes itself.
    assert!(last < WRITERS + 16, "{last} entries");
}

#[tokio::test(flavor = "multi_thread")]
async fn max_properties_is_enforced_under_concurrent_writes() {
    let responses = write_concurrently(json!({"maxProperties": WRITERS - 4}), |number| format!("key-{number}")).await;
    assert_eq!((count(&responses, 200), count(&responses, 422)), (WRITERS - 4, 4));
}

#[tokio::test(flavor = "multi_thread")]
async fn immutable_key_accepts_exactly_one_concurrent_write() {
    let schema = json!({"properties": {"region": {"x-confman-immutable": true}}});
    let responses = write_concurrently(schema, |_| "region".to_owned()).await;
    assert_eq!((count(&responses, 200), count(&responses, 422)), (1, WRITERS - 1));
}
