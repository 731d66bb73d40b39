//! Validates an [`Identity`] field by field, so that an error names the field and its constraint.

use std::collections::BTreeSet;

use super::{ANONYMOUS_REALM, CERTIFICATE_REALM, Forge, Identity, Issuer, IssuerKeys, IssuerSubjects, glob_matches};
use crate::principal::{KUBERNETES_REALM, Principal, PrincipalKind};

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{field} must be {limit}")]
pub struct IdentityError {
    /// The field's path, such as `issuers[0].url`.
    pub field: String,
    pub limit: String,
}

fn require(is_valid: bool, field: impl Into<String>, limit: impl Into<String>) -> Result<(), IdentityError> {
    if is_valid {
        return Ok(());
    }
    Err(IdentityError {
        field: field.into(),
        limit: limit.into(),
    })
}

fn can_own_cluster(user: &Principal) -> bool {
    // k3s and OpenShift hand out `system:admin`. Other such names belong to Kubernetes or Confman.
    let is_reserved = user.name.starts_with("system:") && user.name != "system:admin";
    user.kind == PrincipalKind::User && user.realm != ANONYMOUS_REALM && !is_reserved
}

pub(super) fn validate_identity(identity: &Identity) -> Result<(), IdentityError> {
    let limit = "a user who can log in, not a group, ServiceAccount or API key";
    require(identity.owner.as_ref().is_none_or(can_own_cluster), "owner", limit)?;

    let limit = format!("at most {} issuers", Identity::MAX_ISSUERS);
    require(identity.issuers.len() <= Identity::MAX_ISSUERS, "issuers", limit)?;
    let (mut realms, mut urls) = (BTreeSet::new(), BTreeSet::new());
    for (index, issuer) in identity.issuers.iter().enumerate() {
        let path = format!("issuers[{index}]");
        validate_issuer(&path, issuer)?;
        let must_be_unique = "of no other issuer";
        require(
            realms.insert(issuer.realm.as_str()),
            format!("{path}.realm"),
            must_be_unique,
        )?;
        require(urls.insert(issuer.url.as_str()), format!("{path}.url"), must_be_unique)?;
    }

    let limit = format!("at most {} forges", Identity::MAX_FORGES);
    require(identity.forges.len() <= Identity::MAX_FORGES, "forges", limit)?;
    for (index, forge) in identity.forges.iter().enumerate() {
        let path = format!("forges[{index}]");
        validate_forge(&path, forge)?;
        // An issuer with the same realm could log in as any of the forge's accounts.
        let limit = "different from every other forge's name and every issuer's realm";
        require(realms.insert(forge.name.as_str()), format!("{path}.name"), limit)?;
    }

    let mut targets = identity.aliases.values();
    let has_forge_target = targets.any(|person| identity.forges.iter().any(|forge| forge.name == person.realm));
    require(
        !has_forge_target,
        "aliases",
        "from a forge's account to a person, not the reverse",
    )?;

    validate_pem("clientCaPem", identity.client_ca_pem.as_deref())?;

    let is_user = |pattern: &str| pattern.starts_with("user:");
    let is_subject = |pattern: &str| is_user(pattern) || pattern.starts_with("group:");
    let humans = &identity.humans;
    validate_patterns(
        "humans.include",
        &humans.include,
        "user: or group: and a name with *",
        is_subject,
    )?;
    validate_patterns("humans.exclude", &humans.exclude, "user: and a name with *", is_user)?;

    let role = "a role ARN with *, without the role's path, such as arn:aws:iam::111122223333:role/Developer";
    validate_patterns("awsRoles", &identity.aws_roles, role, |pattern| {
        glob_matches("arn:aws*:iam::*:role/*", pattern) && pattern.matches('/').count() == 1
    })?;

    validate_aliases(identity)
}

fn validate_realm(field: String, realm: &str) -> Result<(), IdentityError> {
    let reserved = [KUBERNETES_REALM, CERTIFICATE_REALM, ANONYMOUS_REALM];
    let limit = format!(
        "1 to 63 lower-case letters, digits, dots or dashes, with a letter or digit at each end, and none of {}",
        reserved.join(", ")
    );
    require(is_realm(realm) && !reserved.contains(&realm), field, limit)
}

