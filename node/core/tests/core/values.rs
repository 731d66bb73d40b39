//! Tests that values are stored exactly or rejected, and that equal values have equal digests.

use confman_core::canonical_json::canonical_json;
use confman_core::value::{ConfigValue, ValueError, ValueType, canonical_json_text};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

fn json(text: &str) -> Result<ConfigValue, ValueError> {
    ConfigValue::from_json_text(text)
}

fn canonical(text: &str) -> String {
    canonical_json_text(text).expect("I-JSON")
}

#[test]
fn json_text_parses_to_matching_value_type() {
    for (text, expected, kept) in [
        (" \"a\" ", ValueType::String, "a"),
        ("\"\\u00fc\"", ValueType::String, "ü"),
        ("1.50", ValueType::Number, "1.5"),
        ("true", ValueType::Boolean, "true"),
        ("null", ValueType::Null, "null"),
        ("{ \"b\": 1, \"a\": [ ] }", ValueType::Json, "{\"a\":[],\"b\":1}"),
        ("[1, 2]", ValueType::Json, "[1,2]"),
    ] {
        let value = json(text).expect("a value");
        assert_eq!(value.value_type(), expected, "{text}");
        assert_eq!(value.canonical_bytes(), kept.as_bytes(), "{text}");
    }
}

#[test]
fn exactly_representable_numbers_are_preserved() {
    for (given, kept) in [
        ("0", "0"),
        ("-0", "0"),
        ("-0.0e5", "0"),
        ("0.1", "0.1"),
        ("100e-2", "1"),
        ("1E2", "100"),
        ("1e21", "1e+21"),
        ("9007199254740991", "9007199254740991"),
        ("9007199254740992", "9007199254740992"),
        ("-9007199254740994", "-9007199254740994"),
        ("5e-324", "5e-324"),
        ("1.7976931348623157e308", "1.7976931348623157e+308"),
    ] {
        assert_eq!(canonical(given), kept, "{given}");
    }
}

#[test]
fn double_with_17_digits_gets_shortest_form() {
    for (given, canonical) in [
        ("0.10000000000000001", "0.1"),
        ("333333333.33333329", "333333333.3333333"),
        ("-2.9999999999999997e-4", "-0.0003"),
    ] {
        assert_eq!(json(given).expect(given).to_json_text(), canonical);
    }
}

#[test]
fn trailing_comma_error_names_cause() {
    for given in ["{\"a\": 1,}", "[1,]"] {
        let message = json(given).expect_err(given).to_string();
        assert!(message.contains("trailing comma at line 1"), "{message}");
    }
}

#[test]
fn numbers_that_would_round_are_rejected() {
    for given in [
        "18446744073709551617",
        "9007199254740993",
        "0.1000000000000000055511151231257827",
        "9007199254740993.5",
        "0.99999999999999999",
        "1e400",
        "-1e400",
        "1e-400",
        "1e99999999999999999999",
        "[1,{\"a\":9007199254740993}]",
    ] {
        let parsed = json(given);
        assert!(
            matches!(parsed, Err(ValueError::InexactNumber(_))),
            "{given}: {parsed:?}"
        );
    }
}

#[test]
fn duplicate_members_are_rejected_in_any_spelling() {
    for given in [
        "{\"a\":1,\"a\":1}",
        "{\"a\":1,\"b\":2,\"\\u0061\":3}",
        "[{\"x\":{\"\":1,\"\":2}}]",
    ] {
        assert!(matches!(json(given), Err(ValueError::DuplicateMember(_))), "{given}");
    }
    assert!(json("{\"a\":{\"a\":1},\"A\":1}").is_ok());
}

#[test]
fn invalid_i_json_is_rejected() {
    for given in [
        "",
        " ",
        "nul",
        "01",
        "+1",
        ".5",
        "1.",
        "NaN",
        "Infinity",
        "'a'",
        "{a:1}",
        "[1,]",
        "{\"a\":1,}",
        "1 2",
        "{} x",
        "\"\\ud800\"",
        "\"\\udc00\\ud800\"",
        "{\"\\ud800\":1}",
        "\"\t\"",
        "[",
        "\u{feff}1",
    ] {
        let parsed = json(given);
        assert!(matches!(parsed, Err(ValueError::Malformed(_))), "{given:?}: {parsed:?}");
    }
}

#[test]
fn nesting_is_limited_to_64_levels() {
    let nested = |levels: usize| format!("{}1{}", "[".repeat(levels), "]".repeat(levels));
    let objects = |levels: usize| format!("{}1{}", "{\"a\":".repeat(levels), "}".repeat(levels));
    for nested in [nested, objects] {
        assert!(json(&nested(64)).is_ok());
        assert_eq!(json(&nested(65)), Err(ValueError::TooDeep { limit: 64 }));
        assert!(json(&nested(100_000)).is_err());
    }
}

#[test]
fn value_is_limited_to_1_mib() {
    let limit = ConfigValue::MAX_BYTES;
    assert_eq!(limit, 1024 * 1024);
    assert!(ConfigValue::from_text(&"x".repeat(limit)).is_ok());
    assert!(ConfigValue::from_text(&"x".repeat(limit + 1)).is_err());
    assert!(ConfigValue::from_bytes(vec![0; limit]).is_ok());
    assert!(ConfigValue::from_bytes(vec![0; limit + 1]).is_err());
    let array = |bytes: usize| format!("[\"{}\"]", "x".repeat(bytes - 4));
    assert!(json(&array(limit)).is_ok());
    assert!(json(&array(limit + 1)).is_err());
    let indented = array(limit).replace('[', &format!("[{}", " ".repeat(limit / 2)));
    assert!(json(&indented).is_ok(), "only the canonical form counts");
}

