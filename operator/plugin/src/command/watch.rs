//! `watch`: streams changes until interrupted.

use clap_complete::engine::ArgValueCandidates;
use confman_api::client::{WatchEvent, WatchOptions};
use confman_api::watch::{ChangeKind, ChangeView};

use crate::client::connection::Options;
use crate::failure::{Failure, FailureKind};
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::output::table::{DIM, SUCCESS, WARNING};
use crate::output::{print_notice, write};
use crate::text::{excerpt, sanitize, shown_path};
use crate::{backend, candidates};

/// Arguments of `watch`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Watch {
    /// The namespace to watch, with its descendants. Default: the topmost `ConfigNamespace`, else /.
    #[arg(id = "top", value_name = "NAMESPACE", add = ArgValueCandidates::new(candidates::namespaces))]
    root: Option<String>,
    /// Show only published values, without requests and governance changes.
    #[arg(long)]
    values: bool,
}

/// Prints one line per change. With `-o json` or `-o yaml`, each line is a JSON object.
pub(crate) async fn run(options: &Options, args: &Watch) -> Result<(), Failure> {
    let (nodes, location) = backend::connect_to_location(options, args.root.as_deref()).await?;
    let namespace = location.as_namespace()?;
    let kinds = if args.values {
        vec![ChangeKind::Values]
    } else {
        ChangeKind::ALL.to_vec()
    };
    let mut watch = nodes.client.watch(WatchOptions {
        namespace: namespace.clone(),
        recursive: true,
        kinds,
        values: true,
        from: None,
    });
    loop {
        let next = watch.next().await;
        match next.map_err(|error| nodes.to_failure(&format!("watch {namespace}"), &error))? {
            WatchEvent::Ready(_) => print_notice(&format!("{DIM}Watching {namespace}; press Ctrl-C to stop{DIM:#}")),
            WatchEvent::Reset(_) => print_notice(&format!(
                "Changes may have been missed here: {KUBECTL_CONFMAN} audit shows them all"
            )),
            WatchEvent::Change(_, change) if options.output.is_machine_readable() => {
                let unwritable =
                    |error| FailureKind::Runtime.with_message(format!("the change cannot be printed: {error}"));
                write(&(serde_json::to_string(&change).map_err(unwritable)? + "\n"))?;
            }
            WatchEvent::Change(_, change) => write(&format_change(&change))?,
        }
    }
}

fn format_change(change: &ChangeView) -> String {
    let location = change.key.as_ref().map(|key| shown_path(&change.namespace, key));
    let location = location.unwrap_or_else(|| change.namespace.to_string());
    let action = serde_json::to_value(change.action).unwrap_or_default();
    let action = action.as_str().unwrap_or_default();
    let style = if ChangeKind::from_action(change.action) == ChangeKind::Values {
        SUCCESS
    } else {
        WARNING
    };
    let version = change.version.map(|version| format!(" version {version}"));
    let value = change.value.as_ref();
    let value = value.map(|value| format!(": {}", sanitize(&excerpt(value.get(), 80))));
    let (time, version, value) = (change.time, version.unwrap_or_default(), value.unwrap_or_default());
    format!("{DIM}{time}{DIM:#} {style}{action}{style:#} {location}{version}{value}\n")
}
