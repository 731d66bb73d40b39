//! Content negotiation (`Accept`) and conditional requests (`If-Match`, `If-None-Match`).
//!
//! Typed header crates allocate on every read, and `headers-accept` refuses the `*; q=.2` that Java 8 sends by default.

use std::borrow::Cow;
use std::fmt::Write as _;

use confman_api::problem::{Problem, ProblemType};
use confman_api::reading::{Representation, ViewRepresentation};
use confman_core::digest::Digest;
use confman_core::proposal::Precondition;
use confman_core::value::ValueType;
use http::HeaderMap;
use http::HeaderName;
use http::header::{ACCEPT, IF_MATCH, IF_NONE_MATCH};

pub(crate) fn select_representation(headers: &HeaderMap) -> Result<Representation, Problem> {
    select_media_type(headers, Representation::ALL, Representation::media_type)
}

pub(crate) fn select_view_representation(headers: &HeaderMap) -> Result<ViewRepresentation, Problem> {
    select_media_type(headers, ViewRepresentation::ALL, ViewRepresentation::media_type)
}

/// Returns `true` if the client prefers YAML to JSON. A client that accepts neither gets JSON rather than 406, because
/// clients rely on listings that ignore `Accept`.
pub(crate) fn prefers_yaml(headers: &HeaderMap) -> bool {
    let candidates = [Representation::Json, Representation::Yaml];
    select_media_type(headers, candidates, Representation::media_type) == Ok(Representation::Yaml)
}

/// Rejects a request for a binary value as plain text.
pub(crate) fn check_representable(representation: Representation, value_type: ValueType) -> Result<(), Problem> {
    match (representation, value_type) {
        (Representation::Text, ValueType::Binary) => {
            let detail = "the value is binary and has no text form";
            let problem = Problem::new(ProblemType::NotAcceptable, detail).field("Accept");
            Err(problem.limit("application/json, application/yaml, application/octet-stream"))
        }
        (
            Representation::Json | Representation::Yaml | Representation::Text | Representation::Octets,
            ValueType::String
            | ValueType::Number
            | ValueType::Boolean
            | ValueType::Null
            | ValueType::Json
            | ValueType::Binary
            | ValueType::SecretRef,
        ) => Ok(()),
    }
}

/// Selects the candidate with the highest quality, preferring earlier ones. Returns 406 if none is acceptable.
fn select_media_type<T: Copy, const N: usize>(
    headers: &HeaderMap,
    candidates: [T; N],
    media_type: impl Fn(T) -> &'static str,
) -> Result<T, Problem> {
    let lines = headers.get_all(ACCEPT).iter();
    let lines = lines.map(|line| Cow::Borrowed(line.to_str().unwrap_or("")));
    let joined = lines.reduce(|earlier, line| Cow::Owned(format!("{earlier},{line}")));
    let accept = joined.as_deref().unwrap_or("");
    if matches!(accept, "" | "*/*") {
        return Ok(candidates[0]);
    }
    // Fast path: most clients name exactly one media type.
    let is_named = |candidate: &T| strip_parameters(media_type(*candidate)) == accept;
    if let Some(named) = candidates.into_iter().find(is_named) {
        return Ok(named);
    }
    let ranked = candidates.map(|candidate| (accept_quality(accept, media_type(candidate)), candidate));
    let acceptable = ranked.into_iter().rev().filter(|(quality, _)| *quality > 0);
    let best = acceptable.max_by_key(|(quality, _)| *quality);
    best.map(|(_, candidate)| candidate).ok_or_else(|| {
        let offered = candidates.map(|candidate| strip_parameters(media_type(candidate)));
        Problem::new(ProblemType::NotAcceptable, "no accepted media type can be produced")
            .field("Accept")
            .limit(offered.join(", "))
    })
}

/// Returns a media type without its parameters, such as `; charset=utf-8`.
fn strip_parameters(media_type: &str) -> &str {
    media_type.split(';').next().unwrap_or(media_type).trim()
}

/// Media types that clients use for YAML; RFC 9512 registers the first.
const YAML_MEDIA_TYPES: [&str; 3] = ["application/yaml", "application/x-yaml", "text/yaml"];

/// Returns 406 unless the client accepts `media_type`.
pub(crate) fn require_accepted(headers: &HeaderMap, media_type: &'static str) -> Result<(), Problem> {
    select_media_type(headers, [media_type], |only| only).map(drop)
}

