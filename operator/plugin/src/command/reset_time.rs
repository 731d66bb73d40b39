//! `reset-time`: sets the log's time back after a wrong clock has moved it ahead.

use confman_api::ids::Timestamp;

use crate::backend;
use crate::client::connection::Options;
use crate::failure::Failure;
use crate::output::suggestion::KUBECTL_CONFMAN;

pub(crate) async fn run(options: &Options) -> Result<(), Failure> {
    let (nodes, _) = Box::pin(backend::connect_to_location(options, None)).await?;
    let now = Timestamp::from_millis(jiff::Timestamp::now().as_millisecond());
    let result = nodes.client.reset_time(now).await;
    let view = result.map_err(|error| nodes.to_failure("reset the time", &error))?;
    options.output.print(&view, || {
        if view.done {
            "The log's time agrees with the clock.\n".to_owned()
        } else {
            format!(
                "Another admin of / must run `{KUBECTL_CONFMAN} reset-time` within an hour. That ends all undo \
                 windows.\n"
            )
        }
    })
}
