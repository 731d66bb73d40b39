//! Collects and renders the differences between pairs of namespaces.

use std::collections::BTreeSet;

use confman_api::ids::{ConfigKey, NamespacePath};
use confman_translate::changes;
use serde_json::{Value, json};

use super::keys::Comparison;
use crate::change::view::EffectiveView;
use crate::failure::Failure;
use crate::request::colorize_diff;
use crate::text::sanitize;

#[derive(Default)]
pub(super) struct Report {
    has_contexts: bool,
    /// The machine-readable form.
    pub(super) data: Value,
    /// The diffs and notes, one for each pair that differs.
    sections: Vec<String>,
    not_compared: BTreeSet<ConfigKey>,
    /// The differences so far, by key and origins. Descendants that inherit one do not repeat it.
    seen: BTreeSet<(ConfigKey, [Option<NamespacePath>; 2])>,
}

impl Report {
    pub(super) fn new(has_contexts: bool) -> Self {
        Self {
            has_contexts,
            ..Self::default()
        }
    }

    /// Adds a diff for each key that differs, and returns them as JSON. The values of a sensitive key are not shown.
    pub(super) fn add_pair(&mut self, [a, b]: [String; 2], views: [&EffectiveView; 2]) -> Result<Value, Failure> {
        let comparison = Comparison::new(&views, self.has_contexts)?;
        let (mut items, mut lines) = (Vec::new(), vec![format!("--- {a}\n+++ {b}\n")]);
        for difference in &comparison.differences {
            let (key, is_sensitive) = (difference.key, difference.is_sensitive);
            let origins = views.map(|view| view.values.get(key).map(|live| live.origin.clone()));
            if !self.seen.insert((key.clone(), origins)) {
                continue;
            }
            let diff = if is_sensitive {
                " a sensitive value, which is not shown\n".to_owned()
            } else {
                changes::render_between(difference.value(0), difference.value(1))
            };
            let [a, b] = [0, 1].map(|side| difference.to_json(side));
            items.push(json!({"key": key, "a": a, "b": b, "sensitive": is_sensitive}));
            lines.push(format!("@ {}\n{diff}", key.shown()));
        }
        if !items.is_empty() {
            self.sections.push(colorize_diff(&lines.concat()));
        }
        let mut data = json!({"items": items});
        if self.has_contexts {
            data["notCompared"] = json!(comparison.not_compared);
        }
        self.not_compared.extend(comparison.not_compared.into_iter().cloned());
        Ok(data)
    }

    /// Adds a difference that is not about a key.
    pub(super) fn add_note(&mut self, note: &str) {
        self.sections.push(sanitize(&format!("{note}\n")));
    }

    pub(super) fn has_differences(&self) -> bool {
        !self.sections.is_empty()
    }

    /// `subject` names what was compared, in case it is the same.
    pub(super) fn render(&self, subject: &str) -> String {
        let skipped = Comparison {
            differences: Vec::new(),
            not_compared: self.not_compared.iter().collect(),
        };
        let result = if self.has_differences() {
            self.sections.concat()
        } else {
            sanitize(&format!("{subject} see the same {}.\n", skipped.compared_values()))
        };
        result + &skipped.not_compared_note()
    }
}