/// Returns the quality that `accept` gives `media_type`, in thousandths. The most specific matching range decides (RFC
/// 9110, section 12.5.1).
fn accept_quality(accept: &str, media_type: &str) -> u32 {
    let bare = strip_parameters(media_type);
    let group = bare.split('/').next().unwrap_or(bare);
    let is_yaml = |name: &str| YAML_MEDIA_TYPES.iter().any(|known| known.eq_ignore_ascii_case(name));
    let mut best = (0, 0);
    for range in accept.split(',') {
        let mut parts = range.split(';').map(str::trim);
        let name = parts.next().unwrap_or("");
        let specificity = if name.eq_ignore_ascii_case(bare) {
            4
        } else if bare == YAML_MEDIA_TYPES[0] && is_yaml(name) {
            3
        } else if name
            .strip_suffix("/*")
            .is_some_and(|prefix| prefix.eq_ignore_ascii_case(group))
        {
            2
        } else if matches!(name, "*/*" | "*") {
            1
        } else {
            continue;
        };
        let weight = parts.find_map(quality_parameter).map_or(1000, parse_thousandths);
        if specificity > best.0 {
            best = (specificity, weight);
        }
    }
    best.1
}

fn quality_parameter(parameter: &str) -> Option<&str> {
    let (name, weight) = parameter.split_once('=')?;
    name.trim().eq_ignore_ascii_case("q").then(|| weight.trim())
}

fn parse_thousandths(text: &str) -> u32 {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let digits: String = fraction.chars().chain("000".chars()).take(3).collect();
    match (whole, digits.parse::<u32>()) {
        ("1", Ok(_)) => 1000,
        // Java 8 writes `q=.2`.
        ("0" | "", Ok(fraction)) => fraction,
        _ => 0,
    }
}

/// Returns `true` if `If-None-Match` matches `digest`, so that the client's copy is current.
pub(crate) fn is_not_modified(headers: &HeaderMap, digest: &Digest) -> bool {
    let Some(first) = headers.get(IF_NONE_MATCH) else {
        return false;
    };
    let tag = format_etag(digest);
    if first.as_bytes() == tag.as_bytes() {
        return true;
    }
    let lines = headers.get_all(IF_NONE_MATCH).iter();
    lines
        .filter_map(|line| line.to_str().ok())
        .flat_map(|line| line.split(','))
        .map(|candidate| candidate.trim().trim_start_matches("W/"))
        .any(|candidate| candidate == "*" || candidate == tag)
}

/// Parses a write's precondition from `If-Match` or `If-None-Match` (RFC 9110, section 13.1).
pub(crate) fn parse_precondition(headers: &HeaderMap) -> Result<Precondition, Problem> {
    let invalid = |name: &'static str, limit: &'static str| {
        let detail = format!("{name} of a write must be {limit}");
        Problem::new(ProblemType::InvalidParameter, detail)
            .field(name)
            .limit(limit)
    };
    let text = |name: HeaderName| Some(headers.get(name)?.to_str().unwrap_or("").trim().to_owned());
    match (text(IF_MATCH), text(IF_NONE_MATCH)) {
        (None, None) => Ok(Precondition::Any),
        (Some(tag), None) if tag == "*" => Ok(Precondition::Present),
        (Some(tag), None) => tag
            .strip_prefix('"')
            .and_then(|tag| tag.strip_suffix('"'))
            .and_then(|tag| Digest::parse(tag).ok())
            .map(Precondition::Digest)
            .ok_or_else(|| invalid("If-Match", "* or one \"sha256:<64 hex digits>\"")),
        (None, Some(tag)) if tag == "*" => Ok(Precondition::Absent),
        (None | Some(_), Some(_)) => Err(invalid("If-None-Match", "* and without If-Match")),
    }
}

/// Parses the precondition for a resource whose `ETag` is its revision. `If-None-Match: *` yields revision 0.
pub(crate) fn expected_revision(headers: &HeaderMap) -> Result<Option<u64>, Problem> {
    let invalid = |name: &'static str| {
        let limit = "one \"<revision>\", or If-None-Match: *";
        let problem = Problem::new(ProblemType::InvalidParameter, format!("{name} must be {limit}"));
        problem.field(name).limit(limit)
    };
    match (headers.get(IF_MATCH), headers.get(IF_NONE_MATCH)) {
        (None, None) => Ok(None),
        (Some(tag), None) => {
            let text = tag.to_str().ok().map(str::trim);
            let number = text.and_then(|tag| tag.strip_prefix('"')?.strip_suffix('"')?.parse().ok());
            number.map(Some).ok_or_else(|| invalid("If-Match"))
        }
        (None, Some(tag)) if tag.as_bytes() == b"*" => Ok(Some(0)),
        (_, Some(_)) => Err(invalid("If-None-Match")),
    }
}

