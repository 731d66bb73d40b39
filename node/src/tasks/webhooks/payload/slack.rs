//! Renders a message for a Slack incoming webhook.
//!
//! Fields are `plain_text`, in which Slack interprets neither mrkdwn nor mentions. The notification fallback escapes
//! `&`, `<` and `>` as Slack requires, which neutralises `<!channel>`, `<@U1>` and links.

use serde_json::{Value, json};

use super::{CHANGE_LABEL, EventDetails, Link, PULL_REQUEST_LABEL};

pub(super) fn render_body(details: &EventDetails, links: &[Link]) -> Value {
    let labelled = details.labelled_fields();
    let plain = |text: String| json!({"type": "plain_text", "text": text, "emoji": false});
    // A section holds at most ten fields, so changes and pull requests get separate sections.
    let (changes, fields): (Vec<_>, Vec<_>) = labelled.iter().partition(|(name, _)| *name == CHANGE_LABEL);
    let (pulls, fields): (Vec<_>, Vec<_>) = fields.into_iter().partition(|(name, _)| *name == PULL_REQUEST_LABEL);
    let pulls: Vec<_> = pulls.iter().map(|(name, text)| format!("{name}: {text}")).collect();
    let fields: Vec<_> = fields
        .iter()
        .map(|(name, text)| plain(format!("{name}: {text}")))
        .collect();
    let changes: Vec<_> = changes.iter().map(|(_, text)| text.as_str()).collect();
    let summary = labelled
        .iter()
        .filter(|(name, _)| matches!(*name, "Namespace" | "Key" | "By"));
    let summary: Vec<_> = summary.map(|(_, text)| escape(text)).collect();
    let mut blocks = vec![
        json!({"type": "header", "text": plain(details.title().to_owned())}),
        json!({"type": "section", "fields": fields}),
    ];
    for text in [changes.join("\n"), pulls.join("\n")] {
        if !text.is_empty() {
            blocks.push(json!({"type": "section", "text": plain(text)}));
        }
    }
    // Use a link, since a button would need a Slack app to handle the interaction.
    for Link { text, url } in links {
        blocks.push(json!({"type": "section", "text": {"type": "mrkdwn", "text": format!("<{url}|{text}>")}}));
    }
    json!({
        "text": format!("{}: {}", details.title(), summary.join(" ")),
        "mrkdwn": false,
        "unfurl_links": false,
        "unfurl_media": false,
        "blocks": blocks,
    })
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}
