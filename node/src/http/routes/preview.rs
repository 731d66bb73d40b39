//! Lays an open request over a read of an effective view, for the `request` parameter.
//!
//! A preview starts from the permanent values, as the request's diff does. It shows the secrets that the view has
//! already, but no value that the diff masks.
//!
//! For example, `GET /api/v1/effective/shop?request=ID` shows the values of `/shop` as if that request were published.
//! The preview is built in two steps: `stored_values` hides what the request deletes, and `new_versions` adds what it
//! sets.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_api::problem::{Problem, ProblemType};
use confman_core::access::Action;
use confman_core::apply::outdated_reason;
use confman_core::effect::{Edit, Effect};
use confman_core::effective::{EffectiveKey, OwnKey, resolve_key};
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, LogPosition, NamespacePath, RequestId, Timestamp};
use confman_core::publish_request::PublishRequest;
use confman_core::rollout::EarlierValues;
use confman_core::state::StateView as _;
use confman_core::value::ConfigValue;
use confman_store::{PageBudget, ReadError, SnapshotView};
use confman_validate::changes::diff_for_request;

use crate::auth::access::{inheritance_layers, is_allowed, lineage, may_read_request};
use crate::auth::caller::AuthenticatedCaller;
use crate::http::App;
use crate::http::extract::context::{RequestContext, bad_parameter, reject_parameters};
use crate::validate::Gate;
use crate::validate::baseline::{Baseline, permanent_values_of};

pub(super) const PARAMETER: &str = "request";

/// The result of a read that can also be refused.
type Refusable<T> = Result<Result<T, Problem>, ReadError>;

/// The view of one namespace after one request, both of which the caller may read.
pub(super) struct Preview {
    request: PublishRequest,
    namespace: NamespacePath,
    /// The namespaces that provide the view's values afterwards, nearest first.
    layers: Vec<NamespacePath>,
    /// The keys whose values the request's diff masks.
    masked_keys: BTreeSet<ConfigKey>,
    masks_secrets: bool,
}

impl Preview {
    /// Returns `None` for an ordinary read. The caller must be allowed to read `namespace`.
    pub(super) async fn from_query(
        app: &App,
        ctx: &RequestContext,
        namespace: &NamespacePath,
    ) -> Result<Option<Arc<Self>>, Problem> {
        let Some(id) = ctx.parameter(PARAMETER) else {
            return Ok(None);
        };
        let id = RequestId::parse(id).map_err(|error| bad_parameter(PARAMETER, &format!("is no ID: {error}")))?;
        reject_parameters(ctx, &["partial"], "does not go with request")?;
        let masks_secrets = ctx.masks_secrets()?;
        let caller = ctx.authenticated()?.clone();
        let namespace = namespace.clone();
        let loaded = app.read_values(move |gate| {
            Self::load(gate, &caller, &id, namespace, masks_secrets).map(|found| found.map(Arc::new))
        });
        Box::pin(loaded).await?.map(Some)
    }

    fn load(
        gate: &Gate<'_, '_>,
        caller: &AuthenticatedCaller,
        id: &RequestId,
        namespace: NamespacePath,
        masks_secrets: bool,
    ) -> Refusable<Self> {
        let view = gate.view;
        let Some(request) = view.request(id)?.filter(|found| may_read_request(view, caller, found)) else {
            return Ok(Err(refusal(
                ProblemType::NotFound,
                format!("{id} is no request that the caller may read"),
            )));
        };
        if namespace != request.namespace && !namespace.is_below(&request.namespace) {
            let reason = format!(
                "names a request of {}; read that namespace or one below it",
                request.namespace
            );
            return Ok(Err(bad_parameter(PARAMETER, &reason)));
        }
        if request.state.is_final() {
            let detail = format!(
                "{id} is {}; name an open request, or read the view without one",
                request.state
            );
            return Ok(Err(refusal(ProblemType::Conflict, detail)));
        }
        let effect = request.compute_effect(view, &lineage(view.namespaces(), &request.namespace))?;
        if let Some(reason) = outdated_reason(view, &request, effect.as_ref())? {
            let detail = format!("{id} is outdated, and must be amended: {reason}");
            return Ok(Err(refusal(ProblemType::Conflict, detail)));
        }

        let current = inheritance_layers(view.namespaces(), &namespace);
        let affected = effect
            .iter()
            .flat_map(Effect::views)
            .find(|found| *found.path() == namespace);
        let layers: Vec<NamespacePath> = match affected {
            Some(affected) => affected.layers().map(|layer| layer.path.clone()).collect(),
            None => current.clone(),
        };
        // Until `inherit` is enabled, the namespace's readers may not see the ancestors' keys.
        for added in layers.iter().filter(|layer| !current.contains(layer)) {
            if !is_allowed(view.namespaces(), caller, Action::ReadPublished, added) {
                let detail = format!("{id} inherits the values of {added}; reading them needs the role viewer there");
                return Ok(Err(refusal(ProblemType::Forbidden, detail)));
            }
        }
        let masked_keys = masked_keys(gate, &request, effect.as_ref())?;
        Ok(Ok(Self {
            request,
            namespace,
            layers,
            masked_keys,
            masks_secrets,
        }))
    }

