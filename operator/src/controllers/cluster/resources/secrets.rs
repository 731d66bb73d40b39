//! The leaves of a cluster: one for each node, one for the courier, and one that clients see. They live for a day and are made again after a third
//! of it, so that the operator may be away for the rest. Nodes take them up while they run.

use std::time::Duration;

use confman_api::ids::ClusterId;
use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt as _;

use crate::certificates::{Authority, CertificateError};
use crate::controllers::cluster::model::{CLUSTER_ID_ANNOTATION, SecretState};
use crate::node_client::clients::{CA_ENTRY, CERTIFICATE_ENTRY, KEY_ENTRY, NodeAddress};

/// Annotation of the Secrets: when the leaves in them are made again.
pub(crate) const RENEW_AT_ANNOTATION: &str = "confman.io/renew-at";
/// Annotation of the Secret of the nodes: the names in the leaf that clients see.
pub(crate) const HOSTS_ANNOTATION: &str = "confman.io/hosts";
/// Entries of the Secret of the nodes: certificate and key that clients see.
pub(crate) const SERVING_ENTRIES: [&str; 2] = ["http.crt", "http.key"];
const CERTIFICATE_TTL: Duration = Duration::from_hours(24);
const RENEW_AFTER: Duration = Duration::from_hours(8);

/// What the leaves in a Secret have to be for.
pub(crate) struct CertificateSubjects<'a> {
    /// The cluster.
    pub cluster_id: &'a str,
    /// The nodes that have one.
    pub nodes: &'a [NodeAddress],
    /// Names that clients use.
    pub hosts: &'a [String],
}

/// Entries of a Secret.
type Entries = Vec<(String, String)>;

/// Files of the node in `pod`, as `CONFMAN_TLS_NAME` has them.
fn entry_names(pod: &str) -> [String; 2] {
    [format!("{pod}.crt"), format!("{pod}.key")]
}

/// What the Secret of the nodes holds: the CA, for each node a leaf for where its peers reach it, and one for `hosts`, if there
/// are any, which all of them show to clients. That one says of nobody what they are: it opens no port of ours.
pub(crate) fn issue_node_entries(
    authority: &Authority,
    cluster_id: &ClusterId,
    nodes: &[NodeAddress],
    hosts: &[String],
) -> Result<Entries, CertificateError> {
    let mut entries = vec![(CA_ENTRY.to_owned(), authority.certificate_pem().to_owned())];
    let uri = format!("spiffe://confman.io/{cluster_id}/node");
    for NodeAddress { pod, peer_address, .. } in nodes {
        let host = peer_address
            .rsplit_once(':')
            .map_or(peer_address.as_str(), |(host, _)| host);
        let leaf = authority.issue_leaf(
            pod,
            &[host.trim_matches(['[', ']']).to_owned()],
            Some(&uri),
            CERTIFICATE_TTL,
        )?;
        let [certificate, key] = entry_names(pod);
        entries.extend([(certificate, leaf.certificate_pem), (key, leaf.key_pem)]);
    }
    if let Some(first) = hosts.first() {
        let leaf = authority.issue_leaf(first, hosts, None, CERTIFICATE_TTL)?;
        let [certificate, key] = SERVING_ENTRIES.map(str::to_owned);
        entries.extend([(certificate, leaf.certificate_pem), (key, leaf.key_pem)]);
    }
    Ok(entries)
}

/// What the Secret of the courier holds.
pub(crate) fn issue_client_entries(authority: &Authority, cluster_id: &ClusterId) -> Result<Entries, CertificateError> {
    let uri = format!("spiffe://confman.io/{cluster_id}/courier");
    let leaf = authority.issue_leaf("confman-courier", &[], Some(&uri), CERTIFICATE_TTL)?;
    Ok(vec![
        (CA_ENTRY.to_owned(), authority.certificate_pem().to_owned()),
        (CERTIFICATE_ENTRY.to_owned(), leaf.certificate_pem),
        (KEY_ENTRY.to_owned(), leaf.key_pem),
    ])
}

