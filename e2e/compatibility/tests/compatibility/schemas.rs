//! The HTTP API, the CRDs and the chart's values accept what they accepted, and return what they returned.

use std::collections::BTreeSet;
use std::process::Command;

use confman_e2e::harness::release::Release;
use serde_json::{Value, json};

use crate::{REPOSITORY, supported_releases};

/// Keywords that promise nothing to a program. CEL rules cannot be compared as text; the admission tests cover them.
/// A printer column keeps its name and type, but may get another source (`jsonPath`) or leave `-o wide` (`priority`).
const IGNORED: [&str; 8] = [
    "jsonPath",
    "priority",
    "description",
    "summary",
    "title",
    "example",
    "examples",
    "x-kubernetes-validations",
];
/// Fields of a workflow that the first CRDs defaulted, and that are inherited when omitted. What was stored keeps its
/// explicit values.
const INHERITED: [&str; 2] = [
    "/minApprovers/default was 1 and is null",
    "/requireApproval/default was true and is null",
];
/// A pattern that has become more permissive: the URL may have a path prefix.
const WIDENED_PATTERN: &str = "/consoleUrl/pattern was ";
const UPPER_BOUNDS: [&str; 4] = ["maximum", "maxLength", "maxItems", "maxProperties"];
const LOWER_BOUNDS: [&str; 4] = ["minimum", "minLength", "minItems", "minProperties"];

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Direction {
    /// Clients send it, so it may only become more permissive.
    Input,
    /// Clients read it, so it may only gain members.
    Output,
}

#[derive(Clone)]
struct Comparison<'a> {
    released: &'a Value,
    current: &'a Value,
    visited: BTreeSet<(&'a str, Direction)>,
}

impl<'a> Comparison<'a> {
    /// Every breaking change in the part `pointer` of two documents.
    fn of(released: &'a Value, current: &'a Value, pointer: &str) -> Vec<String> {
        let mut comparison = Self {
            released,
            current,
            visited: BTreeSet::new(),
        };
        comparison.follow(pointer, Direction::Input)
    }

    fn follow(&mut self, pointer: &str, direction: Direction) -> Vec<String> {
        match (self.released.pointer(pointer), self.current.pointer(pointer)) {
            (Some(old), Some(new)) => self.compare(old, new, pointer, direction),
            _ => vec![format!("{pointer} is missing")],
        }
    }

    fn compare(&mut self, old: &'a Value, new: &'a Value, at: &str, direction: Direction) -> Vec<String> {
        if let (Some(old), Some(new)) = (old.as_array(), new.as_array()) {
            let mut breaks = Vec::new();
            for item in old {
                // Each candidate starts from the same references, so that a failed match hides nothing.
                let attempts = new
                    .iter()
                    .map(|candidate| self.clone().compare(item, candidate, at, direction));
                let closest = attempts.min_by_key(Vec::len);
                breaks.extend(closest.unwrap_or_else(|| vec![format!("{at} is empty")]));
            }
            return breaks;
        }
        let (Some(old_members), Some(new_members)) = (old.as_object(), new.as_object()) else {
            return Vec::from_iter((old != new).then(|| format!("{at} was {old} and is {new}")));
        };
        // A shared response is named after its problem types, so a further one renames it.
        if old["$ref"] != new["$ref"]
            && direction == Direction::Output
            && let (Some(old), Some(new)) = (response(self.released, old), response(self.current, new))
        {
            return self.compare(old, new, at, direction);
        }
        // Input may gain alternatives.
        if let (Direction::Input, true, Some(forms)) = (direction, old["$ref"].is_string(), new["oneOf"].as_array()) {
            let attempts = forms.iter().map(|form| self.clone().compare(old, form, at, direction));
            return attempts
                .min_by_key(Vec::len)
                .unwrap_or_else(|| vec![format!("{at} is empty")]);
        }
        let holds_names = at.ends_with("/properties");
        let mut breaks = Vec::new();
        for name in old_members.keys().chain(new_members.keys()).collect::<BTreeSet<_>>() {
            let (old, new, at) = (&old[name], &new[name], format!("{at}/{name}"));
            let keyword = if holds_names { "" } else { name.as_str() };
            if IGNORED.contains(&keyword) {
                continue;
            }
            if direction == Direction::Input
                && let Some(is_stricter) = is_stricter(keyword, old, new)
            {
                breaks.extend(is_stricter.then(|| format!("{at} was {old} and is {new}")));
            } else if old_members.contains_key(name) {
                let direction = if keyword == "responses" {
                    Direction::Output
                } else {
                    direction
                };
                breaks.extend(self.compare(old, new, &at, direction));
                if let ("$ref", Some(reference)) = (keyword, old.as_str())
                    && self.visited.insert((reference, direction))
                {
                    breaks.extend(self.follow(reference.trim_start_matches('#'), direction));
                }
            }
        }
        breaks
    }
}

