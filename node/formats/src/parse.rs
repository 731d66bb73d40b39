//! Parses one file into named values for the importer. It decodes the bytes, detects the format, selects and merges
//! documents, and flattens nested names.

use std::borrow::Cow;

use confman_core::ids::ConfigKey;

use crate::decode::{DecodeError, decode};
use crate::documents::{check_repeated_properties, merge, take_conditions};
use crate::flatten::Flattening;
use crate::folders::stored_name;
use crate::format::{Format, base_name};
use crate::limits;
use crate::lists::ListNames;
use crate::message::{Message, Report};
use crate::options::Options;
use crate::read::{
    azure, config_map, consul, dotenv, ini, json, object_list, properties, toml, vault_references, yaml,
};
use crate::resolve::{check_order, deduplicate, deduplicate_ini};
use crate::syntax::wrappers::{blame_wrapper, leading_wrapper, wrapper_read_as_key};
use crate::syntax::{self, check_file};
use crate::tree::{Members, Node, Path, Value};

#[derive(Clone, Copy, Debug)]
pub struct SourceFile<'a> {
    /// The file's name or path, used to detect the format and in messages.
    pub name: &'a str,
    pub bytes: &'a [u8],
    /// Set if the file is an entry of a directory or a `ConfigMap`. Unless the `format` option is set, the file is then
    /// not parsed, and becomes the value of this key.
    pub key: Option<&'a str>,
}

/// Returns the format that `source` was parsed as, and the members that become its keys. Adds the arrays that
/// are flattened to `lists`.
pub(crate) fn parse(
    source: &SourceFile<'_>,
    options: &Options,
    lists: &mut ListNames,
    report: &mut Report,
) -> Result<(Format, Members), Message> {
    if source.bytes.len() > limits::MAX_FILE_BYTES {
        let text = format!("the file has more than {} bytes", limits::MAX_FILE_BYTES);
        return Err(Message::error(text));
    }

    let format = options.format.or(source.key.map(|_| Format::Raw));
    let format = format.or_else(|| Format::from_file_name(source.name));
    if format == Some(Format::Raw) {
        return Ok((Format::Raw, read_raw(source, options, report)?));
    }

    let text = read_text(source.bytes, format, options)?;
    let format = format.map_or_else(|| sniff_format(&text), Ok)?;
    let documents = parse_documents(&text, format, options, report)?;

    if let [list] = documents.as_slice()
        && object_list::is_list(list)
        && refine_format(format, list, options) == Format::ConfigMap
    {
        return Ok((
            Format::ConfigMap,
            object_list::read_members(list, &options.documents, report)?,
        ));
    }

    let Some(document) = select_documents(documents, format, options, report)? else {
        return Ok((format, Members::new()));
    };

    if options.key.is_none()
        && matches!(format, Format::Json | Format::Yaml)
        && let Some(items) = azure::find_items(&document, options, report)
    {
        return Ok((format, azure::read_members(items, options, report)?));
    }
    if options.label.is_some() {
        report.add(Message::warning(
            "the label is ignored, because the file is not read as an export from Azure",
        ));
    }

    let format = refine_format(format, &document, options);
    if format == Format::Consul {
        return Ok((format, consul::read_members(&document, options, report)?));
    }
    if format == Format::ConfigMap {
        let kind = config_map::manifest_kind(&document).unwrap_or_default();
        return Ok((format, config_map::read_members(&document, kind, report)?));
    }

    let mut members = split_into_keys(document, format, options, lists, report)?;
    for (name, node) in &mut members {
        vault_references::convert(name, node, report);
    }
    Ok((format, members))
}

