//! Tests how property sources are built from the layers of an application.

use confman_api::spring::SpringFileFormat;
use serde_json::{Value, json};

use super::*;

/// In a key's name, a leading `!` marks it final and `?` hidden from the caller.
fn layer(namespace: &str, keys: &Value) -> Layer {
    let key = |(name, value): (&String, &Value)| LayerKey {
        name: ConfigKey::parse(name.trim_start_matches(['!', '?'])).expect("a key"),
        value: ConfigValue::from_json_text(&value.to_string()).expect("a value"),
        is_final: name.starts_with('!'),
        is_visible: !name.starts_with('?'),
    };
    Layer {
        namespace: NamespacePath::parse(namespace).expect("a path"),
        profile: None,
        keys: keys.as_object().expect("an object").iter().map(key).collect(),
    }
}

/// Names and properties of the sources of `/shop/orders` with the profiles `eu,prod`.
fn sources(own: &Value, inherited: &Value) -> Result<Value, SpringError> {
    let target = SpringTarget::parse("shop/orders/eu,prod", false).expect("a target");
    let sources = build_property_sources(&target, &[layer("/shop/orders", own), layer("/shop", inherited)])?;
    Ok(sources.into_iter().map(|it| json!([it.name, it.source])).collect())
}

#[test]
fn block_that_ends_a_file_gains_no_line_break() {
    for (file, hosts) in [
        ("hosts: >\n  a,\n  b", "a, b"),
        ("hosts: |\n  a,\n  b", "a,\nb"),
        ("hosts: |+\n  a", "a"),
        ("hosts: |\n  a\n  ", "a\n"),
        ("hosts: >\n  a,\n  b\n", "a, b\n"),
    ] {
        let found = sources(&json!({"application.yml": file, "port": 1}), &json!({})).expect("sources");
        assert_eq!(found[1][1], json!({"hosts": hosts}), "{file}");
    }
}

#[test]
fn values_are_flattened_as_in_spring() {
    let own = json!({
        "server": {"port": 1, "ssl": {}, "hosts": [], "name": null},
        "server.port": 2,
        "routes": [{"id": "a", "args": {"[/**]": true, "a/b": 0.5}}, [1]],
        "spring.config.activate.on-profile": "prod",
        "nginx.yml": "a: 1",
    });
    let expected = json!({
        "server.port": 2, "server.hosts": "", "server.name": "", "nginx.yml": "a: 1",
        "routes[0].id": "a", "routes[0].args[/**]": true, "routes[0].args.a/b": 0.5, "routes[1][0]": 1,
    });
    assert_eq!(sources(&own, &json!({})), Ok(json!([["/shop/orders", expected]])));
}

#[test]
fn merged_files_keep_bracketed_names_whole() {
    let target = SpringTarget::parse("shop/orders/default", false).expect("a target");
    let keys = json!({"hosts.[a.example]": 1, "peers": {"[b.example]": {"ports": [80]}}});
    let sources = build_property_sources(&target, &[layer("/shop/orders", &keys)]).expect("sources");
    let render = |format| render_file(sources.clone(), format);
    let expected = json!({"hosts": {"[a.example]": 1}, "peers[b.example]": {"ports": [80]}});
    for format in [SpringFileFormat::Json, SpringFileFormat::Yaml] {
        assert_eq!(serde_yaml::from_str::<Value>(&render(format)).expect("YAML"), expected);
    }
    let expected = "hosts.[a.example]=1\npeers[b.example].ports[0]=80\n";
    assert_eq!(render(SpringFileFormat::Properties), expected);
}

#[test]
fn final_key_wins_over_any_descendant_spelling() {
    let inherited = json!({
        "!pool.max-size": 1, "pool": {"maxSize": 9}, "!tls": {"on": true}, "!hosts[0]": "a", "hosts[1]": "b", "!zones": "a,b",
    });
    let own = json!({
        "!pool": {"maxSize": 2, "min": 2}, "POOL[maxsize]": 3, "pool.max_size.unit": "k", "tls.other": 1, "hosts": "x",
        "zones.0": "x", "zones[0]": "x", "application.properties": "pool.max_size=4",
    });
    let expected = json!([
        ["/shop/orders", {"pool.min": 2, "pool.max_size.unit": "k"}],
        ["/shop", {"pool.max-size": 1, "tls.on": true, "hosts[0]": "a", "hosts[1]": "b", "zones": "a,b"}],
    ]);
    assert_eq!(sources(&own, &inherited), Ok(expected));
}

#[test]
fn hidden_value_is_neither_shown_nor_silently_dropped() {
    let own = json!({"db": {"password": "dev"}, "hosts": ["x"]});
    let replaced = json!({"?db": {"password": "prod"}, "?hosts": ["a", "b"]});
    let expected = json!([["/shop/orders", {"db.password": "dev", "hosts[0]": "x"}]]);
    assert_eq!(sources(&own, &replaced), Ok(expected));
    let problem = sources(&own, &json!({"?db": {"password": "prod", "user": "root"}}));
    let problem = problem.expect_err("db.user would be missing").to_problem();
    assert_eq!((problem.status, problem.field.as_deref()), (403, Some("db")));
}

