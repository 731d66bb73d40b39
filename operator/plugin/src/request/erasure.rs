//! Shows what an erasure removes, and waits for its end. An erasure has no Kubernetes object, so all of this asks
//! the nodes.
//!
//! An erasure is a reviewed request to remove stored data for good, such as a leaked password in a key's history. A
//! copy is one place where the nodes have that data. The erasure is complete once every member has purged it, which
//! means that the bytes are gone from its files too.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_api::audit::{AuditKind, StoredSentence};
use confman_api::client::{AuditOrder, AuditQuery};
use confman_api::erasure::{CopyView, ErasureBody, ErasureView, FINISHED};
use confman_api::ids::RequestId;
use confman_api::listing::Paging;
use confman_api::names::is_uid;
use confman_api::publish_request::{ObjectView, PublishRequestView};
use confman_api::setting_name::to_shown;
use confman_crds::PublishRequest;
use confman_translate::tracking::outlasts_erasure;
use kube::ResourceExt as _;

use crate::client::connection::{Connection, Options};
use crate::client::nodes::NodeConnection;
use crate::concurrent;
use crate::failure::Failure;
use crate::optional::or_warn;
use crate::output::table::{Cell, Table, WARNING};
use crate::request::outcome::with_progress;
use crate::request::{format_fields, is_final, named, purge};
use crate::text::sanitize;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Returns what `request` asks to erase; `None` if it is no erasure.
pub(crate) fn body_of(request: &PublishRequestView) -> Option<ErasureBody> {
    let erasure = request.erasure.as_ref().filter(|it| !it.targets.is_empty())?;
    Some(ErasureBody {
        namespace: request.namespace.clone(),
        targets: erasure.targets.clone(),
    })
}

/// The copies that an erasure would find now.
pub(crate) struct Plan {
    pub(crate) body: ErasureBody,
    pub(crate) view: ErasureView,
    /// The objects of the requests that the plan names, as far as they can be read.
    objects: Vec<PublishRequest>,
    /// The requests with a copy whose objects cannot be read.
    unreadable: Vec<ObjectView>,
}

impl Plan {
    pub(crate) async fn load(options: &Options, nodes: &NodeConnection, body: ErasureBody) -> Result<Self, Failure> {
        let view = nodes.client.plan_erasure(&body).await;
        let view = view.map_err(|error| nodes.to_failure(&format!("erase within {}", body.namespace), &error))?;
        let connection = nodes.object_uid.as_ref().and_then(|_| Connection::open(options).ok());
        let mut plan = Self {
            body,
            view,
            objects: Vec::new(),
            unreadable: Vec::new(),
        };
        Box::pin(plan.read_objects(nodes, connection.as_ref())).await;
        Ok(plan)
    }

    /// Reads the objects of the requests that have a copy, or that the plan mentions.
    async fn read_objects(&mut self, nodes: &NodeConnection, connection: Option<&Connection>) {
        let copies = self.view.copies.iter();
        let with_copy: BTreeSet<RequestId> = copies.filter_map(|copy| copy.request.clone()).collect();
        let Some(connection) = connection else {
            let references = Box::pin(named::find_objects(nodes, with_copy)).await;
            self.unreadable.extend(references.into_values());
            return;
        };

        let mut ids = self.mentioned_requests();
        ids.extend(with_copy.iter().cloned());
        let references = Box::pin(named::find_objects(nodes, ids.clone())).await;
        // Only a search finds the object of a request that the nodes do not show.
        if ids.iter().any(|id| is_uid(id.as_str()) && !references.contains_key(id)) {
            let listed = connection.list::<PublishRequest>().await;
            self.objects = or_warn("PublishRequests with a copy", listed).unwrap_or_default();
        }

        let reads = references.values().map(|reference| read_object(connection, reference));
        let found = concurrent::all(reads).await;
        for ((id, reference), found) in references.into_iter().zip(found) {
            match found {
                Ok(object) => self.objects.extend(object),
                Err(_) if with_copy.contains(&id) => self.unreadable.push(reference),
                Err(_) => {}
            }
        }
    }

    /// Returns the requests that [`Self::with_names`] is asked about.
    fn mentioned_requests(&self) -> BTreeSet<RequestId> {
        let mut sentences: Vec<String> = self.body.targets.iter().map(ToString::to_string).collect();
        for copy in &self.view.copies {
            sentences.push(copy.place.clone());
            sentences.extend(copy.kept.clone());
        }
        sentences
            .iter()
            .flat_map(|it| StoredSentence::read(it).requests())
            .collect()
    }

