//! Renders an Adaptive Card for a Microsoft Teams workflow ("when a webhook request is received").
//!
//! Fields are text runs, in which Teams does not interpret Markdown. Mentions need an `msteams` entity, which is never
//! sent. Date functions (`{{DATE(…)}}`) are neutralised by inserting spaces.

use serde_json::{Value, json};

use super::{EventDetails, Link};

pub(super) fn render_body(details: &EventDetails, title: &str, links: &[Link]) -> Value {
    let heading = json!({
        "type": "TextBlock",
        "text": title,
        "size": "Medium",
        "weight": "Bolder",
        "wrap": true,
    });
    let rows = details.labelled_fields().into_iter().map(|(name, text)| {
        json!({
            "type": "RichTextBlock",
            "spacing": "Small",
            "inlines": [
                {"type": "TextRun", "text": format!("{name}: "), "weight": "Bolder"},
                {"type": "TextRun", "text": escape(&text)},
            ],
        })
    });
    let card: Vec<_> = std::iter::once(heading).chain(rows).collect();
    let mut content = json!({
        "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
        "type": "AdaptiveCard",
        "version": "1.4",
        "body": card,
    });
    if !links.is_empty() {
        let to_action = |link: &Link| json!({"type": "Action.OpenUrl", "title": link.text, "url": link.url});
        content["actions"] = links.iter().map(to_action).collect();
    }
    json!({
        "type": "message",
        "attachments": [{
            "contentType": "application/vnd.microsoft.card.adaptive",
            "content": content,
        }],
    })
}

fn escape(text: &str) -> String {
    text.replace('{', "{ ").replace('<', "< ")
}