#[test]
fn files_follow_spring_precedence_order() {
    let yaml = "\u{feff}a: on\r\nb: 010\nc: 08\n---\nspring.config.activate.on-profile: [dev, 'prod & !us']\na: 2\n---\n\
                spring.profiles: dev\na: 3\n---\nspring.config.activate.on-cloud-platform: heroku\na: 4";
    let own = json!({"a": 0, "application.yml": yaml, "orders.properties": "a='5'", "orders-dev.yml": "a: 8"});
    let inherited = json!({"application-prod.yml": "p: 6", "application-eu.yml": "e: 7", "application-us.yml": "["});
    let expected = json!([
        ["/shop/orders", {"a": 0}],
        ["/shop/application-prod.yml document 1", {"p": 6}],
        ["/shop/application-eu.yml document 1", {"e": 7}],
        ["/shop/orders/orders.properties document 1", {"a": "'5'"}],
        ["/shop/orders/application.yml document 2", {"a": 2}],
        ["/shop/orders/application.yml document 1", {"a": true, "b": 8, "c": "08"}],
    ]);
    assert_eq!(sources(&own, &inherited), Ok(expected));
}

#[test]
fn ancestor_profile_file_omits_what_nearer_keys_override() {
    let own = json!({"pool.max-size": 1, "hosts": ["x"]});
    let inherited = json!({"application-prod.yml": "pool: {maxSize: 2, min: 2}\nhosts: [a, b]"});
    let expected = json!([
        ["/shop/orders", {"pool.max-size": 1, "hosts[0]": "x"}],
        ["/shop/application-prod.yml document 1", {"pool.min": 2}],
    ]);
    assert_eq!(sources(&own, &inherited), Ok(expected));
}

#[test]
fn malformed_file_and_oversized_value_are_rejected() {
    let (path, line) = ("/shop/application.yml".to_owned(), 2);
    let broken = json!({"application.yml": "a: 1\nb: c: secret"});
    assert_eq!(sources(&json!({}), &broken), Err(SpringError::Malformed { path, line }));
    let wide = json!({"a": {"n".repeat(100_000): vec![0; 100]}});
    assert_eq!(sources(&wide, &json!({})), Err(SpringError::TooLarge));
}

#[test]
fn profile_expressions_are_evaluated() {
    let matches = |expression: &str| profiles::matches(expression, &["a".to_owned(), "é".to_owned()]);
    for matching in ["a", "!b", "a & é", "b|c|é", "a & !(b | c)"] {
        assert_eq!(matches(matching), Some(true), "{matching}");
    }
    for failing in ["A", "!a", "a & b", "!(a | b)"] {
        assert_eq!(matches(failing), Some(false), "{failing}");
    }
    for malformed in ["", "a &", "a & b | c", "(a", "a)", &"(".repeat(100_000)] {
        assert_eq!(matches(malformed), None);
    }
}

#[test]
fn nested_keys_have_dots_and_yield_to_nearer_final_or_dotted_ones() {
    let own = json!({"db¦": "", "db.size": 7, "db¦url": "near", "mq.maxSize": 1, "mq¦max-size": 2, "tls¦min": 0});
    let inherited = json!({"db¦size": 10, "db": {"url": "far"}, "db¦pool": {"min": 1}, "!tls.min": 3});
    let target = SpringTarget::parse("shop/orders/default", false).expect("a target");
    let layers = [layer("/shop/orders", &own), layer("/shop", &inherited)];
    let sources = build_property_sources(&target, &layers).expect("sources");
    let file: Value = serde_json::from_str(&render_file(sources, SpringFileFormat::Json)).expect("JSON");
    let db = json!({"size": 7, "url": "near", "pool": {"min": 1}});
    assert_eq!(file, json!({"db": db, "mq": {"maxSize": 1}, "tls": {"min": 3}}));
}

#[test]
fn nested_list_is_served_from_one_source() {
    for (own, inherited, expected) in [
        (
            json!({"h¦1": "x"}),
            json!({"h¦0": "a", "?h¦1": "b"}),
            json!({"h.0": "a", "h.1": "x"}),
        ),
        (
            json!({"h¦0": "x"}),
            json!({"h¦0": "a", "!h¦1": "b"}),
            json!({"h.0": "x", "h.1": "b"}),
        ),
        (
            json!({"h¦0": "x"}),
            json!({"h": ["a", "b"]}),
            json!({"h.0": "x", "h[1]": "b"}),
        ),
        (
            json!({"h": ["x"]}),
            json!({"h¦0": "a", "h¦1": "b"}),
            json!({"h[0]": "x"}),
        ),
        (
            json!({"e[404]": "x"}),
            json!({"e¦500": "a"}),
            json!({"e[404]": "x", "e.500": "a"}),
        ),
    ] {
        assert_eq!(sources(&own, &inherited), Ok(json!([["/shop/orders", expected]])));
    }
    for list in [json!(["x", "y"]), json!("x,y")] {
        let served = sources(&json!({"h": list}), &json!({"!h¦0": "a"}));
        assert_eq!(served, Ok(json!([["/shop", {"h.0": "a"}]])));
    }
}

#[test]
fn file_keeps_its_order_in_every_format_and_keys_are_sorted() {
    let target = SpringTarget::parse("shop/orders/default", false).expect("a target");
    let file = "routes:\n  reports: r\n  all: a\nhosts:\n- {z: 1, b: 2}\n";
    let layers = [layer("/shop/orders", &json!({"application.yml": file, "x": 1, "y": 2}))];
    let sources = build_property_sources(&target, &layers).expect("sources");
    let render = |format| render_file(sources.clone(), format);
    assert_eq!(
        render(SpringFileFormat::Properties),
        "x=1\ny=2\nroutes.reports=r\nroutes.all=a\nhosts[0].z=1\nhosts[0].b=2\n"
    );
    assert_eq!(
        render(SpringFileFormat::Json),
        r#"{"x":1,"y":2,"routes":{"reports":"r","all":"a"},"hosts":[{"z":1,"b":2}]}"#
    );
    let yaml = render(SpringFileFormat::Yaml);
    assert!(yaml.contains("routes:\n  reports: r\n  all: a\nhosts:"), "{yaml}");
}
