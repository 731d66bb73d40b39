//! Tests the import of files in each format.

use base64::Engine as _;
use serde_json::{Value, json};

use super::*;
use crate::export::to_json;

fn import_file(name: &str, bytes: impl AsRef<[u8]>, query: &str) -> ImportResult {
    let mut options = Options::default();
    for (option, value) in query.split('&').filter_map(|pair| pair.split_once('=')) {
        options.set(option, value).expect("an option");
    }
    let (bytes, key) = (bytes.as_ref(), None);
    import(&[SourceFile { name, bytes, key }], &options)
}

fn values(name: &str, bytes: impl AsRef<[u8]>, query: &str) -> Value {
    let imported = import_file(name, bytes, query);
    assert!(!imported.has_errors(), "{name}: {:?}", imported.messages);
    let entries = imported.entries.iter();
    entries
        .map(|(key, entry)| (key.as_str(), to_json(&entry.value)))
        .collect()
}

/// Returns each warning and error as a string of its severity, line and suggested options.
fn findings(name: &str, bytes: impl AsRef<[u8]>, query: &str) -> Vec<String> {
    let messages = import_file(name, bytes, query).messages.into_iter();
    let messages = messages.filter(|message| message.severity > Severity::Note);
    let finding = |message: Message| {
        let options: BTreeSet<_> = message.fixes.iter().map(|fix| format!(" {}", fix.option)).collect();
        let line = message.line.unwrap_or(0);
        format!("{} {line}{}", message.severity, String::from_iter(options))
    };
    messages.map(finding).collect()
}

#[test]
fn encoding_line_endings_and_file_name_do_not_matter() {
    for (names, text) in [
        (
            &[".env", ".env.local", "PROD.ENV", "env.example"][..],
            "# c\n\nexport city = Zürich\nnote=\"a\nb\"\n",
        ),
        (&["app.properties"], "! c\ncity : Zürich\n\nnote=a\\n\\\n  b\n"),
        (
            &["APP.JSON", "app.json.dist", "-"],
            "// c\n{\"city\": \"Zürich\",\n\"note\": \"a\\nb\",}\n",
        ),
        (
            &["app.yml", "C:\\a.json\\app.yaml"],
            "---\ncity: Zürich\nnote: |-\n  a\n  b\n---\n",
        ),
        (&["app.toml"], "city = 'Zürich'\nnote = \"\"\"\na\nb\"\"\"\n"),
        (&["app.ini"], "; c\ncity = Zürich\nnote = a\n  b\n"),
    ] {
        let utf16 = |text: &str, unit: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(unit).collect::<Vec<_>>();
        let marked = format!("\u{feff}{text}");
        let variants = [
            text.into(),
            text.trim_end().into(),
            marked.clone().into(),
            text.replace('\n', "\r\n").into(),
            text.replace('\n', "\r").into(),
            utf16(&marked, u16::to_le_bytes),
            utf16(&marked, u16::to_be_bytes),
            utf16(text, u16::to_le_bytes),
            text.chars().map(|it| u8::try_from(it).expect("Latin-1")).collect(),
        ];
        let expected = json!({"city": "Zürich", "note": "a\nb"});
        for name in names {
            for bytes in &variants {
                assert_eq!(values(name, bytes, ""), expected, "{name} {bytes:?}");
            }
        }
    }
}

#[test]
fn dotenv_values_stay_strings_without_interpolation() {
    let text = r#"A=1
B="${A} \$A \"q\" \d" # comment
C='C:\new' #comment
D=a#b # comment
E= # comment
F='it'\''s'
G="a\nb"
export=x=y
H=#fff
"#;
    let expected = json!({"A": "1", "B": r#"${A} $A "q" \d"#, "C": r"C:\new", "D": "a#b", "E": "", "F": "it's",
        "G": "a\nb", "export": "x=y", "H": "#fff"});
    assert_eq!(values(".env", text, ""), expected);
    assert_eq!(values(".env", text, "quotes=keep")["C"], r"'C:\new' #comment");
    let expected = ["warning 2", "warning 4", "warning 7", "warning 9"];
    assert_eq!(findings(".env", text, ""), expected);
}

