//! Both audit verifiers accept the exports of every release, however they were saved, and no truncated one.

use std::process::Command;

use serde_json::{Value, json};

use crate::REPOSITORY;

const VERIFIED: u8 = 0;
const ALTERED: u8 = 1;
const INCOMPLETE: u8 = 8;

#[track_caller]
fn assert_both(export: impl AsRef<[u8]>, expected: u8) {
    let bytes = export.as_ref();
    let found = confman_node::cli::audit::verify(bytes, None);
    let code = match &found {
        Ok(summary) if summary.is_complete() => VERIFIED,
        Ok(_) => INCOMPLETE,
        Err(_) => ALTERED,
    };
    let report = confman_audit_verifier::verify(bytes, None).expect("memory can be read");
    let text = String::from_utf8_lossy(bytes);
    assert_eq!(
        (code, report.exit_code()),
        (expected, expected),
        "{text}\n{found:?}\n{report:?}"
    );
}

fn documented_export() -> &'static str {
    let page = include_str!("../../../../docs/reference/audit-format.md");
    let (_, rest) = page.split_once("```jsonl\n").expect("an example");
    rest.split_once("```").expect("its end").0
}

fn released_exports() -> Vec<String> {
    let mut exports = Vec::new();
    for release in include_str!("../../../testdata/releases.txt").lines() {
        let (version, _) = release.split_once(' ').expect("a version");
        let archive = format!("{REPOSITORY}/e2e/testdata/{version}/data.tar.gz");
        for name in tar(&["-tzf", &archive])
            .lines()
            .filter(|name| name.starts_with("./audit"))
        {
            exports.push(tar(&["-xzOf", &archive, name]));
        }
    }
    assert!(exports.len() >= 7, "the recorded exports are found");
    exports
}

fn tar(arguments: &[&str]) -> String {
    let output = Command::new("tar").args(arguments).output().expect("tar starts");
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).expect("text")
}

/// Adds a byte-order mark, CRLF and blank lines.
fn resaved(export: &str) -> String {
    format!("\u{feff}{}", export.replace('\n', "\r\n \t\r\n\n"))
}

#[test]
fn released_exports_verify_only_if_whole() {
    for export in released_exports() {
        assert_both(export.trim_end(), VERIFIED);
        assert_both(resaved(&export), VERIFIED);
        let lines: Vec<&str> = export.lines().collect();
        // In the export of 0.5.0, the first lines include an erased event and its attestation.
        for kept in (0..lines.len().min(20)).chain(lines.len() - 2..lines.len()) {
            assert_both(lines[..kept].join("\n"), INCOMPLETE);
        }
    }
}

#[test]
fn export_that_is_truncated_at_any_byte_is_incomplete() {
    for export in [documented_export().to_owned(), resaved(documented_export())] {
        let bytes = export.as_bytes();
        for kept in 0..=bytes.len() {
            let is_whole = kept >= export.trim_end().len();
            assert_both(&bytes[..kept], if is_whole { VERIFIED } else { INCOMPLETE });
        }
    }
}

#[test]
fn only_the_last_line_may_be_truncated() {
    let export = documented_export();
    let (begin, rest) = export.split_at(export.find('\n').expect("a line") + 1);
    let line = "{\"comment\":\"\u{1f980} \\u0007 \\\" \\n\",\"more\":[true,10]}".as_bytes();
    for kept in 1..line.len() {
        let part = &line[..kept];
        assert_both([begin.as_bytes(), part].concat(), INCOMPLETE);
        assert_both([begin.as_bytes(), part, b"\r\n\n"].concat(), INCOMPLETE);
        assert_both([begin.as_bytes(), part, b"\n", rest.as_bytes()].concat(), ALTERED);
        assert_both([export.as_bytes(), part].concat(), ALTERED);
    }
}

#[test]
fn verifiers_agree_on_other_damage() {
    let export = documented_export();
    let (begin, rest) = export.split_once('\n').expect("a line");
    let truncated = &export[..export.len() - 10];
    assert_both(format!("\n{export}"), VERIFIED);
    assert_both(" \r\n\n", INCOMPLETE);
    assert_both(rest, INCOMPLETE);
    assert_both(truncated.replace("Friday", "Monday"), ALTERED);
    assert_both(truncated.replace("Friday", "[erased in evt_9_0]"), INCOMPLETE);
    assert_both(truncated.replace("Friday", "[erased in evt_4_1]"), ALTERED);
    assert_both(export.replace("Friday", "[erased in evt_9_0]"), ALTERED);
    assert_both(format!("{begin}\n\u{feff}{rest}"), ALTERED);
    assert_both(export.replace('\n', "\r"), ALTERED);
    assert_both(export.repeat(2), ALTERED);
    assert_both("Bad Gateway", ALTERED);
    let utf16: Vec<u8> = resaved(export).encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_both(utf16, ALTERED);
    let longest = " ".repeat(confman_api::limits::AUDIT_LINE.value);
    assert_both(format!("{longest}\n{export}"), VERIFIED);
    assert_both(format!("{longest} \n{export}"), ALTERED);
}

#[test]
fn respelt_value_is_an_alteration_but_respelt_json_is_not() {
    for (from, to, expected) in [
        ("22:14:50.000Z", "23:14:50.000+01:00", ALTERED),
        ("22:14:50.000Z", "22:14:50Z", ALTERED),
        ("22:14:50.000Z", "22:14:50.0009Z", ALTERED),
        (r#""comment":"#, r#""traceId":null,"comment":"#, ALTERED),
        (r#""stampKeyId":"#, r#""groups":[],"stampKeyId":"#, ALTERED),
        (r#""term":1,"index":4"#, r#""index": 4, "term": 1"#, VERIFIED),
        ("Friday", r"\u0046riday", VERIFIED),
    ] {
        assert!(documented_export().contains(from), "{from}");
        assert_both(documented_export().replace(from, to), expected);
    }
}

/// Returns `export` with a stub for each event that `is_shown` rejects, given its line's index.
fn filtered(export: &str, is_shown: impl Fn(usize, &Value) -> bool) -> String {
    let (mut lines, mut hidden) = (Vec::new(), 0_u64);
    for (index, text) in export.lines().enumerate() {
        let mut line: Value = serde_json::from_str(text).expect("JSON");
        if let Some(begin) = line.get_mut("begin") {
            begin["filtered"] = json!(true);
            // A node makes this claim only without a filter.
            begin.as_object_mut().expect("an object").remove("allVersions");
        } else if let Some(end) = line.get_mut("end") {
            end["hidden"] = json!(hidden);
        } else if line.get("hidden").is_some() {
            hidden += 1;
        } else if !is_shown(index, &line) || text.contains("[erased in ") {
            let members = line.as_object_mut().expect("an event");
            members.retain(|name, _| ["id", "position", "seq", "previousHash", "hash"].contains(&name.as_str()));
            line = json!({"hidden": line});
            hidden += 1;
        }
        lines.push(line.to_string());
    }
    lines.join("\n")
}

#[test]
fn released_exports_verify_with_a_filter_or_a_range() {
    for export in released_exports() {
        assert_both(
            filtered(&export, |_, event| event["action"] == "config.published"),
            VERIFIED,
        );
        assert_both(filtered(&export, |index, _| (20..40).contains(&index)), VERIFIED);
        assert_both(filtered(&export, |_, _| false), VERIFIED);
    }
}
