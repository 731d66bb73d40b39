//! Classifies IP addresses for the webhook egress rules, by the IANA special-purpose address registries (RFC 6890) and
//! the metadata services of the large clouds.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::str::FromStr;

use ipnet::IpNet;

/// A CIDR, e.g. `10.96.0.0/12` or `fd00::/8`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Network(IpNet);

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is no network like 10.0.0.0/8 or fd00::/8, with no bit set behind the prefix")]
pub struct ParseNetworkError(String);

impl Network {
    const fn new(address: IpAddr, prefix: u8) -> Self {
        Self(IpNet::new_assert(address, prefix))
    }

    pub fn contains(&self, address: IpAddr) -> bool {
        self.0.contains(&address)
    }
}

impl FromStr for Network {
    type Err = ParseNetworkError;

    fn from_str(text: &str) -> Result<Self, ParseNetworkError> {
        let invalid = || ParseNetworkError(text.chars().take(64).collect());
        let (address, prefix) = text.split_once('/').ok_or_else(invalid)?;
        // Avoid the parser of `IpNet`, which accepts leading zeros in an address.
        let address: IpAddr = address.parse().map_err(|_| invalid())?;
        // As in Kubernetes: no sign or leading zero in the prefix, and no IPv4-mapped form, since addresses are
        // compared as IPv4.
        if prefix.starts_with(['+', '0']) && prefix != "0"
            || matches!(address, IpAddr::V6(v6) if v6.to_ipv4_mapped().is_some())
        {
            return Err(invalid());
        }
        let prefix: u8 = prefix.parse().map_err(|_| invalid())?;
        let network = IpNet::new(address, prefix).map_err(|_| invalid())?;
        (network == network.trunc())
            .then_some(Self(network))
            .ok_or_else(invalid)
    }
}

impl fmt::Display for Network {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}", self.0)
    }
}

/// The class of an IP address, which decides whether a node may connect to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AddressClass {
    Public,
    /// A private address; allowed only if its network is on the allowlist.
    Internal,
    /// A loopback address; allowed only in `dev` mode.
    Loopback,
    /// Always forbidden: metadata services, and link-local, multicast, unspecified and reserved addresses.
    Never,
}

const fn v4(a: u8, b: u8, c: u8, d: u8, prefix: u8) -> Network {
    Network::new(IpAddr::V4(Ipv4Addr::new(a, b, c, d)), prefix)
}

/// Builds an IPv6 network from the `high` and `low` 64 bits of its address.
const fn v6(high: u64, low: u64, prefix: u8) -> Network {
    let bits = (high as u128) << 64 | low as u128;
    Network::new(IpAddr::V6(Ipv6Addr::from_bits(bits)), prefix)
}

/// The first matching row gives an address's class. Unlisted IPv4 addresses are public.
const IPV4_RANGES: [(Network, AddressClass); 20] = [
    (v4(0, 0, 0, 0, 8), AddressClass::Never), // "this network"; 0.0.0.0 connects to loopback
    (v4(127, 0, 0, 0, 8), AddressClass::Loopback),
    (v4(169, 254, 0, 0, 16), AddressClass::Never), // link-local, and the metadata service of most clouds
    (v4(100, 100, 100, 200, 32), AddressClass::Never), // metadata service of Alibaba Cloud
    (v4(168, 63, 129, 16, 32), AddressClass::Never), // platform service of Azure, on a public address
    (v4(10, 0, 0, 0, 8), AddressClass::Internal),
    (v4(172, 16, 0, 0, 12), AddressClass::Internal),
    (v4(192, 168, 0, 0, 16), AddressClass::Internal),
    (v4(100, 64, 0, 0, 10), AddressClass::Internal), // carrier-grade NAT; some clusters use it for pods
    (v4(198, 18, 0, 0, 15), AddressClass::Internal), // benchmarks
    (v4(192, 0, 2, 0, 24), AddressClass::Internal),  // documentation
    (v4(198, 51, 100, 0, 24), AddressClass::Internal), // documentation
    (v4(203, 0, 113, 0, 24), AddressClass::Internal), // documentation
    (v4(192, 0, 0, 0, 24), AddressClass::Never), // IETF protocol assignments, and the metadata service of Oracle Cloud
    (v4(192, 88, 99, 0, 24), AddressClass::Never), // relays to 6to4
    (v4(192, 31, 196, 0, 24), AddressClass::Never), // AS112
    (v4(192, 52, 193, 0, 24), AddressClass::Never), // AMT
    (v4(192, 175, 48, 0, 24), AddressClass::Never), // AS112
    (v4(224, 0, 0, 0, 4), AddressClass::Never),  // multicast
    (v4(240, 0, 0, 0, 4), AddressClass::Never),  // reserved, broadcast
];

/// Like [`IPV4_RANGES`], except that unlisted IPv6 addresses are unassigned and forbidden.
const IPV6_RANGES: [(Network, AddressClass); 11] = [
    (v6(0, 0x1, 128), AddressClass::Loopback),
    (v6(0xfd00_0ec2_0000_0000, 0x254, 128), AddressClass::Never), // metadata service of AWS
    (v6(0xfd20_00ce_0000_0000, 0x254, 128), AddressClass::Never), // metadata service of Google Cloud
    (v6(0xfc00_0000_0000_0000, 0, 7), AddressClass::Internal),    // unique local
    (v6(0x2001_0db8_0000_0000, 0, 32), AddressClass::Internal),   // documentation
    (v6(0x3fff_0000_0000_0000, 0, 20), AddressClass::Internal),   // documentation
    (v6(0x2001_0000_0000_0000, 0, 23), AddressClass::Never),      // protocol assignments, Teredo, ORCHID
    (v6(0x2620_004f_8000_0000, 0, 48), AddressClass::Never),      // AS112
    (v6(0xfe80_0000_0000_0000, 0, 10), AddressClass::Never),      // link-local
    (v6(0xff00_0000_0000_0000, 0, 8), AddressClass::Never),       // multicast
    (v6(0x2000_0000_0000_0000, 0, 3), AddressClass::Public),      // everything that is assigned
];