#[test]
fn properties_parse_as_in_java() {
    let text = "a=\\u00fc\\uD83D\\uDE00\nd e\nf=C:\\dir\ng=1,\\\n  # 2\n# h\\\ni=\\\\\nj==${a} \n";
    let expected = json!({"a": "ü😀", "d": "e", "f": "C:dir", "g": "1,# 2", "i": "\\", "j": "=${a} "});
    assert_eq!(values("a.properties", text, ""), expected);
    let expected = ["warning 2", "warning 3", "warning 8"];
    assert_eq!(findings("a.properties", text, ""), expected);
    let expected = json!({"k": {"a b:c": "1"}});
    assert_eq!(values("a.properties", "a\\ b\\:c=1", "key=k"), expected);
}

#[test]
fn ini_sections_become_objects_of_strings() {
    let text = "top=1\n[db] ; c\n  host = \"h\" ; c\n  url: http://h?a=b\n[x]\nflag\n[db]\nport=1\n";
    let expected =
        |host| json!({"top": "1", "db": {"host": host, "url": "http://h?a=b", "port": "1"}, "x": {"flag": null}});
    assert_eq!(values("a.ini", text, ""), expected("\"h\" ; c"));
    assert_eq!(values("a.ini", text, "quotes=strip"), expected("h"));
    assert_eq!(findings("a.ini", text, ""), ["warning 3 quotes", "warning 6"]);
}

#[test]
fn yaml_supports_anchors_merge_keys_and_core_schema() {
    let text = "a: &a {x: 1, y: 2}\nb: &b {x: 3, z: 4}\nc:\n  y: 5\n  <<: [*a, *b]\nd:\ne: !!str 1\nf: !!str\n\
                g: ['1', 2001-01-01, 1.2.3, ~, TRUE, -.5, 8080:80]\n404: '<<'\n";
    let expected = json!({"a": {"x": 1, "y": 2}, "b": {"x": 3, "z": 4}, "c": {"x": 1, "y": 5, "z": 4}, "d": null,
        "e": "1", "f": "", "g": ["1", "2001-01-01", "1.2.3", null, true, -0.5, "8080:80"], "404": "<<"});
    assert_eq!(values("a.yaml", text, ""), expected);
}

/// Each row: a file name, its text (`\n` is a line break), the finding, the options that resolve it, and then the JSON
/// of the key `a`.
const AMBIGUOUS_CASES: &str = r#"
.env | a=1\na=2\n | error 2 duplicates | duplicates=last | "2"
a.json | {"a": {"b": 1,\n"b": 2}} | error 2 duplicates | duplicates=first | {"b": 1}
a.yaml | a: 1\n---\na: 2\n | error 3 document format | document=2 | 2
a.yaml | a: 1\n---\na: 2\n | error 3 document format | format=raw&key=a | "a: 1\n---\na: 2\n"
a.yaml | a: {b: 1, c: 1}\n---\na: {b: 2} | error 3 document format | document=1,2 | {"b": 2, "c": 1}
a.properties | a=1\n#---\na=2 | error 3 document format | document=1 | "1"
a.properties | a="b" | warning 1 quotes | quotes=strip | "b"
a.yaml | a: 1.10 | error 1 numbers | numbers=text | "1.10"
a.yaml | a: 0755 | error 1 numbers | numbers=number | 755
a.yaml | a: 1_000 | warning 1 numbers | numbers=number | 1000
a.yaml | a: no | warning 1 booleans | booleans=boolean | false
a.json | {"a": 1.10} | warning 1 numbers | numbers=text | "1.10"
a.toml | a = [0x10,\n1.0] | warning 2 numbers | numbers=number | [16, 1]
a.json | {"a": 1234567890123456789} | warning 1 numbers | numbers=text | "1234567890123456789"
a.json | [1] | error 1 format key | key=a | [1]
a.yaml | a: !Ref b | error 1 format | format=raw&key=a | "a: !Ref b"
a.conf | a=1 | error 0 format | format=ini | "1"
a.yaml | a:\n  password: hunter2 | error 2 credentials flatten | credentials=allow | {"password": "hunter2"}
"#;

