//! Tests applying a backlog of large entries, which openraft collects in memory before it applies the first.

use confman_store::EncodedProposal;
use confman_store::types::Entry;
use confman_store_samples::{key, path, proposal, put};
use futures::TryStreamExt as _;
use openraft::storage::RaftStateMachine as _;
use openraft::{EntryPayload, RaftLogReader as _};

use crate::fixtures::{append_durably, entry, initialise_unreviewed, open, temp_dir};

const VALUE_BYTES: usize = 256 << 10;

fn proposal_bytes(entry: &Entry) -> usize {
    match &entry.payload {
        EntryPayload::Normal(proposal) => proposal.len(),
        EntryPayload::Blank | EntryPayload::Membership(_) => 0,
    }
}

#[tokio::test]
async fn backlog_of_large_entries_is_applied_without_being_held_in_memory() {
    let large = (0..16).map(|number| put("/", &format!("K{number}"), &"x".repeat(VALUE_BYTES)));
    let commands = std::iter::once(initialise_unreviewed()).chain(large);
    let payloads = commands.map(|command| {
        let mut proposal = proposal(command);
        proposal.idempotency = None;
        EntryPayload::Normal(EncodedProposal::encode(&proposal))
    });
    let entries: Vec<_> = (0..).zip(payloads).map(|(index, it)| entry(1, index, it)).collect();

    let (dir, expected_dir) = (temp_dir(), temp_dir());
    let (mut store, mut expected) = (open(dir.path()), open(expected_dir.path()));
    append_durably(&mut store, entries.clone()).await;
    let collected: Vec<_> = store.log.entries_stream(0..17).await.try_collect().await.expect("read");
    let held: usize = collected.iter().map(proposal_bytes).sum();
    assert!(held < VALUE_BYTES, "{held} bytes");

    for (store, entries) in [(&mut store, collected), (&mut expected, entries)] {
        let entries = futures::stream::iter(entries.into_iter().map(|entry| Ok((entry, None))));
        store.state_machine.apply(entries).await.expect("applied");
    }
    assert_eq!(store.reader.applied_position().map(|position| position.index), Some(16));
    for name in (0..16).map(|number| key(&format!("K{number}"))) {
        let [found, expected] =
            [&store, &expected].map(|it| it.reader.get_live_version(&path("/"), &name).expect("read"));
        assert!(found.is_some() && found == expected, "{name}");
    }
}
