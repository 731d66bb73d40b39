//! Searches the live keys and values of a subtree, and those that it inherits. Secrets match only by their key.

mod served;

use std::borrow::Cow;
use std::collections::BTreeMap;

use axum::body::Body;
use confman_api::problem::Problem;
use confman_api::search::SearchMatch;
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::json::unescape;
use confman_core::setting_name::{show_keys, to_shown, to_stored};
use confman_core::value::ValueType;
use confman_store::{PageBudget, ReadError};
use http::Response;

use super::scan::{self, Scan, ScanResult};
use super::text_query::{find, fold};
use crate::auth::access::inheritance_layers;
use crate::http::App;
use crate::http::extract::context::{RequestContext, bad_parameter};
use crate::http::extract::cursor;
use crate::validate::Gate;

const MAX_QUERY_CHARS: usize = 256;
/// Longer than any query with its leading context, so that an excerpt contains the whole match.
const EXCERPT_CHARS: usize = 320;
const CONTEXT_CHARS: usize = 60;
/// The most that is read between two checks of the time limit.
const BATCH: PageBudget = PageBudget {
    items: 256,
    bytes: 1 << 20,
};

/// Where a search resumes: after `key`, or at the start of `namespace`.
struct Position {
    namespace: NamespacePath,
    key: Option<ConfigKey>,
}

pub(crate) async fn list(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let query = ctx.parameter("q").unwrap_or("");
    if !(1..=MAX_QUERY_CHARS).contains(&query.chars().count()) {
        return Err(bad_parameter(
            "q",
            &format!("must be the text to find, 1 to {MAX_QUERY_CHARS} characters"),
        ));
    }
    let query = fold(query);
    let start = parse_position(cursor::decode(ctx)?.as_deref().unwrap_or("/ ")).ok_or_else(cursor::invalid_cursor)?;
    scan::respond(app, ctx, move |scan| read_page(scan, &query, &start)).await
}

fn parse_position(text: &str) -> Option<Position> {
    let (namespace, key) = text.split_once(' ')?;
    Some(Position {
        namespace: NamespacePath::parse(namespace).ok()?,
        key: (!key.is_empty()).then(|| ConfigKey::parse(key)).transpose().ok()?,
    })
}

fn read_page(scan: &Scan<'_, '_>, query: &str, start: &Position) -> ScanResult<SearchMatch> {
    let gate = Gate::new(scan.view, scan.validator);
    // The scan asks about keys and values alike, so a candidate may have either spelling of a slash.
    let shown_query = to_shown(query);
    let has_query = |text: &str| show_keys(fold(text)).split_once(&*shown_query).is_some();
    let may_match = |text: &str| has_query(text) || unescape(text).is_some_and(|text| has_query(&text));

    let (mut matches, mut has_advanced) = (Vec::new(), false);
    for (namespace, inheritors) in sources(scan).split_off(&start.namespace) {
        let position = |key: Option<&ConfigKey>| Some(format!("{namespace} {}", key.map_or("", ConfigKey::as_str)));
        let mut after = start.key.clone().filter(|_| namespace == start.namespace);
        let served = served::list(scan, &namespace, &inheritors);

        loop {
            if has_advanced && scan.is_out_of_time() {
                return Ok((matches, position(after.as_ref())));
            }

            let batch = scan
                .view
                .scan_candidates(&namespace, after.as_ref(), may_match, BATCH)?;

            // A key is also a candidate if a rollout serves another version of it than the published one.
            let is_in_batch =
                |key: &&ConfigKey| Some(*key) > after.as_ref() && batch.next.as_ref().is_none_or(|last| *key <= last);
            let mut candidates: BTreeMap<_, _> = served.keys().filter(is_in_batch).map(|key| (key, None)).collect();
            candidates.extend(batch.items.iter().map(|version| (&version.key, Some(version))));

            for (key, live) in candidates {
                let mut found = None;
                if let Some(version) = live
                    && let Some(mut published) = match_version(&gate, version, query)
                {
                    published.inherited_by = find_inheritor(scan, &inheritors, version)?;
                    found = (inheritors.is_empty() || published.inherited_by.is_some()).then_some(published);
                }
                if found.is_none()
                    && let Some(versions) = served.get(key)
                {
                    found = served::find_match(&gate, &namespace, key, versions, query)?;
                }

                let Some(found) = found else { continue };
                matches.push(found);
                // Never stop at a mere candidate: the cursor would reveal that a secret contains the query.
                if matches.len() == scan.limit || scan.is_out_of_time() {
                    return Ok((matches, position(Some(key))));
                }
            }

            (after, has_advanced) = (batch.next, true);
            if after.is_none() {
                break;
            }
        }
    }
    Ok((matches, None))
}

