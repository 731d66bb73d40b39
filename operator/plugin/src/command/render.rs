//! `render`: prints a manifest to commit to Git. A `PublishRequest` is named after its content, so a different value
//! yields a different object and reviewed objects never change.

use clap::ArgGroup;
use confman_api::setting_name::to_shown;
use confman_api::value::ValueType;
use confman_crds::{ConfigSet, ConfigSetSpec};
use confman_formats::export::to_json;
use confman_translate::config_set;
use serde::Serialize;
use serde_json::json;

use super::key_path::{self, Purpose};
use crate::backend::Backend;
use crate::change::credentials::CredentialsFlag;
use crate::change::publishing;
use crate::change::value::{ChangeArgs, is_preserved_by_kubectl};
use crate::client::connection::{Connection, Options};
use crate::client::location::ConfigLocation;
use crate::failure::{Failure, FailureKind};
use crate::files::Files;
use crate::output::{Format, print_notice, to_yaml_file, write_raw};

const SOURCE_ARGS: [&str; 2] = ["from_file", "from_configmap"];

/// Arguments of `render`.
#[derive(Clone, Debug, clap::Args)]
#[command(
    mut_arg("key", |key| key.value_name("KEY|NAMESPACE").help("The key; with --from-file, the ConfigNamespace")),
    mut_arg("value", |value| value.required_unless_present_any(SOURCE_ARGS)),
    mut_group("Files", |files| file_only_args(&files)),
)]
pub(crate) struct Render {
    #[command(flatten)]
    change: ChangeArgs,
    #[command(flatten)]
    files: Files,
    /// Name of the `ConfigSet`. Default: the name of the `ConfigNamespace`.
    #[arg(long, requires = "Files")]
    name: Option<String>,
}

/// Returns the group `files` without `--credentials`, which also applies to a single value.
fn file_only_args(files: &ArgGroup) -> ArgGroup {
    let members = files.get_args().filter(|id| id.as_str() != "credentials").cloned();
    ArgGroup::new("Files").multiple(true).args(members).conflicts_with_all([
        "value",
        "file",
        "delete",
        "said",
        "expected_version",
    ])
}

/// Prints a `ConfigSet` for imported files, or else a `PublishRequest`. Contacts Kubernetes only to resolve an absolute
/// path or read a `ConfigMap`.
pub(crate) async fn run(options: &Options, args: &Render) -> Result<(), Failure> {
    if args.files.has_source() {
        return print_manifest(options, &build_config_set(options, args).await?);
    }
    let text = args.change.key.as_str();
    let (change, value) = (&args.change, args.change.read_value()?);
    let credentials = CredentialsFlag {
        credentials: args.files.credentials(),
    };
    let mut request = if text.starts_with('/') {
        let build =
            async |_: &Backend, path: &str| change.build_request(options, path, value.as_ref(), credentials).await;
        Box::pin(key_path::run(options, text, Purpose::Render, build)).await?
    } else {
        change.build_request(options, text, value.as_ref(), credentials).await?
    };
    // Only a key that was not looked up still has its slashes.
    if request.spec.key.contains('/') {
        let (key, object) = (&request.spec.key, &request.spec.namespace_ref.name);
        print_notice(&format!(
            "note: {key} is taken as a nested key of ConfigNamespace {object}"
        ));
    }
    request.spec.key = to_shown(&request.spec.key).into_owned();
    request.metadata.namespace.clone_from(&options.namespace);
    print_manifest(options, &request)
}

fn print_manifest(options: &Options, manifest: &impl Serialize) -> Result<(), Failure> {
    match options.output {
        Format::Json => Format::Json.print(manifest, String::new),
        Format::Table | Format::Wide | Format::Markdown | Format::Github | Format::Csv | Format::Yaml => {
            write_raw(to_yaml_file(manifest)?.as_bytes())
        }
    }
}

async fn build_config_set(options: &Options, args: &Render) -> Result<ConfigSet, Failure> {
    let object = resolve_config_namespace(options, &args.change.key).await?;
    let request_args = &args.change.request;
    let mut spec = json!({"namespaceRef": {"name": object}, "reason": request_args.reason, "onBehalfOf": request_args.on_behalf_of});
    request_args.publishing.add_to_spec(&mut spec);
    let invalid =
        |error: &dyn std::fmt::Display| FailureKind::Usage.with_message(format!("the ConfigSet is not valid: {error}"));
    let mut spec: ConfigSetSpec = serde_json::from_value(spec).map_err(|error| invalid(&error))?;
    let (imported, _) = args.files.import(options).await?;
    for (key, entry) in imported.entries {
        let (key, json) = (key.shown().into_owned(), to_json(&entry.value));
        if entry.value.value_type() == ValueType::Binary {
            spec.binary_values
                .insert(key, json.as_str().unwrap_or_default().to_owned());
        } else if is_preserved_by_kubectl(&json) {
            spec.values.insert(key, json);
        } else {
            spec.json_values.insert(key, format!("{json:#}"));
        }
    }
    let mut set = ConfigSet::new(args.name.as_ref().unwrap_or(&object), spec);
    config_set::classify_write(None, &set, "", publishing::now()).map_err(|error| invalid(&error))?;
    set.metadata.namespace.clone_from(&options.namespace);
    Ok(set)
}

/// Resolves an object name or absolute path to the name of a `ConfigNamespace`.
async fn resolve_config_namespace(options: &Options, text: &str) -> Result<String, Failure> {
    if !text.contains('/') {
        return Ok(text.to_owned());
    }
    let invalid = || {
        FailureKind::Usage.with_message(format!(
            "{text} is not a ConfigNamespace; --key names a key for the whole file"
        ))
    };
    if !text.starts_with('/') {
        return Err(invalid());
    }
    let location = ConfigLocation::find(&Connection::open(options)?, text).await?;
    let object = location.object.filter(|_| location.key.is_none());
    object.map(|(name, _)| name).ok_or_else(invalid)
}
