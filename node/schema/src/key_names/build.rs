//! Collects the names and patterns with which a schema refers to keys. Names inside values are not among them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::schema::{KeyRules, MAX_COMPILED_PATTERN_BYTES};
use confman_core::setting_name::{FOLDER_SEPARATOR, to_shown};
use serde_json::Value;

use super::{KeyNames, NamePatterns, Secret, Shape, SortedNames, index_by_setting, is_match, normalize};
use crate::analysis::unconditional_targets;
use crate::budget::{Budget, charge};
use crate::measure::{regex_bytes, regex_steps_per_char};
use crate::metered::PatternCompiler;
use crate::subschemas::{SchemaGraph, Subschema};
use crate::vocabulary::AppliesTo;

/// How many `patternProperties` apply to other spellings, besides those next to `x-confman-*` keywords.
const MAX_FURTHER_PATTERNS: usize = 16;
const STEPS_PER_MATCH: u64 = 16;

/// What a schema says about one name.
#[derive(Default)]
struct Listing {
    shape: Shape,
    secrecy: KeyRules,
}

#[derive(Default)]
struct Mentions<'a> {
    names: BTreeMap<&'a str, Listing>,
    /// The `patternProperties`, each with its rules of secrecy.
    patterns: BTreeMap<&'a str, KeyRules>,
    /// The patterns and names under `propertyNames`.
    allowed: Vec<&'a str>,
}

impl KeyNames {
    /// `rules` has an item for each subschema. `patterns` are those that the tables of rules have compiled.
    pub(crate) fn find(
        graph: &SchemaGraph<'_>,
        leaves_first: &[usize],
        rules: &[KeyRules],
        mut patterns: NamePatterns,
        compile_pattern: PatternCompiler<'_>,
    ) -> Self {
        let mut mentions = Mentions::find(graph, &find_shapes(graph, leaves_first), rules);
        mentions.mark_names_by_patterns(&patterns);
        let mut further: Vec<&str> = mentions.patterns.keys().copied().collect();
        further.retain(|text| !patterns.contains_key(*text));
        let mut pattern_bytes = 0;
        for text in further.into_iter().take(MAX_FURTHER_PATTERNS) {
            if let Some(compiled) = compile_pattern(text) {
                pattern_bytes += usize::try_from(regex_bytes(text, MAX_COMPILED_PATTERN_BYTES)).unwrap_or_default();
                patterns.insert(text.to_owned(), Arc::new(compiled));
            }
        }
        let listings = mentions.names.iter();
        let listed = SortedNames::new(listings.map(|(name, it)| (Box::from(*name), it.shape)).collect());
        let steps = patterns.keys().map(|text| regex_steps_per_char(text));
        let pattern_steps_per_byte = steps.fold(0, u64::saturating_add);
        Self {
            by_setting: index_by_setting(&listed),
            listed,
            secrets: mentions.secrets(),
            patterns,
            pattern_steps_per_byte,
            pattern_bytes,
            has_slash: mentions.contains("/"),
            has_bar: mentions.contains(FOLDER_SEPARATOR),
        }
    }
}

impl<'a> Mentions<'a> {
    fn find(graph: &SchemaGraph<'a>, shapes: &[Shape], rules: &[KeyRules]) -> Self {
        let mut found = Self::default();
        let mut name_schemas = Vec::new();
        for index in applied_in_place(graph, vec![0]) {
            let subschema = &graph.subschemas[index];
            for name in required_names(subschema) {
                found.names.entry(name).or_default();
            }
            for edge in subschema.edges.iter().filter(|edge| !edge.is_ignored) {
                if let AppliesTo::Property(name) = edge.applies {
                    let listing = found.names.entry(name).or_default();
                    listing.shape = listing.shape.max(shapes[edge.target]);
                    add_secrecy(&mut listing.secrecy, &rules[edge.target]);
                } else if let AppliesTo::MatchingProperties(pattern) = edge.applies {
                    add_secrecy(found.patterns.entry(pattern).or_default(), &rules[edge.target]);
                } else if edge.applies == AppliesTo::PropertyNames {
                    name_schemas.push(edge.target);
                }
            }
        }
        for index in applied_in_place(graph, name_schemas) {
            let json = graph.subschemas[index].json;
            found.allowed.extend(json["pattern"].as_str());
            found.allowed.extend(json["const"].as_str());
            found.allowed.extend(strings(&json["enum"]));
        }
        found
    }

    fn contains(&self, separator: &str) -> bool {
        let mut texts = self.names.keys().chain(self.patterns.keys()).chain(&self.allowed);
        texts.any(|text| text.contains(separator))
    }

