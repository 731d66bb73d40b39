//! Converts `spec.identity` of a `ConfmanCluster` to the nodes' authentication settings.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::internal::{Forge, ForgeKind, Identity, Preset};
use confman_api::principal::Principal;
use confman_crds::{Forge as ForgeSpec, ForgeKind as ForgeKindSpec, Humans, Identity as Spec, IdentityPreset, Issuer};
use serde_json::{Value, json};

use super::subject::{parse_subject, parse_subjects};
use super::{FieldError, in_field, violated_limit};

/// Converts and validates the identity settings at `field`. If they are absent, no login source is trusted.
///
/// # Errors
/// Names the field that is invalid or exceeds a limit.
pub(super) fn convert_identity(field: &str, given: Option<&Spec>) -> Result<Identity, FieldError> {
    let Some(given) = given else {
        return Ok(Identity::default());
    };
    let Spec {
        preset,
        aws_roles,
        issuers,
        client_ca_pem,
        humans,
        // Only admission uses this field, to decide which groups a stamp carries.
        groups: _,
        aliases,
        anonymous_reads,
        forges,
    } = given;

    let numbered = issuers.iter().enumerate();
    let issuers = numbered.map(|(index, given)| {
        let field = format!("{field}.issuers[{index}]");
        let issuer = issuer_json(&field, given)?;
        // Only an algorithm name can make this deserialization fail, so report any error on that field.
        in_field(&format!("{field}.algorithms"), serde_json::from_value(issuer))
    });
    let forges = forges.iter().enumerate();
    let forges = forges.map(|(index, given)| convert_forge(&format!("{field}.forges[{index}]"), given));

    let mut identity = Identity {
        forges: forges.collect::<Result<_, _>>()?,
        issuers: issuers.collect::<Result<_, _>>()?,
        client_ca_pem: client_ca_pem.clone(),
        aliases: parse_aliases(&format!("{field}.aliases"), aliases)?,
        anonymous_reads: *anonymous_reads,
        preset: preset.map(convert_preset),
        aws_roles: aws_roles.clone(),
        ..Identity::default()
    };

    let Humans { include, exclude } = humans.clone().unwrap_or_default();
    if let Some(include) = include {
        identity.humans.include = include;
    }
    if let Some(exclude) = exclude {
        identity.humans.exclude = exclude;
    }

    identity
        .resolve_against(&Identity::default())
        .validate()
        .map_err(|error| violated_limit(field, &error.field, &error.limit))?;
    Ok(identity)
}

fn convert_preset(preset: IdentityPreset) -> Preset {
    match preset {
        IdentityPreset::Generic => Preset::Generic,
        IdentityPreset::Eks => Preset::Eks,
        IdentityPreset::Gke => Preset::Gke,
        IdentityPreset::Aks => Preset::Aks,
        IdentityPreset::OpenShift => Preset::OpenShift,
    }
}

fn convert_forge(field: &str, given: &ForgeSpec) -> Result<Forge, FieldError> {
    let ForgeSpec {
        name,
        kind,
        url,
        ca_pem,
        groups,
        bots,
        teams,
        // Credentials are mounted into the pods rather than replicated.
        secret_ref: _,
    } = given;
    let mut members_by_group = BTreeMap::<_, BTreeSet<_>>::new();
    for (group, members) in groups {
        let field = format!("{field}.groups[{group}]");
        // Two spellings can name the same group.
        let known = members_by_group.entry(parse_subject(&field, group)?).or_default();
        known.extend(parse_subjects(&field, members)?);
    }
    let mut groups_by_team = BTreeMap::new();
    for (team, group) in teams {
        groups_by_team.insert(team.clone(), parse_subject(&format!("{field}.teams[{team}]"), group)?);
    }
    Ok(Forge {
        name: name.clone(),
        kind: match kind {
            ForgeKindSpec::Github => ForgeKind::Github,
            ForgeKindSpec::Gitea => ForgeKind::Gitea,
        },
        url: url.clone(),
        ca_pem: ca_pem.clone(),
        groups: members_by_group,
        teams: groups_by_team,
        bots: bots.iter().cloned().collect(),
    })
}

/// Builds the issuer in the nodes' JSON form, so that deserializing it applies the nodes' defaults.
fn issuer_json(field: &str, given: &Issuer) -> Result<Value, FieldError> {
    let Issuer {
        realm,
        url,
        audiences,
        algorithms,
        username_claim,
        groups_claim,
        subjects,
        jwks_url,
        jwks,
        ca_pem,
        require_email_verified,
        console,
    } = given;

    let keys = match (jwks_url, jwks) {
        (None, None) => None,
        (Some(url), None) => Some(json!({"url": url})),
        (None, Some(text)) => Some(json!({"inline": text})),
        (Some(_), Some(_)) => {
            let detail = "give it or jwksUrl, not both";
            return Err(FieldError::new(&format!("{field}.jwks"), detail));
        }
    };

    let optional = [
        ("algorithms", (!algorithms.is_empty()).then(|| json!(algorithms))),
        ("usernameClaim", username_claim.as_ref().map(|claim| json!(claim))),
        ("subjects", subjects.map(|subjects| json!(subjects))),
        ("keys", keys),
        ("requireEmailVerified", require_email_verified.map(Value::Bool)),
        ("console", console.as_ref().map(|client| json!(client))),
    ];
    let given = optional
        .into_iter()
        .filter_map(|(name, value)| Some((name.to_owned(), value?)));

    let fixed = [
        ("realm", json!(realm)),
        ("url", json!(url)),
        ("audiences", json!(audiences)),
        ("groupsClaim", json!(groups_claim)),
        ("caPem", json!(ca_pem)),
    ];
    let fixed = fixed.into_iter().map(|(name, value)| (name.to_owned(), value));

    Ok(Value::Object(fixed.chain(given).collect()))
}

