//! The cluster versions that tests run. Users run the newest one. The older ones stay covered, because a cluster runs
//! them during an upgrade, and whenever it replays its log.

use confman_core::cluster::{FIRST_VERSION, NEWEST_VERSION};
use proptest::prelude::*;

/// The cluster version at which a cluster was created, which decides some defaults, and the one that it has now.
#[derive(Clone, Copy, Debug)]
pub struct Versions {
    pub created: u16,
    pub current: u16,
}

impl Versions {
    pub const NEWEST: Self = Self {
        created: NEWEST_VERSION,
        current: NEWEST_VERSION,
    };

    /// A cluster of the first release that was upgraded to `current`.
    pub const fn upgraded_to(current: u16) -> Self {
        Self {
            created: FIRST_VERSION,
            current,
        }
    }
}

/// Half of these clusters are new. The others were upgraded to any version, including the newest.
pub fn any_versions() -> impl Strategy<Value = Versions> {
    prop_oneof![
        Just(Versions::NEWEST),
        (FIRST_VERSION..=NEWEST_VERSION).prop_map(Versions::upgraded_to),
    ]
}
