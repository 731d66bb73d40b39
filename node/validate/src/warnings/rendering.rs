//! Warns about keys that a projection or the dotenv view could not render after a change, in the changed namespace or
//! in descendants that inherit from it.
//!
//! Only new problems are reported, so updating a key whose name is already invalid raises no warning.
//!
//! Such a problem is a break if it is new to a projection. No namespace declares that it is read as dotenv over HTTP,
//! and files and Consul trees are ordinary values. So that view breaks only if it renders today, and a new key contests
//! the name of an existing one.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use confman_api::limits;
use confman_api::projection::{ProjectionFormat, formats_label};
use confman_core::effect::{Effect, KeyEffect, Origin, ViewEffect};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::namespace::{ConfigNamespace, WarningMode};
use confman_core::snapshot::Snapshot;
use confman_core::warning::Warning;
use confman_formats::write::dotenv::Dialect;
use confman_formats::write::{Layout, RenderError};

use super::dotenv_view::{DOTENV_VIEW, renders_as_dotenv};
use super::{MayRead, WrittenValue, common_prefix, summarise_names, warning_mode};

/// Returns the key naming rules of a projection format, or `None` if the format can render any key.
pub fn projection_layout(format: ProjectionFormat) -> Option<Layout> {
    match format {
        ProjectionFormat::Keys => Some(Layout::Files),
        ProjectionFormat::Dotenv => Some(Layout::Dotenv(Dialect::Sh)),
        ProjectionFormat::DotenvDocker => Some(Layout::Dotenv(Dialect::Docker)),
        ProjectionFormat::DotenvNode => Some(Layout::Dotenv(Dialect::Node)),
        ProjectionFormat::Json | ProjectionFormat::Yaml | ProjectionFormat::Properties => None,
    }
}

/// One rendered form of a namespace: a projection or the dotenv view.
struct RenderedOutput<'a> {
    view: &'a ViewEffect,
    /// `None` for the HTTP dotenv view, which every namespace has.
    projection: Option<ProjectionFormat>,
    layout: Layout,
    /// The namespaces that contribute keys, nearest first.
    layers: &'a [NamespacePath],
    /// The leading `layers` that are descendants of the changed namespace.
    descendant_layers: &'a [NamespacePath],
    /// Whether the caller may read this output's namespace, so that messages may name it.
    is_readable: bool,
}

impl RenderedOutput<'_> {
    /// Whether the new value of `put` appears in this output.
    fn receives_value(&self, put: &WrittenValue<'_>) -> bool {
        let after = self.view.key(put.key).and_then(KeyEffect::after);
        !(put.is_hidden && self.projection.is_some())
            && (self.descendant_layers.is_empty() || after.is_some_and(Origin::is_new))
    }

    /// Whether the key of `put` was absent from this output before the change.
    fn lacks_key(&self, put: &WrittenValue<'_>) -> bool {
        let before = self.view.key(put.key).and_then(KeyEffect::before);
        !before.is_some_and(|origin| self.layers.contains(&origin.namespace))
    }

    fn display_name(&self) -> String {
        match (self.projection, self.is_readable) {
            (None, true) => format!("the dotenv view of {}", self.view.path()),
            (Some(format), true) => format!("the {format} projection of {}", self.view.path()),
            (None, false) => "the dotenv view of a namespace below".to_owned(),
            (Some(_), false) => "a projection of a namespace below".to_owned(),
        }
    }
}

/// Collects the rendering problems that one change introduces.
struct RenderCheck<'a, V> {
    view: &'a V,
    namespace: &'a NamespacePath,
    puts: &'a [WrittenValue<'a>],
    deleted: &'a [&'a ConfigKey],
    only_breaks: bool,
    /// Whether each dotenv view with a contested name renders before the change.
    rendering_views: BTreeMap<NamespacePath, bool>,
    /// Puts that create a key, grouped by the key's `alphanumeric_chars`.
    added: BTreeMap<String, Vec<&'a WrittenValue<'a>>>,
    /// Per namespace, the existing keys whose `alphanumeric_chars` match those of an added key.
    similar: BTreeMap<NamespacePath, Vec<ConfigKey>>,
    /// Per layout, the values and added key names that it cannot represent.
    invalid: BTreeMap<Layout, Vec<(&'a WrittenValue<'a>, RenderError)>>,
    /// The affected outputs for each changed key and problem.
    problems: BTreeMap<(&'a ConfigKey, String), Vec<String>>,
}

