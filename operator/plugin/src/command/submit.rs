//! `submit`: creates a request for one key and reports what it waits for.

use confman_api::digest::Digest;
use confman_api::effective::EffectiveValueView;
use confman_api::publish_request::PublishRequestView;
use confman_api::value::ConfigValue;
use serde_json::Value;

use super::key_path::{self, KeyFlag, Purpose};
use crate::backend::{Backend, http_api, kubernetes};
use crate::change::credentials::CredentialsFlag;
use crate::change::draft;
use crate::change::proposal::Proposal;
use crate::change::publishing::PublishingFlags;
use crate::change::value::{ChangeArgs, RequestArgs, object_name_and_key};
use crate::client::connection::{Connection, Options};
use crate::client::location::{ConfigLocation, read_candidates};
use crate::client::nodes::NodeConnection;
use crate::failure::Failure;
use crate::output::{print_notice, warnings};
use crate::request::difference::RequestDiff;
use crate::request::outcome::WaitArgs;
use crate::request::view::is_already_live;

/// Arguments of `submit`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Submit {
    #[command(flatten)]
    change: ChangeArgs,
    #[command(flatten)]
    key_flag: KeyFlag,
    /// Upload the value to the nodes as a draft, so that no Kubernetes object contains it. For secrets.
    #[arg(long, conflicts_with = "delete")]
    draft: bool,
    /// Show the diff, and submit nothing. Exits as the submission would.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    credentials: CredentialsFlag,
    #[command(flatten)]
    wait: WaitArgs,
}

/// Options shared by the commands that compute a change set.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct ChangeSetArgs {
    /// Reason for the change, shown to reviewers and recorded in the audit log.
    #[arg(short, long)]
    reason: Option<String>,
    #[command(flatten)]
    pub(super) publishing: PublishingFlags,
    #[command(flatten)]
    pub(crate) wait: WaitArgs,
}

impl ChangeSetArgs {
    /// Returns whether a key that already has the requested value, as `live`, can be left out of the request.
    pub(super) fn may_skip(&self, live: &EffectiveValueView) -> bool {
        !self.publishing.is_for_later() && live.expires_at.is_none()
    }

    pub(super) fn to_request_args(&self, default_reason: Option<&str>) -> RequestArgs {
        RequestArgs {
            reason: self.reason.as_deref().or(default_reason).map(str::to_owned),
            publishing: self.publishing,
            ..RequestArgs::default()
        }
    }
}

pub(crate) async fn run(options: &Options, args: &Submit) -> Result<(), Failure> {
    let text = args.key_flag.to_path(&args.change.key);
    let value = args.change.read_value()?;
    let purpose = if args.change.delete {
        Purpose::Delete
    } else {
        Purpose::Put
    };
    let submit =
        async |backend: &Backend, path: &str| Box::pin(submit_at(options, backend, path, value.as_ref(), args)).await;
    Box::pin(key_path::run(options, &text, purpose, submit)).await
}

async fn submit_at(
    options: &Options,
    backend: &Backend,
    path: &str,
    value: Option<&ConfigValue>,
    args: &Submit,
) -> Result<(), Failure> {
    if !args.draft
        && !args.dry_run
        && let Some(connection) = backend.kubernetes()
    {
        return Box::pin(submit_without_nodes(connection, path, value, args)).await;
    }
    backend.check_wait(args.wait)?;
    let location = Box::pin(locate(backend, path, args)).await?;
    // No draft is uploaded for a request that cannot be created.
    if backend.kubernetes().is_some() {
        object_name_and_key(&location)?;
    } else {
        http_api::check_co_authors(&args.change.request)?;
    }
    let nodes = backend.nodes(Some(&location)).await?;
    Box::pin(check_credentials(backend, &nodes, &location, value, args)).await?;
    let proposal = match value.filter(|_| args.draft) {
        // The API server gets a placeholder, because a secret could be guessed from its unkeyed digest.
        Some(value) if args.dry_run => Proposal::Draft(&location, value, Digest::of(b"")),
        Some(value) => Proposal::Draft(&location, value, draft::upload(&nodes, &location, value).await?),
        None => Proposal::Value(&location, value),
    };
    if args.dry_run {
        let plan = backend
            .dry_run(&nodes, &proposal, &args.change.request, args.wait)
            .await?;
        return print_plan(options, plan.as_ref());
    }
    backend
        .submit(options, &proposal, &args.change.request, args.wait)
        .await
}

/// Fails if `value` looks like a credential, unless its key is secret and no object will have it.
async fn check_credentials(
    backend: &Backend,
    nodes: &NodeConnection,
    location: &ConfigLocation,
    value: Option<&ConfigValue>,
    args: &Submit,
) -> Result<(), Failure> {
    let found = args.credentials.find([(location.require_key()?.as_str(), value)]);
    if backend.kubernetes().is_some() && !args.draft {
        return found.refuse();
    }
    // The co-authors and the expected version are left to the submission, whose rules for them depend on the backend.
    let request_args = RequestArgs {
        expected_version: None,
        on_behalf_of: Vec::new(),
        ..args.change.request.clone()
    };
    let body = Proposal::Value(location, value).to_body(&request_args)?;
    found.refuse_unless_secret(nodes, &body).await
}

/// Resolves the key. [`submit_without_nodes`] leaves it to admission to reject an unknown `ConfigNamespace`, so its dry run
/// reports a rejection too.
async fn locate(backend: &Backend, key: &str, args: &Submit) -> Result<ConfigLocation, Failure> {
    if !args.draft
        && key.contains('/')
        && let Some(connection) = backend.kubernetes()
    {
        let namespaces = Box::pin(read_candidates(connection, key)).await?;
        return ConfigLocation::resolve(&namespaces, key).map_err(kubernetes::not_found_as_rejected);
    }
    backend.locate(Some(key)).await
}

/// Creates the object that `render` prints. This also works for those who cannot reach a node.
async fn submit_without_nodes(
    connection: &Connection,
    path: &str,
    value: Option<&ConfigValue>,
    args: &Submit,
) -> Result<(), Failure> {
    let (change, options) = (&args.change, &connection.options);
    let request = change.build_request(options, path, value, args.credentials).await?;
    connection.check_version_for(&request.spec.namespace_ref.name).await?;
    kubernetes::submit(connection, request, args.wait).await
}

fn print_plan(options: &Options, plan: Option<&PublishRequestView>) -> Result<(), Failure> {
    let Some(plan) = plan else {
        print_notice("There is nothing to delete; nothing was submitted");
        return options.output.print(&Value::Null, String::new);
    };
    options
        .output
        .print(plan, || RequestDiff::from_response(plan).render())?;
    warnings::print_all(&warnings::from_response(&plan.warnings));
    let outlook = match plan.required_approvals {
        _ if is_already_live(plan) => "The key is already as requested".to_owned(),
        0 => "It would need no review".to_owned(),
        1 => "It would need 1 approval".to_owned(),
        count => format!("It would need {count} approvals"),
    };
    print_notice(&format!("{outlook}; nothing was submitted"));
    Ok(())
}
