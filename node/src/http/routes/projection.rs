//! Serves the operator a namespace's status, and its published values rendered as the files of a `ConfigMap`.
//!
//! The operator reads a projection in two ways. Without `revision`, it gets the published values, less what an
//! ancestor's rollout withholds. With the `revision` of the namespace's own rollout, it gets the values for one stage:
//! the last good ones, plus the changes whose log indexes it lists in `changes`.

mod folder;
mod permanent;

use std::collections::{BTreeMap, BTreeSet};

use axum::body::Body;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_api::limits;
use confman_api::namespaces::FreezeView;
use confman_api::problem::{Problem, ProblemType};
use confman_api::projection::{
    FailingWebhook, NamespaceStatus, OmittedKey, PendingGovernance, Projection, ProjectionFormat, StoreHistory,
};
use confman_api::target;
use confman_core::access::Role;
use confman_core::apply::{find_recursive_deletion, list_deletion_obstacles};
use confman_core::deploy::{Audience, blocked_deploys};
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath, RequestId};
use confman_core::principal::Principal;
use confman_core::reviewers::describe_awaited_admins;
use confman_core::value::ValueType;
use confman_core::webhook::TargetState;
use confman_formats::write::{Entry, Layout, RenderError, dotenv, files, object, properties, to_flat_text};
use confman_schema::SchemaSet;
use confman_store::{PageBudget, ReadError, StateReader};
use http::Response;

use self::folder::Folder;
use self::permanent::ServedView;
pub(super) use self::permanent::file_content;
use super::collisions::{remove_lost_members, sort_winners_first};
use super::effective::view_layers;
use super::namespaces::binding_warnings;
use crate::auth::access::lineage;
use crate::http::App;
use crate::http::extract::context::{RequestContext, bad_parameter, reject_parameters, storage_problem};
use crate::http::response::reply;
use crate::http::served::Served;
use crate::tasks::webhooks::status::webhooks_view;
use crate::time::now;
use crate::validate::{ValidationError, is_withheld_from_projection, projection_layout};

