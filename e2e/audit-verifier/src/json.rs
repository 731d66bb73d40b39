//! A strict JSON parser for exports. It rejects duplicate members, because a parser that keeps the last one could
//! verify a different event from the one that people read.

use std::collections::BTreeSet;
use std::fmt;

use serde::de::{self, DeserializeSeed, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};

const MAX_DEPTH: usize = 16;
/// RFC 8785 writes numbers as doubles, so different integers above this would have the same hash.
const MAX_INTEGER: u64 = (1 << 53) - 1;

/// Parses `text` as exactly one JSON value.
pub(super) fn parse(text: &str) -> Result<Value, String> {
    let mut parser = serde_json::Deserializer::from_str(text);
    let parsed = StrictVisitor { depth: 0 }.deserialize(&mut parser);
    parsed
        .and_then(|value| parser.end().map(|()| value))
        .map_err(|error| format!("is not valid: {error}"))
}

/// Builds a [`Value`]. The default methods of [`Visitor`] reject negative and fractional numbers.
#[derive(Clone, Copy)]
struct StrictVisitor {
    depth: usize,
}

impl<'de> DeserializeSeed<'de> for StrictVisitor {
    type Value = Value;

    fn deserialize<D: de::Deserializer<'de>>(self, parser: D) -> Result<Value, D::Error> {
        if self.depth > MAX_DEPTH {
            return Err(de::Error::custom("nested too deeply"));
        }
        parser.deserialize_any(Self { depth: self.depth + 1 })
    }
}

impl<'de> Visitor<'de> for StrictVisitor {
    type Value = Value;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "an integer from 0 to {MAX_INTEGER}")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_u64<E: de::Error>(self, value: u64) -> Result<Value, E> {
        if value > MAX_INTEGER {
            return Err(E::invalid_value(de::Unexpected::Unsigned(value), &self));
        }
        Ok(value.into())
    }

    fn visit_str<E>(self, value: &str) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Value, A::Error> {
        std::iter::from_fn(|| items.next_element_seed(self).transpose()).collect()
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Value, A::Error> {
        let mut object = Map::new();
        while let Some(name) = members.next_key::<String>()? {
            if object.contains_key(&name) {
                return Err(de::Error::custom(format!("has the member {name:?} twice")));
            }
            object.insert(name, members.next_value_seed(self)?);
        }
        Ok(object.into())
    }
}

/// Typed access to the members of an object.
pub(super) trait Members {
    fn member(&self, name: &str) -> Option<&Value>;

    fn optional_text(&self, name: &str) -> Result<Option<String>, String> {
        let text = |value: &Value| value.as_str().map(str::to_owned);
        let member = self.member(name);
        member
            .map(|value| text(value).ok_or_else(|| format!("has a {name} that is no text")))
            .transpose()
    }

    fn text(&self, name: &str) -> Result<String, String> {
        self.optional_text(name)?.ok_or_else(|| format!("has no {name}"))
    }

    fn optional_number(&self, name: &str) -> Result<Option<u64>, String> {
        let number = |value: &Value| value.as_u64().ok_or_else(|| format!("has a {name} that is no number"));
        self.member(name).map(number).transpose()
    }

    fn number(&self, name: &str) -> Result<u64, String> {
        self.optional_number(name)?.ok_or_else(|| format!("has no {name}"))
    }

    fn text_set(&self, name: &str) -> Result<BTreeSet<String>, String> {
        let texts = self.member(name).map(serde::Deserialize::deserialize).transpose();
        texts
            .map(Option::unwrap_or_default)
            .map_err(|_| format!("has {name} that are no list of texts"))
    }
}

impl Members for Value {
    fn member(&self, name: &str) -> Option<&Value> {
        self.get(name).filter(|value| !value.is_null())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nested(depth: usize) -> String {
        format!("{}0{}", "[".repeat(depth), "]".repeat(depth))
    }

    #[test]
    fn ambiguous_or_malformed_json_is_rejected() {
        let duplicates = [
            r#"{"a":1,"a":1}"#,
            r#"{"a":1,"\u0061":2}"#,
            r#"[{"b":{"a":null,"a":2}}]"#,
        ];
        let numbers = [
            "-1",
            "-0",
            "1.0",
            "1e2",
            "01",
            "9007199254740992",
            "18446744073709551616",
        ];
        let strings = [r#""\ud800""#, r#""\udc00""#, r#""\x""#, "\"\t\"", "\"open"];
        let syntax = ["", "{} {}", "[1,]", "nul", "\u{feff}{}", &nested(MAX_DEPTH + 1)];
        for text in [&duplicates[..], &numbers, &strings, &syntax].concat() {
            assert!(parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn valid_json_parses_like_serde_json() {
        let object = r#" {"a": [0, 9007199254740991, true, null], "b": {"a": "\ud83e\udd80\/\n"}} "#;
        for text in [object, &nested(MAX_DEPTH)] {
            assert_eq!(parse(text), Ok(serde_json::from_str(text).expect("JSON")));
        }
    }
}
