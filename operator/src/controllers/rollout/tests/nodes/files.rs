//! A small copy of how the nodes publish, withdraw and render the files of `ConfigMap`s that accept deploys.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::deploy::{DeployRequest, DeployVerdict, FileContent};
use confman_api::projection::{Projection, Publication};
use confman_api::rollout::AutomaticUndo;
use confman_core::deploy::{DeployBase, DeployProgress, DeployRecord, withheld_from_config_maps};
use confman_core::digest::Digest;
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, RequestId, StandbyName};
use confman_core::outcome::Rejection;
use confman_core::proposal::{ActivateStandby, Command, DeployedValue, PublishDeploy, UndoWrite, WithdrawDeploy};
use confman_core::publish_request::{Decision, PublishingOptions};
use confman_core::rollout::{Batch, WithheldChange, direct_write_id, direct_write_index};
use confman_core::state::StateView as _;
use confman_core::unsettled::History;
use confman_core::value::ConfigValue;
use confman_testing::builders::{self, caller, path, request_id};
use confman_testing::world::lineage;

use super::{HOUR, Nodes, OWN_PATH, Publish};

fn key_of(config_map: &str, file: &str) -> String {
    format!("{config_map}¦{file}")
}

fn to_file(value: &ConfigValue) -> FileContent {
    FileContent::Text(text_of(value))
}

fn text_of(value: &ConfigValue) -> String {
    value.json_string().expect("a text").to_string()
}

impl Nodes {
    /// Has the second root admin approve what the declaration loosens.
    pub(crate) fn approve_governance(&mut self) {
        let Ok(open) = self.core.state.open_requests();
        for id in open {
            self.approve_as("ruth", id.as_str()).expect("an approval");
        }
    }

    fn approve_as(&mut self, reviewer: &str, id: &str) -> Result<bool, Rejection> {
        let statement = self.core.review_statement(reviewer, id, Decision::Approve);
        self.apply(builders::stamped_review_command(
            id,
            builders::sign(statement, builders::KEY),
        ))
    }

    pub(crate) fn live_text(&self, config_map: &str, file: &str) -> Option<String> {
        let version = self.core.live_version(OWN_PATH, &key_of(config_map, file))?;
        version.value.as_ref().map(text_of)
    }

    /// Submits and approves a request for one file, and returns its ID.
    pub(crate) fn publish_file(
        &mut self,
        how: Publish,
        config_map: &str,
        file: &str,
        text: &str,
    ) -> Result<String, Rejection> {
        let (id, key) = (format!("pr-{}", self.index + 2), key_of(config_map, file));
        let is_activation = how == Publish::Activation;
        let mut spec = builders::spec("shop", &key, text);
        spec.value = Some(ConfigValue::from_text(text).expect("a text"));
        spec.options = PublishingOptions {
            undo_window: Some(HOUR),
            auto_undo: true,
            urgent: how != Publish::Ordinary,
            standby: is_activation.then(|| StandbyName::parse(&id).expect("a name")),
            ..PublishingOptions::default()
        };
        self.keys.insert(key);
        self.apply(Command::SubmitRequest(self.core.submission("ada", &id, spec)))?;
        self.approve_as("bob", &id)?;
        if is_activation {
            self.set_active(&id, true)?;
        }
        Ok(id)
    }

    pub(crate) fn set_active(&mut self, id: &str, is_active: bool) -> Result<bool, Rejection> {
        self.apply(Command::ActivateStandby(ActivateStandby {
            actor: caller("bob"),
            request_id: request_id(id),
            duration: None,
            is_end: !is_active,
            comment: None,
            verdict: None,
        }))
    }

    pub(crate) fn publish_deploy(&mut self, request: &DeployRequest) -> DeployVerdict {
        let result = self.prepare_deploy(request).and_then(|command| self.apply(command));
        match result {
            Ok(_) => DeployVerdict::Accepted,
            Err(Rejection::RolloutRefused { detail }) => DeployVerdict::Waiting { cause: detail },
            Err(rejection) => DeployVerdict::Refused {
                cause: rejection.to_string(),
            },
        }
    }

