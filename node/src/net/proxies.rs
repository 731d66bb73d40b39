//! Determines the address of a client that connects through reverse proxies.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::sync::Arc;

use confman_core::webhook::Network;
use http::{HeaderMap, HeaderName};

const X_FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");
/// The IPv6 address from which Istio's sidecar connects. Over IPv4 it uses the loopback address 127.0.0.6.
const ISTIO_SIDECAR_ADDRESS: Ipv6Addr = Ipv6Addr::from_bits(6);

/// The proxies whose `X-Forwarded-For` header is trusted. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct TrustedProxies(Arc<[Network]>);

impl From<Vec<Network>> for TrustedProxies {
    fn from(networks: Vec<Network>) -> Self {
        Self(networks.into())
    }
}

impl TrustedProxies {
    pub fn contains(&self, address: IpAddr) -> bool {
        self.0.iter().any(|network| network.contains(address))
    }

    /// Returns the client's address: the rightmost `X-Forwarded-For` hop that is not a trusted proxy, because a client
    /// can forge anything left of it. If the header runs out or is malformed, returns the last trusted hop.
    pub(crate) fn client_address(&self, peer: IpAddr, headers: &HeaderMap) -> IpAddr {
        if !self.contains(peer) {
            return peer;
        }
        let lines = headers.get_all(X_FORWARDED_FOR).iter().rev();
        let hops = lines.flat_map(|line| line.as_bytes().rsplit(|byte| *byte == b','));
        let mut client = peer;
        for hop in hops.map_while(parse_hop) {
            client = hop;
            if !self.contains(hop) {
                break;
            }
        }
        client
    }
}

/// Parses an address, ignoring the port or brackets that some load balancers add.
fn parse_hop(hop: &[u8]) -> Option<IpAddr> {
    let hop = std::str::from_utf8(hop).ok()?.trim();
    let unbracketed = hop.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
    let address = unbracketed.unwrap_or(hop).parse().ok();
    let address = address.or_else(|| Some(hop.parse::<SocketAddr>().ok()?.ip()))?;
    Some(address.to_canonical())
}

/// Returns `true` if `peer` is in this node's own pod, such as a sidecar that connects for many clients. A sidecar is
/// not trusted, because it may pass on whatever `X-Forwarded-For` a client sent.
pub(super) fn is_sidecar(peer: IpAddr, local: Option<IpAddr>) -> bool {
    peer.is_loopback() || peer == ISTIO_SIDECAR_ADDRESS || Some(peer) == local
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;

    use super::*;

    fn address(text: &str) -> IpAddr {
        text.parse().expect("an address")
    }

    #[test]
    fn client_is_rightmost_untrusted_hop() {
        let networks = ["10.0.0.0/24", "fd00::/64"].map(|text| text.parse().expect("a network"));
        let proxies = TrustedProxies::from(networks.to_vec());
        for (peer, lines, client) in [
            ("192.0.2.9", &["192.0.2.1"][..], "192.0.2.9"),
            ("10.0.0.1", &[], "10.0.0.1"),
            ("10.0.0.1", &["192.0.2.1"], "192.0.2.1"),
            ("10.0.0.1", &["192.0.2.66, 192.0.2.1,10.0.0.2"], "192.0.2.1"),
            ("10.0.0.1", &["192.0.2.66", "192.0.2.1", "fd00::2"], "192.0.2.1"),
            ("10.0.0.1", &["f\u{f6}rged, 192.0.2.1"], "192.0.2.1"),
            ("10.0.0.1", &["10.0.0.3, 10.0.0.2"], "10.0.0.3"),
            ("10.0.0.1", &["192.0.2.66, unknown, 10.0.0.2"], "10.0.0.2"),
            ("10.0.0.1", &["192.0.2.66,"], "10.0.0.1"),
            ("10.0.0.1", &["192.0.2.1:4711, ::ffff:10.0.0.2"], "192.0.2.1"),
            ("fd00::1", &["[2001:DB8::1]:4711"], "2001:db8::1"),
            ("fd00::1", &["[2001:db8::1]"], "2001:db8::1"),
        ] {
            let mut headers = HeaderMap::new();
            for line in lines {
                let line = HeaderValue::from_bytes(line.as_bytes()).expect("a header");
                headers.append(X_FORWARDED_FOR, line);
            }
            let found = proxies.client_address(address(peer), &headers);
            assert_eq!(found, address(client), "{peer} {lines:?}");
        }
    }

    #[test]
    fn same_pod_connection_is_sidecar() {
        let pod = Some(address("10.0.0.5"));
        for peer in ["127.0.0.6", "::6", "::1", "10.0.0.5"] {
            assert!(is_sidecar(address(peer), pod), "{peer}");
        }
        assert!(!is_sidecar(address("10.0.0.6"), pod));
    }
}
