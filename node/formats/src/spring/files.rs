//! Recognises and parses keys that hold a whole Spring file, such as `application.yml` from a `ConfigMap`.

use confman_api::limits;
use confman_api::spring::SpringTarget;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::setting_name::FOLDER_SEPARATOR;
use confman_core::value::{ConfigValue, ValueType};

use super::flatten::{FlattenError, Flattener, Properties, take_list_property};
use super::{LayerKey, profiles};
use crate::content::{ContentType, decode_text};
use crate::documents::{LEGACY_ON_PROFILE_PROPERTY, ON_PLATFORM_PROPERTY, ON_PROFILE_PROPERTY};
use crate::message::Report;
use crate::options::QuoteMode;
use crate::read;
use crate::tree::Node;

/// The file stem that all applications share.
pub(super) const SHARED_STEM: &str = "application";
/// The extensions of Spring files, lowest precedence first.
const EXTENSIONS: [&str; 3] = ["yaml", "yml", "properties"];
/// The files that every application reads, in every profile.
pub const SHARED_FILES: [&str; 3] = ["application.yaml", "application.yml", "application.properties"];

/// How a Spring application reads a key. Later variants take precedence over earlier ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum KeyKind {
    /// A Spring file for a profile that is not active.
    InactiveFile,
    File(FileRank),
    Property,
}

/// The precedence of a Spring file, compared by the indexes of its profile, application name and extension, in this
/// order. The greater rank takes precedence.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FileRank {
    profile: Option<usize>,
    name: usize,
    extension: usize,
}

impl KeyKind {
    pub(super) fn classify(key: &LayerKey, target: &SpringTarget) -> Self {
        let Some((stem, extension)) = split_file_name(&key.name, &key.value) else {
            return Self::Property;
        };
        let applications = target.applications.iter().filter_map(|path| path.segments().last());
        let mut prefixes = [SHARED_STEM].into_iter().chain(applications);
        let files = prefixes.clone().enumerate();
        let files = files.filter_map(|(name, prefix)| {
            let profile = match stem.strip_prefix(prefix)? {
                "" => None,
                rest => {
                    let profile_name = rest.strip_prefix('-')?;
                    Some(
                        target
                            .profiles
                            .iter()
                            .rposition(|it| it.eq_ignore_ascii_case(profile_name))?,
                    )
                }
            };
            Some(FileRank {
                profile,
                name,
                extension,
            })
        });
        match files.max() {
            Some(file) => Self::File(file),
            None if prefixes.any(|prefix| stem.strip_prefix(prefix).is_some_and(|rest| rest.starts_with('-'))) => {
                Self::InactiveFile
            }
            None => Self::Property,
        }
    }
}

impl FileRank {
    pub(super) fn is_for_profile(self) -> bool {
        self.profile.is_some()
    }

    /// Returns the documents that apply to the `active` profiles on Kubernetes, with their numbers.
    pub(super) fn active_documents(
        self,
        value: &ConfigValue,
        active: &[String],
        flattener: &mut Flattener,
    ) -> Result<Vec<(usize, Properties)>, FlattenError> {
        let documents = parse_documents(value.canonical_bytes(), self.extension)?;
        let mut active_documents = Vec::new();
        for (number, document) in (1..).zip(documents) {
            let line = document.line;
            let mut properties = flattener.flatten_document(document)?;
            let mut conditions = take_list_property(&mut properties, ON_PROFILE_PROPERTY);
            conditions.extend(take_list_property(&mut properties, LEGACY_ON_PROFILE_PROPERTY));
            let matches = conditions.iter().map(|condition| profiles::matches(condition, active));
            let matches: Vec<_> = matches
                .collect::<Option<_>>()
                .ok_or(FlattenError::MalformedLine(line))?;
            let platforms = take_list_property(&mut properties, ON_PLATFORM_PROPERTY);
            if (matches.is_empty() || matches.contains(&true))
                && platforms.iter().all(|it| it.eq_ignore_ascii_case("kubernetes"))
            {
                active_documents.push((number, properties));
            }
        }
        Ok(active_documents)
    }
}

/// Returns the lower-case stem and the index in [`EXTENSIONS`] of a key that could be a Spring file.
fn split_file_name(key: &ConfigKey, value: &ConfigValue) -> Option<(String, usize)> {
    let is_text = matches!(value.value_type(), ValueType::String | ValueType::Binary);
    let (stem, extension) = split_extension(key.as_str()).filter(|_| is_text)?;
    Some((stem.to_ascii_lowercase(), extension))
}

