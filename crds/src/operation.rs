//! Operational settings of a `ConfmanCluster`: pod placement, volumes, Raft tuning, limits, webhook egress and
//! observability.

use std::collections::BTreeMap;

use garde::Validate;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::affinity::Affinity;
use crate::tls::SecretRef;

/// Pod scheduling constraints. By default, pods spread across the available hosts and zones.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
#[garde(allow_unvalidated)]
pub struct Placement {
    /// Node selector, as in a pod: labels that a Kubernetes node must have.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 32))]
    pub node_selector: BTreeMap<String, String>,
    /// Tolerations for the cluster's pods.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 32), dive)]
    pub tolerations: Vec<Toleration>,
    /// Node affinity, pod affinity and pod anti-affinity, as in a pod.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub affinity: Option<Affinity>,
    /// Topology spread constraints for the cluster's pods. They replace the default spread across hosts and zones.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 8), dive)]
    pub topology_spread_constraints: Vec<TopologySpreadConstraint>,
    /// Priority class of the pods. Choose a higher priority than that of the applications that read configuration from
    /// this cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, min = 1, max = 253))]
    pub priority_class_name: Option<String>,
}

/// A toleration, as in a pod.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
#[garde(allow_unvalidated)]
pub struct Toleration {
    /// Taint key. Omit it, with the operator `Exists`, to match all keys.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, min = 1, max = 317))]
    pub key: Option<String>,
    /// How the taint is matched: `Exists` or `Equal`. Default: `Equal`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("enum" = ["Exists", "Equal"]))]
    pub operator: Option<String>,
    /// Taint value, for the operator `Equal`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, max = 63))]
    pub value: Option<String>,
    /// Taint effect. Default: all effects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("enum" = ["NoSchedule", "PreferNoSchedule", "NoExecute"]))]
    pub effect: Option<String>,
    /// Seconds before a `NoExecute` taint evicts the pod. Default: never.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub toleration_seconds: Option<i64>,
}

/// A topology spread constraint, as in a pod. It always selects this cluster's pods.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
#[garde(allow_unvalidated)]
#[schemars(extend("x-kubernetes-validations" = [
    {"rule": "!has(self.minDomains) || self.whenUnsatisfiable == 'DoNotSchedule'", "message": "minDomains needs whenUnsatisfiable: DoNotSchedule"}
]))]
pub struct TopologySpreadConstraint {
    /// Node label that defines the topology domains, such as `topology.kubernetes.io/zone`.
    #[garde(length(chars, min = 1, max = 317))]
    pub topology_key: String,
    /// Largest allowed difference in the number of pods between two domains.
    #[garde(range(min = 1, max = 7))]
    pub max_skew: i32,
    /// What the scheduler does with a pod that cannot satisfy the constraint.
    #[schemars(extend("enum" = ["DoNotSchedule", "ScheduleAnyway"]))]
    pub when_unsatisfiable: String,
    /// Number of domains to spread across, even if fewer have a Kubernetes node now. It needs `DoNotSchedule`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(range(min = 1, max = 7))]
    pub min_domains: Option<i32>,
}

/// Extra labels and annotations for the objects that the operator creates for a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ObjectMetadata {
    /// Labels for all generated objects except persistent volume claims: at most 32.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 32, "x-kubernetes-validations" = [
        {"rule": "self.all(name, !name.startsWith('confman.io/') && !(name in ['app.kubernetes.io/name', 'app.kubernetes.io/instance', \
            'app.kubernetes.io/component', 'app.kubernetes.io/managed-by']))",
            "message": "metadata.labels: confman.io/… and app.kubernetes.io/name, instance, component and managed-by are the operator's own"}
    ]))]
    pub labels: BTreeMap<String, String>,
    /// Annotations for all generated objects except Secrets and persistent volume claims: at most 32.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 32, "x-kubernetes-validations" = [
        {"rule": "self.all(name, !name.startsWith('confman.io/'))",
            "message": "metadata.annotations: confman.io/… are the operator's own"}
    ]))]
    pub annotations: BTreeMap<String, String>,
}

/// Retention and replacement of the nodes' persistent volumes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
#[garde(allow_unvalidated)]
pub struct Volumes {
    /// What happens to a volume when the cluster is deleted or scaled down. `Retain`: the volume stays until a new node
    /// needs a volume of the same name. `Delete`: the volume is deleted with its pod. Default: `Retain`.
    #[serde(default)]
    pub deletion_policy: VolumeDeletionPolicy,
    /// Seconds after which a volume counts as lost, once the only Kubernetes node that can mount it is removed. The
    /// operator then replaces the volume with an empty one. Default: 600.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(range(min = 0, max = 604_800))]
    pub lost_after_seconds: Option<i64>,
}

/// What happens to a node's volume when the cluster is deleted or scaled down.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum VolumeDeletionPolicy {
    /// Keep the volume until a new node needs a volume of the same name.
    #[default]
    Retain,
    /// Delete the volume with its pod.
    Delete,
}

