//! Keeps the `ConfigMap`s of a namespace equal to what is published.

mod plan;

use confman_api::client::{ClientError, CourierClient};
use confman_api::problem::ProblemType;
use confman_api::projection::{OmittedKey, Projection, ProjectionFormat, ProjectionQuery};
use confman_crds::{ConfigNamespace, PROJECTION, PROJECTION_DIGEST, PROJECTION_OF, Projection as Spec};
use confman_translate as translate;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{DeleteParams, ListParams, PostParams, Preconditions};
use kube::{Api, ResourceExt as _};

use self::plan::Write;
use super::model::Trouble;
use crate::error::Error;
use crate::names::FIELD_MANAGER;
use crate::runtime::conditions::Wanted;
use crate::runtime::context::{Context, Happened, PROJECTOR, let_in};

/// Type of the condition, and its reason when all is well.
pub(super) const PROJECTED: &str = "Projected";
/// Keys that the condition names for one `ConfigMap`; it counts the others.
const MAX_NAMED: usize = 10;

/// Brings every projection of `object` up to date, and says how that went; nothing where it has none.
pub(super) async fn project(
    object: &ConfigNamespace,
    courier: &CourierClient,
    context: &Context,
) -> Result<Option<Wanted>, Error> {
    let conditions = object.status.iter().flat_map(|status| &status.conditions);
    let had_some = conditions.into_iter().any(|condition| condition.type_ == PROJECTED);
    if object.spec.projections.is_empty() && !had_some {
        return Ok(None);
    }
    let api = context.api::<ConfigMap>(&object.namespace().unwrap_or_default());
    let result = Box::pin(project_all(object, &api, courier, context)).await;
    if let Err(Error::Kubernetes { source, .. }) = &result
        && let kube::Error::Api(answer) = source.as_ref()
        && answer.code == 403
    {
        let namespace = object.namespace().unwrap_or_default();
        let message = format!(
            "{} ({})",
            let_in(&namespace, &context.namespace, PROJECTOR),
            answer.message
        );
        return Ok(Some(Wanted::new(PROJECTED, "False", "Forbidden", message)));
    }
    result
}

/// The same for an object whose spec the cluster refuses: by the projections that it had before.
pub(super) async fn project_in_force(
    object: &ConfigNamespace,
    courier: &CourierClient,
    context: &Context,
) -> Result<Option<Wanted>, Error> {
    if in_force(object).is_empty() {
        return Ok(None);
    }
    let mut before = Box::new(object.clone());
    before.spec.projections = in_force(object).to_vec();
    // A refused spec must not make them go with the object.
    before.spec.deletion_policy = None;
    project(&before, courier, context).await
}

fn in_force(object: &ConfigNamespace) -> &[Spec] {
    object.status.as_ref().map_or(&[], |status| &status.projections)
}

async fn project_all(
    object: &ConfigNamespace,
    api: &Api<ConfigMap>,
    courier: &CourierClient,
    context: &Context,
) -> Result<Option<Wanted>, Error> {
    remove_others(object, api).await?;
    let projections = &object.spec.projections;
    if projections.is_empty() {
        return Ok(None);
    }
    let (mut withheld, mut troubles) = (0, Vec::new());
    for projection in projections {
        let files = match files(object, projection, courier).await? {
            Ok(files) => files,
            Err(trouble) => {
                troubles.push(trouble);
                continue;
            }
        };
        withheld = withheld.max(files.withheld);
        let name = &projection.config_map_name;
        let present = api.get_opt(name).await.map_err(Error::kubernetes("read a ConfigMap"))?;
        let present = match present {
            Some(present) if is_orphan(object, &present, context).await? => {
                // Its namespace is gone, and nobody else keeps it.
                let mut adopted = present;
                adopted
                    .annotations_mut()
                    .retain(|name, _| name != PROJECTION_OF && name != PROJECTION_DIGEST);
                Some(adopted)
            }
            present => present,
        };
        match plan::plan(object, name, &files, present.as_ref()) {
            Ok(write) => {
                execute(object, write, api, context).await?;
                troubles.extend(not_renderable(name, &files.omitted));
            }
            Err(trouble) => troubles.push(trouble),
        }
    }
    Ok(Some(condition(projections.len(), withheld, &troubles)))
}

/// Names the keys that the `ConfigMap` `name` lacks, and says why of the first ones.
fn not_renderable(name: &str, omitted: &[OmittedKey]) -> Option<Trouble> {
    let named = omitted
        .iter()
        .take(MAX_NAMED)
        .map(|it| format!("{} ({})", it.key, it.message));
    let named = Some(named.collect::<Vec<_>>().join(", ")).filter(|named| !named.is_empty())?;
    let message = match omitted.len().saturating_sub(MAX_NAMED) {
        0 => format!("ConfigMap {name} is up to date, but lacks {named}"),
        more => format!("ConfigMap {name} is up to date, but lacks {named} and {more} more"),
    };
    Some(("NotRenderable", message))
}

