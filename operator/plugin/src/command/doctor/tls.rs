//! Checks whether plain HTTP is open, and who still reads over it.

use std::collections::BTreeSet;

use confman_api::client::ClientError;
use confman_api::ids::NamespacePath;
use confman_api::namespaces::NamespaceView;
use confman_api::readers::{ReaderScope, ReaderView, ReadersView};
use confman_crds::ConfmanCluster;
use kube::ResourceExt as _;
use serde_json::json;

use super::finding::Finding;
use crate::client::nodes::NodeConnection;
use crate::concurrent;

const CHECK_NAME: &str = "plain-http";
const MAX_NAMED_READERS: usize = 10;
/// Each list of readers asks every node.
const MAX_LISTS: usize = 20;

pub(super) async fn check(
    nodes: Option<&NodeConnection>,
    namespaces: &[NamespaceView],
    cluster: &ConfmanCluster,
) -> Finding {
    let Some(status) = cluster.status.as_ref().filter(|status| status.serves_plain_http()) else {
        return Finding::ok(CHECK_NAME, "plain HTTP is closed");
    };
    let Some(endpoint) = status.tls_endpoint.as_deref() else {
        return Finding::warning(
            CHECK_NAME,
            "tokens and values travel over plain HTTP, and no TLS is offered beside it",
        )
        .with_fix("wait for status.tlsEndpoint, which is set once every node serves TLS");
    };
    let Some(nodes) = nodes else {
        return Finding::skipped(CHECK_NAME, "plain HTTP is open; finding its readers needs the nodes");
    };
    match list_readers(nodes, namespaces).await {
        Ok(lists) if !lists.is_empty() => check_readers(&lists, endpoint, &close_command(cluster)),
        Ok(_) | Err(_) => Finding::skipped(CHECK_NAME, "plain HTTP is open; the nodes do not list readers for you"),
    }
}

/// Lists the readers below each of the topmost namespaces that the caller may read.
async fn list_readers(nodes: &NodeConnection, namespaces: &[NamespaceView]) -> Result<Vec<ReadersView>, ClientError> {
    let mut paths: Vec<&NamespacePath> = namespaces.iter().map(|view| &view.path).collect();
    paths.sort_by_key(|path| path.as_str().len());
    let mut topmost: Vec<&NamespacePath> = Vec::new();
    for path in paths {
        if topmost.len() < MAX_LISTS && !topmost.iter().any(|above| path.is_below(above)) {
            topmost.push(path);
        }
    }
    let lists = topmost
        .into_iter()
        .map(|path| nodes.client.readers(path, ReaderScope::Descendants));
    concurrent::all(lists).await.into_iter().collect()
}

fn close_command(cluster: &ConfmanCluster) -> String {
    let (namespace, name) = (cluster.namespace().unwrap_or_default(), cluster.name_any());
    let patch = json!({"spec": {"tls": {"keepPlainHttp": false}}});
    format!("kubectl -n {namespace} patch confmancluster {name} --type=merge -p '{patch}'")
}

fn check_readers(lists: &[ReadersView], endpoint: &str, close: &str) -> Finding {
    let readers = lists.iter().flat_map(|list| &list.items);
    let plain: BTreeSet<_> = readers.filter(|it| it.tls != Some(true)).map(describe).collect();
    if !plain.is_empty() {
        let mut lines: Vec<_> = plain.iter().take(MAX_NAMED_READERS).cloned().collect();
        if plain.len() > lines.len() {
            lines.push(format!(
                "and {} more: kubectl confman readers",
                plain.len() - lines.len()
            ));
        }
        let message = format!(
            "these have read over plain HTTP in the last 24 hours:\n{}",
            lines.join("\n")
        );
        return Finding::warning(CHECK_NAME, message).with_fix(format!(
            "move them to {endpoint}, with the CA that status.connection of their ConfigNamespace names. Then close \
             plain HTTP: {close}"
        ));
    }

    if lists.iter().any(|list| list.truncated || list.unreachable_nodes > 0) {
        return Finding::warning(
            CHECK_NAME,
            "plain HTTP is open, and the list of its readers is incomplete",
        )
        .with_fix(format!(
            "once confman_plain_http_reads_total stops growing on every node: {close}"
        ));
    }

    let scopes: Vec<_> = lists.iter().map(|list| list.namespace.as_str()).collect();
    if !scopes.contains(&"/") {
        let message = format!(
            "plain HTTP is open, but nobody reads {} over it; an admin of / sees all readers",
            scopes.join(", ")
        );
        return Finding::ok(CHECK_NAME, message);
    }

    let message = "plain HTTP is open, but nobody is left on it: the nodes remember no such read, for up to 24 hours \
                   or since they started";
    Finding::ok(CHECK_NAME, message).with_fix(format!("close it: {close}"))
}

fn describe(reader: &ReaderView) -> String {
    let pod = reader.pod.as_ref().map(|pod| format!(" (pod {pod})"));
    let (principal, namespace, at) = (&reader.principal, &reader.namespace, reader.last_read);
    format!("{principal}{} in {namespace}, last at {at}", pod.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn open_port_is_named_although_the_spec_omits_it() {
        for (endpoint, expected) in [
            ("http://demo:8080", "plain HTTP is open"),
            ("https://demo:8080", "plain HTTP is closed"),
        ] {
            let cluster = json!({"metadata": {"name": "demo"}, "spec": {"rootAdmins": ["user:ada"]},
                "status": {"endpoint": endpoint, "tlsEndpoint": "https://demo:8443"}});
            let cluster: ConfmanCluster = serde_json::from_value(cluster).expect("a cluster");
            let finding = Box::pin(check(None, &[], &cluster)).await;
            let finding = json!(finding);
            assert!(finding["message"].to_string().contains(expected), "{finding}");
        }
    }

    #[test]
    fn plain_readers_are_named_and_only_a_full_list_clears_them() {
        for (namespace, tls, unreachable, status, expected) in [
            ("/", false, 0, "warning", "key:shop (pod web-1) in /shop"),
            ("/", true, 1, "warning", "incomplete"),
            ("/", true, 0, "ok", "nobody is left"),
            ("/shop", true, 0, "ok", "an admin of /"),
        ] {
            let reader = json!({"namespace": "/shop", "principal": "key:shop", "pod": "web-1", "protocol": "http",
                "tls": tls, "lastRead": "2026-01-02T03:04:05.000Z", "current": true});
            let list = json!({"namespace": namespace, "count": 1, "items": [reader], "truncated": false,
                "unreachableNodes": unreachable});
            let list = serde_json::from_value(list).expect("a list");
            let finding = json!(check_readers(&[list], "https://demo:8443", "CLOSE"));
            assert_eq!(finding["status"], status, "{finding}");
            assert!(finding["message"].to_string().contains(expected), "{finding}");
            assert_eq!(finding["fix"].to_string().contains("CLOSE"), namespace == "/");
        }
    }
}
