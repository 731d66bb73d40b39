//! `compare --recursive`: pairs the namespaces below two others by their relative paths.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::ids::NamespacePath;
use serde_json::json;

use super::pair::Report;
use crate::change::view::EffectiveView;
use crate::client::nodes::collect_pages;
use crate::contexts::Context;
use crate::failure::{Failure, FailureKind};

/// The namespaces below one side.
pub(super) struct Descendants {
    /// Those that the caller may read, by relative path.
    paths: BTreeMap<String, NamespacePath>,
    /// How many more there are.
    hidden: usize,
}

impl Descendants {
    pub(super) async fn find(view: &EffectiveView) -> Result<Self, Failure> {
        let (root, client) = (&view.path, &view.nodes.client);
        let failed = |error| view.nodes.to_failure(&format!("read what is below {root}"), &error);
        let all = collect_pages(async |paging| client.list_namespaces(&paging).await).await;
        let below = all.map_err(failed)?.into_iter().filter(|it| it.path.is_below(root));
        let depth = root.segments().count();
        let relative = |path: &NamespacePath| path.segments().skip(depth).collect::<Vec<_>>().join("/");
        let own = client.get_namespace(root).await.map_err(failed)?;
        Ok(Self {
            paths: below.map(|it| (relative(&it.path), it.path)).collect(),
            hidden: own.and_then(|it| it.effective?.hidden_descendants).unwrap_or(0),
        })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.paths.is_empty() && self.hidden == 0
    }
}

/// Adds the descendants of `roots` to `report`. Returns the failure to end with if some of them cannot be read.
pub(super) async fn compare(
    report: &mut Report,
    contexts: [&Context; 2],
    roots: [&EffectiveView; 2],
) -> Result<Option<Failure>, Failure> {
    let ([from, to], [first, second]) = (contexts, roots);
    let left = from.run(Descendants::find(first)).await?;
    let right = to.run(Descendants::find(second)).await?;
    let labels = [from.label(first), to.label(second)];

    let mut children = Vec::new();
    for name in left.paths.keys().chain(right.paths.keys()).collect::<BTreeSet<_>>() {
        let paths = [left.paths.get(name), right.paths.get(name)];
        let mut child = if let [Some(a), Some(b)] = paths {
            let a = Box::pin(from.read_permanent(EffectiveView::from_nodes(&first.nodes, a.clone()))).await?;
            let b = Box::pin(to.read_permanent(EffectiveView::from_nodes(&second.nodes, b.clone()))).await?;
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
