//! The read protocol of Spring Cloud Config: parses its request paths, and defines its response.

#![allow(clippy::result_large_err, reason = "a problem is the final response to a request")]

use confman_core::ids::NamespacePath;
use indexmap::IndexMap;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::limits;
use crate::problem::{Problem, ProblemType};
use crate::target::{invalid_path, percent_decode};

/// The Spring labels (branch names) that are accepted. Confman has no branches, so each selects the published values.
const ACCEPTED_LABELS: [&str; 2] = ["main", "master"];
/// Spring's escape for a slash inside a path segment.
const SLASH_ESCAPE: &str = "(_)";
/// How many hyphens of a file name, from its end, are tried as the start of the profiles.
const MAX_FILE_READINGS: usize = 32;

/// The configuration of a Spring application.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct SpringEnvironment {
    /// The application, as requested.
    pub name: String,
    /// The profiles, as requested.
    pub profiles: Vec<String>,
    /// The label, as requested.
    pub label: Option<String>,
    /// Log index of the last change to the namespaces that the sources come from.
    pub version: String,
    /// The sources, highest precedence first.
    pub property_sources: Vec<SpringPropertySource>,
}

/// The properties of one namespace, or of one document of a file in it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SpringPropertySource {
    /// Name of the source, which identifies its namespace or file.
    pub name: String,
    /// The properties, by name. Each value is a string, number or boolean.
    #[schema(value_type = BTreeMap<String, serde_json::Value>)]
    pub source: IndexMap<String, serde_json::Value>,
}

/// A parsed request path: `{root}/{application}/{profiles}[/{label}]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SpringTarget {
    /// The `application` segment, decoded.
    pub name: String,
    /// The namespace of each application; later ones take precedence.
    pub applications: Vec<NamespacePath>,
    /// The profiles; later ones take precedence.
    pub profiles: Vec<String>,
    /// The requested label, if any. It may be a comma-separated list, and always includes `main` or `master`.
    pub label: Option<String>,
}

/// The format of a file with an application's merged properties.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SpringFileFormat {
    /// `.yml` or `.yaml`.
    Yaml,
    /// `.properties`.
    Properties,
    /// `.json`.
    Json,
}

impl SpringTarget {
    /// Parses the path after `/spring/` as `{root}[/{label}]/{application}-{profiles}.{extension}`, or returns `None` if
    /// it names no file. As in Spring's server, the profiles follow the last hyphen.
    pub fn parse_file(path: &str) -> Option<Result<(Self, SpringFileFormat), Problem>> {
        Self::file_readings(path)?.next()
    }

    /// Returns the valid readings of a file's path in which the profiles follow an earlier hyphen than in
    /// [`Self::parse_file`].
    pub fn other_file_readings(path: &str) -> Vec<(Self, SpringFileFormat)> {
        let readings = Self::file_readings(path).into_iter().flatten();
        readings.skip(1).filter_map(Result::ok).collect()
    }

    /// Splits the file name at each of its hyphens, starting with the last.
    fn file_readings(path: &str) -> Option<impl Iterator<Item = Result<(Self, SpringFileFormat), Problem>>> {
        let (folder, file) = path.rsplit_once('/')?;
        let (root, label) = folder.split_once('/').unwrap_or((folder, ACCEPTED_LABELS[0]));
        let (stem, format) = match file.rsplit_once('.')? {
            (stem, "yml" | "yaml") => (stem, SpringFileFormat::Yaml),
            (stem, "properties") => (stem, SpringFileFormat::Properties),
            (stem, "json") => (stem, SpringFileFormat::Json),
            _ => return None,
        };
        let readings = stem.rmatch_indices('-').take(MAX_FILE_READINGS).map(move |(at, _)| {
            let (name, profiles) = (&stem[..at], &stem[at + 1..]);
            let target = Self::parse(&format!("{root}/{name}/{profiles}/{label}"), true);
            target.map(|target| (target, format))
        });
        (!label.contains('/')).then_some(readings)
    }

    /// Parses the percent-encoded path after `/spring/`.
    pub fn parse(path: &str, has_label: bool) -> Result<Self, Problem> {
        let segments = path.split('/').map(percent_decode);
        let segments: Vec<_> = segments.collect();
        let (root, name, profiles, label) = match (segments.as_slice(), has_label) {
            ([root, name, profiles], false) => (root, name, profiles, None),
            ([root, name, profiles, label], true) => (root, name, profiles, Some(label.to_string())),
            _ => {
                let detail = "a segment contains %2F; write a slash as - in the root, and as (_) in the application";
                return Err(Problem::new(ProblemType::InvalidPath, detail).field("path"));
            }
        };
        let root = parse_root(root)?;
        let application = |name: &str| {
            let path = child_path(&root, &name.replace(SLASH_ESCAPE, "/"));
            NamespacePath::parse(&path).map_err(|error| invalid_path("application", &error))
        };
        let applications = parse_list("application", name)?.into_iter().map(application);
        let target = Self {
            name: name.to_string(),
            applications: applications.collect::<Result<_, _>>()?,
            profiles: parse_list("profiles", profiles)?
                .into_iter()
                .map(str::to_owned)
                .collect(),
            label,
        };
        let is_served = |label: &str| label.split(',').any(|label| ACCEPTED_LABELS.contains(&label.trim()));
        if !target.label.as_deref().is_none_or(is_served) {
            // Respond with 404, so that the Spring client tries its next label.
            let detail = "there is no such label; unset spring.cloud.config.label, and write the root as one segment, \
                          such as teams-payments";
            let problem = Problem::new(ProblemType::NotFound, detail);
            return Err(problem.field("label").limit(ACCEPTED_LABELS.join(" or ")));
        }
        Ok(target)
    }

