//! The current Rust types read the custom resources that a release stored, and write them back unchanged.

use confman_crds::{ConfigNamespace, ConfigSet, ConfmanCluster, PublishRequest};
use confman_e2e::harness::kubectl::{condition, text_at};
use confman_e2e::harness::release::Release;
use serde_json::{Value, from_value, json};

pub(crate) fn round_trip(object: Value) -> anyhow::Result<Value> {
    Ok(match text_at(&object, "/kind") {
        "ConfigNamespace" => json!(from_value::<ConfigNamespace>(object)?),
        "ConfigSet" => json!(from_value::<ConfigSet>(object)?),
        "ConfmanCluster" => json!(from_value::<ConfmanCluster>(object)?),
        "PublishRequest" => json!(from_value::<PublishRequest>(object)?),
        other => anyhow::bail!("unknown kind {other}"),
    })
}

/// The JSON pointers of what `found` lacks or has changed. An empty list equals an absent one.
pub(crate) fn losses(stored: &Value, found: &Value, at: &str) -> Vec<String> {
    match stored {
        Value::Object(members) => members
            .iter()
            .flat_map(|(name, value)| losses(value, &found[name], &format!("{at}/{name}")))
            .collect(),
        Value::Array(items) if items.len() == found.as_array().map_or(0, Vec::len) => (0..items.len())
            .flat_map(|index| losses(&items[index], &found[index], &format!("{at}/{index}")))
            .collect(),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) | Value::Array(_) => {
            Vec::from_iter((stored != found).then(|| format!("{at} was {stored} and is {found}")))
        }
    }
}

#[test]
fn stored_resources_survive_a_round_trip_through_the_current_types() -> anyhow::Result<()> {
    for release in Release::all()? {
        for stored in release.resources()? {
            let [kind, name] = ["/kind", "/metadata/name"].map(|pointer| text_at(&stored, pointer));
            let lost = losses(&stored, &round_trip(stored.clone())?, "");
            assert_eq!(lost, [""; 0], "{kind} {name} of {}", release.version);
        }
    }
    Ok(())
}

#[test]
fn recordings_from_cluster_version_four_have_a_change_queued_behind_a_bake() -> anyhow::Result<()> {
    for release in Release::all()?.iter().filter(|release| release.cluster_version >= 4) {
        let resources = release.resources()?;
        for reason in ["Baking", "Queued"] {
            let mut conditions = resources.iter().filter_map(|object| condition(object, "Delivered"));
            assert!(conditions.any(|delivered| delivered["reason"] == reason), "{reason}");
        }
    }
    Ok(())
}

#[test]
fn recordings_have_a_rollout_in_its_soak_and_one_in_its_bake() -> anyhow::Result<()> {
    let mut resources = Vec::new();
    for release in Release::all()? {
        resources.extend(release.resources()?);
    }
    for kind in ["ConfigNamespace", "ConfigSet", "PublishRequest"] {
        for phase in [&["RollingOut", "Soaking"][..], &["Baking"]] {
            let of_kind = resources.iter().filter(|object| object["kind"] == kind);
            let mut reasons = of_kind.filter_map(|object| condition(object, "Delivered")?["reason"].as_str());
            assert!(reasons.any(|it| phase.contains(&it)), "{kind}: {phase:?}");
        }
    }
    Ok(())
}
