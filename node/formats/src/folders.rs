//! What an import with `--flatten /` does for Consul's readers, which know only paths and text.

use confman_core::setting_name::{FOLDER_SEPARATOR, to_stored};

use crate::message::Message;
use crate::options::ArrayStyle;
use crate::tree::Node;

const TRAEFIK_SECTIONS: [&str; 5] = ["http", "tcp", "udp", "tls", "traefik"];
/// Traefik sorts indexes as text, which keeps the order of only this many items.
const TRAEFIK_ORDERED_ITEMS: usize = 10;

/// Returns `true` for a name such as `db/url`. The slashes of `/api/**` and `[text/html]` are no folders.
pub(crate) fn is_path(name: &str) -> bool {
    let is_folder = |segment: &str| !segment.is_empty() && segment.contains('[') == segment.contains(']');
    name.contains('/') && name.split('/').all(is_folder)
}

/// Returns `name` as it is stored when names are joined with `separator`.
pub(crate) fn stored_name(name: &str, separator: &str) -> String {
    if separator == FOLDER_SEPARATOR && is_path(name) {
        to_stored(name).into_owned()
    } else {
        name.to_owned()
    }
}

fn is_in_traefik_section(name: &str) -> bool {
    let section = name.split_once(FOLDER_SEPARATOR);
    section.is_some_and(|(section, _)| TRAEFIK_SECTIONS.contains(&section))
}

/// Returns a warning if the value `text` of the key `name` works only while Traefik reads it from a file.
pub(crate) fn check_text(name: &str, text: &str) -> Option<Message> {
    if !is_in_traefik_section(name) {
        return None;
    }
    let is_template = text.split_once("{{").is_some_and(|(_, rest)| rest.contains("}}"));
    let problem = if is_template {
        "Traefik fills in templates only in files; write the resulting value"
    } else if text.ends_with("@file") {
        "Traefik does not look for a name with @file among keys; remove @file if that name is imported too"
    } else {
        return None;
    };
    Some(Message::warning(problem))
}

/// Returns a warning if a reader of folders would not get the list `name` as the file has it.
pub(crate) fn check_list(name: &str, items: &[Node], arrays: ArrayStyle) -> Option<Message> {
    let is_for_traefik = is_in_traefik_section(name);
    let has_comma = |item: &Node| item.value.scalar_text().is_some_and(|text| text.contains(','));
    if arrays == ArrayStyle::Keep && !items.is_empty() {
        let message = Message::warning("Consul's readers get this list as JSON text");
        Some(message.suggest("arrays", "index", "makes a key of each item, as Traefik needs"))
    } else if is_for_traefik && items.iter().any(has_comma) {
        let text = "Traefik splits a list's items at commas when it reads keys; write the item without one";
        Some(Message::warning(text))
    } else if is_for_traefik && items.len() > TRAEFIK_ORDERED_ITEMS {
        let text = "Traefik puts item 10 before item 2 when it reads keys; if the order matters, write a list of names \
                    as one text with commas";
        Some(Message::warning(text))
    } else {
        None
    }
}
