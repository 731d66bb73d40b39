//! The kinds of episode and their relative frequencies.

use confman_core::publish_request::RequestState;
use proptest::prelude::RngExt as _;
use serde_json::{Value, json};

use super::super::action::{
    Action, Basis, EDITOR, Edit, LOCAL_ADMIN, MACHINE, Options, PUBLISHERS, ROOT_ADMINS, Submission, subject,
};
use super::super::model::{Entry, KEYS, Key, PATHS, Path, State, is_within};
use super::super::oracle::{RequestContent, request_id};
use super::super::violations::violates;
use super::{Generator, MINUTE};
use crate::inheritance::tree::merged;

impl Generator {
    pub(super) fn build_tree(&mut self) {
        let mut roles = team_roles();
        roles["admin"] = json!(ROOT_ADMINS.map(subject));
        self.govern("/", json!({"roles": roles}));
        for path in &PATHS[1..] {
            if self.chance(70) {
                self.create(path);
            }
        }
    }

    pub(super) fn episode(&mut self) {
        self.propose_expiry();
        let path = self.next_path();
        match self.random.random_range(0..100) {
            0..14 => self.write(path),
            14..36 => self.request(path),
            36..38 => self.request_from_draft(path),
            38..43 => self.roll_back(path),
            43..46 => self.revert(),
            46..49 => self.restore(path),
            49..55 => self.undo(),
            55..62 => self.resume_open_request(),
            62..68 => self.toggle_final(path),
            68..71 => self.revive_final(path),
            71..76 => self.toggle_inherit(path),
            76..83 => {
                let binding = if self.chance(25) {
                    json!({"schema": null})
                } else {
                    self.schema()
                };
                self.govern(path, binding);
                self.repair_and_undo(path);
            }
            83..89 => {
                let workflow = self.workflow(path);
                self.govern(path, json!({"workflow": workflow}));
            }
            89..93 => {
                let freeze = self.chance(70).then(|| self.freeze());
                self.govern(path, json!({"freeze": freeze}));
            }
            93..96 => self.now += self.random.random_range(1..10) * MINUTE,
            96..98 => self.recreate(path),
            _ => {
                let path = self.pick(&PATHS);
                if !self.state.exists(path) {
                    self.create(path);
                }
            }
        }
    }

    fn perform_and_review(&mut self, action: &Action) -> Option<String> {
        let id = request_id(&self.perform(action)?)?;
        self.review(&id);
        Some(id)
    }

    /// Approves and publishes a request, but sometimes leaves it open for a later episode.
    fn review(&mut self, id: &str) {
        let is_governance = !matches!(self.oracle.requests[id].subject, RequestContent::Values(..));
        let options = self.oracle.requests[id].options();
        let prefers_admins = is_governance || options.is_urgent;
        let mut admins = ROOT_ADMINS[1..].to_vec();
        if self.state.is_admin(LOCAL_ADMIN, self.oracle.requests[id].namespace) {
            admins.push(LOCAL_ADMIN);
        }
        let mut publishers = PUBLISHERS.to_vec();
        while self.replica.request(id).state == RequestState::PendingReview && !admins.is_empty() {
            self.interrupt(25);
            if self.can_interrupt && self.chance(7) {
                return;
            }
            let by_publisher = !publishers.is_empty() && self.chance(if prefers_admins { 25 } else { 80 });
            let group = if by_publisher { &mut publishers } else { &mut admins };
            let person = group.swap_remove(self.random.random_range(0..group.len()));
            let is_rejected = self.perform(&Action::Approve(id.to_owned(), person)).is_none();
            if is_rejected && self.chance(40) {
                return;
            }
        }
        for _ in 0..2 {
            let request = self.replica.request(id);
            if request.state != RequestState::Approved {
                return;
            }
            self.interrupt(40);
            if self.chance(50) {
                self.now += 3 * MINUTE;
            }
            let is_due = request.is_delayed != self.chance(10);
            let publish = if is_due { Action::PublishDue } else { Action::Publish };
            self.perform(&publish(id.to_owned()));
        }
        if options.is_standby {
            self.activate(id);
        }
    }

    fn resume_open_request(&mut self) {
        let open = self.requests.iter().rev().take(20);
        let open: Vec<_> = open
            .filter(|id| !self.replica.request(id).state.is_final())
            .cloned()
            .collect();
        if !open.is_empty() {
            let id = self.pick(&open);
            self.review(&id);
        }
    }

    fn write(&mut self, path: Path) {
        let is_deletion = self.state.entry(path, self.key).value.is_some() && self.chance(40);
        let value = (!is_deletion).then(|| self.random_value());
        self.perform(&Action::Write(path, self.key, value));
    }

