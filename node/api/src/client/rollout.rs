//! The client methods for rollouts.

use confman_core::ids::NamespacePath;
use reqwest::Method;

use crate::client::public::resource_path;
use crate::client::transport::{ClientRequest, RequestKind, read_bytes};
use crate::client::{Client, ClientError, OperatorClient};
use crate::internal::{CommandResponse, Outcome};
use crate::rollout::{
    FailedDeploy, FailedDeploysBody, MoveRollout, RolloutChangeState, RolloutDecisionBody, RolloutObservation,
    RolloutState, RolloutView,
};

impl Client {
    /// Returns a client that reads the published values even where a rollout withholds them from applications. It is
    /// for tools that prepare changes; people always get those values.
    #[must_use]
    pub fn with_live_values(mut self) -> Self {
        self.transport.wants_live_values = true;
        self
    }

    /// Reads the rollout or watch of `namespace`, or else the rollout that it inherits. Fails with 404 if there is none.
    pub async fn rollout(&self, namespace: &NamespacePath) -> Result<RolloutView, ClientError> {
        self.get(resource_path("rollouts", namespace)).await
    }

    /// Counts the published changes that some applications of `namespace` do not get. Fails with 404 if there is no
    /// rollout.
    pub async fn count_withheld_changes(&self, namespace: &NamespacePath) -> Result<usize, ClientError> {
        let rollout = self.rollout(namespace).await?;
        let states = rollout.changes.iter().map(|change| change.state);
        if rollout.is_watch {
            // A watch withholds nothing, so only an ancestor's rollout can.
            return Ok(states.filter(|state| *state == RolloutChangeState::Queued).count());
        }
        Ok(states.filter(|state| *state != RolloutChangeState::Baking).count())
    }

    /// Promotes or aborts the rollout of `namespace`.
    pub async fn decide_rollout(
        &self,
        namespace: &NamespacePath,
        body: &RolloutDecisionBody,
    ) -> Result<RolloutView, ClientError> {
        let request = self.json_request(Method::POST, resource_path("rollouts", namespace), body)?;
        self.send_write(&request).await
    }
}

impl OperatorClient {
    /// Reads the rollout of `namespace` itself; `None` if it has none. Linearizable.
    pub async fn get_rollout(&self, namespace: &NamespacePath) -> Result<Option<RolloutState>, ClientError> {
        self.get(format!("/internal/v1/rollout?namespace={namespace}")).await
    }

    /// Tells one node what the pods and checks of the rollout of `path` look like. Every node then shows that for five
    /// minutes.
    pub async fn report_observation(
        &self,
        path: &NamespacePath,
        observation: &RolloutObservation,
    ) -> Result<(), ClientError> {
        let target = format!("/internal/v1/rollout-observation?namespace={path}");
        self.report(target, serde_json::json!(observation)).await
    }

    /// Replaces the cluster's list of failed deploys, which every node then shows for five minutes.
    pub async fn report_failed_deploys(&self, deploys: &[FailedDeploy]) -> Result<(), ClientError> {
        let body = FailedDeploysBody {
            deploys: deploys.to_vec(),
        };
        self.report("/internal/v1/failed-deploys".to_owned(), serde_json::json!(body))
            .await
    }

    /// Unlike a command, a report is sent every few seconds, so it is not logged.
    async fn report(&self, target: String, body: serde_json::Value) -> Result<(), ClientError> {
        let request = ClientRequest::write(Method::PUT, target, body.to_string().into_bytes());
        let response = self.transport().send(&request).await?;
        read_bytes(response, RequestKind::Write).await.map(drop)
    }

    /// Takes one step of a rollout, unless it has moved since `command.revision`.
    pub async fn move_rollout(&self, command: &MoveRollout) -> Result<CommandResponse<Outcome>, ClientError> {
        self.write(Method::POST, "/internal/v1/rollout", command).await
    }
}