/// Returns the published values of a namespace that has a projection, in a linearizable read. With `revision`, returns
/// what a stage of its rollout gets, or null if the rollout now has another revision.
pub async fn read(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let namespace = namespace_parameter(ctx)?;
    let format = ctx.parameter("format").and_then(ProjectionFormat::parse);
    let format = format.ok_or_else(|| {
        let allowed = ProjectionFormat::ALL.map(ProjectionFormat::name).join(", ");
        bad_parameter("format", "must name a format").limit(format!("one of: {allowed}"))
    })?;
    let is_effective = ctx.bool_parameter("effective")?;
    // With a folder, only the keys below that prefix are rendered, under their names within the folder.
    let folder = ctx
        .parameter("folder")
        .map(Folder::parse)
        .transpose()?
        .unwrap_or_default();

    let changes = indexes_parameter(ctx, "changes")?;
    let revision = ctx.parameter("revision").map(str::parse::<u64>).transpose();
    let revision = revision.map_err(|_| bad_parameter("revision", "must be a log index"))?;
    if revision.is_none() {
        reject_parameters(ctx, &["changes"], "needs revision")?;
    }

    let read_point = app.read_barrier().await?;
    check_operator_may_read(app.reader.state(), &namespace)?;
    let schemas = app.load_schemas(&namespace).await?;

    let budget = PageBudget {
        items: limits::VIEW_KEYS.value,
        bytes: limits::VIEW_BYTES.value,
    };
    // The closure's outer error is a storage failure, and its inner one a refusal. `None` means that `revision` is
    // outdated.
    let read = app.read_blocking(move |view| {
        // `layers` are the namespaces that provide the values, nearest first.
        let layers = if is_effective {
            view_layers(view, &namespace)
        } else {
            vec![namespace.clone()]
        };

        // `earlier` names the keys that are rendered at an earlier version than the published one. With `revision`, the
        // view is the last good values plus the rollout's changes whose log indexes are in `changes`.
        let earlier = if let Some(revision) = revision {
            let stored = view.stored_rollout(&namespace)?;
            let Some(rollout) = stored.filter(|rollout| rollout.revision == revision) else {
                return Ok(Ok(None));
            };
            Some(rollout.earlier_values(|change| changes.contains(&change.index)))
        } else {
            Served::for_projection(view.namespaces(), &namespace).earlier_values(view)?
        };

        // Within this closure, `view` shows the keys in `earlier` at those versions. `None` means that the values
        // exceed `budget`.
        let versions = view.with_earlier_values(earlier.clone(), || {
            let Some(mut versions) = view.effective_versions_below(&layers, folder.prefix.as_ref(), budget)? else {
                return Ok::<_, ReadError>(None);
            };
            remove_lost_members(view, &mut versions)?;
            // Several keys can map to the same file or variable name.
            if let Some(layout) = projection_layout(format) {
                let name_of = |key: &ConfigKey| layout.name_for_key(&folder.inner_key(key)?).ok();
                sort_winners_first(view, &mut versions, name_of)?;
            }
            Ok(Some(versions))
        })?;
        let Some(versions) = versions else {
            return Ok(Err(projection_too_large()));
        };

        // A deploy is merged into the files as they are without temporary changes, so those are returned too. `beneath`
        // has the version that each temporarily changed key returns to.
        let mut beneath = BTreeMap::new();
        if format == ProjectionFormat::Keys {
            let served = ServedView {
                layers: &layers,
                folder: &folder,
                earlier: earlier.as_ref(),
                changes: &changes,
                versions: &versions,
            };
            beneath = served.permanent_versions(view, budget)?;
        }
        Ok(Ok(Some((versions, beneath, folder))))
    });

    let Some((versions, beneath, folder)) = read.await?? else {
        return reply::json(&None::<Projection>);
    };

    let permanent = permanent::to_files(beneath, &schemas, &folder);
    let projection =
        crate::http::run_blocking(move || render_projection(versions, &schemas, format, &folder)).await??;
    reply::json(&Projection {
        index: read_point.index,
        store: store_history(app.reader.state(), read_point.index),
        permanent,
        ..projection
    })
}

/// Identifies the log that the response's indexes belong to. A restore from a backup or a quorum recovery begins a new
/// history.
fn store_history(state: &StateReader, last_index: u64) -> Option<StoreHistory> {
    let cluster = state.cluster()?;
    let recovery = cluster.recoveries.last();
    Some(StoreHistory {
        cluster_id: cluster.cluster_id.to_string(),
        since: recovery.map_or(cluster.initialised_at, |recovery| recovery.at),
        first_index: recovery.map_or(0, |recovery| recovery.at_index),
        last_index,
    })
}

fn indexes_parameter(ctx: &RequestContext, name: &str) -> Result<BTreeSet<u64>, Problem> {
    let items = ctx.parameter(name).unwrap_or_default().split_terminator(',');
    let indexes: Result<BTreeSet<u64>, _> = items.map(str::parse).collect();
    indexes.map_err(|_| bad_parameter(name, "must be a list of log indexes"))
}

