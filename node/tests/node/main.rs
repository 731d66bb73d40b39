//! Nodes as real processes over real sockets: bootstrap, workflow, failover, catching up, trust, routes, bad input, what
//! can be observed.

mod audit;
mod bad_input;
mod bootstrap;
mod canary;
mod catch_up;
mod certificate_logins;
mod certificates;
mod cluster;
mod contention;
mod dev_mode;
mod divergence;
mod failover;
mod hostile;
mod http;
mod hung_disks;
mod identity;
#[expect(dead_code, reason = "the tests of issuers need more of it")]
#[path = "../../src/auth/issuers/server.rs"]
mod issuer;
mod keys;
mod login;
mod logs;
mod membership;
mod metrics;
mod old_volumes;
mod people;
mod pressure;
mod process;
mod projection;
mod reading;
mod recovery;
mod released;
mod renewal;
mod room;
mod routes;
mod s3;
mod secrets;
mod spans;
mod status;
mod streams;
mod tokens;
mod trust;
mod typed_client;
mod upgrades;
mod values;
mod views;
mod wait;
mod waiting;
mod watching;
mod webhooks;
mod workflow;
mod writing;
