//! Tests of the plan for `--reader`.

use confman_api::stamp::{GovernanceStatement, Signed, stamp_digest};
use serde_json::{Value, json};

use super::{ARGS, Objects, Step, TokenIssuer, Write, input, next_step, print, targets};

const READER: &str = "/teams/shop web --reader";
const URL: &str = "https://demo.config.svc:8443";

impl Objects {
    /// Reports the spec as applied, as the operator would.
    fn accept(&mut self, connection: Value) {
        self.stamp_as("ann");
        self.set_condition("ConfigNamespace", "shop", "Ready", "Declared");
        let object = self.get("ConfigNamespace", "shop");
        let stamp = object["metadata"]["annotations"]["confman.io/governance-stamp"].as_str();
        let stamp: Signed<GovernanceStatement> = serde_json::from_str(stamp.expect("text")).expect("a stamp");
        object["status"]["governanceStamp"] = json!(stamp_digest(&stamp).to_string());
        object["status"]["connection"] = connection;
    }

    pub(super) fn offer_tls(&mut self) {
        self.accept(json!({"url": URL, "caConfigMap": "demo-ca"}));
        self.add_config_map("demo-ca", json!({"data": {"ca.crt": "pem"}}));
    }

    pub(super) fn with_role() -> Self {
        let mut objects = Self::new();
        objects.write(objects.plan(READER).setup);
        objects.offer_tls();
        objects
    }

    fn reader_step(&self) -> Step {
        next_step(&input(READER), &self.state(), &self.plan(READER))
    }

    /// Switches the reader, and returns the notes.
    fn switch_reader(&mut self) -> String {
        assert_eq!(self.reader_step(), Step::Switch);
        let plan = self.plan(READER);
        self.write(plan.switch.into_iter().map(Write::Patch));
        assert_eq!(self.reader_step(), Step::Done);
        plan.notes.join("\n")
    }
}

#[test]
fn reader_gets_token_ca_and_address_once() {
    let mut objects = Objects::with_role();
    objects.switch_reader();
    let pod = objects.pod().clone();
    let sources = json!([{"serviceAccountToken": {"audience": "confman", "expirationSeconds": 172_800, "path": "token"}},
        {"configMap": {"name": "demo-ca", "items": [{"key": "ca.crt", "path": "ca.crt"}]}}]);
    let volumes = json!([{"name": "etc", "configMap": {"name": "files"}}, {"name": "confman", "projected": {"sources": sources}}]);
    assert_eq!(pod["volumes"], volumes);
    let container = &pod["containers"][0];
    let mounts = json!([{"name": "confman", "mountPath": "/var/run/confman", "readOnly": true}]);
    assert_eq!(container["volumeMounts"], mounts);
    let variables = json!([container["env"][0], {"name": "CONFMAN_TOKEN_FILE", "value": "/var/run/confman/token"},
        {"name": "CONFMAN_CA_FILE", "value": "/var/run/confman/ca.crt"}, {"name": "CONFMAN_URL", "value": URL}]);
    assert_eq!(container["env"], variables);
    let plan = objects.plan(READER);
    assert_eq!((plan.setup, plan.switch, plan.notes), Default::default());
    assert_eq!(objects.plan(ARGS).sources, ["env", "files"], "the CA does not move");
}

#[test]
fn reader_is_switched_only_with_its_role_and_the_ca() {
    let mut objects = Objects::with_role();
    objects.0.retain(|it| it["kind"] != "ConfmanCluster");
    objects.pod()["serviceAccountName"] = json!("other");
    let plan = objects.plan(READER);
    assert!(!plan.is_switch_due() && targets(&plan.setup) == ["confignamespace/shop"]);
    let printed = print::to_yaml(&input(READER), &objects.state(), &plan).expect("YAML");
    assert!(
        printed.contains("approve namespace/shop") && !printed.contains("patch deployment"),
        "{printed}"
    );
    objects.write(plan.setup);
    let object = objects.get("ConfigNamespace", "shop");
    let viewers = json!(["serviceaccount:shop/web", "serviceaccount:shop/other"]);
    assert_eq!(object["spec"]["roles"]["viewer"], viewers);

    object["status"]["governanceStamp"] = json!("older");
    assert!(matches!(objects.reader_step(), Step::Wait(why) if why.contains("not in force")));
    objects.get("ConfigNamespace", "shop")["status"]["governance"] =
        json!({"requestId": "pr-1", "digest": "d", "requestedBy": "user:ann", "loosens": "more"});
    assert!(matches!(objects.reader_step(), Step::Approve(it) if it.description.contains("an admin above it")));
    objects.get("ConfigNamespace", "shop")["status"] = json!({});
    objects.accept(json!({"url": URL, "caConfigMap": "late"}));
    assert!(matches!(objects.reader_step(), Step::Wait(why) if why.contains("confman-projector")));
    objects.offer_tls();
    let notes = objects.switch_reader();
    assert!(notes.contains("cannot read ConfmanCluster"), "{notes}");
}

