//! More writes than a node can take: what waits is bounded, and whoever would wait too is told so at once.

use std::time::{Duration, Instant};

use confman_api::limits;
use confman_api::problem::ProblemType;
use confman_core::proposal::{Command as Proposed, CompareReplicas};
use confman_node::raft::propose::ProposeError;
use futures::FutureExt as _;

use crate::http::Answer;
use crate::writing::Dev;

/// Asserts that `answer` says to come back, and that it took no time to find out.
pub(crate) fn assert_sent_away(answer: &Answer, took: Duration) {
    assert!(took < limits::LEADER_WAIT.duration(), "{took:?}");
    answer.assert_problem(ProblemType::Overloaded);
    assert_eq!((answer.status, answer.header("retry-after")), (503, "1"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_write_is_sent_away_at_once_while_as_many_wait_as_may() {
    let dev = Dev::start().await;
    let proposer = &dev.node.app().proposer;
    // Whoever offers a write keeps its place until it has looked at the answer, and these look only once.
    let (mut waiting, mut refused) = (Vec::new(), None);
    while refused.is_none() && waiting.len() <= limits::WRITES.value {
        let command = Proposed::CompareReplicas(CompareReplicas::default());
        let mut write = Box::pin(proposer.propose_here(command));
        match (&mut write).now_or_never() {
            None => waiting.push(write),
            Some(Ok(_)) => {}
            Some(Err(error)) => refused = Some(error),
        }
    }
    assert_eq!(refused, Some(ProposeError::Overloaded), "after {}", waiting.len());
    let began = Instant::now();
    let refused = dev.api.put("/config/colour", "blue").await;
    assert_sent_away(&refused, began.elapsed());
    assert_eq!(dev.api.get("/config/colour").await.status, 404, "reads go on");
    waiting.pop();
    dev.api.put("/config/colour", "blue").await.assert_status(200);
}
