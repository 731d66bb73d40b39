//! Tests that a namespace's rules protect its effective view: schemas, approvals, freezes and diffs cover inherited
//! values.

mod broken_reads;
mod creation;
mod deletion;
mod disclosure;
mod entity_tags;
mod final_keys;
mod histories;
mod plain_law;
mod plain_view;
mod protection;
mod restore;
mod review;
mod rollback;
mod schemas;
mod secrets;
mod spellings;
mod spring;
pub(crate) mod tree;
mod undo;
