//! Selects the whole values that `promote` copies.

use std::collections::BTreeMap;

use confman_api::ids::ConfigKey;
use confman_api::promotion::PromotionSourceBody;

use super::selection::{Selection, Sides, caveat};
use crate::client::nodes::parse_value;
use crate::command::key_path::spelling_hint;
use crate::command::submit::ChangeSetArgs;
use crate::contexts::name_context;
use crate::failure::{Failure, FailureKind};
use crate::optional::answer_or_warn;
use crate::output::{print_notice, warnings};
use crate::text::{sanitize, shown_path};

/// Selects the source's values of `keys`, or all its own values if no key is named, apart from those that the target
/// has already.
///
/// A sensitive value is never copied: it is an error if its key was named, and is skipped otherwise. A failed value is
/// copied only if its key was named.
pub(super) async fn select(
    sides: &Sides,
    keys: &[ConfigKey],
    change_set: &ChangeSetArgs,
) -> Result<Selection, Failure> {
    let Sides {
        from_context,
        from,
        to_context,
        to,
        ..
    } = sides;
    let crosses_clusters = sides.crosses_clusters;

    let named = |key: &ConfigKey| {
        let missing = || {
            FailureKind::NotFound.with_message(format!(
                "{} has no value{}",
                shown_path(&from.path, key),
                spelling_hint(from, key)
            ))
        };
        from.values
            .get(key)
            .ok_or_else(|| name_context(from_context.name.as_deref(), missing()))
    };
    let mut values = keys.iter().map(named).collect::<Result<Vec<_>, _>>()?;
    if values.is_empty() {
        values.extend(from.own_values());
    }

    let only_there = to
        .own_values()
        .map(|live| &live.key)
        .filter(|key| !from.values.contains_key(*key));
    let message = format!(
        "the list is longer in {}, and promote deletes nothing; use `edit` to remove",
        to.path
    );
    warnings::print_mixed_lists(values.iter().map(|source| &source.key), only_there, &message);

    let mut changes = BTreeMap::new();
    let mut failed = Vec::new();
    for source in values {
        let (key, target) = (&source.key, to.values.get(&source.key));
        let is_sensitive = source.sensitive || target.is_some_and(|target| target.sensitive);
        let may_skip = target.is_some_and(|live| change_set.may_skip(live));
        if is_sensitive {
            // Secrets have keyed digests, which say nothing between clusters.
            if may_skip && !crosses_clusters && target.is_some_and(|live| live.digest == source.digest) {
                continue;
            }
            let why = if crosses_clusters {
                "is neither compared nor copied between clusters"
            } else if to_context.backend.kubernetes().is_some() {
                "a request object would show it"
            } else {
                "is not copied"
            };
            let why = format!("{} is sensitive, and {why}; use `submit --draft`", key.shown());
            if !keys.is_empty() {
                return Err(FailureKind::Rejected.with_message(why));
            }
            print_notice(&format!("skipped: {why}"));
            continue;
        }

        let value = Some(parse_value(source.value.get(), source.value_type)?);
        let current = target.map(|it| parse_value(it.value.get(), it.value_type));
        if may_skip && value == current.transpose()? {
            continue;
        }

        if source.failure.is_some() {
            failed.push(key.clone());
            if keys.is_empty() {
                print_notice(&sanitize(&format!(
                    "skipped: {} has a failed value; undo or fix it in {}, or name the key to copy it anyway",
                    key.shown(),
                    from.path
                )));
                continue;
            }
        }

        changes.insert(key.clone(), value);
    }

    let body = PromotionSourceBody {
        namespace: from.path.clone(),
        request: None,
        keys: changes.keys().cloned().collect(),
    };
    // How far a value got is only advice. If it cannot be read, the preview says that it is unknown.
    let source = from.nodes.client.promotion_source(&body).await;
    let source = answer_or_warn("how far the values got", source).unwrap_or_default();
    let verb = if keys.is_empty() { "leaves out" } else { "copies" };
    Ok(Selection {
        changes,
        last_good: BTreeMap::new(),
        source,
        caveat: caveat(
            &format!("{verb} values that failed or were aborted in a rollout"),
            &failed,
        ),
    })
}
