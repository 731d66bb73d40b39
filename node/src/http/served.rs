//! The one entrance for reads of values, in every protocol. Canaries and secrets depend on each of its steps.
//!
//! A route authorizes the caller, names the namespaces in an [`Entrance`], and builds its response inside
//! [`Entrance::serve`]. There it must return an [`Answer`], which it gets only by taking the steps in order:
//!
//! | Step | Result |
//! |---|---|
//! | Find the caller's view | [`Entrance`] |
//! | Wait, if the caller is a new pod | [`ValueRead`], which opens the view cache and decrypts |
//! | Guard secrets | [`Guarded`] |
//! | Record the read | [`Recorded`] |
//! | Set the headers | [`Answer`] |

mod decryptor;
mod first_read;
mod first_values;
mod secret_access;
mod view;

use std::borrow::Cow;
use std::sync::{Arc, LazyLock};

use axum::body::Body;
use confman_api::problem::Problem;
use confman_api::readers::Protocol;
use confman_core::entry::Version;
use confman_core::ids::NamespacePath;
use futures::FutureExt as _;
use http::Response;

pub(super) use self::decryptor::Decryptor;
pub(super) use self::view::{Application, Served, Wanted, wants_live};
use super::App;
use super::extract::context::RequestContext;
use super::response::reply;
use super::response::view_cache::{RenderedView, ViewKey};
use crate::raft::read::ReadPoint;
use crate::readers::ReadScope;

/// Runs a route's `handler` until it responds. It returns `None` to start again, as after a new pod's wait, during
/// which roles and values may have changed. A pod gets only one such wait.
pub(super) async fn until_answered<F>(handler: impl Fn() -> F) -> Result<Response<Body>, Problem>
where
    F: Future<Output = Result<Option<Response<Body>>, Problem>>,
{
    loop {
        if let Some(response) = handler().await? {
            return Ok(response);
        }
    }
}

/// A namespace that a request reads, with the caller's view of it.
pub(super) struct NamespaceView<'r> {
    pub(super) namespace: Cow<'r, NamespacePath>,
    pub(super) served: Served,
}

enum Views<'r> {
    /// Most reads have one view, and allocate no list.
    One(NamespaceView<'r>),
    Many(Vec<NamespaceView<'r>>),
}

/// A read by an authorized caller, with the views that they get.
pub(super) struct Entrance<'r> {
    app: &'r App,
    ctx: &'r RequestContext,
    point: ReadPoint,
    scope: ReadScope,
    views: Views<'r>,
}

impl<'r> Entrance<'r> {
    pub(super) fn new(
        app: &'r App,
        ctx: &'r RequestContext,
        point: ReadPoint,
        scope: ReadScope,
        namespace: &'r NamespacePath,
        wanted: Wanted,
    ) -> Self {
        let views = Views::One(NamespaceView {
            namespace: Cow::Borrowed(namespace),
            served: wanted.find(app, ctx, namespace),
        });
        Self {
            app,
            ctx,
            point,
            scope,
            views,
        }
    }

    /// For a response that combines the current effective views of `namespaces`.
    pub(super) fn combining(
        app: &'r App,
        ctx: &'r RequestContext,
        point: ReadPoint,
        namespaces: impl Iterator<Item = Cow<'r, NamespacePath>>,
    ) -> Self {
        let views = namespaces.map(|namespace| NamespaceView {
            served: Served::find(app, ctx, &namespace),
            namespace,
        });
        Self {
            app,
            ctx,
            point,
            scope: ReadScope::Effective,
            views: Views::Many(views.collect()),
        }
    }

