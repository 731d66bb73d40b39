//! Publishes the values of the base, and submits those that the manifests change.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::ids::NamespacePath;
use confman_api::internal::{Claim, Rejection, RequestSpec};
use confman_api::principal::Principal;
use confman_api::publish_request::Terms;
use confman_api::setting_name::show_keys;
use confman_translate::config_set::not_pruned_message;
use confman_translate::projection::is_deployed;
use confman_translate::terms::check_schedule;
use confman_validate::offline::{ClusterSettings, Report, folder_paths};

use super::group::Declared;
use super::state::Simulation;
use crate::command::diff::plan::PullRequestPlan;
use crate::command::validate::finding::Severity;
use crate::command::validate::manifest::{Content, Kind, Manifest};
use crate::command::validate::{plan, requests};

/// How often a refused request is tried again after others were published. The limit keeps the time linear.
const MAX_RETRIES: usize = 3;
/// The nodes name one plain secret at a time, so each further one takes another submission.
const MAX_LISTED_SECRETS: usize = 20;

struct Submission<'a> {
    target: &'a Declared<'a>,
    manifest: &'a Manifest,
    spec: RequestSpec,
}

impl<'a> Simulation<'a> {
    pub(super) fn publish_base(&mut self, mut postponed: BTreeMap<&'a NamespacePath, Claim>) {
        let group = self.group;
        for declared in &group.base {
            if let Some(claim) = postponed.remove(&declared.namespace.path) {
                self.declare_base_path(declared, claim);
            }
            for manifest in &declared.writers {
                let spec = requests::build(manifest, Vec::new()).unwrap_or_default();
                let permanent = spec.filter(|spec| spec.terms.standby.is_none() && spec.terms.expires_after.is_none());
                let Some(mut spec) = permanent.as_ref().and_then(requests::without_history) else {
                    continue;
                };
                spec.terms = Terms::default();
                if self.submit(declared, spec).is_err() {
                    let message = "this is left out of the base, because the cluster would refuse it";
                    self.report(manifest.at(Severity::Unknown, "/spec", message));
                }
            }
        }
    }

    pub(super) fn submit_values(&mut self) {
        let mut pending = self.list_submissions();
        for retry in 0..=MAX_RETRIES {
            let tried = pending.len();
            let mut refused = Vec::new();
            for submission in pending {
                match self.submit(submission.target, submission.spec.clone()) {
                    Ok(Some(report)) => {
                        self.report_accepted(&submission, &report, retry > 0);
                        self.mark_final_keys(submission.target);
                    }
                    Ok(None) => {}
                    Err(rejection) => refused.push((submission, rejection)),
                }
            }
            if refused.len() == tried || retry == MAX_RETRIES {
                for (submission, rejection) in refused {
                    self.report_refused(submission, rejection);
                }
                return;
            }
            // A parent's value may be valid only once its descendants override it.
            pending = refused.into_iter().rev().map(|(submission, _)| submission).collect();
        }
    }

