//! Runs the queries of rollout checks against a cluster's Prometheus, with limits on time, response size and rate.
//! Thanos, Mimir and `VictoriaMetrics` serve the same API.

#[cfg(test)]
mod real_servers;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use confman_crds::{ConfmanCluster, Prometheus as Settings};
use confman_translate::text::{escape_unprintable, truncate};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Secret;
use kube::{Api, ResourceExt as _};
use reqwest::Url;
use reqwest::header::{AUTHORIZATION, CONTENT_TYPE, HeaderMap, HeaderValue};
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
const TENANT_HEADER: &str = "x-scope-orgid";
/// Parameters of servers other than Prometheus, which ignores them.
const VENDOR_PARAMETERS: [(&str, &str); 3] = [
    // Thanos and VictoriaMetrics otherwise answer without the stores that are down.
    ("partial_response", "false"),
    ("deny_partial_response", "1"),
    // VictoriaMetrics otherwise evaluates an instant query 30 seconds in the past.
    ("nocache", "1"),
];
/// Part of the error with which Google's managed Prometheus refuses a parameter that it does not know.
const UNKNOWN_PARAMETER_ERROR: &str = "Cannot bind query parameter";
/// The answers of a server or proxy that accepts only GET. One that authorizes by method, like kube-rbac-proxy, says 403.
const POST_REFUSALS: [http::StatusCode; 3] = [
    http::StatusCode::FORBIDDEN,
    http::StatusCode::METHOD_NOT_ALLOWED,
    http::StatusCode::NOT_IMPLEMENTED,
];
/// Marks the warnings that comment on the query. Any other warning means that data is missing from the result.
const ANNOTATION_MARKERS: [&str; 3] = ["PromQL info: ", "PromQL warning: ", " annotations omitted"];

/// An instant query if `start` equals `end`, and otherwise a range query.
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
            Client::new(&settings.url, settings.tenant.as_deref(), token, ca)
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
    instant_url: Url,
    range_url: Url,
    permits: Arc<Semaphore>,
    refuses_vendor_parameters: Arc<AtomicBool>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Response {
    /// Parsed as [`Data`] only if there is no error, beside which it can have any shape.
    data: Option<serde_json::Value>,
    error: Option<String>,
    warnings: Option<Vec<String>>,
    is_partial: Option<bool>,
}

#[derive(Deserialize)]
#[serde(tag = "resultType", content = "result", rename_all = "lowercase")]
enum Data {
    Scalar(Sample),
    Vector(Vec<Series>),
    Matrix(Vec<Series>),
}

/// A timestamp and a value.
type Sample = (IgnoredAny, String);

/// Has `value` in a vector, `values` in a matrix, and neither if it consists of native histograms.
#[derive(Deserialize)]
struct Series {
    value: Option<Sample>,
    #[serde(default)]
    values: Vec<Sample>,
}

impl Client {
    fn new(url: &str, tenant: Option<&str>, token: Option<&str>, ca_pem: Option<&str>) -> anyhow::Result<Self> {
        let endpoint = |name: &str| Url::parse(&format!("{}/api/v1/{name}", url.trim_end_matches('/'))).context("url");
        let (instant_url, range_url) = (endpoint("query")?, endpoint("query_range")?);

        let mut roots = RootCertStore::empty();
        if let Some(pem) = ca_pem {
            for certificate in CertificateDer::pem_slice_iter(pem.as_bytes()) {
                roots.add(certificate.context("ca.crt")?).context("ca.crt")?;
            }
            anyhow::ensure!(!roots.is_empty(), "ca.crt has no certificate in PEM");
        } else if instant_url.scheme() == "https" {
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        }

        let mut headers = HeaderMap::new();
        if let Some(token) = token {
            let mut value = HeaderValue::try_from(format!("Bearer {}", token.trim())).context("token")?;
            value.set_sensitive(true);
            headers.insert(AUTHORIZATION, value);
        }
        if let Some(tenant) = tenant {
            headers.insert(TENANT_HEADER, HeaderValue::from_str(tenant).context("tenant")?);
        }

        let tls = ClientConfig::builder_with_provider(Arc::new(confman_api::client::crypto_provider()))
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
        Ok(Self {
            http,
            instant_url,
            range_url,
            permits,
            refuses_vendor_parameters: Arc::default(),
        })
    }

    /// Returns all sample values of all series in the result, or an error message for the status.
    pub(crate) async fn query(&self, query: &Query) -> Result<Vec<f64>, String> {
        let (start, end) = (query.start.to_string(), query.end.to_string());
        let instant = query_url(&self.instant_url, &query.promql, &[("time", end.as_str())]);
        if query.start == query.end {
            return self.send_with_permit(instant).await;
        }
        // VictoriaMetrics replaces the last 30 seconds of a range with an earlier value, so ask for its end separately.
        let times = [("start", start.as_str()), ("end", end.as_str()), ("step", QUERY_STEP)];
        let range = query_url(&self.range_url, &query.promql, &times);
        let both = futures::future::join(self.send_with_permit(range), self.send_with_permit(instant));
        let (values, last) = Box::pin(both).await;
        Ok([values?, last?].concat())
    }

