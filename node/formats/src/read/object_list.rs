//! Reads the `ConfigMap`s of a `List`, which `kubectl get` prints unless it is given one name.

use std::collections::BTreeSet;
use std::num::NonZeroUsize;

use super::config_map::{self, manifest_kind, object_name};
use crate::message::{Message, Report, excerpt};
use crate::tree::{Members, Node, Value};

/// The `ConfigMap`s that a cluster puts into every namespace.
const CLUSTER_CONFIG_MAPS: [&str; 3] = ["kube-root-ca.crt", "openshift-service-ca.crt", "istio-ca-root-cert"];
/// How many items a message names.
const MAX_NAMED: usize = 20;

struct Item<'d> {
    /// The position in the list, from 1.
    number: usize,
    kind: &'d str,
    name: &'d str,
    object: &'d Node,
}

pub(crate) fn is_list(document: &Node) -> bool {
    matches!(manifest_kind(document), Some("List" | "ConfigMapList" | "SecretList"))
}

/// Returns the entries of the items with these `numbers`, or without any, of the only `ConfigMap`.
pub(crate) fn read_members(list: &Node, numbers: &[NonZeroUsize], report: &mut Report) -> Result<Members, Message> {
    let items = items_of(list);
    if numbers.is_empty() {
        let only = select_only(items, report).map_err(|error| error.at_line(list.line))?;
        return config_map::read_members(only.object, only.kind, report);
    }
    let (mut members, mut seen) = (Members::new(), BTreeSet::new());
    for number in numbers {
        let Some(item) = items.get(number.get() - 1).filter(|item| seen.insert(item.number)) else {
            let text = format!("item {number} is missing or named twice: the List has {}", items.len());
            return Err(Message::error(text));
        };
        members.extend(config_map::read_members(item.object, item.kind, report)?);
    }
    Ok(members)
}

fn items_of(list: &Node) -> Vec<Item<'_>> {
    let Some(Value::List(objects)) = list.member("items").map(|items| &items.value) else {
        return Vec::new();
    };
    // The API server leaves the kind out of the items of a `ConfigMapList`.
    let common_kind = manifest_kind(list).and_then(|kind| kind.strip_suffix("List"));
    let mut items = Vec::new();
    for (number, object) in (1..).zip(objects) {
        let kind = object.member("kind").and_then(|kind| kind.value.scalar_text());
        items.push(Item {
            number,
            kind: kind.or(common_kind).unwrap_or_default(),
            name: object_name(object).unwrap_or_default(),
            object,
        });
    }
    items
}

fn select_only<'d>(items: Vec<Item<'d>>, report: &mut Report) -> Result<Item<'d>, Message> {
    let (mut candidates, others): (Vec<_>, Vec<_>) = items
        .into_iter()
        .partition(|item| item.kind == "ConfigMap" && !CLUSTER_CONFIG_MAPS.contains(&item.name));
    if candidates.len() > 1 {
        let text = format!("the List has several ConfigMaps: {}", describe(&candidates));
        return Err(Message::error(text).suggest_option("document", "chooses them by number, as in 2 or 1,3"));
    }
    if !others.is_empty() {
        report.add(Message::warning(format!("left out of the List: {}", describe(&others))));
    }
    let text = "the List has no ConfigMap to import; `kubectl get configmap NAME -o yaml` prints one";
    candidates.pop().ok_or_else(|| Message::error(text))
}

fn describe(items: &[Item<'_>]) -> String {
    let mut names = Vec::new();
    for item in items.iter().take(MAX_NAMED) {
        names.push(format!(
            "{} ({} {})",
            item.number,
            excerpt(item.kind),
            excerpt(item.name)
        ));
    }
    if items.len() > MAX_NAMED {
        names.push(format!("and {} more", items.len() - MAX_NAMED));
    }
    names.join(", ")
}
