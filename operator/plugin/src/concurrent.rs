//! Makes many calls at once, so that a command waits for a few round trips instead of one for each call. Results and
//! notices come in the order of the calls.

use futures::future::join;
use futures::{FutureExt as _, Stream, StreamExt as _};

use crate::failure::Failure;
use crate::output::{hold_notices, print_notice};

/// As many requests as an API server takes on one HTTP/2 connection by default. A node takes 256, so a call may send it
/// two.
pub(crate) const MAX_CALLS: usize = 100;

/// Yields the result of each call. Dropping the stream cancels the rest.
pub(crate) fn in_order<F: Future>(calls: impl IntoIterator<Item = F>) -> impl Stream<Item = F::Output> + Unpin {
    let calls: Vec<_> = calls.into_iter().map(|call| hold_notices(Box::pin(call))).collect();
    futures::stream::iter(calls).buffered(MAX_CALLS).map(release)
}

pub(crate) fn all<F: Future>(calls: impl IntoIterator<Item = F>) -> impl Future<Output = Vec<F::Output>> {
    in_order(calls).collect::<Vec<F::Output>>()
}

/// Makes two calls. If both fail, the failure is that of the first.
pub(crate) fn both<T, F: Future<Output = Result<T, Failure>>>(
    first: F,
    second: F,
) -> impl Future<Output = Result<[T; 2], Failure>> {
    let answers = join(hold_notices(Box::pin(first)), hold_notices(Box::pin(second)));
    answers.map(|(first, second)| Ok::<_, Failure>([release(first)?, release(second)?]))
}

/// Prints the notices that a call has buffered, and returns its result.
fn release<T>((result, notices): (T, Vec<String>)) -> T {
    for notice in &notices {
        print_notice(notice);
    }
    result
}

#[cfg(test)]
mod tests {
    use tokio::sync::Notify;

    use super::*;

    #[tokio::test]
    async fn call_that_ends_last_keeps_its_place_and_so_does_its_notice() {
        let second_ended = Notify::new();
        let call = async |name: &'static str| {
            if name == "first" {
                second_ended.notified().await;
            }
            print_notice(name);
            second_ended.notify_one();
            name
        };
        let (results, notices) = hold_notices(all([call("first"), call("second")])).await;
        assert_eq!(results, ["first", "second"]);
        assert_eq!(notices, ["first", "second"]);
    }
}
