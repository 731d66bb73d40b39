//! Tests which changes are refused because they break readers, and which only look alike.

use confman_api::projection::formats_label;
use confman_core::namespace::Governance;
use confman_core::outcome::Rejection;
use confman_testing::builders::{claim, path, settings, spec};

use super::{allowing_breaks, declare, put, start};
use crate::offline::Cluster;

/// Starts a cluster with `/a` and its child `/a/b`, which projects its effective view in `formats`.
fn start_tree(formats: &str) -> Cluster {
    let mut cluster = start("ada");
    declare(&mut cluster, "a", Governance::inherited());
    project(&mut cluster, formats, Governance::inherited());
    cluster
}

fn project(cluster: &mut Cluster, formats: &str, governance: Governance) {
    let mut child = settings(governance);
    child.labels.insert(formats_label(true).to_owned(), formats.to_owned());
    let declared = cluster.declare_namespace(claim("a.b"), path("/a/b"), child);
    declared.expect("valid settings");
}

#[track_caller]
fn assert_published(cluster: &mut Cluster, object: &str, name: &str, text: &str) {
    put(cluster, object, name, text).expect("it breaks nothing");
}

#[track_caller]
fn assert_refused(cluster: &mut Cluster, object: &str, name: &str, text: &str) {
    let refused = put(cluster, object, name, text).expect_err("it breaks readers");
    let message = refused.to_string();
    assert!(matches!(refused, Rejection::BreaksReaders { .. }), "{message}");
    assert!(
        message.contains(name) && message.contains("warnings: warn"),
        "{message}"
    );
}

#[test]
fn file_that_parses_cannot_be_broken_or_overridden_by_a_broken_one() {
    for (name, good, bad) in [
        ("app.json", r#"{"workers": 8}"#, r#"{"workers": 8,,}"#),
        ("app.yaml", "a: 1\n", "a: [1\n"),
        ("app.yaml", "a: 1\n", "a: 1\n\t\nb: 2\n"),
        ("app.toml", "a = 1\n", "a =\n"),
        ("log.xml", "<a/>", "<a>"),
        ("nginx.conf", "gzip on;\n", "<<<<<<< ours\ngzip on;\n"),
    ] {
        let mut cluster = start_tree("json");
        assert_published(&mut cluster, "a", name, good);
        assert_refused(&mut cluster, "a", name, bad);
        assert_refused(&mut cluster, "a.b", name, bad);
    }
}

#[test]
fn broken_file_can_be_added_edited_and_brought_back() {
    let mut cluster = start_tree("json");
    for text in ["{{ one }}", "{{ two }}", "{}"] {
        assert_published(&mut cluster, "a", "app.json", text);
    }
    assert_refused(&mut cluster, "a", "app.json", "{{ three }}");
    assert_published(&mut cluster, "a", "app.json", "{{ one }}");
}

#[test]
fn urgent_change_may_be_unportable_but_must_parse() {
    let mut cluster = start_tree("json");
    assert_published(&mut cluster, "a", "app.yml", "a: 1\n");
    for (text, is_accepted) in [("a: [1\n", false), ("a: 1\n\t\nb: 2\n", true)] {
        let mut change = spec("a", "app.yml", text);
        change.options.urgent = true;
        assert_eq!(cluster.submit("confman", change).is_ok(), is_accepted, "{text}");
    }
}

#[test]
fn projection_of_a_descendant_refuses_what_it_cannot_hold_until_it_opts_out() {
    for (formats, name, text) in [
        ("keys", "two words", "a"),
        ("dotenv", "UID", "a"),
        ("dotenv-docker", "motd", "a\nb"),
    ] {
        let mut cluster = start_tree(formats);
        assert_published(&mut cluster, "a", "motd", "a");
        assert_refused(&mut cluster, "a", name, text);
        project(&mut cluster, formats, allowing_breaks());
        assert_published(&mut cluster, "a", name, text);
    }
}

#[test]
fn key_that_a_projection_lacks_already_can_be_edited() {
    let mut cluster = start_tree("json");
    for name in ["größe", "motd"] {
        assert_published(&mut cluster, "a", name, "a\nb");
    }
    project(&mut cluster, "dotenv-docker", Governance::inherited());
    for name in ["größe", "motd"] {
        assert_published(&mut cluster, "a", name, "a\nc");
    }
}

#[test]
fn contested_variable_name_is_refused_only_while_the_view_renders() {
    for (first, second) in [("a", "a"), ("a", "a.b"), ("a.b", "a")] {
        let mut cluster = start_tree("json");
        // Too many keys start with `log` to be compared at once.
        for number in 0..20 {
            assert_published(&mut cluster, first, &format!("log-{number}"), "a\nb");
        }
        assert_published(&mut cluster, first, "log.level", "info");
        assert_refused(&mut cluster, second, "log-level", "info");
        assert_published(&mut cluster, "a", "größe", "1");
        assert_published(&mut cluster, second, "log-level", "info");
    }
}
