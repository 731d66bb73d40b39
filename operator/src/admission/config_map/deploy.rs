//! Decides how a new deploy reaches its `ConfigMap`: at once, after a canary, or not at all.
//!
//! Each step needs an answer from outside, which the caller fetches: first the workloads, then the nodes' verdict, and then
//! whether a copy can be created. Without an answer, the deploy arrives at once, as in plain Kubernetes.

use confman_api::deploy::{DeployRequest, DeployVerdict};
use confman_crds::ConfigNamespace;
use confman_translate::adoption::{self, list_keys};
use confman_translate::config_map::canary::Surroundings;
use confman_translate::config_map::deploys::{Conflicts, Deploy, Deploys, Event, Stored, Update};
use confman_translate::config_map::templates::{Progress, Users};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

/// An update as the API server is about to store it.
#[derive(Clone, Copy)]
pub(crate) struct Attempt<'a> {
    pub stored: &'a ConfigMap,
    pub attempted: &'a ConfigMap,
    /// The field manager, such as `helm`.
    pub manager: &'a str,
    pub user: &'a str,
}

impl Attempt<'_> {
    /// One update may pause a `ConfigMap` and edit it, so its stored marks do not tell.
    pub(super) fn leaves_paused(&self) -> bool {
        adoption::is_paused(&self.attempted.metadata)
    }

    pub(super) fn has_other_content(&self) -> bool {
        adoption::entries(self.attempted) != adoption::entries(self.stored)
    }
}

/// What the API server stores instead.
pub(crate) struct Admitted {
    pub map: ConfigMap,
    pub warning: Option<String>,
}

impl Admitted {
    pub(super) fn new(mut map: ConfigMap, warning: Option<String>) -> Self {
        adoption::disown_content(&mut map.metadata);
        Self { map, warning }
    }
}

/// An update with another manifest than the newest deploy's.
pub(crate) struct NewDeploy<'a> {
    pub(super) attempt: Attempt<'a>,
    pub(super) owner: &'a ConfigNamespace,
    /// Whether the `ConfigMap` is paused or held, so that the nodes have no say in its content.
    pub(super) is_detached: bool,
    /// The update, with the stored content and marks.
    pub(super) admitted: ConfigMap,
    pub(super) deploys: Deploys,
    pub(super) update: Update,
}

/// A deploy whose edit is known.
pub(crate) struct MergedDeploy<'a> {
    new: NewDeploy<'a>,
    deploy: Deploy,
    surroundings: Option<Surroundings>,
    arrival: Arrival,
    notes: Vec<String>,
}

enum Arrival {
    /// The content has it already.
    InEffect,
    /// It gets no canary, for this reason.
    AtOnce(String),
    /// The `ConfigMap` keeps its content for now, and is stored like this.
    Postponed(Box<ConfigMap>),
}

impl<'a> NewDeploy<'a> {
    /// Fails with the reason why there is no canary, whatever the workloads do.
    pub(crate) fn check_follows_nodes(&self) -> Result<(), String> {
        if self.is_detached {
            return Err("it is paused or held".to_owned());
        }
        Ok(())
    }

    /// An error in `surroundings` is the reason why there is no canary.
    pub(crate) fn merge(mut self, surroundings: Result<Surroundings, String>, now: Timestamp) -> MergedDeploy<'a> {
        let (name, deploys) = (self.attempt.stored.name_any(), &mut self.deploys);
        deploys.on(Event::ContentChanged);
        if let Ok(surroundings) = &surroundings
            && let Some(earlier) = deploys.pending().cloned()
            && Users::of(&name, &surroundings.users).progress(&earlier) == Progress::Finished
        {
            deploys.on(Event::Finished(earlier));
        }
        let (deploy, conflicts) = deploys.prepare(&self.update, Some(self.attempt.user.to_owned()), now);
        let arrival = match &surroundings {
            _ if deploys.is_in_effect(&deploy) => Arrival::InEffect,
            Ok(_) => Arrival::AtOnce("Confman's nodes do not answer".to_owned()),
            Err(cause) => Arrival::AtOnce(cause.clone()),
        };
        MergedDeploy {
            new: self,
            deploy,
            surroundings: surroundings.ok(),
            arrival,
            notes: describe_conflicts(&name, &conflicts),
        }
    }
}

