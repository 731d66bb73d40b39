//! What an adopted `ConfigMap` remembers of its deploys, and how each deploy changes its content (docs/adr/0047).
//!
//! The content is always the published values with the unrecorded deploys merged in. A deploy is merged into the permanent
//! values, and wins there. Temporary values and later changes win over it.
//!
//! Its fields are private, and each change of them is an [`Event`].

pub(crate) mod baseline;
pub(crate) mod edits;
mod encoding;
mod events;
mod files;
mod manifest;
pub(crate) mod report;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use confman_api::deploy::{DeployRequest, DeployVerdict, DeployedFile};
use confman_api::digest::Digest;
use confman_api::ids::NamespacePath;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use serde::{Deserialize, Serialize};

pub(crate) use self::encoding::restore_helm_annotation;
pub use self::encoding::{DEPLOYS_ANNOTATION, Stored, Unreadable};
pub use self::events::Event;
pub use self::files::Content;
use self::files::{Edit, Files, KnownFiles, Winner, edit_between, join};
pub use self::manifest::Update;
use super::copies::CopyKind;
use crate::text::short_digest;

/// Beyond this, two unrecorded deploys become one.
const MAX_UNRECORDED: usize = 8;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Deploys {
    /// The last manifest whose edits have reached the content. It is the base of the next merge.
    manifest: Option<Files>,
    /// Whether the projection accepts deploys, for when its `ConfigNamespace` cannot be read.
    is_accepted: bool,
    previous: Option<Previous>,
    /// Leads from the permanent values to the content.
    temporary: Edit,
    /// Leads from `manifest` to a newer one that was ignored.
    ignored: Edit,
    /// The newest deploy, while the content lacks it.
    pending: Option<Deploy>,
    staged: Option<Staged>,
    unrecorded: Vec<Unrecorded>,
    /// Why the nodes have not recorded the unrecorded deploys.
    obstacle: Option<Obstacle>,
    /// The last deploy that reached the content as in plain Kubernetes, and so must restart nothing.
    applied: Option<Applied>,
    /// The time of a rollback, until the operator has restarted the pods for it.
    restarting_since: Option<Timestamp>,
    /// The value of an annotation of Helm, while the `ConfigMap` goes without it.
    helm_namespace: Option<String>,
    /// Identifies the last manifest of a client-side apply that was seen while a deploy is pending.
    last_applied: Option<Digest>,
    known: KnownFiles,
    #[serde(skip)]
    content: Files,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Deploy {
    pub id: String,
    pub user: Option<String>,
    pub at: Timestamp,
    manifest: Files,
    /// Its edit of the permanent values, as they were at its time.
    edit: Edit,
    /// The ID in the name of the copy that pods of new templates get.
    pub copy_id: String,
    /// The pod templates from before it.
    pub templates: Templates,
    pub phase: Phase,
    /// Whether it has been undone once.
    pub has_failed: bool,
}

/// By the kind and name of their workload.
pub type Templates = BTreeMap<String, Template>;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Template {
    /// Identifies the workload and its template, without what only forces a restart.
    pub digest: String,
    /// Also covers the restarts that the operator has not caused.
    pub digest_with_restarts: String,
    /// The hash labels of its pods.
    pub revisions: BTreeSet<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// It is not published, and no pod template has changed.
    Waiting(Option<Obstacle>),
    RollingOut,
    /// Kubernetes replaces pods for a new template.
    Updating,
    Undone(String),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Obstacle {
    /// It ends by itself.
    Temporary(String),
    Refusal(String),
}

impl Obstacle {
    /// Returns `None` if the nodes have published the deploy.
    pub fn of(verdict: DeployVerdict) -> Option<Self> {
        match verdict {
            DeployVerdict::Accepted | DeployVerdict::AcceptedWithWarning { .. } => None,
            DeployVerdict::Waiting { cause } | DeployVerdict::Frozen { cause } => Some(Self::Temporary(cause)),
            DeployVerdict::Refused { cause } => Some(Self::Refusal(cause)),
        }
    }
}

/// A deploy that the nodes' rollout may have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Staged {
    deploy: Deploy,
    /// Set during its bake, in which the content has it.
    manifest_before: Option<Files>,
}

impl Staged {
    const fn new(deploy: Deploy) -> Self {
        Self {
            deploy,
            manifest_before: None,
        }
    }

    const fn is_baking(&self) -> bool {
        self.manifest_before.is_some()
    }
}

/// A deploy that the content has, and the nodes lack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Unrecorded {
    id: String,
    user: Option<String>,
    edit: Edit,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Applied {
    pub id: String,
    pub at: Timestamp,
}

/// The manifest to which a rollback would return.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Previous {
    manifest: Digest,
    /// Identifies the pod templates that ran on it, if a rollout has restarted them since.
    restarted_templates: Option<Digest>,
}

