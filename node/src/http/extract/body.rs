//! Reads request bodies within size, time and memory limits, and parses them with errors that name the invalid field.

use std::borrow::Cow;
use std::pin::pin;
use std::time::Duration;

use axum::body::{Body, HttpBody as _};
use bytes::Bytes;
use confman_api::limits::Limit;
use confman_api::problem::{Problem, ProblemType};
use confman_api::routes::RouteId;
use confman_api::{limits, validation};
use confman_core::value::ConfigValue;
use confman_formats::DecodeError;
use garde::Validate;
use http::HeaderMap;
use http::header::{CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE};
use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use serde::de::{DeserializeOwned, IgnoredAny};
use tokio::time::{Instant, timeout, timeout_at};

use super::context::{RequestContext, bad_parameter};
use super::proof;
use super::reservation::MAX_UNRESERVED_BYTES;

/// How long a body may take to arrive before its request counts against the limit on waiting requests.
const FAST_BODY_TIMEOUT: Duration = Duration::from_secs(1);
/// Replaces [`limits::BODY`] when the operator relays a request: JSON can take six bytes for each byte of its values.
const RELAYED_REQUEST_BODY: Limit = Limit {
    value: 8 * 1024 * 1024,
    ..limits::BODY
};

/// Reads the whole body, up to [`limits::BODY`] and within [`limits::BODY_TIMEOUT`]. An oversized `Content-Length` is
/// rejected before reading, and so is a compressed body, because its decoded size cannot be known in advance.
///
/// The request gives up its concurrency slot meanwhile, so that slow clients cannot hold slots.
pub async fn read(ctx: &RequestContext, body: Body) -> Result<Bytes, Problem> {
    let bytes = receive_body(ctx, body).await?;
    proof::check_body(&ctx.caller, &bytes)?;
    Ok(bytes)
}

/// Converts a text or JSON body to UTF-8 without a byte-order mark. Other bodies are returned unchanged.
pub(crate) fn to_utf8(headers: &HeaderMap, bytes: Bytes) -> Result<Bytes, Problem> {
    if !media_type(headers).is_some_and(|kind| kind == "text/plain" || kind.ends_with("json")) {
        return Ok(bytes);
    }
    match confman_formats::decode(&bytes, charset_parameter(headers)).map(|decoded| decoded.text) {
        Ok(Cow::Borrowed(text)) => Ok(bytes.slice_ref(text.as_bytes())),
        Ok(Cow::Owned(text)) => Ok(text.into()),
        Err(error @ DecodeError::UnknownCharset(_)) => {
            Err(Problem::new(ProblemType::UnsupportedMediaType, error.to_string())
                .field("Content-Type")
                .limit("a charset such as utf-8, utf-16le or iso-8859-1"))
        }
        Err(DecodeError::Malformed { encoding, line }) => Err(invalid_body(format!(
            "the body is not {encoding} in line {line}; name its charset in Content-Type"
        ))),
    }
}

fn charset_parameter(headers: &HeaderMap) -> Option<&str> {
    let parameters = headers.get(CONTENT_TYPE)?.to_str().ok()?.split(';').skip(1);
    let mut parameters = parameters.filter_map(|parameter| parameter.split_once('='));
    let (_, label) = parameters.find(|(name, _)| name.trim().eq_ignore_ascii_case("charset"))?;
    Some(label.trim().trim_matches('"'))
}

