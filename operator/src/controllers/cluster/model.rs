//! Types shared by the reconcile steps: the observed state, the plan and its outcome.

use std::time::Duration;

use confman_api::ids::Timestamp;
use confman_api::internal::{InitialiseRequest, NodeStatus, StampKey};
use confman_api::stamp::{KeyRetirementStatement, Signed, StampKeyStatement};
use confman_crds::{ConfmanCluster, Storage, Tls};
use k8s_openapi::api::apps::v1::StatefulSet;
use kube::ResourceExt as _;
use kube::api::DynamicObject;

use crate::node_client::clients::NodeAddress;
use crate::runtime::context::EventSpec;
use crate::runtime::service_accounts::TokenIssuer;

/// Annotation of our Secrets: the cluster that they were made for.
pub(crate) const CLUSTER_ID_ANNOTATION: &str = "confman.io/cluster-id";
/// Entry of the Secret with the token.
pub(crate) const TOKEN_ENTRY: &str = "token";
/// Entry of the same Secret: a JSON list of the stamp keys that a cluster from a backup is to believe.
pub(crate) const STAMP_KEYS_ENTRY: &str = "stamp-keys.json";

/// Annotation of the Secret with the CA: the cluster that this one was made of.
pub(crate) const LOST_CLUSTER_ID_ANNOTATION: &str = "confman.io/lost-cluster-id";
/// Annotation of the Secret with the CA: the pod whose volume it was made of.
pub(crate) const RECOVERED_FROM_ANNOTATION: &str = "confman.io/recovered-from";

/// A pod that is replaced, or whose node restarts, is silent for less.
pub(crate) const UNREACHABLE_GRACE_PERIOD: Duration = Duration::from_secs(10);
/// So long a machine may be away that alone has a volume, where the spec does not say; one that is repaired or set up anew comes
/// back within it.
const DEFAULT_VOLUME_LOSS_TIMEOUT: Duration = Duration::from_mins(10);

/// Everything that a plan is made from.
#[derive(Clone, Debug)]
pub(crate) struct Observed {
    /// The object, with `spec.image` resolved, and with the `spec.tls` of its pods while a new one is deferred.
    pub cluster: ConfmanCluster,
    /// Id of the cluster in its log.
    pub id: String,
    /// Of what it was made, if of another one.
    pub recovery: Option<Recovery>,
    /// Where the nodes are, in ordinal order.
    pub nodes: Vec<NodeAddress>,
    /// The CA.
    pub ca_secret: SecretState,
    /// The nodes' certificate.
    pub node_certificates: SecretState,
    /// The courier's certificate.
    pub client_certificate: SecretState,
    /// Secrets that could be taken for a part of an Application.
    pub prunable_secrets: Vec<PrunableObject>,
    /// The one-use token.
    pub bootstrap_token: Option<String>,
    /// The other objects of the cluster, if they are to be applied.
    pub resources_to_apply: Option<Vec<DynamicObject>>,
    /// Objects of somebody else under the names that the cluster needs, as kind and name.
    pub name_conflicts: Vec<String>,
    /// The first stamp key, or why there is none. Not asked once the cluster exists.
    pub stamp_key: Option<Result<StampKey, String>>,
    /// When the last stamp key of the cluster ends; none where the cluster cannot be asked.
    pub stamp_keys_expiry: Option<Timestamp>,
    /// Stamp keys that admission has made since, as the keys before vouch for them.
    pub new_stamp_keys: Vec<Signed<StampKeyStatement>>,
    /// Orders to retire keys that the cluster still accepts.
    pub stamp_keys_to_retire: Vec<Signed<KeyRetirementStatement>>,
    /// Whether policies and webhook are in force, or why not; none where nobody watches them.
    pub admission: Option<Result<(), String>>,
    /// Whether the API server is that of Amazon EKS.
    pub is_eks: bool,
    /// Secrets that the spec names and nobody has made.
    pub missing_secrets: Vec<MissingSecret>,
    /// The certificate that clients see.
    pub serving_certificate: ServingCertificate,
    /// A new `spec.tls` that takes effect once its certificate exists, and why it does not yet.
    pub deferred_tls: Option<(Tls, ServingCertificate)>,
    /// The StatefulSet.
    pub stateful_set: Option<StatefulSet>,
    /// The pods, in ordinal order.
    pub pods: Vec<Option<ObservedPod>>,
    /// The claims of their volumes, in ordinal order.
    pub claims: Vec<Option<ObservedClaim>>,
    /// For how long nodes have not answered, in ordinal order.
    pub unreachable_for: Vec<Option<Duration>>,
    /// Why they will stay silent, in ordinal order.
    pub losses: Vec<Option<NodeLoss>>,
    /// What each node says, in ordinal order; none where it does not answer.
    pub node_statuses: Vec<Option<NodeStatus>>,
}

