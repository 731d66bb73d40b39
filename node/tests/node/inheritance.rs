//! A namespace's rules protect its effective view: schemas, approvals, freezes and diffs count inherited values.

mod creation;
mod final_keys;
mod protection;
mod restore;
mod review;
mod schemas;
mod secrets;
mod tree;
mod undo;