/// Raft snapshots, log retention and election timing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-validations" = [
    {"rule": "(has(self.electionTimeoutMilliseconds) ? self.electionTimeoutMilliseconds : 400) >= 2 * (has(self.heartbeatMilliseconds) ? self.heartbeatMilliseconds : 150)",
        "message": "raft.electionTimeoutMilliseconds (default 400) must be at least twice raft.heartbeatMilliseconds (default 150)"}
]))]
pub struct RaftSettings {
    /// Log size in bytes since the last snapshot that triggers a new one. Default: 67108864 (64 MiB).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(range(min = 1_048_576, max = 17_179_869_184_i64))]
    pub snapshot_log_bytes: Option<i64>,
    /// Log entries retained after a snapshot, so that lagging followers can catch up. Default: 200000.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(range(min = 0, max = 10_000_000))]
    pub keep_log_entries: Option<i64>,
    /// The leader's heartbeat interval in milliseconds. Default: 150.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(range(min = 50, max = 1000))]
    pub heartbeat_milliseconds: Option<i64>,
    /// Minimum election timeout in milliseconds, at least twice the heartbeat interval. The maximum timeout is 7/4 of
    /// this value. Followers replace a leader that is silent for the minimum plus the maximum. Raise the value for high
    /// latency or stalling hosts. Default: 400.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(range(min = 100, max = 10_000))]
    pub election_timeout_milliseconds: Option<i64>,
}

/// Per-node limits on disk usage, failed logins, connections and watch streams.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct NodeLimits {
    /// Free disk space in bytes below which writes are rejected; capped at an eighth of the volume. Default: 268435456
    /// (256 MiB).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(range(min = 0, max = 1_099_511_627_776_i64))]
    pub disk_reserve_bytes: Option<i64>,
    /// Number of failed logins from one address after which further invalid credentials from it get 429. Valid
    /// credentials are never throttled. Default: 20.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(range(min = 1, max = 1_000_000))]
    pub login_failures: Option<i64>,
    /// Maximum client connections, not counting those that carry a stream or long poll. Default: 4096.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(range(min = 2, max = 1_000_000))]
    pub max_connections: Option<i64>,
    /// Maximum connections from one address. Trusted proxies and sidecars are exempt. Default: as many as the node
    /// still has free, so at most half of `maxConnections`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(range(min = 1, max = 1_000_000))]
    pub max_connections_per_address: Option<i64>,
    /// Maximum concurrent streams and long polls, including the operator's. Default: 16 per MiB of the
    /// container's memory limit, at most 16384.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(range(min = 2, max = 1_000_000))]
    pub max_watches: Option<i64>,
    /// Maximum concurrent streams and long polls of one principal, such as all pods of a `ServiceAccount`. Default:
    /// three quarters of `maxWatches`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(range(min = 1, max = 1_000_000))]
    pub max_watches_per_principal: Option<i64>,
}

/// Networks that nodes may and may not send webhooks to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct WebhookSettings {
    /// Internal CIDRs that webhooks may connect to, such as `10.96.0.10/32`: at most 32. Default: public addresses
    /// only.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-validations" = [
        {"rule": "self.all(network, isCIDR(network) && cidr(network) == cidr(network).masked())",
            "message": "webhooks.allow: networks such as 10.96.0.0/12 or fd00::/8, with no bit set behind the prefix"}
    ]))]
    #[garde(length(max = 32), inner(length(chars, min = 1, max = 43)))]
    pub allow: Vec<String>,
    /// Your own public CIDRs that webhooks must not connect to, such as the IPv6 ranges of pods: at most 32. `allow`
    /// takes precedence over this list.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-validations" = [
        {"rule": "self.all(network, isCIDR(network) && cidr(network) == cidr(network).masked())",
            "message": "webhooks.ownNetworks: networks such as 203.0.113.0/24 or 2001:db8::/56, with no bit set behind the prefix"}
    ]))]
    #[garde(length(max = 32), inner(length(chars, min = 1, max = 43)))]
    pub own_networks: Vec<String>,
}

/// Logging and tracing of the nodes. Metrics are always served on port 9090.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct Observability {
    /// Log level or filter, such as `info,confman_node=debug`. Default: `info`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, min = 1, max = 1024))]
    pub log: Option<String>,
    /// OpenTelemetry tracing, exported by OTLP over gRPC. Default: disabled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub tracing: Option<Tracing>,
}

/// OpenTelemetry tracing, exported by OTLP over gRPC.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct Tracing {
    /// URL of the OTLP collector, such as `http://collector.monitoring:4317`.
    #[schemars(regex(pattern = r"^https?://"))]
    #[garde(length(chars, min = 1, max = 512))]
    pub endpoint: String,
    /// Traces sampled per million, unless the caller made the sampling decision. Default: all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(range(min = 0, max = 1_000_000))]
    pub sampling_rate_per_million: Option<i32>,
    /// Secret whose `headers` entry has the headers for the collector, as comma-separated `NAME=VALUE` pairs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub headers_secret_ref: Option<SecretRef>,
}
