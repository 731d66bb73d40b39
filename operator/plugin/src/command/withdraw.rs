//! `withdraw`: the requester takes their request back.

use clap_complete::engine::ArgValueCandidates;
use confman_crds::PublishRequest;
use kube::ResourceExt as _;
use kube::api::{DeleteParams, Preconditions};

use super::decide::{Remark, decide, digest_of};
use super::direct::review::Deciding;
use crate::connection::Connection;
use crate::failure::{Failure, kubernetes};
use crate::person::Person;
use crate::request::requester;
use crate::verdict::Decision;
use crate::{candidates, chosen};

/// Which request.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Withdraw {
    /// Name of the publish request. Default: your only open one.
    #[arg(add = ArgValueCandidates::new(candidates::requests))]
    name: Option<String>,
    #[command(flatten)]
    remark: Remark,
}

impl Withdraw {
    /// The same for the nodes alone.
    pub(super) fn deciding(&self) -> Deciding<'_> {
        Deciding {
            decision: Decision::Withdraw,
            name: self.name.as_deref(),
            digest: None,
            asks: false,
            remark: &self.remark,
        }
    }
}

/// Whatever its content is, it is the caller's own.
pub(crate) async fn run(connection: &Connection, args: &Withdraw) -> Result<(), Failure> {
    let is_own = |request: &PublishRequest, person: &Person| requester(request) == person.name;
    let object = chosen::request(connection, args.name.as_deref(), ("of yours is open", is_own)).await?;
    let digest = digest_of(&object);
    if digest.is_empty() {
        delete(connection, &object).await?;
        let told = || format!("{}: deleted; the cluster had not accepted it\n", object.name_any());
        return connection.print(&object, told);
    }
    decide(connection, &object, Decision::Withdraw, &digest, &args.remark).await
}

/// Deletes a request that the cluster has not taken. If it does so meanwhile, this withdraws it.
pub(super) async fn delete(connection: &Connection, object: &PublishRequest) -> Result<(), Failure> {
    let this_one = DeleteParams::default().preconditions(Preconditions {
        uid: object.uid(),
        resource_version: None,
    });
    let name = object.name_any();
    let deleted = connection.api::<PublishRequest>().delete(&name, &this_one).await;
    deleted.map_err(|error| kubernetes(&format!("delete {name}"), &error))?;
    Ok(())
}