    /// Leaves out the files that are served already, and finds an obstacle without using up a log index.
    fn prepare_deploy(&mut self, request: &DeployRequest) -> Result<Command, Rejection> {
        let mut command = PublishDeploy {
            namespace: request.namespace.clone(),
            config_map: request.config_map.clone(),
            id: request.id.clone(),
            user: request.user.clone(),
            changes: BTreeMap::new(),
            is_applied: request.is_applied,
            has_other_readers: request.has_other_readers,
            verdict: None,
        };
        let is_new = self.deploy_progress(&request.id) == DeployProgress::Unknown;
        let lineage = lineage(&self.core.state, &request.namespace);
        let withheld = withheld_from_config_maps(&lineage);
        for (name, file) in request.files.iter().filter(|_| is_new) {
            let name = key_of(&request.config_map, name);
            let key = builders::key(&name);
            self.keys.insert(name);
            let Ok(base) = DeployBase::load(&self.core.state, &withheld, &request.namespace, &key);
            if base.unfinished.is_none() && base.value.as_ref().map(to_file) == file.content {
                continue;
            }
            let value = file.content.as_ref().map(|content| match content {
                FileContent::Text(text) => ConfigValue::from_text(text).expect("a text"),
                FileContent::Binary(_) => unreachable!("no history has a binary file"),
            });
            let before = file.before;
            let change = DeployedValue { before, value };
            let Ok(is_trial) = DeployBase::is_trial(&self.core.state, &lineage, &key, &change);
            if let Some(obstacle) = base
                .find_obstacle(&key, before)
                .filter(|_| request.is_applied || !is_trial)
            {
                return Err(obstacle);
            }
            command.changes.insert(key, change);
        }
        Ok(Command::PublishDeploy(command))
    }

    pub(crate) fn deploy_progress(&self, id: &str) -> DeployProgress {
        let own = path(OWN_PATH);
        let Ok(found) = DeployRecord::find(&self.core.state, &own, id);
        let Ok(progress) = found.map(|deploy| deploy.progress(&self.core.state)).transpose();
        progress.unwrap_or(DeployProgress::Unknown)
    }

    pub(crate) fn withdraw_deploy(&mut self, id: &str) -> Result<bool, Rejection> {
        let own = path(OWN_PATH);
        let Ok(found) = DeployRecord::find(&self.core.state, &own, id);
        let mut changes = self.ledger.served();
        changes.retain(|index| found.is_none_or(|deploy| deploy.index != *index));
        self.apply(Command::WithdrawDeploy(WithdrawDeploy {
            namespace: own,
            id: id.to_owned(),
            cause: "a newer deploy replaces it".to_owned(),
            verdict: None,
            batch: Some(Batch {
                revision: self.ledger.revision,
                changes,
            }),
        }))
    }

    pub(super) fn undo_of_deploy(change: &WithheldChange) -> Option<AutomaticUndo> {
        let is_undoable = change.first_index == change.index && !change.versions.is_empty();
        Some(AutomaticUndo {
            index: change.index,
            id: direct_write_id(change.index).filter(|_| is_undoable)?,
            digest: Digest::ZERO,
        })
    }

    /// Undoes a request, or the deploy that `id` stands for.
    pub(crate) fn undo_failed(&mut self, id: RequestId, digest: Digest, cause: String) -> Result<bool, Rejection> {
        let Some(index) = direct_write_index(&id) else {
            return self.undo_automatically(id, digest, cause);
        };
        let written = self.written_at(index).pop().expect("a version");
        self.apply(Command::UndoWrite(UndoWrite {
            namespace: written.namespace,
            key: written.key,
            version: written.number,
            cause,
            verdict: None,
        }))
    }

