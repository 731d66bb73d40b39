//! Tests the rendered files against real parsers. `make format-parsers` runs the tests that need more than a shell and Node.

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::process::Command;
use std::sync::mpsc::{Receiver, channel};

use confman_core::ids::ConfigKey;
use confman_core::value::ConfigValue;
use proptest::strategy::{Strategy as _, ValueTree as _};
use proptest::test_runner::TestRunner;
use serde_json::Value;
use tempfile::TempDir;

use super::dotenv::{self, Dialect};
use super::properties;

const TRICKY_VALUES: [&str; 36] = [
    "",
    "plain",
    "Zürich",
    "東京🚀",
    "Corner Shop",
    " padded ",
    "tab\there",
    "no\u{a0}break\u{a0}",
    "a=b=c",
    "#ff8800",
    "a #b",
    "https://example.com/a?b=c&d=e#f",
    "postgres://app:p%40ss@db:5432/app?sslmode=require",
    "*/5 * * * *",
    "[1,2]",
    "~/data",
    "a;b|c>d",
    "wow!",
    "pa$$word",
    "${HOME}/data",
    "$(id)",
    "`id`",
    r"C:\new\reports",
    r"C:\Program Files\",
    r"\\server\share",
    r"^\d+$",
    "it's",
    "'quoted'",
    "\"quoted\"",
    r#"{"a":"b\n"}"#,
    r#"{"msg":"it's"}"#,
    "it's $5",
    "it's \"a\" `b`",
    "-----BEGIN KEY-----\nAA==\n-----END KEY-----\n",
    "a: 'b' # c\nD=e",
    "one\r\ntwo",
];

type Variables = BTreeMap<String, String>;

/// A real tool that parses `.env` files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum EnvParser {
    Shell(&'static str),
    PythonDotenv,
    NodeDotenv,
    NodeEnvFile,
    Docker,
    Kustomize,
}

/// A temporary directory for files and packages, and a loopback mock of the Docker engine and the Kubernetes API
/// server.
struct Harness {
    dir: TempDir,
    server: SocketAddr,
    request_bodies: Receiver<Vec<u8>>,
}

