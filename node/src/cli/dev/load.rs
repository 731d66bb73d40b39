//! `dev --from`: reads manifests or a file of values, and writes them to the node through its HTTP API.

mod manifests;

use std::collections::BTreeMap;
use std::io::{Read as _, Write as _};
use std::path::Path;
use std::time::Duration;

use anyhow::Context as _;
use confman_api::client::{Client, ClientOptions, Credential, GovernedResult, NewValue, Precondition};
use confman_core::ids::NamespacePath;
use confman_core::value::{ConfigValue, ValueType};
use confman_formats::export::Values;
use confman_formats::options::{CredentialPolicy, Options};
use confman_formats::{Message, Severity, SourceFile};
use futures::{StreamExt as _, TryStreamExt as _};
use serde_json::json;
use serde_json::value::RawValue;

use crate::cli::args::DevArgs;

/// Concurrent writes share a sync of the disk.
const CONCURRENT_WRITES: usize = 32;

/// The namespaces to serve. An ancestor sorts before its descendants.
pub(super) type Namespaces = BTreeMap<NamespacePath, Namespace>;

pub(super) struct Namespace {
    inherit: bool,
    values: Values,
}

struct File {
    name: String,
    bytes: Vec<u8>,
}

/// Reads what `--from` names: files of values if there is a `--path` for them, and otherwise manifests.
pub(super) fn read(args: &DevArgs) -> anyhow::Result<Namespaces> {
    let Some(path) = &args.path else {
        return manifests::read(&args.from);
    };
    let mut options = Options {
        credentials: Some(CredentialPolicy::Allow),
        ..Options::default()
    };
    for option in &args.import_option {
        let (name, value) = option.split_once('=').context("--import-option must be NAME=VALUE")?;
        let accepted = options.set(name, value);
        accepted.map_err(|why| anyhow::anyhow!("--import-option {name} {why}"))?;
    }
    let files = args.from.iter().map(|file| read_file(file));
    let values = import(&files.collect::<Result<Vec<_>, _>>()?, &options)?;
    anyhow::ensure!(
        !values.is_empty(),
        "--from names no value; to start without any, leave out --from and --path"
    );
    Ok(Namespaces::from([(path.clone(), Namespace { inherit: true, values })]))
}

fn read_file(path: &Path) -> anyhow::Result<File> {
    let (name, mut bytes) = (path.display().to_string(), Vec::new());
    let read = match name.as_str() {
        "-" => std::io::stdin().read_to_end(&mut bytes),
        _ => std::fs::File::open(path).and_then(|mut file| file.read_to_end(&mut bytes)),
    };
    read.with_context(|| format!("cannot read {name}"))?;
    Ok(File { name, bytes })
}

fn import(files: &[File], options: &Options) -> anyhow::Result<Values> {
    let sources = files.iter().map(|file| SourceFile {
        name: &file.name,
        bytes: &file.bytes,
        key: None,
    });
    let imported = confman_formats::import(&sources.collect::<Vec<_>>(), options);
    for message in imported.messages.iter().filter(|it| it.severity != Severity::Note) {
        print_notice(&describe(message));
    }
    anyhow::ensure!(!imported.has_errors(), "the values cannot be read");
    let entries = imported.entries.into_iter();
    Ok(entries.map(|(key, entry)| (key, entry.value)).collect())
}

fn describe(message: &Message) -> String {
    let line = message.line.map_or_default(|line| format!(":{line}"));
    let key = message.key.as_ref().map_or_default(|key| format!("{key}: "));
    let fixes = message.fixes.iter().map(|fix| {
        let value = fix.value.unwrap_or("VALUE");
        format!("; --import-option {}={value} {}", fix.option, fix.effect)
    });
    let fixes: String = fixes.collect::<Vec<_>>().concat();
    format!("{}{line}: {key}{}{fixes}", message.file, message.text)
}

/// Prints a line that may quote the user's files.
fn print_notice(text: &str) {
    // Standard error may be closed, and the node serves anyway.
    let _ = writeln!(std::io::stderr(), "{}", text.replace(char::is_control, " "));
}

pub(super) async fn publish(url: &str, api_key: &str, namespaces: &Namespaces) -> anyhow::Result<()> {
    let client = Client::new(&ClientOptions {
        endpoints: vec![url.to_owned()],
        credential: Credential::ApiKey(api_key.to_owned()),
        ca_pem: None,
        timeout: Duration::from_secs(30),
    })?;
    for (path, namespace) in namespaces.iter().filter(|(path, _)| !path.is_root()) {
        let body = json!({"path": path, "settings": {"governance": {"inherit": namespace.inherit}}});
        let created = client.create_namespace(&serde_json::from_value(body)?).await;
        let created = created.with_context(|| format!("cannot create {path}"))?;
        anyhow::ensure!(matches!(created, GovernedResult::InForce(_)), "{path} awaits approval");
    }

    for (path, namespace) in namespaces {
        write_values(&client, path, &namespace.values).await?;
    }
    Ok(())
}

async fn write_values(client: &Client, path: &NamespacePath, values: &Values) -> anyhow::Result<()> {
    let writes = values.iter().map(|(key, value)| async move {
        let written = client.write_value(path, key, to_new_value(value)?, Precondition::Any);
        let failed = || format!("cannot write {} in {path}", key.shown());
        written.await.map(drop).with_context(failed)
    });
    let results = futures::stream::iter(writes).buffer_unordered(CONCURRENT_WRITES);
    results.try_collect().await
}

fn to_new_value(value: &ConfigValue) -> anyhow::Result<NewValue> {
    Ok(match value.value_type() {
        ValueType::Binary => NewValue::Binary(value.canonical_bytes().to_vec()),
        ValueType::SecretRef => NewValue::SecretRef(confman_formats::write::to_flat_text(value)),
        ValueType::String | ValueType::Number | ValueType::Boolean | ValueType::Null | ValueType::Json => {
            NewValue::Json(RawValue::from_string(value.to_json_text())?)
        }
    })
}