    /// Marks each listed name that a secret pattern matches, for as long as the budget of a validation lasts.
    fn mark_names_by_patterns(&mut self, compiled: &NamePatterns) {
        let mark = || {
            for (text, rules) in &self.patterns {
                let Some(pattern) = compiled.get(*text).filter(|_| rules.is_masked()) else {
                    continue;
                };
                let steps_per_byte = regex_steps_per_char(text);
                for (name, listing) in &mut self.names {
                    charge(STEPS_PER_MATCH);
                    charge(steps_per_byte.saturating_mul(name.len() as u64));
                    if is_match(pattern, name) {
                        add_secrecy(&mut listing.secrecy, rules);
                    }
                }
            }
        };
        Budget::Full.run(mark).unwrap_or_default();
    }

    fn secrets(&self) -> SortedNames<Secret> {
        let mut secrets = Vec::new();
        let mut add = |name: &str, rules: &KeyRules, shape: Shape| {
            for setting in normalize(name) {
                let rules = rules.clone();
                secrets.push((Box::<str>::from(setting.as_str()), Secret { rules, shape }));
            }
        };
        for (name, listing) in &self.names {
            if listing.secrecy.is_masked() {
                add(name, &listing.secrecy, listing.shape);
            }
        }
        for (pattern, rules) in &self.patterns {
            if let Some(folder) = literal_folder(pattern).filter(|_| rules.is_masked()) {
                // The star stands for the unknown members of the folder.
                add(&format!("{folder}/*"), rules, Shape::Scalar);
            }
        }
        SortedNames::new(secrets)
    }
}

/// Adds those of `rules` that also make sense for a value around the secret, or inside it.
fn add_secrecy(secrecy: &mut KeyRules, rules: &KeyRules) {
    *secrecy = std::mem::take(secrecy).merge(KeyRules {
        encrypted: rules.encrypted,
        sensitive: rules.sensitive,
        rotation_days: rules.rotation_days,
        ..KeyRules::default()
    });
}

/// Returns the folder that `pattern` starts with, such as `db` for `^db/` and for `^db\.pass`.
fn literal_folder(pattern: &str) -> Option<String> {
    let shown = to_shown(pattern.strip_prefix('^')?);
    let text = shown.replace(r"\.", "/").replace(r"\/", "/").replace(':', "/");
    let is_special = |letter: char| !letter.is_alphanumeric() && !"-_/".contains(letter);
    let (folder, _) = text.split(is_special).next()?.rsplit_once('/')?;
    Some(folder.to_owned())
}

/// Returns the `pending` subschemas, and all that they can apply to the same value.
fn applied_in_place(graph: &SchemaGraph<'_>, mut pending: Vec<usize>) -> BTreeSet<usize> {
    let mut seen = BTreeSet::<usize>::new();
    while let Some(index) = pending.pop() {
        if seen.insert(index) {
            let edges = graph.subschemas[index].edges.iter();
            let applied = edges.filter(|edge| edge.applies.is_in_place() && !edge.is_ignored);
            pending.extend(applied.map(|edge| edge.target));
        }
    }
    seen
}

/// Returns the names in `required`, and on both sides of each dependency.
fn required_names<'a>(subschema: &Subschema<'a>) -> Vec<&'a str> {
    if subschema.ref_overrides_siblings() {
        return Vec::new();
    }
    let json = subschema.json;
    let mut names: Vec<&str> = strings(&json["required"]).collect();
    for keyword in ["dependencies", "dependentRequired", "dependentSchemas"] {
        for (name, dependents) in json[keyword].as_object().into_iter().flatten() {
            names.push(name);
            names.extend(strings(dependents));
        }
    }
    names
}

pub(crate) fn strings(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str)
}

/// Returns the shape of each subschema. An alternative can make it a structure, but does not make it a scalar.
fn find_shapes(graph: &SchemaGraph<'_>, leaves_first: &[usize]) -> Vec<Shape> {
    let mut shapes = vec![Shape::Unknown; graph.subschemas.len()];
    for &index in leaves_first {
        let subschema = &graph.subschemas[index];
        let is_structure = subschema
            .in_place_targets()
            .any(|target| shapes[target] == Shape::Structure);
        let applied = unconditional_targets(graph, index).map(|target| shapes[target]);
        let declared = applied.fold(own_shape(subschema.json), Shape::max);
        shapes[index] = if is_structure { Shape::Structure } else { declared };
    }
    shapes
}

fn own_shape(json: &Value) -> Shape {
    let types: Vec<&str> = strings(&json["type"]).chain(json["type"].as_str()).collect();
    let has_members = json.get("properties").is_some() || json.get("items").is_some();
    if has_members || types.contains(&"object") || types.contains(&"array") {
        Shape::Structure
    } else if types.is_empty() {
        Shape::Unknown
    } else {
        Shape::Scalar
    }
}