/// Returns the members of an application's own file, as the `key` and `flatten` options name them.
fn split_into_keys(
    mut document: Node,
    format: Format,
    options: &Options,
    lists: &mut ListNames,
    report: &mut Report,
) -> Result<Members, Message> {
    if options.key.is_none() {
        report.add_if_some(config_map::check_other_kind(&document));
    }
    if format.is_typed() {
        report.add_if_some(check_order(&document));
    }
    if format == Format::Yaml && options.flatten.is_none() && options.key.is_none() {
        check_repeated_properties(&mut document, report);
    }

    if let Some(key) = &options.key {
        if Format::from_extension(key.as_str()).is_some_and(|named| named != Format::Json) {
            let text = "the key is named like a file, but gets the parsed value: a projection writes JSON, and Spring \
                        puts the key's name before each property";
            report.add(Message::warning(text).for_key(key.as_str()).suggest_raw());
        }
        document.value = Value::Map(vec![(key.to_string(), document.clone())]);
    }

    let Value::Map(mut members) = document.value else {
        let message = Message::error("the top level is not an object, so it has no keys").at_line(document.line);
        return Err(message
            .suggest_option("key", "makes it the value of one key")
            .suggest_raw());
    };

    let Some(separator) = options.flatten.as_deref() else {
        return Ok(members);
    };
    if !format.supports_nesting() {
        for (name, _) in &mut members {
            *name = stored_name(name, separator);
        }
        return Ok(members);
    }
    let arrays = options.arrays;
    Ok(Flattening { separator, arrays }.flatten(members, lists, report))
}

fn read_raw(source: &SourceFile<'_>, options: &Options, report: &mut Report) -> Result<Members, Message> {
    let name = options.key.as_ref().map(ConfigKey::as_str).or(source.key);
    let name = name.or_else(|| Some(base_name(source.name)).filter(|name| !matches!(*name, "" | "-")));
    let name = name.ok_or_else(|| Message::error("the file has no name").suggest_option("key", "names the key"))?;
    let is_config = Format::from_file_name(source.name)
        .or_else(|| Format::from_file_name(name))
        .is_some();
    let value = if options.charset.is_some() {
        Value::Text(decode_text(source.bytes, options.charset.as_deref())?.into_owned())
    } else {
        // Strip the byte-order mark only from configuration files. Others, such as CSV for Excel, may need it.
        let without_bom = source.bytes.strip_prefix(b"\xef\xbb\xbf").filter(|_| is_config);
        Value::from_bytes(without_bom.unwrap_or(source.bytes).to_vec())
    };
    if let Value::Text(text) = &value {
        if let Err(error) = check_file(name, text) {
            let text = format!("the file does not parse: {}", error.message);
            report.add(Message::warning(text).at_line(error.line));
        }
    } else if is_config {
        let text = "the file is not UTF-8 text; it is kept as binary, which reviewers cannot read";
        report.add(Message::warning(text).suggest_option("charset", "names its encoding, and converts it"));
    }
    Ok(vec![(name.to_owned(), Node::new(0, value))])
}

fn decode_text<'b>(bytes: &'b [u8], charset: Option<&str>) -> Result<Cow<'b, str>, Message> {
    decode(bytes, charset).map(|decoded| decoded.text).map_err(|error| {
        let message = Message::error(error.to_string()).suggest_option("charset", "names the encoding");
        match error {
            DecodeError::UnknownCharset(_) => message,
            DecodeError::Malformed { line, .. } => message.at_line(line).suggest_raw(),
        }
    })
}

/// Decodes a file and normalizes its line endings to LF, except in a dotenv file that already has LF line endings.
fn read_text(bytes: &[u8], format: Option<Format>, options: &Options) -> Result<String, Message> {
    let text = decode_text(bytes, options.charset.as_deref())?;
    if text.contains('\0') {
        let message = Message::error(
            "the file has NUL bytes: it is binary, UTF-16 without a byte-order mark, or UTF-32, which you must convert",
        );
        return Err(message.suggest_option("charset", "names the encoding").suggest_raw());
    }
    // In a dotenv file whose own lines end with LF, a CR between quotes is part of the value.
    let has_bare_lf = text.matches('\n').count() > text.matches("\r\n").count();
    if format == Some(Format::Dotenv) && has_bare_lf {
        return Ok(text.into_owned());
    }
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
}

/// Detects the format from unambiguous content, for a file whose name does not imply one.
fn sniff_format(text: &str) -> Result<Format, Message> {
    let start = text.trim_start();
    if start.starts_with('{') || (start.starts_with(['[', '/']) && syntax::parse_json(text).is_ok()) {
        return Ok(Format::Json);
    }
    let yaml_marks = ["---", "%YAML", "apiVersion:"];
    if yaml_marks.iter().any(|mark| start.starts_with(mark)) {
        return Ok(Format::Yaml);
    }
    if let Some(wrapper) = leading_wrapper(text) {
        return Err(Message::from(wrapper).suggest_raw());
    }
    let message = Message::error("the file name does not tell the format");
    Err(message
        .suggest_option("format", "names it: dotenv, properties, json, yaml, toml or ini")
        .suggest_raw())
}

