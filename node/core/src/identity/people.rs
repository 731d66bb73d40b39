//! Decides whether a login counts as a person, and so may review. If it does not, explains which setting would fix
//! that.

use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::fmt;

use serde_json::json;

use super::certificates::is_certificate_pattern;
use super::names::{self, AssumedRole};
use super::{ANONYMOUS_REALM, CERTIFICATE_REALM, Identity, IssuerSubjects, Preset, glob_matches, is_spiffe_subject};
use crate::principal::{Actor, KUBERNETES_REALM, Principal, PrincipalKind};
use crate::text::{SmolStr, ToSmolStr as _};

/// The default of `humans.include`.
pub(super) const ALL_USERS: &str = "user:*";

/// Why a login does not count as a person. The `Display` text says how to fix that.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NonPersonReason {
    /// A service account, API key or known workload identity.
    Machine,
    /// An admin credential that an installer hands out.
    SharedAdmin,
    MachineIssuer,
    /// The login matches this pattern of `humans.exclude`.
    Excluded(String),
    /// A session of this AWS role, which `awsRoles` does not list.
    UntrustedRole(String),
    /// A session of a trusted AWS role whose name a tool generated.
    GeneratedSession,
    /// `humans.include` does not match this subject.
    NotIncluded(Principal),
    /// Both people and machines can have such a name or a client certificate, and `humans.include` has no explicit rule for it.
    Ambiguous {
        subject: Principal,
        /// Whether `humans.include` has the default pattern, which a new list must repeat.
        has_default: bool,
    },
    /// An EKS user name that is not the ARN of a session, and that has no explicit rule.
    CustomName(Principal),
}

/// The user that `username` stands for if it is a session of a trusted AWS role.
pub fn aws_session_user(username: &str) -> Option<Principal> {
    AssumedRole::parse(username).map(|session| Principal::user(&session.user_name()))
}

impl fmt::Display for NonPersonReason {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        const ADD_TO_IDENTITY_HINT: &str = "add to spec.identity of the ConfmanCluster:";
        match self {
            Self::Machine => write!(formatter, "it is a machine identity; log in with a personal account"),
            Self::SharedAdmin => write!(
                formatter,
                "it is a shared admin credential; log in with a personal account"
            ),
            Self::MachineIssuer => write!(formatter, "its issuer only authenticates machines"),
            Self::Excluded(pattern) => write!(formatter, "it matches {} in identity.humans.exclude", json!(pattern)),

            Self::UntrustedRole(role) => write!(
                formatter,
                "whoever assumes an AWS role can choose the session name. If the role's trust policy enforces the user's name, \
                 {ADD_TO_IDENTITY_HINT} awsRoles: [{}]",
                json!(role)
            ),
            Self::GeneratedSession => write!(
                formatter,
                "a tool generated its AWS session name; remove --role-arn from the kubeconfig, or set role_session_name in the AWS profile"
            ),

            Self::NotIncluded(subject) => write!(
                formatter,
                "identity.humans.include does not match it. If it is a person, {ADD_TO_IDENTITY_HINT} humans: {{include: [{}]}}",
                json!(subject)
            ),
            Self::Ambiguous { subject, has_default } if subject.realm == CERTIFICATE_REALM => write!(
                formatter,
                "a client certificate is a machine unless a rule names it or its organisation. To count it as a \
                 person, {ADD_TO_IDENTITY_HINT} humans: {{include: [{}{}]}}",
                if *has_default { "\"user:*\", " } else { "" },
                json!(subject)
            ),
            Self::Ambiguous { subject, has_default } => write!(
                formatter,
                "machines can have such names too. If it is a person, {ADD_TO_IDENTITY_HINT} humans: {{include: [{}{}]}} (or a group that only \
                 has people, as \"group:NAME\")",
                if *has_default { "\"user:*\", " } else { "" },
                json!(subject)
            ),
            Self::CustomName(subject) => write!(
                formatter,
                "on EKS, a person is the session name of a trusted role, with - in place of @. Do not include a name that an access \
                 entry builds from {{{{SessionName}}}}, which the caller chooses. If the name is fixed, {ADD_TO_IDENTITY_HINT} humans: {{include: \
                 [\"user:*\", {}]}}",
                json!(subject)
            ),
        }
    }
}

impl Identity {
    /// Resolves a login to its person through aliases and trusted AWS sessions. Returns the login itself if neither
    /// applies.
    pub fn resolve_person(&self, login: &Principal) -> Principal {
        self.person_of(login).into_owned()
    }

    /// Like [`Self::resolve_person`], without a copy.
    pub(super) fn person_of<'a>(&'a self, login: &'a Principal) -> Cow<'a, Principal> {
        let login = self.session_user(login).map_or(Cow::Borrowed(login), Cow::Owned);
        self.aliases.get(&login).map_or(login, Cow::Borrowed)
    }

