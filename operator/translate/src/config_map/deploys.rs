//! What an adopted `ConfigMap` remembers of its deploys, and how each deploy changes its content (docs/adr/0047).
//!
//! A deploy's *manifest* is the files that Helm, Argo CD, Flux or kubectl sent, and its `Edit` is what it changes. The
//! *content* is the files that the `ConfigMap` has now. These can differ from the manifest by changes made through
//! Confman: permanent ones, such as a hotfix, and temporary ones.
//!
//! A deploy is *pending* while it is kept out of the content, as for its canary. It counts as staged once it may have
//! been published for the nodes' rollout, and *unrecorded* if the content has it but the nodes do not. If its file also
//! has a temporary value, the stages test both together, as a trial.
//!
//! The content is always the published values with the unrecorded deploys merged in. A deploy is merged into the
//! permanent values, and wins a conflict there. Temporary values and later changes win over it.
//!
//! The fields of `Deploys` are private, and each change of them is an [`Event`].
//!
//! `Files` maps each key to the digest of its file, and an `Edit` has the digests before and after for each changed
//! key. `known` has the files themselves. `known.merge(edit, target, winner)` makes the edit in the target line by
//! line, and `winner` says whose lines stay in a conflict. It adds the result to `known`, which is why many methods
//! that only answer a question take `&mut self`.

pub(crate) mod baseline;
pub(crate) mod edits;
mod encoding;
mod events;
mod files;
pub mod helm;
mod manifest;
pub(crate) mod note;
pub(crate) mod report;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use confman_api::deploy::{DeployRequest, DeployVerdict, DeployedFile};
use confman_api::digest::Digest;
use confman_api::ids::NamespacePath;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::ConfigMap;
use serde::{Deserialize, Serialize};

pub(crate) use self::encoding::restore_helm_signal;
pub use self::encoding::{DEPLOYS_ANNOTATION, Stored, Unreadable};
pub use self::events::Event;
pub use self::files::Content;
use self::files::{Edit, Files, KnownFiles, Patch, Winner, edit_between, join};
pub use self::manifest::{Update, is_deployer};
pub use self::note::PENDING_ANNOTATION;
use super::copies::CopyKind;
use crate::text::short_digest;

/// Beyond this, two unrecorded deploys become one.
const MAX_UNRECORDED: usize = 8;
/// An edit whose rollout has been blocked for this long passes without it.
const MAX_BLOCK: SignedDuration = SignedDuration::from_mins(2);

/// The state that is kept in the annotation `confman.io/deploys`.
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
    /// The time of a deploy that no rollout delivers, until the operator has restarted the pods for it.
    restarting_since: Option<Timestamp>,
    /// Why the rollout of the pending or baking deploy does not go on.
    block: Option<Block>,
    #[serde(flatten)]
    helm: helm::Signal,
    /// Identifies the last manifest of a client-side apply that was seen while a deploy is pending.
    last_applied: Option<Digest>,
    known: KnownFiles,
    /// Further known files, until their bases are read.
    patches: Vec<Patch>,
    /// The files that the `ConfigMap` has, or is about to get. They are read from it, and not kept in the annotation.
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
    /// Whether it has been undone. Only a canary or a later deploy then releases it, and no restart or block does.
    pub has_failed: bool,
    /// Identifies the pod templates and all files of its workloads, as its canary has tested them.
    pub tried: Option<Digest>,
    /// If its writer has started from the content, what it does to that. Such a deploy is never pending.
    #[serde(skip)]
    hand_edit: Option<Edit>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Block {
    since: Timestamp,
    cause: String,
}

impl Block {
    fn end(&self) -> Timestamp {
        self.since.saturating_add(MAX_BLOCK).unwrap_or(self.since)
    }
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
    /// The files that it has staged with temporary values in them. The nodes cannot keep those, so such a trial is withdrawn
    /// after its stages.
    #[serde(default)]
    trial: Files,
}

impl Staged {
    const fn new(deploy: Deploy) -> Self {
        Self {
            deploy,
            manifest_before: None,
            trial: Files::new(),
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
    #[serde(default)]
    pub is_by_hand: bool,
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
    /// The lines that are lost in each of those keys, quoted. Empty if they are not known.
    pub lost_lines: Vec<String>,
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
            has_other_readers: None,
        }
    }
}

