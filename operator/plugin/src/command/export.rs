//! `export`: writes the keys of a namespace to a file, a directory or standard output. The inverse of `import`.

mod preview;

use std::io::{self, IsTerminal as _, Write as _};
use std::path::{Path, PathBuf};

use confman_api::effective::EffectiveValueView;
use confman_api::ids::{ConfigKey, NamespacePath};
use confman_api::setting_name::to_shown;
use confman_api::value::{ConfigValue, ValueType};
use confman_formats::export::{self, SECRET_MASK, Values};
use confman_formats::options::{ArrayStyle, parse_separator};
use confman_formats::write::dotenv::{self, Dialect};
use confman_formats::write::properties;
use confman_formats::{Flattening, Format};
use serde_json::Value;

use self::preview::Preview;
use super::key_path::spelling_hint;
use super::secrets::SecretArgs;
use crate::backend::{Backend, Target};
use crate::client::connection::Options;
use crate::client::nodes::parse_value;
use crate::failure::{Failure, FailureKind};
use crate::files::enum_parser;
use crate::output::{self, print_notice, to_yaml_file, warnings, write_raw};
use crate::request::named;
use crate::text::{sanitize, shown_path};

/// Arguments of `export`.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct Export {
    /// Name of the `ConfigNamespace`, or the path of a namespace. Default with --request: that of the request.
    #[arg(value_name = "NAMESPACE", required_unless_present = "request")]
    name: Option<String>,
    /// Format of the export. Default: inferred from the name of --to-file, else yaml.
    #[arg(long, value_parser = enum_parser::<Format>())]
    format: Option<Format>,
    /// Write this file instead of standard output.
    #[arg(long, value_name = "FILE")]
    to_file: Option<PathBuf>,
    /// Write one file for each key into this directory.
    #[arg(long, value_name = "DIRECTORY", conflicts_with_all = ["format", "to_file", "flatten"])]
    to_directory: Option<PathBuf>,
    /// Export the value of this key as the whole file.
    #[arg(long, value_parser = ConfigKey::parse_typed, conflicts_with = "flatten")]
    key: Option<ConfigKey>,
    /// Split the keys at this separator and nest them, reversing the --flatten of an import.
    #[arg(long, value_name = "SEPARATOR", value_parser = parse_separator)]
    flatten: Option<String>,
    /// How arrays were flattened when the keys were imported.
    #[arg(long, value_parser = enum_parser::<ArrayStyle>(), requires = "flatten")]
    arrays: Option<ArrayStyle>,
    /// The Consul folder to put the keys in.
    #[arg(long, value_name = "FOLDER")]
    prefix: Option<String>,
    /// The consumer of a dotenv file, which determines how values are quoted. Default: sh.
    #[arg(long, value_parser = enum_parser::<Dialect>())]
    dialect: Option<Dialect>,
    /// Include inherited values.
    #[arg(long)]
    effective: bool,
    /// Export the values as they would be after this open request, inherited ones included.
    #[arg(long, value_name = "NAME_OR_ID")]
    request: Option<String>,
    /// Fail unless the request has this digest.
    #[arg(long, requires = "request")]
    digest: Option<String>,
    #[command(flatten)]
    secrets: SecretArgs,
}

