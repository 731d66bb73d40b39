//! Runs the queries of rollout checks against a cluster's Prometheus, with limits on time, response size and rate.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use confman_crds::{ConfmanCluster, Prometheus as Settings};
use confman_translate::text::{escape_unprintable, truncate};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Secret;
use kube::{Api, ResourceExt as _};
use reqwest::Url;
use reqwest::header::{AUTHORIZATION, HeaderMap, HeaderValue};
use rustls::{ClientConfig, RootCertStore};
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject as _;
use serde::Deserialize;
use serde::de::IgnoredAny;
use tokio::sync::Semaphore;

use crate::error::with_causes;
use crate::uid_map::UidMap;

/// Timeout of one query. The wait for a concurrency permit has a separate timeout of the same length.
const QUERY_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_RESPONSE_BYTES: usize = 256 * 1024;
/// Maximum number of queries in flight to one cluster's Prometheus.
const MAX_CONCURRENT_QUERIES: usize = 8;
/// A query holds its permit for at least this long, which limits a cluster to 20 queries per second.
const MIN_PERMIT_HOLD: Duration = Duration::from_millis(400);
/// Resolution of range queries.
const QUERY_STEP: &str = "15s";
/// Clients are rebuilt after this long, to pick up a changed token or CA from the Secret.
const CLIENT_LIFETIME: Duration = Duration::from_mins(1);
const MAX_ERROR_BYTES: usize = 300;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Query {
    pub(crate) promql: String,
    pub(crate) start: Timestamp,
    pub(crate) end: Timestamp,
}

/// Caches one Prometheus client per cluster. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct Clients {
    pub(crate) by_cluster: UidMap<(Settings, Instant, Client)>,
}

impl Clients {
    /// Returns the client for `cluster`, or a message that explains what is wrong with `spec.prometheus`.
    pub(crate) async fn get(&self, cluster: &ConfmanCluster, kubernetes: &kube::Client) -> Result<Client, String> {
        let (uid, name) = (cluster.uid().unwrap_or_default(), cluster.name_any());
        let Some(settings) = &cluster.spec.prometheus else {
            return Err(format!("ConfmanCluster {name} has no spec.prometheus"));
        };
        let cached = self.by_cluster.get_with(&uid, Clone::clone);
        if let Some((cached_settings, built_at, client)) = &cached
            && cached_settings == settings
            && built_at.elapsed() < CLIENT_LIFETIME
        {
            return Ok(client.clone());
        }
        let connect = async {
            let secrets = Api::<Secret>::namespaced(kubernetes.clone(), &cluster.namespace().unwrap_or_default());
            let secret = match &settings.secret_ref {
                Some(secret) => secrets.get(&secret.name).await.context("read its Secret")?,
                None => Secret::default(),
            };
            let [token, ca] = ["token", "ca.crt"].map(|entry| crate::secret::entry_text(&secret, entry));
            let is_used = settings.secret_ref.is_none() || token.is_some() || ca.is_some();
            anyhow::ensure!(is_used, "its Secret has neither token nor ca.crt");
            Client::new(&settings.url, token, ca)
        };
        let connected = connect.await;
        let mut client =
            connected.map_err(|error| format!("spec.prometheus of ConfmanCluster {name}: {}", with_causes(&*error)))?;
        if let Some((_, _, earlier)) = cached {
            client.permits = earlier.permits;
        }
        self.by_cluster
            .set(&uid, (settings.clone(), Instant::now(), client.clone()));
        Ok(client)
    }
}

/// Rate-limited HTTP client for one Prometheus server.
#[derive(Clone)]
pub(crate) struct Client {
    http: reqwest::Client,
    url: Url,
    permits: Arc<Semaphore>,
}

#[derive(Deserialize)]
struct Response {
    data: Option<Matrix>,
    error: Option<String>,
}

#[derive(Deserialize)]
struct Matrix {
    result: Vec<Series>,
}

#[derive(Deserialize)]
struct Series {
    /// Pairs of timestamp and sample value. Absent from a series of native histograms.
    #[serde(default)]
    values: Vec<(IgnoredAny, String)>,
}

