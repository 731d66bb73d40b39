//! Runs the lines of one history, and holds each against both laws.

use std::collections::BTreeMap;

use confman_core::access::Role;
use confman_core::publish_request::PublishRequest;

use super::book::{Book, Breach, Change};
use super::cast::{DEV, KEYS, Kind, Login, PROD, SHOP, TEAM};
use super::script::Script;
use super::way_out::{can_recover, can_repair_and_publish};

pub(super) struct History {
    pub(super) script: Script,
    pub(super) book: Book,
    /// Whether the people who are left could do nothing after the last step.
    pub(super) is_locked: bool,
    /// For each kind of breach, the scenario up to its first occurrence.
    pub(super) violations: BTreeMap<Breach, String>,
    /// The changes that have opened a request, by its ID.
    changes: BTreeMap<String, Change>,
}

impl History {
    pub(super) fn new(version: u16, owner: &Login) -> Self {
        let (name, keys) = (owner.subjects[0], KEYS.map(|key| key.subjects[0]).join(","));
        let mut lines = vec![
            format!("operator initialises c1 admins={name} owner={name} channels=http,kubernetes version={version}"),
            format!("{owner} makes {DEV} editor=eve publisher=bob,{keys}"),
            format!("{owner} declares {SHOP} as=shop admin=ann editor=eve"),
            format!("{owner} makes {PROD} min=1"),
            format!("{owner} makes {TEAM} admin=ann,amy"),
        ];
        lines.extend(KEYS.map(|key| format!("{owner} issues {}", key.holder)));
        let mut script = Script::at_version(version);
        for line in lines {
            script.run(&line);
            let is_done = !script.was_refused() && script.opened_request().is_none();
            assert!(is_done, "{}", script.ending_with("the setup has failed"));
        }
        Self {
            book: Book::new(script.world()),
            script,
            is_locked: false,
            violations: BTreeMap::new(),
            changes: BTreeMap::new(),
        }
    }

    /// Runs the first line of `change`, and returns the ID of the request that it opens.
    pub(super) fn begin(&mut self, line: &str, change: Change) -> Option<String> {
        self.run(line, &change);
        let id = self.script.opened_request()?;
        self.changes.insert(id.clone(), change);
        Some(id)
    }

    /// Runs a line that acts on the request `id` without approving it.
    pub(super) fn act_on(&mut self, id: &str, line: &str) {
        let change = self.change(id).clone();
        self.run(line, &change);
    }

    pub(super) fn approve(&mut self, id: &str, approver: &Login) {
        let mut change = self.change(id).clone();
        change.approvers.push(*approver);
        self.run(&format!("{approver} approves {id} http"), &change);
        if !self.script.was_refused() {
            self.changes.insert(id.to_owned(), change);
        }
    }

    pub(super) fn change(&self, id: &str) -> &Change {
        self.changes.get(id).expect("the history has opened the request")
    }

    pub(super) fn request(&self, id: &str) -> PublishRequest {
        self.script.world().request(id).expect("the request exists")
    }

    pub(super) fn open_requests(&self) -> Vec<String> {
        let ids = self.changes.keys();
        ids.filter(|id| !self.request(id).state.is_final()).cloned().collect()
    }

    /// Lets the people who are left try to repair and publish, in a copy of the cluster.
    pub(super) fn check_way_out(&mut self) {
        let mut admins = self.book.present_logins_with(Role::Admin, "/");
        admins.retain(|login| login.kind != Kind::Machine);
        let mut attempt = self.script.clone();
        self.is_locked = !can_repair_and_publish(&mut attempt, &admins);
        // A cause excuses a lock-out only for as long as that lasts.
        self.book.may_need_recovery =
            self.is_locked && (self.book.may_need_recovery || self.book.has_lost_root_admin());
        if !self.is_locked {
            return;
        }
        if !self.book.may_need_recovery {
            let script = attempt.ending_with("nobody has left, and yet nobody can repair the cluster or publish");
            self.report(Breach::LockOut, script);
        } else if !can_recover(&mut attempt, self.book.is_review_on) {
            self.report(Breach::LockOut, attempt.ending_with("the recovery has not helped"));
        } else if self.book.is_review_on {
            self.book.note("two people recover a cluster with review");
        } else {
            self.book.note("a successor replaces the owner");
        }
    }

    fn run(&mut self, line: &str, change: &Change) {
        let result = self.script.run(line);
        if self.script.was_refused() {
            // `World` asserts that a refusal changes nothing.
            self.book.note(&result);
            return;
        }
        for violation in self.book.follow(self.script.world(), change) {
            let script = self.script.ending_with(&violation.message);
            self.report(violation.breach, script);
        }
    }

    fn report(&mut self, breach: Breach, script: String) {
        self.violations.entry(breach).or_insert(script);
    }
}
