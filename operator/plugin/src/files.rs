//! Reads the files, directories and `ConfigMap`s that `import`, `render` and `onboard` take their values from.
//! `manifests` reads files of Kubernetes objects.

pub(crate) mod manifests;
pub(crate) mod search;
pub(crate) mod skipped;

use std::io::Read as _;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use confman_api::ids::ConfigKey;
use confman_api::setting_name::to_shown;
use confman_formats::options::{
    self, ArrayStyle, BooleanMode, CredentialPolicy, DuplicatePolicy, NumberMode, QuoteMode,
};
use confman_formats::{Format, ImportResult, Message, SourceFile, import, limits};
use confman_translate::adoption;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::Api;
use strum::VariantNames;

use self::skipped::SkippedFiles;
use crate::client::connection::{Connection, Options};
use crate::failure::{Failure, FailureKind, kube_failure};
use crate::output::print_notice;
use crate::text::sanitize;

const PARSING_HELP_HEADING: &str = "Reading files";
/// Maximum depth of nested directories to import. The limit also stops symlink loops.
const MAX_DIRECTORY_DEPTH: usize = 16;

/// The sources to read, and the options for parsing them.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Files {
    /// A file whose top-level members become keys, a directory whose files become keys, or - for standard input; can be
    /// repeated.
    #[arg(long, value_name = "PATH")]
    from_file: Vec<PathBuf>,
    /// A `ConfigMap` in the Kubernetes namespace, whose entries become keys.
    #[arg(long, value_name = "NAME")]
    from_configmap: Option<String>,
    /// The file format, if it cannot be inferred from the file name; raw keeps the whole file as one key.
    #[arg(long, value_parser = enum_parser::<Format>(), help_heading = PARSING_HELP_HEADING)]
    format: Option<Format>,
    /// Make the whole file the value of this key.
    #[arg(long = "key", value_name = "KEY", value_parser = ConfigKey::parse_typed, help_heading = PARSING_HELP_HEADING)]
    as_key: Option<ConfigKey>,
    /// Join nested names, subdirectories and Consul folders with this separator, such as . or : or __; with /,
    /// Consul's readers see them nested.
    #[arg(long, value_name = "SEPARATOR", value_parser = options::parse_separator, help_heading = PARSING_HELP_HEADING)]
    flatten: Option<String>,
    /// Keep arrays whole (default), or flatten them as `routes[0].id` or as `Routes:0:Id`.
    #[arg(long, value_parser = enum_parser::<ArrayStyle>(), requires = "flatten", help_heading = PARSING_HELP_HEADING)]
    arrays: Option<ArrayStyle>,
    /// The documents to read from a multi-document file, numbered from 1. Later ones override earlier ones.
    #[arg(long, value_name = "N,…", value_delimiter = ',', help_heading = PARSING_HELP_HEADING)]
    document: Vec<NonZeroUsize>,
    /// The Consul folder to read. Default: the one that holds all keys. For Azure, the start to remove from names.
    #[arg(long, value_name = "FOLDER", help_heading = PARSING_HELP_HEADING)]
    prefix: Option<String>,
    /// The label to read from an export of Azure App Configuration; empty for the keys without one.
    #[arg(long, help_heading = PARSING_HELP_HEADING)]
    label: Option<String>,
    /// The encoding of a file without a byte-order mark.
    #[arg(long, help_heading = PARSING_HELP_HEADING)]
    charset: Option<String>,
    /// Which value to keep when a name occurs more than once.
    #[arg(long, value_parser = enum_parser::<DuplicatePolicy>(), help_heading = PARSING_HELP_HEADING)]
    duplicates: Option<DuplicatePolicy>,
    /// Whether to read values such as 1.10, 1.0 and 0755 as text or as numbers; with octal, 0755 is 493.
    #[arg(long, value_parser = enum_parser::<NumberMode>(), help_heading = PARSING_HELP_HEADING)]
    numbers: Option<NumberMode>,
    /// Whether to read yes, no, on and off in YAML as text or as booleans.
    #[arg(long, value_parser = enum_parser::<BooleanMode>(), help_heading = PARSING_HELP_HEADING)]
    booleans: Option<BooleanMode>,
    /// Whether quotes and trailing comments are part of an INI, dotenv or properties value.
    #[arg(long, value_parser = enum_parser::<QuoteMode>(), help_heading = PARSING_HELP_HEADING)]
    quotes: Option<QuoteMode>,
    /// Whether to import values that look like credentials, or to leave their keys out.
    #[arg(long, value_parser = enum_parser::<CredentialPolicy>(), help_heading = PARSING_HELP_HEADING)]
    credentials: Option<CredentialPolicy>,
}