fn parse_aliases(field: &str, given: &BTreeMap<String, String>) -> Result<BTreeMap<Principal, Principal>, FieldError> {
    let pairs = given
        .iter()
        .map(|(login, person)| Ok((parse_subject(field, login)?, parse_subject(field, person)?)));
    pairs.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn convert(json: &str) -> Result<Identity, FieldError> {
        let spec: Spec = serde_json::from_str(json).expect("a spec");
        convert_identity("spec.identity", Some(&spec))
    }

    fn error_message(json: &str) -> String {
        convert(json).expect_err("an invalid spec").to_string()
    }

    #[test]
    fn empty_identity_spec_trusts_no_login_source() {
        assert_eq!(convert_identity("spec.identity", None), Ok(Identity::default()));
        assert_eq!(convert("{}"), Ok(Identity::default()));
    }

    #[test]
    fn service_account_issuer_uses_inline_jwks() {
        let jwks = r#"{\"keys\":[{\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"kid\":\"a\",\"alg\":\"EdDSA\",\"x\":\"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo\"}]}"#;
        let json = format!(
            r#"{{"issuers": [{{"realm": "kubernetes", "url": "https://kubernetes.default.svc", "audiences": ["confman"],
                "algorithms": ["RS256", "EdDSA"], "subjects": "serviceAccounts", "jwks": "{jwks}"}}],
                "aliases": {{"user:corp/ada": "user:ada"}}}}"#
        );
        let identity = convert(&json).expect("a valid spec");
        let [issuer] = identity.issuers.as_slice() else {
            unreachable!("one issuer: {identity:?}")
        };
        let written = serde_json::to_value(issuer).expect("JSON");
        assert_eq!(written["subjects"], "serviceAccounts");
        assert!(written["keys"]["inline"].is_string(), "{written}");
        assert_eq!(written["usernameClaim"], "sub");
        assert_eq!(written["groupsClaim"], Value::Null);
        assert_eq!(identity.aliases.len(), 1);
    }

    #[test]
    fn human_patterns_come_from_spec_or_defaults() {
        let humans = |json: &str| convert(json).expect("a valid spec").humans;
        let usual = Identity::default().humans;
        assert_eq!(humans(r#"{"humans": {}, "groups": ["group:team-*"]}"#), usual);
        let without_robots = humans(r#"{"humans": {"exclude": ["user:*-bot"]}}"#);
        assert_eq!(without_robots.include, usual.include);
        assert_eq!(without_robots.exclude.len(), 1);
        let wrong = error_message(r#"{"humans": {"include": ["corp/*"]}}"#);
        assert!(
            wrong.starts_with("spec.identity.humans.include[0]: it must be"),
            "{wrong}"
        );
    }

    #[test]
    fn forge_reaches_state_machine_without_its_secret() {
        let forge = json!({"name": "git", "type": "gitea", "url": "https://git.example", "groups": {"group:dba": ["user:dana"]}});
        let with = |field: &str, value: Value| {
            let mut forge = forge.clone();
            forge[field] = value;
            convert(&json!({"forges": [forge]}).to_string())
        };
        let identity = with("secretRef", json!({"name": "git"})).expect("a valid spec");
        assert_eq!(json!(identity.forges), json!([forge]));
        for (field, value, path) in [
            ("name", json!("kubernetes"), "name"),
            ("url", json!("http://git.example"), "url"),
            ("groups", json!({"group:dba": ["dana"]}), "groups[group:dba][0]"),
            ("groups", json!({"user:dba": []}), "groups"),
        ] {
            let error = with(field, value).expect_err(path);
            assert_eq!(error.field, format!("spec.identity.forges[0].{path}"));
        }
    }

    #[test]
    fn invalid_identity_error_names_field() {
        let issuer =
            |extra: &str| format!(r#"{{"issuers": [{{"realm": "corp", "audiences": ["confman"], {extra}}}]}}"#);
        let both = error_message(&issuer(
            r#""url": "https://a.example", "jwks": "{}", "jwksUrl": "https://b.example""#,
        ));
        assert_eq!(both, "spec.identity.issuers[0].jwks: give it or jwksUrl, not both");
        let plain = error_message(&issuer(r#""url": "http://a.example""#));
        assert!(plain.starts_with("spec.identity.issuers[0].url: it must be"), "{plain}");
        let none = error_message(&issuer(r#""url": "https://a.example", "algorithms": ["none"]"#));
        assert!(none.starts_with("spec.identity.issuers[0].algorithms: "), "{none}");
        let person = error_message(r#"{"aliases": {"user:corp/ada": "ada lovelace!"}}"#);
        assert!(person.starts_with("spec.identity.aliases: "), "{person}");
    }
}
