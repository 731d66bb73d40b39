//! Tests that an offline cluster applies the nodes' rules.

mod breaks;
mod marks;

use confman_core::access::Role;
use confman_core::namespace::{Governance, SchemaBinding, WarningMode};
use confman_core::publish_request::Operation;
use confman_core::snapshot::Snapshot;
use confman_testing::builders::{claim, governance, key, path, reason, seconds, settings, spec, user, workflow};

use super::*;

const PORTS: &str = r#"{"properties":{"port":{"maximum":100}}}"#;

fn start(author: &str) -> Cluster {
    Cluster::new(ClusterSettings::default(), user(author), seconds(1)).expect("a cluster")
}

/// Declares the object `name`, in which `a.b` stands for the path `/a/b`.
fn declare(cluster: &mut Cluster, name: &str, governance: Governance) -> Option<Report> {
    let namespace = path(&format!("/{}", name.replace('.', "/")));
    cluster
        .declare_namespace(claim(name), namespace, settings(governance))
        .expect("valid settings")
}

fn put(cluster: &mut Cluster, object: &str, name: &str, text: &str) -> Result<Report, Rejection> {
    Ok(cluster.submit("confman", spec(object, name, text))?.expect("a change"))
}

fn with_schema(text: &str) -> Governance {
    Governance {
        schema: Some(SchemaBinding::Inline(text.to_owned())),
        ..Governance::inherited()
    }
}

fn with_workflow(workflow: Workflow) -> Governance {
    Governance {
        workflow: Some(workflow),
        ..Governance::inherited()
    }
}

fn allowing_breaks() -> Governance {
    with_workflow(Workflow {
        warnings: Some(WarningMode::Warn),
        ..Workflow::REVIEWED
    })
}

#[test]
fn change_is_published_and_reports_its_approvals() {
    for (author, required) in [("ada", 2), ("system:serviceaccount:flux:flux", 3)] {
        let mut cluster = start(author);
        declare(&mut cluster, "a", with_workflow(workflow(2)));
        declare(&mut cluster, "a.b", Governance::inherited());
        let report = put(&mut cluster, "a", "port", "1").expect("a valid value");
        assert_eq!(report.approvals.required, required);
        assert_eq!(report.descendants, [path("/a/b")]);
        assert!(matches!(cluster.submit("confman", spec("a", "port", "1")), Ok(None)));
    }
}

#[test]
fn descendant_schema_refuses_a_value_until_it_is_removed() {
    let mut cluster = start("ada");
    declare(&mut cluster, "a", Governance::inherited());
    declare(&mut cluster, "a.b", with_schema(PORTS));
    let refused = put(&mut cluster, "a", "port", "101").expect_err("too large");
    assert!(format!("{refused:?}").contains("in /a/b: "), "{refused:?}");
    let loosening = declare(&mut cluster, "a.b", Governance::inherited());
    assert!(loosening.expect("it needs approval").loosens.is_some());
    put(&mut cluster, "a", "port", "101").expect("no schema applies");
    declare(&mut cluster, "a.b", with_schema(PORTS));
    assert_eq!(cluster.violations(&path("/a/b")).expect("a list")[0].keyword, "maximum");
}

#[test]
fn schema_is_stored_at_the_given_revision() {
    let mut cluster = start("ada");
    for (name, revision) in [("a", 3), ("b", 7)] {
        let reference = SchemaReference {
            path: path("/ports"),
            revision,
        };
        cluster
            .store_schema(&reference, PORTS.to_owned())
            .expect("a valid schema");
        let bound = Governance {
            schema: Some(SchemaBinding::Stored(reference)),
            ..Governance::inherited()
        };
        declare(&mut cluster, name, bound);
        let refused = put(&mut cluster, name, "port", "101").expect_err("too large");
        assert_eq!(reason(&refused), "ValidationFailed");
    }
}

#[test]
fn final_key_cannot_be_overridden_offline() {
    let mut cluster = start("ada");
    declare(&mut cluster, "a", Governance::inherited());
    declare(&mut cluster, "a.b", Governance::inherited());
    put(&mut cluster, "a", "port", "1").expect("a valid value");
    assert!(!cluster.mark_final(&path("/a"), &key("host")).expect("no change"));
    assert!(cluster.mark_final(&path("/a"), &key("port")).expect("a live key"));
    let refused = put(&mut cluster, "a.b", "port", "2").expect_err("it is final");
    assert_eq!(reason(&refused), "FinalKey");
}

