//! Extracts a request's single credential (API key, bearer token or client certificate), authenticates it, and maps
//! failures to HTTP problems.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_api::key_form::is_well_formed;
use confman_api::limits;
use confman_api::problem::{Problem, ProblemType};
use confman_api::readers::Protocol;
use confman_api::routes::{Method, Route};
use http::header::AUTHORIZATION;
use http::request::Parts;
use http::{HeaderMap, HeaderName, HeaderValue};

use crate::auth::authenticator::{Authenticator, LoginError};
use crate::auth::certificates::CertificateChain;
use crate::auth::credential::Credential;
use crate::auth::issuers::TokenError;
use crate::auth::jws::JwsError;
use crate::http::extract::context::{Caller, parse_query};
use crate::http::extract::proof;
use crate::net::serve::responder::Client;

const API_KEY_HEADER: HeaderName = HeaderName::from_static("x-api-key");
const CONSUL_TOKEN_HEADER: HeaderName = HeaderName::from_static("x-consul-token");
const CONSUL_TOKEN_FIELD: &str = "X-Consul-Token";
const API_KEY_FIELD: &str = "X-API-Key";
const BEARER_FIELD: &str = "Authorization";
const CERTIFICATE_FIELD: &str = "client certificate";

pub(crate) async fn log_in(
    authenticator: &Authenticator,
    route: &Route,
    head: &Parts,
    client: &Client,
) -> Result<Caller, Problem> {
    authenticate(authenticator, route, head, client)
        .await
        .map_err(|problem| {
            // Consul has no 401, and its clients recognize only 403 as a refused token.
            if route.protocol() == Protocol::Consul && problem.kind() == Some(ProblemType::Unauthorized) {
                return Problem::new(ProblemType::Forbidden, problem.detail).field(CONSUL_TOKEN_FIELD);
            }
            problem
        })
}

async fn authenticate(
    authenticator: &Authenticator,
    route: &Route,
    head: &Parts,
    client: &Client,
) -> Result<Caller, Problem> {
    let Some(credential) = extract_credential(head, client.certificates.as_ref(), route)? else {
        // Anonymous access is limited to GET, and to clusters that allow anonymous reads.
        let anonymous = match route.method {
            Method::Get => authenticator.anonymous_caller(),
            Method::Put | Method::Post | Method::Patch | Method::Delete => Err(LoginError::Missing),
        };
        return anonymous.map(Caller::Anonymous).map_err(|error| login_problem(&error));
    };
    match authenticator.log_in(&credential, client.address).await {
        Ok(caller) => Ok(Caller::Known(caller, credential)),
        Err(error @ LoginError::Key(_))
            if head.headers.contains_key(AUTHORIZATION) && !head.headers.contains_key(API_KEY_HEADER) =>
        {
            Err(login_problem(&error).field(BEARER_FIELD))
        }
        Err(error) => Err(login_problem(&error)),
    }
}

/// Returns the request's credential. More than one is rejected, because they could belong to different callers.
fn extract_credential(
    head: &Parts,
    certificates: Option<&CertificateChain>,
    route: &Route,
) -> Result<Option<Credential>, Problem> {
    let key = single_header(&head.headers, &API_KEY_HEADER, API_KEY_FIELD)?
        .map(|value| Credential::ApiKey(header_text(value).into()));
    let certificate = certificates.map(|chain| Credential::ClientCertificate(Arc::clone(chain)));
    let others = [key, consul_token(head, route)?, certificate];

    // Basic authentication is a proxy's, except that Spring's clients carry an API key in it.
    let has_other = others.iter().any(Option::is_some);
    let is_for_proxy = |value: &&HeaderValue| {
        has_other && route.protocol() != Protocol::Spring && strip_scheme(value, "basic").is_some()
    };
    let bearer = single_header(&head.headers, &AUTHORIZATION, BEARER_FIELD)?
        .filter(|value| !is_for_proxy(value))
        .map(|value| parse_authorization(value, route.protocol()))
        .transpose()?;

    let mut all = others.into_iter().flatten().chain(bearer);
    let credential = all.next();
    if all.next().is_some() {
        let detail = "the request carries more than one of an API key, a bearer token and a client certificate; \
                      send exactly one";
        return Err(Problem::new(ProblemType::Unauthorized, detail).field(API_KEY_FIELD));
    }
    Ok(credential)
}