pub(super) fn render_warnings<V: Snapshot>(
    view: &V,
    effect: &Effect,
    puts: &[WrittenValue<'_>],
    deleted: &[&ConfigKey],
    may_read: MayRead<'_>,
    only_breaks: bool,
) -> Result<Vec<Warning>, V::Error> {
    let namespace = effect.own_view().path();
    let mut checker = RenderCheck {
        view,
        namespace,
        puts,
        deleted,
        only_breaks,
        rendering_views: BTreeMap::new(),
        added: BTreeMap::new(),
        similar: BTreeMap::new(),
        invalid: BTreeMap::new(),
        problems: BTreeMap::new(),
    };

    for put in puts {
        let before = effect.own_view().key(put.key).and_then(KeyEffect::before);
        let is_own = before.is_some_and(|origin| origin.namespace == *namespace);
        // An ancestor's final key can hide an own value from the effect.
        if !is_own && view.live_head(namespace, put.key)?.is_none() {
            checker.added.entry(alphanumeric_chars(put.key)).or_default().push(put);
        }
    }

    for view_effect in effect.views() {
        if only_breaks && warning_mode(view, view_effect.path()) == Some(WarningMode::Warn) {
            continue;
        }
        let layers: Vec<_> = view_effect.layers().map(|layer| layer.path.clone()).collect();
        let depth = layers.len() - effect.own_view().layers().len();
        let is_readable = depth == 0 || may_read(view_effect.path());
        for (projection, layout, is_effective) in view_effect.layers().take(1).flat_map(rendered_formats) {
            if is_effective || depth == 0 {
                checker.check_output(&RenderedOutput {
                    view: view_effect,
                    projection,
                    layout,
                    layers: if is_effective { &layers } else { &layers[..1] },
                    descendant_layers: &layers[..depth],
                    is_readable,
                })?;
            }
        }
    }

    let warnings = checker.problems.into_iter().map(|((key, problem), outputs)| {
        let message = format!("{problem}. This affects {}", summarise_names(outputs));
        Warning::new(Warning::NOT_RENDERABLE, key, message)
    });
    Ok(warnings.collect())
}

/// Returns whether every output of `namespace` itself can represent the value of `put`.
pub(super) fn can_render_value(namespace: &ConfigNamespace, put: &WrittenValue<'_>) -> bool {
    rendered_formats(namespace).all(|(_, layout, _)| layout.check_value(put.key, &put.value).is_ok())
}

/// Returns the layouts of the projections of `namespace`.
pub(super) fn projected_layouts(namespace: &ConfigNamespace) -> impl Iterator<Item = Layout> {
    rendered_formats(namespace).filter_map(|(projection, layout, _)| projection.is_some().then_some(layout))
}

/// Returns the projections listed in the labels of `namespace`, plus its dotenv view, as (projection format, layout,
/// whether inherited keys are included).
fn rendered_formats(namespace: &ConfigNamespace) -> impl Iterator<Item = (Option<ProjectionFormat>, Layout, bool)> {
    let projections = [false, true].into_iter().flat_map(|is_effective| {
        let label = namespace.settings.labels.get(formats_label(is_effective));
        let names = label.into_iter().flat_map(|names| names.split(','));
        let formats = names.filter_map(|name| ProjectionFormat::parse(name.trim()));
        formats.filter_map(move |format| Some((Some(format), projection_layout(format)?, is_effective)))
    });
    projections.chain([(None, DOTENV_VIEW, true)])
}

/// Returns the ASCII letters and digits of `key`. Two keys can collide only if these are equal.
pub(super) fn alphanumeric_chars(key: &ConfigKey) -> String {
    key.as_str().replace(|it: char| !it.is_ascii_alphanumeric(), "")
}

/// Returns a prefix shared by every key that can collide with `key`.
fn collision_prefix(key: &ConfigKey) -> &str {
    let start = key.as_str().split(|it: char| !it.is_ascii_alphanumeric()).next();
    start
        .filter(|start| start.starts_with(char::is_alphabetic))
        .unwrap_or("")
}

impl<'a, V: Snapshot> RenderCheck<'a, V> {
    fn check_output(&mut self, output: &RenderedOutput<'_>) -> Result<(), V::Error> {
        // A descendant's dotenv view repeats the changed namespace's problems, so check only for collisions with the
        // descendant's own keys.
        let is_repeat = output.projection.is_none() && !output.descendant_layers.is_empty();
        let layers = if is_repeat {
            output.descendant_layers
        } else {
            if output.projection.is_some() || !self.only_breaks {
                self.check_names_and_values(output)?;
                self.check_collisions_among_added(output);
            }
            output.layers
        };
        for layer in layers {
            for other in self.similar_keys(layer)? {
                self.check_collisions_with(output, layer, &other)?;
            }
        }
        Ok(())
    }

    fn check_names_and_values(&mut self, output: &RenderedOutput<'_>) -> Result<(), V::Error> {
        let layout = output.layout;
        let invalid = self.invalid.entry(layout).or_insert_with(|| {
            let added = self.added.values().flatten();
            let names = added.filter_map(|put| Some((*put, layout.name_for_key(put.key).err()?)));
            let plaintext = self.puts.iter().filter(|put| !put.value.is_encrypted());
            let values = plaintext.filter_map(|put| Some((put, layout.check_value(put.key, &put.value).err()?)));
            names.chain(values).collect()
        });
        for (put, error) in invalid.clone() {
            let is_value_error = matches!(error, RenderError::ZeroByte { .. } | RenderError::InvalidValue { .. });
            if output.receives_value(put)
                && (output.lacks_key(put) || (is_value_error && self.reports_value(output, put.key)?))
            {
                self.record_problem(output, put, error.to_string());
            }
        }
        Ok(())
    }

    /// Whether to report that `output` cannot hold the new value of an existing `key`. That is a break only if it holds
    /// the old one.
    fn reports_value(&self, output: &RenderedOutput<'_>, key: &ConfigKey) -> Result<bool, V::Error> {
        let before = output.view.key(key).and_then(KeyEffect::before);
        let Some(origin) = before.filter(|_| self.only_breaks) else {
            return Ok(true);
        };
        let old = self.view.version(&origin.namespace, key, origin.version)?;
        let old = old.and_then(|version| version.value);
        let layout = output.layout;
        Ok(layout.name_for_key(key).is_ok() && old.is_some_and(|old| layout.check_value(key, &old).is_ok()))
    }

    /// Whether to report a contested name in `output`. In the dotenv view, that is a break only if the view renders.
    fn reports_collision(&mut self, output: &RenderedOutput<'_>) -> Result<bool, V::Error> {
        if output.projection.is_some() || !self.only_breaks {
            return Ok(true);
        }
        Ok(match self.rendering_views.entry(output.view.path().clone()) {
            Entry::Occupied(known) => *known.get(),
            Entry::Vacant(vacant) => *vacant.insert(renders_as_dotenv(self.view, output.layers)?),
        })
    }

    fn check_collisions_among_added(&mut self, output: &RenderedOutput<'_>) {
        let groups = self.added.values().filter(|puts| puts.len() > 1);
        let similar: Vec<_> = groups.flatten().copied().collect();
        let mut by_name = BTreeMap::new();
        for put in similar {
            if let Ok(name) = output.layout.name_for_key(put.key)
                && output.receives_value(put)
                && output.lacks_key(put)
                && let Some(other) = by_name.insert(name.clone(), put.key)
            {
                let problem = collision_message(put.key.min(other), put.key.max(other), &name);
                self.record_problem(output, put, problem);
            }
        }
    }

    /// Reports added keys that collide with `other`, an existing key of `layer`.
    fn check_collisions_with(
        &mut self,
        output: &RenderedOutput<'_>,
        layer: &NamespacePath,
        other: &ConfigKey,
    ) -> Result<(), V::Error> {
        let Ok(name) = output.layout.name_for_key(other) else {
            return Ok(());
        };
        if output.projection.is_some()
            && self
                .view
                .get_live_version(layer, other)?
                .is_some_and(|live| live.is_sensitive)
        {
            return Ok(());
        }
        for put in self.added.get(&alphanumeric_chars(other)).cloned().unwrap_or_default() {
            let collides = output.layout.name_for_key(put.key).is_ok_and(|own| own == name);
            if collides && output.receives_value(put) && output.lacks_key(put) && self.reports_collision(output)? {
                let problem = if output.is_readable || !output.descendant_layers.contains(layer) {
                    collision_message(other, put.key, &name)
                } else {
                    format!("the key {} would get the same name as another key", put.key)
                };
                self.record_problem(output, put, problem);
            }
        }
        Ok(())
    }

    fn similar_keys(&mut self, layer: &NamespacePath) -> Result<Vec<ConfigKey>, V::Error> {
        let vacant = match self.similar.entry(layer.clone()) {
            Entry::Occupied(cached) => return Ok(cached.get().clone()),
            Entry::Vacant(vacant) => vacant,
        };
        let prefixes = self.added.values().flatten().map(|put| collision_prefix(put.key));
        let Some(prefix) = prefixes.reduce(common_prefix) else {
            return Ok(Vec::new());
        };
        // The limit loses nothing: a namespace with more than `limits::VIEW_KEYS` keys has neither a dotenv view nor
        // a projection.
        let mut keys = self.view.live_keys(layer, prefix, limits::VIEW_KEYS.value)?;
        let is_deleted = |key: &ConfigKey| layer == self.namespace && self.deleted.contains(&key);
        keys.retain(|key| self.added.contains_key(&alphanumeric_chars(key)) && !is_deleted(key));
        Ok(vacant.insert(keys).clone())
    }

    fn record_problem(&mut self, output: &RenderedOutput<'_>, put: &WrittenValue<'a>, problem: String) {
        let outputs = self.problems.entry((put.key, problem)).or_default();
        outputs.push(output.display_name());
    }
}

/// Describes a name collision. `first` is the existing key or, if both are new, the one that sorts first.
fn collision_message(first: &ConfigKey, second: &ConfigKey, name: &str) -> String {
    let (first, second, name) = (first.clone(), second.clone(), name.to_owned());
    let error = RenderError::SameName { first, second, name };
    format!("{error}, so {} cannot be rendered", error.key())
}
