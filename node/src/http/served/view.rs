//! Decides which view of a namespace a caller is served while a rollout withholds changes.
//!
//! People get the published values. An application gets the last good view, plus the running changes if a stage has
//! selected it.
//!
//! For example, while `rate-limit` goes from 100 to 1000, the selected pod reads 1000 (the view `canary`), the other
//! pods read 100 (`held`), and a person reads 1000 (`live`).
//!
//! Activations of standby changes differ: an application that an [`Attempt`] has given one to keeps it, even if that
//! attempt ends. `kept_by` records those applications.

use std::net::IpAddr;
use std::sync::Arc;

use axum::body::Body;
use confman_api::readers::Protocol;
use confman_api::rollout::{HELD_CHANGES_HEADER, VIEW_HEADER};
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::namespace::inheritance_chain;
use confman_core::principal::PrincipalKind;
use confman_core::rollout::{Attempt, EarlierValues, Rollout, WithheldChange};
use confman_store::{ReadError, SnapshotView, StateReader};
use http::{HeaderValue, Response};

use crate::auth::access::{Namespaces, iter_ancestry};
use crate::auth::caller::AuthenticatedCaller;
use crate::auth::credential::Credential;
use crate::http::App;
use crate::http::extract::context::{Caller, RequestContext};
use crate::http::response::view_cache::ViewIndex;
use crate::readers::{Presence, TokenPod};
use crate::validate::baseline::permanent_values_of;

pub(in crate::http) fn wants_live(ctx: &RequestContext) -> bool {
    ctx.headers().get(VIEW_HEADER).is_some_and(|view| view == "live")
}

/// A reader that rollouts apply to.
#[derive(Clone)]
pub(crate) struct Application {
    caller: Arc<AuthenticatedCaller>,
    /// Its `ServiceAccount` token, which may name its pod.
    token: Option<Arc<str>>,
    address: IpAddr,
}

impl Application {
    /// Returns `None` for a person, for the plugin, and for a caller who asks for the live view. The Spring, Consul and
    /// Azure protocols are for applications, whatever credential those use.
    pub(crate) fn of_request(app: &App, ctx: &RequestContext) -> Option<Self> {
        let (caller, credential) = match &ctx.caller {
            Caller::Known(caller, credential) => (caller, Some(credential)),
            Caller::Anonymous(caller) => (caller, None),
            Caller::Anyone | Caller::Operator => return None,
        };
        let is_person = || {
            let (login, cluster) = (&caller.login, app.reader.state().cluster());
            credential.is_some_and(|it| it.login_token().is_some())
                || cluster.is_some_and(|it| it.identity.check_person(&login.principal, &login.groups).is_ok())
        };
        if wants_live(ctx) || (ctx.route.protocol() == Protocol::Http && is_person()) {
            return None;
        }
        let token = match credential {
            Some(Credential::Bearer(token)) if caller.person.principal.kind == PrincipalKind::ServiceAccount => {
                Some(Arc::clone(token))
            }
            Some(_) | None => None,
        };
        Some(Self {
            caller: Arc::clone(caller),
            token,
            address: ctx.client.address.to_canonical(),
        })
    }

    pub(super) fn presence(&self, app: &App, namespace: &NamespacePath) -> Arc<Presence> {
        let uid = self.token.as_deref().and_then(TokenPod::parse).map(|pod| pod.uid);
        let principal = &self.caller.person.principal;
        app.reader_log
            .presences
            .of(namespace, principal, uid.as_deref(), self.address)
    }

    fn is_selected(&self, attempt: &Attempt, namespace: &NamespacePath) -> bool {
        let is_selected_pod = || {
            let pod = self.token.as_deref().and_then(TokenPod::parse);
            attempt.find_pod(pod.as_ref().map(|it| it.uid.as_str()), Some(self.address))
        };
        attempt.selects_namespace(namespace)
            || self.caller.person.is_among(&attempt.readers)
            || (!attempt.pods.is_empty() && is_selected_pod().is_some())
    }
}

