//! Compares effective views with a reference implementation, over random namespace trees and page sizes.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;

use confman_core::effective::{EffectiveKey, EffectiveKeys, OwnKey, resolve_key};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::namespace::{ConfigNamespace, Governance, inheritance_chain};
use confman_testing::builders::{key, path, stored_namespace};
use confman_testing::seeds::first_seed;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

/// The version and `final` flag of each live key of a namespace.
type Keys = BTreeMap<ConfigKey, (u64, bool)>;

/// A tree of namespaces with their live keys.
type Tree = BTreeMap<NamespacePath, (Arc<ConfigNamespace>, Keys)>;

/// The namespace and version that provide each key.
type ResolvedView = BTreeMap<ConfigKey, (NamespacePath, u64)>;

fn namespace(at: NamespacePath, inherit: bool) -> ConfigNamespace {
    let governance = Governance {
        inherit,
        ..Governance::inherited()
    };
    stored_namespace(at, governance)
}

/// Paths of up to four segments out of two names, so that trees are deep and have gaps.
fn any_path() -> impl Strategy<Value = NamespacePath> {
    prop::collection::vec(prop::sample::select(vec!["a", "b"]), 0..=4)
        .prop_map(|segments| path(&format!("/{}", segments.join("/"))))
}

fn any_keys() -> impl Strategy<Value = Keys> {
    let names = prop::sample::select(vec!["A", "B", "C", "D", "a", "a.b", "a-b", "a_b", "z"]);
    prop::collection::btree_map(names.prop_map(key), (1..100_u64, prop::bool::weighted(0.25)), 0..6)
}

fn any_tree() -> impl Strategy<Value = Tree> {
    let node = (any_path(), prop::bool::weighted(0.8), any_keys());
    (any_keys(), prop::collection::vec(node, 0..12)).prop_map(|(of_root, nodes)| {
        let root = (path("/"), true, of_root);
        let all = nodes.into_iter().chain([root]);
        all.map(|(at, inherit, keys)| (at.clone(), (Arc::new(namespace(at, inherit)), keys)))
            .collect()
    })
}

/// The namespaces that provide values to `at`, nearest first.
fn lineage<'t>(tree: &'t Tree, at: &NamespacePath) -> Vec<&'t (Arc<ConfigNamespace>, Keys)> {
    let paths = at.self_and_ancestors();
    let existing: Vec<_> = paths.filter_map(|ancestor| tree.get(&ancestor)).collect();
    let reached = inheritance_chain(existing.iter().map(|(namespace, _)| namespace.as_ref())).count();
    existing.into_iter().take(reached).collect()
}

/// The reference implementation: from the root down, each namespace overrides earlier keys unless they are final.
fn reference_view(tree: &Tree, at: &NamespacePath) -> ResolvedView {
    let mut paths: Vec<NamespacePath> = Vec::new();
    for ancestor in at.self_and_ancestors() {
        let Some((namespace, _)) = tree.get(&ancestor) else {
            continue;
        };
        paths.push(ancestor);
        if !namespace.settings.governance.inherit {
            break;
        }
    }
    let (mut view, mut fixed) = (ResolvedView::new(), BTreeSet::new());
    for ancestor in paths.iter().rev() {
        for (name, (version, is_final)) in &tree[ancestor].1 {
            if !fixed.contains(name) {
                view.insert(name.clone(), (ancestor.clone(), *version));
            }
            if *is_final {
                fixed.insert(name.clone());
            }
        }
    }
    view
}

fn own_key(name: &ConfigKey, (version, is_final): (u64, bool)) -> OwnKey {
    OwnKey {
        key: name.clone(),
        version,
        is_final,
    }
}

fn page(tree: &Tree, at: &NamespacePath, after: Option<&ConfigKey>, limit: usize) -> Vec<EffectiveKey> {
    let layers = lineage(tree, at).into_iter().map(|(_, keys)| {
        let rest = keys
            .iter()
            .filter(move |(name, _)| after.is_none_or(|after| *name > after));
        rest.map(|(name, found)| Ok::<_, Infallible>(own_key(name, *found)))
    });
    let page = EffectiveKeys::new(layers).take(limit);
    let Ok(page) = page.collect::<Result<Vec<_>, Infallible>>();
    page
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(first_seed()),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn paged_view_matches_reference(tree in any_tree(), limit in 1..5_usize) {
        for at in tree.keys() {
            let (mut merged, mut order, mut after) = (ResolvedView::new(), Vec::new(), None);
            loop {
                let page = page(&tree, at, after.as_ref(), limit);
                let is_last = page.len() < limit;
                for EffectiveKey { layer, own } in page {
                    let origin = lineage(&tree, at)[layer].0.path.clone();
                    order.push(own.key.clone());
                    after = Some(own.key.clone());
                    merged.insert(own.key, (origin, own.version));
                }
                if is_last {
                    break;
                }
            }
            prop_assert!(order.is_sorted(), "{:?}", order);
            prop_assert_eq!(order.len(), merged.len(), "each key once");
            prop_assert_eq!(merged, reference_view(&tree, at), "at {}", at);
        }
    }

    #[test]
    fn single_key_lookup_matches_reference(tree in any_tree()) {
        for at in tree.keys() {
            let expected = reference_view(&tree, at);
            for name in ["A", "B", "a", "a.b", "z"].map(key) {
                let layers = lineage(&tree, at).into_iter().enumerate();
                let found = layers.filter_map(|(layer, (_, keys))| {
                    let own = own_key(&name, *keys.get(&name)?);
                    Some(EffectiveKey { layer, own })
                });
                let seen = resolve_key(found.collect());
                let seen = seen.map(|seen| (lineage(&tree, at)[seen.layer].0.path.clone(), seen.own.version));
                prop_assert_eq!(seen.as_ref(), expected.get(&name), "{} at {}", name, at);
            }
        }
    }
}

#[test]
fn unreadable_layer_ends_view_with_error() {
    let good = |name: &str| Ok(own_key(&key(name), (1, false)));
    let layers = [vec![good("A"), good("C")], vec![good("B"), Err("the disk is gone")]];
    let view: Vec<_> = EffectiveKeys::new(layers.map(Vec::into_iter)).take(3).collect();
    let keys: Vec<_> = view.iter().flatten().map(|found| found.own.key.to_string()).collect();
    assert_eq!(keys, ["A", "B"]);
    assert_eq!(view.last(), Some(&Err("the disk is gone")));
}
