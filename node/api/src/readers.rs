//! Response types of `/api/v1/readers`: who has recently read a namespace's values.

use std::fmt;

use confman_core::ids::{NamespacePath, Timestamp};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A protocol through which applications read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Protocol {
    /// Confman's own API.
    Http,
    /// Spring Cloud Config.
    Spring,
    /// Consul KV.
    Consul,
    /// Azure App Configuration.
    Azure,
    /// A value from a newer node. Only clients produce it.
    Unknown,
}

impl fmt::Display for Protocol {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(formatter)
    }
}

/// Selects the namespaces whose readers are listed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReaderScope<'a> {
    /// Only the namespace itself.
    Namespace,
    /// The namespace and its descendants.
    Descendants,
    /// The namespaces whose values the open publish request with this ID would change.
    Request(&'a str),
}

/// The readers that the cluster's nodes have served in the last 24 hours.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReadersView {
    /// The requested namespace.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// Number of distinct pairs of principal and pod. For a request, it includes readers of namespaces that the caller
    /// may not read.
    pub count: usize,
    /// The readers of namespaces that the caller may read, most recent first.
    pub items: Vec<ReaderView>,
    /// True if `items` was cut off at the page limit.
    pub truncated: bool,
    /// Number of nodes that did not report their readers.
    pub unreachable_nodes: usize,
}

/// One reader of one namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReaderView {
    /// The namespace that was read.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// Who read it.
    pub principal: String,
    /// The pod that the `ServiceAccount` token is bound to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pod: Option<String>,
    /// The protocol used.
    pub protocol: Protocol,
    /// Whether the reads reached the node over TLS. A reader that has used both TLS and plain HTTP is listed twice.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<bool>,
    /// Time of the last read.
    #[schema(value_type = String, format = DateTime)]
    pub last_read: Timestamp,
    /// True if the reader has fetched values since they last changed. It may not have applied them.
    pub current: bool,
}
