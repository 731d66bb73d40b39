//! Tests the import of files in each format.

mod known_types;
mod manifests;
mod secrets;

use base64::Engine as _;
use serde_json::{Value, json};

use super::*;
use crate::export::{Values, to_consul, to_document, to_ini_sections, to_json};
use crate::flatten::Flattening;

fn import_file(name: &str, bytes: impl AsRef<[u8]>, query: &str) -> ImportResult {
    let (bytes, key) = (bytes.as_ref(), None);
    import(&[SourceFile { name, bytes, key }], &parse_options(query))
}

fn parse_options(query: &str) -> Options {
    let mut options = Options::default();
    for (option, value) in query.split('&').filter_map(|pair| pair.split_once('=')) {
        options.set(option, value).expect("an option");
    }
    options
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
        ];
        let latin1 = text.chars().map(|it| u8::try_from(it).expect("Latin-1")).collect();
        let unmarked = [(utf16(text, u16::to_le_bytes), "utf-16le"), (latin1, "latin1")];
        let expected = json!({"city": "Zürich", "note": "a\nb"});
        for name in names {
            for bytes in &variants {
                assert_eq!(values(name, bytes, ""), expected, "{name} {bytes:?}");
            }
            for (bytes, charset) in &unmarked {
                let refused = findings(name, bytes, "");
                assert!(
                    refused[0].starts_with("error") && refused[0].contains("charset"),
                    "{refused:?}"
                );
                assert_eq!(values(name, bytes, &format!("charset={charset}")), expected, "{name}");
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
a.yaml | a: 0644 | error 1 numbers | numbers=octal | 420
a.yaml | a: -0_644 | warning 1 numbers | numbers=octal | -420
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
fn octal_reading_is_named_and_changes_no_other_number() {
    let imported = import_file("values.yaml", "defaultMode: 0644\n", "");
    let message = imported.messages.last().expect("an error");
    assert_eq!(
        message.text,
        "0644 could be text or the number 644, or 420 if it is octal"
    );
    assert!(message.fixes.iter().any(|fix| fix.value == Some("octal")));

    let text = "a: [0644, 644, 0, 0.50, 0x10, 089]\n";
    let expected = json!({"a": [420, 644, 0, 0.5, 16, "089"]});
    assert_eq!(values("a.yaml", text, "numbers=octal"), expected);
    assert_eq!(findings("a.yaml", text, "numbers=octal"), ["warning 1"]);
}

#[test]
fn azure_item_that_is_left_out_counts_as_skipped() {
    let snapshot = "application/vnd.microsoft.appconfig.snapshot-ref+json";
    let export = json!([
        {"key": "Base", "value": "{}", "content_type": snapshot},
        {"key": "Port", "value": "1"},
    ]);
    let skipped = import_file("a.json", export.to_string(), "").skipped;
    assert_eq!(skipped, BTreeSet::from([ConfigKey::parse("Base").expect("a key")]));
}

#[test]
fn lossy_input_produces_warning() {
    let id = "{\"a\": 1234567890123456789}";
    let expected = json!({"a": "1234567890123456789"});
    assert_eq!(values("a.json", id, "numbers=number"), expected);
    let routes = "{\"a\": {\"/login\": 1,\n\"/**\": 2}}";
    assert_eq!(findings("a.json", routes, ""), ["warning 2 format"]);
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
fn bracketed_names_survive_flattening_and_nesting() {
    let document = json!({
        "hosts": {"[a.example]": 1, "[10.0.0.1]": {"ports": [80]}, "[größe.x]": [{"a": 1}], "plain": 2},
        "codes": {"[0]": "ok", "[1]": ["failed"]},
        "peers[b.example]": {"weight": 3},
        "[c.example]": 4,
        "open[": {"a": [5]},
    });
    for arrays in ["keep", "brackets", "index"] {
        let query = format!("flatten=.&arrays={arrays}");
        let imported = import_file("a.json", document.to_string(), &query);
        assert!(imported.messages.is_empty(), "{:?}", imported.messages);
        let entries = imported.entries.iter();
        let keys: Values = entries.map(|(key, entry)| (key.clone(), entry.value.clone())).collect();
        let (separator, arrays) = (".", parse_options(&query).arrays);
        let nested = to_document(&keys, Some(Flattening { separator, arrays }));
        assert_eq!(nested.map(Value::Object).as_ref(), Ok(&document), "{query}");
    }
}

#[test]
fn ini_and_consul_exports_keep_bracketed_names_whole() {
    let imported = import_file("a.properties", "a[b.c].d=1\ne.[f.g]=2", "");
    let entries = imported.entries.iter();
    let keys: Values = entries.map(|(key, entry)| (key.clone(), entry.value.clone())).collect();
    let expected = "e.[f.g] = 2\n\n[a[b.c]]\nd = 1\n";
    assert_eq!(to_ini_sections(&keys, ".").as_deref(), Ok(expected));
    let export = to_consul(&keys, "app", Some("."));
    assert_eq!(export[0]["key"], "app/a[b.c]/d");
    assert_eq!(export[1]["key"], "app/e/[f.g]");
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
fn consul_folders_survive_import_and_export() {
    let entry = |key: &str, value: &str| json!({"key": key, "flags": 0, "value": base64::prelude::BASE64_STANDARD.encode(value)});
    let mut entries = vec![
        entry("lb/a.b/Servers/0/url", "x"),
        entry("lb/empty", ""),
        entry("lb/folder/", ""),
        entry("lb/noted/", "y"),
    ];
    let export = json!(entries).to_string();
    let expected = json!({"a.b¦Servers¦0¦url": "x", "empty": "", "folder¦": "", "noted¦": "y"});
    assert_eq!(values("kv.json", &export, "flatten=/"), expected);
    let imported = import_file("kv.json", &export, "flatten=/&prefix=lb");
    assert_eq!(imported.messages, []);
    let stored = imported.entries.into_iter().map(|(key, entry)| (key, entry.value));
    let stored: crate::export::Values = stored.collect();
    for separator in [None, Some(confman_core::setting_name::FOLDER_SEPARATOR)] {
        assert_eq!(crate::export::to_consul(&stored, "lb", separator), json!(entries));
    }
    for (value, warnings) in [("", 0), ("z", 1)] {
        entries.push(entry("lb/", value));
        let export = json!(entries).to_string();
        assert_eq!(values("kv.json", &export, "flatten=/"), expected);
        assert_eq!(findings("kv.json", &export, "flatten=/").len(), warnings);
    }
}

#[test]
fn joining_consul_folders_warns_once() {
    let export = json!(["lb/a/b", "lb/c/d"].map(|key| json!({"key": key, "flags": 0, "value": ""}))).to_string();
    assert_eq!(findings("kv.json", &export, "flatten=."), ["warning 1 flatten"]);
    assert!(findings("kv.json", &export, "flatten=.&prefix=lb/a").is_empty());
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

/// Each row: a file name, its text (`\n` is a line break, `~` a no-break space), options, and the start of the last
/// message as severity, line, key and text.
const MESSAGE_CASES: &str = r#"
a.yml | server: {port: 8081} | key=application.yml | warning 0 application.yml: the key is named like a file
a.properties | a=1 | key=shop.properties | warning 0 shop.properties: the key is named like a file
a.json | [{"key": "a/log.level", "flags": 0, "value": ""}] | flatten=. | note 1 log.level: a name contains the separator
a.json | {"a": {"0": 1}} | flatten=:&arrays=index | note 1 a: the members are numbered from 0
a.json | {"a[0]": 1} | flatten=.&arrays=brackets | note 1 a[0]: the name ends with an index
a.ini | home = Home\n[home]\ntitle = Start | - | error 2 home: a setting and a section
a.ini | [a]\nb = 1\nb = 2 | flatten=. | error 3 a.b: duplicate key
.env | META={"tag":"item #4"} | - | warning 1 META: the value is cut at a #
.env | OPTS=-Dname='a #1' | - | warning 1 OPTS: the value is cut at a #
a.ini | a = {"b": "c ;d"} | quotes=strip | warning 1 a: the value is cut at a ;
a.yaml | m: {token: abc123xyz, ratio: 2.0} | credentials=allow | warning 1 m.ratio: 2.0 is read as the number 2
a.yaml | m: [{name: TOKEN, value: 0123}] | credentials=allow | error 1 m[0].value: *** could be text or the number ***, or *** if it is octal
a.yaml | m: {a: [on]} | - | warning 1 m.a[0]: on is read as text
a.yaml | a: {token: changeme, db: {password: hunter2}} | - | error 1 a.db.password: this looks like a credential
a.yaml | a: {token: changeme} | - | warning 1 a.token: this looks like a placeholder
a.yaml | a: {token: changeme} | credentials=skip | warning 1 a: left out, because a.token
a.json | {"rate": NaN} | - | error 1 : NaN is not a JSON value
a.json | {"rate":\n-Infinity} | - | error 2 : -Infinity is not a JSON value
a.json | {"a": [True]} | - | error 1 : True is not a JSON value
a.json | {“a”: 1} | - | error 1 : a typographic quote
a.yaml | name:~shop\nport: 80 | - | error 1 : a no-break space
a.yaml | port: 80\nname:~shop\nb: 1 | - | error 2 : a no-break space
a.yaml | db:\n  name:~shop | - | warning 2 : a no-break space
a.yaml | a: b~\nc: d: e | - | error 2 : mapping values
a.yml | a: {b: [1]} | flatten=/ | warning 1 a/b: Consul's readers get this list as JSON
a.yml | http: {b: ['x,z']} | flatten=/&arrays=index | warning 1 http/b: Traefik splits
a.yml | http: {b: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10]} | flatten=/&arrays=index | warning 1 http/b: Traefik puts item 10
a.yml | http: {b: [gzip@file]} | flatten=/&arrays=index | warning 1 http/b/0: Traefik does not look for a name with @file
a.yml | http: {b: 'x.{{env "D"}}'} | flatten=/ | warning 1 http/b: Traefik fills in templates only in files
a.yml | a.b: 1\na: {b: 2} | - | warning 2 a.b: line 1 sets the same Spring property
a.yml | a: 1\n---\na: {b: 2} | document=1,2 | warning 3 a: this replaces the value of line 1
a.yml | a: 1\n---\nspring.profiles: prod | - | error 3 : the file has 2 documents, which start at lines 1, 3 (prod)
a.properties | a=1\n# c\n#---\na=2 | document=1 | warning 3 : Spring ignores a document separator
a.json | [{"key": "a", "value": "blue"}] | - | warning 1 a: read as Consul's base64
a.json | {"items": [{"key": "a", "value": "b"}]} | - | warning 1 items: read as an ordinary list
a.json | [{"key": "a/b", "value": "", "label": null}] | flatten=/ | warning 1 a/b: Azure's clients get such names with :
a.json | [{"key": "/a/b", "value": "", "label": null}] | - | error 1 /a/b: a key cannot start with /
a.json | [{"key": "a", "value": "{", "contentType": "application/json"}] | - | warning 1 a: kept as text
a.toml | a = 1\nb =~2 | - | error 2 : a no-break space
"#;

#[test]
fn message_names_line_full_key_and_cause() {
    for row in MESSAGE_CASES.trim().lines() {
        let cells: Vec<&str> = row.split(" | ").collect();
        let text = cells[1].replace(r"\n", "\n").replace('~', "\u{a0}");
        let last = import_file(cells[0], text, cells[2]).messages.pop().expect(row);
        let (line, key) = (last.line.unwrap_or(0), last.key.unwrap_or_default());
        let found = format!("{} {line} {key}: {}", last.severity, last.text);
        assert!(found.starts_with(cells[3]), "{row}\n{found}");
    }
    assert_eq!(findings(".env", "A={\"b\":1} # the \"b\"", ""), [""; 0]);
}

#[test]
fn wrapper_is_named_in_every_format() {
    for (name, content) in [
        ("a.json", "{\"a\": 1}"),
        ("a.yaml", "a: 1"),
        ("a.toml", "a = 1"),
        (".env", "A=1"),
        ("a.properties", "a=1"),
        ("a.ini", "[s]\na = 1"),
    ] {
        for (before, after, line, expected) in [
            ("```text\n", "```", 1, "Markdown code fence"),
            ("\u{feff}\r\n~~~\r\n", "~~~", 2, "Markdown code fence"),
            ("Here is the file:\n\n```\n", "```\nEnjoy!", 3, "Markdown code fence"),
            ("", "```", content.lines().count() + 1, "Markdown code fence"),
            ("cat > file <<'EOF'\n", "EOF", 1, "here-document"),
            ("<!DOCTYPE html>\n<pre>\n", "</pre>", 1, "HTML"),
            ("<<<<<<< HEAD\n", "=======\n>>>>>>> main", 1, "merge conflict"),
            ("{\\rtf1\\ansi{\\fonttbl}\n", "}", 1, "rich text"),
            ("version https://git-lfs.github.com/spec/v1\n", "", 1, "Git LFS"),
        ] {
            let text = format!("{before}{content}\n{after}\n");
            let imported = import_file(name, &text, "");
            let last = imported.messages.last().expect(&text);
            assert!(
                imported.has_errors() && last.text.contains(expected),
                "{name} {text}: {last:?}"
            );
            assert_eq!(last.line, Some(line), "{name} {text}");
        }
    }
    let unnamed = import_file("-", "```json\n{}\n```\n", "").messages;
    assert!(unnamed[0].text.contains("Markdown code fence"), "{unnamed:?}");
}

#[test]
fn fence_inside_a_value_is_neither_refused_nor_blamed() {
    for (name, text) in [
        ("a.yaml", "a: |\n  ```\n  b\n  ```\n"),
        ("a.toml", "a = \"\"\"\n```\nb\n```\n\"\"\"\n"),
        (".env", "a='\n```\nb\n```\n'\n"),
        ("a.properties", "a=b\\\n```\n"),
        ("a.ini", "a = b\n  ```\n"),
    ] {
        assert!(
            values(name, text, "")["a"]
                .as_str()
                .is_some_and(|it| it.contains("```"))
        );
        let broken = import_file(name, format!("{text}[\\u\n"), "");
        let is_blamed = broken.messages.iter().any(|message| message.text.contains("fence"));
        assert!(broken.has_errors() && !is_blamed, "{name}: {:?}", broken.messages);
    }
}

#[test]
fn properties_in_another_charset_need_its_name() {
    let gbk = b"g=\xc4\xe3\xba\xc3";
    assert_eq!(findings("a.properties", gbk, ""), ["error 1 charset format"]);
    assert_eq!(values("a.properties", gbk, "charset=gbk"), json!({"g": "你好"}));
}

#[test]
fn single_word_is_a_label_only_in_a_translation() {
    let labels = (0..10)
        .map(|n| format!("a{n}=Ingia tena"))
        .collect::<Vec<_>>()
        .join("\n");
    let check = |text: String| findings("a.properties", text, "");
    assert_eq!(check("password=Nenosiri".to_owned()), ["error 1 credentials"]);
    assert_eq!(check(format!("password=Nenosiri\n{labels}")), ["warning 1 credentials"]);
    assert_eq!(check(format!("password=hunter2\n{labels}")), ["error 1 credentials"]);
}

/// Each row: a file name, its text, options, the live keys, those that are deleted, and the severities of the messages.
const LIST_CASES: &str = "
a.yml | a: [x] | flatten=.&arrays=brackets | a[0] a[1] a[2] ab[1] a.b a[b] | a[1] a[2] | note
a.yml | a: [] | flatten=.&arrays=brackets | a[0] a[1] | a[0] a[1] | note
a.yml | a: [x] | flatten=.&arrays=brackets | a | a | note
a.yml | a: {b: null, c: []} | flatten=/&arrays=index | a¦b a¦c¦0 a¦d | a¦b a¦c¦0 | note
a.yml | a: [x] | - | a[0] | a[0] | note
a.yml | a: [{b: [x]}] | flatten=_&arrays=index | a_0_b_0 a_0_b_1 a_0_c a_1_b a_1st | a_0_b_1 a_0_c a_1_b | note
a.yml | exit: {0: ok} | flatten=:&arrays=index | exit:0 exit:137 |  | -
a.yml | a: [{b: x}] | flatten=.&arrays=brackets | a[0].secret a[1].secret | a[1].secret | note warning
a.yml | a: [{pwd: hunter2}] | flatten=.&arrays=brackets&credentials=skip | a[0].pwd a[1].pwd | a[1].pwd | note
a.yml | a: [1.10] | flatten=.&arrays=brackets | a[0] a[1] |  | -
a.properties | a[0]=x | - | a[0] a[1] | a[1] | note
a.properties | a=x,y | - | a[0] a[1] | a[0] a[1] | note
a.yml | a: [{pwd: hunter2}] | credentials=skip | a[0].pwd a[0].url |  | -
a.json | {} | key=a[0].uri | a[0].id a[1].id |  | warning
a.properties | a[0]=x | - | a[0] a[404] |  | warning
a.properties | a[1]=x | - | a[0] a[1] a[2] |  | -
a.txt | x | format=raw&key=a[0] | a[0] a[1] |  | warning
a.properties | h[10.0.0.1]=x | flatten=.&arrays=index | h[10.0.0.2] h[10.1.0.1] |  | -
.env | A__0=x | - | A__0 A__1 |  | warning
.env | A__0=x | flatten=__&arrays=index | A__0 A__1 | A__1 | note
";

#[test]
fn imported_list_replaces_live_list() {
    for row in LIST_CASES.trim().lines() {
        let cells: Vec<&str> = row.split(" | ").collect();
        let live: Vec<ConfigKey> = cells[3].split(' ').flat_map(ConfigKey::parse).collect();
        let imported = import_file(cells[0], cells[1], cells[2]);
        let (deleted, messages) = imported.replace_lists(&live, |key| key.as_str().ends_with("secret"));
        let deleted: Vec<&str> = deleted.iter().map(|key| key.as_str()).collect();
        let severities: Vec<String> = messages.iter().map(|it| it.severity.to_string()).collect();
        assert_eq!(
            [deleted.join(" "), severities.join(" ")],
            [cells[4], cells[5].trim_matches('-')],
            "{row}"
        );
    }
}

#[test]
fn lists_of_several_documents_or_files_do_not_mix_silently() {
    let (long, short) = ("a[0]=x\na[1]=y\n", "a[0]=x\n");
    assert_eq!(
        values("a.properties", format!("{long}#---\n{short}"), "document=1,2"),
        json!({"a[0]": "x"})
    );
    for (texts, query, expected) in [
        ([long, short], "duplicates=last", (1, 0)),
        ([short, long], "duplicates=first", (1, 0)),
        ([short, "a[1]=y"], "duplicates=first", (2, 0)),
        ([long, short], "", (2, 1)),
    ] {
        let (name, key) = ("a.properties", None);
        let sources = texts.map(str::as_bytes).map(|bytes| SourceFile { name, bytes, key });
        let imported = import(&sources, &parse_options(query));
        assert_eq!((imported.entries.len(), imported.messages.len()), expected, "{query}");
    }
}

#[test]
fn placeholder_never_replaces_live_credential() {
    for (live, is_secret, query, kept) in [
        ("hunter2", false, "", 1),
        ("vault://db", false, "", 1),
        ("", true, "", 1),
        ("todo", false, "", 0),
        ("hunter2", true, "credentials=allow", 0),
    ] {
        let mut imported = import_file(".env", "DB_PASSWORD=changeme", query);
        let messages = imported.keep_live_credentials(|_| Some((ConfigValue::from_text(live).ok()?, is_secret)));
        assert_eq!((messages.len(), imported.entries.len()), (kept, 1 - kept), "{live}");
    }
}

#[test]
fn empty_values_in_folders_mean_what_they_do_to_traefik() {
    let text = "r: {a: {}, b: [], c: null, d: {e: null}, f: [null, {}]}";
    let query = "flatten=/&arrays=index";
    let expected = json!({"r¦a": "", "r¦b": "", "r¦d": "", "r¦f¦0": "", "r¦f¦1": ""});
    assert_eq!(values("a.yml", text, query), expected);
    assert_eq!(findings("a.yml", text, query), ["warning 1", "warning 1"]);
}

#[test]
fn empty_list_stays_a_list_wherever_a_filled_one_does() {
    let imported = values("a.yml", "cors: {origins: [], methods: [GET]}", "flatten=/");
    assert_eq!(imported, json!({"cors¦origins": [], "cors¦methods": ["GET"]}));
}

#[test]
fn names_with_slashes_become_nested_keys() {
    let text = r#"{"db/url": "x", "db/pool": {"size/max": 1}, "cors": {"/api": 1}, "types": {"[a/b]": 1}}"#;
    let expected = json!({"db¦url": "x", "db¦pool¦size¦max": 1, "cors": {"/api": 1}, "types": {"[a/b]": 1}});
    assert_eq!(values("a.json", text, "flatten=/"), expected);
    assert_eq!(values("a.properties", "db/url=x", "flatten=/"), json!({"db¦url": "x"}));
    assert_eq!(values("a.txt", "x", "format=raw&key=db/url"), json!({"db¦url": "x"}));
    assert_eq!(findings("a.yml", "db/url: x", ""), ["error 1 flatten format key"]);
    assert_eq!(
        findings("a.yml", "a: {b: 1}\na/b: 2", "flatten=/"),
        ["error 2 duplicates"]
    );
}

/// Each row: two YAML documents, options, and the keys that they are merged into.
const MERGE_CASES: &str = r#"
{db: {port: 1}, db.host: a} | db: {host: b} | - | {"db": {"host": "b", "port": 1}}
{db: {port: 1}, db.host: a} | db: {host: b} | flatten=. | {"db.host": "b", "db.port": 1}
db: {host: a} | db.host: b | - | {"db.host": "b"}
pool: {max_size: 1} | pool.maxSize: 2 | - | {"pool.maxSize": 2}
a: {b: [1, 2]} | a.b[0]: 3 | flatten=.&arrays=brackets | {"a.b[0]": 3}
{"a.b[0].c": 1, "a.b[1].c": 2} | a: {b: []} | - | {"a": {"b": []}}
codes[404]: a | codes[500]: b | - | {"codes[404]": "a", "codes[500]": "b"}
a: {b: 1} | a: null | - | {"a": {"b": 1}}
a: {b: 1} | a: {} | flatten=. | {"a.b": 1}
a: 1 | a: {b: 2} | flatten=. | {"a": 1, "a.b": 2}
a: 1 | spring: {config.activate: {onProfile: [x, z], on-cloud-platform: kubernetes}} | - | {"a": 1}
spring.profiles.active: x | spring.profiles: x | - | {"spring.profiles.active": "x"}
"#;

#[test]
fn later_document_wins_in_any_spelling() {
    for row in MERGE_CASES.trim().lines() {
        let cells: Vec<&str> = row.split(" | ").collect();
        let text = format!("{}\n---\n{}\n", cells[0], cells[1]);
        let query = format!("document=1,2&{}", cells[2]);
        let expected: Value = serde_json::from_str(cells[3]).expect("JSON");
        assert_eq!(values("a.yml", &text, &query), expected, "{row}");
        assert_eq!(findings("a.yml", &text, &query), [""; 0], "{row}");
    }
}

#[test]
fn consul_listing_and_export_without_flags_are_read() {
    for export in [
        json!([{"key": "shop/db/"}, {"key": "shop/db/url", "value": "eA=="}]),
        json!([{"Key": "shop/db/", "Flags": 0, "Value": null}, {"Key": "shop/db/url", "Value": "eA==", "LockIndex": 0}]),
    ] {
        let imported = values("-", export.to_string(), "prefix=shop&flatten=/");
        assert_eq!(imported, json!({"db¦": "", "db¦url": "x"}));
    }
}

#[test]
fn azure_export_is_read_by_label_and_content_type() {
    let vault = "application/vnd.microsoft.appconfig.keyvaultref+json;charset=utf-8";
    let items = json!([
        {"key": "App:Size", "value": "3", "label": null, "content_type": "", "tags": {}},
        {"key": "App:Size", "value": "4", "label": "prod", "content_type": null},
        {"key": "App:Pool", "value": r#"{"max": 5}"#, "content_type": "application/json; charset=utf-8"},
        {"key": "Unset", "value": null},
        {"key": "Password", "value": r#"{"uri": "https://shop.vault.azure.net/secrets/db"}"#, "content_type": vault},
        {"key": ".appconfig.featureflag/Beta", "value": "{}"},
    ]);
    let expected = json!({"App:Size": "3", "App:Pool": {"max": 5}, "Unset": null,
        "Password": "keyvault://shop.vault.azure.net/secrets/db"});
    let listing = items.to_string().replace("content_type", "contentType");
    for text in [json!({"items": items}).to_string(), listing] {
        for query in ["", "label=typo"] {
            assert_eq!(findings("-", &text, query), ["error 0 label"]);
        }
        assert_eq!(values("-", &text, r"label=\0&flatten=:"), expected);
        assert_eq!(findings("-", &text, "label="), ["warning 1"]);
        assert_eq!(values("-", &text, "label=prod&prefix=App:"), json!({"Size": "4"}));
        assert!(import_file("-", text.replace("vault.azure.net", "example"), "label=").has_errors());
    }
    let one_label = r#"{"items": [{"key": "a", "value": "b", "label": null, "content_type": ""}]}"#;
    assert_eq!(values("-", one_label, ""), json!({"a": "b"}));
}
