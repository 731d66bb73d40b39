//! `Period`: a duration in whole seconds, written like `1h30m`.
//!
//! Log entries and digests contain periods, so no library decides what parses or how it is written.

use std::fmt;

use serde::{Deserialize, Serialize, Serializer};

use super::{IdError, Timestamp, format_error};

const UNITS: [(char, u32); 4] = [('d', 86_400), ('h', 3_600), ('m', 60), ('s', 1)];

/// A duration in whole seconds. A day is always 24 hours.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize)]
#[serde(try_from = "String")]
pub struct Period(u32);

impl Period {
    pub const ZERO: Self = Self(0);

    pub const fn from_secs(seconds: u32) -> Self {
        Self(seconds)
    }

    pub const fn as_secs(self) -> u32 {
        self.0
    }

    /// Parses whole numbers with the units `d`, `h`, `m` and `s`.
    pub fn parse(text: &str) -> Result<Self, IdError> {
        let seconds = text
            .split_inclusive(|c: char| !c.is_ascii_digit())
            .try_fold(0_u32, |sum, part| {
                let (digits, unit) = UNITS
                    .iter()
                    .find_map(|(name, unit)| Some((part.strip_suffix(*name)?, *unit)))?;
                sum.checked_add(digits.parse::<u32>().ok()?.checked_mul(unit)?)
            });
        let invalid = || {
            format_error(
                "duration",
                text,
                "whole numbers with the units d, h, m or s, such as 90s or 1h30m",
            )
        };
        seconds.filter(|_| !text.is_empty()).map(Self).ok_or_else(invalid)
    }

    /// The time at which this period ends if it begins at `start`.
    pub fn end_from(self, start: Timestamp) -> Timestamp {
        Timestamp::from_millis(start.as_millis() + i64::from(self.0) * 1000)
    }
}

/// Writes the canonical form, which digests depend on: largest unit first, without zero parts.
impl fmt::Display for Period {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0 == 0 {
            return formatter.write_str("0s");
        }
        let mut left = self.0;
        for (name, unit) in UNITS {
            if left >= unit {
                write!(formatter, "{}{name}", left / unit)?;
                left %= unit;
            }
        }
        Ok(())
    }
}

impl Serialize for Period {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl TryFrom<String> for Period {
    type Error = IdError;
    fn try_from(text: String) -> Result<Self, IdError> {
        Self::parse(&text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equivalent_periods_share_canonical_form() {
        for (given, canonical) in [("0m", "0s"), ("90m", "1h30m"), ("1h0m0s", "1h"), ("1s168h", "7d1s")] {
            assert_eq!(Period::parse(given).map(|it| it.to_string()).as_deref(), Ok(canonical));
        }
    }

    #[test]
    fn malformed_periods_are_rejected() {
        for text in [
            "", "1", "h", "1.5h", "-1h", "+1h", "1H", "1h 30m", "500ms", "1w", "99999d", "１h",
        ] {
            assert!(Period::parse(text).is_err(), "{text:?}");
        }
    }
}
