//! Projected `ConfigMap`s, for the namespace and rollout controllers: what they should hold, and reading and writing them.

pub(super) mod plan;
pub(super) mod source;

use confman_crds::{ConfigNamespace, PROJECTION, PROJECTION_DIGEST, PROJECTION_OWNER};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{DeleteParams, ListParams, PostParams, Preconditions};
use kube::{Api, ResourceExt as _};

use self::plan::{Trouble, Write};
use crate::error::Error;
use crate::names::FIELD_MANAGER;
use crate::runtime::context::{Context, Happened, PROJECTOR, let_in};

/// Hex digits of a digest that go into a name.
const SHORT_DIGEST: usize = 12;
/// A name has at most 253 characters, of which a snapshot's suffix takes 17.
const MAX_PREFIX: usize = 236;

/// The first hex digits of `digest`.
pub(super) fn short(digest: &str) -> String {
    let hex = digest.trim_start_matches("sha256:");
    hex.chars().take(SHORT_DIGEST).collect()
}

/// Name of the `ConfigMap` that keeps a copy of the content with `digest`. The nodes render only what is published now.
pub(super) fn snapshot(projection: &str, digest: &str) -> String {
    let prefix: String = projection.chars().take(MAX_PREFIX).collect();
    format!("{}-rev-{}", prefix.trim_end_matches('.'), short(digest))
}

/// Whether `name` is that of a snapshot of `projection`.
pub(super) fn is_snapshot(projection: &str, name: &str) -> bool {
    let digest = name.strip_prefix(&snapshot(projection, ""));
    digest.is_some_and(|hex| hex.len() == SHORT_DIGEST && hex.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

/// The reasons that [`denial`] gives: RBAC, and a quota or an admission policy.
pub(super) const WRITE_DENIALS: [&str; 2] = ["Forbidden", "WriteDenied"];

/// The cause and the fix, if `error` is that the API server keeps the operator from the `ConfigMap`s of `object`.
pub(super) fn denial(error: Error, object: &ConfigNamespace, context: &Context) -> Result<Trouble, Error> {
    let [forbidden, denied] = WRITE_DENIALS;
    if let Error::Kubernetes { source, .. } = &error
        && let kube::Error::Api(answer) = source.as_ref()
        && matches!(answer.code, 400 | 403 | 422)
    {
        let said = &answer.message;
        // RBAC says: User "…" cannot create resource "configmaps".
        if !said.contains("\" cannot ") {
            return Ok((denied, format!("a ConfigMap cannot be written: {said}")));
        }
        let fix = let_in(&object.namespace().unwrap_or_default(), &context.namespace, PROJECTOR);
        return Ok((forbidden, format!("{fix} ({said})")));
    }
    Err(error)
}

/// The `ConfigMap` `name` beside `object`.
pub(super) async fn read(object: &ConfigNamespace, name: &str, context: &Context) -> Result<Option<ConfigMap>, Error> {
    let api = context.api::<ConfigMap>(&object.namespace().unwrap_or_default());
    let mut present = api.get_opt(name).await.map_err(Error::kubernetes("read a ConfigMap"))?;
    if let Some(present) = &mut present
        && is_orphan(object, present, context).await?
    {
        // Its namespace is gone, and nobody else keeps it.
        let annotations = present.annotations_mut();
        annotations.retain(|name, _| name != PROJECTION_OWNER && name != PROJECTION_DIGEST);
    }
    Ok(present)
}

/// Whether `present` is a projection of another namespace that does not exist any more.
async fn is_orphan(object: &ConfigNamespace, present: &ConfigMap, context: &Context) -> Result<bool, Error> {
    let Some(of) = present
        .annotations()
        .get(PROJECTION_OWNER)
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

/// Deletes the `ConfigMap`s of `object` whose name `is_unused`.
pub(super) async fn delete_own(
    object: &ConfigNamespace,
    is_unused: impl Fn(&str) -> bool,
    context: &Context,
) -> Result<(), Error> {
    let api = context.api::<ConfigMap>(&object.namespace().unwrap_or_default());
    let found = api.list_metadata(&ListParams::default().labels(PROJECTION)).await;
    for map in found.map_err(Error::kubernetes("list ConfigMaps"))?.items {
        let is_own = map.annotations().get(PROJECTION_OWNER) == Some(&object.name_any());
        if is_own && is_unused(&map.name_any()) {
            delete(&api, &map.name_any(), map.uid()).await?;
        }
    }
    Ok(())
}

/// Deletes it, if it is there.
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
