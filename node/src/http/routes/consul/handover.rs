//! Finds out whether an ancestor has [handed a folder over](confman_core::folder_owner) in the view that one reader is
//! served. A rollout of the handover therefore moves the readers stage by stage.

use confman_api::problem::Problem;
use confman_core::access::Action;
use confman_core::folder_owner::{Keeper, find_keeper};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_store::{ReadError, SnapshotView};

use crate::auth::access::{Namespaces, is_allowed, iter_ancestry};
use crate::http::App;
use crate::http::extract::context::{RequestContext, storage_problem};
use crate::http::served::Served;

#[derive(Default)]
pub(super) struct Handover {
    /// The ancestor that still answers, if any.
    pub(super) keeper: Option<Keeper>,
    /// The ancestors whose keys decided that, with the reader's view of each.
    pub(super) deciders: Vec<(NamespacePath, Served)>,
}

impl Handover {
    /// Examines the Consul `folder`, which names the namespace `named`. An ancestor never answers a caller who may not
    /// read it.
    pub(super) fn find(
        app: &App,
        ctx: &RequestContext,
        namespaces: &Namespaces,
        named: &NamespacePath,
        folder: &str,
    ) -> Result<Self, Problem> {
        if !iter_ancestry(namespaces, named).any(|namespace| namespace.created_over_keys) {
            return Ok(Self::default());
        }
        let caller = ctx.authenticated()?;
        let mut deciders = Vec::new();
        let keeper = find_keeper(namespaces, folder, |holder, prefix| {
            if !is_allowed(namespaces, caller, Action::ReadPublished, holder) {
                return Ok(false);
            }
            let served = Served::find(app, ctx, holder);
            let found = app.reader.state().read(|view| has_keys(view, &served, holder, prefix));
            deciders.push((holder.clone(), served));
            found.map_err(|error| storage_problem(&error))
        })?;
        Ok(Self { keeper, deciders })
    }
}

fn has_keys(view: &SnapshotView<'_>, served: &Served, holder: &NamespacePath, prefix: &str) -> Result<bool, ReadError> {
    let Some(earlier) = served.earlier_values(view)? else {
        return Ok(!view.live_keys(holder, prefix, 1)?.is_empty());
    };
    // A key with a withheld change may not exist for this reader yet, so list one more key than are withheld.
    let live = view.live_keys(holder, prefix, earlier.keys(holder).count() + 1)?;
    let is_served = |key: &ConfigKey| key.as_str().starts_with(prefix) && earlier.version(holder, key) != Some(0);
    Ok(live.iter().chain(earlier.keys(holder)).any(is_served))
}