#[test]
fn default_account_gets_no_role() {
    let commands = "\n  kubectl -n shop create serviceaccount web\n  \
                    kubectl -n shop set serviceaccount deployment/web web";
    for account in [Value::Null, json!(""), json!("default")] {
        for mut objects in [Objects::new(), Objects::with_role()] {
            objects.pod()["serviceAccountName"] = account.clone();
            objects.assert_refused(&input(READER), commands);
        }
    }
}

#[test]
fn default_account_keeps_the_role_that_it_has() {
    let mut objects = Objects::with_role();
    let viewers = json!(["serviceaccount:shop/default"]);
    objects.pod()["serviceAccountName"] = Value::Null;
    objects.spec()["roles"]["viewer"] = viewers.clone();
    assert_eq!(objects.plan(READER).setup, []);
    objects.switch_reader();
    assert_eq!(objects.spec()["roles"]["viewer"], viewers);
}

#[test]
fn second_run_moves_a_reader_to_tls() {
    let mut objects = Objects::with_role();
    objects.accept(json!({"url": "http://demo.config.svc:8080"}));
    assert!(objects.switch_reader().contains("unencrypted"));
    assert!(!objects.pod().to_string().contains("ca.crt"));
    objects.offer_tls();
    assert!(objects.switch_reader().contains("changes from http://"));
    let pod = objects.pod();
    assert_eq!(pod["containers"][0]["env"][2]["value"], URL);
    assert_eq!(
        pod["volumes"][1]["projected"]["sources"][1]["configMap"]["name"],
        "demo-ca"
    );
}

#[test]
fn only_chosen_containers_get_the_token() {
    let mut objects = Objects::with_role();
    *objects.pod() = json!({"serviceAccountName": "web", "containers": [{"name": "proxy"}, {"name": "app"}]});
    objects.assert_refused(&input(&format!("{READER} --container ap")), "has no container ap");
    let line = format!("{READER} --container app");
    assert!(
        input(&line)
            .command("--approve")
            .ends_with(&format!("{line} --approve"))
    );
    objects.write(objects.plan(&line).switch.into_iter().map(Write::Patch));
    let containers = &objects.pod()["containers"];
    assert_eq!(containers[0], json!({"name": "proxy"}));
    assert_eq!(containers[1]["volumeMounts"][0]["name"], "confman");
}

#[test]
fn conflicting_pod_template_is_refused() {
    for (field, item, fragment) in [
        (
            "env",
            json!({"name": "CONFMAN_URL", "value": "http://other.config.svc:8080"}),
            "sets CONFMAN_URL",
        ),
        (
            "env",
            json!({"name": "CONFMAN_URL", "value": "http://demo.config.svc:8080/api/v1"}),
            "sets CONFMAN_URL",
        ),
        (
            "env",
            json!({"name": "CONFMAN_CA_FILE", "valueFrom": {}}),
            "sets CONFMAN_CA_FILE",
        ),
        (
            "volumeMounts",
            json!({"name": "etc", "mountPath": "/var/run/confman/"}),
            "another volume",
        ),
        (
            "volumeMounts",
            json!({"name": "confman", "mountPath": "/var/run/confman/token", "subPath": "token"}),
            "subPath",
        ),
    ] {
        let mut objects = Objects::with_role();
        objects.pod()["containers"][0][field] = json!([item]);
        objects.assert_refused(&input(READER), fragment);
    }
    let mut objects = Objects::new();
    objects.pod()["volumes"][0]["name"] = json!("confman");
    objects.assert_refused(&input(READER), "volume confman has no ServiceAccount token");
}

#[test]
fn reader_waits_for_the_address() {
    let mut objects = Objects::with_role();
    objects.accept(Value::Null);
    assert!(matches!(objects.reader_step(), Step::Wait(why) if why.contains("no status.connection")));
}

#[test]
fn refused_tokens_stop_a_reader() {
    let mut reader = input(READER);
    let trusting = |url: &str, audience: &str| {
        let mut objects = Objects::new();
        objects.get("ConfmanCluster", "demo")["spec"]["identity"] = json!({"issuers": [{"realm": "kubernetes", "subjects": "serviceAccounts", "url": url, "audiences": [audience]}]});
        objects
    };
    let own = "https://kubernetes.default.svc";
    assert!(trusting(own, "confman").try_plan(&reader).is_ok());
    trusting(own, "vault").assert_refused(&reader, "add it to the audiences");
    trusting("https://other.example.com", "confman").assert_refused(&reader, "remove that entry");
    reader.token_issuer = TokenIssuer::Unpublished;
    Objects::new().assert_refused(&reader, "or give the application an API key");
}
