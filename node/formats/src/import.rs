//! Imports files as the keys of one change set. It parses each file, checks key names and credentials, converts the
//! values, and resolves duplicates across files.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::ids::ConfigKey;
use confman_core::value::ConfigValue;

use crate::credentials;
use crate::format::Format;
use crate::limits;
use crate::message::{Message, Report, Severity};
use crate::options::{CredentialPolicy, Options};
use crate::parse::{SourceFile, parse};
use crate::resolve::{ValueResolver, should_replace_duplicate};
use crate::tree::{Node, Value};

/// The value of an imported key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    pub value: ConfigValue,
    pub format: Format,
    pub is_credential: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ImportResult {
    /// The imported keys and their values. Empty if any message is an error.
    pub entries: BTreeMap<ConfigKey, Entry>,
    /// The keys that were left out as credentials.
    pub skipped: BTreeSet<ConfigKey>,
    /// The format of the last file that could be read.
    pub format: Option<Format>,
    /// The diagnostics: notes first, then warnings, then errors.
    pub messages: Vec<Message>,
}

impl ImportResult {
    pub fn has_errors(&self) -> bool {
        self.messages.iter().any(|message| message.severity == Severity::Error)
    }
}

/// Imports `sources` as the keys of one change set. Problems are reported in the result's `messages`. Time and memory
/// are bounded by [`limits`].
pub fn import(sources: &[SourceFile<'_>], options: &Options) -> ImportResult {
    let mut importer = Importer {
        options,
        report: Report::default(),
        imported: ImportResult::default(),
        locations: BTreeMap::new(),
    };
    for source in sources {
        source.name.clone_into(&mut importer.report.file);
        if let Err(message) = importer.add_source(source) {
            importer.report.add(message);
        }
    }
    let (report, mut result) = (importer.report, importer.imported);
    if report.has_errors() {
        result.entries.clear();
    }
    result.entries.retain(|key, _| !result.skipped.contains(key));
    result.messages = report.finish();
    result
}

struct Importer<'a> {
    options: &'a Options,
    report: Report,
    imported: ImportResult,
    /// The `file:line` of each key, for messages about duplicates.
    locations: BTreeMap<ConfigKey, String>,
}

impl Importer<'_> {
    fn add_source(&mut self, source: &SourceFile<'_>) -> Result<(), Message> {
        let (format, members) = parse(source, self.options, &mut self.report)?;
        self.imported.format = Some(format);
        if members.is_empty() {
            self.report.add(Message::warning("the file has no keys"));
        }
        let too_many = || {
            let text = format!(
                "there are more than {} keys, the limit of one request",
                limits::MAX_KEYS
            );
            Message::error(text).suggest_raw()
        };
        if members.len() > limits::MAX_KEYS {
            return Err(too_many());
        }
        for (name, node) in members {
            if let Err(message) = self.add_entry(&name, &node, format) {
                self.report.add(message.at_line(node.line).for_key(&name));
            }
            if self.imported.entries.len() + self.imported.skipped.len() > limits::MAX_KEYS {
                return Err(too_many());
            }
        }
        Ok(())
    }

    fn add_entry(&mut self, name: &str, node: &Node, format: Format) -> Result<(), Message> {
        let key = ConfigKey::parse(name).map_err(|error| {
            let message = Message::error(format!("this name cannot be a key: {error}"));
            match format {
                Format::Raw | Format::Consul | Format::ConfigMap => message,
                Format::Json | Format::Yaml | Format::Toml | Format::Ini | Format::Dotenv | Format::Properties => {
                    message
                        .suggest_option("key", "makes the parsed file the value of one key")
                        .suggest_raw()
                }
            }
        })?;
        let credential = credentials::find_in_node(name, node);
        match (credential, self.options.credentials) {
            (None, _) | (_, Some(CredentialPolicy::Allow)) => {}
            (Some(line), Some(CredentialPolicy::Skip)) => {
                let message = Message::warning("left out, because it seems to hold a credential");
                self.report.add(message.at_line(line).for_key(name));
                self.imported.skipped.insert(key);
                return Ok(());
            }
            (Some(line), None) => {
                let message =
                    Message::error("this looks like a credential, which reviewers and the history would show")
                        .suggest("credentials", "skip", "leaves such keys out")
                        .suggest("credentials", "allow", "imports them");
                let message = if matches!(node.value, Value::Map(_)) {
                    message.suggest_option("flatten", "makes it a key of its own, to skip only that")
                } else {
                    message
                };
                self.report.add(message.at_line(line).for_key(name));
            }
        }
        let is_credential = credential.is_some();
        let mut resolver = ValueResolver {
            key: name,
            is_secret: is_credential,
            options: self.options,
            report: &mut self.report,
        };
        let value = resolver
            .resolve(node)
            .map_err(|error| Message::error(error.to_string()))?;
        if let (Some(earlier), Some(location)) = (self.imported.entries.get(&key), self.locations.get(&key))
            && (earlier.value == value
                || !should_replace_duplicate(name, node.line, location, self.options, &mut self.report))
        {
            return Ok(());
        }
        let location = match node.line {
            0 => self.report.file.clone(),
            line => format!("{}:{line}", self.report.file),
        };
        self.locations.insert(key.clone(), location);
        let entry = Entry {
            value,
            format,
            is_credential,
        };
        self.imported.entries.insert(key, entry);
        Ok(())
    }
}

#[cfg(test)]
mod tests;