const IPV4_MAPPED: Network = v6(0, 0xffff_0000_0000, 96);
const NAT64: Network = v6(0x0064_ff9b_0000_0000, 0, 96);
const SIX_TO_FOUR: Network = v6(0x2002_0000_0000_0000, 0, 16);

/// Classifies `address`. If it embeds an IPv4 address (mapped, NAT64, 6to4), that one is classified and returned
/// instead, so that allowlists need only one form.
pub fn classify_address(address: IpAddr) -> (IpAddr, AddressClass) {
    let embedded = match address {
        IpAddr::V4(address) => Some(address),
        IpAddr::V6(ipv6) if IPV4_MAPPED.contains(address) || NAT64.contains(address) => Some(embedded_ipv4(ipv6, 0)),
        IpAddr::V6(ipv6) if SIX_TO_FOUR.contains(address) => Some(embedded_ipv4(ipv6, 80)),
        IpAddr::V6(_) => None,
    };
    let (address, table, unlisted): (IpAddr, &[(Network, AddressClass)], AddressClass) = match embedded {
        Some(embedded) => (IpAddr::V4(embedded), &IPV4_RANGES, AddressClass::Public),
        None => (address, &IPV6_RANGES, AddressClass::Never),
    };
    let row = table.iter().find(|(network, _)| network.contains(address));
    (address, row.map_or(unlisted, |(_, class)| *class))
}

/// Extracts the IPv4 address that ends `from_end` bits before the end of `ipv6`.
fn embedded_ipv4(ipv6: Ipv6Addr, from_end: u32) -> Ipv4Addr {
    let [.., a, b, c, d] = (ipv6.to_bits() >> from_end).to_be_bytes();
    Ipv4Addr::new(a, b, c, d)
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
    fn addresses_are_classified_as_in_iana_registries() {
        let table = [
            (
                AddressClass::Public,
                "1.1.1.1 8.8.8.8 9.255.255.255 11.0.0.0 100.63.255.255 100.128.0.0 172.15.255.255 \
                 172.32.0.0 192.167.255.255 223.255.255.255 2606:4700::1111 2001:4860:4860::8888 \
                 ::ffff:8.8.8.8 64:ff9b::808:808 2002:808:808::1",
            ),
            (
                AddressClass::Internal,
                "10.0.0.1 10.255.255.255 172.16.0.1 172.31.255.255 192.168.0.1 100.64.0.1 \
                 100.127.255.255 198.18.0.1 198.19.255.255 192.0.2.1 198.51.100.1 203.0.113.1 \
                 fc00::1 fd12:3456::1 2001:db8::1 3fff::1 ::ffff:10.0.0.1 ::ffff:c0a8:1 \
                 64:ff9b::10.0.0.1 64:ff9b::100.64.0.1 2002:0a00:0001::1 2002:c0a8:101::1",
            ),
            (
                AddressClass::Loopback,
                "127.0.0.1 127.255.255.254 ::1 ::ffff:127.0.0.1 64:ff9b::7f00:1 2002:7f00:1::",
            ),
            (
                AddressClass::Never,
                "0.0.0.0 0.1.2.3 169.254.169.254 169.254.0.1 100.100.100.200 168.63.129.16 \
                 192.0.0.192 192.88.99.1 224.0.0.1 239.255.255.255 240.0.0.1 255.255.255.255 :: \
                 ::2 ::10.0.0.1 ::127.0.0.1 ::ffff:169.254.169.254 ::ffff:0.0.0.0 \
                 ::ffff:0:10.0.0.1 64:ff9b::169.254.169.254 64:ff9b:1::10.0.0.1 64:ff9b:1::8.8.8.8 \
                 100::1 2001::1 2001:0:4136:e378:8000:63bf:3fff:fdd2 2001:20::1 2002:a9fe:a9fe::1 \
                 fd00:ec2::254 fd20:ce::254 fe80::1 febf::1 fec0::1 ff02::1 5f00::1 4000::1 \
                 e000::1",
            ),
        ];
        for (class, texts) in table {
            for text in texts.split_whitespace() {
                assert_eq!(classify_address(address(text)).1, class, "{text}");
            }
        }
    }

    #[test]
    fn networks_round_trip_and_malformed_ones_are_rejected() {
        for text in [
            "0.0.0.0/0",
            "10.0.0.0/8",
            "192.0.2.7/32",
            "::/0",
            "fd00::/8",
            "2001:db8::1/128",
        ] {
            assert_eq!(network(text).to_string(), text);
        }
        for text in [
            "",
            "10.0.0.0",
            "10.0.0.1/8",
            "10.0.0.0/33",
            "10.0.0.0/-1",
            "10.0.0.0/a",
            "::/129",
            "fd00::1/8",
            "a/8",
            "10.0.0.0/08",
            "010.0.0.0/8",
            "10.0.0.0/+8",
            "::ffff:10.0.0.0/104",
        ] {
            assert!(text.parse::<Network>().is_err(), "{text:?}");
        }
    }
}
