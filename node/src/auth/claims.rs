//! Validates the claims of a token whose signature was verified, and maps them to a user and groups according to the
//! issuer's settings.

use std::collections::BTreeSet;

use confman_api::limits;
use confman_core::identity::{Issuer, IssuerSubjects};
use confman_core::ids::Timestamp;
use confman_core::principal::{Actor, Principal, PrincipalKind};
use serde_json::{Map, Value};

/// Allowed clock skew between the issuer and this node.
const MAX_CLOCK_SKEW_SECONDS: f64 = 60.0;
/// Maximum number of entries in a token's `aud` claim.
const MAX_AUDIENCES: usize = 64;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ClaimError {
    /// A claim has the wrong type or format. `claim` is its name in the issuer's settings.
    #[error("the claim {claim} of the token must be {expected}")]
    Shape { claim: String, expected: &'static str },
    #[error("the token has no claim {claim}; {advice}")]
    Missing { claim: String, advice: &'static str },
    #[error("the token is for another audience: its claim aud is not among the issuer's audiences")]
    Audience,
    #[error("the token has expired")]
    Expired,
    /// `nbf` or `iat` is in the future.
    #[error("the token is not valid yet")]
    NotYet,
    #[error("the e-mail address in the token is not verified: its claim email_verified is not true")]
    UnverifiedEmail,
    /// The token has no `email_verified` claim, which the issuer's settings require.
    #[error(
        "the e-mail address in the token is not verified: it has no email_verified claim. If the issuer never sends one and \
         users cannot edit their address, set requireEmailVerified: false for it"
    )]
    NoEmailVerified,
    #[error("the token names {0} groups; let the issuer send only those that Confman needs")]
    TooManyGroups(usize),
}

/// The subject and expiry of a verified token or certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct VerifiedLogin {
    /// The user and groups, as the issuer names them.
    pub login: Actor,
    /// When the credential expires; for a JWT, this includes the allowed clock skew.
    pub expires_at: Timestamp,
}

/// Checks the audience and validity period, and extracts the user and groups. The caller must already have verified the
/// signature and issuer.
pub(crate) fn validate_claims(
    claims: &Map<String, Value>,
    issuer: &Issuer,
    now: Timestamp,
) -> Result<VerifiedLogin, ClaimError> {
    check_audience(claims, issuer)?;
    let expires_at = check_validity_period(claims, now)?;
    let principal = extract_principal(claims, issuer)?;
    let groups = match issuer.subjects {
        IssuerSubjects::People | IssuerSubjects::Machines => extract_groups(claims, issuer)?,
        IssuerSubjects::ServiceAccounts => BTreeSet::new(),
    };
    Ok(VerifiedLogin {
        login: Actor {
            principal,
            groups,
            ip: None,
        },
        expires_at,
    })
}

fn invalid_claim(claim: &str, expected: &'static str) -> ClaimError {
    ClaimError::Shape {
        claim: claim.to_owned(),
        expected,
    }
}

fn missing_claim(claim: &str, advice: &'static str) -> ClaimError {
    ClaimError::Missing {
        claim: claim.to_owned(),
        advice,
    }
}

/// Finds a claim by name, or by JSON pointer if `name` starts with `/`.
fn find_claim<'c>(claims: &'c Map<String, Value>, name: &str) -> Option<&'c Value> {
    let Some(pointer) = name.strip_prefix('/') else {
        return claims.get(name);
    };
    let (first, rest) = match pointer.split_once('/') {
        Some((first, rest)) => (first, format!("/{rest}")),
        None => (pointer, String::new()),
    };
    let unescaped = first.replace("~1", "/").replace("~0", "~");
    claims.get(&unescaped)?.pointer(&rest)
}

fn check_audience(claims: &Map<String, Value>, issuer: &Issuer) -> Result<(), ClaimError> {
    let is_accepted = |value: &Value| {
        let given = value.as_str();
        given.is_some_and(|given| issuer.audiences.iter().any(|accepted| accepted == given))
    };
    let found = match claims.get("aud") {
        Some(one @ Value::String(_)) => is_accepted(one),
        Some(Value::Array(several)) if several.len() <= MAX_AUDIENCES => several.iter().any(is_accepted),
        None => {
            return Err(missing_claim(
                "aud",
                "have the provider add one of the issuer's audiences",
            ));
        }
        Some(_) => return Err(invalid_claim("aud", "a text, or a list of at most 64")),
    };
    found.then_some(()).ok_or(ClaimError::Audience)
}

