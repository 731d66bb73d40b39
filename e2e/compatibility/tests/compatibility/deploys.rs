//! This build reads the adopted `ConfigMap`s and their copies that a release left in each state of a deploy.
//!
//! A renamed field of an annotation would be read as absent, and the operator would then overwrite a deploy. These tests
//! therefore decode the annotations themselves, and compare.

use std::collections::BTreeSet;
use std::fs::File;

use anyhow::Context as _;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_e2e::harness::kubectl::text_at;
use confman_e2e::harness::release::Release;
use confman_translate::adoption;
use confman_translate::config_map::copies::CopyKind;
use confman_translate::config_map::deploys::{Deploys, Obstacle, Phase, Stored};
use flate2::read::GzDecoder;
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Value, from_value, json};

use crate::resources::{losses, round_trip};

const CONFIG_MAP: &str = "web-files";

/// The objects of one Kubernetes namespace at one moment.
struct State {
    /// The release and the file's name.
    name: String,
    objects: Vec<Value>,
}

impl State {
    fn all() -> anyhow::Result<Vec<Self>> {
        let mut states = Vec::new();
        for release in releases()? {
            states.extend(Self::of(release)?);
        }
        Ok(states)
    }

    fn of(release: Release) -> anyhow::Result<Vec<Self>> {
        let mut states = Vec::new();
        for entry in std::fs::read_dir(release.file("deploys"))? {
            let entry = entry?;
            states.push(Self {
                name: format!("{}/{}", release.version, entry.file_name().to_string_lossy()),
                objects: serde_json::from_reader(GzDecoder::new(File::open(entry.path())?))?,
            });
        }
        Ok(states)
    }

    fn of_kind(&self, kind: &'static str) -> impl Iterator<Item = &Value> {
        self.objects.iter().filter(move |object| object["kind"] == kind)
    }

    fn config_map_names(&self) -> impl Iterator<Item = &str> {
        self.of_kind("ConfigMap").map(|map| text_at(map, "/metadata/name"))
    }

    fn config_map(&self, name: &str) -> anyhow::Result<ConfigMap> {
        let found = self.of_kind("ConfigMap").find(|map| map["metadata"]["name"] == name);
        let found = found.with_context(|| format!("{} has no ConfigMap {name}", self.name))?;
        Ok(from_value(found.clone())?)
    }

    /// Returns the adopted `ConfigMap` as its backup has it.
    fn backed_up(&self) -> anyhow::Result<ConfigMap> {
        let mut map = self.config_map(&adoption::backup_name(CONFIG_MAP))?;
        let metadata = annotation(&map, "confman.io/original-metadata").context("a backup has metadata")?;
        map.metadata = serde_json::from_str(metadata)?;
        Ok(map)
    }

    fn status(&self) -> anyhow::Result<&Value> {
        Ok(&self.of_kind("ConfigNamespace").next().context("no ConfigNamespace")?["status"])
    }
}

fn releases() -> anyhow::Result<Vec<Release>> {
    let mut releases = Release::all()?;
    releases.retain(|release| release.cluster_version >= 7);
    anyhow::ensure!(!releases.is_empty(), "no release has deploys");
    Ok(releases)
}

fn annotation<'a>(map: &'a ConfigMap, name: &str) -> Option<&'a str> {
    map.metadata.annotations.as_ref()?.get(name).map(String::as_str)
}

/// Decodes `confman.io/deploys` without the product's code. An absent one has no fields.
fn stored_deploys(map: &ConfigMap) -> anyhow::Result<Value> {
    let Some(encoded) = annotation(map, "confman.io/deploys") else {
        return Ok(json!({}));
    };
    let compressed = STANDARD.decode(encoded)?;
    Ok(serde_json::from_reader(GzDecoder::new(compressed.as_slice()))?)
}

#[test]
fn deploys_are_read_whole_from_config_map_and_backup() -> anyhow::Result<()> {
    for state in State::all()? {
        for map in [state.config_map(CONFIG_MAP)?, state.backed_up()?] {
            assert!(adoption::is_adopted(&map.metadata), "{}", state.name);
            let (stored, mut read) = (stored_deploys(&map)?, json!(Deploys::read(&map)?));
            // Reading checks the format's version and turns patches into files. The next test covers both.
            for name in ["version", "patches"] {
                read[name] = stored[name].clone();
            }
            let lost = losses(&stored, &read, "");
            assert_eq!(lost, [""; 0], "{}", state.name);
        }
    }
    Ok(())
}

/// An operator that is rolled back must find its own fields.
#[test]
fn deploys_are_written_back_whole() -> anyhow::Result<()> {
    for state in State::all()? {
        let mut map = state.config_map(CONFIG_MAP)?;
        let before = stored_deploys(&map)?;
        assert_ne!(Deploys::read(&map)?.write(&mut map), Stored::Nothing, "{}", state.name);
        assert_eq!(losses(&before, &stored_deploys(&map)?, ""), [""; 0], "{}", state.name);
    }
    Ok(())
}

#[test]
fn other_annotations_keep_their_meaning() -> anyhow::Result<()> {
    for state in State::all()? {
        let (name, map) = (&state.name, state.config_map(CONFIG_MAP)?);
        let ignored: Value = serde_json::from_str(annotation(&map, "confman.io/ignored-edit").unwrap_or("{}"))?;
        assert_eq!(json!(adoption::ignored_changes(&map.metadata)), ignored, "{name}");
        assert_eq!(adoption::is_paused(&map.metadata), name.contains("paused"), "{name}");
        let digest = adoption::content_digest(&map);
        let is_overwritten = annotation(&map, "confman.io/digest") != Some(digest.as_str());
        assert_eq!(is_overwritten, name.contains("overwritten"), "{name}");
    }
    Ok(())
}

