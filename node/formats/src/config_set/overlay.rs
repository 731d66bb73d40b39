//! Finds the patches that apply to a `ConfigSet`, in patch files and kustomizations, and applies them in order.
//!
//! This is the part of Kustomize that the nodes need to read a `ConfigSet` from Git, when they verify pull requests.
//! They see only the files in `workflow.pullRequests.files`. Where those do not show whether a patch applies, the
//! result is an error rather than a guess.

use std::collections::BTreeSet;

use confman_core::pull_request::Manifest;

use super::document::{
    ManifestError, ManifestFile, Source, find, is_config_set, items, members, metadata, read_file, text_member,
};
use super::spec::Spec;
use crate::tree::{Node, Value};

/// The most patches to read from one kustomization. Each has its own budget for aliases.
const MAX_PATCHES: usize = 256;

pub(super) struct Overlay<'a> {
    set: &'a Node,
    files: &'a [ManifestFile<'a>],
    /// `None` once a patch has deleted the `ConfigSet`.
    spec: Option<Spec<'a>>,
    /// Whether an earlier kustomization added a prefix or suffix, so that patches may use another name.
    is_renamed: bool,
}

impl<'a> Overlay<'a> {
    pub(super) fn new(source: Source<'a>, set: &'a Node, files: &'a [ManifestFile<'a>]) -> Result<Self, ManifestError> {
        Ok(Self {
            set,
            files,
            spec: Some(Spec::new(source, set)?),
            is_renamed: false,
        })
    }

    pub(super) fn render(mut self) -> Result<Manifest, ManifestError> {
        // A file that a kustomization names is applied there, because that decides its order and its target.
        let mut named = BTreeSet::new();
        for file in self.files.iter().filter(|file| is_kustomization(file.path)) {
            let (_, documents) = read_file(file)?;
            let paths = documents.iter().flat_map(patch_entries);
            let paths = paths.filter_map(|entry| text_member(entry, "path"));
            named.extend(paths.map(|path| resolve_path(file.path, path)));
        }
        for file in self.files.iter().filter(|file| !named.contains(file.path)) {
            let (source, documents) = read_file(file)?;
            for document in &documents {
                if is_kustomization(file.path) {
                    self.apply_kustomization(source, document)?;
                } else {
                    self.apply_patch(source, document, false)?;
                }
            }
        }
        self.spec
            .map_or_else(|| Ok(Manifest::default()), |spec| spec.to_manifest())
    }

    fn apply_kustomization(&mut self, source: Source<'a>, kustomization: &Node) -> Result<(), ManifestError> {
        for field in [
            "patchesStrategicMerge",
            "patchesJson6902",
            "replacements",
            "transformers",
        ] {
            if let Some(node) = kustomization.member(field).and_then(find_config_set) {
                let reason = format!("{field} is not supported for a ConfigSet; use patches");
                return Err(source.at(node).error(reason));
            }
        }
        if let Some(entry) = patch_entries(kustomization).get(MAX_PATCHES) {
            return Err(source.at(entry).error(format!("more than {MAX_PATCHES} patches")));
        }

        for entry in patch_entries(kustomization) {
            let target = entry.member("target").filter(|target| target.value != Value::Null);
            if !target.map_or(Ok(true), |target| self.is_target(source, target))? {
                continue;
            }

            let (source, patches) = if let Some(patch) = entry.member("patch") {
                let lines_before = patch.line;
                let source = Source { lines_before, ..source };
                // Kustomize trims the patch, which changes a block scalar at its end.
                (
                    source,
                    source.parse(patch.value.scalar_text().unwrap_or_default().trim())?,
                )
            } else {
                let path = resolve_path(source.path, text_member(entry, "path").unwrap_or_default());
                match self.files.iter().find(|file| file.path == path) {
                    Some(file) => read_file(file)?,
                    None if target.is_none() => continue,
                    None => {
                        let reason = "this patch targets the ConfigSet; add its file to workflow.pullRequests.files";
                        return Err(source.at(entry).error(reason));
                    }
                }
            };

            for patch in &patches {
                self.apply_patch(source, patch, target.is_some())?;
            }
        }

        let renames = |field| text_member(kustomization, field).is_some();
        self.is_renamed |= renames("namePrefix") || renames("nameSuffix");
        Ok(())
    }

    /// Applies `patch` if it names the `ConfigSet`, or if a kustomization's target has selected that.
    fn apply_patch(&mut self, source: Source<'a>, patch: &Node, is_targeted: bool) -> Result<(), ManifestError> {
        let at = source.at(patch);
        let is_json_patch = matches!(patch.value, Value::List(_));
        // Without a target, the patch itself has to name the `ConfigSet`.
        if !is_targeted {
            if is_json_patch {
                return Err(at.error("a JSON patch needs a target; list the kustomization that gives it one"));
            }
            if !is_config_set(patch) {
                let reason = "only patch files and files named kustomization.yaml can patch a ConfigSet";
                let nested = patch.member("spec").unwrap_or(patch).member("patches");
                return nested
                    .and_then(find_config_set)
                    .map_or(Ok(()), |_| Err(at.error(reason)));
            }

            let name = metadata(patch, "name").ok_or_else(|| at.error("the patch has no metadata.name"))?;
            if Some(name) != metadata(self.set, "name") {
                let doubt = self.may_be_new_name(name);
                return if doubt {
                    Err(at.error("use the ConfigSet's original name"))
                } else {
                    Ok(())
                };
            }

            let namespaces = metadata(patch, "namespace").zip(metadata(self.set, "namespace"));
            if namespaces.is_some_and(|(one, other)| one != other) {
                return Err(at.error("the patch has the name of the ConfigSet, but another namespace"));
            }
        }

        let Some(spec) = &mut self.spec else {
            return Ok(());
        };
        match patch.member("$patch").map(|directive| directive.value.scalar_text()) {
            None if is_json_patch => items(patch).iter().try_for_each(|it| spec.apply_operation(source, it)),
            None => spec.merge(source, patch),
            Some(Some("delete")) => {
                self.spec = None;
                Ok(())
            }
            Some(_) => Err(at.error("$patch is supported on a whole ConfigSet only as delete")),
        }
    }

    fn may_be_new_name(&self, name: &str) -> bool {
        self.is_renamed && name.contains(metadata(self.set, "name").unwrap_or_default())
    }

    /// Returns whether `target` selects the `ConfigSet`. Its labels and namespace may come from files that are not
    /// listed, so those can never rule it out.
    fn is_target(&self, source: Source<'_>, target: &Node) -> Result<bool, ManifestError> {
        let version = text_member(self.set, "apiVersion").and_then(|it| it.strip_prefix("confman.io/"));
        let mut is_certain = true;
        for (field, _) in members(target) {
            let Some(pattern) = text_member(target, field) else {
                continue;
            };
            let matches = |text: Option<&str>| matches_pattern(pattern, text.unwrap_or_default());
            // `None` means that the listed files cannot tell. That is so for a selector, for another namespace, and for
            // another name once a kustomization has added a prefix or suffix.
            let outcome = match field.as_str() {
                "group" => matches(Some("confman.io")),
                "version" => matches(version),
                "kind" => matches(Some("ConfigSet")),
                "name" => matches(metadata(self.set, "name")).filter(|is_match| *is_match || !self.is_renamed),
                "namespace" => matches(metadata(self.set, "namespace")).filter(|is_match| *is_match),
                _ => None,
            };
            if outcome == Some(false) {
                return Ok(false);
            }
            is_certain &= outcome.is_some();
        }
        let reason = "cannot tell whether this target selects the ConfigSet; select by kind and original name only";
        is_certain
            .then_some(true)
            .ok_or_else(|| source.at(target).error(reason))
    }
}

