//! All that can happen to the deploys of a `ConfigMap`. Outside this module and its siblings, nothing else changes them.
//!
//! A deploy that gets a canary usually sees `Postponed` in admission, and then `Staged`, `Published` and
//! `RolloutReported` in the deploy controller. One that gets none sees `LetThrough`, and `Recorded` once the nodes have
//! it.

use confman_api::deploy::DeployProgress;
use confman_api::digest::Digest;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;

use super::files::{Content, content_of, edit_between, join};
use super::{Block, Deploy, Deploys, Obstacle, Phase, Pods, Staged, Templates, new_id};

pub enum Event<'a> {
    /// The projection accepts deploys, or does not.
    AcceptanceSet(bool),
    /// Admission keeps this deploy out of the content, and from the pods of these templates.
    Postponed(Deploy, Templates),
    /// This deploy reaches the content without a canary.
    LetThrough(Deploy),
    /// This deploy reaches the content, after Kubernetes or a rollout has given it to the pods.
    Finished(Deploy),
    /// The content may have the pending deploy by now, as after its last stage.
    ContentChanged,
    /// The operator gives the `ConfigMap` the content of `map`. `permanent` is that content without its temporary
    /// values.
    Projected { map: &'a ConfigMap, permanent: Content },
    /// The paused `ConfigMap` keeps this content, even where it overwrites temporary values.
    Edited(&'a ConfigMap),
    /// Admission has missed an update. The content before it was that of the backup, or else the published one.
    Overwritten {
        backup: Option<&'a ConfigMap>,
        published: Option<&'a Content>,
    },
    /// The workloads still have the templates from before the pending deploy, with these pods.
    OldPodsSeen(Templates),
    /// Kubernetes replaces pods for a template that is new with the pending deploy.
    NewTemplate,
    /// The workloads have returned to their templates from before the pending deploy, at this time.
    TemplateRolledBack(Timestamp),
    /// At this time, the pod templates and the files of the pending deploy's workloads are this combination.
    CombinationSeen(Digest, Timestamp),
    /// At this time, another `ConfigMap` of the same workloads begins to wait for a canary, which must test both. A deployer
    /// has written that one, or else it is tried again.
    SiblingWaits { is_deployed: bool, now: Timestamp },
    /// The pending deploy has failed before, and its rollout has been blocked for too long with this cause.
    RetryBlocked(String),
    /// The operator begins to restart the pods at this time.
    RestartBegun(Timestamp),
    /// Someone has asked to drop the pending deploy.
    Discarded,
    /// At this time, the rollout is blocked with this cause, or is not.
    BlockSeen(Option<String>, Timestamp),
    /// The deploy that is baking stays, whatever becomes of its rollout.
    BakeSkipped,
    /// The pods have restarted for a deploy that no rollout delivers.
    PodsRestarted,
    /// The pending deploy is about to be published, while these files are temporary. From now on, the nodes may have it.
    Staged(&'a Content),
    /// At this time, the nodes have the permanent files `for_all` for all pods, and these `temporary` ones for the last good view.
    ViewsSeen {
        for_all: &'a Content,
        temporary: &'a Content,
        now: Timestamp,
    },
    /// The nodes have published the pending deploy for its rollout.
    Published,
    /// The pending deploy cannot be published yet.
    Delayed(Obstacle),
    /// The nodes say how far the staged deploy has come.
    RolloutReported(&'a DeployProgress),
    /// The nodes have taken the staged deploy back.
    Withdrawn,
    /// The nodes have the unrecorded deploys.
    Recorded,
    /// The nodes do not take the unrecorded deploys yet.
    RecordDelayed(Obstacle),
}

impl Deploys {
    pub fn on(&mut self, event: Event<'_>) {
        match event {
            Event::AcceptanceSet(is_accepted) => {
                self.is_accepted = is_accepted;
                self.pending
                    .take_if(|pending| !is_accepted && pending.phase != Phase::Updating);
            }
            Event::Postponed(deploy, templates) => self.pending = Some(Deploy { templates, ..deploy }),
            // The pods of a new template may need it.
            Event::Discarded => drop(self.pending.take_if(|pending| pending.phase != Phase::Updating)),
            Event::SiblingWaits { is_deployed, now } => self.join_sibling(is_deployed, now),
            Event::RetryBlocked(cause) => {
                // Under another ID, the nodes' rollout no longer decides on it, and is withdrawn.
                self.try_again(self.block.as_ref().map_or_default(Block::end));
                self.enter(Phase::Undone(format!(
                    "it has failed before, and its next canary was blocked: {cause}"
                )));
                self.block = None;
            }

            Event::RestartBegun(now) => self.restarting_since = Some(now),
            Event::LetThrough(deploy) if self.undoes_restart(&deploy) => self.apply(deploy, Pods::Restart),
            Event::LetThrough(deploy) | Event::Finished(deploy) => self.apply(deploy, Pods::Keep),

            Event::ContentChanged => self.settle(),
            Event::Projected { map, permanent } => {
                self.content = self.known.add(content_of(map));
                self.temporary = edit_between(&self.known.add(permanent), &self.content);
            }
            Event::Edited(map) => {
                let permanent = self.permanent();
                self.content = self.known.add(content_of(map));
                self.temporary = edit_between(&permanent, &self.content);
            }
            Event::Overwritten { backup, published } => {
                if let Some(earlier) = backup.map(content_of).or_else(|| published.cloned()) {
                    let files = self.learn_content(earlier);
                    self.content = self.merge_unrecorded(files);
                }
            }

            Event::OldPodsSeen(templates) => {
                if let Some(pending) = &mut self.pending {
                    pending.templates = templates;
                }
            }
            Event::NewTemplate => self.enter(Phase::Updating),
            Event::TemplateRolledBack(_) if self.pending.iter().any(|pending| pending.has_failed) => {
                let cause = "its workload has returned to the pod template with which it has failed";
                self.enter(Phase::Undone(cause.to_owned()));
            }
            Event::TemplateRolledBack(now) => self.try_again(now),
            Event::CombinationSeen(combination, now) => self.follow_combination(combination, now),

            Event::BlockSeen(cause, now) => {
                let since = self.block.as_ref().map_or(now, |block| block.since);
                self.block = cause.map(|cause| Block { since, cause });
            }
            Event::BakeSkipped => {
                self.keep_baking_deploy();
                self.block = None;
            }
            Event::PodsRestarted => self.restarting_since = None,

            Event::Staged(temporary) => self.stage(temporary),
            Event::ViewsSeen {
                for_all,
                temporary,
                now,
            } => self.follow_trial(for_all, temporary, now),
            Event::Published => self.enter(Phase::RollingOut),
            // Admission has checked the edit itself, so the rule may be about the temporary values.
            Event::Delayed(Obstacle::Refusal(cause)) if self.is_on_trial() => {
                self.enter(Phase::Waiting(Some(Obstacle::Temporary(cause))));
            }
            Event::Delayed(obstacle) => self.enter(Phase::Waiting(Some(obstacle))),
            Event::RolloutReported(progress) => self.follow_rollout(progress),
            // The content has a baking deploy until the rollout has taken it back.
            Event::Withdrawn => drop(self.staged.take_if(|staged| !staged.is_baking())),

            Event::Recorded => {
                self.unrecorded.clear();
                self.obstacle = None;
            }
            Event::RecordDelayed(obstacle) => self.obstacle = Some(obstacle),
        }
    }

    /// Moves the pending deploy to `phase`.
    fn enter(&mut self, phase: Phase) {
        if let Some(pending) = &mut self.pending {
            pending.has_failed |= matches!(phase, Phase::Undone(_));
            pending.phase = phase;
        }
    }

    /// Makes the pending deploy wait for another canary, under an ID that the nodes do not know.
    fn try_again(&mut self, now: Timestamp) {
        let Some(pending) = self.pending.take() else { return };
        self.pending = Some(Deploy {
            id: new_id(&pending.id, now),
            edit: self.outcome(&pending).edit,
            phase: Phase::Waiting(None),
            tried: None,
            at: now,
            ..pending
        });
    }

    fn join_sibling(&mut self, is_deployed: bool, now: Timestamp) {
        let is_undone = self.pending.iter().any(|it| matches!(it.phase, Phase::Undone(_)));
        if is_undone || self.is_pending_staged() {
            self.try_again(now);
        }
        // The deployer has this edit in its manifests, and may restart the pods for both.
        if let Some(pending) = self
            .pending
            .as_mut()
            .filter(|it| is_deployed && it.phase != Phase::Updating)
        {
            pending.has_failed = false;
        }
    }

    /// A canary tests one combination, and says nothing of any other.
    fn follow_combination(&mut self, combination: Digest, now: Timestamp) {
        let is_staged = self.is_pending_staged();
        let pending = self.pending.as_mut().filter(|it| it.phase != Phase::Updating);
        let tested = pending.filter(|pending| is_staged || pending.has_failed);
        if tested.is_some_and(|pending| *pending.tried.get_or_insert(combination) != combination) {
            self.try_again(now);
        }
    }

    fn stage(&mut self, temporary: &Content) {
        let Some(pending) = self.pending.clone() else { return };
        // Its canary may restart pods on the present content, which a rollback must then replace like any other deploy.
        self.previous.take_if(|previous| previous.restarted_templates.is_none());
        let mut trial = self.outcome(&pending).content.files;
        trial.retain(|key, _| pending.edit.contains_key(key) && temporary.contains_key(key));
        self.staged = Some(Staged {
            trial,
            ..Staged::new(pending)
        });
    }

    /// Ends a trial once it has passed its stages. A deploy is staged again if a temporary value of its files begins or ends.
    fn follow_trial(&mut self, for_all: &Content, temporary: &Content, now: Timestamp) {
        let is_running = |pending: &Deploy| self.is_pending_staged() && !matches!(pending.phase, Phase::Undone(_));
        let Some((pending, staged)) = self.pending.clone().filter(is_running).zip(self.staged.clone()) else {
            return;
        };
        let for_all = self.known.add(for_all.clone());
        let covered = pending.edit.keys().filter(|key| temporary.contains_key(*key));
        if self.is_on_trial() && staged.trial.iter().all(|(key, file)| for_all.get(key) == Some(file)) {
            self.apply(pending, Pods::Restart);
        } else if !covered.eq(staged.trial.keys()) {
            self.try_again(now);
        }
    }

    fn settle(&mut self) {
        if let Some(pending) = self.pending.clone()
            && !self.is_on_trial()
            && self.is_in_effect(&pending)
        {
            self.apply(pending, Pods::Keep);
        }
    }

    fn follow_rollout(&mut self, progress: &DeployProgress) {
        if self.is_baking() {
            match progress {
                DeployProgress::RollingOut => {}
                DeployProgress::Delivered | DeployProgress::Unknown => self.staged = None,
                DeployProgress::Failed { .. } => self.reopen_staged(),
            }
        }
        let (is_staged, is_trial) = (self.is_pending_staged(), self.is_on_trial());
        let Some(pending) = self.pending.as_mut().filter(|_| is_staged) else {
            return;
        };
        match progress {
            DeployProgress::Unknown if pending.phase == Phase::RollingOut => self.enter(Phase::Waiting(None)),
            DeployProgress::Unknown => {}
            DeployProgress::RollingOut => self.enter(Phase::RollingOut),
            DeployProgress::Failed { cause } => self.enter(Phase::Undone(cause.clone())),
            DeployProgress::Delivered if is_trial => {
                // The temporary values override every line that the deploy changes in the trial's files.
                let pending = pending.clone();
                self.apply(pending, Pods::Restart);
            }
            DeployProgress::Delivered => {
                // Later changes have replaced whatever the content lacks of it.
                pending.edit.clear();
                self.settle();
                self.staged = None;
            }
        }
    }

    /// Makes the staged deploy, which has failed in its bake, pending again once the content has lost it.
    fn reopen_staged(&mut self) {
        let Some(Staged {
            deploy,
            manifest_before,
            ..
        }) = self.staged.clone()
        else {
            return;
        };
        if self.manifest.as_ref() != Some(&deploy.manifest) {
            self.staged = None;
        } else if !self.is_in_effect(&deploy) {
            self.manifest = manifest_before;
            self.previous = None;
            match &mut self.pending {
                Some(newer) => newer.edit = join(&deploy.edit, &newer.edit),
                None => self.pending = Some(deploy.clone()),
            }
            self.staged = Some(Staged::new(deploy));
        }
    }
}