    fn submission(&mut self, namespace: Path, edits: Vec<(Key, Edit)>) -> Submission {
        let window = self.pick(&[2 * MINUTE, 30 * MINUTE]);
        let longest = self.state.policy(namespace).max_undo_window;
        let submission = Submission {
            by: self.pick(&[EDITOR, EDITOR, EDITOR, MACHINE, ROOT_ADMINS[0]]),
            namespace,
            edits,
            undo_window: self.chance(70).then_some(window.min(longest)),
            publish_at: self.chance(12).then_some(self.now + 2 * MINUTE),
            options: Options::default(),
            basis: Basis::None,
        };
        self.with_options(submission)
    }

    fn submit(&mut self, path: Path, edits: Vec<(Key, Edit)>) -> Option<String> {
        let submission = self.submission(path, edits);
        self.perform_and_review(&Action::Submit(submission))
    }

    fn request(&mut self, path: Path) {
        let mut edits = Vec::new();
        for key in KEYS {
            if key == self.key || self.chance(20) {
                let is_deletion = self.state.entry(path, key).value.is_some() && self.chance(45);
                let value = (!is_deletion).then(|| self.random_value());
                edits.push((key, value.map_or(Edit::Delete, Edit::Put)));
            }
        }
        if let Some(id) = self.submit(path, edits)
            && self.chance(25)
        {
            self.interrupt(60);
            if self.chance(12) {
                let freeze = self.freeze();
                self.govern(path, json!({"freeze": freeze}));
            }
            self.perform(&Action::Undo(id));
        }
    }

    /// Replaces a value that violates the schemas of `path`, if there is one, then undoes the replacement.
    fn repair_and_undo(&mut self, path: Path) {
        let (schemas, view) = (self.state.schemas(path), self.state.view(path));
        let is_invalid = |key: &Key| schemas.iter().any(|schema| violates(schema, &view, key));
        if let Some(key) = KEYS.into_iter().find(is_invalid)
            && let Some(id) = self.submit(path, vec![(key, Edit::Put(2))])
        {
            self.interrupt(50);
            self.perform(&Action::Undo(id));
        }
    }

    fn request_from_draft(&mut self, path: Path) {
        let (key, value) = (self.key, self.random_value());
        self.perform(&Action::Draft(path, key, Some(value)));
        self.interrupt(50);
        self.submit(path, vec![(key, Edit::FromDraft)]);
    }

    fn roll_back(&mut self, path: Path) {
        let rolls_back = |path: &Path| self.state.entry(path, self.key).version > 1;
        let path = [path].into_iter().chain(PATHS).find(rolls_back);
        if let Some(path) = path {
            let version = self.random.random_range(1..self.state.entry(path, self.key).version);
            self.perform_and_review(&Action::RollBack(path, self.key, version));
        }
    }

    /// Picks one of the last four requests that published values.
    fn published_request(&mut self) -> Option<String> {
        let published = self.requests.iter().rev().filter(|id| {
            let request = &self.oracle.requests[*id];
            request.published.is_some() && matches!(request.subject, RequestContent::Values(..))
        });
        let recent: Vec<_> = published.take(4).cloned().collect();
        (!recent.is_empty()).then(|| self.pick(&recent))
    }

    fn undo(&mut self) {
        if let Some(id) = self.published_request() {
            self.perform(&Action::Undo(id));
        }
    }

    fn revert(&mut self) {
        let Some(id) = self.published_request() else { return };
        let request = &self.oracle.requests[&id];
        let (path, published) = (request.namespace, request.published.as_ref().expect("it is published"));
        let (mut edits, mut versions) = (Vec::new(), Vec::new());
        for key in KEYS {
            let (before, after) = (published.before.entry(path, key), published.after.entry(path, key));
            if before.version != after.version {
                edits.push((key, edit_back_to(before)));
                versions.push((key, after.version));
            }
        }
        self.submit_computed(path, edits, Basis::Revert(versions));
    }

    fn restore(&mut self, path: Path) {
        let path = if self.chance(50) { self.state.parent(path) } else { path };
        let values_in = |state: &State| KEYS.map(|key| state.entry(path, key).value);
        let earlier = self.earlier_states.iter().rev();
        let earlier = earlier.filter(|past| values_in(past) != values_in(&self.state));
        let earlier: Vec<_> = earlier.take(10).cloned().collect();
        if earlier.is_empty() {
            return;
        }
        let past = self.pick(&earlier);
        let differing = KEYS.map(|key| (key, past.entry(path, key))).into_iter();
        let edits = differing
            .filter(|(key, entry)| entry.value != self.state.entry(path, key).value)
            .map(|(key, entry)| (key, edit_back_to(entry)));
        let values = KEYS.map(|key| (key, past.entry(path, key).value));
        let basis = Basis::Restore(values.to_vec(), self.replica.content_revision(path));
        self.submit_computed(path, edits.collect(), basis);
    }

