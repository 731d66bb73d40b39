//! Tests of `Issuers` against a local OIDC server.

use confman_core::principal::Principal;
use confman_oidc_testing::{Behavior, Server, Signer};
use serde_json::json;

use super::*;
use crate::auth::service_accounts::tests::load_mounted_issuer;
use crate::time::now;

const UNTHROTTLED: RefreshPolicy = RefreshPolicy {
    min_fetch_interval: Duration::ZERO,
    ..DEFAULT_REFRESH_POLICY
};

fn issuers(settings: Issuer, policy: RefreshPolicy) -> Issuers {
    Issuers {
        list: vec![Arc::new(TrustedIssuer::new(settings, policy))],
        proxy: None,
    }
}

async fn log_in(issuers: &Issuers, token: &str) -> Result<String, TokenError> {
    let verified = issuers.authenticate(token, now()).await?;
    Ok(verified.login.principal.to_string())
}

async fn expect_login(issuers: &Issuers, token: &str) -> VerifiedLogin {
    issuers.authenticate(token, now()).await.expect("a valid token")
}

#[tokio::test]
async fn trusted_token_yields_user_groups_and_expiry() {
    let (elliptic, rsa) = (Signer::es256("one"), Signer::rs256("two"));
    let server = Server::start(&[&elliptic, &rsa]).await;
    let trusted = issuers(server.settings(), DEFAULT_REFRESH_POLICY);
    for signer in [&elliptic, &rsa] {
        let claims = server.claims();
        let verified = expect_login(&trusted, &signer.token(&claims)).await;
        assert_eq!(verified.login.principal.to_string(), "user:corp/ada");
        let group = Principal::parse("group:corp/team-a").expect("a group");
        assert!(verified.login.groups.contains(&group));
        let expiry_with_skew = claims["exp"].as_i64().expect("a number") + 60;
        assert_eq!(verified.expires_at.as_millis(), expiry_with_skew * 1000);
    }
    assert_eq!(server.jwks_request_count(), 1, "keys are kept");
}

#[tokio::test]
async fn key_rotation_fetches_new_and_drops_old_key() {
    let (old, new) = (Signer::es256("old"), Signer::es256("new"));
    let server = Server::start(&[&old]).await;
    let trusted = issuers(server.settings(), UNTHROTTLED);
    let (by_old, by_new) = (old.token(&server.claims()), new.token(&server.claims()));
    assert_eq!(log_in(&trusted, &by_old).await, Ok("user:corp/ada".to_owned()));
    assert_eq!(log_in(&trusted, &by_new).await, Err(JwsError::UnknownKey.into()));
    server.publish(&[&new]);
    assert_eq!(log_in(&trusted, &by_new).await, Ok("user:corp/ada".to_owned()));
    assert_eq!(log_in(&trusted, &by_old).await, Err(JwsError::UnknownKey.into()));
}

#[tokio::test]
async fn token_is_cached_until_expiry_or_key_refresh() {
    let signer = Signer::es256("one");
    let server = Server::start(&[&signer]).await;
    let trusted = issuers(server.settings(), UNTHROTTLED);
    let token = signer.token(&server.claims());
    assert_eq!(trusted.cached_login(&token, now()), None);
    let verified = expect_login(&trusted, &token).await;
    assert_eq!(trusted.cached_login(&token, now()).as_ref(), Some(&verified));
    let last = Timestamp::from_millis(verified.expires_at.as_millis() - 1);
    assert!(trusted.cached_login(&token, last).is_some());
    assert_eq!(trusted.cached_login(&token, verified.expires_at), None);
    assert_eq!(trusted.cached_login(&format!("{token}A"), now()), None);
    trusted.list[0].refresh(Duration::ZERO).await;
    assert_eq!(trusted.cached_login(&token, now()), None, "its key may be withdrawn");
}

