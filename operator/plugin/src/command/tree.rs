//! `tree`: prints namespaces and their keys as a tree.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use clap_complete::engine::ArgValueCandidates;
use confman_api::client::KeyFilter;
use confman_api::config::KeyView;
use serde_json::json;

use crate::client::connection::Options;
use crate::client::nodes::collect_pages;
use crate::failure::Failure;
use crate::output::table::{BOLD, DIM};
use crate::{backend, candidates};

/// Arguments of `tree`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Tree {
    /// The namespace to start from. Default: the topmost `ConfigNamespace`, else /.
    #[arg(id = "top", value_name = "NAMESPACE", add = ArgValueCandidates::new(candidates::namespaces))]
    root: Option<String>,
}

pub(crate) async fn run(options: &Options, args: &Tree) -> Result<(), Failure> {
    let (nodes, location) = Box::pin(backend::connect_to_location(options, args.root.as_deref())).await?;
    let root = location.as_namespace()?;
    let failed = |error| nodes.to_failure(&format!("read what is below {root}"), &error);
    let below = KeyFilter {
        prefix: None,
        recursive: true,
    };
    let keys = collect_pages(async |paging| nodes.client.list_keys(&root, &below, &paging).await);
    let namespaces = nodes.list_namespaces_within(&root);
    let (keys, namespaces) = tokio::try_join!(Box::pin(keys), Box::pin(namespaces)).map_err(failed)?;
    let paths: Vec<_> = namespaces.iter().map(|namespace| &namespace.path).collect();
    let mut branches: BTreeMap<String, Vec<&KeyView>> =
        paths.iter().map(|path| (path.to_string(), Vec::new())).collect();
    for key in &keys {
        branches.entry(key.namespace.to_string()).or_default().push(key);
    }
    let data = json!({"namespaces": paths, "keys": keys});
    options.output.print(&data, || render_tree(root.as_str(), &branches))
}

/// Renders the tree below namespace `root`: its keys first, then its child namespaces.
fn render_tree(root: &str, branches: &BTreeMap<String, Vec<&KeyView>>) -> String {
    let mut children = BTreeMap::<&str, Vec<&str>>::new();
    for path in branches.keys() {
        if let Some(parent) = nearest_ancestor(path, branches) {
            children.entry(parent).or_default().push(path);
        }
    }
    let mut text = format!("{BOLD}{root}{BOLD:#}\n");
    render_subtree(root, "", branches, &children, &mut text);
    text
}

fn render_subtree(
    path: &str,
    indent: &str,
    branches: &BTreeMap<String, Vec<&KeyView>>,
    children_by_parent: &BTreeMap<&str, Vec<&str>>,
    text: &mut String,
) {
    let keys = branches.get(path).map_or_default(Vec::as_slice);
    let children = children_by_parent.get(path).map_or_default(Vec::as_slice);
    let count = keys.len() + children.len();
    let width = keys.iter().map(|key| key.key.shown().len()).max().unwrap_or_default();
    let connector = |index: usize| if index + 1 == count { "└── " } else { "├── " };
    for (index, key) in keys.iter().enumerate() {
        let details = format!("{}, version {}", key.value_type, key.version);
        // Writing to a string does not fail.
        let _ = writeln!(
            text,
            "{indent}{}{:width$}   {DIM}{details}{DIM:#}",
            connector(index),
            key.key.shown()
        );
    }
    for (index, &child) in (keys.len()..).zip(children) {
        let name = child.strip_prefix(path).unwrap_or(child).trim_start_matches('/');
        let _ = writeln!(text, "{indent}{}{BOLD}{name}/{BOLD:#}", connector(index));
        let deeper = if index + 1 == count { "    " } else { "│   " };
        render_subtree(child, &format!("{indent}{deeper}"), branches, children_by_parent, text);
    }
}

/// Returns the nearest ancestor of `path` that is in `branches`.
fn nearest_ancestor<'a>(path: &'a str, branches: &BTreeMap<String, Vec<&KeyView>>) -> Option<&'a str> {
    // The first slash stands for the root, which keeps it.
    let mut ancestors = path.rmatch_indices('/').map(|(end, _)| &path[..end.max(1)]);
    ancestors.find(|ancestor| *ancestor != path && branches.contains_key(*ancestor))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_drawn_before_child_namespaces() {
        let key = |namespace: &str, key: &str| -> KeyView {
            let digest = format!("sha256:{}", "0".repeat(64));
            let view = json!({"namespace": namespace, "key": key, "type": "number", "version": 3, "digest": digest,
                "publishedAt": "2026-01-02T03:04:05Z"});
            serde_json::from_value(view).expect("a key")
        };
        let keys = [
            key("/", "region"),
            key("/teams/payments", "limit"),
            key("/teams/payments", "url"),
            key("/shop", "open"),
        ];
        let mut branches: BTreeMap<String, Vec<&KeyView>> =
            BTreeMap::from([("/teams/payments/eu".to_owned(), Vec::new())]);
        for key in &keys {
            branches.entry(key.namespace.to_string()).or_default().push(key);
        }
        insta::assert_snapshot!(anstream::adapter::strip_str(&render_tree("/", &branches)).to_string());
    }
}
