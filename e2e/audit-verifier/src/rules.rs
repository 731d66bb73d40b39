//! Checks the governance rules that the audit trail alone can show: versions have no gaps, and every reviewed change
//! was approved, with exactly that content, by enough people. An unreviewed request is spared only the approvals.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp};
use serde_json::json;

use super::approvals::Approvals;
use super::event::{Event, NODES, Workflow, canonical_hash};
use super::ownership::Ownership;
use super::pull_request::{PullRequest, PullRequestId};
use super::standby::Standby;
use super::undo::UndoTracker;
use super::versions::{Base, Versions};

/// How long root admins must be able to reject a recovery of root admins.
const RECOVERY_DELAY: SignedDuration = SignedDuration::from_hours(3 * 24);

#[derive(Default)]
pub(super) struct Rules {
    cluster_id: Option<String>,
    /// Whether a filter may hide some events of the exported namespace.
    filtered: bool,
    /// Whether a stub may be an erased event, and so any approval or version.
    pub(super) expects_erased_stubs: bool,
    has_hidden: bool,
    last_hidden_index: u64,
    /// The namespace of each erasure that was approved and published, by its request ID.
    erasures: BTreeMap<String, String>,
    keys: BTreeMap<(String, String), KeyState>,
    versions: Versions,
    requests: BTreeMap<String, Request>,
    /// The IDs of the standby changes with each digest, oldest first.
    standby_ids: BTreeMap<String, Vec<String>>,
    activation_ids: BTreeSet<String>,
    set: Option<PublishedSet>,
    undos: UndoTracker,
    /// Each namespace with the pull requests that have published there.
    used_pull_requests: BTreeSet<(String, PullRequestId)>,
    pub(super) ownership: Ownership,
    pub(super) checked: u64,
    pub(super) unreviewed: u64,
    pub(super) unreviewed_requests: u64,
    pub(super) unchecked: u64,
}

/// The latest version of a key; `digest` is `None` after a deletion.
#[derive(Default)]
struct KeyState {
    version: u64,
    digest: Option<String>,
}

struct PublishedSet {
    request_id: String,
    action: String,
    /// The log entry that must publish the whole set.
    index: u64,
    contents: Vec<Content>,
    /// `false` if some of the set's events may be hidden.
    is_whole: bool,
}

/// The digest of what was published, without the terms.
struct Content {
    /// With the base versions that the events name.
    stated: Option<String>,
    /// With the base versions at submission, if the request may follow the versions since.
    submitted: Option<String>,
    /// Whether a filter hides the base versions at submission.
    is_base_hidden: bool,
}

impl Content {
    fn of_set(parts: &[Self]) -> Self {
        let hash = |digests: Vec<Option<&String>>| Some(canonical_hash(&json!({ "changes": digests })));
        Self {
            stated: hash(parts.iter().map(|it| it.stated.as_ref()).collect()),
            submitted: hash(parts.iter().map(|it| it.submitted.as_ref()).collect()),
            is_base_hidden: parts.iter().any(|it| it.is_base_hidden),
        }
    }
}

struct Request {
    /// The log index of its submission.
    index: u64,
    standby: Option<Standby>,
    digest: String,
    target: (String, Option<String>),
    approvals: Approvals,
    /// For a recovery of root admins: the time from which it may take effect without approval.
    recovers_at: Option<Timestamp>,
    /// Whether it has needed no approval at any time since its submission.
    is_unreviewed: bool,
    has_ended: bool,
}

impl Request {
    fn note_state(&mut self, workflow: &Workflow) {
        self.is_unreviewed &= workflow.state != "PendingReview";
        if let Some(standby) = &mut self.standby {
            standby.is_approved = workflow.state == "Approved";
        }
    }

