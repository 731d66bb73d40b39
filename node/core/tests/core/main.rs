//! The rules, from outside: scenarios, exhaustive tables, invariants over random histories, and shared vectors.

mod audit_trail;
mod declarations;
mod deeds;
mod descendants;
mod diffs;
mod effective;
mod governance;
mod invariants;
mod judge;
mod limits;
mod model;
mod names;
mod outbox;
mod own_words;
mod permissions;
mod promises;
mod recovery;
mod reviewers;
mod scenario;
mod scenarios;
mod stamps;
mod telling;
mod transitions;
mod values;
mod vectors;
mod webhooks;
