//! `promote`: copies values from one namespace to another, as one request.

use std::collections::BTreeMap;

use confman_api::ids::ConfigKey;

use super::submit::{ChangeSetArgs, submit};
use crate::connection::Connection;
use crate::failure::{Failure, FailureKind};
use crate::nodes::parse_value;
use crate::output::print_notice;
use crate::view::EffectiveView;

/// Arguments of `promote`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Promote {
    /// The namespace to copy from.
    from: String,
    /// The `ConfigNamespace` to copy to. Nothing is deleted there.
    to: String,
    /// The keys to copy. Default: all of FROM's own keys, without inherited ones.
    #[arg(value_parser = ConfigKey::parse)]
    keys: Vec<ConfigKey>,
    #[command(flatten)]
    change_set: ChangeSetArgs,
}

pub(crate) async fn run(connection: &Connection, args: &Promote) -> Result<(), Failure> {
    let from = EffectiveView::read(connection, &args.from).await?;
    let to = EffectiveView::read(connection, &args.to).await?;
    let named = |key| {
        let missing = || FailureKind::NotFound.with_message(format!("{} has no value", from.path.join(key)));
        from.values.get(key).ok_or_else(missing)
    };
    let mut values = args.keys.iter().map(named).collect::<Result<Vec<_>, _>>()?;
    if values.is_empty() {
        values.extend(from.own_values());
    }
    let mut changes = BTreeMap::new();
    for source in values {
        let (key, target) = (&source.key, to.values.get(&source.key));
        let value = Some(parse_value(source.value.get(), source.value_type)?);
        let current = target.map(|it| parse_value(it.value.get(), it.value_type));
        if value == current.transpose()? {
            continue;
        }
        if source.sensitive || target.is_some_and(|target| target.sensitive) {
            let why = format!("{key} is sensitive, and a request object would show it; use `submit --draft`");
            if !args.keys.is_empty() {
                return Err(FailureKind::Rejected.with_message(why));
            }
            print_notice(&format!("skipped: {why}"));
            continue;
        }
        changes.insert(key.clone(), value);
    }
    if changes.is_empty() {
        print_notice(&format!("nothing to promote to {}", to.path));
        return Ok(());
    }
    let reason = format!("promote from {}", from.path);
    let request_args = args.change_set.to_request_args(Some(&reason));
    let request = to.build_request(connection, &changes, &request_args).await?;
    submit(connection, request, args.change_set.wait).await
}
