//! An independent verifier of audit exports. It is written from `docs/reference/audit-format.md` alone and shares no
//! code with the product, so that a bug there is not repeated here.
//!
//! `verify` parses each line (`reader`, `event`), checks the hash chain (`chain`, `erasures`), versions and approvals
//! (`rules`, `approvals`, `undo`, `standby`, `versions`, `ownership`). What a later release has added is only hashed
//! (`vocabulary`, `uncertainty`).

mod approvals;
mod chain;
mod erasures;
mod event;
mod json;
mod ownership;
mod pull_request;
mod reader;
mod rules;
mod standby;
mod terms;
mod uncertainty;
mod undo;
mod versions;
mod vocabulary;

use std::io::{self, BufRead};

use self::chain::Chain;
use self::erasures::Erasures;
use self::event::{Event, Line, Position};
use self::rules::Rules;
use self::uncertainty::Uncertainty;

/// Further objections are only counted.
const MAX_OBJECTIONS: usize = 100;

/// A chain head that was recorded earlier and stored elsewhere; it exposes a truncated or rewritten export.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Anchor {
    pub count: u64,
    /// Hash of the last of those events, as `sha256:HEX`.
    pub hash: String,
}

/// A violation: evidence that the export was altered, or that the cluster broke its rules.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Objection {
    /// Line number, from 1; 0 if the violation concerns the whole export.
    pub line: u64,
    pub what: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// Number of events, hidden ones included.
    pub events: u64,
    /// Number of events that appear only as stubs.
    pub hidden: u64,
    /// Number of events that are shown with an erased comment, and attested.
    pub erased: u64,
    pub hash: String,
    /// Whether the export has its `begin` line; without it, the digests of requests cannot be checked.
    pub has_begin: bool,
    /// Whether the export has its `end` line; without it, the export is truncated.
    pub has_end: bool,
    /// Number of changes whose approvals were checked.
    pub judged: u64,
    /// Number of changes that are recorded as made without review, apart from `unreviewed_requests`.
    pub unreviewed: u64,
    /// Number of published requests that needed no approval. Everything else about them was checked.
    pub unreviewed_requests: u64,
    /// Number of changes that could not be checked, because their request or an erased approval is hidden.
    pub unjudged: u64,
    /// Number of events that were only hashed, because they have something unknown or depend on an event that has.
    pub only_hashed: u64,
    /// The first 100 violations.
    pub objections: Vec<Objection>,
    pub more_objections: u64,
}

impl Report {
    /// Returns 1 for a violation, 8 if there is none but the verification is incomplete, and otherwise 0.
    pub fn exit_code(&self) -> u8 {
        match (self.objections.is_empty(), self.why_incomplete()) {
            (false, _) => 1,
            (true, None) => 0,
            (true, Some(_)) => 8,
        }
    }

    /// Returns why the export could not be checked in full, if so.
    pub fn why_incomplete(&self) -> Option<String> {
        let fault = match (self.has_begin, self.has_end) {
            (false, false) if self.events == 0 => "empty",
            (_, false) => "truncated: it has no end line",
            (false, true) => "truncated: it has no begin line",
            (true, true) if self.only_hashed == 0 => return None,
            (true, true) => {
                let reason = "they have or depend on something that this release does not know";
                return Some(format!("{} events were only hashed; {reason}", self.only_hashed));
            }
        };
        Some(format!("the export is {fault}; export the audit log again"))
    }
}

/// Reads an export and reports its violations; with `anchor`, also checks that the export contains that head.
///
/// # Errors
/// Only if `input` cannot be read; violations are in the report.
pub fn verify(input: impl BufRead, anchor: Option<&Anchor>) -> io::Result<Report> {
    // That some stubs are erased events shows only at their attestations, so the rules are checked both ways.
    let (mut strict, mut lenient) = (Verifier::default(), Verifier::default());
    lenient.rules.expects_erased_stubs = true;
    reader::read_lines(input, |number, parsed| {
        strict.check_line(number, parsed.as_ref(), anchor);
        lenient.check_line(number, parsed.as_ref(), anchor);
    })?;
    // A truncated export may have lost its attestations.
    let may_have_erasure = strict.erasures.has_unnamed_attestation || !strict.report.has_end;
    let has_erased_stubs = strict.report.hidden > 0 && may_have_erasure;
    let report = strict.finish(anchor);
    Ok(if has_erased_stubs && !report.objections.is_empty() {
        lenient.finish(anchor)
    } else {
        report
    })
}

#[derive(Default)]
struct Verifier {
    line_number: u64,
    chain: Chain,
    erasures: Erasures,
    rules: Rules,
    uncertainty: Uncertainty,
    report: Report,
}

