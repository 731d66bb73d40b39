//! Compares what readers get before and after a dry run.
//!
//! Each stage of a rollout adds to the readers of the earlier ones. So a reader's values depend only on the position of
//! the first stage that selects it, which is the bake's if none does. Positions with the same values form an audience.

use std::collections::BTreeSet;

use confman_api::activity::ActivityValue;
use confman_api::audit::OmissionReason;
use confman_api::dry_run::{AudienceView, ServedKeyView};
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::namespace::ConfigNamespace;
use confman_core::rollout::{Attempt, EarlierValues, Rollout, WithheldChange};
use confman_core::rollout_settings::RolloutPlan;
use confman_core::value::ConfigValue;
use confman_store::ReadError;
use confman_validate::MayRead;
use serde::Serialize;
use serde_json::value::RawValue;

use super::state::{Origin, State};
use crate::Gate;

/// An audience lists no further key once its values have this size.
const MAX_VALUE_BYTES: usize = 256 * 1024;

#[derive(PartialEq, Eq, Serialize)]
struct ServedKey {
    key: ConfigKey,
    before: Option<Origin>,
    after: Option<Origin>,
}

/// An [`AudienceView`] whose values are not loaded yet.
#[derive(Serialize)]
pub(super) struct Audience {
    namespace: NamespacePath,
    stages: Vec<String>,
    uses_config_map: bool,
    is_withheld: bool,
    keys: Vec<ServedKey>,
}

pub(super) struct Comparison<'s, 'a, 'v> {
    pub(super) before: &'s State<'a, 'v>,
    pub(super) after: &'s State<'a, 'v>,
    pub(super) may_read: MayRead<'s>,
    /// The keys that the command is about, which are listed even if their values stay.
    pub(super) keys: BTreeSet<&'s ConfigKey>,
}

impl Comparison<'_, '_, '_> {
    pub(super) fn published(&self, path: &NamespacePath) -> Result<Audience, ReadError> {
        self.compare(path, &self.keys, &EarlierValues::default(), &EarlierValues::default())
    }

    pub(super) fn applications(&self, path: &NamespacePath) -> Result<Vec<Audience>, ReadError> {
        let [for_readers, for_config_maps] = self.before.owners(path);
        let mut audiences = self.in_rollout(path, for_readers)?;
        if for_config_maps.is_some() {
            for mut audience in self.in_rollout(path, for_config_maps)? {
                audience.uses_config_map = true;
                audiences.push(audience);
            }
        }
        Ok(audiences)
    }

    /// Splits the readers of `path` by the stages of the rollout of `owner`.
    fn in_rollout(&self, path: &NamespacePath, owner: Option<&ConfigNamespace>) -> Result<Vec<Audience>, ReadError> {
        let found = owner.and_then(|owner| {
            let (old, new) = (self.before.rollout(&owner.path)?, self.after.rollout(&owner.path)?);
            Some((owner.rollout_plan()?, old, new))
        });
        let Some((plan, old, new)) = found else {
            return Ok(vec![self.published(path)?]);
        };

        // The command may take other changes of the rollout from some readers too, or give them those.
        let mut keys: BTreeSet<&ConfigKey> = self.keys.iter().copied().collect();
        keys.extend(old.changes.iter().chain(&new.changes).flat_map(WithheldChange::keys));

        // Only a viewer of the rollout's namespace may know the names of its stages. Others get their numbers.
        let may_name = owner.is_some_and(|owner| (self.may_read)(&owner.path));

        // The readers that no stage selects come first, so that the stages with the same values count among them.
        let mut audiences: Vec<Audience> = Vec::new();
        for position in (0..=plan.stages.len()).rev() {
            let (earlier_before, earlier_after) = (earlier_at(old, &plan, position), earlier_at(new, &plan, position));
            let mut audience = self.compare(path, &keys, &earlier_before, &earlier_after)?;
            let name = plan.stages.get(position).map(|stage| {
                if may_name {
                    stage.name.clone()
                } else {
                    (position + 1).to_string()
                }
            });
            match audiences.iter_mut().find(|other| other.keys == audience.keys) {
                Some(same) if same.stages.is_empty() => {}
                Some(same) => same.stages = name.into_iter().chain(same.stages.drain(..)).collect(),
                None => {
                    audience.stages.extend(name);
                    audiences.push(audience);
                }
            }
        }
        audiences.reverse();
        Ok(audiences)
    }

    fn compare(
        &self,
        path: &NamespacePath,
        keys: &BTreeSet<&ConfigKey>,
        earlier_before: &EarlierValues,
        earlier_after: &EarlierValues,
    ) -> Result<Audience, ReadError> {
        let (mut served, mut is_withheld) = (Vec::new(), false);
        for &key in keys {
            let before = self.before.origin(path, key, earlier_before)?;
            let after = self.after.origin(path, key, earlier_after)?;
            if before != after || self.keys.contains(key) {
                is_withheld |= after != self.after.origin(path, key, &EarlierValues::default())?;
                let key = key.clone();
                served.push(ServedKey { key, before, after });
            }
        }
        Ok(Audience {
            namespace: path.clone(),
            stages: Vec::new(),
            uses_config_map: false,
            is_withheld,
            keys: served,
        })
    }
}

