//! Builds the property sources of a Spring application from the keys of its namespaces, for the node's Spring Cloud
//! Config route.
//!
//! Spring merges sources property by property, whereas Confman overrides an inherited key as a whole. This module
//! ensures that Spring's merging neither overrides a `final` key nor reveals a value that the caller's effective views
//! hide.
//!
//! A property source is a named, flat map such as `server.port: 8080`. The client takes each property from the first
//! source that has it, and a list as a whole. Each namespace is a `Layer`. Its plain keys become properties, and a key
//! such as `application.yml` is parsed as a file, with one source for each active document.

mod document;
mod files;
mod flatten;
mod locks;
mod merge;
mod nested;
mod precedence;
mod profiles;
mod settings;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use confman_api::limits;
use confman_api::problem::{Problem, ProblemType};
use confman_api::spring::{SpringPropertySource, SpringTarget};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::setting_name::{FOLDER_SEPARATOR, Naming, SettingName};
use confman_core::value::ConfigValue;

pub use self::document::render_file;
use self::files::KeyKind;
pub use self::files::{SHARED_FILES, file_stem, is_named_after, is_spring_file};
use self::flatten::{FlattenError, Flattener, Properties};
pub use self::locks::FinalLocks;
pub use self::merge::{ChangedProperties, changed_property_names};
pub use self::precedence::KeyProperties;
pub use self::settings::{Setting, find_repeated_property, visit_file_settings};

/// One namespace that contributes to an application's configuration, with its own (not inherited) keys.
#[derive(Clone, Debug)]
pub struct Layer {
    pub namespace: NamespacePath,
    /// The profile that the namespace represents, as the client spells it.
    pub profile: Option<String>,
    /// The namespace's own keys, in order.
    pub keys: Vec<LayerKey>,
}

/// A key of a [`Layer`] with its live value.
#[derive(Clone, Debug)]
pub struct LayerKey {
    pub name: ConfigKey,
    /// The value, already decrypted.
    pub value: ConfigValue,
    /// Whether the key is `final`, so that descendants cannot override it.
    pub is_final: bool,
    /// Whether the caller could also read the key through an effective view.
    pub is_visible: bool,
}

/// Why the property sources cannot be built. No message contains any part of a value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SpringError {
    /// Spring would merge in a value that the caller may not read.
    #[error(
        "the key {key} of {namespace} is overridden below it, and has further properties that the caller may not read; \
         grant the viewer role on {namespace}, or import with --flatten . --arrays brackets"
    )]
    Hidden {
        /// The namespace of the overridden key.
        namespace: NamespacePath,
        key: ConfigKey,
    },
    /// A stored Spring file cannot be parsed.
    #[error("line {line} of {path} is not valid Spring configuration; correct the file, or rename the key")]
    Malformed {
        /// The full path of the key that holds the file.
        path: String,
        /// Line number in the file, starting at 1.
        line: usize,
    },
    #[error("the application has too many properties for one answer; move other keys out of its namespaces")]
    TooLarge,
}

impl SpringError {
    pub fn to_problem(&self) -> Problem {
        let problem = |kind| Problem::new(kind, self.to_string());
        match self {
            Self::Hidden { key, .. } => problem(ProblemType::Forbidden).field(key.as_str()),
            Self::Malformed { path, .. } => problem(ProblemType::NotAcceptable).field(path),
            Self::TooLarge => {
                let limit = format!(
                    "{} and {}",
                    limits::VIEW_KEYS.format_value(),
                    limits::VIEW_BYTES.format_value()
                );
                problem(ProblemType::NotAcceptable).limit(limit)
            }
        }
    }
}

fn property_name(text: &str) -> SettingName {
    SettingName::parse(Naming::Spring, text)
}

/// Returns what a source overrides by having the property `text`: that name in any spelling, or its whole list.
fn override_unit(text: &str) -> String {
    property_name(text).override_unit().to_owned()
}

/// The properties of one key, or of one document of a file.
struct PropertyGroup<'l> {
    layer: &'l Layer,
    key: &'l LayerKey,
    /// Position of the document in its file, starting at 1; `None` unless the key is read as a file.
    document: Option<usize>,
    is_profile_specific: bool,
    properties: Properties,
}

/// The properties of one namespace, or of one document of a file in the file's order.
#[derive(Clone, Debug)]
pub struct PropertySource {
    name: String,
    source: Properties,
    is_file: bool,
}

