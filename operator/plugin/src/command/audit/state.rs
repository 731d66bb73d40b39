//! How far `audit --follow` has got, and the file in which that outlasts the process.

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use confman_api::audit::AuditBookmark;
use confman_api::ids::ClusterId;
use serde::{Deserialize, Serialize};
use tempfile::NamedTempFile;

use crate::failure::{Failure, FailureKind};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Saved {
    cluster_id: ClusterId,
    /// The key or namespace that is followed.
    path: String,
    after: AuditBookmark,
}

#[derive(Debug)]
pub(super) struct State {
    file: Option<PathBuf>,
    path: String,
    after: AuditBookmark,
    /// `None` until the file or the first page has told.
    cluster_id: Option<ClusterId>,
    saved: Option<Saved>,
}

impl State {
    /// Resumes from `file` if it exists, and otherwise from `after`.
    pub(super) fn load(file: Option<&Path>, path: &str, after: AuditBookmark) -> Result<Self, Failure> {
        let saved = file.map(|file| read(file, path)).transpose()?.flatten();
        Ok(Self {
            file: file.map(Path::to_owned),
            path: path.to_owned(),
            after: saved.as_ref().map_or(after, |saved| saved.after),
            cluster_id: saved.as_ref().map(|saved| saved.cluster_id.clone()),
            saved,
        })
    }

    pub(super) fn after(&self) -> AuditBookmark {
        self.after
    }

    pub(super) fn advance(&mut self, to: AuditBookmark) {
        self.after = self.after.max(to);
    }

    /// Checks that the position belongs to the log of `cluster_id`, which ends at `index`. It also saves the state, so
    /// that a file that cannot be written is noticed before the first line.
    pub(super) fn check_log(&mut self, cluster_id: &ClusterId, index: u64) -> Result<(), Failure> {
        let after = self.after;
        let why = match &self.cluster_id {
            Some(known) if known != cluster_id => format!(
                "the position {after} belongs to cluster {known}, and this is cluster {cluster_id}: it is another one, or \
                 was recovered"
            ),
            Some(_) | None if after.index > index => {
                format!("the position {after} is beyond the log of cluster {cluster_id}, which ends at index {index}")
            }
            Some(_) | None => {
                self.cluster_id = Some(cluster_id.clone());
                return self.save();
            }
        };
        let removal = self
            .file
            .as_ref()
            .map(|file| format!("remove {}, and ", file.display()));
        Err(FailureKind::Usage.with_message(format!(
            "{why}.\nTo go on, {}start again with --after and the last event that both logs have, or without it from \
             the first event",
            removal.unwrap_or_default()
        )))
    }

    /// Replaces the file, if the position has changed.
    pub(super) fn save(&mut self) -> Result<(), Failure> {
        let (Some(file), Some(cluster_id)) = (&self.file, &self.cluster_id) else {
            return Ok(());
        };
        let next = Saved {
            cluster_id: cluster_id.clone(),
            path: self.path.clone(),
            after: self.after,
        };
        if self.saved.as_ref() != Some(&next) {
            write(file, &next).map_err(|error| {
                FailureKind::Runtime.with_message(format!("cannot write --state-file {}: {error}", file.display()))
            })?;
            self.saved = Some(next);
        }
        Ok(())
    }
}

fn read(file: &Path, path: &str) -> Result<Option<Saved>, Failure> {
    let unusable = |why: String| FailureKind::Usage.with_message(format!("--state-file {} {why}", file.display()));
    let bytes = match std::fs::read(file) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(unusable(format!("cannot be read: {error}"))),
    };
    let saved: Saved = serde_json::from_slice(&bytes).map_err(|error| {
        unusable(format!(
            "is damaged, or no state file: {error}.\nRemove it or name another, and give --after with the last event \
             that was collected"
        ))
    })?;
    if saved.path != path {
        return Err(unusable(format!(
            "follows {}, not {path}: give each its own file",
            saved.path
        )));
    }
    Ok(Some(saved))
}

fn write(file: &Path, saved: &Saved) -> io::Result<()> {
    let directory = file.parent().filter(|parent| !parent.as_os_str().is_empty());
    let mut next = NamedTempFile::new_in(directory.unwrap_or(Path::new(".")))?;
    writeln!(next, "{}", serde_json::to_string(saved)?)?;
    next.as_file().sync_all()?;
    next.persist(file)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cluster(id: &str) -> ClusterId {
        ClusterId::parse(id).expect("an ID")
    }

    #[test]
    fn state_file_resumes_only_in_its_own_cluster_and_path() {
        let directory = tempfile::tempdir().expect("a temporary folder");
        let file = directory.path().join("state");
        let load = |path: &str| State::load(Some(file.as_path()), path, AuditBookmark::end_of_entry(3));
        let mut first = load("/shop").expect("a missing file is a fresh start");
        first.check_log(&cluster("c1"), 9).expect("it is bound");
        first.advance(AuditBookmark { index: 7, seq: 1 });
        first.save().expect("it is written");

        let mut second = load("/shop").expect("it is read");
        assert_eq!(second.after().to_string(), "evt_7_1");
        for (id, index, part) in [("c2", 9, "belongs to cluster c1"), ("c1", 6, "beyond the log")] {
            let message = second.check_log(&cluster(id), index).expect_err("another log").message;
            assert!(message.contains(part), "{message}");
        }
        assert!(load("/").expect_err("another path").message.contains("follows /shop"));
        std::fs::write(&file, "{").expect("it is written");
        assert!(load("/shop").expect_err("it is cut off").message.contains("is damaged"));
    }
}
