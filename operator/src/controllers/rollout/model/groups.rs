//! Flattens a rollout's plan into groups of workloads, so that the planner treats every kind of rollout alike.

use confman_api::ids::Period;
use confman_api::rollout_settings::{HealthRules, PodCount, ReaderStageRules, RolloutPlan};
use confman_crds::{ConfigNamespaceSpec, WorkloadKind, WorkloadRef};

/// A *group*: the workloads and checks of one stage in the manifest, or of the watch.
pub(crate) struct Group {
    /// Position of its stage in the plan. The watch applies from the first on.
    pub(crate) position: usize,
    pub(crate) name: String,
    /// Its path in the manifest, such as `spec.rollout.stages[0]`.
    pub(crate) field: String,
    pub(crate) workloads: Vec<WorkloadRef>,
    pub(crate) health: HealthRules,
    pub(crate) soak: Option<Period>,
    pub(crate) kind: GroupKind,
}

#[derive(PartialEq)]
pub(crate) enum GroupKind {
    /// A stage of `spec.rollout`.
    Readers(Box<ReaderStageRules>),
    /// A stage of a projection, with the name of its `ConfigMap`.
    ConfigMap(String),
    Watch,
}

impl Group {
    pub(crate) fn readers(&self) -> Option<&ReaderStageRules> {
        let GroupKind::Readers(rules) = &self.kind else {
            return None;
        };
        Some(rules)
    }

    pub(crate) fn config_map(&self) -> Option<&String> {
        let GroupKind::ConfigMap(name) = &self.kind else {
            return None;
        };
        Some(name)
    }

    pub(crate) fn pod_count(&self) -> Option<PodCount> {
        self.readers()?.pod_count()
    }

    pub(crate) fn has_restart(&self) -> bool {
        self.readers().is_some_and(|rules| rules.restart)
    }

    /// Whether it selects subjects or descendants rather than pods.
    pub(crate) fn selects_others(&self) -> bool {
        self.readers().is_some() && self.pod_count().is_none()
    }
}

/// Lists the groups of `plan` in the order of their stages, and the watch last. `spec` only names their fields.
pub(crate) fn from_plan(plan: &RolloutPlan, spec: &ConfigNamespaceSpec) -> Vec<Group> {
    let group = |position, name: &str, field, health: &HealthRules, soak, kind| Group {
        position,
        name: name.to_owned(),
        field,
        workloads: health
            .workloads
            .iter()
            .filter_map(|text| parse_workload(text))
            .collect(),
        health: health.clone(),
        soak,
        kind,
    };

    let mut groups = Vec::new();
    for (position, stage) in plan.stages.iter().enumerate() {
        if let Some(rules) = &stage.readers {
            let field = format!("spec.rollout.stages[{}]", plan.reader_stages(position).count() - 1);
            let kind = GroupKind::Readers(Box::new(rules.clone()));
            groups.push(group(position, &rules.name, field, &rules.health, rules.soak, kind));
        }

        for (projection, rules) in &stage.config_maps {
            let index = spec
                .projections
                .iter()
                .position(|found| found.config_map_name == *projection);
            let earlier = plan
                .stages
                .iter()
                .take(position)
                .filter(|other| other.config_maps.contains_key(projection));
            let field = format!(
                "spec.projections[{}].rollout.stages[{}]",
                index.unwrap_or(0),
                earlier.count()
            );
            let kind = GroupKind::ConfigMap(rules.config_map.clone());
            groups.push(group(position, &rules.name, field, &rules.health, rules.soak, kind));
        }
    }

    if let Some(health) = &plan.watch {
        groups.push(group(
            0,
            "watch",
            "spec.watch".to_owned(),
            health,
            Some(Period::ZERO),
            GroupKind::Watch,
        ));
    }
    groups
}

/// The inverse of [`WorkloadRef`]'s `Display`.
fn parse_workload(text: &str) -> Option<WorkloadRef> {
    let (kind, name) = text.split_once(' ')?;
    let kind: WorkloadKind = serde_json::from_value(kind.into()).ok()?;
    Some(WorkloadRef {
        kind,
        name: name.to_owned(),
    })
}
