//! What a request changes, as whoever decides about it reads it. A status has room for the beginning of a long one only; the whole is
//! worked out here, from the request itself and the value that it was made against.

use confman_api::ids::{ConfigKey, NamespacePath};
use confman_api::value::{ConfigValue, ValueType};
use confman_crds::{ConfigNamespace, PublishRequest};
use confman_translate as translate;
use confman_translate::changes;

use crate::connection::Connection;
use crate::failure::{Failure, Kind};
use crate::nodes::Nodes;
use crate::request::{Checked, check, diff_lines, is_final};
use crate::table::WAITING;
use crate::text::plain;

/// A change as text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Difference {
    /// Lines that begin with `-`, `+` or a space. Secrets are masked by the cluster.
    pub(crate) text: String,
    /// Why there is more than that.
    pub(crate) missing: Option<String>,
}

impl Difference {
    /// All of it, if it can be had.
    pub(crate) async fn of(connection: &Connection, object: &PublishRequest) -> Self {
        let shown = Self::in_status(object);
        if is_final(object) || !changes::is_cut(&shown.text) {
            return shown;
        }
        match whole(connection, object).await {
            Ok(text) => Self { text, missing: None },
            Err(failure) => Self {
                missing: Some(failure.message),
                ..shown
            },
        }
    }

    /// As the status says it; before it says anything, what is asked for.
    pub(crate) fn in_status(object: &PublishRequest) -> Self {
        let diff = object.status.as_ref().and_then(|status| status.diff.clone());
        let asked_for = || {
            let value = translate::request_spec(&object.spec).ok().and_then(|spec| spec.value);
            value.map(|value| changes::whole(None, Some(&value)))
        };
        Self {
            text: diff.or_else(asked_for).unwrap_or_default(),
            missing: None,
        }
    }

    /// In colours: what goes is red, what comes is green.
    pub(crate) fn render(&self) -> String {
        let missing = self.missing.as_ref();
        let missing = missing.map(|why| format!("{WAITING}The rest cannot be shown: {}{WAITING:#}\n", plain(why)));
        diff_lines(&self.text) + &missing.unwrap_or_default()
    }
}

async fn whole(connection: &Connection, object: &PublishRequest) -> Result<String, Failure> {
    let namespace = connection.config_namespace(&object.spec.namespace_ref.name).await?;
    let checked = check(object, &namespace)?;
    let spec = translate::request_spec(&object.spec).map_err(|error| Kind::Alarm.because(error.to_string()))?;
    let (Checked::Content(base), None) = (checked, spec.draft) else {
        return Err(Kind::Refused.because("the value is in the cluster and not in the request"));
    };
    let before = match base {
        0 => None,
        version => Some(published(connection, &namespace, &spec.key, version).await?),
    };
    Ok(changes::whole(before.as_ref(), spec.value.as_ref()))
}

/// An earlier version of a key, which the nodes have.
async fn published(
    connection: &Connection,
    namespace: &ConfigNamespace,
    key: &ConfigKey,
    version: u64,
) -> Result<ConfigValue, Failure> {
    let unreadable = |error: &dyn std::error::Error| Kind::Fault.because(format!("the value cannot be read: {error}"));
    let path = NamespacePath::parse(&namespace.spec.path).map_err(|error| unreadable(&error))?;
    let nodes = Nodes::of(connection, Some(&namespace.spec.cluster_ref)).await?;
    let what = format!("read version {version} of {}", path.join(key));
    let found = nodes.client.value_of_version(&path, key, version).await;
    let found = found.map_err(|error| nodes.failure(&what, &error))?;
    let found = found
        .ok_or_else(|| Kind::NotFound.because(format!("cannot {what}: it has no value, or you hold no role there")))?;
    let json = found.value.get();
    if found.value_type == ValueType::Binary {
        return ConfigValue::from_base64(json.trim_matches('"')).map_err(|error| unreadable(&error));
    }
    ConfigValue::from_json_text(json).map_err(|error| unreadable(&error))
}
