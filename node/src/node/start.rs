//! Starting a node: every step that can fail, in order.

use std::sync::Arc;

use confman_core::ids::ClusterId;
use confman_store::{LogStore, StateMachine, Store};

use super::parts::{Parts, Volume};
use super::ports::bind;
use super::{ApiKeySource, Node, NodeOptions, StartError, Tasks};
use crate::net::tls::{NodeCertificate, TlsFolder};
use crate::raft::channel::Connector;
use crate::raft::memory::OwnMemory;
use crate::raft::peers::Peers;
use crate::raft::validate::Judge;
use crate::raft::wire::Speaker;
use crate::raft::{self, Raft};
use crate::secrets::Secrets;

pub(super) async fn start(options: NodeOptions) -> Result<Node, StartError> {
    let store = open(&options).await?;
    check_cluster(&options.cluster_id, &store)?;
    let own = |folder: TlsFolder| NodeCertificate::load(folder, options.cluster_id.clone());
    let tls = options.tls.clone().map(own).transpose()?;
    let (sockets, addresses) = bind(&options).await?;
    let speaker = Speaker {
        cluster_id: options.cluster_id.clone(),
        node_id: store.identity.get().node_id,
    };
    let client_tls = tls.as_ref().map(|tls| Arc::clone(&tls.peer_client));
    let peers = Peers::new(speaker.clone(), Connector::new(client_tls));
    let Store {
        mut log,
        mut state_machine,
        reader,
        identity,
        backup,
        inbox,
        stats,
        fault,
    } = store;
    let known_peers = peers.clone();
    let remembered = OwnMemory::read(&mut log, &mut state_machine).await;
    let remembered = remembered.map_err(|error| StartError::Raft(error.to_string()))?;
    let raft = build_raft(&options, &speaker, log.clone(), state_machine, peers.clone()).await?;
    let volume = Volume {
        reader,
        identity,
        backup,
        inbox,
        stats,
        was_used: remembered.was_used(),
    };
    let secrets = Secrets::default();
    if let Some(file) = &options.sealing_keys {
        secrets.load(file);
    }
    let judge = Judge::new(volume.reader.clone(), secrets);
    let parts = Parts::new(&options, volume, raft, (peers, judge), addresses)?;
    if let ApiKeySource::Folder(folder) = &options.api_keys {
        parts.api_keys.load(folder).await;
    }
    parts.serve(sockets, &options, tls, speaker)?;
    parts.run_in_background(&options);
    if remembered.check(&known_peers).await? {
        parts.ballot.open();
    } else {
        let checking =
            remembered.check_before_voting(parts.raft.clone(), log.clone(), known_peers, parts.ballot.clone());
        let Tasks { tracker, stop } = &parts.background;
        tracker.spawn(stop.clone().run_until_cancelled_owned(checking));
    }
    parts.raft.run();
    let Parts {
        raft,
        app,
        clients,
        background,
        ..
    } = parts;
    Ok(Node {
        addresses,
        app,
        raft,
        log,
        fault,
        clients,
        background,
    })
}

async fn open(options: &NodeOptions) -> Result<Store, StartError> {
    let (folder, sizes) = (options.data_dir.clone(), options.store.clone());
    let opening = tokio::task::spawn_blocking(move || confman_store::open(&folder, &sizes));
    Ok(opening.await.map_err(|_| StartError::Stopping)??)
}

/// A volume keeps to the cluster it was first used for, by its identity and by its state.
fn check_cluster(expected: &ClusterId, store: &Store) -> Result<(), StartError> {
    let in_state = store.reader.cluster().map(|cluster| cluster.cluster_id.clone());
    let found = store.identity.get().cluster_id.into_iter().chain(in_state);
    match found.into_iter().find(|found| found != expected) {
        None => Ok(()),
        Some(found) => Err(StartError::OtherCluster {
            found,
            expected: expected.clone(),
        }),
    }
}

/// Raft without its tasks: nothing votes before the ports answer.
async fn build_raft(
    options: &NodeOptions,
    speaker: &Speaker,
    log: LogStore,
    state_machine: StateMachine,
    peers: Peers,
) -> Result<Raft, StartError> {
    let config = raft::config(options.cluster_id.as_str(), options.keep_log_entries, options.pace)?;
    let built = Raft::build(speaker.node_id, config, peers, log, state_machine).await;
    built.map_err(|fatal| StartError::Raft(fatal.to_string()))
}
