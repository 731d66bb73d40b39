//! Tests the laws of unsettled changes (`docs/adr/0043-unsettled-changes.md`) from outside a real node.
//!
//! With `CONFMAN_RELEASED` set, the tests run against that release's node, which shows the laws that it breaks.

mod advice;
mod backlog;
mod changed_lines;
mod comparisons;
mod deploys;
mod endings;
mod failures;
mod histories;
mod inside;
mod moves;
mod places;
mod promotion;
mod reviews;
mod served;
mod shields;
mod site;
mod standby;
mod switches;
