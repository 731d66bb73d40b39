//! Tells people from machines among the holders of client certificates.
//!
//! A login has its certificate's SPIFFE ID among its groups, as a user. Organisations
//! only ever become groups, so no log entry from before this rule has such a subject, and the rules need no check of the version.

use super::{CERTIFICATE_REALM, Identity};
use crate::principal::{Principal, PrincipalKind};

const SPIFFE_SCHEME: &str = "spiffe://";

/// Returns the subject for a certificate's `uri` if it is a SPIFFE ID. An ID that is no valid name is reduced to its
/// scheme, so that it still marks a machine.
pub fn spiffe_subject(uri: &str) -> Option<Principal> {
    let (scheme, rest) = uri.split_at_checked(SPIFFE_SCHEME.len())?;
    if !scheme.eq_ignore_ascii_case(SPIFFE_SCHEME) {
        return None;
    }
    let subject = certificate_user(&format!("{SPIFFE_SCHEME}{rest}"));
    Some(if subject.round_trips() {
        subject
    } else {
        certificate_user(SPIFFE_SCHEME)
    })
}

/// Returns whether `subject`, one of a login's groups, came from [`spiffe_subject`].
pub fn is_spiffe_subject(subject: &Principal) -> bool {
    subject.kind == PrincipalKind::User && subject.realm == CERTIFICATE_REALM && subject.name.starts_with(SPIFFE_SCHEME)
}

fn certificate_user(name: &str) -> Principal {
    Principal {
        kind: PrincipalKind::User,
        realm: CERTIFICATE_REALM.into(),
        name: name.into(),
    }
}

/// Returns whether a pattern of `humans.include` is about client certificates, as `user:mtls/*` is.
pub(super) fn is_certificate_pattern(pattern: &str) -> bool {
    let subject = pattern.split_once(':').map(|(_, subject)| subject);
    subject
        .and_then(|it| it.split_once('/'))
        .is_some_and(|(realm, _)| realm == CERTIFICATE_REALM)
}

impl Identity {
    /// Returns whether a member of `group` may be a person. In an organisation of certificates, that takes a rule.
    pub(crate) fn may_have_people(&self, group: &Principal) -> bool {
        if group.realm != CERTIFICATE_REALM || !self.has_strict_rules() || self.rules.kept_admins.contains(group) {
            return true;
        }
        let spans_realms = |pattern: &str| pattern.contains(":*") && pattern != "user:*";
        let mut patterns = self.humans.include.iter();
        patterns.any(|pattern| is_certificate_pattern(pattern) || spans_realms(pattern))
            || self.aliases.keys().any(|login| login.realm == CERTIFICATE_REALM)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::identity::NonPersonReason;

    fn including(patterns: &[&str]) -> Identity {
        serde_json::from_value(json!({"preset": "Generic", "humans": {"include": patterns}})).expect("an identity")
    }

    #[test]
    fn spiffe_id_marks_a_machine_but_an_organisation_cannot() {
        let identity = including(&["user:mtls/*"]);
        let check = |group: Principal| identity.check_person(&certificate_user("web"), &[group].into());
        let long = format!("spiffe://corp/{}", "a".repeat(300));
        for uri in ["spiffe://corp/web", "SPIFFE://corp/web", long.as_str()] {
            let subject = spiffe_subject(uri).expect("a SPIFFE ID");
            assert!(subject.round_trips());
            assert_eq!(check(subject), Err(NonPersonReason::Machine));
        }
        assert_eq!(spiffe_subject("https://corp/ada"), None);
        assert_eq!(
            check(Principal::parse("group:mtls/spiffe://corp/web").expect("a group")),
            Ok(())
        );
    }

    #[test]
    fn certificate_is_a_machine_unless_a_rule_names_it() {
        let login = certificate_user("ada@example.com");
        let staff = Principal::parse("group:mtls/staff").expect("a group");
        for (pattern, is_person) in [
            ("user:*", false),
            ("user:corp/*", false),
            ("group:corp/staff", false),
            ("user:mtls/*", true),
            ("user:mtls/ada@example.com", true),
            ("user:*@example.com", true),
            ("group:mtls/staff", true),
        ] {
            let identity = including(&["user:*", pattern]);
            let groups = [staff.clone()].into();
            assert_eq!(identity.check_person(&login, &groups).is_ok(), is_person, "{pattern}");
            assert_eq!(identity.may_have_people(&staff), is_person, "{pattern}");
            assert!(identity.at_version(9).is_human(&login), "{pattern}");
        }
    }
}
