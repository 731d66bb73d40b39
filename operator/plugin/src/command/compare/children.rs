//! `compare --recursive`: pairs the namespaces below two others by their relative paths.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::ids::NamespacePath;
use futures::TryStreamExt as _;
use serde_json::json;

use super::pair::Report;
use crate::change::view::EffectiveView;
use crate::client::nodes::NodeConnection;
use crate::concurrent;
use crate::contexts::Context;
use crate::failure::{Failure, FailureKind};

/// The namespaces below one side.
struct Descendants {
    /// Those that the caller may read, by relative path.
    paths: BTreeMap<String, NamespacePath>,
    /// How many more there are.
    hidden: usize,
}

impl Descendants {
    async fn find(nodes: &NodeConnection, root: &NamespacePath) -> Result<Self, Failure> {
        let client = &nodes.client;
        let failed = |error| nodes.to_failure(&format!("read what is below {root}"), &error);
        let all = nodes.list_namespaces_within(root);
        let (all, own) = tokio::try_join!(Box::pin(all), Box::pin(client.get_namespace(root))).map_err(failed)?;
        let below = all.into_iter().filter(|it| it.path.is_below(root));
        let depth = root.segments().count();
        let relative = |path: &NamespacePath| path.segments().skip(depth).collect::<Vec<_>>().join("/");
        Ok(Self {
            paths: below.map(|it| (relative(&it.path), it.path)).collect(),
            hidden: own.and_then(|it| it.effective?.hidden_descendants).unwrap_or(0),
        })
    }

    fn is_empty(&self) -> bool {
        self.paths.is_empty() && self.hidden == 0
    }
}

/// Returns whether there is a namespace below either of `roots`.
pub(super) async fn exist(roots: &[(NodeConnection, NamespacePath); 2]) -> Result<bool, Failure> {
    let [first, second] = roots.each_ref().map(|(nodes, path)| Descendants::find(nodes, path));
    let sides = concurrent::both(first, second).await?;
    Ok(!sides.iter().all(Descendants::is_empty))
}

/// Returns `None` if only one side has the namespace.
async fn read_pair(
    [from, to]: [&Context; 2],
    [first, second]: [&EffectiveView; 2],
    paths: [Option<&NamespacePath>; 2],
) -> Result<Option<[EffectiveView; 2]>, Failure> {
    let [Some(a), Some(b)] = paths else {
        return Ok(None);
    };
    let a = from.read_permanent(EffectiveView::from_nodes(&first.nodes, a.clone()));
    let b = to.read_permanent(EffectiveView::from_nodes(&second.nodes, b.clone()));
    concurrent::both(a, b).await.map(Some)
}

/// Adds the descendants of `roots` to `report`. Returns the failure to end with if some of them cannot be read.
pub(super) async fn compare(
    report: &mut Report,
    contexts: [&Context; 2],
    roots: [&EffectiveView; 2],
) -> Result<Option<Failure>, Failure> {
    let ([from, to], [first, second]) = (contexts, roots);
    let [left, right] = concurrent::both(
        from.run(Descendants::find(&first.nodes, &first.path)),
        to.run(Descendants::find(&second.nodes, &second.path)),
    )
    .await?;
    let labels = [from.label(first), to.label(second)];

    let names: BTreeSet<_> = left.paths.keys().chain(right.paths.keys()).collect();
    let paths_of = |name: &String| [left.paths.get(name), right.paths.get(name)];
    let mut pairs = concurrent::in_order(names.iter().map(|name| read_pair(contexts, roots, paths_of(name))));

    let mut children = Vec::new();
    for &name in &names {
        let paths = paths_of(name);
        let mut child = if let Some([a, b]) = pairs.try_next().await?.flatten() {
            report.add_pair([from.label(&a), to.label(&b)], [&a, &b])?
        } else {
            let [a, b] = &labels;
            let (has, lacks, hidden) = match paths {
                [Some(_), _] => (a, b, right.hidden),
                [None, _] => (b, a, left.hidden),
            };
            report.add_note(&if hidden == 0 {
                format!("Only below {has}: {name}")
            } else {
                format!("Only below {has}, or hidden from you below {lacks}: {name}")
            });
            json!({"items": []})
        };

        child["path"] = json!(name);
        (child["a"], child["b"]) = (json!(left.paths.get(name)), json!(right.paths.get(name)));
        children.push(child);
    }

    report.data["children"] = json!(children);
    report.data["hidden"] = json!({"a": left.hidden, "b": right.hidden});

    let sides = labels.iter().zip([left.hidden, right.hidden]).filter(|it| it.1 > 0);
    let hidden: Vec<_> = sides.map(|(label, count)| format!("{count} below {label}")).collect();
    let message = format!(
        "some namespaces were not compared, because you may not read them: {}.\nAsk their admins for the role viewer",
        hidden.join(" and ")
    );
    Ok((!hidden.is_empty()).then(|| FailureKind::Rejected.with_message(message)))
}