    /// Responds with the result of `answer`. Returns `None` if the handler must start again; see [`until_answered`].
    pub(super) async fn serve<F>(
        &'r self,
        answer: impl FnOnce(ValueRead<'r>) -> F,
    ) -> Result<Option<Response<Body>>, Problem>
    where
        F: Future<Output = Result<Answer, Problem>>,
    {
        for view in self.views() {
            if first_read::wait(self.app, self.ctx, &view.namespace, &view.served).await? {
                return Ok(None);
            }
        }
        Ok(answer(ValueRead(self)).await?.0)
    }

    fn views(&self) -> &[NamespaceView<'r>] {
        match &self.views {
            Views::One(view) => std::slice::from_ref(view),
            Views::Many(views) => views,
        }
    }

    fn served(&self) -> &Served {
        static LIVE: LazyLock<Served> = LazyLock::new(Served::default);
        match &self.views {
            Views::One(view) => &view.served,
            Views::Many(views) => Served::withholding_most(views.iter().map(|view| &view.served)).unwrap_or(&*LIVE),
        }
    }
}

/// A read that need not wait any longer, and may load its values.
#[derive(Clone, Copy)]
pub(super) struct ValueRead<'r>(&'r Entrance<'r>);

impl<'r> ValueRead<'r> {
    pub(super) const fn point(self) -> ReadPoint {
        self.0.point
    }

    /// The caller's view; of several, the one that withholds the most.
    pub(super) fn served(self) -> &'r Served {
        self.0.served()
    }

    pub(super) fn views(self) -> &'r [NamespaceView<'r>] {
        self.0.views()
    }

    /// Returns the view cached under `key`, or awaits `render`.
    pub(super) async fn cached_view(
        self,
        key: &ViewKey,
        render: impl Future<Output = Result<RenderedView, Problem>>,
    ) -> Result<RenderedView, Problem> {
        let cached = match self.0.app.views.get(key) {
            Some(cached) => cached,
            // A publish wakes all watchers at once, so release the concurrency slot during the shared render.
            None => Box::pin(self.0.ctx.without_slot(self.0.app.views.get_or_render(key, render))).await?,
        };
        cached.as_ref().clone()
    }

    pub(super) fn decryptor(self) -> Decryptor {
        Decryptor::new(self.0.app.validator.secrets().clone())
    }

    /// Whether the caller gets the secrets in the view of `namespace`.
    pub(super) fn gets_secrets(self, namespace: &NamespacePath) -> bool {
        secret_access::is_allowed(self.0.app, self.0.ctx, namespace)
    }

    /// Fails unless the caller gets the secrets of all `namespaces`: those whose view gives the response a secret.
    pub(super) fn guard_secrets<'n>(
        self,
        namespaces: impl IntoIterator<Item = &'n NamespacePath>,
    ) -> Result<Guarded<'r>, Problem> {
        match namespaces.into_iter().find(|namespace| !self.gets_secrets(namespace)) {
            Some(namespace) => Err(secret_access::refuse(namespace)),
            None => Ok(Guarded(self.0)),
        }
    }

    /// Like [`Self::cached_view`], for a response in which each secret needs a check of its own. `key` must cover
    /// [`Self::gets_secrets`] of every namespace that is read, and `render` must stop at a secret that those deny.
    pub(super) async fn cached_guarded_view(
        self,
        key: &ViewKey,
        render: impl Future<Output = Result<Rendering, Problem>>,
    ) -> Result<(Guarded<'r>, RenderedView), Problem> {
        let rendered = self.cached_view(key, render.map(refuse_forbidden_secret)).await?;
        Ok((Guarded(self.0), rendered))
    }
}

/// The result of rendering for [`ValueRead::cached_guarded_view`].
pub(super) enum Rendering {
    Done(RenderedView),
    /// The response would have a secret of this namespace, which the caller does not get.
    ForbiddenSecret(NamespacePath),
}

fn refuse_forbidden_secret(rendering: Result<Rendering, Problem>) -> Result<RenderedView, Problem> {
    match rendering? {
        Rendering::Done(rendered) => Ok(rendered),
        Rendering::ForbiddenSecret(namespace) => Err(secret_access::refuse(&namespace)),
    }
}

