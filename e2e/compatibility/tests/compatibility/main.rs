//! This build offers the interface of every release that supports the floor, and reads the data of every release, as recorded in
//! `e2e/testdata`.

mod audit_exports;
mod deploys;
mod flags;
mod resources;
mod schemas;

use confman_api::cluster_version::MIN_SERVING_VERSION;
use confman_e2e::harness::release::Release;

const REPOSITORY: &str = "../..";

/// The releases whose programs must keep working: those that support the lowest cluster version that this build serves.
fn supported_releases() -> anyhow::Result<Vec<Release>> {
    let mut releases = Release::all()?;
    releases.retain(|release| release.cluster_version >= MIN_SERVING_VERSION);
    anyhow::ensure!(!releases.is_empty(), "no supported release is recorded");
    Ok(releases)
}
