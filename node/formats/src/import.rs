//! Imports files as the keys of one change set. It parses each file, checks key names and credentials, converts the
//! values, and resolves duplicates across files.

mod known_types;

use std::collections::{BTreeMap, BTreeSet};

use confman_core::ids::ConfigKey;
use confman_core::value::ConfigValue;

pub use self::known_types::LiveValue;
use crate::credentials::{Findings, holds_credential, is_translation};
use crate::export::SECRET_MASK;
use crate::folders;
use crate::format::Format;
use crate::limits;
use crate::lists::{self, ListNames};
use crate::message::{Message, Report, Severity};
use crate::options::{ArrayStyle, CredentialPolicy, DuplicatePolicy, NumberMode, Options};
use crate::parse::{SourceFile, parse};
use crate::read::vault_references;
use crate::resolve::{ValueResolver, should_replace_duplicate};
use crate::tree::{Members, Node, Path, Value};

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
    /// The keys that the sources have, but that were left out, such as credentials. An import must not delete them.
    pub skipped: BTreeSet<ConfigKey>,
    pub lists: ListNames,
    /// The keys with a placeholder where a credential could be, unless the `credentials` option decided.
    pub placeholders: BTreeSet<ConfigKey>,
    /// The format of the last file that could be read.
    pub format: Option<Format>,
    /// The `numbers` option, which also applies to text that becomes a number later.
    pub numbers: Option<NumberMode>,
    /// The diagnostics: notes first, then warnings, then errors.
    pub messages: Vec<Message>,
}

impl ImportResult {
    pub fn has_errors(&self) -> bool {
        self.messages.iter().any(|message| message.severity == Severity::Error)
    }

    /// Leaves out each placeholder that would replace a real credential, and returns a warning for it. `live` returns a
    /// key's effective value, and whether that is stored as a secret.
    pub fn keep_live_credentials(&mut self, live: impl Fn(&ConfigKey) -> Option<(ConfigValue, bool)>) -> Vec<Message> {
        let mut messages = Vec::new();
        for key in &self.placeholders {
            let is_real =
                live(key).is_some_and(|(value, is_secret)| is_secret || holds_credential(key.as_str(), &value));
            if is_real && self.entries.remove(key).is_some() {
                self.skipped.insert(key.clone());
                let message = Message::warning("left out, because a placeholder would replace the live credential");
                messages.push(
                    message
                        .suggest("credentials", "allow", "imports it")
                        .for_key(key.as_str()),
                );
            }
        }
        messages
    }

