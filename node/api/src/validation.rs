//! Validation of request bodies with `garde`, before a handler sees them.
//!
//! Only rules about the shape of a body belong here. Rules about replicated state stay in `confman-core`, where a library
//! upgrade cannot make replicas disagree.

use std::num::NonZeroU16;

use garde::{Error, Validate};

use crate::problem::{Problem, ProblemType};

/// Separates the problem's `detail` from its `limit` in a `garde` error, which has only one message.
const LIMIT_SEPARATOR: &str = "; expected ";
/// Longest peer address in bytes.
const MAX_ADDRESS_BYTES: usize = 260;

/// Checks the `garde` rules of `body`, and returns the first violation as a problem.
#[expect(clippy::result_large_err, reason = "a problem is the response of a handler")]
pub fn validate(body: &impl Validate<Context = ()>) -> Result<(), Problem> {
    let violations = body.validate().err();
    let Some((path, error)) = violations.as_ref().and_then(|report| report.iter().next()) else {
        return Ok(());
    };
    let field = to_camel_case(&path.to_string());
    let invalid = |detail: &str| Problem::new(ProblemType::InvalidBody, format!("{field}: {detail}")).field(&field);
    Err(match error.message().split_once(LIMIT_SEPARATOR) {
        Some((detail, limit)) => invalid(detail).limit(limit),
        None => invalid(error.message()),
    })
}

/// Converts the Rust field path that `garde` reports to the camelCase of the body.
fn to_camel_case(path: &str) -> String {
    let mut words = path.split('_');
    let mut name = words.next().unwrap_or_default().to_owned();
    for word in words {
        let mut letters = word.chars();
        name.extend(letters.next().map(|first| first.to_ascii_uppercase()));
        name.extend(letters);
    }
    name
}

/// Parses a decimal node ID, which is never 0.
pub fn parse_node_id(text: &str) -> Option<u64> {
    text.parse().ok().filter(|id| *id > 0)
}

/// A `garde` rule that checks that `text` is a decimal node ID.
#[expect(clippy::trivially_copy_pass_by_ref, reason = "garde passes its context by reference")]
pub(crate) fn node_id(text: &str, (): &()) -> garde::Result {
    parse_node_id(text).map(drop).ok_or_else(|| {
        Error::new(format!(
            "it is a node id as the cluster status shows it{LIMIT_SEPARATOR}a decimal number in quotes"
        ))
    })
}

/// Checks that `address` has the form `host:port`, without resolving it.
pub(crate) fn check_peer_address(address: &str) -> garde::Result {
    let is_address = address
        .rsplit_once(':')
        .is_some_and(|(host, port)| !host.is_empty() && port.parse::<NonZeroU16>().is_ok());
    if is_address && address.len() <= MAX_ADDRESS_BYTES {
        return Ok(());
    }
    Err(Error::new(format!(
        "it is the address that peers reach the node at{LIMIT_SEPARATOR}host:port, at most {MAX_ADDRESS_BYTES} bytes"
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Validate)]
    struct Example {
        #[garde(inner(length(bytes, max = 2)))]
        on_behalf_of: Vec<String>,
    }

    #[test]
    fn problem_names_field_in_camel_case() {
        let on_behalf_of = vec!["é".to_owned(), "éé".to_owned()];
        let problem = validate(&Example { on_behalf_of }).expect_err("four bytes");
        assert_eq!(problem.kind(), Some(ProblemType::InvalidBody));
        assert_eq!(problem.field.as_deref(), Some("onBehalfOf[1]"));
    }
}
