//! Tests of `Issuers` against a local OIDC server.

use confman_core::principal::Principal;
use confman_oidc_testing::{Behavior, Server, Signer};
use serde_json::json;

use super::*;
use crate::auth::service_accounts::tests::mounted;
use crate::time::now;

const UNTHROTTLED: RefreshPolicy = RefreshPolicy {
    min_fetch_interval: Duration::ZERO,
    ..DEFAULT_POLICY
};

fn issuers(settings: Issuer, policy: RefreshPolicy) -> Issuers {
    Issuers {
        list: vec![Arc::new(TrustedIssuer::new(settings, policy))],
        proxy: None,
    }
}

async fn log_in(issuers: &Issuers, token: &str) -> Result<String, TokenError> {
    let verified_login = issuers.authenticate(token, now()).await?;
    Ok(verified_login.login.principal.to_string())
}

#[tokio::test]
async fn trusted_token_yields_user_groups_and_expiry() {
    let (elliptic, rsa) = (Signer::es256("one"), Signer::rs256("two"));
    let server = Server::start(&[&elliptic, &rsa]).await;
    let trusted = issuers(server.settings(), DEFAULT_POLICY);
    for signer in [&elliptic, &rsa] {
        let claims = server.claims();
        let verified_login = trusted
            .authenticate(&signer.token(&claims), now())
            .await
            .expect("a good token");
        assert_eq!(verified_login.login.principal.to_string(), "user:corp/ada");
        assert!(
            verified_login
                .login
                .groups
                .contains(&Principal::parse("group:corp/team-a").expect("a group"))
        );
        let expiry = claims["exp"].as_i64().expect("a number");
        assert_eq!(
            verified_login.expires_at.as_millis(),
            (expiry + 60) * 1000,
            "with the skew"
        );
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
    let verified_login = trusted.authenticate(&token, now()).await.expect("a good token");
    assert_eq!(trusted.cached_login(&token, now()).as_ref(), Some(&verified_login));
    let last = Timestamp::from_millis(verified_login.expires_at.as_millis() - 1);
    assert!(trusted.cached_login(&token, last).is_some());
    assert_eq!(trusted.cached_login(&token, verified_login.expires_at), None);
    assert_eq!(trusted.cached_login(&format!("{token}A"), now()), None);
    trusted.list[0].refresh(Duration::ZERO).await;
    assert_eq!(
        trusted.cached_login(&token, now()),
        None,
        "it may be signed with a withdrawn key"
    );
}

#[tokio::test]
async fn cached_keys_work_while_issuer_is_broken() {
    let (known, other) = (Signer::es256("known"), Signer::es256("other"));
    let server = Server::start(&[&known]).await;
    let trusted = issuers(server.settings(), UNTHROTTLED);
    let token = known.token(&server.claims());
    assert!(log_in(&trusted, &token).await.is_ok());
    for mood in [
        Behavior::Disconnect,
        Behavior::InvalidJson,
        Behavior::WrongIssuer,
        Behavior::OversizedBody,
    ] {
        server.set_behavior(mood);
        let unknown = other.token(&server.claims());
        assert_eq!(
            log_in(&trusted, &unknown).await,
            Err(JwsError::UnknownKey.into()),
            "{mood:?}"
        );
        assert!(log_in(&trusted, &token).await.is_ok(), "{mood:?}");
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
    for mood in [
        Behavior::Disconnect,
        Behavior::InvalidJson,
        Behavior::WrongIssuer,
        Behavior::OversizedBody,
        Behavior::Hang,
    ] {
        server.set_behavior(mood);
        let trusted = issuers(server.settings(), short_wait);
        let started = std::time::Instant::now();
        assert_eq!(log_in(&trusted, &token).await, Err(unavailable.clone()), "{mood:?}");
        assert!(started.elapsed() < Duration::from_secs(4), "nobody waits for {mood:?}");
    }
    server.set_behavior(Behavior::Serving);
    let mut settings = server.settings();
    settings.ca_pem = Some(Server::start(&[]).await.ca_pem);
    let foreign = issuers(settings, UNTHROTTLED);
    assert_eq!(
        log_in(&foreign, &token).await,
        Err(unavailable),
        "a server of another CA"
    );
}

#[tokio::test]
async fn unknown_key_ids_do_not_cause_repeated_fetches() {
    let signer = Signer::es256("one");
    let server = Server::start(&[&signer]).await;
    let trusted = issuers(server.settings(), DEFAULT_POLICY);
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
        ..DEFAULT_POLICY
    };
    let trusted = issuers(server.settings(), no_caching);
    let rejected = log_in(&trusted, &signer.token(&server.claims())).await;
    assert!(
        matches!(rejected, Err(TokenError::KeysUnavailable { .. })),
        "{rejected:?}"
    );
}

#[tokio::test]
async fn background_refresh_fetches_only_stale_keys() {
    let signer = Signer::es256("one");
    let server = Server::start(&[&signer]).await;
    let trusted = issuers(server.settings(), UNTHROTTLED);
    trusted.refresh_due().await;
    trusted.refresh_due().await;
    assert_eq!(server.jwks_request_count(), 1, "young keys are not fetched again");
    let unchanged = Issuers::with_discovery(&[server.settings()], None, &trusted);
    unchanged.refresh_due().await;
    assert_eq!(
        server.jwks_request_count(),
        1,
        "an issuer that did not change keeps its keys"
    );
}

/// Each token has exactly one defect.
#[tokio::test]
#[expect(clippy::too_many_lines, reason = "a table of cases")]
async fn invalid_tokens_are_rejected_with_specific_reason() {
    let (signer, rsa, stranger) = (Signer::es256("one"), Signer::rs256("two"), Signer::es256("one"));
    let server = Server::start(&[&signer, &rsa]).await;
    let trusted = issuers(server.settings(), DEFAULT_POLICY);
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
    let header = |header: serde_json::Value| signer.sign(&header.to_string(), &good.to_string());
    let text = good.to_string();
    let twice = text.replacen('{', "{\"sub\":\"root\",", 1);
    let unsigned = signer.token(&good);
    let unsigned = unsigned.rsplit_once('.').expect("parts").0;
    let cases = [
        ("alg none", header(json!({"alg": "none"})), "algorithm"),
        ("alg None", header(json!({"alg": "None", "kid": "one"})), "algorithm"),
        (
            "public key as a shared secret",
            header(json!({"alg": "HS256", "kid": "two"})),
            "algorithm",
        ),
        (
            "not in the list",
            header(json!({"alg": "ES384", "kid": "one"})),
            "algorithm",
        ),
        (
            "key of another kind",
            header(json!({"alg": "RS256", "kid": "one"})),
            "algorithm",
        ),
        ("no alg", header(json!({"kid": "one"})), "no algorithm"),
        (
            "alg is a list",
            header(json!({"alg": ["ES256"], "kid": "one"})),
            "no algorithm",
        ),
        (
            "extension",
            header(json!({"alg": "ES256", "kid": "one", "crit": ["exp"]})),
            "extension",
        ),
        (
            "unknown key",
            header(json!({"alg": "ES256", "kid": "three"})),
            "does not publish",
        ),
        (
            "own key in the header",
            stranger.sign(&json!({"alg": "ES256", "jwk": stranger.jwk()}).to_string(), &text),
            "does not verify",
        ),
        ("signed by a stranger", stranger.token(&good), "does not verify"),
        ("no signature", format!("{unsigned}."), "does not verify"),
        ("two parts", unsigned.to_owned(), "three parts"),
        ("four parts", format!("{unsigned}.a.b"), "three parts"),
        ("not base64url", format!("{unsigned}.+/="), "base64url"),
        (
            "claims twice",
            signer.sign(&json!({"alg": "ES256", "kid": "one"}).to_string(), &twice),
            "twice",
        ),
        (
            "alg twice",
            signer.sign("{\"alg\":\"ES256\",\"alg\":\"none\"}", &text),
            "twice",
        ),
        (
            "claims are a list",
            signer.sign(&json!({"alg": "ES256", "kid": "one"}).to_string(), "[]"),
            "object",
        ),
        ("other issuer", with("iss", json!("https://other")), "issuer"),
        (
            "issuer with a slash",
            with("iss", json!(format!("{}/", server.url()))),
            "issuer",
        ),
        ("no issuer", without("iss"), "issuer"),
        ("other audience", with("aud", json!("other")), "audience"),
        (
            "audience that begins like ours",
            with("aud", json!(["confman2"])),
            "audience",
        ),
        ("no audience", without("aud"), "aud"),
        ("expired", with("exp", json!(seconds - 61)), "expired"),
        ("no end", without("exp"), "exp"),
        ("end as text", with("exp", json!("9999999999")), "exp"),
        ("end before time began", with("exp", json!(-1)), "exp"),
        ("not yet", with("nbf", json!(seconds + 120)), "not valid yet"),
        ("begin as text", with("nbf", json!("0")), "nbf"),
        ("made in the future", with("iat", json!(seconds + 120)), "not valid yet"),
        ("nobody", without("sub"), "sub"),
        ("empty name", with("sub", json!("")), "sub"),
        ("name is a number", with("sub", json!(1)), "sub"),
        ("name with a line break", with("sub", json!("ada\nroot")), "sub"),
        ("name of 257 bytes", with("sub", json!("a".repeat(257))), "sub"),
        (
            "201 groups",
            with("groups", json!((0..201).map(|n| n.to_string()).collect::<Vec<_>>())),
            "201 groups",
        ),
        ("group is a list", with("groups", json!([["a"]])), "groups"),
        ("huge", "a".repeat(1 << 20), "longer"),
        ("empty", String::new(), "no parts"),
        ("dots", "..".to_owned(), "JSON"),
    ];
    for (name, token, expected) in cases {
        match log_in(&trusted, &token).await {
            Ok(who) => unreachable!("{name}: let in as {who}"),
            Err(error) => assert!(error.to_string().contains(expected), "{name}: {error}"),
        }
    }
    assert!(
        log_in(&trusted, &with("exp", json!(seconds - 50))).await.is_ok(),
        "within the skew"
    );
    assert!(
        log_in(&trusted, &with("nbf", json!(seconds + 50))).await.is_ok(),
        "within the skew"
    );
    assert!(
        log_in(&trusted, &with("aud", json!(["x", "confman"]))).await.is_ok(),
        "one of several"
    );
    assert!(log_in(&trusted, &without("groups")).await.is_ok(), "no groups");
}

#[tokio::test]
async fn custom_claims_resolve_and_email_must_be_verified() {
    let signer = Signer::es256("one");
    let server = Server::start(&[&signer]).await;
    let mut settings = server.settings();
    settings.groups_claim = Some("/realm_access/roles".to_owned());
    settings.username_claim = "email".to_owned();
    let trusted = issuers(settings, DEFAULT_POLICY);
    let mut claims = server.claims();
    claims["realm_access"] = json!({"roles": ["a", "b"]});
    claims["email"] = json!("ada@example.com");
    let rejected = log_in(&trusted, &signer.token(&claims)).await;
    assert_eq!(rejected, Err(ClaimError::NoEmailVerified.into()));
    claims["email_verified"] = json!(true);
    let verified_login = trusted
        .authenticate(&signer.token(&claims), now())
        .await
        .expect("verified");
    assert_eq!(verified_login.login.principal.to_string(), "user:corp/ada@example.com");
    assert_eq!(verified_login.login.groups.len(), 2);
}

#[tokio::test]
async fn mounted_issuer_authenticates_only_service_accounts() {
    let signer = Signer::es256("one");
    let server = Server::start(&[&signer]).await;
    let jwks = json!({"keys": [signer.jwk()]}).to_string();
    let trusted = issuers(mounted(&server.url(), &jwks), DEFAULT_POLICY);
    let mut claims = server.claims();
    claims["sub"] = json!("system:serviceaccount:apps:web");
    let verified_login = trusted
        .authenticate(&signer.token(&claims), now())
        .await
        .expect("a service account");
    assert_eq!(verified_login.login.principal.to_string(), "serviceaccount:apps/web");
    assert!(
        verified_login.login.groups.is_empty(),
        "groups of such tokens mean nothing here"
    );
    assert_eq!(server.jwks_request_count(), 0, "keys that are given are never fetched");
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
    trusted.refresh_due().await;
    assert!(log_in(&trusted, &by_old).await.is_ok());
    assert_eq!(
        server.jwks_request_count(),
        0,
        "nothing is fetched while the inline keys suffice"
    );
    assert!(log_in(&trusted, &by_new).await.is_ok());
    assert!(log_in(&trusted, &by_old).await.is_ok(), "inline keys stay");
}