pub(crate) async fn run(options: &Options, args: &Export) -> Result<(), Failure> {
    let (path, selected) = if let Some(request) = &args.request {
        let preview = Preview {
            request,
            digest: args.digest.as_deref(),
            namespace: args.name.as_deref(),
            key: args.key.as_ref(),
            masks_secrets: args.secrets.masks(),
        };
        Box::pin(preview.read(options)).await?
    } else {
        Box::pin(read_published(options, args)).await?
    };

    args.secrets.check_output(&selected)?;
    let has_secrets = selected.iter().any(|item| item.sensitive);
    let is_sensitive = has_secrets && !args.secrets.masks();
    let mut values = Values::new();
    for item in selected {
        let value = if item.sensitive && args.secrets.masks() {
            parse_value(&Value::from(SECRET_MASK).to_string(), ValueType::String)
        } else {
            parse_value(item.value.get(), item.value_type)
        };
        values.insert(item.key, value?);
    }

    if is_sensitive {
        print_notice("warning: the export has sensitive values");
    } else if has_secrets {
        print_notice("warning: the export has masks instead of its secrets, so it is only for reading");
    }
    for (key, value) in &values {
        if value.value_type() == ValueType::SecretRef {
            print_notice(&format!(
                "warning: {} is a secret reference, and is written as text; elsewhere, add it with `submit --secret-ref`",
                key.shown()
            ));
        }
    }

    if let Some(directory) = &args.to_directory {
        return write_directory(directory, &values, is_sensitive);
    }

    let format = choose_format(options, args, &values);
    if matches!(format, Format::Json | Format::Yaml | Format::Toml)
        && args.flatten.is_none()
        && args.key.is_none()
        && values.keys().any(|key| key.shown().contains('/'))
    {
        print_notice("note: nested keys have their stored names; --flatten / writes them as a tree");
    }

    let bytes = serialize(args, format, &values, &path)?;
    match &args.to_file {
        Some(file) => write_file(file, &bytes, is_sensitive),
        None if io::stdout().is_terminal() => write_raw(sanitize(&String::from_utf8_lossy(&bytes)).as_bytes()),
        None => write_raw(&bytes),
    }
}

/// Returns the namespace's path, and the permanent values that `args` select.
async fn read_published(options: &Options, args: &Export) -> Result<(NamespacePath, Vec<EffectiveValueView>), Failure> {
    let name = args.name.as_deref().unwrap_or_default();
    let backend = Backend::select(options, Target::Namespace(name)).await?;
    let view = backend.read(name).await?;
    // The nodes count only a read without masks as one of an application.
    let masks_secrets = args.secrets.masks() && view.values.values().any(|live| live.sensitive);
    let view = Box::pin(view.read_permanent(masks_secrets)).await?;
    view.print_temporary_keys();
    if args.effective && args.key.is_none() {
        view.warn_about_mixed_lists();
    }
    let hint = args.key.as_ref().map(|key| spelling_hint(&view, key));
    let path = view.path;
    let mut selected: Vec<_> = view.values.into_values().collect();
    selected.retain(|live| args.effective || live.origin == path);
    if let Some(key) = &args.key {
        selected.retain(|live| live.key == *key);
        if selected.is_empty() {
            let message = format!(
                "{} has no value; --effective includes inherited ones{}",
                shown_path(&path, key),
                hint.unwrap_or_default()
            );
            return Err(FailureKind::NotFound.with_message(message));
        }
    }
    warnings::print_all(&named::failure_warnings(&view.nodes, &selected).await);
    Ok((path, selected))
}

fn choose_format(options: &Options, args: &Export, values: &Values) -> Format {
    let is_file = args.key.is_some() && values.values().all(|value| value.json_string().is_some());
    let named = || Format::from_file_name(args.to_file.as_ref()?.to_str()?);
    let printed = if options.output == output::Format::Json {
        Format::Json
    } else {
        Format::Yaml
    };
    args.format
        .or(is_file.then_some(Format::Raw))
        .or_else(named)
        .unwrap_or(printed)
}