async fn receive_body(ctx: &RequestContext, body: Body) -> Result<Bytes, Problem> {
    let headers = ctx.headers();
    let encoding = headers.get(CONTENT_ENCODING);
    if encoding.is_some_and(|encoding| encoding != "identity") {
        let detail = "compressed bodies are not supported";
        return Err(Problem::new(ProblemType::UnsupportedMediaType, detail)
            .field("Content-Encoding")
            .limit("identity"));
    }

    let limit = if matches!(
        ctx.route.id,
        RouteId::SubmitRequest | RouteId::PublishDeploy | RouteId::AdmitDeploy
    ) {
        &RELAYED_REQUEST_BODY
    } else {
        &limits::BODY
    };
    let content_length = headers.get(CONTENT_LENGTH).and_then(|value| value.to_str().ok());
    let content_length = content_length.and_then(|text| text.parse::<u64>().ok());
    if content_length.is_some_and(|length| length > limit.value as u64) {
        return Err(body_too_large(limit));
    }

    if body.is_end_stream() {
        return Ok(Bytes::new());
    }

    let length = body.size_hint().exact().and_then(|length| usize::try_from(length).ok());
    let (mut body, mut bytes) = (Limited::new(body, limit.value), Vec::new());
    let deadline = Instant::now() + limits::BODY_TIMEOUT.duration();
    // If the body is small or of unknown length, read its start first: a small body needs no memory reservation.
    if length.is_none_or(|length| length <= MAX_UNRESERVED_BYTES) {
        read_with_deadline(
            ctx,
            deadline,
            read_until_over(MAX_UNRESERVED_BYTES, &mut body, &mut bytes, limit),
        )
        .await?;
        if bytes.len() <= MAX_UNRESERVED_BYTES {
            return Ok(bytes.into());
        }
    }

    let max_bytes = length.unwrap_or(usize::MAX).min(limit.value);
    let waiting_since = Instant::now();
    if let Some(reservation) = &ctx.reservation
        && !reservation.try_reserve(max_bytes)
    {
        Box::pin(ctx.long_wait_without_slot(reservation.reserve(max_bytes))).await?;
    }
    bytes.reserve_exact(length.map_or(0, |_| max_bytes));

    // The time spent waiting for memory does not count against the client.
    let deadline = deadline + waiting_since.elapsed();
    read_with_deadline(ctx, deadline, read_until_over(usize::MAX, &mut body, &mut bytes, limit)).await?;
    if let Some(reservation) = &ctx.reservation {
        reservation.shrink_to(bytes.len());
    }
    Ok(bytes.into())
}

/// Appends to `bytes` until it holds more than `count` bytes or the body ends.
async fn read_until_over(
    count: usize,
    body: &mut Limited<Body>,
    bytes: &mut Vec<u8>,
    limit: &Limit,
) -> Result<(), Problem> {
    while bytes.len() <= count {
        match body.frame().await {
            None => break,
            Some(Ok(frame)) => bytes.extend_from_slice(frame.data_ref().map_or(&[], |data| data)),
            Some(Err(error)) if error.is::<LengthLimitError>() => return Err(body_too_large(limit)),
            Some(Err(error)) => return Err(invalid_body(format!("the body was truncated: {error}"))),
        }
    }
    Ok(())
}

/// Awaits `read` until `deadline`, releasing the request's concurrency slot meanwhile.
async fn read_with_deadline(
    ctx: &RequestContext,
    deadline: Instant,
    read: impl Future<Output = Result<(), Problem>>,
) -> Result<(), Problem> {
    let mut read = pin!(read);
    ctx.without_slot(async {
        if let Ok(read) = timeout(FAST_BODY_TIMEOUT, read.as_mut()).await {
            return read;
        }
        let _waiting = ctx.begin_waiting()?;
        timeout_at(deadline, read).await.map_err(|_| {
            let detail = "the body did not arrive in time; nothing was changed";
            Problem::new(ProblemType::RequestTimeout, detail)
                .field("body")
                .limit(limits::BODY_TIMEOUT.format_value())
        })?
    })
    .await
}

/// Reads a JSON body of a `confman-api` type and validates it.
pub(crate) async fn read_request<T: DeserializeOwned + Validate<Context = ()>>(
    ctx: &RequestContext,
    body: Body,
) -> Result<T, Problem> {
    read_json(ctx, body).await.and_then(validate_body)
}

/// Like [`read_request`], for a handler that has already [`read`] the body and still needs its bytes.
pub(crate) fn decode_request<T: DeserializeOwned + Validate<Context = ()>>(
    ctx: &RequestContext,
    bytes: &Bytes,
) -> Result<T, Problem> {
    expect_json(ctx.headers())?;
    parse_request(&to_utf8(ctx.headers(), bytes.clone())?)
}

pub(crate) fn parse_request<T: DeserializeOwned + Validate<Context = ()>>(bytes: &[u8]) -> Result<T, Problem> {
    parse_json(bytes).and_then(validate_body)
}

fn validate_body<T: Validate<Context = ()>>(body: T) -> Result<T, Problem> {
    validation::validate(&body).map(|()| body)
}

/// Reads a JSON body of a `confman-core` type, which the state machine validates.
pub(crate) async fn read_json<T: DeserializeOwned>(ctx: &RequestContext, body: Body) -> Result<T, Problem> {
    expect_json(ctx.headers())?;
    parse_json(&to_utf8(ctx.headers(), read(ctx, body).await?)?)
}

