//! Attaches a router and TLS configuration to each of the node's ports.

use std::sync::Arc;

use confman_api::routes::Port;
use tokio::net::TcpListener;
use tonic::service::interceptor::InterceptedService;

use super::components::Components;
use super::ports::Sockets;
use super::{NodeOptions, StartError, TaskGroup};
use crate::http::router::build_router;
use crate::net::proxies::TrustedProxies;
use crate::net::serve::connections::{ConnectionLimits, ConnectionPool, Disconnector};
use crate::net::serve::responder::Responder;
use crate::net::serve::{self, FlowControlWindows, Listener};
use crate::net::tls::{NodeCertificate, PublicCertificate};
use crate::raft::peer_auth::PeerAuthInterceptor;
use crate::raft::server::PeerService;
use crate::raft::service::bootstrap_server::BootstrapServer;
use crate::raft::service::peer_server::PeerServer;
use crate::raft::wire::{CheckHeaders, LocalPeer, MAX_FRAME_BYTES};
use crate::shares::Shares;

impl Components {
    /// Starts serving on every port. The public and internal ports close when shutdown begins; the peer and metrics
    /// ports stay open until Raft has stopped.
    pub(super) fn serve(
        &self,
        sockets: Sockets,
        options: &NodeOptions,
        tls: Option<NodeCertificate>,
        local_node: LocalPeer,
    ) -> Result<(), StartError> {
        let listener = |name, socket, tls, router: Arc<dyn Responder>| Listener {
            name,
            socket,
            tls,
            router,
            metrics: self.app.metrics.clone(),
            limits: ConnectionLimits::default(),
            proxies: TrustedProxies::default(),
            windows: FlowControlWindows::WIDE,
            disconnector: Disconnector::default(),
        };

        let peer_tls = tls.as_ref().map(|tls| Arc::clone(&tls.peer_server));
        let peer = listener("peer", sockets.peer, peer_tls, Arc::new(self.peer_router(local_node)));
        let metrics = build_router(Arc::clone(&self.app), Port::Metrics);
        spawn_listener(&self.background_tasks, peer);
        spawn_listener(
            &self.background_tasks,
            listener("metrics", sockets.metrics, None, metrics),
        );

        self.serve_public(sockets.http, sockets.https, options)?;

        // Without TLS the operator cannot be authenticated, so the internal port stays closed.
        let Some(tls) = tls else {
            return Ok(());
        };
        if let Some(socket) = sockets.internal {
            let internal = build_router(Arc::clone(&self.app), Port::Internal);
            let server = Some(Arc::clone(&tls.internal_server));
            spawn_listener(&self.client_tasks, listener("internal", socket, server, internal));
        }
        let metrics = self.app.metrics.clone();
        let reload = move |stop| tls.reload_periodically(metrics, stop);
        self.background_tasks.spawn_restartable("peer-certificate", reload);
        Ok(())
    }

    /// Serves the public API on one or two ports. They share the router and the connection slots, so that the second
    /// port raises no limit.
    fn serve_public(
        &self,
        first: TcpListener,
        second: Option<TcpListener>,
        options: &NodeOptions,
    ) -> Result<(), StartError> {
        let router = build_router(Arc::clone(&self.app), Port::Public);
        let pool = ConnectionPool::new(options.connection_limits).with_reserve(options.watch_limits.total);
        let second = second.zip(options.https.as_ref());
        let second = second.map(|(socket, port)| ("https", socket, Some(port.tls_dir.clone())));
        let first = ("http", first, options.http_tls_dir.clone());
        for (name, socket, tls_dir) in std::iter::once(first).chain(second) {
            let load = |dir| PublicCertificate::load(dir, self.app.authenticator.client_ca());
            let certificate = tls_dir.map(load).transpose()?;
            let listener = Listener {
                name,
                socket,
                tls: certificate.as_ref().map(|it| Arc::clone(&it.server)),
                router: Arc::clone(&router),
                metrics: self.app.metrics.clone(),
                limits: options.connection_limits,
                proxies: options.trusted_proxies.clone(),
                windows: FlowControlWindows::NARROW,
                disconnector: self.app.cut_off_lease.disconnector.clone(),
            };
            let TaskGroup { tracker, stop, .. } = &self.client_tasks;
            let serving = serve::serve_in_pool(listener, pool.clone(), tracker.clone(), stop.clone());
            self.client_tasks.spawn_essential("listener", serving);
            if let Some(certificate) = certificate {
                let metrics = self.app.metrics.clone();
                let reload = move |stop| certificate.reload_for_port(name, metrics, stop);
                self.background_tasks.spawn_restartable("public-certificate", reload);
            }
        }
        Ok(())
    }

    fn peer_router(&self, local_node: LocalPeer) -> axum::Router {
        let service = PeerServer::new(PeerService {
            raft: self.raft.clone(),
            reader: self.store.reader.clone(),
            inbox: self.store.inbox.clone(),
            proposer: self.proposer.clone(),
            authenticator: Arc::clone(&self.app.authenticator),
            freshness: self.freshness.clone(),
            reporter: self.app.reporter.clone(),
            membership: self.app.membership.clone(),
            vote_gate: self.vote_gate.clone(),
            forwarded: Shares::new(self.app.bodies.total()),
            stop: self.background_tasks.stop.clone(),
        })
        .max_decoding_message_size(MAX_FRAME_BYTES)
        .max_encoding_message_size(MAX_FRAME_BYTES);
        let bootstrap = BootstrapServer::new(self.bootstrap.clone());
        let peer_auth = PeerAuthInterceptor::new(
            self.raft.clone(),
            self.store.reader.clone(),
            self.freshness.clone(),
            self.app.metrics.clone(),
        )
        .with_peer_ips(self.peers.connector().peer_ips.clone());
        let from_members = InterceptedService::new(service, peer_auth);
        let checked = InterceptedService::new(from_members, CheckHeaders::exact(local_node.clone()));
        let checked_bootstrap = InterceptedService::new(bootstrap, CheckHeaders::any_target(local_node));
        tonic::service::Routes::new(checked)
            .add_service(checked_bootstrap)
            .into_axum_router()
    }
}

fn spawn_listener(tasks: &TaskGroup, listener: Listener) {
    let serving = serve::serve(listener, tasks.tracker.clone(), tasks.stop.clone());
    tasks.spawn_essential("listener", serving);
}