impl Harness {
    fn new() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let (server, (sender, request_bodies)) = (listener.local_addr().expect("an address"), channel());
        std::thread::spawn(move || {
            let streams = listener.incoming().flatten();
            let request_bodies = streams.filter_map(|stream| serve_request(&stream));
            let mut request_bodies = request_bodies.filter(|body| !body.is_empty());
            request_bodies.try_for_each(|body| sender.send(body))
        });
        let dir = tempfile::tempdir().expect("a folder");
        Self {
            dir,
            server,
            request_bodies,
        }
    }

    /// Runs `command` in the temporary directory. Returns its standard output, or `None` if it fails.
    fn run(&self, command: &mut Command) -> Option<String> {
        let output = command.current_dir(&self.dir).output();
        let output = output
            .map_err(|error| format!("{command:?}: {error}"))
            .expect("it is installed");
        let text = String::from_utf8(output.stdout).ok();
        text.filter(|_| output.status.success())
    }

    fn write_file(&self, name: &str, text: &str) {
        std::fs::write(self.dir.path().join(name), text).expect("the file can be written");
    }

    /// Returns the variables starting with `V_` that `reader` finds in `file`, or `None` if it rejects the file.
    fn parse_env_file(&self, reader: EnvParser, file: &str) -> Option<Variables> {
        self.write_file("config.env", file);
        let json = |command: &mut Command| serde_json::from_str::<Variables>(&self.run(command)?).ok();
        let mut variables = match reader {
            EnvParser::Shell(shell) => {
                let script = ["-c", "set -aeu; . ./config.env; exec env -0"];
                parse_assignments(self.run(Command::new(shell).args(script))?.split_terminator('\0'))
            }
            EnvParser::PythonDotenv => {
                let script = "import dotenv, json; print(json.dumps(dotenv.dotenv_values('config.env')))";
                json(Command::new("python3").args(["-c", script]).env("PYTHONPATH", "python"))?
            }
            EnvParser::NodeDotenv => {
                let script = "JSON.stringify(require('dotenv').parse(fs.readFileSync('config.env')))";
                json(Command::new("node").args(["-p", script]))?
            }
            EnvParser::NodeEnvFile => {
                json(Command::new("node").args(["--env-file=config.env", "-p", "JSON.stringify(process.env)"]))?
            }
            EnvParser::Docker => self.read_with_docker()?,
            EnvParser::Kustomize => self.read_with_kustomize()?,
        };
        variables.retain(|name, _| name.starts_with("V_"));
        Some(variables)
    }

    fn read_with_docker(&self) -> Option<Variables> {
        let host = format!("tcp://{}", self.server);
        let create = ["create", "--env-file", "config.env", "image"];
        let mut docker = Command::new("docker");
        self.run(docker.args(["--config", ".", "--host", &host]).args(create))?;
        let request: Value = serde_json::from_slice(&self.request_bodies.recv().ok()?).ok()?;
        Some(parse_assignments(
            request["Env"].as_array()?.iter().filter_map(Value::as_str),
        ))
    }

    fn read_with_kustomize(&self) -> Option<Variables> {
        let kustomization = "configMapGenerator: [{name: env, envs: [config.env]}]";
        self.write_file("kustomization.yaml", kustomization);
        let cluster = format!("clusters: [{{name: c, cluster: {{server: 'http://{}'}}}}]", self.server);
        let context = "contexts: [{name: c, context: {cluster: c}}]\ncurrent-context: c";
        self.write_file("kubeconfig", &format!("{cluster}\n{context}"));
        let mut kubectl = Command::new("kubectl");
        let map = self.run(kubectl.args(["kustomize", "."]).env("KUBECONFIG", "kubeconfig"))?;
        let map: Value = serde_yaml::from_str(&map).ok()?;
        serde_json::from_value(map["data"].clone()).ok()
    }

    /// Asserts that `reader` reads back exactly the values that `dialect` renders, both tricky and random ones.
    fn assert_round_trip(&self, reader: EnvParser, dialect: Dialect) {
        let strategy = "[^\0]{0,12}|[anr'\"\\\\$`{}()!#~*?;&|<>= \n\r\t\u{a0}\u{2028}-]{0,8}|[a'\"`\\\\# \n]{0,6}";
        let mut runner = TestRunner::deterministic();
        let random = (0..1500).map(|_| strategy.new_tree(&mut runner).expect("a value").current());
        let values = TRICKY_VALUES.map(str::to_owned).into_iter().chain(random);
        let longest = "x".repeat(64 * 1024 - "V_LONG=\n".len());
        let variables = values.enumerate().map(|(index, value)| (format!("V_{index}"), value));
        let long = [("V_LONGER".to_owned(), longest.clone()), ("V_LONG".to_owned(), longest)];
        let (file, expected) = render_dotenv(variables.chain(long).collect(), dialect);
        assert!(expected.len() > 900, "{dialect} renders {} values", expected.len());
        let found = self.parse_env_file(reader, &file).unwrap_or_default();
        for (name, value) in &expected {
            assert_eq!(found.get(name), Some(value), "{reader:?} reads {name}");
        }
        assert_eq!(found.len(), expected.len(), "{reader:?}");
    }

    /// Counts the tricky values that `reader` parses correctly, each in a file with a second variable after it. The
    /// count is one cell of the table in `docs/reference/formats.md`.
    fn count_correct(&self, reader: EnvParser, dialect: Dialect) -> usize {
        let is_right = |value: &&str| {
            let variables = [("V_1", *value), ("V_2", "next")].map(|(name, value)| (name.to_owned(), value.to_owned()));
            let (file, _) = render_dotenv(variables.clone().into(), dialect);
            self.parse_env_file(reader, &file) == Some(variables.into())
        };
        TRICKY_VALUES.into_iter().filter(is_right).count()
    }
}