impl Observed {
    /// UID of the object.
    pub(crate) fn uid(&self) -> String {
        self.cluster.uid().unwrap_or_default()
    }

    /// Whether the cluster exists in its own log.
    pub(crate) fn is_bootstrapped(&self) -> bool {
        let id = &self.id;
        let status = self.cluster.status.as_ref();
        let recorded = status.and_then(|status| status.cluster_id.as_deref());
        let has_our_id = |status: &NodeStatus| status.cluster_id.as_ref().is_some_and(|own| own.as_str() == id);
        recorded == Some(id.as_str()) || self.node_statuses.iter().flatten().any(has_our_id)
    }

    /// Names of the pods for whose answer, or lack of one, `is_meant` holds.
    pub(crate) fn pods_where(&self, predicate: impl Fn(Option<&NodeStatus>) -> bool) -> Vec<&str> {
        let nodes = self.nodes.iter().zip(&self.node_statuses);
        let matching = nodes.filter(|(_, status)| predicate(status.as_ref()));
        matching.map(|(node, _)| node.pod.as_str()).collect()
    }

    /// Of what the cluster was made, and the peer address of the node whose volume that is.
    pub(crate) fn recovery_source(&self) -> Option<(&Recovery, &str)> {
        let recovery = self.recovery.as_ref()?;
        let node = self.nodes.iter().find(|node| node.pod == recovery.pod)?;
        Some((recovery, &node.peer_address))
    }
}

/// A Secret of ours.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SecretState {
    /// It does not exist.
    Missing,
    /// Made for this cluster.
    Current,
    /// Made for this cluster, and to be made again: it ends soon, or a node has joined.
    RenewalDue,
    /// Made for this cluster, with another CA than the one that is there.
    WrongCa,
    /// Made for the cluster with this id.
    OtherCluster(String),
    /// It does not say for which cluster it was made, so it is somebody else's.
    Unmanaged,
}

/// What clients of a cluster see.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ServingCertificate {
    /// Plain HTTP.
    Disabled,
    /// A certificate, and the CA that vouches for it where that is not one that everybody knows.
    Available(Option<String>),
    /// There is no Secret of this name with a certificate yet.
    Missing(String),
    /// cert-manager should issue it, and is not there.
    NoCertManager,
}

impl ServingCertificate {
    /// Whether a new pod could start.
    pub(crate) fn is_usable(&self) -> bool {
        matches!(self, Self::Disabled | Self::Available(_))
    }
}

/// What a Secret is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SecretPurpose {
    /// Callers log in by it.
    ApiKeys,
    /// Secret values are sealed by it.
    EncryptionKeys,
}

/// A Secret that the spec names and nobody has made.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct MissingSecret {
    /// What it is for.
    pub purpose: SecretPurpose,
    /// Its name.
    pub name: String,
}

/// An object that could be taken for a part of an Application.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum PrunableObject {
    /// The Secret of this name.
    Secret(String),
    /// The claim of this name.
    Claim(String),
}

