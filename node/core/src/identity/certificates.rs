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
        realm: CERTIFICATE_REALM.to_owned(),
        name: name.to_owned(),
    }
}

impl Identity {
    /// Returns a warning if any common name counts as a person although no pattern says so for certificates.
    pub fn certificates_warning(&self) -> Option<&'static str> {
        let names_machines = self
            .humans
            .exclude
            .iter()
            .any(|pattern| pattern.starts_with("user:mtls/"));
        let all_are_people = self.humans.include.iter().any(|pattern| pattern == "user:mtls/*");
        let is_undecided = !names_machines && !all_are_people && self.is_human(&certificate_user("anyone"));
        (self.client_ca_pem.is_some() && is_undecided).then_some(
            "client certificates count as people, so two services could publish alone. Add the machines to \
             identity.humans.exclude, as in user:mtls/svc-*, or user:mtls/* to identity.humans.include if all are \
             people",
        )
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::identity::NonPersonReason;

    #[test]
    fn spiffe_id_marks_a_machine_but_an_organisation_cannot() {
        let check = |group: Principal| Identity::default().check_person(&certificate_user("web"), &[group].into());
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
    fn certificates_warn_until_patterns_say_who_is_a_person() {
        assert_eq!(Identity::default().certificates_warning(), None);
        for (humans, warns) in [
            (json!({}), true),
            (json!({"include": ["user:*", "group:mtls/staff"]}), true),
            (json!({"include": ["user:corp/*", "group:mtls/staff"]}), false),
            (json!({"include": ["user:*", "user:mtls/*"]}), false),
            (json!({"exclude": ["user:mtls/svc-*"]}), false),
        ] {
            let settings = json!({"clientCaPem": "PEM", "humans": humans});
            let identity: Identity = serde_json::from_value(settings).expect("an identity");
            assert_eq!(identity.certificates_warning().is_some(), warns, "{humans}");
        }
    }
}
