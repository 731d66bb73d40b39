//! The Confman objects of one revision of the manifests, and where in them a field or key is written.

use std::collections::BTreeMap;

use confman_api::ids::NamespacePath;
use confman_api::internal::{NamespaceSettings, Rejection, RequestSpec};
use confman_api::setting_name::{to_shown, to_stored};
use confman_crds::{ConfigNamespaceSpec, ConfigSet};
use confman_formats::config_set::objects::Object;
use confman_translate::FieldError;
use confman_validate::offline::ClusterSettings;

use super::finding::{Finding, Severity};

const VALUE_MAPS: [&str; 4] = ["values", "jsonValues", "secretRefs", "binaryValues"];
const VALUE_FIELDS: [&str; 5] = ["value", "json", "text", "binary", "secretRef"];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::Display, strum::EnumString)]
pub(super) enum Kind {
    ConfmanCluster,
    ConfigNamespace,
    ConfigSet,
    PublishRequest,
    ConfmanLogin,
    ConfigMap,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ObjectId {
    pub(super) kind: Kind,
    /// The Kubernetes namespace.
    pub(super) namespace: String,
    pub(super) name: String,
}

impl ObjectId {
    /// Names another object in the same Kubernetes namespace.
    pub(super) fn sibling(&self, kind: Kind, name: &str) -> Self {
        Self {
            kind,
            namespace: self.namespace.clone(),
            name: name.to_owned(),
        }
    }
}

/// The manifests before or after the change.
#[derive(Default)]
pub(super) struct Revision {
    pub(super) manifests: BTreeMap<ObjectId, Manifest>,
    pub(super) config_maps: BTreeMap<ObjectId, Manifest>,
    /// The findings about documents that are not among `manifests`.
    pub(super) findings: Vec<Finding>,
    /// The given paths that led to no finding, no Confman object, and no `ConfigMap` that one names.
    pub(super) empty_paths: Vec<String>,
}

pub(super) struct Manifest {
    pub(super) id: ObjectId,
    pub(super) file: String,
    pub(super) object: Object,
    pub(super) content: Content,
    /// The findings about this object on its own.
    pub(super) findings: Vec<Finding>,
}

pub(super) enum Content {
    /// There is nothing to simulate, because of an error or the kind of the object.
    Invalid,
    Cluster(Box<ClusterSettings>),
    Namespace(Box<Namespace>),
    Set(Box<ConfigSet>),
    Request(Box<RequestSpec>),
}

pub(super) struct Namespace {
    pub(super) cluster: ObjectId,
    pub(super) path: NamespacePath,
    pub(super) spec: ConfigNamespaceSpec,
    pub(super) settings: NamespaceSettings,
}

impl Manifest {
    pub(super) fn spec(&self) -> &serde_json::Value {
        &self.object.json["spec"]
    }

    pub(super) fn has_errors(&self) -> bool {
        self.findings.iter().any(|finding| finding.severity == Severity::Error)
    }

    /// Returns the `ConfigNamespace` that this object publishes values to.
    pub(super) fn namespace_ref(&self) -> Option<ObjectId> {
        let name = self.spec()["namespaceRef"]["name"].as_str()?;
        Some(self.id.sibling(Kind::ConfigNamespace, name))
    }

    /// Returns the `ConfigMap`s that this object projects values to.
    pub(super) fn projected_config_maps(&self) -> Vec<ObjectId> {
        let projections = self.spec()["projections"].as_array().into_iter().flatten();
        let names = projections.filter_map(|projection| projection["configMapName"].as_str());
        names.map(|name| self.id.sibling(Kind::ConfigMap, name)).collect()
    }

    pub(super) fn schema_config_map(&self) -> Option<ObjectId> {
        let name = self.spec()["schema"]["configMapRef"]["name"].as_str()?;
        Some(self.id.sibling(Kind::ConfigMap, name))
    }

    /// Returns the stored names of the keys that this object changes.
    pub(super) fn keys(&self) -> Vec<String> {
        let spec = self.spec();
        let maps = VALUE_MAPS.into_iter().filter_map(|map| spec[map].as_object());
        let listed = maps.flat_map(serde_json::Map::keys).map(String::as_str);
        let changes = spec["changes"].as_array().into_iter().flatten().chain([spec]);
        listed
            .chain(changes.filter_map(|change| change["key"].as_str()))
            .map(|name| to_stored(name).into_owned())
            .collect()
    }

    /// Places a finding at the JSON `pointer`, and within a block of text at the line that `message` names.
    pub(super) fn at(&self, severity: Severity, pointer: &str, message: impl Into<String>) -> Finding {
        let message = message.into();
        Finding {
            severity,
            file: self.file.clone(),
            line: self.object.line(pointer, named_line(&message)),
            template: self.object.template.clone(),
            object: Some(format!("{} {}", self.id.kind, self.id.name)),
            message,
        }
    }

    /// Places a finding at the JSON `pointer`, and starts its message with the field's path.
    pub(super) fn at_field(&self, severity: Severity, pointer: &str, message: &str) -> Finding {
        self.at(severity, pointer, format!("{}: {message}", field_name(pointer)))
    }

