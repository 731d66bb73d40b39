//! Explains everything that keeps a namespace from being deleted. Applying a deletion stops at the first obstacle, so
//! this runs outside the log.

use super::context::{ApplyError, ApplyResult, Context};
use super::unsettled::find_returning_key;
use crate::access::Action;
use crate::ids::{ConfigKey, NamespacePath, Timestamp};
use crate::namespace::{SchemaBinding, is_authorized, iter_lineage, schema_lineage};
use crate::principal::Actor;
use crate::state::StateView;

/// How many keys, requests and descendants are named, each.
const MAX_NAMED: usize = 10;
/// The keywords by which a schema can refuse to let every key go. Only validation knows whether it does.
const REQUIRING_KEYWORDS: [&str; 4] = ["required", "minProperties", "x-confman-immutable", "$ref"];

/// Lists what the namespace at `path` still holds, each with the command that removes it, in an order that works.
/// Nothing is named without `admin`, an admin of the namespace with aliases resolved.
///
/// # Errors
/// Only if `view` could not be read.
pub fn list_deletion_obstacles<V: StateView>(
    view: &V,
    now: Timestamp,
    admin: Option<&Actor>,
    path: &NamespacePath,
) -> Result<Vec<String>, V::Error> {
    match list(&Context::for_reading(view, now)?, admin, path) {
        Ok(obstacles) => Ok(obstacles),
        Err(ApplyError::Rejected(_)) => Ok(Vec::new()),
        Err(ApplyError::Storage(fault)) => Err(fault),
    }
}

fn list<V: StateView>(
    context: &Context<'_, V>,
    admin: Option<&Actor>,
    path: &NamespacePath,
) -> ApplyResult<Vec<String>, V> {
    let mut obstacles = describe_content(context, admin, path)?;
    obstacles.extend(describe_descendants(context, admin, path)?);
    Ok(obstacles)
}

fn describe_content<V: StateView>(
    context: &Context<'_, V>,
    admin: Option<&Actor>,
    path: &NamespacePath,
) -> ApplyResult<Vec<String>, V> {
    let mut obstacles = describe_requests(context, admin, path)?;
    if let Some((key, deletion)) = find_returning_key(context, path)? {
        obstacles.push(if admin.is_some() {
            format!("the key {}, whose deletion is not settled: {deletion}", key.shown())
        } else {
            "a deleted key that can still return: see `kubectl confman status`".to_owned()
        });
    }
    let keys = context
        .view
        .list_keys(path, MAX_NAMED + 1)
        .map_err(ApplyError::Storage)?;
    if !keys.is_empty() {
        obstacles.extend(describe_schemas(context, path)?);
        let names = if admin.is_some() {
            name_keys(&keys)
        } else {
            String::new()
        };
        obstacles.push(format!("keys{names}: run `kubectl confman delete {path} --all`"));
    }
    if context.view.has_drafts(path).map_err(ApplyError::Storage)? {
        obstacles.push(format!("drafts: run `kubectl confman delete {path} --drafts`"));
    }
    Ok(obstacles)
}

fn describe_schemas<V: StateView>(context: &Context<'_, V>, path: &NamespacePath) -> ApplyResult<Vec<String>, V> {
    let lineage = context.lineage(path)?;
    let mut obstacles = Vec::new();
    for owner in schema_lineage(iter_lineage(&lineage)) {
        let text = match &owner.settings.governance.schema {
            Some(SchemaBinding::Inline(text)) => text.clone(),
            Some(SchemaBinding::Stored(reference)) => {
                let stored = context.view.schema(reference).map_err(ApplyError::Storage)?;
                stored.map_or_default(|schema| schema.text)
            }
            None => continue,
        };
        if !REQUIRING_KEYWORDS
            .iter()
            .any(|keyword| text.contains(&format!("\"{keyword}\"")))
        {
            continue;
        }
        let advice = if owner.path != *path {
            "ask its admins to make them optional, or to give them values there".to_owned()
        } else if owner.claim.is_some() {
            "remove spec.schema from its ConfigNamespace".to_owned()
        } else {
            "remove it in the console, under Settings, or set governance.schema to null".to_owned()
        };
        obstacles.push(format!("the schema of {}, if it requires keys: {advice}", owner.path));
    }
    Ok(obstacles)
}

fn name_keys(keys: &[ConfigKey]) -> String {
    let names: Vec<_> = keys.iter().take(MAX_NAMED).map(ConfigKey::shown).collect();
    let rest = if keys.len() > MAX_NAMED { " and more" } else { "" };
    format!(" ({}{rest})", names.join(", "))
}

fn describe_requests<V: StateView>(
    context: &Context<'_, V>,
    admin: Option<&Actor>,
    path: &NamespacePath,
) -> ApplyResult<Vec<String>, V> {
    let mut obstacles = Vec::new();
    for id in context.view.open_requests_in(path).map_err(ApplyError::Storage)? {
        if context.load_request(&id)?.deletes_namespace() {
            continue;
        }
        if admin.is_none() || obstacles.len() == MAX_NAMED {
            let more = if obstacles.is_empty() { "" } else { "more " };
            obstacles.push(format!("{more}open requests: see `kubectl confman review --all`"));
            break;
        }
        obstacles.push(format!(
            "an open request: run `kubectl confman reject {id}`, or `withdraw` if it is yours"
        ));
    }
    Ok(obstacles)
}

/// Children come before their parents.
fn describe_descendants<V: StateView>(
    context: &Context<'_, V>,
    admin: Option<&Actor>,
    path: &NamespacePath,
) -> ApplyResult<Vec<String>, V> {
    let descendants = context.view.namespaces_below(path).map_err(ApplyError::Storage)?;
    let (mut obstacles, mut has_hidden) = (Vec::new(), false);
    let mut named = 0;
    for descendant in descendants.iter().rev() {
        let Some(admin) = admin.filter(|_| named < MAX_NAMED) else {
            let more = if obstacles.is_empty() { "" } else { "more " };
            obstacles.push(format!("{more}namespaces below it: see `kubectl confman tree {path}`"));
            break;
        };
        let child = &descendant.path;
        if !context.can_read(admin, child)? {
            has_hidden = true;
            continue;
        }
        named += 1;
        if is_authorized(iter_lineage(&context.lineage(child)?), admin, Action::DeleteNamespace) {
            let inside = describe_content(context, Some(admin), child)?;
            obstacles.extend(inside.iter().map(|obstacle| format!("in {child}, {obstacle}")));
            obstacles.push(format!("the namespace {child}: run `kubectl confman delete {child}`"));
        } else {
            obstacles.push(format!("the namespace {child}: ask its admins to delete it"));
        }
    }
    if has_hidden {
        obstacles.push("a namespace below it that you may not read: ask an admin of /".to_owned());
    }
    Ok(obstacles)
}
