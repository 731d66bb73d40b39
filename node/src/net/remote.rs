//! Request extensions that describe the client: its address and its TLS certificates.

use std::net::{IpAddr, Ipv4Addr};

use http::request::Parts;

use crate::auth::certificates::CertificateChain;

/// The client address of a request: the peer of its connection, or the address that trusted proxies forwarded.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RemoteAddress(pub IpAddr);

impl RemoteAddress {
    /// Returns the client address recorded in a request's extensions, or `0.0.0.0` if there is none.
    pub(crate) fn from_head(head: &Parts) -> IpAddr {
        let address = head.extensions.get::<Self>().map(|Self(address)| *address);
        address.unwrap_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED))
    }
}

/// The client's certificate chain from the TLS handshake, attached to each request on the connection.
#[derive(Clone, Debug)]
pub(crate) struct PeerCertificates(pub CertificateChain);

/// Marks a request that reached the node over TLS.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OverTls;
