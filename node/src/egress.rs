//! The HTTP proxy for requests that leave the cluster: issuer keys, webhooks and backups. Peers never use it.

use std::fmt;
use std::io;
use std::sync::Arc;

use http::header::USER_AGENT;
use http::{HeaderMap, HeaderValue, Uri};
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::proxy::Tunnel;
use hyper_util::client::proxy::matcher::{Intercept, Matcher};
use reqwest::Url;
use rustls::pki_types::DnsName;
use tokio::net::TcpStream;
use tower::ServiceExt as _;

/// `User-Agent` of the node's requests; common firewall rules block requests without one.
pub(crate) const NODE_USER_AGENT: &str = concat!("confman-node/", env!("CARGO_PKG_VERSION"));

const URL_VAR: &str = "CONFMAN_EGRESS_PROXY";
const USERNAME_VAR: &str = "CONFMAN_EGRESS_PROXY_USERNAME";
const PASSWORD_VAR: &str = "CONFMAN_EGRESS_PROXY_PASSWORD";
const NO_PROXY_VAR: &str = "CONFMAN_EGRESS_NO_PROXY";
const WEBHOOK_HOSTS_VAR: &str = "CONFMAN_EGRESS_PROXY_WEBHOOK_HOSTS";

/// Destinations that always bypass the proxy, which cannot reach them: localhost, cloud metadata endpoints and
/// Kubernetes Services.
const BUILT_IN_NO_PROXY: &str = "localhost,127.0.0.0/8,::1,169.254.0.0/16,fe80::/10,fd00:ec2::/32,fd20:ce::254,\
                             metadata.google.internal,.svc,.cluster.local";

/// Why the proxy settings are invalid. Messages omit the URL, which may contain a password.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EgressError {
    #[error("{URL_VAR} must be a URL like http://proxy.example.com:3128")]
    Url,
    #[error("{PASSWORD_VAR} is set, but {USERNAME_VAR} is not")]
    Username,
    #[error("{WEBHOOK_HOSTS_VAR}: {0:?} is not a name like hooks.example.com or *.example.com")]
    WebhookHost(String),
}

/// The settings of the HTTP proxy for outbound requests. Cheap to clone.
#[derive(Clone)]
pub struct EgressProxy(Arc<ProxySettings>);

struct ProxySettings {
    url: Url,
    no_proxy: String,
    matcher: Matcher,
    webhook_hosts: Vec<String>,
}

impl fmt::Debug for EgressProxy {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0.url.origin().ascii_serialization())
    }
}

impl EgressProxy {
    /// Reads the proxy settings from the environment. Returns `None` if no proxy is configured.
    pub(crate) fn from_env() -> Result<Option<Self>, EgressError> {
        Self::from_variables(|name| std::env::var(name).ok())
    }

    pub fn from_variables(variable: impl Fn(&str) -> Option<String>) -> Result<Option<Self>, EgressError> {
        // A Secret made from a file often ends with a newline.
        let variable = |name: &str| {
            let value = variable(name)?.trim_end_matches(['\r', '\n']).to_owned();
            (!value.is_empty()).then_some(value)
        };
        let Some(url) = variable(URL_VAR) else {
            return Ok(None);
        };
        let url = parse_proxy_url(&url, variable(USERNAME_VAR), variable(PASSWORD_VAR))?;
        let no_proxy = format!("{BUILT_IN_NO_PROXY},{}", variable(NO_PROXY_VAR).unwrap_or_default());
        let hosts = variable(WEBHOOK_HOSTS_VAR).unwrap_or_default();
        let hosts = hosts.split(',').map(str::trim).filter(|host| !host.is_empty());
        Ok(Some(Self(Arc::new(ProxySettings {
            matcher: Matcher::builder().all(url.as_str()).no(&no_proxy).build_lossy(),
            webhook_hosts: hosts.map(parse_webhook_host).collect::<Result<_, _>>()?,
            url,
            no_proxy,
        }))))
    }

    /// The proxy URL, including credentials. Never log it.
    pub fn url(&self) -> &str {
        self.0.url.as_str()
    }

    /// The destinations that bypass the proxy, in `NO_PROXY` format.
    pub fn no_proxy(&self) -> &str {
        &self.0.no_proxy
    }

    /// Returns `true` if connections to `authority` (`host:port`) go through the proxy.
    pub(crate) fn applies_to(&self, authority: &str) -> bool {
        self.match_destination(authority).is_some()
    }

    /// Returns `true` if the proxy resolves this webhook host name itself, in which case the node cannot check its
    /// addresses.
    pub(crate) fn resolves_webhook_host(&self, name: &str) -> bool {
        let matches = |host: &String| {
            host.strip_prefix('*')
                .map_or(host == name, |suffix| name.ends_with(suffix))
        };
        self.0.webhook_hosts.iter().any(matches) && self.applies_to(name)
    }

