//! Tests write backpressure: the queue of pending writes is bounded, and excess writes are rejected immediately.

use confman_api::limits;
use confman_api::problem::ProblemType;
use confman_core::proposal::{Command as Proposed, CompareReplicas};
use confman_node::raft::propose::ProposeError;
use futures::FutureExt as _;

use crate::api::writing::DevNode;
use crate::harness::http::HttpResponse;

pub(crate) fn assert_overloaded(response: &HttpResponse) {
    response.assert_problem(ProblemType::Overloaded);
    assert_eq!((response.status, response.header("retry-after")), (503, "1"));
}

#[tokio::test(flavor = "multi_thread")]
async fn write_is_rejected_immediately_when_queue_is_full() {
    let dev = DevNode::start().await;
    let proposer = &dev.node.app().proposer;
    // A proposal holds its queue slot until its future completes, and these futures are polled only once.
    let (mut waiting, mut rejected) = (Vec::new(), None);
    while rejected.is_none() && waiting.len() <= limits::PENDING_WRITES.value {
        let command = Proposed::CompareReplicas(CompareReplicas::default());
        let mut write = Box::pin(proposer.propose_as_leader(command));
        match (&mut write).now_or_never() {
            None => waiting.push(write),
            Some(Ok(_)) => {}
            Some(Err(error)) => rejected = Some(error),
        }
    }
    assert_eq!(rejected, Some(ProposeError::Overloaded), "after {}", waiting.len());
    let rejected = dev.api.put("/config/colour", "blue").once().await;
    assert_overloaded(&rejected);
    assert_eq!(dev.api.get("/config/colour").await.status, 404, "reads go on");
    waiting.pop();
    dev.api.put("/config/colour", "blue").await.assert_status(200);
}
