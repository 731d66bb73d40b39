//! The part of the suite `node` that has its smoke tests, so that `make test` need not compile the rest.
//!
//! `e2e/suites/test-quick` selects the tests. The other modules here are those that they import.

#![expect(dead_code, reason = "the rest of the suite uses the other helpers")]

mod harness;

mod access {
    pub(crate) mod renewal;
    mod routes;
    mod trust;
}

mod api {
    pub(crate) mod dev_mode;
    mod typed_client;
}

mod approval {
    pub(crate) mod workflow;
}

mod observability {
    pub(crate) mod metrics;
}

mod replication {
    pub(crate) mod catch_up;
    mod failover;
    pub(crate) mod membership;
    pub(crate) mod status;
}