#[tokio::test]
async fn cached_keys_work_while_issuer_is_broken() {
    let (known, other) = (Signer::es256("known"), Signer::es256("other"));
    let server = Server::start(&[&known]).await;
    let trusted = issuers(server.settings(), UNTHROTTLED);
    let token = known.token(&server.claims());
    assert!(log_in(&trusted, &token).await.is_ok());
    for behavior in [
        Behavior::Disconnect,
        Behavior::InvalidJson,
        Behavior::WrongIssuer,
        Behavior::OversizedBody,
    ] {
        server.set_behavior(behavior);
        let rejected = log_in(&trusted, &other.token(&server.claims())).await;
        assert_eq!(rejected, Err(JwsError::UnknownKey.into()), "{behavior:?}");
        assert!(log_in(&trusted, &token).await.is_ok(), "{behavior:?}");
    }
}

#[tokio::test]
async fn unreachable_issuer_reports_keys_unavailable() {
    let signer = Signer::es256("one");
    let server = Server::start(&[&signer]).await;
    let unavailable = TokenError::KeysUnavailable {
        realm: "corp".to_owned(),
    };
    let short_wait = RefreshPolicy {
        wait_timeout: Duration::from_millis(200),
        ..UNTHROTTLED
    };
    let token = signer.token(&server.claims());
    for behavior in [
        Behavior::Disconnect,
        Behavior::InvalidJson,
        Behavior::WrongIssuer,
        Behavior::OversizedBody,
        Behavior::Hang,
    ] {
        server.set_behavior(behavior);
        let trusted = issuers(server.settings(), short_wait);
        assert_eq!(log_in(&trusted, &token).await, Err(unavailable.clone()), "{behavior:?}");
    }
    // A fetch holds this lock, so only `wait_timeout` can end the login.
    let stuck = issuers(server.settings(), short_wait);
    let _endless_fetch = stuck.list[0].last_attempt.lock().await;
    let login = tokio::time::timeout(confman_launcher::wait::DEADLINE, log_in(&stuck, &token));
    assert_eq!(login.await.expect("it gives up"), Err(unavailable.clone()));
    server.set_behavior(Behavior::Serving);
    let mut settings = server.settings();
    settings.ca_pem = Some(Server::start(&[]).await.ca_pem);
    let foreign = issuers(settings, UNTHROTTLED);
    assert_eq!(log_in(&foreign, &token).await, Err(unavailable), "untrusted CA");
}

#[tokio::test]
async fn unknown_key_ids_do_not_cause_repeated_fetches() {
    let signer = Signer::es256("one");
    let server = Server::start(&[&signer]).await;
    let trusted = issuers(server.settings(), DEFAULT_REFRESH_POLICY);
    assert!(log_in(&trusted, &signer.token(&server.claims())).await.is_ok());
    for count in 0..50 {
        let unknown = Signer::es256(&format!("made-up-{count}")).token(&server.claims());
        assert_eq!(log_in(&trusted, &unknown).await, Err(JwsError::UnknownKey.into()));
    }
    assert_eq!(server.jwks_request_count(), 1);
}

#[tokio::test]
async fn cached_keys_expire_after_max_age() {
    let signer = Signer::es256("one");
    let server = Server::start(&[&signer]).await;
    let no_caching = RefreshPolicy {
        max_key_age: Duration::ZERO,
        ..DEFAULT_REFRESH_POLICY
    };
    let trusted = issuers(server.settings(), no_caching);
    let rejected = log_in(&trusted, &signer.token(&server.claims())).await;
    let realm = "corp".to_owned();
    assert_eq!(rejected, Err(TokenError::KeysUnavailable { realm }));
}

#[tokio::test]
async fn background_refresh_fetches_only_stale_keys() {
    let signer = Signer::es256("one");
    let server = Server::start(&[&signer]).await;
    let trusted = issuers(server.settings(), UNTHROTTLED);
    trusted.refresh_stale_keys().await;
    trusted.refresh_stale_keys().await;
    assert_eq!(server.jwks_request_count(), 1, "fresh keys are not fetched again");
    let unchanged = Issuers::with_discovery(&[server.settings()], None, &trusted);
    unchanged.refresh_stale_keys().await;
    assert_eq!(server.jwks_request_count(), 1, "an unchanged issuer keeps its keys");
}