impl From<PropertySource> for SpringPropertySource {
    fn from(PropertySource { name, source, .. }: PropertySource) -> Self {
        Self { name, source }
    }
}

/// Builds the property sources for `target`. Both `layers` and the result have the highest precedence first.
///
/// `target` has the applications and active profiles that the client asked for. The keys first become groups in order
/// of precedence. Final keys are enforced before the unreadable keys are dropped, so that a final key locks its
/// properties whether or not the caller may read it. Neighbouring groups with the same source name then form one
/// source.
pub fn build_property_sources(target: &SpringTarget, layers: &[Layer]) -> Result<Vec<PropertySource>, SpringError> {
    let mut flattener = Flattener::new(limits::VIEW_BYTES.value);
    let mut groups = Vec::<PropertyGroup<'_>>::new();
    for layer in layers {
        for group in build_layer_groups(layer, target, &mut flattener)? {
            // As in Spring, a shared application-prod.yml takes precedence over an application's own files. It never
            // takes precedence over a plain key of a nearer namespace.
            // The group goes right after the last one that outranks it, which is the end unless it is for a profile.
            let ranks_higher = |other: &PropertyGroup<'_>| {
                let is_nearer_key = other.document.is_none() && other.layer.namespace != layer.namespace;
                !group.is_profile_specific || other.is_profile_specific || is_nearer_key
            };
            let position = groups.iter().rposition(ranks_higher).map_or(0, |last| last + 1);
            groups.insert(position, group);
        }
    }
    enforce_final(&mut groups);
    drop_hidden(&mut groups)?;
    // These two concern keys with slashes, such as `hosts/0`. They lose to the same property in Spring's own spelling,
    // and the items of one list are moved into one source, because Spring binds a list from only one.
    nested::drop_duplicates(&mut groups);
    nested::gather_lists(&mut groups, target);
    let mut sources = Vec::<PropertySource>::new();
    for group in groups.into_iter().filter(|group| !group.properties.is_empty()) {
        let is_file = group.document.is_some();
        let (name, source) = (source_name(&group, target), group.properties);
        match sources.last_mut().filter(|last| last.name == name) {
            Some(last) => {
                for (name, value) in source {
                    last.source.entry(name).or_insert(value);
                }
            }
            None => sources.push(PropertySource { name, source, is_file }),
        }
    }
    for from_keys in sources.iter_mut().filter(|source| !source.is_file) {
        from_keys.source.sort_keys();
    }
    drop_shadowed(&mut sources, target);
    Ok(sources)
}

/// Removes overridden properties from the sources that the client moves to the front because their name contains
/// `-PROFILE`. They would otherwise win over the sources that rank higher here.
fn drop_shadowed(sources: &mut Vec<PropertySource>, target: &SpringTarget) {
    let markers: Vec<_> = target.profiles.iter().map(|profile| format!("-{profile}")).collect();
    // The properties of the higher-ranking sources so far that the client may leave behind when it reorders.
    let mut overtaken = BTreeSet::new();
    for PropertySource { name, source, .. } in sources.iter_mut() {
        // Versions of the client differ in what must follow the profile, so only Confman's own marker is certain.
        if markers.iter().any(|marker| name.contains(marker)) {
            source.retain(|name, _| !overtaken.contains(&override_unit(name)));
        }
        if !name.contains(" (profile-") {
            overtaken.extend(source.keys().map(|name| override_unit(name)));
        }
    }
    sources.retain(|source| !source.source.is_empty());
}

