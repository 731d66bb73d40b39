//! Reads the key-values of Azure App Configuration: a `kvset` export, `az appconfig kv list`, or a page of the REST API.

use std::collections::BTreeSet;

use confman_core::setting_name::FOLDER_SEPARATOR;

use super::{json, vault_references};
use crate::folders;
use crate::message::{Message, Report, excerpt};
use crate::options::Options;
use crate::resolve::deduplicate;
use crate::syntax::ParseError;
use crate::tree::{Members, Node, ParseBudget, Path, Value};

/// Azure's tools write this for "no label".
const NO_LABEL: &str = r"\0";
const NEXT_PAGE: &str = "@nextLink";
const FEATURE_FLAG_PREFIX: &str = ".appconfig.featureflag/";
/// The prefix of the media types that have a special meaning for Azure's clients.
const RESERVED_TYPES: &str = "application/vnd.microsoft.appconfig.";

fn text_of<'n>(item: &'n Node, field: &str) -> &'n str {
    let text = item.member(field).and_then(|node| node.value.scalar_text());
    text.unwrap_or_default()
}

fn content_type(item: &Node) -> Option<&Node> {
    item.member("content_type").or_else(|| item.member("contentType"))
}

fn label_of(item: &Node) -> &str {
    match text_of(item, "label") {
        "" | "\0" => NO_LABEL,
        label => label,
    }
}

/// Returns the key-values of `document`, if it is an export.
pub(crate) fn find_items<'d>(document: &'d Node, options: &Options, report: &mut Report) -> Option<&'d [Node]> {
    let is_wrapped = document.has_only(&["items", "etag", NEXT_PAGE]);
    let list = if is_wrapped {
        document.member("items")?
    } else {
        document
    };
    let Value::List(items) = &list.value else {
        return None;
    };
    let any_has = |field: &str| items.iter().any(|item| item.member(field).is_some());
    if !any_has("value") || items.iter().any(|item| item.member("key").is_none()) {
        return None;
    }
    // An application's own `items` may have keys, values and labels too.
    let is_certain = items.iter().any(|item| content_type(item).is_some()) || (!is_wrapped && any_has("label"));
    if !is_certain && options.label.is_none() {
        if is_wrapped {
            let message = Message::warning("read as an ordinary list, but it looks like key-values from Azure");
            let message = message.at_line(list.line).for_key("items");
            report.add(message.suggest_option("label", r"makes a key of each item; '\0' is those without a label"));
        }
        return None;
    }
    if !text_of(document, NEXT_PAGE).is_empty() {
        report.add(Message::warning(
            "this is one page of a longer listing; `az appconfig kv list --all` gives all",
        ));
    }
    Some(items.as_slice())
}

/// Returns the key-values of one label, without the `prefix` option in their names.
pub(crate) fn read_members(items: &[Node], options: &Options, report: &mut Report) -> Result<Members, Message> {
    let label = select_label(items, options)?;
    let prefix = options.prefix.as_deref().unwrap_or_default();
    let separator = options.flatten.as_deref().unwrap_or_default();

    let mut members = Members::new();
    let mut budget = ParseBudget::default();
    let mut others = 0_usize;
    let mut has_tags = false;
    for item in items {
        let key = text_of(item, "key");
        let Some(name) = key.strip_prefix(prefix).filter(|_| label_of(item) == label) else {
            others += 1;
            continue;
        };
        if name.starts_with('/') {
            let message = Message::error("a key cannot start with /")
                .at_line(item.line)
                .for_key(key);
            return Err(message.suggest_option("prefix", "removes the start of each name, such as /application/"));
        }

        match read_value(item, report) {
            Ok(mut node) => {
                place(&mut node, item.line, 0, &mut budget)?;
                deduplicate(&mut node, Path::Root(name), options, report);
                members.push((folders::stored_name(name, separator), node));
            }
            Err(message) => {
                report.add(message.at_line(item.line).for_key(key));
                report.skipped_names.push(folders::stored_name(name, separator));
            }
        }

        let tags = item.member("tags").map(|tags| &tags.value);
        has_tags |= matches!(tags, Some(Value::Map(tags)) if !tags.is_empty());
    }

    if let Some((name, node)) = members.iter().find(|(name, _)| name.contains(FOLDER_SEPARATOR)) {
        let message = Message::warning("Azure's clients get such names with : in place of each slash");
        report.add(message.at_line(node.line).for_key(name));
    }
    if label != NO_LABEL {
        let text = format!(
            "clients that ask for the label {} read the child namespace of that name",
            excerpt(label)
        );
        report.add(Message::note(text));
    }
    if others > 0 {
        report.add(Message::note(format!(
            "keys with another label or prefix, left out: {others}"
        )));
    }
    if has_tags {
        report.add(Message::note("Azure's tags are not kept"));
    }

    Ok(members)
}

