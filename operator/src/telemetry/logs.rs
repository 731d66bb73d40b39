//! Sets up logging to standard error, filtered by `CONFMAN_LOG`. The default is `info`, without messages that could
//! reveal object content.

use std::io::IsTerminal as _;

use anyhow::Context as _;
use tracing_subscriber::EnvFilter;

const FILTER_VARIABLE: &str = "CONFMAN_LOG";
/// Log filter that precedes `CONFMAN_LOG`. kube-client warns with the whole body of a response that it cannot parse;
/// this suppresses those warnings unless the user's filter names `kube_client`.
const BASE_DIRECTIVE: &str = "kube_client=error";

/// Installs the global subscriber: plain lines on a terminal, otherwise one JSON object per line.
///
/// # Errors
/// `CONFMAN_LOG` is not a valid filter.
pub fn init() -> anyhow::Result<()> {
    let builder = tracing_subscriber::fmt()
        .with_env_filter(build_filter(&std::env::var(FILTER_VARIABLE).unwrap_or_default())?)
        .with_writer(std::io::stderr);
    // Tests may call this twice; the first subscriber stays.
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
        format!(
            "{FILTER_VARIABLE} is {directives:?}, which is not a valid log filter: use info, or \
             warn,confman_operator=debug"
        )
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
