//! Tests of the identity settings: defaults, patterns, aliases and validation.

use super::*;
use crate::principal::Actor;

fn login(subject: &str) -> Principal {
    Principal::parse(subject).expect("a valid subject")
}

fn issuer() -> Issuer {
    Issuer {
        realm: "corp".to_owned(),
        url: "https://login.example.com/tenant".to_owned(),
        audiences: vec!["confman".to_owned()],
        algorithms: default_algorithms(),
        username_claim: default_username_claim(),
        groups_claim: default_groups_claim(),
        subjects: IssuerSubjects::People,
        keys: IssuerKeys::Discovery,
        ca_pem: None,
        require_email_verified: None,
        console: None,
    }
}

fn with_aliases(aliases: &[(&str, &str)]) -> Identity {
    Identity {
        aliases: aliases.iter().map(|(from, to)| (login(from), login(to))).collect(),
        ..Identity::default()
    }
}

#[test]
fn default_identity_is_valid_and_trusts_nobody() {
    let identity = Identity::default();
    assert_eq!(identity.validate(), Ok(()));
    assert!(identity.issuers.is_empty() && identity.client_ca_pem.is_none() && !identity.anonymous_reads);
}

#[test]
fn default_excludes_system_and_break_glass_users() {
    let identity = Identity::default();
    for person in ["user:ada", "user:corp/ada", "user:corp/a/b"] {
        assert!(identity.is_human(&login(person)), "{person}");
    }
    for machine in [
        "user:system:admin",
        "user:corp/system:admin",
        "user:kubernetes-admin",
        "user:corp/kubernetes-admin",
        "user:anonymous/anonymous",
        "user:mtls/ada",
        "user:ci@proj.iam.gserviceaccount.com",
        "group:team-a",
        "serviceaccount:apps/web",
        "key:reader",
    ] {
        assert!(!identity.is_human(&login(machine)), "{machine}");
    }
    assert!(!identity.is_human(&Principal::operator()));
}

#[test]
fn default_matches_principal_is_human() {
    let identity = Identity::default();
    for subject in [
        "user:ada",
        "user:system:x",
        "user:kubernetes-admin",
        "key:k",
        "serviceaccount:a/b",
        "group:g",
    ] {
        let principal = login(subject);
        assert_eq!(identity.is_human(&principal), principal.is_human(), "{subject}");
    }
}

#[test]
fn patterns_select_people_but_never_machines() {
    let mut identity = Identity::default();
    identity.humans.include = vec!["user:corp/*@example.com".to_owned()];
    identity.humans.exclude = vec!["user:corp/robot-*".to_owned()];
    assert!(identity.is_human(&login("user:corp/ada@example.com")));
    assert!(!identity.is_human(&login("user:corp/robot-7@example.com")));
    assert!(!identity.is_human(&login("user:other/ada@example.com")));
    assert!(!identity.is_human(&login("user:corp/ada@example.com.evil.org")));
    identity.humans = HumanPatterns {
        include: vec!["*".to_owned()],
        exclude: Vec::new(),
    };
    for machine in [
        "key:reader",
        "serviceaccount:a/b",
        "user:system:admin",
        "user:anonymous/anonymous",
    ] {
        assert!(!identity.is_human(&login(machine)), "{machine}");
    }
}

#[test]
fn alias_target_decides_whether_login_is_person() {
    let identity = with_aliases(&[("user:kubernetes-admin", "user:ada"), ("user:bob", "user:system:bot")]);
    assert!(!identity.is_human(&login("user:bob")));
    // With the rules of a preset, no alias makes a shared credential a person.
    assert!(!identity.is_human(&login("user:kubernetes-admin")));
    assert!(identity.at_version(9).is_human(&login("user:kubernetes-admin")));
}

