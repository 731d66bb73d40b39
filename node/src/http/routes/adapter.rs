//! What the Spring, Consul and Azure protocols share: they are read-only, and serve effective views through the cache
//! of Confman's own API.

use confman_api::limits;
use confman_api::problem::{Problem, ProblemType};
use confman_core::access::Action;
use confman_core::digest::Digest;
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_store::{PageBudget, ReadError, SnapshotView};
use http::Method;

use super::effective::view_layers;
use crate::auth::access::{Namespaces, is_allowed};
use crate::http::App;
use crate::http::extract::context::RequestContext;
use crate::http::response::view_cache::ViewKey;

/// The size limit of a response that has no pages.
pub(super) const WHOLE_VIEW: PageBudget = PageBudget {
    items: limits::VIEW_KEYS.value,
    bytes: limits::VIEW_BYTES.value,
};

/// Explains why a request that matches no route is refused, if its path belongs to one of these protocols.
pub(in crate::http) fn unrouted_problem(method: &Method, path: &str) -> Option<Problem> {
    if !method.is_safe()
        && ["/v1/", "/azure/", "/spring/"]
            .iter()
            .any(|prefix| path.starts_with(prefix))
    {
        let detail = "this protocol is read-only; submit the change for review with `kubectl confman edit` or `import`, \
                      in the console, or as a publish request";
        return Some(Problem::new(ProblemType::MethodNotAllowed, detail));
    }
    // Not a 404, after which a client that asked for a snapshot starts with no configuration.
    let detail = "only /azure/ROOT/kv is served, without snapshots or revisions; write ROOT as one segment, such as \
                  teams-payments";
    path.starts_with("/azure/")
        .then(|| Problem::new(ProblemType::InvalidPath, detail).field("path"))
}

/// Requires the viewer role at `path`, whether or not it exists. The refusal is a 403, because clients take a 404 or
/// an empty list to mean that their configuration is gone.
pub(super) fn authorize(ctx: &RequestContext, namespaces: &Namespaces, path: &NamespacePath) -> Result<(), Problem> {
    if is_allowed(namespaces, ctx.authenticated()?, Action::ReadPublished, path) {
        return Ok(());
    }
    let detail = format!("the caller may not read {path}; check the path, or grant the viewer role there");
    Err(Problem::new(ProblemType::Forbidden, detail))
}

/// Returns the cache key of a response with values of `namespaces`. `inputs` must name everything that the response
/// depends on besides the request's path, with revisions that were read before it is rendered.
pub(super) async fn cache_key(app: &App, ctx: &RequestContext, namespaces: &[&NamespacePath], inputs: &str) -> ViewKey {
    let inputs = Digest::of([ctx.path(), inputs].join(" ").as_bytes());
    app.view_key(inputs, namespaces).await
}

/// Selects one name, or all names with a prefix.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct NamePattern {
    pub(super) text: String,
    pub(super) is_prefix: bool,
}

impl NamePattern {
    pub(super) fn matches(&self, name: &str) -> bool {
        name.strip_prefix(&self.text)
            .is_some_and(|rest| self.is_prefix || rest.is_empty())
    }
}

/// Effective values in key order. Secrets are still encrypted.
#[derive(Default)]
pub(super) struct Selection {
    pub(super) versions: Vec<Version>,
    /// Whether the budget was used up before the last match.
    pub(super) has_more: bool,
}

/// Reads the effective values after the key `after` that match one of the sorted `patterns`. A missing namespace has
/// none.
///
/// The values are charged to `budget`, which several calls may share. `after` moves to each selected key, so that
/// overlapping patterns select no key twice.
pub(super) fn select_values(
    view: &SnapshotView<'_>,
    namespace: &NamespacePath,
    patterns: &[NamePattern],
    mut after: Option<ConfigKey>,
    budget: &mut PageBudget,
) -> Result<Selection, ReadError> {
    let mut selection = Selection::default();
    if !view.namespaces().contains_key(namespace) {
        return Ok(selection);
    }

    let layers = view_layers(view, namespace);
    // No stored key contains a slash, so such a pattern matches nothing.
    for pattern in patterns.iter().filter(|pattern| !pattern.text.contains('/')) {
        // A scan starts after a key, so the key that equals the pattern is looked up separately.
        let exact = ConfigKey::parse(&pattern.text).ok();
        let first = exact.as_ref().map(|key| view.effective_version(&layers, key));
        let mut batch = Vec::from_iter(first.transpose()?.flatten());
        // `position` is the key after which the scan continues. Only a prefix needs a scan. If the prefix is not a
        // valid key, the scan begins at `after` or at the first key, and passes over what sorts before the prefix.
        let (mut position, mut has_next) = (exact.max(after.clone()), pattern.is_prefix);

        loop {
            for version in batch.drain(..).filter(|version| pattern.matches(version.key.as_str())) {
                if Some(&version.key) <= after.as_ref() {
                    continue;
                }
                if budget.is_used_up() {
                    selection.has_more = true;
                    return Ok(selection);
                }

                let bytes = version.value.as_ref().map_or(0, |value| value.canonical_bytes().len());
                *budget = PageBudget {
                    items: budget.items - 1,
                    bytes: budget.bytes.saturating_sub(bytes),
                };
                after = Some(version.key.clone());
                selection.versions.push(version);
            }

            if !has_next {
                break;
            }
            let mut step = PageBudget::for_items(limits::DEFAULT_PAGE_SIZE.value);
            position =
                view.visit_effective_versions(&layers, position.as_ref(), &mut step, |version| batch.push(version))?;
            let last = position.as_ref().map(ConfigKey::as_str);
            // Keys are sorted, so the scan ends once it is past the keys with the prefix.
            has_next = last.is_some_and(|last| last < pattern.text.as_str() || pattern.matches(last));
        }
    }

    Ok(selection)
}
