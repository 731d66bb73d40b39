//! Parses the lines of an audit export.

use std::collections::BTreeSet;

use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::json::{self, Members as _};
use super::pull_request::PullRequest;
use super::terms::Terms;
use super::vocabulary;

pub(super) const NODES: &str = "user:system:confman-node";
pub(super) const OPERATOR: &str = "user:system:confman-courier";

pub(super) enum Line {
    Begin { cluster_id: String, filtered: bool },
    Event(Box<Event>),
    Hidden(Position),
    End { count: u64, hidden: u64, hash: String },
}

#[derive(Clone)]
pub(super) struct Position {
    pub(super) id: String,
    pub(super) term: u64,
    pub(super) index: u64,
    pub(super) seq: u64,
    /// `None` for a hidden event.
    pub(super) time: Option<String>,
    pub(super) previous_hash: String,
    pub(super) hash: String,
}

pub(super) struct Event {
    pub(super) position: Position,
    /// SHA-256 over the canonical form of everything but `hash`.
    pub(super) computed_hash: String,
    /// False if it has a member, action, state or term of a later release.
    pub(super) is_known: bool,
    pub(super) action: String,
    pub(super) principal: String,
    /// The login's name, if it differs from the principal.
    pub(super) login: Option<String>,
    pub(super) namespace: String,
    pub(super) key: Option<String>,
    pub(super) change: Change,
    pub(super) workflow: Option<Workflow>,
    pub(super) comment: Option<String>,
}

#[derive(Default)]
pub(super) struct Change {
    pub(super) previous_version: Option<u64>,
    pub(super) new_version: Option<u64>,
    pub(super) previous_digest: Option<String>,
    pub(super) new_digest: Option<String>,
    /// Set if the event looks past changes that have ended or are unsettled.
    pub(super) rests_on: Option<u64>,
    /// The version that is undone beneath a temporary value.
    pub(super) undoes: Option<u64>,
}

pub(super) struct Workflow {
    pub(super) request_id: String,
    pub(super) state: String,
    pub(super) digest: String,
    pub(super) operation: Option<String>,
    pub(super) base_version: Option<u64>,
    pub(super) to_version: Option<u64>,
    pub(super) required_approvals: Option<u64>,
    pub(super) contributors: BTreeSet<String>,
    /// The number of keys in the change set; `set_position` says which of them this event publishes, from 1.
    pub(super) set_size: Option<u64>,
    pub(super) set_position: Option<u64>,
    pub(super) terms: Option<Terms>,
    pub(super) pull_request: Option<PullRequest>,
}

impl Line {
    pub(super) fn parse(bytes: &[u8]) -> Result<Self, String> {
        let text =
            std::str::from_utf8(bytes).map_err(|_| "is not UTF-8; save the export in that encoding".to_owned())?;
        let line = json::parse(text)?;
        if let Some(begin) = line.member("begin") {
            if begin.number("format")? != 1 {
                return Err("has a format that is not known here".to_owned());
            }
            let is_set = |name: &str| begin.member(name) == Some(&Value::Bool(true));
            return Ok(Self::Begin {
                cluster_id: begin.text("clusterId")?,
                filtered: is_set("filtered") && !is_set("allVersions"),
            });
        }
        if let Some(hidden) = line.member("hidden") {
            return Position::from_json(hidden).map(Self::Hidden);
        }
        if let Some(end) = line.member("end") {
            return Ok(Self::End {
                count: end.number("count")?,
                hidden: end.number("hidden")?,
                hash: end.text("hash")?,
            });
        }
        Event::from_json(line).map(|event| Self::Event(Box::new(event)))
    }
}

impl Position {
    fn from_json(line: &Value) -> Result<Self, String> {
        let position = line.member("position").ok_or("has no position")?;
        Ok(Self {
            id: line.text("id")?,
            term: position.number("term")?,
            index: position.number("index")?,
            seq: line.number("seq")?,
            time: line.optional_text("time")?,
            previous_hash: line.text("previousHash")?,
            hash: line.text("hash")?,
        })
    }
}

impl Event {
    pub(super) fn time(&self) -> Option<jiff::Timestamp> {
        self.position.time.as_ref()?.parse().ok()
    }

