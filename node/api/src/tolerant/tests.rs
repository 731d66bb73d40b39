//! Checks what the decoder keeps, reports and refuses, and that strict decoding stays strict.

mod openapi;

use std::collections::BTreeMap;

use confman_core::namespace::NamespaceSettings;
use confman_core::outcome::Rejection;
use confman_core::publish_request::{Operation, RequestState, StepKind};
use confman_core::sweep::ErasureTarget;
use serde_json::{Value, json};

use super::{decode, from_slice};
use crate::change_set::KeyChangeBody;
use crate::config::KeyView;
use crate::listing::Page;
use crate::problem::Problem;
use crate::publish_request::{OpenRequestBody, PublishRequestView};

fn bytes(json: &Value) -> Vec<u8> {
    json.to_string().into_bytes()
}

#[test]
fn values_keep_their_exact_text() {
    let value = r#"{"z": 1.10, "future": 123456789012345678901234567890, "a": 1e999}"#;
    let text = format!(r#"{{"key": "k", "future": 1, "value": {value}}}"#);
    let change: KeyChangeBody = from_slice(text.as_bytes()).expect("a change");
    assert_eq!(change.value.expect("a value").get(), value);
}

#[test]
fn numbers_can_be_keys() {
    let states: BTreeMap<u64, RequestState> = from_slice(br#"{"7": "Parked"}"#).expect("a map");
    assert_eq!(states, BTreeMap::from([(7, RequestState::Unknown)]));
}

#[test]
fn tagged_enum_loses_only_what_is_unknown() {
    let targets = br#"[{"kind": "event", "id": "e", "future": 1}, {"kind": "future"}]"#;
    let decoded = decode::<Vec<ErasureTarget>>(targets).expect("targets");
    assert_eq!(decoded.value, [ErasureTarget::Event { id: "e".to_owned() }]);
    assert_eq!(Vec::from_iter(decoded.unknown), ["/*", "/*/future", "/*/kind"]);
}

#[test]
fn problem_survives_unknown_rejection() {
    let read = |rejection: Value| {
        let problem = json!({"type": "t", "title": "t", "status": 409, "detail": "why", "rejection": rejection});
        from_slice::<Problem>(&bytes(&problem)).expect("a problem").rejection
    };
    assert_eq!(read(json!({"future": {"a": 1}})), None);
    assert_eq!(read(json!("future")), None);
    let state = RequestState::Unknown;
    let rejection = read(json!({"requestNotPending": {"state": "Parked", "future": 1}}));
    assert_eq!(rejection, Some(Box::new(Rejection::RequestNotPending { state })));
}

#[test]
fn malformed_response_is_an_error() {
    for text in [
        "{}",
        r#"{"key": 1}"#,
        r#"{"key": "k", "operation": 1}"#,
        r#"{"key": "k"} x"#,
    ] {
        assert!(from_slice::<KeyChangeBody>(text.as_bytes()).is_err(), "{text}");
    }
}

#[test]
fn key_of_unknown_type_is_not_hidden_from_listing() {
    let mut page = openapi::sample_of("KeyPage");
    page["items"][0]["type"] = json!("future");
    let error = from_slice::<Page<KeyView>>(&bytes(&page)).expect_err("an error");
    assert!(error.to_string().contains("upgrade the client"), "{error}");
}

#[test]
fn request_reports_unknown_content_but_not_unknown_progress() {
    let mut json = openapi::sample_of("PublishRequestView");
    json["state"] = json!("Parked");
    json["steps"][0]["kind"] = json!("Parked");
    json["review"]["future"] = json!(1);
    let request = PublishRequestView::decode(&bytes(&json)).expect("a request");
    assert_eq!(request.state, RequestState::Unknown);
    assert_eq!(request.steps[0].kind, StepKind::Unknown);
    assert!(request.unknown_content.is_empty(), "{:?}", request.unknown_content);

    json["repeatEvery"] = json!("1h");
    json["changes"][0]["operation"] = json!("Rename");
    json["governance"] = json!({"quota": 1});
    let request = PublishRequestView::decode(&bytes(&json)).expect("a request");
    let expected = [
        "/changes/*/operation",
        "/governance",
        "/governance/quota",
        "/repeatEvery",
    ];
    assert_eq!(Vec::from_iter(request.unknown_content), expected);
}

#[test]
fn request_bodies_and_stored_types_stay_strict() {
    for text in [
        r#""Future""#,
        r#""Unknown""#,
        r#"{"Unknown": null}"#,
        r#"{"Unknown": "?"}"#,
    ] {
        assert!(serde_json::from_str::<Operation>(text).is_err(), "{text}");
        assert!(serde_json::from_str::<RequestState>(text).is_err(), "{text}");
        assert!(serde_json::from_str::<StepKind>(text).is_err(), "{text}");
    }
    let body = serde_json::from_str::<OpenRequestBody>(r#"{"namespace": "/a", "key": "k", "future": 1}"#);
    assert!(body.expect_err("an error").to_string().contains("`future`"));
    for governance in [
        json!({"future": 1}),
        json!({"roles": {"future": []}}),
        json!({"workflow": {"publish": "future"}}),
    ] {
        let settings = serde_json::from_value::<NamespaceSettings>(json!({"governance": governance}));
        assert!(settings.expect_err("an error").to_string().contains("`future`"));
    }
}
