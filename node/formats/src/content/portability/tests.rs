//! Tests which text counts as refused by common parsers.

use super::find_unportable;
use crate::check_file;
use crate::content::ContentType::{Dotenv, Json, Jsonc, Properties, Toml, Xml, Yaml};

#[test]
fn text_that_common_parsers_refuse_has_line_and_cause() {
    for (content_type, text, line, cause) in [
        (Json, "{\"a\": \"one\ntwo\"}", 1, "line break"),
        (Jsonc, "{\"a\": {},\n\"\\u0061\": 6}", 2, "twice"),
        (Json, "\u{feff}{}", 1, "byte-order"),
        (Toml, "\u{feff}a = 1", 1, "byte-order"),
        (Properties, "\u{feff}a=1", 1, "byte-order"),
        (Dotenv, "\u{feff}A=1", 1, "byte-order"),
        (Yaml, "pool: 5\n\t\nlevel: info\n", 2, "tab"),
        (Yaml, "é: 'é'\r\n\t# note\r\n", 2, "tab"),
        (Yaml, "a: 1\n# \u{92}\n", 2, "control"),
        (Yaml, "a: &x 1\nb: &x 2\n", 2, "anchor"),
        (Toml, "a = {b = 1, }", 1, "comma"),
        (Toml, "a = {\nb = 1}", 1, "line break"),
        (Toml, "a = \"\\e\"", 1, "escapes"),
        (Toml, "a = 07:32", 1, "seconds"),
        (Xml, "<?xml version='1.0' encoding='utf-16'?><a/>", 1, "encoding"),
        (Xml, "<!DOCTYPE a>\n<a>&nbsp;</a>", 2, "entity"),
        (Xml, "<!DOCTYPE a [<!ENTITY b 'c'>]><a>&b;\n&c;</a>", 2, "entity"),
    ] {
        let error = find_unportable(content_type, text.as_bytes()).expect(text);
        assert!(error.line == line && error.message.contains(cause), "{text}: {error}");
    }
    assert!(find_unportable(Yaml, b"a: caf\xe9\n").is_some());
}

#[test]
fn ordinary_text_is_portable() {
    for (content_type, text) in [
        (Json, "{\"a\": {\"b\": \"a\"},\r\n\t\"b\": [{\"a\": 0.5}, \"\\n\"]}\n"),
        (Json, "{\"//\": 1, \"//\": 2}"),
        (Jsonc, "\u{feff}// note\r\n{/* a */}"),
        (Yaml, "\u{feff}é: 'b\tc' # d\te\nf:\n#\tg\nh: 1\t# i\n"),
        (Yaml, "a: &x 1\nb: '&x'\n---\na: &x 2\n"),
        (Yaml, "make: |\n  all:\n  \ttrue\n  \t\nb: \"c\n \td\"\n"),
        (
            Toml,
            "a = {b = [\n1,]}\nc = \"\\\\e\"\nd = 1979-05-27T07:32:00.5-07:00\n",
        ),
        (
            Xml,
            "\u{feff}<?xml version='1.0' encoding='UTF-8'?><a b='&lt;'>&#160;</a>",
        ),
        (Xml, "<!DOCTYPE a><a><!-- <b>&c; --><![CDATA[<b>&c;]]></a>"),
        (Xml, "<!DOCTYPE a SYSTEM 'a.dtd'><a>&nbsp;</a>"),
    ] {
        assert_eq!(find_unportable(content_type, text.as_bytes()), None, "{text}");
    }
    assert_eq!(find_unportable(Properties, b"a=caf\xe9\n"), None);
}

#[test]
fn limit_is_not_called_a_syntax_error() {
    let arrays = format!("a = {}{}", "[".repeat(200), "]".repeat(200));
    for text in [arrays, format!("{}a = 1", "a.".repeat(200))] {
        assert!(check_file("a.toml", &text).expect_err("too deep").is_limit());
    }
    for name in ["a.json", "a.yaml"] {
        assert!(check_file(name, &"[".repeat(100_000)).expect_err(name).is_limit());
        assert!(!check_file(name, "[").expect_err(name).is_limit());
    }
}
