//! Counts the work of validating a write beside many temporary values.

use std::cell::Cell;
use std::thread::LocalKey;

use confman_core::ids::Period;
use confman_core::namespace::{Governance, SchemaBinding};
use confman_testing::builders::{claim, path, seconds, settings, spec, user};

use crate::offline::{Cluster, ClusterSettings};

thread_local! {
    /// The views that were built.
    pub(crate) static VIEWS: Cell<usize> = const { Cell::new(0) };
    /// The keys that were resolved from their history.
    pub(crate) static LOOKUPS: Cell<usize> = const { Cell::new(0) };
}

pub(crate) fn count(counter: &'static LocalKey<Cell<usize>>) {
    counter.set(counter.get() + 1);
}

fn with_temporary_values(total: usize, schema: &str) -> Cluster {
    let mut cluster = Cluster::new(ClusterSettings::default(), user("ada"), seconds(1)).expect("a cluster");
    let mut governance = Governance::inherited();
    let declared = cluster.declare_namespace(claim("a"), path("/a"), settings(governance.clone()));
    declared.expect("a namespace");
    cluster.submit("confman", spec("a", "port", "1")).expect("a value");
    for number in 0..total {
        let mut temporary = spec("a", &format!("key{number}"), "1");
        temporary.options.expires_after = Some(Period::from_secs(3_600));
        cluster.submit("confman", temporary).expect("a temporary value");
    }
    governance.schema = Some(SchemaBinding::Inline(schema.to_owned()));
    let bound = cluster.declare_namespace(claim("a"), path("/a"), settings(governance));
    bound.expect("a schema");
    VIEWS.set(0);
    LOOKUPS.set(0);
    cluster
}

#[test]
fn required_keys_add_no_view_for_temporary_values_of_other_keys() {
    let [few, many] = [5, 50].map(|total| {
        let mut cluster =
            with_temporary_values(total, r#"{"properties":{"port":{"maximum":100}},"required":["port"]}"#);
        cluster
            .submit("confman", spec("a", "port", "2"))
            .expect("a valid value");
        cluster
            .submit("confman", spec("a", "port", "101"))
            .expect_err("too large");
        VIEWS.get()
    });
    assert!(few > 0);
    assert_eq!(many, few);
}

#[test]
fn related_keys_are_not_looked_up_again_for_each_view() {
    let [few, many] = [5, 50].map(|total| {
        let mut cluster = with_temporary_values(total, r#"{"if":{"required":["tls"]},"then":{"required":["key3"]}}"#);
        cluster
            .submit("confman", spec("a", "port", "2"))
            .expect("a valid value");
        cluster
            .submit("confman", spec("a", "tls", "1"))
            .expect_err("key3 will expire");
        LOOKUPS.get()
    });
    assert!(few > 0 && many <= 12 * few, "{few} and {many} lookups");
}
