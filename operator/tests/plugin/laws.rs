//! The laws of `ConfigSet`s, on random histories of a Git folder and in the cases that those leave out.
//!
//! 1. If every object is `Ready`, each reader's view is what the manifests say. Only under `prune: false` does a dropped
//!    key stay, and a condition names it.
//! 2. A key that a reader has before and after a commit is never absent in between, in any order of approvals.
//! 3. A valid commit is accepted, and ends `Ready` after its approvals, without a resubmit.
//! 4. A plain `PublishRequest` is `Ready` only if the value is as requested.

mod cases;
mod folder;
mod history;
mod repository;

use serde_json::{Value, json};

use self::history::History;
use crate::cluster::Cluster;

/// The histories that share a cluster. They spend most of their time waiting.
const HISTORIES_AT_ONCE: usize = 12;

fn number_from(variable: &str) -> Option<u64> {
    std::env::var(variable).ok()?.parse().ok()
}

/// Plays `CONFMAN_MANIFEST_SEEDS` histories from `SEED` on, or else a few fixed ones.
#[expect(clippy::print_stdout, reason = "a long run shows its progress")]
async fn play(defaults: Value) {
    let count = number_from("CONFMAN_MANIFEST_SEEDS");
    let first = count.and(number_from("SEED")).unwrap_or(1);
    let seeds: Vec<_> = (first..first + count.unwrap_or(3)).collect();
    for seeds in seeds.chunks(HISTORIES_AT_ONCE) {
        let cluster = Cluster::with_defaults(defaults.clone()).await;
        futures::future::join_all(seeds.iter().map(|seed| Box::pin(History::play(&cluster, *seed)))).await;
        println!("the seeds {seeds:?} have passed with {defaults}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn random_commits_keep_the_laws() {
    play(json!({})).await;
}

/// Each request is published as soon as it is open, as with an approved pull request.
#[tokio::test(flavor = "multi_thread")]
async fn random_commits_keep_the_laws_without_review() {
    play(json!({"workflow": {"requireApproval": false, "minApprovers": 0}})).await;
}