#[test]
fn warnings_refuse_only_where_they_are_denied() {
    let mut cluster = start("ada");
    let strict = Workflow {
        warnings: Some(WarningMode::Deny),
        ..Workflow::REVIEWED
    };
    declare(&mut cluster, "a", Governance::inherited());
    declare(&mut cluster, "b", with_workflow(strict));
    let report = put(&mut cluster, "a", "app.json", "{").expect("only a warning");
    assert!(
        report
            .warnings
            .iter()
            .any(|warning| warning.message.contains("not valid JSON"))
    );
    let refused = put(&mut cluster, "b", "app.json", "{").expect_err("denied");
    assert_eq!(reason(&refused), "WarningsDenied");
}

#[test]
fn secrets_are_refused_in_manifests_and_masked_in_reports() {
    let mut cluster = start("ada");
    declare(&mut cluster, "a", Governance::inherited());
    put(&mut cluster, "a", "token", "hunter2").expect("not a secret yet");
    declare(
        &mut cluster,
        "a",
        with_schema(r#"{"properties":{"token":{"x-confman-sensitive":true}}}"#),
    );
    let refused = put(&mut cluster, "a", "token", "hunter3").expect_err("a secret");
    assert_eq!(reason(&refused), "PlainSecretInObject");
    let deletion = RequestSpec {
        operation: Operation::Delete,
        value: None,
        ..spec("a", "token", "1")
    };
    let report = cluster
        .submit("confman", deletion)
        .expect("a live key")
        .expect("a change");
    assert_eq!(report.changes.len(), 1);
    assert!(!format!("{report:?}").contains("hunter2"));
}

#[test]
fn declaring_namespaces_never_copies_their_map() {
    let mut cluster = start("ada");
    let map = Arc::as_ptr(Snapshot::namespaces(cluster.state()));
    for name in ["a", "a.b", "c"] {
        let with_roles = Governance {
            roles: governance(&[(Role::Editor, &["user:bob"])]).roles,
            ..with_schema(PORTS)
        };
        declare(&mut cluster, name, with_roles);
        assert_eq!(Arc::as_ptr(Snapshot::namespaces(cluster.state())), map);
    }
}

#[test]
fn old_binding_is_reported_and_spares_other_spellings_until_bound_again() {
    let marking = |comment: &str| {
        with_schema(&format!(
            r#"{{"$comment":"{comment}","properties":{{"db.pin":{{"x-confman-sensitive":true}}}}}}"#
        ))
    };
    let is_secret = |cluster: &Cluster| {
        crate::Gate::new(&cluster.state, &cluster.validator).is_secret_key(&path("/a"), &key("db¦pin"))
    };
    let mut cluster = start("ada");
    declare(&mut cluster, "a", marking("old"));
    declare(&mut cluster, "a.b", Governance::inherited());
    assert!(is_secret(&cluster));
    let Ok(stored) = cluster.state.namespace(&path("/a"));
    let mut old = Arc::unwrap_or_clone(stored.expect("a namespace"));
    (old.schema_bound_at.0, old.revision) = (None, 0);
    cluster.state.commit(vec![Change::PutNamespace(Box::new(old))]);
    assert!(!is_secret(&cluster));

    put(&mut cluster, "a", "db.host", "1").expect("a valid value");
    assert!(cluster.schema_warnings(&path("/a")).is_empty());
    for (object, name, subject) in [("a.b", "DB.PIN", "a descendant"), ("a", "db¦pin", "db/pin")] {
        put(&mut cluster, object, name, "1").expect("a valid value");
        let warnings = cluster.schema_warnings(&path("/a"));
        assert_eq!(warnings[0].code, Warning::OLD_SCHEMA_BINDING);
        assert!(warnings[0].message.contains(subject), "{warnings:?}");
    }
    let bound = marking("old").schema;
    let Ok(in_status) = cluster
        .validator
        .binding_warnings(&cluster.state, &path("/a"), bound.as_ref());
    assert!(in_status.is_empty(), "{in_status:?}");

    let report = declare(&mut cluster, "a", marking("new")).expect("it needs approval");
    let secrets = report
        .warnings
        .iter()
        .filter(|warning| warning.code == Warning::BECOMES_SECRET);
    let mut named: Vec<_> = secrets.map(|warning| warning.key.as_str()).collect();
    named.sort_unstable();
    assert_eq!(named, ["db¦pin", "schema"]);
    assert!(is_secret(&cluster) && cluster.schema_warnings(&path("/a")).is_empty());
}

#[test]
fn ignored_keyword_is_reported_in_a_namespace_without_values() {
    let mut cluster = start("ada");
    declare(&mut cluster, "a", with_schema(r#"{"then":{"required":["port"]}}"#));

    let warnings = cluster.schema_warnings(&path("/a"));
    assert_eq!(warnings.len(), 1, "{warnings:?}");
    assert!(warnings[0].message.ends_with("or remove then"), "{warnings:?}");
}

#[test]
fn key_named_like_a_member_is_reported_as_unchecked() {
    let nested = with_schema(r#"{"properties":{"db":{"properties":{"port":{"maximum":9}}},"db/user":{}}}"#);
    let unchecked = |warnings: &[Warning]| {
        let found = warnings
            .iter()
            .filter(|warning| warning.code == Warning::INEFFECTIVE_KEYWORD);
        found.count()
    };
    let mut cluster = start("ada");
    declare(&mut cluster, "a", nested.clone());
    for (name, expected) in [
        ("db¦port", 1),
        ("DB.size", 1),
        ("db¦user", 0),
        ("DB.User", 0),
        ("dbs", 0),
    ] {
        let report = put(&mut cluster, "a", name, "10").expect("a valid value");
        assert_eq!(unchecked(&report.warnings), expected, "{name}");
    }
    let Ok(warnings) = cluster
        .validator
        .binding_warnings(&cluster.state, &path("/a"), nested.schema.as_ref());
    assert_eq!(unchecked(&warnings), 1);
}

#[test]
fn spring_files_are_checked_and_an_old_binding_warns() {
    let mut cluster = start("ada");
    declare(&mut cluster, "a", with_schema(PORTS));
    declare(&mut cluster, "a.orders", Governance::inherited());
    for object in ["a", "a.orders"] {
        for file in ["application.yml", "orders-prod.properties"] {
            let refused = put(&mut cluster, object, file, "port: 101").expect_err("too large");
            assert!(format!("{refused:?}").contains("greater than 100"), "{refused:?}");
        }
    }
    put(&mut cluster, "a", "other.yml", "port: 101").expect("no Spring file");

    let Ok(stored) = cluster.state.namespace(&path("/a"));
    let mut old = Arc::unwrap_or_clone(stored.expect("a namespace"));
    (old.schema_bound_at.0, old.revision) = (Some(5), 0);
    cluster.state.commit(vec![Change::PutNamespace(Box::new(old))]);
    assert!(cluster.schema_warnings(&path("/a")).is_empty());
    let report = put(&mut cluster, "a", "application.yml", "port: 101").expect("an old binding");
    for warnings in [report.warnings, cluster.schema_warnings(&path("/a"))] {
        assert_eq!(warnings[0].code, Warning::OLD_SCHEMA_BINDING);
        assert!(warnings[0].message.contains("cluster version 6"), "{warnings:?}");
    }
}

#[test]
fn new_key_with_other_separators_warns() {
    for (existing, new, expected) in [
        ("db.url", "DB_URL", 1),
        ("db.url", "db__url", 1),
        ("db.url", "db-url", 1),
        ("db.url", "db.urls", 0),
        ("v1.10", "v11.0", 0),
    ] {
        let mut cluster = start("ada");
        declare(&mut cluster, "a", allowing_breaks());
        put(&mut cluster, "a", existing, "1").expect("a valid value");
        let mut warnings = put(&mut cluster, "a", new, "1").expect("a valid value").warnings;
        warnings.retain(|warning| warning.code != Warning::SIMILAR_KEY);
        assert_eq!(warnings.len(), expected, "{new}: {warnings:?}");
        assert!(warnings.iter().all(|warning| warning.message.contains(existing)));
    }
}

#[test]
fn unportable_text_is_denied_unless_urgent() {
    for (is_urgent, is_denied) in [(false, true), (true, false)] {
        let mut cluster = start("ada");
        let strict = Workflow {
            warnings: Some(WarningMode::Deny),
            ..Workflow::REVIEWED
        };
        declare(&mut cluster, "a", with_workflow(strict));
        let mut change = spec("a", "app.yml", "a: 1\n\t\nb: 2\n");
        change.options.urgent = is_urgent;
        match cluster.submit("confman", change) {
            Ok(report) => {
                assert!(!is_denied);
                assert_eq!(report.expect("a change").warnings[0].code, Warning::INVALID_SYNTAX);
            }
            Err(refused) => assert!(is_denied && reason(&refused) == "WarningsDenied", "{refused:?}"),
        }
    }
}