    /// Resolves the actor's principal like `resolve_person`, keeping its groups and address. A trusted AWS session
    /// keeps its ARN among the groups, so that roles granted to the ARN still apply.
    pub fn resolve_actor(&self, actor: &Actor) -> Actor {
        let mut groups = actor.groups.clone();
        groups.extend(self.session_user(&actor.principal).map(|_| actor.principal.clone()));
        Actor {
            principal: self.resolve_person(&actor.principal),
            groups,
            ip: actor.ip.clone(),
        }
    }

    /// The user named by a session of a trusted AWS role.
    pub(super) fn session_user(&self, login: &Principal) -> Option<Principal> {
        let session = self.preset.and_then(|_| assumed_role(login))?;
        (self.trusts_role(&session) && session.has_personal_name()).then(|| Principal::user(&session.user_name()))
    }

    fn trusted_roles(&self) -> impl Iterator<Item = &str> {
        let preset = (self.preset == Some(Preset::Eks)).then_some(names::IDENTITY_CENTER_ROLES);
        self.aws_roles.iter().map(String::as_str).chain(preset)
    }

    fn trusts_role(&self, session: &AssumedRole<'_>) -> bool {
        self.trusted_roles().any(|pattern| glob_matches(pattern, &session.role))
    }

    /// True if `login` counts as a person by its name alone.
    pub fn is_human(&self, login: &Principal) -> bool {
        self.check_person(login, &BTreeSet::new()).is_ok()
    }

    /// True if `login`, a member of `groups`, is known to be a machine. A user who merely may not review is none: that
    /// can be a contractor, or a person with an ambiguous name.
    pub fn is_machine(&self, login: &Principal, groups: &BTreeSet<Principal>) -> bool {
        self.check_person(login, groups).is_err_and(|reason| {
            let is_certain = matches!(
                reason,
                NonPersonReason::Machine | NonPersonReason::MachineIssuer | NonPersonReason::Excluded(_)
            );
            is_certain || login.realm == CERTIFICATE_REALM
        })
    }

    /// Checks that `login`, a member of `groups`, counts as a person and so may review.
    pub fn check_person(&self, login: &Principal, groups: &BTreeSet<Principal>) -> Result<(), NonPersonReason> {
        if groups.iter().any(is_spiffe_subject) {
            return Err(NonPersonReason::Machine);
        }
        if self.is_owner(login) {
            return Ok(());
        }

        let person = self.person_of(login);
        let is_strict = self.has_strict_rules() && !self.is_kept(login, groups);
        let preset = self.preset.or(is_strict.then_some(Preset::Generic));
        if let Some(session) = preset.and_then(|_| assumed_role(login)) {
            if !self.trusts_role(&session) {
                return Err(NonPersonReason::UntrustedRole(session.role));
            }
            if !session.has_personal_name() {
                return Err(NonPersonReason::GeneratedSession);
            }
        }

        self.check_name_can_be_person(&person, preset)?;
        if preset.is_some() && *person != *login {
            self.check_name_can_be_person(login, preset)?;
        }

        // Only users get this far, so the default pattern needs no text to match.
        let subject = OnceCell::<SmolStr>::new();
        let matches = |pattern: &&String| {
            pattern.as_str() == ALL_USERS || glob_matches(pattern, subject.get_or_init(|| person.to_smolstr()))
        };
        if let Some(pattern) = self.humans.exclude.iter().find(matches) {
            return Err(NonPersonReason::Excluded(pattern.clone()));
        }

        if groups.iter().any(|group| self.includes_group(group)) {
            return Ok(());
        }
        let included = || self.humans.include.iter().filter(matches);
        if included().next().is_none() {
            return Err(NonPersonReason::NotIncluded(person.into_owned()));
        }

        // Accept the name unless it is ambiguous and no explicit rule covers it. An alias or a trusted AWS role counts
        // as an explicit rule.
        let is_unnamed_certificate =
            is_strict && login.realm == CERTIFICATE_REALM && !included().any(|pattern| is_certificate_pattern(pattern));
        let needs_rule = is_unnamed_certificate || preset.is_some_and(|preset| is_ambiguous(preset, login));
        if *person != *login || !needs_rule || included().any(|pattern| is_explicit_pattern(pattern)) {
            return Ok(());
        }

        if self.preset == Some(Preset::Eks) && login.realm == KUBERNETES_REALM && !login.name.starts_with("arn:") {
            return Err(NonPersonReason::CustomName(person.into_owned()));
        }
        Err(NonPersonReason::Ambiguous {
            subject: person.into_owned(),
            has_default: self.humans.include.iter().any(|pattern| pattern == ALL_USERS),
        })
    }

