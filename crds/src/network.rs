//! Network settings of a cluster: reverse proxies in front of the nodes, and the egress proxy for outbound traffic.

use garde::Validate;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::tls::SecretRef;

/// Reverse and egress proxies; see `docs/operations/networking.md`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct NetworkSettings {
    /// CIDRs of the reverse proxies whose `X-Forwarded-For` header nodes trust, such as `10.0.8.0/24`: at most 32. Any
    /// host in them can claim any client address.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-validations" = [
        {"rule": "self.all(network, isCIDR(network) && cidr(network) == cidr(network).masked())",
            "message": "network.trustedProxies: networks such as 10.0.8.0/24 or fd00::/8, with no bit set behind the prefix"}
    ]))]
    #[garde(length(max = 32), inner(length(chars, min = 1, max = 43)))]
    pub trusted_proxies: Vec<String>,
    /// HTTP proxy through which nodes fetch OIDC signing keys, send webhooks and store backups. Traffic to peers,
    /// loopback, Services and cloud credential endpoints bypasses it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub egress_proxy: Option<EgressProxy>,
    /// External URL of the nodes, such as `https://confman.example.com` or `https://example.com/confman`. Slack and Teams
    /// messages use it to link to the console.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^https?://[A-Za-z0-9.-]+(:[0-9]{1,5})?(/[A-Za-z0-9._~-]+)*/?$"))]
    #[garde(length(chars, min = 1, max = 300))]
    pub console_url: Option<String>,
}

/// An HTTP proxy that supports `CONNECT`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct EgressProxy {
    /// Proxy URL without credentials, such as `http://proxy.example.com:3128`. The proxy must support `CONNECT`.
    #[schemars(regex(
        pattern = r"^http://([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(:([0-9]{1,4}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]))?/?$"
    ))]
    #[garde(length(chars, min = 1, max = 300))]
    pub url: String,
    /// Secret with the entries `username` and `password`, for Basic authentication. Nodes read it when they start.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub credentials_secret_ref: Option<SecretRef>,
    /// More destinations that bypass the proxy: domains with their subdomains, IP addresses and CIDRs. At most 64.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(inner(regex(pattern = r"^[A-Za-z0-9._:/-]+$")))]
    #[garde(length(max = 64), inner(length(chars, min = 1, max = 253)))]
    pub no_proxy: Vec<String>,
    /// Webhook hosts that nodes let the proxy resolve, such as `hooks.slack.com` or `*.api.powerplatform.com`: at most 64.
    /// Nodes cannot check the addresses of these hosts, so list only domains that you trust. For any other host, the
    /// node resolves the name, checks the address and gives the proxy that address.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(inner(regex(pattern = r"^(\*\.)?([a-z0-9]([a-z0-9-]*[a-z0-9])?\.)+[a-z]([a-z0-9-]*[a-z0-9])?$")))]
    #[garde(length(max = 64), inner(length(chars, min = 1, max = 253)))]
    pub webhook_hosts: Vec<String>,
}