fn check_validity_period(claims: &Map<String, Value>, now: Timestamp) -> Result<Timestamp, ClaimError> {
    let seconds = |name: &str| match claims.get(name) {
        None => Ok(None),
        Some(value) => value
            .as_f64()
            .filter(|seconds| *seconds >= 0.0)
            .map(Some)
            .ok_or_else(|| invalid_claim(name, "seconds since 1970")),
    };
    #[expect(clippy::cast_precision_loss, reason = "times are far below 2^53")]
    let now = now.as_millis() as f64 / 1000.0;
    let expiry = seconds("exp")?.ok_or_else(|| missing_claim("exp", "tokens must expire"))? + MAX_CLOCK_SKEW_SECONDS;
    if now >= expiry {
        return Err(ClaimError::Expired);
    }
    for name in ["nbf", "iat"] {
        if seconds(name)?.is_some_and(|from| from > now + MAX_CLOCK_SKEW_SECONDS) {
            return Err(ClaimError::NotYet);
        }
    }
    #[expect(
        clippy::cast_possible_truncation,
        reason = "saturates, and is then limited to the year 9999"
    )]
    let millis = (expiry * 1000.0) as i64;
    Ok(Timestamp::from_millis(millis))
}

fn extract_principal(claims: &Map<String, Value>, issuer: &Issuer) -> Result<Principal, ClaimError> {
    let claim = issuer.username_claim.as_str();
    let expected = "a name of 1 to 256 bytes without control characters";
    let advice = "have the provider send it, or change the issuer's usernameClaim";
    let name = find_claim(claims, claim)
        .filter(|value| !value.is_null())
        .ok_or_else(|| missing_claim(claim, advice))?
        .as_str()
        .filter(|name| is_valid_name(name));
    let name = name.ok_or_else(|| invalid_claim(claim, expected))?;

    match issuer.subjects {
        IssuerSubjects::People | IssuerSubjects::Machines => {
            match claims.get("email_verified") {
                None if issuer.requires_email_verified() => return Err(ClaimError::NoEmailVerified),
                // Amazon Cognito sends the claim as a string.
                Some(verified) if issuer.uses_email_as_username() && verified != true && verified != "true" => {
                    return Err(ClaimError::UnverifiedEmail);
                }
                Some(_) | None => {}
            }

            Ok(Principal {
                kind: PrincipalKind::User,
                realm: issuer.realm.as_str().into(),
                name: name.into(),
            })
        }

        IssuerSubjects::ServiceAccounts => {
            let principal = Principal::from_kubernetes_username(name);
            // Formatting the principal and parsing it again validates the service account's name.
            let is_account = principal.kind == PrincipalKind::ServiceAccount
                && Principal::parse(&principal.to_string()).as_ref() == Ok(&principal)
                && principal.name.matches('/').count() == 1
                && !principal.name.contains(':');
            let expected = "system:serviceaccount:NAMESPACE:NAME";
            is_account
                .then_some(principal)
                .ok_or_else(|| invalid_claim(claim, expected))
        }
    }
}

fn extract_groups(claims: &Map<String, Value>, issuer: &Issuer) -> Result<BTreeSet<Principal>, ClaimError> {
    let Some(claim) = issuer.groups_claim.as_deref() else {
        return Ok(BTreeSet::new());
    };
    let expected = "a list of names of 1 to 256 bytes without control characters";
    let names: Vec<&Value> = match find_claim(claims, claim) {
        None | Some(Value::Null) => return Ok(BTreeSet::new()),
        Some(one @ Value::String(_)) => vec![one],
        Some(Value::Array(several)) => several.iter().collect(),
        Some(_) => return Err(invalid_claim(claim, expected)),
    };
    if names.len() > limits::GROUPS.value {
        return Err(ClaimError::TooManyGroups(names.len()));
    }
    let group = |value: &Value| {
        let name = value.as_str().filter(|name| is_valid_name(name));
        let name = name.ok_or_else(|| invalid_claim(claim, expected))?;
        Ok(Principal {
            kind: PrincipalKind::Group,
            realm: issuer.realm.as_str().into(),
            name: name.into(),
        })
    };
    // Some providers send an empty name for "no group", which can grant nothing.
    names.into_iter().filter(|name| *name != "").map(group).collect()
}

pub(super) fn is_valid_name(text: &str) -> bool {
    (1..=Principal::MAX_NAME_BYTES).contains(&text.len()) && !text.chars().any(char::is_control)
}
