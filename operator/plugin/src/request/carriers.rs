//! Names the later changes that keep values of a request when it is aborted or undone, each with its way back.

use confman_api::delivery::CarrierView;
use confman_api::publish_request::PublishRequestView;

use crate::client::nodes::NodeConnection;
use crate::output::{actions, print_notice, warnings};
use crate::request::waiting::to_line;

pub(crate) fn of_request(request: &PublishRequestView) -> &[CarrierView] {
    request
        .delivery
        .as_ref()
        .map(|delivery| delivery.carriers.as_slice())
        .unwrap_or_default()
}

pub(crate) fn render(nodes: &NodeConnection, carriers: &[CarrierView]) -> String {
    let mut text = String::new();
    for carrier in carriers {
        text += &warnings::render(&[format!("warning: {}", to_line(&carrier.message))]);
        if let Some(action) = &carrier.action {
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
