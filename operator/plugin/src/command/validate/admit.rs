//! Checks one object as Kubernetes would: against the schema of its CRD, and with the conversions of admission.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_api::ids::{ConfigKey, Timestamp};
use confman_api::value::ValueType;
use confman_crds::{
    ConfigNamespaceSpec, ConfigSet, ConfigSetSpec, ConfmanClusterSpec, PublishRequestSpec, invalid_fields,
};
use confman_schema::{CompiledSchema, NamespaceDocument, SchemaSet, SchemaValue, ValueForm};
use confman_translate::{self as translate, FieldError, config_set};
use confman_validate::offline::ClusterSettings;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::finding::{Finding, Severity};
use super::manifest::{Content, Kind, Manifest, Namespace, field_name};
use crate::failure::{Failure, FailureKind};

const LOGIN_SCHEMA: &str = include_str!("../../../../../crds/schemas/confman.io/confmanlogin_v1alpha1.json");

fn json_schema(kind: Kind) -> String {
    let text = match kind {
        Kind::ConfmanCluster => include_str!("../../../../../crds/schemas/confman.io/confmancluster_v1alpha1.json"),
        Kind::ConfigNamespace => include_str!("../../../../../crds/schemas/confman.io/confignamespace_v1alpha1.json"),
        Kind::ConfigSet => include_str!("../../../../../crds/schemas/confman.io/configset_v1alpha1.json"),
        Kind::PublishRequest => include_str!("../../../../../crds/schemas/confman.io/publishrequest_v1alpha1.json"),
        Kind::ConfmanLogin => LOGIN_SCHEMA,
        Kind::ConfigMap => return metadata_schema(),
    };
    text.to_owned()
}

/// Returns a schema that checks only `metadata`, which has the same fields in every kind.
fn metadata_schema() -> String {
    let login: Value = serde_json::from_str(LOGIN_SCHEMA).unwrap_or_default();
    json!({"properties": {"metadata": login["properties"]["metadata"]}}).to_string()
}

/// Compiles the schema of each kind on first use.
#[derive(Default)]
pub(super) struct Admission {
    schemas: BTreeMap<Kind, SchemaSet>,
}

impl Admission {
    /// Sets the content and the findings of `manifest`.
    pub(super) fn admit(&mut self, manifest: &mut Manifest) -> Result<(), Failure> {
        let mut reported = BTreeSet::new();
        manifest.findings = self.check_fields(manifest, &mut reported)?;
        let mut conversion = Conversion {
            manifest,
            findings: Vec::new(),
            reported,
        };
        let content = conversion.convert().unwrap_or(Content::Invalid);
        let findings = conversion.findings;
        manifest.findings.extend(findings);
        let findings = super::kubernetes::check(manifest);
        manifest.findings.extend(findings);
        manifest.content = content;
        Ok(())
    }

    /// Checks `manifest` against its schema, and adds the invalid fields to `reported`.
    fn check_fields(&mut self, manifest: &Manifest, reported: &mut BTreeSet<String>) -> Result<Vec<Finding>, Failure> {
        let kind = manifest.id.kind;
        let schema = match self.schemas.entry(kind) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                let compiled = CompiledSchema::compile(&json_schema(kind)).map_err(|error| {
                    FailureKind::Runtime.with_message(format!("cannot use the schema of {kind}: {error}"))
                })?;
                new.insert(SchemaSet::new(vec![Arc::new(compiled)]))
            }
        };

        let mut findings = Vec::new();
        let mut document = NamespaceDocument::default();
        let members = manifest.object.json.as_object().into_iter().flatten();
        // The API server ignores the status of an applied object.
        for (name, json) in members.filter(|(name, _)| name.as_str() != "status") {
            let value = SchemaValue {
                json: json.clone(),
                form: ValueForm::Plain(ValueType::Json),
            };
            match ConfigKey::parse(name) {
                Ok(key) => document.set(&key, value),
                Err(_) => {
                    findings.push(manifest.at(Severity::Error, &format!("/{name}"), format!("{name}: unknown field")));
                }
            }
        }

        for violation in schema.violations(&document) {
            let is_null = manifest
                .object
                .json
                .pointer(&violation.pointer)
                .is_some_and(Value::is_null);
            let problem = match violation.keyword.as_str() {
                "additionalProperties" => "unknown field; check its spelling and indentation",
                "type" | "enum" if is_null => "server-side apply refuses null here; give a value, or remove the field",
                _ => violation.message.as_str(),
            };
            findings.push(manifest.at_field(Severity::Error, &violation.pointer, problem));
            reported.insert(field_name(&violation.pointer));
        }

        Ok(findings)
    }
}

/// Converts a spec, and goes on after an error for as long as it can.
struct Conversion<'m> {
    manifest: &'m Manifest,
    findings: Vec<Finding>,
    /// The fields that already have a finding.
    reported: BTreeSet<String>,
}