/// Returns a clap parser for the variant names of enum `T`, which `--help` then lists.
pub(crate) fn enum_parser<T>() -> impl TypedValueParser<Value = T>
where
    T: FromStr<Err = strum::ParseError> + VariantNames + Clone + Send + Sync + 'static,
{
    PossibleValuesParser::new(T::VARIANTS.iter().copied()).try_map(|name| name.parse::<T>())
}

pub(crate) struct LoadedFile {
    name: String,
    bytes: Vec<u8>,
    key: Option<String>,
}

impl LoadedFile {
    pub(crate) fn from_config_map(name: &str, key: &str, bytes: &[u8]) -> Self {
        Self {
            name: format!("configmap/{name}/{key}"),
            bytes: bytes.to_vec(),
            key: Some(key.to_owned()),
        }
    }
}

pub(crate) fn import_files(files: &[LoadedFile], options: &options::Options) -> ImportResult {
    let sources = files.iter().map(|file| SourceFile {
        name: &file.name,
        bytes: &file.bytes,
        key: file.key.as_deref(),
    });
    import(&sources.collect::<Vec<_>>(), options)
}

impl Files {
    pub(crate) fn has_source(&self) -> bool {
        !self.from_file.is_empty() || self.from_configmap.is_some()
    }

    /// Reads and parses all sources, and prints the importer's messages. Contacts Kubernetes only for a `ConfigMap`.
    pub(crate) async fn import(&self, options: &Options) -> Result<(ImportResult, SkippedFiles), Failure> {
        let (mut files, skipped) = self.load_paths()?;
        if let Some(name) = &self.from_configmap {
            files.extend(load_config_map(&Connection::open(options)?, name).await?);
        }
        if files.is_empty() {
            print_notice("warning: there are no files to import");
        }
        Ok((self.parse_files(&files)?, skipped))
    }

    fn load_paths(&self) -> Result<(Vec<LoadedFile>, SkippedFiles), Failure> {
        let (mut files, mut skipped) = (Vec::new(), SkippedFiles::new(self.flatten.clone()));
        for path in &self.from_file {
            if path.is_dir() {
                self.add_directory(path, &[], &mut files, &mut skipped)?;
            } else {
                files.push(load_file(path, None)?);
            }
        }
        Ok((files, skipped))
    }

    pub(crate) fn credentials(&self) -> Option<CredentialPolicy> {
        self.credentials
    }

    pub(crate) fn config_map(&self) -> Option<&str> {
        self.from_configmap.as_deref()
    }

    /// Imports each entry of `content` as one key, in place of the projected `ConfigMap` `name`.
    pub(crate) fn import_whole_entries(&self, name: &str, content: &ConfigMap) -> Result<ImportResult, Failure> {
        let changes_entries =
            self.format.is_some() || self.as_key.is_some() || self.flatten.is_some() || self.charset.is_some();
        if changes_entries || !self.from_file.is_empty() {
            return Err(FailureKind::Usage.with_message(format!(
                "ConfigMap {name} is a projection, so its entries are submitted as they are.\nLeave out --from-file, \
                 --format, --key, --flatten and --charset"
            )));
        }
        self.parse_files(&to_files(name, content))
    }

    fn parse_files(&self, files: &[LoadedFile]) -> Result<ImportResult, Failure> {
        let imported = import_files(files, &self.import_options());
        print_messages(&imported.messages);
        if imported.has_errors() {
            return Err(FailureKind::Usage.with_message("nothing was imported"));
        }
        Ok(imported)
    }

    fn import_options(&self) -> options::Options {
        options::Options {
            format: self.format,
            charset: self.charset.clone(),
            documents: self.document.clone(),
            key: self.as_key.clone(),
            flatten: self.flatten.clone(),
            arrays: self.arrays.unwrap_or_default(),
            prefix: self.prefix.clone(),
            label: self.label.clone(),
            duplicates: self.duplicates,
            numbers: self.numbers,
            booleans: self.booleans,
            quotes: self.quotes,
            credentials: self.credentials,
        }
    }

