//! Tests of `Authenticator`.

use confman_core::api_key::{ApiKeyRecord, InactiveKeyError, KeyScope};
use confman_core::ids::NamespacePath;
use confman_core::principal::Principal;
use confman_oidc_testing::{Server, Signer};

use super::*;
use crate::auth::api_keys::generate;
use crate::auth::certificates::tests::authority;
use crate::auth::source::FixedAuthSource;

const CLIENT_ADDRESS: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);
const MAX_FAILURES: u32 = 5;

fn record(name: &str, text: &str) -> ApiKeyRecord {
    ApiKeyRecord {
        name: name.to_owned(),
        hash: api_key_digest(text),
        environment: "test".to_owned(),
        scope: KeyScope::default(),
        created_by: Principal::user("ada"),
        created_at: Timestamp::default(),
        expires_at: None,
        revoked_at: None,
    }
}

fn authenticator_with(identity: Identity, keys: impl IntoIterator<Item = ApiKeyRecord>) -> Authenticator {
    let source = Arc::new(FixedAuthSource::new(identity, keys));
    Authenticator::with_proxy(ApiKeys::default(), source, MAX_FAILURES, None)
}

fn key(text: &str) -> Credential {
    Credential::ApiKey(text.into())
}

fn new_key() -> String {
    generate("test").expect("a random key")
}

#[tokio::test]
async fn replicated_key_has_scope_expiry_and_last_use() {
    let text = new_key();
    let scope = KeyScope {
        namespace: Some(NamespacePath::parse("/teams").expect("a path")),
        read_only: true,
    };
    let expiry = Timestamp::from_millis(now().as_millis() + 60_000);
    let record = ApiKeyRecord {
        scope: scope.clone(),
        expires_at: Some(expiry),
        ..record("reader", &text)
    };
    let authenticator = authenticator_with(Identity::default(), [record]);
    assert_eq!(authenticator.last_used("reader"), None);
    let logged_in = authenticator.log_in(&key(&text), CLIENT_ADDRESS).await;
    let caller = logged_in.expect("a valid key");
    assert_eq!(caller.person.principal.to_string(), "key:reader");
    assert_eq!((&caller.scope, caller.expires_at), (&scope, Some(expiry)));
    assert!(authenticator.last_used("reader").is_some());
}

#[tokio::test]
async fn expired_or_revoked_key_is_rejected_with_reason() {
    let (expired, revoked) = (new_key(), new_key());
    let at = Timestamp::from_millis(1_000);
    let mut records = [record("expired", &expired), record("revoked", &revoked)];
    records[0].expires_at = Some(at);
    records[1].revoked_at = Some(at);
    let authenticator = authenticator_with(Identity::default(), records);
    let rejected = async |text: &str| authenticator.log_in(&key(text), CLIENT_ADDRESS).await;
    let ended = |state| Err(LoginError::Key(KeyError::Ended(state)));
    assert_eq!(rejected(&expired).await, ended(InactiveKeyError::Expired(at)));
    assert_eq!(rejected(&revoked).await, ended(InactiveKeyError::Revoked(at)));
    assert_eq!(authenticator.last_used("expired"), None);
    // An expired key is not a guess, so it is never throttled.
    for _ in 0..=MAX_FAILURES {
        assert_eq!(rejected(&expired).await, ended(InactiveKeyError::Expired(at)));
    }
}

#[tokio::test]
async fn throttled_address_still_accepts_valid_credentials() {
    let (signer, forger) = (Signer::es256("one"), Signer::es256("one"));
    let issuer = Server::start(&[&signer]).await;
    let ca = authority();
    let identity = Identity {
        issuers: vec![issuer.settings()],
        client_ca_pem: Some(ca.pem()),
        ..Identity::default()
    };
    let text = new_key();
    let authenticator = authenticator_with(identity, [record("reader", &text)]);
    for _ in 0..MAX_FAILURES {
        let rejected = authenticator.log_in(&key(&new_key()), CLIENT_ADDRESS).await;
        assert_eq!(rejected, Err(LoginError::Key(KeyError::Unknown)));
    }
    let token = |signer: &Signer| Credential::Bearer(signer.token(&issuer.claims()).into());
    for invalid in [key(&new_key()), Credential::Bearer("a.b.c".into()), token(&forger)] {
        let rejected = authenticator.log_in(&invalid, CLIENT_ADDRESS).await;
        assert!(matches!(rejected, Err(LoginError::Throttled(_))), "{rejected:?}");
    }
    let mut params = rcgen::CertificateParams::default();
    params.distinguished_name.push(rcgen::DnType::CommonName, "ada");
    let leaf = params.signed_by(&rcgen::KeyPair::generate().expect("a key"), &ca);
    let certificate = Credential::ClientCertificate([leaf.expect("a certificate").der().clone()].into());
    // Simulate a flood of forged tokens.
    authenticator.failure_budget.exhaust(Duration::from_hours(1));
    for valid in [key(&text), token(&signer), certificate] {
        let caller = authenticator.log_in(&valid, CLIENT_ADDRESS).await;
        assert!(caller.is_ok(), "first use of {valid:?}: {caller:?}");
    }
    let elsewhere = IpAddr::V4(std::net::Ipv4Addr::new(10, 0, 0, 1));
    let rejected = authenticator.log_in(&key(&new_key()), elsewhere).await;
    assert_eq!(rejected, Err(LoginError::Key(KeyError::Unknown)));
}

#[tokio::test]
async fn anonymous_reads_require_cluster_setting() {
    let closed = authenticator_with(Identity::default(), []);
    assert_eq!(closed.anonymous_caller(), Err(LoginError::Missing));
    let open = Identity {
        anonymous_reads: true,
        ..Identity::default()
    };
    let caller = authenticator_with(open.clone(), []).anonymous_caller().expect("open");
    assert_eq!(caller.person.principal.to_string(), "user:anonymous/anonymous");
    assert!(caller.scope.read_only && !open.is_human(&caller.person.principal));
}

struct MutableAuthSource(Mutex<Arc<Identity>>);

impl AuthSource for MutableAuthSource {
    fn identity(&self) -> Arc<Identity> {
        Arc::clone(&self.0.lock())
    }

    fn api_key(&self, _: &Digest) -> Option<Arc<ApiKeyRecord>> {
        None
    }
}

#[tokio::test]
async fn identity_change_applies_to_next_request() {
    let source = Arc::new(MutableAuthSource(Mutex::default()));
    let shared = Arc::clone(&source) as Arc<dyn AuthSource>;
    let authenticator = Authenticator::with_proxy(ApiKeys::default(), shared, MAX_FAILURES, None);
    assert!(authenticator.anonymous_caller().is_err());
    *source.0.lock() = Arc::new(Identity {
        anonymous_reads: true,
        ..Identity::default()
    });
    assert!(authenticator.anonymous_caller().is_ok());
    *source.0.lock() = Arc::default();
    assert!(authenticator.anonymous_caller().is_err());
}

#[tokio::test]
async fn operator_certificate_is_rejected_as_login() {
    let authenticator = authenticator_with(Identity::default(), []);
    let rejected = authenticator.authenticate(&Credential::Operator).await;
    assert_eq!(rejected, Err(LoginError::Operator));
}