/// Of what a cluster was made.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Recovery {
    /// Id of the lost cluster.
    pub lost_cluster_id: String,
    /// Pod whose volume is kept.
    pub pod: String,
}

/// A pod, as far as replacing it goes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ObservedPod {
    /// Its UID.
    pub uid: String,
    /// Digest of the settings that it was made with.
    pub settings_digest: Option<String>,
    /// Id of the cluster that its node is of.
    pub cluster_id: Option<String>,
    /// The Kubernetes node that it is on.
    pub kubernetes_node: Option<String>,
    /// Whether its container runs.
    pub is_running: bool,
    /// Whether it is being deleted.
    pub is_terminating: bool,
    /// What keeps it from running.
    pub startup_problem: Option<StartupProblem>,
}

/// What keeps a pod from running.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StartupProblem {
    /// In the words of Kubernetes, or with the command that says more.
    pub message: String,
    /// Whether it stays until somebody changes something.
    pub is_permanent: bool,
}

/// The claim of a node's volume.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ObservedClaim {
    /// Size that is asked for.
    pub requested: String,
    /// Its storage class.
    pub storage_class: Option<String>,
    /// Size that it has; none before it has a volume.
    pub capacity: Option<String>,
    /// Its volume.
    pub volume: Option<String>,
    /// Whether its volume was removed.
    pub is_lost: bool,
    /// Whether it could be taken for a part of an Application.
    pub is_prunable: bool,
}

/// Why a node that is silent will stay so.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum NodeLoss {
    /// There is nothing behind its claim any more.
    VolumeLost,
    /// The volume is on this machine alone, which Kubernetes does not know at the moment.
    HostMissing(String),
    /// This Kubernetes node does not answer, and its pod cannot be made elsewhere while it might.
    HostNotReady(String),
}

impl NodeLoss {
    /// What it means for `pod`.
    pub(crate) fn describe(&self, pod: &str) -> String {
        match self {
            Self::VolumeLost => format!("the volume of {pod} is lost"),
            Self::HostMissing(machine) => {
                format!("{pod} has its volume on the machine {machine} alone, which is not in this Kubernetes cluster")
            }
            Self::HostNotReady(machine) => format!("{pod} is on the Kubernetes node {machine}, which is not ready"),
        }
    }
}

/// What the objects depend on beside the spec.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ResourceInputs<'a> {
    /// How many pods there have to be.
    pub replicas: i32,
    /// What is asked of new volumes.
    pub storage: &'a Storage,
    /// Kubernetes namespace of the operator, which may call the nodes.
    pub operator_namespace: &'a str,
    /// CA that clients verify nodes with, where not everybody knows it.
    pub server_ca: Option<&'a str>,
    /// Who issues the tokens of service accounts; while nobody says it, what is written down stays.
    pub token_issuer: Option<&'a TokenIssuer>,
    /// Id of the cluster in its log.
    pub cluster_id: &'a str,
    /// Whether Kubernetes chooses users and groups of pods, and refuses others.
    pub platform_assigns_ids: bool,
    /// What it was made of after a majority was lost, and the peer address of the node that had it.
    pub recovery_source: Option<(&'a Recovery, &'a str)>,
}

/// What is to be done.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    /// In this order.
    pub steps: Vec<Step>,
    /// Where the cluster stands.
    pub phase: ClusterPhase,
}

/// One thing to do.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Step {
    /// Make the CA.
    CreateCa,
    /// Make the certificates of the nodes.
    IssueNodeCertificates,
    /// Make the certificate of the courier.
    IssueClientCertificate,
    /// Make the one-use token.
    CreateBootstrapToken,
    /// Let no tool take an object without an owner for its own.
    ProtectFromPruning(PrunableObject),
    /// Make everything else as it should be.
    Apply(Vec<DynamicObject>),
    /// Bootstrap.
    Initialise(Box<InitialiseRequest>),
    /// Tell the cluster of a stamp key that one of its own vouches for.
    RegisterStampKey(Signed<StampKeyStatement>),
    /// Tell the cluster to stop accepting a stamp key.
    RetireStampKey(Signed<KeyRetirementStatement>),
    /// The token has been used, and that is on record.
    DeleteBootstrapToken,
    /// Go on as the cluster with the id `next`, made of what is left of this one.
    Recover {
        /// Of what.
        recovery: Recovery,
        /// Its id.
        next: String,
    },
    /// Change something in the cluster while it works.
    Change(Operation),
}

