//! Warns about the carriers of a request: later changes that contain its values, and so keep them in effect when the
//! request is aborted or undone.
//!
//! For example, one request adds a bad line to a file, and a second request edits another line of that file. The second
//! one's value has the bad line too, so aborting the first does not take it from the applications. The nodes find the
//! carriers. This file prints their warnings, each with the command that takes the carrier back if they offer one.

use confman_api::delivery::CarrierView;
use confman_api::publish_request::PublishRequestView;

use crate::client::nodes::NodeConnection;
use crate::output::{actions, print_notice, warnings};
use crate::request::waiting::to_line;

pub(crate) fn of_request(request: &PublishRequestView) -> &[CarrierView] {
    request
        .delivery
        .as_ref()
        .map_or_default(|delivery| delivery.carriers.as_slice())
}

/// Formats a warning for each carrier, followed by the action that the nodes offer for it.
pub(crate) fn render(nodes: &NodeConnection, carriers: &[CarrierView]) -> String {
    let mut text = String::new();
    for carrier in carriers {
        text += &warnings::render(&[format!("warning: {}", to_line(&carrier.message))]);
        if let Some(action) = &carrier.action {
            // `object_uid` is known only if the nodes were found through Kubernetes.
            text += &actions::describe(action, nodes.object_uid.is_some());
        }
    }
    text
}

pub(crate) fn print(nodes: &NodeConnection, carriers: &[CarrierView]) {
    if !carriers.is_empty() {
        print_notice(render(nodes, carriers).trim_end());
    }
}
