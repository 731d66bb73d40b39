//! Chooses the requests to undo from a list of publications.

use confman_api::ids::RequestId;
use confman_api::projection::Publication;
use confman_api::rollout::direct_write_index;

use crate::controllers::rollout::model::facts::Step;
use crate::controllers::rollout::plan::blame::{Source, explain_no_undo};

/// Returns the failure message and the IDs of the requests to undo, newest first. `suspects` must be oldest first. Only
/// requests with `autoUndo` in the namespace `own_path` are undone, and none if `skip_reason` is given.
pub(super) fn select_undos<'a>(
    cause: String,
    skip_reason: Option<&str>,
    suspects: impl DoubleEndedIterator<Item = &'a Publication>,
    own_path: &str,
) -> (String, Vec<String>) {
    let suspects: Vec<_> = suspects.rev().collect();
    let undoable = suspects.iter().filter(|it| it.namespace.as_str() == own_path);
    let undoable =
        undoable.filter(|publication| publication.auto_undo && !publication.is_undone && !publication.is_replaced);
    let ids: Vec<_> = undoable
        .filter_map(|publication| Some(publication.request_id.as_ref()?.to_string()))
        .collect();
    let sources = suspects.iter().map(|it| Source::from_publication(it));
    let nothing_to_undo = ids.is_empty().then(|| explain_no_undo(sources, own_path));
    match skip_reason.or(nothing_to_undo.as_deref()) {
        Some(skip_reason) => (format!("{cause}. Nothing is undone: {skip_reason}"), Vec::new()),
        None => (cause, ids),
    }
}

impl<'a> Source<'a> {
    fn from_publication(publication: &'a Publication) -> Self {
        let id = publication.request_id.as_ref();
        let id = id.filter(|id| direct_write_index(id).is_none()).map(RequestId::as_str);
        Self {
            namespace: publication.namespace.as_str(),
            request: publication.object.as_ref().map(|it| it.name.as_str()).or(id),
            index: publication.index,
            is_activation: publication.is_activation,
        }
    }
}

/// Returns a step for each pending undo, and drops from `pending` those whose publication the nodes no longer list.
pub(super) fn undo_steps(pending: &mut Vec<String>, cause: Option<&String>, publications: &[Publication]) -> Vec<Step> {
    let undo = |id: &String| {
        let mut changes = publications.iter().filter(|publication| !publication.is_undo);
        let change = changes.find(|publication| {
            publication
                .request_id
                .as_ref()
                .is_some_and(|request_id| request_id.as_str() == id)
        })?;
        Some(Step::Undo {
            id: change.request_id.clone()?,
            digest: change.digest?,
            cause: cause.cloned().unwrap_or_default(),
        })
    };
    pending.retain(|id| undo(id).is_some());
    pending.iter().filter_map(undo).collect()
}
