//! This build still offers the interface of every release, as recorded in `e2e/testdata`.

mod audit_exports;
mod deploys;
mod flags;
mod resources;
mod schemas;

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
