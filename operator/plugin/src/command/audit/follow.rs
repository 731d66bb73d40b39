//! `audit --follow`: prints the audit log as JSON lines, oldest first, until it is stopped.

use std::os::fd::AsFd as _;
use std::path::Path;
use std::time::Duration;

use confman_api::audit::AuditBookmark;
use confman_api::listing::Paging;
use serde_json::Value;
use tokio::io::Interest;
use tokio::net::unix::pipe;
use tokio::signal::unix::{SignalKind, signal};

use super::source::Source;
use super::state::State;
use crate::client::connection::Options;
use crate::command::key_path;
use crate::failure::{Failure, FailureKind};
use crate::output::write_raw;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Also the most lines that are repeated after a crash.
const PAGE_SIZE: usize = 500;

pub(super) async fn run(
    options: &Options,
    path: Option<&str>,
    after: AuditBookmark,
    state_file: Option<&Path>,
) -> Result<(), Failure> {
    let listen = |kind| {
        signal(kind).map_err(|error| FailureKind::Runtime.with_message(format!("cannot handle signals: {error}")))
    };
    let (mut interrupt, mut terminate) = (listen(SignalKind::interrupt())?, listen(SignalKind::terminate())?);
    // Nothing is awaited between printing a page and saving the state, so stopping repeats no line.
    tokio::select! {
        result = Box::pin(follow(options, path, after, state_file)) => result,
        _ = interrupt.recv() => Ok(()),
        _ = terminate.recv() => Ok(()),
        () = output_closed() => Ok(()),
    }
}

/// Returns once standard output is a pipe without a reader. Where the system does not tell, the next write does.
async fn output_closed() {
    let output = std::io::stdout().as_fd().try_clone_to_owned();
    if let Ok(output) = output.and_then(pipe::Sender::from_owned_fd_unchecked)
        && output.ready(Interest::ERROR).await.is_ok()
    {
        return;
    }
    std::future::pending::<()>().await;
}

async fn follow(
    options: &Options,
    path: Option<&str>,
    after: AuditBookmark,
    state_file: Option<&Path>,
) -> Result<(), Failure> {
    let (nodes, location) = Box::pin(key_path::connect(options, path)).await?;
    let mut state = State::load(state_file, &location.stored_path(), after)?;
    let mut source = Source::open(options, nodes, location).await?;
    loop {
        let after = state.after();
        let mut next = Some(Paging {
            limit: Some(PAGE_SIZE),
            cursor: None,
        });
        while let Some(paging) = next {
            let found = source.read(after, &paging).await?;
            state.check_log(&found.cluster_id, found.index)?;
            next = found.page.next_page();
            let printed = found.page.items.iter().try_for_each(|event| print(event, &mut state));
            if printed.is_ok() && next.is_none() {
                // The next poll need not scan the events that the filters have passed over.
                state.advance(AuditBookmark::end_of_entry(found.index));
            }
            state.save()?;
            printed?;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn print(event: &Value, state: &mut State) -> Result<(), Failure> {
    let id = event.get("id").and_then(Value::as_str).and_then(|id| id.parse().ok());
    let id = id.ok_or_else(|| FailureKind::Runtime.with_message("the nodes have sent an event without an ID"))?;
    write_raw(format!("{event}\n").as_bytes())?;
    state.advance(id);
    Ok(())
}
