//! The test application of the rollout cases: a service whose one setting, its mode, selects how it fails.
//!
//! | Mode | Behaviour |
//! |---|---|
//! | `exit-after SECONDS` | Exits that long after it has read the mode |
//! | `needs HOST` | Exits unless the name resolves |
//! | `fragile` | Exits after `GET /break`, and again at every restart in the same pod |
//! | `hang` | Never answers `/live` |
//! | `flap` | Fails `/ready` for part of every cycle |
//! | `errors` | Fails every second request that `/metrics` counts |
//! | anything else | Healthy |
//!
//! Further words are ignored, so that two different values can select the same behaviour. In every mode, `GET /mode`
//! returns the mode, and `GET /unready` fails `/ready` once for a few seconds.

use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::get;

use super::{READ_TIMEOUT, print, read};

/// Interval of the simulated requests, and of polling.
const TICK: Duration = Duration::from_millis(500);
const UNREADY_DURATION: Duration = Duration::from_secs(6);
const FLAP_CYCLE: Duration = Duration::from_secs(14);
/// Lives in an `emptyDir`, so it survives container restarts.
const BROKEN_MARKER: &str = "/scratch/broken";

pub(crate) enum Source {
    Environment,
    Http { url: String, api_key: String },
}

struct Application {
    mode: String,
    mode_since: Instant,
    unready_until: Instant,
    requests: u64,
    errors: u64,
}

impl Application {
    fn mode_word(&self, index: usize) -> &str {
        self.mode.split_whitespace().nth(index).unwrap_or_default()
    }

    fn is_ready(&self) -> bool {
        let in_cycle = self.mode_since.elapsed().as_secs() % FLAP_CYCLE.as_secs();
        let is_flapping = self.mode_word(0) == "flap" && in_cycle + UNREADY_DURATION.as_secs() >= FLAP_CYCLE.as_secs();
        !is_flapping && Instant::now() >= self.unready_until
    }
}

#[derive(Clone)]
struct AppState(Arc<Mutex<Application>>);

impl AppState {
    fn lock(&self) -> MutexGuard<'_, Application> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn set_mode(&self, mode: String) {
        let mut application = self.lock();
        if application.mode != mode {
            print(&format!("mode={mode}"));
            application.mode = mode;
            application.mode_since = Instant::now();
        }
    }
}

/// Serves until the current mode makes the application fail.
pub(crate) async fn run(workload: String, source: Source) -> anyhow::Result<()> {
    let app = AppState(Arc::new(Mutex::new(Application {
        mode: String::new(),
        mode_since: Instant::now(),
        unready_until: Instant::now(),
        requests: 0,
        errors: 0,
    })));
    let router = Router::new()
        .route("/live", get(live))
        .route("/ready", get(ready))
        .route("/metrics", get(async move |state| metrics(&state, &workload)))
        .route("/mode", get(mode))
        .route("/unready", get(lose_readiness))
        .route("/break", get(break_pod))
        .with_state(app.clone());
    let listener = tokio::net::TcpListener::bind("0.0.0.0:8080").await.context("listen")?;
    tokio::select! {
        served = axum::serve(listener, router) => served.context("serve"),
        failed = simulate_workload(&source, &app) => failed,
    }
}

async fn simulate_workload(source: &Source, app: &AppState) -> anyhow::Result<()> {
    loop {
        match source {
            Source::Environment => app.set_mode(std::env::var("MODE").context("MODE is not set")?),
            Source::Http { url, api_key } => {
                // Like a real client, it keeps the last value when a read fails.
                if let Ok(Ok(mode)) = tokio::time::timeout(READ_TIMEOUT, read(url, api_key, "text/plain")).await {
                    app.set_mode(mode);
                }
            }
        }
        let (behaviour, argument, age) = {
            let application = app.lock();
            let [behaviour, argument] = [0, 1].map(|index| application.mode_word(index).to_owned());
            (behaviour, argument, application.mode_since.elapsed())
        };
        match behaviour.as_str() {
            "exit-after" => anyhow::ensure!(age.as_secs() < argument.parse()?, "exiting after {argument} s"),
            "needs" => {
                let addresses = tokio::net::lookup_host((argument.as_str(), 80)).await;
                addresses.map(drop).with_context(|| format!("resolve {argument}"))?;
            }
            "fragile" => anyhow::ensure!(!Path::new(BROKEN_MARKER).exists(), "this pod is broken"),
            "errors" => app.lock().errors += 1,
            _ => {}
        }
        app.lock().requests += 2;
        tokio::time::sleep(TICK).await;
    }
}

async fn live(State(app): State<AppState>) {
    let hangs = app.lock().mode_word(0) == "hang";
    if hangs {
        std::future::pending::<()>().await;
    }
}

async fn ready(State(app): State<AppState>) -> StatusCode {
    if app.lock().is_ready() {
        StatusCode::OK
    } else {
        StatusCode::SERVICE_UNAVAILABLE
    }
}

fn metrics(app: &State<AppState>, workload: &str) -> String {
    let Application { requests, errors, .. } = *app.lock();
    format!(
        "# TYPE app_requests_total counter\napp_requests_total{{workload=\"{workload}\"}} {requests}\n\
         # TYPE app_errors_total counter\napp_errors_total{{workload=\"{workload}\"}} {errors}\n"
    )
}

async fn mode(State(app): State<AppState>) -> String {
    app.lock().mode.clone()
}

async fn lose_readiness(State(app): State<AppState>) {
    app.lock().unready_until = Instant::now() + UNREADY_DURATION;
}

async fn break_pod() -> StatusCode {
    match tokio::fs::write(BROKEN_MARKER, "").await {
        Ok(()) => StatusCode::OK,
        Err(_) => StatusCode::INTERNAL_SERVER_ERROR,
    }
}