/// Parses the `Authorization` header. Other protocols' clients carry an API key wherever they have room for one.
fn parse_authorization(value: &HeaderValue, protocol: Protocol) -> Result<Credential, Problem> {
    if protocol == Protocol::Spring
        && let Some(encoded) = strip_scheme(value, "basic")
    {
        return Ok(Credential::ApiKey(basic_password(encoded)?.into()));
    }
    if protocol == Protocol::Azure
        && let Some(parameters) = strip_scheme(value, "hmac-sha256")
    {
        return Ok(Credential::ApiKey(connection_string_id(parameters)?.into()));
    }
    bearer_token(value).map(api_key_or_token)
}

fn api_key_or_token(text: &str) -> Credential {
    let text = text.trim();
    if is_well_formed(text) {
        Credential::ApiKey(text.into())
    } else {
        Credential::Bearer(text.into())
    }
}

/// Extracts the `Id` of an Azure connection string. The signature cannot be verified, since nodes store only hashes of
/// keys, so the `Id` is the secret.
fn connection_string_id(parameters: &str) -> Result<&str, Problem> {
    let id = parameters
        .split(['&', ','])
        .find_map(|pair| pair.trim().strip_prefix("Credential="));
    id.filter(|id| is_well_formed(id)).ok_or_else(|| {
        let detail = "the Id of the connection string must be an API key: Endpoint=URL;Id=API_KEY;Secret=AA==";
        Problem::new(ProblemType::Unauthorized, detail).field(BEARER_FIELD)
    })
}

/// Returns the credential in `X-Consul-Token`, or else in the `token` parameter that older clients use.
fn consul_token(head: &Parts, route: &Route) -> Result<Option<Credential>, Problem> {
    if route.protocol() != Protocol::Consul {
        return Ok(None);
    }
    let header = single_header(&head.headers, &CONSUL_TOKEN_HEADER, CONSUL_TOKEN_FIELD)?;
    if let Some(value) = header.filter(|value| !value.is_empty()) {
        return Ok(Some(api_key_or_token(header_text(value))));
    }
    let query = parse_query(route, &head.uri)?;
    let token = query.iter().find(|(name, value)| name == "token" && !value.is_empty());
    Ok(token.map(|(_, value)| api_key_or_token(value)))
}

fn single_header<'h>(
    headers: &'h HeaderMap,
    name: &HeaderName,
    field: &str,
) -> Result<Option<&'h HeaderValue>, Problem> {
    let mut values = headers.get_all(name).iter();
    let value = values.next();
    if values.next().is_some() {
        let detail = format!("the header {field} is there twice");
        return Err(Problem::new(ProblemType::Unauthorized, detail).field(field));
    }
    Ok(value)
}

/// Returns a header's text. A non-ASCII value is treated as empty, which is never a valid credential.
fn header_text(value: &HeaderValue) -> &str {
    value.to_str().unwrap_or("")
}

fn strip_scheme<'h>(value: &'h HeaderValue, scheme: &str) -> Option<&'h str> {
    let (given, rest) = header_text(value).split_once(' ')?;
    given.eq_ignore_ascii_case(scheme).then(|| rest.trim())
}

/// Extracts the password of Basic authentication. No response sends a Basic challenge, so browsers neither prompt for a
/// password nor send one on their own.
fn basic_password(encoded: &str) -> Result<String, Problem> {
    let decoded = STANDARD.decode(encoded).unwrap_or_default();
    // An API key has no colon; a user name such as `key:orders` may.
    let text = String::from_utf8_lossy(&decoded);
    let Some((_, key)) = text.rsplit_once(':') else {
        let detail = "Basic credentials must be USER:API_KEY in base64; set spring.cloud.config.password to the key";
        return Err(Problem::new(ProblemType::Unauthorized, detail).field(BEARER_FIELD));
    };
    Ok(key.trim().to_owned())
}