    /// Rejects names that no setting can turn into a person.
    fn check_name_can_be_person(&self, user: &Principal, preset: Option<Preset>) -> Result<(), NonPersonReason> {
        let is_system = user.realm == KUBERNETES_REALM && user.name.starts_with("system:");
        if user.kind != PrincipalKind::User || user.realm == ANONYMOUS_REALM || is_system {
            return Err(NonPersonReason::Machine);
        }
        let has_preset = preset.is_some();
        let mut issuers = self.issuers.iter().filter(|issuer| issuer.realm == user.realm);
        if issuers.any(|issuer| {
            issuer.subjects == IssuerSubjects::Machines
                || (has_preset && issuer.subjects == IssuerSubjects::People && names::is_ci_issuer(&issuer.url))
        }) {
            return Err(NonPersonReason::MachineIssuer);
        }
        if has_preset && names::is_shared_admin(&user.name) {
            return Err(NonPersonReason::SharedAdmin);
        }
        // Only the API server's authenticator verifies the ARN of a session.
        let is_foreign_session = user.realm != KUBERNETES_REALM && AssumedRole::parse(&user.name).is_some();
        if has_preset && (names::is_machine(&user.name) || is_foreign_session) {
            return Err(NonPersonReason::Machine);
        }
        Ok(())
    }

    fn includes_group(&self, group: &Principal) -> bool {
        let mut patterns = self.humans.group_patterns();
        patterns.any(|pattern| glob_matches(pattern, &group.to_string()))
    }

    /// The subset of `groups` that can make their members people: those in `humans.include`, and the kept admins.
    pub(crate) fn people_groups<'a>(&'a self, groups: &'a BTreeSet<Principal>) -> impl Iterator<Item = &'a Principal> {
        groups
            .iter()
            .filter(move |group| self.includes_group(group) || self.rules.kept_admins.contains(*group))
    }

    /// Returns whether the role subject could be a person, either by its name or through a group, alias or AWS session
    /// that is only known at login.
    pub fn may_be_human(&self, subject: &Principal) -> bool {
        let has_group_rule = self.humans.group_patterns().next().is_some();
        let may_contain = |kept: &&Principal| kept.kind == PrincipalKind::Group && kept.realm == subject.realm;
        let kept_groups: BTreeSet<Principal> = self.rules.kept_admins.iter().filter(may_contain).cloned().collect();
        match self.check_person(subject, &kept_groups) {
            Ok(()) => true,
            Err(NonPersonReason::NotIncluded(_)) => has_group_rule,
            Err(NonPersonReason::Ambiguous { .. } | NonPersonReason::CustomName(_)) => {
                let is_session = subject.realm == KUBERNETES_REALM
                    && names::is_session_name(&subject.name)
                    && !subject.name.contains('@');
                has_group_rule
                    || (is_session && self.trusted_roles().next().is_some())
                    || self.aliases.values().any(|person| person == subject)
            }
            Err(_) => false,
        }
    }

    /// Explains, in a sentence, why the first user or group among `subjects` that cannot be a person is not one.
    pub fn explain_non_person<'a>(&self, subjects: impl IntoIterator<Item = &'a Principal>) -> Option<String> {
        let reason_against = |subject: &Principal| match subject.kind {
            PrincipalKind::User if !self.may_be_human(subject) => self.check_person(subject, &BTreeSet::new()).err(),
            PrincipalKind::Group if !self.may_have_people(subject) => Some(NonPersonReason::Ambiguous {
                subject: subject.clone(),
                has_default: self.humans.include.iter().any(|pattern| pattern == ALL_USERS),
            }),
            PrincipalKind::User | PrincipalKind::Group | PrincipalKind::ServiceAccount | PrincipalKind::ApiKey => None,
        };
        let mut subjects = subjects.into_iter();
        subjects.find_map(|subject| Some(format!("{subject} is not a person: {}", reason_against(subject)?)))
    }
}

fn assumed_role(login: &Principal) -> Option<AssumedRole<'_>> {
    let applies = login.kind == PrincipalKind::User && login.realm == KUBERNETES_REALM;
    applies.then(|| AssumedRole::parse(&login.name)).flatten()
}

fn is_ambiguous(preset: Preset, login: &Principal) -> bool {
    names::is_ambiguous(&login.name) || (login.realm == KUBERNETES_REALM && !names::is_person_name(preset, &login.name))
}

/// Returns whether a pattern constrains the name, unlike `user:*` and `user:REALM/*`.
fn is_explicit_pattern(pattern: &str) -> bool {
    let subject = pattern.strip_prefix("user:").unwrap_or(pattern);
    let name = subject.split_once('/').map_or(subject, |(_, name)| name);
    name.chars().any(|letter| letter != '*')
}

#[cfg(test)]
mod tests;
