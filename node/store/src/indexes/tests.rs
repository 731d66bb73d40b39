//! Compares the indexes with the rows, on random histories.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::namespace::Governance;
use confman_core::principal::Actor;
use confman_core::publish_request::{GovernanceChange, RequestState, Subject};
use confman_core::state::{Change, StateView as _};
use confman_store_samples::{api_key, governance_request, namespace, path, schema};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use super::*;
use crate::test_store::{open, temp_store, write};
use crate::{PageBudget, RequestSources, SnapshotView};

const PATHS: [&str; 5] = ["/a", "/a-b", "/a/b", "/a/b/c", "/b"];

fn random_path(rng: &mut StdRng) -> NamespacePath {
    path(PATHS.choose(rng).expect("a path"))
}

fn reference(path: NamespacePath) -> SchemaReference {
    SchemaReference { path, revision: 1 }
}

fn random_governance(rng: &mut StdRng) -> Governance {
    let role = *Role::ALL.choose(rng).expect("a role");
    let name = if rng.random() { "ada" } else { "bob" };
    Governance {
        roles: [(role, [Principal::user(name)].into())].into(),
        schema: Some(SchemaBinding::Stored(reference(random_path(rng)))),
        ..Governance::inherited()
    }
}

/// `requests` has the latest state of each request so far.
fn random_change(rng: &mut StdRng, index: u64, requests: &mut Vec<PublishRequest>) -> Change {
    let at = random_path(rng);
    match rng.random_range(0..10) {
        0 => Change::DeleteNamespace(at),
        1 | 2 => {
            let mut new = namespace(at.as_str());
            new.settings.governance = random_governance(rng);
            Change::PutNamespace(Box::new(new))
        }
        3 => Change::DeleteSchema(reference(at)),
        4 => Change::PutSchema(Box::new(StoredSchema {
            text: format!(r#"{{"$ref":"{}"}}"#, reference(random_path(rng)).uri()),
            reference: reference(at),
            ..schema()
        })),
        5 => {
            let mut key = api_key();
            (key.name, key.scope.namespace) = (format!("key{}", rng.random_range(0..4)), Some(at));
            Change::PutApiKey(Box::new(key))
        }
        6 if !requests.is_empty() => {
            let chosen = rng.random_range(0..requests.len());
            requests[chosen].state = RequestState::Rejected;
            Change::PutRequest(Box::new(requests[chosen].clone()))
        }
        _ => {
            let mut request = governance_request(None, Vec::new());
            (request.id, request.namespace) = (RequestId::parse(&format!("r{index}")).expect("an ID"), at);
            request.steps[0].position.index = index;
            if let Subject::Governance(change) = &mut request.subject
                && let GovernanceChange::Settings(change) = change.as_mut()
            {
                change.settings.governance = random_governance(rng);
            }
            requests.push(request.clone());
            Change::PutRequest(Box::new(request))
        }
    }
}

fn check_schema_users(view: &SnapshotView<'_>, requests: &[PublishRequest]) {
    let mut expected = BTreeMap::<NamespacePath, BTreeSet<SchemaUser>>::new();
    let mut add = |used: Vec<SchemaReference>, user| expected.entry(used[0].path.clone()).or_default().insert(user);
    for (at, namespace) in view.namespaces().iter() {
        add(bound_references(&namespace.settings), SchemaUser::Namespace(at.clone()));
    }
    for request in requests.iter().filter(|it| !it.state.is_final()) {
        let user = SchemaUser::Request(request.namespace.clone(), request.id.clone());
        add(
            bound_references(&request.settings_change().expect("settings").settings),
            user,
        );
    }
    for stored in view.schema_revisions().expect("a list") {
        let text = view.schema(&stored).expect("a row").expect("a schema").text;
        add(find_references(&text), SchemaUser::Schema(stored));
    }
    for at in PATHS.map(path) {
        let expected: Vec<_> = expected.remove(&at).into_iter().flatten().collect();
        assert_eq!(view.possible_schema_users(&at).expect("a list"), expected);
    }
}

fn check_roles_and_keys(view: &SnapshotView<'_>) {
    let ada = Actor::new(Principal::user("ada"));
    let mut expected = Vec::new();
    for (at, namespace) in view.namespaces().iter() {
        let roles = namespace.settings.governance.roles.iter();
        expected.extend(
            roles
                .filter(|(_, who)| ada.is_among(who))
                .map(|(role, _)| (at.clone(), *role)),
        );
    }
    assert_eq!(view.assigned_roles(&ada).cloned().collect::<Vec<_>>(), expected);

    let in_a = |key: &ApiKeyRecord| {
        key.scope
            .namespace
            .iter()
            .any(|at| *at == path("/a") || at.is_below(&path("/a")))
    };
    let indexed = view.list_api_keys_in_subtrees(&[path("/a")], None, 9, |_| true);
    assert_eq!(
        indexed.expect("a page"),
        view.list_api_keys(None, 9, in_a).expect("a page")
    );
}

fn check_listing(view: &SnapshotView<'_>, requests: &[PublishRequest], limit: usize) {
    let sources = RequestSources {
        subtrees: &[path("/a/b"), path("/b")],
        only_open: false,
        namespaces: &[path("/a")],
    };
    let (mut listed, mut before) = (Vec::new(), None);
    loop {
        let budget = &mut PageBudget::for_items(limit);
        let page = view.list_requests(sources, before.as_ref(), 99, budget, |request| Some(request.id));
        let page = page.expect("a page");
        listed.extend(page.items);
        before = page.next;
        if before.is_none() {
            break;
        }
    }
    let is_listed = |request: &&PublishRequest| match request.namespace.as_str() {
        "/a" => !request.state.is_final(),
        other => other != "/a-b",
    };
    let expected: Vec<_> = requests
        .iter()
        .rev()
        .filter(is_listed)
        .map(|it| it.id.clone())
        .collect();
    assert_eq!(listed, expected);
}

#[test]
fn indexes_agree_with_the_rows_and_are_rebuilt_from_them() {
    let (rng, mut requests) = (&mut StdRng::seed_from_u64(1), Vec::new());
    let (dir, mut store) = temp_store();
    let mut held_maps = Vec::new();
    for index in 1..=300 {
        let before = store.reader.namespaces();
        held_maps.extend(rng.random_bool(0.2).then(|| (NamespaceMap::clone(&before), before)));
        write(&store, index, vec![random_change(rng, index, &mut requests)]);

        if index % 100 == 50 {
            let before = store.reader.namespaces();
            drop(store);
            store = open(dir.path());
            assert_eq!(store.reader.namespaces(), before);
        }
        store.reader.read(|view| {
            check_schema_users(view, &requests);
            check_roles_and_keys(view);
            if index % 25 == 0 {
                check_listing(view, &requests, rng.random_range(1..80));
            }
        });
    }
    assert!(
        held_maps.iter().all(|(copy, held)| *copy == **held),
        "a map that a reader holds never changes"
    );
}
