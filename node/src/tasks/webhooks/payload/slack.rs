//! A message for an incoming webhook of Slack.
//!
//! Facts are `plain_text`, in which Slack reads neither mrkdwn nor mentions. The fallback for notifications is escaped as
//! Slack asks for (`&`, `<`, `>`), which takes the brackets from `<!channel>`, `<@U1>` and links.

use serde_json::{Value, json};

use super::{CHANGE, EventFacts, LINK_TEXT};

pub(super) fn body(facts: &EventFacts, link: Option<&str>) -> Value {
    let lines = facts.lines();
    let plain = |text: String| json!({"type": "plain_text", "text": text, "emoji": false});
    // A section has at most ten fields, so changes get one of their own.
    let (changes, fields): (Vec<_>, Vec<_>) = lines.iter().partition(|(name, _)| *name == CHANGE);
    let fields: Vec<_> = fields
        .iter()
        .map(|(name, text)| plain(format!("{name}: {text}")))
        .collect();
    let changes: Vec<_> = changes.iter().map(|(_, text)| text.as_str()).collect();
    let place = lines
        .iter()
        .filter(|(name, _)| matches!(*name, "Namespace" | "Key" | "By"));
    let place: Vec<_> = place.map(|(_, text)| escaped(text)).collect();
    let mut blocks = vec![
        json!({"type": "header", "text": plain(facts.title().to_owned())}),
        json!({"type": "section", "fields": fields}),
    ];
    if !changes.is_empty() {
        blocks.push(json!({"type": "section", "text": plain(changes.join("\n"))}));
    }
    // A link, since a button would need an app that answers interactions.
    let link = link.map(|link| json!({"type": "mrkdwn", "text": format!("<{link}|{LINK_TEXT}>")}));
    blocks.extend(link.map(|text| json!({"type": "section", "text": text})));
    json!({
        "text": format!("{}: {}", facts.title(), place.join(" ")),
        "mrkdwn": false,
        "unfurl_links": false,
        "unfurl_media": false,
        "blocks": blocks,
    })
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}
