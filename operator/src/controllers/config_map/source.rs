//! Asks the cluster for the files of a projection.

use confman_api::client::{ClientError, OperatorClient};
use confman_api::problem::ProblemType;
use confman_api::projection::{Projection, ProjectionFormat, ProjectionQuery};
use confman_crds::{ConfigNamespace, Projection as Spec};
use confman_translate as translate;

use super::plan::Trouble;
use crate::error::Error;

/// The files as the cluster gives them, or why it does not.
pub(in crate::controllers) async fn files(
    object: &ConfigNamespace,
    projection: &Spec,
    courier: &OperatorClient,
) -> Result<Result<Projection, Trouble>, Error> {
    let Ok(namespace) = translate::path(&object.spec) else {
        return Err(Error::Incomplete("valid path"));
    };
    let query = ProjectionQuery {
        namespace,
        format: translate::projection::format(projection),
        effective: projection.effective.unwrap_or(false),
    };
    match courier.projection(&query).await {
        Ok(mut files) => {
            if let Some(name) = projection
                .file_name
                .as_ref()
                .filter(|_| query.format != ProjectionFormat::Keys)
            {
                files.data = files.data.into_values().map(|text| (name.clone(), text)).collect();
            }
            Ok(Ok(files))
        }
        Err(error) => refusal(&projection.config_map_name, error).map(Err),
    }
}

/// Why the `ConfigMap` `name` stays as it is, unless asking again may help.
pub(in crate::controllers) fn refusal(name: &str, error: ClientError) -> Result<Trouble, Error> {
    let Some(problem) = error.problem().filter(|_| !error.is_transient()) else {
        return Err(Error::node("read the published values")(error));
    };
    let reason = match problem.kind() {
        Some(ProblemType::TooLarge) => "TooLarge",
        Some(ProblemType::NotAcceptable) => "NotRenderable",
        Some(ProblemType::Forbidden) => "GovernancePending",
        Some(_) | None => "NodeRefused",
    };
    let limit = problem.limit.as_ref().map(|limit| format!(" (limit: {limit})"));
    let (detail, limit) = (&problem.detail, limit.unwrap_or_default());
    Ok((reason, format!("ConfigMap {name} stays as it is: {detail}{limit}")))
}
