//! The API server's rules for `metadata`, which no CRD states. The JSON Schema has checked the types.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::command::validate::finding::{Finding, Severity};
use crate::command::validate::manifest::{Manifest, escape_token};

const MAX_LABEL_BYTES: usize = 63;
const MAX_SUBDOMAIN_BYTES: usize = 253;
const MAX_ANNOTATIONS_BYTES: usize = 256 * 1024;

const SUBDOMAIN_RULE: &str =
    "use at most 253 lower-case letters, digits, - and ., with a letter or digit at both ends and around each dot";
const NAMESPACE_RULE: &str = "use at most 63 lower-case letters, digits and -, with a letter or digit at both ends";
const LABEL_RULE: &str = "use at most 63 letters, digits, -, _ and ., with a letter or digit at both ends";

pub(super) fn check(manifest: &Manifest) -> Vec<Finding> {
    let mut checker = Checker {
        manifest,
        metadata: &manifest.object.json["metadata"],
        findings: Vec::new(),
    };
    checker.check_names();
    checker.check_labels();
    checker.check_annotations();
    checker.check_finalizers();
    checker.check_owners();
    checker.check_server_fields();
    checker.findings
}

struct Checker<'m> {
    manifest: &'m Manifest,
    metadata: &'m Value,
    findings: Vec<Finding>,
}

impl<'m> Checker<'m> {
    fn check_names(&mut self) {
        if self.text("name").is_some_and(|name| !is_subdomain(name)) && !self.manifest.has_errors() {
            self.refuse("name", SUBDOMAIN_RULE);
        }
        if self
            .text("generateName")
            .is_some_and(|prefix| !is_subdomain(prefix.trim_end_matches('-')))
        {
            self.refuse("generateName", SUBDOMAIN_RULE);
        }
        if self
            .text("namespace")
            .is_some_and(|name| name.len() > MAX_LABEL_BYTES || !is_dns_word(name))
        {
            self.refuse("namespace", NAMESPACE_RULE);
        }
    }

    fn check_labels(&mut self) {
        for (key, value) in self.metadata["labels"].as_object().into_iter().flatten() {
            let field = format!("labels/{}", escape_token(key));
            self.check_qualified_name(&field, key);
            if value
                .as_str()
                .is_some_and(|value| !value.is_empty() && !is_label_text(value))
            {
                self.refuse(&field, &format!("invalid label value; {LABEL_RULE}"));
            }
        }
    }

    fn check_annotations(&mut self) {
        let mut bytes = 0;
        for (key, value) in self.metadata["annotations"].as_object().into_iter().flatten() {
            self.check_qualified_name(&format!("annotations/{}", escape_token(key)), &key.to_lowercase());
            bytes += key.len() + value.as_str().map_or(0, str::len);
        }
        if bytes > MAX_ANNOTATIONS_BYTES {
            self.refuse(
                "annotations",
                &format!("they have {bytes} bytes, the limit is {MAX_ANNOTATIONS_BYTES}"),
            );
        } else if self.manifest.object.json.to_string().len() > MAX_ANNOTATIONS_BYTES {
            let message =
                "the object is too large for the annotation of client-side apply; use kubectl apply --server-side";
            self.report(Severity::Warning, "annotations", message);
        }
    }

    fn check_finalizers(&mut self) {
        let mut seen = BTreeSet::new();
        for (index, name) in self.metadata["finalizers"].as_array().into_iter().flatten().enumerate() {
            let field = format!("finalizers/{index}");
            let name = name.as_str().unwrap_or_default();
            self.check_qualified_name(&field, name);
            if !seen.insert(name) {
                self.refuse(&field, "duplicate entry; remove it");
            }
        }
        if seen.contains("orphan") && seen.contains("foregroundDeletion") {
            self.refuse("finalizers", "give either orphan or foregroundDeletion");
        }
    }

    fn check_owners(&mut self) {
        let mut uids = BTreeSet::new();
        let mut controllers = 0_usize;
        for (index, owner) in self.metadata["ownerReferences"]
            .as_array()
            .into_iter()
            .flatten()
            .enumerate()
        {
            let field = format!("ownerReferences/{index}");
            for required in ["apiVersion", "kind", "name", "uid"] {
                if owner[required].as_str().is_none_or(str::is_empty) {
                    self.refuse(&field, &format!("{required} is missing"));
                }
            }
            if !uids.insert(owner["uid"].as_str()) {
                self.refuse(&field, "duplicate entry; remove it");
            }
            controllers += usize::from(owner["controller"] == true);
        }
        if controllers > 1 {
            self.refuse("ownerReferences", "only one can have controller: true");
        }
    }

    /// Checks the fields that come with the output of `kubectl get`.
    fn check_server_fields(&mut self) {
        if !self.metadata["managedFields"].is_null() {
            self.refuse("managedFields", "server-side apply refuses this field; remove it");
        }
        for field in ["creationTimestamp", "deletionTimestamp"] {
            if self.metadata[field]
                .as_str()
                .is_some_and(|time| time.parse::<jiff::Timestamp>().is_err())
            {
                self.refuse(field, "it is not an RFC 3339 time; remove it");
            }
        }
        for field in ["uid", "resourceVersion"] {
            if self.text(field).is_some() {
                self.report(
                    Severity::Warning,
                    field,
                    "applying fails if the live object has another one; remove it",
                );
            }
        }
    }

    fn check_qualified_name(&mut self, field: &str, text: &str) {
        let parts = text.split_once('/');
        if parts.is_some_and(|(prefix, _)| !is_subdomain(prefix)) {
            self.refuse(field, &format!("invalid prefix; {SUBDOMAIN_RULE}"));
        } else if !is_label_text(parts.map_or(text, |(_, name)| name)) {
            self.refuse(field, &format!("invalid name; {LABEL_RULE}"));
        }
    }

    fn text(&self, field: &str) -> Option<&'m str> {
        self.metadata[field].as_str().filter(|text| !text.is_empty())
    }

    fn refuse(&mut self, field: &str, message: &str) {
        self.report(Severity::Error, field, message);
    }

    fn report(&mut self, severity: Severity, field: &str, message: &str) {
        self.findings
            .push(self.manifest.at_field(severity, &format!("/metadata/{field}"), message));
    }
}

fn is_subdomain(text: &str) -> bool {
    text.len() <= MAX_SUBDOMAIN_BYTES && text.split('.').all(is_dns_word)
}

fn is_dns_word(text: &str) -> bool {
    is_word(text, "-") && !text.bytes().any(|byte| byte.is_ascii_uppercase())
}

fn is_label_text(text: &str) -> bool {
    text.len() <= MAX_LABEL_BYTES && is_word(text, "-_.")
}

/// Returns whether `text` is letters and digits, with any of `separators` between them.
fn is_word(text: &str, separators: &str) -> bool {
    let is_alphanumeric = |character: char| character.is_ascii_alphanumeric();
    text.starts_with(is_alphanumeric)
        && text.ends_with(is_alphanumeric)
        && text
            .chars()
            .all(|character| is_alphanumeric(character) || separators.contains(character))
}
