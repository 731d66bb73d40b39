//! Tells the pod templates that are new with a deploy from those that ran before it.
//!
//! One `helm upgrade` can change a file together with an image, and neither may work without the other. While the edit
//! is pending, the deploy therefore remembers the pod templates from before it. Pods of those keep the old content, and
//! pods of any other template get a copy with the edit. A *pod's revision* is the template hash in a pod's labels, such
//! as `pod-template-hash`.

use kube::ResourceExt as _;
use kube::api::{DynamicObject, ObjectMeta};

use super::copies::{CopyKind, stands_in_for};
use super::deploys::{Deploy, Phase, Template, Templates};
use crate::users::User;
use crate::workload::{Origin, Workload, template_digest, template_of};

/// Like [`Origin::of`], and tells the Jobs of a `CronJob` among `templates` from others.
fn origin_among<'a>(pod: &'a ObjectMeta, templates: &Templates) -> Option<Origin<'a>> {
    let origin = Origin::of(pod)?;
    let cron_job = origin.cron_job().filter(|it| templates.contains_key(&it.to_string()));
    Some(cron_job.unwrap_or(origin))
}

/// Returns the owner of `pod`, if it existed before `deploy`. Its template then decides whether the pod gets the deploy.
pub fn find_earlier_owner<'a>(deploy: &Deploy, pod: &'a ObjectMeta) -> Option<Origin<'a>> {
    origin_among(pod, &deploy.templates).filter(|origin| deploy.templates.contains_key(&origin.to_string()))
}

/// Whether the new `pod` must get `deploy`. `owner` is the object that [`find_earlier_owner`] names, as it is now.
pub fn reaches_pod(deploy: &Deploy, pod: &ObjectMeta, owner: Option<&DynamicObject>) -> bool {
    if let Some(origin) = find_earlier_owner(deploy, pod) {
        return owner.is_some_and(|owner| has_new_template(deploy, origin, owner));
    }
    // An undone edit still reaches the pods of a new workload, but no pod without a template hash, such as that of a
    // Helm hook.
    !matches!(deploy.phase, Phase::Undone(_)) || Origin::of(pod).is_some_and(|origin| origin.revision.is_some())
}

/// Whether a pod of `origin` is of a template that `owner` has got since `deploy`.
fn has_new_template(deploy: &Deploy, origin: Origin<'_>, owner: &DynamicObject) -> bool {
    let key = origin.to_string();
    // The pods of a workload that was created anew have the hash of the old ones.
    let is_same_workload = |old: &&Template| old.digest.starts_with(&uid_prefix(owner));
    let old = deploy.templates.get(&key).filter(is_same_workload);
    let mut old_revisions = old.into_iter().flat_map(|old| &old.revisions);
    has_changed(deploy, &key, owner) && !old_revisions.any(|old| Some(old) == origin.revision)
}

fn uid_prefix(owner: &DynamicObject) -> String {
    format!("{:.8}-", owner.uid().unwrap_or_default())
}

fn identify(owner: &DynamicObject) -> Template {
    let template = template_of(owner);
    Template {
        digest: uid_prefix(owner) + &template_digest::without_restarts(&template),
        digest_with_restarts: template_digest::with_restarts_by_others(&template),
        revisions: [].into(),
    }
}

/// Pipelines restart pods to give them a new file, so a restart counts, but not for an edit that has failed.
fn has_changed(deploy: &Deploy, key: &str, owner: &DynamicObject) -> bool {
    let current = identify(owner);
    deploy.templates.get(key).is_some_and(|old| {
        old.digest != current.digest || (!deploy.has_failed && old.digest_with_restarts != current.digest_with_restarts)
    })
}

/// How far Kubernetes has got with the templates that are new with a deploy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    NoNewTemplate,
    Updating,
    /// No pod needs the old content any more.
    Finished,
    /// A pod of a new template refers to the shared `ConfigMap`, because admission has missed it.
    Missed,
}

/// What uses one `ConfigMap` or a copy of it, and is not being deleted.
pub struct Users<'a> {
    config_map: &'a str,
    all: Vec<&'a User>,
    pub workloads: Vec<Workload>,
}

impl<'a> Users<'a> {
    pub fn of(config_map: &'a str, users: &'a [User]) -> Self {
        let is_meant = |name: &String| name == config_map || stands_in_for(config_map, name);
        let live = users
            .iter()
            .filter(|user| user.object.metadata.deletion_timestamp.is_none());
        let all: Vec<_> = live.filter(|user| user.config_maps.iter().any(is_meant)).collect();
        let workloads = all.iter().filter_map(|user| user.to_workload()).collect();
        Self {
            config_map,
            all,
            workloads,
        }
    }