impl Conversion<'_> {
    fn convert(&mut self) -> Option<Content> {
        match self.manifest.id.kind {
            Kind::ConfmanCluster => self.cluster(),
            Kind::ConfigNamespace => self.namespace(),
            Kind::ConfigSet => self.config_set(),
            Kind::PublishRequest => self.request(),
            Kind::ConfmanLogin | Kind::ConfigMap => None,
        }
    }

    fn cluster(&mut self) -> Option<Content> {
        let spec: ConfmanClusterSpec = self.parse()?;
        self.record_fields(invalid_fields("spec", &spec));
        let defaults = self.record(translate::cluster_defaults(&spec));
        let mut governance = self.record(translate::initial_governance(&spec))?;
        governance.identity = governance.identity.with_defaults();
        self.warn("/spec/rootAdmins", translate::admins_warning(&governance));
        let (workflow, history_retention) = defaults?;
        Some(Content::Cluster(Box::new(ClusterSettings {
            kubernetes_namespace: self.manifest.id.namespace.clone(),
            root_admins: governance.root_admins.into_iter().collect(),
            workflow,
            history_retention,
            identity: governance.identity,
            delegations: governance.delegations,
        })))
    }

    fn namespace(&mut self) -> Option<Content> {
        let mut spec: ConfigNamespaceSpec = self.parse()?;
        spec.projections = confman_crds::ConfigNamespace::new("", spec.clone()).resolved_projections();
        self.record_fields(invalid_fields("spec", &spec));
        let path = self.record(translate::namespace_path(&spec));
        let settings = self.record(translate::namespace_settings(&spec))?;
        let now = crate::change::publishing::now();
        self.warn("/spec/freeze/until", translate::warnings::expired_freeze(&spec, now));
        self.warn("/spec/workflow", translate::rollout::soak_warning(&spec));
        self.warn(
            "/spec/rollout",
            spec.rollout
                .as_ref()
                .and_then(translate::reader_rollout::untried_warning),
        );
        let mut cluster = self.manifest.id.sibling(Kind::ConfmanCluster, &spec.cluster_ref.name);
        if let Some(namespace) = &spec.cluster_ref.namespace {
            cluster.namespace.clone_from(namespace);
        }
        Some(Content::Namespace(Box::new(Namespace {
            cluster,
            path: path?,
            spec,
            settings,
        })))
    }

    fn config_set(&mut self) -> Option<Content> {
        let spec: ConfigSetSpec = self.parse()?;
        self.record_fields(invalid_fields("spec", &spec));
        let set = ConfigSet::new(&self.manifest.id.name, spec);
        self.record(config_set::classify_write(None, &set, "", Timestamp::default()))?;
        Some(Content::Set(Box::new(set)))
    }

    fn request(&mut self) -> Option<Content> {
        let spec: PublishRequestSpec = self.parse()?;
        self.record_fields(invalid_fields("spec", &spec));
        self.warn(
            "/spec/value",
            translate::warnings::rounded_number(&spec).map(str::to_owned),
        );
        if spec.requested_by.is_some() || spec.config_set_ref.is_some() {
            let message =
                "only the cluster can check spec.requestedBy and spec.configSetRef; it writes them, so leave them out";
            self.findings
                .push(self.manifest.at(Severity::Unknown, "/spec", message));
        }
        self.record(translate::object_size::check_room_for_status("spec", &spec));
        self.record(translate::request_spec(&spec))
            .map(Box::new)
            .map(Content::Request)
    }

    fn parse<S: DeserializeOwned>(&mut self) -> Option<S> {
        let mut spec = self.manifest.spec().clone();
        drop_null_fields(&mut spec);
        match serde_json::from_value(spec) {
            Ok(parsed) => Some(parsed),
            // The schema has named the field, whereas serde would quote its value.
            Err(_) if self.manifest.has_errors() => None,
            Err(error) => self.record(Err(FieldError::new("spec", error))),
        }
    }

    fn record<T>(&mut self, result: Result<T, FieldError>) -> Option<T> {
        match result {
            Ok(value) => return Some(value),
            Err(error) => self.record_errors(error.into_each()),
        }
        None
    }

    fn record_fields(&mut self, invalid: Vec<(String, String)>) {
        self.record_errors(
            invalid
                .into_iter()
                .map(|(field, detail)| FieldError::new(&field, detail)),
        );
    }

    /// Keeps the errors, apart from those about a field that already has a finding.
    fn record_errors(&mut self, errors: impl IntoIterator<Item = FieldError>) {
        for error in errors {
            if self.reported.insert(error.field.clone()) {
                self.findings.push(self.manifest.field_error(&error));
            }
        }
    }

    fn warn(&mut self, pointer: &str, message: Option<String>) {
        if let Some(message) = message {
            self.findings
                .push(self.manifest.at(Severity::Warning, pointer, message));
        }
    }
}

/// Where the schema allows null, it means an omitted field. Configuration values stay as they are.
fn drop_null_fields(value: &mut Value) {
    if let Value::Array(items) = value {
        for item in items {
            drop_null_fields(item);
        }
    } else if let Value::Object(fields) = value {
        fields.retain(|_, field| !field.is_null());
        for (name, field) in fields {
            if !matches!(name.as_str(), "value" | "values") {
                drop_null_fields(field);
            }
        }
    }
}
