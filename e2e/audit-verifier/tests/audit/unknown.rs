//! Both verifiers must hash what a later release adds, call the result incomplete, and still detect tampering.

use confman_api::audit::{AuditLine, ChainError, VerifiedChain};
use confman_testing::alter::{rechained, rehash};
use serde_json::{Value, json};

use crate::erasures::erased;
use crate::{APPROVED, export, forge, full_export, set, verify_lines};

/// Where to add which member.
const ADDITIONS: [(&str, &str); 8] = [
    ("", "action"),
    ("", "origin"),
    ("/position", "shard"),
    ("/actor", "device"),
    ("/change", "size"),
    ("/workflow", "state"),
    ("/workflow", "operation"),
    ("/workflow/terms", "region"),
];

/// Returns `None` if the event has no such object.
fn extend(line: &str, (pointer, member): (&str, &str)) -> Option<String> {
    let mut event: Value = serde_json::from_str(line).expect("a line is JSON");
    if pointer == "/workflow/terms" {
        event.get_mut("workflow")?["terms"] = json!({});
    }
    event.pointer_mut(pointer)?[member] = json!("later");
    Some(event.to_string())
}

/// Verifies the chain as the node and the plugin do, and returns the number of events that were only hashed.
fn verify_in_product(lines: &[String]) -> Result<u64, ChainError> {
    let mut chain = VerifiedChain::default();
    for line in lines {
        match AuditLine::parse(line).expect("a line of an export") {
            AuditLine::Event(event) => chain.push(&event)?,
            AuditLine::Unknown(event) => chain.push_opaque(&event)?,
            AuditLine::Hidden(stub) => chain.push_hidden(&stub)?,
            AuditLine::Begin(_) | AuditLine::End(_) => {}
        }
    }
    chain.check_attested()?;
    Ok(chain.opaque())
}

#[test]
fn addition_is_incomplete_if_hashed_and_tampering_otherwise() {
    let original = full_export();
    for (at, line) in original.iter().enumerate().take(original.len() - 1).skip(1) {
        for extended in ADDITIONS.into_iter().filter_map(|addition| extend(line, addition)) {
            let mut lines = original.clone();
            lines[at].clone_from(&extended);
            assert_eq!(verify_lines(&lines, None).exit_code(), 1, "{extended}");
            assert!(verify_in_product(&lines).is_err(), "{extended}");

            let lines = rechained(&lines);
            let report = verify_lines(&lines, None);
            assert_eq!(report.exit_code(), 8, "{extended}: {report:?}");
            assert_eq!(verify_in_product(&lines), Ok(1), "{extended}");
        }
    }
}

#[test]
fn unknown_event_excuses_no_violation_elsewhere() {
    let lines = forge(&full_export(), |event| {
        if event["resource"]["namespace"] == "/other" {
            event["action"] = json!("namespace.moved");
        }
        set(event, APPROVED, "r1", ["actor", "principal"], "user:ada")
    });
    let report = verify_lines(&lines, None);
    assert_eq!((report.exit_code(), report.only_hashed), (1, 1));
}

#[test]
fn unknown_attestation_covers_its_erased_event_only_in_an_approved_erasure() {
    let mut lines = export(&erased(), |_| true);
    let last = lines
        .iter()
        .rposition(|line| line.contains("erased the comment of"))
        .expect("an attestation");
    lines.truncate(last + 1);
    let extended = extend(&lines[last], ("", "origin")).expect("an object");
    lines[last] = rehash(serde_json::from_str(&extended).expect("JSON")).to_string();
    let report = verify_lines(&lines, None);
    assert_eq!((report.exit_code(), report.erased), (8, 4), "{report:?}");
    assert_eq!(report.only_hashed, 1);
    assert_eq!(verify_in_product(&lines), Ok(1));

    let mut forged: Value = serde_json::from_str(&extended).expect("JSON");
    forged["workflow"]["requestId"] = json!("never-submitted");
    lines[last] = rehash(forged).to_string();
    let report = verify_lines(&lines, None);
    assert_eq!((report.exit_code(), report.erased), (1, 3), "{report:?}");
}

#[test]
fn unknown_event_is_written_back_byte_for_byte() {
    let line = full_export()[1].replacen('{', r#"{ "z": "\u0061","#, 1) + "\n";
    let mut written = Vec::new();
    AuditLine::parse(&line)
        .expect("an event")
        .write(&mut written)
        .expect("memory");
    assert_eq!(written, line.as_bytes());
    assert!(
        AuditLine::parse(&line.replacen('{', r#"{"z":1,"#, 1)).is_err(),
        "a duplicate member"
    );
}

#[test]
fn unknown_members_of_framing_lines_are_ignored() {
    let mut lines = full_export();
    lines[0] = extend(&lines[0], ("/begin", "region")).expect("a header");
    assert_eq!(verify_lines(&lines, None).exit_code(), 0);
    assert_eq!(verify_in_product(&lines), Ok(0));
}
