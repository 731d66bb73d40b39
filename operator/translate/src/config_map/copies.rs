//! Names the copies of a `ConfigMap`. Nothing else builds or parses these names.

use crate::text::SHORT_DIGEST_CHARS;

const MAX_NAME_CHARS: usize = 253;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CopyKind {
    /// Has the values that canary pods test. Its ID is a short digest of those.
    Canary,
    /// Has a pending deploy, for the pods of a new template.
    Deploy,
    /// Has an earlier content, for a rollout that the nodes do not run. Its ID is a short digest of that.
    Snapshot,
    /// Has the content and marks of an adopted `ConfigMap`, in case a deployer deletes or replaces it. It has no ID.
    Backup,
}

impl CopyKind {
    const ALL: [Self; 4] = [Self::Canary, Self::Deploy, Self::Snapshot, Self::Backup];

    const fn infix(self) -> &'static str {
        match self {
            Self::Canary => "-canary-",
            Self::Deploy => "-deploy-",
            Self::Snapshot => "-rev-",
            Self::Backup => "-adoption",
        }
    }

    /// Names a copy of `original`, whose name is shortened if both would not fit.
    pub fn name(self, original: &str, id: &str) -> String {
        // A backup shortens it as much as a deploy's copy does.
        let widest = if self == Self::Backup { Self::Deploy } else { self };
        let room = MAX_NAME_CHARS - widest.infix().len() - SHORT_DIGEST_CHARS;
        let prefix: String = original.chars().take(room).collect();
        format!("{}{}{id}", prefix.trim_end_matches('.'), self.infix())
    }

    /// Returns its ID if `name` is that of such a copy of `original`.
    pub fn id_in<'a>(self, original: &str, name: &'a str) -> Option<&'a str> {
        let id = name.strip_prefix(&self.name(original, ""))?;
        let length = if self == Self::Backup { 0 } else { SHORT_DIGEST_CHARS };
        (id.len() == length && id.bytes().all(|byte| byte.is_ascii_hexdigit())).then_some(id)
    }

    pub fn is_copy(self, original: &str, name: &str) -> bool {
        self.id_in(original, name).is_some()
    }

    /// If `name` is that of a copy, returns its kind, and as much of its original's name as it holds.
    pub fn parse(name: &str) -> Option<(Self, &str)> {
        Self::ALL.into_iter().find_map(|kind| {
            let (original, _) = name.rsplit_once(kind.infix())?;
            kind.is_copy(original, name).then_some((kind, original))
        })
    }

    pub fn of(name: &str) -> Option<Self> {
        Self::parse(name).map(|(kind, _)| kind)
    }
}

/// Whether `name` is that of a copy which admission gives to pods instead of `original`.
pub fn stands_in_for(original: &str, name: &str) -> bool {
    CopyKind::Canary.is_copy(original, name) || CopyKind::Deploy.is_copy(original, name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_copies_are_parsed_and_no_others() {
        for (name, kind) in [
            ("web-canary-0123456789ab", Some(CopyKind::Canary)),
            ("web-deploy-0123456789ab", Some(CopyKind::Deploy)),
            ("web-rev-0123456789ab", Some(CopyKind::Snapshot)),
            ("web-adoption", Some(CopyKind::Backup)),
            ("web-canary-eu", None),
            ("web-deploy-0123abcd", None),
            ("web-adoptions", None),
        ] {
            assert_eq!(CopyKind::parse(name), kind.map(|kind| (kind, "web")), "{name}");
        }
    }

    #[test]
    fn long_name_is_shortened_as_in_every_release() {
        let original = "a".repeat(MAX_NAME_CHARS);
        let lengths = CopyKind::ALL.map(|kind| kind.name(&original, "").len() - kind.infix().len());
        assert_eq!(lengths, [233, 233, 236, 233]);
        assert!(CopyKind::Canary.is_copy(&original, &CopyKind::Canary.name(&original, "0123456789ab")));
    }
}
