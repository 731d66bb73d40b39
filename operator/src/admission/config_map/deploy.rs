//! Decides how a new deploy reaches its `ConfigMap`: at once, after a canary, or not at all.
//!
//! Each step needs an answer from outside, which the caller fetches: first the workloads, then the nodes' verdict, and then
//! whether a copy can be created. Without an answer, the deploy arrives at once, as in plain Kubernetes.
//!
//! A postponed deploy is pending: it waits in an annotation while the content stays as it is, and only pods that are
//! pointed at a copy of the `ConfigMap` get it. The caller runs `merge`, `question_for_nodes`, `follow_verdict`,
//! `needed_copy` and `admit`, in this order.
//!
//! A repeat is an update with the same manifest as the newest deploy. `Deploys` is the state in the annotation.
//! `deploys.on(event)` changes that state only in memory, and `deploys.store` writes it, with the content that follows
//! from it, into the `ConfigMap` to be admitted.

use confman_api::deploy::{DeployRequest, DeployVerdict};
use confman_crds::ConfigNamespace;
use confman_translate::adoption::{self, list_keys};
use confman_translate::config_map::annotation;
use confman_translate::config_map::canary::{NoCanary, Surroundings};
use confman_translate::config_map::deploys::{
    Conflicts, Content, DEPLOYS_ANNOTATION, Deploy, Deploys, Event, PENDING_ANNOTATION, Stored, Update, helm,
};
use confman_translate::config_map::templates::{Progress, Users};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

const OTHER_WRITER: &str = "only a manifest from kubectl apply, Helm, Flux or Argo CD gets one, under that tool's own field \
    manager and without Confman's annotations";

/// An update as the API server is about to store it.
#[derive(Clone, Copy)]
pub(crate) struct Attempt<'a> {
    pub stored: &'a ConfigMap,
    pub attempted: &'a ConfigMap,
    /// The field manager, such as `helm`.
    pub manager: &'a str,
    pub user: &'a str,
    pub is_dry_run: bool,
}

impl Attempt<'_> {
    /// Whether the `ConfigMap` is paused after this update. One update may both pause and edit it, so the stored
    /// annotations do not tell.
    pub(super) fn leaves_paused(&self) -> bool {
        adoption::is_paused(&self.attempted.metadata)
    }

    /// Returns false if the update removes the annotation `confman.io/pending-edit` but not that of the deploys, which
    /// asks to discard the pending deploy.
    pub(super) fn keeps_note(&self) -> bool {
        let [before, after] = [self.stored, self.attempted].map(|map| annotation(&map.metadata, DEPLOYS_ANNOTATION));
        before != after || annotation(&self.attempted.metadata, PENDING_ANNOTATION).is_some()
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
        // Take the content out of the `managedFields` of plain updates. Otherwise a later server-side apply without
        // force would fail with a conflict.
        adoption::disown_content(&mut map.metadata);
        Self { map, warning }
    }
}

/// An update that has an edit, which may be the pending one.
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
    /// It is the pending deploy, and stays so.
    StillPending,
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

    /// Merges the edit of the update into the present values, and makes a first decision on how it arrives.
    ///
    /// `surroundings` has the workloads and the state of the operator, or the reason why there can be no canary.
    pub(crate) fn merge(mut self, surroundings: Result<Surroundings, String>, now: Timestamp) -> MergedDeploy<'a> {
        let (name, deploys) = (self.attempt.stored.name_any(), &mut self.deploys);
        // First end the earlier pending deploy if the content has it by now, or if no pod needs the old content any
        // more. The new edit then builds on it.
        deploys.on(Event::ContentChanged);
        if let Ok(surroundings) = &surroundings
            && let Some(earlier) = deploys.pending().cloned()
            && Users::of(&name, &surroundings.users).progress(&earlier) == Progress::Finished
        {
            deploys.on(Event::Finished(earlier));
        }
        let (deploy, conflicts) = deploys.prepare(&self.update, Some(self.attempt.user.to_owned()), now);
        let is_repeat = self.update.is_repeat && self.update.is_by_deployer && deploys.pending().is_some();
        let is_untried = deploys.pending().is_some_and(|pending| !pending.has_failed);
        // A new deploy starts as `AtOnce`, with the reason that applies if the nodes never answer. Only
        // `follow_verdict` postpones it. A repeat of the pending deploy stays pending, unless no operator runs that
        // could ever finish it.
        let arrival = match &surroundings {
            _ if deploys.is_in_effect(&deploy) => Arrival::InEffect,
            _ if !self.update.is_by_deployer && !self.is_detached => Arrival::AtOnce(OTHER_WRITER.to_owned()),
            Ok(found) if is_repeat && is_untried && is_abandoned(found, &name) => {
                Arrival::AtOnce(NoCanary::OperatorDown.to_string())
            }
            _ if is_repeat => Arrival::StillPending,
            Ok(_) => Arrival::AtOnce("Confman's nodes do not answer".to_owned()),
            Err(cause) => Arrival::AtOnce(cause.clone()),
        };
        let mut deployed = ConfigMap::default();
        deploys.fill_with(&deploy, &mut deployed);
        let mut notes = describe_conflicts(&name, &conflicts);
        notes.extend(describe_new_credentials(self.attempt.stored, &deployed));
        MergedDeploy {
            new: self,
            deploy,
            surroundings: surroundings.ok(),
            arrival,
            notes,
        }
    }
}