    /// Returns the keys to delete from a namespace with `own_keys`, so that each imported list replaces the live one
    /// whole, and messages about what is deleted or kept.
    ///
    /// Secrets are submitted apart from files, so one that belongs to a remaining item is kept.
    pub fn replace_lists<'k>(
        &self,
        own_keys: impl IntoIterator<Item = &'k ConfigKey>,
        is_secret: impl Fn(&ConfigKey) -> bool,
    ) -> (BTreeSet<&'k ConfigKey>, Vec<Message>) {
        if self.has_errors() {
            return Default::default();
        }

        let in_file: BTreeSet<&ConfigKey> = self.entries.keys().chain(&self.skipped).collect();
        let others: Vec<&ConfigKey> = own_keys.into_iter().filter(|key| !in_file.contains(key)).collect();
        let trailing = lists::trailing_items(in_file.iter().copied(), others.iter().copied());
        let trailing: BTreeSet<&ConfigKey> = trailing.into_values().flatten().collect();

        let (mut deleted, mut secrets, mut uncertain) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
        let all_keys = in_file.iter().chain(&others);
        let items: BTreeSet<_> = all_keys.flat_map(|key| lists::positions(key.as_str(), &[])).collect();
        // After a gap, a number in brackets is the key of a map, as in `codes[404]`.
        let follows_gap = |key: &ConfigKey| {
            let outermost = lists::positions(key.as_str(), &[]).next();
            outermost.is_some_and(|(list, index)| (0..index).any(|earlier| !items.contains(&(list, earlier))))
        };

        for &key in &others {
            // Each key here is in the namespace, but not in the file. The first element is the file's list that the key
            // belongs to, and the second tells whether it seems to continue a list past its new end. A list that the
            // import has skipped stays as it is. The arms' results mean nothing; `false` leaves the key alone.
            match (self.lists.owner(key.as_str()), trailing.contains(key)) {
                (Some(list), _) if self.skipped.iter().any(|skipped| skipped.as_str() == list) => false,
                (Some(_), _) if follows_gap(key) => uncertain.insert(key),
                (Some(_), false) if is_secret(key) => secrets.insert(key),
                (Some(_), _) => deleted.insert(key),
                (None, true) => uncertain.insert(key),
                (None, false) => false,
            };
        }

        let describe = |text: &str, keys: &BTreeSet<&ConfigKey>| {
            (!keys.is_empty()).then(|| format!("{text} {}", lists::summarize(keys)))
        };
        let messages = [
            describe("lists are replaced whole, which deletes", &deleted).map(Message::note),
            describe(
                "check that the list items still match these secrets, which are kept:",
                &secrets,
            )
            .map(Message::warning),
            describe(
                "these keys are kept, but look like the rest of a longer list:",
                &uncertain,
            )
            .map(|text| {
                Message::warning(text).suggest("arrays", "index", "replaces the list, if flatten names its separator")
            }),
        ];
        (deleted, messages.into_iter().flatten().collect())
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
    let skipped_keys = report
        .skipped_names
        .iter()
        .filter_map(|name| ConfigKey::parse(name).ok());
    result.skipped.extend(skipped_keys);
    result.numbers = options.numbers;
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
        let mut lists = ListNames::default();
        let (format, mut members) = parse(source, self.options, &mut lists, &mut self.report)?;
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
        // A flat file has no arrays, so only the options can say that the numbers in its names are indexes.
        let has_indexes = self.options.arrays == ArrayStyle::Index && !format.is_typed();
        // A file that becomes one key is one value, even under the name of an item.
        let is_one_key = source.key.is_none() && (format == Format::Raw || self.options.key.is_some());
        for (name, _) in members.iter().filter(|_| !is_one_key) {
            lists.add_key(name, self.options.flatten.as_deref().filter(|_| has_indexes));
        }
        if format != Format::Raw {
            self.resolve_duplicate_lists(&mut members, &lists);
        }
        self.imported.lists.extend(&lists);
        let is_translation = is_translation(&members);
        for (name, node) in members {
            let added = self.add_entry(&name, &node, format, is_translation);
            if let Err(message) = added.and_then(|()| self.check_not_masked(&name)) {
                self.report.add(message.at_line(node.line).for_key(&name));
            }
            if self.imported.entries.len() + self.imported.skipped.len() > limits::MAX_KEYS {
                return Err(too_many());
            }
        }
        Ok(())
    }

    fn check_not_masked(&self, name: &str) -> Result<(), Message> {
        let entry = ConfigKey::parse(name)
            .ok()
            .and_then(|key| self.imported.entries.get(&key));
        if entry.is_some_and(|it| String::from_utf8_lossy(it.value.canonical_bytes()).contains(SECRET_MASK)) {
            return Err(Message::error(
                "this is the mask of a secret, not its value; remove it, or export again with --show-secrets",
            ));
        }
        Ok(())
    }

    /// Applies the `duplicates` option to whole lists that an earlier file has with other items.
    fn resolve_duplicate_lists(&mut self, members: &mut Members, lists: &ListNames) {
        let names: BTreeSet<String> = members.iter().map(|(name, _)| name.clone()).collect();
        let is_replaced = |key: &ConfigKey| !names.contains(key.as_str()) && lists.owner(key.as_str()).is_some();
        let earlier = &mut self.imported;
        match self.options.duplicates {
            Some(DuplicatePolicy::Last) => earlier.entries.retain(|key, _| !is_replaced(key)),
            Some(DuplicatePolicy::First) => {
                members.retain(|(name, _)| earlier.lists.owner(name).is_none_or(|list| lists.owner(list).is_none()));
            }
            None => {
                if let Some(key) = earlier.entries.keys().find(|key| is_replaced(key)) {
                    let message = Message::warning("this item of an earlier file is mixed into the list of this one")
                        .suggest("duplicates", "last", "takes the last list")
                        .suggest("duplicates", "first", "takes the first list");
                    self.report.add(message.for_key(key.as_str()));
                }
            }
        }
    }

    fn report_credentials(&mut self, findings: &Findings, node: &Node) {
        let mut error = Message::error("this looks like a credential, which reviewers and the history would show")
            .suggest("credentials", "skip", "leaves such keys out")
            .suggest("credentials", "allow", "imports them");
        if matches!(node.value, Value::Map(_)) {
            error = error.suggest_option("flatten", "makes it a key of its own, to skip only that");
        }
        let warning =
            Message::warning("this looks like a placeholder, a name or a label; check that it is not a credential")
                .suggest("credentials", "skip", "leaves such keys out");
        for (message, found) in [(error, &findings.credentials), (warning, &findings.placeholders)] {
            for finding in found {
                self.report.add(finding.locate(message.clone()).for_key(&finding.path));
            }
        }
    }

    fn add_entry(&mut self, name: &str, node: &Node, format: Format, is_translation: bool) -> Result<(), Message> {
        let key = ConfigKey::parse(name).map_err(|error| {
            let mut message = Message::error(format!("this name cannot be a key: {error}"));
            if folders::is_path(name) && format != Format::ConfigMap {
                message = message.suggest("flatten", "/", "makes it a nested key");
            }
            match format {
                Format::Raw | Format::Consul | Format::ConfigMap => message,
                Format::Json | Format::Yaml | Format::Toml | Format::Ini | Format::Dotenv | Format::Properties => {
                    message
                        .suggest_option("key", "makes the parsed file the value of one key")
                        .suggest_raw()
                }
            }
        })?;

        let findings = Findings::scan(name, node, is_translation);
        // Placeholders are skipped too, so that they do not overwrite the real values.
        match (
            findings.credentials.first().or(findings.placeholders.first()),
            self.options.credentials,
        ) {
            (None, _) | (_, Some(CredentialPolicy::Allow)) => {}
            (Some(finding), Some(CredentialPolicy::Skip)) => {
                let holder = if finding.path == name {
                    "it"
                } else {
                    finding.path.as_str()
                };
                let message = Message::warning(format!("left out, because {holder} seems to hold a credential"));
                self.report.add(finding.locate(message).for_key(name));
                self.imported.skipped.insert(key);
                return Ok(());
            }
            (Some(_), None) => {
                self.report_credentials(&findings, node);
                if findings.credentials.is_empty() {
                    self.imported.placeholders.insert(key.clone());
                }
            }
        }

        vault_references::warn_of_unconverted(node, Path::Root(name), &mut self.report);
        let is_credential = !findings.credentials.is_empty();
        let mut resolver = ValueResolver {
            key: name,
            credentials: &findings,
            options: self.options,
            report: &mut self.report,
        };
        let value = resolver
            .resolve(node)
            .map_err(|error| Message::error(error.to_string()))?;

        // An earlier entry for the key stays if its value is the same, or if this duplicate must not replace it.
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