impl Verifier {
    fn add_objection(&mut self, what: impl Into<String>) {
        if self.report.objections.len() == MAX_OBJECTIONS {
            self.report.more_objections += 1;
            return;
        }
        let (line, what) = (self.line_number, what.into());
        self.report.objections.push(Objection { line, what });
    }

    fn check_line(&mut self, number: u64, line: Result<&Line, &String>, anchor: Option<&Anchor>) {
        self.line_number = number;
        if self.report.has_end {
            self.add_objection("comes behind the end");
            return;
        }
        match line {
            Err(what) => self.add_objection(what),
            Ok(Line::Begin { cluster_id, filtered }) => {
                if self.report.has_begin || self.chain.count > 0 {
                    self.add_objection("begins an export in the middle of one");
                }
                self.report.has_begin = true;
                self.rules.on_begin(Some(cluster_id.clone()), *filtered);
            }
            Ok(Line::Hidden(position)) => {
                if !self.report.has_begin {
                    // The missing line may have said that the export is filtered.
                    self.rules.on_begin(None, true);
                }
                self.report.hidden += 1;
                self.rules.on_hidden_event(position.index);
                self.check_link(position, anchor);
            }
            Ok(Line::Event(event)) => {
                self.check_hash(event);
                if let Some(what) = self.rules.ownership.on_event(event) {
                    self.add_objection(format!("{}: {what}", event.position.id));
                }
                if self
                    .chain
                    .follow_time_reset(event, self.rules.ownership.is_by_owner(event))
                {
                    self.rules.on_time_reset(event);
                }
                self.check_link(&event.position, anchor);
                self.check_rules(event);
            }
            Ok(Line::End { count, hidden, hash }) => {
                self.report.has_end = true;
                if let Some(id) = self.rules.unfinished_request() {
                    self.add_objection(format!("ends after only a part of change set {id}"));
                }
                if (*count, hash.as_str()) != (self.chain.count, self.chain.hash()) {
                    self.add_objection(format!(
                        "says that there are {count} events, the last {hash}: some are missing"
                    ));
                }
                if *hidden != self.report.hidden {
                    self.add_objection(format!("says that {hidden} events are hidden"));
                }
            }
        }
    }

    fn check_rules(&mut self, event: &Event) {
        if self.uncertainty.affects(event) {
            self.uncertainty.add(event, self.rules.unfinished_request());
            self.rules.on_unknown_event(event);
            self.report.only_hashed += 1;
            return;
        }
        for what in self.rules.check_event(event) {
            self.add_objection(format!("{}: {what}", event.position.id));
        }
    }

    fn check_hash(&mut self, event: &Event) {
        // If the rules cannot tell whether an erasure was approved, its attestations must still have the right hashes.
        // An unknown member of the attestation itself is no reason to doubt what the rules know of its request.
        let scope = if self.uncertainty.covers_request_of(event) {
            Some(event.namespace.as_str())
        } else {
            self.rules.erasure_scope(event)
        };
        if let Some(what) = self.erasures.check_attestation(event, scope) {
            self.add_objection(what);
        }
        if event.computed_hash != event.position.hash && !self.erasures.await_attestation(self.line_number, event) {
            self.add_objection(format!("{} was altered: its hash is another", event.position.id));
        }
    }

    fn check_link(&mut self, position: &Position, anchor: Option<&Anchor>) {
        for what in self.chain.append(position) {
            self.add_objection(format!("{}: {what}", position.id));
        }
        if anchor.is_some_and(|anchor| anchor.count == self.chain.count && anchor.hash != position.hash) {
            self.add_objection(format!("{} is not the head that was noted", position.id));
        }
    }

    fn finish(mut self, anchor: Option<&Anchor>) -> Report {
        if !self.report.has_end {
            self.erasures.forget_attestations(|id| self.chain.may_follow(id));
        }
        for (line, what) in self.erasures.take_unattested() {
            self.line_number = line;
            self.add_objection(what);
        }
        self.line_number = 0;
        if anchor.is_some_and(|anchor| anchor.count > self.chain.count) {
            self.add_objection("the export ends before the head that was noted");
        }
        self.report.events = self.chain.count;
        self.report.erased = self.erasures.attested;
        self.chain.hash().clone_into(&mut self.report.hash);
        self.report.judged = self.rules.checked;
        self.report.unreviewed = self.rules.unreviewed;
        self.report.unreviewed_requests = self.rules.unreviewed_requests;
        self.report.unjudged = self.rules.unchecked;
        self.report
    }
}
