//! Tests of [`Deploys`]. Every step reads it from a `ConfigMap` and writes it back, as admission and the operator do.

mod histories;

use confman_api::deploy::FileContent;
use confman_api::digest::Digest;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use serde_json::{Map, Value, json};

use super::files::{content_of, set_content};
use super::{
    Conflicts, Content, DEPLOYS_ANNOTATION, Deploys, Event, PENDING_ANNOTATION, Stored, Unreadable, helm, is_deployer,
};
use crate::adoption::{self, LAST_APPLIED_ANNOTATION};

const DEPLOYER: &str = "helm";
/// `{"version":2,"pending":[]}`, compressed.
const OF_VERSION_2: &str = "H4sIAAAAAAACA6tWKkstKs7Mz1OyMtJRKkjNS8nMS1eyio6tBQDP0f7VGgAAAA==";

#[derive(Clone, Copy, Debug)]
enum Arrival {
    AtOnce,
    Pending,
}

fn files(texts: &[(&str, &str)]) -> Content {
    texts
        .iter()
        .map(|&(key, text)| (key.to_owned(), FileContent::Text(text.to_owned())))
        .collect()
}

fn with_content(map: &ConfigMap, content: &Content) -> ConfigMap {
    let mut changed = map.clone();
    set_content(&mut changed, content.clone());
    changed
}

fn annotated(map: &ConfigMap, name: &str, value: &str) -> ConfigMap {
    let mut changed = map.clone();
    changed.annotations_mut().insert(name.to_owned(), value.to_owned());
    changed
}

/// It has only the baseline, like one that release 0.6.0 has adopted.
fn adopted(content: &Content) -> ConfigMap {
    let mut map = with_content(&ConfigMap::default(), content);
    adoption::adopt(&mut map, "shop");
    map
}

fn with_manager(map: &ConfigMap, operation: &str, fields: &Value) -> ConfigMap {
    let managers = json!([{"manager": DEPLOYER, "operation": operation, "fieldsV1": fields}]);
    let mut changed = map.clone();
    changed.metadata.managed_fields = serde_json::from_value(managers).expect("managers");
    changed
}

fn mark_server_side(map: &ConfigMap, manifest: &Content) -> ConfigMap {
    let keys: Map<_, _> = manifest.keys().map(|key| (format!("f:{key}"), json!({}))).collect();
    with_manager(map, "Apply", &json!({"f:data": keys}))
}

fn mark_client_side(map: &ConfigMap, manifest: &Content) -> ConfigMap {
    let applied = json!(with_content(&ConfigMap::default(), manifest));
    annotated(map, LAST_APPLIED_ANNOTATION, &applied.to_string())
}

fn store(mut deploys: Deploys, map: &mut ConfigMap) -> Stored {
    deploys.fill(map);
    deploys.write(map)
}

/// Returns `None` unless `attempted` is a new deploy.
fn admit(map: &mut ConfigMap, mut attempted: ConfigMap, arrival: Arrival) -> Option<(Conflicts, Stored)> {
    let mut deploys = Deploys::read(map).expect("it is readable");
    let update = deploys.interpret(&map.metadata, &attempted, DEPLOYER);
    adoption::restore(&mut attempted, map);
    *map = attempted;
    let update = update?;
    if update.is_repeat {
        store(deploys, map);
        return None;
    }
    let (deploy, conflicts) = deploys.prepare(&update, None, Timestamp::UNIX_EPOCH);
    match arrival {
        Arrival::AtOnce => deploys.on(Event::LetThrough(deploy)),
        Arrival::Pending => deploys.on(Event::Postponed(deploy, [].into())),
    }
    deploys.on(Event::ContentChanged);
    Some((conflicts, store(deploys, map)))
}

fn apply(map: &mut ConfigMap, manifest: &Content, arrival: Arrival) -> Option<(Conflicts, Stored)> {
    let attempted = mark_server_side(&with_content(map, manifest), manifest);
    admit(map, attempted, arrival)
}

/// Writes what the nodes serve, as the operator does.
fn project(map: &mut ConfigMap, served: &Content, permanent: &Content) {
    let mut deploys = Deploys::read(map).expect("it is readable");
    set_content(map, deploys.with_unrecorded(served.clone()));
    let permanent = deploys.with_unrecorded(permanent.clone());
    deploys.on(Event::Projected { map, permanent });
    deploys.write(map);
}

fn is_pending(map: &ConfigMap) -> bool {
    Deploys::read(map).expect("it is readable").pending.is_some()
}

#[test]
fn baseline_alone_merges_by_file_until_the_manifest_is_seen_again() {
    let manifest = files(&[("a", "x=1\ny=1\n"), ("b", "1")]);
    let hotfixed = with_content(&adopted(&manifest), &files(&[("a", "x=1\ny=fix\n"), ("b", "fix")]));
    let next = files(&[("a", "x=2\ny=1\n"), ("b", "1")]);

    let mut map = hotfixed.clone();
    let (conflicts, _) = apply(&mut map, &next, Arrival::AtOnce).expect("a deploy");
    assert_eq!(conflicts.replaced, ["a"]);
    assert_eq!(content_of(&map), files(&[("a", "x=2\ny=1\n"), ("b", "fix")]));

    let mut map = hotfixed;
    assert!(apply(&mut map, &manifest, Arrival::AtOnce).is_none());
    apply(&mut map, &next, Arrival::AtOnce);
    assert_eq!(content_of(&map), files(&[("a", "x=2\ny=fix\n"), ("b", "fix")]));
}