    pub(super) fn read_value(&self, gate: &Gate<'_, '_>, key: &ConfigKey) -> Refusable<Option<Version>> {
        let view = gate.view;
        let found = view.with_earlier_values(Some(self.stored_values(view)?), || {
            match self.new_versions(view, |written| written == key)?.pop() {
                Some(new) => Ok(Some(new)),
                None => view.effective_version(&self.layers, key),
            }
        })?;
        let checked = self.check_secrets(gate, found.into_iter().collect())?;
        Ok(checked.map(|mut versions| versions.pop()))
    }

    /// Reads the versions of one page, and returns the key to resume after if more remain.
    pub(super) fn read_page(
        &self,
        gate: &Gate<'_, '_>,
        after: Option<&ConfigKey>,
        mut budget: PageBudget,
    ) -> Refusable<(Vec<Version>, Option<ConfigKey>)> {
        let view = gate.view;
        let limit = budget.items;
        let mut by_key = BTreeMap::new();
        let mut next = view.with_earlier_values(Some(self.stored_values(view)?), || {
            let next = view.visit_effective_versions(&self.layers, after, &mut budget, |stored| {
                by_key.insert(stored.key.clone(), stored);
            })?;
            let is_on_page =
                |key: &ConfigKey| after.is_none_or(|after| key > after) && next.as_ref().is_none_or(|last| key <= last);
            for new in self.new_versions(view, is_on_page)? {
                by_key.insert(new.key.clone(), new);
            }
            Ok::<_, ReadError>(next)
        })?;
        let mut versions: Vec<Version> = by_key.into_values().collect();
        if versions.len() > limit {
            versions.truncate(limit);
            next = versions.last().map(|last| last.key.clone());
        }
        Ok(self.check_secrets(gate, versions)?.map(|versions| (versions, next)))
    }

    /// The permanent values after the request's deletions, or after its change of `final`.
    fn stored_values(&self, view: &SnapshotView<'_>) -> Result<EarlierValues, ReadError> {
        let mut values = permanent_values_of(view, &self.namespace)?;
        let owner = &self.request.namespace;
        for deleted in self.request.effective_changes().filter(|change| change.value.is_none()) {
            values.set_version(owner, deleted.key.clone(), 0);
        }
        let edit = view.namespaces().get(owner).and_then(|own| self.request.to_edit(own));
        if let Some(Edit::Final(key, is_final)) = edit {
            values.set_final(owner, key.clone(), is_final);
        }
        Ok(values)
    }

    /// The request's values that take effect in this view, among the keys that `is_wanted`.
    fn new_versions(
        &self,
        view: &SnapshotView<'_>,
        is_wanted: impl Fn(&ConfigKey) -> bool,
    ) -> Result<Vec<Version>, ReadError> {
        let mut versions = Vec::new();
        for change in self.request.effective_changes().filter(|change| is_wanted(change.key)) {
            if let Some(value) = change.value
                && self.takes_effect(view, change.key)?
            {
                versions.push(self.unpublished_version(change.key, value));
            }
        }
        Ok(versions)
    }

