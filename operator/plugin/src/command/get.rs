//! `get`: prints one effective value, or a namespace's whole effective view.

use std::io::{self, IsTerminal as _};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap_complete::engine::ArgValueCandidates;
use confman_api::client::ClientError;
use confman_api::effective::EffectiveValueView;
use confman_api::ids::NamespacePath;
use confman_api::value::ValueType;
use confman_formats::export::SECRET_MASK;
use futures::future::join;
use serde_json::json;

use super::key_path::{self, Purpose};
use super::secrets::SecretArgs;
use crate::backend::{self, Backend};
use crate::candidates;
use crate::client::connection::Options;
use crate::client::location::ConfigLocation;
use crate::client::nodes::{NodeConnection, collect_pages};
use crate::failure::{Failure, FailureKind};
use crate::optional;
use crate::output::suggestion::{KUBECTL_CONFMAN, shell_quote};
use crate::output::table::{Cell, DIM, Table};
use crate::output::{print_notice, write, write_raw};
use crate::text::{excerpt, sanitize};

/// Arguments of `get`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Get {
    /// A key, or a namespace for its effective view. Default: the topmost `ConfigNamespace`, else /.
    #[arg(id = "place", value_name = "KEY|NAMESPACE", add = ArgValueCandidates::new(candidates::keys))]
    location: Option<String>,
    #[command(flatten)]
    secrets: SecretArgs,
}

/// Prints a key's bare value, so that scripts can use it, or a table for a namespace. `-o wide` also shows a key's
/// origin.
pub(crate) async fn run(options: &Options, args: &Get) -> Result<(), Failure> {
    let Some(text) = &args.location else {
        let (nodes, location) = backend::connect_to_location(options, None).await?;
        return print_location(options, &nodes, &location, args.secrets).await;
    };
    let print = async |backend: &Backend, path: &str| -> Result<(), Failure> {
        let (nodes, location) = backend.connect(Some(path)).await?;
        print_location(options, &nodes, &location, args.secrets).await
    };
    Box::pin(key_path::run(options, text, Purpose::ReadValue, print)).await
}

async fn print_location(
    options: &Options,
    nodes: &NodeConnection,
    location: &ConfigLocation,
    secrets: SecretArgs,
) -> Result<(), Failure> {
    let what = format!("read {}", location.path());
    let Some(key) = &location.key else {
        return print_namespace(options, nodes, &location.namespace, secrets).await;
    };
    let read = Box::pin(async {
        if secrets.masks() {
            nodes.client.get_masked_value(&location.namespace, key).await
        } else {
            nodes.client.get_effective_value(&location.namespace, key).await
        }
    });
    let (value, withheld) = join(read, Box::pin(nodes.client.count_withheld_changes(&location.namespace))).await;
    if let (Err(ClientError::Unreadable(_)), Ok(namespace)) = (&value, location.as_namespace()) {
        // The path is a namespace without a `ConfigNamespace` here, so the response was a page of its effective view.
        return print_namespace(options, nodes, &namespace, secrets).await;
    }
    let value = value.map_err(|error| nodes.to_failure(&what, &error))?;
    print_withheld_changes(withheld, &location.namespace);
    let Some(value) = value else {
        return Err(
            FailureKind::NotFound.with_message(format!("{} has no value, or you may not read it.", location.path()))
        );
    };
    let (output, values) = (options.output, std::slice::from_ref(&value));
    if !output.is_wide() {
        secrets.check_output(values)?;
    }
    if output.is_wide() || output.is_machine_readable() {
        return output.print(&value, || format_table(values, secrets));
    }
    if value.sensitive && secrets.masks() {
        return write(&format!("{SECRET_MASK}\n"));
    }
    if let Some(end) = value.expires_at {
        print_notice(&format!("note: this value is temporary; it expires at {end}"));
    }
    write_value(&value)
}

async fn print_namespace(
    options: &Options,
    nodes: &NodeConnection,
    namespace: &NamespacePath,
    secrets: SecretArgs,
) -> Result<(), Failure> {
    let read = Box::pin(async {
        if secrets.masks() {
            collect_pages(async |paging| nodes.client.list_masked_values(namespace, &paging).await).await
        } else {
            collect_pages(async |paging| nodes.client.list_effective_values(namespace, &paging).await).await
        }
    });
    let (values, withheld) = join(read, Box::pin(nodes.client.count_withheld_changes(namespace))).await;
    let values = values.map_err(|error| nodes.to_failure(&format!("read {namespace}"), &error))?;
    if options.output.is_machine_readable() {
        secrets.check_output(&values)?;
    }
    print_withheld_changes(withheld, namespace);
    options
        .output
        .print(&json!({"items": values}), || match values.as_slice() {
            [] => format!(
                "{namespace} has no values.\nTo list the namespaces and keys below it: {KUBECTL_CONFMAN} tree \
                 {namespace}\n"
            ),
            values => format_table(values, secrets),
        })
}

/// Says so if a rollout keeps published changes from applications, which then have other values than people see.
fn print_withheld_changes(withheld: Result<usize, ClientError>, namespace: &NamespacePath) {
    let count = optional::answer_or_warn("the changes that a rollout withholds", withheld);
    let changes = match count.unwrap_or_default() {
        0 => return,
        1 => "1 published change".to_owned(),
        count => format!("{count} published changes"),
    };
    print_notice(&format!(
        "note: a rollout withholds {changes} from some or all applications: see `{KUBECTL_CONFMAN} rollout status {}`",
        shell_quote(namespace.as_str())
    ));
}

fn write_value(value: &EffectiveValueView) -> Result<(), Failure> {
    let raw = value.value.get();
    let text = serde_json::from_str::<String>(raw).unwrap_or_else(|_| raw.to_owned());
    if value.value_type == ValueType::Binary {
        let bytes = STANDARD
            .decode(&text)
            .map_err(|error| FailureKind::Runtime.with_message(format!("the value cannot be read: {error}")))?;
        return write_raw(&bytes);
    }
    if !io::stdout().is_terminal() {
        return write_raw(text.as_bytes());
    }
    // End with a newline, so that the shell prompt starts on its own line.
    let end = if text.ends_with('\n') { "" } else { "\n" };
    write(&(sanitize(&text) + end))
}

fn format_table(values: &[EffectiveValueView], secrets: SecretArgs) -> String {
    let mut headings = vec!["KEY", "VALUE", "TYPE", "VERSION", "FROM", "PUBLISHED"];
    headings.extend(values.iter().find_map(|value| value.expires_at).map(|_| "EXPIRES"));
    let mut table = Table::new(&headings);
    for value in values {
        let shown: Cell = if value.sensitive && secrets.masks() {
            Cell::styled("(secret)", DIM)
        } else {
            excerpt(value.value.get(), 60).into()
        };
        table.add_row([
            value.key.shown().into(),
            shown,
            value.value_type.to_string().into(),
            value.version.to_string().into(),
            value.origin.as_str().into(),
            Cell::styled(value.published_at.to_string(), DIM),
            Cell::optional(value.expires_at),
        ]);
    }
    table.to_string()
}
