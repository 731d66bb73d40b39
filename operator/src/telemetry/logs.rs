//! Logs: one JSON object a line on standard error, filtered by `CONFMAN_LOG` (default `info`, without what would show content).

use std::io::IsTerminal as _;

use anyhow::Context as _;
use tracing_subscriber::EnvFilter;

const FILTER_VARIABLE: &str = "CONFMAN_LOG";
/// The client of Kubernetes warns with the whole body of an answer that it cannot parse. Whoever wants to see that names it.
const BASE_DIRECTIVE: &str = "kube_client=error";

/// Begins to log. People at a terminal get lines, machines get JSON.
///
/// # Errors
/// `CONFMAN_LOG` says nothing that can be understood.
pub fn init() -> anyhow::Result<()> {
    let builder = tracing_subscriber::fmt()
        .with_env_filter(build_filter(&std::env::var(FILTER_VARIABLE).unwrap_or_default())?)
        .with_writer(std::io::stderr);
    // A second call, in a test, keeps the first one's settings.
    let _ = if std::io::stderr().is_terminal() {
        builder.try_init()
    } else {
        builder.json().flatten_event(true).try_init()
    };
    Ok(())
}

fn build_filter(directives: &str) -> anyhow::Result<EnvFilter> {
    let directives = if directives.is_empty() { "info" } else { directives };
    EnvFilter::try_new(format!("{BASE_DIRECTIVE},{directives}")).with_context(|| {
        format!("{FILTER_VARIABLE} is {directives:?}, which is not a valid log filter: use info, or warn,confman_operator=debug")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filter_hides_response_bodies_by_default_and_rejects_garbage() {
        let filter_text = |directives| build_filter(directives).expect("it can be understood").to_string();
        for directives in ["", "info", "debug"] {
            assert!(filter_text(directives).contains("kube_client=error"), "{directives}");
        }
        assert!(!filter_text("info,kube_client=warn").contains("kube_client=error"));
        let result = build_filter("loud=loud").expect_err("there is no such level");
        assert!(result.to_string().contains("CONFMAN_LOG"), "{result}");
    }
}
