//! `render`: a manifest to be kept in Git. That of a publish request is named by its content, so that another value is another
//! object: what people have reviewed never changes.

use confman_api::value::ValueType;
use confman_crds::{ConfigSet, ConfigSetSpec};
use confman_formats::export::to_json;
use confman_translate::config_set;
use serde::Serialize;
use serde_json::json;

use crate::connection::{Connection, Options};
use crate::failure::{Failure, Kind};
use crate::files::Files;
use crate::output::{Format, write_raw, yaml_file};
use crate::place::Place;
use crate::terms;
use crate::value::{Change, is_kept_by_kubernetes};

const SOURCES: [&str; 2] = ["from_file", "from_configmap"];

/// What is to be asked for.
#[derive(Clone, Debug, clap::Args)]
#[command(
    mut_arg("key", |key| key.value_name("KEY|NAMESPACE").help("The key; with --from-file, the ConfigNamespace")),
    mut_arg("value", |value| value.required_unless_present_any(SOURCES)),
    mut_group("Files", |files| files.conflicts_with_all(["value", "file", "delete", "said", "expected_version"])),
)]
pub(crate) struct Render {
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    files: Files,
    /// Name of the `ConfigSet`. Default: that of the `ConfigNamespace`.
    #[arg(long, requires = "Files")]
    name: Option<String>,
}

/// Prints it. Kubernetes is only asked for a whole path or a `ConfigMap`.
pub(crate) async fn run(options: &Options, args: &Render) -> Result<(), Failure> {
    if args.files.are_given() {
        return print(options, &config_set(options, args).await?);
    }
    let mut request = args.change.request(options).await?;
    request.metadata.namespace.clone_from(&options.namespace);
    print(options, &request)
}

fn print(options: &Options, manifest: &impl Serialize) -> Result<(), Failure> {
    match options.output {
        Format::Json => Format::Json.print(manifest, String::new),
        Format::Table | Format::Wide | Format::Markdown | Format::Yaml => write_raw(yaml_file(manifest)?.as_bytes()),
    }
}

async fn config_set(options: &Options, args: &Render) -> Result<ConfigSet, Failure> {
    let object = config_namespace(options, &args.change.key).await?;
    let about = &args.change.about;
    let mut spec = json!({"namespaceRef": {"name": object}, "reason": about.reason, "onBehalfOf": about.on_behalf_of});
    about.terms.add_to(&mut spec);
    let invalid = |error: &dyn std::fmt::Display| Kind::Usage.because(format!("the ConfigSet is not valid: {error}"));
    let mut spec: ConfigSetSpec = serde_json::from_value(spec).map_err(|error| invalid(&error))?;
    for (key, entry) in args.files.import(options).await?.entries {
        let (key, json) = (key.to_string(), to_json(&entry.value));
        if entry.value.value_type() == ValueType::Binary {
            spec.binary_values
                .insert(key, json.as_str().unwrap_or_default().to_owned());
        } else if is_kept_by_kubernetes(&json) {
            spec.values.insert(key, json);
        } else {
            spec.json_values.insert(key, format!("{json:#}"));
        }
    }
    let mut set = ConfigSet::new(args.name.as_ref().unwrap_or(&object), spec);
    config_set::classify_write(None, &set, "", terms::now()).map_err(|error| invalid(&error))?;
    set.metadata.namespace.clone_from(&options.namespace);
    Ok(set)
}

/// The name of the `ConfigNamespace` that `text` names.
async fn config_namespace(options: &Options, text: &str) -> Result<String, Failure> {
    if !text.contains('/') {
        return Ok(text.to_owned());
    }
    let wrong = || {
        Kind::Usage.because(format!(
            "{text} is not a ConfigNamespace; --key names a key for the whole file"
        ))
    };
    if !text.starts_with('/') {
        return Err(wrong());
    }
    let place = Place::find(&Connection::open(options)?, text).await?;
    let object = place.object.filter(|_| place.key.is_none());
    object.map(|(name, _)| name).ok_or_else(wrong)
}
