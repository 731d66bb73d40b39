//! `encryption-keys`: shows which keys the stored values need, re-encrypts those with the current key, and retires the
//! keys that are left unused.

mod retire;

use std::time::Duration;

use clap_complete::engine::ArgValueCandidates;
use confman_api::encryption::EncryptionKeysView;
use confman_api::ids::NamespacePath;

use crate::backend;
use crate::candidates;
use crate::client::connection::Options;
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind};
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::output::table::{Cell, ERROR, SUCCESS, Table};
use crate::request::outcome::{parse_duration, with_progress};

/// Each count makes a node read its whole history, so the pauses between them grow to this.
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(15);

/// Arguments of `encryption-keys`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct EncryptionKeys {
    /// Count in this namespace and below. Default: /.
    #[arg(value_name = "NAMESPACE", add = ArgValueCandidates::new(candidates::namespaces))]
    path: Option<String>,
    #[command(subcommand)]
    action: Option<Action>,
}

#[derive(Clone, Debug, clap::Subcommand)]
enum Action {
    /// Encrypt every stored secret with the current key, and wait for that. No digest or version changes.
    Reencrypt {
        /// Re-encrypt in this namespace and below. Default: /.
        #[arg(value_name = "NAMESPACE", add = ArgValueCandidates::new(candidates::namespaces))]
        path: Option<String>,
        /// Maximum time to wait, such as 30m. Default: no limit.
        #[arg(long, value_parser = parse_duration)]
        timeout: Option<Duration>,
    },
    /// Remove a key that no stored value needs from the cluster's Secret.
    Retire {
        /// Name of the key.
        name: String,
        /// Do not prompt.
        #[arg(short, long)]
        yes: bool,
    },
}

pub(crate) async fn run(options: &Options, args: &EncryptionKeys) -> Result<(), Failure> {
    let (scope, view) = match (&args.path, &args.action) {
        (path, None) => {
            let (nodes, scope) = Box::pin(connect(options, path.as_deref())).await?;
            let view = count(&nodes, &scope).await?;
            (scope, view)
        }
        (None, Some(Action::Reencrypt { path, timeout })) => {
            let (nodes, scope) = Box::pin(connect(options, path.as_deref())).await?;
            let view = Box::pin(reencrypt(&nodes, &scope, *timeout)).await?;
            (scope, view)
        }
        (None, Some(Action::Retire { name, yes })) => return Box::pin(retire::run(options, name, *yes)).await,
        (Some(_), Some(_)) => {
            return Err(FailureKind::Usage.with_message("the namespace follows `reencrypt`, and `retire` takes none"));
        }
    };
    options.output.print(&view, || render(&view, &scope))
}

async fn connect(options: &Options, path: Option<&str>) -> Result<(NodeConnection, NamespacePath), Failure> {
    let (nodes, location) = backend::connect_to_location(options, path).await?;
    let scope = match path {
        Some(_) => location.as_namespace()?,
        None => NamespacePath::root(),
    };
    Ok((nodes, scope))
}

async fn count(nodes: &NodeConnection, scope: &NamespacePath) -> Result<EncryptionKeysView, Failure> {
    let view = nodes.client.list_encryption_keys(scope).await;
    view.map_err(|error| nodes.to_failure(&format!("count the encrypted values in {scope}"), &error))
}

async fn reencrypt(
    nodes: &NodeConnection,
    scope: &NamespacePath,
    timeout: Option<Duration>,
) -> Result<EncryptionKeysView, Failure> {
    let started = nodes.client.reencrypt(scope).await;
    started.map_err(|error| nodes.to_failure(&format!("re-encrypt {scope}"), &error))?;
    let hint = format!(".\nIt goes on without you; `{KUBECTL_CONFMAN} encryption-keys {scope}` shows how far it is");
    with_progress(timeout, &hint, async |progress| {
        progress.update(format!("{scope} is being re-encrypted"));
        let mut pause = Duration::from_secs(1);
        loop {
            tokio::time::sleep(pause).await;
            match count(nodes, scope).await {
                Ok(view) if !view.reencrypting => return Ok(view),
                Err(failure) if failure.kind != FailureKind::Runtime => return Err(failure),
                Ok(_) | Err(_) => pause = MAX_POLL_INTERVAL.min(pause * 2),
            }
        }
    })
    .await
}

fn render(view: &EncryptionKeysView, scope: &NamespacePath) -> String {
    let mut table = Table::new(&["KEY", "CURRENT", "VERSIONS", "OTHER COPIES"]);
    for key in &view.items {
        let state = match (key.current, key.loaded) {
            (true, _) => Cell::styled("yes", SUCCESS),
            (false, true) => "no".into(),
            (false, false) => Cell::styled("missing", ERROR),
        };
        let [versions, others] = [key.usage.versions, key.usage.other_copies].map(|it| Cell::from(it.to_string()));
        table.add_row([key.name.as_str().into(), state, versions, others]);
    }
    let mut lines = vec![if view.items.is_empty() {
        "The nodes have no encryption key.\n".to_owned()
    } else {
        table.to_string()
    }];
    if view.items.iter().any(|key| !key.loaded) {
        lines.push(
            "The values of a missing key cannot be read or re-encrypted until you add its line again.\n".to_owned(),
        );
    }
    let (versions, others) = (view.plain.versions, view.plain.other_copies);
    if versions > 0 || others > 0 {
        lines.push(format!(
            "In plain text, although a schema marks their key as encrypted (versions: {versions}, other copies: \
             {others}).\nEncrypt them: {KUBECTL_CONFMAN} encryption-keys reencrypt {scope}\n"
        ));
    }
    if view.reencrypting {
        lines.push("A re-encryption is running.\n".to_owned());
    }
    lines.concat()
}
