//! The property sources of a Spring application, from the keys of its namespaces.
//!
//! Spring merges sources by property, and Confman inherits by key. The difference must neither defeat `final` nor reveal a
//! value that the caller's effective views hide.

mod files;
mod flatten;
mod locks;
mod merge;
mod name;
mod profiles;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use confman_api::limits;
use confman_api::problem::{Problem, ProblemType};
use confman_api::spring::{SpringPropertySource, SpringTarget};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::value::ConfigValue;

use self::files::Kind;
use self::flatten::{Flattener, Properties, Unreadable};
pub use self::locks::Locks;
pub use self::merge::ChangedProperties;
use self::name::Name;

/// A namespace and its own keys.
#[derive(Clone, Debug)]
pub struct Layer {
    /// Its path.
    pub namespace: NamespacePath,
    /// The profile that it stands for, as the client spells it.
    pub profile: Option<String>,
    /// Its keys, in order.
    pub keys: Vec<Key>,
}

/// A live key.
#[derive(Clone, Debug)]
pub struct Key {
    /// Its name.
    pub name: ConfigKey,
    /// Its value, not sealed.
    pub value: ConfigValue,
    /// Whether descendants cannot override it.
    pub is_final: bool,
    /// Whether the caller could also read it through an effective view.
    pub is_visible: bool,
}

/// Why there are no sources. No message has a part of a value in it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SpringError {
    /// Spring would merge in a value that the caller may not read.
    #[error(
        "the key {key} of {namespace} is overridden below it, and has further properties that the caller may not read; \
         grant the viewer role on {namespace}, or import with --flatten . --arrays brackets"
    )]
    Hidden {
        /// Where the overridden key is.
        namespace: NamespacePath,
        /// The key.
        key: ConfigKey,
    },
    /// A stored file cannot be read.
    #[error("line {line} of {path} is not valid Spring configuration; correct the file, or rename the key")]
    Malformed {
        /// The path of the key.
        path: String,
        /// The line, from 1.
        line: usize,
    },
    /// The answer would be too large.
    #[error("the application has too many properties for one answer; move other keys out of its namespaces")]
    TooLarge,
}

impl SpringError {
    /// The answer to the read.
    pub fn problem(&self) -> Problem {
        let problem = |kind| Problem::new(kind, self.to_string());
        match self {
            Self::Hidden { key, .. } => problem(ProblemType::Forbidden).field(key.as_str()),
            Self::Malformed { path, .. } => problem(ProblemType::NotAcceptable).field(path),
            Self::TooLarge => {
                let limit = format!("{} and {}", limits::VIEW.text(), limits::VIEW_BYTES.text());
                problem(ProblemType::NotAcceptable).limit(limit)
            }
        }
    }
}

/// The properties of one key, or of one document of a file.
struct Part<'l> {
    layer: &'l Layer,
    key: &'l Key,
    /// The number of the document, if the key is a file.
    document: Option<usize>,
    is_profile_specific: bool,
    properties: Properties,
}

/// The sources for `target`. Both `layers` and the result have the highest precedence first.
pub fn property_sources(target: &SpringTarget, layers: &[Layer]) -> Result<Vec<SpringPropertySource>, SpringError> {
    let mut flattener = Flattener::new(limits::VIEW_BYTES.value);
    let mut parts = Vec::<Part<'_>>::new();
    for layer in layers {
        for part in parts_of(layer, target, &mut flattener)? {
            // As in Spring, a shared application-prod.yml beats an application's own files. It never beats a nearer key.
            let yields = |other: &Part<'_>| {
                let is_nearer_key = other.document.is_none() && other.layer.namespace != layer.namespace;
                !part.is_profile_specific || other.is_profile_specific || is_nearer_key
            };
            let place = parts.iter().rposition(yields).map_or(0, |last| last + 1);
            parts.insert(place, part);
        }
    }
    enforce_final(&mut parts);
    drop_hidden(&mut parts)?;
    let mut sources = Vec::<SpringPropertySource>::new();
    for part in parts.into_iter().filter(|part| !part.properties.is_empty()) {
        let (name, source) = (source_name(&part, target), part.properties);
        match sources.last_mut().filter(|last| last.name == name) {
            Some(last) => {
                for (name, value) in source {
                    last.source.entry(name).or_insert(value);
                }
            }
            None => sources.push(SpringPropertySource { name, source }),
        }
    }
    Ok(sources)
}