fn condition(count: usize, withheld: usize, troubles: &[Trouble]) -> Wanted {
    if let Some((reason, _)) = troubles.first() {
        let messages: Vec<_> = troubles.iter().map(|(_, message)| message.as_str()).collect();
        return Wanted::new(PROJECTED, "False", reason, messages.join("; "));
    }
    let left_out = match withheld {
        0 => String::new(),
        count => format!("; {count} sensitive or encrypted keys are left out"),
    };
    let message = format!("what is published is in {count} ConfigMaps{left_out}");
    Wanted::new(PROJECTED, "True", PROJECTED, message)
}

/// The files as the cluster gives them, or why it does not.
async fn files(
    object: &ConfigNamespace,
    projection: &Spec,
    courier: &CourierClient,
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

fn refusal(name: &str, error: ClientError) -> Result<Trouble, Error> {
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

/// Whether `present` is a projection of another namespace that does not exist any more.
async fn is_orphan(object: &ConfigNamespace, present: &ConfigMap, context: &Context) -> Result<bool, Error> {
    let Some(of) = present
        .annotations()
        .get(PROJECTION_OF)
        .filter(|of| **of != object.name_any())
    else {
        return Ok(false);
    };
    let api = context.api::<ConfigNamespace>(&object.namespace().unwrap_or_default());
    let found = api
        .get_opt(of)
        .await
        .map_err(Error::kubernetes("look for a ConfigNamespace"))?;
    Ok(found.is_none())
}

async fn execute(object: &ConfigNamespace, write: Write, api: &Api<ConfigMap>, context: &Context) -> Result<(), Error> {
    let params = PostParams {
        field_manager: Some(FIELD_MANAGER.to_owned()),
        ..PostParams::default()
    };
    let failed = || Error::kubernetes("write a ConfigMap");
    match write {
        Write::Nothing => {}
        Write::Create(map) => drop(api.create(&params, &map).await.map_err(failed())?),
        Write::Replace(map, by_hand) => {
            let name = map.name_any();
            // What is there must go, also what others have added: applying would leave it.
            api.replace(&name, &params, &map).await.map_err(failed())?;
            if by_hand {
                context.tell(object, undone(&name)).await;
            }
        }
        Write::Renew(map) => {
            let name = map.name_any();
            delete(api, &name, None).await?;
            api.create(&params, &map).await.map_err(failed())?;
            context.tell(object, undone(&name)).await;
        }
    }
    Ok(())
}

fn undone(name: &str) -> Happened {
    Happened {
        is_warning: true,
        reason: "EditUndone".to_owned(),
        action: format!("Restore {name}"),
        note: format!(
            "ConfigMap {name} was changed by hand and holds the published values again: ask for a change instead"
        ),
    }
}

/// Whether all went well with the projections that the spec has now.
fn is_projected(object: &ConfigNamespace) -> bool {
    let mut conditions = object.status.iter().flat_map(|status| &status.conditions);
    in_force(object) == object.spec.projections
        && conditions.any(|condition| {
            condition.type_ == PROJECTED
                && condition.status == "True"
                && condition.observed_generation == object.metadata.generation
        })
}

/// Removes projections that `object` had before its spec was changed.
async fn remove_others(object: &ConfigNamespace, api: &Api<ConfigMap>) -> Result<(), Error> {
    if is_projected(object) {
        return Ok(());
    }
    let ours = ListParams::default().labels(PROJECTION);
    let found = api
        .list_metadata(&ours)
        .await
        .map_err(Error::kubernetes("list ConfigMaps"))?;
    let is_wanted = |name: &str| {
        let mut projections = object.spec.projections.iter();
        projections.any(|projection| projection.config_map_name == name)
    };
    for map in found.items {
        let is_own = map.annotations().get(PROJECTION_OF) == Some(&object.name_any());
        if is_own && !is_wanted(&map.name_any()) {
            delete(api, &map.name_any(), map.uid()).await?;
        }
    }
    Ok(())
}

async fn delete(api: &Api<ConfigMap>, name: &str, uid: Option<String>) -> Result<(), Error> {
    let params = DeleteParams {
        preconditions: uid.map(|uid| Preconditions {
            uid: Some(uid),
            resource_version: None,
        }),
        ..DeleteParams::default()
    };
    match api.delete(name, &params).await {
        Ok(_) => Ok(()),
        Err(kube::Error::Api(answer)) if answer.code == 404 => Ok(()),
        Err(error) => Err(Error::kubernetes("delete a ConfigMap")(error)),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn projections_of_an_earlier_spec_are_looked_for_until_those_of_the_new_one_were_written() {
        // While the cluster cannot be asked, the status is of the new spec and this condition still of the old one.
        let projected = |generation: i64| {
            let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace",
                "metadata": {"name": "payments", "generation": 2},
                "spec": {"clusterRef": {"name": "demo"}, "path": "/payments"},
                "status": {"observedGeneration": 2, "conditions": [{"type": PROJECTED, "status": "True", "reason": PROJECTED,
                    "message": "", "observedGeneration": generation, "lastTransitionTime": "2026-01-01T00:00:00Z"}]}});
            is_projected(&serde_json::from_value(object).expect("a namespace"))
        };
        assert_eq!((projected(1), projected(2)), (false, true));
    }
}
