//! Checks that the generated reference pages are current. With `CONFMAN_WRITE_GENERATED=1` (`make generate`), rewrites
//! them.

use std::cmp::Reverse;
use std::fmt::Write as _;
use std::process::Command;

use anyhow::Context as _;
use confman_api::{limits, openapi};
use confman_e2e::harness::repository_root;
use confman_launcher::processes::workspace_binary;
use serde_json::{Map, Value};

const LIMITS_INTRODUCTION: &str = "\
# Limits of the HTTP interface

Generated from `node/api/src/limits.rs` by `make generate`. A request that exceeds one is answered with a problem that names
the field and the limit, and changes nothing.

";

const HTTP_API_INTRODUCTION: &str = "\
# HTTP interface

Generated from the OpenAPI description by `make generate`. Every node serves that description at `/api/v1/openapi.json`; it is
[in the repository](../../node/api/openapi.json) too, with the shape of each body that is named here.

Callers show an API key (`X-API-Key`), a bearer token or a client certificate: see [access](../security/authentication.md). What they may not read does
not exist for them. Errors are [problems](../problems/) (RFC 9457), sizes and times have [limits](limits.md). `{path}` spans several
segments; its slashes may be encoded as `%2F`. An answer carries `X-Correlation-Id` and `traceparent`, and `Confman-Index` where it is
read from the log: it holds everything up to that index at least.

`/api/config` and `/api/admin`, and the paths below them, redirect (308) to the same path and query under `/api/v1`, for every method.
Use `curl -L`, or call `/api/v1` directly to save the round trip.

Every operation may also be answered with: ";

const FLAGS_INTRODUCTION: &str = "\
# Command-line flags