fn parse_documents(text: &str, format: Format, options: &Options, report: &mut Report) -> Result<Vec<Node>, Message> {
    if matches!(format, Format::Properties | Format::Ini)
        && let Some(wrapper) = wrapper_read_as_key(text)
    {
        return Err(Message::from(wrapper).suggest_raw());
    }
    let documents = match format {
        Format::Dotenv => match dotenv::read(text, options.quotes, report) {
            Ok(document) => Ok(vec![document]),
            Err(error) => Err(blame_wrapper(text, error.line).ok_or(error)?),
        },
        Format::Properties => properties::read(text, options.quotes, report),
        Format::Ini => ini::read(text, options.quotes, report).map(|document| vec![document]),
        Format::Json | Format::Consul => json::read(text).map(Vec::from_iter),
        Format::Yaml | Format::ConfigMap => yaml::read(text).inspect(|_| {
            for space in syntax::hints::misplaced_yaml_spaces(text) {
                report.add(Message::warning(space.message).at_line(space.line));
            }
        }),
        Format::Toml => toml::read(text).map(|document| vec![document]),
        Format::Raw => Ok(Vec::new()),
    };
    documents.map_err(|error| Message::from(error).suggest_raw())
}

/// Returns the only document, or merges those that the `document` option selects.
fn select_documents(
    mut documents: Vec<Node>,
    format: Format,
    options: &Options,
    report: &mut Report,
) -> Result<Option<Node>, Message> {
    let mut numbers: Vec<usize> = options.documents.iter().map(|number| number.get()).collect();
    let count = documents.len();
    if numbers.is_empty() && count > 1 {
        let lines: Vec<_> = documents.iter_mut().take(20).map(describe_start).collect();
        let text = format!(
            "the file has {count} documents, which start at lines {}",
            lines.join(", ")
        );
        return Err(Message::error(text)
            .at_line(documents[1].line)
            .suggest_raw()
            .suggest("document", "1", "imports the first")
            .suggest("document", "1,2", "merges these in order, as Spring does for a profile"));
    }

    if numbers.len() > limits::MAX_DOCUMENTS {
        let text = format!("at most {} documents are merged", limits::MAX_DOCUMENTS);
        return Err(Message::error(text));
    }
    if numbers.is_empty() {
        numbers.extend(1..=count);
    }

    let mut documents: Vec<_> = documents.into_iter().map(Some).collect();
    let mut selected = Vec::new();
    for number in numbers {
        let Some(mut document) = documents.get_mut(number - 1).and_then(Option::take) else {
            let text = format!("document {number} is missing or named twice: the file has {count}");
            return Err(Message::error(text));
        };

        if format == Format::Ini {
            deduplicate_ini(&mut document, options, report);
        } else {
            deduplicate(&mut document, Path::Root(""), options, report);
        }

        // A condition would otherwise switch off all the merged keys, for a reader with other profiles.
        if !options.documents.is_empty()
            && let Some(conditions) = take_conditions(&mut document)
        {
            let text = format!("document {number} is for {conditions}; every reader of the namespace gets its keys");
            report.add(Message::note(text).at_line(document.line));
        }
        selected.push(document);
    }

    Ok(merge(selected, options, report))
}

/// Returns the first line of a document and its Spring profiles, as in `5 (prod)`.
fn describe_start(document: &mut Node) -> String {
    match take_conditions(document) {
        Some(conditions) => format!("{} ({conditions})", document.line),
        None => document.line.to_string(),
    }
}

/// Narrows JSON or YAML to the Consul or `ConfigMap` format if `document` is such an export or manifest, because its
/// top-level members are then not meant as keys.
fn refine_format(format: Format, document: &Node, options: &Options) -> Format {
    if options.key.is_some() || !matches!(format, Format::Json | Format::Yaml) {
        format
    } else if consul::is_export(document) {
        Format::Consul
    } else if object_list::is_list(document)
        || matches!(config_map::manifest_kind(document), Some("ConfigMap" | "Secret"))
    {
        Format::ConfigMap
    } else {
        format
    }
}
