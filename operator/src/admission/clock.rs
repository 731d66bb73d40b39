//! A second opinion on the time. Stamp keys end by the clock, and a key that was dropped cannot be had again: a replica whose clock is
//! months ahead would leave none that a cluster knows.

use anyhow::Context as _;
use http::header::DATE;
use jiff::fmt::rfc2822::DateTimeParser;
use jiff::{SignedDuration, Timestamp};
use kube::Client;
use kube::client::Body;

/// Far more than an answer takes, and far less than the day that keys leave for clocks that differ.
const MAX_CLOCK_SKEW: SignedDuration = SignedDuration::from_hours(1);

/// Fails unless the API server agrees with `own`, by the `Date` of an answer (RFC 9110, section 6.6.1).
pub(super) async fn check_against_api_server(client: &Client, local: Timestamp) -> anyhow::Result<()> {
    let request = http::Request::get("/version").body(Body::empty())?;
    let response = client.send(request).await.context("ask the API server for the time")?;
    let date = response
        .headers()
        .get(DATE)
        .context("the answer of the API server has no Date")?;
    check_skew(local, date.as_bytes())
}

fn check_skew(own: Timestamp, date: &[u8]) -> anyhow::Result<()> {
    let theirs = DateTimeParser::new()
        .parse_timestamp(date)
        .context("read the Date of the API server")?;
    anyhow::ensure!(
        own.duration_since(theirs).abs() <= MAX_CLOCK_SKEW,
        "the stamp keys are left as they are: the clock of this pod says {own:.0} and that of the API server {theirs}. Set the clock \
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
