//! Merges the documents of one file as Spring does: by property, however it is nested or spelled, and lists whole.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::digest::Digest;
use confman_core::ids::ConfigKey;
use confman_core::setting_name::{Naming, SettingName};

use crate::lists;
use crate::message::{Message, Report, excerpt};
use crate::options::Options;
use crate::tree::{Node, Path, Value};

/// The property that ties a document to profiles.
pub(crate) const ON_PROFILE_PROPERTY: &str = "spring.config.activate.on-profile";
/// The name that [`ON_PROFILE_PROPERTY`] had before Spring Boot 2.4.
pub(crate) const LEGACY_ON_PROFILE_PROPERTY: &str = "spring.profiles";
pub(crate) const ON_PLATFORM_PROPERTY: &str = "spring.config.activate.on-cloud-platform";
/// How many indexes of one name are looked at, which bounds the time per name.
const MAX_INDEXES: usize = 4;

/// Identifies a property in all its spellings. Full names repeat their parents' names, so a digest bounds the memory.
fn identify(name: &str) -> Digest {
    Digest::of(SettingName::parse(Naming::Spring, name).as_str().as_bytes())
}

/// The properties and lists that documents set.
#[derive(Default)]
struct Overrides(BTreeSet<Digest>);

impl Overrides {
    fn add(&mut self, name: &str) {
        self.0.insert(identify(name));
        // Only a first item starts a list: `codes[404]` is the entry of a map.
        if let Some((list, _)) = name.split_once("[0]") {
            self.0.insert(identify(list));
        }
    }

    fn covers(&self, name: &str) -> bool {
        let mut enclosing = lists::positions(name, &[]).take(MAX_INDEXES);
        self.0.contains(&identify(name)) || enclosing.any(|(list, _)| self.0.contains(&identify(list)))
    }
}

fn is_object(node: &Node) -> bool {
    matches!(node.value, Value::Map(_))
}

fn has_members(node: &Node) -> bool {
    matches!(&node.value, Value::Map(members) if !members.is_empty())
}

/// Calls `keep` with the dotted name of each scalar, list and empty object. Removes those that it refuses, and the
/// objects that they leave empty. Names that are too long for a key are passed over.
fn retain_properties(node: &mut Node, prefix: &str, keep: &mut dyn FnMut(&str, &Node) -> bool) {
    let Value::Map(members) = &mut node.value else {
        return;
    };
    members.retain_mut(|(name, member)| {
        if prefix.len() + name.len() > ConfigKey::MAX_BYTES {
            true
        } else if has_members(member) {
            retain_properties(member, &format!("{prefix}{name}."), keep);
            has_members(member)
        } else {
            keep(&format!("{prefix}{name}"), member)
        }
    });
}

/// Removes the properties that say when `document` applies, and returns their values, such as `prod`.
pub(crate) fn take_conditions(document: &mut Node) -> Option<String> {
    let mut activation = Overrides::default();
    for name in [ON_PROFILE_PROPERTY, LEGACY_ON_PROFILE_PROPERTY, ON_PLATFORM_PROPERTY] {
        activation.add(name);
    }
    let mut conditions = Vec::new();
    retain_properties(document, "", &mut |name, node| {
        if !activation.covers(name) {
            return true;
        }
        let items = if let Value::List(items) = &node.value {
            items.as_slice()
        } else {
            std::slice::from_ref(node)
        };
        conditions.extend(items.iter().filter_map(|item| item.value.scalar_text()).map(excerpt));
        false
    });
    (!conditions.is_empty()).then(|| excerpt(&conditions.join(", ")))
}

/// Warns of a property that `document` has both nested and dotted. Spring takes the later, but keys have no order.
pub(crate) fn check_repeated_properties(document: &mut Node, report: &mut Report) {
    let mut lines = BTreeMap::new();
    retain_properties(document, "", &mut |name, node| {
        if let Some(line) = lines.insert(Digest::of(name.as_bytes()), node.line) {
            let text = format!("line {line} sets the same Spring property, and the later one may no longer win");
            let message = Message::warning(text).at_line(node.line).for_key(name);
            report.add(message.suggest("flatten", ".", "makes them one key"));
        }
        true
    });
}

/// Merges `documents`, of which later ones override earlier ones.
pub(crate) fn merge(mut documents: Vec<Node>, options: &Options, report: &mut Report) -> Option<Node> {
    if documents.len() > 1 {
        remove_overridden(&mut documents);
    }
    let mut documents = documents.into_iter();
    let mut merged = documents.next()?;
    for later in documents {
        combine(&mut merged, later, Path::Root(""), options, report);
    }
    Some(merged)
}

fn remove_overridden(documents: &mut [Node]) {
    let mut later = Overrides::default();
    for document in documents.iter_mut().rev() {
        let mut own = Overrides::default();
        retain_properties(document, "", &mut |name, node| {
            // An empty object sets no property.
            if !is_object(node) {
                own.add(name);
            }
            !later.covers(name)
        });
        later.0.extend(own.0);
    }
}

fn combine(base: &mut Node, later: Node, path: Path<'_>, options: &Options, report: &mut Report) {
    let is_lossy = base.value != Value::Null && is_object(base) != is_object(&later);
    match (&mut base.value, later.value) {
        (Value::Map(members), Value::Map(additions)) => {
            // Spring has both `a` and `a.b`. Flattening can keep both, so they stay two members of one name.
            let slot = |name: &str, node: &Node| (name.to_owned(), options.flatten.is_some() && is_object(node));
            let slots = members.iter().map(|(name, node)| slot(name, node));
            let positions: BTreeMap<_, usize> = slots.zip(0..).collect();
            for (name, node) in additions {
                if let Some(position) = positions.get(&slot(&name, &node)) {
                    combine(
                        &mut members[*position].1,
                        node,
                        Path::Member(&path, &name),
                        options,
                        report,
                    );
                } else {
                    members.push((name, node));
                }
            }
        }
        // A heading with nothing below it removes no property.
        (Value::Map(_), Value::Null) => {}
        (_, value) => {
            if is_lossy {
                let text = format!(
                    "this replaces the value of line {}, which Spring would keep too",
                    base.line
                );
                let message = Message::warning(text).at_line(later.line).for_key(&path.to_name());
                report.add(message.suggest("flatten", ".", "keeps both"));
            }
            *base = Node::new(later.line, value).with_text_line(later.text_line);
        }
    }
}