    fn written_at(&self, index: u64) -> Vec<Version> {
        let mut written = Vec::new();
        for key in self.keys.iter().map(|name| builders::key(name)) {
            let versions = (1..).map_while(|number| self.version(&key, number));
            written.extend(versions.filter(|version| version.position.index == index));
        }
        written
    }

    fn version(&self, key: &ConfigKey, number: u64) -> Option<Version> {
        let Ok(version) = self.core.state.version(&path(OWN_PATH), key, number);
        version
    }

    /// Renders the folder of `config_map` with the last good values and `changes`.
    pub(crate) fn render(&self, config_map: &str, changes: &BTreeSet<u64>) -> Projection {
        let mut files = Projection {
            index: self.index,
            ..Projection::default()
        };
        for version in self.versions(changes) {
            let Some(name) = version.key.as_str().strip_prefix(&key_of(config_map, "")) else {
                continue;
            };
            let value = version.value.as_ref().expect("a value");
            files.data.insert(name.to_owned(), text_of(value));
            if let Some(number) = self.beneath_temporary(&version, changes) {
                let permanent = self.version(&version.key, number).and_then(|version| version.value);
                files.permanent.insert(name.to_owned(), permanent.as_ref().map(to_file));
            }
        }
        files
    }

    /// If `served` is temporary, returns the number of the permanent version beneath it.
    fn beneath_temporary(&self, served: &Version, changes: &BTreeSet<u64>) -> Option<u64> {
        let (own, mut history) = (path(OWN_PATH), History::new(&self.core.state));
        let withheld = withheld_from_config_maps(&lineage(&self.core.state, &own));
        let Ok(stack) = history.stack(&own, &served.key, &withheld);
        let Ok(served) = history.at(&own, &served.key, served.number);
        let stack = stack.filter(|_| served.temporary.is_some())?;
        let included = stack.unsettled.iter().find(|(layer, unsettled)| {
            let is_served = unsettled.change.is_paused() || changes.contains(&unsettled.change.index);
            layer.original < served.original && layer.temporary.is_none() && is_served
        });
        Some(included.map_or(&stack.settled, |(layer, _)| layer).number)
    }

    /// Describes each change in the ledger, whether it is a request or a deploy of several files.
    pub(crate) fn publications(&self) -> Vec<Publication> {
        let changes = self.ledger.changes.iter();
        changes.filter_map(|change| self.describe_files(change)).collect()
    }

    fn describe_files(&self, change: &WithheldChange) -> Option<Publication> {
        let written = self.written_at(change.index);
        let (mut history, own) = (History::new(&self.core.state), path(OWN_PATH));
        let (mut replaced_keys, mut hidden_keys) = (0, 0);
        for version in &written {
            let Ok(top) = history.top(&own, &version.key);
            let Ok(permanent) = history.permanent_up_to(&own, &version.key, top.number);
            let is_replaced = top.number > version.number && top.index != change.index;
            replaced_keys += usize::from(is_replaced);
            hidden_keys += usize::from(is_replaced && permanent.index == change.index);
        }
        let keys_with = |has_value: bool| {
            let versions = written.iter().filter(|version| version.value.is_some() == has_value);
            versions.map(|version| version.key.clone()).collect()
        };
        Some(Publication {
            index: change.index,
            namespace: own,
            request_id: change.request_id.clone().or_else(|| direct_write_id(change.index)),
            object: None,
            digest: None,
            is_undo: change.is_undo,
            is_undone: false,
            is_replaced: replaced_keys > 0,
            is_urgent: change.is_urgent,
            is_activation: change.is_activation(),
            waits_for_ancestor: false,
            auto_undo: self.automatic_undo(change).is_some(),
            time: Some(written.first()?.published_at),
            keys: keys_with(true),
            deleted_keys: keys_with(false),
            projected_keys: written.len(),
            withheld_keys: 0,
            replaced_keys,
            hidden_keys,
        })
    }
}
