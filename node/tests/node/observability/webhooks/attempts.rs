//! Tests single delivery attempts against receivers that behave in different ways.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_core::webhook::{DeliveryResult, FailureCause, WebhookHeaders, WebhookUrl};
use confman_launcher::ports::ReservedPort;
use confman_launcher::wait::{DEADLINE, ensure, eventually};
use confman_node::egress::EgressProxy;
use confman_node::tasks::webhooks::address::AddressRules;
use confman_node::tasks::webhooks::resolve::DnsResolver;
use confman_node::tasks::webhooks::secret::WebhookSecrets;
use confman_node::tasks::webhooks::send::{Message, Sender};
use rustls::RootCertStore;

use super::receiver::{Behaviour, HOST_NAME, Receiver};
use super::verify::is_signed;
use crate::harness::proxy::Proxy;

const OLD_KEY: &str = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";
const NEW_KEY: &str = "whsec_C2FVsBQIhrscChlQIMV+b5sSYspob7oDC2FVsBQIhrscChlQIMV+b5sS";
const BODY: &[u8] = br#"{"type":"confman.config.published"}"#;

fn resolve_to(address: &str) -> DnsResolver {
    resolve_to_all(&[address])
}

fn resolve_to_all(addresses: &[&str]) -> DnsResolver {
    let parsed = addresses.iter().map(|address| address.parse().expect("an address"));
    let parsed: Vec<IpAddr> = parsed.collect();
    DnsResolver::Fixed(BTreeMap::from([(HOST_NAME.to_owned(), parsed)]))
}

fn allow_loopback() -> AddressRules {
    AddressRules {
        allow_loopback: true,
        ..AddressRules::default()
    }
}

fn sender(resolver: DnsResolver, rules: AddressRules, roots: &RootCertStore) -> Sender {
    Sender::new(resolver, rules, roots.clone()).expect("the settings of TLS are valid")
}

fn loopback_sender(roots: &RootCertStore) -> Sender {
    sender(resolve_to("127.0.0.1"), allow_loopback(), roots)
}

fn url(receiver: &Receiver) -> WebhookUrl {
    WebhookUrl::parse(&format!("https://{HOST_NAME}:{}/in?a=b", receiver.address.port())).expect("it is valid")
}

async fn send(sender: &Sender, url: &WebhookUrl) -> DeliveryResult {
    send_with("", sender, url).await
}

/// Sends a signed message, appending `more` to the target's secret file.
async fn send_with(more: &str, sender: &Sender, url: &WebhookUrl) -> DeliveryResult {
    let text = format!("namespace: /\n{NEW_KEY}\n{OLD_KEY}\n{more}");
    let secrets = WebhookSecrets::parse(&text).expect("the secret is valid");
    let message = Message {
        url,
        headers: &WebhookHeaders::default(),
        token: None,
        roots: secrets.roots(),
        id: "msg_evt_7_0_1_hook",
        timestamp_s: 1_769_860_800,
        signature: secrets.signature("msg_evt_7_0_1_hook", 1_769_860_800, BODY),
        body: BODY.to_vec(),
    };
    sender.send(message).await
}

async fn attempt_result(behaviour: Behaviour) -> DeliveryResult {
    let receiver = Receiver::tls(behaviour).await;
    let sender = loopback_sender(&receiver.roots).with_timeout(DEADLINE * 2);
    let result = tokio::time::timeout(DEADLINE, send(&sender, &url(&receiver))).await;
    result.expect("the attempt ends before the sender's timeout")
}

/// Reruns the test `name` in a network namespace that has only loopback, so that no attempt can reach a real host, even
/// if the address rules regress. Returns `false` inside that namespace, where the test must go on.
///
/// Such tests start with `netns_`, by which `e2e/suites/test-long` skips them where user namespaces are missing.
fn rerun_in_empty_netns(name: &str) -> bool {
    const ISOLATED: &str = "CONFMAN_TEST_ISOLATED";
    if std::env::var_os(ISOLATED).is_some() {
        return false;
    }
    // Loopback starts down, and a receiver could then not notice a connection.
    let script = r#"ip link set lo up && exec "$0" "$@""#;
    let mut command = std::process::Command::new("unshare");
    command.args(["--map-root-user", "--net", "sh", "-c", script]);
    command.arg(std::env::current_exe().expect("the test has a path"));
    let output = command.arg(name).env(ISOLATED, "1").output().expect("unshare runs");
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert!(stdout.contains("ok. 1 passed"), "{output:?}");
    true
}

