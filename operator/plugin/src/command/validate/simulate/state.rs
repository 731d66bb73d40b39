//! Starts one cluster in memory, and holds what the steps of its simulation share.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::ids::NamespacePath;
use confman_api::internal::Claim;
use confman_validate::offline::{Cluster, ClusterSettings};

use super::group::Group;
use crate::command::validate::finding::{Finding, Results, Severity};
use crate::command::validate::input::Input;
use crate::command::validate::manifest::{Content, Kind, ObjectId};
use crate::command::validate::references;
use crate::failure::{Failure, FailureKind};

pub(super) struct Simulation<'a> {
    pub(super) input: &'a Input,
    pub(super) group: &'a Group<'a>,
    pub(super) results: &'a mut Results,
    pub(super) cluster: Cluster,
    pub(super) cluster_id: &'a ObjectId,
    /// Whether the cluster has the settings of a `ConfmanCluster` in the input.
    pub(super) is_cluster_known: bool,
    /// The object that owns each declared path.
    pub(super) claims: BTreeMap<&'a NamespacePath, Claim>,
    /// The objects whose changed values were not published.
    pub(super) refused: BTreeSet<&'a ObjectId>,
    without_schema: BTreeSet<&'a str>,
    above_missing_schema: BTreeSet<&'a str>,
    /// Whether a `ConfigNamespace` may be missing or incomplete because of an error.
    has_broken_namespace: bool,
}

impl<'a> Simulation<'a> {
    pub(super) fn start(
        input: &'a Input,
        cluster_id: &'a ObjectId,
        group: &'a Group<'a>,
        results: &'a mut Results,
    ) -> Result<Self, Failure> {
        let known = start_known(input, cluster_id, results);
        let is_cluster_known = known.is_some();
        let mut cluster = known.map_or_else(|| start_assumed(input, cluster_id, group, results), Ok)?;
        for (reference, text) in &input.stored_schemas {
            cluster.store_schema(reference, text.clone()).map_err(|rejection| {
                FailureKind::Usage.with_message(format!(
                    "--schema {}@{}: {rejection}",
                    reference.path, reference.revision
                ))
            })?;
        }
        let mut manifests = input.head.manifests.values();
        let has_invalid = manifests.any(|manifest| manifest.id.kind == Kind::ConfigNamespace && manifest.has_errors());
        let has_unread = input
            .head
            .findings
            .iter()
            .any(|finding| finding.severity != Severity::Unknown);
        Ok(Self {
            input,
            group,
            results,
            cluster,
            cluster_id,
            is_cluster_known,
            claims: BTreeMap::new(),
            refused: BTreeSet::new(),
            without_schema: BTreeSet::new(),
            above_missing_schema: BTreeSet::new(),
            has_broken_namespace: has_invalid || has_unread,
        })
    }

    pub(super) fn report(&mut self, finding: Finding) {
        self.results.findings.push(finding);
    }

    /// An unknown cluster may have any delegations, so its objects count as being in its own Kubernetes namespace.
    pub(super) fn claim_of(&self, id: &ObjectId) -> Claim {
        let mut claim = Claim {
            kubernetes_namespace: id.namespace.clone(),
            name: id.name.clone(),
            uid: "offline".to_owned(),
        };
        if !self.is_cluster_known && id.namespace != self.cluster_id.namespace {
            claim.kubernetes_namespace.clone_from(&self.cluster_id.namespace);
            claim.name = format!("{}.{}", id.name, id.namespace);
        }
        claim
    }

    pub(super) fn mark_schema_missing(&mut self, path: &'a NamespacePath) {
        self.without_schema.insert(path.as_str());
        self.above_missing_schema.extend(path.self_and_ancestor_strs());
    }

    /// The schema of an ancestor or of a descendant can make a value a secret.
    pub(super) fn may_have_unknown_secrets(&self, path: &NamespacePath) -> bool {
        self.has_broken_namespace
            || self.above_missing_schema.contains(path.as_str())
            || path
                .self_and_ancestor_strs()
                .any(|ancestor| self.without_schema.contains(ancestor))
    }
}

fn start_known(input: &Input, id: &ObjectId, results: &mut Results) -> Option<Cluster> {
    let manifest = input.head.manifests.get(id)?;
    let Content::Cluster(settings) = &manifest.content else {
        return None;
    };
    let started = Cluster::new(ClusterSettings::clone(settings), input.author.clone(), input.now);
    if let Err(rejection) = &started {
        results.findings.extend(manifest.rejection_errors(rejection));
    }
    started.ok()
}

/// Starts a cluster with the default settings, which allows direct writes if a namespace asks for them.
fn start_assumed(input: &Input, id: &ObjectId, group: &Group<'_>, results: &mut Results) -> Result<Cluster, Failure> {
    if let Some(first) = group.head.first() {
        let message = format!(
            "the input has no valid ConfmanCluster {}/{}, so its defaults, identities and delegations are not checked",
            id.namespace, id.name
        );
        let (severity, message) = if references::is_cluster_renamed(&input.head, id) {
            (
                Severity::Skipped,
                format!("{message}; {}", references::advice(&input.head, id)),
            )
        } else {
            (Severity::Unknown, message)
        };
        results
            .findings
            .push(first.manifest.at(severity, "/spec/clusterRef", message));
    }
    let mut settings = ClusterSettings {
        kubernetes_namespace: id.namespace.clone(),
        ..ClusterSettings::default()
    };
    let namespaces = group.base.iter().chain(&group.head);
    let mut workflows = namespaces.filter_map(|declared| declared.namespace.settings.governance.workflow);
    settings.workflow.require_approval = workflows.all(|workflow| workflow.require_approval);
    Cluster::new(settings, input.author.clone(), input.now).map_err(|rejection| {
        FailureKind::Rejected.with_message(format!("ConfmanCluster {}/{}: {rejection}", id.namespace, id.name))
    })
}
