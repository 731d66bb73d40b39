//! Checks that this engine agrees with release 0.1.0 on generated schemas: which ones compile, and their violations.
//!
//! `released.txt` was written by the 0.1.0 engine, one line per seed. Neither it nor the generator may change.

use std::fmt::Write as _;
use std::sync::Arc;

use confman_core::digest::Digest;
use serde_json::{Map, Value, json};

use super::{CompiledSchema, SchemaSet, key, object, schema_value};

const NAMES: [&str; 3] = ["a", "b", "c"];

/// A schema generator with its own PRNG, so that the output depends on the seed alone and not on a library version.
pub(crate) struct Generator(pub(crate) u64);

impl Generator {
    fn next_below(&mut self, bound: usize) -> usize {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(self.0 >> 40).expect("24 bits") % bound
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.next_below(choices.len())]
    }

    fn members(&mut self, mut member: impl FnMut(&mut Self) -> Value) -> Value {
        let count = 1 + self.next_below(3);
        (0..count).map(|_| (self.pick(&NAMES), member(self))).collect()
    }

    fn value(&mut self, depth: usize) -> Value {
        match self.next_below(if depth == 0 { 4 } else { 7 }) {
            0 => [json!(null), json!(true), json!(1.5)][self.next_below(3)].clone(),
            1 => json!(self.next_below(4)),
            2 | 3 => json!(self.pick(&["", "a", "ab", "10.0.0.1"])),
            4 => (0..self.next_below(4)).map(|_| self.value(depth - 1)).collect(),
            _ => self.members(|generator| generator.value(depth - 1)),
        }
    }

    fn subschema(&mut self, depth: usize) -> Value {
        if self.next_below(8) == 0 {
            return json!(self.next_below(2) == 0);
        }
        Value::Object((0..=self.next_below(3)).map(|_| self.keyword(depth)).collect())
    }

    fn keyword(&mut self, depth: usize) -> (String, Value) {
        let below = |generator: &mut Self| generator.subschema(depth - 1);
        let (keywords, value) = match self.next_below(if depth == 0 { 10 } else { 20 }) {
            0 => ("type", json!(self.pick(&["object", "array", "string", "integer"]))),
            1 => (
                "minimum maximum minLength maxItems minProperties minContains",
                json!(self.next_below(3)),
            ),
            2 => ("enum", json!([self.value(1), "a"])),
            3 => ("const default", self.value(1)),
            4 => ("required", json!([self.pick(&NAMES)])),
            5 => ("pattern", json!(self.pick(&["^a", "[ab]{2}", "^$"]))),
            6 => (
                "format",
                json!(self.pick(&["ipv4", "ipv4", "uri", "uri", "date", "int32"])),
            ),
            7 => (
                "$ref $ref $dynamicRef",
                json!(self.pick(&["#/$defs/x", "#/$defs/x", "#y", "#y", "#"])),
            ),
            8 if self.next_below(4) == 0 => ("x-confman-sensitive x-confman-immutable", json!(true)),
            8 => ("x-confman-allowed-values", json!({"a": "first", "1": "one"})),
            9 if self.next_below(2) == 0 => ("uniqueItems", json!(true)),
            9 => ("dependentRequired dependentRequired dependencies", json!({"a": ["b"]})),
            10..=12 => (
                "allOf anyOf oneOf prefixItems",
                (0..=self.next_below(3)).map(|_| below(self)).collect(),
            ),
            13..=15 => (
                "properties properties patternProperties dependentSchemas",
                self.members(below),
            ),
            16 => ("not if then else", below(self)),
            17 => ("items contains propertyNames", below(self)),
            _ => (
                "additionalProperties unevaluatedProperties unevaluatedItems",
                below(self),
            ),
        };
        (self.pick(&keywords.split(' ').collect::<Vec<_>>()).to_owned(), value)
    }

    pub(crate) fn schema(&mut self) -> Value {
        let mut root: Map<_, _> = (0..self.next_below(3)).map(|_| self.keyword(2)).collect();
        root.insert(
            "properties".to_owned(),
            self.members(|generator| generator.subschema(2)),
        );
        let y: Value = [self.keyword(1), ("$anchor".to_owned(), json!("y"))]
            .into_iter()
            .collect();
        root.insert("$defs".to_owned(), json!({"x": self.subschema(1), "y": y}));
        Value::Object(root)
    }
}

/// Returns the rules and violations that the schema for `seed` yields on generated values and changes, or `None` if it
/// is rejected or needs cluster version 2.
pub(crate) fn validation_results(seed: u64) -> Option<String> {
    let mut generator = Generator(seed);
    let schema = CompiledSchema::compile(&generator.schema().to_string()).ok();
    let schema = schema.filter(|schema| schema.cluster_version() == 1)?;
    let schema_set = SchemaSet::new(vec![Arc::new(schema)]);
    let mut output = String::new();
    for _ in 0..6 {
        let before = object(&generator.members(|generator| generator.value(2)));
        let changed = key(generator.pick(&NAMES));
        let after = before.with_change(
            &changed,
            (generator.next_below(5) > 0).then(|| schema_value(&generator.value(2))),
        );
        let rules = schema_set.key_rules(changed.as_str());
        let result = json!([
            rules,
            schema_set.violations(&before),
            schema_set.validate_change(&before, &after, &changed)
        ]);
        writeln!(output, "{result}").expect("writing to a string does not fail");
    }
    Some(output)
}

pub(crate) fn golden_line(seed: u64) -> String {
    validation_results(seed).map_or("refused".to_owned(), |output| {
        Digest::of(output.as_bytes()).to_string()[7..19].to_owned()
    })
}

#[test]
fn version_one_schemas_match_released_results() {
    let recorded: Vec<_> = include_str!("released.txt").lines().collect();
    assert_eq!(recorded.len(), 300);
    for (seed, recorded) in (0..).zip(recorded) {
        assert_eq!(
            golden_line(seed),
            recorded,
            "{}\n{:?}",
            Generator(seed).schema(),
            validation_results(seed)
        );
    }
}
