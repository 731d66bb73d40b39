//! Finds unknown keywords that were meant as checks: misspelt ones, and keys that belong under `properties`.
//!
//! Published schemas have many keywords for editors and generators, so being unknown is not enough for a warning.

use std::collections::BTreeSet;

use serde_json::Value;

use super::checks::{Argument, CHECKS, is_type_name};
use crate::error::truncate_for_error;
use crate::subschemas::{SchemaGraph, Subschema};

/// Keywords that are not meant to check anything, but whose values can look like schemas.
const ANNOTATIONS: [&str; 8] = [
    "$defs",
    "default",
    "definitions",
    "description",
    "discriminator",
    "example",
    "examples",
    "title",
];
/// How many levels of objects under an unknown keyword are searched for a schema.
const MAX_DEPTH: usize = 3;
const MAX_EDITS: usize = 2;

pub(super) struct UnknownKeywords {
    /// The addresses of all subschemas. One under an unknown keyword is there for references to point at.
    subschemas: BTreeSet<*const Value>,
}

impl UnknownKeywords {
    pub(super) fn new(graph: &SchemaGraph<'_>) -> Self {
        let addresses = graph.subschemas.iter().map(|it| std::ptr::from_ref(it.json));
        Self {
            subschemas: addresses.collect(),
        }
    }

    /// Says what is wrong with `name`, a member of `subschema` that is no standard check.
    pub(super) fn describe(&self, subschema: &Subschema<'_>, name: &str, value: &Value) -> Option<String> {
        if is_annotation(name) || self.holds_subschema(value, MAX_DEPTH) {
            return None;
        }

        let advice = if let Some(keyword) = find_meant_keyword(name, value) {
            format!("write {keyword}")
        } else if name.starts_with(['$', '_']) {
            return None;
        } else if looks_like_schema(value, MAX_DEPTH) {
            "if it names a key or member, put it under \"properties\"".to_owned()
        } else if subschema.pointer.is_empty() && is_type_name(value) {
            format!("if it names a key, put it under \"properties\", with the schema {{\"type\": {value}}}")
        } else {
            return None;
        };
        let name = truncate_for_error(name);
        Some(format!("{name:?} is not a keyword, so it checks nothing; {advice}"))
    }

    fn holds_subschema(&self, value: &Value, depth: usize) -> bool {
        if self.subschemas.contains(&std::ptr::from_ref(value)) {
            return true;
        }
        let mut members = value.as_object().into_iter().flatten();
        depth > 0 && members.any(|(_, member)| self.holds_subschema(member, depth - 1))
    }
}

fn is_annotation(name: &str) -> bool {
    name.starts_with("x-") || name.starts_with("X-") || ANNOTATIONS.contains(&name)
}

/// Returns whether `value` is a schema that checks something, or an object of such schemas.
fn looks_like_schema(value: &Value, depth: usize) -> bool {
    let mut members = value.as_object().into_iter().flatten();
    members.any(|(name, member)| match Argument::of(name) {
        Some(argument) => argument.fits(member),
        None => depth > 1 && !is_annotation(name) && looks_like_schema(member, depth - 1),
    })
}

/// Returns the keyword that is spelt most like `name`, among those that could take `value`.
fn find_meant_keyword(name: &str, value: &Value) -> Option<&'static str> {
    let letters = name.replace(['$', '-', '_', ' '], "");
    match letters.as_str() {
        "max" if value.is_number() => return Some("maximum"),
        "min" if value.is_number() => return Some("minimum"),
        _ => {}
    }

    for edits in 0..=MAX_EDITS {
        for (keyword, argument) in CHECKS {
            let wanted = keyword.trim_start_matches('$');
            if edits <= allowed_edits(keyword)
                && is_within_edits(letters.as_bytes(), wanted.as_bytes(), edits)
                && argument.fits(value)
            {
                return Some(keyword);
            }
        }
    }
    None
}

/// The shorter a keyword is, the more ordinary words are close to it.
fn allowed_edits(keyword: &str) -> usize {
    match keyword.len() {
        0..4 => 0,
        4..9 => 1,
        _ => MAX_EDITS,
    }
}

/// Returns whether adding, dropping, replacing or swapping letters at most `edits` times turns `one` into `other`,
/// whatever their case.
pub(super) fn is_within_edits(one: &[u8], other: &[u8], edits: usize) -> bool {
    if one.len().abs_diff(other.len()) > edits {
        return false;
    }
    let pairs = one.iter().zip(other);
    let shared = pairs
        .take_while(|(left, right)| left.eq_ignore_ascii_case(right))
        .count();
    let (one, other) = (&one[shared..], &other[shared..]);
    if one.is_empty() || other.is_empty() {
        return true;
    }
    let Some(remaining) = edits.checked_sub(1) else {
        return false;
    };

    let is_swapped = match (one, other) {
        ([first, second, ..], [other_first, other_second, ..]) => {
            first.eq_ignore_ascii_case(other_second) && second.eq_ignore_ascii_case(other_first)
        }
        _ => false,
    };
    is_within_edits(&one[1..], other, remaining)
        || is_within_edits(one, &other[1..], remaining)
        || is_within_edits(&one[1..], &other[1..], remaining)
        || (is_swapped && is_within_edits(&one[2..], &other[2..], remaining))
}