fn serialize(args: &Export, format: Format, values: &Values, path: &NamespacePath) -> Result<Vec<u8>, Failure> {
    let rejected = |error: &dyn std::fmt::Display| {
        FailureKind::Rejected.with_message(format!("cannot export as {format}: {}", to_shown(&error.to_string())))
    };

    let only = values.values().next().filter(|_| args.key.is_some());
    let arrays = args.arrays.unwrap_or_default();
    let flattening = args
        .flatten
        .as_deref()
        .map(|separator| Flattening { separator, arrays });
    let document = || match only {
        Some(value) => Ok(export::to_json(value)),
        None => export::to_document(values, flattening)
            .map(Value::Object)
            .map_err(|error| rejected(&error)),
    };
    let object = || {
        let object = document()?.as_object().cloned();
        object.ok_or_else(|| rejected(&"the value is not an object"))
    };

    // dotenv and properties have no nesting: with --key, they hold the members of its value.
    let members = if only.is_some() && matches!(format, Format::Dotenv | Format::Properties) {
        let member = |(name, value): (String, Value)| -> Result<_, Failure> {
            let key = ConfigKey::parse(&name).map_err(|error| rejected(&error))?;
            let value = ConfigValue::from_json_text(&value.to_string()).map_err(|error| rejected(&error))?;
            Ok((key, value))
        };
        Some(object()?.into_iter().map(member).collect::<Result<Values, _>>()?)
    } else {
        None
    };
    let values = members.as_ref().unwrap_or(values);

    let text = match format {
        Format::Raw => {
            let whole = |value: &ConfigValue| value.canonical_bytes().to_vec();
            return only
                .map(whole)
                .ok_or_else(|| FailureKind::Usage.with_message("raw needs --key, or use --to-directory"));
        }
        Format::Json => format!("{:#}\n", document()?),
        Format::Yaml => to_yaml_file(&document()?)?,
        Format::Toml => export::to_toml(&object()?).map_err(|error| rejected(&error))?,
        Format::Ini if let Some(separator) = &args.flatten => {
            export::to_ini_sections(values, separator).map_err(|error| rejected(&error))?
        }
        Format::Ini => export::to_ini(&object()?).map_err(|error| rejected(&error))?,
        Format::Dotenv => {
            let mut names = values
                .keys()
                .map(|key| (key.as_str(), dotenv::variable_name(key.as_str())));
            if let Some((key, name)) = names.find(|(key, name)| key != name) {
                print_notice(&format!(
                    "warning: keys are renamed to be variables, such as {} to {name}",
                    to_shown(key)
                ));
            }
            let rendered = dotenv::render(values, args.dialect.unwrap_or_default());
            rendered.into_complete().map_err(|error| rejected(&error))?
        }
        Format::Properties => properties::render(values),
        Format::Consul => {
            let prefix = args.prefix.as_deref().unwrap_or_default();
            format!("{:#}\n", export::to_consul(values, prefix, args.flatten.as_deref()))
        }
        Format::ConfigMap => {
            let name = path.as_str().rsplit('/').next().filter(|name| !name.is_empty());
            to_yaml_file(&export::to_config_map(values, name.unwrap_or("root")).map_err(|error| rejected(&error))?)?
        }
    };

    let has_bytes = matches!(format, Format::Consul | Format::ConfigMap);
    for (key, value) in values {
        if value.value_type() == ValueType::Binary && !has_bytes {
            print_notice(&format!(
                "warning: {} is binary, and is written as base64 text",
                key.shown()
            ));
        }
    }
    Ok(text.into_bytes())
}

fn write_directory(directory: &Path, values: &Values, is_sensitive: bool) -> Result<(), Failure> {
    // On Windows, a valid key can still be parsed as a path with several components.
    let is_file_name = |key: &str| Path::new(key).file_name().is_some_and(|name| name == key);
    if let Some(key) = values.keys().find(|key| !is_file_name(key.as_str())) {
        return Err(FailureKind::Rejected.with_message(format!("the key {} cannot be a file name", key.shown())));
    }
    std::fs::create_dir_all(directory).map_err(|error| write_error(directory, &error))?;
    let write = |(key, value): (&ConfigKey, &ConfigValue)| {
        write_file(&directory.join(key.as_str()), value.canonical_bytes(), is_sensitive)
    };
    values.iter().try_for_each(write)
}

/// Writes `bytes` to `path`. On Unix, a newly created file is readable only by its owner if `is_sensitive`.
fn write_file(path: &Path, bytes: &[u8], is_sensitive: bool) -> Result<(), Failure> {
    let mut options = std::fs::OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, if is_sensitive { 0o600 } else { 0o666 });
    let file = options.write(true).create(true).truncate(true).open(path);
    let written = file.and_then(|mut file| file.write_all(bytes));
    written.map_err(|error| write_error(path, &error))
}