fn select_label<'i>(items: &'i [Node], options: &Options) -> Result<&'i str, Message> {
    let labels: BTreeSet<&str> = items.iter().map(label_of).collect();
    let selected = match options.label.as_deref() {
        Some("") => labels.get(NO_LABEL),
        Some(label) => labels.get(label),
        None => labels.first().filter(|_| labels.len() == 1),
    };
    if let Some(label) = selected.copied() {
        return Ok(label);
    }
    let labels: Vec<&str> = labels.into_iter().collect();
    let text = format!(
        "a namespace takes one of the file's labels: {}",
        excerpt(&labels.join(", "))
    );
    Err(Message::error(text).suggest_option("label", r"chooses it; '\0' is the keys without a label"))
}

/// Returns the value as Azure's clients read it, or the message that says why the key is not imported.
fn read_value(item: &Node, report: &mut Report) -> Result<Node, Message> {
    let key = text_of(item, "key");
    let declared = content_type(item).and_then(|node| node.value.scalar_text());
    let media_type = declared.and_then(|text| text.split(';').next()).unwrap_or_default();
    let media_type = media_type.trim().to_ascii_lowercase();

    if key.starts_with(FEATURE_FLAG_PREFIX) {
        let text = "left out, because Confman serves no Azure feature flags; set it as an ordinary key, such as \
                    FeatureManagement:NAME";
        return Err(Message::warning(text));
    }

    match media_type.strip_prefix(RESERVED_TYPES) {
        Some("keyvaultref+json") => {
            let text = "this Key Vault reference needs a uri such as https://VAULT.vault.azure.net/secrets/NAME";
            let reference = read_reference(text_of(item, "value")).ok_or_else(|| Message::error(text))?;
            let note = Message::note(vault_references::describe(&reference));
            report.add(note.at_line(item.line).for_key(key));
            return Ok(Node::new(item.line, Value::Text(reference)));
        }
        Some("snapshot-ref+json") => {
            return Err(Message::warning(
                "left out, because it refers to a snapshot; export and import that too",
            ));
        }
        Some(_) | None => {}
    }

    let value = item.member("value").map_or(Value::Null, |node| node.value.clone());
    let subtype = media_type.strip_prefix("application/").unwrap_or_default();
    if let Value::Text(text) = &value
        && subtype.split('+').any(|part| part == "json")
    {
        if let Ok(Some(parsed)) = json::read(text) {
            return Ok(parsed);
        }
        let message = Message::warning("kept as text, because it is not the JSON that its content type promises");
        report.add(message.at_line(item.line).for_key(key));
    }

    let mut node = Node::new(item.line, value);
    // With `--fields`, a listing may lack the content types.
    if content_type(item).is_none() {
        vault_references::convert(key, &mut node, report);
    }
    Ok(node)
}

/// Converts `{"uri": …}` to the reference that the nodes serve as that URI.
fn read_reference(text: &str) -> Option<String> {
    let document = json::read(text).ok()??;
    vault_references::from_uri(text_of(&document, "uri"))
}

/// Gives JSON from inside a string the `line` of its key-value, and counts it towards the limits of the whole file.
fn place(node: &mut Node, line: usize, depth: usize, budget: &mut ParseBudget) -> Result<(), ParseError> {
    node.line = line;
    if let Value::List(items) = &mut node.value {
        for item in items {
            place(item, line, depth + 1, budget)?;
        }
    } else if let Value::Map(members) = &mut node.value {
        for (_, member) in members {
            place(member, line, depth + 1, budget)?;
        }
    }
    budget.count_value(line, depth)
}