    /// Opens an HTTP `CONNECT` tunnel to `authority` (`host:port`).
    pub(crate) async fn open_tunnel(&self, authority: &str) -> io::Result<TcpStream> {
        let bypassed = || io::Error::other("the destination bypasses the proxy");
        let (target, proxy) = self.match_destination(authority).ok_or_else(bypassed)?;
        let headers = HeaderMap::from_iter([(USER_AGENT, HeaderValue::from_static(NODE_USER_AGENT))]);
        let mut connector = HttpConnector::new();
        connector.set_nodelay(true);
        let mut tunnel = Tunnel::new(proxy.uri().clone(), connector).with_headers(headers);
        if let Some(credentials) = proxy.basic_auth() {
            tunnel = tunnel.with_auth(credentials.clone());
        }
        Ok(tunnel.oneshot(target).await.map_err(io::Error::other)?.into_inner())
    }

    fn match_destination(&self, authority: &str) -> Option<(Uri, Intercept)> {
        let target = format!("https://{authority}").parse().ok()?;
        let proxy = self.0.matcher.intercept(&target)?;
        Some((target, proxy))
    }
}

fn parse_proxy_url(text: &str, username: Option<String>, password: Option<String>) -> Result<Url, EgressError> {
    let is_plain = |url: &Url| url.scheme() == "http" && url.path() == "/" && url.query().is_none();
    let mut url = Url::parse(text).ok().filter(is_plain).ok_or(EgressError::Url)?;
    // `Url` percent-encodes credentials, but leaves `%` itself unchanged.
    let escaped = |text: String| text.replace('%', "%25");
    match (username.map(escaped), password.map(escaped)) {
        (Some(username), password) => url
            .set_username(&username)
            .and_then(|()| url.set_password(password.as_deref()))
            .map_err(|()| EgressError::Url)?,
        (None, Some(_)) => return Err(EgressError::Username),
        (None, None) => {}
    }
    // Check the URL here, because hyper's `Matcher` would silently ignore one that it cannot parse.
    url.as_str().parse::<Uri>().map_err(|_| EgressError::Url)?;
    Ok(url)
}

fn parse_webhook_host(text: &str) -> Result<String, EgressError> {
    match DnsName::try_from(text.strip_prefix("*.").unwrap_or(text)) {
        Ok(_) => Ok(text.to_ascii_lowercase()),
        Err(_) => Err(EgressError::WebhookHost(text.to_owned())),
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    fn parse(variables: &[(&str, &str)]) -> Result<Option<EgressProxy>, EgressError> {
        EgressProxy::from_variables(|requested| {
            let found = variables.iter().find(|(name, _)| *name == requested);
            found.map(|(_, value)| (*value).to_owned())
        })
    }

    /// Returns proxy settings for tests that never open a connection.
    pub(crate) fn test_proxy(no_proxy: &str, webhook_hosts: &str) -> EgressProxy {
        let variables = [
            (URL_VAR, "http://proxy.test:3128"),
            (NO_PROXY_VAR, no_proxy),
            (WEBHOOK_HOSTS_VAR, webhook_hosts),
        ];
        parse(&variables).expect("valid settings").expect("a proxy")
    }

    #[test]
    fn local_and_listed_destinations_bypass_proxy() {
        let proxy = test_proxy("corp.test, 10.0.0.0/8", "");
        for direct in [
            "localhost:80",
            "127.0.0.6:80",
            "[::1]:80",
            "169.254.170.23:80",
            "[fd00:ec2::23]:80",
            "metadata.google.internal:80",
            "demo-0.demo-peers.config.svc:8445",
            "minio.storage.svc.cluster.local:9000",
            "login.corp.test:443",
            "10.1.2.3:443",
        ] {
            assert!(!proxy.applies_to(direct), "{direct}");
        }
        for proxied in ["login.notcorp.test:443", "192.0.2.1:443", "[2001:db8::1]:443"] {
            assert!(proxy.applies_to(proxied), "{proxied}");
        }
    }

    #[test]
    fn proxy_resolves_only_listed_webhook_hosts() {
        let proxy = test_proxy("direct.flows.test", "Hooks.test,*.flows.test");
        for (name, expected) in [
            ("hooks.test", true),
            ("a.b.flows.test", true),
            ("sub.hooks.test", false),
            ("myflows.test", false),
            ("hooks.test.other.test", false),
            ("direct.flows.test", false),
        ] {
            assert_eq!(proxy.resolves_webhook_host(name), expected, "{name}");
        }
    }

    #[test]
    fn invalid_settings_fail_and_debug_hides_credentials() {
        assert!(matches!(parse(&[(URL_VAR, "")]), Ok(None)));
        for url in [
            "proxy:3128",
            "socks5://proxy",
            "https://proxy",
            "http://proxy/proxy.pac",
        ] {
            assert_eq!(parse(&[(URL_VAR, url)]).err(), Some(EgressError::Url), "{url}");
        }
        let url = (URL_VAR, "http://proxy:3128");
        let without_username = parse(&[url, (PASSWORD_VAR, "secret")]);
        assert_eq!(without_username.err(), Some(EgressError::Username));
        for host in ["*", "*test", "https://hooks.test", "10.0.0.1"] {
            assert!(parse(&[url, (WEBHOOK_HOSTS_VAR, host)]).is_err(), "{host}");
        }
        let proxy = parse(&[url, (USERNAME_VAR, "ada"), (PASSWORD_VAR, "secret")]);
        assert_eq!(format!("{proxy:?}"), "Ok(Some(http://proxy:3128))");
    }
}