/// Keys before files. Keys in reverse order, so that `server.port` takes precedence over the `port` in `server`.
fn parts_of<'l>(
    layer: &'l Layer,
    target: &SpringTarget,
    flattener: &mut Flattener,
) -> Result<Vec<Part<'l>>, SpringError> {
    let mut keys: Vec<_> = layer.keys.iter().map(|key| (Kind::of(key, target), key)).collect();
    keys.sort_by_key(|(kind, _)| *kind);
    let mut parts = Vec::new();
    for (kind, key) in keys.into_iter().rev() {
        let part = |document, is_for_profile: bool, properties| Part {
            layer,
            key,
            document,
            is_profile_specific: is_for_profile || layer.profile.is_some(),
            properties,
        };
        let refuse = |error| match error {
            Unreadable::TooLarge => SpringError::TooLarge,
            // Not even a line number of what the caller may not read.
            Unreadable::Line(_) if !key.is_visible => hidden(layer, key),
            Unreadable::Line(line) => SpringError::Malformed {
                path: layer.namespace.join(&key.name),
                line,
            },
        };
        match kind {
            Kind::InactiveFile => {}
            Kind::File(file) => {
                let documents = file.active_documents(&key.value, &target.profiles, flattener);
                let documents = documents.map_err(refuse)?.into_iter().rev();
                parts.extend(documents.map(|(number, it)| part(Some(number), file.is_for_profile(), it)));
            }
            Kind::Property => parts.push(part(None, false, flattener.key(&key.name, &key.value).map_err(refuse)?)),
        }
    }
    Ok(parts)
}

/// Removes what would override a final key. Ordering the sources would not do: the client reorders them.
fn enforce_final(parts: &mut [Part<'_>]) {
    let layers: BTreeSet<_> = parts.iter().map(|part| &part.layer.namespace).collect();
    // Ancestors sort first, so the highest final key wins.
    for namespace in layers {
        let mut locks = Locks::default();
        let own = parts.iter().filter(|part| part.layer.namespace == *namespace);
        for part in own.filter(|part| part.key.is_final) {
            locks.add(&part.key.name, &part.key.value, &part.properties);
        }
        if locks.is_empty() {
            continue;
        }
        for part in parts.iter_mut() {
            let (place, key) = (&part.layer.namespace, part.key);
            if place.is_below(namespace) {
                let is_locked = |name: &str| locks.has_key(&key.name) || locks.covers(&Name::of(name));
                part.properties.retain(|name, _| !is_locked(name));
            } else if place == namespace && !key.is_final {
                part.properties.retain(|name, _| !locks.has_property(&Name::of(name)));
            }
        }
    }
}

/// Removes the keys that the caller may not read. Fails if Spring would have used a property of one.
fn drop_hidden(parts: &mut Vec<Part<'_>>) -> Result<(), SpringError> {
    if parts.iter().all(|part| part.key.is_visible) {
        return Ok(());
    }
    let mut taken = BTreeSet::new();
    for part in parts.iter() {
        // Spring takes a whole list from the first source that has it.
        let names = part.properties.keys();
        let mut names = names.map(|name| Name::of(name).outermost_list().to_owned());
        if part.key.is_visible {
            taken.extend(names);
        } else if !names.all(|name| taken.contains(&name)) {
            return Err(hidden(part.layer, part.key));
        }
    }
    parts.retain(|part| part.key.is_visible);
    Ok(())
}

fn hidden(layer: &Layer, key: &Key) -> SpringError {
    SpringError::Hidden {
        namespace: layer.namespace.clone(),
        key: key.name.clone(),
    }
}

/// The client gives names a meaning. A source with `-PROFILE` in its name outranks the application's local files. It also asks
/// for `default` before it knows its profiles, and a source of that answer replaces a later one of the same name.
fn source_name(part: &Part<'_>, target: &SpringTarget) -> String {
    let namespace = &part.layer.namespace;
    let origin = match part.document {
        Some(number) => format!("{} document {number}", namespace.join(&part.key.name)),
        None => namespace.to_string(),
    };
    match &part.layer.profile {
        Some(profile) => format!("{origin} (profile-{profile})"),
        None if target.profiles == ["default"] => format!("{origin} (no profile)"),
        None => origin,
    }
}