#[test]
fn ambiguous_input_reports_line_and_resolving_option() {
    for row in AMBIGUOUS_CASES.trim().lines() {
        let cells: Vec<_> = row.split(" | ").collect();
        let (name, text, finding, option) = (cells[0], &cells[1].replace(r"\n", "\n"), cells[2], cells[3]);
        let resolved: Value = serde_json::from_str(cells[4]).expect("JSON");
        assert_eq!(findings(name, text, ""), [finding], "{text}");
        assert_eq!(findings(name, text, option), [""; 0], "{text}");
        assert_eq!(values(name, text, option), json!({"a": resolved}), "{text}");
    }
}

#[test]
fn lossy_input_produces_warning() {
    let id = "{\"a\": 1234567890123456789}";
    let expected = json!({"a": "1234567890123456789"});
    assert_eq!(values("a.json", id, "numbers=number"), expected);
    let routes = "{\"a\": {\"/login\": 1,\n\"/**\": 2}}";
    assert_eq!(findings("a.json", routes, ""), ["warning 2 format"]);
    assert_eq!(findings("a.ini", b"a=1\nb=\xfc", ""), ["warning 2 charset"]);
    for name in [".env", "a.properties"] {
        assert_eq!(findings(name, "a=\u{a0}b", ""), ["warning 1"]);
    }
    assert_eq!(findings("a.json", "", ""), ["warning 0"]);
}

#[test]
fn malformed_file_is_rejected_with_line_number() {
    for (name, bytes) in [
        (".env", &b"A=1\nB=\"open\nC=3\n"[..]),
        (".env", b"A=1\nB=\"open\nC=\"3\"\n"),
        (".env", b"A=1\nMy settings\n"),
        (".env", b"A=\xc3\xbc\nB=\xfc\n"),
        ("a.properties", b"a=1\nb=C:\\users\n"),
        ("a.ini", b"a=1\n[open\n"),
        ("a.json", b"{\"a\": 1,\n\"b\": 007}"),
        ("a.yaml", b"a: 1\nb: {{ .Values.b }}\n"),
        ("a.yaml", b"a: 1\nb: &b [*b]\n"),
    ] {
        let imported = import_file(name, bytes, "");
        let last = imported.messages.last().map(|message| (message.severity, message.line));
        assert_eq!(last, Some((Severity::Error, Some(2))), "{bytes:?}");
        assert!(imported.entries.is_empty());
    }
}

#[test]
fn credentials_can_be_skipped_and_are_never_quoted() {
    let text = "db: {host: h, password: 1234567890123456789}\nport: 1\n";
    let expected = json!({"db.host": "h", "port": 1});
    assert_eq!(values("a.yaml", text, "credentials=skip&flatten=."), expected);
    assert!(!format!("{:?}", import_file("a.yaml", text, "").messages).contains("123456"));
    let expected = ["error 2 credentials"];
    assert_eq!(findings("a.yaml", "a: 1\npassword: hunter2\n", "format=raw"), expected);
}

#[test]
fn flattening_keeps_empty_values_and_finds_collisions() {
    let text = "a: {b: {}, c: null, d: [], e: [{f: 1}]}";
    let expected = json!({"a.b": {}, "a.c": null, "a.d": [], "a.e": [{"f": 1}]});
    assert_eq!(values("a.yaml", text, "flatten=."), expected);
    assert_eq!(values("a.yaml", text, "flatten=__&arrays=index")["a__e__0__f"], 1);
    let expected = ["error 2 duplicates"];
    assert_eq!(findings("a.yaml", "a: {b: 1}\na.b: 2", "flatten=."), expected);
    assert_eq!(values("a.yaml", "a: {b: 1}\na.b: 1", "flatten=."), json!({"a.b": 1}));
}

