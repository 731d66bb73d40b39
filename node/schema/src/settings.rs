//! Checks settings as Spring reads them, in a binding with `Feature::SpringSettings`.
//!
//! Spring merges keys and files into one set of properties. So what a schema says about a key also applies inside a
//! Spring file, and the `contentSchema` of `application.yml` also applies to dotted names, other files and keys. Each
//! setting is checked alone, in addition to the ordinary validation.
//!
//! For example, if the schema limits the key `server.port` to 65535, then `port: 70000` under `server` in
//! `application.yml` is refused as well. `setting_scope` selects the keys to check, `outline` finds where the schema
//! describes a setting, and `probe` validates it there.

pub(super) mod probe;

use std::collections::BTreeMap;

use confman_core::canonical_json::canonical_json;
use confman_core::digest::Digest;
use confman_core::schema::KeyRules;
use confman_core::setting_name::to_shown;
use confman_formats::spring::{Setting, is_spring_file, visit_file_settings};

use super::budget::{charge, check_stack};
use super::compact::{JsonKind, JsonRef};
use super::compile::SizedValidator;
use super::compiled::CompiledSchema;
use super::confman::{DEPRECATED, ENCRYPTED, SECRET_REF, SENSITIVE};
use super::content::{PARSER_STACK_BYTES, decode};
use super::fault::Fault;
use super::outline::{Expected, Place, Step};
use super::placeholders::resolve_defaults;
use super::pointer::join;
use super::setting_scope::FileSchema;

// Reported instead of `x-confman-immutable`, whose violation would also forbid an undo or expiry that restores the
// file.
const IMMUTABLE_IN_FILE: &str = "x-confman-immutable-in-file";

const STEPS_PER_SETTING: u64 = 64;
const STEPS_PER_READ_BYTE: u64 = 8;
/// YAML aliases can make a small file large, so a file that may have some exceeds the quick budget.
const STEPS_FOR_ALIASES: u64 = 200_000;

/// Checks the settings of one key.
pub(super) struct SettingCheck<'a> {
    schema: &'a CompiledSchema,
    validator: &'a SizedValidator,
    key: &'a str,
    /// The rules of the key itself, from all schemas.
    rules: &'a KeyRules,
    files: Vec<&'a FileSchema>,
    faults: Vec<Fault>,
    /// Documents can move, so equal faults are told apart by their count.
    counts: BTreeMap<Digest, u32>,
}

impl<'a> SettingCheck<'a> {
    pub(super) fn new(
        schema: &'a CompiledSchema,
        validator: &'a SizedValidator,
        key: &'a str,
        rules: &'a KeyRules,
    ) -> Self {
        let summary = schema.summary();
        Self {
            schema,
            validator,
            key,
            rules,
            files: summary.setting_scope.file_schemas(&summary.key_names, key),
            faults: Vec::new(),
            counts: BTreeMap::new(),
        }
    }

    /// This must run within a budget.
    pub(super) fn run(mut self, value: JsonRef<'_>, applications: &[String]) -> Vec<Fault> {
        let key = self.key;
        if !is_spring_file(key, applications.iter().map(String::as_str)) {
            self.check_value(&to_shown(key), "", value);
        } else if let Some(bytes) = value.as_str().and_then(|text| decode(text, value.is_binary())) {
            charge(STEPS_PER_READ_BYTE * bytes.len() as u64);
            if bytes.contains(&b'&') && bytes.contains(&b'*') {
                charge(STEPS_FOR_ALIASES);
            }
            stacker::maybe_grow(PARSER_STACK_BYTES, 4 * PARSER_STACK_BYTES, || {
                visit_file_settings(key, &bytes, &mut |setting| self.check_setting(setting));
            });
        }
        self.faults
    }

    fn check_value(&mut self, name: &str, pointer: &str, value: JsonRef<'_>) {
        check_stack();
        let text = match value.kind() {
            JsonKind::String(text) => Some(text.to_owned()),
            JsonKind::Bool(_) | JsonKind::Number(_) => Some(canonical_json(&value)),
            JsonKind::Null | JsonKind::Array(_) | JsonKind::Object(_) => None,
        };
        self.check_setting(&Setting {
            name,
            pointer,
            line: None,
            text: text.as_deref(),
            boolean: None,
        });
        if let JsonKind::Array(items) = value.kind() {
            for (index, item) in items.enumerate() {
                self.check_value(&format!("{name}[{index}]"), &format!("{pointer}/{index}"), item);
            }
        }
        for (member, inner) in value.as_object().into_iter().flatten() {
            self.check_value(&format!("{name}.{member}"), &join(pointer, member), inner);
        }
    }

    fn check_setting(&mut self, setting: &Setting<'_>) {
        charge(STEPS_PER_SETTING + (setting.name.len() + setting.text.map_or(0, str::len)) as u64);
        let Some(text) = setting.text else {
            return;
        };
        let known = resolve_defaults(text);
        let mut faults = Vec::new();
        // The ordinary validation applies the schema's keys to everything but files.
        if setting.line.is_some() {
            charge(self.schema.summary().key_names.lookup_steps(setting.name));
            faults.extend(self.rule_fault(setting.name, text, known.as_deref()));
            if let Some(text) = &known {
                faults.extend(self.key_faults(setting.name, text));
            }
        }
        if let Some(text) = &known {
            faults.extend(self.content_faults(setting, text));
        }
        if faults.is_empty() {
            faults.extend(self.boolean_fault(setting));
        }
        for mut fault in faults {
            fault.pointer = format!("{}{}", join("", self.key), setting.pointer);
            fault.line = setting.line;
            charge((size_of::<Fault>() + fault.pointer.len() + fault.message.len()) as u64);
            let identity = Digest::of_canonical(&(&fault.pointer, fault.fingerprint));
            let count = self.counts.entry(identity).or_default();
            *count += 1;
            fault.fingerprint = Digest::of_canonical(&(identity, *count));
            self.faults.push(fault);
        }
    }

