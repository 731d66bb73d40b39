//! Decides, by its name alone, which parts of a schema apply to the settings of a key.
//!
//! A setting is one Spring property, and `settings` checks it. The keys that need this check are called covered. There
//! are two kinds. A Spring file is covered if the schema describes keys that the file could set, or has a
//! `contentSchema` that applies to it. Another key, such as `server.port`, is covered if the `contentSchema` of
//! `application.yml` lists `server`, and the schema does not list the key itself.

use std::collections::BTreeSet;

use confman_core::setting_name::{FOLDER_SEPARATOR, to_stored};
use confman_formats::spring::{SHARED_FILES, file_stem, is_spring_file};

use super::budget::{Budget, charge};
use super::content_schemas::{content_id, content_schema};
use super::key_names::{KeyNames, is_folder_entry, unified_name};
use super::subschemas::{Edge, SchemaGraph};
use super::vocabulary::AppliesTo;

const STEPS_PER_EDGE: u64 = 64;

/// How a schema selects the keys that may be Spring files: by a name in `properties`, or by one of its
/// `patternProperties`.
enum Selector {
    Name(String),
    Pattern(String),
}

impl Selector {
    fn of(edge: &Edge<'_>) -> Option<Self> {
        if let AppliesTo::Property(name) = edge.applies {
            file_stem(name).map(|_| Self::Name(name.to_owned()))
        } else if let AppliesTo::MatchingProperties(pattern) = edge.applies {
            Some(Self::Pattern(pattern.to_owned()))
        } else {
            None
        }
    }

    fn matches(&self, names: &KeyNames, key: &str) -> bool {
        match self {
            Self::Name(name) => to_stored(name).eq_ignore_ascii_case(key),
            Self::Pattern(pattern) => names.pattern_matches(pattern, &names.own_name(key)),
        }
    }
}

/// The `contentSchema`s that one name or pattern gives to keys that may be Spring files.
pub(super) struct FileSchema {
    selector: Selector,
    /// The name of each in the content index, and its position in the outline.
    pub(super) roots: Vec<(String, usize)>,
    /// Whether this describes `application.yml`, which every profile reads, so that it also covers other keys.
    is_shared: bool,
}

impl FileSchema {
    pub(super) fn is_for(&self, names: &KeyNames, key: &str) -> bool {
        self.selector.matches(names, key)
    }
}

#[derive(Default)]
pub(super) struct SettingScope {
    files: Vec<FileSchema>,
    /// The first elements of the names that the shared file schemas list, normalized.
    shared_prefixes: BTreeSet<String>,
    /// Whether the schema names a key that is no Spring file, and that such a file could therefore set.
    has_keys: bool,
    pub(super) memory_bytes: usize,
}

impl SettingScope {
    /// Collects what the schema says about Spring files. If that exceeds the budget of a validation, the result has
    /// only what was found until then.
    pub(super) fn find(graph: &SchemaGraph<'_>, names: &KeyNames) -> Self {
        let mut scope = Self::default();
        Budget::Full.run(|| scope.add_keys(graph, names)).unwrap_or_default();
        scope
    }

    fn add_keys(&mut self, graph: &SchemaGraph<'_>, names: &KeyNames) {
        for edge in unconditional_edges(graph, 0) {
            let Some(selector) = Selector::of(&edge) else {
                self.has_keys |= matches!(edge.applies, AppliesTo::Property(_));
                continue;
            };
            self.has_keys |= matches!(selector, Selector::Pattern(_));
            let mut roots = Vec::new();
            for index in unconditional_subschemas(graph, edge.target) {
                let subschema = &graph.subschemas[index];
                roots.extend(content_id(subschema).zip(content_schema(graph, subschema)));
            }
            if roots.is_empty() {
                continue;
            }
            let is_shared = SHARED_FILES.iter().any(|file| selector.matches(names, file));
            if is_shared {
                for (_, root) in &roots {
                    self.add_shared_prefixes(graph, *root);
                }
            }
            let (Selector::Name(text) | Selector::Pattern(text)) = &selector;
            self.memory_bytes += text.len() + (1 + roots.len()) * size_of::<FileSchema>();
            self.files.push(FileSchema {
                selector,
                roots,
                is_shared,
            });
        }
    }

    fn add_shared_prefixes(&mut self, graph: &SchemaGraph<'_>, root: usize) {
        for edge in unconditional_edges(graph, root) {
            if let AppliesTo::Property(name) = edge.applies {
                charge(name.len() as u64);
                if self.shared_prefixes.insert(first_element(name)) {
                    self.memory_bytes += name.len() + 2 * size_of::<String>();
                }
            }
        }
    }

    /// Whether the schema describes `application.yml`, and so the keys that spell out its settings.
    pub(super) fn has_shared_file(&self) -> bool {
        !self.shared_prefixes.is_empty()
    }

    /// Returns whether `key` can hold a setting that the schema describes elsewhere, or under another name.
    pub(super) fn covers(&self, names: &KeyNames, key: &str, applications: &[String]) -> bool {
        if is_spring_file(key, applications.iter().map(String::as_str)) {
            return self.has_keys || !self.file_schemas(names, key).is_empty();
        }
        !self.shared_prefixes.is_empty()
            && !is_folder_entry(key)
            && self.shared_prefixes.contains(&first_element(key))
            && !names.is_listed(&names.own_name(key))
    }

    /// Returns the schemas of `key` itself, and those of `application.yml` outside any folder or in the same folder.
    pub(super) fn file_schemas(&self, names: &KeyNames, key: &str) -> Vec<&FileSchema> {
        let mut described = vec![key.to_owned()];
        if let Some((folder, _)) = key.rsplit_once(FOLDER_SEPARATOR) {
            described.extend(SHARED_FILES.map(|name| format!("{folder}{FOLDER_SEPARATOR}{name}")));
        }
        let applies = |file: &&FileSchema| file.is_shared || described.iter().any(|name| file.is_for(names, name));
        self.files.iter().filter(applies).collect()
    }
}

fn first_element(name: &str) -> String {
    unified_name(name).lines().next().unwrap_or_default().to_owned()
}

/// Returns `start`, and the subschemas that it applies through `allOf` and `$ref`.
fn unconditional_subschemas(graph: &SchemaGraph<'_>, start: usize) -> BTreeSet<usize> {
    let mut seen = BTreeSet::from([start]);
    let mut pending = vec![start];
    while let Some(index) = pending.pop() {
        for edge in &graph.subschemas[index].edges {
            charge(STEPS_PER_EDGE);
            if edge.applies == AppliesTo::SameValue && !edge.is_ignored && seen.insert(edge.target) {
                pending.push(edge.target);
            }
        }
    }
    seen
}

fn unconditional_edges<'a>(graph: &SchemaGraph<'a>, start: usize) -> Vec<Edge<'a>> {
    let subschemas = unconditional_subschemas(graph, start).into_iter();
    let edges = subschemas.flat_map(|index| &graph.subschemas[index].edges);
    edges.filter(|edge| !edge.is_ignored).copied().collect()
}
