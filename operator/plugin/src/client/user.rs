//! The caller's Kubernetes identity, and how it matches role subjects.

use confman_api::internal::aws_session_user;
use confman_api::principal::Principal;

use crate::client::connection::Connection;
use crate::failure::{Failure, FailureKind, kube_failure};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct KubernetesUser {
    pub(crate) name: String,
    pub(crate) groups: Vec<String>,
}

impl KubernetesUser {
    /// Returns the caller, as recently looked up.
    pub(crate) async fn current(connection: &Connection) -> Result<Self, Failure> {
        let user = connection.known.user(connection.client.clone()).await;
        let user = user.map_err(|error| kube_failure("look up your Kubernetes user", &error))?;
        let name = user.username.filter(|name| !name.is_empty());
        Ok(Self {
            name: name
                .ok_or_else(|| FailureKind::Runtime.with_message("the API server did not return your username"))?,
            groups: user.groups.unwrap_or_default(),
        })
    }

    /// Returns whether any of `subjects`, such as `group:team-a`, is this user or one of their groups.
    pub(crate) fn is_among(&self, subjects: &[String]) -> bool {
        let names = [
            Principal::from_kubernetes_username(&self.name),
            canonical_principal(&self.name),
        ];
        let groups = self.groups.iter().map(|group| Principal::group(group));
        groups.chain(names).any(|own| subjects.contains(&own.to_string()))
    }

    /// Returns whether `username` is this user, possibly under another AWS role.
    pub(crate) fn is_same_user(&self, username: &str) -> bool {
        canonical_principal(username) == canonical_principal(&self.name)
    }
}

/// Maps a username to its principal, assuming that the cluster trusts the AWS role of an AWS session. The result is
/// only a client-side hint; the cluster decides which reviews count.
fn canonical_principal(username: &str) -> Principal {
    aws_session_user(username).unwrap_or_else(|| Principal::from_kubernetes_username(username))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn aws_session_matches_user_across_roles() {
        let session = |role: &str, name: &str| format!("arn:aws:sts::1:assumed-role/AWSReservedSSO_{role}/{name}");
        let ada = KubernetesUser {
            name: session("Dev", "ada-example.com"),
            groups: Vec::new(),
        };
        assert!(ada.is_among(&["user:ada-example.com".to_owned()]));
        assert!(ada.is_same_user(&session("Admin", "ada-example.com")));
        assert!(!ada.is_same_user(&session("Dev", "bob-example.com")));
    }
}