const fn delivered(status: u16) -> DeliveryResult {
    DeliveryResult::Delivered { status }
}

fn failed(cause: FailureCause) -> DeliveryResult {
    DeliveryResult::Failed { cause }
}

const fn refused(status: u16, retry_after_s: Option<u32>) -> DeliveryResult {
    DeliveryResult::Refused { status, retry_after_s }
}

#[tokio::test]
async fn attempt_sends_one_signed_post_over_tls() {
    let receiver = Receiver::tls(Behaviour::status(200, "")).await;
    let sender = loopback_sender(&receiver.roots);
    let url = url(&receiver);
    assert_eq!(send(&sender, &url).await, delivered(200));
    let requests = receiver.requests();
    assert_eq!((requests.len(), receiver.connections()), (1, 1));
    let request = &requests[0];
    assert_eq!(request.line, "POST /in?a=b HTTP/1.1");
    assert_eq!(request.header("host"), url.authority());
    assert_eq!(request.header("content-type"), "application/json");
    assert_eq!(request.body, BODY);
    let (id, timestamp) = (request.header("webhook-id"), request.header("webhook-timestamp"));
    assert_eq!((id, timestamp), ("msg_evt_7_0_1_hook", "1769860800"));
    let verifies = |key, timestamp, body| is_signed(key, request.header("webhook-signature"), id, timestamp, body);
    assert!(verifies(OLD_KEY, timestamp, BODY), "the old key still verifies");
    assert!(verifies(NEW_KEY, timestamp, BODY), "the new key verifies already");
    assert!(!verifies(NEW_KEY, timestamp, b"{}"), "another body does not");
    assert!(!verifies(NEW_KEY, "1769860801", BODY), "nor another time");
}

#[tokio::test]
async fn non_2xx_response_is_rejection_with_status() {
    assert_eq!(attempt_result(Behaviour::status(204, "")).await, delivered(204));
    for status in [400, 404, 410, 500, 503] {
        let result = attempt_result(Behaviour::status(status, "")).await;
        assert_eq!(result, refused(status, None));
    }
    let limited = attempt_result(Behaviour::status(429, "retry-after: 120\r\n")).await;
    assert_eq!(limited, refused(429, Some(120)));
}

#[tokio::test]
async fn redirect_is_rejection_and_not_followed() {
    let elsewhere = Receiver::plain(Behaviour::status(200, "")).await;
    for status in [301, 302, 303, 307, 308] {
        let lines = format!("location: http://{}/in\r\n", elsewhere.address);
        let result = attempt_result(Behaviour::status(status, &lines)).await;
        assert_eq!(result, refused(status, None));
    }
    assert_eq!(elsewhere.connections(), 0);
}

#[tokio::test]
async fn hung_receiver_times_out() {
    // On a busy machine, an attempt can time out before its request is sent.
    let count = eventually("a request arrives", async || {
        let receiver = Receiver::tls(Behaviour::Hang).await;
        let sender = loopback_sender(&receiver.roots).with_timeout(Duration::from_secs(3));
        assert_eq!(send(&sender, &url(&receiver)).await, failed(FailureCause::TimedOut));
        let count = receiver.requests().len();
        ensure(count > 0, count).map(|()| count)
    })
    .await;
    assert_eq!(count, 1);
}

#[tokio::test]
async fn truncated_response_head_is_failure() {
    for behaviour in [
        Behaviour::Close,
        Behaviour::Bytes("HTTP/1.1 2".to_owned()),
        Behaviour::Bytes("HTTP/1.1 200 OK\r\ncontent-le".to_owned()),
        Behaviour::Bytes("SSH-2.0-OpenSSH_9.6\r\n".to_owned()),
    ] {
        let shown = format!("{behaviour:?}");
        let result = attempt_result(behaviour).await;
        assert_eq!(result, failed(FailureCause::AnswerBroken), "{shown}");
    }
}