fn validate_forge(path: &str, forge: &Forge) -> Result<(), IdentityError> {
    let field = |name: &str| format!("{path}.{name}");
    validate_realm(field("name"), &forge.name)?;
    validate_url(&field("url"), &forge.url)?;
    require(!forge.url.ends_with('/'), field("url"), "without a trailing slash")?;
    validate_pem(&field("caPem"), forge.ca_pem.as_deref())?;

    let is_account = |name: &String| {
        (1..=64).contains(&name.len()) && name.bytes().all(|it| it.is_ascii_graphic() && !b"/:".contains(&it))
    };
    let limit = format!("at most {} names of accounts, such as renovate", Identity::MAX_PATTERNS);
    require(
        forge.bots.len() <= Identity::MAX_PATTERNS && forge.bots.iter().all(is_account),
        field("bots"),
        limit,
    )?;

    let is_name = |name: &str| {
        (1..=100).contains(&name.len())
            && !name.starts_with('.')
            && name
                .bytes()
                .all(|it| it.is_ascii_alphanumeric() || b"._-".contains(&it))
    };
    let is_valid = forge.teams.len() <= Identity::MAX_PATTERNS
        && forge.teams.keys().all(|team| {
            team.split_once('/')
                .is_some_and(|(owner, name)| is_name(owner) && is_name(name))
        })
        && forge.teams.values().all(|group| group.kind == PrincipalKind::Group);
    let limit = format!(
        "a map from at most {} teams to groups, such as acme/platform: group:platform",
        Identity::MAX_PATTERNS
    );
    require(is_valid, field("teams"), limit)?;

    let members = || forge.groups.values().flatten();
    let is_valid = forge.groups.len() <= Identity::MAX_PATTERNS
        && members().count() <= Identity::MAX_ALIASES
        && forge.groups.keys().all(|group| group.kind == PrincipalKind::Group)
        && members().all(|member| member.kind == PrincipalKind::User && member.realm != forge.name);
    let limit = format!(
        "a map from at most {} groups to at most {} people, such as group:dba: [user:dana]",
        Identity::MAX_PATTERNS,
        Identity::MAX_ALIASES
    );
    require(is_valid, field("groups"), limit)
}

fn validate_issuer(path: &str, issuer: &Issuer) -> Result<(), IdentityError> {
    let field = |name: &str| format!("{path}.{name}");
    match issuer.subjects {
        IssuerSubjects::People | IssuerSubjects::Machines => validate_realm(field("realm"), &issuer.realm)?,
        IssuerSubjects::ServiceAccounts => {
            let limit = format!("{KUBERNETES_REALM} for service accounts");
            require(issuer.realm == KUBERNETES_REALM, field("realm"), limit)?;
        }
    }
    validate_url(&field("url"), &issuer.url)?;
    let limit = format!(
        "1 to {} audiences of 1 to {} bytes",
        Identity::MAX_AUDIENCES,
        Identity::MAX_TEXT_BYTES
    );
    let audiences = (1..=Identity::MAX_AUDIENCES).contains(&issuer.audiences.len());
    let audiences = audiences && issuer.audiences.iter().all(|audience| is_valid_text(audience));
    require(audiences, field("audiences"), limit)?;
    let distinct: BTreeSet<_> = issuer.algorithms.iter().collect();
    let algorithms = !distinct.is_empty() && distinct.len() == issuer.algorithms.len();
    require(algorithms, field("algorithms"), "at least one algorithm, each once")?;
    let limit = format!("1 to {} bytes", Identity::MAX_TEXT_BYTES);
    require(
        is_valid_text(&issuer.username_claim),
        field("usernameClaim"),
        limit.clone(),
    )?;
    let groups = issuer.groups_claim.as_deref().is_none_or(is_valid_text);
    require(groups, field("groupsClaim"), limit)?;
    match &issuer.keys {
        IssuerKeys::Discovery => {}
        IssuerKeys::Url(path) => validate_url(&field("keys.url"), path)?,
        IssuerKeys::Inline(text) => validate_jwks(&field("keys.inline"), text)?,
    }
    if let Some(client) = &issuer.console {
        validate_console(&field("console"), issuer, client)?;
    }
    validate_pem(&field("caPem"), issuer.ca_pem.as_deref())
}

fn validate_console(path: &str, issuer: &Issuer, client: &super::ConsoleClient) -> Result<(), IdentityError> {
    require(
        issuer.subjects == IssuerSubjects::People,
        path,
        "only on an issuer of people",
    )?;
    let is_audience = issuer.audiences.contains(&client.client_id);
    require(is_audience, format!("{path}.clientId"), "one of the issuer's audiences")?;
    let max = Identity::MAX_AUDIENCES;
    let is_scope = |scope: &String| is_valid_text(scope) && !scope.contains(' ');
    let is_valid = client.scopes.len() <= max && client.scopes.iter().all(is_scope);
    require(
        is_valid,
        format!("{path}.scopes"),
        format!("at most {max} scopes, each without spaces"),
    )?;
    let is_host = |host: &str| {
        is_valid_text(host)
            && host
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || b".-:".contains(&byte))
    };
    let is_origin = |origin: &String| origin.strip_prefix("https://").is_some_and(is_host);
    let is_valid = client.origins.len() <= max && client.origins.iter().all(is_origin);
    require(
        is_valid,
        format!("{path}.origins"),
        format!("at most {max} origins such as https://login.example.com"),
    )
}