    /// Whether the view gets `key` from the request's namespace, once that has a value for it.
    fn takes_effect(&self, view: &SnapshotView<'_>, key: &ConfigKey) -> Result<bool, ReadError> {
        let mut candidates = Vec::new();
        for (layer, path) in self.layers.iter().enumerate() {
            let entry = view.entry(path, key)?;
            let live = entry.as_ref().and_then(|entry| entry.live);
            if live.is_some() || *path == self.request.namespace {
                let own = OwnKey {
                    key: key.clone(),
                    version: live.unwrap_or(0),
                    is_final: entry.is_some_and(|entry| entry.meta.is_final),
                };
                candidates.push(EffectiveKey { layer, own });
            }
        }
        let provider = resolve_key(candidates).and_then(|found| self.layers.get(found.layer));
        Ok(provider == Some(&self.request.namespace))
    }

    fn unpublished_version(&self, key: &ConfigKey, value: &ConfigValue) -> Version {
        Version {
            namespace: self.request.namespace.clone(),
            key: key.clone(),
            number: 0,
            value: Some(value.clone()),
            digest: Some(value.digest()),
            published_at: Timestamp::default(),
            published_by: self.request.requested_by.clone(),
            request_id: Some(self.request.id.clone()),
            approvers: Vec::new(),
            position: LogPosition { term: 0, index: 0 },
            is_sensitive: false,
            schema_revision: None,
            expiry: None,
            restores: None,
        }
    }

    /// Flags the secrets among `versions`. Refuses one that the request sets or uncovers, unless the response masks it.
    fn check_secrets(&self, gate: &Gate<'_, '_>, mut versions: Vec<Version>) -> Refusable<Vec<Version>> {
        let view = gate.view;
        let layers = inheritance_layers(view.namespaces(), &self.namespace);
        for version in &mut versions {
            version.is_sensitive |= gate.is_secret(version);
        }

        // A request for values alters only its own keys, so the others need no lookup in each layer.
        let requested: BTreeSet<&ConfigKey> = self.request.changes().map(|change| change.key).collect();
        let may_alter_any = self.request.spec().is_none();
        let altered: Vec<&mut Version> = versions
            .iter_mut()
            .filter(|version| may_alter_any || requested.contains(&version.key))
            .collect();
        let earlier = view.with_earlier_values(Some(permanent_values_of(view, &self.namespace)?), || {
            let mut earlier = Vec::new();
            for version in &altered {
                // The old values could be far larger than a page, so only their descriptions are kept.
                earlier.push(view.effective_version(&layers, &version.key)?.map(without_value));
            }
            Ok::<_, ReadError>(earlier)
        })?;
        for (version, before) in altered.into_iter().zip(earlier) {
            let is_unchanged = before
                .as_ref()
                .is_some_and(|old| old.namespace == version.namespace && old.number == version.number);
            let is_masked_in_diff = version.is_sensitive
                || gate.has_secrets(&before)
                || gate.is_secret_key(&self.namespace, &version.key)
                || self.masked_keys.contains(&version.key);
            if is_unchanged || !is_masked_in_diff {
                continue;
            }
            if !self.masks_secrets {
                let detail = format!(
                    "{} changes the secret {}, which cannot be read before it is published; read the other keys one by one",
                    self.request.id, version.key
                );
                return Ok(Err(refusal(ProblemType::Forbidden, detail)));
            }
            version.is_sensitive = true;
            // The value's own digest could confirm a guess.
            version.digest = Some(self.request.digest);
        }
        Ok(Ok(versions))
    }
}

fn masked_keys(
    gate: &Gate<'_, '_>,
    request: &PublishRequest,
    effect: Option<&Effect>,
) -> Result<BTreeSet<ConfigKey>, ReadError> {
    let mut baseline = Baseline::new(gate, &request.namespace)?;
    let mut keys = BTreeSet::new();
    for change in request.effective_changes() {
        if diff_for_request(&mut baseline, request, &change, effect)?.is_secret() {
            keys.insert(change.key.clone());
        }
    }
    Ok(keys)
}

fn without_value(version: Version) -> Version {
    Version {
        is_sensitive: version.is_secret(),
        value: None,
        ..version
    }
}

fn refusal(kind: ProblemType, detail: String) -> Problem {
    Problem::new(kind, detail).field(PARAMETER)
}
