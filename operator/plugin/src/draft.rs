//! A value that no object of Kubernetes may hold, or has room for: it is written to the nodes, and the request names its digest.

use confman_api::client::{NewValue, Precondition};
use confman_api::digest::Digest;
use confman_api::value::{ConfigValue, ValueType};
use confman_crds::PublishRequest;
use serde_json::json;
use serde_json::value::RawValue;

use crate::connection::Connection;
use crate::failure::{Failure, Kind};
use crate::nodes::Nodes;
use crate::output::tell;
use crate::place::Place;
use crate::value::{Change, declared};

/// Writes the draft, and returns the request for it.
pub(crate) async fn request(connection: &Connection, change: &Change) -> Result<PublishRequest, Failure> {
    let place = Place::find(connection, &change.key).await?;
    let (object, key) = declared(&place)?;
    let value = change
        .value(false)?
        .ok_or_else(|| Kind::Usage.because("a deletion has no draft"))?;
    let nodes = Nodes::at(connection, &place).await?;
    let draft = json!({"digest": write(&nodes, &place, &value).await?});
    change
        .about
        .request(json!({"namespaceRef": {"name": object}, "key": key, "operation": "Put", "draft": draft}))
}

/// Writes the draft of a key, and returns its digest.
pub(crate) async fn write(nodes: &Nodes, place: &Place, value: &ConfigValue) -> Result<Digest, Failure> {
    tell_of_others(nodes, place).await?;
    let written = nodes
        .client
        .write_draft(&place.namespace, place.key()?, new_value(value)?, Precondition::Any)
        .await;
    let written = written.map_err(|error| nodes.failure(&format!("write a draft of {}", place.path()), &error))?;
    Ok(written.digest)
}

/// Whoever has written to a draft has a hand in what it becomes, also where all of it is replaced.
async fn tell_of_others(nodes: &Nodes, place: &Place) -> Result<(), Failure> {
    let failed = |error| nodes.failure(&format!("read the draft of {}", place.path()), &error);
    let Some(draft) = nodes
        .client
        .draft(&place.namespace, place.key()?)
        .await
        .map_err(failed)?
    else {
        return Ok(());
    };
    let me = nodes.client.whoami().await.map_err(failed)?.principal;
    let others = draft.contributors.iter().filter(|who| **who != me);
    let others: Vec<_> = others.map(ToString::to_string).collect();
    if !others.is_empty() {
        tell(&format!(
            "a draft of {} by {} is replaced; whoever wrote to it cannot approve this one",
            place.path(),
            others.join(", ")
        ));
    }
    Ok(())
}

fn new_value(value: &ConfigValue) -> Result<NewValue, Failure> {
    let text = || value.json_string().unwrap_or_default().into_owned();
    Ok(match value.value_type() {
        ValueType::String => NewValue::Text(text()),
        ValueType::SecretRef => NewValue::SecretRef(text()),
        ValueType::Binary => NewValue::Binary(value.canonical_bytes().to_vec()),
        ValueType::Number | ValueType::Boolean | ValueType::Null | ValueType::Json => {
            let unwritable = |error| Kind::Usage.because(format!("the value cannot be written: {error}"));
            NewValue::Json(RawValue::from_string(value.to_json_text()).map_err(unwritable)?)
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_draft_has_the_value_that_the_object_would_have() {
        let written = |value: Result<ConfigValue, _>| match new_value(&value.expect("a value")).expect("a value") {
            NewValue::Json(json) => format!("json {json}"),
            NewValue::Text(text) => format!("text {text}"),
            NewValue::Binary(bytes) => format!("binary {bytes:?}"),
            NewValue::SecretRef(address) => format!("address {address}"),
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