    /// Adds the files of `directory` to `files`. `parents` is its path relative to the `--from-file` directory.
    fn add_directory(
        &self,
        directory: &Path,
        parents: &[String],
        files: &mut Vec<LoadedFile>,
        skipped: &mut SkippedFiles,
    ) -> Result<(), Failure> {
        let entries = directory.read_dir().and_then(Iterator::collect::<Result<Vec<_>, _>>);
        let mut entries = entries.map_err(|error| read_error(directory, &error))?;
        entries.sort_by_key(std::fs::DirEntry::file_name);

        // In a mounted ConfigMap the kubelet stores the files under `..data` and symlinks each key to there. A name
        // that starts with one dot is then a key, not a hidden file.
        let is_volume = directory.join("..data").is_dir();
        for entry in entries {
            let path = entry.path();
            let Ok(name) = entry.file_name().into_string() else {
                return Err(read_error(&path, &"its name is not UTF-8"));
            };
            if is_volume && name.starts_with("..") {
                continue;
            }

            let is_hidden = name.starts_with('.') && !is_volume;
            let names = [parents, &[name]].concat();
            let key = names.join(self.flatten.as_deref().unwrap_or_default());
            if is_hidden {
                self.skip(
                    &path,
                    key,
                    "it is hidden; name it with another --from-file to import it",
                    skipped,
                );
            } else if path.is_file() {
                files.push(load_file(&path, Some(key))?);
            } else if !path.is_dir() {
                self.skip(&path, key, "it is not a regular file", skipped);
            } else if self.flatten.is_none() {
                self.skip(
                    &path,
                    key,
                    "it is a directory; --flatten SEPARATOR imports its files",
                    skipped,
                );
            } else if names.len() < MAX_DIRECTORY_DEPTH {
                self.add_directory(&path, &names, files, skipped)?;
            } else {
                let why = format!("it is {MAX_DIRECTORY_DEPTH} directories deep");
                return Err(read_error(&path, &why));
            }

            if files.len() > limits::MAX_KEYS {
                let why = format!("it has more than {} files", limits::MAX_KEYS);
                return Err(read_error(directory, &why));
            }
        }
        Ok(())
    }

    /// Reports and records an entry of a directory that is not read, unless another `--from-file` names it.
    fn skip(&self, path: &Path, key: String, why: &str, skipped: &mut SkippedFiles) {
        if self.from_file.iter().any(|named| named == path) {
            return;
        }
        print_notice(&sanitize(&format!("warning: {}: skipped: {why}", path.display())));

        let is_parsed = self.format.is_some_and(|format| format != Format::Raw);
        if is_parsed && self.as_key.is_none() {
            skipped.add_unparsed(path);
        } else {
            skipped.add_named(path, key);
        }
    }
}

fn read_error(path: &Path, why: &dyn std::fmt::Display) -> Failure {
    FailureKind::Usage.with_message(format!("cannot read {}: {why}", path.display()))
}

fn load_file(path: &Path, key: Option<String>) -> Result<LoadedFile, Failure> {
    // One byte over the limit is enough for the importer to reject the file.
    let bytes = read_file_or_stdin(path, limits::MAX_FILE_BYTES as u64 + 1)?;
    let name = path.display().to_string();
    Ok(LoadedFile { name, bytes, key })
}

/// Reads at most `max_bytes` of `file`, or of standard input if `file` is `-`.
pub(crate) fn read_file_or_stdin(file: &Path, max_bytes: u64) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    let read = if file == Path::new("-") {
        std::io::stdin().lock().take(max_bytes).read_to_end(&mut bytes)
    } else {
        std::fs::File::open(file).and_then(|file| file.take(max_bytes).read_to_end(&mut bytes))
    };
    read.map_err(|error| read_error(file, &error))?;
    Ok(bytes)
}

async fn load_config_map(connection: &Connection, name: &str) -> Result<Vec<LoadedFile>, Failure> {
    let api = Api::<ConfigMap>::namespaced(connection.client.clone(), &connection.namespace);
    let what = format!("read ConfigMap {name} in namespace {}", connection.namespace);
    let found = api.get(name).await.map_err(|error| kube_failure(&what, &error))?;
    Ok(to_files(name, &found))
}

fn to_files(name: &str, map: &ConfigMap) -> Vec<LoadedFile> {
    let entries = adoption::entries(map).into_iter();
    entries
        .map(|(key, bytes)| LoadedFile::from_config_map(name, key, bytes))
        .collect()
}

pub(crate) fn print_messages(messages: &[Message]) {
    for message in messages {
        print_notice(&sanitize(&format_message(message)));
    }
}

/// Formats a message as `warning: FILE:LINE: KEY: text`, followed by the flags that would resolve it.
fn format_message(message: &Message) -> String {
    let fixes = message.fixes.iter().map(|fix| {
        let value = fix.value.map_or_else(|| fix.option.to_uppercase(), str::to_owned);
        format!("\n  {:<20} {}", format!("--{} {value}", fix.option), fix.effect)
    });
    let line = format!("{}: {}", message.severity, describe_message(message));
    std::iter::once(line).chain(fixes).collect()
}

/// Formats a message as `FILE:LINE: KEY: text`.
pub(crate) fn describe_message(message: &Message) -> String {
    let file = if message.file == "-" { "(stdin)" } else { &message.file };
    let location = message
        .line
        .map_or_else(|| file.to_owned(), |line| format!("{file}:{line}"));
    let shown_key = to_shown(message.key.as_deref().unwrap_or_default());
    let key: &str = &shown_key;
    let parts = [location.as_str(), key, message.text.as_str()];
    let parts: Vec<&str> = parts.into_iter().filter(|part| !part.is_empty()).collect();
    parts.join(": ")
}
