//! The calls with which admission checks a deploy, and the operator publishes and follows it.

use confman_core::canonical_json::canonical_json;
use confman_core::ids::NamespacePath;
use confman_core::stamp::Signed;
use reqwest::Method;

use super::{Client, ClientError, OperatorClient};
use crate::deploy::{
    DeployCheckStatement, DeployProgress, DeployRequest, DeployVerdict, DeployWithdrawal, STAMP_HEADER, SecretCheck,
};
use crate::internal::{CommandResponse, Outcome};

impl OperatorClient {
    /// Publishes a deploy, unless the verdict says otherwise. Idempotent by its ID.
    pub async fn publish_deploy(&self, deploy: &DeployRequest) -> Result<DeployVerdict, ClientError> {
        self.write(Method::POST, "/internal/v1/deploys", deploy).await
    }

    /// Reads how far a deploy has come. Linearizable.
    pub async fn get_deploy(&self, namespace: &NamespacePath, id: &str) -> Result<DeployProgress, ClientError> {
        if !id.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Ok(DeployProgress::Unknown);
        }
        self.get(format!("/internal/v1/deploys?namespace={namespace}&id={id}"))
            .await
    }

    /// Takes back a deploy that is rolling out, and does nothing to any other.
    pub async fn withdraw_deploy(&self, namespace: &NamespacePath, id: &str, cause: &str) -> Result<(), ClientError> {
        let body = DeployWithdrawal {
            namespace: namespace.clone(),
            id: id.to_owned(),
            cause: cause.to_owned(),
        };
        let _: CommandResponse<Outcome> = self.write(Method::POST, "/internal/v1/deploys:withdraw", &body).await?;
        Ok(())
    }
}

impl Client {
    /// Asks whether the rules allow `deploy`. Only admission can sign the `stamp`.
    pub async fn admit_deploy(
        &self,
        deploy: &DeployRequest,
        stamp: &Signed<DeployCheckStatement>,
    ) -> Result<DeployVerdict, ClientError> {
        let mut request = self.json_request(Method::POST, "/api/v1/admission/deploys".to_owned(), deploy)?;
        request.headers.push((STAMP_HEADER, canonical_json(stamp)));
        self.send_write(&request).await
    }

    /// Asks which keys of `check` are secrets. Only admission can sign the `stamp`.
    pub async fn find_secret_keys(
        &self,
        check: &SecretCheck,
        stamp: &Signed<DeployCheckStatement>,
    ) -> Result<SecretCheck, ClientError> {
        let mut request = self.json_request(Method::POST, "/api/v1/admission/secrets".to_owned(), check)?;
        request.headers.push((STAMP_HEADER, canonical_json(stamp)));
        self.send_write(&request).await
    }
}
