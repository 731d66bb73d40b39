//! Declares the namespaces of the base, and then those of the manifests.
//!
//! The base is the manifests of `--base`, which stand for what is already published; `head` has those that are being
//! checked. The base's namespaces are declared twice: first without schemas and workflow rules, so that their values
//! can be published even if they are older than those rules, and then in full.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::ids::NamespacePath;
use confman_api::internal::{Claim, Governance, NamespaceSettings, Rejection};
use confman_api::namespace::SchemaBinding;
use confman_api::warning::Warning;
use confman_validate::offline::{Report, folder_paths};

use super::group::Declared;
use super::state::Simulation;
use crate::command::validate::finding::Severity;
use crate::command::validate::{plan, schemas};

impl<'a> Simulation<'a> {
    /// Declares the base's namespaces without their rules. A renamed object takes over its path from the start.
    ///
    /// Returns the namespaces that are not declared yet, because an ancestor has keys in the folder of their path, as
    /// `/shop` has with `db/host` for `/shop/db`. `publish_base` declares them and their descendants after the
    /// ancestor's values.
    pub(super) fn declare_base_paths(&mut self) -> BTreeMap<&'a NamespacePath, Claim> {
        let group = self.group;
        let folders = folders_with_keys(&group.base);
        let mut postponed = BTreeMap::<&NamespacePath, Claim>::new();
        let mut successors = BTreeMap::new();
        for declared in &group.head {
            successors.insert(&declared.namespace.path, &declared.manifest.id);
        }
        for declared in &group.base {
            let id = &declared.manifest.id;
            let is_removed = !self.input.head.manifests.contains_key(id);
            let successor = successors.get(&declared.namespace.path).copied().filter(|_| is_removed);
            let claim = self.claim_of(successor.unwrap_or(id));
            let path = &declared.namespace.path;
            if folders.contains(path) || path.ancestors().any(|ancestor| postponed.contains_key(&ancestor)) {
                postponed.insert(path, claim);
            } else {
                self.declare_base_path(declared, claim);
            }
        }
        postponed
    }

    pub(super) fn declare_base_path(&mut self, declared: &Declared<'a>, claim: Claim) {
        // The errors of the base are not those of the change.
        let _ = self.declare(declared, claim, without_rules(declared, None));
    }

    pub(super) fn declare_base_rules(&mut self) {
        let group = self.group;
        for declared in &group.base {
            let schema = schemas::resolve(
                declared.manifest,
                declared.namespace,
                &self.input.base,
                &self.input.stored_schemas,
            );
            let settings = self.settings_of(declared, schema.unwrap_or_default());
            if let Some(claim) = self.claims.get(&declared.namespace.path).cloned() {
                let _ = self.declare(declared, claim, settings);
            }
        }
    }

    pub(super) fn declare_namespaces(&mut self) {
        let group = self.group;
        let mut mentioned = BTreeSet::from(["/"]);
        for declared in &group.head {
            let path = &declared.namespace.path;
            mentioned.insert(path.as_str());
            for ancestor in path.self_and_ancestor_strs() {
                if mentioned.insert(ancestor) {
                    let message = format!(
                        "{ancestor} is not in the input; if it exists, its schema, rules and values apply too; \
                         add its ConfigNamespace with -f, or if it has none, a stub with only clusterRef and path"
                    );
                    self.report(declared.manifest.at(Severity::Skipped, "/spec/path", message));
                }
            }
            self.declare_and_report(declared);
        }
    }

    fn declare_and_report(&mut self, declared: &Declared<'a>) {
        let input = self.input;
        let manifest = declared.manifest;
        let path = &declared.namespace.path;
        let schema = match schemas::resolve(manifest, declared.namespace, &input.head, &input.stored_schemas) {
            Ok(schema) => schema,
            Err(finding) => {
                self.report(finding);
                self.mark_schema_missing(path);
                None
            }
        };

        let claim = self.claim_of(&manifest.id);
        let settings = self.settings_of(declared, schema.clone());
        match self.declare(declared, claim.clone(), settings) {
            Ok(report) => {
                let schema_warnings = self.cluster.schema_warnings(path);
                // The report's warnings about ineffective keywords rest on the base's values, so they are skipped.
                // `check_views` looks for such keywords with the new values.
                for warning in report
                    .iter()
                    .flat_map(|report| &report.warnings)
                    .filter(|warning| warning.code != Warning::INEFFECTIVE_KEYWORD)
                    .chain(&schema_warnings)
                {
                    self.report(manifest.at_key(Severity::Warning, warning.key.as_str(), &warning.message));
                }

                if input.has_base && input.is_changed(manifest) && !manifest.has_errors() {
                    self.results.plans.push(plan::for_settings(
                        manifest,
                        input.before(manifest),
                        path,
                        report.as_ref(),
                    ));
                }
            }

            Err(rejection) => {
                self.results.findings.extend(manifest.rejection_errors(&rejection));
                // Go on with as much as can be declared, so that the same run also finds the errors in the values.
                if self
                    .declare(declared, claim.clone(), without_rules(declared, schema))
                    .is_err()
                {
                    self.mark_schema_missing(path);
                    let _ = self.declare(declared, claim, without_rules(declared, None));
                }
            }
        }
    }

    fn settings_of(&self, declared: &Declared<'_>, schema: Option<SchemaBinding>) -> NamespaceSettings {
        let mut settings = declared.namespace.settings.clone();
        settings.governance.schema = schema;
        if !self.is_cluster_known {
            // The forge is one of the cluster's settings.
            settings.governance.review_rules.pull_requests = None;
        }
        settings
    }

    fn declare(
        &mut self,
        declared: &Declared<'a>,
        claim: Claim,
        settings: NamespaceSettings,
    ) -> Result<Option<Report>, Rejection> {
        let path = &declared.namespace.path;
        let report = self.cluster.declare_namespace(claim.clone(), path.clone(), settings)?;
        self.claims.insert(path, claim);
        Ok(report)
    }
}

/// The paths of all folders in which `namespaces` have nested keys.
fn folders_with_keys(namespaces: &[Declared<'_>]) -> BTreeSet<NamespacePath> {
    let mut folders = BTreeSet::new();
    for declared in namespaces {
        for writer in &declared.writers {
            for key in writer.keys() {
                let around = folder_paths(&declared.namespace.path, &key);
                folders.extend(around.into_iter().map(|(path, _)| path));
            }
        }
    }
    folders
}

fn without_rules(declared: &Declared<'_>, schema: Option<SchemaBinding>) -> NamespaceSettings {
    let governance = &declared.namespace.settings.governance;
    NamespaceSettings::from_governance(Governance {
        inherit: governance.inherit,
        inherit_roles: governance.inherit_roles,
        roles: governance.roles.clone(),
        temporary_roles: governance.temporary_roles.clone(),
        schema,
        ..Governance::inherited()
    })
}
