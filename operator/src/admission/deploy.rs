//! Admission for a `ConfigMap` that accepts deploys: merges what the manifest has changed, and denies what a rule forbids.
//!
//! It publishes nothing, since anyone can call the webhook. The operator acts on what Kubernetes has stored.

mod canary;
pub(super) mod pods;

use std::time::Duration;

use confman_api::deploy::DeployVerdict;
use confman_crds::ConfigNamespace;
use confman_translate::adoption::deploys::{Conflicts, Deploy, Deploys, Phase, Stored, Update};
use confman_translate::adoption::{self, IGNORED_ANNOTATION, list_keys};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::PostParams;
use kube::{Api, ResourceExt as _};
use tokio::time::timeout;

use self::canary::Surroundings;
use super::review::{AdmissionRequest, Denial};
use super::state::Admission;
use super::{nodes, refusals};
use crate::deploy::templates::{Progress, Users};
use crate::deploy::{self, write_copy};

/// For each round of calls to the API server. After ten seconds in all, it would let the update pass unmerged.
const STEP_TIMEOUT: Duration = Duration::from_secs(2);

/// One update of a `ConfigMap` that accepts deploys.
pub(super) struct Review<'a> {
    pub admission: &'a Admission,
    pub request: &'a AdmissionRequest<'a>,
    pub owner: &'a ConfigNamespace,
    pub stored: &'a ConfigMap,
    pub attempted: &'a ConfigMap,
    /// Whether the `ConfigMap` is paused or held, so that the nodes have no say in its content.
    pub is_detached: bool,
}