    /// Returns the namespace of each application and profile, paired with the profile; later ones take precedence.
    /// Skips profiles whose name is not a valid path segment.
    pub fn profile_namespaces(&self) -> impl Iterator<Item = (NamespacePath, &str)> {
        let profiles = self.profiles.iter().filter(|profile| !profile.contains('/'));
        profiles.flat_map(|profile| {
            let paths = self.applications.iter().map(|parent| child_path(parent, profile));
            paths.filter_map(|path| Some((NamespacePath::parse(&path).ok()?, profile.as_str())))
        })
    }
}

/// Joins `name` to `parent` in lower case, because namespace paths have no upper case.
pub fn child_path(parent: &NamespacePath, name: &str) -> String {
    let parent = parent.as_str().trim_end_matches('/');
    format!("{parent}/{}", name.to_ascii_lowercase())
}

/// Parses the root segment, where `-` is a slash and `--` a hyphen. This is unambiguous, because no segment begins or
/// ends with a hyphen.
pub fn parse_root(text: &str) -> Result<NamespacePath, Problem> {
    let parts: Vec<_> = text.split("--").map(|part| part.replace('-', "/")).collect();
    let path = parts.join("-");
    let path = format!("/{}", path.strip_prefix('/').unwrap_or(&path));
    NamespacePath::parse(&path).map_err(|error| {
        let mut problem = invalid_path("root", &error);
        problem.detail += "; in the root, write a slash as - and a hyphen as --";
        problem
    })
}

/// Splits a comma-separated list, rejecting one that is empty or too long.
fn parse_list<'t>(field: &str, text: &'t str) -> Result<Vec<&'t str>, Problem> {
    let names: Vec<_> = text.split(',').map(str::trim).filter(|it| !it.is_empty()).collect();
    if names.is_empty() || names.len() > limits::SPRING_NAMES.value {
        let detail = format!("the {field} segment lists {} names; give one, or a few", names.len());
        let problem = Problem::new(ProblemType::InvalidPath, detail);
        return Err(problem.field(field).limit(limits::SPRING_NAMES.format_value()));
    }
    Ok(names)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn path_resolves_to_application_and_profile_namespaces() {
        for (path, expected) in [
            ("-/orders/default", "/orders /orders/default"),
            (
                "teams-a--b/order-api/eu-1",
                "/teams/a-b/order-api /teams/a-b/order-api/eu-1",
            ),
            ("-a----b/x%28_%29Y/DEV", "/a--b/x/y /a--b/x/y/dev"),
            ("s/a,b/p%2C%20q", "/s/a /s/b /s/a/p /s/b/p /s/a/q /s/b/q"),
            ("s/a/..,p+q,p(_)q,", "/s/a"),
        ] {
            let target = SpringTarget::parse(path, false).expect(path);
            let profiles = target.profile_namespaces().map(|(path, _)| path);
            let all = target.applications.iter().cloned().chain(profiles);
            assert_eq!(all.map(|it| it.to_string()).collect::<Vec<_>>().join(" "), expected);
        }
    }

    #[test]
    fn file_name_has_one_reading_for_each_hyphen() {
        let describe =
            |(target, _): (SpringTarget, SpringFileFormat)| format!("{} {}", target.name, target.profiles.join("+"));
        for (path, usual, others) in [
            ("s/app-prod.yml", Some("app prod"), ""),
            ("s/main/a-b-c-d.json", Some("a-b-c d"), "a-b c-d; a b-c-d"),
            ("s/app-prod,eu-west.yml", Some("app-prod,eu west"), "app prod+eu-west"),
            ("s/app-eu%2Dwest.yml", Some("app eu-west"), ""),
            ("s/app-eu--west.yml", None, "app-eu -west; app eu--west"),
            ("s/app.yml", None, ""),
            ("s/app/eu-west-1", None, ""),
        ] {
            let found = SpringTarget::parse_file(path).and_then(Result::ok).map(describe);
            assert_eq!(found.as_deref(), usual, "{path}");
            let found: Vec<_> = SpringTarget::other_file_readings(path)
                .into_iter()
                .map(describe)
                .collect();
            assert_eq!(found.join("; "), others, "{path}");
        }
    }

    #[test]
    fn invalid_path_problem_names_bad_segment() {
        let many = format!("s/a/{}", "p,".repeat(limits::SPRING_NAMES.value + 1));
        for (path, has_label, status, field) in [
            ("a---b/x/p", false, 400, "root"),
            ("a(_)b/x/p", false, 400, "root"),
            ("s/my%20app/p", false, 400, "application"),
            ("s/..(_)x/p", false, 400, "application"),
            ("s/,/p", false, 400, "application"),
            (&many, false, 400, "profiles"),
            ("s/a/b/main", false, 400, "path"),
            ("teams/payments/orders/default", true, 404, "label"),
        ] {
            let problem = SpringTarget::parse(path, has_label).expect_err(path);
            assert_eq!((problem.status, problem.field.as_deref()), (status, Some(field)));
        }
        assert!(SpringTarget::parse("s/a/p/feature(_)x%2Cmain", true).is_ok());
    }
}
