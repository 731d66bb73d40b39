//! The expected values are what `kubectl kustomize` 1.34 prints for the same files.

use confman_core::value::ConfigValue;
use serde_json::{Value, json};

use super::*;

const KUSTOMIZATION: &str = "prod/kustomization.yaml";

fn set(name: &str, spec: &str) -> String {
    format!("apiVersion: confman.io/v1alpha1\nkind: ConfigSet\nmetadata: {{name: {name}}}\nspec: {spec}\n")
}

fn values(values: &str) -> String {
    set("shop", &format!("\n  values: {values}"))
}

fn render_texts(files: &[(&str, &str)], name: Option<&str>) -> Result<Manifest, ManifestError> {
    let files = files.iter().map(|(path, text)| ManifestFile {
        path,
        content: Some(text.as_bytes()).filter(|bytes| !bytes.is_empty()),
    });
    render(&files.collect::<Vec<_>>(), name)
}

/// `expected` is an object of values, or a part of the error. An empty file stands for an absent one.
#[track_caller]
fn assert_renders(files: &[(&str, &str)], expected: &Value) {
    let result = render_texts(files, None);
    if let Some(part) = expected.as_str() {
        let error = result.expect_err(part).to_string();
        assert!(error.contains(part) && !error.contains("hunter2"), "{files:?}: {error}");
        return;
    }
    let digest = |value: &Value| ConfigValue::from_json_text(&value.to_string()).expect("valid").digest();
    let values = expected.as_object().into_iter().flatten();
    let values = values.map(|(key, it)| (key.clone(), digest(it)));
    let actual = result.map(|manifest| manifest.values.iter().map(|(key, it)| (key.to_string(), *it)).collect());
    assert_eq!(actual, Ok(values.collect::<Vec<_>>()), "{files:?}");
}

#[test]
fn unquoted_scalars_resolve_as_in_kustomize() {
    let numbers = "[0755, 089, 0o17, -0x1F, 0b11, 1e3, 1.0, 1.10, 1_000, .5, +1, '1']";
    let texts = "[no, on, y, 1:30, 1.2.3, _1, +inf, 2024-01-01T10:00:00Z, !!str 1, True]";
    let expected = json!({
        "a": [493, 89, 15, -31, 3, 1000, 1, 1.1, 1000, 0.5, 1, "1"],
        "b": ["no", "on", "y", "1:30", "1.2.3", "_1", "+inf", "2024-01-01T10:00:00Z", "1", true],
        "c": {"x": 1, "z": 1}, "d": {"x": 2, "z": 1},
    });
    let text = values(&format!(
        "{{a: {numbers}, b: {texts}, c: &c {{x: 1, z: 1}}, d: {{<<: *c, x: 2}}}}"
    ));
    assert_renders(&[("a.yaml", &text)], &expected);
    let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    assert_renders(&[("a.yaml", &windows)], &expected);
}

#[test]
fn nested_key_is_the_same_in_either_spelling() {
    let base = values("{db/url: 1}");
    assert_renders(&[("a.yaml", &base)], &json!({"db¦url": 1}));
    let patch = values("{db¦url: 2}");
    assert_renders(&[("a.yaml", &base), ("b.yaml", &patch)], &json!("listed twice"));
}

#[test]
fn block_at_the_end_has_a_line_break_only_if_kustomize_reads_one() {
    let text = set("shop", "\n  reason: >\n    folded\n  values:\n    a: |\n      é");
    assert_renders(&[("a.yaml", &text)], &json!({"a": "é\n"}));
    assert_renders(&[("a.yaml", text.trim_end())], &json!({"a": "é"}));
    assert_renders(&[("a.yaml", &(text.clone() + "# é"))], &json!({"a": "é\n"}));
    let inline = json!({"patches": [{"patch": text}]}).to_string();
    assert_renders(&[("a.yaml", &text), (KUSTOMIZATION, &inline)], &json!({"a": "é"}));
}

