//! Logs: one JSON object a line on standard error, filtered by `CONFMAN_LOG` (default `info`, without what would show content).

use std::io::IsTerminal as _;

use anyhow::Context as _;
use tracing_subscriber::EnvFilter;

const VARIABLE: &str = "CONFMAN_LOG";
/// The client of Kubernetes warns with the whole body of an answer that it cannot parse. Whoever wants to see that names it.
const UNLESS_NAMED: &str = "kube_client=error";

/// Begins to log. People at a terminal get lines, machines get JSON.
///
/// # Errors
/// `CONFMAN_LOG` says nothing that can be understood.
pub fn init() -> anyhow::Result<()> {
    let builder = tracing_subscriber::fmt()
        .with_env_filter(filter(&std::env::var(VARIABLE).unwrap_or_default())?)
        .with_writer(std::io::stderr);
    // A second call, in a test, keeps the first one's settings.
    let _ = if std::io::stderr().is_terminal() {
        builder.try_init()
    } else {
        builder.json().flatten_event(true).try_init()
    };
    Ok(())
}

fn filter(asked: &str) -> anyhow::Result<EnvFilter> {
    let asked = if asked.is_empty() { "info" } else { asked };
    EnvFilter::try_new(format!("{UNLESS_NAMED},{asked}")).with_context(|| {
        format!("{VARIABLE} is {asked:?}, which is not a valid log filter: use info, or warn,confman_operator=debug")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn content_stays_out_of_the_log_at_every_level_unless_it_is_named_and_nonsense_is_refused() {
        let written = |asked| filter(asked).expect("it can be understood").to_string();
        for asked in ["", "info", "debug"] {
            assert!(written(asked).contains("kube_client=error"), "{asked}");
        }
        assert!(!written("info,kube_client=warn").contains("kube_client=error"));
        let refused = filter("loud=loud").expect_err("there is no such level");
        assert!(refused.to_string().contains("CONFMAN_LOG"), "{refused}");
    }
}