#[tokio::test]
async fn truncated_response_body_uses_status() {
    let cut = |status: u16| Behaviour::Bytes(format!("HTTP/1.1 {status} Said\r\ncontent-length: 1000\r\n\r\nhalf"));
    assert_eq!(attempt_result(cut(200)).await, delivered(200));
    assert_eq!(attempt_result(cut(500)).await, refused(500, None));
}

#[tokio::test]
async fn endless_response_is_cut_off() {
    let header = Behaviour::Endless("HTTP/1.1 200 OK\r\n".to_owned(), "x-more: and more\r\n".repeat(100));
    assert_eq!(attempt_result(header).await, failed(FailureCause::AnswerBroken));
    let body = Behaviour::Endless("HTTP/1.1 200 OK\r\n\r\n".to_owned(), "and more ".repeat(1000));
    assert_eq!(attempt_result(body).await, delivered(200));
}

#[tokio::test]
async fn netns_name_resolving_to_internal_address_is_forbidden() {
    if rerun_in_empty_netns("netns_name_resolving_to_internal_address_is_forbidden") {
        return;
    }
    let receiver = Receiver::tls(Behaviour::status(200, "")).await;
    let inside: [&[&str]; 9] = [
        &["127.0.0.1"],
        &["::1"],
        &["::ffff:127.0.0.1"],
        &["0.0.0.0"],
        &["10.0.0.1"],
        &["169.254.169.254"],
        &["fd00:ec2::254"],
        &["64:ff9b::7f00:1"],
        // The first address alone would be allowed.
        &["8.8.8.8", "127.0.0.1"],
    ];
    for addresses in inside {
        let sender = sender(resolve_to_all(addresses), AddressRules::default(), &receiver.roots);
        let result = send(&sender, &url(&receiver)).await;
        assert_eq!(result, failed(FailureCause::AddressForbidden), "{addresses:?}");
    }
    assert_eq!(receiver.connections(), 0);
}

#[tokio::test]
async fn plain_http_is_allowed_only_in_dev_mode() {
    let receiver = Receiver::plain(Behaviour::status(200, "")).await;
    let url = WebhookUrl::parse(&format!("http://localhost:{}/in", receiver.address.port())).expect("it is valid");
    let closed = sender(DnsResolver::system(), AddressRules::default(), &receiver.roots);
    assert_eq!(send(&closed, &url).await, failed(FailureCause::AddressForbidden));
    assert_eq!(receiver.connections(), 0);
    let open = sender(DnsResolver::system(), allow_loopback(), &receiver.roots);
    assert_eq!(send(&open, &url).await, delivered(200));
}

#[tokio::test]
async fn netns_allowed_private_network_is_dialled() {
    if rerun_in_empty_netns("netns_allowed_private_network_is_dialled") {
        return;
    }
    let rules = AddressRules {
        allowed: vec!["10.0.0.0/8".parse().expect("a network")],
        ..AddressRules::default()
    };
    let sender = sender(resolve_to("10.0.0.1"), rules, &RootCertStore::empty());
    let url = WebhookUrl::parse(&format!("https://{HOST_NAME}/in")).expect("it is valid");
    assert_eq!(send(&sender, &url).await, failed(FailureCause::ConnectFailed));
}

#[tokio::test]
async fn certificate_with_wrong_name_or_issuer_is_rejected() {
    let receiver = Receiver::tls(Behaviour::status(200, "")).await;
    let stranger = loopback_sender(&RootCertStore::empty());
    assert_eq!(send(&stranger, &url(&receiver)).await, failed(FailureCause::TlsFailed));
    let other = WebhookUrl::parse(&format!("https://localhost:{}/in", receiver.address.port())).expect("it is valid");
    let sender = loopback_sender(&receiver.roots);
    assert_eq!(send(&sender, &other).await, failed(FailureCause::TlsFailed));
    assert!(receiver.requests().is_empty());
}

#[tokio::test]
async fn ca_in_secret_file_replaces_default_roots() {
    let receiver = Receiver::tls(Behaviour::status(200, "")).await;
    let other = Receiver::tls(Behaviour::status(200, "")).await;
    let ca = |receiver: &Receiver| format!("ca: {}", STANDARD.encode(&receiver.certificate));
    let untrusting = loopback_sender(&RootCertStore::empty());
    let sent = send_with(&ca(&receiver), &untrusting, &url(&receiver)).await;
    assert_eq!(sent, delivered(200));
    let trusting = loopback_sender(&receiver.roots);
    let sent = send_with(&ca(&other), &trusting, &url(&receiver)).await;
    assert_eq!(sent, failed(FailureCause::TlsFailed));
}

