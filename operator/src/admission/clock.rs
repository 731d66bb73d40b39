//! Checks the local clock against the API server's before stamp keys are rotated. Keys expire by the clock and dropping
//! one is irreversible, so a replica that is months ahead would discard every key that the clusters know.

use anyhow::Context as _;
use http::header::DATE;
use jiff::fmt::rfc2822::DateTimeParser;
use jiff::{SignedDuration, Timestamp};
use kube::Client;
use kube::client::Body;

/// Largest tolerated difference from the API server's clock. Far above the latency of a request, and far below the one
/// day of skew that key lifetimes allow for.
const MAX_CLOCK_SKEW: SignedDuration = SignedDuration::from_hours(1);

/// Fails if `local` is too far from the `Date` header of an API server response (RFC 9110, section 6.6.1).
pub(super) async fn check_against_api_server(client: &Client, local: Timestamp) -> anyhow::Result<()> {
    let request = http::Request::get("/version").body(Body::empty())?;
    let response = client.send(request).await.context("ask the API server for the time")?;
    let date = response
        .headers()
        .get(DATE)
        .context("the answer of the API server has no Date")?;
    check_skew(local, date.as_bytes())
}

fn check_skew(local: Timestamp, date: &[u8]) -> anyhow::Result<()> {
    let server_time = DateTimeParser::new()
        .parse_timestamp(date)
        .context("read the Date of the API server")?;
    anyhow::ensure!(
        local.duration_since(server_time).abs() <= MAX_CLOCK_SKEW,
        "the stamp keys are left as they are: the clock of this pod says {local:.0} and that of the API server {server_time}. Set the clock \
         of the machine that is wrong"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clock_skew_over_one_hour_is_rejected() {
        let check = |own: &str| check_skew(own.parse().expect("a time"), b"Thu, 01 Jan 2026 12:00:00 GMT");
        assert!(check("2026-01-01T12:59:00Z").is_ok());
        for wrong in ["2026-04-01T12:00:00Z", "2026-01-01T10:59:00Z"] {
            let message = check(wrong).expect_err(wrong).to_string();
            assert!(
                message.contains(wrong) && message.contains("2026-01-01T12:00:00Z"),
                "{message}"
            );
        }
    }
}