/// What the operator does to the pods when a deploy reaches the content without a rollout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Pods {
    Keep,
    Restart,
}

/// The keys in which a deploy conflicts with changes that were made through Confman.
#[derive(Clone, Debug, Default)]
pub struct Conflicts {
    /// The deploy's lines replace them.
    pub replaced: Vec<String>,
    /// They are temporary, and stay until they end.
    pub kept: Vec<String>,
}

/// What a deploy would do if it reached the content now.
struct Outcome {
    edit: Edit,
    permanent: Files,
    content: files::Merged,
}

/// The unrecorded deploys, as one change of the published values.
pub struct Record {
    pub id: String,
    pub user: Option<String>,
    pub files: BTreeMap<String, DeployedFile>,
}

impl Record {
    pub fn into_request(self, namespace: NamespacePath, config_map: String) -> DeployRequest {
        DeployRequest {
            namespace,
            config_map,
            id: self.id,
            user: self.user,
            files: self.files,
            is_applied: true,
        }
    }
}

impl Deploy {
    /// Names the copy of `config_map` that the pods of new templates get.
    pub fn copy_name(&self, config_map: &str) -> String {
        CopyKind::Deploy.name(config_map, &self.copy_id)
    }

    pub fn removes_key(&self) -> bool {
        self.edit.values().any(|change| change.after.is_none())
    }

    fn workloads_digest(&self) -> Digest {
        let workloads = self
            .templates
            .values()
            .filter(|template| !template.revisions.is_empty());
        Digest::of_canonical(&workloads.map(|template| &template.digest).collect::<Vec<_>>())
    }
}

impl Deploys {
    pub const fn is_accepted(&self) -> bool {
        self.is_accepted
    }

    pub const fn pending(&self) -> Option<&Deploy> {
        self.pending.as_ref()
    }

    /// The ID of the deploy that the nodes' rollout may have.
    pub fn staged_id(&self) -> Option<&str> {
        self.staged.as_ref().map(|staged| staged.deploy.id.as_str())
    }

    pub fn is_baking(&self) -> bool {
        self.staged.as_ref().is_some_and(Staged::is_baking)
    }

    /// Whether the rollout of the staged deploy decides on the pending one.
    pub fn is_pending_staged(&self) -> bool {
        let mut pending = self.pending.iter().filter(|pending| pending.phase != Phase::Updating);
        pending.any(|pending| Some(pending.id.as_str()) == self.staged_id())
    }

    pub const fn is_record_delayed(&self) -> bool {
        self.obstacle.is_some()
    }

    pub const fn applied(&self) -> Option<&Applied> {
        self.applied.as_ref()
    }

    pub const fn restarting_since(&self) -> Option<Timestamp> {
        self.restarting_since
    }

    fn permanent(&self) -> Files {
        let mut permanent = self.content.clone();
        for (key, change) in &self.temporary {
            files::set_file(&mut permanent, key, change.before.as_ref());
        }
        permanent
    }

    fn base(&self) -> Files {
        self.manifest.clone().unwrap_or_else(|| self.permanent())
    }

    /// Turns `update` into a deploy, which would replace the pending one.
    pub fn prepare(&mut self, update: &Update, user: Option<String>, at: Timestamp) -> (Deploy, Conflicts) {
        let (base, permanent) = (self.base(), self.permanent());
        let (merged, manifest) = match &update.hand_edit {
            Some(edit) => self.add_hand_edit(edit),
            None => (
                self.known
                    .merge(&edit_between(&base, &update.manifest), &permanent, Winner::Edit),
                update.manifest.clone(),
            ),
        };
        let id = short_digest(&Digest::of_canonical(&(&update.config_map, &manifest, at.to_string())).to_string());
        let deploy = Deploy {
            copy_id: self.pending.as_ref().map_or(&id, |pending| &pending.copy_id).clone(),
            edit: edit_between(&permanent, &merged.files),
            templates: BTreeMap::new(),
            phase: Phase::Waiting(None),
            has_failed: false,
            id,
            user,
            at,
            manifest,
        };
        let conflicts = Conflicts {
            replaced: merged.conflicts,
            kept: self.outcome(&deploy).content.conflicts,
        };
        (deploy, conflicts)
    }

