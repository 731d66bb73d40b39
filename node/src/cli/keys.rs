//! `confman-node keys`: generates and hashes file-based API keys, and issues, lists and revokes keys through a running
//! cluster.

use std::io::{BufRead as _, Write};
use std::path::Path;
use std::time::Duration;

use anyhow::Context as _;
use confman_api::api_keys::{ApiKeyView, IssueKeyBody};
use confman_api::client::{Client, ClientOptions, Credential};
use confman_api::listing::Paging;
use confman_core::api_key::KeyScope;

use super::args::{IssueArgs, KeysArgs, KeysCommand, ServerArgs};
use crate::auth::api_keys::{api_key_digest, generate};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

pub fn run(args: &KeysArgs) -> anyhow::Result<()> {
    let mut out = std::io::stdout();
    match &args.command {
        KeysCommand::Generate { environment } => {
            let key = generate(environment).context("no randomness")?;
            writeln!(out, "key:  {key}\nfile: {}", api_key_digest(&key))?;
            Ok(())
        }
        KeysCommand::Hash => {
            let mut line = String::new();
            std::io::stdin().lock().read_line(&mut line)?;
            writeln!(out, "{}", api_key_digest(line.trim()))?;
            Ok(())
        }
        KeysCommand::Issue(args) => block_on(issue(args, &mut out)),
        KeysCommand::List(server) => block_on(list(server, &mut out)),
        KeysCommand::Revoke { name, server } => block_on(revoke(name, server)),
    }
}

fn block_on(work: impl Future<Output = anyhow::Result<()>>) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(work)
}

fn build_client(server: &ServerArgs) -> anyhow::Result<Client> {
    let read = |path: &Path| std::fs::read(path).with_context(|| format!("cannot read {}", path.display()));
    let key = String::from_utf8(read(&server.api_key_file)?).context("the API key is no text")?;
    let client = Client::new(&ClientOptions {
        endpoints: server.server.clone(),
        credential: Credential::ApiKey(key.trim().to_owned()),
        ca_pem: server.ca_file.as_deref().map(read).transpose()?,
        timeout: REQUEST_TIMEOUT,
    })?;
    Ok(client)
}

async fn issue(args: &IssueArgs, out: &mut impl Write) -> anyhow::Result<()> {
    let body = IssueKeyBody {
        name: args.name.clone(),
        environment: args.environment.clone(),
        scope: KeyScope {
            namespace: args.namespace.clone(),
            read_only: args.read_only,
        },
        expires_at: args.expires_at,
    };
    let issued = build_client(&args.server)?.issue_key(&body).await?;
    writeln!(out, "{}", issued.key)?;
    Ok(())
}

async fn list(server: &ServerArgs, out: &mut impl Write) -> anyhow::Result<()> {
    let client = build_client(server)?;
    let mut paging = Paging::default();
    loop {
        let page = client.list_api_keys(&paging).await?;
        for key in &page.items {
            writeln!(out, "{}", format_key(key))?;
        }
        match page.next_page() {
            Some(next) => paging = next,
            None => return Ok(()),
        }
    }
}

fn format_key(key: &ApiKeyView) -> String {
    let namespace = key.scope.namespace.as_ref().map_or("/".to_owned(), ToString::to_string);
    let rights = if key.scope.read_only { "read" } else { "all" };
    let validity = match (key.revoked_at, key.expires_at) {
        (Some(time), _) => format!("revoked {time}"),
        (None, Some(time)) => format!("until {time}"),
        (None, None) => "forever".to_owned(),
    };
    format!("{}\t{namespace}\t{rights}\t{validity}", key.name)
}

async fn revoke(name: &str, server: &ServerArgs) -> anyhow::Result<()> {
    build_client(server)?.revoke_key(name).await?;
    Ok(())
}