    async fn send_with_permit(&self, url: Url) -> Result<Vec<f64>, String> {
        let permit = tokio::time::timeout(QUERY_TIMEOUT, self.permits.clone().acquire_owned()).await;
        let Ok(Ok(permit)) = permit else {
            return Err("too many queries are waiting for Prometheus".to_owned());
        };
        let free_at = tokio::time::Instant::now() + MIN_PERMIT_HOLD;
        let result = self.send(url).await;
        tokio::spawn(async move {
            tokio::time::sleep_until(free_at).await;
            drop(permit);
        });
        result
    }

    async fn send(&self, url: Url) -> Result<Vec<f64>, String> {
        if !self.refuses_vendor_parameters.load(Ordering::Relaxed) {
            let mut extended = url.clone();
            extended.query_pairs_mut().extend_pairs(VENDOR_PARAMETERS);
            let (status, body) = self.fetch(extended).await?;
            if status.is_success() || !String::from_utf8_lossy(&body).contains(UNKNOWN_PARAMETER_ERROR) {
                return parse_values(status, &body);
            }
            self.refuses_vendor_parameters.store(true, Ordering::Relaxed);
        }
        let (status, body) = self.fetch(url).await?;
        parse_values(status, &body)
    }

    async fn fetch(&self, url: Url) -> Result<(http::StatusCode, Vec<u8>), String> {
        // Omit the URL from errors: it contains the query's time range, so the status would change with every attempt.
        let unreachable =
            |error: reqwest::Error| format!("Prometheus is unreachable: {}", with_causes(&error.without_url()));
        let mut response = self.post_or_get(url).await.map_err(unreachable)?;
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
        Ok((response.status(), body))
    }

    /// Sends the parameters of `url` as a form, since a query that names many pods exceeds the URL limit of most proxies.
    async fn post_or_get(&self, url: Url) -> reqwest::Result<reqwest::Response> {
        let mut endpoint = url.clone();
        endpoint.set_query(None);
        let form = url.query().unwrap_or_default().to_owned();
        let post = self
            .http
            .post(endpoint)
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded");
        let response = post.body(form).send().await?;
        if POST_REFUSALS.contains(&response.status()) {
            return self.http.get(url).send().await;
        }
        Ok(response)
    }
}

fn query_url(endpoint: &Url, promql: &str, times: &[(&str, &str)]) -> Url {
    let mut url = endpoint.clone();
    url.query_pairs_mut()
        .append_pair("query", promql)
        .extend_pairs(times)
        .append_pair("timeout", &format!("{}s", QUERY_TIMEOUT.as_secs()));
    url
}

/// Extracts the sample values from a query response. Errors quote only the fields `error` and `warnings`, so that the
/// response body of a server other than Prometheus does not leak into a status.
fn parse_values(status: http::StatusCode, body: &[u8]) -> Result<Vec<f64>, String> {
    let unexpected = || format!("Prometheus answers with status {status} and no query result");
    let quote = |text: &str| truncate(&escape_unprintable(text), MAX_ERROR_BYTES);
    let response: Response = serde_json::from_slice(body).map_err(|_| unexpected())?;
    if let Some(error) = &response.error {
        return Err(format!("Prometheus refuses the query: {}", quote(without_query(error))));
    }
    let data = response.data.filter(|_| status.is_success()).ok_or_else(unexpected)?;
    let samples: Vec<Sample> = match serde_json::from_value::<Data>(data).map_err(|_| unexpected())? {
        Data::Scalar(sample) => vec![sample],
        Data::Vector(series) | Data::Matrix(series) => {
            let series = series.into_iter();
            series.flat_map(|it| it.values.into_iter().chain(it.value)).collect()
        }
    };
    let mut warnings = response.warnings.iter().flatten().map(String::as_str);
    let missing = warnings.find(|warning| !ANNOTATION_MARKERS.iter().any(|marker| warning.contains(*marker)));
    let flagged = (response.is_partial == Some(true)).then_some("some storage nodes are unavailable");
    if let Some(cause) = missing.or(flagged) {
        return Err(format!("Prometheus answers with partial data: {}", quote(cause)));
    }
    samples
        .iter()
        .map(|(_, value)| value.parse().map_err(|_| unexpected()))
        .collect()
}

/// Removes the query and its time from an error of `VictoriaMetrics`. The query could push the cause beyond the length
/// limit, and the time would change the status with every attempt.
fn without_query(error: &str) -> &str {
    let rest = error.strip_prefix("error when executing query=");
    let cause = rest.and_then(|rest| rest.split_once(", step=")?.1.split_once("): "));
    cause.map_or(error, |(_, cause)| cause)
}

#[cfg(test)]
mod tests {
    use axum::extract::RawQuery;
    use axum::response::Redirect;
    use axum::routing::{get, post};
    use serde_json::json;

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