/// Returns a layer's property groups, highest precedence first. Plain keys come before files, and are in reverse name
/// order, so that the key `server.port` overrides the member `port` of the key `server`.
fn build_layer_groups<'l>(
    layer: &'l Layer,
    target: &SpringTarget,
    flattener: &mut Flattener,
) -> Result<Vec<PropertyGroup<'l>>, SpringError> {
    // Consul's entry for a folder is no property.
    let keys = layer
        .keys
        .iter()
        .filter(|key| !key.name.as_str().ends_with(FOLDER_SEPARATOR));
    let keys = keys.map(|key| (KeyKind::classify(key, target), key));
    let mut keys: Vec<_> = keys.collect();
    keys.sort_by_key(|(kind, _)| *kind);

    let mut groups = Vec::new();
    for (kind, key) in keys.into_iter().rev() {
        let group = |document, is_for_profile: bool, properties| PropertyGroup {
            layer,
            key,
            document,
            is_profile_specific: is_for_profile || layer.profile.is_some(),
            properties,
        };
        let to_error = |error| match error {
            FlattenError::TooLarge => SpringError::TooLarge,
            // Do not reveal even a line number of a value that the caller may not read.
            FlattenError::MalformedLine(_) if !key.is_visible => hidden_error(layer, key),
            FlattenError::MalformedLine(line) => SpringError::Malformed {
                path: layer.namespace.join(&key.name),
                line,
            },
        };

        match kind {
            KeyKind::InactiveFile => {}
            KeyKind::File(file) => {
                let documents = file.active_documents(&key.value, &target.profiles, flattener);
                let documents = documents.map_err(to_error)?.into_iter().rev();
                groups.extend(documents.map(|(number, it)| group(Some(number), file.is_for_profile(), it)));
            }
            KeyKind::Property => groups.push(group(
                None,
                false,
                flattener.flatten_key(&key.name, &key.value).map_err(to_error)?,
            )),
        }
    }
    Ok(groups)
}

/// Removes the properties that would override a final key. Ordering the sources is not enough, because the client
/// reorders them.
fn enforce_final(groups: &mut [PropertyGroup<'_>]) {
    let layers: BTreeSet<_> = groups.iter().map(|group| &group.layer.namespace).collect();
    // Ancestors sort first, so the final key nearest to the root wins.
    for namespace in layers {
        let mut locks = FinalLocks::default();
        // A descendant may override the other items of these lists, but not replace a whole one.
        let mut nested_lists = BTreeSet::new();
        let own = groups.iter().filter(|group| group.layer.namespace == *namespace);
        for group in own.filter(|group| group.key.is_final) {
            locks.add_flattened(&group.key.name, &group.key.value, &group.properties);
            nested_lists.extend(nested::list_of(group));
        }
        if locks.is_empty() {
            continue;
        }
        for group in groups.iter_mut() {
            let (group_namespace, key) = (&group.layer.namespace, group.key);
            // A descendant loses its own version of a final key, and every property within a locked object or list. The
            // other keys of the same namespace lose only the very properties that a final key sets.
            if group_namespace.is_below(namespace) {
                let is_locked = |name: &str| {
                    let name = property_name(name);
                    locks.has_key(&key.name) || locks.is_locked(&name) || nested_lists.contains(name.override_unit())
                };
                group.properties.retain(|name, _| !is_locked(name));
            } else if group_namespace == namespace && !key.is_final {
                group
                    .properties
                    .retain(|name, _| !locks.has_property(&property_name(name)));
            }
        }
    }
}

/// Removes the keys that the caller may not read. Fails if such a key has a property that Spring would have used.
fn drop_hidden(groups: &mut Vec<PropertyGroup<'_>>) -> Result<(), SpringError> {
    if groups.iter().all(|group| group.key.is_visible) {
        return Ok(());
    }
    // Groups come in order of precedence, so an unreadable key is harmless if earlier readable ones override all of it.
    let mut provided = BTreeSet::new();
    for group in groups.iter() {
        let mut names = group.properties.keys().map(|name| override_unit(name));
        if group.key.is_visible {
            provided.extend(names);
        } else if !names.all(|name| provided.contains(&name)) {
            return Err(hidden_error(group.layer, group.key));
        }
    }
    groups.retain(|group| group.key.is_visible);
    Ok(())
}

fn hidden_error(layer: &Layer, key: &LayerKey) -> SpringError {
    SpringError::Hidden {
        namespace: layer.namespace.clone(),
        key: key.name.clone(),
    }
}

/// Returns the name of the property source for `group`.
///
/// The name affects the Spring client in two ways. A source with `-PROFILE` in its name takes precedence over the
/// application's local files. And the client requests the profile `default` before it knows its profiles, and a source
/// from that response replaces a later one of the same name, so the names must differ.
fn source_name(group: &PropertyGroup<'_>, target: &SpringTarget) -> String {
    let namespace = &group.layer.namespace;
    let origin = match group.document {
        Some(number) => format!("{} document {number}", namespace.join(&group.key.name)),
        None => namespace.to_string(),
    };
    match &group.layer.profile {
        Some(profile) => format!("{origin} (profile-{profile})"),
        None if target.profiles == ["default"] => format!("{origin} (no profile)"),
        None => origin,
    }
}
