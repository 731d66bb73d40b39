//! A test oracle that checks every publication from the log alone, with an independent implementation of the rules.

mod inheritance;
mod keys;
mod pending;
mod requests;
mod rights;

use std::collections::{BTreeMap, BTreeSet};

use confman_core::access::Role;
use confman_core::entry::Version;
use confman_core::ids::{ClusterId, ConfigKey, NamespacePath};
use confman_core::namespace::Governance;
use confman_core::outcome::Outcome;
use confman_core::principal::Actor;
use confman_core::proposal::{Command, InitialiseCluster, PutDraft};
use confman_core::stamp::{Signed, Statement};
use confman_core::state::Change;
use confman_core::value::ConfigValue;
use confman_testing::builders::signing_key;
use confman_testing::world::{LoggedProposal, changes_governed_state};
use ed25519_dalek::{Signature, Verifier as _};
use keys::{KeyPath, Keys, key_path};
use pending::Pending;
use requests::TrackedRequest;
use rights::Rights;

/// The oracle's model of the cluster, built from the accepted log entries so far.
#[derive(Default)]
pub(crate) struct Oracle {
    cluster: Option<ClusterId>,
    version: u16,
    /// The default of `workflow.protectInherited`, which no history sets.
    protects_inherited: bool,
    rights: Rights,
    /// Path by object name.
    claims: BTreeMap<String, NamespacePath>,
    keys: Keys,
    requests: BTreeMap<String, TrackedRequest>,
    nonces: BTreeSet<String>,
    /// Governance requests that await a second admin, by request ID.
    pending: BTreeMap<String, Pending>,
}

impl Oracle {
    /// Updates the model with one log entry. Panics if the entry published something that the rules forbid.
    #[expect(clippy::too_many_lines, reason = "one line for each command")]
    pub(crate) fn check_entry(&mut self, entry: &LoggedProposal) {
        if let Command::RaiseClusterVersion(command) = &entry.proposal.command {
            self.version = command.to;
            self.protects_inherited |= self.version >= 10;
            return;
        }
        let (Ok(outcome), true) = (&entry.applied.result, changes_governed_state(&entry.applied)) else {
            return;
        };
        let published: Vec<&Version> = entry.applied.changes.iter().filter_map(version_of).collect();
        let mut may_publish = false;
        if let Outcome::GovernancePending { request_id, .. } = outcome {
            // A pending loosening is not in force yet.
            self.apply_tightening(&entry.proposal.command);
            let pending = Pending::from_command(&entry.proposal.command);
            self.pending.insert(request_id.to_string(), pending);
            return;
        }
        match &entry.proposal.command {
            Command::ApproveRequest(review) if self.pending.contains_key(review.request_id.as_str()) => {
                self.on_governance_approved(review, outcome);
            }
            Command::InitialiseCluster(command) => self.on_initialise(command),
            Command::DeclareNamespace(command) => {
                self.claims.insert(command.claim.name.clone(), command.path.clone());
                self.rights
                    .set_governance(&command.path, command.settings.governance.clone());
            }
            Command::PutNamespace(command) => self
                .rights
                .set_governance(&command.path, command.settings.governance.clone()),
            Command::ReleaseNamespace(command) => _ = self.claims.remove(&command.claim.name),
            Command::SubmitRequest(command) => self.on_submit(command),
            Command::PutDraft(command) => self.on_put_draft(command),
            Command::DeleteDraft(command) => {
                self.assert_role(&command.actor, Role::Editor, &command.namespace);
                self.keys.delete_draft(&key_path(&command.namespace, &command.key));
            }
            Command::OpenRequest(command) => {
                self.on_open(outcome, &command.namespace, &command.spec, &command.actor);
            }
            Command::RollBackEntry(command) => self.on_rollback(command, outcome),
            Command::ApproveRequest(review) => {
                self.on_approve(review, outcome, &published);
                may_publish = true;
            }
            Command::PublishApproved(review) => {
                self.on_manual_publish(review, outcome, &published);
                may_publish = true;
            }
            Command::PutEntry(command) => {
                let location = (&command.namespace, &command.key);
                self.on_direct_write(&command.actor, location, Some(&command.value), &published);
                may_publish = true;
            }
            Command::DeleteEntry(command) => {
                let location = (&command.namespace, &command.key);
                self.on_direct_write(&command.actor, location, None, &published);
                may_publish = true;
            }
            Command::DescribeEntry(command) => {
                self.assert_role(&command.actor, Role::Admin, &command.namespace);
                let location = key_path(&command.namespace, &command.key);
                assert!(self.keys.only_tightens(&location, &command.meta), "needs review");
                self.keys.set_meta(location, command.meta.clone());
            }
            Command::RejectRequest(review) => self.on_close(review.request_id.as_str()),
            Command::WithdrawRequest(command) => self.on_close(command.request_id.as_str()),
            Command::RegisterStampKey(_) | Command::RetireStampKey(_) | Command::AddStampKey(_) => {}
            Command::SetIdentity(_) => unreachable!("an identity change needs a second admin"),
            Command::DeleteNamespace(_)
            | Command::GovernCluster(_)
            | Command::PutSchema(_)
            | Command::DeleteSchema(_)
            | Command::IssueApiKey(_)
            | Command::RevokeApiKey(_)
            | Command::RecordDelivery(_)
            | Command::RecordManagedKeys(_)
            | Command::RecordManualChange(_)
            | Command::NoteRotation(_)
            | Command::PublishWaiting(_)
            | Command::UndoRequest(_)
            | Command::UndoRollout(_)
            | Command::UndoWrite(_)
            | Command::PublishDeploy(_)
            | Command::WithdrawDeploy(_)
            | Command::ActivateStandby(_)
            | Command::RequestErasure(_)
            | Command::DecideErasure(_)
            | Command::StartReencryption(_)
            | Command::SweepRows(_)
            | Command::FinishSweep(_)
            | Command::MoveRollout(_)
            | Command::DecideRollout(_)
            | Command::VerifyPullRequests(_)
            | Command::AddComment(_)
            | Command::DismissApproval(_)
            | Command::RecoverAdmins(_)
            | Command::ResetTime(_)
            | Command::ReportPullRequestCheck(_)
            | Command::RaiseClusterVersion(_)
            | Command::RecoverCluster(_)
            | Command::CompareReplicas(_) => unreachable!("histories do not try {:?}", entry.proposal.command),
        }
        assert!(published.is_empty() || may_publish, "this command may not publish");
        self.add_versions(&published);
    }

