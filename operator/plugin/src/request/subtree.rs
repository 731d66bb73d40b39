//! Shows what a recursive deletion ends, who has read it lately, and which Kubernetes objects stay behind.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::ids::NamespacePath;
use confman_api::publish_request::PublishRequestView;
use confman_api::readers::ReaderScope;
use confman_api::subtree::{SubtreeNamespace, SubtreeView};
use confman_crds::{ConfigNamespace, ConfigSet, PublishRequest};
use confman_translate::tracking::deploy_tool;
use kube::ResourceExt as _;
use kube::api::ObjectMeta;

use crate::client::connection::{Connection, Options};
use crate::client::nodes::NodeConnection;
use crate::failure::Failure;
use crate::output::write;
use crate::request::format_fields;
use crate::text::{comma_separated, shown_keys};

/// Describes the deletion of `subtree`, whose top is `path`.
pub(crate) async fn describe(
    options: &Options,
    nodes: &NodeConnection,
    path: &NamespacePath,
    subtree: &SubtreeView,
) -> String {
    let mut parts: Vec<_> = subtree.namespaces.iter().map(format_namespace).collect();
    let hidden = match subtree.hidden_namespaces {
        0 => String::new(),
        count => format!("{count} namespaces that you may not read; one of their admins must approve too"),
    };
    let objects = Box::pin(list_objects(options, nodes, subtree)).await;
    parts.push(format_fields([
        ("Also deletes", hidden),
        ("Revokes keys", comma_separated(&subtree.api_keys)),
        ("Read by", Box::pin(list_readers(nodes, path)).await),
        ("ConfigMaps", objects.config_maps.join("\n")),
        ("Left to you", objects.remaining.join("\n")),
    ]));
    format!("\n{}", parts.join("\n"))
}

fn format_namespace(namespace: &SubtreeNamespace) -> String {
    let roles = namespace.roles.iter().filter(|(_, subjects)| !subjects.is_empty());
    let mut roles: Vec<_> = roles
        .map(|(role, subjects)| format!("{role}: {}", comma_separated(subjects)))
        .collect();
    for grant in &namespace.temporary_roles {
        roles.push(format!("{}: {} until {}", grant.role, grant.subject, grant.until));
    }
    let others = [
        (namespace.has_schema, "its schema"),
        (namespace.has_unfinished_rollout, "an unfinished rollout"),
    ];
    let others = others.into_iter().filter_map(|(has, what)| has.then_some(what));
    format_fields([
        ("Deletes", namespace.path.to_string()),
        ("Keys", shown_keys(&namespace.keys)),
        ("Drafts", shown_keys(&namespace.drafts)),
        ("Withdraws", comma_separated(&namespace.requests)),
        ("Roles", roles.join("\n")),
        ("Webhooks", comma_separated(&namespace.webhooks)),
        ("Also ends", comma_separated(others)),
    ])
}

async fn list_readers(nodes: &NodeConnection, path: &NamespacePath) -> String {
    let Ok(readers) = nodes.client.readers(path, ReaderScope::Descendants).await else {
        return "unknown: the nodes did not list the readers".to_owned();
    };
    let mut lines = Vec::new();
    for reader in &readers.items {
        let pod = reader.pod.as_ref().map_or_default(|pod| format!(" in pod {pod}"));
        lines.push(format!(
            "{}{pod}: {} at {}",
            reader.principal, reader.namespace, reader.last_read
        ));
    }
    if readers.truncated {
        lines.push(format!("and more, {} in all", readers.count));
    }
    if readers.unreachable_nodes > 0 {
        lines.push(format!("{} of the nodes did not answer", readers.unreachable_nodes));
    }
    if lines.is_empty() {
        return "nobody in the last 24 hours, apart from any pods that use its ConfigMaps".to_owned();
    }
    lines.join("\n")
}