    /// Returns the pull requests that the publication in `event` depends on.
    fn check_review(&self, event: &Event, workflow: &Workflow, violations: &mut Vec<String>) -> Vec<PullRequestId> {
        if self.is_unreviewed && claims_no_review(event, workflow) {
            return Vec::new();
        }
        if claims_no_review(event, workflow) {
            violations.push("is published as unreviewed, but its request needed approvals".to_owned());
        }
        self.approvals.check_enough(violations)
    }

    fn can_be_activated(&self) -> bool {
        !self.has_ended && self.standby.as_ref().is_some_and(|it| it.is_approved)
    }
}

impl Rules {
    pub(super) fn on_begin(&mut self, cluster_id: Option<String>, filtered: bool) {
        self.cluster_id = cluster_id;
        self.filtered = filtered || self.expects_erased_stubs;
        self.versions.filtered = self.filtered;
    }

    pub(super) fn on_hidden_event(&mut self, index: u64) {
        self.has_hidden = true;
        self.last_hidden_index = index;
        self.ownership.on_hidden_event();
        self.on_skipped_event();
    }

    pub(super) fn on_unknown_event(&mut self, event: &Event) {
        self.versions.record_unreadable(event);
        self.versions.forget_key_of(event);
        self.on_skipped_event();
    }

    pub(super) fn on_time_reset(&mut self, event: &Event) {
        self.undos.on_time_reset(event);
    }

    /// Forgets the change set or undo in progress, because it may continue in events that the rules skip.
    fn on_skipped_event(&mut self) {
        self.undos.on_hidden_event();
        self.set = None;
    }

    /// The request ID of a change set or undo that is only partly applied after the events so far.
    pub(super) fn unfinished_request(&self) -> Option<&str> {
        let set_id = self.set.as_ref().map(|set| set.request_id.as_str());
        set_id.or(self.undos.unfinished_request())
    }

    /// The namespace of the approved erasure that `event` belongs to.
    pub(super) fn erasure_scope(&self, event: &Event) -> Option<&str> {
        let scope = self.erasures.get(&event.workflow.as_ref()?.request_id)?;
        (*scope == event.namespace).then_some(scope.as_str())
    }

    /// Returns the rules that `event` breaks.
    pub(super) fn check_event(&mut self, event: &Event) -> Vec<String> {
        let mut violations = Vec::new();
        let request_id = event.workflow.as_ref().map(|workflow| &workflow.request_id);
        let continues = |set: &PublishedSet| {
            event.publishes_value()
                && event.action == set.action
                && request_id == Some(&set.request_id)
                && event.position.index == set.index
        };
        if let Some(set) = self.set.take_if(|set| !continues(set)) {
            violations.push(format!("follows only a part of change set {}", set.request_id));
        }
        self.undos.check_complete(event, &mut violations);
        match (event.action.as_str(), &event.workflow) {
            ("request.submitted", Some(workflow)) => self.on_submitted(event, workflow, &mut violations),
            ("request.approved", Some(workflow)) => match &workflow.pull_request {
                Some(pull) => self.on_verified(event, workflow, pull, &mut violations),
                None => self.on_approved(event, workflow, &mut violations),
            },
            ("request.rejected" | "request.withdrawn" | "request.superseded", Some(workflow)) => {
                self.on_ended(event, workflow, &mut violations);
            }
            ("request.commented", Some(workflow)) if event.change.new_version.is_none() => {
                self.on_commented(event, workflow, &mut violations);
            }
            (_, Some(workflow)) if UndoTracker::is_undo(event) => self.on_undone(event, workflow, &mut violations),
            (action, None) if action.starts_with("request.") || action == "config.published" => {
                violations.push("belongs to no request".to_owned());
            }
            (_, None) => {
                let is_value = event.key.is_some() && event.change.new_version.is_some();
                self.unreviewed += u64::from(is_value);
                if self.versions.undoes_direct_write(event) == Some(false) {
                    violations.push("does not restore what a direct write replaced".to_owned());
                }
            }
            // A draft changes no live value.
            (action, Some(_)) if action.starts_with("draft.") => {}
            (_, Some(workflow)) if self.is_part_of_deletion(event, workflow) => {
                self.on_part_deleted(event, workflow, &mut violations);
            }
            (_, Some(workflow)) => self.on_applied(event, workflow, &mut violations),
        }
        if event.change.undoes.is_some() && !event.ends_change() {
            violations.push("names an undone version, but is no undo".to_owned());
        }
        self.check_version(event, &mut violations);
        self.versions.record(event);
        violations
    }