fn write_error(path: &Path, error: &io::Error) -> Failure {
    FailureKind::Usage.with_message(format!("cannot write {}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use confman_formats::options::{CredentialPolicy, Options};
    use confman_formats::{SourceFile, import};
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    fn arb_text() -> impl Strategy<Value = String> {
        prop_oneof![
            r#"[a1 \\'"`$#;:=!|>\[\]{}\-\n\r\tüé😀]{0,8}"#,
            "[a \t\n#]{0,6}",
            "\\PC{0,6}",
            "no|null|1\\.10|0755|~|<<",
        ]
    }

    fn arb_json(names: &'static str) -> impl Strategy<Value = Value> {
        let leaf = prop_oneof![
            any::<i32>().prop_map(Value::from),
            (-1e30..1e30_f64).prop_map(Value::from),
            (-1.0..1.0_f64).prop_map(Value::from),
            any::<bool>().prop_map(Value::from),
            Just(Value::Null),
            arb_text().prop_map(Value::from),
        ];
        leaf.prop_recursive(4, 24, 3, move |inner| {
            prop_oneof![
                prop::collection::vec(inner.clone(), 0..3).prop_map(Value::from),
                prop::collection::btree_map(names, inner, 0..3).prop_map(Value::from_iter),
            ]
        })
    }

    fn arb_values(names: &'static str, value: impl Strategy<Value = Value>) -> impl Strategy<Value = Values> {
        let key = names.prop_filter_map("a key", |name| ConfigKey::parse(&name).ok());
        let value = value.prop_map(|value| ConfigValue::from_json_text(&value.to_string()).expect("JSON"));
        prop::collection::btree_map(key, value, 1..4)
    }

    fn exported(format: Format, values: &Values, args: &Export) -> Result<Vec<u8>, Failure> {
        serialize(args, format, values, &NamespacePath::root())
    }

    fn imported(format: Format, bytes: &[u8], mut options: Options) -> Values {
        (options.format, options.credentials) = (Some(format), Some(CredentialPolicy::Allow));
        let (name, key) = ("file", None);
        let imported = import(&[SourceFile { name, bytes, key }], &options);
        assert!(!imported.has_errors(), "{}\n{imported:?}", bytes.escape_ascii());
        let entries = imported.entries.into_iter();
        entries.map(|(key, entry)| (key, entry.value)).collect()
    }

    /// Asserts that `values` survive an export and import. Returns `false` if the export is rejected.
    fn round_trips(format: Format, values: &Values) -> bool {
        let Ok(bytes) = exported(format, values, &Export::default()) else {
            return false;
        };
        let read = imported(format, &bytes, Options::default());
        assert_eq!(&read, values, "{format}: {}", bytes.escape_ascii());
        true
    }

    #[test]
    fn flat_file_imported_as_one_key_exports_whole() {
        let key = ConfigKey::parse("app").ok();
        let args = Export {
            key: key.clone(),
            ..Export::default()
        };
        for format in [Format::Dotenv, Format::Properties] {
            let options = Options {
                key: key.clone(),
                ..Options::default()
            };
            let values = imported(format, b"A=1\nB=x\n", options);
            assert_eq!(exported(format, &values, &args), Ok(b"A=1\nB=x\n".to_vec()));
        }
    }

    /// Returns the arguments of an export and the options of an import with `--flatten .`.
    fn flattened(arrays: ArrayStyle) -> (Export, Options) {
        let flatten = Some(".".to_owned());
        let args = Export {
            flatten: flatten.clone(),
            arrays: Some(arrays),
            ..Export::default()
        };
        (
            args,
            Options {
                flatten,
                arrays,
                ..Options::default()
            },
        )
    }

    #[test]
    fn names_stay_joined_where_nesting_is_impossible() {
        let (args, options) = flattened(ArrayStyle::Brackets);
        for (format, file, keys) in [
            (
                Format::Toml,
                "[level]\nshop = 1\n\"shop.db\" = 2\n",
                "level.shop level.shop.db",
            ),
            (Format::Toml, "\"a[1]\" = 1\n", "a[1]"),
            (
                Format::Ini,
                "home = Home\n\n[home]\nmenu.top = Up\ntitle = Start\n",
                "home home.menu.top home.title",
            ),
        ] {
            let values = imported(format, file.as_bytes(), options.clone());
            assert!(values.keys().map(ConfigKey::as_str).eq(keys.split(' ')), "{values:?}");
            assert_eq!(exported(format, &values, &args), Ok(file.into()));
        }
    }

    const KEY_NAME_REGEX: &str = r#"[a1 .:=#!"'<\[\]ü-]{1,4}"#;

    proptest! {
        #![proptest_config(ProptestConfig {
            cases: 200,
            rng_seed: RngSeed::Fixed(1),
            failure_persistence: None,
            ..ProptestConfig::default()
        })]

        #[test]
        fn json_yaml_and_toml_round_trip(values in arb_values(KEY_NAME_REGEX, arb_json(KEY_NAME_REGEX))) {
            prop_assert!(round_trips(Format::Json, &values) && round_trips(Format::Yaml, &values));
            let has_null = values.values().any(|value| confman_translate::config_set::has_null(&export::to_json(value)));
            prop_assert_eq!(round_trips(Format::Toml, &values), !has_null);
        }

        #[test]
        fn flat_formats_round_trip(values in arb_values("[a-c][a_1]{0,3}", arb_text().prop_map(Value::from))) {
            for format in [Format::Dotenv, Format::Properties, Format::Consul, Format::ConfigMap] {
                prop_assert!(round_trips(format, &values), "{format}");
            }
            let other: Value = serde_yaml::from_slice(&exported(Format::Yaml, &values, &Export::default()).expect("YAML"))?;
            prop_assert_eq!(other, Value::Object(export::to_document(&values, None)?));
        }

        #[test]
        fn any_key_round_trips_in_properties_and_ini(values in arb_values(KEY_NAME_REGEX, arb_text().prop_map(Value::from))) {
            prop_assert!(round_trips(Format::Properties, &values));
            round_trips(Format::Ini, &values);
        }

        #[test]
        fn ini_sections_round_trip(
            values in arb_values("[a-c]{1,3}", prop::collection::btree_map("[a-c.]{1,3}", "[a=:\"ü]{0,4}(\n[a=]{1,3})?", 0..3).prop_map(Value::from_iter)),
        ) {
            prop_assert!(round_trips(Format::Ini, &values));
        }

        #[test]
        fn flattening_undoes_nesting(
            values in arb_values(r"a(\.a|\.|\.[01]|\[[01]\]){0,3}", "[xyz]".prop_map(Value::from)),
            arrays in prop::sample::select(&[ArrayStyle::Keep, ArrayStyle::Brackets, ArrayStyle::Index][..]),
        ) {
            let (args, options) = flattened(arrays);
            let options = Options { prefix: Some("/".to_owned()), ..options };
            for format in [Format::Yaml, Format::Consul] {
                let file = exported(format, &values, &args).expect("any keys can be nested");
                prop_assert_eq!(&imported(format, &file, options.clone()), &values);
            }
        }

        #[test]
        fn nesting_undoes_flattening(
            values in arb_values("[a-c]{1,2}", arb_json("[a-c_]{1,2}")),
            arrays in prop::sample::select(&[ArrayStyle::Keep, ArrayStyle::Brackets, ArrayStyle::Index][..]),
        ) {
            let (file, (args, options)) = (exported(Format::Json, &values, &Export::default()), flattened(arrays));
            let flat = imported(Format::Json, file.as_ref().expect("JSON"), options);
            prop_assert_eq!(exported(Format::Json, &flat, &args), file);
        }
    }
}
