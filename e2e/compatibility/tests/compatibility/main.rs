//! This build still offers the interface of release 0.1.0, as recorded in `e2e/testdata/0.1.0`.

mod flags;
mod rust_paths;
mod schemas;

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
const RECORDED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../testdata/0.1.0");
