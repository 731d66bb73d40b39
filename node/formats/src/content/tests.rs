//! Tests of parsing a value as a file of each content type.

use serde_json::{Value, json};

use super::ContentType::{Dotenv, Json, Jsonc, Properties, Toml, Xml, Yaml};
use super::{Content, ContentType, parse};
use crate::limits;

fn values(content: &Content) -> Value {
    content
        .documents()
        .iter()
        .map(|document| document.value().clone())
        .collect()
}

/// Returns `text`, which has no final newline, in each way that an editor may save it.
fn saved_forms(text: &str) -> Vec<Vec<u8>> {
    let mut forms = Vec::new();
    for ending in ["", "\n"] {
        for newline in ["\n", "\r\n"] {
            let plain = format!("{text}{ending}").replace('\n', newline);
            let marked = format!("\u{feff}{plain}");
            forms.push(plain.into_bytes());
            forms.push(marked.encode_utf16().flat_map(u16::to_le_bytes).collect());
            forms.push(marked.encode_utf16().flat_map(u16::to_be_bytes).collect());
            forms.push(marked.into_bytes());
        }
    }
    forms
}

#[test]
fn usual_media_types_are_recognised() {
    for (media_type, expected) in [
        ("Application/JSON ; charset=utf-8", Some(Json)),
        ("application/vnd.api+json", Some(Json)),
        ("application/jsonc", Some(Jsonc)),
        ("text/x-yaml", Some(Yaml)),
        ("application/toml", Some(Toml)),
        ("text/x-java-properties", Some(Properties)),
        ("text/x-dotenv", Some(Dotenv)),
        ("image/svg+xml", Some(Xml)),
        ("application/x-ndjson", None),
        ("text/plain; a=b+json", None),
        ("json", None),
    ] {
        assert_eq!(ContentType::from_media_type(media_type), expected, "{media_type}");
    }
}

#[test]
fn documents_are_the_same_however_the_file_is_saved() {
    for (content_type, text, expected) in [
        (Json, "{\n\"é\": [1, null]}", json!([{"é": [1, null]}])),
        (Json, "100000", json!([100_000])),
        (Jsonc, "[1,]\n// end", json!([[1]])),
        (
            Yaml,
            "a: 1\n---\n---\né: |\n  b\n  c\nd: 2",
            json!([{"a": 1}, {"é": "b\nc\n", "d": 2}]),
        ),
        (
            Yaml,
            "- &a {b: 1, c: 2}\n- {c: 3, <<: *a}",
            json!([[{"b": 1, "c": 2}, {"b": 1, "c": 3}]]),
        ),
        (
            Yaml,
            "[on, 1_000, .inf, 0x10, 1.10]",
            json!([["on", "1_000", ".inf", 16, 1.1]]),
        ),
        (Yaml, "a: !Ref 1\nb: !If [2]", json!([{"a": "1", "b": [2]}])),
        (
            Toml,
            "a = 1_000\nb = '''é\nc'''\nd = 2020-01-02",
            json!([{"a": 1000, "b": "é\nc", "d": "2020-01-02"}]),
        ),
        (
            Properties,
            "a.b=1\na.b=2\n#---\nc: é\\\n  d",
            json!([{"a.b": "2"}, {"c": "éd"}]),
        ),
        (Dotenv, "export A=1\nB='é\nc'", json!([{"A": "1", "B": "é\nc"}])),
        (Xml, "<?xml version='1.0' encoding='UTF-8'?>\n<a>é</a>", json!([])),
        (Yaml, "", json!([null, {}])),
        (Yaml, "---\n# nothing", json!([null, {}])),
        (Toml, "", json!([{}])),
        (Properties, "", json!([{}])),
        (Dotenv, "", json!([{}])),
    ] {
        for bytes in saved_forms(text) {
            assert_eq!(values(&parse(content_type, &bytes).expect(text)), expected, "{bytes:?}");
        }
    }
}

#[test]
fn last_yaml_block_ends_as_the_file_does() {
    for (text, expected) in [("a: |\n  b", "b"), ("a: |\n  b\n", "b\n")] {
        let found = values(&parse(Yaml, text.as_bytes()).expect(text));
        assert_eq!(found, json!([{"a": expected}]), "{text}");
    }
}

