//! Does what the plan says, in order. Each step may be done again.

mod change;

use confman_api::ids::ClusterId;
use confman_api::internal::{InitialiseRequest, RegisterStampKey, RetireStampKey};
use confman_api::stamp::{KeyRetirementStatement, Signed, StampKeyStatement};
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Secret};
use kube::api::{DeleteParams, DynamicObject, ObjectMeta, Patch, PatchParams, PostParams};
use kube::{Api, Resource as _, ResourceExt as _};
use serde_json::json;

use super::model::{CLUSTER_ID, Done, LOST, OF, Observed, Plan, Recovery, STAMP_KEYS, Step, TOKEN, Tracked};
use super::plan::recovery;
use super::resources::unowned::{self, untrack_patch};
use super::resources::{self, metadata, secrets, tls};
use crate::certificates::Authority;
use crate::error::{Error, with_causes};
use crate::names::{FIELD_MANAGER, Names};
use crate::node_client::courier::CA;
use crate::runtime::context::Context;
use crate::secret;
use crate::uid_map::Forget as _;

/// Entry of the CA's Secret: its key.
const AUTHORITY_KEY: &str = "ca.key";
const TOKEN_BYTES: usize = 32;

/// Does it.
pub(super) async fn execute(plan: &Plan, observed: &Observed, context: &Context) -> Result<Done, Error> {
    let mut done = Done::default();
    let secrets = Secrets::new(observed, context);
    for step in &plan.steps {
        match step {
            Step::MakeAuthority => secrets.make_authority().await?,
            Step::MakeNodesCertificates => secrets.make_nodes_certificates(observed).await?,
            Step::MakeCourierCertificate => {
                secrets.make_courier_certificate().await?;
                context.couriers.known.forget(&observed.uid());
            }
            Step::MakeToken => secrets.make_token(observed).await?,
            Step::Untrack(tracked) => untrack(tracked, &secrets.names, context).await,
            Step::Apply(objects) => apply(objects, observed, context).await?,
            Step::Initialise(body) => initialise(body, observed, context, &mut done).await?,
            Step::RegisterStampKey(key) => register_stamp_key(key, observed, context).await?,
            Step::RetireStampKey(order) => retire_stamp_key(order, observed, context).await?,
            Step::DeleteToken => secrets.delete_token().await?,
            Step::Recover { recovery, next } => {
                secrets.recover(recovery, next).await?;
                done.happened.push(recovery::begun(recovery, next));
            }
            Step::Change(act) => change::execute(act, observed, context, &mut done).await?,
        }
    }
    Ok(done)
}

async fn apply(objects: &[DynamicObject], observed: &Observed, context: &Context) -> Result<(), Error> {
    for object in objects {
        let api = resources::api(object, &context.client)?;
        let params = PatchParams::apply(FIELD_MANAGER).force();
        let applied = api.patch(&object.name_any(), &params, &Patch::Apply(object)).await;
        applied.map_err(Error::kubernetes("apply an object of the cluster"))?;
    }
    context.applied.done(&observed.uid(), objects);
    Ok(())
}

async fn initialise(
    body: &InitialiseRequest,
    observed: &Observed,
    context: &Context,
    done: &mut Done,
) -> Result<(), Error> {
    let courier = context.couriers.get(&observed.cluster).await?;
    match courier.initialise(body).await {
        Ok(recorded) => {
            let (term, index) = (recorded.position.term, recorded.position.index);
            tracing::info!(cluster = body.name, id = %body.cluster_id, term, index, "bootstrapped");
            done.initialised = true;
        }
        Err(error) => done.refused = Some(with_causes(&error)),
    }
    Ok(())
}

/// A refusal is no reason to stop: the next reconcile tries again.
async fn retire_stamp_key(
    order: &Signed<KeyRetirementStatement>,
    observed: &Observed,
    context: &Context,
) -> Result<(), Error> {
    let courier = context.couriers.get(&observed.cluster).await?;
    let (cluster, key_id) = (observed.cluster.name_any(), &order.statement.key_id);
    match courier.retire_stamp_key(&RetireStampKey { order: order.clone() }).await {
        Ok(_) => tracing::info!(cluster, key_id, "retired a stamp key"),
        Err(error) => tracing::warn!(
            cluster,
            key_id,
            error = with_causes(&error),
            "could not retire a stamp key"
        ),
    }
    Ok(())
}

