//! The floor is the oldest cluster version that this operator works with, `MIN_SERVING_VERSION`. Below it, only the
//! cluster controller acts on a cluster, to take it through a cold start. Deploys with a new pod template need no nodes, and go on.

use confman_api::cluster_version::MIN_SERVING_VERSION;
use confman_crds::ConfmanCluster;

/// The major and minor version of the first release that supports the floor. A node's status names only its release.
const FIRST_RELEASE: (u64, u64) = (0, 10);

/// The major and minor version of a node's `release`, such as `0.10.1`.
pub(crate) fn parse_release(release: &str) -> Option<(u64, u64)> {
    let mut numbers = release.split('.').map(|number| number.parse().ok());
    Some((numbers.next()??, numbers.next()??))
}

/// Whether a node of `release` can run at the floor.
pub(crate) fn is_supported_by(release: &str) -> bool {
    parse_release(release) >= Some(FIRST_RELEASE)
}

/// Whether a cluster is known to be below the floor: by its `version`, or else by the `releases` of its nodes.
pub(crate) fn is_below<'a>(version: Option<u16>, mut releases: impl Iterator<Item = &'a str>) -> bool {
    match version {
        Some(version) => version < MIN_SERVING_VERSION,
        None => releases.any(|release| !is_supported_by(release)),
    }
}

pub(crate) fn reported_version(cluster: &ConfmanCluster) -> Option<u16> {
    u16::try_from(cluster.status.as_ref()?.cluster_version?).ok()
}

/// Like [`is_below`], by the status of `cluster`.
pub(crate) fn is_reported_below(cluster: &ConfmanCluster) -> bool {
    let members = cluster.status.iter().flat_map(|status| &status.members);
    let releases = members.filter_map(|member| member.version.as_deref());
    is_below(reported_version(cluster), releases)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn releases_support_the_floor_as_recorded() {
        for line in include_str!("../../e2e/testdata/releases.txt").lines() {
            let fields: Vec<_> = line.split(' ').collect();
            let highest: u16 = fields[2].parse().expect("a cluster version");
            assert_eq!(is_supported_by(fields[0]), highest >= MIN_SERVING_VERSION, "{line}");
        }
        for release in [env!("CARGO_PKG_VERSION"), "1.0.0-rc.1"] {
            assert!(is_supported_by(release), "{release}");
        }
        assert!(!is_supported_by("unknown"));
    }

    #[test]
    fn releases_decide_only_without_a_cluster_version() {
        for (version, release, expected) in [
            (Some(MIN_SERVING_VERSION), "0.8.0", false),
            (Some(MIN_SERVING_VERSION - 1), env!("CARGO_PKG_VERSION"), true),
            (None, "0.1.0", true),
            (None, env!("CARGO_PKG_VERSION"), false),
        ] {
            let member = json!({"name": "demo-0", "id": "1", "role": "Leader", "version": release});
            let cluster = json!({"metadata": {}, "spec": {"rootAdmins": ["user:ada"]},
                "status": {"clusterVersion": version, "members": [member]}});
            let cluster = serde_json::from_value(cluster).expect("a cluster");
            assert_eq!(is_reported_below(&cluster), expected, "{version:?} {release}");
        }
    }
}