    /// A request's ID is the UID of its object.
    fn find_object(&self, id: &str) -> Option<&PublishRequest> {
        self.objects.iter().find(|it| it.metadata.uid.as_deref() == Some(id))
    }

    pub(crate) fn render(&self) -> String {
        let targets: Vec<_> = self
            .body
            .targets
            .iter()
            .map(|it| self.with_names(&it.to_string()))
            .collect();
        let fields = format_fields([
            ("Erases", targets.join("\n")),
            ("Within", self.body.namespace.to_string()),
        ]);
        let copies = match (self.view.copies.is_empty(), self.view.truncated) {
            (true, _) => "No copy is left in the namespaces that you may read.\n".to_owned(),
            (false, false) => self.format_copies(self.view.copies.iter()),
            (false, true) => self.format_copies(self.view.copies.iter()) + "… and more\n",
        };
        let notes = self.view.beyond_reach.iter().cloned().chain(self.object_advice());
        let notes: Vec<_> = notes.map(|note| sanitize(&to_shown(&note))).collect();
        format!(
            "{fields}\n{copies}\n{WARNING}Beyond reach:{WARNING:#}\n- {}\n",
            notes.join("\n- ")
        )
    }

    /// Lists the copies that stay; empty if there are none.
    pub(crate) fn render_kept(&self) -> String {
        let mut kept = self.view.copies.iter().filter(|it| it.kept.is_some()).peekable();
        match kept.peek() {
            Some(_) => self.format_copies(kept),
            None => String::new(),
        }
    }

    fn format_copies<'a>(&self, copies: impl Iterator<Item = &'a CopyView>) -> String {
        let mut table = Table::new(&["NAMESPACE", "COPY", "PLAN"]);
        for copy in copies {
            let plan = match &copy.kept {
                Some(why) => Cell::styled(format!("stays: {}", self.with_names(why)), WARNING),
                None => "erase".into(),
            };
            let place = self.with_names(&copy.place);
            table.add_row([copy.namespace.as_str().into(), place.into(), plan]);
        }
        table.to_string()
    }

    /// The nodes name a request by the UID of its object, which users do not know.
    fn with_names(&self, sentence: &str) -> String {
        let composed = StoredSentence::read(sentence).compose(|id| {
            let object = self.find_object(id.as_str());
            object.map_or_else(|| id.to_string(), PublishRequest::name_any)
        });
        to_shown(&composed).into_owned()
    }

    /// Names the objects with a copy that the operator does not delete, and those of which that is not known.
    fn object_advice(&self) -> Vec<String> {
        let ids = self.view.copies.iter().filter_map(|copy| copy.request.as_ref());
        let kept: Vec<_> = ids
            .filter_map(|id| self.find_object(id.as_str()))
            .filter(|it| is_final(it) && outlasts_erasure(it))
            .map(|it| {
                format!(
                    "kubectl -n {} delete publishrequest {}",
                    it.namespace().unwrap_or_default(),
                    it.name_any()
                )
            })
            .collect();
        let unreadable: Vec<_> = self
            .unreadable
            .iter()
            .map(|it| format!("kubectl -n {} get publishrequest {}", it.kubernetes_namespace, it.name))
            .collect();

        let mut notes = Vec::new();
        if !kept.is_empty() {
            notes.push(format!(
                "These objects keep it, because their manifests would create them again. Remove each manifest from Git \
                 or its folder, then run:\n    {}",
                kept.join("\n    ")
            ));
        }
        if !unreadable.is_empty() {
            notes.push(format!(
                "These objects may keep it, and could not be read. Have someone check afterwards that they are \
                 gone:\n    {}",
                unreadable.join("\n    ")
            ));
        }
        notes
    }
}

async fn read_object(connection: &Connection, reference: &ObjectView) -> Result<Option<PublishRequest>, Failure> {
    let there = connection.in_namespace(Some(&reference.kubernetes_namespace));
    there.find(&reference.name).await
}

