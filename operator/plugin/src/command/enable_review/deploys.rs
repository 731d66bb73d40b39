//! Says which deploys a protected descendant blocks once review is on.

use confman_api::warning::Warning;

use crate::client::nodes::{NodeConnection, collect_pages};
use crate::objects::deploys::read_warnings;
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::text::sanitize;

/// Returns a line for each, which is true both before and after the change. Ask before it, since an owner with a shared
/// login has no role afterwards.
pub(super) async fn describe_blocked(nodes: &NodeConnection) -> String {
    let read = async {
        let namespaces = collect_pages(async |paging| nodes.client.list_namespaces(&paging).await).await?;
        read_warnings(nodes, &namespaces).await
    };
    let Ok(mut warnings) = Box::pin(read).await else {
        return format!("warning: review may block deploys; check with `{KUBECTL_CONFMAN} doctor`\n");
    };
    warnings.retain(|warning| warning.code != Warning::UNAPPROVED_DEPLOYS);
    let lines: Vec<_> = warnings.iter().map(|it| format!("warning: {}\n", it.message)).collect();
    sanitize(&lines.concat())
}