/// Returns the data for a namespace's status: counts, pending governance, webhooks, freezes and schema violations.
pub(crate) async fn namespace_status(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let path = namespace_parameter(ctx)?;
    let read_point = app.read_barrier().await?;
    let (validator, rotation, namespace_path) = (app.validator.clone(), app.rotation.clone(), path.clone());
    let max_count = NamespaceStatus::MAX_COUNT;
    let (keys, pending_requests, rotation_due, deploy_warnings, is_deleted) = app
        .read_blocking(move |view| {
            Ok((
                view.count_live_keys(&namespace_path, max_count)?,
                view.count_open_requests(&namespace_path, max_count)?,
                rotation.due_keys(&namespace_path)?,
                blocked_deploys(view, &namespace_path, Audience::KubernetesNamespace)?,
                find_recursive_deletion(view, &namespace_path)?.is_some(),
            ))
        })
        .await?;

    let state = app.reader.state();
    let last_request = state
        .namespace(&path)
        .and_then(|found| found.governance_request.clone());
    let governance = pending_governance(state, last_request.as_ref()).map_err(|error| storage_problem(&error))?;
    let is_undelegated = is_delegation_revoked(state, &path);
    let failing_webhooks = failing_webhooks(state, &path).map_err(|error| storage_problem(&error))?;

    let (lineage, now) = (lineage(&state.namespaces(), &path), now());
    let freeze_starts = lineage
        .iter()
        .filter_map(|ancestor| ancestor.settings.governance.freeze.as_ref()?.from);
    let next_freeze = freeze_starts.filter(|from| *from > now).min();

    let schema_warnings = match state.namespace(&path) {
        Some(namespace) => binding_warnings(app, &path, &namespace.settings).await?,
        None => Vec::new(),
    };
    let deletion_obstacles = find_deletion_obstacles(app, path.clone()).await?;
    let violations = crate::http::run_blocking(move || validator.find_violations(&path)).await?;

    reply::json(&NamespaceStatus {
        keys,
        pending_requests,
        rotation_due,
        governance,
        is_undelegated,
        is_deleted,
        failing_webhooks,
        freeze: FreezeView::active_at(&lineage, now),
        next_freeze,
        schema_warnings,
        deletion_obstacles,
        deploy_warnings,
        store: store_history(state, read_point.index),
        violations: match violations {
            Ok(violations) => violations,
            // Validating all values is too expensive, so the violations are unknown.
            Err(ValidationError::Refused(_)) => None,
            Err(error @ (ValidationError::State(_) | ValidationError::Secret(_) | ValidationError::TakesLong)) => {
                return Err(storage_problem(&error));
            }
        },
    })
}

/// Says what would keep the namespace from being deleted together with its `ConfigNamespace`. The list is empty for a
/// namespace that is meant to outlive its object.
async fn find_deletion_obstacles(app: &App, path: NamespacePath) -> Result<Vec<String>, Problem> {
    let namespace = app.reader.state().namespace(&path);
    if namespace.is_some_and(|found| found.settings.governance.goes_with_object) {
        return app
            .read_blocking(move |view| list_deletion_obstacles(view, now(), None, &path))
            .await;
    }
    Ok(Vec::new())
}

/// Returns `true` if the object that claims `path` is in a Kubernetes namespace that may no longer declare that path.
fn is_delegation_revoked(state: &StateReader, path: &NamespacePath) -> bool {
    let (cluster, namespace) = (state.cluster(), state.namespace(path));
    let claim = namespace.as_ref().and_then(|found| found.claim.as_ref());
    cluster
        .zip(claim)
        .is_some_and(|(cluster, claim)| !cluster.may_declare(&claim.kubernetes_namespace, path))
}

fn failing_webhooks(state: &StateReader, path: &NamespacePath) -> Result<Vec<FailingWebhook>, ReadError> {
    let Some(namespace) = state.namespace(path) else {
        return Ok(Vec::new());
    };
    let targets = webhooks_view(state, &namespace)?.status.into_iter();
    let failing = targets.filter(|target| matches!(target.state, TargetState::Failing | TargetState::Gone));
    let reports = failing.map(|target| FailingWebhook {
        name: target.name,
        last_result: target.last_result.unwrap_or_default(),
    });
    Ok(reports.collect())
}