pub(super) fn split_extension(key: &str) -> Option<(&str, usize)> {
    let (stem, extension) = key.rsplit_once('.')?;
    let extension = EXTENSIONS.iter().position(|it| it.eq_ignore_ascii_case(extension))?;
    Some((stem, extension))
}

pub(super) fn parse_documents(bytes: &[u8], extension: usize) -> Result<Vec<Node>, FlattenError> {
    // Stored files that are not UTF-8 are served as Java reads its properties.
    let decoded = decode_text(ContentType::Properties, bytes).map_err(|_| FlattenError::MalformedLine(1))?;
    let text = decoded.replace("\r\n", "\n").replace('\r', "\n");
    Ok(match EXTENSIONS[extension] {
        "properties" => read::properties::read(&text, Some(QuoteMode::Keep), &mut Report::default())?,
        _ => read::yaml::read(&text)?,
    })
}

/// Returns `true` if the Spring route merges the properties of the file `key` for some application at or above
/// `namespace`. It serves a file in a folder as text.
pub(super) fn is_served_as_file(key: &ConfigKey, namespace: &NamespacePath) -> bool {
    !key.as_str().contains(FOLDER_SEPARATOR) && is_spring_file(key.as_str(), namespace.segments())
}

/// Returns `true` if `key` is a Spring file of all applications, or of one of `applications`. Its folder does not
/// matter, because Spring also reads the file where the `ConfigMap` of that folder is mounted.
pub fn is_spring_file<'a>(key: &str, applications: impl Iterator<Item = &'a str>) -> bool {
    let mut names = applications.chain([SHARED_STEM]);
    file_stem(key).is_some_and(|stem| names.any(|name| is_named_after(stem, name)))
}

/// Returns `key` without its folder and extension, if the extension is one of a Spring file.
pub fn file_stem(key: &str) -> Option<&str> {
    let name = key.rsplit_once(FOLDER_SEPARATOR).map_or(key, |(_, name)| name);
    split_extension(name).map(|(stem, _)| stem)
}

/// Returns `true` if a file with this `stem` is for `application`, or for one of its profiles.
pub fn is_named_after(stem: &str, application: &str) -> bool {
    let Some((name, rest)) = stem.split_at_checked(application.len()) else {
        return false;
    };
    name.eq_ignore_ascii_case(application) && (rest.is_empty() || rest.starts_with('-'))
}

/// Properties that a key provides for some combination of application and profiles.
pub(super) struct CandidateGroup {
    /// True for a document of a file. False for the key's own properties, which apply if it is not read as a file.
    pub(super) is_document: bool,
    /// The profiles and platforms that the document is for.
    pub(super) conditions: Vec<String>,
    pub(super) properties: Properties,
    /// True if the properties are left out because there are too many.
    pub(super) is_too_large: bool,
}

/// Returns the properties of a key both as a plain key and, if it could be a Spring file, for each of its documents.
/// Unparsable content yields no properties, because such a key fails the whole response anyway.
pub(super) fn candidate_groups(key: &ConfigKey, value: &ConfigValue) -> Vec<CandidateGroup> {
    let mut flattener = Flattener::new(limits::VIEW_BYTES.value);
    let own = flattener.flatten_key(key, value);
    let mut groups = vec![CandidateGroup {
        is_document: false,
        conditions: Vec::new(),
        is_too_large: own.is_err(),
        properties: own.unwrap_or_default(),
    }];
    let documents =
        split_file_name(key, value).and_then(|(_, extension)| parse_documents(value.canonical_bytes(), extension).ok());
    for document in documents.into_iter().flatten() {
        let result = flattener.flatten_document(document);
        let is_too_large = matches!(result, Err(FlattenError::TooLarge));
        let mut properties = result.unwrap_or_default();
        let conditions = [ON_PROFILE_PROPERTY, LEGACY_ON_PROFILE_PROPERTY, ON_PLATFORM_PROPERTY]
            .map(|name| take_list_property(&mut properties, name));
        groups.push(CandidateGroup {
            is_document: true,
            conditions: conditions.concat(),
            properties,
            is_too_large,
        });
    }
    groups
}
