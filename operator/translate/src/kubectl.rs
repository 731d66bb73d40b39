//! Builds the `kubectl` commands that error messages offer as fixes. Names are quoted, so that a pasted command runs
//! nothing else.

use std::collections::BTreeMap;

use confman_api::digest::Digest;
use confman_api::principal::{Principal, PrincipalKind};
use confman_crds::{GOVERNANCE_STAMP_ANNOTATION, RESTAMP_VALUE};

/// Quotes `word` for a POSIX shell, unless it needs no quoting. A word with a NUL, which no argument can hold, becomes
/// the empty word.
pub fn shell_quote(word: &str) -> String {
    shlex::try_quote(word).as_deref().unwrap_or("''").to_owned()
}

/// Returns the command that binds the `ClusterRole` `role` to `subject` in `namespace`. The binding's name includes the
/// subject, so that the command also works where others have the role already.
pub fn bind_role_command(namespace: &str, role: &str, subject: &Principal) -> String {
    let arguments = binding_arguments(role, subject);
    format!("kubectl -n {} create rolebinding {arguments}", shell_quote(namespace))
}

/// Like [`bind_role_command`], for all Kubernetes namespaces.
pub fn bind_role_everywhere_command(role: &str, subject: &Principal) -> String {
    format!("kubectl create clusterrolebinding {}", binding_arguments(role, subject))
}

fn binding_arguments(role: &str, subject: &Principal) -> String {
    let (flag, name) = match subject.kind {
        PrincipalKind::Group => ("group", subject.name.to_string()),
        PrincipalKind::ServiceAccount => ("serviceaccount", subject.name.replacen('/', ":", 1)),
        PrincipalKind::User | PrincipalKind::ApiKey => ("user", subject.name.to_string()),
    };
    let is_readable = name.len() <= 63
        && name
            .chars()
            .all(|it| it.is_ascii_alphanumeric() || "-_.:@".contains(it));
    let suffix = if is_readable {
        name.clone()
    } else {
        let digest = Digest::of(name.as_bytes()).to_string();
        digest.trim_start_matches("sha256:").chars().take(8).collect()
    };
    format!("{role}-{suffix} --clusterrole={role} --{flag}={}", shell_quote(&name))
}

/// Returns the command that renews the governance stamp of an object in the name of whoever runs it.
pub fn restamp_command(namespace: &str, kind: &str, name: &str, annotations: &BTreeMap<String, String>) -> String {
    // If the annotation already has the restamp value, setting it changes nothing and admission is not called.
    let change = match annotations.get(GOVERNANCE_STAMP_ANNOTATION) {
        Some(stored) if stored == RESTAMP_VALUE => "-".to_owned(),
        _ => format!("={RESTAMP_VALUE} --overwrite"),
    };
    let kind = kind.to_lowercase();
    format!("kubectl -n {namespace} annotate {kind} {name} {GOVERNANCE_STAMP_ANNOTATION}{change}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn binding_command_names_the_kind_of_subject_and_quotes_it() {
        let command = |subject: Principal| bind_role_command("shop", "confman-edit", &subject);
        assert_eq!(
            command(Principal::group("devs")),
            "kubectl -n shop create rolebinding confman-edit-devs --clusterrole=confman-edit --group=devs"
        );
        let robot = command(Principal::from_kubernetes_username("system:serviceaccount:ci:robot"));
        assert!(robot.ends_with(" --serviceaccount=ci:robot"), "{robot}");
        let odd = command(Principal::user("a/b's $(id)"));
        assert!(odd.ends_with(r#" --user="a/b's "'$(id)'"#), "{odd}");
        assert_eq!(odd.matches("$(id)").count(), 1, "{odd}");
    }
}
