//! Generates the storage messages from `proto/`. protox compiles the schemas, so no `protoc` is needed.

use std::error::Error;

/// Fields generated as `Bytes`, so that they share the buffer that they are decoded from.
const SHARED_BYTES: [&str; 3] = ["ValueBody.canonical", "EntryBody.normal", "SnapshotChunkBody.bytes"];
/// The command that exists only in builds with the `next-version` feature.
const NEXT_COMMAND: &str = "next_put_entry";
/// Large commands, boxed so that they do not inflate every proposal.
const BOXED_COMMANDS: [&str; 4] = ["declare_namespace", "submit_request", "put_entry", NEXT_COMMAND];

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=proto");
    let mut schemas = protox::compile(["command.proto", "raft.proto", "state.proto"], ["proto"])?;
    if !cfg!(feature = "next-version") {
        for message in schemas.file.iter_mut().flat_map(|file| &mut file.message_type) {
            message.field.retain(|field| field.name() != NEXT_COMMAND);
        }
    }
    let mut config = prost_build::Config::new();
    // Use `BTreeMap`: a `HashMap` would encode its entries in a different order on each replica.
    config.btree_map(["."]).bytes(SHARED_BYTES);
    for command in BOXED_COMMANDS {
        config.boxed(format!("ProposalBody.command.{command}"));
    }
    Ok(config.compile_fds(schemas)?)
}