/// The shared response of `document` that `reference` names.
fn response<'a>(document: &'a Value, reference: &Value) -> Option<&'a Value> {
    let name = reference["$ref"].as_str()?.strip_prefix("#/components/responses/")?;
    document["components"]["responses"].get(name)
}

/// Whether a constraint rejects input that it accepted; none for a keyword that is no constraint.
fn is_stricter(keyword: &str, old: &Value, new: &Value) -> Option<bool> {
    let items = |value: &'_ Value| value.as_array().cloned().unwrap_or_default();
    let is_stricter = match keyword {
        "required" if new.is_array() => items(new).iter().any(|name| !items(old).contains(name)),
        "required" => *new == true && *old != true,
        "enum" => old.is_null() || items(old).iter().any(|value| !items(new).contains(value)),
        "type" if old.is_string() && new.is_array() => !items(new).contains(old),
        "pattern" => old != new,
        "if" | "then" if new.is_null() => false,
        _ if UPPER_BOUNDS.contains(&keyword) => old.is_null() || new.as_f64() < old.as_f64(),
        _ if LOWER_BOUNDS.contains(&keyword) => new.as_f64() > old.as_f64(),
        _ => return None,
    };
    Some(is_stricter && !new.is_null())
}

/// Runs `tar` on the recorded interface of `release`.
fn tar(release: Release, mode: &str, path: &str) -> anyhow::Result<String> {
    let archive = release.file("interface.tar.gz");
    let output = Command::new("tar").arg(mode).arg(archive).arg(path).output()?;
    anyhow::ensure!(output.status.success(), "{output:?}");
    Ok(String::from_utf8(output.stdout)?)
}

/// Compares the YAML or JSON file at `path`, or each one below it, with what each of `baselines` had.
fn assert_compatible(baselines: &[Release], path: &str, pointer: &str) -> anyhow::Result<()> {
    for &release in baselines {
        for file in tar(release, "-tzf", path)?.lines().filter(|it| !it.ends_with('/')) {
            let released = serde_yaml::from_str(&tar(release, "-xzOf", file)?)?;
            let current = serde_yaml::from_slice(&std::fs::read(format!("{REPOSITORY}/{file}"))?)?;
            let mut breaks = Comparison::of(&released, &current, pointer);
            breaks.retain(|difference| !INHERITED.iter().any(|end| difference.ends_with(end)));
            breaks.retain(|difference| !difference.contains(WIDENED_PATTERN));
            assert_eq!(breaks, [""; 0], "{file} of release {}", release.version);
        }
    }
    Ok(())
}

#[test]
fn every_released_route_is_still_offered() -> anyhow::Result<()> {
    assert_compatible(&supported_releases()?, "node/api/openapi.json", "/paths")
}

/// Kubernetes may still store objects that any release has accepted.
#[test]
fn every_released_crd_field_is_still_accepted() -> anyhow::Result<()> {
    assert_compatible(&Release::all()?, "charts/confman-crds/templates", "/spec")
}

#[test]
fn every_released_chart_value_is_still_accepted_with_its_default() -> anyhow::Result<()> {
    assert_compatible(&supported_releases()?, "charts/confman/values.schema.json", "")?;
    assert_compatible(&supported_releases()?, "charts/confman/values.yaml", "")
}

#[test]
fn breaking_changes_are_found_and_additions_are_not() {
    let body = json!({"required": ["a"], "properties": {
        "a": {"maxLength": 5}, "description": {"enum": ["x", "y"]}}});
    let schema = |name: &str| json!({"schema": {"$ref": format!("#/{name}")}});
    let released = json!({"In": body, "Out": body,
        "paths": {"/p": {"requestBody": schema("In"), "responses": {"200": schema("Out")}}}});
    for (pointer, value, is_breaking) in [
        ("/paths", json!({}), true),
        ("/In/required", json!(["a", "b"]), true),
        ("/In/required", json!([]), false),
        ("/Out/required", json!(["a", "b"]), false),
        ("/Out/required", json!([]), true),
        ("/In/properties/a", json!({"maxLength": 4}), true),
        ("/In/properties/a", json!({"maxLength": 6, "description": "new"}), false),
        ("/In/properties/a", json!({"maxLength": 5, "pattern": "^a"}), true),
        ("/In/properties/description", json!({"enum": ["x"]}), true),
        ("/In/properties/description", json!({"enum": ["x", "y", "z"]}), false),
        ("/Out/properties", json!({"a": {"maxLength": 5}}), true),
    ] {
        let mut current = released.clone();
        *current.pointer_mut(pointer).expect("the part exists") = value.clone();
        let breaks = Comparison::of(&released, &current, "/paths");
        assert_eq!(!breaks.is_empty(), is_breaking, "{pointer} = {value}: {breaks:?}");
    }
}
