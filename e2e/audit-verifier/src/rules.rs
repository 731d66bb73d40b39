//! The rules of governance as far as the trail alone shows them: versions without gaps, and no reviewed change without
//! enough people who approved exactly it.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;

use super::event::{Event, Workflow, hash};
use super::undo::Undos;

/// What the events so far say.
#[derive(Default)]
pub(super) struct Rules {
    cluster_id: Option<String>,
    /// Some events of a namespace may be hidden.
    filtered: bool,
    /// Some events are hidden.
    has_hidden: bool,
    keys: BTreeMap<(String, String), Versions>,
    requests: BTreeMap<String, Request>,
    /// The change set whose keys are being published.
    set: Option<PublishedSet>,
    undos: Undos,
    pub(super) judged: u64,
    pub(super) unreviewed: u64,
    pub(super) unjudged: u64,
}

/// The last version of a key.
#[derive(Default)]
struct Versions {
    last: u64,
    digest: Option<String>,
}

/// The part of a change set that was seen so far.
struct PublishedSet {
    request_id: String,
    /// The log entry that must publish all of it.
    index: u64,
    contents: Vec<Option<String>>,
    /// False if some of its events may be hidden.
    is_whole: bool,
}

/// A request that was submitted.
struct Request {
    digest: String,
    subject: (String, Option<String>),
    contributors: BTreeSet<String>,
    required: u64,
    /// The names of each approver: of the person, and of the login.
    approvers: Vec<BTreeSet<String>>,
    has_ended: bool,
}

impl Rules {
    pub(super) fn begin(&mut self, cluster_id: String, filtered: bool) {
        self.cluster_id = Some(cluster_id);
        self.filtered = filtered;
    }

    pub(super) fn hidden(&mut self) {
        self.has_hidden = true;
        self.undos.hidden();
        self.set = None;
    }

    /// The change set that the events so far end in the middle of.
    pub(super) fn unfinished(&self) -> Option<&str> {
        self.set
            .as_ref()
            .map(|set| set.request_id.as_str())
            .or(self.undos.unfinished())
    }

    /// Takes the next event and says which rules it breaks.
    pub(super) fn take(&mut self, event: &Event) -> Vec<String> {
        let mut wrong = Vec::new();
        let request_id = event.workflow.as_ref().map(|workflow| &workflow.request_id);
        let goes_on = |set: &PublishedSet| {
            event.action == "config.published" && request_id == Some(&set.request_id) && event.place.index == set.index
        };
        if let Some(set) = self.set.take_if(|set| !goes_on(set)) {
            wrong.push(format!("follows only a part of change set {}", set.request_id));
        }
        self.undos.check_whole(event, &mut wrong);
        match (event.action.as_str(), &event.workflow) {
            ("request.submitted", Some(workflow)) => self.submitted(event, workflow, &mut wrong),
            ("request.approved", Some(workflow)) => self.approved(event, workflow, &mut wrong),
            ("request.rejected" | "request.withdrawn" | "request.superseded", Some(workflow)) => {
                self.ended(event, workflow, &mut wrong);
            }
            (_, Some(workflow)) if Undos::is_undo(event) => self.undone(event, workflow, &mut wrong),
            (action, None) if action.starts_with("request.") || action == "config.published" => {
                wrong.push("belongs to no request".to_owned());
            }
            ("config.unreviewed", _) | (_, None) => {
                let is_value = event.key.is_some() && event.change.new_version.is_some();
                self.unreviewed += u64::from(is_value);
            }
            // A draft is no change yet.
            (action, Some(_)) if action.starts_with("draft.") => {}
            (_, Some(workflow)) => self.took_effect(event, workflow, &mut wrong),
        }
        self.count_version(event, &mut wrong);
        wrong
    }

    fn submitted(&mut self, event: &Event, workflow: &Workflow, wrong: &mut Vec<String>) {
        let mut contributors = workflow.contributors.clone();
        contributors.insert(event.principal.clone());
        // Nobody stands in for a person: a machine's change needs one approval more than the least there can be.
        let least = if is_person(&event.principal) { 1 } else { 2 };
        let required = workflow.required_approvals.unwrap_or(least);
        let is_pending = workflow.state == "PendingReview";
        if is_pending && required < least {
            wrong.push(format!("needs {required} approvals, which are too few"));
        }
        let request = Request {
            digest: workflow.digest.clone(),
            subject: subject(event),
            contributors,
            required: required.max(least),
            approvers: Vec::new(),
            has_ended: !is_pending,
        };
        if self.requests.insert(workflow.request_id.clone(), request).is_some() {
            wrong.push(format!("submits request {} again", workflow.request_id));
        }
    }