/// Returns the details of an object's most recent governance request, `last`, if it is still open.
pub(super) fn pending_governance(
    state: &StateReader,
    last: Option<&RequestId>,
) -> Result<Option<PendingGovernance>, ReadError> {
    let request = match last {
        Some(id) => state.get_request(id)?,
        None => None,
    };
    Ok(request.filter(|request| !request.state.is_final()).and_then(|request| {
        let (_, requested_by) = request.review_stamp_binding()?;
        let lineage = Vec::from_iter(state.namespace(&request.namespace));
        Some(PendingGovernance {
            awaited_admins: describe_awaited_admins(&request, &lineage, &state.cluster()?.identity),
            requested_by,
            digest: request.digest,
            loosens: request.reason().unwrap_or_default().to_owned(),
            approved_by: request.approvers().cloned().collect(),
            approved_at: request
                .approvals()
                .map(|step| (step.login.as_ref().unwrap_or(&step.actor).clone(), step.at))
                .collect(),
            request_id: request.id,
        })
    }))
}

pub(super) fn namespace_parameter(ctx: &RequestContext) -> Result<NamespacePath, Problem> {
    target::parse_namespace(ctx.parameter("namespace").unwrap_or_default())
}

/// Fails with 403 unless the namespace itself lists the operator as a viewer; inherited roles do not count. Admins
/// grant that role by applying an object that declares projections.
pub(super) fn check_operator_may_read(state: &StateReader, path: &NamespacePath) -> Result<(), Problem> {
    let namespace = state.namespace(path);
    let readers = namespace
        .as_ref()
        .and_then(|found| found.settings.governance.roles.get(&Role::Viewer));
    if readers.is_some_and(|readers| readers.contains(&Principal::operator())) {
        return Ok(());
    }
    let detail = format!("{path} has no projection that is in force: the operator may not read its values");
    Err(Problem::new(ProblemType::Forbidden, detail))
}

/// Renders `versions` as `ConfigMap` entries. Values that are secret now, or were when they were published, are left
/// out and counted in `withheld`.
fn render_projection(
    versions: Vec<Version>,
    schemas: &SchemaSet,
    format: ProjectionFormat,
    folder: &Folder,
) -> Result<Projection, Problem> {
    let total = versions.len();
    let is_public = |version: &Version| version.value.is_some() && !is_withheld_from_projection(version, schemas);
    let public: Vec<_> = versions.into_iter().filter(is_public).collect();
    let withheld = total - public.len();
    // `nameless` has the keys that get no name within the folder. They are reported as omitted.
    let (entries, nameless) = folder.entries(public);
    let values = || entries.iter().map(|entry| (&entry.0, &entry.1));

    let mut renamed = BTreeMap::new();
    let (mut data, mut binary_data, mut omitted) = (BTreeMap::new(), BTreeMap::new(), Vec::new());
    match projection_layout(format) {
        Some(Layout::Files) => {
            let rendered = files::render(values());
            for (name, value) in rendered.output {
                let files = if value.value_type() == ValueType::Binary {
                    &mut binary_data
                } else {
                    &mut data
                };
                files.insert(name, to_flat_text(value));
            }
            omitted = rendered.omitted;
            renamed = renamed_files(values(), &omitted, folder);
        }
        Some(Layout::Dotenv(dialect)) => {
            let rendered = dotenv::render(values(), dialect);
            data.insert("config.env".to_owned(), rendered.output);
            omitted = rendered.omitted;
        }
        None if format == ProjectionFormat::Properties => {
            data.insert("config.properties".to_owned(), properties::render(values()));
        }
        None if format == ProjectionFormat::Yaml => {
            let text = reply::to_yaml(object::render_flat(values()).as_bytes())?;
            data.insert("config.yaml".to_owned(), String::from_utf8_lossy(&text).into_owned());
        }
        None => drop(data.insert("config.json".to_owned(), object::render_flat(values()))),
    }

    let decoded_len = |text: &String| STANDARD.decode(text).map_or(0, |bytes| bytes.len());
    let bytes = data.values().map(String::len).sum::<usize>() + binary_data.values().map(decoded_len).sum::<usize>();
    if bytes > limits::PROJECTION.value {
        return Err(projection_too_large());
    }

    Ok(Projection {
        // `read` fills in `index`, `permanent` and `store`.
        index: 0,
        data,
        binary_data,
        withheld,
        omitted: omitted
            .iter()
            .map(|error| omitted_key(error, folder))
            .chain(nameless)
            .collect(),
        renamed,
        permanent: BTreeMap::new(),
        store: None,
    })
}