#[derive(Default)]
struct Objects {
    config_maps: Vec<String>,
    /// The objects that the deletion does not remove.
    remaining: Vec<String>,
}

async fn list_objects(options: &Options, nodes: &NodeConnection, subtree: &SubtreeView) -> Objects {
    let mut claimed = BTreeMap::<&str, BTreeSet<&str>>::new();
    for claim in subtree.namespaces.iter().filter_map(|it| it.managed_by.as_ref()) {
        claimed
            .entry(&claim.kubernetes_namespace)
            .or_default()
            .insert(&claim.name);
    }

    let mut objects = Objects::default();
    // `object_uid` is set only if the nodes were reached through Kubernetes.
    let connection = nodes.object_uid.as_ref().and_then(|_| Connection::open(options).ok());
    for (place, names) in claimed {
        let is_listed = match &connection {
            Some(connection) => {
                let there = connection.in_namespace(Some(place));
                Box::pin(objects.add(&there, &names)).await.is_ok()
            }
            None => false,
        };
        if !is_listed {
            let names = comma_separated(names);
            objects.remaining.push(format!(
                "ConfigNamespace {names} in {place}, with any ConfigSets and PublishRequests"
            ));
        }
    }
    if subtree.namespaces.iter().any(|it| it.managed_by.is_none()) {
        objects
            .config_maps
            .push("any that a deleted ConfigNamespace has left for these paths: deleted".to_owned());
    }
    objects
}

impl Objects {
    /// Adds the `ConfigNamespace`s with `names`, and what refers to them.
    async fn add(&mut self, connection: &Connection, names: &BTreeSet<&str>) -> Result<(), Failure> {
        let namespaces = connection.list::<ConfigNamespace>().await?;
        let sets = connection.list::<ConfigSet>().await?;
        let requests = connection.list::<PublishRequest>().await?;

        for object in namespaces.iter().filter(|it| names.contains(it.name_any().as_str())) {
            self.remaining
                .push(describe_object("ConfigNamespace", &object.metadata));
            let adopted = object.status.as_ref().map_or(&[][..], |it| &it.adopted_config_maps);
            for projection in &object.spec.projections {
                let name = &projection.config_map_name;
                let fate = if adopted.contains(name) {
                    "handed back with its content, since it was adopted"
                } else {
                    "deleted, even if pods use it"
                };
                self.config_maps
                    .push(format!("{}/{name}: {fate}", connection.namespace));
            }
        }
        for set in sets
            .iter()
            .filter(|it| names.contains(it.spec.namespace_ref.name.as_str()))
        {
            self.remaining.push(describe_object("ConfigSet", &set.metadata));
        }
        // Any other request is history, or goes with its set.
        for request in requests
            .iter()
            .filter(|it| names.contains(it.spec.namespace_ref.name.as_str()))
        {
            if request.spec.config_set_ref.is_none() && deploy_tool(&request.metadata).is_some() {
                self.remaining
                    .push(describe_object("PublishRequest", &request.metadata));
            }
        }
        Ok(())
    }
}

fn describe_object(kind: &str, metadata: &ObjectMeta) -> String {
    let [namespace, name] = [&metadata.namespace, &metadata.name].map(|it| it.as_deref().unwrap_or_default());
    match deploy_tool(metadata) {
        Some(tool) => format!("{kind} {namespace}/{name}: remove it from Git, or {tool} brings it back"),
        None => format!("{kind} {namespace}/{name}: delete it"),
    }
}

/// Prints what `request` ends, if it is an open recursive deletion.
pub(crate) async fn print(
    options: &Options,
    nodes: &NodeConnection,
    request: &PublishRequestView,
) -> Result<(), Failure> {
    let subtree = request.review.as_ref().and_then(|review| review.subtree.as_ref());
    match subtree.filter(|_| !request.state.is_final()) {
        Some(subtree) => write(&Box::pin(describe(options, nodes, &request.namespace, subtree)).await),
        None => Ok(()),
    }
}