/// Each token has exactly one defect.
#[tokio::test]
async fn invalid_tokens_are_rejected_with_specific_reason() {
    let (signer, rsa, stranger) = (Signer::es256("one"), Signer::rs256("two"), Signer::es256("one"));
    let server = Server::start(&[&signer, &rsa]).await;
    let trusted = issuers(server.settings(), DEFAULT_REFRESH_POLICY);
    let good = server.claims();
    let seconds = now().as_millis() / 1000;
    let with = |name: &str, value: serde_json::Value| {
        let mut claims = good.clone();
        claims[name] = value;
        signer.token(&claims)
    };
    let without = |name: &str| {
        let mut claims = good.clone();
        claims.as_object_mut().expect("an object").remove(name);
        signer.token(&claims)
    };
    let assert_rejected = async |case: &str, token: &str, expected: &str| {
        let error = log_in(&trusted, token).await.expect_err(case);
        assert!(error.to_string().contains(expected), "{case}: {error}");
    };
    let text = good.to_string();
    for (header, expected) in [
        (r#"{"alg":"none"}"#, "algorithm"),
        (r#"{"alg":"None","kid":"one"}"#, "algorithm"),
        // A public key as a shared secret, an algorithm that is not listed, and a key of another kind.
        (r#"{"alg":"HS256","kid":"two"}"#, "algorithm"),
        (r#"{"alg":"ES384","kid":"one"}"#, "algorithm"),
        (r#"{"alg":"RS256","kid":"one"}"#, "algorithm"),
        (r#"{"kid":"one"}"#, "no algorithm"),
        (r#"{"alg":["ES256"],"kid":"one"}"#, "no algorithm"),
        (r#"{"alg":"ES256","kid":"one","crit":["exp"]}"#, "extension"),
        (r#"{"alg":"ES256","kid":"three"}"#, "does not publish"),
        (r#"{"alg":"ES256","alg":"none"}"#, "twice"),
    ] {
        assert_rejected(header, &signer.sign(header, &text), expected).await;
    }
    for (claim, value, expected) in [
        ("iss", json!("https://other"), "issuer"),
        ("iss", json!(format!("{}/", server.url())), "issuer"),
        ("aud", json!("other"), "audience"),
        ("aud", json!(["confman2"]), "audience"),
        ("exp", json!(seconds - 61), "expired"),
        ("exp", json!("9999999999"), "exp"),
        ("exp", json!(-1), "exp"),
        ("nbf", json!(seconds + 120), "not valid yet"),
        ("nbf", json!("0"), "nbf"),
        ("iat", json!(seconds + 120), "not valid yet"),
        ("sub", json!(""), "sub"),
        ("sub", json!(1), "sub"),
        ("sub", json!("ada\nroot"), "sub"),
        ("sub", json!("a".repeat(257)), "sub"),
        ("groups", (0..201).map(|n| n.to_string()).collect(), "201 groups"),
        ("groups", json!([["a"]]), "groups"),
    ] {
        assert_rejected(&format!("{claim}: {value}"), &with(claim, value), expected).await;
    }
    for (claim, expected) in [
        ("iss", "issuer"),
        ("aud", "no claim aud"),
        ("exp", "no claim exp"),
        ("sub", "no claim sub"),
    ] {
        assert_rejected(&format!("no {claim}"), &without(claim), expected).await;
    }
    let with_payload = |payload: &str| signer.sign(r#"{"alg":"ES256","kid":"one"}"#, payload);
    let twice = text.replacen('{', "{\"sub\":\"root\",", 1);
    let self_signed = stranger.sign(&json!({"alg": "ES256", "jwk": stranger.jwk()}).to_string(), &text);
    let unsigned = signer.token(&good);
    let unsigned = unsigned.rsplit_once('.').expect("parts").0;
    for (case, token, expected) in [
        ("own key in the header", self_signed, "does not verify"),
        ("signed by a stranger", stranger.token(&good), "does not verify"),
        ("no signature", format!("{unsigned}."), "does not verify"),
        ("two parts", unsigned.to_owned(), "three parts"),
        ("four parts", format!("{unsigned}.a.b"), "three parts"),
        ("not base64url", format!("{unsigned}.+/="), "base64url"),
        ("claims twice", with_payload(&twice), "twice"),
        ("claims are a list", with_payload("[]"), "object"),
        ("huge", "a".repeat(1 << 20), "longer"),
        ("empty", String::new(), "no parts"),
        ("dots", "..".to_owned(), "JSON"),
    ] {
        assert_rejected(case, &token, expected).await;
    }
    for (case, token) in [
        ("exp within the skew", with("exp", json!(seconds - 50))),
        ("nbf within the skew", with("nbf", json!(seconds + 50))),
        ("one of several audiences", with("aud", json!(["x", "confman"]))),
        ("no groups", without("groups")),
        ("an empty group", with("groups", json!(["", "team-a"]))),
    ] {
        assert!(log_in(&trusted, &token).await.is_ok(), "{case}");
    }
}

#[tokio::test]
async fn custom_claims_resolve_and_email_must_be_verified() {
    let signer = Signer::es256("one");
    let server = Server::start(&[&signer]).await;
    let mut settings = server.settings();
    settings.groups_claim = Some("/realm_access/roles".to_owned());
    settings.username_claim = "email".to_owned();
    let trusted = issuers(settings, DEFAULT_REFRESH_POLICY);
    let mut claims = server.claims();
    claims["realm_access"] = json!({"roles": ["a", "b"]});
    claims["email"] = json!("ada@example.com");
    let rejected = log_in(&trusted, &signer.token(&claims)).await;
    assert_eq!(rejected, Err(ClaimError::NoEmailVerified.into()));
    claims["email_verified"] = json!(true);
    let verified = expect_login(&trusted, &signer.token(&claims)).await;
    assert_eq!(verified.login.principal.to_string(), "user:corp/ada@example.com");
    assert_eq!(verified.login.groups.len(), 2);
}

#[tokio::test]
async fn mounted_issuer_authenticates_only_service_accounts() {
    let signer = Signer::es256("one");
    let server = Server::start(&[&signer]).await;
    let jwks = json!({"keys": [signer.jwk()]}).to_string();
    let trusted = issuers(load_mounted_issuer(&server.url(), &jwks), DEFAULT_REFRESH_POLICY);
    let mut claims = server.claims();
    claims["sub"] = json!("system:serviceaccount:apps:web");
    let verified = expect_login(&trusted, &signer.token(&claims)).await;
    assert_eq!(verified.login.principal.to_string(), "serviceaccount:apps/web");
    assert!(verified.login.groups.is_empty(), "its groups are ignored");
    assert_eq!(server.jwks_request_count(), 0, "inline keys are never fetched");
    for name in [
        "ada",
        "system:admin",
        "system:serviceaccount:apps",
        "system:serviceaccount::web",
        "system:serviceaccount:apps:",
        "system:serviceaccount:apps:a:b",
        "system:serviceaccount:a/b:c",
    ] {
        claims["sub"] = json!(name);
        assert!(log_in(&trusted, &signer.token(&claims)).await.is_err(), "{name}");
    }
}

#[tokio::test]
async fn only_discoverable_issuer_fetches_beyond_inline_keys() {
    let (old, new) = (Signer::es256("old"), Signer::es256("new"));
    let server = Server::start(&[&new]).await;
    let settings = Issuer {
        keys: IssuerKeys::Inline(json!({"keys": [old.jwk()]}).to_string()),
        ..server.settings()
    };
    let (by_old, by_new) = (old.token(&server.claims()), new.token(&server.claims()));
    let pinned = Issuers::with_discovery(std::slice::from_ref(&settings), None, &Issuers::default());
    assert_eq!(log_in(&pinned, &by_new).await, Err(JwsError::UnknownKey.into()));

    let trusted = Issuers::with_discovery(std::slice::from_ref(&settings), Some(&settings), &pinned);
    trusted.refresh_stale_keys().await;
    assert!(log_in(&trusted, &by_old).await.is_ok());
    assert_eq!(server.jwks_request_count(), 0, "the inline keys suffice");
    assert!(log_in(&trusted, &by_new).await.is_ok());
    assert!(log_in(&trusted, &by_old).await.is_ok(), "inline keys stay");
}
