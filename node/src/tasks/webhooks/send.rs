//! Makes one delivery attempt: resolves the host, checks every address against the `AddressRules`, connects to a
//! checked address, posts the message and reads the status.

use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use confman_core::causes::with_causes;
use confman_core::webhook::{DeliveryResult, FailureCause, WebhookHeaders, WebhookHost, WebhookUrl, classify_address};
use http::header::{CONTENT_TYPE, HOST, HeaderMap, HeaderName, HeaderValue, RETRY_AFTER, USER_AGENT};
use http::{Method, Request, Response};
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_util::either::Either;

use super::address::AddressRules;
use super::resolve::DnsResolver;
use crate::egress::EgressProxy;
use crate::net::tls::TlsError;

pub(crate) const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(15);
/// Timeout for the DNS lookup, and separately for connecting.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum number of a host's addresses to try.
const MAX_ADDRESSES: usize = 8;
const MAX_RESPONSE_HEADER_BYTES: usize = 16 * 1024;
const MAX_RESPONSE_HEADERS: usize = 64;
/// The response body is ignored, but is drained up to this size and for up to `RESPONSE_BODY_TIMEOUT`, so that the
/// receiver can finish sending it.
const MAX_RESPONSE_BODY_BYTES: usize = 16 * 1024;
const RESPONSE_BODY_TIMEOUT: Duration = Duration::from_secs(1);

const WEBHOOK_ID: HeaderName = HeaderName::from_static("webhook-id");
const WEBHOOK_TIMESTAMP: HeaderName = HeaderName::from_static("webhook-timestamp");
const WEBHOOK_SIGNATURE: HeaderName = HeaderName::from_static("webhook-signature");

/// An outgoing webhook request. Does not implement `Debug`, since it may contain a token.
pub struct Message<'a> {
    pub url: &'a WebhookUrl,
    pub headers: &'a WebhookHeaders,
    /// Replaces `{secret}` in the URL and headers.
    pub token: Option<&'a str>,
    /// CAs to trust for this receiver instead of the default roots.
    pub roots: Option<&'a RootCertStore>,
    /// The delivery ID; the same for every attempt.
    pub id: &'a str,
    pub timestamp_s: i64,
    /// The `webhook-signature` header; omitted if empty.
    pub signature: String,
    pub body: Vec<u8>,
}

/// The HTTP client for webhooks. Cheap to clone.
#[derive(Clone)]
pub struct Sender {
    resolver: DnsResolver,
    rules: Arc<AddressRules>,
    tls: Arc<ClientConfig>,
    timeout: Duration,
    proxy: Option<EgressProxy>,
}

#[derive(Debug)]
enum Route<'a> {
    Direct(Vec<IpAddr>),
    /// Through a proxy tunnel, to one of these `host:port` targets.
    Tunnel(&'a EgressProxy, Vec<String>),
}

type Stream = TokioIo<Either<TcpStream, tokio_rustls::client::TlsStream<TcpStream>>>;

impl Sender {
    pub fn new(resolver: DnsResolver, rules: AddressRules, roots: RootCertStore) -> Result<Self, TlsError> {
        Ok(Self {
            resolver,
            rules: Arc::new(rules),
            tls: tls_config(roots)?,
            timeout: ATTEMPT_TIMEOUT,
            proxy: None,
        })
    }

    /// Routes requests to public receivers through `proxy`.
    #[must_use]
    pub fn with_proxy(self, proxy: Option<EgressProxy>) -> Self {
        Self { proxy, ..self }
    }

