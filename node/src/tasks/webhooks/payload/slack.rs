//! Renders a message for a Slack incoming webhook.
//!
//! Fields are `plain_text`, in which Slack interprets neither mrkdwn nor mentions. The notification fallback escapes
//! `&`, `<` and `>` as Slack requires, which neutralises `<!channel>`, `<@U1>` and links.

use serde_json::{Value, json};

use super::{CHANGE_LABEL, EventDetails, Link, PULL_REQUEST_LABEL, REASON_LABEL};

pub(super) fn render_body(details: &EventDetails, title: &str, links: &[Link]) -> Value {
    let labelled = details.labelled_fields();
    let plain = |text: String| json!({"type": "plain_text", "text": text, "emoji": false});

    let mut fields = Vec::new();
    // A section holds at most ten fields, so these get sections of their own.
    let mut reason = String::new();
    let mut changes = Vec::new();
    let mut pulls = Vec::new();
    for (name, text) in &labelled {
        let line = format!("{name}: {text}");
        match *name {
            REASON_LABEL => reason = line,
            CHANGE_LABEL => changes.push(text.as_str()),
            PULL_REQUEST_LABEL => pulls.push(line),
            _ => fields.push(plain(line)),
        }
    }

    let summary = labelled
        .iter()
        .filter(|(name, _)| matches!(*name, "Namespace" | "Key" | "By"));
    let summary: Vec<_> = summary.map(|(_, text)| escape(text)).collect();

    let mut blocks = vec![
        json!({"type": "header", "text": plain(title.to_owned())}),
        json!({"type": "section", "fields": fields}),
    ];
    for text in [reason, changes.join("\n"), pulls.join("\n")] {
        if !text.is_empty() {
            blocks.push(json!({"type": "section", "text": plain(text)}));
        }
    }
    // Use a link, since a button would need a Slack app to handle the interaction.
    for Link { text, url } in links {
        blocks.push(json!({"type": "section", "text": {"type": "mrkdwn", "text": format!("<{url}|{text}>")}}));
    }

    json!({
        "text": format!("{title}: {}", summary.join(" ")),
        "mrkdwn": false,
        "unfurl_links": false,
        "unfurl_media": false,
        "blocks": blocks,
    })
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}