    /// The request that an event is about; what is wrong with the two is said.
    fn request<'r>(
        &'r mut self,
        event: &Event,
        workflow: &Workflow,
        wrong: &mut Vec<String>,
    ) -> Option<&'r mut Request> {
        let id = &workflow.request_id;
        let Some(request) = self.requests.get_mut(id) else {
            if !self.has_hidden {
                wrong.push(format!("is about request {id}, which nobody submitted"));
            }
            return None;
        };
        if request.has_ended {
            wrong.push(format!("is about request {id}, which had ended"));
        }
        if request.digest != workflow.digest {
            wrong.push(format!("is about other content than request {id} was submitted with"));
        }
        let is_of_set = request.subject.1.is_none() && workflow.set_position.is_some();
        if request.subject.0 != event.namespace || (request.subject != subject(event) && !is_of_set) {
            wrong.push(format!("is about another key than request {id}"));
        }
        request.contributors.extend(workflow.contributors.iter().cloned());
        request.required = request.required.max(workflow.required_approvals.unwrap_or(0));
        Some(request)
    }

    fn approved(&mut self, event: &Event, workflow: &Workflow, wrong: &mut Vec<String>) {
        let approver = &event.principal;
        let is_person = is_person(approver);
        if !is_person {
            wrong.push(format!("{approver} is no person and approves"));
        }
        let Some(request) = self.request(event, workflow, wrong) else {
            return;
        };
        let names: BTreeSet<String> = [approver].into_iter().chain(&event.login).cloned().collect();
        if !names.is_disjoint(&request.contributors) {
            wrong.push(format!("{approver} approves what they made"));
        }
        let mut before = request.approvers.iter_mut();
        match before.find(|other| !names.is_disjoint(other)) {
            // Whoever had lost the right and has it again approves anew. It counts once.
            Some(known) => known.extend(names),
            None if is_person => request.approvers.push(names),
            None => {}
        }
    }

    fn ended(&mut self, event: &Event, workflow: &Workflow, wrong: &mut Vec<String>) {
        if let Some(request) = self.request(event, workflow, wrong) {
            request.has_ended = true;
        }
    }

    fn undone(&mut self, event: &Event, workflow: &Workflow, wrong: &mut Vec<String>) {
        let is_known = self.undos.restored(event, workflow, wrong);
        // An export of a namespace shows all of its events. A filter may hide the publication, or other keys of the undo.
        if self.filtered {
            self.undos.hidden();
            self.unjudged += u64::from(!is_known);
        } else if !is_known {
            wrong.push(format!("undoes what request {} has no undo for", workflow.request_id));
        }
    }

    /// What a request asked for was done.
    fn took_effect(&mut self, event: &Event, workflow: &Workflow, wrong: &mut Vec<String>) {
        let mut content = self.content_digest(event, workflow);
        self.undos.published(event, workflow);
        let publish_at = workflow.terms.as_ref().and_then(|terms| terms.publish_at);
        if event.time() < publish_at {
            wrong.push("was published before its publishAt".to_owned());
        }
        if let Some(size) = workflow.set_size {
            let mut set = self.set.take().unwrap_or_else(|| PublishedSet {
                request_id: workflow.request_id.clone(),
                index: event.place.index,
                contents: Vec::new(),
                is_whole: !self.has_hidden || workflow.set_position == Some(1),
            });
            set.contents.push(content);
            if set.is_whole && workflow.set_position != Some(set.contents.len() as u64) {
                wrong.push(format!("is out of place in change set {}", set.request_id));
            }
            if workflow.set_position < Some(size) {
                self.set = Some(set);
                return;
            }
            content = set.is_whole.then(|| hash(&json!({ "changes": set.contents })));
        }
        if let Some(terms) = &workflow.terms {
            content = content.map(|content| hash(&terms.around(&content)));
        }
        if content.is_some_and(|content| content != workflow.digest) {
            wrong.push("put something into force that is not what was approved".to_owned());
        }
        let Some(request) = self.request(event, workflow, wrong) else {
            self.unjudged += u64::from(self.has_hidden);
            return;
        };
        // Whoever turned out to have contributed does not count.
        let approvers = request.approvers.iter();
        let counts = |names: &&BTreeSet<String>| names.is_disjoint(&request.contributors);
        let counted = approvers.filter(counts).count() as u64;
        let required = request.required;
        request.has_ended = true;
        self.judged += 1;
        if counted < required {
            wrong.push(format!("took effect with {counted} approvals of {required}"));
        }
    }

    /// The digest that approvals of this change must have named; none if the event does not say enough.
    fn content_digest(&self, event: &Event, workflow: &Workflow) -> Option<String> {
        let operation = workflow.operation.clone()?;
        // Of other changes the event does not hold everything that the digest is made of.
        if !matches!(operation.as_str(), "Put" | "Delete" | "Rollback") {
            return None;
        }
        let mut content = json!({
            "baseVersion": workflow.base_version?,
            "clusterId": self.cluster_id.as_ref()?,
            "key": event.key.as_ref()?,
            "namespace": event.namespace,
            "operation": operation,
            "valueDigest": event.change.new_digest,
        });
        if let Some(version) = workflow.to_version {
            content["toVersion"] = version.into();
        }
        Some(hash(&content))
    }

    /// Versions of a key are 1, 2, 3, … and each follows the one before.
    fn count_version(&mut self, event: &Event, wrong: &mut Vec<String>) {
        let (Some(key), Some(version)) = (&event.key, event.change.new_version) else {
            return;
        };
        let at = (event.namespace.clone(), key.clone());
        let versions = self.keys.entry(at).or_default();
        let follows = if self.filtered {
            version > versions.last
        } else {
            version == versions.last + 1
        };
        if !follows {
            wrong.push(format!("makes version {version} after version {}", versions.last));
        }
        if !self.filtered {
            let change = &event.change;
            // A deleted key has no version before.
            let was_live = versions.digest.is_some();
            if change.previous_version.unwrap_or(0) != versions.last && (was_live || change.previous_version.is_some())
            {
                wrong.push("names another version before than the last one".to_owned());
            }
            if change.previous_digest != versions.digest {
                wrong.push("names another digest before than that of the last version".to_owned());
            }
        }
        versions.last = versions.last.max(version);
        versions.digest.clone_from(&event.change.new_digest);
    }
}

fn subject(event: &Event) -> (String, Option<String>) {
    (event.namespace.clone(), event.key.clone())
}

/// A named person: a user, of whatever realm, that is none of the machines that log in like one.
fn is_person(principal: &str) -> bool {
    let Some(user) = principal.strip_prefix("user:") else {
        return false;
    };
    let name = user.split_once('/').map_or(user, |(_, name)| name);
    !name.starts_with("system:") && name != "kubernetes-admin"
}
