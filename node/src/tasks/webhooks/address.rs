//! Which addresses a webhook may connect to: the public Internet, and what the operator of the cluster opened.
//!
//! The rule looks at the address that is about to be connected to, never at a name, so that a name that resolves to
//! something else a second later (DNS rebinding) gains nothing.

use std::net::IpAddr;

use confman_core::webhook::{Network, Reach, classify};

/// Which addresses are connected to.
#[derive(Clone, Debug, Default)]
pub struct AddressRules {
    /// Internal networks that are open, e.g. for receivers in the same Kubernetes cluster. Wins over `own`.
    pub allowed: Vec<Network>,
    /// Networks of the own cluster that are not told by their address, e.g. public addresses of its machines.
    pub own: Vec<Network>,
    /// Loopback is open: `dev` only.
    pub allow_loopback: bool,
}

impl AddressRules {
    /// May a webhook connect to `address`?
    pub fn permit(&self, address: IpAddr) -> bool {
        let (address, reach) = classify(address);
        let is_in = |networks: &[Network]| networks.iter().any(|network| network.contains(address));
        match reach {
            Reach::Public => !is_in(&self.own) || is_in(&self.allowed),
            Reach::Internal => is_in(&self.allowed),
            Reach::Loopback => self.allow_loopback,
            Reach::Never => false,
        }
    }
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
    fn only_public_addresses_are_open_by_default() {
        let rules = AddressRules::default();
        assert!(rules.permit(address("8.8.8.8")) && rules.permit(address("2606:4700::1111")));
        for text in [
            "10.0.0.1",
            "127.0.0.1",
            "::1",
            "169.254.169.254",
            "::ffff:10.0.0.1",
            "fd00::1",
        ] {
            assert!(!rules.permit(address(text)), "{text}");
        }
    }

    #[test]
    fn an_allow_list_opens_internal_networks_and_nothing_worse() {
        let rules = AddressRules {
            allowed: vec![network("0.0.0.0/0"), network("::/0")],
            own: vec![],
            allow_loopback: false,
        };
        for text in ["10.0.0.1", "::ffff:10.0.0.1", "64:ff9b::10.0.0.1", "fd00::1", "8.8.8.8"] {
            assert!(rules.permit(address(text)), "{text}");
        }
        for text in [
            "169.254.169.254",
            "::ffff:169.254.169.254",
            "fd00:ec2::254",
            "127.0.0.1",
            "::1",
            "0.0.0.0",
        ] {
            assert!(!rules.permit(address(text)), "{text}");
        }
    }

    #[test]
    fn own_networks_are_closed_but_for_what_is_allowed_in_them() {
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
            assert_eq!(rules.permit(address(text)), open, "{text}");
        }
    }

    #[test]
    fn loopback_is_open_only_where_it_is_set() {
        let rules = AddressRules {
            allow_loopback: true,
            ..AddressRules::default()
        };
        assert!(rules.permit(address("127.0.0.1")) && rules.permit(address("::1")));
        assert!(!rules.permit(address("0.0.0.0")) && !rules.permit(address("10.0.0.1")));
    }
}
