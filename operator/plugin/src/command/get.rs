//! `get`: a value as its namespace sees it, or all of them.

use std::io::{self, IsTerminal as _};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap_complete::engine::ArgValueCandidates;
use confman_api::client::ClientError;
use confman_api::effective::EffectiveValueView;
use confman_api::ids::NamespacePath;
use confman_api::value::ValueType;
use serde_json::json;

use crate::candidates;
use crate::connection::{Connection, Options};
use crate::failure::{Failure, Kind};
use crate::nodes::{Nodes, all};
use crate::output::{write, write_raw};
use crate::place::Place;
use crate::suggested::KUBECTL_CONFMAN;
use crate::table::{Cell, QUIET, Table};
use crate::text::{excerpt, plain};

/// What is read.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Get {
    /// A key, or a namespace for its effective view. Default: the only `ConfigNamespace`.
    #[arg(value_name = "KEY|NAMESPACE", add = ArgValueCandidates::new(candidates::keys))]
    pub(super) place: Option<String>,
}

/// Prints a value and nothing else, so that it can be used; -o wide says where it comes from.
pub(crate) async fn run(connection: &Connection, args: &Get) -> Result<(), Failure> {
    let place = Place::find_or_all(connection, args.place.as_deref()).await?;
    show(&connection.options, &Nodes::at(connection, &place).await?, &place).await
}

/// The same with these nodes.
pub(super) async fn show(options: &Options, nodes: &Nodes, place: &Place) -> Result<(), Failure> {
    let what = format!("read {}", place.path());
    let Some(key) = &place.key else {
        return list(options, nodes, &place.namespace).await;
    };
    let value = nodes.client.effective_value(&place.namespace, key).await;
    if let (Err(ClientError::Unreadable(_)), Ok(namespace)) = (&value, place.as_namespace()) {
        // It is a namespace that no object here declares, and the answer was a page of what it sees.
        return list(options, nodes, &namespace).await;
    }
    let Some(value) = value.map_err(|error| nodes.failure(&what, &error))? else {
        return Err(Kind::NotFound.because(format!(
            "{} has no value, or you may not read it.\n`{KUBECTL_CONFMAN} tree {}` shows what there is",
            place.path(),
            place.namespace
        )));
    };
    let output = options.output;
    if output.is_wide() || output.is_data() {
        return output.print(&value, || table(std::slice::from_ref(&value)));
    }
    write_value(&value)
}

async fn list(options: &Options, nodes: &Nodes, namespace: &NamespacePath) -> Result<(), Failure> {
    let values = all(async |paging| nodes.client.effective(namespace, &paging).await).await;
    let values = values.map_err(|error| nodes.failure(&format!("read {namespace}"), &error))?;
    options
        .output
        .print(&json!({"items": values}), || match values.as_slice() {
            [] => format!("{namespace} has no values.\n"),
            values => table(values),
        })
}

fn write_value(value: &EffectiveValueView) -> Result<(), Failure> {
    let raw = value.value.get();
    let text = serde_json::from_str::<String>(raw).unwrap_or_else(|_| raw.to_owned());
    if value.value_type == ValueType::Binary {
        let bytes = STANDARD
            .decode(&text)
            .map_err(|error| Kind::Fault.because(format!("the value cannot be read: {error}")))?;
        return write_raw(&bytes);
    }
    if !io::stdout().is_terminal() {
        return write_raw(text.as_bytes());
    }
    // Otherwise the prompt would stand behind the value.
    let end = if text.ends_with('\n') { "" } else { "\n" };
    write(&(plain(&text) + end))
}

fn table(values: &[EffectiveValueView]) -> String {
    let mut table = Table::new(&["KEY", "VALUE", "TYPE", "VERSION", "FROM", "PUBLISHED"]);
    for value in values {
        table.row([
            value.key.as_str().into(),
            excerpt(value.value.get(), 60).into(),
            value.value_type.to_string().into(),
            value.version.to_string().into(),
            value.origin.as_str().into(),
            Cell::styled(value.published_at.to_string(), QUIET),
        ]);
    }
    table.to_string()
}
