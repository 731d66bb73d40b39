//! Tests what an import does with credentials, and with references to them.

use serde_json::json;

use super::{findings, import_file, values};
use crate::export::SECRET_MASK;

const URI: &str = "https://shop.vault.azure.net/secrets/db";
const REFERENCE: &str = "keyvault://shop.vault.azure.net/secrets/db";

/// Returns a manifest that has `setting` on line 7.
fn config_map(setting: &str) -> String {
    format!("apiVersion: v1\nkind: ConfigMap\ndata:\n  app.conf: |\n\n    a = b\n    {setting}\n")
}

#[test]
fn masked_export_is_refused() {
    for query in ["", "credentials=allow", "key=app"] {
        let imported = import_file("app.yaml", format!("port: 80\ndsn: \"{SECRET_MASK}\"\n"), query);
        assert!(imported.has_errors() && imported.entries.is_empty(), "{query}");
    }
}

#[test]
fn settings_that_only_name_a_credential_are_imported() {
    for setting in [
        "apiKey: $chat_api_key",
        "clientSecret: $dex.github.clientSecret",
        "secret_key: $S3_KEY",
        "password: $password",
        "password: *db-login",
        "password: ((db.login))",
        "api_key: !env_var SHOP_API_KEY",
        "password: !secret mqtt",
        "password = $__file{/etc/secrets/db}",
        "api_key: os.environ/SHOP_KEY_2",
        "'password' => getenv('DB'),",
        "password == other",
        "signerSecret: shop-signer-certificate",
        "configFromSecret: \"shop-config\"",
        "existingSecret: oauth2-proxy",
        "credentials: keys/service-account.json",
        "id-token: write # for signing",
        "url: postgres://shop:$db_login@db/shop",
        "# -----BEGIN PRIVATE KEY----- ... -----END PRIVATE KEY-----",
    ] {
        let expected = json!({"app.conf": format!("\na = b\n{setting}\n")});
        assert_eq!(values("-", config_map(setting), ""), expected);
    }
}

#[test]
fn credentials_that_resemble_references_are_refused_at_their_line() {
    let key = format!(
        "-----BEGIN PRIVATE KEY----- {} -----END PRIVATE KEY-----",
        "Ab1/".repeat(16)
    );
    for setting in [
        "password = Zq8x2kLm93",
        "password: $Zq8x2_kLm93",
        "password: $unshine",
        "password = {$Zq8x2kLm93",
        "password = {%Zq8x2kLm93",
        "password = ref+Zq8x2kLm93",
        "EXTERNAL_CLIENT_SECRET=hunter2",
        "password: !secret99",
        "password: !!str hunter2",
        "'password' => 'hunter2',",
        "jwtSecret: correct-horse-battery",
        "tlsSecret: 3f9a1c77-52be-4d10",
        key.as_str(),
    ] {
        assert_eq!(
            findings("-", config_map(setting), ""),
            ["error 7 credentials"],
            "{setting}"
        );
    }
}

#[test]
fn credential_in_long_text_is_located_in_every_format() {
    for (name, text, query, line) in [
        ("a.yaml", "a:\n  b: |\n    c\n    pwd=hunter2\n", "flatten=.", 4),
        ("a.yaml", "a:\n- |\n  c\n  pwd=hunter2\n", "", 4),
        ("a.yaml", "a: 1\n---\na: |\n  c\n  pwd=hunter2\n", "document=1,2", 5),
        ("a.yaml", "a: |\n  c\n  pwd=hunter2\n", "credentials=skip", 3),
        ("a.toml", "a = '''\nc\npwd=hunter2\n'''\n", "", 3),
        (".env", "b=1\na='c\npwd=hunter2'\n", "", 3),
    ] {
        let last = import_file(name, text, query).messages.pop().expect(text);
        assert_eq!(last.line, Some(line), "{text}");
    }
    for name in ["a.json", "a.yaml"] {
        let last = import_file(name, r#"{"a": "b\nc\npwd=hunter2"}"#, "")
            .messages
            .pop()
            .expect(name);
        assert_eq!(last.line, Some(1));
        assert!(last.text.ends_with("(line 3 of the value)"), "{last:?}");
    }
}

#[test]
fn key_vault_reference_without_content_type_is_converted() {
    let object = json!({"uri": URI});
    let text = object.to_string();
    for (name, file) in [
        ("a.json", json!({"Db": {"Password": object}}).to_string()),
        ("a.json", json!({"Db:Password": text}).to_string()),
        ("a.json", json!({"Db:Password": json!(text).to_string()}).to_string()),
        (
            "a.json",
            json!([{"key": "Db:Password", "label": null, "value": text}]).to_string(),
        ),
        ("a.yaml", format!("Db:Password:\n  uri: {URI}\n")),
        ("a.properties", format!("Db:Password={text}").replace(':', r"\:")),
    ] {
        assert_eq!(
            values(name, &file, "flatten=:"),
            json!({"Db:Password": REFERENCE}),
            "{file}"
        );
        let messages = import_file(name, &file, "flatten=:").messages;
        assert!(messages.iter().any(|it| it.text.contains(REFERENCE)), "{file}");
    }
}

#[test]
fn azure_reference_that_stays_data_gets_a_warning() {
    for (value, expected) in [
        (json!({"Url": {"uri": URI}}), "warning 1 flatten"),
        (json!([{"uri": URI}]), "warning 1"),
        (json!({"uri": "https://shop.vault.example/secrets/db"}), "warning 1"),
        (json!(format!("@Microsoft.KeyVault(SecretUri={URI})")), "warning 1"),
        (json!("@Microsoft.KeyVault(VaultName=shop;SecretName=db)"), "warning 1"),
    ] {
        let file = json!({"Db": value});
        assert_eq!(values("a.json", file.to_string(), ""), file);
        assert_eq!(findings("a.json", file.to_string(), ""), [expected], "{file}");
        assert_eq!(
            findings("a.json", file.to_string(), "format=raw"),
            ["warning 1"],
            "{file}"
        );
    }
    let vault = json!({"Vault": {"uri": "https://shop.vault.azure.net/"}});
    assert_eq!(findings("a.json", vault.to_string(), ""), [""; 0]);
}

#[test]
fn lookup_gets_a_warning_because_its_default_may_be_a_credential() {
    for setting in [
        "'password' => env('DB', 'hunter2'),",
        "'password' => getenv('DB') ?: 'hunter2',",
        "password: process.env.DB || 'hunter2'",
        "password: !env_var DB hunter2",
        "password = {$DB:hunter2}",
    ] {
        assert_eq!(
            findings("-", config_map(setting), ""),
            ["warning 7 credentials"],
            "{setting}"
        );
    }
}

#[test]
fn ordinary_uri_stays_data() {
    for uri in [
        "https://shop.example/secrets/db",
        "https://active.vault.service.consul/v1/secrets/db",
        "https://shop.vault.azure.net/keys/db",
    ] {
        let file = json!({"Db": {"uri": uri}});
        assert_eq!(values("a.json", file.to_string(), ""), file);
        assert_eq!(values("a.json", file.to_string(), "flatten=:"), json!({"Db:uri": uri}));
        assert_eq!(findings("a.json", file.to_string(), ""), [""; 0]);
    }
    // Azure's clients get text from a key-value whose content type is null.
    let text = json!({"uri": URI}).to_string();
    let listing = json!([{"key": "Db", "label": null, "contentType": null, "value": text}]).to_string();
    assert_eq!(values("a.json", &listing, ""), json!({"Db": text}));
    assert_eq!(findings("a.json", &listing, ""), ["warning 1"]);
}
