//! The syntax of Azure Key Vault references: `keyvault://VAULT/SECRET[/VERSION]`.

use std::ops::RangeInclusive;

use crate::tree::Node;

/// The Key Vault domains of Azure's clouds; the first is the default. No other host is allowed, because a client sends
/// its Azure token to the host of a reference.
const DOMAINS: [&str; 3] = ["vault.azure.net", "vault.azure.cn", "vault.usgovcloudapi.net"];

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}; write keyvault://VAULT/SECRET or keyvault://VAULT/SECRET/VERSION")]
pub struct InvalidReference(&'static str);

/// Converts a reference to the URI of its secret. Returns `None` if `reference` does not start with `keyvault://`.
pub fn secret_uri(reference: &str) -> Option<Result<String, InvalidReference>> {
    let rest = reference.strip_prefix("keyvault://")?;
    Some(build_uri(rest).map_err(InvalidReference))
}

/// Returns the URI of the object `{"uri": …}`, which is how Azure writes a reference.
pub(crate) fn sole_uri(node: &Node) -> Option<&str> {
    let uri = node.member("uri").or_else(|| node.member("Uri"))?;
    uri.value.scalar_text().filter(|_| node.has_only(&["uri"]))
}

/// Returns `true` if `text` seems to contain the URI of a secret, in any cloud.
pub(crate) fn mentions_secret(text: &str) -> bool {
    let has_secret_path = |rest: &str| {
        rest.split_once('/')
            .is_some_and(|(_, path)| path.starts_with("secrets/"))
    };
    text.contains("/secrets/") && text.to_ascii_lowercase().split(".vault.").skip(1).any(has_secret_path)
}

fn build_uri(text: &str) -> Result<String, &'static str> {
    let (host, path) = text.split_once('/').ok_or("the secret's name is missing")?;
    let (vault, domain) = host.split_once('.').unwrap_or((host, DOMAINS[0]));
    if !is_name(vault, 3..=24) {
        return Err("a vault's name has 3 to 24 letters, digits and hyphens");
    }
    if !DOMAINS.contains(&domain) {
        return Err("the host is not an Azure Key Vault");
    }
    // Accept the path of a secret identifier as Azure shows it.
    let path = path
        .strip_prefix("secrets/")
        .filter(|rest| !is_version(rest))
        .unwrap_or(path);
    let mut parts = path.splitn(2, '/');
    if !parts.next().is_some_and(|secret| is_name(secret, 1..=127)) {
        return Err("a secret's name has 1 to 127 letters, digits and hyphens");
    }
    if !parts.all(is_version) {
        return Err("a version has 32 hexadecimal digits");
    }
    Ok(format!("https://{vault}.{domain}/secrets/{path}"))
}

fn is_name(text: &str, length: RangeInclusive<usize>) -> bool {
    length.contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
}

fn is_version(text: &str) -> bool {
    text.len() == 32 && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_references_to_azure_vaults_become_uris() {
        let uri = |rest: &str| secret_uri(&format!("keyvault://{rest}")).expect("the scheme matches");
        assert_eq!(uri("shop/db").as_deref(), Ok("https://shop.vault.azure.net/secrets/db"));
        let pinned = format!("shop.vault.azure.cn/secrets/db/{}", "a1".repeat(16));
        assert_eq!(uri(&pinned), Ok(format!("https://{pinned}")));
        for invalid in [
            "shop",
            "shop/",
            "s/db",
            "shop/db_1",
            "shop/db/1",
            "shop/db?x",
            "shop.example.com/db",
            "a@shop/db",
        ] {
            assert!(uri(invalid).is_err(), "{invalid}");
        }
        assert_eq!(secret_uri("vault://shop/db"), None);
    }
}