/// What `rollout` withholds from the readers that the stage at `position` adds.
fn earlier_at(rollout: &Rollout, plan: &RolloutPlan, position: usize) -> EarlierValues {
    let selects = |attempt: Option<&Attempt>| {
        attempt.is_some_and(|it| it.is_for_everyone || plan.position(it.stage.as_deref()) >= Some(position))
    };
    // Only an activation has `kept_by`.
    rollout.earlier_values(|change| {
        (change.is_running() && selects(rollout.attempt.as_ref())) || selects(change.kept_by.as_deref())
    })
}

impl Audience {
    /// Loads the values from the state `after`, which has the earlier versions too.
    pub(super) fn into_view(self, gate: &Gate<'_, '_>, after: &State<'_, '_>) -> Result<AudienceView, ReadError> {
        let (total, mut keys, mut bytes) = (self.keys.len(), Vec::new(), 0);
        for served in self.keys {
            if bytes >= MAX_VALUE_BYTES {
                break;
            }
            let load = |origin: Option<&Origin>| origin.map_or(Ok(None), |origin| after.version(&served.key, origin));
            let (old, new) = (load(served.before.as_ref())?, load(served.after.as_ref())?);
            let values = old.iter().chain(&new).filter_map(|version| version.value.as_ref());
            bytes += values.map(|value| value.canonical_bytes().len()).sum::<usize>();

            // One value of a secret hints at the other.
            let is_secret = gate.has_secrets(old.iter().chain(&new));
            let is_equal = old
                .as_ref()
                .zip(new.as_ref())
                .is_some_and(|(old, new)| old.digest == new.digest);
            keys.push(ServedKeyView {
                is_unchanged: served.before == served.after || (is_equal && !is_secret),
                before: served.before.map(|origin| value_view(origin, old, is_secret)),
                after: served.after.map(|origin| value_view(origin, new, is_secret)),
                key: served.key,
            });
        }
        Ok(AudienceView {
            namespace: self.namespace,
            stages: self.stages,
            uses_config_map: self.uses_config_map,
            is_withheld: self.is_withheld,
            more_keys: total - keys.len(),
            keys,
        })
    }
}

fn value_view((namespace, number): Origin, version: Option<Version>, is_secret: bool) -> ActivityValue {
    let erased = version.as_ref().is_some_and(Version::is_erased);
    let value = version.and_then(|version| version.value).filter(|_| !is_secret);
    let reason = if is_secret {
        OmissionReason::Secret
    } else {
        OmissionReason::Expired
    };
    ActivityValue {
        namespace,
        version: number,
        omitted: value.is_none().then_some(reason),
        value_type: value.as_ref().map(ConfigValue::value_type),
        value: value.and_then(|value| RawValue::from_string(value.to_json_text()).ok()),
        erased,
    }
}
