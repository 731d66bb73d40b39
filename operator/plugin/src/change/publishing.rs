//! The flags for a request's publishing options: its undo window, schedule, urgency, expiry and standby name.

use confman_api::ids::{Period, StandbyName, Timestamp};
use confman_api::publish_request::PublishingOptions;
use serde_json::{Value, json};

/// The publishing options of a request, which reviewers approve together with its values.
#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub(crate) struct PublishingFlags {
    /// How long after publishing you or any reviewer can undo the change without a review, such as 1h; 0s for no undo.
    /// Default: the namespace's default undo window.
    #[arg(long, value_name = "DURATION", value_parser = Period::parse)]
    pub(crate) undo_window: Option<Period>,
    /// Undo the change automatically if its rollout or watch fails within the undo window.
    #[arg(long)]
    pub(crate) auto_undo: bool,
    /// Publish no earlier than this time, as `YYYY-MM-DDThh:mm:ssZ`, or this long from now, such as 1h. Default: once approved.
    #[arg(long, value_name = "TIME", value_parser = parse_future_time)]
    pub(crate) publish_at: Option<Timestamp>,
    /// Go ahead of other changes in a rollout, soak only briefly, and pass a freeze that you and the approvers could
    /// lift.
    #[arg(long)]
    pub(crate) urgent: bool,
    /// Take the change back this long after publishing, such as 1h. With --standby, the longest activation.
    #[arg(long, value_name = "DURATION", value_parser = Period::parse)]
    pub(crate) expires_after: Option<Period>,
    /// Publish nothing on approval; any reviewer can then activate the change under this name.
    #[arg(long, value_name = "NAME", value_parser = StandbyName::parse, conflicts_with = "publish_at")]
    pub(crate) standby: Option<StandbyName>,
    /// How long after submission the standby change can be activated. Default: 90d.
    #[arg(long, value_name = "DURATION", value_parser = Period::parse, requires = "standby")]
    pub(crate) available_for: Option<Period>,
}

impl PublishingFlags {
    /// Writes the options into `spec`, the JSON spec of a `PublishRequest` or `ConfigSet`.
    pub(crate) fn add_to_spec(self, spec: &mut Value) {
        spec["undoWindow"] = json!(self.undo_window);
        spec["autoUndo"] = json!(self.auto_undo);
        spec["publishAt"] = json!(self.publish_at);
        spec["urgent"] = json!(self.urgent);
        spec["expiresAfter"] = json!(self.expires_after);
        spec["standby"] = json!(self.standby);
        spec["availableFor"] = json!(self.available_for);
    }

    /// Fills in the options that were not given from `earlier`, except for a time that has passed.
    pub(crate) fn or(self, earlier: PublishingOptions) -> PublishingOptions {
        PublishingOptions {
            undo_window: self.undo_window.or(earlier.undo_window),
            auto_undo: self.auto_undo || earlier.auto_undo,
            publish_at: self.publish_at.or(earlier.publish_at.filter(|time| *time > now())),
            urgent: self.urgent || earlier.urgent,
            expires_after: self.expires_after.or(earlier.expires_after),
            standby: self.standby.or(earlier.standby),
            available_for: self.available_for.or(earlier.available_for),
        }
    }

    /// Returns whether the change is scheduled or on standby, so that what is live now cannot make it unnecessary.
    pub(crate) const fn is_for_later(self) -> bool {
        self.publish_at.is_some() || self.standby.is_some()
    }
}

impl From<PublishingFlags> for PublishingOptions {
    fn from(options: PublishingFlags) -> Self {
        Self {
            undo_window: options.undo_window,
            auto_undo: options.auto_undo,
            publish_at: options.publish_at,
            urgent: options.urgent,
            expires_after: options.expires_after,
            standby: options.standby,
            available_for: options.available_for,
        }
    }
}

impl From<PublishingOptions> for PublishingFlags {
    fn from(options: PublishingOptions) -> Self {
        Self {
            undo_window: options.undo_window,
            auto_undo: options.auto_undo,
            publish_at: options.publish_at,
            urgent: options.urgent,
            expires_after: options.expires_after,
            standby: options.standby,
            available_for: options.available_for,
        }
    }
}

pub(crate) fn now() -> Timestamp {
    Timestamp::from_millis(jiff::Timestamp::now().as_millisecond())
}

/// Parses a time, or a duration from now.
pub(crate) fn parse_future_time(text: &str) -> Result<Timestamp, String> {
    parse_time_after(text, now())
}

/// Parses a time, a date for its start in UTC, or a duration before now.
pub(crate) fn parse_past_time(text: &str) -> Result<Timestamp, String> {
    if let Ok(period) = Period::parse(text) {
        return Ok(Timestamp::from_millis(
            now().as_millis() - i64::from(period.as_secs()) * 1000,
        ));
    }
    let time = Timestamp::parse(text).or_else(|_| Timestamp::parse(&format!("{text}T00:00:00Z")));
    time.map_err(|_| "give a time like 2026-03-01T12:00:00Z, a date like 2026-03-01, or a duration like 1h".to_owned())
}

fn parse_time_after(text: &str, start: Timestamp) -> Result<Timestamp, String> {
    let relative = Period::parse(text).map(|period| period.end_from(start));
    match relative.or_else(|_| Timestamp::parse(text)) {
        Ok(time) if time > start => Ok(time),
        Ok(_) => Err("it is in the past; give a later time".to_owned()),
        Err(_) => Err("give a time like YYYY-MM-DDThh:mm:ssZ, or a duration like 90m".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_is_absolute_or_relative_and_in_the_future() {
        let start = Timestamp::parse("2026-01-02T03:00:00Z").expect("a time");
        let parse = |text: &str| parse_time_after(text, start).map(|time| time.to_string());
        for text in ["1h30m", "90m", "2026-01-02T05:30:00+01:00"] {
            assert_eq!(parse(text).as_deref(), Ok("2026-01-02T04:30:00.000Z"), "{text}");
        }
        for text in ["", "0s", "-1h", "1", "tomorrow", "2026-01-02T03:00:00Z"] {
            assert!(parse(text).is_err(), "{text}");
        }
    }
}
