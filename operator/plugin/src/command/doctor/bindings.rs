//! Checks that the operator, and the subjects of Confman roles, have the Kubernetes roles that the `ConfigNamespace`s
//! need. It asks the API server, so a permission counts whichever binding grants it.

use std::collections::BTreeMap;

use confman_api::access::Role;
use confman_api::principal::{KUBERNETES_REALM, Principal, PrincipalKind};
use confman_crds::{ConfigNamespace, WorkloadKind, WorkloadRef};
use confman_translate::cluster_roles::{DEPLOYS_ROLE, EVICT_ROLE, PROJECTOR_ROLE, ROLLOUT_ROLE, SECRET_READER_ROLE};
use confman_translate::kubectl::bind_role_command;
use futures::TryStreamExt as _;
use k8s_openapi::api::authorization::v1::{LocalSubjectAccessReview, SubjectAccessReviewSpec};
use kube::api::PostParams;
use kube::{Api, ResourceExt as _};

use super::finding::Finding;
use super::rbac::{Permission, resource_attributes};
use crate::client::connection::Connection;
use crate::concurrent;
use crate::failure::kube_failure;
use crate::objects::installation;
use crate::rbac::TEAM_ROLES;

/// For each subject and `ClusterRole`: a permission that shows whether they have it, and the object's name if any.
type Needs = BTreeMap<(Principal, &'static str), (Permission, Option<String>)>;

pub(super) async fn check(connection: &Connection, objects: &[ConfigNamespace]) -> Vec<Finding> {
    let operator_namespaces = installation::operator_namespaces(connection).await;
    let operator_namespace = match operator_namespaces.as_slice() {
        [only] => Some(only.as_str()),
        _ => None,
    };
    let home = operator_namespace.unwrap_or(installation::DEFAULT_NAMESPACE);
    let [operator, admission] = installation::DEPLOYMENTS
        .map(|name| Principal::from_kubernetes_username(&format!("system:serviceaccount:{home}:{name}")));

    let reviews =
        needs(objects, &operator, &admission)
            .into_iter()
            .map(async |((subject, role), (permission, name))| {
                let allowed = is_allowed(connection, &subject, permission, name.as_deref()).await;
                allowed.map(|allowed| (!allowed).then_some((subject, role)))
            });
    let missing: Vec<_> = match concurrent::in_order(reviews).try_collect().await {
        Ok(missing) => missing,
        Err(kube::Error::Api(status)) if status.code == 403 => {
            let why = "roles of the team and the operator: only the Kubernetes namespace's admins can check them";
            return vec![Finding::skipped("bindings", why)];
        }
        Err(error) => {
            return vec![Finding::from_failure("bindings", &kube_failure("check the roles", &error)).into_warning()];
        }
    };

    let findings = missing.into_iter().flatten().map(|(subject, role)| {
        let caveat = match subject.kind {
            _ if subject == operator && operator_namespace.is_none() => ", if that is the operator",
            _ if subject == admission && operator_namespace.is_none() => ", if that is admission",
            PrincipalKind::User => ", unless a group of theirs has it",
            PrincipalKind::Group | PrincipalKind::ServiceAccount | PrincipalKind::ApiKey => "",
        };
        let command = bind_role_command(&connection.namespace, role, &subject);
        Finding::warning("bindings", format!("{subject} lacks {role}{caveat}"))
            .with_fix(format!("a Kubernetes cluster admin runs: {command}"))
    });

    let mut findings: Vec<_> = findings.collect();
    if findings.is_empty() {
        findings.push(Finding::ok(
            "bindings",
            "the team and the operator have their Kubernetes roles",
        ));
    }
    findings
}

fn needs(objects: &[ConfigNamespace], operator: &Principal, admission: &Principal) -> Needs {
    let mut needs = Needs::new();
    for object in objects {
        let spec = &object.spec;
        if spec.projections.iter().any(|it| it.accept_deploys == Some(true)) {
            needs.insert((admission.clone(), DEPLOYS_ROLE), (("create", "configmaps"), None));
        }

        let mut need = |role, permission, name| {
            needs.entry((operator.clone(), role)).or_insert((permission, name));
        };
        if !spec.projections.is_empty() {
            need(PROJECTOR_ROLE, ("create", "configmaps"), None);
        }
        if let Some(reference) = spec.schema.as_ref().and_then(|it| it.config_map_ref.as_ref()) {
            need(PROJECTOR_ROLE, ("get", "configmaps"), Some(reference.name.clone()));
        }

        let rollouts = spec.projections.iter().flat_map(|it| &it.rollout);
        for workload in rollouts.flat_map(|it| &it.stages).flat_map(|it| &it.workloads) {
            need(
                ROLLOUT_ROLE,
                ("patch", resource_of(workload)),
                Some(workload.name.clone()),
            );
        }
        let stages = spec.rollout.iter().flat_map(|it| &it.stages);
        for stage in stages.clone().filter(|stage| stage.restart) {
            if stage.pods.is_some() {
                need(EVICT_ROLE, ("create", "pods/eviction"), None);
            }
            for workload in &stage.workloads {
                need(
                    ROLLOUT_ROLE,
                    ("patch", resource_of(workload)),
                    Some(workload.name.clone()),
                );
            }
        }

        let watched = spec.watch.iter().flat_map(|it| &it.workloads);
        for workload in watched.chain(stages.flat_map(|it| &it.workloads)) {
            need(
                ROLLOUT_ROLE,
                ("get", resource_of(workload)),
                Some(workload.name.clone()),
            );
        }

        for webhook in &spec.webhooks {
            need(
                SECRET_READER_ROLE,
                ("get", "secrets"),
                Some(webhook.secret_ref.name.clone()),
            );
        }

        for (granted, subject) in kubernetes_subjects(object) {
            for (minimum, role) in TEAM_ROLES.into_iter().filter(|(minimum, _)| granted >= *minimum) {
                let proof = match minimum {
                    Role::Viewer | Role::SecretReader | Role::Editor => {
                        (("create", "publishrequests.confman.io"), None)
                    }
                    Role::Publisher => (("approve", "confignamespaces.confman.io"), Some(object.name_any())),
                    Role::Admin => (("govern", "confignamespaces.confman.io"), Some(object.name_any())),
                };
                // Machines do not review.
                if minimum != Role::Publisher || subject.kind != PrincipalKind::ServiceAccount {
                    needs.entry((subject.clone(), role)).or_insert(proof);
                }
            }
        }
    }
    needs
}

fn resource_of(workload: &WorkloadRef) -> &'static str {
    match workload.kind {
        WorkloadKind::Deployment => "deployments.apps",
        WorkloadKind::StatefulSet => "statefulsets.apps",
        WorkloadKind::DaemonSet => "daemonsets.apps",
        WorkloadKind::Rollout => "rollouts.argoproj.io",
    }
}

