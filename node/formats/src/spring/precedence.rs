//! Tells whether one key overrides a property of another for some application and profile, in the order of
//! [`super::build_property_sources`].
//!
//! For example, the key `server.port` and the file `application.yml` can both set the port. `confman-validate` uses
//! this to warn about the keys that would override a setting of a standby change.

use std::collections::BTreeSet;

use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::value::ConfigValue;

use super::files::{SHARED_STEM, is_named_after, split_extension};
use super::{ChangedProperties, override_unit, property_name};

/// Some properties of a key, and where Spring gets them from.
pub struct KeyProperties<'a> {
    namespace: &'a NamespacePath,
    key: &'a ConfigKey,
    file: Option<FileName>,
    names: BTreeSet<String>,
}

/// The parts of a Spring file's name. The greater one takes precedence.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct FileName {
    profile: Option<String>,
    /// 0 for `application.yml`. For a file that is named after a segment of the namespace's path, that segment's depth.
    application: usize,
    /// The position among `yaml`, `yml` and `properties`.
    extension: usize,
}

impl FileName {
    fn parse(namespace: &NamespacePath, key: &ConfigKey) -> Option<Self> {
        let (stem, extension) = split_extension(key.as_str())?;
        let applications = std::iter::once(SHARED_STEM).chain(namespace.segments()).enumerate();
        let (application, name) = applications.filter(|(_, name)| is_named_after(stem, name)).max()?;
        Some(Self {
            profile: stem.get(name.len() + 1..).map(str::to_ascii_lowercase),
            application,
            extension,
        })
    }
}

impl<'a> KeyProperties<'a> {
    /// Takes the properties that differ between `old` and `new`, and the name of the key itself.
    pub fn between(
        namespace: &'a NamespacePath,
        key: &'a ConfigKey,
        old: Option<&ConfigValue>,
        new: Option<&ConfigValue>,
    ) -> Self {
        let file = FileName::parse(namespace, key);
        let mut names = ChangedProperties::between(key, old, new).into_names(file.is_some());
        // .NET nests at a colon.
        names.extend([
            override_unit(key.as_str()),
            override_unit(&key.as_str().replace(':', ".")),
        ]);
        Self {
            namespace,
            key,
            file,
            names,
        }
    }

    pub const fn key(&self) -> &'a ConfigKey {
        self.key
    }

    /// The normalized names. The items of a list have the name of the list.
    pub const fn names(&self) -> &BTreeSet<String> {
        &self.names
    }

    /// Returns whether this key wins a property that `other` has too, unless `other` is final.
    ///
    /// Files for different profiles never compete. Across namespaces the descendant wins, but while its profile is
    /// active, an ancestor's profile file also beats a file without a profile. Within one namespace, profile files beat
    /// plain keys, and plain keys beat the other files. Of two plain keys, the one that sorts last wins.
    pub fn outranks(&self, other: &Self) -> bool {
        if self
            .profile()
            .zip(other.profile())
            .is_some_and(|(ours, theirs)| ours != theirs)
        {
            return false;
        }
        if self.namespace != other.namespace {
            let beats_nearer_file = self.profile().is_some() && other.file.is_some() && other.profile().is_none();
            return self.namespace.is_below(other.namespace) || beats_nearer_file;
        }
        match (&self.file, &other.file) {
            (Some(ours), Some(theirs)) => ours > theirs,
            (Some(ours), None) => ours.profile.is_some(),
            (None, Some(theirs)) => theirs.profile.is_none(),
            (None, None) => {
                // These are in one source, where the items of a list do not replace each other.
                let [ours, theirs] = [self.key, other.key].map(|key| property_name(key.as_str()));
                let (ours, theirs) = (ours.as_str(), theirs.as_str());
                self.key > other.key && (ours.starts_with(theirs) || theirs.starts_with(ours))
            }
        }
    }

    fn profile(&self) -> Option<&str> {
        self.file.as_ref()?.profile.as_deref()
    }
}