Generated from `--help` by `make generate`. A flag takes precedence over its environment variable. On Kubernetes, the operator
sets the nodes' flags from the [`ConfmanCluster`](crds.md#confmancluster), and the Helm chart sets the operator's. See also the
[logging and tracing variables](../operations/monitoring.md#logs) and the [kubectl plugin](kubectl-confman.md).
";

/// Problems that any authenticated operation may return; the page lists them only once.
const COMMON_PROBLEMS: [&str; 11] = [
    "invalid-parameter",
    "unauthorized",
    "forbidden",
    "method-not-allowed",
    "request-timeout",
    "rate-limited",
    "header-too-large",
    "internal",
    "issuer-unavailable",
    "overloaded",
    "not-found",
];

/// Fails unless the committed page `docs/NAME` equals `generated`.
fn ensure_page_is_current(name: &str, generated: &str) -> anyhow::Result<()> {
    let path = repository_root().join("docs").join(name);
    if std::env::var_os("CONFMAN_WRITE_GENERATED").is_some() {
        std::fs::write(&path, generated)?;
    }
    let committed = std::fs::read_to_string(&path).unwrap_or_default();
    anyhow::ensure!(
        committed == generated,
        "docs/{name} is not current; run `make generate`"
    );
    Ok(())
}

#[test]
fn committed_limits_page_matches_code() -> anyhow::Result<()> {
    let page = format!("{LIMITS_INTRODUCTION}{}", limits::markdown_table());
    ensure_page_is_current("reference/limits.md", &page)
}

#[test]
fn committed_http_api_page_matches_openapi() -> anyhow::Result<()> {
    let description: Value = serde_json::from_str(&openapi::render_document())?;
    let paths = description["paths"].as_object().context("a description has paths")?;
    let mut page = format!("{HTTP_API_INTRODUCTION}{}.\n", problem_links(&COMMON_PROBLEMS));
    let shared = find_shared_parameters(paths);
    page += "\n## Shared parameters\n\nSeveral routes take these parameters, and list them by name.\n\n";
    write_parameters(&mut page, &shared)?;
    page.pop();
    let mut area = "";
    for (path, operations) in paths {
        let path_area = api_area(path);
        if path_area != area {
            area = path_area;
            write!(page, "\n## {area}\n")?;
        }
        for (method, operation) in operations.as_object().context("a path has operations")? {
            write!(page, "\n### {} {path}\n\n", method.to_uppercase())?;
            write_operation(&mut page, operation, &shared)?;
        }
    }
    ensure_page_is_current("reference/http-api.md", &page)
}

/// Returns the section of an API path: `config` for `/api/v1/config/{path}`.
fn api_area(path: &str) -> &str {
    let path = path.strip_prefix("/api/v1/").unwrap_or(path);
    let path = path.trim_start_matches('/');
    path.find(['/', ':']).map_or(path, |end| &path[..end])
}

fn parameters_of(operation: &Value) -> impl Iterator<Item = &Value> {
    let parameters = operation["parameters"].as_array().into_iter().flatten();
    parameters.filter(|parameter| parameter["in"] != "path")
}

/// Lists the parameters that several routes take with the same meaning. Of two with one name, the more common is listed.
fn find_shared_parameters(paths: &Map<String, Value>) -> Vec<&Value> {
    let operations = paths.values().filter_map(Value::as_object).flat_map(Map::values);
    let all: Vec<_> = operations.flat_map(parameters_of).collect();
    let uses = |parameter: &Value| all.iter().filter(|other| **other == parameter).count();
    let mut shared: Vec<_> = all.iter().copied().filter(|parameter| uses(parameter) >= 3).collect();
    shared.sort_by_key(|parameter| (parameter["name"].to_string().to_lowercase(), Reverse(uses(parameter))));
    shared.dedup_by(|one, other| one["name"] == other["name"]);
    shared
}

fn write_parameters(page: &mut String, parameters: &[&Value]) -> anyhow::Result<()> {
    if parameters.is_empty() {
        return Ok(());
    }
    writeln!(page, "| Parameter | In | Meaning |\n|---|---|---|")?;
    for parameter in parameters {
        let (name, location) = (text(&parameter["name"])?, text(&parameter["in"])?);
        let description = text(&parameter["description"])?.replace('|', "\\|");
        writeln!(page, "| `{name}` | {location} | {description} |")?;
    }
    Ok(writeln!(page)?)
}

fn write_operation(page: &mut String, operation: &Value, shared: &[&Value]) -> anyhow::Result<()> {
    writeln!(page, "{}.\n", text(&operation["summary"])?)?;
    let (listed, own): (Vec<_>, Vec<_>) = parameters_of(operation).partition(|parameter| shared.contains(parameter));
    write_parameters(page, &own)?;
    if !listed.is_empty() {
        let names = listed
            .iter()
            .map(|parameter| Ok(format!("`{}`", text(&parameter["name"])?)));
        let names = names.collect::<anyhow::Result<Vec<_>>>()?;
        writeln!(page, "- [Parameters](#shared-parameters): {}", names.join(", "))?;
    }
    if let Some(body) = operation["requestBody"]["content"].as_object() {
        writeln!(page, "- Body: {}", format_media_types(body))?;
    }
    let mut problems = Vec::new();
    for (status, response) in operation["responses"].as_object().context("it has responses")? {
        if let Some(reference) = response["$ref"].as_str() {
            let names = reference.rsplit('/').next().unwrap_or(reference).split('.');
            problems.extend(names.filter(|name| !COMMON_PROBLEMS.contains(name)));
            continue;
        }
        let description = text(&response["description"])?;
        match response["content"].as_object() {
            Some(content) => writeln!(page, "- {status}: {description}: {}", format_media_types(content))?,
            None => writeln!(page, "- {status}: {description}")?,
        }
        if let Some(headers) = response["headers"].as_object() {
            let names: Vec<_> = headers.keys().map(|name| format!("`{name}`")).collect();
            writeln!(page, "- Headers of {status}: {}", names.join(", "))?;
        }
    }
    if !problems.is_empty() {
        writeln!(page, "- Problems: {}", problem_links(&problems))?;
    }
    Ok(())
}

fn format_media_types(content: &Map<String, Value>) -> String {
    let shown = content.iter().map(|(media_type, content)| {
        let schema = &content["schema"];
        let one_of = schema["oneOf"].as_array().into_iter().flatten();
        let names: Vec<_> = std::iter::once(schema)
            .chain(one_of)
            .filter_map(|schema| schema["$ref"].as_str()?.rsplit('/').next())
            .map(|name| format!("`{name}`"))
            .collect();
        match names.as_slice() {
            [] => format!("`{media_type}`"),
            names => format!("`{media_type}` ({})", names.join(" or ")),
        }
    });
    shown.collect::<Vec<_>>().join(", ")
}

fn problem_links(problems: &[&str]) -> String {
    let links = problems.iter().map(|name| format!("[`{name}`](../problems/{name}.md)"));
    links.collect::<Vec<_>>().join(", ")
}

fn text(value: &Value) -> anyhow::Result<&str> {
    value.as_str().with_context(|| format!("{value} is no text"))
}

#[test]
fn committed_flags_page_matches_help_output() -> anyhow::Result<()> {
    let mut page = FLAGS_INTRODUCTION.to_owned();
    for binary in ["confman-node", "confman-operator"] {
        write!(page, "\n## {binary}\n")?;
        write_command(&mut page, &[binary])?;
    }
    ensure_page_is_current("reference/flags.md", &page)
}

/// Writes a section for each subcommand of `command`, or for `command` itself if it has none.
fn write_command(page: &mut String, command: &[&str]) -> anyhow::Result<()> {
    let mut process = Command::new(workspace_binary(command[0])?);
    let output = process.args(&command[1..]).arg("-h").env_clear().output()?;
    anyhow::ensure!(output.status.success(), "{command:?} -h: {output:?}");
    // Long flags have their description on the next line.
    let help = String::from_utf8(output.stdout)?.replace("\n          ", "  ");
    let entries = |section: &'static str| {
        let lines = help.lines().skip_while(move |line| *line != section).skip(1);
        let lines = lines.take_while(|line| !line.is_empty());
        let entries = lines.map(|line| line.trim().split_once("  ").unwrap_or((line.trim(), "")));
        entries.filter(|(name, _)| !["help", "-h, --help"].contains(name))
    };
    if entries("Commands:").next().is_some() {
        return entries("Commands:").try_for_each(|(name, _)| write_command(page, &[command, &[name]].concat()));
    }
    let about = help.lines().next().unwrap_or_default();
    write!(page, "\n### {}\n\n{about}.\n", command.join(" "))?;
    let usage = help.lines().find(|line| line.starts_with("Usage:"));
    let usage = usage.context("the help has a usage line")?;
    let mut header = "\n| Flag | Environment variable | Default | Description |\n|---|---|---|---|\n";
    for (name, text) in entries("Arguments:").chain(entries("Options:")) {
        let attribute = |name: &str| Some(text.split_once(&format!(" [{name}: "))?.1.split_once(']')?.0);
        let description = text.split(" [").next().unwrap_or_default().trim();
        anyhow::ensure!(!description.is_empty(), "{command:?} {name} has no description");
        let (description, default) = match (description.rsplit_once(". Default: "), attribute("default")) {
            (Some((description, default)), _) => (description, default.to_owned()),
            (None, Some(default)) => (description, format!("`{default}`")),
            (None, None) if usage.contains(name) => (description, "**Required**".to_owned()),
            (None, None) => (description, String::new()),
        };
        let flag = name.split(' ').next().unwrap_or(name);
        let variable = attribute("env").map(|variable| format!("`{}`", variable.trim_end_matches('=')));
        let values = attribute("possible values").map(|values| format!(" One of `{}`.", values.replace(", ", "`, `")));
        let (variable, values) = (variable.unwrap_or_default(), values.unwrap_or_default());
        page.push_str(std::mem::take(&mut header));
        writeln!(page, "| `{flag}` | {variable} | {default} | {description}.{values} |")?;
    }
    Ok(())
}
