//! Tests of the governance rules through the public API: scenarios, exhaustive tables, invariants over random
//! histories, and shared test vectors.

mod audit_detail;
mod audit_trail;
mod comments;
mod declarations;
mod descendants;
mod diffs;
mod effective;
mod final_folders;
mod governance;
mod guarantees;
mod history_coverage;
mod invariants;
mod limits;
mod liveness;
mod loosening_authors;
mod model;
mod names;
mod notifications;
mod oracle;
mod outbox;
mod permissions;
mod recovery;
mod review_rules;
mod reviewers;
mod revisions;
mod rollout_settings;
mod safeguards;
mod scenario;
mod scenarios;
mod stamps;
mod sweeps;
mod transitions;
mod values;
mod vectors;
mod webhooks;