/// Returns the names of the rendered files that are not named like their keys, by full key.
fn renamed_files<'v>(
    values: impl Iterator<Item = Entry<'v>>,
    omitted: &[RenderError],
    folder: &Folder,
) -> BTreeMap<ConfigKey, String> {
    let omitted: BTreeSet<_> = omitted.iter().map(RenderError::key).collect();
    let mut renamed = BTreeMap::new();
    for (key, _) in values {
        if let Ok(name) = Layout::Files.name_for_key(key)
            && name != key.as_str()
            && !omitted.contains(key)
        {
            renamed.insert(folder.full_key(key), name);
        }
    }
    renamed
}

fn omitted_key(error: &RenderError, folder: &Folder) -> OmittedKey {
    OmittedKey {
        key: folder.full_key(error.key()),
        message: error.to_string(),
    }
}

fn projection_too_large() -> Problem {
    let detail = "the published values are too many for one ConfigMap";
    Problem::new(ProblemType::TooLarge, detail).limit(limits::PROJECTION.format_value())
}

#[cfg(test)]
mod tests {
    use confman_core::digest::Digest;
    use confman_core::value::ConfigValue;
    use confman_testing::builders::version;

    use super::*;

    fn json(text: &str) -> ConfigValue {
        ConfigValue::from_json_text(text).expect("a value")
    }

    fn projected(versions: Vec<Version>, format: ProjectionFormat) -> Result<Projection, Problem> {
        render_projection(versions, &SchemaSet::default(), format, &Folder::default())
    }

    fn projected_folder(names: &[&str], format: ProjectionFormat) -> Projection {
        let versions = names.iter().map(|name| version(&format!("web¦{name}"), json("1")));
        let folder = Folder::parse("web").expect("a folder");
        render_projection(versions.collect(), &SchemaSet::default(), format, &folder).expect("files")
    }

    #[test]
    fn config_map_keys_in_folder_keep_their_names() {
        let names = ["-", ".env", "1", "A_b", "a..b.", "a__b", "application.yml"];
        let files = projected_folder(&names, ProjectionFormat::Keys);
        assert_eq!(files.data.keys().collect::<Vec<_>>(), names);
        assert_eq!(files.renamed, BTreeMap::new());
        for format in ProjectionFormat::ALL {
            let plain = projected(vec![version("port", json("1"))], format).expect("files");
            assert_eq!(projected_folder(&["port"], format), plain);
        }
    }

    #[test]
    fn renamed_and_omitted_keys_are_reported_with_their_folder() {
        let files = projected_folder(&["db¦url", "db:url", ".."], ProjectionFormat::Keys);
        let key = ConfigKey::parse_typed("web/db/url").expect("a key");
        assert_eq!(files.renamed, BTreeMap::from([(key, "db__url".to_owned())]));
        let omitted: Vec<_> = files.omitted.iter().map(|omitted| omitted.key.as_str()).collect();
        assert_eq!(omitted, ["web¦db:url", "web¦.."]);
    }

    #[test]
    fn invalid_folder_name_is_rejected() {
        for name in ["", "a/b", "a¦b", "a b", &"a".repeat(252)] {
            assert!(Folder::parse(name).is_err(), "{name}");
        }
    }

