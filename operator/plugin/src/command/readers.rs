//! `readers`: lists who has recently read a namespace, across all nodes.

use clap_complete::engine::ArgValueCandidates;
use confman_api::readers::{ReaderScope, ReadersView};

use crate::client::connection::Options;
use crate::failure::Failure;
use crate::output::print_notice;
use crate::output::table::{Cell, DIM, SUCCESS, Table, WARNING};
use crate::{backend, candidates};

/// Arguments of `readers`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Readers {
    /// Name of the `ConfigNamespace`, or the path of a namespace. Default: the topmost one and those below it.
    #[arg(value_name = "NAMESPACE", add = ArgValueCandidates::new(candidates::namespaces))]
    name: Option<String>,
    /// Include the namespaces below it.
    #[arg(long)]
    descendants: bool,
}

pub(crate) async fn run(options: &Options, args: &Readers) -> Result<(), Failure> {
    let (nodes, location) = backend::connect_to_location(options, args.name.as_deref()).await?;
    let path = location.as_namespace()?;
    let (scope, none) = if args.descendants || args.name.is_none() {
        (ReaderScope::Descendants, "or a namespace below it in the last 24 hours")
    } else {
        (
            ReaderScope::Namespace,
            "in the last 24 hours. --descendants includes the namespaces below it",
        )
    };
    let readers = nodes.client.readers(&path, scope).await;
    let readers = readers.map_err(|error| nodes.to_failure(&format!("list the readers of {path}"), &error))?;
    options.output.print(&readers, || match readers.items.as_slice() {
        [] => format!("The nodes have seen no read of {path} {none}.\n"),
        _ => format_table(&readers),
    })?;
    if !options.output.is_machine_readable() {
        print_notice("note: pods that mount a projected ConfigMap do not read from the nodes, so they are not listed");
    }
    if readers.truncated {
        print_notice(&format!(
            "warning: there are {} readers; only the latest reads are listed",
            readers.count
        ));
    }
    if readers.unreachable_nodes > 0 {
        let count = readers.unreachable_nodes;
        print_notice(&format!(
            "warning: {count} of the nodes did not answer, so readers may be missing"
        ));
    }
    Ok(())
}

fn format_table(readers: &ReadersView) -> String {
    let mut table = Table::new(&[
        "NAMESPACE",
        "PRINCIPAL",
        "POD",
        "PROTOCOL",
        "TLS",
        "LAST READ",
        "FETCHED",
    ]);
    for reader in &readers.items {
        table.add_row([
            reader.namespace.as_str().into(),
            reader.principal.as_str().into(),
            reader.pod.as_deref().unwrap_or("<none>").into(),
            reader.protocol.to_string().into(),
            match reader.tls {
                Some(true) => "yes".into(),
                Some(false) => Cell::styled("no", WARNING),
                None => Cell::styled("<unknown>", DIM),
            },
            Cell::styled(reader.last_read.to_string(), DIM),
            if reader.current {
                Cell::styled("current", SUCCESS)
            } else {
                Cell::styled("outdated", WARNING)
            },
        ]);
    }
    table.to_string()
}
