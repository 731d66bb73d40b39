//! Works out which workloads the keys of a change reach, through folders, `items`, `subPath` and `valueFrom`.

use confman_api::ids::ConfigKey;
use confman_api::projection::Publication;
use confman_api::rollout::RolloutChangeView;
use confman_crds::{Projection, ProjectionFormat, ReaderProgress, UnusedKeys, WorkloadRef};

use super::members::Member;
use crate::config_map::source::name_in;
use crate::controllers::rollout::model::observed::Observed;
use crate::rollout_phase::saturating_i64;

const MAX_NAMED_KEYS: usize = 3;

/// Whether a key reaches a workload's containers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Reach {
    Unused,
    /// It is in a projection that is outside the rollout, or is yet to join it.
    Elsewhere,
    Used,
}

/// Returns what `members` leave out of `change`, if anything. With `has_only_files`, they are all of its readers.
pub(super) fn find(
    observed: &Observed<'_>,
    members: &[Member<'_>],
    change: &Publication,
    has_only_files: bool,
) -> Option<UnusedKeys> {
    let readers = || members.iter().filter(|member| member.reads_config_map());
    // An ancestor's key is meant for other teams too.
    let is_own = change.namespace == observed.state.view.namespace;
    let is_unused = |key: &&ConfigKey| {
        let closest = readers().map(|member| reach(observed, member, key)).max();
        has_only_files && is_own && closest == Some(Reach::Unused)
    };
    let keys: Vec<_> = change.keys.iter().filter(is_unused).collect();
    let listed = change.keys.iter().chain(&change.deleted_keys);
    let gets_nothing = |member: &&Member<'_>| {
        change.projected_keys > 0 && listed.clone().all(|key| reach(observed, member, key) != Reach::Used)
    };
    let workloads: Vec<_> = readers()
        .filter(gets_nothing)
        .map(|member| member.name.to_string())
        .collect();
    (!keys.is_empty() || !workloads.is_empty()).then(|| UnusedKeys {
        revision: saturating_i64(change.index),
        all: keys.len() == change.projected_keys,
        keys: keys
            .iter()
            .take(MAX_NAMED_KEYS)
            .map(|key| key.shown().to_string())
            .collect(),
        workloads,
    })
}

/// Whether a key of the running `change` may reach `workload`.
pub(super) fn may_reach(own: &ReaderProgress, change: &RolloutChangeView, workload: &WorkloadRef) -> bool {
    let mut unused = own
        .unused
        .iter()
        .filter(|unused| unused.revision == saturating_i64(change.index));
    let is_merged = change.first_index.is_some_and(|first| first != change.index);
    is_merged || !unused.any(|unused| unused.workloads.contains(&workload.to_string()))
}

fn reach(observed: &Observed<'_>, member: &Member<'_>, key: &ConfigKey) -> Reach {
    let projections = observed.owner.spec.projections.iter();
    let reaches = projections.map(|projection| reach_through(observed, projection, member, key));
    reaches.max().unwrap_or(Reach::Unused)
}

fn reach_through(observed: &Observed<'_>, projection: &Projection, member: &Member<'_>, key: &ConfigKey) -> Reach {
    let Some(name) = name_in(observed.owner, projection, key) else {
        return Reach::Unused;
    };
    let staged = observed.projections.iter().find(|staged| {
        staged.name == projection.config_map_name && staged.awaited.is_none() && !observed.awaits_adoption(&staged.name)
    });
    let Some((staged, workload)) = staged.zip(member.workload.as_ref().ok()) else {
        return Reach::Elsewhere;
    };
    let Some((config_map, _)) = staged
        .config_maps
        .iter()
        .find(|(name, _)| workload.config_maps.contains(name))
    else {
        return Reach::Unused;
    };
    let mut contents = staged.contents.values().flatten();
    let file = match projection.format {
        ProjectionFormat::Keys => contents.find_map(|content| content.files.renamed.get(key)),
        ProjectionFormat::Json | ProjectionFormat::Yaml | ProjectionFormat::Dotenv | ProjectionFormat::Properties => {
            contents.find_map(|content| content.files.data.keys().next())
        }
    };
    let file = file.unwrap_or(&name);
    let is_projected = projection.files.is_empty() || projection.files.iter().any(|listed| listed == file);
    if is_projected && workload.uses_file(config_map, file) {
        Reach::Used
    } else {
        Reach::Unused
    }
}