#[test]
fn glob_star_matches_any_text() {
    for (pattern, text, expected) in [
        ("user:ada", "user:ada", true),
        ("user:ada", "user:adam", false),
        ("user:*", "user:", true),
        ("*", "", true),
        ("", "", true),
        ("", "a", false),
        ("a*", "", false),
        ("é*é", "éé", true),
        ("a*a", "a", false),
        ("a*a", "aa", true),
        ("a*b*c", "axxbyyc", true),
        ("a*b*c", "axxcyyb", false),
        ("a*bc*c", "abc", false),
        ("**a**", "xxaxx", true),
        ("*a*a*", "a", false),
    ] {
        assert_eq!(glob_matches(pattern, text), expected, "{pattern} and {text}");
    }
    let long = "a".repeat(10_000);
    assert!(!glob_matches(&format!("{}b", "a*".repeat(2_000)), &long), "linear");
}

#[test]
fn alias_resolution_keeps_groups_and_address() {
    let identity = with_aliases(&[("user:corp/ada@example.com", "user:ada")]);
    let actor = Actor {
        principal: login("user:corp/ada@example.com"),
        groups: [login("group:corp/admins")].into(),
        ip: Some("10.0.0.1".into()),
    };
    let person = identity.resolve_actor(&actor);
    assert_eq!(person.principal, login("user:ada"));
    assert_eq!((person.groups, person.ip), (actor.groups, actor.ip));
    assert_eq!(identity.resolve_person(&login("user:bob")), login("user:bob"));
}

#[test]
fn people_across_realms_are_comparable_only_when_mapped() {
    let none = Identity::default();
    let (ada, bob, corp) = (login("user:ada"), login("user:bob"), login("user:corp/ada"));
    assert_eq!(none.check_comparable(&[]), Ok(()));
    assert_eq!(none.check_comparable(&[&ada, &bob]), Ok(()));
    assert_eq!(none.check_comparable(&[&ada, &corp]), Err(ada.clone()));

    let mapped = with_aliases(&[("user:corp/ada", "user:ada")]);
    assert_eq!(
        mapped.check_comparable(&[&corp, &bob]),
        Ok(()),
        "the person is of the realm of the others"
    );
    let apart = with_aliases(&[("user:corp/bo", "user:corp/bob")]);
    assert_eq!(
        apart.check_comparable(&[&login("user:corp/bo"), &ada]),
        Err(ada.clone())
    );
    let both = with_aliases(&[("user:corp/bo", "user:corp/bob"), ("user:al", "user:ada")]);
    assert_eq!(
        both.check_comparable(&[&login("user:corp/bo"), &ada]),
        Ok(()),
        "both persons are named"
    );
}

#[test]
fn machines_do_not_make_people_incomparable() {
    let identity = Identity::default();
    let people = [login("user:corp/ada"), login("user:corp/bob")];
    for machine in ["key:ci", "serviceaccount:apps/ci", "user:kubernetes-admin"] {
        let logins = [&login(machine), &people[0], &people[1]];
        assert_eq!(identity.check_comparable(&logins), Ok(()), "{machine}");
    }
}

fn invalid_field_after(change: impl FnOnce(&mut Identity)) -> String {
    let mut identity = Identity {
        issuers: vec![issuer()],
        ..Identity::default()
    };
    assert_eq!(identity.validate(), Ok(()), "valid before the change");
    change(&mut identity);
    identity.validate().expect_err("invalid after the change").field
}

