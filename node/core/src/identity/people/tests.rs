//! Tests the person rules against the user names of real platforms.

use serde_json::{Value, json};

use super::*;

const SSO: &str = "arn:aws:sts::111122223333:assumed-role/AWSReservedSSO_Developer_0a1b2c3d4e5f6a7b";
const OBJECT_ID: &str = "8f14e45f-ceea-467f-a0e6-5d1c2b3a4f50";

fn identity(settings: Value) -> Identity {
    let identity: Identity = serde_json::from_value(settings).expect("an identity");
    assert_eq!(identity.validate(), Ok(()));
    identity
}

/// Returns the person's name, or the name of the `NonPersonReason` variant.
fn classify(identity: &Identity, login: &Principal, groups: &[&str]) -> String {
    let groups = groups.iter().map(|group| Principal::group(group)).collect();
    match identity.check_person(login, &groups) {
        Ok(()) => identity.resolve_person(login).name.into(),
        Err(reason) => format!("{reason:?}")
            .chars()
            .take_while(char::is_ascii_alphabetic)
            .collect(),
    }
}

#[test]
#[expect(clippy::too_many_lines, reason = "one table of test cases")]
fn real_user_names_are_classified_per_platform() {
    const PERSON: &str = "";
    let session = |name: &str| format!("{SSO}/{name}");
    let table: &[(&str, &str, &str)] = &[
        ("EKS", &session("ada-example.com"), "ada-example.com"),
        (
            "EKS",
            "arn:aws-us-gov:sts::444455556666:assumed-role/AWSReservedSSO_Admin_ff00/ada",
            "ada",
        ),
        ("EKS", &session("100234"), "100234"),
        ("EKS", &session("EKSGetTokenAuth"), "GeneratedSession"),
        ("EKS", &session("1700000000123456789"), "GeneratedSession"),
        ("EKS", &session("kubernetes-admin"), "SharedAdmin"),
        (
            "EKS",
            "arn:aws:sts::111122223333:assumed-role/Dev/botocore-session-1700000000",
            "UntrustedRole",
        ),
        ("EKS", "arn:aws:sts::111122223333:assumed-role/Dev/ada", "UntrustedRole"),
        (
            "EKS",
            "arn:aws:sts::111122223333:assumed-role/Node/i-0abc1234def567890",
            "UntrustedRole",
        ),
        ("EKS", "arn:aws:sts::111122223333:federated-user/ada", "Machine"),
        ("EKS", "arn:aws:iam::111122223333:role/Admin", "Machine"),
        ("EKS", "arn:aws:iam::111122223333:root", "SharedAdmin"),
        ("EKS", "arn:aws:iam::111122223333:user/deployer", "Ambiguous"),
        ("EKS", &session("ada@example.com"), "ada-example.com"),
        ("EKS", "dev:ada-example.com", "CustomName"),
        ("EKS", "ada@example.com", "CustomName"),
        ("Generic", "admin:GitHubActions", "Machine"),
        ("Generic", "admin:EKSGetTokenAuth", "Machine"),
        ("EKS", "eks:addon-manager", "Machine"),
        ("GKE", "ada@example.com", PERSON),
        (
            "GKE",
            "principal://iam.googleapis.com/locations/global/workforcePools/staff/subject/ada",
            PERSON,
        ),
        ("GKE", "ci-a@proj.iam.gserviceaccount.com", "Machine"),
        ("GKE", "123456789012-compute@developer.gserviceaccount.com", "Machine"),
        ("GKE", "123456789012@cloudbuild.gserviceaccount.com", "Machine"),
        ("GKE", "serviceAccount:proj.svc.id.goog[argocd/controller]", "Machine"),
        (
            "GKE",
            "principal://iam.googleapis.com/projects/1/locations/global/workloadIdentityPools/ci/subject/x",
            "Machine",
        ),
        ("GKE", "108012345678901234567", "Ambiguous"),
        ("GKE", "client", "Ambiguous"),
        ("AKS", "ada@example.com", PERSON),
        ("AKS", "ada_example.com#EXT#@contoso.onmicrosoft.com", PERSON),
        ("AKS", OBJECT_ID, "Ambiguous"),
        (
            "AKS",
            &format!("https://sts.windows.net/{OBJECT_ID}/#{OBJECT_ID}"),
            "Ambiguous",
        ),
        ("AKS", "masterclient", "SharedAdmin"),
        ("AKS", "clusterUser", "SharedAdmin"),
        ("AKS", "aksService", "Machine"),
        ("OpenShift", "ada", PERSON),
        ("OpenShift", "IAM#ada@example.com", PERSON),
        ("OpenShift", "kube:admin", "SharedAdmin"),
        ("OpenShift", "kubeadmin", "SharedAdmin"),
        ("OpenShift", "cluster-admin", "SharedAdmin"),
        ("OpenShift", "system:admin", "Machine"),
        ("Generic", "ada", PERSON),
        ("Generic", "oidc:ada.lovelace@example.com", PERSON),
        ("Generic", "https://login.example.com/realms/staff#ada", PERSON),
        ("Generic", "u-b4qkhsnliz", "Ambiguous"),
        ("Generic", "user-x7k2p", "Ambiguous"),
        ("Generic", "user-alice", PERSON),
        ("Generic", &session("ada"), "UntrustedRole"),
        ("Generic", "kubernetes-admin", "SharedAdmin"),
        ("Generic", "kubernetes-super-admin", "SharedAdmin"),
        ("Generic", "minikube-user", "SharedAdmin"),
        ("Generic", "admin", "Ambiguous"),
        ("Generic", "oidc:service-account-deployer", "Machine"),
        ("Generic", "oidc:ci-a@proj.iam.gserviceaccount.com", "Machine"),
        ("Generic", "github:repo:shop/config:ref:refs/heads/main", "Machine"),
        (
            "Generic",
            "project_path:shop/config:ref_type:branch:ref:main",
            "Machine",
        ),
        ("Generic", "okta:0oa1b2c3d4e5f6g7h8i9", "Ambiguous"),
        (
            "Generic",
            "CiQwOGE4Njg0Yi1kYjg4LTRiNzMtOTBhOS0zY2QxNjYxZjU0NjYSBWxvY2Fs",
            "Ambiguous",
        ),
        ("Generic", "system:serviceaccount:argocd:controller", "Machine"),
    ];
    for &(preset, name, expected) in table {
        let login = Principal::from_kubernetes_username(name);
        let expected = if expected == PERSON { name } else { expected };
        let found = classify(&identity(json!({"preset": preset})), &login, &[]);
        assert_eq!(found, expected, "{name} on {preset}");
    }
}

