//! Tests webhook target validation, event routing and the retry schedule.

use std::collections::BTreeSet;

use confman_core::ids::Timestamp;
use confman_core::webhook::{
    Delivery, DeliveryResult, DeliveryState, FailureCause, SecretSource, WebhookError, WebhookEvent, WebhookHeaders,
    WebhookTarget, WebhookUrl, deliveries_for,
};
use confman_testing::builders::{path, webhook_target as target};
use proptest::prelude::*;

fn delivery() -> Delivery {
    let (namespace, targets) = (path("/teams"), [target("hook")]);
    let lineage = [(&namespace, targets.as_slice())];
    let now = Timestamp::from_millis(1000);
    let mut made = deliveries_for(lineage, WebhookEvent::Published, "evt_7_0", now);
    made.pop().expect("the target wants every event")
}

const REFUSED: DeliveryResult = DeliveryResult::Refused {
    status: 500,
    retry_after_s: None,
};

#[test]
fn unambiguous_urls_are_accepted() {
    for url in [
        "https://hooks.example.org",
        "https://hooks.example.org/",
        "https://hooks.example.org/a/b?c=d&e=%2F",
        "https://hooks.example.org:8443/a",
        "https://hooks.slack.com/services/{secret}",
        "https://example.org/?key={secret}",
        "https://receiver.shop.svc.cluster.local:9443/in",
        "https://192.0.2.7/in",
        "https://[2001:db8::1]:1024/in",
        "https://xn--bcher-kva.example/",
        "http://127.0.0.1:9000/in",
        "http://[::1]:9000/in",
        "http://localhost:9000/in",
    ] {
        assert_eq!(WebhookUrl::parse(url).map(String::from), Ok(url.to_owned()), "{url}");
    }
}

#[test]
fn ambiguous_or_unsafe_urls_are_rejected() {
    let long = format!("https://example.org/{}", "a".repeat(2048));
    for url in [
        "",
        "hooks.example.org/in",
        "ftp://example.org/",
        "file:///etc/passwd",
        "gopher://example.org:70/_",
        "HTTPS://example.org/",
        "http://example.org/",
        "http://10.0.0.1:8080/",
        "http://127.0.0.1/",
        "http://127.0.0.1.example.org:8080/",
        "https://user@example.org/",
        "https://user:password@example.org/",
        "https://example.org@10.0.0.1/",
        "https://example.org#fragment",
        "https://example.org/#@10.0.0.1",
        "https://example.org\\@10.0.0.1/",
        "https://EXAMPLE.org/",
        "https://example.org./",
        "https://example..org/",
        "https://-a.example.org/",
        "https://a_b.example.org/",
        "https://bücher.example/",
        "https://2130706433/",
        "https://0x7f000001/",
        "https://0x7f.0.0.1/",
        "https://0177.0.0.1/",
        "https://127.1/",
        "https://1.2.3.4.5/",
        "https://10.0.0.256/",
        "https://[::1",
        "https://[fe80::1%25eth0]/",
        "https://[v1.a]/",
        "https://[::1]a/",
        "https://example.org:/",
        "https://example.org:0/",
        "https://example.org:22/",
        "https://example.org:80/",
        "https://example.org:0443/",
        "https://example.org:+443/",
        "https://example.org:65536/",
        "https://example.org:443:443/",
        "https:///in",
        "https://?a",
        "https://example.org?a",
        "https://example.org/a b",
        "https://example.org/a\r\nHost: b",
        "https://example.org/%zz",
        "https://example.org/%2",
        "https://example.org/a/../b",
        "https://example.org/./a",
        "https://example.org/%2E./a",
        "https://example.org/a/%2e",
        "https://example.org/{other}",
        "https://example.org/{secret}/{secret}",
        "https://{secret}.example.org/",
        &long,
    ] {
        assert!(matches!(WebhookUrl::parse(url), Err(WebhookError::Url { .. })), "{url}");
    }
}

#[test]
fn url_accessors_return_written_components() {
    let url = WebhookUrl::parse("https://[2001:db8::1]:8443/?a=b").expect("it is valid");
    assert_eq!(
        (url.authority(), url.port(), url.path_and_query()),
        ("[2001:db8::1]:8443", 8443, "/?a=b")
    );
    let url = WebhookUrl::parse("https://example.org").expect("it is valid");
    assert_eq!(
        (url.authority(), url.port(), url.path_and_query()),
        ("example.org", 443, "/")
    );
}

fn headers(given: &[(&str, &str)]) -> Result<WebhookHeaders, WebhookError> {
    let given = given
        .iter()
        .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    WebhookHeaders::parse(given.collect())
}

