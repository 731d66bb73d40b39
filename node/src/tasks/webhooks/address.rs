//! SSRF protection: webhooks may connect only to the public Internet and to networks that the administrator allows.
//!
//! The rules check the IP address about to be dialled, never the host name, which defeats DNS rebinding.

use std::net::{IpAddr, Ipv6Addr};

use confman_core::webhook::{AddressClass, Network, classify_address};

/// Decides which IP addresses webhooks may connect to.
#[derive(Clone, Debug, Default)]
pub struct AddressRules {
    /// Internal networks to allow, e.g. for receivers in the same Kubernetes cluster. Overrides `own`.
    pub allowed: Vec<Network>,
    /// Public ranges that belong to the cluster and are treated as internal, e.g. its machines' public addresses.
    pub own: Vec<Network>,
    /// Allows loopback addresses and plain HTTP. Set only in `dev` mode.
    pub allow_loopback: bool,
}

impl AddressRules {
    pub(crate) fn is_allowed(&self, address: IpAddr) -> bool {
        let (address, class) = classify_address(address);
        let is_in = |networks: &[Network]| networks.iter().any(|network| network.contains(address));
        match class {
            AddressClass::Public => !is_in(&self.own) || is_in(&self.allowed),
            AddressClass::Internal => is_in(&self.allowed),
            AddressClass::Loopback => self.allow_loopback,
            AddressClass::Never => false,
        }
    }

    /// Whether `address` is public and outside the cluster. Only such addresses identify the same host for a proxy in
    /// another network.
    pub(crate) fn is_external(&self, address: IpAddr) -> bool {
        let (address, class) = classify_address(address);
        class == AddressClass::Public && !self.own.iter().any(|network| network.contains(address))
    }
}

/// Returns the /56 network around each public IPv6 address of this machine. Pods often have public IPv6 addresses, so
/// neighbouring pods would otherwise count as Internet hosts. A /56 is the IPv6 range of an AWS VPC.
pub(crate) fn local_ipv6_networks() -> Vec<Network> {
    // The file is missing without IPv6, and outside Linux.
    parse_ipv6_networks(&std::fs::read_to_string("/proc/net/if_inet6").unwrap_or_default())
}

fn parse_ipv6_networks(interfaces: &str) -> Vec<Network> {
    let network = |line: &str| {
        let bits = u128::from_str_radix(line.split(' ').next()?, 16).ok()?;
        let prefix = Ipv6Addr::from_bits(bits & !(u128::MAX >> 56));
        let is_public = classify_address(Ipv6Addr::from_bits(bits).into()).1 == AddressClass::Public;
        format!("{prefix}/56").parse().ok().filter(|_| is_public)
    };
    interfaces.lines().filter_map(network).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(text: &str) -> IpAddr {
        text.parse().expect("the address of a test is valid")
    }

    fn network(text: &str) -> Network {
        text.parse().expect("the network of a test is valid")
    }

    #[test]
    fn default_rules_allow_only_public_addresses() {
        let rules = AddressRules::default();
        assert!(rules.is_allowed(address("8.8.8.8")) && rules.is_allowed(address("2606:4700::1111")));
        for text in [
            "10.0.0.1",
            "127.0.0.1",
            "::1",
            "169.254.169.254",
            "::ffff:10.0.0.1",
            "fd00::1",
        ] {
            assert!(!rules.is_allowed(address(text)), "{text}");
        }
    }

    #[test]
    fn allow_list_never_permits_loopback_or_metadata() {
        let rules = AddressRules {
            allowed: vec![network("0.0.0.0/0"), network("::/0")],
            own: vec![],
            allow_loopback: false,
        };
        for text in ["10.0.0.1", "::ffff:10.0.0.1", "64:ff9b::10.0.0.1", "fd00::1", "8.8.8.8"] {
            assert!(rules.is_allowed(address(text)), "{text}");
        }
        for text in [
            "169.254.169.254",
            "::ffff:169.254.169.254",
            "fd00:ec2::254",
            "127.0.0.1",
            "::1",
            "0.0.0.0",
        ] {
            assert!(!rules.is_allowed(address(text)), "{text}");
        }
    }

    #[test]
    fn own_networks_are_denied_unless_allowed() {
        let rules = AddressRules {
            allowed: vec![network("20.0.0.8/32"), network("10.96.7.0/24")],
            own: vec![network("20.0.0.0/16"), network("2a00:1::/32")],
            allow_loopback: false,
        };
        for (text, open) in [
            ("20.0.0.8", true),
            ("20.0.0.9", false),
            ("20.1.0.0", true),
            ("2a00:1::5", false),
            ("10.96.7.9", true),
            ("10.96.8.9", false),
        ] {
            assert_eq!(rules.is_allowed(address(text)), open, "{text}");
        }
    }

    #[test]
    fn public_ipv6_address_yields_own_network() {
        let interfaces = "00000000000000000000000000000001 01 80 10 80       lo\n\
                          fe8000000000000000fc00fffe000001 04 40 20 80     eth0\n\
                          26001f1305a4c3027a1b000000000005 04 80 00 82     eth0\n";
        assert_eq!(parse_ipv6_networks(interfaces), [network("2600:1f13:5a4:c300::/56")]);
    }

    #[test]
    fn loopback_is_allowed_only_when_enabled() {
        let rules = AddressRules {
            allow_loopback: true,
            ..AddressRules::default()
        };
        assert!(rules.is_allowed(address("127.0.0.1")) && rules.is_allowed(address("::1")));
        assert!(!rules.is_allowed(address("0.0.0.0")) && !rules.is_allowed(address("10.0.0.1")));
    }
}