    /// Refuses a setting in a file if the schema has an `x-confman-*` rule for it that the file's own key lacks,
    /// because the file would evade that rule.
    ///
    /// The file does not become secret instead, since that would take it out of its `ConfigMap`. `known` is `text` with
    /// its placeholders replaced by their defaults, or `None` if only the application knows the value.
    fn rule_fault(&self, name: &str, text: &str, known: Option<&str>) -> Option<Fault> {
        let wanted = self.schema.setting_rules(name);
        let is_literal = known.is_some_and(|known| !known.is_empty());
        let unprotected = "is a secret, but this file is not protected like it; move it to a key of its own, write a \
                           placeholder such as ${NAME}, or give the file the same mark in the schema";
        let (keyword, message) = if is_literal && wanted.secret_ref {
            (
                SECRET_REF,
                "must be a reference to a secret, in a key of its own".to_owned(),
            )
        } else if is_literal && wanted.encrypted && !self.rules.encrypted {
            (ENCRYPTED, unprotected.to_owned())
        } else if is_literal && wanted.sensitive && !self.rules.is_masked() {
            (SENSITIVE, unprotected.to_owned())
        } else if wanted.immutable && !self.rules.immutable {
            (
                IMMUTABLE_IN_FILE,
                "is set once, and only as a key of its own".to_owned(),
            )
        } else {
            let advice = wanted.deprecated.filter(|_| self.rules.deprecated.is_none())?;
            (DEPRECATED, format!("is deprecated and takes no new values: {advice}"))
        };
        Some(Fault::new(keyword, &message, text.as_bytes()))
    }

    /// Refuses an unquoted word such as `NO` if the `false` that the application gets is no valid text. Spring converts a
    /// boolean back to a constant such as `OFF`, so `enum` does not count.
    fn boolean_fault(&self, setting: &Setting<'_>) -> Option<Fault> {
        let text = setting.boolean?.to_string();
        let mut faults = self.key_faults(setting.name, &text);
        faults.extend(self.content_faults(setting, &text));
        let about_text = ["pattern", "format", "minLength", "maxLength"];
        let fault = faults
            .iter()
            .find(|fault| about_text.contains(&fault.keyword.as_str()))?;
        let message = "is not quoted, so Spring reads it as a boolean; quote it";
        Some(Fault::new(&fault.keyword, message, text.as_bytes()))
    }

    /// Applies what the schema says about keys and their members.
    fn key_faults(&self, name: &str, text: &str) -> Vec<Fault> {
        let mut faults = Vec::new();
        for (place, text) in self.find_scalars(0, name, text) {
            faults.extend(probe::find_faults(&self.validator.inner, &place, text));
        }
        for spelling in self.schema.summary().key_names.patterned_spellings(name, self.key) {
            let place = Place {
                steps: vec![Step::Member(spelling)],
                expected: Expected::Anything,
            };
            faults.extend(probe::find_faults(&self.validator.inner, &place, text));
        }
        faults
    }

    /// Applies what the schema says about the content of Spring files.
    fn content_faults(&self, setting: &Setting<'_>, text: &str) -> Vec<Fault> {
        let mut faults = Vec::new();
        let Some(index) = self.validator.content_validator() else {
            return faults;
        };
        let names = &self.schema.summary().key_names;
        let is_literal = setting.text == Some(text);
        for file in &self.files {
            for (id, root) in &file.roots {
                for (mut place, text) in self.find_scalars(*root, setting.name, text) {
                    // The ordinary validation sees a literal that is written in the schema's own spelling.
                    if !is_literal || place.pointer() != setting.pointer || !file.is_for(names, self.key) {
                        place.steps.insert(0, Step::Member(id.clone()));
                        faults.extend(probe::find_faults(index, &place, text));
                    }
                }
            }
        }
        faults
    }

    /// Returns the places below `root` to which Spring would bind `text`. It splits text at commas to fill a list.
    fn find_scalars<'t>(&self, root: usize, name: &str, text: &'t str) -> Vec<(Place, &'t str)> {
        charge(STEPS_PER_READ_BYTE * name.len() as u64);
        let outline = &self.validator.outline;
        let mut found = Vec::new();
        for place in outline.find_places(root, name) {
            found.push((place, text));
        }
        if !text.is_empty() && found.iter().any(|(place, _)| place.expected == Expected::List) {
            for (index, item) in text.split(',').enumerate() {
                charge(STEPS_PER_READ_BYTE * name.len() as u64);
                for place in outline.find_places(root, &format!("{name}[{index}]")) {
                    found.push((place, item.trim()));
                }
            }
        }
        found.retain(|(place, _)| !matches!(place.expected, Expected::Object | Expected::List));
        found
    }
}