/// The values that a request asks for.
#[derive(Clone, Copy)]
pub(in crate::http) enum Wanted {
    /// Those that the caller's rollout gives them, if any applies.
    Current,
    /// A version by its number, to which no rollout applies.
    Numbered,
    /// The published values without temporary changes, whatever a rollout withholds.
    Permanent,
}

impl Wanted {
    pub(in crate::http) fn find(self, app: &App, ctx: &RequestContext, namespace: &NamespacePath) -> Served {
        match self {
            Self::Current => Served::find(app, ctx, namespace),
            Self::Numbered => Served::default(),
            Self::Permanent => Served::permanent(namespace),
        }
    }
}

/// The view of one namespace that one caller gets. The default is the live one, without a rollout.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Served {
    /// The namespace whose rollout applies to the caller.
    owner: Option<NamespacePath>,
    /// ID of the attempt whose changes the caller gets; 0 for none.
    pub(crate) attempt: u64,
    /// Log indexes of the activations that the caller gets, even if that attempt ends.
    activations: Vec<u64>,
    /// Log index of the last switch; 0 for none. In a switch, a rollout changes what an application gets although
    /// nothing is published, as when a stage selects its pod.
    pub(crate) switched_at: u64,
    /// If a rollout applies to the namespace: the name of the view, and how many changes some applications lack.
    headers: Option<(&'static str, usize)>,
    /// The namespace whose view is read without temporary changes, if any.
    permanent_in: Option<NamespacePath>,
    /// True if the caller is not selected, and the stage is waiting to select a pod that has yet to start.
    has_open_place: bool,
}

impl Served {
    /// The published values that `namespace` has or inherits, without temporary changes.
    pub(crate) fn permanent(namespace: &NamespacePath) -> Self {
        Self {
            permanent_in: Some(namespace.clone()),
            ..Self::default()
        }
    }

    /// The caller's view at this moment, to tell whether it has changed. A response with values takes its view from
    /// the [`Entrance`](super::Entrance).
    pub(crate) fn find(app: &App, ctx: &RequestContext, namespace: &NamespacePath) -> Self {
        let namespaces = app.reader.state().namespaces();
        if iter_ancestry(&namespaces, namespace).all(|it| it.rollout.is_none()) {
            return Self::default();
        }
        Self::for_reader(&namespaces, Application::of_request(app, ctx).as_ref(), namespace)
    }

    /// The view of `application`, or without one that of a person.
    ///
    /// Of the rollouts of `namespace` and the ancestors that it inherits from, the nearest one that stages HTTP readers
    /// applies.
    pub(crate) fn for_reader(
        namespaces: &Namespaces,
        application: Option<&Application>,
        namespace: &NamespacePath,
    ) -> Self {
        let mut served = Self::default();
        for owner in inheritance_chain(iter_ancestry(namespaces, namespace)) {
            let Some(rollout) = &owner.rollout else { continue };
            // A rollout that was removed counts too, so that the index that an application sees never falls.
            if application.is_some() {
                served.switched_at = served.switched_at.max(rollout.switched_at);
            }
            if rollout.enabled_at.is_none() || !rollout.scope.has_readers() {
                continue;
            }

            let attempt = rollout.attempt.as_ref();
            let is_for_everyone = attempt.is_some_and(|it| it.is_for_everyone);
            let selected = attempt.filter(|attempt| application.is_some_and(|it| it.is_selected(attempt, namespace)));
            if let Some(attempt) = selected {
                (served.attempt, served.switched_at) = (attempt.id, served.switched_at.max(attempt.selected_at));
            }
            served.has_open_place = selected.is_none() && attempt.is_some_and(|attempt| attempt.awaits_pods);

            let mut withheld = 0;
            for change in &rollout.changes {
                // A paused change has passed its stages, and every application keeps it while its bake waits.
                let mut has_everyone = change.is_paused() || (is_for_everyone && change.is_running());
                if change.is_activation() {
                    let kept_by = change.kept_by.as_deref();
                    has_everyone |= kept_by.is_some_and(|kept| kept.is_for_everyone);
                    let is_kept = kept_by
                        .zip(application)
                        .is_some_and(|(kept, reader)| reader.is_selected(kept, namespace));
                    if is_kept || change.is_paused() || (selected.is_some() && change.is_running()) {
                        served.activations.push(change.index);
                    }
                }
                withheld += usize::from(!has_everyone);
            }

            let name = match (application, selected) {
                (Some(_), Some(_)) if !is_for_everyone => "canary",
                (Some(_), _) if withheld > 0 => "held",
                (Some(_) | None, _) => "live",
            };
            (served.owner, served.headers) = (application.map(|_| owner.path.clone()), Some((name, withheld)));
            break;
        }
        served
    }

