//! Renders a message for a Slack incoming webhook.
//!
//! Fields are `plain_text`, in which Slack interprets neither mrkdwn nor mentions. The notification fallback escapes
//! `&`, `<` and `>` as Slack requires, which neutralises `<!channel>`, `<@U1>` and links.

use serde_json::{Value, json};

use super::{CHANGE_LABEL, EventDetails, LINK_TEXT};

pub(super) fn render_body(details: &EventDetails, link: Option<&str>) -> Value {
    let lines = details.labelled_fields();
    let plain = |text: String| json!({"type": "plain_text", "text": text, "emoji": false});
    // A section holds at most ten fields, so changes get a separate section.
    let (changes, fields): (Vec<_>, Vec<_>) = lines.iter().partition(|(name, _)| *name == CHANGE_LABEL);
    let fields: Vec<_> = fields
        .iter()
        .map(|(name, text)| plain(format!("{name}: {text}")))
        .collect();
    let changes: Vec<_> = changes.iter().map(|(_, text)| text.as_str()).collect();
    let summary = lines
        .iter()
        .filter(|(name, _)| matches!(*name, "Namespace" | "Key" | "By"));
    let summary: Vec<_> = summary.map(|(_, text)| escape(text)).collect();
    let mut blocks = vec![
        json!({"type": "header", "text": plain(details.title().to_owned())}),
        json!({"type": "section", "fields": fields}),
    ];
    if !changes.is_empty() {
        blocks.push(json!({"type": "section", "text": plain(changes.join("\n"))}));
    }
    // Use a link, since a button would need a Slack app to handle the interaction.
    let link = link.map(|link| json!({"type": "mrkdwn", "text": format!("<{link}|{LINK_TEXT}>")}));
    blocks.extend(link.map(|text| json!({"type": "section", "text": text})));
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