/// Value of [`RENEW_AT_ANNOTATION`] for leaves that are made now.
pub(crate) fn next_renewal_time() -> String {
    (jiff::Timestamp::now() + RENEW_AFTER).to_string()
}

/// Value of [`HOSTS_ANNOTATION`] for a leaf with these names.
pub(crate) fn hosts_annotation(hosts: &[String]) -> String {
    hosts.join(",")
}

fn is_renewal_due(secret: &Secret, subjects: &CertificateSubjects<'_>) -> bool {
    let annotation = |name| secret.annotations().get(name).map_or("", String::as_str);
    let renew_at = annotation(RENEW_AT_ANNOTATION).parse::<jiff::Timestamp>().ok();
    let now = jiff::Timestamp::now();
    let has = |entry: &String| secret.data.as_ref().is_some_and(|data| data.contains_key(entry));
    // Leaves that are to last longer than any were made by a clock that was ahead, and may not be valid yet.
    renew_at.is_none_or(|at| at <= now || at > now + RENEW_AFTER)
        || annotation(CLUSTER_ID_ANNOTATION) != subjects.cluster_id
        || annotation(HOSTS_ANNOTATION) != hosts_annotation(subjects.hosts)
        || !subjects
            .nodes
            .iter()
            .flat_map(|node| entry_names(&node.pod))
            .all(|entry| has(&entry))
}

/// `kept`, but due where the leaves in `secret` are to be made again, or are not for what is `wanted`.
pub(crate) fn check_renewal(
    state: SecretState,
    secret: Option<&Secret>,
    subjects: &CertificateSubjects<'_>,
) -> SecretState {
    let is_due = secret.is_some_and(|secret| is_renewal_due(secret, subjects));
    if state == SecretState::Current && is_due {
        SecretState::RenewalDue
    } else {
        state
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::node_client::clients::parse_address_override;

    #[test]
    fn certificates_are_renewed_when_due_or_incomplete() {
        let nodes = parse_address_override("apps/demo=https://a:1|a:2,https://b:1|b:2")
            .expect("addresses")
            .nodes;
        let secret = |renew_at: &str, entries: &[&str]| {
            let data: serde_json::Map<_, _> = entries.iter().map(|name| ((*name).to_owned(), json!(""))).collect();
            let secret = json!({"metadata": {"annotations": {RENEW_AT_ANNOTATION: renew_at, CLUSTER_ID_ANNOTATION: "one"}}, "data": data});
            serde_json::from_value::<Secret>(secret).expect("a Secret")
        };
        let subjects = |cluster_id, hosts| CertificateSubjects {
            cluster_id,
            nodes: &nodes,
            hosts,
        };
        let ahead = (jiff::Timestamp::now() + CERTIFICATE_TTL + RENEW_AFTER).to_string();
        let all = ["demo-0.crt", "demo-0.key", "demo-1.crt", "demo-1.key"];
        for (renew_at, entries, expected) in [
            (next_renewal_time().as_str(), &all[..], SecretState::Current),
            ("2020-01-01T00:00:00Z", &all[..], SecretState::RenewalDue),
            ("", &all[..], SecretState::RenewalDue),
            // Made by a clock that was ahead: they may not be valid yet.
            (ahead.as_str(), &all[..], SecretState::RenewalDue),
            (next_renewal_time().as_str(), &all[..2], SecretState::RenewalDue),
        ] {
            let found = check_renewal(
                SecretState::Current,
                Some(&secret(renew_at, entries)),
                &subjects("one", &[]),
            );
            assert_eq!(found, expected, "{renew_at} {entries:?}");
        }
        let present = secret(&next_renewal_time(), &all);
        let serving_hosts = ["demo".to_owned()];
        for other in [subjects("one", &serving_hosts), subjects("two", &[])] {
            assert_eq!(
                check_renewal(SecretState::Current, Some(&present), &other),
                SecretState::RenewalDue
            );
        }
        let subjects = subjects("one", &[]);
        assert_eq!(
            check_renewal(SecretState::Missing, None, &subjects),
            SecretState::Missing
        );
        assert_eq!(
            check_renewal(SecretState::WrongCa, Some(&secret("", &[])), &subjects),
            SecretState::WrongCa
        );
    }
}