/// Parses a JSON object of type `T`. On failure, the problem names the invalid field.
pub fn parse_json<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Problem> {
    check_depth(bytes)?;
    // Reject arrays explicitly, because serde would accept one as the struct's fields in order.
    if bytes.trim_ascii_start().first().is_some_and(|first| *first == b'[') {
        return Err(invalid_body("the body must be a JSON object, not an array"));
    }
    let mut deserializer = serde_json::Deserializer::from_slice(bytes);
    let parsed = serde_path_to_error::deserialize(&mut deserializer).map_err(|error| {
        let (path, reason) = (error.path().to_string(), explain(error.inner(), bytes));
        if matches!(path.as_str(), "." | "?") {
            invalid_body(reason)
        } else {
            invalid_body(format!("{path}: {reason}")).field(path)
        }
    })?;
    deserializer
        .end()
        .map_err(|error| invalid_body(explain(&error, bytes)))?;
    Ok(parsed)
}

/// Words a parser's error for someone who has filled in a form: without a position in `body`, or a Rust type.
fn explain(error: &serde_json::Error, body: &[u8]) -> String {
    let text = error.to_string();
    let position = format!(" at line {} column {}", error.line(), error.column());
    let reason = text.strip_suffix(&position).unwrap_or(&text);
    if !error.is_data() {
        // The parser also reports a syntax error if well-formed JSON has, say, a number in place of a variant.
        return match serde_json::from_slice::<IgnoredAny>(body) {
            Ok(_) => "this is none of the allowed values".to_owned(),
            Err(_) => format!("the body is not JSON: {reason}"),
        };
    }
    match reason.rsplit_once(", expected ") {
        Some((found, expected)) => format!("{found}, expected {}", json_type_name(expected)),
        None => reason.to_owned(),
    }
}

fn json_type_name(rust_type: &str) -> &str {
    match rust_type {
        "u8" => "a whole number from 0 to 255",
        "u16" => "a whole number from 0 to 65535",
        "u32" => "a whole number from 0 to 4294967295",
        "u64" | "usize" => "a whole number, 0 or more",
        "i32" | "i64" => "a whole number",
        "f64" => "a number",
        "a sequence" => "a list",
        other if other == "a map" || other.starts_with("struct ") => "an object",
        other => other,
    }
}

pub(crate) fn expect_json(headers: &HeaderMap) -> Result<(), Problem> {
    if media_type(headers).as_deref() == Some("application/json") {
        return Ok(());
    }
    Err(unsupported_media_type("application/json"))
}

/// Parses the body of a write as a config value, according to its media type and the `type` parameter.
pub(crate) fn parse_value(ctx: &RequestContext, bytes: &[u8]) -> Result<ConfigValue, Problem> {
    let headers = ctx.headers();
    let content_type = media_type(headers);
    let content_type = content_type.as_deref().unwrap_or("");
    if !matches!(
        content_type,
        "application/json" | "text/plain" | "application/octet-stream"
    ) {
        return Err(unsupported_media_type(
            "application/json, text/plain, application/octet-stream",
        ));
    }
    let is_json = content_type == "application/json";
    let is_secret_ref = match ctx.parameter("type") {
        None => false,
        Some("secret-ref") if content_type == "text/plain" => true,
        Some(_) => {
            let problem = bad_parameter("type", "must be secret-ref, of a body that is text/plain");
            return Err(problem.limit("secret-ref"));
        }
    };
    if content_type == "application/octet-stream" {
        return ConfigValue::from_bytes(bytes.to_vec()).map_err(|error| Problem::from_value_error(&error));
    }
    let text = std::str::from_utf8(bytes).map_err(|_| invalid_body("the body is not UTF-8"))?;
    let value = if is_secret_ref {
        ConfigValue::from_reference(text.trim_end())
    } else if is_json {
        check_depth(bytes)?;
        ConfigValue::from_json_text(text)
    } else {
        ConfigValue::from_text(text)
    };
    value.map_err(|error| Problem::from_value_error(&error))
}

/// Returns the media type from `Content-Type`, in lower case and without parameters.
fn media_type(headers: &HeaderMap) -> Option<Cow<'_, str>> {
    let text = headers.get(CONTENT_TYPE)?.to_str().ok()?;
    let name = text.split(';').next().unwrap_or("").trim();
    let is_lower_case = !name.bytes().any(|byte| byte.is_ascii_uppercase());
    Some(if is_lower_case {
        name.into()
    } else {
        name.to_ascii_lowercase().into()
    })
}

