//! Runs the fuzz targets over their committed corpora and over random mutations of them. `node/fuzz/run` fuzzes
//! further.

use std::collections::BTreeSet;
use std::path::PathBuf;

use confman_fuzz_targets as targets;
use proptest::prelude::*;
use proptest::sample::Index;
use proptest::test_runner::{Config, TestRunner};

const MUTATED_INPUTS: u32 = 2_000;

fn fuzz_dir() -> PathBuf {
    PathBuf::from("../fuzz")
}

fn corpus(name: &str) -> Vec<Vec<u8>> {
    let directory = fuzz_dir().join("corpus").join(name);
    let files = std::fs::read_dir(&directory).expect("each target has a corpus");
    let paths: BTreeSet<_> = files.map(|file| file.expect("a file").path()).collect();
    paths
        .into_iter()
        .map(|path| std::fs::read(path).expect("a readable file"))
        .collect()
}

#[derive(Clone, Debug)]
enum Mutation {
    Overwrite(Index, u8),
    Insert(Index, Vec<u8>),
    Remove(Index, usize),
    Repeat(Index, usize),
    Splice(Index, Index),
}

fn mutations() -> impl Strategy<Value = Mutation> {
    let interesting = prop_oneof![
        any::<u8>(),
        prop::sample::select(b"\0\"\\/.:@#?%{}[],-+eE_ \n\r\xff\xc3".to_vec())
    ];
    prop_oneof![
        (any::<Index>(), interesting.clone()).prop_map(|(at, byte)| Mutation::Overwrite(at, byte)),
        (any::<Index>(), prop::collection::vec(interesting, 1..4)).prop_map(|(at, bytes)| Mutation::Insert(at, bytes)),
        (any::<Index>(), 1_usize..8).prop_map(|(at, length)| Mutation::Remove(at, length)),
        (any::<Index>(), 1_usize..64).prop_map(|(at, times)| Mutation::Repeat(at, times)),
        (any::<Index>(), any::<Index>()).prop_map(|(at, other)| Mutation::Splice(at, other)),
    ]
}

fn mutate(mut bytes: Vec<u8>, mutation: Mutation, corpus: &[Vec<u8>]) -> Vec<u8> {
    let at = |index: Index| index.index(bytes.len() + 1);
    match mutation {
        Mutation::Overwrite(index, byte) => {
            let at = at(index);
            bytes.splice(at..(at + 1).min(bytes.len()), [byte]);
        }
        Mutation::Insert(index, inserted) => {
            let at = at(index);
            bytes.splice(at..at, inserted);
        }
        Mutation::Remove(index, length) => {
            let at = at(index);
            bytes.drain(at..(at + length).min(bytes.len()));
        }
        Mutation::Repeat(index, times) => {
            let at = at(index);
            if let Some(byte) = bytes.get(at).copied() {
                bytes.splice(at..at, std::iter::repeat_n(byte, times));
            }
        }
        Mutation::Splice(index, other) => {
            let at = at(index);
            let other = &corpus[other.index(corpus.len())];
            bytes.truncate(at);
            bytes.extend_from_slice(&other[at.min(other.len())..]);
        }
    }
    bytes
}

#[test]
fn targets_pass_on_corpus_inputs() {
    for (name, body) in targets::ALL {
        let inputs = corpus(name);
        assert!(!inputs.is_empty(), "the corpus of {name} is empty");
        for input in &inputs {
            body(input);
        }
    }
}

#[test]
fn targets_pass_on_mutated_inputs() {
    for (name, body) in targets::ALL {
        let inputs = corpus(name);
        let mutated = (any::<Index>(), prop::collection::vec(mutations(), 1..6));
        let mutated = mutated.prop_map(|(seed, mutations)| {
            let seed = inputs[seed.index(inputs.len())].clone();
            mutations
                .into_iter()
                .fold(seed, |bytes, mutation| mutate(bytes, mutation, &inputs))
        });
        let config = Config {
            cases: MUTATED_INPUTS,
            failure_persistence: None,
            ..Config::default()
        };
        let result = TestRunner::new(config).run(&mutated, |input| {
            body(&input);
            Ok(())
        });
        assert!(result.is_ok(), "{name}: {result:?}");
    }
}

#[test]
fn targets_binaries_and_corpora_match() {
    let names_in = |directory: &str| -> BTreeSet<String> {
        let files = std::fs::read_dir(fuzz_dir().join(directory)).expect("a directory");
        let names = files.map(|file| file.expect("a file").file_name().to_string_lossy().into_owned());
        names.map(|name| name.trim_end_matches(".rs").to_owned()).collect()
    };
    let targets: BTreeSet<_> = targets::ALL.iter().map(|(name, _)| (*name).to_owned()).collect();
    assert_eq!(names_in("fuzz_targets"), targets);
    assert_eq!(names_in("corpus"), targets);
    let manifest = std::fs::read_to_string(fuzz_dir().join("Cargo.toml")).expect("the manifest");
    for name in &targets {
        let entry = format!("name = \"{name}\"");
        assert!(manifest.contains(&entry), "node/fuzz/Cargo.toml lacks {name}");
    }
}