impl MergedDeploy<'_> {
    /// Returns the deploy as the nodes check it against their rules, unless they have no say.
    pub(crate) fn question_for_nodes(&mut self) -> Option<DeployRequest> {
        if self.new.is_detached || matches!(self.arrival, Arrival::InEffect) {
            return None;
        }
        let path = confman_translate::namespace_path(&self.new.owner.spec).ok()?;
        let name = self.name();
        Some(self.new.deploys.to_request(&self.deploy, path, name))
    }

    /// Fails with the cause if a rule forbids the deploy. Otherwise postpones it, if that does no harm.
    pub(crate) fn follow_verdict(&mut self, verdict: DeployVerdict) -> Result<(), String> {
        match verdict {
            DeployVerdict::AcceptedWithWarning { warning } => self.notes.push(warning),
            DeployVerdict::Accepted | DeployVerdict::Waiting { .. } => {}
            DeployVerdict::Frozen { .. } if self.new.deploys.is_rollback(&self.deploy) => {}
            DeployVerdict::Frozen { cause } | DeployVerdict::Refused { cause } => return Err(cause),
        }
        if let Some(surroundings) = &self.surroundings {
            self.arrival = self
                .postpone(surroundings)
                .map_or_else(Arrival::AtOnce, Arrival::Postponed);
        }
        Ok(())
    }

    /// Returns the `ConfigMap` with the deploy pending, or why that could do harm.
    fn postpone(&self, surroundings: &Surroundings) -> Result<Box<ConfigMap>, String> {
        let NewDeploy { owner, deploys, .. } = &self.new;
        if self.deploy.removes_key() && !self.new.update.lists_keys {
            return Err("with this deployer, a pending removal of a key looks the same as its rollback".to_owned());
        }
        let checked = surroundings.check(owner, &self.name(), deploys.pending(), &self.deploy.copy_id);
        let templates = checked.map_err(|cause| cause.to_string())?;
        let (mut deploys, mut map) = (deploys.clone(), self.new.admitted.clone());
        deploys.on(Event::Postponed(self.deploy.clone(), templates));
        if deploys.store(&mut map) != Stored::Everything {
            return Err("the changed files are too large for an annotation".to_owned());
        }
        Ok(Box::new(map))
    }

    /// If the deploy is postponed, returns the `ConfigMap` and the name of the copy that new templates will need.
    pub(crate) fn needed_copy(&self) -> Option<(&ConfigMap, String)> {
        let Arrival::Postponed(map) = &self.arrival else {
            return None;
        };
        Some((map, self.deploy.copy_name(&self.name())))
    }

    pub(crate) fn give_up_canary(&mut self, cause: String) {
        self.arrival = Arrival::AtOnce(cause);
    }

    pub(crate) fn admit(mut self) -> Admitted {
        let (name, deploys) = (self.name(), &mut self.new.deploys);
        match self.arrival {
            Arrival::InEffect => deploys.on(Event::Finished(self.deploy)),
            Arrival::AtOnce(cause) => {
                let note = format!("ConfigMap {name} changes at once, without a canary: {cause}");
                self.notes.push(note);
                deploys.on(Event::LetThrough(self.deploy));
            }
            Arrival::Postponed(map) => {
                if deploys.cannot_be_staged(&self.deploy) {
                    self.notes.push(format!(
                        "ConfigMap {name} gets no canary, because a temporary value or a refused deploy is in the \
                         same file"
                    ));
                }
                return Admitted::new(*map, join(&self.notes));
            }
        }
        if self.new.is_detached && self.new.update.is_by_hand() {
            deploys.on(Event::Edited(self.new.attempt.attempted));
        }
        deploys.store(&mut self.new.admitted);
        Admitted::new(self.new.admitted, join(&self.notes))
    }

    fn name(&self) -> String {
        self.new.attempt.stored.name_any()
    }
}

fn join(notes: &[String]) -> Option<String> {
    (!notes.is_empty()).then(|| notes.join(". "))
}

fn describe_conflicts(name: &str, conflicts: &Conflicts) -> Vec<String> {
    let mut notes = Vec::new();
    if !conflicts.replaced.is_empty() {
        let keys = list_keys(&conflicts.replaced);
        notes.push(format!(
            "In {keys} of ConfigMap {name}, this deploy replaces lines that were changed through Confman"
        ));
    }
    if !conflicts.kept.is_empty() {
        let keys = list_keys(&conflicts.kept);
        notes.push(format!(
            "In {keys} of ConfigMap {name}, a kill switch or temporary change overrides lines of this deploy until it \
             ends"
        ));
    }
    notes
}
