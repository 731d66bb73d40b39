//! Runs the engine on public schemas. `CONFMAN_PUBLIC_SCHEMAS` names a directory with checkouts of
//! `json-schema-org/JSON-Schema-Test-Suite` as `suite`, `SchemaStore/schemastore` as `store`, and Helm charts under
//! `helm`.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use super::super::budget::Budget;
use super::super::compact::CompactJson;
use super::super::metered::MeteredNode;
use super::{CompiledSchema, SchemaError};

fn public_path(path: &str) -> PathBuf {
    Path::new(&std::env::var_os("CONFMAN_PUBLIC_SCHEMAS").expect("CONFMAN_PUBLIC_SCHEMAS is set")).join(path)
}

/// Sorted. A missing directory is empty.
fn entries(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).into_iter().flatten();
    let mut paths: Vec<_> = entries.map(|entry| entry.expect("an entry").path()).collect();
    paths.sort();
    paths
}

fn json_files(directory: &Path) -> impl Iterator<Item = PathBuf> {
    let is_json = |path: &PathBuf| path.extension().is_some_and(|extension| extension == "json");
    entries(directory).into_iter().filter(is_json)
}

fn read_text(path: &Path) -> String {
    fs::read_to_string(path).expect("a text file")
}

/// Canonicalizes and compiles `text`, as `PUT /schemas` does.
fn compile_canonical(text: &str) -> Result<CompiledSchema, SchemaError> {
    let canonical = confman_core::schema_text::canonical_text(text);
    CompiledSchema::compile(canonical.as_deref().unwrap_or(text))
}

fn allows(schema: &CompiledSchema, value: &Value) -> Option<bool> {
    Budget::Full
        .run(|| {
            schema
                .validator()
                .is_ok_and(|it| it.inner.is_valid(MeteredNode::root(CompactJson::from(value).root())))
        })
        .ok()
}

#[test]
#[ignore = "needs CONFMAN_PUBLIC_SCHEMAS"]
fn official_suite_passes_except_remote_refs_and_formats() {
    for (draft, uri) in [
        ("draft4", "http://json-schema.org/draft-04/schema#"),
        ("draft6", "http://json-schema.org/draft-06/schema#"),
        ("draft7", "http://json-schema.org/draft-07/schema#"),
        ("draft2019-09", "https://json-schema.org/draft/2019-09/schema"),
        ("draft2020-12", "https://json-schema.org/draft/2020-12/schema"),
    ] {
        let (mut passed, mut remote, mut formats, mut failed) = (0, 0, 0, Vec::new());
        for file in json_files(&public_path("suite/tests").join(draft)) {
            for mut group in serde_json::from_str::<Vec<Value>>(&read_text(&file)).expect("groups of tests") {
                // In the suite, the directory determines the draft.
                if let Some(members) = group["schema"].as_object_mut() {
                    members.entry("$schema").or_insert(uri.into());
                }
                let source = group["schema"].to_string();
                let schema = compile_canonical(&source);
                for test in group["tests"].as_array().expect("tests") {
                    match &schema {
                        Ok(schema) if allows(schema, &test["data"]) == test["valid"].as_bool() => passed += 1,
                        Ok(_) if file.ends_with("format.json") => formats += 1,
                        Err(error) if source.contains("localhost:1234") && is_remote(error) => remote += 1,
                        _ => failed.push(format!("{}: {:?}", group["description"], schema.as_ref().err())),
                    }
                }
            }
        }
        eprintln!("{draft}: {passed} pass, {remote} need remote schemas, {formats} expect no check of formats");
        assert!(passed > 0 && failed.is_empty(), "{draft}: {failed:#?}");
    }
}

fn is_remote(error: &SchemaError) -> bool {
    error.to_string().contains("nothing is fetched") || error.pointer == "/$schema"
}

#[test]
#[ignore = "needs CONFMAN_PUBLIC_SCHEMAS"]
fn most_schema_store_schemas_compile() {
    let (mut all, mut bound, mut samples, mut agreed) = (0, 0, 0, 0);
    for file in json_files(&public_path("store/src/schemas/json")) {
        all += 1;
        let name = file.file_stem().expect("a name");
        let Ok(schema) =
            compile_canonical(&read_text(&file)).inspect_err(|error| eprintln!("refused {}: {error}", name.display()))
        else {
            continue;
        };
        bound += 1;
        for (directory, is_valid) in [("store/src/test", true), ("store/src/negative_test", false)] {
            for sample in json_files(&public_path(directory).join(name)) {
                let Ok(value) = serde_json::from_str(&read_text(&sample)) else {
                    continue;
                };
                samples += 1;
                match allows(&schema, &value) {
                    verdict if verdict == Some(is_valid) => agreed += 1,
                    verdict => eprintln!("disagrees {}: {verdict:?}", sample.display()),
                }
            }
        }
    }
    eprintln!("SchemaStore: {bound} of {all} bind; {agreed} of their {samples} JSON samples get the expected verdict");
    assert!(all > 0 && bound * 100 >= all * 80);
}

#[test]
#[ignore = "needs CONFMAN_PUBLIC_SCHEMAS"]
fn all_helm_schemas_compile() {
    let (mut pending, mut bound) = (vec![public_path("helm")], 0);
    while let Some(path) = pending.pop() {
        pending.extend(entries(&path));
        if path.ends_with("values.schema.json") {
            let schema = CompiledSchema::compile(&read_text(&path));
            assert_eq!(schema.as_ref().err(), None, "{}", path.display());
            bound += 1;
        }
    }
    eprintln!("Helm: all {bound} bind");
    assert!(bound > 0);
}