    fn list_submissions(&mut self) -> Vec<Submission<'a>> {
        let input = self.input;
        let group = self.group;
        let mut submissions = Vec::new();
        for target in &group.head {
            let listed = self.keys_of_sets(target);
            for &manifest in target.writers.iter().filter(|manifest| input.is_changed(manifest)) {
                let earlier_keys = input.before(manifest).map(Manifest::keys).unwrap_or_default();
                let prunable = earlier_keys.into_iter().filter(|key| !listed.contains_key(key));
                let prunable: Vec<_> = prunable.collect();
                self.warn_unless_pruned(target, manifest, prunable.clone());
                let spec = self.prepare(manifest, prunable);
                match spec.and_then(|spec| self.without_shared_folders(target, manifest, spec)) {
                    Some(spec) => submissions.push(Submission { target, manifest, spec }),
                    None => {
                        self.refused.insert(&manifest.id);
                    }
                }
            }
        }
        submissions
    }

    /// Returns the name of the `ConfigSet` that lists each key, and warns about a key that two of them list.
    fn keys_of_sets(&mut self, target: &Declared<'a>) -> BTreeMap<String, &'a str> {
        let mut listed = BTreeMap::new();
        for &manifest in target
            .writers
            .iter()
            .filter(|manifest| manifest.id.kind == Kind::ConfigSet)
        {
            let name = manifest.id.name.as_str();
            for key in manifest.keys() {
                if let Some(other) = listed.insert(key.clone(), name).filter(|other| *other != name) {
                    let message = format!("ConfigSet {other} lists this key too; remove it from one");
                    self.report(manifest.at_key(Severity::Warning, &key, &message));
                }
            }
        }
        listed
    }

    fn warn_unless_pruned(&mut self, target: &Declared<'_>, manifest: &Manifest, mut dropped: Vec<String>) {
        dropped.retain(|key| !is_deployed(&target.namespace.spec.projections, key));
        if matches!(&manifest.content, Content::Set(set) if !set.spec.prune) && !dropped.is_empty() {
            let message = not_pruned_message(&show_keys(dropped.join(", ")));
            self.report(manifest.at(Severity::Warning, "/spec", format!("after this change, {message}")));
        }
    }

    fn prepare(&mut self, manifest: &Manifest, prunable: Vec<String>) -> Option<RequestSpec> {
        if self.input.changed_immutable_field(manifest).is_some() {
            return None;
        }
        let mut spec = match requests::build(manifest, prunable) {
            Ok(spec) => spec?,
            Err(error) => {
                self.results.findings.extend(manifest.field_errors(&error.to_string()));
                return None;
            }
        };
        if let Err(error) = check_schedule(spec.terms, self.input.now) {
            // A past `publishAt` is an error only in a request that this change adds. Without `--base`, that is unknown.
            let earlier = self
                .input
                .before(manifest)
                .and_then(|before| before.spec().get("publishAt"));
            let mut finding = manifest.field_error(&error);
            if manifest.id.kind == Kind::ConfigSet
                || !self.input.has_base
                || earlier == manifest.spec().get("publishAt")
            {
                finding.severity = Severity::Warning;
            }
            self.report(finding);
            spec.terms.publish_at = None;
        }
        let checkable = requests::without_history(&spec);
        if checkable.as_ref() != Some(&spec) {
            let message = "the drafts, versions and requests that it refers to are in the cluster, and are not checked";
            self.report(manifest.at(Severity::Unknown, "/spec", message));
        }
        checkable
    }

    /// Leaves out the keys in the folder of another namespace, unless a base tells whether it was handed over.
    fn without_shared_folders(
        &mut self,
        target: &Declared<'_>,
        manifest: &Manifest,
        spec: RequestSpec,
    ) -> Option<RequestSpec> {
        if self.input.has_base {
            return Some(spec);
        }
        let mut shared = BTreeSet::new();
        for key in manifest.keys() {
            let folders = folder_paths(&target.namespace.path, &key);
            let Some((owner, _)) = folders.into_iter().find(|(path, _)| self.claims.contains_key(path)) else {
                continue;
            };
            let message = format!("it is refused if its folder already belongs to {owner}; check it with --base");
            self.report(manifest.at_key(Severity::Skipped, &key, &message));
            shared.insert(key);
        }
        if shared.is_empty() {
            return Some(spec);
        }
        requests::with_changes(
            &spec,
            spec.changes().filter(|change| !shared.contains(change.key.as_str())),
        )
    }

    fn submit(&mut self, target: &Declared<'_>, mut spec: RequestSpec) -> Result<Option<Report>, Rejection> {
        // A namespace that could not be declared has an error of its own.
        let Some(claim) = self.claims.get(&target.namespace.path) else {
            return Ok(None);
        };
        spec.namespace_ref.clone_from(&claim.name);
        self.cluster.submit(&claim.kubernetes_namespace, spec)
    }

    fn report_accepted(&mut self, submission: &Submission<'_>, report: &Report, was_refused: bool) {
        let manifest = submission.manifest;
        for warning in &report.warnings {
            self.report(manifest.at_key(Severity::Warning, warning.key.as_str(), &warning.message));
        }
        if was_refused {
            let message = "it is valid only once other objects of the input are published; if it is refused before that, resubmit it";
            self.report(manifest.at(Severity::Unknown, "/spec", message));
        }
        if self.input.has_base && !manifest.has_errors() {
            let may_have_secrets = self.may_have_unknown_secrets(&report.namespace);
            let mut plan = plan::for_values(manifest, &submission.spec, report, may_have_secrets);
            let source = submission
                .target
                .namespace
                .settings
                .governance
                .review_rules
                .pull_requests
                .clone();
            let pull_request =
                source.map(|source| PullRequestPlan::new(source, report.approvals.required, self.is_author_machine()));
            plan.set_pull_request(pull_request);
            self.results.plans.push(plan);
        }
    }

    fn is_author_machine(&self) -> bool {
        let author = Principal::from_kubernetes_username(&self.input.author.username);
        let cluster = self.input.head.manifests.get(self.cluster_id);
        if let Some(Content::Cluster(settings)) = cluster.map(|manifest| &manifest.content) {
            return !settings.identity.is_human(&author);
        }
        !ClusterSettings::default().identity.is_human(&author)
    }

    fn report_refused(&mut self, submission: Submission<'a>, mut rejection: Rejection) {
        let Submission {
            target,
            manifest,
            mut spec,
        } = submission;
        self.refused.insert(&manifest.id);
        for _ in 0..MAX_LISTED_SECRETS {
            let is_uncertain = requests::only_lacks_keys(&spec, &rejection);
            for mut finding in manifest.rejection_errors(&rejection) {
                if is_uncertain {
                    finding.severity = Severity::Unknown;
                    finding
                        .message
                        .push_str("; it is refused unless that key was published outside these manifests");
                }
                self.report(finding);
            }
            let Rejection::PlainSecretInObject { key } = &rejection else {
                return;
            };
            let Some(rest) = requests::with_changes(&spec, spec.changes().filter(|change| change.key != *key)) else {
                return;
            };
            let Err(next) = self.submit(target, rest.clone()) else {
                return;
            };
            spec = rest;
            rejection = next;
        }
    }
}
