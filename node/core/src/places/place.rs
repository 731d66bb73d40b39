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
    pub(super) const ROOT: Self = Self(0x6c62_272e_07bb_0142_62b8_2175_6295_c58d);
    const PRIME: u128 = (1 << 88) + 0x13b;

    /// Joins with a dot, so that `db.url` is the same path as `url` in `db`.
    pub(super) fn join(self, name: &str) -> Self {
        self.extend(std::iter::once(b'.').chain(name.bytes()))
    }

    pub(super) fn followed_by(self, next: Self) -> Self {
        self.extend(next.0.to_le_bytes().into_iter())
    }

    fn extend(self, bytes: impl Iterator<Item = u8>) -> Self {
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
    ids: Ids,
}

#[derive(Clone, Copy)]
struct Ids {
    exact: PathId,
    /// Without the numbers of items and blocks.
    unnumbered: PathId,
    /// Without their names too.
    kind: PathId,
}

impl Ids {
    const ROOT: Self = Self {
        exact: PathId::ROOT,
        unnumbered: PathId::ROOT,
        kind: PathId::ROOT,
    };

    fn join(self, name: &str, kind: PathId) -> Self {
        Self {
            exact: self.exact.join(name),
            unnumbered: self.unnumbered.join(name),
            kind,
        }
    }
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

    /// Stands for the lines that no setting explains.
    pub(super) fn layout() -> Self {
        // No setting has a line break in its name.
        Self::default().extend("", "the layout or comments", Ids::ROOT.join("\n", PathId::ROOT))
    }

    pub(super) fn child(&self, separator: &'static str, name: &str) -> Self {
        self.extend(separator, name, self.ids().join(name, self.kind().join(name)))
    }

    /// Singles out one of several items or blocks of the same kind by its name.
    pub(super) fn instance(&self, label: &str) -> Self {
        let name = format!("[{label}]");
        self.extend("", &name, self.ids().join(&name, self.kind()))
    }

    /// Singles out an item or block that has no name of its own. It is displayed with its `position`, but compared by
    /// its `identity`, which it keeps when it is shifted. The block without one stands for the only block of its kind.
    pub(super) fn numbered(&self, position: usize, identity: Option<usize>) -> Self {
        let exact = identity.map_or(self.id(), |number| self.id().join(&format!("[{number}]")));
        self.extend("", &format!("[{position}]"), Ids { exact, ..self.ids() })
    }

    /// A block such as `location /admin`, whose kind is its first word.
    pub(super) fn block(&self, heading: &str) -> Self {
        let kind = heading.split(' ').next().unwrap_or(heading);
        self.extend(" > ", heading, self.ids().join(heading, self.kind().join(kind)))
    }

    pub(super) fn id(&self) -> PathId {
        self.ids().exact
    }

    /// Identifies the path without the positions of its items and blocks.
    pub(super) fn unnumbered_id(&self) -> PathId {
        self.ids().unnumbered
    }

    /// Identifies the path without the names and positions of its items and blocks.
    pub(super) fn kind(&self) -> PathId {
        self.ids().kind
    }

    fn ids(&self) -> Ids {
        self.0.as_ref().map_or(Ids::ROOT, |segment| segment.ids)
    }

    /// The last part of the path.
    pub(super) fn name(&self) -> &str {
        self.0.as_ref().map_or("", |segment| &segment.name)
    }

    pub(super) fn name_id(&self) -> PathId {
        PathId::ROOT.join(self.name())
    }

    fn depth(&self) -> usize {
        self.0.as_ref().map_or(0, |segment| segment.depth)
    }

    fn extend(&self, separator: &'static str, name: &str, ids: Ids) -> Self {
        if self.depth() == MAX_DEPTH {
            return self.clone();
        }
        Self(Some(Arc::new(Segment {
            parent: self.clone(),
            separator: if self.is_empty() { "" } else { separator },
            name: name.to_owned(),
            depth: self.depth() + 1,
            ids,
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