#[test]
fn error_has_the_same_line_and_quotes_nothing_however_the_file_is_saved() {
    for (content_type, text, expected) in [
        (Json, "", "line 1: not valid JSON"),
        (Json, "[\n\"hunter2\",]", "line 2: not valid JSON"),
        (Jsonc, "{\"hunter2\": 1,\n\"hunter2\": 2}", "line 2: not valid JSONC"),
        (Yaml, "a: 1\nb: *hunter2", "line 2: not valid YAML"),
        (Yaml, "a: 1\na: hunter2", "line 2: not valid YAML"),
        (Toml, "a = 1\nb = hunter2", "line 2: not valid TOML"),
        (Properties, "a=1\nb=\\uhunter2", "line 2: not valid properties"),
        (Properties, "a=1\n<<<<<<< hunter2", "line 2: not valid properties"),
        (Properties, "a=1\nb=\0", "line 2: not valid properties"),
        (Dotenv, "A=1\nB='hunter2", "line 2: not valid dotenv"),
        (Xml, "<a>\n</hunter2>", "line 2: not valid XML"),
        (Xml, "", "line 1: not valid XML"),
    ] {
        for bytes in saved_forms(text) {
            assert_eq!(
                parse(content_type, &bytes).expect_err(text).to_string(),
                expected,
                "{text}"
            );
        }
    }
}

#[test]
fn pointer_has_the_line_of_its_value_or_nearest_ancestor() {
    for (content_type, text, pointer, line) in [
        (Json, "{\"a/~1\": [\n1,\n2]}", "/a~1~01/1", 3),
        (Yaml, "a: 1\n---\nb: 1\na:\n  c: 1", "/a/missing", 4),
        (Yaml, "a: &a\n  b: 1\nc:\n  <<: *a", "/c/b", 2),
        (Yaml, "", "", 1),
        (Toml, "[[a]]\nb = 1\n[[a]]\nb = 2", "/a/1/b", 4),
        (Properties, "a.b=1\n\na.b=2", "/a.b", 3),
        (Dotenv, "A='1\n2'\nB=3", "/B", 3),
    ] {
        for bytes in saved_forms(text) {
            let content = parse(content_type, &bytes).expect(text);
            assert_eq!(content.documents().last().expect(text).line(pointer), line, "{text}");
        }
    }
}

#[test]
fn latin_1_is_read_only_where_the_format_allows_it() {
    assert_eq!(
        values(&parse(Properties, b"a=\xe9").expect("Latin-1")),
        json!([{"a": "é"}])
    );
    assert!(parse(Xml, b"<?xml version='1.0' encoding='ISO-8859-1'?><a>\xe9</a>").is_ok());
    assert!(parse(Xml, b"<a>\xe9</a>").is_err());
    assert_eq!(parse(Yaml, b"a:\n  \xe9").expect_err("not UTF-8").line(), 2);
}

#[test]
fn size_and_depth_are_limited() {
    let large = " ".repeat(limits::MAX_FILE_BYTES + 1);
    let deep = format!("{}{}", "[".repeat(66), "]".repeat(66));
    for (content_type, text, cause) in [
        (Dotenv, &large, "bytes"),
        (Json, &deep, "deeper"),
        (Yaml, &deep, "deeper"),
    ] {
        let error = parse(content_type, text.as_bytes()).expect_err(cause);
        assert!(error.detail().contains(cause), "{error:?}");
    }
}

#[test]
fn aliases_are_charged_even_if_parsing_fails() {
    let with_aliases = |count: usize| format!("- &a {}\n{}", "x".repeat(10_000), "- *a\n".repeat(count));
    assert!(parse(Yaml, with_aliases(10).as_bytes()).expect("few aliases").size() > 110_000);
    let error = parse(Yaml, with_aliases(500).as_bytes()).expect_err("too many aliases");
    assert!(error.size() > limits::MAX_ALIAS_BYTES, "{error:?}");
}
