//! Protobuf conversion for `PutEntry`, the most frequent command.

use confman_core::proposal::{Precondition, PutEntry};

use super::CodecError;
use super::field::{decode_optional, decode_optional_digest, parse_id, required, unknown_variant_error};
use super::proto::PutEntryBody;
use super::verdict::verdict_body;
use super::writer::{Encode, fields};

const EXPECT_ANY: u32 = 1;
const EXPECT_PRESENT: u32 = 2;
const EXPECT_ABSENT: u32 = 3;
const EXPECT_DIGEST: u32 = 4;

pub(super) fn put_entry_body(command: &PutEntry) -> impl Encode {
    let PutEntry {
        actor,
        namespace,
        key,
        value,
        expected,
        verdict,
    } = command;
    let (expected, expected_digest) = match expected {
        Precondition::Any => (EXPECT_ANY, None),
        Precondition::Present => (EXPECT_PRESENT, None),
        Precondition::Absent => (EXPECT_ABSENT, None),
        Precondition::Digest(digest) => (EXPECT_DIGEST, Some(*digest)),
    };
    let verdict = verdict.as_ref().map(verdict_body);
    fields(move |out| {
        out.actor(1, actor);
        out.text(2, namespace.as_str());
        out.text(3, key.as_str());
        out.value(4, Some(value));
        out.optional_digest(5, expected_digest);
        out.number(6, expected);
        out.optional_message(7, verdict.as_ref());
    })
}

impl TryFrom<PutEntryBody> for PutEntry {
    type Error = CodecError;
    fn try_from(body: PutEntryBody) -> Result<Self, CodecError> {
        let expected_digest = decode_optional_digest(body.expected_digest.as_deref(), "put.expectedDigest")?;
        let expected = match body.expected {
            EXPECT_ANY => Precondition::Any,
            EXPECT_PRESENT => Precondition::Present,
            EXPECT_ABSENT => Precondition::Absent,
            EXPECT_DIGEST => Precondition::Digest(required(expected_digest, "put.expectedDigest")?),
            found => return Err(unknown_variant_error("precondition", found)),
        };
        Ok(Self {
            actor: required(body.actor, "put.actor")?.try_into()?,
            namespace: parse_id(&body.namespace, "put.namespace")?,
            key: parse_id(&body.key, "put.key")?,
            value: required(body.value, "put.value")?.try_into()?,
            expected,
            verdict: decode_optional(body.verdict)?,
        })
    }
}