    fn add_versions(&mut self, published: &[&Version]) {
        for version in published {
            self.assert_not_final(version);
            self.keys.add_version(version);
        }
    }

    /// Asserts that no ancestor has marked the published key as final.
    fn assert_not_final(&self, version: &Version) {
        let above = self.rights.inherited(version.namespace.as_str());
        let is_final = |above: &&str| {
            let location: KeyPath = ((*above).to_owned(), version.key.to_string());
            self.keys.is_final(&location)
        };
        let final_in = above.into_iter().find(is_final);
        assert!(version.value.is_none() || final_in.is_none(), "final in {final_in:?}");
    }

    fn on_initialise(&mut self, command: &InitialiseCluster) {
        let admins = command.root_admins.iter().cloned().collect();
        self.version = command.initial_version.unwrap_or(1);
        self.protects_inherited = self.version >= 3;
        self.cluster = Some(command.cluster_id.clone());
        let governance = Governance {
            roles: BTreeMap::from([(Role::Admin, admins)]),
            workflow: Some(command.workflow),
            ..Governance::inherited()
        };
        self.rights.set_governance(&NamespacePath::root(), governance);
    }

    fn on_put_draft(&mut self, command: &PutDraft) {
        self.assert_role(&command.actor, Role::Editor, &command.namespace);
        let (location, author) = (key_path(&command.namespace, &command.key), &command.actor.principal);
        self.keys.put_draft(location, command.value.clone(), author.clone());
    }

    /// Checks a version that was published without review.
    fn on_direct_write(
        &self,
        by: &Actor,
        (namespace, key): (&NamespacePath, &ConfigKey),
        expected: Option<&ConfigValue>,
        published: &[&Version],
    ) {
        let [version] = published else {
            unreachable!("{} versions of one", published.len());
        };
        assert_eq!((&version.namespace, &version.key), (namespace, key));
        assert_eq!(version.value.as_ref(), expected);
        let is_live = self.keys.is_live(&key_path(namespace, key));
        assert!(expected.is_some() || is_live, "deleted a key that was not live");
        let workflow = self.rights.workflow(namespace.as_str());
        assert!(!workflow.require_approval, "approval was required in {namespace}");
        let required = self.required_below(&key_path(namespace, key), expected);
        assert_eq!(required, 0, "approval was required below {namespace}");
        self.assert_role(by, Role::Publisher, namespace);
    }

    /// Asserts that `who` has at least `min_role`.
    fn assert_role(&self, who: &Actor, min_role: Role, namespace: &NamespacePath) {
        let role = self.rights.strongest_role(namespace.as_str(), who);
        assert!(role >= Some(min_role), "{who:?} is no {min_role} in {namespace}");
    }
}

pub(crate) fn version_of(change: &Change) -> Option<&Version> {
    if let Change::PutVersion(version) = change {
        Some(version)
    } else {
        None
    }
}

/// Verifies the signature. Test signing keys are derived from their IDs, so a forgery is detectable.
fn assert_signed<S: Statement>(signed: &Signed<S>) {
    let signature = Signature::from_slice(&signed.signature).expect("64 bytes");
    let public = signing_key(&signed.key_id).verifying_key();
    let verified = public.verify(&signed.statement.message(), &signature);
    assert!(verified.is_ok(), "a forged stamp was accepted");
    assert_ne!(signed.key_id, "nobodys");
}