    pub const fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    fn pods(&self) -> impl Iterator<Item = &'a User> {
        self.all.iter().copied().filter(|user| user.kind == "Pod")
    }

    /// Returns the present templates, as those from before the deploy with `copy_id`.
    pub fn templates(&self, copy_id: &str) -> Templates {
        let owners = self.all.iter().filter(|user| user.kind != "Pod");
        let templates = owners.map(|user| (user.to_string(), identify(&user.object)));
        self.with_revisions(templates.collect(), copy_id)
    }

    /// Identifies the templates of the workloads, apart from their restarts.
    pub fn template_digests(&self) -> Vec<String> {
        self.workloads.iter().map(|it| identify(&it.object).digest).collect()
    }

    /// Whether a canary has a node and is not ready. It is slow or failing, so its edit must not pass.
    pub fn has_unready_canary(&self) -> bool {
        let is_canary = |pod: &&User| {
            let mut names = pod.config_maps.iter();
            names.any(|name| CopyKind::of(name) == Some(CopyKind::Canary))
        };
        self.pods().filter(is_canary).any(|pod| {
            let mut conditions = pod.object.data["status"]["conditions"].as_array().into_iter().flatten();
            let is_ready = conditions.any(|it| it["type"] == "Ready" && it["status"] == "True");
            pod.object.data["spec"]["nodeName"].is_string() && !is_ready
        })
    }

    /// Returns the templates from before `deploy`, with the hashes of the present pods. If the deploy has failed, a
    /// restart since then does not make a template new, and is taken into them.
    pub fn old_templates(&self, deploy: &Deploy) -> Templates {
        let mut templates = deploy.templates.clone();
        for workload in self.workloads.iter().filter(|_| deploy.has_failed) {
            if let Some(old) = templates.get_mut(&workload.to_string()) {
                old.digest_with_restarts = identify(&workload.object).digest_with_restarts;
            }
        }
        self.with_revisions(templates, &deploy.copy_id)
    }

    /// Adds the hashes of the present pods, which change when the operator restarts a template.
    fn with_revisions(&self, mut templates: Templates, copy_id: &str) -> Templates {
        let copy = CopyKind::Deploy.name(self.config_map, copy_id);
        for pod in self.pods().filter(|pod| !pod.config_maps.contains(&copy)) {
            if let Some(origin) = origin_among(&pod.object.metadata, &templates)
                && let Some(template) = templates.get_mut(&origin.to_string())
            {
                template.revisions.extend(origin.revision.cloned());
            }
        }
        templates
    }

    /// Finds the owner of a pod whose template is not among `templates`.
    pub(super) fn find_unknown_owner(&self, templates: &Templates) -> Option<String> {
        let origins = self
            .pods()
            .filter_map(|pod| origin_among(&pod.object.metadata, templates));
        let mut keys = origins
            .filter(|origin| origin.kind != "Job")
            .map(|origin| origin.to_string());
        keys.find(|key| !templates.contains_key(key))
    }

    pub fn progress(&self, deploy: &Deploy) -> Progress {
        let noted = self
            .workloads
            .iter()
            .filter(|it| deploy.templates.contains_key(&it.to_string()));
        let (changed, unchanged): (Vec<_>, Vec<_>) =
            noted.partition(|it| has_changed(deploy, &it.to_string(), &it.object));
        let is_done = |workload: &Workload| {
            let replicas = workload.replicas();
            // Other workloads should not get a file on which no new pod runs.
            let is_updated = !replicas.is_updating() && (unchanged.is_empty() || !replicas.is_down());
            is_updated || workload.update_blocker().is_some()
        };
        if changed.is_empty() && !unchanged.is_empty() {
            Progress::NoNewTemplate
        } else if changed.iter().any(|workload| self.has_missed_pod(deploy, workload)) {
            Progress::Missed
        } else if changed.into_iter().all(is_done) {
            Progress::Finished
        } else {
            Progress::Updating
        }
    }

    fn has_missed_pod(&self, deploy: &Deploy, workload: &Workload) -> bool {
        let sharing = self.pods().filter(|pod| pod.config_maps.contains(self.config_map));
        let mut origins = sharing.filter_map(|pod| Origin::of(&pod.object.metadata));
        origins.any(|origin| {
            origin.to_string() == workload.to_string() && has_new_template(deploy, origin, &workload.object)
        })
    }
}