    fn on_submitted(&mut self, event: &Event, workflow: &Workflow, violations: &mut Vec<String>) {
        let mut contributors = workflow.contributors.clone();
        contributors.insert(event.principal.clone());
        // A machine does not count as one of the two people, so its requests need two approvals instead of one.
        let minimum = if self.ownership.is_by_person(event) { 1 } else { 2 };
        let required = workflow.required_approvals.unwrap_or(minimum);
        let is_pending = workflow.state == "PendingReview";
        if is_pending && required < minimum {
            violations.push(format!("needs {required} approvals, which are too few"));
        }
        let recovers_at = recovery_time(event, workflow);
        let is_unreviewed = workflow.state == "Approved" && required == 0 && recovers_at.is_none();
        let standby = Standby::submitted(event, workflow);
        if standby.is_some() {
            let ids = self.standby_ids.entry(workflow.digest.clone()).or_default();
            ids.push(workflow.request_id.clone());
        }
        let request = Request {
            index: event.position.index,
            standby,
            digest: workflow.digest.clone(),
            target: event_target(event),
            approvals: Approvals::new(&event.principal, contributors, required.max(minimum)),
            recovers_at,
            is_unreviewed,
            has_ended: !is_pending && !is_unreviewed && recovers_at.is_none(),
        };
        let is_known = self.requests.insert(workflow.request_id.clone(), request).is_some();
        if is_known || self.activation_ids.contains(&workflow.request_id) {
            violations.push(format!("submits request {} again", workflow.request_id));
        }
    }