fn is_kustomization(path: &str) -> bool {
    let name = path.rsplit('/').next();
    matches!(name, Some("kustomization.yaml" | "kustomization.yml" | "Kustomization"))
}

fn patch_entries(kustomization: &Node) -> &[Node] {
    kustomization.member("patches").map_or_default(items)
}

fn find_config_set(node: &Node) -> Option<&Node> {
    find(node, &|it| {
        it.value.scalar_text().is_some_and(|text| text.contains("ConfigSet"))
    })
}

/// Resolves `relative` against the directory of the file `from`.
fn resolve_path(from: &str, relative: &str) -> String {
    let mut segments = Vec::new();
    for segment in from.split('/').chain([".."]).chain(relative.split('/')) {
        match segment {
            "" | "." => {}
            ".." => drop(segments.pop()),
            name => segments.push(name),
        }
    }
    segments.join("/")
}

/// Matches all of `text` against a regular expression. `None` unless that is a list of simple alternatives, such as
/// `^(Deployment|Stateful.*)$`.
fn matches_pattern(pattern: &str, text: &str) -> Option<bool> {
    let pattern = without_anchors(pattern);
    let group = pattern.strip_prefix("(?:").or_else(|| pattern.strip_prefix('('));
    let alternatives = group.and_then(|it| it.strip_suffix(')')).unwrap_or(pattern);
    alternatives.split('|').try_fold(false, |is_match, alternative| {
        Some(matches_alternative(without_anchors(alternative), text)? || is_match)
    })
}

fn without_anchors(pattern: &str) -> &str {
    pattern.trim_start_matches('^').trim_end_matches('$')
}

/// `None` if `pattern` has more than names, dots and a final `.*`.
fn matches_alternative(pattern: &str, text: &str) -> Option<bool> {
    let prefix = pattern.strip_suffix(".*");
    let fixed = prefix.unwrap_or(pattern);
    let is_simple = fixed
        .bytes()
        .all(|it| it.is_ascii_alphanumeric() || b"-.".contains(&it));
    let has_length = text.len() == fixed.len() || (prefix.is_some() && text.len() > fixed.len());
    let mut pairs = fixed.bytes().zip(text.bytes());
    is_simple.then(|| has_length && pairs.all(|(expected, actual)| expected == b'.' || expected == actual))
}
