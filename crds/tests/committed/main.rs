//! Checks that the committed CRD YAML, JSON Schemas and CRD reference match what the Rust types generate.

mod json_schema;

use std::fmt::Write as _;
use std::path::Path;

use serde_json::Value;

const INTRODUCTION: &str = "\
# Custom resources

Generated from `crds/src` by `make generate`. All kinds are namespaced, in `confman.io/v1alpha1`. `kubectl explain` shows the
same descriptions. A required field is only required where its parent is set.
";

const JSON_SCHEMAS_SECTION: &str = "
## Editors and kubeconform

[`crds/schemas`](../../crds/schemas) has a JSON Schema of each kind, laid out as in the CRDs catalog. A release has them in
`confman-schemas.tar.gz`, which unpacks to `schemas`.

```sh
kubeconform -strict -schema-location 'schemas/{{.Group}}/{{.ResourceKind}}_{{.ResourceAPIVersion}}.json' production/
```

Add `-schema-location default` for Kubernetes' own kinds. In an editor with the YAML language server, start a manifest with the
relative path of its schema:

```yaml
# yaml-language-server: $schema=../schemas/confman.io/configset_v1alpha1.json
```

The schemas refuse unknown fields, wrong types and numbers out of range. They do not check rules between fields, or your
values against [their namespace's schema](../guides/schemas.md).
";

/// Fields that copy a Kubernetes type, whose members are not listed.
const KUBERNETES_TYPES: [(&str, &str); 2] = [
    (
        "affinity",
        "[Affinity](https://kubernetes.io/docs/concepts/scheduling-eviction/assign-pod-node/#affinity-and-anti-affinity)",
    ),
    ("conditions", "list of Condition"),
];

/// Fields that the schema has only so that it can refuse them with an explanation.
const REFUSED_FIELDS: [&str; 2] = ["defaults.workflow.approvers", "defaults.workflow.pullRequests"];

fn assert_committed(file: &str, generated: &str) {
    let path = Path::new("..").join(file);
    if std::env::var_os("CONFMAN_WRITE_GENERATED").is_some() {
        std::fs::write(&path, generated).expect("the file is written");
    }
    let committed = std::fs::read_to_string(&path).expect("the file is committed");
    assert_eq!(
        committed, generated,
        "{file} differs from the types; run `make generate`"
    );
}

#[test]
fn committed_crds_match_types() {
    for manifest in confman_crds::manifest::generate_all().expect("the manifests") {
        let file = format!("charts/confman-crds/templates/{}", manifest.file);
        assert_committed(&file, &manifest.yaml);
    }
}

#[test]
fn committed_json_schemas_match_types() {
    for crd in confman_crds::manifest::generate_crds().expect("the CRDs") {
        let (group, kind) = (&crd.spec.group, &crd.spec.names.kind);
        for version in &crd.spec.versions {
            let mut validation = serde_json::to_value(&version.schema).expect("a schema is JSON");
            let api_version = format!("{group}/{}", version.name);
            let schema = json_schema::from_crd_schema(&api_version, kind, validation["openAPIV3Schema"].take());
            let file = format!("crds/schemas/{group}/{}_{}.json", kind.to_lowercase(), version.name);
            assert_committed(&file, &format!("{schema:#}\n"));
        }
    }
}

#[test]
fn committed_reference_describes_every_field() -> std::fmt::Result {
    let (mut contents, mut sections, mut described) = (Vec::new(), String::new(), Described::default());
    for crd in confman_crds::manifest::generate_crds().expect("the CRDs") {
        let kind = &crd.spec.names.kind;
        let version = serde_json::to_value(&crd.spec.versions[0]).expect("a version is JSON");
        let schema = &version["schema"]["openAPIV3Schema"];
        contents.push(format!("[{kind}](#{})", kind.to_lowercase()));
        write!(sections, "\n## {kind}\n\n{}", text(&schema["description"]))?;
        for name in crd.spec.names.short_names.iter().flatten() {
            write!(sections, " Short name: `{name}`.")?;
        }
        sections.push('\n');
        for part in ["spec", "status"] {
            write!(sections, "\n### {kind} {part}\n\n")?;
            sections += "| Field | Type | Default | Description |\n|---|---|---|---|\n";
            described.section = format!("[{kind} {part}](#{}-{part})", kind.to_lowercase());
            write_fields(&mut sections, "", &schema["properties"][part], &mut described)?;
        }
    }
    let page = format!(
        "{INTRODUCTION}\n{}\n{JSON_SCHEMAS_SECTION}{sections}",
        contents.join(", ")
    );
    assert_committed("docs/reference/crds.md", &page);
    Ok(())
}

/// The objects whose fields the page has listed, so that it lists them once.
#[derive(Default)]
struct Described {
    section: String,
    objects: Vec<(Value, String)>,
}

impl Described {
    /// Returns where the fields of `field` are listed, or else notes that they follow.
    fn find_or_add(&mut self, path: &str, field: &Value) -> Option<String> {
        let fields = field.get("items").unwrap_or(field).get("properties")?;
        if let Some((_, first)) = self.objects.iter().find(|(known, _)| known == fields) {
            return Some(first.clone());
        }
        self.objects
            .push((fields.clone(), format!("`{path}` in {}", self.section)));
        None
    }
}

fn write_fields(page: &mut String, prefix: &str, object: &Value, described: &mut Described) -> std::fmt::Result {
    for (name, field) in object["properties"].as_object().into_iter().flatten() {
        let path = format!("{prefix}{name}");
        if REFUSED_FIELDS.contains(&path.as_str()) {
            continue;
        }
        let description = link_pages(text(&field["description"]));
        assert!(!description.is_empty(), "{path} has no description");
        let (description, default) = description.rsplit_once(" Default: ").unwrap_or((&description, ""));
        let mut required = object["required"].as_array().into_iter().flatten();
        let default = if required.any(|required| required == name) {
            "**Required**"
        } else {
            default.trim_end_matches('.')
        };
        // A default that the API server fills in must be the documented one.
        let server_default = match &field["default"] {
            Value::String(text) => text.clone(),
            scalar @ (Value::Bool(_) | Value::Number(_)) => scalar.to_string(),
            Value::Null | Value::Array(_) | Value::Object(_) => String::new(),
        };
        assert!(
            default.contains(&server_default),
            "{path} must end with \"Default: {server_default}.\""
        );
        // An optional enum gets the description of its type, not that of the field.
        let is_optional_enum = field["enum"].is_array() && field["nullable"] == true;
        assert!(
            !is_optional_enum || !default.is_empty(),
            "{path} must state its default"
        );
        let kubernetes_type = KUBERNETES_TYPES.iter().find(|(field, _)| field == name);
        let kind = kubernetes_type.map_or_else(|| describe_type(field), |(_, kind)| (*kind).to_owned());
        let earlier = kubernetes_type.map_or_else(|| described.find_or_add(&path, field), |_| None);
        let reference = earlier.as_ref().map(|first| format!(" Same fields as {first}."));
        writeln!(
            page,
            "| `{path}` | {kind} | {default} | {description}{} |",
            reference.unwrap_or_default()
        )?;
        if kubernetes_type.is_none() && earlier.is_none() {
            write_fields(page, &format!("{path}."), field, described)?;
            write_fields(page, &format!("{path}[]."), &field["items"], described)?;
        }
    }
    Ok(())
}

fn describe_type(field: &Value) -> String {
    if let Some(values) = field["enum"].as_array() {
        let values = values.iter().filter_map(Value::as_str);
        return values.map(|value| format!("`{value}`")).collect::<Vec<_>>().join(", ");
    }
    let members = &field["additionalProperties"];
    let (minimum, maximum) = (field["minimum"].as_f64(), field["maximum"].as_f64());
    match (text(&field["type"]), minimum, maximum) {
        ("array", ..) => format!("list of {}", describe_type(&field["items"])),
        ("object", ..) if members.is_object() => format!("map of {}", describe_type(members)),
        ("", ..) if field["x-kubernetes-int-or-string"] == true => "quantity".to_owned(),
        ("", ..) => "any".to_owned(),
        (kind, Some(minimum), Some(maximum)) => format!("{kind}, {minimum} to {maximum}"),
        (kind, Some(minimum), None) => format!("{kind}, at least {minimum}"),
        (kind, ..) => kind.to_owned(),
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Puts `description` on one line and turns each `docs/PAGE` into a link.
fn link_pages(description: &str) -> String {
    let words = description.split_whitespace().map(|word| {
        match word.strip_prefix("`docs/").and_then(|rest| rest.split_once('`')) {
            Some((page, punctuation)) => format!("[{page}](../{page}){punctuation}"),
            None => word.to_owned(),
        }
    });
    words.collect::<Vec<_>>().join(" ")
}
