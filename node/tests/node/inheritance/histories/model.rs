//! A reference model of namespaces, keys and the documented inheritance rules, independent of the product's
//! implementation.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use serde_json::Value;

use super::action::{Person, ROOT_ADMINS, subject};

pub(super) type Path = &'static str;
pub(super) type Key = &'static str;
/// A duration, or the time since the history began.
pub(super) type Seconds = i64;

/// Ancestors come before their descendants. A namespace that does not exist leaves a gap.
pub(super) const PATHS: [Path; 7] = ["/", "/a", "/a/b", "/a/b/c", "/a/b/c/d", "/a/e", "/a/e/f"];
pub(super) const KEYS: [Key; 3] = ["x", "y", "z"];

pub(super) fn is_within(path: Path, ancestor: Path) -> bool {
    let rest = path.strip_prefix(ancestor);
    ancestor == "/" || rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

#[derive(Debug)]
pub(super) struct Namespace {
    pub(super) governance: Value,
    pub(super) schema: Option<Value>,
    pub(super) created_at: Seconds,
    /// The freeze's start and end time.
    pub(super) freeze: Option<(Seconds, Seconds)>,
    pub(super) max_undo_window: Option<Seconds>,
}

/// The last version of a key.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Entry {
    pub(super) version: u64,
    pub(super) value: Option<i64>,
    pub(super) is_encrypted: bool,
    pub(super) is_final: bool,
}

/// A value in an effective view.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct EffectiveValue {
    pub(super) value: i64,
    pub(super) origin: Path,
    pub(super) is_encrypted: bool,
}

pub(super) type View = BTreeMap<Key, EffectiveValue>;

#[derive(Clone, Debug, Default)]
pub(super) struct State {
    pub(super) namespaces: BTreeMap<Path, Rc<Namespace>>,
    /// The namespaces with `inherit: false`.
    pub(super) isolated: Vec<Path>,
    pub(super) entries: BTreeMap<(Path, Key), Entry>,
}

/// The workflow that applies in a namespace.
#[derive(Debug)]
pub(super) struct Policy {
    pub(super) requires_approval: bool,
    pub(super) min_approvers: usize,
    pub(super) has_instant_rollback: bool,
    pub(super) is_protected: bool,
    pub(super) max_undo_window: Seconds,
}

impl State {
    pub(super) fn exists(&self, path: Path) -> bool {
        self.namespaces.contains_key(path)
    }

    pub(super) fn entry(&self, path: Path, key: Key) -> Entry {
        self.entries.get(&(path, key)).copied().unwrap_or_default()
    }

    /// The existing namespaces at and above `path`, from the root down.
    fn ancestry(&self, path: Path) -> impl Iterator<Item = (Path, &Namespace)> {
        let all = self.namespaces.iter().map(|(path, namespace)| (*path, &**namespace));
        all.filter(move |(above, _)| is_within(path, above))
    }

    pub(super) fn parent(&self, path: Path) -> Path {
        let above = self.ancestry(path).filter(|(above, _)| *above != path);
        above.last().map_or("/", |(above, _)| above)
    }

    /// Returns the ancestors, including `path`, whose values, schemas and roles `path` inherits.
    fn sources(&self, path: Path) -> impl Iterator<Item = (Path, &Namespace)> {
        let cut = self.isolated.iter().filter(|cut| is_within(path, cut)).max();
        let top = cut.copied().unwrap_or("/");
        self.ancestry(path).filter(move |(source, _)| is_within(source, top))
    }

    pub(super) fn inherits(&self, descendant: Path, path: Path) -> bool {
        self.exists(descendant) && self.sources(descendant).any(|(source, _)| source == path)
    }

    pub(super) fn effective_value(&self, path: Path, key: Key) -> Option<EffectiveValue> {
        let mut effective = None;
        for (origin, _) in self.sources(path).filter(|_| self.exists(path)) {
            let entry = self.entry(origin, key);
            let Some(value) = entry.value else { continue };
            effective = Some(EffectiveValue {
                value,
                origin,
                is_encrypted: entry.is_encrypted,
            });
            if entry.is_final {
                break;
            }
        }
        effective
    }

    pub(super) fn value(&self, path: Path, key: Key) -> Option<i64> {
        self.effective_value(path, key).map(|effective| effective.value)
    }

    /// Returns the effective value that `path` would have without its own.
    pub(super) fn inherited_value(&self, path: Path, key: Key) -> Option<i64> {
        let inherits = path != "/" && !self.isolated.contains(&path);
        inherits.then(|| self.value(self.parent(path), key)).flatten()
    }

    pub(super) fn view(&self, path: Path) -> View {
        let effective = KEYS
            .iter()
            .filter_map(|key| Some((*key, self.effective_value(path, key)?)));
        effective.collect()
    }

    pub(super) fn schemas(&self, path: Path) -> Vec<&Value> {
        let bound = self.sources(path).filter_map(|(_, source)| source.schema.as_ref());
        bound.collect()
    }

    /// True if a schema of `path`, or of a namespace that inherits from it, marks `key` encrypted.
    pub(super) fn is_secret(&self, path: Path, key: Key) -> bool {
        let descendants = self.namespaces.keys();
        descendants
            .filter(|descendant| self.inherits(descendant, path))
            .flat_map(|descendant| self.schemas(descendant))
            .any(|schema| schema["properties"][key]["x-confman-encrypted"] == true)
    }

    pub(super) fn is_frozen(&self, path: Path, now: Seconds) -> bool {
        let mut freezes = self.ancestry(path).filter_map(|(_, namespace)| namespace.freeze);
        freezes.any(|(from, until)| (from..until).contains(&now))
    }

    /// Whether `people` could lift every freeze of `path`: each takes two admins, one of them an admin of the parent.
    pub(super) fn could_lift_freezes(&self, people: &BTreeSet<Person>, path: Path, now: Seconds) -> bool {
        let admins = |of: Path| people.iter().filter(|person| self.is_admin(person, of)).count();
        self.ancestry(path).all(|(above, namespace)| {
            let is_frozen = namespace
                .freeze
                .is_some_and(|(from, until)| (from..until).contains(&now));
            !is_frozen || (admins(above) >= 2 && admins(self.parent(above)) >= 1)
        })
    }

    pub(super) fn is_admin(&self, person: Person, path: Path) -> bool {
        let subject = Value::from(subject(person));
        let assigned = self.sources(path);
        let mut admins = assigned.filter_map(|(_, source)| source.governance["roles"]["admin"].as_array());
        ROOT_ADMINS.contains(&person) || admins.any(|admins| admins.contains(&subject))
    }

    pub(super) fn policy(&self, path: Path) -> Policy {
        let all = |field: &'static str| {
            let ancestry = self.ancestry(path);
            ancestry.map(move |(_, namespace)| &namespace.governance["workflow"][field])
        };
        let protection = all("protectInherited").filter_map(Value::as_bool).max();
        let approvers = all("minApprovers").filter_map(Value::as_u64).max().unwrap_or(1);
        let windows = self.ancestry(path).filter_map(|(_, above)| above.max_undo_window);
        Policy {
            requires_approval: all("requireApproval").any(|it| it == true)
                || self.namespaces["/"].governance["workflow"]["requireApproval"] != false,
            min_approvers: usize::try_from(approvers).expect("a small number"),
            has_instant_rollback: all("rollback").any(|it| it == "instant")
                && all("rollback").all(|it| it != "reviewed"),
            is_protected: protection.unwrap_or(true),
            max_undo_window: windows.min().unwrap_or(Seconds::MAX),
        }
    }
}
