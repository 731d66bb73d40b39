//! Reads, writes and deletes projected `ConfigMap`s.

use confman_crds::{ConfigNamespace, PROJECTION_DIGEST, PROJECTION_OF};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{DeleteParams, PostParams, Preconditions};
use kube::{Api, ResourceExt as _};

use super::plan::Write;
use crate::error::Error;
use crate::names::FIELD_MANAGER;
use crate::runtime::context::{Context, Happened};

/// The `ConfigMap` `name` beside `object`.
pub(super) async fn read(object: &ConfigNamespace, name: &str, context: &Context) -> Result<Option<ConfigMap>, Error> {
    let api = context.api::<ConfigMap>(&object.namespace().unwrap_or_default());
    let mut present = api.get_opt(name).await.map_err(Error::kubernetes("read a ConfigMap"))?;
    if let Some(present) = &mut present
        && is_orphan(object, present, context).await?
    {
        // Its namespace is gone, and nobody else keeps it.
        let annotations = present.annotations_mut();
        annotations.retain(|name, _| name != PROJECTION_OF && name != PROJECTION_DIGEST);
    }
    Ok(present)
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

/// Does what the plan says.
pub(super) async fn write(object: &ConfigNamespace, write: Write, context: &Context) -> Result<(), Error> {
    let api = &context.api::<ConfigMap>(&object.namespace().unwrap_or_default());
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

/// Deletes it, if it is there.
pub(super) async fn delete(api: &Api<ConfigMap>, name: &str, uid: Option<String>) -> Result<(), Error> {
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