    #[must_use]
    pub fn with_timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }

    /// Makes one attempt, bounded by the sender's timeout.
    pub async fn send(&self, message: Message<'_>) -> DeliveryResult {
        match tokio::time::timeout(self.timeout, self.attempt(message)).await {
            Ok(Ok(result)) => result,
            Ok(Err(cause)) => DeliveryResult::Failed { cause },
            Err(_) => DeliveryResult::Failed {
                cause: FailureCause::TimedOut,
            },
        }
    }

    async fn attempt(&self, message: Message<'_>) -> Result<DeliveryResult, FailureCause> {
        let url = message.url;
        if !url.is_https() && !self.rules.allow_loopback {
            return Err(FailureCause::AddressForbidden);
        }
        let tls = match message.roots {
            Some(roots) => tls_config(roots.clone()).map_err(|_| FailureCause::TlsFailed)?,
            None => Arc::clone(&self.tls),
        };
        let request = build_request(message).ok_or(FailureCause::SecretUnusable)?;
        let stream = self.connect(url, tls).await?;
        let (mut sender, connection) = http1::Builder::new()
            .max_buf_size(MAX_RESPONSE_HEADER_BYTES)
            .max_headers(MAX_RESPONSE_HEADERS)
            .handshake(stream)
            .await
            .map_err(|_| FailureCause::AnswerBroken)?;
        let mut connection = std::pin::pin!(connection);
        let mut exchange = std::pin::pin!(async {
            let response = sender
                .send_request(request)
                .await
                .map_err(|_| FailureCause::AnswerBroken)?;
            let result = delivery_result(&response);
            // The status decides the result, so errors in the body are ignored.
            let body = Limited::new(response.into_body(), MAX_RESPONSE_BODY_BYTES).collect();
            let _ = tokio::time::timeout(RESPONSE_BODY_TIMEOUT, body).await;
            Ok(result)
        });
        tokio::select! {
            outcome = &mut exchange => outcome,
            // The connection has closed, but a response may already be buffered.
            _ = &mut connection => exchange.await,
        }
    }

    /// Resolves and checks the host, and chooses between a direct and a proxied connection.
    ///
    /// The proxy receives checked IP addresses, so that it cannot resolve the name differently. It resolves only the
    /// names that the administrator has listed.
    async fn choose_route(&self, url: &WebhookUrl) -> Result<Route<'_>, FailureCause> {
        let mut proxy = self.proxy.as_ref();
        if let WebhookHost::Name(name) = url.host() {
            if let Some(proxy) = proxy.filter(|proxy| proxy.resolves_webhook_host(name)) {
                return Ok(Route::Tunnel(proxy, vec![format!("{name}:{}", url.port())]));
            }
            proxy = proxy.filter(|proxy| proxy.applies_to(name));
        }
        let lookup = tokio::time::timeout(CONNECT_TIMEOUT, self.resolver.resolve(url.host())).await;
        let addresses = match lookup {
            Err(_) => return Err(FailureCause::TimedOut),
            Ok(Err(_)) => return Err(FailureCause::NameUnresolved),
            Ok(Ok(addresses)) if addresses.is_empty() => return Err(FailureCause::NameUnresolved),
            Ok(Ok(addresses)) => addresses,
        };
        // A forbidden address among allowed ones suggests an attack, so all must be allowed.
        if !addresses.iter().all(|address| self.rules.is_allowed(*address)) {
            return Err(FailureCause::AddressForbidden);
        }
        // `classify` extracts the IPv4 address from a NAT64 address, because the proxy's network may not have NAT64.
        let target = |address: &IpAddr| SocketAddr::new(classify_address(*address).0, url.port()).to_string();
        let is_proxied = |proxy: &&EgressProxy| {
            let mut addresses = addresses.iter();
            addresses.all(|address| self.rules.is_external(*address) && proxy.applies_to(&target(address)))
        };
        Ok(match proxy.filter(is_proxied) {
            Some(proxy) => Route::Tunnel(proxy, addresses.iter().take(MAX_ADDRESSES).map(target).collect()),
            None => Route::Direct(addresses),
        })
    }

    async fn connect(&self, url: &WebhookUrl, tls: Arc<ClientConfig>) -> Result<Stream, FailureCause> {
        let tcp = match self.choose_route(url).await? {
            Route::Direct(addresses) => connect_any(&addresses, url.port()).await?,
            Route::Tunnel(proxy, targets) => tunnel_any(proxy, &targets).await?,
        };
        if !url.is_https() {
            return Ok(TokioIo::new(Either::Left(tcp)));
        }
        let name = match url.host() {
            WebhookHost::Name(name) => ServerName::try_from(name.to_owned()).map_err(|_| FailureCause::TlsFailed)?,
            WebhookHost::Address(address) => ServerName::from(address),
        };
        let handshake = TlsConnector::from(tls).connect(name, tcp);
        let stream = handshake.await.map_err(|_| FailureCause::TlsFailed)?;
        Ok(TokioIo::new(Either::Right(stream)))
    }
}