#[test]
fn deploy_has_the_state_that_the_release_reported() -> anyhow::Result<()> {
    for state in State::all()?
        .iter()
        .filter(|state| !state.name.contains("operator-down"))
    {
        let found = json!(adoption::deploy_status(&state.config_map(CONFIG_MAP)?.metadata));
        assert_eq!(found["state"], state.status()?["deploys"][0]["state"], "{}", state.name);
    }
    Ok(())
}

#[test]
fn pending_deploy_yields_the_copy_that_its_pods_mount() -> anyhow::Result<()> {
    for state in State::all()? {
        let shared = state.config_map(CONFIG_MAP)?;
        let mut deploys = Deploys::read(&shared)?;
        let Some(pending) = deploys
            .pending()
            .cloned()
            .filter(|deploy| deploy.phase == Phase::Updating)
        else {
            continue;
        };
        let name = CopyKind::Deploy.name(CONFIG_MAP, &pending.copy_id);
        assert!(CopyKind::Deploy.is_copy(CONFIG_MAP, &name), "{name}");
        let mut rebuilt = ConfigMap::default();
        deploys.fill_with(&pending, &mut rebuilt);
        let copy = state.config_map(&name)?;
        assert_eq!(adoption::entries(&rebuilt), adoption::entries(&copy), "{}", state.name);
        assert_ne!(copy.data, shared.data, "{}", state.name);
    }
    Ok(())
}

#[test]
fn config_namespaces_survive_a_round_trip_through_the_current_types() -> anyhow::Result<()> {
    for state in State::all()? {
        for stored in state.of_kind("ConfigNamespace") {
            assert_eq!(
                losses(stored, &round_trip(stored.clone())?, ""),
                [""; 0],
                "{}",
                state.name
            );
        }
    }
    Ok(())
}

/// A new phase fails to compile here, as a reminder to add it to the recorder.
const fn phase_name(phase: &Phase) -> &'static str {
    match phase {
        Phase::Waiting(None) => "waiting",
        Phase::Waiting(Some(Obstacle::Temporary(_))) => "blocked",
        Phase::Waiting(Some(Obstacle::Refusal(_))) => "refused",
        Phase::RollingOut => "rolling out",
        Phase::Updating => "updating",
        Phase::Undone(_) => "undone",
    }
}

#[test]
fn recordings_have_every_phase_and_reported_state() -> anyhow::Result<()> {
    for release in releases()? {
        let states = State::of(release)?;
        let (mut phases, mut reported) = (BTreeSet::new(), BTreeSet::new());
        for state in &states {
            let pending = Deploys::read(&state.config_map(CONFIG_MAP)?)?.pending().cloned();
            phases.extend(pending.map(|deploy| phase_name(&deploy.phase)));
            reported.extend(state.status()?["deploys"][0]["state"].as_str());
        }
        assert_eq!(
            phases,
            BTreeSet::from(["waiting", "blocked", "refused", "rolling out", "updating", "undone"])
        );
        assert_eq!(
            reported,
            BTreeSet::from([
                "Pending",
                "RollingOut",
                "Updating",
                "Undone",
                "Refused",
                "Unrecorded",
                "Ignored"
            ])
        );
    }
    Ok(())
}

/// A field that is empty in every state could be renamed unnoticed.
#[test]
fn recordings_use_every_field_of_the_annotation() -> anyhow::Result<()> {
    let empty = [Value::Null, json!(false), json!({}), json!([])];
    for release in releases()? {
        let (mut fields, mut used) = (BTreeSet::new(), BTreeSet::new());
        let mut annotations = Vec::new();
        for state in State::of(release)? {
            annotations.push(stored_deploys(&state.config_map(CONFIG_MAP)?)?);
        }
        for parent in ["", "/pending", "/staged", "/previous", "/applied", "/unrecorded/0"] {
            let objects = annotations
                .iter()
                .filter_map(|stored| stored.pointer(parent)?.as_object());
            for (name, value) in objects.flatten() {
                fields.insert((parent, name.clone()));
                if !empty.contains(value) {
                    used.insert((parent, name.clone()));
                }
            }
        }
        assert_eq!(&fields - &used, BTreeSet::new(), "release {}", release.version);
    }
    Ok(())
}

#[test]
fn recordings_have_a_hold_a_large_file_and_each_kind_of_copy() -> anyhow::Result<()> {
    for release in releases()? {
        let states = State::of(release)?;
        // From 0.10, the operator writes no snapshots.
        let snapshot = (release.cluster_version < 10).then_some("-rev-");
        for kind in ["-adoption", "-canary-", "-deploy-"].into_iter().chain(snapshot) {
            let mut names = states.iter().flat_map(State::config_map_names);
            assert!(names.any(|name| name.contains(kind)), "{kind}");
        }
        let (mut has_hold, mut has_large_file) = (false, false);
        for state in &states {
            let map = state.config_map(CONFIG_MAP)?;
            has_hold |= state.status()?["heldConfigMaps"][0]["name"] == CONFIG_MAP;
            // Release 0.7.0 had 240 KiB for all annotations, and base64 adds a third.
            let is_large = adoption::entries(&map).values().any(|file| file.len() > 180 * 1024);
            has_large_file |= is_large && Deploys::read(&map)?.has_unrecorded();
        }
        assert!(has_hold, "release {}", release.version);
        assert!(has_large_file, "release {}", release.version);
    }
    Ok(())
}