    /// The view of the `ConfigMap`s of `namespace` that its own rollout does not write. An ancestor's rollout still
    /// applies to them.
    pub(crate) fn for_projection(namespaces: &Namespaces, namespace: &NamespacePath) -> Self {
        let mut ancestors = inheritance_chain(iter_ancestry(namespaces, namespace)).skip(1);
        let found = ancestors.find_map(|owner| {
            let rollout = owner.active_rollout().filter(|found| found.scope.has_readers())?;
            let attempt = rollout.attempt.as_ref();
            let is_kept = |change: &&WithheldChange| {
                change
                    .kept_by
                    .as_ref()
                    .is_some_and(|kept| kept.selects_namespace(namespace))
            };
            Some(Self {
                activations: rollout
                    .changes
                    .iter()
                    .filter(is_kept)
                    .map(|change| change.index)
                    .collect(),
                owner: Some(owner.path.clone()),
                attempt: attempt
                    .filter(|it| it.selects_namespace(namespace))
                    .map_or(0, |it| it.id),
                ..Self::default()
            })
        });
        found.unwrap_or_default()
    }

    /// The namespace whose rollout may be about to select the caller.
    pub(super) fn awaiting_rollout(&self) -> Option<&NamespacePath> {
        self.owner.as_ref().filter(|_| self.has_open_place)
    }

    pub(crate) const fn is_staged(&self) -> bool {
        self.owner.is_some()
    }

    /// Whether the publish at log `index` in `source` reaches the caller only when a rollout switches their view.
    pub(crate) fn withholds(&self, namespaces: &Namespaces, source: &NamespacePath, index: u64) -> bool {
        let Some(owner) = self.owner.as_ref().and_then(|owner| namespaces.get(owner)) else {
            return false;
        };
        let mut changes = owner.active_rollout().into_iter().flat_map(|it| &it.changes);
        !source.is_below(&owner.path) || changes.any(|it| it.overlaps(source, index, index))
    }

    /// Counts the changes in `source` that the caller does not get.
    pub(crate) fn count_withheld(&self, namespaces: &Namespaces, source: &NamespacePath) -> usize {
        let owner = self.owner.as_ref().and_then(|owner| namespaces.get(owner));
        let changes = owner
            .iter()
            .filter_map(|it| it.active_rollout())
            .flat_map(|it| &it.changes);
        let withheld = changes.filter(|it| it.namespace == *source && !(self.attempt > 0 && it.is_running()));
        withheld
            .filter(|change| !self.activations.contains(&change.index))
            .count()
    }

    /// Returns the log index of the newest change that is being rolled out to the caller, or 0 if they get none.
    /// `None` if no rollout has unfinished changes for them.
    pub(crate) fn newest_running(&self, namespaces: &Namespaces) -> Option<u64> {
        let changes = &namespaces.get(self.owner.as_ref()?)?.active_rollout()?.changes;
        let newest = changes.iter().rfind(|it| self.attempt > 0 && it.is_running());
        (!changes.is_empty()).then(|| newest.map_or(0, |it| it.index))
    }

    /// Raises `index` to the log index at which a rollout last switched the caller's view. The result therefore rises
    /// with every change of what the caller is served.
    pub(crate) fn adjust(&self, index: ViewIndex) -> ViewIndex {
        ViewIndex {
            revision: index.revision.max(self.switched_at),
            changed: index.changed.max(self.switched_at),
        }
    }

