//! Many write at once where a schema holds: nobody is refused for the others, and the schema holds all the same.

use futures::future::join_all;
use serde_json::{Value, json};

use crate::http::Answer;
use crate::writing::Dev;

const WRITERS: usize = 64;

/// The answers to writers who each put their number at `key(number)`, under `schema`.
async fn written_at_once(schema: Value, key: impl Fn(usize) -> String) -> Vec<Answer> {
    let dev = Dev::start().await;
    dev.namespace("/busy", json!({"schema": {"inline": schema.to_string()}}))
        .await;
    let write = async |number| {
        let path = format!("/config/busy/{}", key(number));
        dev.api.put(&path, number).await
    };
    join_all((0..WRITERS).map(write)).await
}

fn count(answers: &[Answer], status: u16) -> usize {
    answers.iter().filter(|answer| answer.status == status).count()
}

#[tokio::test(flavor = "multi_thread")]
async fn writers_of_one_key_take_one_log_entry_each() {
    let schema = json!({"additionalProperties": {"type": "integer"}});
    let answers = written_at_once(schema, |_| "rate".to_owned()).await;
    assert_eq!(count(&answers, 200), WRITERS);
    let index = |answer: &Answer| answer.header("confman-index").parse::<usize>().expect("an index");
    let last = answers.iter().map(index).max().expect("somebody has written");
    // The node has a few entries of its own.
    assert!(last < WRITERS + 16, "{last} entries");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_schema_about_all_keys_lets_in_as_many_writers_as_it_has_room_for() {
    let answers = written_at_once(json!({"maxProperties": WRITERS - 4}), |number| format!("key-{number}")).await;
    assert_eq!((count(&answers, 200), count(&answers, 422)), (WRITERS - 4, 4));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_that_is_set_once_is_set_by_one_of_all_writers() {
    let schema = json!({"properties": {"region": {"x-confman-immutable": true}}});
    let answers = written_at_once(schema, |_| "region".to_owned()).await;
    assert_eq!((count(&answers, 200), count(&answers, 422)), (1, WRITERS - 1));
}