#[test]
fn header_names_are_lowercased() {
    let kept = headers(&[("X-Team", "payments, eu"), ("Authorization", "Bearer {secret}")]).expect("they are valid");
    let kept_as: Vec<_> = kept.iter().collect();
    assert_eq!(
        kept_as,
        [("authorization", "Bearer {secret}"), ("x-team", "payments, eu")]
    );
    assert!(kept.has_secret_placeholder());
}

#[test]
fn reserved_or_credential_headers_are_rejected_without_leaking_value() {
    let long = "hunter2".repeat(200);
    for (name, value, expected) in [
        ("Connection", "hunter2", "belongs to the connection"),
        ("transfer-encoding", "hunter2", "belongs to the connection"),
        ("TE", "hunter2", "belongs to the connection"),
        ("Host", "hunter2", "belongs to the connection"),
        ("proxy-authorization", "hunter2", "belongs to the connection"),
        ("Content-Length", "7", "describes the message"),
        ("Webhook-Signature", "hunter2", "who signed the message"),
        ("authorization", "Bearer hunter2", "write {secret} in its place"),
        ("Cookie", "session=hunter2", "write {secret} in its place"),
        ("x team", "hunter2", "letters, digits"),
        ("", "hunter2", "letters, digits"),
        ("x-team", "", "1 to 1024 bytes"),
        ("x-team", &long, "1 to 1024 bytes"),
        ("x-team", "hunter2\r\nhost: b", "visible ASCII"),
        ("x-team", " hunter2", "visible ASCII"),
        ("x-team", "grüße", "visible ASCII"),
    ] {
        let error = headers(&[(name, value)]).expect_err(name).to_string();
        assert!(
            error.contains(expected) && !error.contains("hunter2"),
            "{name}: {error}"
        );
    }
    let twice = headers(&[("X-Team", "a"), ("x-team", "b")]).expect_err("one of them would be lost");
    assert!(twice.to_string().contains("given twice"), "{twice}");
    let many: Vec<_> = (0..17).map(|number| format!("x-{number}")).collect();
    let many: Vec<_> = many.iter().map(|name| (name.as_str(), "a")).collect();
    let error = headers(&many).expect_err("too many");
    assert_eq!(error.to_string(), "17 headers, the limit is 16");
}

#[test]
fn secret_name_cannot_escape_directory() {
    for name in [
        "",
        ".",
        "..",
        ".hidden",
        "a/b",
        "../a",
        "a\\b",
        "a\0",
        "a.",
        &"a".repeat(64),
    ] {
        assert!(SecretSource::parse(name).is_err(), "{name:?}");
    }
    assert!(SecretSource::parse("Team_1.deploy-hook").is_ok());
}

#[test]
fn targets_are_limited_to_16_with_unique_names() {
    let targets: Vec<_> = (0..17).map(|number| target(&format!("hook-{number}"))).collect();
    assert_eq!(WebhookTarget::validate_targets(&targets[..16]), Ok(()));
    assert_eq!(
        WebhookTarget::validate_targets(&targets),
        Err(WebhookError::TooMany { actual: 17, limit: 16 })
    );
    let twice = WebhookTarget::validate_targets(&[target("hook"), target("hook")]);
    assert_eq!(
        twice,
        Err(WebhookError::DuplicateName {
            name: "hook".to_owned()
        })
    );
}

#[test]
fn unknown_target_fields_are_rejected() {
    let text = r#"{"name":"hook","url":"https://example.org","secret":"hook","token":"x"}"#;
    assert!(serde_json::from_str::<WebhookTarget>(text).is_err());
    let text = r#"{"name":"hook","url":"https://example.org","secret":"hook","events":["rolledBack"]}"#;
    let target: WebhookTarget = serde_json::from_str(text).expect("defaults fill the rest");
    assert!(target.subscribes_to(WebhookEvent::RolledBack) && !target.subscribes_to(WebhookEvent::Published));
}

#[test]
fn event_reaches_own_and_recursive_ancestor_targets() {
    let (own, parent) = (path("/teams/payments"), path("/teams"));
    let recursive = WebhookTarget {
        recursive: true,
        ..target("hook")
    };
    let rejected_only = WebhookTarget {
        events: BTreeSet::from([WebhookEvent::Rejected]),
        ..target("rejected")
    };
    let (own_targets, parent_targets) = ([target("hook"), rejected_only], [recursive, target("own-only")]);
    let lineage = [(&own, own_targets.as_slice()), (&parent, parent_targets.as_slice())];
    let now = Timestamp::from_millis(1000);
    let made = deliveries_for(lineage, WebhookEvent::Submitted, "evt_7_1", now);
    let ids: Vec<_> = made.iter().map(|delivery| delivery.id.as_str()).collect();
    assert_eq!(ids, ["msg_evt_7_1_2_hook", "msg_evt_7_1_1_hook"]);
    assert!(
        made.iter()
            .all(|one| one.state == DeliveryState::Pending && one.attempts == 0)
    );
}

