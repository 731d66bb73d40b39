//! Lets one command work in several kubeconfig contexts. Each gets its own [`Connection`], and so its own credentials,
//! default Kubernetes namespace, login and port-forward.

use clap_complete::engine::ArgValueCandidates;

use crate::backend::{Backend, Target};
use crate::candidates;
use crate::change::view::EffectiveView;
use crate::client::connection::{Connection, Options};
use crate::client::kubeconfig;
use crate::failure::{Failure, FailureKind};
use crate::output::{suggestion, warnings};
use crate::request::named;

/// The contexts of a command's two namespaces.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct ContextPair {
    /// Kubeconfig context of the first namespace. Default: --context, else the current context.
    #[arg(long, value_name = "CONTEXT", add = ArgValueCandidates::new(candidates::contexts))]
    from_context: Option<String>,
    /// Kubeconfig context of the second namespace. Default: --context, else the current context.
    #[arg(long, value_name = "CONTEXT", add = ArgValueCandidates::new(candidates::contexts))]
    to_context: Option<String>,
}

/// The connection to one context.
#[derive(Clone)]
pub(crate) struct Context {
    /// The name to show. `None` if the command uses only one context, or for a pod's own ServiceAccount.
    pub(crate) name: Option<String>,
    pub(crate) backend: Backend,
}

impl ContextPair {
    pub(crate) fn is_given(&self) -> bool {
        self.from_context.is_some() || self.to_context.is_some()
    }

    /// Opens the contexts of the namespaces `from` and `to`.
    pub(crate) async fn open(&self, options: &Options, from: &str, to: &str) -> Result<[Context; 2], Failure> {
        if !self.is_given() {
            // A request would be submitted to `to`, so that namespace selects the backend. The exception is a `from`
            // that names a `ConfigNamespace` object, which only Kubernetes can resolve.
            let target = Target::Location(if from.starts_with('/') { to } else { from });
            let only = Context {
                name: None,
                backend: Backend::select(options, target).await?,
            };
            return Ok([only.clone(), only]);
        }
        reject_single_cluster_options(options, "--from-context or --to-context")?;
        let current = || kubeconfig::current_context(options.kubeconfig.as_deref()).filter(|name| !name.is_empty());
        let default = options.context.clone().or_else(current);
        let open = |given: &Option<String>| {
            let name = given.as_deref().or(default.as_deref());
            Context::open(options, name).map_err(|failure| name_context(name, failure))
        };
        Ok([open(&self.from_context)?, open(&self.to_context)?])
    }
}

impl Context {
    pub(crate) fn open(options: &Options, name: Option<&str>) -> Result<Self, Failure> {
        let name = name.map(str::to_owned);
        let connection = Connection::open(&Options {
            context: name.clone().or_else(|| options.context.clone()),
            ..options.clone()
        })?;
        Ok(Self {
            name,
            backend: Backend::Kubernetes(Box::new(connection)),
        })
    }

    /// Runs `work`, so that its failure names this context and the commands that it suggests select it.
    pub(crate) async fn run<T>(&self, work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
        let result = suggestion::with_context(self.name.clone(), Box::pin(work)).await;
        result.map_err(|failure| name_context(self.name.as_deref(), failure))
    }

    /// Reads the permanent values of a namespace, so that a kill switch is neither a difference nor copied.
    pub(crate) async fn read(&self, namespace: &str) -> Result<EffectiveView, Failure> {
        self.read_permanent(self.backend.read(namespace)).await
    }

    /// Reads `live`, and leaves out its temporary changes, with a note. Warns about its failed values.
    pub(crate) async fn read_permanent(
        &self,
        live: impl Future<Output = Result<EffectiveView, Failure>>,
    ) -> Result<EffectiveView, Failure> {
        let live = self.run(live).await?;
        let permanent = self.run(Box::pin(live.into_permanent())).await?;
        permanent.print_temporary_keys();
        let mut failed = Box::pin(named::failure_warnings(&permanent.nodes, permanent.values.values())).await;
        if let Some(name) = &self.name {
            for line in &mut failed {
                line.extend([", in context ", name.as_str()]);
            }
        }
        warnings::print_all(&failed);
        Ok(permanent)
    }

    /// Names the namespace of `view`, with this context if the command uses several.
    pub(crate) fn label(&self, view: &EffectiveView) -> String {
        match &self.name {
            Some(name) => format!("{} in context {name}", view.path),
            None => view.path.to_string(),
        }
    }
}

pub(crate) fn name_context(name: Option<&str>, failure: Failure) -> Failure {
    match name {
        Some(name) => failure
            .kind
            .with_message(format!("context {name}: {}", failure.message)),
        None => failure,
    }
}

/// Fails if an option belongs to one cluster. With `--url`, every context would read the same nodes and seem equal, and
/// a credential would be sent to clusters that it is not meant for.
pub(crate) fn reject_single_cluster_options(options: &Options, flags: &str) -> Result<(), Failure> {
    let conflicts = [
        (options.no_kubernetes, "--no-kubernetes (CONFMAN_NO_KUBERNETES)"),
        (!options.url.is_empty(), "--url (CONFMAN_URL)"),
        (options.api_key.is_some(), "--api-key (CONFMAN_API_KEY)"),
        (options.token.is_some(), "--token (CONFMAN_TOKEN)"),
    ];
    let given: Vec<_> = conflicts.iter().filter(|it| it.0).map(|it| it.1).collect();
    if given.is_empty() {
        return Ok(());
    }
    Err(FailureKind::Usage.with_message(format!(
        "{flags} cannot be used with {}.\nEach cluster is reached through its context, with a port-forward and your \
         Kubernetes login there: remove the option, or unset its variable",
        given.join(" or ")
    )))
}