/// Whether nothing would ever let a pending deploy pass, although its canary has not failed.
fn is_abandoned(surroundings: &Surroundings, config_map: &str) -> bool {
    !surroundings.is_operator_running && !Users::of(config_map, &surroundings.users).has_unready_canary()
}

impl MergedDeploy<'_> {
    /// Returns the deploy as the nodes check it against their rules, unless they have no say.
    pub(crate) fn question_for_nodes(&mut self) -> Option<DeployRequest> {
        if self.new.is_detached || matches!(self.arrival, Arrival::InEffect | Arrival::StillPending) {
            return None;
        }
        let path = confman_translate::namespace_path(&self.new.owner.spec).ok()?;
        let name = self.name();
        Some(self.new.deploys.to_request(&self.deploy, Content::new(), path, name))
    }

    /// Fails with the cause if a rule forbids the deploy. Otherwise postpones it, if that does no harm.
    pub(crate) fn follow_verdict(&mut self, verdict: DeployVerdict) -> Result<(), String> {
        match verdict {
            DeployVerdict::AcceptedWithWarning { warning } => self.notes.push(warning),
            // `Waiting` is an obstacle that ends by itself, so the operator publishes the deploy later.
            DeployVerdict::Accepted | DeployVerdict::Waiting { .. } => {}
            // A freeze does not forbid a return to the previous manifest.
            DeployVerdict::Frozen { .. } if self.new.deploys.is_rollback(&self.deploy) => {}
            DeployVerdict::Frozen { cause } | DeployVerdict::Refused { cause } => return Err(cause),
        }
        // Only a deployer sends a manifest that equals the stored content, so only it could roll a postponed edit back.
        // A repeat gets here only if `merge` has decided that it must not stay pending.
        let may_wait = self.new.update.is_by_deployer && !self.new.update.is_repeat;
        if let Some(surroundings) = self.surroundings.as_ref().filter(|_| may_wait) {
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
        if helm::lacks_signal(&self.new.admitted.metadata) {
            return Err(helm::NO_SIGNAL.to_owned());
        }
        // This fails unless a canary can run. It returns the pod templates whose pods must keep the old content.
        let checked = surroundings.check(owner, &self.name(), deploys.pending(), &self.deploy.copy_id);
        let templates = checked.map_err(|cause| cause.to_string())?;
        let (mut deploys, mut map) = (deploys.clone(), self.new.admitted.clone());
        deploys.on(Event::Postponed(self.deploy.clone(), templates));
        if deploys.store(&mut map) != Stored::Everything {
            return Err("the changed lines are too large for an annotation".to_owned());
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

    /// Returns what the API server stores: the old content with the deploy pending if it is postponed, and otherwise
    /// the merged content.
    pub(crate) fn admit(mut self) -> Admitted {
        let (name, deploys) = (self.name(), &mut self.new.deploys);
        match self.arrival {
            Arrival::InEffect => deploys.on(Event::Finished(self.deploy)),
            Arrival::AtOnce(cause) => {
                let note = format!("ConfigMap {name} changes at once, without a canary: {cause}");
                self.notes.push(note);
                deploys.on(Event::LetThrough(self.deploy));
            }
            // A repeat changes nothing, so it gets no warnings about its edit.
            Arrival::StillPending => self.notes.clear(),
            // `kubectl diff`, Flux and Argo CD compare the result of a dry run with the stored object, so it must show
            // the edit.
            Arrival::Postponed(_) if self.new.attempt.is_dry_run => {
                deploys.fill_with(&self.deploy, &mut self.new.admitted);
                return Admitted::new(self.new.admitted, join(&self.notes));
            }
            Arrival::Postponed(map) => return Admitted::new(*map, join(&self.notes)),
        }
        let mut admitted = self.new.admitted;
        if self.new.update.is_by_hand() {
            // A paused or held `ConfigMap` gets exactly the edited content, even where that overwrites a temporary
            // value.
            if self.new.is_detached {
                deploys.on(Event::Edited(self.new.attempt.attempted));
            }
            // The edit by hand may have brought in the lines of the pending deploy, which then ends.
            deploys.on(Event::ContentChanged);
        }
        if deploys.store(&mut admitted) == Stored::Nothing {
            // The annotations have no room for the state, so only the content changes. It then no longer matches its
            // digest annotation, so the operator takes it for an update that admission has missed, and does not revert
            // it.
            deploys.fill(&mut admitted);
        }
        // Tell whoever edits by hand that a deploy is still pending.
        let note = annotation(&admitted.metadata, PENDING_ANNOTATION).filter(|_| self.new.update.is_by_hand());
        self.notes.extend(note.map(str::to_owned));
        Admitted::new(admitted, join(&self.notes))
    }

    fn name(&self) -> String {
        self.new.attempt.stored.name_any()
    }
}

fn join(notes: &[String]) -> Option<String> {
    (!notes.is_empty()).then(|| notes.join(". "))
}

/// Names only the keys, since a warning ends up in the logs of a pipeline.
fn describe_new_credentials(stored: &ConfigMap, deployed: &ConfigMap) -> Option<String> {
    let keys = adoption::find_new_credentials(stored, deployed);
    (!keys.is_empty()).then(|| {
        format!(
            "In {} of ConfigMap {}, this deploy seems to add a credential in plain text, which Confman's viewers can \
             read and its history keeps. Move it to a Secret, and rotate it",
            list_keys(&keys),
            stored.name_any()
        )
    })
}

fn describe_conflicts(name: &str, conflicts: &Conflicts) -> Vec<String> {
    const MAX_QUOTED_FILES: usize = 3;
    let mut notes = Vec::new();
    if !conflicts.replaced.is_empty() {
        let keys = list_keys(&conflicts.replaced);
        let mut note =
            format!("In {keys} of ConfigMap {name}, this deploy replaces lines that were changed through Confman");
        let quoted = conflicts.lost_lines.iter().filter(|lines| !lines.is_empty());
        let quoted: Vec<_> = quoted.take(MAX_QUOTED_FILES).map(String::as_str).collect();
        if !quoted.is_empty() {
            note = format!("{note}: {}", quoted.join("; "));
        }
        notes.push(note);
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

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;
    use crate::admission::config_map::plan::{Owner, Planned, plan};

    fn manifest(data: &Value) -> ConfigMap {
        from_value(json!({"metadata": {"name": "web"}, "data": data})).expect("a ConfigMap")
    }

    #[test]
    fn deploy_warns_only_of_a_new_credential_and_quotes_none() {
        let projections = json!([{"configMapName": "web", "format": "keys", "folder": "web", "acceptDeploys": true}]);
        let owner = json!({"metadata": {"name": "shop"}, "status": {"projections": projections},
            "spec": {"clusterRef": {"name": "demo"}, "path": "/shop", "projections": projections}});
        let owner: ConfigNamespace = from_value(owner).expect("a namespace");
        let mut stored = manifest(&json!({"app.yaml": "password: hunter2\nport: 80\n"}));
        adoption::adopt(&mut stored, "shop");
        Deploys::read(&stored).expect("it is readable").store(&mut stored);
        let attempted = manifest(&json!({"app.yaml": "password: hunter2\nport: 81\n", "DB_PASSWORD": "hunter3"}));
        let attempt = Attempt {
            stored: &stored,
            attempted: &attempted,
            manager: "helm",
            user: "ci",
            is_dry_run: false,
        };
        let Planned::NewDeploy(deploy) = plan(attempt, Owner::Found(&owner)) else {
            unreachable!("it has an edit")
        };
        let merged = deploy.merge(Err("it has no workload".to_owned()), Timestamp::UNIX_EPOCH);
        let warning = merged.admit().warning.expect("a warning");
        assert!(warning.starts_with("In DB_PASSWORD of ConfigMap web,"), "{warning}");
        assert!(!warning.contains("hunter"), "{warning}");
    }
}