    #[test]
    fn each_format_renders_expected_files() {
        let versions = || {
            vec![
                version("limits", json(r#"{"burst":5}"#)),
                version("logo", ConfigValue::from_bytes(vec![0, 255]).expect("a value")),
                version("motd", json(r#""two\nlines""#)),
            ]
        };
        let keys = projected(versions(), ProjectionFormat::Keys).expect("files");
        assert_eq!(keys.data["limits"], r#"{"burst":5}"#);
        assert_eq!(keys.data["motd"], "two\nlines");
        assert_eq!(keys.binary_data["logo"], "AP8=");
        let json = projected(versions(), ProjectionFormat::Json).expect("a file");
        let text = "{\n  \"limits\": {\"burst\":5},\n  \"logo\": \"AP8=\",\n  \"motd\": \"two\\nlines\"\n}\n";
        assert_eq!(json.data["config.json"], text);
        let yaml = projected(versions(), ProjectionFormat::Yaml).expect("a file");
        assert!(yaml.data["config.yaml"].contains("burst: 5"), "{yaml:?}");
        let env = projected(versions(), ProjectionFormat::Dotenv).expect("a file");
        assert!(env.data["config.env"].contains("logo=AP8=\n"), "{env:?}");
        let none = projected(Vec::new(), ProjectionFormat::Json).expect("a file");
        assert_eq!(none.data["config.json"], "{}\n");
    }

    #[test]
    fn unusual_keys_are_rendered_or_reported_omitted() {
        let keys = [
            "Logging:LogLevel",
            "UID",
            "a \"b\" \\ #c",
            "routes[0].id",
            "größe",
            "*",
            "yes",
            "<<",
            "1e3",
        ];
        let render = |format| projected(keys.map(|key| version(key, json("1"))).to_vec(), format).expect("files");
        let omitted = |files: &Projection| files.omitted.iter().map(|it| it.key.to_string()).collect::<Vec<_>>();
        let expected = BTreeMap::from(keys.map(|key| (key.to_owned(), 1)));
        let object = serde_json::from_str(&render(ProjectionFormat::Json).data["config.json"]);
        assert_eq!(object.ok().as_ref(), Some(&expected));
        let document = serde_yaml::from_str(&render(ProjectionFormat::Yaml).data["config.yaml"]);
        assert_eq!(document.ok().as_ref(), Some(&expected));
        let properties = &render(ProjectionFormat::Properties).data["config.properties"];
        assert!(properties.starts_with("Logging\\:LogLevel=1\n"), "{properties}");
        let files = render(ProjectionFormat::Keys);
        assert_eq!(
            files.data.keys().collect::<Vec<_>>(),
            ["1e3", "Logging__LogLevel", "UID", "routes.0.id", "yes"]
        );
        assert_eq!(omitted(&files), [keys[2], "größe", "*", "<<"]);
        let env = render(ProjectionFormat::Dotenv);
        assert!(env.data["config.env"].contains("\nroutes_0_id=1\n"), "{env:?}");
        assert_eq!(omitted(&env), ["UID", "größe", "*"]);
        assert_eq!(omitted(&render(ProjectionFormat::DotenvDocker)), ["größe"]);
    }

    #[test]
    fn sensitive_and_encrypted_values_are_withheld() {
        let sealed = json("1")
            .with_envelope(vec![7; 40], "first", Digest::of(b"x"))
            .expect("an envelope");
        let keyed = json("2")
            .with_keyed_digest("first", Digest::of(b"y"))
            .expect("a digest");
        let flagged = Version {
            is_sensitive: true,
            ..version("flagged", json("3"))
        };
        let versions = vec![
            version("a", sealed),
            version("b", keyed),
            flagged,
            version("open", json("4")),
        ];
        let projection = projected(versions, ProjectionFormat::Keys).expect("files");
        assert_eq!(projection.data, BTreeMap::from([("open".to_owned(), "4".to_owned())]));
        assert_eq!(projection.withheld, 3);
    }

    #[test]
    fn oversized_projection_is_rejected_not_truncated() {
        let half = "x".repeat(limits::PROJECTION.value / 2);
        let text =
            |key: &str, more: &str| version(key, ConfigValue::from_text(&format!("{half}{more}")).expect("a value"));
        let fits = vec![text("a", ""), text("b", "")];
        assert!(projected(fits, ProjectionFormat::Keys).is_ok());
        let rejected = projected(vec![text("a", ""), text("b", "x")], ProjectionFormat::Keys);
        assert_eq!(rejected.expect_err("too large").kind(), Some(ProblemType::TooLarge));
    }
}