    /// Tells this view from the others of the same revision, in a cache key.
    pub(crate) fn cache_key_part(&self) -> String {
        if self.permanent_in.is_some() {
            return "permanent".to_owned();
        }
        let owner = self.owner.as_ref();
        let staged = owner.map(|owner| format!("{owner} {} {}", self.attempt, self.switched_at));
        let mut part = staged.unwrap_or_default();
        part.extend(self.activations.iter().map(|index| format!(" {index}")));
        part
    }

    /// Returns the keys that the caller gets at an earlier version than the live one. If `view` is newer than `self`,
    /// the caller gets running changes only from the attempt for which they were selected.
    pub(crate) fn earlier_values(&self, view: &SnapshotView<'_>) -> Result<Option<EarlierValues>, ReadError> {
        if let Some(namespace) = &self.permanent_in {
            return permanent_values_of(view, namespace).map(Some);
        }
        let rollout = self.owner.as_ref().map(|owner| view.stored_rollout(owner));
        let rollout = rollout.transpose()?.flatten().filter(|it| !it.changes.is_empty());
        Ok(rollout.map(|rollout| rollout.earlier_values(|change| self.includes(&rollout, change))))
    }

    fn includes(&self, rollout: &Rollout, change: &WithheldChange) -> bool {
        let is_selected = rollout
            .attempt
            .as_ref()
            .is_some_and(|attempt| attempt.id == self.attempt);
        (is_selected && change.is_running()) || self.activations.contains(&change.index)
    }

    /// Returns the version of a key that the caller's rollout serves, from the cache if possible.
    pub(crate) fn staged_version(
        &self,
        state: &StateReader,
        namespace: &NamespacePath,
        key: &ConfigKey,
    ) -> Result<Option<Arc<Version>>, ReadError> {
        state.read(|view| {
            let owner = self.owner.as_ref().and_then(|owner| view.namespaces().get(owner));
            let rollout = owner.and_then(|owner| owner.rollout.as_deref());
            let earlier = rollout
                .and_then(|rollout| rollout.earlier_version(namespace, key, |change| self.includes(rollout, change)));
            let found = match earlier {
                Some(0) => return Ok(None),
                Some(number) => state.get_cached_version(namespace, key, number)?,
                None => state.get_live_version(namespace, key)?,
            };
            // The stored rows can be newer than the rollout in memory, and so have a version that should be withheld.
            // When in doubt, read both the rollout and the version from the snapshot.
            let applied = view.applied_position().map_or(0, |position| position.index);
            match found {
                Some(version) if version.position.index <= applied && !version.is_erased() => Ok(Some(version)),
                Some(_) | None => self.read(view, || Ok(view.get_live_version(namespace, key)?.map(Arc::new))),
            }
        })
    }

    /// Runs `read` while `view` shows what the caller is served.
    pub(crate) fn read<T>(
        &self,
        view: &SnapshotView<'_>,
        read: impl FnOnce() -> Result<T, ReadError>,
    ) -> Result<T, ReadError> {
        view.with_earlier_values(self.earlier_values(view)?, read)
    }

    pub(super) fn set_headers(&self, response: &mut Response<Body>) {
        if let Some((name, withheld)) = self.headers {
            let headers = response.headers_mut();
            headers.insert(VIEW_HEADER, HeaderValue::from_static(name));
            headers.insert(HELD_CHANGES_HEADER, withheld.into());
        }
    }

    /// Picks the view that withholds the most, to describe a response that combines several views.
    pub(super) fn withholding_most<'s>(views: impl IntoIterator<Item = &'s Self>) -> Option<&'s Self> {
        let rank = |it: &&Self| {
            (
                it.is_staged(),
                it.headers.map(|(name, withheld)| (name == "held", withheld)),
            )
        };
        views.into_iter().max_by_key(rank)
    }
}
