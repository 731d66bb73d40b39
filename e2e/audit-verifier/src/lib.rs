//! An independent verifier of audit exports. It is written from `docs/reference/audit-format.md` alone and shares no
//! code with the product, so that a bug there is not repeated here.
//!
//! `verify` parses each line (`event`), checks the hash chain (`chain`), and checks versions and approvals (`rules`,
//! `approvals`, `undo`, `standby`, `versions`).

mod approvals;
mod chain;
mod event;
mod json;
mod pull_request;
mod rules;
mod standby;
mod terms;
mod undo;
mod versions;

use std::io::{self, BufRead, Read as _};

use self::chain::Chain;
use self::event::{Line, Position};
use self::rules::Rules;

const MAX_LINE_BYTES: usize = 1 << 20;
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
    pub hash: String,
    /// Whether the export has its `end` line; without it, truncation cannot be ruled out.
    pub has_end: bool,
    /// Number of changes whose approvals were checked.
    pub judged: u64,
    /// Number of changes that are recorded as made without review.
    pub unreviewed: u64,
    /// Number of changes that could not be checked, because their request is hidden.
    pub unjudged: u64,
    /// The first 100 violations.
    pub objections: Vec<Objection>,
    pub more_objections: u64,
}

/// Reads an export and reports its violations; with `anchor`, also checks that the export contains that head.
///
/// # Errors
/// Only if `input` cannot be read; violations are in the report.
pub fn verify(mut input: impl BufRead, anchor: Option<&Anchor>) -> io::Result<Report> {
    let mut verifier = Verifier::default();
    let mut line = Vec::new();
    loop {
        line.clear();
        let mut limited = input.by_ref().take(MAX_LINE_BYTES as u64 + 1);
        limited.read_until(b'\n', &mut line)?;
        if line.is_empty() {
            break;
        }
        verifier.line_number += 1;
        if line.len() > MAX_LINE_BYTES {
            verifier.add_objection("is too long");
            break;
        }
        verifier.check_line(&line, anchor);
    }
    Ok(verifier.finish(anchor))
}

#[derive(Default)]
struct Verifier {
    line_number: u64,
    chain: Chain,
    rules: Rules,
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

    fn check_line(&mut self, bytes: &[u8], anchor: Option<&Anchor>) {
        if self.report.has_end {
            self.add_objection("comes behind the end");
            return;
        }
        match Line::parse(bytes) {
            Err(what) => self.add_objection(what),
            Ok(Line::Begin { cluster_id, filtered }) => {
                if self.line_number != 1 {
                    self.add_objection("begins an export in the middle of one");
                }
                self.rules.on_begin(cluster_id, filtered);
            }
            Ok(Line::Hidden(position)) => {
                self.report.hidden += 1;
                self.rules.on_hidden_event();
                self.check_link(&position, anchor);
            }
            Ok(Line::Event(event)) => {
                if event.computed_hash != event.position.hash {
                    self.add_objection(format!("{} was altered: its hash is another", event.position.id));
                }
                self.check_link(&event.position, anchor);
                for what in self.rules.check_event(&event) {
                    self.add_objection(format!("{}: {what}", event.position.id));
                }
            }
            Ok(Line::End { count, hidden, hash }) => {
                self.report.has_end = true;
                if let Some(id) = self.rules.unfinished_request() {
                    self.add_objection(format!("ends after only a part of change set {id}"));
                }
                if (count, hash.as_str()) != (self.chain.count, self.chain.hash()) {
                    self.add_objection(format!(
                        "says that there are {count} events, the last {hash}: some are missing"
                    ));
                }
                if hidden != self.report.hidden {
                    self.add_objection(format!("says that {hidden} events are hidden"));
                }
            }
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
        self.line_number = 0;
        if anchor.is_some_and(|anchor| anchor.count > self.chain.count) {
            self.add_objection("the export ends before the head that was noted");
        }
        self.report.events = self.chain.count;
        self.chain.hash().clone_into(&mut self.report.hash);
        self.report.judged = self.rules.checked;
        self.report.unreviewed = self.rules.unreviewed;
        self.report.unjudged = self.rules.unchecked;
        self.report
    }
}