#[test]
fn doubtful_or_invalid_manifest_is_refused_without_its_values() {
    for (text, part) in [
        (values("{a: 2024-01-01}"), "a.yaml, line 5: Kustomize rewrites"),
        (values("{a: ~}"), "line 5: spec.values.a has a null"),
        (values("{a: 1e17}"), "over 2^53"),
        (values("\n    a: >\n      hunter2"), "starts with >"),
        (values("{a: {x: 1, <<: {x: 2}}}"), "first key"),
        (values("{a: {'<<': {x: 2}}}"), "must be unquoted"),
        (values(r#"{a: "\N"}"#), "U+0085"),
        (values("{a: .inf}"), "out of range"),
        (values("{a: 1, a: hunter2}"), "twice"),
        (values("{a: !!binary hunter2}"), "no tag"),
        (values("{a: \"hunter2"), "invalid YAML"),
        (values("{a: 1} # \u{2028}  prune: true"), "line break"),
        (set("shop", "{values: {a: 1}, jsonValues: {a: '1'}}"), "listed twice"),
        (set("shop", "{jsonValues: {a: 1}}"), "must be text"),
        (
            set("shop", "{secretRefs: {a: hunter2}}"),
            "spec.secretRefs.a is not valid",
        ),
        (set("shop", "{prune: yes}"), "true or false"),
        (set("shop", "{undoWindow: hunter2}"), "a period"),
        (set("shop", "{expiresAfter: hunter2}"), "a period"),
        (set("shop", "{standby: hunter2-}"), "a name"),
        (values("{}") + "---\n" + &set("other", "{}"), "several ConfigSets"),
    ] {
        assert_renders(&[("a.yaml", &text)], &part.into());
    }
}

#[test]
fn helm_file_is_refused_with_advice_to_set_values_path() {
    let template = "this looks like a Helm template";
    for (text, line, cause) in [
        (values("\n    {{- toYaml .Values.config | nindent 4 }}"), 6, template),
        (values("\n{{ toYaml .Values.config | indent 4 }}"), 6, template),
        (values("\n    a: {{ .Values.a | quote }}"), 6, template),
        ("{{- if .Values.enabled }}\n".to_owned() + &values("{}"), 1, template),
        ("config: {a: 1}\n".to_owned(), 1, "this is not a Kubernetes manifest"),
    ] {
        for part in [&format!("a.yaml, line {line}: {cause}"), "pullRequests.valuesPath"] {
            assert_renders(&[("a.yaml", &text)], &part.into());
        }
    }
}

#[test]
fn invalid_yaml_has_its_cause() {
    for (text, cause) in [
        ("[-]", "plain scalar cannot start with '-' followed by"),
        ("[a}", "mismatched bracket '[' closed by '}'"),
        (
            "\n    a: |\n      {{ .text }}\n    b: *hunter2",
            "while parsing node, found unknown anchor",
        ),
    ] {
        assert_renders(&[("a.yaml", &values(text))], &format!("invalid YAML: {cause}").into());
    }
    let error = render_texts(&[("a.yaml", &values("@hunter2"))], None).expect_err("invalid");
    assert_eq!(error.to_string(), "a.yaml, line 5: invalid YAML: unexpected character");
}

#[test]
fn config_set_is_selected_by_name_among_documents_and_lists() {
    let item = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigSet", "metadata": {"name": "listed"},
        "spec": {}});
    let list = json!({"apiVersion": "v1", "kind": "List", "items": [item]});
    let text = format!("kind: Pod\nday: 2024-01-01\n---\n{}---\n{list}", values("{a: 1}"));
    let select = |text: &str, name| render_texts(&[("a.yaml", text)], Some(name)).expect("a manifest");
    assert_eq!(select(&text, "shop").values.len(), 1);
    assert!(select(&text, "listed").options.prune);
    assert_eq!(select(&text, "other"), Manifest::default());
    assert_eq!(select("", "shop"), Manifest::default());
}