/// Where the cluster stands, as far as it does not depend on what the steps bring.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ClusterPhase {
    /// Its object is going away.
    Deleting,
    /// Somebody has to change something: reason and message.
    Stalled(&'static str, String),
    /// It comes into being: reason and message.
    Forming(&'static str, String),
    /// It exists, and something is on its way to what the spec wants: reason and message.
    Changing(&'static str, String),
    /// It is looked at and left alone.
    Paused,
    /// It exists.
    Exists,
}

/// One thing to do in a cluster that works. Each may be done again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Operation {
    /// Let the node of a pod join.
    AddMember {
        /// The pod.
        pod: String,
        /// Where its peers reach it.
        address: String,
    },
    /// Let a member leave; the leader hands over first.
    RemoveMember {
        /// Its pod.
        pod: String,
        /// Its id.
        node_id: String,
    },
    /// Let another node lead than the one in this pod.
    TransferLeadership {
        /// The pod.
        pod: String,
    },
    /// Delete a pod: the next one is made with the settings of now.
    ReplacePod {
        /// The pod.
        pod: String,
        /// Its UID: a pod of the same name that came since is left alone.
        uid: String,
    },
    /// Delete a pod and its volume, which is lost or holds what is left of a member that was removed.
    RenewVolume {
        /// The pod.
        pod: String,
        /// Its UID.
        uid: String,
        /// The claim of the volume.
        claim: String,
        /// Id on the volume of a removed member; none if the volume is lost.
        removed_node_id: Option<String>,
    },
    /// Ask for a larger volume.
    GrowVolume {
        /// The claim.
        claim: String,
        /// Its new size.
        size: String,
    },
    /// Delete the `StatefulSet` and nothing else: its claim template cannot be changed, so it is made again around its pods.
    RecreateStatefulSet,
}

/// What is on its way.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PendingChange {
    /// To be done now; nothing where it only has to be waited.
    pub operations: Vec<Operation>,
    /// One word for the condition.
    pub reason: &'static str,
    /// How far it is.
    pub message: String,
}

impl PendingChange {
    pub(crate) fn new(reason: &'static str, operations: Vec<Operation>, message: String) -> Self {
        Self {
            operations,
            reason,
            message,
        }
    }

    pub(crate) fn into_steps(self) -> impl Iterator<Item = Step> {
        self.operations.into_iter().map(Step::Change)
    }
}

/// What came of it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ExecutionResult {
    /// The cluster was bootstrapped now.
    pub initialised: bool,
    /// Why a node refused something; nothing is lost, it is tried again.
    pub node_error: Option<String>,
    /// What goes no further unless somebody changes something: reason and message.
    pub stalled: Option<(&'static str, String)>,
    /// What to tell about the cluster.
    pub events: Vec<EventSpec>,
}

/// How many pods `set` has to have.
pub(crate) fn replicas(set: &StatefulSet) -> usize {
    let replicas = set.spec.as_ref().and_then(|spec| spec.replicas);
    replicas
        .and_then(|replicas| usize::try_from(replicas).ok())
        .unwrap_or(0)
}

/// How long a node is silent before a volume counts as lost that only a missing machine has.
pub(crate) fn volume_loss_timeout(cluster: &ConfmanCluster) -> Duration {
    let seconds = cluster.spec.volumes.unwrap_or_default().lost_after_seconds;
    seconds.map_or(DEFAULT_VOLUME_LOSS_TIMEOUT, |seconds| {
        Duration::from_secs(u64::try_from(seconds).unwrap_or(0))
    })
}
