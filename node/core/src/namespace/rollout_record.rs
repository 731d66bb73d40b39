//! The ledger of a rollout ([`Rollout`]), which is stored with its namespace.
//!
//! Each change is identified by the log index of its publish. Until it is accepted, its entry names the versions to
//! serve instead.
//!
//! For example, a request changes `pool` from version 3 to 4. Its entry has `versions: {pool: 3}` and is `Queued`. An
//! `Attempt` makes it `Running`: the selected pods get version 4, and the others version 3. The methods that move the
//! record are in the module `rollout`.

use std::collections::{BTreeMap, BTreeSet, btree_map};
use std::net::IpAddr;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use serde::{Deserialize, Serialize, Serializer};

use crate::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};
use crate::principal::{Actor, Principal};
use crate::rollout_settings::RolloutScope;

/// A rollout's *ledger*: the published changes that it has not accepted yet, and its progress with them.
///
/// To *accept* a change is to add it to the last good view, which every reader gets, usually after its stages and bake.
/// The ledger's `owner` is the namespace that has the rollout, which need not be the one that stores the keys.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Rollout {
    /// Log index at which the rollout was configured. `None` once it is removed; the record stays, so that the index
    /// that readers see never falls.
    pub enabled_at: Option<u64>,
    /// Log index at which a stage last began or ended, or the last good view changed.
    pub revision: u64,
    /// Log index at which the view of the readers that are not selected last changed.
    pub switched_at: u64,
    /// The changes that are not part of the last good view, oldest first.
    pub changes: Vec<WithheldChange>,
    /// Delivers the changes that are [`ChangeState::Running`].
    pub attempt: Option<Attempt>,
    /// What keeps the rollout from moving, as the operator last reported it.
    pub blocked: Option<String>,
    /// The first of the two people that it takes to skip a soak.
    pub promotion: Option<Promotion>,
    /// Log indexes of the newest good changes that replaced a value which never became good, before cluster version 5.
    /// Their undo is staged.
    pub replaced_unproven: BTreeSet<u64>,
    /// The changes that were never accepted, and whose keys accepted changes have all overwritten, oldest first. They
    /// return to `changes` if those end.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub covered: Vec<WithheldChange>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub scope: RolloutScope,
}

/// A published change that some applications do not get yet, or that can still fail.
///
/// The fields are in alphabetical order, so that canonical JSON need not sort them for each entry of each ledger.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct WithheldChange {
    /// The version before each one that the change wrote, deletions included. It lets a walk through a key's history skip
    /// all publishes of a merged entry.
    ///
    /// Unlike `versions`, it keeps a key when a later, accepted change overwrites that key.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub bases: BaseVersions,
    /// Log indexes of the changes among `needs` of which it also replaces a part, as a fix does.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub corrects: BTreeSet<u64>,
    /// For a deploy without a canary, the `ConfigMap` that has it in every state. Only other readers wait for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deployed_to: Option<String>,
    /// Log index of its last failure.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failed_at: Option<u64>,
    /// The `final` flag that each key had before, if the change flips it.
    pub finals: BTreeMap<ConfigKey, bool>,
    /// Lower than `index` if several publishes were merged to bound the list.
    pub first_index: u64,
    /// Log indexes of the temporary changes that hide some of its values, which a stage would therefore not test.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub hidden_by: BTreeSet<u64>,
    /// Log index of the publish.
    pub index: u64,
    /// True if the change has been accepted, except for the keys in `bases`, whose values no stage could test.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_remainder: bool,
    /// True for an undo from before cluster version 5 that needs no stages, only a check that the views stay valid.
    pub is_undo: bool,
    /// True if it goes ahead of the others, and soaks only briefly.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_urgent: bool,
    /// For an activation, the readers that earlier attempts have given it to. They keep it in every state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept_by: Option<Box<Attempt>>,
    /// Where it was published.
    pub namespace: NamespacePath,
    /// The earlier changes whose values this one lists or carries, by key and log index. An ordinary change does not
    /// start without them, and an urgent one fails with them.
    ///
    /// A request lists a value if it names the key with the value that it has already. It carries a change if its new
    /// value keeps an edit of that change, as the next edit of a file usually does.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub needs: BTreeSet<(ConfigKey, u64)>,
    pub request_id: Option<RequestId>,
    pub state: ChangeState,
    /// `None` for a permanent change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub temporary: Option<TemporaryKind>,
    /// The version that readers get without this change, for each key that no accepted change covers; 0 for no value.
    pub versions: BaseVersions,
}

