//! Helpers that run `kubectl confman` as a demo user.

use anyhow::Context as _;

use super::DemoContext;

/// `key` is qualified, as in `payments/api-version`. Returns the name of the request.
pub(super) fn submit(
    demo: &DemoContext<'_>,
    user: &str,
    (key, value): (&str, &str),
    reason: &str,
) -> anyhow::Result<String> {
    let printed = demo.run_as(user, &["confman", "submit", key, value, "--reason", reason])?;
    parse_request_name(&printed)
}

pub(super) fn parse_request_name(printed: &str) -> anyhow::Result<String> {
    let name = printed.lines().last().and_then(|line| line.split_once(": "));
    let (name, _) = name.with_context(|| format!("no request is named in {printed:?}"))?;
    Ok(name.to_owned())
}

/// Returns the published version.
pub(super) fn approve(demo: &DemoContext<'_>, user: &str, request: &str) -> anyhow::Result<u64> {
    let printed = demo.approve_as(user, request)?;
    let version = printed.rsplit_once("published as version ");
    let version = version.and_then(|(_, version)| {
        version
            .split(|letter: char| !letter.is_ascii_digit())
            .next()?
            .parse()
            .ok()
    });
    version.with_context(|| format!("{request} is not published: {printed}"))
}

pub(super) fn expect_approval_rejected(demo: &DemoContext<'_>, user: &str, request: &str) -> anyhow::Result<String> {
    match demo.approve_as(user, request) {
        Ok(_) => anyhow::bail!("this was accepted, and must not be"),
        Err(rejection) => Ok(rejection.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_name_is_parsed_from_output() -> anyhow::Result<()> {
        let printed = "rate-limit-bfaff737: 0 of 1 approvals; user:bob can approve\n";
        assert_eq!(parse_request_name(printed)?, "rate-limit-bfaff737");
        assert!(parse_request_name("nothing").is_err());
        Ok(())
    }
}
