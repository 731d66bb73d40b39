//! `undo`: take a published request back alone, within the undo window that its reviewers approved.

use clap_complete::engine::ArgValueCandidates;
use confman_crds::PublishRequest;
use confman_translate::terms;
use jiff::Timestamp;
use kube::ResourceExt as _;

use super::decide::{Consent, decide, digest_of, is_confirmed, is_read};
use crate::connection::Connection;
use crate::difference::{Difference, describe};
use crate::failure::{Failure, Kind};
use crate::output::write;
use crate::request::check;
use crate::verdict::Decision;
use crate::{candidates, chosen};

/// Which request, and how sure the caller is.
#[derive(Clone, Debug, clap::Args)]
#[command(mut_arg("name", |name| name
    .help("Name of the published request. Default: the only one that can be undone")
    .add(ArgValueCandidates::new(candidates::undoable))))]
pub(crate) struct Undo {
    #[command(flatten)]
    pub(super) consent: Consent,
}

/// Shows what is restored, asks, and undoes exactly that request.
pub(crate) async fn run(connection: &Connection, consent: &Consent) -> Result<(), Failure> {
    let given = consent.deciding(Decision::Undo);
    if given.name.is_some_and(|name| name.contains('/')) {
        return Err(Kind::Usage.because("give the name of a published request; governance changes cannot be undone"));
    }
    let object = chosen::undoable(connection, given.name).await?;
    let (name, digest) = (object.name_any(), digest_of(&object));
    check_window(&object)?;
    let namespace = connection.config_namespace(&object.spec.namespace_ref.name).await?;
    check(&object, &namespace)?;
    is_read(given.digest, &name, &digest)?;
    if given.asks {
        let restored = Difference::in_status(&object).inverse();
        write(&describe(&object, &namespace.spec.path, &restored, Timestamp::now()))?;
        if !is_confirmed(Decision::Undo, &name, &digest)? {
            return Err(Kind::Refused.because("nothing was undone"));
        }
    }
    decide(connection, &object, Decision::Undo, &digest, given.remark).await
}

fn check_window(object: &PublishRequest) -> Result<(), Failure> {
    let status = object.status.clone().unwrap_or_default();
    terms::check_undoable(&status, crate::terms::now())
        .map_err(|why| Kind::Refused.because(format!("cannot undo {}: {why}", object.name_any())))
}