    /// Returns the permanent values and the manifest with `edit`, which adds to a deploy that is on its way.
    fn add_hand_edit(&mut self, edit: &Edit) -> (files::Merged, Files) {
        let (permanent, manifest) = match self.pending.clone() {
            Some(pending) if !matches!(pending.phase, Phase::Undone(_)) => {
                (self.outcome(&pending).permanent, pending.manifest)
            }
            Some(_) | None => (self.permanent(), self.base()),
        };
        (
            self.known.merge(edit, &permanent, Winner::Edit),
            self.known.merge(edit, &manifest, Winner::Edit).files,
        )
    }

    fn outcome(&mut self, deploy: &Deploy) -> Outcome {
        // A change of the lines of a failed deploy is probably its fix.
        let winner = if deploy.has_failed {
            Winner::Target
        } else {
            Winner::Edit
        };
        let before = self.permanent();
        let permanent = self.known.merge(&deploy.edit, &before, winner).files;
        let edit = edit_between(&before, &permanent);
        Outcome {
            content: self.known.merge(&edit, &self.content, Winner::Target),
            edit,
            permanent,
        }
    }

    pub fn is_in_effect(&mut self, deploy: &Deploy) -> bool {
        self.outcome(deploy).edit.is_empty()
    }

    /// Gives `map` the content that `deploy` would lead to.
    pub fn fill_with(&mut self, deploy: &Deploy, map: &mut ConfigMap) {
        let files = self.outcome(deploy).content.files;
        files::set_content(map, self.known.content(&files));
    }

    /// Gives `map` the content.
    pub fn fill(&self, map: &mut ConfigMap) {
        files::set_content(map, self.known.content(&self.content));
    }

    /// Builds the request that publishes `deploy`, ahead of its canary.
    pub fn to_request(&mut self, deploy: &Deploy, namespace: NamespacePath, config_map: String) -> DeployRequest {
        let edit = self.outcome(deploy).edit;
        DeployRequest {
            namespace,
            config_map,
            id: deploy.id.clone(),
            user: deploy.user.clone(),
            files: self.to_deployed(&edit),
            is_applied: false,
        }
    }

    fn to_deployed(&self, edit: &Edit) -> BTreeMap<String, DeployedFile> {
        let mut deployed = BTreeMap::new();
        for (key, change) in edit {
            let file = DeployedFile {
                before: self.known.get(change.before.as_ref()).map(files::digest_of),
                content: self.known.get(change.after.as_ref()).cloned(),
            };
            deployed.insert(key.clone(), file);
        }
        deployed
    }

    /// Whether a file of `deploy` differs from its published permanent value for an unknown time, so that no stage could
    /// test it.
    pub fn cannot_be_staged(&self, deploy: &Deploy) -> bool {
        let is_refused = matches!(self.obstacle, Some(Obstacle::Refusal(_)));
        (is_refused && self.overlaps_unrecorded(deploy))
            || self.temporary.keys().any(|key| deploy.edit.contains_key(key))
    }

    pub fn overlaps_unrecorded(&self, deploy: &Deploy) -> bool {
        let mut keys = self.unrecorded.iter().flat_map(|found| found.edit.keys());
        keys.any(|key| deploy.edit.contains_key(key))
    }

    pub fn is_rollback(&self, deploy: &Deploy) -> bool {
        let digest = Digest::of_canonical(&deploy.manifest);
        self.previous.iter().any(|previous| previous.manifest == digest)
    }

    /// Whether `deploy` is a rollback that needs no canary. Restarting other templates than ran on its content does need one.
    pub fn is_safe_rollback(&self, deploy: &Deploy) -> bool {
        let mut restarted = self.previous.iter().flat_map(|previous| &previous.restarted_templates);
        self.is_rollback(deploy) && restarted.all(|templates| *templates == deploy.workloads_digest())
    }