#[test]
fn removal_of_a_key_is_told_from_its_repeat_and_its_rollback() {
    let (both, one) = (files(&[("a", "1"), ("b", "2")]), files(&[("a", "1")]));
    let published = files(&[("a", "1"), ("b", "2"), ("hotfix", "3")]);
    let remaining = files(&[("a", "1"), ("hotfix", "3")]);
    for mark in [mark_server_side, mark_client_side] {
        let mut map = mark(&adopted(&both), &both);
        project(&mut map, &published, &published);
        // A repeat no longer removes the key, since the deployer has given it up.
        for (manifest, result, stays_pending) in [
            (&one, &remaining, true),
            (&one, &published, true),
            (&both, &published, false),
        ] {
            let attempted = mark(&with_content(&map, result), manifest);
            admit(&mut map, attempted, Arrival::Pending);
            assert_eq!(is_pending(&map), stays_pending);
            assert_eq!(content_of(&map), published);
        }
        let attempted = mark(&with_content(&map, &remaining), &one);
        admit(&mut map, attempted, Arrival::AtOnce);
        project(&mut map, &published, &published);
        assert_eq!(content_of(&map), remaining);
        let record = Deploys::read(&map)
            .expect("it is readable")
            .record_for(published.clone())
            .expect("a record");
        assert!(record.files.keys().eq(["b"]) && record.files["b"].content.is_none());
    }
}

#[test]
fn update_of_metadata_does_not_roll_a_pending_deploy_back() {
    let mut map = adopted(&files(&[("a", "1")]));
    apply(&mut map, &files(&[("a", "2")]), Arrival::Pending);
    let attempted = annotated(&map, "team", "shop");
    for manager in ["kubectl-annotate", "kubectl-edit", "kubectl-patch", ""] {
        let update = Deploys::read(&map)
            .expect("it is readable")
            .interpret(&map.metadata, &attempted, manager);
        assert!(update.is_none(), "{manager}");
    }
}

#[test]
fn helm_3_misses_a_label_but_no_ownership_mark_while_a_deploy_is_pending() {
    let (old, new) = (files(&[("a", "1")]), files(&[("a", "2")]));
    let fields = json!({"f:metadata": {"f:annotations": {"f:meta.helm.sh/release-name": {}}}});
    let has_label = |map: &ConfigMap| map.labels().contains_key("helm.sh/chart");
    let render = |map: &ConfigMap, manifest: &Content| {
        let mut attempted = annotated(&with_content(map, manifest), helm::NAMESPACE_ANNOTATION, "apps");
        attempted
            .labels_mut()
            .insert("helm.sh/chart".to_owned(), "shop-1".to_owned());
        attempted
    };
    let upgrade = |map: &mut ConfigMap, manifest: &Content| admit(map, render(map, manifest), Arrival::Pending);
    let mut map = with_manager(&adopted(&old), "Update", &fields);
    assert!(helm::lacks_signal(&map.metadata));
    for _ in 0..2 {
        upgrade(&mut map, &new);
        assert!(is_pending(&map) && !has_label(&map) && !helm::lacks_signal(&map.metadata));
        assert!(map.annotations().contains_key(helm::NAMESPACE_ANNOTATION));
    }
    let mut released = map.clone();
    adoption::release(&mut released.metadata);
    assert!(has_label(&released) && !released.annotations().contains_key(PENDING_ANNOTATION));

    // Flux looks for drift with a server-side dry run.
    let mut compared = render(&map, &new);
    let applier = with_manager(&map, "Apply", &fields).metadata.managed_fields;
    compared.managed_fields_mut().extend(applier.into_iter().flatten());
    let mut result = map.clone();
    admit(&mut result, compared, Arrival::Pending);
    assert_eq!(
        (result.labels(), result.annotations()),
        (map.labels(), map.annotations())
    );

    upgrade(&mut map, &old);
    assert!(!is_pending(&map) && has_label(&map));
    let mut of_helm_4 = with_manager(&adopted(&old), "Apply", &fields);
    assert!(!helm::lacks_signal(&of_helm_4.metadata));
    upgrade(&mut of_helm_4, &new);
    assert!(is_pending(&of_helm_4) && has_label(&of_helm_4));
}

#[test]
fn only_the_tested_tools_are_deployers() {
    let deployers = "kubectl kubectl-client-side-apply helm helm3 helm_v3 helm.exe helm-controller argocd-controller";
    assert!(deployers.split(' ').all(is_deployer));
    let others = "kubectl-replace kubectl-edit Terraform kapp pulumi-kubernetes helm-operator OpenAPI-Generator ";
    assert!(!others.split(' ').any(is_deployer));
}