/// What a read tells rollouts, which need to know the pods that have fetched a change.
#[derive(Clone, Copy)]
pub(super) enum Fetched {
    /// The caller has the values of their view up to this log index.
    UpTo(u64),
    /// The caller is a reader, but this response gives them no values.
    NoValues,
    /// The read does not make the caller a reader, as with a preview or an earlier version.
    NotAsReader,
}

/// A read whose caller may have every secret in the response.
#[derive(Clone, Copy)]
pub(super) struct Guarded<'r>(&'r Entrance<'r>);

impl<'r> Guarded<'r> {
    /// Returns `version` with its value decrypted, or unchanged if the value is not encrypted.
    pub(super) fn decrypt(self, mut version: Arc<Version>) -> Result<Arc<Version>, Problem> {
        if let Some(value) = decryptor::plaintext(self.0.app.validator.secrets(), &version)? {
            Arc::make_mut(&mut version).value = Some(value);
        }
        Ok(version)
    }

    /// Records the read in each of its namespaces.
    pub(super) fn record(self, fetched: Fetched) -> Recorded<'r> {
        for view in self.0.views() {
            self.record_view(&view.namespace, &view.served, fetched);
        }
        Recorded(self.0)
    }

    /// Records the read in `namespace` instead of those that answered it.
    pub(super) fn record_in(self, namespace: &NamespacePath, fetched: Fetched) -> Recorded<'r> {
        self.record_view(namespace, self.0.served(), fetched);
        Recorded(self.0)
    }

    fn record_view(self, namespace: &NamespacePath, served: &Served, fetched: Fetched) {
        let (app, ctx) = (self.0.app, self.0.ctx);
        let (attempt, index) = match fetched {
            Fetched::UpTo(index) => (served.attempt, index),
            Fetched::NoValues => (0, 0),
            Fetched::NotAsReader => return,
        };
        // Clients of the other protocols also try namespaces that do not exist.
        if ctx.route.protocol() == Protocol::Http || app.reader.state().namespace(namespace).is_some() {
            record(app, ctx, namespace, self.0.scope, attempt, index);
        }
    }
}

/// A read that lacks only its headers.
pub(super) struct Recorded<'r>(&'r Entrance<'r>);

impl Recorded<'_> {
    /// Adds the headers that name the caller's view, and those of freshness.
    pub(super) fn answer(self, mut response: Response<Body>) -> Answer {
        self.0.served().set_headers(&mut response);
        reply::set_freshness_headers(&mut response, self.0.point);
        Answer(Some(response))
    }
}

/// A response that has passed every step.
pub(super) struct Answer(Option<Response<Body>>);

impl Answer {
    /// Gives no response, and has the handler start again.
    pub(super) const fn start_again() -> Self {
        Self(None)
    }

    /// Lets a protocol add headers that it derives from the common ones.
    pub(super) fn amend(mut self, amend: impl FnOnce(&mut Response<Body>)) -> Self {
        if let Some(response) = &mut self.0 {
            amend(response);
        }
        self
    }
}

/// Records that a long poll found no change in the view `served` up to log index `index`. Its 304 has no values, and
/// so needs no [`Entrance`].
pub(super) fn record_unchanged(
    app: &App,
    ctx: &RequestContext,
    namespace: &NamespacePath,
    scope: ReadScope,
    served: &Served,
    index: u64,
) {
    record(app, ctx, namespace, scope, served.attempt, index);
}

/// A masked read comes from a person who is browsing, and is not recorded.
fn record(app: &App, ctx: &RequestContext, namespace: &NamespacePath, scope: ReadScope, attempt: u64, index: u64) {
    if ctx.parameter("secrets").is_none()
        && let Some(entry) = app.reader_entry(ctx, namespace, scope)
    {
        entry.update(index, crate::time::now());
        entry.record_attempt(attempt);
    }
}