    /// Submits a revert or restore, and sometimes publishes a competing change before reviewing it.
    fn submit_computed(&mut self, path: Path, edits: Vec<(Key, Edit)>, basis: Basis) {
        if edits.is_empty() {
            return;
        }
        let mut submission = self.submission(path, edits);
        submission.options.is_standby = false;
        let outcome = self.perform(&Action::Submit(Submission { basis, ..submission }));
        if let Some(id) = outcome.as_ref().and_then(request_id) {
            if self.chance(30) {
                let edit = (self.pick(&KEYS), Edit::Put(self.random_value()));
                self.submit(path, vec![edit]);
            }
            self.review(&id);
        }
    }

    fn toggle_final(&mut self, path: Path) {
        let key = self.key;
        let marked = PATHS.into_iter().find(|path| self.state.entry(path, key).is_final);
        let path = marked.filter(|_| self.chance(70)).unwrap_or(self.state.parent(path));
        if self.state.entry(path, key).version == 0 {
            self.request(path);
        }
        self.perform_and_review(&Action::SetFinal(path, key, !self.state.entry(path, key).is_final));
    }

    /// Deletes a final key in the parent, gives `path` its own value, then restores the final key by a random route.
    fn revive_final(&mut self, path: Path) {
        let (key, above) = (self.key, self.state.parent(path));
        let (first, own) = (self.random_value(), self.random_value());
        self.submit(above, vec![(key, Edit::Put(first))]);
        self.perform_and_review(&Action::SetFinal(above, key, true));
        let deletion = self.submit(above, vec![(key, Edit::Delete)]);
        self.submit(path, vec![(key, Edit::Put(own))]);
        match (self.random.random_range(0..4), deletion) {
            (0, Some(id)) => drop(self.perform(&Action::Undo(id))),
            (1, _) => self.write(above),
            (2, _) => self.roll_back(above),
            _ => self.request(above),
        }
    }

    fn toggle_inherit(&mut self, path: Path) {
        let isolated = self.state.isolated.first().copied();
        let path = isolated.filter(|_| self.chance(75)).unwrap_or(path);
        if path != "/" {
            self.govern(path, json!({"inherit": self.state.isolated.contains(&path)}));
        }
    }

    /// Empties and deletes a leaf at or below `path`, creates it again, and tries to undo the deletion of its keys.
    fn recreate(&mut self, path: Path) {
        let leaf = self.state.namespaces.keys().rfind(|leaf| is_within(leaf, path));
        let Some(leaf) = leaf.copied().filter(|leaf| *leaf != "/") else {
            return;
        };
        let defaults = json!({"inherit": true, "workflow": null, "schema": null, "freeze": null});
        self.govern(leaf, defaults);
        let live = KEYS
            .into_iter()
            .filter(|key| self.state.entry(leaf, key).value.is_some());
        let edits: Vec<_> = live.map(|key| (key, Edit::Delete)).collect();
        let deletion = (!edits.is_empty()).then(|| self.submit(leaf, edits)).flatten();
        for id in self.requests.clone() {
            if self.oracle.requests[&id].namespace == leaf && !self.replica.request(&id).state.is_final() {
                self.perform(&Action::Reject(id));
            }
        }
        self.perform(&Action::Draft(leaf, self.key, None));
        self.perform_and_review(&Action::DeleteNamespace(leaf));
        if !self.state.exists(leaf) && self.chance(80) {
            self.create(leaf);
            if let Some(id) = deletion {
                self.oracle.count("undo is tried in a recreated namespace");
                self.perform(&Action::Undo(id));
            }
        }
    }

    fn create(&mut self, path: Path) {
        let mut governance = if self.chance(40) { self.schema() } else { json!({}) };
        if self.chance(45) {
            governance["workflow"] = self.workflow(path);
        }
        governance["inherit"] = json!(!self.chance(10));
        // Some settings are rejected at creation and must be requested afterwards.
        self.perform_and_review(&Action::Govern(path, governance.clone()));
        if !self.state.exists(path) {
            self.perform_and_review(&Action::Govern(path, json!({})));
        }
        governance["roles"] = team_roles();
        if self.chance(30) {
            governance["roles"]["admin"] = json!([subject(LOCAL_ADMIN)]);
        }
        self.govern(path, governance);
    }

    fn govern(&mut self, path: Path, fields: Value) {
        if let Some(current) = self.state.namespaces.get(path) {
            let governance = merged(current.governance.clone(), fields);
            self.perform_and_review(&Action::Govern(path, governance));
        }
    }

    fn next_path(&mut self) -> Path {
        if self.can_interrupt || !self.state.exists(self.path) || self.chance(75) {
            let existing: Vec<_> = self.state.namespaces.keys().copied().collect();
            self.path = self.pick(&existing);
        }
        self.path
    }

    fn random_value(&mut self) -> i64 {
        self.random.random_range(0..6)
    }
}

fn edit_back_to(entry: Entry) -> Edit {
    entry.value.map_or(Edit::Delete, |_| Edit::ToVersion(entry.version))
}

fn team_roles() -> Value {
    json!({"publisher": PUBLISHERS.map(subject), "editor": ([EDITOR, MACHINE].map(subject))})
}