    /// Whether `deploy` rolls back one for which a rollout has restarted the pods, which plain Kubernetes would not have done.
    fn undoes_restart(&self, deploy: &Deploy) -> bool {
        self.is_rollback(deploy)
            && self
                .previous
                .iter()
                .any(|previous| previous.restarted_templates.is_some())
    }

    /// Makes `deploy` the last one, and merges into the content whatever that still lacks of it.
    fn apply(&mut self, deploy: Deploy, pods: Pods) {
        let outcome = self.outcome(&deploy);
        let base = self.base();
        let staged = self.staged.as_mut().filter(|staged| staged.deploy.id == deploy.id);
        let baking = staged.filter(|_| outcome.edit.is_empty());
        let restarted_templates = baking.is_some().then(|| deploy.workloads_digest());
        if let Some(baking) = baking {
            baking.manifest_before = Some(base.clone());
        }
        if self.is_rollback(&deploy) {
            // What was rolled back may be bad, so deploying it again is no rollback.
            self.previous = None;
        } else if deploy.manifest != base {
            self.previous = Some(Previous {
                manifest: Digest::of_canonical(&base),
                restarted_templates,
            });
        }
        self.pending = None;
        self.ignored.clear();
        self.manifest = Some(deploy.manifest);
        if outcome.edit.is_empty() {
            return;
        }
        self.content = outcome.content.files;
        self.temporary = edit_between(&outcome.permanent, &self.content);
        self.restarting_since = (pods == Pods::Restart).then_some(deploy.at);
        if pods == Pods::Keep {
            self.applied = Some(Applied {
                id: deploy.id.clone(),
                at: deploy.at,
            });
        }
        // This deploy builds on the one that is baking, which must therefore no longer be undone.
        if let Some(Staged {
            deploy: Deploy { id, user, edit, .. },
            ..
        }) = self.staged.take_if(|staged| staged.is_baking())
        {
            self.add_unrecorded(Unrecorded { id, user, edit });
        }
        self.add_unrecorded(Unrecorded {
            id: deploy.id,
            user: deploy.user,
            edit: outcome.edit,
        });
    }

    fn add_unrecorded(&mut self, newest: Unrecorded) {
        self.obstacle = None;
        self.unrecorded.push(newest);
        if self.unrecorded.len() <= MAX_UNRECORDED {
            return;
        }
        // Joining two deploys with a hotfix between them would let that hotfix win over the second.
        let is_seamless =
            |pair: &[Unrecorded]| matches!(pair, [first, second] if files::follows(&first.edit, &second.edit));
        let position = self.unrecorded.windows(2).position(is_seamless).unwrap_or(0);
        let earlier = self.unrecorded.remove(position);
        if let Some(next) = self.unrecorded.get_mut(position) {
            next.edit = join(&earlier.edit, &next.edit);
        }
    }

    pub const fn is_in_progress(&self) -> bool {
        self.pending.is_some() || self.staged.is_some() || self.restarting_since.is_some()
    }

    pub const fn has_unrecorded(&self) -> bool {
        !self.unrecorded.is_empty()
    }

    fn merge_unrecorded(&mut self, mut files: Files) -> Files {
        for deploy in &self.unrecorded {
            files = self.known.merge(&deploy.edit, &files, Winner::Target).files;
        }
        files
    }

    /// Returns `published` with the unrecorded deploys.
    pub fn with_unrecorded(&mut self, published: Content) -> Content {
        let files = self.known.add(published);
        let merged = self.merge_unrecorded(files);
        self.known.content(&merged)
    }

    /// Returns what the permanent values `published` lack of the unrecorded deploys, if anything.
    pub fn record_for(&mut self, published: Content) -> Option<Record> {
        let before = self.known.add(published);
        let edit = edit_between(&before, &self.merge_unrecorded(before.clone()));
        let newest = self.unrecorded.last().filter(|_| !edit.is_empty())?;
        let has_one_user = self.unrecorded.iter().all(|deploy| deploy.user == newest.user);
        Some(Record {
            // The nodes may know the deploy's own ID from a canary that was withdrawn.
            id: short_digest(&Digest::of_canonical(&(&newest.id, &edit)).to_string()),
            user: newest.user.clone().filter(|_| has_one_user),
            files: self.to_deployed(&edit),
        })
    }
}
