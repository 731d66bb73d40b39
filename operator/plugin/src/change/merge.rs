//! Has the nodes merge an edit with what was published meanwhile, and tells the user what that was.

use confman_api::ids::{ConfigKey, NamespacePath};
use confman_api::merge::{MergeBody, MergeOutcome, MergeView};
use confman_api::value::{ConfigValue, ValueType};
use confman_translate::changes::render_full;
use serde_json::value::RawValue;

use crate::change::view::EffectiveView;
use crate::client::nodes::{NodeConnection, parse_value};
use crate::failure::Failure;
use crate::output::print_notice;
use crate::text::{sanitize, sanitize_diff};

/// A change of a key that was published after an edit began, and that cannot be merged with it.
pub(crate) struct Conflict {
    /// Who changed what, ready for a terminal.
    pub(crate) description: String,
    /// The edit with all that could be merged, and with conflict markers if it is text.
    pub(crate) partial: Option<ConfigValue>,
}

/// Merges `value`, an edit of version `base` of `key`, with the version in `live`. `None` stands for a deletion or a
/// secret, which any later change conflicts with.
pub(crate) async fn onto_live(
    live: &EffectiveView,
    key: &ConfigKey,
    base: u64,
    value: &mut Option<ConfigValue>,
) -> Result<Option<Conflict>, Failure> {
    if live.own_version(key) == base {
        return Ok(None);
    }

    let result = merge(&live.nodes, &live.path, key, base, value.as_ref()).await?;
    let merged = result
        .value
        .as_ref()
        .map(|json| parse_value(json.get(), ValueType::Json));
    let (merged, author) = (merged.transpose()?, author(&result));

    match result.outcome {
        MergeOutcome::Current => {}
        MergeOutcome::Merged => {
            print_notice(&sanitize(&format!(
                "{}: merged with the change by {author}",
                key.shown()
            )));
            *value = merged;
        }
        MergeOutcome::Conflict | MergeOutcome::Unknown => {
            let diff = render_full(&result.diff);
            let reason = result.reason.map(|reason| format!("conflict: {reason}\n"));
            return Ok(Some(Conflict {
                description: sanitize_diff(&format!(
                    "{} was changed by {author}:\n{}\n{}",
                    key.shown(),
                    diff.trim_end(),
                    reason.unwrap_or_default()
                )),
                partial: merged,
            }));
        }
    }
    Ok(None)
}

async fn merge(
    nodes: &NodeConnection,
    namespace: &NamespacePath,
    key: &ConfigKey,
    base_version: u64,
    value: Option<&ConfigValue>,
) -> Result<MergeView, Failure> {
    let value = value.filter(|it| !matches!(it.value_type(), ValueType::Binary | ValueType::SecretRef));
    let body = MergeBody {
        namespace: namespace.clone(),
        key: key.clone(),
        base_version,
        value: value.and_then(|it| RawValue::from_string(it.to_json_text()).ok()),
    };
    let merged = nodes.client.merge(&body).await;
    merged.map_err(|error| nodes.to_failure(&format!("merge {} with its live version", key.shown()), &error))
}

fn author(result: &MergeView) -> String {
    let author = result.changed_by.as_ref();
    author.map_or_else(|| "someone".to_owned(), ToString::to_string)
}
