//! Canonical JSON: RFC 8785 over I-JSON (RFC 7493).
//!
//! Stored digests depend on these exact bytes. An RFC 8785 library would round the 64-bit integers that they keep.

mod one_pass;
mod rewrite;

use serde::Serialize;
use serde_json::value::RawValue;

use self::rewrite::rewrite;
use crate::json::JsonParseError;

pub(crate) const MAX_DEPTH: usize = 64;
/// Longer malformed text is not parsed into a tree to explain its error; that takes up to 100 times its size.
const MAX_EXPLAINED_BYTES: usize = 128 << 10;

#[derive(Debug)]
pub(crate) enum Error {
    Malformed(String),
    InexactNumber(String),
    DuplicateMember(String),
    TooDeep,
}

/// Serializes one of Confman's own types as canonical JSON. Integers that a double would round keep all their digits,
/// so that any number a client sends has a digest.
///
/// # Panics
/// If the type does not serialise to I-JSON. That is a bug in the type, which its first test catches.
pub fn canonical_json(value: &impl Serialize) -> String {
    one_pass::try_serialize(value).unwrap_or_else(|| serialize_and_rewrite(value))
}

/// Lends `read` the bytes of [`canonical_json`], usually without allocating.
pub(crate) fn read_canonical_json<T>(value: &impl Serialize, read: impl Fn(&[u8]) -> T) -> T {
    one_pass::try_read(value, &read).unwrap_or_else(|| read(serialize_and_rewrite(value).as_bytes()))
}

/// The slow path, which takes any I-JSON.
fn serialize_and_rewrite(value: &impl Serialize) -> String {
    let text = serde_json::to_string(value).expect("our own types serialise");
    let canonical = rewrite(&text, write_internal_number).expect("serde_json writes JSON");
    canonical.expect("our own types are I-JSON")
}

/// Canonicalizes externally supplied JSON text. Rejects numbers that a double cannot represent.
pub(crate) fn canonicalize(text: &str) -> Result<String, Error> {
    canonicalize_with(text, write_number)
}

/// Canonicalizes a schema, whose numeric bounds may be numbers that are not allowed in values.
pub(crate) fn canonicalize_schema(text: &str) -> Result<String, Error> {
    canonicalize_with(text, write_schema_number)
}

/// Whether `text` has a canonical form in which no number is rounded.
pub(crate) fn has_exact_canonical_form(text: &str) -> bool {
    let check: NumberWriter = |raw, _| match nearest_double(raw)? {
        nearest if normalize_decimal(&nearest) == normalize_decimal(raw) => Ok(()),
        nearest => Err(Error::InexactNumber(nearest)),
    };
    canonicalize_with(text, check).is_ok()
}

/// Writes a number of a schema: a 64-bit integer keeps its digits, and any other number becomes the nearest double.
fn write_schema_number(raw: &str, out: &mut String) -> Result<(), Error> {
    let nearest = nearest_double(raw)?;
    let is_integer = raw.parse::<u64>().is_ok() || raw.parse::<i64>().is_ok();
    let keeps_digits = is_integer && normalize_decimal(raw) != normalize_decimal(&nearest);
    out.push_str(if keeps_digits { raw } else { &nearest });
    Ok(())
}

fn nearest_double(raw: &str) -> Result<String, Error> {
    let double = raw.parse::<f64>().ok().filter(|double| double.is_finite());
    let double = double.ok_or_else(|| Error::InexactNumber(raw.chars().take(64).collect()))?;
    Ok(ryu_js::Buffer::new().format_finite(double).to_owned())
}

fn canonicalize_with(text: &str, number_writer: NumberWriter) -> Result<String, Error> {
    rewrite(text, number_writer).map_err(|error| match error {
        JsonParseError::TooDeep => Error::TooDeep,
        // Reparse with `serde_json` to locate the error. `RawValue` does not decode the escapes in strings.
        JsonParseError::Malformed => Error::Malformed(match serde_json::from_str::<&RawValue>(text) {
            Err(error) if text.len() > MAX_EXPLAINED_BYTES => error.to_string(),
            // A full parse names more causes, such as a trailing comma.
            Err(error) => serde_json::from_str::<serde_json::Value>(text)
                .err()
                .unwrap_or(error)
                .to_string(),
            Ok(_) => "an escape in a string stands for no character".to_owned(),
        }),
    })?
}

type NumberWriter = fn(&str, &mut String) -> Result<(), Error>;

/// Writes a number of one of Confman's own types. An unsigned 64-bit integer keeps all its digits.
fn write_internal_number(raw: &str, out: &mut String) -> Result<(), Error> {
    match raw.parse::<u64>() {
        Ok(_) => out.push_str(raw),
        Err(_) => write_number(raw, out)?,
    }
    Ok(())
}

fn write_number(raw: &str, out: &mut String) -> Result<(), Error> {
    let inexact = || Error::InexactNumber(raw.chars().take(64).collect());
    let double: f64 = raw.parse().map_err(|_| inexact())?;
    if !double.is_finite() {
        return Err(inexact());
    }
    let mut buffer = ryu_js::Buffer::new();
    let canonical = buffer.format_finite(double);
    if normalize_decimal(raw) != normalize_decimal(canonical) && !is_printed_double(raw, double) {
        return Err(inexact());
    }
    out.push_str(canonical);
    Ok(())
}

/// Returns whether `raw` is a fraction printed from a double, with up to 17 significant digits: `0.10000000000000001`
/// is `0.1`. Rounding it changes no digit before the point.
fn is_printed_double(raw: &str, double: f64) -> bool {
    let is_short_fraction =
        normalize_decimal(raw).is_some_and(|(_, digits, exponent)| digits.len() <= 17 && exponent < 0);
    is_short_fraction && double.is_normal() && double.fract() != 0.0 && double.abs() < 1e15
}

/// Sign, significant digits and exponent of a JSON number, so that equal decimal values compare equal.
fn normalize_decimal(text: &str) -> Option<(bool, String, i64)> {
    let (negative, text) = text.strip_prefix('-').map_or((false, text), |rest| (true, rest));
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let digits = format!("{whole}{fraction}");
    let trimmed = digits.trim_end_matches('0');
    let significant = trimmed.trim_start_matches('0');
    if significant.is_empty() {
        return Some((false, String::new(), 0));
    }
    let exponent: i64 = exponent.parse().ok()?;
    let dropped = i64::try_from(digits.len() - trimmed.len()).ok()?;
    let fraction = i64::try_from(fraction.len()).ok()?;
    Some((
        negative,
        significant.to_owned(),
        exponent.checked_add(dropped)?.checked_sub(fraction)?,
    ))
}
