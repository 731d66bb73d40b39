//! `validate --base` prunes what the operator would, in the same order.

use serde_json::{Value, json};

use super::{Checkout, namespace, object};

/// Writes `/shop` and `/shop/eu` with `sets` to `folder`. A set's name starts with that of its namespace.
fn write(checkout: &Checkout, folder: &str, prune: bool, sets: &Value) {
    let mut text = namespace("/shop", json!({})) + &namespace("/shop/eu", json!({}));
    for (name, values) in sets.as_object().expect("sets") {
        let target = name.trim_end_matches('2');
        text += &object(
            "ConfigSet",
            name,
            &json!({"namespaceRef": {"name": target}, "values": values, "prune": prune}),
        );
    }
    checkout.write(&format!("{folder}/all.yaml"), text);
}

#[track_caller]
fn check(base: &Value, head: &Value, flags: &str, code: i32, parts: &[&str]) -> String {
    let checkout = Checkout::new();
    write(&checkout, "base", true, base);
    write(&checkout, "head", true, head);
    checkout.check(&format!("-f head --base base{flags}"), code, parts)
}

#[test]
fn renamed_set_prunes_or_names_what_it_drops() {
    let (base, renamed) = (json!({"shop": {"db": 1, "debug": 7}}), json!({"shop2": {"db": 1}}));
    check(&base, &renamed, "", 0, &["shop2", "/debug", "-7"]);

    let checkout = Checkout::new();
    write(&checkout, "base", false, &base);
    write(&checkout, "head", false, &renamed);
    checkout.check("-f head --base base", 0, &["still live, but not in the spec: debug."]);
}

#[test]
fn deleted_set_is_named_and_deletes_nothing() {
    let (base, head) = (
        json!({"shop": {"db": 1}, "shop2": {"debug": 7}}),
        json!({"shop": {"db": 1}}),
    );
    let screen = check(&base, &head, "", 0, &["although ConfigSet shop2 was deleted: debug."]);
    assert!(!screen.contains("-7"), "{screen}");
}

#[test]
fn move_is_refused_only_without_a_safe_order() {
    let base = json!({"shop": {"down": 1}, "eu": {"up": 1}});
    let swapped = json!({"shop": {"up": 1}, "eu": {"down": 1}});
    check(
        &base,
        &swapped,
        "",
        3,
        &["no order is safe", "down (in eu)", "up (in shop)"],
    );

    let moved_down = json!({"shop": {}, "eu": {"down": 1, "up": 1}});
    let screen = check(&base, &moved_down, "", 0, &[]);
    assert!(!screen.contains("resubmit"), "{screen}");
    check(
        &base,
        &moved_down,
        " --final /shop/down",
        3,
        &["no order is safe", "down (in eu)"],
    );
}