impl Client {
    fn new(url: &str, token: Option<&str>, ca_pem: Option<&str>) -> anyhow::Result<Self> {
        let url = Url::parse(&format!("{}/api/v1/query_range", url.trim_end_matches('/'))).context("url")?;
        let mut roots = RootCertStore::empty();
        if let Some(pem) = ca_pem {
            for certificate in CertificateDer::pem_slice_iter(pem.as_bytes()) {
                roots.add(certificate.context("ca.crt")?).context("ca.crt")?;
            }
            anyhow::ensure!(!roots.is_empty(), "ca.crt has no certificate in PEM");
        } else if url.scheme() == "https" {
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        }
        let mut headers = HeaderMap::new();
        if let Some(token) = token {
            let mut value = HeaderValue::try_from(format!("Bearer {}", token.trim())).context("token")?;
            value.set_sensitive(true);
            headers.insert(AUTHORIZATION, value);
        }
        let tls = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots)
            .with_no_client_auth();
        let http = reqwest::Client::builder()
            .tls_backend_preconfigured(tls)
            .no_proxy()
            .redirect(reqwest::redirect::Policy::none())
            .default_headers(headers)
            .timeout(QUERY_TIMEOUT)
            .build()?;
        let permits = Arc::new(Semaphore::new(MAX_CONCURRENT_QUERIES));
        Ok(Self { http, url, permits })
    }

    /// Returns all sample values of all series in the result, or an error message for the status.
    pub(crate) async fn query(&self, query: &Query) -> Result<Vec<f64>, String> {
        let permit = tokio::time::timeout(QUERY_TIMEOUT, self.permits.clone().acquire_owned()).await;
        let Ok(Ok(permit)) = permit else {
            return Err("too many queries are waiting for Prometheus".to_owned());
        };
        let free_at = tokio::time::Instant::now() + MIN_PERMIT_HOLD;
        let result = self.send(query).await;
        tokio::spawn(async move {
            tokio::time::sleep_until(free_at).await;
            drop(permit);
        });
        result
    }

    async fn send(&self, query: &Query) -> Result<Vec<f64>, String> {
        let mut url = self.url.clone();
        url.query_pairs_mut()
            .append_pair("query", &query.promql)
            .append_pair("start", &query.start.to_string())
            .append_pair("end", &query.end.to_string())
            .append_pair("step", QUERY_STEP)
            .append_pair("timeout", &format!("{}s", QUERY_TIMEOUT.as_secs()));
        // Omit the URL from errors: it contains the query's time range, so the status would change with every attempt.
        let unreachable =
            |error: reqwest::Error| format!("Prometheus is unreachable: {}", with_causes(&error.without_url()));
        let mut response = self.http.get(url).send().await.map_err(unreachable)?;
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(unreachable)? {
            body.extend_from_slice(&chunk);
            if body.len() > MAX_RESPONSE_BYTES {
                let limit = MAX_RESPONSE_BYTES / 1024;
                return Err(format!(
                    "the result is over {limit} KiB; aggregate it, such as with sum or max"
                ));
            }
        }
        parse_values(response.status(), &body)
    }
}

/// Extracts the sample values from a query response. Errors quote only Prometheus's `error` field, so that the response
/// body of a server other than Prometheus does not leak into a status.
fn parse_values(status: http::StatusCode, body: &[u8]) -> Result<Vec<f64>, String> {
    let unexpected = || format!("Prometheus answers with status {status} and no query result");
    let response: Response = serde_json::from_slice(body).map_err(|_| unexpected())?;
    if let Some(error) = response.error {
        let error = truncate(&escape_unprintable(&error), MAX_ERROR_BYTES);
        return Err(format!("Prometheus refuses the query: {error}"));
    }
    let matrix = response.data.filter(|_| status.is_success()).ok_or_else(unexpected)?;
    let samples = matrix.result.iter().flat_map(|series| &series.values);
    samples
        .map(|(_, value)| value.parse().map_err(|_| unexpected()))
        .collect()
}

#[cfg(test)]
mod tests {
    use axum::extract::RawQuery;
    use axum::response::Redirect;
    use axum::routing::get;

    use super::*;

    #[test]
    fn response_parses_to_values_or_error() {
        let matrix =
            |series: &str| format!(r#"{{"status":"success","data":{{"resultType":"matrix","result":[{series}]}}}}"#);
        let parsed =
            |status, body: &str| parse_values(http::StatusCode::from_u16(status).expect("a status"), body.as_bytes());
        let two =
            r#"{"metric":{},"values":[[1.5,"0.25"],[16.5,"+Inf"]]},{"metric":{"a":"b"},"values":[[1.5,"1e-07"]]}"#;
        assert_eq!(parsed(200, &matrix(two)), Ok(vec![0.25, f64::INFINITY, 1e-7]));
        assert_eq!(parsed(200, &matrix("")), Ok(Vec::new()));
        let not_a_number = parsed(200, &matrix(r#"{"values":[[1,"NaN"]]}"#));
        assert!(not_a_number.is_ok_and(|values| values[0].is_nan()));
        let refused = parsed(
            400,
            r#"{"status":"error","errorType":"bad_data","error":"1:5: parse error"}"#,
        );
        assert_eq!(
            refused,
            Err("Prometheus refuses the query: 1:5: parse error".to_owned())
        );
        for (status, body) in [
            (401, "<html>internal</html>"),
            (200, "{}"),
            (200, ""),
            (500, &matrix("")),
        ] {
            let error = parsed(status, body).expect_err(body);
            assert!(
                error.contains(&status.to_string()) && !error.contains("html"),
                "{error}"
            );
        }
    }

    /// Uses a mock, since Prometheus sends neither redirects nor oversized bodies; `make rollouts` queries a real one.
    #[tokio::test]
    async fn client_sends_token_and_rejects_redirects_and_large_bodies() {
        let echo = async |headers: HeaderMap, RawQuery(query): RawQuery| {
            let error = format!("{:?} {}", headers[AUTHORIZATION], query.unwrap_or_default());
            serde_json::json!({"error": error}).to_string()
        };
        let routes = axum::Router::new()
            .route("/echo/api/v1/query_range", get(echo))
            .route(
                "/large/api/v1/query_range",
                get(async || " ".repeat(MAX_RESPONSE_BYTES + 1)),
            )
            .fallback(async || Redirect::temporary("/echo/api/v1/query_range"));
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("an address");
        tokio::spawn(axum::serve(listener, routes).into_future());
        let query = Query {
            promql: "a&b #".to_owned(),
            start: Timestamp::UNIX_EPOCH,
            end: Timestamp::UNIX_EPOCH,
        };
        for (prefix, expected) in [
            ("echo/", r#""Bearer t1" query=a%26b+%23&start=1970"#),
            ("large", "over 256 KiB"),
            ("moved", "status 307"),
        ] {
            let client = Client::new(&format!("http://{address}/{prefix}"), Some("t1\n"), None).expect("a client");
            let error = client.query(&query).await.expect_err(prefix);
            assert!(error.contains(expected), "{error}");
        }
        assert!(Client::new("https://localhost", None, Some("no certificate")).is_err());
    }
}
