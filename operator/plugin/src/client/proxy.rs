//! Chooses an HTTP proxy by kubectl's rules. The logic in kube-rs is not used, because it compares `NO_PROXY` with the
//! proxy's address instead of the server's, and rejects lists that kubectl accepts.

use std::net::IpAddr;

use http::Uri;
use ipnet::IpNet;

#[derive(Clone, Default)]
pub(crate) struct Proxies {
    https: Option<String>,
    http: Option<String>,
    no_proxy: String,
}

impl Proxies {
    /// Reads `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`, or their lower-case forms.
    pub(crate) fn from_env() -> Self {
        let read_nonempty = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
        let read_any_case = |name: &str| read_nonempty(name).or_else(|| read_nonempty(&name.to_lowercase()));
        Self {
            https: read_any_case("HTTPS_PROXY"),
            http: read_any_case("HTTP_PROXY"),
            no_proxy: read_any_case("NO_PROXY").unwrap_or_default(),
        }
    }

    /// Returns the unparsed proxy setting for `server`. Loopback addresses never use a proxy.
    pub(crate) fn for_server(&self, server: &Uri) -> Option<&str> {
        let (proxy, default_port) = match server.scheme_str() {
            Some("http") => (self.http.as_deref()?, 80),
            _ => (self.https.as_deref()?, 443),
        };
        let host = server.host()?.trim_matches(['[', ']']).to_ascii_lowercase();
        let port = server.port_u16().unwrap_or(default_port);
        let is_local = host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback());
        let mut entries = self.no_proxy.split(',').map(|entry| entry.trim().to_ascii_lowercase());
        let is_direct = is_local || entries.any(|entry| matches_no_proxy_entry(&entry, &host, port));
        (!is_direct).then_some(proxy)
    }
}

/// Whether one entry of `NO_PROXY` covers a host and port.
fn matches_no_proxy_entry(entry: &str, host: &str, port: u16) -> bool {
    let address = host.parse::<IpAddr>().ok();
    if entry == "*" {
        return true;
    }
    if let Ok(network) = entry.parse::<IpNet>() {
        return address.is_some_and(|address| network.contains(&address));
    }
    let name = match entry.rsplit_once(':') {
        // A colon separates a port, unless it is part of a bare IPv6 address.
        Some((name, only_port)) if !name.contains(':') || name.ends_with(']') => {
            if only_port.parse() != Ok(port) {
                return false;
            }
            name
        }
        Some(_) | None => entry,
    };
    if address.is_some() {
        return name.trim_matches(['[', ']']).parse().ok() == address;
    }
    match name.strip_prefix("*.").or_else(|| name.strip_prefix('.')) {
        Some(parent) => host.ends_with(&format!(".{parent}")),
        None => !name.is_empty() && (host == name || host.ends_with(&format!(".{name}"))),
    }
}

/// Converts a proxy setting to a URL that kube-rs accepts. The error omits the setting, which may contain a password.
pub(crate) fn parse(setting: &str) -> Result<Uri, &'static str> {
    let invalid = "the proxy in proxy-url, HTTPS_PROXY or HTTP_PROXY is not an http, https or socks5 URL";
    let (scheme, rest) = setting.split_once("://").unwrap_or(("http", setting));
    let url: Uri = format!("http://{rest}").parse().map_err(|_| invalid)?;
    let authority = url.authority().ok_or(invalid)?;
    let url = match scheme.to_ascii_lowercase().as_str() {
        scheme @ ("http" | "https") => format!("{scheme}://{authority}"),
        // `socks5` and `socks5h` are equivalent here: with either, the proxy resolves host names.
        "socks5" | "socks5h" if url.port().is_some() => format!("socks5://{authority}"),
        "socks5" | "socks5h" => format!("socks5://{authority}:1080"),
        _ => return Err(invalid),
    };
    url.parse().map_err(|_| invalid)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_proxy_is_matched_against_server_address() {
        for (bypass, server, is_proxied) in [
            ("", "https://api.corp.test", true),
            ("proxy.test", "https://api.corp.test", true),
            ("*", "https://api.corp.test", false),
            ("a.test, ,CORP.test,", "https://API.corp.test:6443", false),
            ("corp.test", "https://corp.test", false),
            ("corp.test", "https://megacorp.test", true),
            (".corp.test", "https://api.corp.test", false),
            (".corp.test", "https://corp.test", true),
            ("*.corp.test", "https://api.corp.test", false),
            ("corp.test:443", "https://api.corp.test", false),
            ("corp.test:443", "https://api.corp.test:6443", true),
            ("192.0.2.0/24", "https://192.0.2.7:6443", false),
            ("192.0.2.0/24", "https://198.51.100.7", true),
            ("192.0.2.7:6443", "https://192.0.2.7:6443", false),
            ("2.7", "https://192.0.2.7", true),
            ("2001:db8::1", "https://[2001:db8::1]", false),
            ("[2001:db8::1]:6443", "https://[2001:db8::1]:6443", false),
            ("2001:db8::/32", "https://[2001:db8::1]", false),
            ("", "https://127.0.0.1:6443", false),
            ("", "https://[::1]:6443", false),
            ("", "https://localhost:6443", false),
            ("", "http://api.corp.test", false),
        ] {
            let proxies = Proxies {
                https: Some("proxy.test:3128".to_owned()),
                http: None,
                no_proxy: bypass.to_owned(),
            };
            let proxy = proxies.for_server(&server.parse().expect("a URL"));
            assert_eq!(proxy.is_some(), is_proxied, "NO_PROXY={bypass} {server}");
        }
    }

    #[test]
    fn proxy_settings_become_urls() {
        for (setting, url) in [
            ("proxy.test:3128", Some("http://proxy.test:3128/")),
            ("HTTPS://a:b@proxy.test/", Some("https://a:b@proxy.test/")),
            ("socks5h://proxy.test", Some("socks5://proxy.test:1080/")),
            ("socks5://proxy.test:9", Some("socks5://proxy.test:9/")),
            ("ftp://proxy.test", None),
            ("http://", None),
        ] {
            assert_eq!(parse(setting).ok().map(|url| url.to_string()).as_deref(), url);
        }
    }
}