    #[test]
    fn partial_result_is_an_error_but_an_annotation_is_not() {
        let annotations = [
            "PromQL info: metric might not be a counter",
            "PromQL warning: bucket label \"le\" is missing",
            "3 more warning annotations omitted",
        ];
        for (field, content, cause) in [
            ("warnings", json!(null), None),
            ("warnings", json!(annotations), None),
            ("infos", json!(["anything"]), None),
            ("isPartial", json!(false), None),
            ("warnings", json!([annotations[0], "store down"]), Some("store down")),
            ("isPartial", json!(true), Some("some storage nodes are unavailable")),
        ] {
            let mut body = json!({"data": {"resultType": "vector", "result": [{"value": [1, "0"]}], "stats": {}}});
            body[field] = content;
            let error = cause.map(|cause| format!("Prometheus answers with partial data: {cause}"));
            let parsed = parse_values(http::StatusCode::OK, body.to_string().as_bytes());
            assert_eq!(parsed, error.map_or_else(|| Ok(vec![0.0]), Err), "{body}");
        }
    }

    #[tokio::test]
    async fn server_that_refuses_vendor_parameters_is_asked_without_them() {
        let strict = async |form: String| {
            if form.contains("partial_response") {
                let message = "Unknown name \"partial_response\": Cannot bind query parameter.";
                let body = json!({"error": {"code": 400, "message": message}});
                return (http::StatusCode::BAD_REQUEST, body.to_string());
            }
            let body = json!({"data": {"resultType": "scalar", "result": [0, "1"]}});
            (http::StatusCode::OK, body.to_string())
        };
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let url = format!("http://{}", listener.local_addr().expect("an address"));
        let routes = axum::Router::new().route("/api/v1/query", post(strict));
        tokio::spawn(axum::serve(listener, routes).into_future());
        let query = Query {
            promql: "1".to_owned(),
            start: Timestamp::UNIX_EPOCH,
            end: Timestamp::UNIX_EPOCH,
        };
        let client = Client::new(&url, None, None, None).expect("a client");
        assert_eq!(client.query(&query).await, Ok(vec![1.0]));
        assert!(client.refuses_vendor_parameters.load(Ordering::Relaxed));
    }

    #[tokio::test]
    async fn query_falls_back_to_get_only_if_post_is_refused() {
        let query = Query {
            promql: "up".to_owned(),
            start: Timestamp::UNIX_EPOCH,
            end: Timestamp::UNIX_EPOCH,
        };
        for (code, expected) in [
            (403, "query=up&"),
            (405, "query=up&"),
            (501, "query=up&"),
            (503, "status 503"),
        ] {
            let status = http::StatusCode::from_u16(code).expect("a status");
            let echo = async |RawQuery(parameters): RawQuery| json!({"error": parameters}).to_string();
            let methods = get(echo).post(move |_form: String| std::future::ready(status));
            let routes = axum::Router::new().route("/api/v1/query", methods);
            let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
            let url = format!("http://{}", listener.local_addr().expect("an address"));
            tokio::spawn(axum::serve(listener, routes).into_future());
            let client = Client::new(&url, None, None, None).expect("a client");
            let error = client.query(&query).await.expect_err("the mock has no result");
            assert!(error.contains(expected), "{code}: {error}");
        }
    }

    /// Uses a mock, since Prometheus sends neither redirects nor oversized bodies.
    #[tokio::test]
    async fn client_sends_headers_and_rejects_redirects_and_large_bodies() {
        let echo = async |headers: HeaderMap, RawQuery(query): RawQuery, form: String| {
            assert_eq!(query, None);
            assert_eq!(headers[CONTENT_TYPE], "application/x-www-form-urlencoded");
            let (token, tenant) = (&headers[AUTHORIZATION], &headers[TENANT_HEADER]);
            let error = format!("{token:?} {tenant:?} {form}");
            json!({"error": error}).to_string()
        };
        let routes = axum::Router::new()
            .route("/echo/api/v1/query", post(echo))
            .route("/large/api/v1/query", post(async || " ".repeat(MAX_RESPONSE_BYTES + 1)))
            .fallback(async || Redirect::temporary("/echo/api/v1/query"));
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("an address");
        tokio::spawn(axum::serve(listener, routes).into_future());
        let query = Query {
            promql: "a&b #".to_owned(),
            start: Timestamp::UNIX_EPOCH,
            end: Timestamp::UNIX_EPOCH,
        };
        for (prefix, expected) in [
            ("echo/", r#""Bearer t1" "a|b" query=a%26b+%23&time=1970"#),
            ("echo", "&partial_response=false&deny_partial_response=1"),
            ("large", "over 256 KiB"),
            ("moved", "status 307"),
        ] {
            let url = format!("http://{address}/{prefix}");
            let client = Client::new(&url, Some("a|b"), Some("t1\n"), None).expect("a client");
            let error = client.query(&query).await.expect_err(prefix);
            assert!(error.contains(expected), "{error}");
        }
        assert!(Client::new("https://localhost", None, None, Some("no certificate")).is_err());
        assert!(Client::new("http://localhost", Some("a\nb"), None, None).is_err());
    }
}
