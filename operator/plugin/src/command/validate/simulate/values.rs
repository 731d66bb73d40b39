//! Publishes the values of the base, and submits those that the manifests change.
//!
//! The base is the manifests of `--base`, which stand for what is already published. Each changed `ConfigSet` or
//! `PublishRequest` becomes a `Submission`. One may be valid only after another, so they are tried in rounds, until a
//! round publishes nothing or the retries are used up. What is left is reported as refused, or as having no safe order.
//!
//! The cluster is one in memory, which publishes an accepted request at once. `group.head` has the namespaces that are
//! being checked, and a namespace's `writers` are its `ConfigSet`s and `PublishRequest`s. A final key is one that
//! descendants may not override, and is named with `--final`.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::ids::{ConfigKey, NamespacePath};
use confman_api::internal::{Claim, Rejection, RequestSpec};
use confman_api::principal::Principal;
use confman_api::publish_request::PublishingOptions;
use confman_translate::config_set::no_safe_order_message;
use confman_translate::publishing::check_schedule;
use confman_validate::offline::{ClusterSettings, Report, folder_paths};

use super::group::Declared;
use super::state::Simulation;
use crate::command::diff::plan::PullRequestPlan;
use crate::command::validate::finding::Severity;
use crate::command::validate::manifest::{Content, Kind, Manifest, ObjectId};
use crate::command::validate::{plan, requests};

/// How often a refused request is tried again after others were published. The limit keeps the time linear.
const MAX_RETRIES: usize = 3;
/// The nodes name one plain secret at a time, so each further one takes another submission.
const MAX_LISTED_SECRETS: usize = 20;

pub(super) struct Submission<'a> {
    /// The namespace to which it publishes.
    pub(super) target: &'a Declared<'a>,
    pub(super) manifest: &'a Manifest,
    pub(super) spec: RequestSpec,
    /// The keys that it prunes and another set adds, each with that set.
    pub(super) suppliers: Vec<(ConfigKey, &'a ObjectId)>,
    /// Why the last try was refused.
    rejection: Option<Rejection>,
}

impl<'a> Simulation<'a> {
    /// Publishes the permanent values of the base, ancestors first.
    ///
    /// `postponed` has the namespaces that `declare_base_paths` has left for now, each with the object that claims its
    /// path. They are declared only here, after the values of their ancestors.
    pub(super) fn publish_base(&mut self, mut postponed: BTreeMap<&'a NamespacePath, Claim>) {
        let group = self.group;
        for declared in &group.base {
            if let Some(claim) = postponed.remove(&declared.namespace.path) {
                self.declare_base_path(declared, claim);
            }
            for manifest in &declared.writers {
                let spec = requests::build(manifest, Vec::new()).unwrap_or_default();
                let permanent =
                    spec.filter(|spec| spec.options.standby.is_none() && spec.options.expires_after.is_none());
                let Some(mut spec) = permanent.as_ref().and_then(requests::without_history) else {
                    continue;
                };
                // The base counts as published already, so options such as `publishAt` no longer apply.
                spec.options = PublishingOptions::default();
                if self.submit(declared, spec).is_err() {
                    let message = "this is left out of the base, because the cluster would refuse it";
                    self.report(manifest.at(Severity::Unknown, "/spec", message));
                }
            }
        }
    }

    /// Submits the changed objects in rounds, and reports the outcome of each.
    ///
    /// A submission is tried only once its `suppliers` are published. Only a round that leaves a refused submission
    /// counts as a retry, so a long chain of suppliers does not use up the retries.
    pub(super) fn submit_values(&mut self) {
        let mut pending = self.list_submissions();
        self.link_suppliers(&mut pending);
        let mut unpublished: BTreeSet<_> = pending.iter().map(|submission| &submission.manifest.id).collect();

        let mut retries = 0;
        while retries <= MAX_RETRIES {
            let count = pending.len();
            pending.retain_mut(|submission| {
                // A submission stays for the next round if it waits for another set, or is refused.
                let is_waiting = submission.suppliers.iter().any(|(_, set)| unpublished.contains(set));
                if is_waiting || !self.try_submission(submission) {
                    return true;
                }
                unpublished.remove(&submission.manifest.id);
                false
            });
            if pending.len() == count {
                break;
            }
            retries += usize::from(pending.iter().any(|submission| submission.rejection.is_some()));
            // A parent's value may be valid only once its descendants override it.
            pending.reverse();
        }
        self.report_unpublished(pending);
    }

    /// Returns whether `submission` was accepted.
    fn try_submission(&mut self, submission: &mut Submission<'a>) -> bool {
        match self.submit(submission.target, submission.spec.clone()) {
            Ok(Some(report)) => {
                self.report_accepted(submission, &report);
                self.mark_final_keys(submission.target);
            }
            // It changes nothing, or its namespace has an error of its own.
            Ok(None) => {}
            Err(rejection) => {
                submission.rejection = Some(rejection);
                return false;
            }
        }
        true
    }