/// Returns nearly a mebibyte of lines that cannot be compressed much.
fn large_text(first: u32) -> String {
    let lines = (first..first + 14_500).map(|line| Digest::of(&line.to_le_bytes()).to_string());
    lines.collect::<Vec<_>>().join("\n")
}

#[test]
fn edit_of_a_large_file_can_be_pending_and_is_merged_by_line() {
    let text = large_text(0);
    let old = files(&[("a", &text)]);
    let mut map = adopted(&old);
    let new = files(&[("a", &format!("new\n{text}"))]);
    let (_, stored) = apply(&mut map, &new, Arrival::Pending).expect("a deploy");
    assert_eq!(stored, Stored::Everything);

    let mut map = adopted(&old);
    apply(&mut map, &new, Arrival::AtOnce);
    project(&mut map, &files(&[("a", &format!("{text}\nswitch"))]), &old);
    assert_eq!(content_of(&map), files(&[("a", &format!("new\n{text}\nswitch"))]));
    project(&mut map, &old, &old);
    assert!(content_of(&map).eq(&new), "the deploy was reverted");
}

#[test]
fn large_file_that_is_rewritten_twice_is_kept_and_recorded() {
    let [old, first, new] = [0, 20_000, 40_000].map(|first| files(&[("a", &large_text(first))]));
    let mut map = adopted(&old);
    for manifest in [&first, &new] {
        apply(&mut map, manifest, Arrival::AtOnce);
    }
    let hotfixed = files(&[("a", &format!("hotfix\n{}", large_text(0)))]);
    for published in [&hotfixed, &old] {
        project(&mut map, published, published);
        assert!(content_of(&map).eq(&new), "the deploy was reverted");
    }
    assert!(json!(map.annotations()).to_string().len() < 256 * 1024);
    let mut deploys = Deploys::read(&map).expect("it is readable");
    let record = deploys.record_for(old).expect("a record");
    assert_eq!(record.files["a"].before, Some(Digest::of(large_text(0).as_bytes())));
    assert!(record.files["a"].content.iter().eq(new.values()));
}

#[test]
fn ignored_edit_uses_only_the_room_that_is_left() {
    let texts: Vec<_> = (0..6)
        .map(|file| large_text(file * 1000)[..45 * 1024].to_owned())
        .collect();
    let manifest = |first: &str| {
        let others = ["b", "c", "d", "e"].into_iter().zip(texts.iter().map(String::as_str));
        files(&others.chain([("a", first)]).collect::<Vec<_>>())
    };
    let edited = manifest(&texts[5]);
    let mut map = mark_client_side(&adopted(&manifest(&texts[4])), &edited);
    let attempted = with_content(&map, &edited);
    adoption::record_ignored_changes(&mut map, &attempted);
    assert!(adoption::ignored_changes(&map.metadata).keys().eq(["a"]));
    let size: usize = map
        .annotations()
        .iter()
        .map(|(name, text)| name.len() + text.len())
        .sum();
    assert!(size < 256 * 1024, "{size}");
}

#[test]
fn unreadable_annotation_is_reported_and_left_alone() {
    let mut intact = adopted(&files(&[("a", "1")]));
    apply(&mut intact, &files(&[("a", "2")]), Arrival::Pending);
    let truncated = &intact.annotations()[DEPLOYS_ANNOTATION][..40];
    let compressed_nothing = "H4sIAAAAAAAAAwMAAAAAAAAAAAA=";
    let damaged = ["", "¿no base64?", "e30=", compressed_nothing, truncated].map(|text| (text, Unreadable::Damaged));
    for (text, cause) in damaged.into_iter().chain([(OF_VERSION_2, Unreadable::Newer(2))]) {
        let stored = annotated(&intact, DEPLOYS_ANNOTATION, text);
        assert_eq!(Deploys::read(&stored), Err(cause), "{text}");
        let status = adoption::deploy_status(&stored.metadata).expect("a status");
        assert!(
            status.state.has_failed() && status.message.contains("confman.io/deploys-"),
            "{text}"
        );
        let mut map = stored.clone();
        adoption::record_ignored_changes(&mut map, &with_content(&stored, &files(&[("a", "3")])));
        adoption::forget_published_changes(&mut map);
        assert_eq!(map, stored);
        adoption::release(&mut map.metadata);
        assert_eq!(map.annotations()[DEPLOYS_ANNOTATION], text);
    }
}

#[test]
fn unreadable_ignored_edit_is_reported_and_left_alone() {
    let mut map = adopted(&files(&[("a", "1")]));
    let attempted = with_content(&map, &files(&[("a", "2")]));
    adoption::record_ignored_changes(&mut map, &attempted);
    let stored = annotated(&map, adoption::IGNORED_ANNOTATION, "{\"a\":");
    let mut map = stored.clone();
    adoption::forget_published_changes(&mut map);
    assert_eq!(map, stored);
    let status = adoption::deploy_status(&map.metadata).expect("a status");
    assert!(status.message.contains("cannot be read"), "{}", status.message);
}