/// Returns the subjects of `spec.roles` that write through Kubernetes. Viewers may read over HTTP alone.
fn kubernetes_subjects(object: &ConfigNamespace) -> impl Iterator<Item = (Role, Principal)> {
    let lists = object.spec.roles.iter().flat_map(|roles| {
        [
            (Role::Editor, &roles.editor),
            (Role::Publisher, &roles.publisher),
            (Role::Admin, &roles.admin),
        ]
    });
    lists
        .flat_map(|(role, subjects)| {
            subjects
                .iter()
                .filter_map(move |it| Some((role, Principal::parse(it).ok()?)))
        })
        .filter(|(_, subject)| subject.kind != PrincipalKind::ApiKey && subject.realm == KUBERNETES_REALM)
}

async fn is_allowed(
    connection: &Connection,
    subject: &Principal,
    permission: Permission,
    name: Option<&str>,
) -> kube::Result<bool> {
    let mut groups = vec!["system:authenticated".to_owned()];
    let user = match subject.kind {
        PrincipalKind::Group => {
            groups.push(subject.name.to_string());
            None
        }
        PrincipalKind::ServiceAccount => {
            let (namespace, name) = subject.name.split_once('/').unwrap_or_default();
            groups.extend([
                "system:serviceaccounts".to_owned(),
                format!("system:serviceaccounts:{namespace}"),
            ]);
            Some(format!("system:serviceaccount:{namespace}:{name}"))
        }
        PrincipalKind::User | PrincipalKind::ApiKey => Some(subject.name.to_string()),
    };
    let mut review = LocalSubjectAccessReview {
        spec: SubjectAccessReviewSpec {
            user,
            groups: Some(groups),
            resource_attributes: Some(resource_attributes(permission, Some(&connection.namespace), name)),
            ..SubjectAccessReviewSpec::default()
        },
        ..LocalSubjectAccessReview::default()
    };
    review.metadata.namespace = Some(connection.namespace.clone());
    let api = Api::namespaced(connection.client.clone(), &connection.namespace);
    let response = api.create(&PostParams::default(), &review).await?;
    Ok(response.status.is_some_and(|status| status.allowed))
}