/// Responds to one HTTP request as if a container had been created, and returns the request's body.
fn serve_request(mut stream: &TcpStream) -> Option<Vec<u8>> {
    let mut request = BufReader::new(stream);
    let lines = request.by_ref().lines().map_while(Result::ok);
    let head: Vec<_> = lines.take_while(|line| !line.is_empty()).collect();
    let length = head
        .iter()
        .find_map(|line| line.strip_prefix("Content-Length: ")?.parse().ok());
    let mut body = vec![0; length.unwrap_or(0)];
    request.read_exact(&mut body).ok()?;
    let response =
        "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 10\r\nConnection: close\r\n\r\n";
    let is_head = head.first()?.starts_with("HEAD");
    let content = if is_head { "" } else { r#"{"Id":"1"}"# };
    stream.write_all(format!("{response}{content}").as_bytes()).ok()?;
    Some(body)
}

fn parse_assignments<'t>(lines: impl Iterator<Item = &'t str>) -> Variables {
    let pairs = lines.filter_map(|line| line.split_once('='));
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

fn to_config_entries(variables: &Variables) -> BTreeMap<ConfigKey, ConfigValue> {
    let entry = |(key, value): (&String, &String)| {
        let value = ConfigValue::from_text(value).expect("small");
        (ConfigKey::parse(key).expect("a key"), value)
    };
    variables.iter().map(entry).collect()
}

/// Returns the rendered file, and the `variables` that were not omitted from it.
fn render_dotenv(mut variables: Variables, dialect: Dialect) -> (String, Variables) {
    let file = dotenv::render(&to_config_entries(&variables), dialect);
    for error in &file.omitted {
        variables.remove(error.key().as_str());
    }
    (file.output, variables)
}

#[test]
fn shells_and_node_read_their_dialects_exactly() {
    let harness = Harness::new();
    harness.assert_round_trip(EnvParser::Shell("sh"), Dialect::Sh);
    harness.assert_round_trip(EnvParser::Shell("bash"), Dialect::Sh);
    harness.assert_round_trip(EnvParser::NodeEnvFile, Dialect::Node);
}

#[test]
#[ignore = "needs npm, pip, dash, docker and kubectl"]
fn long_documented_table_matches_real_parsers() {
    let harness = Harness::new();
    let npm = ["install", "--prefix", ".", "dotenv@18.0.10"];
    harness.run(Command::new("npm").args(npm)).expect("npm installs dotenv");
    let pip = ["-m", "pip", "install", "--target", "python", "python-dotenv==1.2.2"];
    harness
        .run(Command::new("python3").args(pip))
        .expect("pip installs python-dotenv");
    let readers = [
        ("bash", EnvParser::Shell("bash"), Some(Dialect::Sh)),
        ("dash", EnvParser::Shell("dash"), Some(Dialect::Sh)),
        ("python-dotenv", EnvParser::PythonDotenv, None),
        ("Node's `dotenv`", EnvParser::NodeDotenv, Some(Dialect::Node)),
        ("`node --env-file`", EnvParser::NodeEnvFile, Some(Dialect::Node)),
        ("`docker --env-file`", EnvParser::Docker, Some(Dialect::Docker)),
        ("kustomize `envs`", EnvParser::Kustomize, Some(Dialect::Docker)),
    ];
    let mut rows = Vec::new();
    for (name, reader, native_dialect) in readers {
        native_dialect.inspect(|native_dialect| harness.assert_round_trip(reader, *native_dialect));
        let cells = [Dialect::Sh, Dialect::Node, Dialect::Docker].map(|dialect| {
            // A shell would run what the other dialects leave unquoted.
            if matches!(reader, EnvParser::Shell(_)) && dialect != Dialect::Sh {
                return "unsafe".to_owned();
            }
            harness.count_correct(reader, dialect).to_string()
        });
        rows.push(format!("| {name} | {} |\n", cells.join(" | ")));
    }
    let page = Path::new("../../docs/reference/formats.md");
    let (page, table) = (std::fs::read_to_string(page).expect("the page"), rows.concat());
    assert!(
        page.contains(&table),
        "docs/reference/formats.md lacks these rows:\n{table}"
    );
}

#[test]
#[ignore = "needs a JDK"]
fn long_java_reads_every_key_and_value_exactly() {
    let keys = [
        "Logging:LogLevel",
        "routes[0].id",
        "a b",
        "a=b",
        "#a",
        "!a",
        r"a\b",
        "größe🚀",
        "$",
        ">",
    ];
    let values = TRICKY_VALUES
        .iter()
        .enumerate()
        .map(|(index, value)| (format!("v{index}"), (*value).to_owned()));
    let expected: Variables = values.chain(keys.map(|key| (key.to_owned(), key.to_owned()))).collect();
    let harness = Harness::new();
    harness.write_file("config.properties", &properties::render(&to_config_entries(&expected)));
    let java_source = r#"class Read { public static void main(String[] none) throws Exception {
        var all = new java.util.Properties();
        all.load(new java.io.FileInputStream("config.properties"));
        for (var it : all.entrySet()) System.out.write((it.getKey() + "\0" + it.getValue() + "\0").getBytes("UTF-8"));
        System.out.flush();
    } }"#;
    harness.write_file("Read.java", java_source);
    let printed = harness
        .run(Command::new("java").arg("Read.java"))
        .expect("Java reads it");
    let mut fields = printed.split_terminator('\0').map(str::to_owned);
    let found: Variables = std::iter::from_fn(|| fields.next().zip(fields.next())).collect();
    assert_eq!(found, expected);
}
