//! The path of a setting.

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

/// Whatever is nested deeper belongs to the place at this depth.
const MAX_DEPTH: usize = 128;

/// A 128-bit FNV-1a hash of a path. Comparing the paths themselves would be quadratic beneath a long heading.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PathId(u128);

impl PathId {
    const ROOT: Self = Self(0x6c62_272e_07bb_0142_62b8_2175_6295_c58d);
    const PRIME: u128 = (1 << 88) + 0x13b;

    /// Joins with a dot, so that `db.url` is the same path as `url` in `db`.
    pub(super) fn join(self, name: &str) -> Self {
        let bytes = std::iter::once(b'.').chain(name.bytes());
        Self(bytes.fold(self.0, |hash, byte| (hash ^ u128::from(byte)).wrapping_mul(Self::PRIME)))
    }
}

/// A setting's path, such as `db.url` or `http > server > location /admin > deny`. The default, which displays as
/// nothing, is the whole value. The order of places is fixed, but not alphabetical.
#[derive(Clone, Default)]
pub struct Place(Option<Arc<Segment>>);

struct Segment {
    parent: Place,
    separator: &'static str,
    name: String,
    depth: usize,
    id: PathId,
    kind: PathId,
}

impl Place {
    /// Returns whether this is the whole value.
    pub const fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// The enclosing block or section; `None` for the whole value.
    pub fn parent(&self) -> Option<&Self> {
        self.0.as_ref().map(|segment| &segment.parent)
    }

    pub(super) fn child(&self, separator: &'static str, name: &str) -> Self {
        self.extend(separator, name, self.kind().join(name))
    }

    /// Singles out one of several items or blocks of the same kind.
    pub(super) fn instance(&self, label: &str) -> Self {
        self.extend("", &format!("[{label}]"), self.kind())
    }

    /// A block such as `location /admin`, whose kind is its first word.
    pub(super) fn block(&self, heading: &str) -> Self {
        let kind = heading.split(' ').next().unwrap_or(heading);
        self.extend(" > ", heading, self.kind().join(kind))
    }

    pub(super) fn id(&self) -> PathId {
        self.0.as_ref().map_or(PathId::ROOT, |segment| segment.id)
    }

    /// Identifies the path without the names and positions of its items and blocks.
    pub(super) fn kind(&self) -> PathId {
        self.0.as_ref().map_or(PathId::ROOT, |segment| segment.kind)
    }

    /// The last part of the path.
    pub(super) fn name(&self) -> &str {
        self.0.as_ref().map_or("", |segment| &segment.name)
    }

    pub(super) fn name_id(&self) -> PathId {
        PathId::ROOT.join(self.name())
    }

    /// The innermost place that encloses both.
    pub(super) fn shared_with(&self, other: &Self) -> Self {
        let (mut one, mut other) = (self, other);
        while one != other {
            if one.depth() < other.depth() {
                std::mem::swap(&mut one, &mut other);
            }
            one = one.parent().unwrap_or(other);
        }
        one.clone()
    }

    fn depth(&self) -> usize {
        self.0.as_ref().map_or(0, |segment| segment.depth)
    }

    fn extend(&self, separator: &'static str, name: &str, kind: PathId) -> Self {
        if self.depth() == MAX_DEPTH {
            return self.clone();
        }
        Self(Some(Arc::new(Segment {
            parent: self.clone(),
            separator: if self.is_empty() { "" } else { separator },
            name: name.to_owned(),
            depth: self.depth() + 1,
            id: self.id().join(name),
            kind,
        })))
    }
}

impl PartialEq for Place {
    fn eq(&self, other: &Self) -> bool {
        self.id() == other.id()
    }
}

impl Eq for Place {}

impl PartialOrd for Place {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Place {
    fn cmp(&self, other: &Self) -> Ordering {
        self.id().cmp(&other.id())
    }
}

impl fmt::Display for Place {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Some(segment) => write!(formatter, "{}{}{}", segment.parent, segment.separator, segment.name),
            None => Ok(()),
        }
    }
}

impl fmt::Debug for Place {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Place({self})")
    }
}