    pub(super) fn at_key(&self, severity: Severity, key: &str, message: &str) -> Finding {
        self.at(
            severity,
            &self.value_pointer(key),
            format!("{}: {message}", to_shown(key)),
        )
    }

    /// Places a schema violation, whose `pointer` starts with the key.
    pub(super) fn at_violation(&self, severity: Severity, pointer: &str, message: &str) -> Finding {
        let Some((key, inside)) = split_key(pointer) else {
            return self.at(severity, "/spec", message);
        };
        self.at(
            severity,
            &(self.value_pointer(&key) + inside),
            format!("{}: {message}", to_shown(pointer)),
        )
    }

    pub(super) fn field_error(&self, error: &FieldError) -> Finding {
        self.at(Severity::Error, &field_pointer(&error.field), error.to_string())
    }

    /// Places each reason for which the nodes refuse this object.
    #[expect(clippy::wildcard_enum_match_arm, reason = "most rejections concern the whole spec")]
    pub(super) fn rejection_errors(&self, rejection: &Rejection) -> Vec<Finding> {
        let pointer = match rejection {
            Rejection::ValidationFailed { violations } => {
                let found = violations.iter();
                return found
                    .map(|found| self.at_violation(Severity::Error, &found.pointer, &found.message))
                    .collect();
            }
            Rejection::WarningsDenied { warnings } => {
                let mut findings = Vec::new();
                for warning in warnings {
                    let message = format!("{} (workflow.warnings is deny)", warning.message);
                    findings.push(self.at_key(Severity::Error, warning.key.as_str(), &message));
                }
                return findings;
            }
            Rejection::BreaksReaders { warnings } => {
                let mut findings = Vec::new();
                for warning in warnings {
                    let message = format!("{} (correct it, or set workflow.warnings: warn)", warning.message);
                    findings.push(self.at_key(Severity::Error, warning.key.as_str(), &message));
                }
                return findings;
            }
            Rejection::PlainSecretInObject { key }
            | Rejection::NotSealed { key, .. }
            | Rejection::FinalKey { key, .. } => self.value_pointer(key.as_str()),
            Rejection::InvalidField { field, .. } | Rejection::BelowFloor { field, .. } => {
                field_pointer(&format!("spec.{}", field.trim_start_matches("spec.")))
            }
            Rejection::PathClaimed { .. } | Rejection::NotDelegated { .. } => "/spec/path".to_owned(),
            Rejection::NameTaken { path } => self.value_pointer(path.rsplit('/').next().unwrap_or_default()),
            _ => "/spec".to_owned(),
        };
        vec![self.at(Severity::Error, &pointer, to_shown(&rejection.to_string()))]
    }

    /// Returns the pointer to the value of `key`, or to the spec if that does not have the key.
    fn value_pointer(&self, key: &str) -> String {
        let spec = self.spec();
        let is_key = |name: &str| to_stored(name) == to_stored(key);
        for map in VALUE_MAPS {
            let mut names = spec[map].as_object().into_iter().flat_map(serde_json::Map::keys);
            if let Some(name) = names.find(|name| is_key(name)) {
                return format!("/spec/{map}/{}", escape_token(name));
            }
        }
        let mut changes = spec["changes"].as_array().into_iter().flatten().enumerate();
        let (parent, change) = match changes.find(|(_, change)| change["key"].as_str().is_some_and(is_key)) {
            Some((index, change)) => (format!("/spec/changes/{index}"), change),
            None if spec["key"].as_str().is_some_and(is_key) => ("/spec".to_owned(), spec),
            None => return "/spec".to_owned(),
        };
        let field = VALUE_FIELDS.into_iter().find(|field| change.get(*field).is_some());
        format!("{parent}/{}", field.unwrap_or("key"))
    }
}

/// Splits the pointer of a violation into its key, and the pointer within that key's value.
pub(super) fn split_key(pointer: &str) -> Option<(String, &str)> {
    let path = pointer.strip_prefix('/')?;
    let (token, inside) = path.split_at(path.find('/').unwrap_or(path.len()));
    Some((token.replace("~1", "/").replace("~0", "~"), inside))
}

pub(super) fn escape_token(name: &str) -> String {
    name.replace('~', "~0").replace('/', "~1")
}

/// Converts a path such as `spec.changes[0].key` to a JSON pointer. The keys of a `ConfigSet` may contain dots.
fn field_pointer(field: &str) -> String {
    match field.strip_prefix("spec.").and_then(|rest| rest.split_once('.')) {
        Some((map, key)) if VALUE_MAPS.contains(&map) => format!("/spec/{map}/{}", escape_token(key)),
        Some(_) | None => format!("/{}", field.replace(['.', '['], "/").replace(']', "")),
    }
}

/// Converts a JSON pointer to the path by which messages name the field.
pub(super) fn field_name(pointer: &str) -> String {
    let path = pointer.strip_prefix('/').unwrap_or("the object").replace('/', ".");
    path.replace("~1", "/").replace("~0", "~")
}

/// Returns the number of the first `line N` in `message`. The API's warnings and violations have no field for it.
fn named_line(message: &str) -> Option<usize> {
    let mut candidates = message.split("line ").skip(1);
    candidates.find_map(|rest| {
        rest.split(|character: char| !character.is_ascii_digit())
            .next()?
            .parse()
            .ok()
    })
}