#[test]
fn largest_value_of_each_type_round_trips() {
    let limit = ConfigValue::MAX_BYTES;
    for bytes in limit - 2..=limit {
        let values = [
            ConfigValue::from_bytes(vec![255; bytes]).expect("within the limit"),
            ConfigValue::from_text(&"\u{1}".repeat(bytes)).expect("within the limit"),
            json(&format!("[\"{}\"]", "x".repeat(bytes - 4))).expect("within the limit"),
        ];
        for value in values {
            let text = serde_json::to_string(&value).expect("a value serialises");
            let back: ConfigValue = serde_json::from_str(&text).expect("what was written can be read");
            assert_eq!(back.digest(), value.digest(), "{} of {bytes} bytes", value.value_type());
        }
    }
}

#[test]
fn base64_is_standard_and_padded() {
    assert_eq!(
        ConfigValue::from_base64("AP8Q").expect("base64").canonical_bytes(),
        [0, 255, 16]
    );
    assert_eq!(ConfigValue::from_base64("").expect("base64").canonical_bytes(), [0; 0]);
    for bad in ["A", "AP8", "AP8Q=", "_-8=", "AP 8Q", "AP8Q\n", "AB=="] {
        let decoded = ConfigValue::from_base64(bad);
        assert!(matches!(decoded, Err(ValueError::BadBase64(_))), "{bad:?}");
    }
}

#[test]
fn values_of_different_types_have_different_digests() {
    let values = [
        ConfigValue::from_text("1").expect("a value"),
        json("1").expect("a value"),
        ConfigValue::from_bytes(b"1".to_vec()).expect("a value"),
        ConfigValue::from_text("null").expect("a value"),
        json("null").expect("a value"),
        ConfigValue::from_text("[]").expect("a value"),
        json("[]").expect("a value"),
    ];
    for (at, value) in values.iter().enumerate() {
        for other in &values[..at] {
            assert_ne!(value.digest(), other.digest(), "{value:?} and {other:?}");
        }
    }
}

#[test]
fn digest_is_equal_exactly_for_equal_json() {
    let digest = |text: &str| json(text).expect("a value").digest();
    assert_eq!(
        digest("{\"a\":1.0,\"b\":\"\\u00fc\"}"),
        digest("{ \"b\": \"ü\", \"a\": 1 }")
    );
    assert_ne!(digest("[1,2]"), digest("[2,1]"));
    assert_ne!(digest("\"ü\""), digest("\"u\u{308}\""), "text is not normalised");
}

#[test]
fn non_canonical_stored_value_is_rejected() {
    for text in [
        r#"{"type":"number","canonical":"1.0"}"#,
        r#"{"type":"number","canonical":"true"}"#,
        r#"{"type":"json","canonical":"{\"b\":1,\"a\":1}"}"#,
        r#"{"type":"null","canonical":""}"#,
        r#"{"type":"binary","canonical":"A"}"#,
        r#"{"type":"text","canonical":""}"#,
        r#"{"type":"string","canonical":"a","more":1}"#,
    ] {
        assert!(serde_json::from_str::<ConfigValue>(text).is_err(), "{text}");
    }
}

fn any_json() -> impl Strategy<Value = serde_json::Value> {
    let leaf = prop_oneof![
        Just(serde_json::Value::Null),
        any::<bool>().prop_map(serde_json::Value::from),
        any::<i32>().prop_map(serde_json::Value::from),
        any::<f64>()
            .prop_filter("finite", |number| number.is_finite())
            .prop_map(serde_json::Value::from),
        any::<String>().prop_map(serde_json::Value::from),
    ];
    leaf.prop_recursive(4, 32, 5, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..5).prop_map(serde_json::Value::from),
            prop::collection::btree_map(any::<String>(), inner, 0..5)
                .prop_map(|members| serde_json::Value::Object(members.into_iter().collect())),
        ]
    })
}

/// Objects with plain names and whole numbers, which take the one-pass path.
fn plain_object() -> impl Strategy<Value = serde_json::Value> {
    let leaf = any::<i32>().prop_map(serde_json::Value::from);
    leaf.prop_recursive(3, 32, 6, |inner| {
        prop::collection::btree_map("[ -~]{0,3}", inner, 0..6).prop_map(serde_json::Value::from_iter)
    })
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 2_000,
        rng_seed: RngSeed::Fixed(8785),
        ..ProptestConfig::default()
    })]

    #[test]
    fn canonical_json_matches_independent_implementation(value in prop_oneof![any_json(), plain_object()]) {
        let expected = serde_json_canonicalizer::to_string(&value).expect("I-JSON");
        prop_assert_eq!(&canonical_json(&value), &expected);
        prop_assert_eq!(&canonical(&format!("{value:#}")), &expected);
    }
}

proptest! {
    #[test]
    fn canonicalization_is_idempotent_and_ignores_formatting(value in any_json()) {
        let once = canonical_json(&value);
        prop_assert_eq!(canonical(&once), once.clone());
        let pretty = serde_json::to_string_pretty(&value).expect("JSON serialises");
        prop_assert_eq!(canonical(&pretty), once);
    }

    #[test]
    fn value_round_trips_through_json_and_storage(value in any_json()) {
        let value = json(&value.to_string()).expect("I-JSON");
        let text = serde_json::to_string(&value).expect("a value serialises");
        prop_assert_eq!(serde_json::from_str::<ConfigValue>(&text).expect("a value"), value.clone());
        let stored = ConfigValue::from_stored(value.value_type(), value.canonical_bytes().to_vec());
        prop_assert_eq!(stored, Ok(value));
    }

    #[test]
    fn parsing_arbitrary_text_never_panics(text in "\\PC{0,40}") {
        let _: Result<ConfigValue, ValueError> = json(&text);
    }
}
