//! The last reconcile of each object, for the debug page.

use std::time::{Duration, Instant};

use kube::{Resource, ResourceExt as _};

use crate::error::{Error, NodeClientError};
use crate::telemetry::metrics::ControllerKind;
use crate::uid_map::UidMap;

#[derive(Clone, Debug)]
pub(crate) struct ReconcileState {
    pub(crate) kind: ControllerKind,
    pub(crate) namespace: String,
    pub(crate) name: String,
    /// `None` if no reconcile is running.
    pub(crate) running_since: Option<Instant>,
    pub(crate) last: Option<LastReconcile>,
}

#[derive(Clone, Debug)]
pub(crate) struct LastReconcile {
    pub(crate) finished_at: Instant,
    pub(crate) duration: Duration,
    pub(crate) error: Option<String>,
}

/// The reconcile state of each object, by UID. Clones share state.
#[derive(Clone, Default)]
pub(crate) struct ReconcileLog {
    pub(crate) by_uid: UidMap<ReconcileState>,
}

impl ReconcileLog {
    pub(crate) fn begin<K: Resource<DynamicType = ()>>(&self, kind: ControllerKind, object: &K) {
        let uid = object.uid().unwrap_or_default();
        let last = self.by_uid.get_with(&uid, |state| state.last.clone()).flatten();
        let state = ReconcileState {
            kind,
            namespace: object.namespace().unwrap_or_default(),
            name: object.name_any(),
            running_since: Some(Instant::now()),
            last,
        };
        self.by_uid.set(&uid, state);
    }

    /// Records the duration and error of the running reconcile of object `uid`. Does nothing if the object was evicted
    /// from the cache meanwhile.
    pub(crate) fn end(&self, uid: &str, error: Option<&Error>) {
        self.by_uid.with_entries(|all| {
            let state = all.get_mut(uid)?;
            let duration = state.running_since.take()?.elapsed();
            let (finished_at, error) = (Instant::now(), error.map(redact_error));
            state.last = Some(LastReconcile {
                finished_at,
                duration,
                error,
            });
            Some(())
        });
    }
}

/// Describes `error` without any text that could quote an object, a Secret or a value.
fn redact_error(error: &Error) -> String {
    let response = match error {
        Error::Kubernetes { action: _, source } | Error::NodeClient(NodeClientError::Read(source)) => {
            if let kube::Error::Api(response) = source.as_ref() {
                Some(response.code)
            } else {
                None
            }
        }
        Error::Node { action: _, source } => source.problem().map(|problem| problem.status),
        Error::DamagedSecret { name, detail: _ } => return format!("Secret {name} is damaged"),
        Error::NodeClient(NodeClientError::Missing(_) | NodeClientError::Build(_))
        | Error::Certificate(_)
        | Error::Unsigned { .. }
        | Error::Randomness
        | Error::RolloutMoved
        | Error::Incomplete(_) => return error.to_string(),
    };
    let response = response.map_or_else(|| "no answer".to_owned(), |status| format!("answer {status}"));
    format!("{error}: {response}")
}