#[test]
fn invalid_issuer_error_names_field() {
    for realm in ["", "kubernetes", "mtls", "anonymous", "A", "a/b", "-a", "a b"] {
        assert_eq!(
            invalid_field_after(|identity| realm.clone_into(&mut identity.issuers[0].realm)),
            "issuers[0].realm"
        );
    }
    for url in [
        "http://a",
        "https://",
        "https:///a",
        "https://a?b",
        "https://u@a",
        "https://a b",
        "ftp://a",
        "",
    ] {
        assert_eq!(
            invalid_field_after(|identity| url.clone_into(&mut identity.issuers[0].url)),
            "issuers[0].url"
        );
    }
    assert_eq!(
        invalid_field_after(|identity| identity.issuers[0].audiences.clear()),
        "issuers[0].audiences"
    );
    assert_eq!(
        invalid_field_after(|identity| identity.issuers[0].algorithms.clear()),
        "issuers[0].algorithms"
    );
    assert_eq!(
        invalid_field_after(|identity| identity.issuers[0].username_claim.clear()),
        "issuers[0].usernameClaim"
    );
    assert_eq!(
        invalid_field_after(|identity| identity.issuers[0].groups_claim = Some(String::new())),
        "issuers[0].groupsClaim"
    );
    for jwks in ["", "{}", "{\"keys\":[]}", "[]"] {
        let keys = IssuerKeys::Inline(jwks.to_owned());
        assert_eq!(
            invalid_field_after(|identity| identity.issuers[0].keys = keys),
            "issuers[0].keys.inline"
        );
    }
    let keys = IssuerKeys::Url("http://a".to_owned());
    assert_eq!(
        invalid_field_after(|identity| identity.issuers[0].keys = keys),
        "issuers[0].keys.url"
    );
    assert_eq!(
        invalid_field_after(|identity| identity.issuers[0].ca_pem = Some("x".to_owned())),
        "issuers[0].caPem"
    );
    let account = |identity: &mut Identity| identity.issuers[0].subjects = IssuerSubjects::ServiceAccounts;
    assert_eq!(
        invalid_field_after(account),
        "issuers[0].realm",
        "service accounts are of the realm kubernetes"
    );
    assert_eq!(
        invalid_field_after(|identity| identity.issuers.push(issuer())),
        "issuers[1].realm"
    );
    assert_eq!(
        invalid_field_after(|identity| identity.issuers = vec![issuer(); 17]),
        "issuers"
    );
}

#[test]
fn invalid_identity_error_names_field() {
    let secret = "-----BEGIN CERTIFICATE-----\n-----END CERTIFICATE-----\n-----BEGIN PRIVATE KEY-----";
    assert_eq!(
        invalid_field_after(|identity| identity.client_ca_pem = Some(secret.to_owned())),
        "clientCaPem"
    );
    assert_eq!(
        invalid_field_after(|identity| identity.humans.include = vec!["ada".to_owned()]),
        "humans.include[0]"
    );
    assert_eq!(
        invalid_field_after(|identity| identity.humans.exclude = vec!["user:a".to_owned(); 65]),
        "humans.exclude"
    );
    for (from, to) in [
        ("user:a", "user:a"),
        ("user:a", "key:k"),
        ("group:a", "user:b"),
        ("user:a", "user:anonymous/anonymous"),
    ] {
        let aliases = with_aliases(&[(from, to)]).aliases;
        assert_eq!(
            invalid_field_after(|identity| identity.aliases = aliases),
            format!("aliases[{from}]")
        );
    }
    let chain = with_aliases(&[("user:a", "user:b"), ("user:b", "user:c")]).aliases;
    assert_eq!(
        invalid_field_after(|identity| identity.aliases = chain),
        "aliases[user:a]"
    );
}

#[test]
fn deserialization_fills_defaults_and_rejects_unknown_input() {
    let text =
        r#"{"issuers":[{"realm":"corp","url":"https://a","audiences":["b"]}],"aliases":{"user:corp/a":"user:b"}}"#;
    let identity: Identity = serde_json::from_str(text).expect("a valid document");
    assert_eq!(identity.validate(), Ok(()));
    assert_eq!(identity.issuers[0].username_claim, "sub");
    assert_eq!(identity.issuers[0].groups_claim.as_deref(), Some("groups"));
    let written = serde_json::to_string(&identity).expect("serialisable");
    assert_eq!(serde_json::from_str::<Identity>(&written).ok(), Some(identity));
    for bad in [
        r#"{"issuer":[]}"#,
        r#"{"issuers":[{"realm":"c","url":"https://a","audiences":["b"],"algorithms":["none"]}]}"#,
        r#"{"issuers":[{"realm":"c","url":"https://a","audiences":["b"],"algorithms":["HS256"]}]}"#,
    ] {
        assert!(serde_json::from_str::<Identity>(bad).is_err(), "{bad}");
    }
}