fn is_realm(text: &str) -> bool {
    let edge = |byte: Option<&u8>| byte.is_some_and(u8::is_ascii_alphanumeric);
    let bytes = text.as_bytes();
    let inner = |byte: &u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || matches!(byte, b'.' | b'-');
    bytes.len() <= 63 && edge(bytes.first()) && edge(bytes.last()) && bytes.iter().all(inner)
}

fn is_valid_text(text: &str) -> bool {
    (1..=Identity::MAX_TEXT_BYTES).contains(&text.len()) && !text.chars().any(char::is_control)
}

/// Requires https, since over plain http anyone on the network path could substitute keys. Apply runs this, so it
/// uses no URL library, whose next release could judge an old entry differently.
fn validate_url(field: &str, text: &str) -> Result<(), IdentityError> {
    let host = text.strip_prefix("https://").and_then(|rest| rest.split('/').next());
    let plain = |byte: u8| byte.is_ascii_graphic() && !matches!(byte, b'?' | b'#' | b'@' | b'"' | b'<' | b'>' | b'\\');
    let is_valid =
        host.is_some_and(|host| !host.is_empty()) && text.len() <= Identity::MAX_URL_BYTES && text.bytes().all(plain);
    let limit = format!(
        "an https URL of at most {} bytes without user, query and fragment",
        Identity::MAX_URL_BYTES
    );
    require(is_valid, field, limit)
}

fn validate_jwks(field: &str, text: &str) -> Result<(), IdentityError> {
    let parsed: Option<serde_json::Value> = serde_json::from_str(text).ok();
    let has_keys = parsed.is_some_and(|jwks| jwks["keys"].as_array().is_some_and(|keys| !keys.is_empty()));
    let limit = format!("a JWKS of at most {} bytes with a key", Identity::MAX_KEYS_BYTES);
    require(has_keys && text.len() <= Identity::MAX_KEYS_BYTES, field, limit)
}

fn validate_pem(field: &str, text: Option<&str>) -> Result<(), IdentityError> {
    let is_pem = |text: &str| {
        text.len() <= Identity::MAX_KEYS_BYTES
            && text.contains("-----BEGIN CERTIFICATE-----")
            && text.contains("-----END CERTIFICATE-----")
            && !text.contains("PRIVATE KEY")
    };
    let limit = format!(
        "certificates as PEM of at most {} bytes, without a private key",
        Identity::MAX_KEYS_BYTES
    );
    require(text.is_none_or(is_pem), field, limit)
}

fn validate_patterns(
    field: &str,
    patterns: &[String],
    form: &str,
    has_form: impl Fn(&str) -> bool,
) -> Result<(), IdentityError> {
    let limit = format!("at most {} patterns", Identity::MAX_PATTERNS);
    require(patterns.len() <= Identity::MAX_PATTERNS, field, limit)?;
    for (index, pattern) in patterns.iter().enumerate() {
        let limit = format!("{form}, at most {} bytes", Identity::MAX_TEXT_BYTES);
        let is_valid = has_form(pattern) && is_valid_text(pattern);
        require(is_valid, format!("{field}[{index}]"), limit)?;
    }
    Ok(())
}

fn validate_aliases(identity: &Identity) -> Result<(), IdentityError> {
    let limit = format!("at most {} aliases", Identity::MAX_ALIASES);
    require(identity.aliases.len() <= Identity::MAX_ALIASES, "aliases", limit)?;
    let is_login = |principal: &Principal| {
        let round_trip = Principal::parse(&principal.to_string());
        principal.kind == PrincipalKind::User
            && principal.realm != ANONYMOUS_REALM
            && round_trip.is_ok_and(|parsed| parsed == *principal)
    };
    for (login, person) in &identity.aliases {
        let field = format!("aliases[{login}]");
        let users = is_login(login) && is_login(person);
        require(users, field.clone(), "a user for a user, neither of them anonymous")?;
        for (user, is_person) in [(login, false), (person, true)] {
            // An alias must name the user rather than the session's ARN. Otherwise the same user's sessions of other
            // roles would count as another person.
            if let Some(named) = identity.session_user(user) {
                let limit = format!("written with {named} in place of the ARN of a trusted role's session");
                require(!is_person && named == *person, field.clone(), limit)?;
            }
        }
        let is_unchained = !identity.aliases.contains_key(person);
        require(is_unchained, field, "a person who is not itself a login in the aliases")?;
    }
    Ok(())
}