/// A refusal is no reason to stop: there is time, and the status tells when it runs out.
async fn register_stamp_key(
    key: &Signed<StampKeyStatement>,
    observed: &Observed,
    context: &Context,
) -> Result<(), Error> {
    let courier = context.couriers.get(&observed.cluster).await?;
    let answer = courier.register_stamp_key(&RegisterStampKey { key: key.clone() }).await;
    let (cluster, key_id) = (observed.cluster.name_any(), &key.statement.key.key_id);
    match answer {
        Ok(_) => tracing::info!(cluster, key_id, "the cluster knows the next stamp key"),
        Err(error) => {
            let error = with_causes(&error);
            tracing::warn!(cluster, key_id, error, "the cluster rejected the next stamp key");
        }
    }
    Ok(())
}

/// The Secrets of one cluster.
struct Secrets {
    api: Api<Secret>,
    names: Names,
    labels: metadata::Labels,
    id: String,
}

impl Secrets {
    fn new(observed: &Observed, context: &Context) -> Self {
        let names = Names::of(&observed.cluster);
        Self {
            api: context.api(&names.namespace),
            labels: unowned::labels(metadata::labels(&observed.cluster, &names)),
            names,
            id: observed.id.clone(),
        }
    }

    fn authority_name(&self) -> String {
        format!("confman {}/{}", self.names.namespace, self.names.cluster)
    }

    async fn make_authority(&self) -> Result<(), Error> {
        let authority = Authority::new(&self.authority_name())?;
        let data = vec![
            (CA.to_owned(), authority.certificate_pem().to_owned()),
            (AUTHORITY_KEY.to_owned(), authority.key_pem()),
        ];
        // Made by another operator meanwhile: that one holds.
        self.create(self.secret(self.names.authority_secret(), data)).await
    }

    async fn authority(&self) -> Result<Authority, Error> {
        let name = self.names.authority_secret();
        let secret = self.api.get(&name).await.map_err(Error::kubernetes("read the CA"))?;
        let entry = |entry: &str| {
            secret::text(&secret, entry).ok_or_else(|| Error::DamagedSecret {
                name: name.clone(),
                detail: format!("it has no entry {entry}"),
            })
        };
        let (certificate, key) = (entry(CA)?.to_owned(), entry(AUTHORITY_KEY)?);
        Ok(Authority::load(&self.authority_name(), certificate, key)?)
    }

    fn cluster_id(&self) -> Result<ClusterId, Error> {
        ClusterId::parse(&self.id).map_err(|_| Error::Incomplete("usable uid"))
    }

    async fn make_nodes_certificates(&self, observed: &Observed) -> Result<(), Error> {
        let hosts = tls::managed_hosts(&observed.cluster);
        let data = secrets::of_nodes(&self.authority().await?, &self.cluster_id()?, &observed.nodes, &hosts)?;
        let mut secret = self.leaves(self.names.nodes_secret(), data);
        if !hosts.is_empty() {
            let annotations = secret.annotations_mut();
            annotations.insert(secrets::HOSTS.to_owned(), secrets::named(&hosts));
        }
        secret.metadata.owner_references = Some(observed.cluster.controller_owner_ref(&()).into_iter().collect());
        self.write(secret).await
    }

    async fn make_courier_certificate(&self) -> Result<(), Error> {
        let data = secrets::of_courier(&self.authority().await?, &self.cluster_id()?)?;
        self.write(self.leaves(self.names.courier_secret(), data)).await
    }