    fn find_request<'r>(
        &'r mut self,
        id: &str,
        event: &Event,
        workflow: &Workflow,
        violations: &mut Vec<String>,
    ) -> Option<&'r mut Request> {
        let Some(request) = self.requests.get_mut(id) else {
            if !self.has_hidden {
                violations.push(format!("is about request {id}, which nobody submitted"));
            }
            return None;
        };
        if request.has_ended {
            violations.push(format!("is about request {id}, which had ended"));
        }
        if request.digest != workflow.digest {
            violations.push(format!("is about other content than request {id} was submitted with"));
        }
        let is_part_of_set = request.target.1.is_none() && workflow.set_position.is_some();
        if request.target.0 != event.namespace || (request.target != event_target(event) && !is_part_of_set) {
            violations.push(format!("is about another key than request {id}"));
        }
        request.is_unreviewed &= workflow.required_approvals == Some(0);
        let approvals = &mut request.approvals;
        approvals.contributors.extend(workflow.contributors.iter().cloned());
        approvals.required = approvals.required.max(workflow.required_approvals.unwrap_or(0));
        Some(request)
    }

    fn on_approved(&mut self, event: &Event, workflow: &Workflow, violations: &mut Vec<String>) {
        let approver = &event.principal;
        let is_by_person = self.ownership.is_by_person(event);
        if !is_by_person {
            violations.push(format!("{approver} is no person and approves"));
        }
        if let Some(request) = self.find_request(&workflow.request_id, event, workflow, violations) {
            request.note_state(workflow);
            request
                .approvals
                .add_native(approver, event.login.as_ref(), is_by_person, violations);
        }
    }

    /// The event's actor approves nothing: the nodes only report what the forge said.
    fn on_verified(&mut self, event: &Event, workflow: &Workflow, pull: &PullRequest, violations: &mut Vec<String>) {
        if event.principal != NODES {
            violations.push(format!(
                "{} verifies a pull request, which only the nodes do",
                event.principal
            ));
        }
        if let Some(operation @ ("Govern" | "Rollback")) = workflow.operation.as_deref() {
            violations.push(format!("a pull request cannot approve a {operation} request"));
        }
        if let Some(request) = self.find_request(&workflow.request_id, event, workflow, violations) {
            request.note_state(workflow);
            request
                .approvals
                .add_pull_request(event.position.index, pull, violations);
        }
    }

    fn on_ended(&mut self, event: &Event, workflow: &Workflow, violations: &mut Vec<String>) {
        if let Some(request) = self.find_request(&workflow.request_id, event, workflow, violations) {
            request.has_ended = true;
        }
    }

    fn on_commented(&mut self, event: &Event, workflow: &Workflow, violations: &mut Vec<String>) {
        // A comment can return a request to review, but never approves one.
        let request = self.requests.get_mut(&workflow.request_id);
        if let Some(request) = request.filter(|_| workflow.state == "PendingReview") {
            request.note_state(workflow);
            if event.principal == NODES {
                request.approvals.note_writers(&workflow.contributors);
            }
        }
        if !self.filtered {
            self.undos.on_commented(event, workflow, &self.versions, violations);
        }
    }

    fn on_undone(&mut self, event: &Event, workflow: &Workflow, violations: &mut Vec<String>) {
        let is_known = self.undos.on_restored(event, workflow, &self.versions, violations);
        // A namespace's export has all its events, but a filter may hide the publication or other keys of the undo.
        if self.filtered {
            self.undos.on_hidden_event();
            self.unchecked += u64::from(!is_known);
        } else if !is_known {
            violations.push(format!("undoes what request {} has no undo for", workflow.request_id));
        }
    }

    /// The ID of the request whose approvals a publication rests on: for an activation, that of its standby change.
    fn approved_id(&self, workflow: &Workflow) -> String {
        let own = &workflow.request_id;
        let is_activation = workflow.terms.as_ref().is_some_and(|terms| terms.standby.is_some());
        let ids = self.standby_ids.get(&workflow.digest);
        let Some(ids) = ids.filter(|_| is_activation && !self.requests.contains_key(own)) else {
            return own.clone();
        };
        let is_available = |id: &&String| self.requests.get(*id).is_some_and(Request::can_be_activated);
        ids.iter().rfind(is_available).or(ids.last()).unwrap_or(own).clone()
    }

    /// Whether a recursive deletion ends a value or a descendant here. Its last event deletes its own namespace.
    fn is_part_of_deletion(&self, event: &Event, workflow: &Workflow) -> bool {
        let request = self.requests.get(&workflow.request_id);
        let is_below = request.is_some_and(|request| request.target.0 != event.namespace);
        workflow.operation.as_deref() == Some("Govern")
            && (event.publishes_value() || (event.action == "namespace.deleted" && is_below))
    }

    fn on_part_deleted(&mut self, event: &Event, workflow: &Workflow, violations: &mut Vec<String>) {
        let id = &workflow.request_id;
        let is_incomplete = self.may_lack_erased_approval(id);
        let Some(request) = self.requests.get(id) else {
            if !self.has_hidden {
                violations.push(format!("is about request {id}, which nobody submitted"));
            }
            self.unchecked += 1;
            return;
        };
        let is_within = format!("{}/", event.namespace).starts_with(&format!("{}/", request.target.0));
        if request.has_ended || request.digest != workflow.digest || !is_within || event.change.new_digest.is_some() {
            violations.push(format!("is no part of the deletion that request {id} asks for"));
        }
        if !is_incomplete {
            request.check_review(event, workflow, violations);
        }
    }

    fn on_applied(&mut self, event: &Event, workflow: &Workflow, violations: &mut Vec<String>) {
        let approved_id = self.approved_id(workflow);
        let mut content = self.content(event, workflow, self.requests.get(&approved_id));
        self.undos.on_published(event, workflow);
        let publish_at = workflow.terms.as_ref().and_then(|terms| terms.publish_at);
        if event.time() < publish_at {
            violations.push("was published before its publishAt".to_owned());
        }
        if let Some(size) = workflow.set_size {
            let mut set = self.set.take().unwrap_or_else(|| PublishedSet {
                request_id: workflow.request_id.clone(),
                action: event.action.clone(),
                index: event.position.index,
                contents: Vec::new(),
                is_whole: !self.has_hidden || workflow.set_position == Some(1),
            });
            set.contents.push(content);
            if set.is_whole && workflow.set_position != Some(set.contents.len() as u64) {
                violations.push(format!("is out of place in change set {}", set.request_id));
            }
            if workflow.set_position < Some(size) {
                self.set = Some(set);
                return;
            }
            content = Content::of_set(&set.contents);
            content.stated = content.stated.filter(|_| set.is_whole);
        }
        let standby = self.requests.get(&approved_id).and_then(|it| it.standby.as_ref());
        let terms = standby.map(|it| &it.terms).or(workflow.terms.as_ref());
        let is_approved = |digest: &String| {
            let with_terms = terms.map(|terms| canonical_hash(&terms.digest_input(digest)));
            *with_terms.as_ref().unwrap_or(digest) == workflow.digest
        };
        let fits = content.stated.is_none() || content.stated.iter().chain(&content.submitted).any(is_approved);
        if !fits && !content.is_base_hidden {
            violations.push("put something into force that is not what was approved".to_owned());
        }
        let is_judged = fits || !content.is_base_hidden;
        let mut faults = Vec::new();
        let is_counted = self.check_approvals(&approved_id, event, workflow, &mut faults);
        if !faults.is_empty() && self.may_lack_erased_approval(&approved_id) {
            self.unchecked += 1;
            return;
        }
        if is_counted && claims_no_review(event, workflow) {
            self.unreviewed_requests += u64::from(is_judged);
            self.unchecked += u64::from(!is_judged);
            if !event.publishes_value() && self.ownership == Ownership::ReviewIsOn {
                faults.push("changes governance without approval while review is on".to_owned());
            }
        } else if is_counted {
            self.checked += u64::from(is_judged);
            self.unchecked += u64::from(!is_judged);
        }
        if is_counted && faults.is_empty() && is_erasure(event, workflow) {
            self.erasures.insert(approved_id, event.namespace.clone());
        }
        violations.append(&mut faults);
    }

    fn may_lack_erased_approval(&self, id: &str) -> bool {
        let is_before_stub = |request: &Request| request.index < self.last_hidden_index;
        self.expects_erased_stubs && self.requests.get(id).is_some_and(is_before_stub)
    }

    /// Checks that the request `approved_id` allows this publication. Returns whether its approvals were counted.
    fn check_approvals(
        &mut self,
        approved_id: &str,
        event: &Event,
        workflow: &Workflow,
        violations: &mut Vec<String>,
    ) -> bool {
        let is_activation = approved_id != workflow.request_id;
        if is_activation && !self.activation_ids.insert(workflow.request_id.clone()) {
            violations.push(format!("publishes activation {} again", workflow.request_id));
        }
        let is_by_person = self.ownership.is_by_person(event);
        let Some(request) = self.find_request(approved_id, event, workflow, violations) else {
            self.unchecked += u64::from(self.has_hidden);
            return false;
        };
        if let Some(standby) = &request.standby {
            if !is_activation {
                violations.push(format!("publishes standby change {approved_id} itself"));
            }
            standby.check_activation(approved_id, event, workflow, is_by_person, violations);
            // The same pull requests stand behind every activation.
            request.check_review(event, workflow, violations);
            return true;
        }
        request.has_ended = true;
        if request.recovers_at.is_some_and(|at| event.time() >= Some(at)) && event.action == "namespace.updated" {
            self.unreviewed += 1;
            return false;
        }
        for id in request.check_review(event, workflow, violations) {
            let number = id.2;
            if !self.used_pull_requests.insert((event.namespace.clone(), id)) {
                violations.push(format!(
                    "rests on pull request {number}, which had published here before"
                ));
            }
        }
        true
    }

    fn content(&self, event: &Event, workflow: &Workflow, request: Option<&Request>) -> Content {
        let base = request.map_or(Base::Hidden, |it| {
            self.versions.base_at_submission(it.index, event, workflow)
        });
        let digest = |version: Option<u64>| self.content_digest(event, workflow, version?);
        Content {
            stated: digest(workflow.base_version),
            submitted: digest(if let Base::Version(number) = base {
                Some(number)
            } else {
                workflow.base_version
            }),
            is_base_hidden: self.filtered && base == Base::Hidden,
        }
    }

    /// The digest that approvals of this change must name, or `None` if the event lacks the fields to compute it.
    fn content_digest(&self, event: &Event, workflow: &Workflow, base_version: u64) -> Option<String> {
        let operation = workflow.operation.clone()?;
        // For other operations, the event does not contain every input of the digest.
        if !matches!(operation.as_str(), "Put" | "Delete" | "Rollback") {
            return None;
        }
        let mut content = json!({
            "baseVersion": base_version,
            "clusterId": self.cluster_id.as_ref()?,
            "key": event.key.as_ref()?,
            "namespace": event.namespace,
            "operation": operation,
            "valueDigest": event.change.new_digest,
        });
        if let Some(version) = workflow.to_version {
            content["toVersion"] = version.into();
        }
        Some(canonical_hash(&content))
    }

    /// Checks that a key's versions are 1, 2, 3, … and that each event names the previous version and digest.
    fn check_version(&mut self, event: &Event, violations: &mut Vec<String>) {
        let (Some(key), Some(version)) = (&event.key, event.change.new_version) else {
            return;
        };
        let key_path = (event.namespace.clone(), key.clone());
        let key_state = self.keys.entry(key_path).or_default();
        let follows = if self.filtered {
            version > key_state.version
        } else {
            version == key_state.version + 1
        };
        if !follows {
            violations.push(format!("makes version {version} after version {}", key_state.version));
        }
        if !self.filtered {
            let change = &event.change;
            // A deleted key has no previous version.
            let was_live = key_state.digest.is_some();
            if change.previous_version.unwrap_or(0) != key_state.version
                && (was_live || change.previous_version.is_some())
            {
                violations.push("names another version before than the last one".to_owned());
            }
            if change.previous_digest != key_state.digest {
                violations.push("names another digest before than that of the last version".to_owned());
            }
        }
        key_state.version = key_state.version.max(version);
        key_state.digest.clone_from(&event.change.new_digest);
    }
}

fn event_target(event: &Event) -> (String, Option<String>) {
    (event.namespace.clone(), event.key.clone())
}

/// Whether a publication is marked as unreviewed: a value by its action, and governance by its required approvals.
fn claims_no_review(event: &Event, workflow: &Workflow) -> bool {
    if event.publishes_value() {
        event.action == "config.unreviewed"
    } else {
        workflow.required_approvals == Some(0)
    }
}

/// Whether `event` publishes an erasure. A change of metadata has the same action, and a key.
fn is_erasure(event: &Event, workflow: &Workflow) -> bool {
    event.action == "entry.described" && event.key.is_none() && workflow.operation.as_deref() == Some("Govern")
}

/// If `event` submits a recovery of root admins, returns the end of its delay.
fn recovery_time(event: &Event, workflow: &Workflow) -> Option<Timestamp> {
    let is_recovery = event.principal == NODES
        && event.namespace == "/"
        && workflow.operation.as_deref() == Some("Govern")
        && workflow.state == "Approved";
    event.time()?.checked_add(RECOVERY_DELAY).ok().filter(|_| is_recovery)
}
