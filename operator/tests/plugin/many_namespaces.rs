//! The commands that span many namespaces or files, and make their calls at once.

use confman_operator_testing::wait::{ensure, eventually};
use confman_operator_testing::world::World;
use serde_json::{Value, json};

use crate::batches::declare;
use crate::cluster::Cluster;
use crate::reviews::assert_shows;

#[tokio::test(flavor = "multi_thread")]
async fn status_notes_the_waiting_change_of_the_last_of_many_namespaces() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let run = |line: &str| terminal.capture(&format!("kubectl confman {line}"));
    let await_rollout = async |part: &str| {
        eventually(part, async || {
            let (screen, _) = run("rollout status zone");
            ensure(screen.contains(part), screen)
        })
        .await;
    };
    let settings = json!({"rollout": {"stages": [{"name": "canary", "readers": ["key:canary"], "soak": "1h"}]}});
    Box::pin(declare(&cluster, "zone", "zone", &settings)).await;
    await_rollout("idle").await;
    assert_shows(&run("submit zone/colour red"), 0, &[]);
    let approved = terminal.capture_confirmed("kubectl confman approve --context bob");
    assert_shows(&approved, 0, &["published"]);
    await_rollout("stage canary").await;

    for number in 0..90 {
        let (name, mut spec) = (format!("service-{number}"), World::payments_spec());
        spec["path"] = json!(format!("/teams/{name}"));
        let created = cluster.world.create("platform", "confignamespaces", &name, spec).await;
        created.expect("platform governs");
    }

    let (screen, _) = run("status -o json 2>/dev/null");
    let report: Value = serde_json::from_str(&screen).expect("JSON");
    let notes = report["waiting"].as_array().expect("a list");
    assert_eq!(notes.len(), 1, "{notes:?}");
    let note = notes[0].as_str().expect("a text");
    assert!(
        note.contains("is rolling out") && note.contains("/teams/zone"),
        "{note}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn diff_keeps_the_order_of_its_files_and_names_the_broken_one() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let files = [
        ("a", "yaml"),
        ("b", "yaml"),
        ("c", "json"),
        ("d", "json"),
        ("e", "yaml"),
    ];
    for (name, extension) in files {
        let set = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigSet", "metadata": {"name": name},
            "spec": {"namespaceRef": {"name": "payments"}, "values": {name: 1}}});
        let text = if extension == "json" {
            set.to_string()
        } else {
            serde_yaml::to_string(&set).expect("YAML")
        };
        // No file ends with a newline.
        let write = format!(
            "mkdir -p sets && printf %s '{}' > sets/{name}.{extension}",
            text.trim_end()
        );
        assert_shows(&terminal.capture(&write), 0, &[]);
    }

    let (screen, _) = terminal.capture("kubectl confman diff -f sets -o json");
    let report: Value = serde_json::from_str(&screen).expect("JSON");
    let plans = report["items"].as_array().expect("a list");
    let names: Vec<_> = plans.iter().filter_map(|plan| plan["name"].as_str()).collect();
    assert_eq!(names, ["a", "b", "c", "d", "e"], "{screen}");

    let broken = terminal.capture(r"printf '\nbroken: [' >> sets/b.yaml && kubectl confman diff -f sets");
    assert_shows(&broken, 2, &["sets/b.yaml: "]);
}
