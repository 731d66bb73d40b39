//! The releases that this build is compatible with, and what was recorded from them in `e2e/testdata`.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context as _;
use serde_json::Value;

use crate::harness::repository_root;

/// A past release: one line of `e2e/testdata/releases.txt`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Release {
    pub version: &'static str,
    /// The highest cluster version that the release supports.
    pub cluster_version: u16,
}

impl Release {
    /// Oldest first.
    pub fn all() -> anyhow::Result<Vec<Self>> {
        let parse = |line: &'static str| {
            let (version, rest) = line.split_once(' ')?;
            let (_commit, cluster_version) = rest.split_once(' ')?;
            Some(Self {
                version,
                cluster_version: cluster_version.parse().ok()?,
            })
        };
        let lines = include_str!("../../testdata/releases.txt").lines();
        lines
            .map(|line| parse(line).with_context(|| format!("releases.txt: invalid line {line:?}")))
            .collect()
    }

    pub fn of_binaries(directory: &Path) -> anyhow::Result<Self> {
        let node = directory.join("confman-node");
        let output = Command::new(&node).arg("--version").output();
        let printed = String::from_utf8(output.with_context(|| format!("run {}", node.display()))?.stdout)?;
        let version = printed.split_whitespace().last();
        let release = Self::all()?.into_iter().find(|it| Some(it.version) == version);
        release.with_context(|| format!("{} is not in releases.txt", printed.trim()))
    }

    pub fn file(self, name: &str) -> PathBuf {
        repository_root().join("e2e/testdata").join(self.version).join(name)
    }

    /// The charts `confman-crds` and `confman`, relative to the repository's root.
    pub fn charts(self) -> [String; 2] {
        let version = self.version;
        ["confman-crds", "confman"].map(|chart| format!("e2e/testdata/{version}/{chart}-{version}.tgz"))
    }

    /// The recorded custom resources; empty for 0.1.0.
    pub fn resources(self) -> anyhow::Result<Vec<Value>> {
        if self.version == "0.1.0" {
            return Ok(Vec::new());
        }
        let path = self.file("resources.json");
        let bytes = std::fs::read(&path).with_context(|| format!("read {}", path.display()))?;
        Ok(serde_json::from_slice(&bytes)?)
    }
}

/// The directory that `e2e/suites/released` printed, from `CONFMAN_RELEASED`.
pub fn released_binaries() -> anyhow::Result<PathBuf> {
    let directory = std::env::var_os("CONFMAN_RELEASED").map(PathBuf::from);
    directory.context("set CONFMAN_RELEASED to the output of `e2e/suites/released VERSION`")
}