fn bearer_token(value: &HeaderValue) -> Result<&str, Problem> {
    strip_scheme(value, "bearer").ok_or_else(|| {
        let detail = "the header Authorization must be Bearer and a token or an API key";
        Problem::new(ProblemType::Unauthorized, detail).field(BEARER_FIELD)
    })
}

fn login_problem(error: &LoginError) -> Problem {
    let unauthorized = |field: &str| Problem::new(ProblemType::Unauthorized, error.to_string()).field(field);
    match error {
        LoginError::Missing | LoginError::Key(_) => unauthorized(API_KEY_FIELD),
        LoginError::Token(TokenError::KeysUnavailable { .. }) => {
            Problem::new(ProblemType::IssuerUnavailable, error.to_string()).retry_after(1)
        }
        LoginError::Token(TokenError::Jws(JwsError::TooLong)) => {
            unauthorized(BEARER_FIELD).limit(limits::TOKEN.format_value())
        }
        LoginError::Token(_) => unauthorized(BEARER_FIELD),
        LoginError::Kubernetes(error) => proof::login_token_problem(*error),
        LoginError::Certificate(_) | LoginError::Operator => unauthorized(CERTIFICATE_FIELD),
        LoginError::Overloaded(_) => Problem::new(ProblemType::Overloaded, error.to_string()).retry_after(1),
        LoginError::Throttled(throttled) => Problem::new(ProblemType::RateLimited, error.to_string())
            .limit(limits::LOGIN_FAILURES.format_value())
            .retry_after(throttled.retry_after.as_secs().max(1)),
    }
}

#[cfg(test)]
mod tests {
    use confman_api::routes::ROUTES;
    use http::Request;

    use super::*;

    fn head(headers: &[(&str, &str)]) -> Parts {
        let builder = headers.iter().fold(Request::get("/"), |builder, (name, value)| {
            builder.header(*name, *value)
        });
        builder.body(()).expect("a request").into_parts().0
    }

    #[test]
    fn request_may_carry_only_one_credential() {
        let one = |headers: &[(&str, &str)]| {
            extract_credential(&head(headers), None, &ROUTES[0]).map_err(|problem| problem.detail)
        };
        assert_eq!(one(&[]), Ok(None));
        assert_eq!(one(&[("x-api-key", "k")]), Ok(Some(Credential::ApiKey("k".into()))));
        for scheme in ["Bearer", "bearer", "BEARER"] {
            let header = format!("{scheme} a.b.c");
            let expected = Ok(Some(Credential::Bearer("a.b.c".into())));
            assert_eq!(one(&[("authorization", &header)]), expected);
        }
        for two in [
            &[("x-api-key", "k"), ("authorization", "Bearer t")][..],
            &[("x-api-key", "k"), ("x-api-key", "k")],
            &[("authorization", "Bearer t"), ("authorization", "Bearer t")],
            &[("authorization", "Basic dTpw")],
            &[("authorization", "Bearer")],
        ] {
            let problem = extract_credential(&head(two), None, &ROUTES[0]).expect_err("refused");
            assert_eq!(problem.kind(), Some(ProblemType::Unauthorized), "{two:?}");
        }
    }

    #[test]
    fn certificate_with_api_key_is_rejected() {
        let chain: CertificateChain = Arc::new([]);
        let both = head(&[("x-api-key", "k")]);
        let problem = extract_credential(&both, Some(&chain), &ROUTES[0]).expect_err("two credentials");
        assert!(problem.detail.contains("exactly one"));
        let expected = Credential::ClientCertificate(Arc::new([]));
        assert_eq!(
            extract_credential(&head(&[]), Some(&chain), &ROUTES[0]),
            Ok(Some(expected))
        );
    }
}
