//! Tests of the controllers against a real API server and real nodes. No kubelet runs, so the nodes are loopback
//! processes that stand in for the pods.

mod bad_input;
mod cluster;
mod crashes;
mod day_two;
mod delegations;
mod deploys;
mod fan_out;
mod faults;
mod governance;
mod identity;
mod kubelet;
mod load;
mod operations;
mod outage;
mod process;
mod projections;
mod proxy;
mod rbac;
mod reader;
mod recovery;
mod relay;
mod renewal;
mod requests;
mod restart;
mod review_rules;
mod rollouts;
mod schemas;
mod stamper;
mod status_writes;
mod tls;
mod trust;
mod upgrade;
mod volumes;
mod webhooks;
mod world;
