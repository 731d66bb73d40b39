//! Parses and builds the URL paths of namespaces and keys, such as those under `/config` and `/audit`. Used by the
//! node's handlers and by the client.

#![allow(clippy::result_large_err, reason = "a problem is the final response to a request")]

use std::borrow::Cow;

use confman_core::ids::{ConfigKey, IdError, NamespacePath, RequestId};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use crate::limits;
use crate::problem::{Problem, ProblemType};

/// Suffix for the metadata of a key.
pub const META_SUFFIX: &str = ":meta";
/// Suffix for the difference between two versions of a key.
pub const DIFF_SUFFIX: &str = ":diff";
/// Suffix that addresses the key itself; required if the key's name ends with `:meta`, `:diff` or `:key`.
///
/// Escaping the colon would not disambiguate: generated clients send suffixes as `%3A`, and proxies may decode it.
const KEY_SUFFIX: &str = ":key";

/// The characters to percent-encode in a key: all but the unreserved characters of RFC 3986.
const KEY_ENCODE_SET: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// A key and its namespace, parsed from a URL path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyTarget {
    /// The path up to the last segment.
    pub namespace: NamespacePath,
    /// The last segment, decoded.
    pub key: ConfigKey,
}

/// Returns the part of a raw request path after `prefix`, or `/` if nothing follows it.
pub fn strip_route_prefix<'a>(path: &'a str, prefix: &str) -> &'a str {
    match path.strip_prefix(prefix) {
        Some("") | None => "/",
        Some(rest) => rest,
    }
}

/// Percent-decodes a path, replacing invalid UTF-8.
pub fn percent_decode(path: &str) -> Cow<'_, str> {
    percent_decode_str(path).decode_utf8_lossy()
}

/// Parses a namespace path, reporting an error as an `invalid-path` problem.
pub fn parse_namespace(text: &str) -> Result<NamespacePath, Problem> {
    NamespacePath::parse(text).map_err(|error| invalid_path("path", &error))
}

/// Builds the URL path of a key, to append to a route's prefix.
pub fn key_path(namespace: &NamespacePath, key: &ConfigKey) -> String {
    let suffix = find_suffix(key.as_str()).map_or("", |_| KEY_SUFFIX);
    suffixed_path(namespace, key, suffix)
}

/// Builds the URL path of a key followed by `suffix`, such as [`META_SUFFIX`] or [`DIFF_SUFFIX`].
pub fn suffixed_path(namespace: &NamespacePath, key: &ConfigKey, suffix: &str) -> String {
    let parent = namespace.as_str().trim_end_matches('/');
    format!("{parent}/{}{suffix}", utf8_percent_encode(key.as_str(), KEY_ENCODE_SET))
}

fn find_suffix(text: &str) -> Option<&'static str> {
    [META_SUFFIX, DIFF_SUFFIX, KEY_SUFFIX]
        .into_iter()
        .find(|suffix| text.ends_with(suffix))
}

/// Parses the path of a key: the last segment is the key, percent-encoded, with an optional `:key`.
pub fn parse_key(text: &str) -> Result<KeyTarget, Problem> {
    let decoded = decode_key(text)?;
    match find_suffix(&decoded) {
        None => split_key(&decoded),
        Some(KEY_SUFFIX) => split_key(decoded.strip_suffix(KEY_SUFFIX).unwrap_or(&decoded)),
        Some(suffix) => {
            let detail =
                format!("{suffix} is not supported here; append {KEY_SUFFIX} to name a key that ends with {suffix}");
            let problem = Problem::new(ProblemType::InvalidPath, detail);
            Err(problem.field("key").limit(format!("…{suffix}{KEY_SUFFIX}")))
        }
    }
}

/// Parses the path of a key followed by `suffix`. Returns `None` if the suffix is missing.
pub fn parse_suffixed_key(text: &str, suffix: &str) -> Result<Option<KeyTarget>, Problem> {
    decode_key(text)?.strip_suffix(suffix).map(split_key).transpose()
}

/// Percent-decodes the last segment of `text`. Namespaces need no escaping.
fn decode_key(text: &str) -> Result<Cow<'_, str>, Problem> {
    let Some((parent, name)) = text.rsplit_once('/').filter(|(_, name)| name.contains('%')) else {
        return Ok(text.into());
    };
    let is_escape = |rest: &str| rest.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2;
    let decoded = percent_decode_str(name).decode_utf8().ok();
    let name = decoded.filter(|decoded| name.split('%').skip(1).all(is_escape) && !decoded.contains('/'));
    name.map(|name| format!("{parent}/{name}").into()).ok_or_else(|| {
        let detail = "the key is not percent-encoded UTF-8; write a % as %25";
        let problem = Problem::new(ProblemType::InvalidPath, detail);
        problem.field("key").limit(ConfigKey::FORMAT_DESCRIPTION)
    })
}