#[test]
fn retries_span_three_days_then_stop() {
    let mut delivery = delivery();
    let mut now = delivery.next_attempt_at;
    let mut delays = Vec::new();
    while delivery.state == DeliveryState::Pending {
        delivery = delivery.after_attempt(REFUSED, now, 0);
        delays.push((delivery.next_attempt_at.as_millis() - now.as_millis()) / 1000);
        now = delivery.next_attempt_at;
    }
    assert_eq!(delays, [5, 300, 1800, 7200, 18_000, 36_000, 50_400, 72_000, 86_400, 0]);
    assert_eq!((delivery.state, delivery.attempts), (DeliveryState::Dead, 10));
    assert_eq!(delivery.last_result.as_deref(), Some("answered 500"));
}

#[test]
fn gone_or_removed_target_is_not_retried() {
    let gone = DeliveryResult::Refused {
        status: 410,
        retry_after_s: Some(5),
    };
    let removed = DeliveryResult::Failed {
        cause: FailureCause::TargetRemoved,
    };
    for result in [gone, removed] {
        let after = delivery().after_attempt(result, Timestamp::from_millis(2000), 500);
        assert_eq!(after.state, DeliveryState::Dead);
    }
}

#[test]
fn retry_after_extends_delay_up_to_one_day() {
    let delay_for = |status, seconds| {
        let result = DeliveryResult::Refused {
            status,
            retry_after_s: Some(seconds),
        };
        let after = delivery().after_attempt(result, Timestamp::from_millis(0), 0);
        after.next_attempt_at.as_millis() / 1000
    };
    for (status, seconds, expected) in [(429, 60, 60), (503, 60, 60), (429, 1, 5), (500, 60, 5)] {
        assert_eq!(delay_for(status, seconds), expected, "{status} with {seconds}");
    }
    assert_eq!(delay_for(429, u32::MAX), 24 * 3600);
}

fn results() -> impl Strategy<Value = DeliveryResult> {
    let causes = (0..FailureCause::ALL.len()).prop_map(|which| DeliveryResult::Failed {
        cause: FailureCause::ALL[which],
    });
    let refused = (100u16..600, proptest::option::of(any::<u32>()));
    prop_oneof![
        1 => (200u16..300).prop_map(|status| DeliveryResult::Delivered { status }),
        6 => refused.prop_map(|(status, retry_after_s)| DeliveryResult::Refused { status, retry_after_s }),
        6 => causes,
    ]
}

proptest! {
    #[test]
    fn any_result_sequence_keeps_attempts_and_delays_bounded(
        attempts in proptest::collection::vec((results(), any::<u16>(), 0i64..100_000), 1..40),
    ) {
        let mut delivery = delivery();
        let mut now = delivery.next_attempt_at;
        for (result, jitter, late_ms) in attempts {
            let before = delivery.clone();
            now = Timestamp::from_millis(now.as_millis().max(before.next_attempt_at.as_millis()) + late_ms);
            delivery = delivery.after_attempt(result, now, jitter);
            if before.state.is_final() {
                prop_assert_eq!(&delivery, &before);
                continue;
            }
            prop_assert_eq!(delivery.attempts, before.attempts + 1);
            prop_assert!(delivery.attempts <= Delivery::MAX_ATTEMPTS);
            prop_assert!(delivery.last_result.as_ref().is_some_and(|text| text.len() <= Delivery::MAX_RESULT_BYTES));
            prop_assert_eq!(delivery.state == DeliveryState::Delivered, matches!(result, DeliveryResult::Delivered { .. }));
            let pause = delivery.next_attempt_at.as_millis() - now.as_millis();
            let longest = i64::from(Delivery::MAX_RETRY_AFTER_S) * 1000 * 5 / 4;
            prop_assert!((0..=longest).contains(&pause));
            prop_assert!(delivery.state != DeliveryState::Pending || pause >= 5000);
        }
        prop_assert!(delivery.state.is_final() || delivery.attempts < Delivery::MAX_ATTEMPTS);
    }
}
