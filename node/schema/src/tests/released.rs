//! Release 0.1.0 and this engine agree on generated schemas: which ones 0.1.0 accepts, and what they say of values.
//!
//! `released.txt` was written by the engine of 0.1.0, one line for each seed. It and the generator must not change.

use std::fmt::Write as _;
use std::sync::Arc;

use confman_core::digest::Digest;
use serde_json::{Map, Value, json};

use super::{CompiledSchema, Holding, held, key, object};

const NAMES: [&str; 3] = ["a", "b", "c"];

/// Numbers that depend on the seed alone, whatever the version of any library.
pub(crate) struct Dice(pub(crate) u64);

impl Dice {
    fn roll(&mut self, sides: usize) -> usize {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(self.0 >> 40).expect("24 bits") % sides
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.roll(choices.len())]
    }

    fn members(&mut self, mut member: impl FnMut(&mut Self) -> Value) -> Value {
        let count = 1 + self.roll(3);
        (0..count).map(|_| (self.pick(&NAMES), member(self))).collect()
    }

    fn value(&mut self, depth: usize) -> Value {
        match self.roll(if depth == 0 { 4 } else { 7 }) {
            0 => [json!(null), json!(true), json!(1.5)][self.roll(3)].clone(),
            1 => json!(self.roll(4)),
            2 | 3 => json!(self.pick(&["", "a", "ab", "10.0.0.1"])),
            4 => (0..self.roll(4)).map(|_| self.value(depth - 1)).collect(),
            _ => self.members(|dice| dice.value(depth - 1)),
        }
    }

    fn subschema(&mut self, depth: usize) -> Value {
        if self.roll(8) == 0 {
            return json!(self.roll(2) == 0);
        }
        Value::Object((0..=self.roll(3)).map(|_| self.keyword(depth)).collect())
    }

    fn keyword(&mut self, depth: usize) -> (String, Value) {
        let below = |dice: &mut Self| dice.subschema(depth - 1);
        let (keywords, value) = match self.roll(if depth == 0 { 10 } else { 20 }) {
            0 => ("type", json!(self.pick(&["object", "array", "string", "integer"]))),
            1 => (
                "minimum maximum minLength maxItems minProperties minContains",
                json!(self.roll(3)),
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
            8 if self.roll(4) == 0 => ("x-confman-sensitive x-confman-immutable", json!(true)),
            8 => ("x-confman-allowed-values", json!({"a": "first", "1": "one"})),
            9 if self.roll(2) == 0 => ("uniqueItems", json!(true)),
            9 => ("dependentRequired dependentRequired dependencies", json!({"a": ["b"]})),
            10..=12 => (
                "allOf anyOf oneOf prefixItems",
                (0..=self.roll(3)).map(|_| below(self)).collect(),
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
        let mut root: Map<_, _> = (0..self.roll(3)).map(|_| self.keyword(2)).collect();
        root.insert("properties".to_owned(), self.members(|dice| dice.subschema(2)));
        let y: Value = [self.keyword(1), ("$anchor".to_owned(), json!("y"))]
            .into_iter()
            .collect();
        root.insert("$defs".to_owned(), json!({"x": self.subschema(1), "y": y}));
        Value::Object(root)
    }
}

/// Everything that the schema of `seed` says of some namespaces and changes; none if it needs cluster version 2 or is refused.
pub(crate) fn verdicts(seed: u64) -> Option<String> {
    let mut dice = Dice(seed);
    let schema = CompiledSchema::compile(&dice.schema().to_string()).ok();
    let schema = schema.filter(|schema| schema.cluster_version() == 1)?;
    let holding = Holding::new(vec![Arc::new(schema)]);
    let mut said = String::new();
    for _ in 0..6 {
        let before = object(&dice.members(|dice| dice.value(2)));
        let changed = key(dice.pick(&NAMES));
        let after = before.after(&changed, (dice.roll(5) > 0).then(|| held(&dice.value(2))));
        let rules = holding.key_rules(changed.as_str());
        let verdict = json!([
            rules,
            holding.violations(&before),
            holding.judge(&before, &after, &changed)
        ]);
        writeln!(said, "{verdict}").expect("a string takes it");
    }
    Some(said)
}

pub(crate) fn line(seed: u64) -> String {
    verdicts(seed).map_or("refused".to_owned(), |said| {
        Digest::of(said.as_bytes()).to_string()[7..19].to_owned()
    })
}

#[test]
fn schemas_of_the_release_keep_their_verdicts_and_others_need_cluster_version_two() {
    let recorded: Vec<_> = include_str!("released.txt").lines().collect();
    assert_eq!(recorded.len(), 300);
    for (seed, recorded) in (0..).zip(recorded) {
        assert_eq!(line(seed), recorded, "{}\n{:?}", Dice(seed).schema(), verdicts(seed));
    }
}