/// A copy-on-write map from keys to versions. A publish copies the ledger of every descendant, and the copies share it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(from = "BTreeMap<ConfigKey, u64>")]
pub struct BaseVersions(Arc<BTreeMap<ConfigKey, u64>>);

impl From<BTreeMap<ConfigKey, u64>> for BaseVersions {
    fn from(versions: BTreeMap<ConfigKey, u64>) -> Self {
        Self(Arc::new(versions))
    }
}

impl FromIterator<(ConfigKey, u64)> for BaseVersions {
    fn from_iter<I: IntoIterator<Item = (ConfigKey, u64)>>(versions: I) -> Self {
        Self(Arc::new(versions.into_iter().collect()))
    }
}

impl IntoIterator for BaseVersions {
    type Item = (ConfigKey, u64);
    type IntoIter = btree_map::IntoIter<ConfigKey, u64>;

    fn into_iter(self) -> Self::IntoIter {
        Arc::unwrap_or_clone(self.0).into_iter()
    }
}

impl<'a> IntoIterator for &'a BaseVersions {
    type Item = (&'a ConfigKey, &'a u64);
    type IntoIter = btree_map::Iter<'a, ConfigKey, u64>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.iter()
    }
}

impl Deref for BaseVersions {
    type Target = BTreeMap<ConfigKey, u64>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl DerefMut for BaseVersions {
    fn deref_mut(&mut self) -> &mut Self::Target {
        Arc::make_mut(&mut self.0)
    }
}

impl Serialize for BaseVersions {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum TemporaryKind {
    Expiring,
    /// The activation of a standby change.
    Activation,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ChangeState {
    Queued,
    Running,
    /// Its bake waits for the stages of an urgent change. Every application keeps it.
    Paused,
    /// Failed or aborted, for this reason. No application gets it until someone asks for that.
    Failed(String),
}

/// An *attempt*: one pass of a batch of changes through the stages and the bake.
///
/// Its *position* counts the stages from 0. With two stages, position 2 is the bake, and moving beyond it accepts the
/// batch.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub struct Attempt {
    /// Log index at which it began.
    pub id: u64,
    /// `None` during the bake.
    pub stage: Option<String>,
    /// When the stage or bake began.
    pub since: Timestamp,
    /// When the soak or bake ends, as the operator last reported it.
    pub ends_at: Option<Timestamp>,
    /// True once the operator has seen the stage stay healthy for its soak.
    pub has_soaked: bool,
    /// Log index at which the selection last grew.
    pub selected_at: u64,
    /// True once every reader gets the running changes, whatever `readers`, `namespaces` and `pods` select.
    pub is_for_everyone: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_urgent: bool,
    pub readers: BTreeSet<Principal>,
    pub namespaces: BTreeSet<NamespacePath>,
    pub pods: Vec<SelectedPod>,
    /// True while the operator is about to select a pod that has not started yet. A first read then waits briefly.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub awaits_pods: bool,
    /// How many stages it has entered. Only rollouts that restart pods count them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub stages_entered: usize,
}

/// A pod that gets the running changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SelectedPod {
    pub name: String,
    pub uid: String,
    /// Identifies the pod if its token does not. Empty for a pod on the host's network.
    pub addresses: Vec<IpAddr>,
}

/// One person's request to skip a soak.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Promotion {
    pub by: Principal,
    /// The person's login and groups, to check that they still count. Recorded from cluster version 5 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login: Option<Actor>,
    pub is_full: bool,
    /// Log indexes of the changes that the person agreed to.
    pub changes: BTreeSet<u64>,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