    async fn make_token(&self, observed: &Observed) -> Result<(), Error> {
        let mut bytes = [0; TOKEN_BYTES];
        getrandom::fill(&mut bytes).map_err(|_| Error::Randomness)?;
        let token = hex::encode(bytes);
        let stamp_keys = json!(observed.stamp_key.iter().flatten().collect::<Vec<_>>());
        let entries = vec![
            (TOKEN.to_owned(), token),
            (STAMP_KEYS.to_owned(), stamp_keys.to_string()),
        ];
        let mut secret = self.secret(self.names.bootstrap_secret(), entries);
        secret.metadata.owner_references = Some(observed.cluster.controller_owner_ref(&()).into_iter().collect());
        self.create(secret).await
    }

    async fn delete_token(&self) -> Result<(), Error> {
        let name = self.names.bootstrap_secret();
        change::gone(self.api.delete(&name, &DeleteParams::default()).await.map(drop))
    }

    /// Writes down with the CA that the cluster goes on under the id `next`, made of what is left.
    async fn recover(&self, recovery: &Recovery, next: &str) -> Result<(), Error> {
        let annotations = json!({CLUSTER_ID: next, LOST: recovery.lost, OF: recovery.pod});
        let patch = Patch::Merge(json!({"metadata": {"annotations": annotations}}));
        let params = PatchParams::apply(FIELD_MANAGER);
        let written = self.api.patch(&self.names.authority_secret(), &params, &patch).await;
        written
            .map(drop)
            .map_err(Error::kubernetes("record the cluster's settings"))
    }

    /// A Secret with leaves, which are made again in time.
    fn leaves(&self, name: String, data: Vec<(String, String)>) -> Secret {
        let mut secret = self.secret(name, data);
        secret
            .annotations_mut()
            .insert(secrets::RENEW_AT.to_owned(), secrets::renew_at());
        secret
    }

    fn secret(&self, name: String, data: Vec<(String, String)>) -> Secret {
        let data = data
            .into_iter()
            .map(|(name, text)| (name, ByteString(text.into_bytes())));
        Secret {
            metadata: ObjectMeta {
                name: Some(name),
                namespace: Some(self.names.namespace.clone()),
                labels: Some(self.labels.clone()),
                annotations: Some([(CLUSTER_ID.to_owned(), self.id.clone())].into()),
                ..ObjectMeta::default()
            },
            data: Some(data.collect()),
            ..Secret::default()
        }
    }

    async fn create(&self, secret: Secret) -> Result<(), Error> {
        let params = PostParams {
            field_manager: Some(FIELD_MANAGER.to_owned()),
            ..PostParams::default()
        };
        match self.api.create(&params, &secret).await {
            Ok(_) => Ok(()),
            Err(kube::Error::Api(status)) if status.code == 409 => Ok(()),
            Err(error) => Err(Error::kubernetes("create a Secret of the cluster")(error)),
        }
    }

    async fn write(&self, secret: Secret) -> Result<(), Error> {
        let params = PatchParams::apply(FIELD_MANAGER).force();
        let written = self
            .api
            .patch(&secret.name_any(), &params, &Patch::Apply(&secret))
            .await;
        written
            .map(|_| ())
            .map_err(Error::kubernetes("write a Secret of the cluster"))
    }
}

/// Takes the label off, or says that the object stays. Nothing else has to wait for that: it is tried again with the next look.
pub(crate) async fn untrack(tracked: &Tracked, names: &Names, context: &Context) {
    let params = PatchParams::apply(FIELD_MANAGER);
    let patch = Patch::Merge(untrack_patch(tracked));
    let written = match tracked {
        Tracked::Secret(name) => {
            let api = context.api::<Secret>(&names.namespace);
            api.patch_metadata(name, &params, &patch).await.map(drop)
        }
        Tracked::Claim(name) => {
            let api = context.api::<PersistentVolumeClaim>(&names.namespace);
            api.patch_metadata(name, &params, &patch).await.map(drop)
        }
    };
    if let Err(error) = written {
        let (cluster, error) = (&names.cluster, with_causes(&error));
        tracing::warn!(
            cluster,
            ?tracked,
            error,
            "an object of the cluster could be pruned by Argo CD"
        );
    }
}