pub(crate) fn format_etag(digest: &Digest) -> String {
    // With exactly this capacity, the string becomes a header value without another allocation.
    let mut tag = String::with_capacity("\"sha256:\"".len() + 2 * digest.as_bytes().len());
    // Writing to a string does not fail.
    let _ = write!(tag, "\"{digest}\"");
    tag
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;

    use super::*;

    fn accepting(accept: &'static str) -> HeaderMap {
        HeaderMap::from_iter([(ACCEPT, HeaderValue::from_static(accept))])
    }

    #[test]
    fn highest_quality_wins_and_ties_prefer_json() {
        use Representation::{Json, Octets, Text, Yaml};
        for (accept, expected) in [
            ("*/*", Some(Json)),
            ("application/json", Some(Json)),
            ("text/plain", Some(Text)),
            ("text/*, application/json;q=0.5", Some(Text)),
            ("text/plain;q=0.5, application/octet-stream;q=0.9", Some(Octets)),
            ("text/plain;q=0, */*;q=0.1", Some(Json)),
            ("application/yaml", Some(Yaml)),
            ("text/yaml, */*;q=0.1", Some(Yaml)),
            ("application/x-yaml;q=0.5, */*;q=0.4", Some(Yaml)),
            ("application/*", Some(Json)),
            ("TEXT/Plain;Q=1.0;x=y, */*;q=0.999", Some(Text)),
            ("image/png, image/*", None),
            ("image/png", None),
            ("application/json;q=0, text/plain;q=0, application/*;q=0", None),
            ("", Some(Json)),
            ("text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2", Some(Json)),
        ] {
            assert_eq!(select_representation(&accepting(accept)).ok(), expected, "{accept}");
        }
    }

    #[test]
    fn not_acceptable_lists_available_media_types() {
        let headers = accepting("image/png");
        let problem = select_representation(&headers).expect_err("no such representation");
        let offered = "application/json, application/yaml, text/plain, application/octet-stream";
        assert_eq!((problem.status, problem.limit.as_deref()), (406, Some(offered)));
        let problem = select_view_representation(&headers).expect_err("no such representation");
        let offered = "application/json, application/yaml, text/x-dotenv, text/x-java-properties";
        assert_eq!(problem.field.as_deref(), Some("Accept"));
        assert_eq!(problem.limit.as_deref(), Some(offered));
    }

    #[test]
    fn multiple_accept_headers_are_combined() {
        let mut headers = accepting("text/x-dotenv;q=0.5");
        headers.append(ACCEPT, HeaderValue::from_static("text/x-java-properties"));
        assert_eq!(select_view_representation(&headers), Ok(ViewRepresentation::Properties));
    }

    #[test]
    fn view_format_defaults_to_json() {
        let accepted = |accept| select_view_representation(&accepting(accept)).ok();
        assert_eq!(
            select_view_representation(&HeaderMap::new()),
            Ok(ViewRepresentation::Json)
        );
        assert_eq!(accepted("*/*"), Some(ViewRepresentation::Json));
        assert_eq!(accepted("text/x-dotenv"), Some(ViewRepresentation::Dotenv));
        assert_eq!(accepted("text/*"), Some(ViewRepresentation::Dotenv));
        assert_eq!(accepted("text/plain"), None);
    }

    #[test]
    fn if_none_match_accepts_lists_and_weak_tags() {
        let digest = Digest::of(b"x");
        let is_match = |text: &str| {
            let headers = HeaderMap::from_iter([(IF_NONE_MATCH, HeaderValue::try_from(text).expect("a header"))]);
            is_not_modified(&headers, &digest)
        };
        assert!(is_match(&format_etag(&digest)));
        assert!(is_match(&format!("\"other\", W/{}", format_etag(&digest))));
        assert!(is_match("*"));
        assert!(!is_match("\"other\""));
        assert!(!is_match(&digest.to_string()), "without quotes it is no tag");
    }
}
