//! Tests that imported text takes the type of the live value.

use confman_core::value::{ConfigValue, ValueType};

use super::import_file;
use crate::import::LiveValue;

fn json(text: &str) -> ConfigValue {
    ConfigValue::from_json_text(text).expect("JSON")
}

/// Returns the file's only value, and the number of warnings about its type.
fn import_over(live: &ConfigValue, name: &str, file: &str, query: &str) -> (ConfigValue, usize) {
    let mut imported = import_file(name, file, query);
    let live_value = || LiveValue {
        value_type: live.value_type(),
        value: Some(live.clone()),
    };
    let messages = imported.apply_known_types(|_| Some(live_value()), |_, _| 0);
    let entry = imported.entries.into_values().next().expect("a key");
    (entry.value, messages.len())
}

#[test]
fn text_takes_the_live_type_if_it_can_be_read_as_one() {
    let reference = |text: &str| ConfigValue::from_reference(text).expect("a reference");
    let binary = |bytes: &[u8]| ConfigValue::from_bytes(bytes.to_vec()).expect("bytes");
    for (live, name, file, expected) in [
        (json("80"), ".env", "A=81", json("81")),
        (json("80"), ".env", "A=auto", json(r#""auto""#)),
        (json("80"), ".env", "A=true", json(r#""true""#)),
        (json("80"), "a.yaml", "A: '80'", json(r#""80""#)),
        (json("8"), ".env", "A=9007199254740993", json(r#""9007199254740993""#)),
        (json(r#""1.9""#), ".env", "A=1.10", json(r#""1.10""#)),
        (json("false"), ".env", "A=True", json("true")),
        (json("null"), ".env", "A=null", json("null")),
        (json("[1]"), "a.properties", "A=[1, 2]", json("[1,2]")),
        (reference("env://A"), ".env", "A=env://B", reference("env://B")),
        (reference("env://A"), "a.yaml", "A: env://B", reference("env://B")),
        (binary(&[255]), ".env", "A=AAE=", binary(&[0, 1])),
    ] {
        assert_eq!(import_over(&live, name, file, ""), (expected, 0), "{file}");
    }
}

#[test]
fn whole_file_keeps_its_bytes() {
    let binary = ConfigValue::from_bytes(b"abcd".to_vec()).expect("bytes");
    for (live, file, expected) in [
        (json("[1]"), "[2]\n", json(r#""[2]\n""#)),
        (json("[1]"), "[2]", json("[2]")),
        (binary.clone(), "abcd", binary.clone()),
        (binary.clone(), "text", json(r#""text""#)),
    ] {
        assert_eq!(import_over(&live, "a", file, "format=raw"), (expected, 0), "{file}");
    }
}

#[test]
fn number_with_other_digits_warns_until_an_option_decides() {
    for (query, expected, warnings) in [
        ("", "1.1", 1),
        ("numbers=number", "1.1", 0),
        ("numbers=text", r#""1.10""#, 0),
    ] {
        let imported = import_over(&json("1"), ".env", "A=1.10", query);
        assert_eq!(imported, (json(expected), warnings), "{query}");
    }
}

#[test]
fn secret_keeps_its_type() {
    let mut imported = import_file(".env", "A=1234", "");
    let secret = || LiveValue {
        value_type: ValueType::Number,
        value: None,
    };
    assert!(imported.apply_known_types(|_| Some(secret()), |_, _| 0).is_empty());
    let values: Vec<ConfigValue> = imported.entries.into_values().map(|entry| entry.value).collect();
    assert_eq!(values, [json("1234")]);
}