#[test]
fn merge_patch_applies_as_in_kustomize_or_is_refused() {
    for (base, patch, expected) in [
        ("{a: 1, b: 2}", "{a: x, b: null, c: 3}", json!({"a": "x", "c": 3})),
        ("{a: {x: 1, z: 2}}", "{a: {z: ~}}", json!({"a": {"x": 1}})),
        ("{}", "{a: {x: 1, z: ~}}", json!({"a": {"x": 1}})),
        ("{a: [{name: x}]}", "{a: [{name: z}]}", json!({"a": [{"name": "z"}]})),
        ("{a: {x: 1}}", "{a: {$patch: replace, z: 2}}", json!({"a": {"z": 2}})),
        ("{a: {x: 1}}", "{a: {$patch: delete}}", json!({})),
        ("{a: 1}", "null", json!({})),
        ("{a: '1'}", "{a: 2}", json!("b.yaml, line 5: Kustomize turns this")),
        ("{a: {x: 1}}", "{a: 1}", json!("cannot change the type")),
        ("{a: 1}", "{a: {x: 1}}", json!("cannot replace")),
        ("{a: [1]}", "{a: [{$patch: replace}]}", json!("b.yaml, line 5: spec")),
        ("{a: {x: 1}}", "{a: {$patch: other}}", json!("only as delete")),
    ] {
        let patches = values(patch) + "---\n" + &set("other", "{values: {a: 9}}");
        let files = [("a.yaml", &*values(base)), ("absent.yaml", ""), ("b.yaml", &patches)];
        assert_renders(&files, &expected);
    }
}

#[test]
fn kustomization_applies_patches_that_select_the_config_set_in_its_order() {
    let inline = |name| json!({"patch": set(name, "{values: {a: 2}}")});
    let targeted = |target| json!([{"target": target, "patch": set("any", "{values: {a: 2}}")}]);
    let operation = |text| json!([{"target": {"kind": "ConfigSet"}, "patch": format!("- {text}")}]);
    let file = json!({"path": "../prod/patch.yaml"});
    let [unchanged, changed] = [json!({"a": 1}), json!({"a": 2})];
    for (patches, expected) in [
        (json!([inline("shop")]), &changed),
        (json!([inline("other"), {"path": "unlisted.yaml"}]), &unchanged),
        (json!([{"patch": values("{}") + "$patch: delete"}]), &json!({})),
        (targeted(json!({"kind": "ConfigSet", "name": "sh.*"})), &changed),
        (targeted(json!({"name": "sho"})), &unchanged),
        (targeted(json!({"kind": "Pod", "labelSelector": "a=b"})), &unchanged),
        (targeted(json!({"labelSelector": "a=b"})), &json!("cannot tell")),
        (targeted(json!({"name": "shop|cart"})), &changed),
        (targeted(json!({"kind": "Deployment|StatefulSet"})), &unchanged),
        (
            targeted(json!({"kind": "^(Job|Cron.*)$", "labelSelector": "a"})),
            &unchanged,
        ),
        (targeted(json!({"kind": "Config|Set"})), &unchanged),
        (targeted(json!({"kind": "(?:Pod|ConfigSet)"})), &changed),
        (targeted(json!({"kind": "Config(Map|Set)"})), &json!("cannot tell")),
        (targeted(json!({"kind": "(Pod)|(ConfigSet)"})), &json!("cannot tell")),
        (json!([{"target": {}, "path": "unlisted.yaml"}]), &json!("add its file")),
        (operation("{op: replace, path: /spec/values/a, value: 2}"), &changed),
        (operation("{op: add, path: /metadata/labels/a, value: b}"), &unchanged),
        (
            operation("{op: add, path: /spec/values/a, value: no}"),
            &json!("boolean"),
        ),
        (
            operation("{op: remove, path: /spec/values/b}"),
            &json!("does not exist"),
        ),
        (
            operation("{op: copy, from: /spec, path: /spec/a}"),
            &json!("only the operations"),
        ),
    ] {
        let kustomization = json!({"patches": patches}).to_string();
        assert_renders(
            &[("a.yaml", &values("{a: 1}")), (KUSTOMIZATION, &kustomization)],
            expected,
        );
    }
    let kustomization = json!({"patches": [file, inline("shop")]}).to_string();
    let [base, patch] = ["{a: 1}", "{a: 3, b: 3}"].map(values);
    let files = [
        ("a.yaml", &*base),
        (KUSTOMIZATION, &kustomization),
        ("prod/patch.yaml", &patch),
    ];
    assert_renders(&files, &json!({"a": 2, "b": 3}));
    let replacements = "replacements:\n- targets: [{select: {kind: ConfigSet}}]";
    assert_renders(
        &[files[0], (KUSTOMIZATION, replacements)],
        &json!("line 2: replacements"),
    );
}
