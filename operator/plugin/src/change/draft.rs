//! `submit --draft`, for values too secret or too large for a Kubernetes object. The value is uploaded to the nodes,
//! and the request contains only its digest.

use confman_api::client::{ClientError, NewValue, Precondition};
use confman_api::digest::Digest;
use confman_api::value::{ConfigValue, ValueType};
use serde_json::value::RawValue;

use crate::client::location::ConfigLocation;
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind};
use crate::output::print_notice;

pub(crate) async fn upload(
    nodes: &NodeConnection,
    location: &ConfigLocation,
    value: &ConfigValue,
) -> Result<Digest, Failure> {
    warn_about_contributors(nodes, location).await?;
    let (path, key, value) = (&location.namespace, location.require_key()?, to_new_value(value)?);
    let written = nodes.client.write_draft(path, key, value, Precondition::Any).await;
    let written =
        written.map_err(|error| nodes.to_failure(&format!("write a draft of {}", location.path()), &error))?;
    Ok(written.digest)
}

/// Warns if other users have written to the existing draft: they remain contributors, who cannot approve, even after
/// the draft is fully replaced.
async fn warn_about_contributors(nodes: &NodeConnection, location: &ConfigLocation) -> Result<(), Failure> {
    let failed = |error| nodes.to_failure(&format!("read the draft of {}", location.path()), &error);
    let found = nodes
        .client
        .get_draft(&location.namespace, location.require_key()?)
        .await;
    // The path of a namespace returns a list of drafts. Writing to it fails with the reason.
    if matches!(found, Err(ClientError::Unreadable(_))) {
        return Ok(());
    }
    let Some(draft) = found.map_err(failed)? else {
        return Ok(());
    };
    let me = nodes.client.whoami().await.map_err(failed)?.principal;
    let others = draft.contributors.iter().filter(|who| **who != me);
    let others: Vec<_> = others.map(ToString::to_string).collect();
    if !others.is_empty() {
        print_notice(&format!(
            "a draft of {} by {} is replaced; whoever wrote to it cannot approve this one",
            location.path(),
            others.join(", ")
        ));
    }
    Ok(())
}

fn to_new_value(value: &ConfigValue) -> Result<NewValue, Failure> {
    let text = || value.json_string().unwrap_or_default().into_owned();
    Ok(match value.value_type() {
        ValueType::String => NewValue::Text(text()),
        ValueType::SecretRef => NewValue::SecretRef(text()),
        ValueType::Binary => NewValue::Binary(value.canonical_bytes().to_vec()),
        ValueType::Number | ValueType::Boolean | ValueType::Null | ValueType::Json => {
            let unwritable = |error| FailureKind::Usage.with_message(format!("the value cannot be written: {error}"));
            NewValue::Json(RawValue::from_string(value.to_json_text()).map_err(unwritable)?)
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn draft_keeps_value_type_and_content() {
        let written = |value: Result<ConfigValue, _>| match to_new_value(&value.expect("a value")).expect("a value") {
            NewValue::Json(json) => format!("json {json}"),
            NewValue::Text(text) => format!("text {text}"),
            NewValue::Binary(bytes) => format!("binary {bytes:?}"),
            NewValue::SecretRef(qualified_name) => format!("address {qualified_name}"),
        };
        assert_eq!(written(ConfigValue::from_json_text("null")), "json null");
        assert_eq!(written(ConfigValue::from_text("1000")), "text 1000");
        assert_eq!(written(ConfigValue::from_base64("/w==")), "binary [255]");
        assert_eq!(
            written(ConfigValue::from_reference("env://TOKEN")),
            "address env://TOKEN"
        );
    }
}
