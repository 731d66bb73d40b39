//! Invariant: once faults stop, the cluster elects a leader, accepts writes and converges within the time limit.

use super::Invariant;
use crate::model::Event;

#[derive(Default)]
pub(super) struct ClusterRecovers;

impl Invariant for ClusterRecovers {
    fn name(&self) -> &'static str {
        "cluster-recovers"
    }

    fn see(&mut self, event: &Event) -> Result<(), String> {
        if let Event::Stuck(reason) = event {
            return Err(reason.clone());
        }
        Ok(())
    }
}
