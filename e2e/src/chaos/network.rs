//! The network of a run: one network namespace per node, joined with the clients on one bridge.

use std::fmt::Write as _;
use std::process::Command;

use anyhow::Context as _;

use super::sandbox::{run, run_command};

/// The bridge's address, which the clients use.
const BRIDGE_ADDRESS: &str = "10.77.0.254/24";

/// The nodes' network namespaces, which are removed with the sandbox.
#[derive(Debug)]
pub struct Network {
    nodes: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PartitionMode {
    Drop,
    Reset,
}

impl Network {
    /// Must be called inside the sandbox.
    pub(crate) fn create(nodes: usize) -> anyhow::Result<Self> {
        // Namespace names are files in `/run/netns`; a private tmpfs avoids collisions with other sandboxes.
        std::fs::create_dir_all("/run/netns").context("create /run/netns")?;
        run("mount", ["-t", "tmpfs", "tmpfs", "/run/netns"])?;
        run("ip", ["link", "set", "lo", "up"])?;
        run("ip", ["link", "add", "bridge", "type", "bridge"])?;
        run("ip", ["address", "add", BRIDGE_ADDRESS, "dev", "bridge"])?;
        run("ip", ["link", "set", "bridge", "up"])?;
        for node in 0..nodes {
            let (namespace, veth) = (namespace(node), format!("cable{node}"));
            run("ip", ["netns", "add", &namespace])?;
            let peer = ["type", "veth", "peer", "name", "eth0", "netns", &namespace];
            run("ip", ["link", "add", &veth].into_iter().chain(peer))?;
            run("ip", ["link", "set", &veth, "master", "bridge", "up"])?;
            let address = format!("{}/24", node_ip(node));
            run("ip", ["-n", &namespace, "address", "add", &address, "dev", "eth0"])?;
            run("ip", ["-n", &namespace, "link", "set", "eth0", "up"])?;
            run("ip", ["-n", &namespace, "link", "set", "lo", "up"])?;
        }
        Ok(Self { nodes })
    }

    /// Runs `command` in the network namespace of `node`.
    pub(crate) fn wrap_command(node: usize, command: &Command) -> Command {
        // `nsenter` execs the command, so the PID stays the same. Unlike `ip netns exec`, it copies no mounts.
        let mut nsenter = Command::new("nsenter");
        nsenter
            .arg(format!("--net=/run/netns/{}", namespace(node)))
            .arg(command.get_program())
            .args(command.get_args())
            .envs(command.get_envs().filter_map(|(name, value)| Some((name, value?))));
        nsenter
    }

    /// Blocks traffic for each `(from, to)` pair in `cuts`, in that direction only.
    pub fn partition(cuts: &[(usize, usize)], how: PartitionMode) -> anyhow::Result<()> {
        let verdict = match how {
            PartitionMode::Drop => "counter drop",
            PartitionMode::Reset => "meta l4proto tcp counter reject with tcp reset",
        };
        for (_, to) in cuts {
            let mut rules = String::from("flush ruleset\ntable ip chaos {\nchain input {\n");
            rules.push_str("type filter hook input priority 0; policy accept;\n");
            for (from, _) in cuts.iter().filter(|(_, other)| other == to) {
                let _ = writeln!(rules, "ip saddr {} {verdict}", node_ip(*from));
            }
            rules.push_str("}\n}\n");
            run_in(*to, "nft", &[&rules])?;
        }
        Ok(())
    }

    /// Number of packets blocked since the last `heal`.
    pub(crate) fn lost_packets(&self) -> anyhow::Result<u64> {
        let mut packets = 0;
        for node in 0..self.nodes {
            let rules = run_in(node, "nft", &["list", "ruleset"])?;
            let mut words = rules.split_whitespace();
            while let Some(word) = words.next() {
                if word == "packets" {
                    packets += words.next().and_then(|count| count.parse::<u64>().ok()).unwrap_or(0);
                }
            }
        }
        Ok(packets)
    }

    /// Limits the outbound traffic of `node` to 256 kbit/s.
    pub(crate) fn slow_down(node: usize) -> anyhow::Result<()> {
        let replace = ["qdisc", "replace", "dev", "eth0"];
        let discipline = ["root", "tbf", "rate", "256kbit", "burst", "4kb", "latency", "400ms"];
        run_in(node, "tc", &[&replace[..], &discipline[..]].concat()).map(drop)
    }

    /// Number of packets that the rate limit of `node` has delayed.
    pub(crate) fn delayed_packets(node: usize) -> anyhow::Result<u64> {
        let stats = run_in(node, "tc", &["-s", "qdisc", "show", "dev", "eth0"])?;
        let mut words = stats.split_whitespace();
        let overlimits = words.find(|word| *word == "overlimits").and_then(|_| words.next());
        Ok(overlimits.and_then(|count| count.parse().ok()).unwrap_or(0))
    }

    /// Removes all partitions and rate limits.
    pub(crate) fn heal(&self) -> anyhow::Result<()> {
        for node in 0..self.nodes {
            run_in(node, "nft", &["flush", "ruleset"])?;
            // Fails harmlessly if the node has no rate limit.
            let _ = run_in(node, "tc", &["qdisc", "del", "dev", "eth0", "root"]);
        }
        Ok(())
    }
}

/// Runs `program` in the network namespace of `node`, and returns its stdout.
fn run_in(node: usize, program: &str, arguments: &[&str]) -> anyhow::Result<String> {
    run_command(&mut Network::wrap_command(node, Command::new(program).args(arguments)))
}

pub(crate) fn node_ip(node: usize) -> String {
    format!("10.77.0.{}", node + 1)
}

fn namespace(node: usize) -> String {
    format!("node{node}")
}

/// Returns the `(from, to)` pairs between two groups of nodes, in both directions.
pub(crate) fn links_between(one: &[usize], other: &[usize]) -> Vec<(usize, usize)> {
    let pairs = one.iter().flat_map(|a| other.iter().map(|b| (*a, *b)));
    pairs.flat_map(|(a, b)| [(a, b), (b, a)]).collect()
}