fn tls_config(roots: RootCertStore) -> Result<Arc<ClientConfig>, TlsError> {
    let provider = Arc::new(confman_api::client::crypto_provider());
    let mut tls = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_no_client_auth();
    tls.alpn_protocols = vec![b"http/1.1".to_vec()];
    Ok(Arc::new(tls))
}

/// Connects to the first reachable address. `CONNECT_TIMEOUT` is divided equally between the addresses tried.
async fn connect_any(addresses: &[IpAddr], port: u16) -> Result<TcpStream, FailureCause> {
    let candidates = &addresses[..addresses.len().min(MAX_ADDRESSES)];
    let per_address_timeout = CONNECT_TIMEOUT / u32::try_from(candidates.len().max(1)).unwrap_or(1);
    let mut cause = FailureCause::ConnectFailed;
    for address in candidates {
        let connecting = TcpStream::connect(SocketAddr::new(*address, port));
        match tokio::time::timeout(per_address_timeout, connecting).await {
            Ok(Ok(stream)) => {
                // A failure here only adds latency.
                let _ = stream.set_nodelay(true);
                return Ok(stream);
            }
            Ok(Err(_)) => cause = FailureCause::ConnectFailed,
            Err(_) => cause = FailureCause::TimedOut,
        }
    }
    Err(cause)
}

/// Tries `targets` in order, allowing `CONNECT_TIMEOUT` for each.
async fn tunnel_any(proxy: &EgressProxy, targets: &[String]) -> Result<TcpStream, FailureCause> {
    let mut cause = FailureCause::ConnectFailed;
    for target in targets {
        cause = match tokio::time::timeout(CONNECT_TIMEOUT, proxy.open_tunnel(target)).await {
            Ok(Ok(stream)) => return Ok(stream),
            Ok(Err(error)) => {
                let error = with_causes(&error);
                tracing::warn!(
                    ?proxy,
                    receiver = target,
                    error,
                    "the egress proxy did not connect to a webhook receiver"
                );
                FailureCause::ConnectFailed
            }
            Err(_) => FailureCause::TimedOut,
        };
    }
    Err(cause)
}

/// Returns `None` if substituting the token produces an invalid request.
fn build_request(message: Message<'_>) -> Option<Request<Full<Bytes>>> {
    let with_token = |text: &str| match message.token {
        Some(token) => text.replace(WebhookUrl::SECRET_PLACEHOLDER, token),
        None => text.to_owned(),
    };
    let mut request = Request::builder()
        .method(Method::POST)
        .uri(with_token(message.url.path_and_query()))
        .header(HOST, message.url.authority())
        .header(CONTENT_TYPE, "application/json")
        .header(USER_AGENT, concat!("confman-webhooks/", env!("CARGO_PKG_VERSION")))
        .header(WEBHOOK_ID, message.id)
        .header(WEBHOOK_TIMESTAMP, message.timestamp_s);
    for (name, value) in message.headers.iter() {
        request = request.header(name, with_token(value).as_bytes());
    }
    if !message.signature.is_empty() {
        request = request.header(WEBHOOK_SIGNATURE, message.signature);
    }
    request.body(Full::new(Bytes::from(message.body))).ok()
}

fn delivery_result(response: &Response<Incoming>) -> DeliveryResult {
    let status = response.status();
    if status.is_success() {
        return DeliveryResult::Delivered {
            status: status.as_u16(),
        };
    }
    DeliveryResult::Refused {
        status: status.as_u16(),
        retry_after_s: parse_retry_after_s(response.headers(), jiff::Timestamp::now()),
    }
}

/// Parses `Retry-After` (RFC 9110, 10.2.3), which is either a number of seconds or a date.
fn parse_retry_after_s(headers: &HeaderMap<HeaderValue>, now: jiff::Timestamp) -> Option<u32> {
    let text = headers.get(RETRY_AFTER)?.to_str().ok()?.trim();
    if !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit()) {
        return Some(text.parse().unwrap_or(u32::MAX));
    }
    let date = jiff::fmt::rfc2822::parse(text).ok()?.timestamp();
    let seconds = date.as_second().saturating_sub(now.as_second()).max(0);
    Some(u32::try_from(seconds).unwrap_or(u32::MAX))
}