/// Returns the namespaces to search. Each one outside the readable subtree maps to the roots that inherit from it.
fn sources<'a>(scan: &'a Scan<'_, '_>) -> BTreeMap<NamespacePath, Vec<&'a NamespacePath>> {
    let readable = &scan.subtree.paths;
    let mut sources: BTreeMap<_, Vec<_>> = readable.iter().map(|path| (path.clone(), Vec::new())).collect();
    for root in &scan.subtree.roots {
        let layers = inheritance_layers(scan.view.namespaces(), root);
        for ancestor in layers.into_iter().filter(|layer| !readable.contains(layer)) {
            sources.entry(ancestor).or_default().push(root);
        }
    }
    sources
}

/// Returns the first of `inheritors` in which `version` is not overridden.
fn find_inheritor(
    scan: &Scan<'_, '_>,
    inheritors: &[&NamespacePath],
    version: &Version,
) -> Result<Option<NamespacePath>, ReadError> {
    for &path in inheritors {
        let layers = inheritance_layers(scan.view.namespaces(), path);
        let effective = scan.view.effective_version(&layers, &version.key)?;
        if effective.is_some_and(|effective| effective.namespace == version.namespace) {
            return Ok(Some(path.clone()));
        }
    }
    Ok(None)
}

fn match_version(gate: &Gate<'_, '_>, version: &Version, query: &str) -> Option<SearchMatch> {
    let value = version.value.as_ref()?;
    let sensitive = gate.is_secret(version);
    let is_text = !sensitive && value.value_type() != ValueType::Binary;
    let mut text = is_text.then(|| String::from_utf8_lossy(value.canonical_bytes()));
    let mut found = text.as_deref().and_then(|text| find(text, query));
    // The excerpt comes from the form that matches, so that it shows the query.
    if found.is_none()
        && value.value_type() == ValueType::Json
        && let Some(unescaped) = text.as_deref().and_then(unescape)
        && let Some(start) = find(&unescaped, query)
    {
        (text, found) = (Some(Cow::Owned(unescaped)), Some(start));
    }
    let is_match = found.is_some() || fold(version.key.as_str()).contains(&*to_stored(query));
    is_match.then(|| SearchMatch {
        namespace: version.namespace.clone(),
        inherited_by: None,
        key: version.key.clone(),
        version: version.number,
        still_served: false,
        published_at: version.published_at,
        value_type: value.value_type(),
        excerpt: text.map(|text| excerpt(&text, found.unwrap_or(0))),
        sensitive,
    })
}

fn excerpt(text: &str, match_start: usize) -> String {
    if text.chars().count() <= EXCERPT_CHARS {
        return text.to_owned();
    }
    let start = match_start.saturating_sub(CONTEXT_CHARS);
    let mut rest = text.chars().skip(start);
    let mut excerpt = String::from(if start > 0 { "…" } else { "" });
    excerpt.extend(rest.by_ref().take(EXCERPT_CHARS));
    excerpt.extend(rest.next().map(|_| '…'));
    excerpt
}
