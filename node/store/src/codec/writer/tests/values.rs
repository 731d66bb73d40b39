//! Supplies the field values of a record, for each case that an encoder must get right.

use confman_core::digest::Digest;
use confman_core::ids::{ConfigKey, LogPosition, NamespacePath, RequestId, Timestamp};
use confman_core::principal::{Principal, PrincipalKind};
use confman_core::value::ConfigValue;
use confman_store_samples as samples;

/// The most alternatives that any record chooses from.
const ARMS: usize = 4;
/// Numbers start above the tags of the enums in the records, so that they differ from those too.
const HIGHEST_TAG: u8 = 10;
const YEAR_9000_MILLIS: i64 = 221_845_392_000_000;

#[derive(Clone, Copy, Debug)]
enum Size {
    /// Zero or empty, which only an `optional` field writes.
    Empty,
    Small,
    /// The longest varints, and lengths that take several bytes.
    Large,
}

/// Which flags are false, and which options and lists are empty.
#[derive(Clone, Copy, Debug)]
enum Unset {
    Nothing,
    /// Only the one at this position, which tells it from the other flags.
    One(usize),
    Everything,
}

#[derive(Debug)]
pub(super) struct Values {
    size: Size,
    unset: Unset,
    arm: usize,
    last_number: u8,
    flags: usize,
}

/// Calls `check` once for each case. It must build one record from the values.
pub(super) fn for_each_case(check: impl Fn(&mut Values)) {
    let run = |size, unset, arm| {
        let mut values = Values {
            size,
            unset,
            arm,
            last_number: HIGHEST_TAG,
            flags: 0,
        };
        check(&mut values);
        values.flags
    };
    for arm in 0..ARMS {
        for size in [Size::Empty, Size::Small, Size::Large] {
            run(size, Unset::Everything, arm);
            for position in 0..run(size, Unset::Nothing, arm) {
                run(size, Unset::One(position), arm);
            }
        }
    }
}

impl Values {
    fn distinct(&mut self) -> u8 {
        self.last_number = self.last_number.checked_add(1).expect("a record has fewer fields");
        self.last_number
    }

    /// Returns which of `count` alternatives this case takes.
    pub(super) fn arm(&self, count: usize) -> usize {
        assert!(count <= ARMS, "every alternative needs a case");
        self.arm % count
    }

    pub(super) fn flag(&mut self) -> bool {
        let position = self.flags;
        self.flags += 1;
        match self.unset {
            Unset::Nothing => true,
            Unset::One(unset) => position != unset,
            Unset::Everything => false,
        }
    }

    pub(super) fn optional<T>(&mut self, make: impl FnOnce(&mut Self) -> T) -> Option<T> {
        self.flag().then(|| make(self))
    }

    pub(super) fn list<T, C: FromIterator<T>>(&mut self, make: impl Fn(&mut Self) -> T) -> C {
        let length = if self.flag() { 2 } else { 0 };
        (0..length).map(|_| make(self)).collect()
    }

    fn up_to<N: From<u8> + std::ops::Sub<Output = N>>(&mut self, largest: N) -> N {
        let number = N::from(self.distinct());
        match self.size {
            Size::Empty => N::from(0),
            Size::Small => number,
            Size::Large => largest - number,
        }
    }

    pub(super) fn byte(&mut self) -> u8 {
        self.up_to(u8::MAX)
    }

    pub(super) fn count(&mut self) -> u32 {
        self.up_to(u32::MAX)
    }

    pub(super) fn number(&mut self) -> u64 {
        self.up_to(u64::MAX)
    }

    pub(super) fn time(&mut self) -> Timestamp {
        Timestamp::from_millis(self.up_to(YEAR_9000_MILLIS))
    }

    pub(super) fn text(&mut self) -> String {
        let number = self.distinct();
        match self.size {
            Size::Empty => String::new(),
            Size::Small => format!("größe {number}"),
            Size::Large => format!("{number:0200}"),
        }
    }

    pub(super) fn digest(&mut self) -> Digest {
        Digest::from_bytes([self.byte(); 32])
    }

    pub(super) fn path(&mut self) -> NamespacePath {
        samples::path(&format!("/path-{}", self.distinct()))
    }

    pub(super) fn key(&mut self) -> ConfigKey {
        samples::key(&format!("key-{}", self.distinct()))
    }

    pub(super) fn request_id(&mut self) -> RequestId {
        samples::request_id(&format!("request-{}", self.distinct()))
    }

    pub(super) fn position(&mut self) -> LogPosition {
        LogPosition {
            term: self.number(),
            index: self.number(),
        }
    }

    pub(super) fn principal(&mut self) -> Principal {
        let kinds = [
            PrincipalKind::User,
            PrincipalKind::Group,
            PrincipalKind::ServiceAccount,
            PrincipalKind::ApiKey,
        ];
        Principal {
            kind: kinds[self.arm(kinds.len())],
            realm: self.text().into(),
            name: self.text().into(),
        }
    }

    pub(super) fn value(&mut self) -> ConfigValue {
        let text = self.text();
        let plain = ConfigValue::from_text(&text).expect("a text");
        let value = match self.arm(4) {
            0 => plain.with_keyed_digest("first", self.digest()),
            1 => Ok(plain),
            2 => plain.with_envelope(text.into_bytes(), "second", self.digest()),
            _ => ConfigValue::from_bytes(text.repeat(100).into_bytes()),
        };
        value.expect("a value")
    }
}
