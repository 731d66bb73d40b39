//! Reads the publications, `ConfigMap`s and snapshots of a projection.

use std::collections::BTreeMap;

use confman_api::client::ClientError;
use confman_api::cluster_version::STAGED_READS_VERSION;
use confman_api::ids::Period;
use confman_api::projection::{Projection as Files, Publication};
use confman_crds::{Projection, RolloutStatus};
use confman_translate::rollout::Stage;

use super::contents::required_snapshots;
use super::contents::snapshot_name;
use super::failed::{self, LeftOut};
use super::observed::Observed;
use crate::config_map::plan::{content_digest, to_projection};
use crate::config_map::{self, hold, source};
use crate::controllers::rollout::observe::RolloutOwner;
use crate::error::Error;
use crate::names::cluster_version;
use crate::reason::Cause;

impl<'a> RolloutOwner<'a> {
    /// Reads the content, publications and `ConfigMap`s for the rollout of `projection`. The inner error is a permanent
    /// error from the nodes, to report in the status; the outer one is retried.
    pub(super) async fn observe_rollout(
        &self,
        projection: &'a Projection,
        stages: &'a [Stage],
        bake: Period,
        mut stored_status: Option<RolloutStatus>,
    ) -> Result<Result<Observed<'a>, Cause>, Error> {
        let name = &projection.config_map_name;
        let can_leave_out = cluster_version(self.cluster) >= STAGED_READS_VERSION;
        let mut left_out = LeftOut::default();
        if let Some(stored) = stored_status.as_ref().filter(|_| can_leave_out) {
            match self.list_publications(projection, stored).await {
                Ok(found) => left_out = LeftOut::choose(self.object, stored, &found),
                Err(error) => return source::classify_error(name, error).map(Err),
            }
        }

        let fetched = source::fetch_files_without(
            self.object,
            projection,
            &left_out.indexes(),
            self.node_client,
            self.context,
        )
        .await?;
        let (live_content, render_failure) = match (fetched, &stored_status) {
            (Ok(live_content), _) => (live_content, None),
            // Keep monitoring the previous change even though the newest cannot be rendered.
            (Err(failure), Some(stored_status)) => {
                let empty = Files {
                    index: stored_status.revision.unsigned_abs(),
                    ..Files::default()
                };
                (empty, Some(failure))
            }
            (Err(failure), None) => return Ok(Err(failure)),
        };

        // The publications are listed after the content was read, so that none that it includes is missed.
        let (mut held, mut publications) = (Vec::new(), Vec::new());
        if let Some(stored) = &mut stored_status {
            let all = match self.list_publications(projection, stored).await {
                Ok(found) => found,
                Err(error) => return source::classify_error(name, error).map(Err),
            };
            if can_leave_out && LeftOut::choose(self.object, stored, &all) != left_out {
                return Err(Error::Incomplete(
                    "content without the withheld changes, since a publish came between",
                ));
            }
            (held, publications) = left_out.split(stored, all);
        }

        let mut config_maps = BTreeMap::new();
        for stage in stages {
            let found = config_map::read(self.object, &stage.config_map, self.context).await?;
            if found
                .as_ref()
                .is_some_and(|map| hold::is_held(self.object, map, &live_content))
            {
                return Ok(Err(hold::describe(self.object, &stage.config_map)));
            }
            config_maps.extend(found.map(|map| (stage.config_map.clone(), map)));
        }

        // Read every snapshot that the plan may need: for the stored status, the stages' current contents and the live
        // content.
        let mut names = stored_status.as_ref().map(required_snapshots).unwrap_or_default();
        let stage_digests = config_maps.values().map(|map| content_digest(&to_projection(map)));
        let digests = stage_digests.chain([content_digest(&live_content)]);
        names.extend(digests.map(|digest| snapshot_name(name, &digest)));
        for name in names {
            let found = config_map::read(self.object, &name, self.context).await?;
            config_maps.extend(found.map(|map| (name, map)));
        }

        Ok(Ok(Observed {
            owner: self.object,
            projection_name: name,
            stages,
            bake,
            live_content,
            render_failure,
            stored_status,
            publications,
            held,
            config_maps,
        }))
    }

    async fn list_publications(
        &self,
        projection: &Projection,
        status: &RolloutStatus,
    ) -> Result<Vec<Publication>, ClientError> {
        let (effective, after) = (
            projection.effective.unwrap_or(false),
            failed::publications_start(status),
        );
        let listed = self
            .node_client
            .list_all_publications(&self.path, effective, after.unsigned_abs(), u64::MAX);
        listed.await
    }
}
