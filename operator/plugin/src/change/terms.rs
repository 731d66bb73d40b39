//! Command-line options for a request's terms: its undo window, automatic undo and schedule.

use confman_api::ids::{Period, Timestamp};
use confman_api::publish_request::Terms;
use serde_json::{Value, json};

/// The terms of a request, which reviewers approve together with its values.
#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub(crate) struct TermOptions {
    /// How long after publishing you or any publisher can undo the change without a review, such as 1h; 0s for no undo.
    /// Default: the namespace's default undo window.
    #[arg(long, value_name = "DURATION", value_parser = Period::parse)]
    pub(crate) undo_window: Option<Period>,
    /// Undo the change automatically if its rollout or watch fails within the undo window.
    #[arg(long)]
    pub(crate) auto_undo: bool,
    /// Publish no earlier than this time, such as 2027-03-01T06:00:00Z. Default: once approved.
    #[arg(long, value_name = "TIME", value_parser = parse_future_time)]
    pub(crate) publish_at: Option<Timestamp>,
}

impl TermOptions {
    /// Writes the terms into `spec`, the JSON spec of a `PublishRequest` or `ConfigSet`.
    pub(crate) fn add_to_spec(self, spec: &mut Value) {
        spec["undoWindow"] = json!(self.undo_window);
        spec["autoUndo"] = json!(self.auto_undo);
        spec["publishAt"] = json!(self.publish_at);
    }
}

impl From<TermOptions> for Terms {
    fn from(options: TermOptions) -> Self {
        Self {
            undo_window: options.undo_window,
            auto_undo: options.auto_undo,
            publish_at: options.publish_at,
        }
    }
}

impl From<Terms> for TermOptions {
    fn from(terms: Terms) -> Self {
        Self {
            undo_window: terms.undo_window,
            auto_undo: terms.auto_undo,
            publish_at: terms.publish_at,
        }
    }
}

pub(crate) fn now() -> Timestamp {
    Timestamp::from_millis(jiff::Timestamp::now().as_millisecond())
}

fn parse_future_time(text: &str) -> Result<Timestamp, String> {
    match Timestamp::parse(text).map_err(|error| error.to_string())? {
        time if time <= now() => Err("it is in the past; give a later time".to_owned()),
        time => Ok(time),
    }
}