fn new_id(source: &impl Serialize, at: Timestamp) -> String {
    short_digest(&Digest::of_canonical(&(source, at.to_string())).to_string())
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

    /// Whether the pending deploy is staged together with temporary values.
    pub(crate) fn is_on_trial(&self) -> bool {
        self.is_pending_staged() && self.staged.iter().any(|staged| !staged.trial.is_empty())
    }

    /// Returns the cause of a block that has lasted for too long.
    pub fn find_lasting_block(&self, now: Timestamp) -> Option<String> {
        let block = self.block.as_ref().filter(|block| now >= block.end())?;
        Some(block.cause.clone())
    }

    pub const fn is_blocked(&self) -> bool {
        self.block.is_some()
    }

    /// Identifies the permanent values as they would be with the pending deploy.
    pub fn wanted_digest(&mut self) -> Digest {
        Digest::of_canonical(&match self.pending.clone() {
            Some(pending) => self.outcome(&pending).permanent,
            None => self.permanent(),
        })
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

    /// The content without its temporary values.
    fn permanent(&self) -> Files {
        let mut permanent = self.content.clone();
        for (key, change) in &self.temporary {
            files::set_file(&mut permanent, key, change.before.as_ref());
        }
        permanent
    }

    /// The files with which a new manifest is compared: the last manifest, or the permanent values if that is unknown.
    fn base(&self) -> Files {
        self.manifest.clone().unwrap_or_else(|| self.permanent())
    }

    /// Turns `update` into a deploy, and lists its conflicts. The deploy takes effect only through an `Event`.
    ///
    /// A manifest is compared with the last one that reached the content, so its edit includes that of a pending
    /// deploy, which it would replace.
    pub fn prepare(&mut self, update: &Update, user: Option<String>, at: Timestamp) -> (Deploy, Conflicts) {
        let (base, permanent) = (self.base(), self.permanent());
        let (edit, manifest) = match &update.hand_edit {
            Some(edit) => (edit.clone(), self.known.merge(edit, &base, Winner::Edit).files),
            None => (edit_between(&base, &update.manifest), update.manifest.clone()),
        };
        let merged = self.known.merge(&edit, &permanent, Winner::Edit);

        let id = new_id(&(&update.config_map, &manifest), at);
        let deploy = Deploy {
            // Pods may already refer to the copy of the pending deploy, so its name stays.
            copy_id: self.pending.as_ref().map_or(&id, |pending| &pending.copy_id).clone(),
            edit: edit_between(&permanent, &merged.files),
            templates: BTreeMap::new(),
            phase: Phase::Waiting(None),
            has_failed: false,
            tried: None,
            hand_edit: update.hand_edit.clone(),
            id,
            user,
            at,
            manifest,
        };

        let content = self.outcome(&deploy).content;
        // A hand edit starts from the content, so the merges above do not show what it overwrites. It has replaced a
        // hotfix if making that hotfix again would change the result.
        let (replaced, kept): (Vec<String>, Vec<String>) = if update.is_by_hand() {
            let hotfixes = edit_between(&base, &permanent);
            let with_hotfixes = self.known.merge(&hotfixes, &merged.files, Winner::Edit).files;
            let is_overridden =
                |(key, change): &(String, files::Change)| content.files.get(key) != change.after.as_ref();
            (
                edit_between(&merged.files, &with_hotfixes).into_keys().collect(),
                edit.into_iter().filter(is_overridden).map(|(key, _)| key).collect(),
            )
        } else {
            (merged.conflicts, content.conflicts)
        };

        let describe_loss = |key: &String| self.known.describe_loss(key, [&base, &permanent, &merged.files]);
        let conflicts = Conflicts {
            lost_lines: replaced.iter().map(describe_loss).collect(),
            replaced,
            kept,
        };
        (deploy, conflicts)
    }

    /// Returns `pending` on top of a later `hand_edit`, which wins over it and leads to the values `permanent`.
    fn rebase(&mut self, mut pending: Deploy, hand_edit: &Edit, permanent: &Files) -> Deploy {
        let wanted = self.outcome(&pending).permanent;
        if hand_edit.keys().any(|key| pending.edit.contains_key(key)) {
            // The nodes may have published the old edit, which would win over the hand edit. Under a new ID, that one
            // is withdrawn and the deploy is staged again.
            pending.id = new_id(&(&pending.id, hand_edit), pending.at);
            if pending.phase == Phase::RollingOut {
                pending.phase = Phase::Waiting(None);
            }
        }
        Deploy {
            edit: edit_between(permanent, &self.known.merge(hand_edit, &wanted, Winner::Edit).files),
            manifest: self.known.merge(hand_edit, &pending.manifest, Winner::Edit).files,
            ..pending
        }
    }

    /// Merges `deploy` into the present permanent values, and that difference into the content, where temporary values
    /// win. The resulting edit is empty if the permanent values have the deploy already.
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

    /// Returns what `deploy` does to the published files. It keeps the values of those that are `temporary` there.
    fn edit_to_stage(&mut self, deploy: &Deploy, temporary: &Files) -> Edit {
        let Outcome { mut edit, content, .. } = self.outcome(deploy);
        for (key, change) in edit.iter_mut().filter(|(key, _)| temporary.contains_key(*key)) {
            change.before = temporary.get(key).cloned();
            change.after = content.files.get(key).cloned();
        }
        edit.retain(|_, change| change.before != change.after);
        edit
    }

    /// Builds the request that publishes `deploy`, ahead of its canary. `temporary` has the published files that are
    /// temporary values.
    pub fn to_request(
        &mut self,
        deploy: &Deploy,
        temporary: Content,
        namespace: NamespacePath,
        config_map: String,
    ) -> DeployRequest {
        let temporary = self.known.add(temporary);
        let edit = self.edit_to_stage(deploy, &temporary);
        DeployRequest {
            namespace,
            config_map,
            id: deploy.id.clone(),
            user: deploy.user.clone(),
            files: self.to_deployed(&edit),
            is_applied: false,
            has_other_readers: None,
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

    /// Whether an unrecorded deploy has changed a file of `deploy`, and must be recorded before that can be staged.
    /// Files in `temporary` do not count, since nothing can be recorded in them yet.
    pub fn awaits_record(&self, deploy: &Deploy, temporary: &Content) -> bool {
        let mut keys = self.unrecorded.iter().flat_map(|found| found.edit.keys());
        keys.any(|key| deploy.edit.contains_key(key) && !temporary.contains_key(key))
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
    ///
    /// There are two cases. If the content has the deploy already, it came through the nodes, and a staged one begins
    /// its bake. Otherwise the content changes here, and the deploy is unrecorded until the nodes have it. `pods`
    /// matters only then.
    fn apply(&mut self, deploy: Deploy, pods: Pods) {
        let mut outcome = self.outcome(&deploy);
        let base = self.base();
        let staged = self.staged.as_mut().filter(|staged| staged.deploy.id == deploy.id);
        // The nodes will lose a trial, even if the content has it from them.
        let is_trial = staged.iter().any(|staged| !staged.trial.is_empty());
        if is_trial && outcome.edit.is_empty() {
            outcome.edit.clone_from(&deploy.edit);
        }

        let baking = staged.filter(|_| outcome.edit.is_empty());
        // In both of these cases, a rollout has restarted the pods for the deploy. A later rollback must know that.
        let restarted_templates = (baking.is_some() || is_trial).then(|| deploy.workloads_digest());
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

        let is_by_hand = deploy.hand_edit.is_some();
        // A manifest ends the pending deploy. A hand edit leaves it pending, on top of the new content.
        let beside = self.pending.take().zip(deploy.hand_edit);
        self.pending = beside.map(|(pending, edit)| self.rebase(pending, &edit, &outcome.permanent));
        self.block = None;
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
                is_by_hand,
            });
        }

        // This deploy builds on the one that is baking.
        self.keep_baking_deploy();
        self.add_unrecorded(Unrecorded {
            id: deploy.id,
            user: deploy.user,
            edit: outcome.edit,
        });
    }

    /// Keeps the deploy that is baking from being undone, by making it unrecorded. It is then merged into the content
    /// even if the nodes take it back.
    fn keep_baking_deploy(&mut self) {
        if let Some(staged) = self.staged.take_if(|staged| staged.is_baking()) {
            let Deploy { id, user, edit, .. } = staged.deploy;
            self.add_unrecorded(Unrecorded { id, user, edit });
        }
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
        self.join_unrecorded(self.unrecorded.windows(2).position(is_seamless).unwrap_or(0));
    }

    /// Makes one deploy of that at `position` and the next.
    fn join_unrecorded(&mut self, position: usize) {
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

    /// Merges the unrecorded deploys into the published `files`, oldest first. The published lines win a conflict.
    fn merge_unrecorded(&mut self, mut files: Files) -> Files {
        for deploy in &self.unrecorded {
            // Without the file from before a deploy there is no merge, and the deploy must not be lost.
            let is_known = |change: &files::Change| change.before.iter().all(|id| self.known.get(Some(id)).is_some());
            let (mergeable, whole): (Edit, Edit) = deploy.edit.clone().into_iter().partition(|(_, it)| is_known(it));
            files = self.known.merge(&mergeable, &files, Winner::Target).files;
            files = self.known.merge(&whole, &files, Winner::Edit).files;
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