impl Review<'_> {
    /// Gives `admitted` its content and the state of its deploys, and returns the warning.
    pub(super) async fn admit(&self, admitted: &mut ConfigMap) -> Result<Option<String>, Denial> {
        if deploy::is_overwritten(self.stored) {
            // The operator has yet to merge an update that admission missed, and merges this one with it.
            admitted.data.clone_from(&self.attempted.data);
            admitted.binary_data.clone_from(&self.attempted.binary_data);
            return Ok(None);
        }
        let mut deploys = Deploys::read(self.stored);
        let manager = self.request.options["fieldManager"].as_str().unwrap_or_default();
        let Some(update) = deploys.interpret(&self.stored.metadata, self.attempted, manager) else {
            deploys.write(admitted);
            return Ok(None);
        };
        admitted.annotations_mut().remove(IGNORED_ANNOTATION);
        let notes = if update.is_repeat {
            Vec::from_iter(self.describe_repeat(&deploys))
        } else {
            self.admit_new(&mut deploys, &update, admitted).await?
        };
        deploy::store(&mut deploys, admitted);
        refusals::forget(&self.admission.lookup, self.request).await;
        Ok((!notes.is_empty()).then(|| notes.join(". ")))
    }

    fn describe_repeat(&self, deploys: &Deploys) -> Option<String> {
        if let Some(pending) = &deploys.pending {
            let status = adoption::deploy_status(&self.stored.metadata)?;
            return matches!(pending.phase, Phase::Undone(_)).then_some(status.message);
        }
        let differs = adoption::entries(self.stored) != adoption::entries(self.attempted);
        differs.then(|| {
            format!(
                "ConfigMap {} keeps the changes that were made through Confman",
                self.request.name
            )
        })
    }

    async fn admit_new(
        &self,
        deploys: &mut Deploys,
        update: &Update,
        admitted: &ConfigMap,
    ) -> Result<Vec<String>, Denial> {
        let name = &self.request.name;
        let (surroundings, is_genuine) = tokio::join!(self.observe(), self.is_genuine());
        deploys.settle();
        if let Ok(surroundings) = &surroundings
            && let Some(earlier) = deploys.pending.clone()
            && Users::of(name, &surroundings.users).progress(&earlier) == Progress::Finished
        {
            deploys.finish(earlier);
        }
        let user = self.request.user_info.username.clone();
        let (deploy, conflicts) = deploys.prepare(update, Some(user), Timestamp::now());
        let mut notes = describe_conflicts(name, &conflicts);
        if deploys.is_in_effect(&deploy) {
            deploys.finish(deploy);
        } else {
            let is_checked = is_genuine && !self.is_detached && self.check_rules(deploys, &deploy, &mut notes).await?;
            let postponed = match surroundings {
                Ok(surroundings) if is_checked => {
                    self.postpone(deploys, &deploy, update, &surroundings, admitted).await
                }
                Ok(_) => Err("Confman's nodes do not answer".to_owned()),
                Err(cause) => Err(cause),
            };
            if let Err(cause) = postponed {
                notes.push(format!("ConfigMap {name} changes at once, without a canary: {cause}"));
                deploys.let_through(deploy);
            } else if deploys.cannot_be_staged(&deploy) {
                notes.push(format!(
                    "ConfigMap {name} gets no canary, because a temporary value or a refused deploy is in the same file"
                ));
            }
        }
        if is_genuine && !self.request.dry_run {
            let client = self.admission.lookup.client.clone();
            tokio::spawn(pods::refresh_copies_soon(
                client,
                self.request.namespace.clone(),
                name.clone(),
            ));
        }
        if self.is_detached && update.is_by_hand() {
            deploys.keep_content_of(self.attempted);
        }
        Ok(notes)
    }

    fn config_maps(&self) -> Api<ConfigMap> {
        Api::namespaced(self.admission.lookup.client.clone(), &self.request.namespace)
    }

    /// Whether the caller knows the stored `ConfigMap`. One who calls the webhook directly must otherwise learn nothing of its rules.
    async fn is_genuine(&self) -> bool {
        let found = timeout(STEP_TIMEOUT, self.config_maps().get_metadata(&self.request.name)).await;
        matches!(found, Ok(Ok(map)) if map.uid() == self.stored.uid())
    }

    /// Reads what decides on a canary, or returns why there can be none.
    async fn observe(&self) -> Result<Surroundings, String> {
        if self.is_detached {
            return Err("it is paused or held".to_owned());
        }
        let read = Box::pin(Surroundings::read(&self.admission.lookup, self.request));
        timeout(STEP_TIMEOUT, read)
            .await
            .unwrap_or_else(|_| Err("its workloads could not be listed in time".to_owned()))
    }

    /// Denies `deploy` if a rule forbids it, and otherwise returns whether the nodes have answered.
    async fn check_rules(
        &self,
        deploys: &mut Deploys,
        deploy: &Deploy,
        notes: &mut Vec<String>,
    ) -> Result<bool, Denial> {
        let name = &self.request.name;
        let Ok(path) = confman_translate::namespace_path(&self.owner.spec) else {
            return Ok(false);
        };
        let request = deploy::to_request(path, name.clone(), deploy, deploys.files_of(deploy));
        let cause = match Box::pin(nodes::check_deploy(self.admission, self.owner, &request)).await {
            None => return Ok(false),
            Some(DeployVerdict::AcceptedWithWarning { warning }) => {
                notes.push(warning);
                return Ok(true);
            }
            Some(DeployVerdict::Accepted | DeployVerdict::Waiting { .. }) => return Ok(true),
            Some(DeployVerdict::Frozen { .. }) if deploys.is_rollback(deploy) => return Ok(true),
            Some(DeployVerdict::Frozen { cause } | DeployVerdict::Refused { cause }) => cause,
        };
        refusals::remember(&self.admission.lookup, self.request, &cause).await;
        Err(Denial::forbidden(format!(
            "Confman refuses the new content of ConfigMap {name}: {cause}"
        )))
    }

    /// Makes `deploy` pending, so that the `ConfigMap` keeps its content, or returns why that could do harm.
    async fn postpone(
        &self,
        deploys: &mut Deploys,
        deploy: &Deploy,
        update: &Update,
        surroundings: &Surroundings,
        admitted: &ConfigMap,
    ) -> Result<(), String> {
        if deploy.removes_key() && !update.lists_keys {
            return Err("with this deployer, a pending removal of a key looks the same as its rollback".to_owned());
        }
        let mut pending = deploy.clone();
        surroundings.note_templates(self.owner, &self.request.name, deploys.pending.as_ref(), &mut pending)?;
        let (mut postponed, mut map) = (deploys.clone(), admitted.clone());
        postponed.pending = Some(pending);
        if deploy::store(&mut postponed, &mut map) != Stored::Everything {
            return Err("the changed files are too large for an annotation".to_owned());
        }
        let copy = deploy::copy_name(&map, deploy);
        let api = self.config_maps();
        let dry_run = PostParams {
            dry_run: true,
            ..PostParams::default()
        };
        if let Ok(Err(kube::Error::Api(status))) =
            timeout(STEP_TIMEOUT, write_copy(&api, &map, &copy, None, &dry_run)).await
            && status.code != 409
        {
            return Err(format!("a copy of it cannot be created: {}", status.message));
        }
        *deploys = postponed;
        Ok(())
    }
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