fn split_key(text: &str) -> Result<KeyTarget, Problem> {
    let Some((parent, name)) = text.rsplit_once('/') else {
        return Err(invalid_path("path", &IdError::NotAbsolute));
    };
    // `//x` has an empty segment, so its parent must not be mistaken for the root.
    let parent = match parent {
        "" => "/",
        "/" => "//",
        parent => parent,
    };
    Ok(KeyTarget {
        namespace: parse_namespace(parent)?,
        key: ConfigKey::parse(name).map_err(|error| invalid_path("key", &error))?,
    })
}

/// Parses the ID of a publish request.
pub fn parse_request_id(text: &str) -> Result<RequestId, Problem> {
    RequestId::parse(text).map_err(|error| invalid_path("id", &error))
}

/// Converts `error` to an `invalid-path` problem about `field`.
pub(crate) fn invalid_path(field: &str, error: &IdError) -> Problem {
    let limit = match error {
        IdError::NotAbsolute => "begins with /".to_owned(),
        IdError::TooLong { limit, .. } => format!("{limit} bytes"),
        IdError::TooDeep { .. } => limits::PATH_SEGMENTS.format_value(),
        IdError::Shape { shape, .. } => (*shape).to_owned(),
        IdError::Key { .. } => ConfigKey::FORMAT_DESCRIPTION.to_owned(),
    };
    Problem::new(ProblemType::InvalidPath, error.to_string())
        .field(field)
        .limit(limit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn last_path_segment_parses_as_key() {
        let found = parse_key("/teams/payments/LOG_LEVEL").map(|found| found.namespace.join(&found.key));
        assert_eq!(found, Ok("/teams/payments/LOG_LEVEL".to_owned()));
        let in_root = parse_key("/greeting").expect("a key of the root namespace");
        assert!(in_root.namespace.is_root());
    }

    #[test]
    fn key_named_like_suffix_round_trips() {
        let namespace = NamespacePath::parse("/shop").expect("a path");
        for name in [
            "a",
            "a:b",
            "a:meta",
            "a:diff",
            "a:key",
            ":key:meta",
            "a%3Ameta",
            "r[0] ?#+ü",
            "...",
        ] {
            let target = KeyTarget {
                namespace: namespace.clone(),
                key: ConfigKey::parse(name).expect("a key"),
            };
            let plain = key_path(&namespace, &target.key);
            let meta = suffixed_path(&namespace, &target.key, META_SUFFIX);
            // As our client sends it, as a generated client sends it, and as a proxy may forward it.
            for (from, to) in [("", ""), (":", "%3A"), ("%3A", ":")] {
                let (plain, meta) = (plain.replace(from, to), meta.replace(from, to));
                assert_eq!(parse_key(&plain).as_ref(), Ok(&target), "{plain}");
                assert_eq!(parse_suffixed_key(&plain, META_SUFFIX), Ok(None), "{plain}");
                assert_eq!(
                    parse_suffixed_key(&meta, META_SUFFIX),
                    Ok(Some(target.clone())),
                    "{meta}"
                );
            }
        }
    }

    #[test]
    fn stripped_path_starts_with_slash() {
        assert_eq!(strip_route_prefix("/api/v1/config", "/api/v1/config"), "/");
        assert_eq!(strip_route_prefix("/api/v1/config/", "/api/v1/config"), "/");
        assert_eq!(strip_route_prefix("/api/v1/config/a/b", "/api/v1/config"), "/a/b");
    }

    #[test]
    fn malformed_path_problem_names_field_and_rule() {
        for bad in [
            "/a/../b",
            "/a//b",
            "//b",
            "/a/%2e%2e/b",
            "/a%2Fb/c",
            "/a/b%20",
            "/a/%2e%2e",
            "/a/b%2Fc",
            "/a/100%",
            "/a/%ff",
            "/a/b%00",
            "/a/b:meta",
            "/a/b%3Adiff",
            "/a/",
            "/\u{e9}/b",
            "/A/b",
        ] {
            let problem = parse_key(bad).expect_err(bad);
            assert_eq!(problem.kind(), Some(ProblemType::InvalidPath), "{bad}");
            assert!(problem.field.is_some() && problem.limit.is_some(), "{bad}");
        }
    }
}
