//! Compares each hand-written encoder with the code that prost generates from `proto/`.
//!
//! A wrong field number, order or presence changes the bytes when the generated message decodes and encodes them again.
//! Two swapped numbers change the decoded record, since no two of its fields are equal in every case.

mod commands;
mod rows;
mod values;

use std::collections::BTreeMap;
use std::fmt::Debug;

use confman_core::proposal::Command;
use confman_store_samples as samples;
use prost::Message as _;

use self::values::{Values, for_each_case};
use super::measure;
use crate::codec::{HEADER_BYTES, LiveRow, Record, decode_slice, encode, encode_inline_live_row};

/// How many encoders each file in `codec/` has. `rows` and `commands` build a record for all of them.
const COMPARED_ENCODERS: [(&str, usize); 9] = [
    ("audit.rs", 5),
    ("command.rs", 4),
    ("entry.rs", 2),
    ("live.rs", 2),
    ("principal.rs", 2),
    ("proposal.rs", 1),
    ("publish_request.rs", 3),
    ("put_entry.rs", 1),
    ("verdict.rs", 2),
];

fn assert_matches_generated_message<R: Record + PartialEq + Debug>(make: impl Fn(&mut Values) -> R) {
    for_each_case(|values| {
        let record = make(values);
        let bytes = encode(&record);
        let body = &bytes[HEADER_BYTES..];
        assert_eq!(decode_slice::<R>(&bytes).as_ref(), Ok(&record), "{values:?}");
        let generated = R::Body::decode(body).expect("a message");
        assert_eq!(generated.encode_to_vec(), body, "{values:?}");
        assert_eq!(measure(&record.to_body()), body.len(), "{values:?}");
    });
}

fn assert_proposal_matches<C>(command: impl Fn(C) -> Command, make: impl Fn(&mut Values) -> C) {
    assert_matches_generated_message(|values| {
        let command = command(make(values));
        commands::proposal(values, command)
    });
}

#[test]
fn version_matches_generated_message() {
    assert_matches_generated_message(rows::version);
}

#[test]
fn live_row_matches_generated_message() {
    assert_matches_generated_message(|values| LiveRow::Inline(Box::new(rows::version(values))));
    assert_matches_generated_message(|values| LiveRow::Stored(values.number()));
}

#[test]
fn live_row_from_encoded_version_matches_live_row() {
    for_each_case(|values| {
        let version = rows::version(values);
        let row = encode_inline_live_row(&encode(&version));
        assert_eq!(row, encode(&LiveRow::Inline(Box::new(version))), "{values:?}");
    });
}

#[test]
fn publish_request_matches_generated_message() {
    assert_matches_generated_message(rows::request);
}

#[test]
fn audit_event_matches_generated_message() {
    assert_matches_generated_message(rows::audit_event);
}

#[test]
fn proposal_of_write_matches_generated_message() {
    assert_proposal_matches(Command::PutEntry, commands::put);
    #[cfg(feature = "next-version")]
    assert_proposal_matches(Command::NextPutEntry, commands::put);
}

#[test]
fn proposal_of_submission_matches_generated_message() {
    assert_proposal_matches(Command::SubmitRequest, commands::submit);
}

#[test]
fn proposal_of_review_matches_generated_message() {
    assert_proposal_matches(Command::ApproveRequest, commands::review);
    assert_proposal_matches(Command::RejectRequest, commands::review);
    assert_proposal_matches(Command::PublishApproved, commands::review);
    assert_proposal_matches(Command::UndoRequest, commands::review);
}

#[test]
fn proposal_of_withdrawal_matches_generated_message() {
    assert_proposal_matches(Command::WithdrawRequest, commands::withdraw);
}

#[test]
fn proposal_of_any_command_matches_generated_message() {
    for (_, command) in samples::commands::commands() {
        assert_matches_generated_message(|values| commands::proposal(values, command.clone()));
    }
}

#[test]
fn every_hand_written_encoder_is_compared() {
    let mut found = BTreeMap::new();
    for entry in std::fs::read_dir("src/codec").expect("the sources") {
        let entry = entry.expect("an entry");
        if entry.path().is_file() {
            let source = std::fs::read_to_string(entry.path()).expect("text");
            let count = source.matches("fields(|").count() + source.matches("fields(move |").count();
            found.insert(entry.file_name().into_string().expect("UTF-8"), count);
        }
    }
    found.retain(|_, count| *count > 0);
    let compared = BTreeMap::from(COMPARED_ENCODERS.map(|(file, count)| (file.to_owned(), count)));
    assert_eq!(found, compared, "build a record for a new encoder, then count it");
}