/// Waits until every member has purged the approved erasure `request`, as far as the caller can see, and says how it ended.
pub(crate) async fn await_end(
    nodes: &NodeConnection,
    request: &PublishRequestView,
    timeout: Duration,
) -> Result<String, Failure> {
    let hint = ".\nIt goes on without you, and `kubectl confman doctor` shows admins of / what it waits for";
    let query = AuditQuery {
        kind: Some(AuditKind::ErasureFinished),
        request: Some(request.id.clone()),
        ..AuditQuery::default()
    };
    let paging = Paging {
        limit: None,
        cursor: None,
    };

    with_progress(Some(timeout), hint, async |progress| {
        progress.update(format!("{} is being carried out", request.id));
        loop {
            let newest = nodes.client.list_audit_events_with_detail(
                &request.namespace,
                &query,
                AuditOrder::NewestFirst,
                &paging,
            );
            // An error is most likely an election, after which the new leader resumes the erasure.
            let end = newest.await.ok().and_then(|mut page| page.items.pop());
            let index = end.as_ref().map_or(0, |end| end.event.position.index);
            let comment = end.map(|end| end.event.comment.unwrap_or_default());

            match (check_purge(nodes, index).await, comment) {
                (Purge::Done, Some(comment)) => return Ok(comment),
                (Purge::Unknown(why), Some(comment)) => {
                    // The stored event has the erasure's result only as this sentence.
                    let hidden = comment.replace(FINISHED, "the erased copies can no longer be read");
                    return Ok(format!(
                        "{hidden}. The members' files may still have them: {}",
                        to_shown(why)
                    ));
                }
                (Purge::Waiting(why), _) => {
                    progress.update(sanitize(&format!("{} is being carried out: {why}", request.id)));
                }
                (Purge::Done | Purge::Unknown(_), None) => {}
            }

            tokio::time::sleep(POLL_INTERVAL).await;
        }
    })
    .await
}

enum Purge {
    Done,
    Waiting(String),
    /// Waiting would not tell the caller more.
    Unknown(&'static str),
}

/// Asks whether every member has purged its files. `end` is the log index at which the erasure finished, or 0 if that
/// is not known yet.
async fn check_purge(nodes: &NodeConnection, end: u64) -> Purge {
    let status = match nodes.client.get_cluster_status().await {
        Ok(status) => status,
        Err(error)
            if error
                .problem()
                .is_some_and(|problem| matches!(problem.status, 403 | 404)) =>
        {
            return Purge::Unknown("an admin of / can check that with `kubectl confman doctor`");
        }
        Err(_) => return Purge::Waiting("the members' status cannot be read".to_owned()),
    };
    let obstacles = purge::list_obstacles(&status, end);
    if obstacles.is_empty() {
        Purge::Done
    } else {
        Purge::Waiting(obstacles.join("; "))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::request::example;

    fn object(name: &str, label: &str) -> PublishRequest {
        let (mut object, _) = example(&json!({"state": "Published", "diff": "+hunter2\n"}));
        (object.metadata.name, object.metadata.uid) = (Some(name.to_owned()), Some(format!("uid-{name}")));
        object.labels_mut().insert(label.to_owned(), "apps".to_owned());
        object
    }

    #[test]
    fn plan_names_kept_copies_and_objects_but_not_the_value() {
        let body = json!({"namespace": "/teams", "targets": [{"kind": "values", "requestId": "uid-pasted"}]});
        let view = json!({"beyondReach": ["Rotate the secret."], "copies": [
            {"namespace": "/teams/payments", "place": "a request", "request": "uid-pasted"},
            {"namespace": "/teams/payments", "place": "a request", "request": "uid-in-git"},
            {"namespace": "/teams/shop", "place": "version 2 of token", "kept": "it is live\u{1b}[2J"}]});
        let plan = Plan {
            body: serde_json::from_value(body).expect("a body"),
            view: serde_json::from_value(view).expect("a view"),
            objects: vec![
                object("pasted", "team"),
                object("in-git", "kustomize.toolkit.fluxcd.io/name"),
                object("unrelated", "kustomize.toolkit.fluxcd.io/name"),
            ],
            unreadable: vec![ObjectView {
                kubernetes_namespace: "shop".to_owned(),
                name: "hidden".to_owned(),
            }],
        };
        let (text, kept) = (plan.render(), plan.render_kept());
        for part in [
            "the values of request pasted",
            "stays: it is live\\u{1b}[2J",
            "- Rotate the secret.",
            "then run:\n    kubectl -n apps delete publishrequest in-git\n- ",
            "kubectl -n shop get publishrequest hidden\n",
        ] {
            assert!(text.contains(part), "{part}: {text}");
        }
        assert!(!text.contains("hunter2"), "{text}");
        assert!(
            kept.contains("version 2 of token") && !kept.contains("pasted"),
            "{kept}"
        );
    }
}
