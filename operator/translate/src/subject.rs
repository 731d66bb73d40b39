//! Parses the subjects that roles, aliases and approver rules name.

use confman_api::principal::{KUBERNETES_REALM, Principal};

use super::FieldError;

pub fn parse_subjects(field: &str, given: &[String]) -> Result<Vec<Principal>, FieldError> {
    let parse = |(index, text): (usize, &String)| parse_subject(&format!("{field}[{index}]"), text);
    given.iter().enumerate().map(parse).collect()
}

/// Parses one role subject, rejecting an invalid realm. A username may itself contain a slash, as on EKS; the part
/// before the slash would then be mistaken for a realm, and the subject would match nobody.
pub(super) fn parse_subject(field: &str, text: &str) -> Result<Principal, FieldError> {
    let principal = Principal::parse(text).map_err(|error| FieldError::new(field, error))?;
    let is_realm_byte = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || matches!(byte, b'.' | b'-');
    if principal.realm.bytes().all(is_realm_byte) {
        return Ok(principal);
    }
    let (kind, name) = text.split_once(':').unwrap_or_default();
    let realm = &principal.realm;
    let detail = format!(
        "{text} would be of the realm {realm}, and a realm has only a-z, 0-9, . and -. If this is how Kubernetes names them, write \
         {kind}:{KUBERNETES_REALM}/{name}"
    );
    Err(FieldError::new(field, detail))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn username_with_slash_is_not_parsed_as_realm() {
        let given = |text: &str| parse_subjects("spec.rootAdmins", &[text.to_owned()]);
        let wrong = given("user:arn:aws:iam::1:user/ada").expect_err("an invalid realm");
        let wrong = wrong.to_string();
        assert!(wrong.starts_with("spec.rootAdmins[0]: "), "{wrong}");
        let right = "user:kubernetes/arn:aws:iam::1:user/ada";
        assert!(wrong.ends_with(right), "{wrong}");
        let ada = Principal::user("arn:aws:iam::1:user/ada");
        assert_eq!(given(right), Ok(vec![ada]));
        assert!(given("user:corp/ada@example.com").is_ok() && given("serviceaccount:Apps/web").is_ok());
    }
}
