//! Keys that hold a whole Spring file, such as `application.yml` from a `ConfigMap`.

use confman_api::limits;
use confman_api::spring::SpringTarget;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::value::{ConfigValue, ValueType};

use super::flatten::{Flattener, ON_PROFILE, Properties, Unreadable, take};
use super::{Key, profiles};
use crate::decode::{decode, guess_charset};
use crate::message::Report;
use crate::options::Quotes;
use crate::read;
use crate::tree::Node;

/// The name of the files that all applications share.
const SHARED: &str = "application";
/// Lowest precedence first.
const EXTENSIONS: [&str; 3] = ["yaml", "yml", "properties"];
/// How Spring Boot wrote [`ON_PROFILE`] before 2.4.
const OLD_ON_PROFILE: &str = "spring.profiles";
const ON_PLATFORM: &str = "spring.config.activate.on-cloud-platform";

/// What a key is to an application. Greater takes precedence.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    /// The file of another profile.
    InactiveFile,
    File(File),
    Property,
}

/// Positions of the parts of a file's name. Greater takes precedence.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct File {
    profile: Option<usize>,
    name: usize,
    extension: usize,
}

impl Kind {
    pub(super) fn of(key: &Key, target: &SpringTarget) -> Self {
        let Some((stem, extension)) = file_name(&key.name, &key.value) else {
            return Self::Property;
        };
        let applications = target.applications.iter().filter_map(|path| path.segments().last());
        let mut prefixes = [SHARED].into_iter().chain(applications);
        let files = prefixes.clone().enumerate();
        let files = files.filter_map(|(name, prefix)| {
            let profile = match stem.strip_prefix(prefix)? {
                "" => None,
                rest => {
                    let wanted = rest.strip_prefix('-')?;
                    Some(target.profiles.iter().rposition(|it| it.eq_ignore_ascii_case(wanted))?)
                }
            };
            Some(File {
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

impl File {
    pub(super) fn is_for_profile(self) -> bool {
        self.profile.is_some()
    }

    /// The documents that apply to the `active` profiles on Kubernetes, with their numbers.
    pub(super) fn active_documents(
        self,
        value: &ConfigValue,
        active: &[String],
        flattener: &mut Flattener,
    ) -> Result<Vec<(usize, Properties)>, Unreadable> {
        let documents = documents(value, self.extension)?;
        let mut found = Vec::new();
        for (number, document) in (1..).zip(documents) {
            let line = document.line;
            let mut properties = flattener.document(document)?;
            let mut conditions = take(&mut properties, ON_PROFILE);
            conditions.extend(take(&mut properties, OLD_ON_PROFILE));
            let matches = conditions.iter().map(|condition| profiles::matches(condition, active));
            let matches: Vec<_> = matches.collect::<Option<_>>().ok_or(Unreadable::Line(line))?;
            let platforms = take(&mut properties, ON_PLATFORM);
            if (matches.is_empty() || matches.contains(&true))
                && platforms.iter().all(|it| it.eq_ignore_ascii_case("kubernetes"))
            {
                found.push((number, properties));
            }
        }
        Ok(found)
    }
}

/// The lower-case stem and the index in [`EXTENSIONS`] of a key that could be a Spring file.
fn file_name(key: &ConfigKey, value: &ConfigValue) -> Option<(String, usize)> {
    let is_text = matches!(value.value_type(), ValueType::String | ValueType::Binary);
    let (stem, extension) = key.as_str().rsplit_once('.').filter(|_| is_text)?;
    let extension = EXTENSIONS.iter().position(|it| it.eq_ignore_ascii_case(extension))?;
    Some((stem.to_ascii_lowercase(), extension))
}

fn documents(value: &ConfigValue, extension: usize) -> Result<Vec<Node>, Unreadable> {
    let bytes = value.canonical_bytes();
    let decoded = decode(bytes, guess_charset(bytes)).map_err(|_| Unreadable::Line(1))?;
    let text = decoded.text.replace("\r\n", "\n").replace('\r', "\n");
    Ok(match EXTENSIONS[extension] {
        "properties" => read::properties::read(&text, Some(Quotes::Keep), &mut Report::default())?,
        _ => read::yaml::read(&text)?,
    })
}

/// True if some application at or above `namespace` would read `key` as a file.
pub(super) fn is_file_in(key: &ConfigKey, namespace: &NamespacePath) -> bool {
    let name = key.as_str().to_ascii_lowercase();
    let Some((stem, _)) = name.rsplit_once('.').filter(|(_, it)| EXTENSIONS.contains(it)) else {
        return false;
    };
    let mut rests = namespace
        .segments()
        .chain([SHARED])
        .filter_map(|it| stem.strip_prefix(it));
    rests.any(|rest| rest.is_empty() || rest.starts_with('-'))
}

/// Properties that a key gives to some application with some profiles.
pub(super) struct Part {
    /// False for those of the key itself, if no application reads it as a file.
    pub(super) is_document: bool,
    /// The profiles and platforms that the document is for.
    pub(super) conditions: Vec<String>,
    pub(super) properties: Properties,
}

/// Every part of a key. What cannot be read has none: such a key fails the whole response.
pub(super) fn parts(key: &ConfigKey, value: &ConfigValue) -> Vec<Part> {
    let mut flattener = Flattener::new(limits::VIEW_BYTES.value);
    let mut parts = vec![Part {
        is_document: false,
        conditions: Vec::new(),
        properties: flattener.key(key, value).unwrap_or_default(),
    }];
    let documents = file_name(key, value).and_then(|(_, extension)| documents(value, extension).ok());
    for document in documents.into_iter().flatten() {
        let mut properties = flattener.document(document).unwrap_or_default();
        let conditions = [ON_PROFILE, OLD_ON_PROFILE, ON_PLATFORM].map(|name| take(&mut properties, name));
        parts.push(Part {
            is_document: true,
            conditions: conditions.concat(),
            properties,
        });
    }
    parts
}
