//! Requests whose objects show all that the cluster says of them. While neither changes, nobody reads the object again: what
//! the operator writes comes back to it from the watch, and so does what it tells the cluster.

use std::collections::hash_map::DefaultHasher;
use std::hash::{Hash as _, Hasher as _};

use confman_api::internal::PublishRequestView;

use crate::uid_map::UidMap;

/// Version of each object, by UID, and a hash of the cluster's view of it. Cheap to clone.
#[derive(Clone, Default)]
pub struct Settled {
    pub(crate) known: UidMap<(String, u64)>,
}

impl Settled {
    /// The object shows `view` at `version`, and no review in it waits for anything.
    pub fn remember(&self, uid: &str, version: String, view: &PublishRequestView) {
        self.known.set(uid, (version, hash(view)));
    }

    /// Whether the object is as it was.
    pub fn is_unchanged(&self, uid: &str, version: Option<&str>) -> bool {
        self.known
            .of(uid, |(at, _)| Some(at.as_str()) == version)
            .unwrap_or(false)
    }

    /// Whether `version` is at least as new as the one that is known. Versions are numbers that grow; of others nobody can tell.
    pub fn is_reached(&self, uid: &str, version: &str) -> bool {
        let number = |version: &str| version.parse::<u64>().ok();
        let is_reached = |(at, _): &(String, u64)| number(at).is_some() && number(at) <= number(version);
        self.known.of(uid, is_reached).unwrap_or(true)
    }

    /// Whether it shows `view`.
    pub fn shows(&self, uid: &str, view: &PublishRequestView) -> bool {
        self.known.of(uid, |(_, shown)| *shown == hash(view)).unwrap_or(false)
    }
}

fn hash(view: &PublishRequestView) -> u64 {
    let mut hasher = DefaultHasher::new();
    serde_json::to_string(view).unwrap_or_default().hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_object_older_than_what_was_written_is_told_from_a_newer_one() {
        let settled = Settled::default();
        assert!(settled.is_reached("u", "7"), "nothing was written");
        settled.known.set("u", ("99".to_owned(), 0));
        assert!(settled.is_reached("u", "99") && settled.is_reached("u", "100"));
        assert!(!settled.is_reached("u", "98") && !settled.is_reached("u", "opaque"));
    }
}