    /// Whether the nodes close an expired request that has nothing left to restore. An export has no `detail`, and only
    /// the first words tell this from their other comments.
    pub(super) fn closes_expired_request(&self) -> bool {
        self.is_remark("expired at ")
    }

    /// Whether the nodes close a temporary change that has nothing to restore, at its time or because someone ended it.
    pub(super) fn closes_temporary_change(&self) -> bool {
        self.closes_expired_request() || self.is_remark("ended early by ")
    }

    /// Whether a root admin asks for a reset of the time, or completes one.
    pub(super) fn is_time_reset(&self) -> bool {
        self.action == "cluster.governed" && self.change.new_digest.is_none()
    }

    /// Whether this is a comment by the nodes with these first words.
    pub(super) fn is_remark(&self, start: &str) -> bool {
        let comment = self.comment.as_deref().unwrap_or_default();
        self.action == "request.commented" && self.principal == NODES && comment.starts_with(start)
    }

    /// Whether it publishes a key of a request, reviewed or not.
    pub(super) fn publishes_value(&self) -> bool {
        self.workflow.is_some() && matches!(self.action.as_str(), "config.published" | "config.unreviewed")
    }

    /// Whether it takes back a request or a direct write. An instant rollback has the same action, and is a new change.
    pub(super) fn ends_change(&self) -> bool {
        self.action == "config.rolled-back" && (self.workflow.is_some() || self.principal == OPERATOR)
    }

    fn from_json(mut line: Value) -> Result<Self, String> {
        let position = Position::from_json(&line)?;
        if position.time.is_none() {
            return Err("has no time".to_owned());
        }
        let actor = line.member("actor").ok_or("has no actor")?;
        let resource = line.member("resource").ok_or("has no resource")?;
        let (principal, namespace) = (actor.text("principal")?, resource.text("namespace")?);
        let login = actor.optional_text("login")?;
        let key = resource.optional_text("key")?;
        let change = line.member("change").map(Change::from_json).transpose()?;
        let workflow = line.member("workflow").map(Workflow::from_json).transpose()?;
        if let Some(members) = line.as_object_mut() {
            members.remove("hash");
        }
        Ok(Self {
            position,
            is_known: vocabulary::is_known("", &line),
            action: line.text("action")?,
            principal,
            login,
            namespace,
            key,
            change: change.unwrap_or_default(),
            workflow,
            comment: line.optional_text("comment")?,
            computed_hash: canonical_hash(&line),
        })
    }
}

impl Change {
    fn from_json(change: &Value) -> Result<Self, String> {
        Ok(Self {
            previous_version: change.optional_number("previousVersion")?,
            new_version: change.optional_number("newVersion")?,
            previous_digest: change.optional_text("previousDigest")?,
            new_digest: change.optional_text("newDigest")?,
            rests_on: change.optional_number("restsOn")?,
            undoes: change.optional_number("undoes")?,
        })
    }
}

impl Workflow {
    fn from_json(workflow: &Value) -> Result<Self, String> {
        Ok(Self {
            request_id: workflow.text("requestId")?,
            state: workflow.text("state")?,
            digest: workflow.text("digest")?,
            operation: workflow.optional_text("operation")?,
            base_version: workflow.optional_number("baseVersion")?,
            to_version: workflow.optional_number("toVersion")?,
            required_approvals: workflow.optional_number("requiredApprovals")?,
            contributors: workflow.text_set("contributors")?,
            set_size: workflow.optional_number("setSize")?,
            set_position: workflow.optional_number("setPosition")?,
            terms: workflow.member("terms").map(Terms::from_json).transpose()?,
            pull_request: workflow.member("pullRequest").map(PullRequest::from_json).transpose()?,
        })
    }
}

/// Returns `sha256:HEX` of the canonical form (RFC 8785) of `json`.
pub(super) fn canonical_hash(json: &Value) -> String {
    let canonical = serde_json_canonicalizer::to_vec(json).expect("a value without floats is serialisable");
    format!("sha256:{}", hex::encode(Sha256::digest(canonical)))
}
