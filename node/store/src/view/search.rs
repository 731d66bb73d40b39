//! Finds the live values that may contain a text, without decoding the others.

use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};

use super::SnapshotView;
use super::listing::{Page, PageBudget, RangeScan};
use super::rows::{RowSource as _, config_key_from_row};
use crate::codec::HEADER_BYTES;
use crate::generation::{ReadError, decode_row};
use crate::keys::{self, Family};

impl SnapshotView<'_> {
    /// Scans the live versions of `namespace` in key order, until `budget` is used up. Returns all those whose key or
    /// value satisfies `may_match`, and some others, so the caller must check each.
    pub fn scan_candidates(
        &self,
        namespace: &NamespacePath,
        after: Option<&ConfigKey>,
        may_match: impl Fn(&str) -> bool,
        mut budget: PageBudget,
    ) -> Result<Page<Version, ConfigKey>, ReadError> {
        let has_text = |bytes: &[u8]| may_match(&String::from_utf8_lossy(bytes));
        let prefix = keys::live_values_prefix(namespace, "");
        let key_start = prefix.len();
        let scan = RangeScan::for_prefix(Family::State, prefix)
            .starting_after(after.map(|key| keys::live_value_key(namespace, key)));
        let (mut items, mut last_row) = (Vec::new(), Vec::new());
        let more = self.scan(scan, &mut budget, |row_key, bytes| {
            last_row = row_key.to_vec();
            if !has_text(&row_key[key_start..]) && inline_value(bytes).is_some_and(|value| !has_text(value)) {
                return Ok(bytes.len());
            }
            let key = config_key_from_row(namespace, row_key)?;
            let version = self.resolve_live_row(namespace, &key, decode_row(row_key, bytes)?)?;
            let size = version.value.as_ref().map_or(0, |value| value.canonical_bytes().len());
            items.push(version);
            Ok(bytes.len().max(size))
        })?;
        let next = more.then(|| config_key_from_row(namespace, &last_row)).transpose();
        let next = self.0.raise_fault_if_corrupt(next)?;
        Ok(Page { items, next })
    }
}

/// Borrows `inline.value.canonical` from an encoded `LiveRowBody`. Returns `None` if only decoding can tell the value.
fn inline_value(row: &[u8]) -> Option<&[u8]> {
    let version = bytes_field(row.get(HEADER_BYTES..)?, 1)?;
    bytes_field(bytes_field(version, 4)?, 2)
}

/// Borrows the length-delimited field `number` of a protobuf `message`. Returns `None` if it is absent, or follows a
/// field with a tag of several bytes or a fixed-width type.
fn bytes_field(mut message: &[u8], number: u8) -> Option<&[u8]> {
    const VARINT: u8 = 0;
    const LENGTH_DELIMITED: u8 = 2;
    loop {
        let (tag, varint, rest) = match message {
            [tag @ 0..0x80, short @ 0..0x80, rest @ ..] => (*tag, usize::from(*short), rest),
            [tag @ 0..0x80, rest @ ..] => {
                let mut rest = rest;
                (*tag, prost::decode_length_delimiter(&mut rest).ok()?, rest)
            }
            _ => return None,
        };
        message = match tag & 7 {
            VARINT => rest,
            LENGTH_DELIMITED if tag >> 3 == number => return rest.get(..varint),
            LENGTH_DELIMITED => rest.get(varint..)?,
            _ => return None,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::{LiveRow, encode};

    #[test]
    fn inline_value_is_read_from_encoded_row() {
        for (number, text) in [(1, "v".to_owned()), (300, "long".repeat(100))] {
            let version = confman_store_samples::version("/a", "key", number, &text);
            let row = encode(&LiveRow::Inline(Box::new(version)));
            assert_eq!(inline_value(&row), Some(text.as_bytes()));
        }
        assert_eq!(inline_value(&encode(&LiveRow::Stored(7))), None);
    }
}