    /// Reports the submissions that the rounds have left over.
    ///
    /// One that waits for a stuck set (see `find_stuck`) has no safe order. One that has only waited so far is tried
    /// now, so that its own errors are found too. The rest are reported as refused.
    fn report_unpublished(&mut self, pending: Vec<Submission<'a>>) {
        let stuck = find_stuck(&pending);
        for mut submission in pending {
            let blockers = submission.suppliers.iter().filter(|(_, set)| stuck.contains(set));
            let keys: Vec<_> = blockers
                .map(|(key, set)| format!("{} (in {})", key.shown(), set.name))
                .collect();
            if !keys.is_empty() {
                self.refused.insert(&submission.manifest.id);
                let message = no_safe_order_message(&keys.join(", "));
                self.report(submission.manifest.at(Severity::Error, "/spec", message));
            } else if submission.rejection.is_some() || !self.try_submission(&mut submission) {
                self.report_refused(submission);
            }
        }
    }

    /// Builds a submission for each object that differs from the base, and for each set that has dropped keys.
    ///
    /// An unchanged set can have dropped keys too, if it continues a set that was removed (see `pruning.rs`).
    fn list_submissions(&mut self) -> Vec<Submission<'a>> {
        let input = self.input;
        let group = self.group;
        let mut submissions = Vec::new();
        for target in &group.head {
            self.warn_about_shared_keys(target);
            let mut dropped = self.dropped_keys(target);
            for &manifest in &target.writers {
                let is_set = manifest.id.kind == Kind::ConfigSet;
                let prunable = is_set.then(|| dropped.remove(manifest.id.name.as_str())).flatten();
                if prunable.is_none() && !input.is_changed(manifest) {
                    continue;
                }
                let spec = self.prepare(manifest, prunable.unwrap_or_default());
                let Some(spec) = spec.and_then(|spec| self.without_shared_folders(target, manifest, spec)) else {
                    self.refused.insert(&manifest.id);
                    continue;
                };
                submissions.push(Submission {
                    target,
                    manifest,
                    spec,
                    suppliers: Vec::new(),
                    rejection: None,
                });
            }
        }
        submissions
    }

    /// Warns about each key that two `ConfigSet`s list.
    fn warn_about_shared_keys(&mut self, target: &Declared<'a>) {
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
    }

    /// Builds the request of `manifest`, which may prune the keys in `prunable`.
    ///
    /// Returns `None` if the object has an error, requests no change, or has only changes that cannot be checked
    /// offline. `check_object` has already reported a changed immutable field.
    fn prepare(&mut self, manifest: &Manifest, prunable: Vec<String>) -> Option<RequestSpec> {
        if self.input.changed_immutable_field(manifest).is_some() {
            return None;
        }
        let mut spec = match requests::build(manifest, prunable) {
            Ok(spec) => spec?,
            Err(error) => {
                let errors = error.into_each();
                self.results
                    .findings
                    .extend(errors.iter().map(|error| manifest.field_error(error)));
                return None;
            }
        };
        if let Err(error) = check_schedule(spec.options, self.input.now) {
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
            spec.options.publish_at = None;
        }
        // Leave out drafts, rollbacks and `expectedVersion`, which refer to the history of a real cluster.
        let checkable = requests::without_history(&spec);
        if checkable.as_ref() != Some(&spec) {
            let message = "the drafts, versions and requests that it refers to are in the cluster, and are not checked";
            self.report(manifest.at(Severity::Unknown, "/spec", message));
        }
        checkable
    }

    /// Without `--base`, leaves out the keys in a folder that is also a namespace, such as `db/host` of `/shop` beside
    /// `/shop/db`.
    ///
    /// The cluster refuses such a key if the folder already belongs to that namespace, and only a base tells whether it
    /// does. Returns `None` if no change is left.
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

    /// Submits and publishes `spec`. Returns `Ok(None)` if it changes nothing, or its namespace is not declared.
    fn submit(&mut self, target: &Declared<'_>, mut spec: RequestSpec) -> Result<Option<Report>, Rejection> {
        // A namespace that could not be declared has an error of its own.
        let Some(claim) = self.claims.get(&target.namespace.path) else {
            return Ok(None);
        };
        spec.namespace_ref.clone_from(&claim.name);
        self.cluster.submit(&claim.kubernetes_namespace, spec)
    }

    fn report_accepted(&mut self, submission: &Submission<'_>, report: &Report) {
        let manifest = submission.manifest;
        for warning in &report.warnings {
            self.report(manifest.at_key(Severity::Warning, warning.key.as_str(), &warning.message));
        }
        // It was refused in an earlier round, so its outcome depends on the order.
        if submission.rejection.is_some() {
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

    /// Reports the last rejection of `submission`, if it has one.
    ///
    /// If that names a plain secret, the request is submitted again without that key, to find the next one.
    fn report_refused(&mut self, submission: Submission<'a>) {
        let Submission {
            target,
            manifest,
            mut spec,
            rejection: Some(mut rejection),
            ..
        } = submission
        else {
            return;
        };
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

/// Returns the sets that wait for each other, or for one that a final key refuses. A set with any other error is
/// published once that is corrected, and so are those that wait for it.
fn find_stuck<'a>(pending: &[Submission<'a>]) -> BTreeSet<&'a ObjectId> {
    let mut stuck: BTreeSet<_> = pending.iter().map(|submission| &submission.manifest.id).collect();
    loop {
        let count = stuck.len();
        for submission in pending {
            let is_waiting = submission.suppliers.iter().any(|(_, set)| stuck.contains(set));
            if !is_waiting && !matches!(submission.rejection, Some(Rejection::FinalKey { .. })) {
                stuck.remove(&submission.manifest.id);
            }
        }
        if stuck.len() == count {
            return stuck;
        }
    }
}