/// Rejects JSON nested deeper than [`limits::VALUE_DEPTH`] without parsing it.
fn check_depth(bytes: &[u8]) -> Result<(), Problem> {
    let (mut depth, mut in_string, mut escaped) = (0_usize, false, false);
    for byte in bytes {
        match (in_string, *byte) {
            (true, _) if escaped => escaped = false,
            (true, b'\\') => escaped = true,
            (true, b'"') => in_string = false,
            (false, b'"') => in_string = true,
            (false, b'{' | b'[') => depth += 1,
            (false, b'}' | b']') => depth = depth.saturating_sub(1),
            (true | false, _) => {}
        }
        if depth > limits::VALUE_DEPTH.value {
            let problem = invalid_body(format!("nested deeper than {} levels", limits::VALUE_DEPTH.value));
            return Err(problem.limit(limits::VALUE_DEPTH.format_value()));
        }
    }
    Ok(())
}

fn body_too_large(limit: &Limit) -> Problem {
    let detail = format!("the body has more than {} bytes", limit.value);
    Problem::new(ProblemType::TooLarge, detail)
        .field("body")
        .limit(limit.format_value())
}

fn unsupported_media_type(supported: &str) -> Problem {
    let detail = format!("the body must be one of: {supported}");
    Problem::new(ProblemType::UnsupportedMediaType, detail)
        .field("Content-Type")
        .limit(supported)
}

fn invalid_body(detail: impl Into<String>) -> Problem {
    Problem::new(ProblemType::InvalidBody, detail).field("body")
}

#[cfg(test)]
mod tests {
    use confman_api::cluster::{MembershipBody, TransferBody};
    use confman_api::internal::InitialiseRequest;
    use serde_json::json;

    use super::*;

    #[test]
    fn depth_check_ignores_brackets_in_strings() {
        let deep = "[".repeat(limits::VALUE_DEPTH.value + 1);
        let problem = check_depth(deep.as_bytes()).expect_err("too deep");
        assert_eq!(problem.limit, Some(limits::VALUE_DEPTH.format_value()));
        let text = format!("\"{deep}\\\"{deep}\"");
        assert_eq!(check_depth(text.as_bytes()), Ok(()));
        let wide = "[]".repeat(1000);
        assert_eq!(check_depth(wide.as_bytes()), Ok(()));
    }

    #[test]
    fn invalid_body_reports_field_and_limit() {
        let problem = |detail: &str, field: &str| invalid_body(format!("{field}: {detail}")).field(field);
        let either = problem("give either add or remove", "add");
        let address =
            problem("it is the address that peers reach the node at", "add").limit("host:port, at most 260 bytes");
        let id = |field| {
            problem("it is a node id as the cluster status shows it", field).limit("a decimal number in quotes")
        };
        let host = "é".repeat(129);
        for (body, expected) in [
            (json!({"add": "node:7000"}), None),
            (json!({"add": format!("{host}:1")}), None),
            (json!({"remove": "7"}), None),
            (json!({}), Some(&either)),
            (json!({"add": "x", "remove": "y"}), Some(&either)),
            (json!({"add": "node"}), Some(&address)),
            (json!({"add": ":7000"}), Some(&address)),
            (json!({"add": "node:0"}), Some(&address)),
            (json!({"add": "node:65536"}), Some(&address)),
            (json!({"add": format!("{host}:10")}), Some(&address)),
            (json!({"remove": "0"}), Some(&id("remove"))),
        ] {
            let parsed = parse_request::<MembershipBody>(body.to_string().as_bytes());
            assert_eq!(parsed.as_ref().err(), expected, "{body}");
        }
        assert_eq!(parse_request::<TransferBody>(br#"{"to": "x"}"#), Err(id("to")));
        assert_eq!(parse_request(b"{}"), Ok(TransferBody::default()));
    }

    #[test]
    fn parse_error_names_invalid_field() {
        for (text, field) in [
            (r#"{"token":7}"#, "token"),
            (r#"{"token":"t","surprise":1}"#, "surprise"),
            ("{", "body"),
            ("", "body"),
            (r#" ["t"]"#, "body"),
            // A missing field is named in the detail.
            ("{}", "body"),
        ] {
            let problem = parse_json::<InitialiseRequest>(text.as_bytes()).expect_err(text);
            assert_eq!(problem.field.as_deref(), Some(field), "{text}");
        }
    }
}
