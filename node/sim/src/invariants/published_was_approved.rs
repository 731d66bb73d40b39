//! Invariant: every publication had enough approvals of exactly that content, from distinct users who did not author
//! it. Checked from the audit events, and from the log for the digest that each reviewer saw.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::audit::{AuditAction, AuditEvent};
use confman_core::digest::Digest;
use confman_core::principal::Principal;
use confman_core::proposal::{Command, Review};
use openraft::EntryPayload;

use super::{FinalState, Invariant};
use crate::model::Entry;

const REQUIRED_APPROVALS: usize = 2;

#[derive(Default)]
pub(super) struct PublishedWasApproved;

impl Invariant for PublishedWasApproved {
    fn name(&self) -> &'static str {
        "published-was-approved"
    }

    fn at_end(&mut self, final_state: &FinalState) -> Result<(), String> {
        let reviewed = reviewed_digests(&final_state.log);
        for (_, state) in &final_state.members {
            check(state.memory.audit(), &reviewed)?;
        }
        check(final_state.replay.memory.audit(), &reviewed)
    }
}

/// Returns the digest in each approval, by log index.
fn reviewed_digests(log: &[Entry]) -> BTreeMap<u64, Digest> {
    let reviewed = |entry: &Entry| {
        let EntryPayload::Normal(proposed) = &entry.payload else {
            return None;
        };
        let Command::ApproveRequest(review) = &proposed.0.command else {
            return None;
        };
        match &review.review {
            Review::Authenticated(review) => Some((entry.log_id.index, review.digest)),
            Review::Stamped(signed) => Some((entry.log_id.index, signed.statement.digest)),
        }
    };
    log.iter().filter_map(reviewed).collect()
}

fn check(audit: &[AuditEvent], reviewed: &BTreeMap<u64, Digest>) -> Result<(), String> {
    let mut approvers: BTreeMap<Digest, BTreeSet<&Principal>> = BTreeMap::new();
    let mut authors: BTreeMap<Digest, BTreeSet<&Principal>> = BTreeMap::new();
    for event in audit {
        let Some(workflow) = &event.workflow else { continue };
        let digest = &workflow.digest;
        let digest_authors = authors.entry(*digest).or_default();
        digest_authors.extend(&workflow.contributors);
        let person = &event.actor.principal;
        if event.action == AuditAction::RequestSubmitted {
            digest_authors.insert(person);
        }
        let digest_approvers = approvers.entry(*digest).or_default();
        if event.action == AuditAction::RequestApproved {
            if reviewed.get(&event.position.index) != Some(digest) {
                return Err(format!("{} is no approval of {digest}", event.id));
            }
            digest_approvers.insert(person);
        }
        let counted = digest_approvers.difference(digest_authors).count();
        let is_publication = matches!(
            event.action,
            AuditAction::ConfigPublished | AuditAction::ConfigUnreviewed
        );
        if is_publication && counted < REQUIRED_APPROVALS {
            return Err(format!("{} publishes {digest} after {counted} approvals", event.id));
        }
    }
    Ok(())
}
