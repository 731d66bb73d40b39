//! The logins and paths that exist. The nodes know only names, and this is the truth behind them.

use std::fmt;

/// Publishers write here without review, while the cluster has an owner.
pub(super) const DEV: &str = "/dev";
/// Like `DEV`, but an object declares it, and ann is its admin.
pub(super) const SHOP: &str = "/shop";
/// Always requires approval, and has no admins of its own.
pub(super) const PROD: &str = "/prod";
/// Its admins are ann and amy.
pub(super) const TEAM: &str = "/prod/pay";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Person,
    /// Counts as a person only while it owns the cluster.
    Shared,
    Machine,
}

#[derive(Clone, Copy)]
pub(super) struct Login {
    /// The login and its groups, as a scenario writes them.
    text: &'static str,
    /// The person or machine behind it.
    pub(super) holder: &'static str,
    pub(super) kind: Kind,
    /// Every subject that may give it a role: its own name first, then its groups and the target of its alias.
    pub(super) subjects: &'static [&'static str],
}

impl Login {
    /// Returns whether this is a user of Kubernetes, who can edit objects.
    pub(super) fn can_edit_objects(&self) -> bool {
        !self.text.contains(':')
    }

    pub(super) fn is_of_other_realm(&self) -> bool {
        self.text.starts_with("user:corp/")
    }

    pub(super) fn is_among(&self, subjects: &[&str]) -> bool {
        subjects.iter().any(|subject| self.subjects.contains(subject))
    }
}

impl fmt::Display for Login {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.text)
    }
}

const fn login(kind: Kind, holder: &'static str, text: &'static str, subjects: &'static [&'static str]) -> Login {
    Login {
        text,
        holder,
        kind,
        subjects,
    }
}

pub(super) const ADA: Login = login(Kind::Person, "ada", "ada+ops", &["user:ada", "group:ops"]);
pub(super) const INSTALLER: Login = login(
    Kind::Shared,
    "installer",
    "kubernetes-admin",
    &["user:kubernetes-admin"],
);
pub(super) const BOB: Login = login(Kind::Person, "bob", "bob+ops", &["user:bob", "group:ops"]);
pub(super) const ANN: Login = login(Kind::Person, "ann", "ann", &["user:ann"]);
pub(super) const EVE: Login = login(Kind::Person, "eve", "eve", &["user:eve"]);

/// API keys, each held by its name.
pub(super) const KEYS: [Login; 3] = [
    login(Kind::Machine, "ci-1", "key:ci-1", &["key:ci-1"]),
    login(Kind::Machine, "ci-2", "key:ci-2", &["key:ci-2"]),
    login(Kind::Machine, "ci-3", "key:ci-3", &["key:ci-3"]),
];

/// Ada has a login in each realm, and cleo and dan only in `corp`. Nobody is called bobb, cloe or zoee.
pub(super) const LOGINS: &[Login] = &[
    ADA,
    INSTALLER,
    BOB,
    login(Kind::Person, "zoe", "zoe", &["user:zoe"]),
    login(Kind::Person, "zed", "zed", &["user:zed"]),
    login(Kind::Person, "ada", "user:corp/ada", &["user:corp/ada", "user:ada"]),
    login(Kind::Person, "cleo", "user:corp/cleo", &["user:corp/cleo", "user:cleo"]),
    login(Kind::Person, "dan", "user:corp/dan", &["user:corp/dan"]),
    ANN,
    login(Kind::Person, "amy", "amy", &["user:amy"]),
    EVE,
    login(
        Kind::Machine,
        "bot",
        "serviceaccount:ci/bot+bots",
        &["serviceaccount:ci/bot", "group:bots"],
    ),
    KEYS[0],
    KEYS[1],
    KEYS[2],
];

/// Two people who appear only in the way out.
pub(super) const RESCUERS: &[Login] = &[
    login(Kind::Person, "sam", "sam", &["user:sam"]),
    login(Kind::Person, "sue", "sue", &["user:sue"]),
];