/// Loads the CAs trusted for receivers from the PEM `file`, or the system roots if it is `None`.
///
/// # Errors
/// Fails if the file is unreadable or has no certificates. Missing system roots only log a warning, and every HTTPS
/// delivery then fails.
pub(crate) fn load_trusted_roots(file: Option<&Path>) -> Result<RootCertStore, TlsError> {
    let mut roots = RootCertStore::empty();
    let Some(path) = file else {
        let found = rustls_native_certs::load_native_certs();
        let (added, _) = roots.add_parsable_certificates(found.certs);
        if added == 0 {
            tracing::warn!("the system has no trusted certificates: no https webhook can be delivered");
        }
        return Ok(roots);
    };
    let failed = |source| TlsError::Read {
        path: path.to_owned(),
        source,
    };
    for certificate in CertificateDer::pem_file_iter(path).map_err(failed)? {
        roots.add(certificate.map_err(failed)?)?;
    }
    if roots.is_empty() {
        return Err(TlsError::Empty { path: path.to_owned() });
    }
    Ok(roots)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::egress::tests::test_proxy;

    /// Only routes are computed here; nothing is dialled.
    #[tokio::test]
    async fn proxy_gets_only_checked_addresses_and_listed_names() {
        let rules = AddressRules {
            allowed: vec!["10.96.0.0/12".parse().expect("a network")],
            ..AddressRules::default()
        };
        for (host, addresses, wanted) in [
            ("a.test", "20.0.0.1 2a00:1::5", "proxy 20.0.0.1:443 [2a00:1::5]:443"),
            ("a.test", "64:ff9b::20.0.0.1", "proxy 20.0.0.1:443"),
            ("a.test", "10.0.0.1", "AddressForbidden"),
            ("a.test", "20.0.0.1 127.0.0.1", "AddressForbidden"),
            ("a.test", "", "NameUnresolved"),
            ("a.test", "10.96.0.1", "direct"),
            ("a.test", "20.1.0.1", "direct"),
            ("direct.test", "20.0.0.1", "direct"),
            ("listed.test", "", "proxy listed.test:443"),
        ] {
            let parsed = addresses
                .split_whitespace()
                .map(|text| text.parse().expect("an address"));
            let resolver = DnsResolver::Fixed([(host.to_owned(), parsed.collect())].into());
            let sender = Sender::new(resolver, rules.clone(), RootCertStore::empty()).expect("a sender");
            let sender = sender.with_proxy(Some(test_proxy("direct.test,20.1.0.0/16", "listed.test")));
            let url = WebhookUrl::parse(&format!("https://{host}/in")).expect("a URL");
            let route = match sender.choose_route(&url).await {
                Ok(Route::Direct(_)) => "direct".to_owned(),
                Ok(Route::Tunnel(_, targets)) => format!("proxy {}", targets.join(" ")),
                Err(cause) => format!("{cause:?}"),
            };
            assert_eq!(route, wanted, "{host} {addresses}");
        }
    }

    #[test]
    fn retry_after_parses_seconds_or_date() {
        let now: jiff::Timestamp = "2026-01-31T12:00:00Z".parse().expect("a time");
        let read = |text: &str| {
            let mut headers = HeaderMap::new();
            headers.insert(RETRY_AFTER, HeaderValue::from_str(text).expect("a header"));
            parse_retry_after_s(&headers, now)
        };
        for (text, seconds) in [
            ("120", Some(120)),
            ("0", Some(0)),
            ("99999999999999999999", Some(u32::MAX)),
            ("Sat, 31 Jan 2026 12:01:00 GMT", Some(60)),
            ("Sat, 31 Jan 2026 11:00:00 GMT", Some(0)),
            ("-1", None),
            ("soon", None),
            ("", None),
        ] {
            assert_eq!(read(text), seconds, "{text:?}");
        }
    }
}