#[test]
fn known_machine_never_counts_as_person() {
    let session = format!("{SSO}/ada");
    for name in [
        "ci@proj.iam.gserviceaccount.com",
        "masterclient",
        "kube:admin",
        &session,
    ] {
        for realm in [KUBERNETES_REALM, "corp", "mtls"] {
            let login = Principal::parse(&format!("user:{realm}/{name}")).expect("a subject");
            let humans = json!({"include": [login, "user:ada", "group:staff"], "exclude": []});
            for aliases in [json!({}), json!({login.to_string(): "user:ada"})] {
                let rules = identity(json!({"preset": "Generic", "humans": humans, "aliases": aliases}));
                let staff = [Principal::group("staff")].into();
                assert!(rules.check_person(&login, &staff).is_err(), "{login} with {aliases}");
            }
        }
    }
}

#[test]
fn ambiguous_name_needs_explicit_rule() {
    let login = Principal::parse(&format!("user:corp/{OBJECT_ID}")).expect("a subject");
    let with = |include: Value, groups: &[&str]| {
        let rules = identity(json!({"preset": "AKS", "humans": {"include": include}}));
        classify(&rules, &login, groups)
    };
    assert_eq!(with(json!(["user:corp/*"]), &[]), "Ambiguous");
    assert_eq!(with(json!([login]), &[]), OBJECT_ID);
    assert_eq!(with(json!(["user:*", "group:staff"]), &["staff"]), OBJECT_ID);
    assert_eq!(with(json!(["user:*", "group:staff"]), &["pipelines"]), "Ambiguous");
    let aliased = identity(json!({"preset": "AKS", "aliases": {login.to_string(): "user:ada"}}));
    assert_eq!(classify(&aliased, &login, &[]), "ada");
}

#[test]
fn yaml_suggested_in_rejection_makes_login_person() {
    for name in [
        "arn:aws:sts::111122223333:assumed-role/Dev/ada",
        OBJECT_ID,
        "odd \"name\": [x]",
    ] {
        let login = Principal::user(name);
        let rejection = identity(json!({"preset": "EKS"})).check_person(&login, &BTreeSet::new());
        let rejection = rejection.expect_err("not a person").to_string();
        let (_, fix) = rejection.split_once("ConfmanCluster: ").expect("a fix");
        let fix = fix.split(" (or a group").next().unwrap_or_default();
        let fixed = identity(serde_yaml::from_str(&format!("preset: EKS\n{fix}")).expect("YAML"));
        assert!(fixed.is_human(&login), "{rejection}");
    }
}

#[test]
fn email_address_is_not_person_on_eks() {
    let rules = identity(json!({"preset": "EKS"}));
    assert_eq!(rules.explain_non_person([&Principal::user("ada-example.com")]), None);
    let reason = rules.explain_non_person([&Principal::user("ada@example.com")]);
    assert!(reason.is_some_and(|reason| reason.contains("with - in place of @")));
}

#[test]
fn machine_issuer_logins_are_not_people() {
    let login = Principal::parse("user:ci/ada").expect("a subject");
    for (url, subjects, expected) in [
        ("https://login.example.com", "people", "ada"),
        ("https://login.example.com", "machines", "MachineIssuer"),
        ("https://token.actions.githubusercontent.com", "people", "MachineIssuer"),
    ] {
        let issuer = json!({"realm": "ci", "url": url, "audiences": ["confman"], "subjects": subjects});
        let rules = identity(json!({"preset": "Generic", "issuers": [issuer]}));
        assert_eq!(classify(&rules, &login, &[]), expected);
    }
}

#[test]
fn trusted_session_is_aliased_by_name_not_arn() {
    let login = Principal::user(&format!("{SSO}/ada"));
    let by_name = identity(json!({"preset": "EKS", "aliases": {"user:ada": "user:corp/lovelace"}}));
    assert_eq!(classify(&by_name, &login, &[]), "lovelace");
    let by_arn = json!({"preset": "EKS", "aliases": {login.to_string(): "user:corp/lovelace"}});
    let by_arn: Identity = serde_json::from_value(by_arn).expect("an identity");
    let rejection = by_arn.validate().expect_err("her other roles would be another person");
    assert!(rejection.limit.contains("user:ada"), "{rejection}");
}
