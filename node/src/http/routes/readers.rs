//! Lists who has recently read a namespace, by merging the reader logs of all nodes.
//!
//! Each node records in memory who has read what, and up to which log index. A record's scope says whether the reader
//! got the namespace's own keys or its effective view. With the parameter `request`, the list has the readers that this
//! open request would affect, in descendants too.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use axum::body::Body;
use confman_api::problem::{Problem, ProblemType};
use confman_api::readers::{ReaderView, ReadersView};
use confman_api::{limits, target};
use confman_core::access::Action;
use confman_core::ids::{NamespacePath, RequestId};
use confman_core::namespace::iter_lineage;
use confman_core::rollout::governing_rollout;
use confman_core::state::StateView as _;
use http::Response;

use super::view_index::current_index;
use super::watch::check_readable;
use crate::auth::access::{is_allowed, lineage};
use crate::http::extract::context::{Caller, RequestContext, bad_parameter, missing_credential, storage_problem};
use crate::http::response::reply;
use crate::http::{App, run_blocking};
use crate::readers::{ReadScope, ReaderRecord, without_people};

pub(in crate::http) async fn list(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    // Anonymous access covers values, not the names of a cluster's pods.
    let Caller::Known(caller, _) = &ctx.caller else {
        return Err(missing_credential());
    };
    let root = target::parse_namespace(target::strip_route_prefix(ctx.path(), "/api/v1/readers"))?;
    let descendants = ctx.bool_parameter("descendants")?;
    check_readable(app, ctx, &root).await?;
    let changes = match ctx.parameter("request") {
        Some(id) => Some(find_changes(app, &root, id).await?),
        None => None,
    };

    // Only a few lists are built at once, since each holds a copy of every node's log.
    let _permit = ctx
        .long_wait_without_slot(async { Ok(app.reader_lists.acquire().await) })
        .await?;
    let reports = app.reporter.fetch_readers(&root).await;
    let unreachable_nodes = reports.iter().filter(|report| report.is_none()).count();
    let mut records = without_people(reports);

    if let Some(changes) = &changes {
        // A reader of both its own and its inherited keys is concerned if either changes.
        let concerned = records.iter().filter(|record| changes.concern(record));
        let concerned: BTreeSet<_> = concerned.map(|record| record.id.clone()).collect();
        records.retain(|record| concerned.contains(&record.id));
    }
    let mut records = run_blocking(move || merge(records)).await?;

    let namespaces = app.reader.state().namespaces();
    let may_read = |path: &NamespacePath| {
        namespaces.contains_key(path) && is_allowed(&namespaces, caller, Action::ReadPublished, path)
    };
    if changes.is_none() {
        records.retain(|ReaderRecord { id, .. }| id.namespace == root || (descendants && may_read(&id.namespace)));
    }

    // The count can include readers in namespaces that the caller may not read. The list never does.
    let count = records
        .iter()
        .map(|it| (&it.id.principal, &it.id.pod))
        .collect::<BTreeSet<_>>()
        .len();
    records.retain(|record| may_read(&record.id.namespace));

    let (truncated, mut items) = (records.len() > limits::PAGE_SIZE.value, Vec::new());
    for record in records.into_iter().take(limits::PAGE_SIZE.value) {
        items.push(to_view(app, record).await?);
    }

    let mut response = reply::json(&ReadersView {
        namespace: root,
        count,
        items,
        truncated,
        unreachable_nodes,
    })?;
    reply::set_no_store(&mut response);
    Ok(response)
}

/// Combines the records of each reader, and sorts the most recent reader first.
fn merge(mut records: Vec<ReaderRecord>) -> Vec<ReaderRecord> {
    records.sort_by(|one, other| one.id.cmp(&other.id));
    records.dedup_by(|duplicate, merged| {
        let is_same = duplicate.id == merged.id;
        if is_same {
            merged.last_read = merged.last_read.max(duplicate.last_read);
            merged.attempt = merged.attempt.max(duplicate.attempt);
            // Reading own keys does not bring the inherited ones up to date.
            (merged.scope, merged.index) = (merged.scope, merged.index).max((duplicate.scope, duplicate.index));
        }
        is_same
    });
    records.sort_by_key(|record| Reverse(record.last_read));
    records
}

/// What a request would change for readers.
#[derive(Default)]
struct Changes {
    /// The request's namespace, if its own keys change. The effective view may stay as it is.
    own_keys: Option<NamespacePath>,
    effective_views: BTreeSet<NamespacePath>,
}

impl Changes {
    fn concern(&self, record: &ReaderRecord) -> bool {
        match record.scope {
            ReadScope::Own => self.own_keys.as_ref() == Some(&record.id.namespace),
            ReadScope::Effective => self.effective_views.contains(&record.id.namespace),
        }
    }
}

/// Returns what the request `id` would change; nothing once it is decided.
async fn find_changes(app: &App, namespace: &NamespacePath, id: &str) -> Result<Changes, Problem> {
    let id = RequestId::parse(id).map_err(|_| bad_parameter("request", "must be the ID of a publish request"))?;
    let namespace = namespace.clone();
    let views = app.read_blocking(move |view| {
        let Some(request) = view.request(&id)?.filter(|request| request.namespace == namespace) else {
            return Ok(None);
        };
        if request.state.is_final() {
            return Ok(Some(Changes::default()));
        }
        let effect = request.compute_effect(view, &lineage(view.namespaces(), &namespace))?;
        let changed = effect.iter().flat_map(|effect| {
            let own = Some(effect.own_view()).filter(|own| own.changes().next().is_some());
            effect.affected_descendants().chain(own)
        });
        Ok(Some(Changes {
            effective_views: changed.map(|changed| changed.path().clone()).collect(),
            own_keys: request.effective_changes().next().map(|_| namespace.clone()),
        }))
    });
    views
        .await?
        .ok_or_else(|| Problem::new(ProblemType::NotFound, "the namespace has no such request").field("request"))
}

/// Describes one reader. It is `current` if it has read since the values last changed, and no rollout withholds a
/// change from it.
async fn to_view(app: &App, record: ReaderRecord) -> Result<ReaderView, Problem> {
    let id = record.id;
    let changed = match record.scope {
        ReadScope::Effective => current_index(app, &id.namespace).await?.changed,
        ReadScope::Own => {
            let revision = app.reader.state().read(|view| view.content_revision(&id.namespace));
            revision.map_err(|error| storage_problem(&error))?
        }
    };
    let lineage = lineage(&app.reader.state().namespaces(), &id.namespace);
    // The reader lacks something if it has not read since the rollout last changed what unselected readers get, or if
    // the rollout has an unfinished change that it was not served. It has the running changes, those in a stage or the
    // bake, only if it was served by the current attempt, which is their present pass through the stages.
    let lacks_change = governing_rollout(iter_lineage(&lineage)).is_some_and(|(_, rollout)| {
        let has_running = rollout.attempt.as_ref().is_some_and(|it| it.id == record.attempt);
        record.index < rollout.switched_at || rollout.changes.iter().any(|it| !(has_running && it.is_running()))
    });
    Ok(ReaderView {
        namespace: id.namespace,
        principal: id.principal,
        pod: id.pod,
        protocol: id.protocol,
        tls: Some(id.tls),
        last_read: record.last_read,
        current: record.index >= changed && !lacks_change,
    })
}