#[test]
fn flattening_stops_at_invalid_key_names() {
    let text = "ingress:\n  port: 80\n  annotations:\n    a: b\n    kubernetes.io/class: nginx\n";
    let expected = json!({"ingress.port": 80, "ingress.annotations": {"a": "b", "kubernetes.io/class": "nginx"}});
    assert_eq!(values("a.yaml", text, "flatten=."), expected);
    assert_eq!(findings("a.yaml", text, "flatten=."), ["warning 5"]);
}

#[test]
fn credentials_are_found_in_env_lists_and_binary_text() {
    let text = "env:\n- name: PORT\n  value: '8080'\n- name: DB_PASSWORD\n  value: hunter2\n";
    assert_eq!(findings("a.yaml", text, ""), ["error 5 credentials"]);
    assert_eq!(
        findings("a.properties", b"city=Z\xfcrich\npassword=hunter2\n", "format=raw"),
        ["warning 0 charset", "error 2 credentials"]
    );
}

#[test]
fn consul_export_folders_are_stripped_or_flattened() {
    let entry = |key: &str, value: &[u8]| json!({"key": key, "flags": 0, "value": base64::prelude::BASE64_STANDARD.encode(value)});
    let export = json!([
        entry("shop/", b""),
        entry("shop/db/port", b"1"),
        entry("shop/logo", b"\xff\0")
    ])
    .to_string();
    assert_eq!(findings("kv.json", &export, ""), ["error 1 flatten prefix"]);
    let expected = json!({"db.port": "1", "logo": "/wA="});
    assert_eq!(values("-", &export, "flatten=."), expected);
    assert_eq!(values("kv.json", &export, "prefix=shop/db"), json!({"port": "1"}));
    assert_eq!(values("kv.json", &export, "prefix=/&flatten=_")["shop_db_port"], "1");
}

#[test]
fn config_map_manifest_imports_its_entries() {
    let manifest = "apiVersion: v1\nkind: ConfigMap\ndata:\n  v: 1.10\nbinaryData:\n  logo: /wA=\n";
    assert_eq!(values("-", manifest, ""), json!({"v": "1.10", "logo": "/wA="}));
    assert_eq!(findings("s.yaml", "apiVersion: v1\nkind: Secret\n", ""), ["error 1"]);
}

#[test]
fn size_depth_and_alias_expansion_are_limited() {
    let level = |n: usize| format!("a{n}: &a{n} [{}]\n", format!("*a{},", n - 1).repeat(9));
    let laughs = "a0: &a0 x\n".to_owned() + &(1..30).map(level).collect::<String>();
    let keys: Vec<_> = (0..=limits::MAX_KEYS).map(|n| format!("k{n}=1")).collect();
    for (name, text, expected) in [
        ("a.yaml", laughs, "aliases expand"),
        (
            "a.json",
            format!("{{\"a\":{}{}}}", "[".repeat(70), "]".repeat(70)),
            "deeper than 64",
        ),
        ("a.toml", format!("{}a = 1", "a.".repeat(70)), "deeper than 64"),
        (
            "a.json",
            format!("[{}]", "1,".repeat(limits::MAX_VALUES)),
            "200000 values",
        ),
        (".env", "#".repeat(limits::MAX_FILE_BYTES + 1), "2097152 bytes"),
        (".env", keys.join("\n"), "2000 keys"),
    ] {
        let messages = import_file(name, text, "").messages;
        let is_reported = messages.iter().any(|message| message.text.contains(expected));
        assert!(is_reported, "{messages:?}");
    }
    let messages = import_file(".env", "a=$B\n".repeat(500), "").messages;
    assert_eq!(messages.len(), limits::MAX_MESSAGES + 1);
}
