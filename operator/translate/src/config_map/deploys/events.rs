//! All that can happen to the deploys of a `ConfigMap`. Outside this module and its siblings, nothing else changes them.

use confman_api::deploy::DeployProgress;
use k8s_openapi::api::core::v1::ConfigMap;

use super::files::{Content, content_of, edit_between, join};
use super::{Deploy, Deploys, Obstacle, Phase, Pods, Staged, Templates};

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
    /// The operator gives the `ConfigMap` this content, beneath whose temporary values lie the permanent ones.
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
    /// The new template was that of the deploy which the pending one has replaced.
    NewTemplateWasEarlier,
    /// The workload has returned to its template from before the pending deploy.
    TemplateRolledBack,
    /// The pods have restarted for a rollback.
    PodsRestarted,
    /// The pending deploy is about to be published. From now on, the nodes may have it.
    Staged,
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
                    let files = self.known.add(earlier);
                    self.content = self.merge_unrecorded(files);
                }
            }
            Event::OldPodsSeen(templates) => {
                if let Some(pending) = &mut self.pending {
                    pending.templates = templates;
                }
            }
            Event::NewTemplate => self.enter(Phase::Updating),
            Event::NewTemplateWasEarlier => self.enter(Phase::Waiting(None)),
            Event::TemplateRolledBack => {
                self.enter(Phase::Undone(
                    "its workload has returned to the earlier pod template".to_owned(),
                ));
            }
            Event::PodsRestarted => self.restarting_since = None,
            Event::Staged => self.staged = self.staged.take().or_else(|| self.pending.clone().map(Staged::new)),
            Event::Published => self.enter(Phase::RollingOut),
            Event::Delayed(obstacle) => self.enter(Phase::Waiting(Some(obstacle))),
            Event::RolloutReported(progress) => self.follow_rollout(progress),
            Event::Withdrawn => self.staged = None,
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

    fn settle(&mut self) {
        if let Some(pending) = self.pending.clone()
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
        let is_staged = self.is_pending_staged();
        let Some(pending) = self.pending.as_mut().filter(|_| is_staged) else {
            return;
        };
        match progress {
            DeployProgress::Unknown if pending.phase == Phase::RollingOut => self.enter(Phase::Waiting(None)),
            DeployProgress::Unknown => {}
            DeployProgress::RollingOut => self.enter(Phase::RollingOut),
            DeployProgress::Failed { cause } => self.enter(Phase::Undone(cause.clone())),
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
