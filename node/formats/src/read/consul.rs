//! Reads the output of `consul kv export` or of `GET /v1/kv/?recurse`: a JSON array of keys with base64 values.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_core::setting_name::FOLDER_SEPARATOR;

use crate::flatten::Flattening;
use crate::message::{Message, Report, excerpt};
use crate::options::{ArrayStyle, Options};
use crate::tree::{Members, Node, Value};

const KEEPS_FOLDERS: &str = "keeps the folders for Consul's readers";
const FOLDER_VALUE_LEFT_OUT: &str = "the value of a folder is left out";
const FIELDS: [&str; 9] = [
    "key",
    "value",
    "flags",
    "namespace",
    "partition",
    "session",
    "LockIndex",
    "CreateIndex",
    "ModifyIndex",
];

/// Finds a field in any case, as `consul kv import` does. The HTTP API writes `Key`, and the command `key`.
fn find_field<'n>(entry: &'n Node, name: &str) -> Option<&'n Value> {
    let Value::Map(members) = &entry.value else {
        return None;
    };
    let (_, field) = members.iter().find(|(known, _)| known.eq_ignore_ascii_case(name))?;
    Some(&field.value)
}

pub(crate) fn is_export(document: &Node) -> bool {
    let Value::List(entries) = &document.value else {
        return false;
    };
    let has = |entry: &Node, name: &str| find_field(entry, name).is_some();
    let is_entry = |entry: &Node| has(entry, "key") && (has(entry, "flags") || entry.has_only(&FIELDS));
    entries.iter().all(is_entry) && entries.iter().any(|entry| has(entry, "value"))
}

/// Returns the keys in the selected Consul folder, named relative to it.
pub(crate) fn read_members(document: &Node, options: &Options, report: &mut Report) -> Result<Members, Message> {
    let malformed = |line| Message::error("expected the output of `consul kv export`").at_line(line);
    let Value::List(entries) = &document.value else {
        return Err(malformed(document.line));
    };

    let keeps_folders = options.flatten.as_deref() == Some(FOLDER_SEPARATOR);
    let mut keys = Vec::new();
    for entry in entries {
        let field = |name| find_field(entry, name).and_then(Value::scalar_text);
        let value = find_field(entry, "value").map_or(Some(""), Value::scalar_text);
        let (path, value) = field("key").zip(value).ok_or_else(|| malformed(entry.line))?;
        let locate = |message: Message| message.at_line(entry.line).for_key(path);

        let Ok(bytes) = STANDARD.decode(value) else {
            let message = locate(Message::error(
                "the value is not base64, as it is in an export from Consul",
            ));
            return Err(suggest_other_lists(message));
        };

        // Without flags, this may be another list of keys, and a word such as `blue` is base64 by chance.
        if field("flags").is_none() && std::str::from_utf8(&bytes).is_err() {
            let message = locate(Message::warning("read as Consul's base64, which gives a binary value"));
            report.add(suggest_other_lists(message));
        }
        if field("flags").is_some_and(|flags| flags != "0") {
            report.add(locate(Message::warning("Consul's flags are not kept")));
        }

        if keeps_folders || !path.ends_with('/') {
            keys.push((path, Node::new(entry.line, Value::from_bytes(bytes))));
        } else if !bytes.is_empty() {
            report.add(locate(Message::warning(FOLDER_VALUE_LEFT_OUT)));
        }
    }

    let folder = base_folder(&keys, options, report);
    let (mut outside, mut members, mut note, mut warning) = (0_usize, Members::new(), None, None);
    for (path, node) in keys {
        let Some(name) = path.strip_prefix(&folder) else {
            outside += usize::from(!path.ends_with('/'));
            continue;
        };

        // The entry of the folder itself has no name to be stored under.
        if name.is_empty() && keeps_folders {
            if node.value.scalar_text() != Some("") {
                report.add(Message::warning(FOLDER_VALUE_LEFT_OUT).at_line(node.line).for_key(path));
            }
            continue;
        }

        if name.contains('/') && options.flatten.is_none() {
            return Err(Message::error("the key is in a subfolder")
                .at_line(node.line)
                .for_key(path)
                .suggest("flatten", "/", KEEPS_FOLDERS)
                .suggest("flatten", ".", "joins folders with a dot")
                .suggest_option("prefix", "imports one folder"));
        }
        if name.contains('/') && !keeps_folders && warning.is_none() {
            let message =
                Message::warning("folders are joined into names, so Consul's readers will not see them nested");
            let message = message.at_line(node.line).for_key(path);
            warning = Some(message.suggest("flatten", "/", KEEPS_FOLDERS));
        }

        if let Some(separator) = options.flatten.as_deref() {
            let arrays = ArrayStyle::Keep;
            for segment in name.split('/') {
                Flattening { separator, arrays }.check_separator(segment, node.line, &mut note);
            }
        }
        members.push((name.replace('/', options.flatten.as_deref().unwrap_or_default()), node));
    }

    report.add_if_some(note);
    report.add_if_some(warning);
    if outside > 0 {
        let text = format!("keys outside {}, left out: {outside}", excerpt(&folder));
        report.add(Message::note(text));
    }
    Ok(members)
}

fn suggest_other_lists(message: Message) -> Message {
    message
        .suggest_option("label", r"reads a listing from Azure; '\0' is the keys without a label")
        .suggest_option("key", "makes the list the value of one key")
}

/// Returns the `prefix` option or else the keys' common folder. The result is empty or ends with `/`.
fn base_folder(keys: &[(&str, Node)], options: &Options, report: &mut Report) -> String {
    if let Some(prefix) = &options.prefix {
        return normalize_folder(prefix);
    }
    let mut paths = keys.iter().map(|(path, _)| *path);
    let first = paths.next().unwrap_or_default();
    let shared = |path: &str| first.bytes().zip(path.bytes()).take_while(|(a, b)| a == b).count();
    let shared = &first.as_bytes()[..paths.map(shared).min().unwrap_or(first.len())];
    let common = &first[..shared.iter().rposition(|byte| *byte == b'/').map_or(0, |at| at + 1)];
    if !common.is_empty() {
        let text = format!("key names are relative to the folder {}", excerpt(common));
        report.add(Message::note(text).suggest_option("prefix", "chooses another folder, / for the root"));
    }
    common.to_owned()
}

/// Normalizes a folder prefix to be empty or to end with `/`, without a leading slash.
pub(crate) fn normalize_folder(prefix: &str) -> String {
    match prefix.trim_matches('/') {
        "" => String::new(),
        folder => format!("{folder}/"),
    }
}