#[tokio::test]
async fn unresolved_name_and_closed_port_have_distinct_causes() {
    let (closed, roots) = (ReservedPort::new().expect("a port"), RootCertStore::empty());
    let gone = WebhookUrl::parse(&format!("https://{HOST_NAME}:{}/in", closed.number())).expect("it is valid");
    let nameless = sender(DnsResolver::Fixed(BTreeMap::new()), allow_loopback(), &roots);
    assert_eq!(send(&nameless, &gone).await, failed(FailureCause::NameUnresolved));
    let sender = loopback_sender(&roots);
    assert_eq!(send(&sender, &gone).await, failed(FailureCause::ConnectFailed));
}

#[tokio::test]
async fn next_address_is_tried_when_first_fails() {
    let receiver = Receiver::tls(Behaviour::status(200, "")).await;
    // Nothing listens on 127.0.0.9.
    let resolver = resolve_to_all(&["127.0.0.9", "127.0.0.1"]);
    let sender = sender(resolver, allow_loopback(), &receiver.roots);
    assert_eq!(send(&sender, &url(&receiver)).await, delivered(200));
}

#[tokio::test]
async fn token_is_substituted_in_url_and_headers() {
    let receiver = Receiver::plain(Behaviour::status(200, "")).await;
    let text = format!("http://127.0.0.1:{}/services/{{secret}}?x=1", receiver.address.port());
    let url = WebhookUrl::parse(&text).expect("it is valid");
    let headers = [("Authorization", "Bearer {secret}"), ("X-Team", "payments")];
    let headers = headers.map(|(name, value)| (name.to_owned(), value.to_owned()));
    let message = Message {
        url: &url,
        headers: &WebhookHeaders::parse(headers.into()).expect("they are valid"),
        token: Some("T0/B0/abc"),
        roots: None,
        id: "msg_evt_7_0_1_hook",
        timestamp_s: 1_769_860_800,
        signature: String::new(),
        body: BODY.to_vec(),
    };
    let result = sender(DnsResolver::system(), allow_loopback(), &receiver.roots)
        .send(message)
        .await;
    assert_eq!(result, delivered(200));
    let request = &receiver.requests()[0];
    assert_eq!(request.line, "POST /services/T0/B0/abc?x=1 HTTP/1.1");
    assert_eq!(request.header("authorization"), "Bearer T0/B0/abc");
    assert_eq!(request.header("x-team"), "payments");
    assert_eq!(request.header("webhook-signature"), "", "no key, no signature");
}

#[tokio::test]
async fn proxy_serves_listed_hosts_without_bypassing_address_rules() {
    let receiver = Receiver::tls(Behaviour::status(200, "")).await;
    let proxy = Proxy::start(HOST_NAME, receiver.address).await;
    let url = url(&receiver);
    let send_through = async |more: &[(&'static str, &str)]| {
        let mut variables = BTreeMap::from_iter(proxy.environment());
        variables.extend(more.iter().map(|(name, value)| (*name, (*value).to_owned())));
        let egress = EgressProxy::from_variables(|name| variables.get(name).cloned());
        let sender = sender(resolve_to("127.0.0.1"), AddressRules::default(), &receiver.roots);
        send(&sender.with_proxy(egress.expect("valid settings")), &url).await
    };
    assert_eq!(send_through(&[]).await, failed(FailureCause::AddressForbidden));
    assert_eq!((proxy.requests().len(), receiver.connections()), (0, 0));

    let listed = ("CONFMAN_EGRESS_PROXY_WEBHOOK_HOSTS", HOST_NAME);
    assert_eq!(send_through(&[listed]).await, delivered(200));
    assert_eq!(proxy.requests(), [format!("CONNECT {} HTTP/1.1", url.authority())]);
    assert_eq!(receiver.requests()[0].header("proxy-authorization"), "");
    let unauthenticated = send_through(&[listed, ("CONFMAN_EGRESS_PROXY_PASSWORD", "wrong")]).await;
    assert_eq!(unauthenticated, failed(FailureCause::ConnectFailed));
}
