//! Checks imports: no cycle between sibling modules, and no source included by path.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::source::{self, Module};
use crate::{Finding, TrackedFile};

/// For each child of one module, the siblings that it imports and one file that does so.
type Graph<'a> = BTreeMap<&'a str, BTreeMap<&'a str, &'a str>>;

/// Reports every file that uses the `path` attribute, or includes source that no build script generated.
pub fn check_includes(files: &[TrackedFile]) -> Vec<Finding> {
    let is_include = |tokens: &[&str]| {
        matches!(
            tokens,
            ["#", "[", "path", "=", ..] | [",", "path", "=", "\"", ")", "]", ..] | ["include", "!", "(", "\"", ..]
        )
    };
    let sources = files.iter().filter(|file| file.has_extension("rs"));
    sources
        .filter(|file| {
            let tokens = source::tokenize(&file.text);
            (0..tokens.len()).any(|at| is_include(&tokens[at..]))
        })
        .map(|file| Finding::new(&file.path, 0, "includes source by path: share it through a library"))
        .collect()
}

/// Reports the shortest import cycle through each module and its siblings, in the libraries and binaries among `roots`.
///
/// Code under `#[cfg(test)]` is ignored.
pub fn check_cycles(files: &[TrackedFile], roots: &BTreeSet<String>) -> Vec<Finding> {
    let mut findings = Vec::new();
    for root in roots.iter().filter(|root| root.contains("/src/")) {
        let modules = source::modules(files, root, false);
        for parent in &modules {
            let graph = import_graph(parent, &modules);
            let mut reported = BTreeSet::new();
            for cycle in graph.keys().filter_map(|start| shortest_cycle(&graph, start)) {
                if reported.insert(cycle.iter().copied().collect::<BTreeSet<_>>()) {
                    let describe = |step: &[&str]| format!("{} ({})", step[0], graph[step[0]][step[1]]);
                    let steps = cycle.windows(2).map(describe).collect::<Vec<_>>().join(" -> ");
                    findings.push(Finding::new(root, 0, format!("import cycle: {steps} -> {}", cycle[0])));
                }
            }
        }
    }
    findings
}

fn import_graph<'a>(parent: &Module<'a>, modules: &[Module<'a>]) -> Graph<'a> {
    let first_below = |path: &[&'a str]| path.strip_prefix(parent.path.as_slice())?.first().copied();
    // For each name in `parent`, the child that provides it.
    let children = modules.iter().filter_map(|module| first_below(&module.path));
    let mut providers: BTreeMap<&str, &str> = children.map(|child| (child, child)).collect();
    for at in (0..parent.tokens.len()).filter(|at| parent.tokens[*at] == "use") {
        for (path, name) in expand_use_tree(&mut &parent.tokens[at + 1..], Vec::new()) {
            let path = absolute_path(&parent.path, &path);
            let Some(provider) = first_below(&path).and_then(|child| providers.get(child).copied()) else {
                continue;
            };
            let globbed = modules
                .iter()
                .filter(|module| name == "*" && path.split_last().is_some_and(|(_, from)| from == module.path));
            for name in globbed.flat_map(|module| exported_names(&module.tokens)).chain([name]) {
                providers.entry(name).or_insert(provider);
            }
        }
    }
    let mut graph = Graph::new();
    for module in modules {
        let Some(child) = first_below(&module.path) else {
            continue;
        };
        for path in relative_paths(&module.tokens) {
            let provider = first_below(&absolute_path(&module.path, &path)).and_then(|name| providers.get(name));
            if let Some(provider) = provider.filter(|provider| **provider != child) {
                graph.entry(child).or_default().insert(provider, module.file);
            }
        }
    }
    graph
}

/// The names that a glob import of the module with these tokens can bring in.
fn exported_names<'a>(tokens: &[&'a str]) -> Vec<&'a str> {
    let names = (0..tokens.len()).flat_map(|at| match tokens[at..] {
        ["pub" | ")", "use", ref tree @ ..] => expand_use_tree(&mut &*tree, Vec::new())
            .into_iter()
            .map(|(_, name)| name)
            .collect(),
        [
            "fn" | "struct" | "enum" | "trait" | "type" | "const" | "static" | "mod",
            name,
            ..,
        ] => vec![name],
        _ => Vec::new(),
    });
    names.collect()
}

/// Every path that starts with `crate` or `super`, in a `use` or inline.
fn relative_paths<'a>(mut tokens: &[&'a str]) -> Vec<Vec<&'a str>> {
    let mut found = Vec::new();
    loop {
        match tokens {
            [] => return found,
            ["crate" | "super", "::", ..] => {
                let paths = expand_use_tree(&mut tokens, Vec::new());
                found.extend(paths.into_iter().map(|(path, _)| path));
            }
            [_, rest @ ..] => tokens = rest,
        }
    }
}

/// Consumes a path or use tree, and returns each path in it with the name that it binds.
fn expand_use_tree<'a>(tokens: &mut &[&'a str], mut path: Vec<&'a str>) -> Vec<(Vec<&'a str>, &'a str)> {
    while let [segment, "::", rest @ ..] = *tokens {
        path.push(segment);
        *tokens = rest;
    }
    match *tokens {
        [] => Vec::new(),
        ["{", rest @ ..] => {
            *tokens = rest;
            let mut found = Vec::new();
            while let [next, rest @ ..] = *tokens {
                match *next {
                    "}" => {
                        *tokens = rest;
                        break;
                    }
                    "," => *tokens = rest,
                    _ => found.extend(expand_use_tree(tokens, path.clone())),
                }
            }
            found
        }
        [last, "as", name, rest @ ..] | [last @ name, rest @ ..] => {
            *tokens = rest;
            let name = if *name == "self" {
                path.last().unwrap_or(name)
            } else {
                name
            };
            vec![([&path[..], &[*last]].concat(), name)]
        }
    }
}

/// Resolves `path`, as written in `module`, to a path from the crate root.
fn absolute_path<'a>(module: &[&'a str], path: &[&'a str]) -> Vec<&'a str> {
    let mut resolved = module.to_vec();
    for segment in path {
        match *segment {
            "crate" => resolved.clear(),
            "super" => drop(resolved.pop()),
            "self" => {}
            name => resolved.push(name),
        }
    }
    resolved
}

/// Returns the modules of the shortest cycle through `start`, with `start` first and last.
fn shortest_cycle<'a>(graph: &Graph<'a>, start: &'a str) -> Option<Vec<&'a str>> {
    let mut seen = BTreeSet::new();
    let mut pending = VecDeque::from([vec![start]]);
    while let Some(path) = pending.pop_front() {
        for next in graph.get(path.last()?).into_iter().flat_map(BTreeMap::keys) {
            let longer = [&path[..], &[*next]].concat();
            if *next == start {
                return Some(longer);
            } else if seen.insert(next) {
                pending.push_back(longer);
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks a crate in which `a` imports `b`, and `b` and its child have the given source.
    fn findings(b: &str, child: &str) -> Vec<String> {
        let root = "mod a; mod b; mod c; pub use a::{A as Renamed, inner::{self, *}}; pub use other::Foreign;";
        let files = [
            TrackedFile::new("x/src/lib.rs", root),
            TrackedFile::new("x/src/a.rs", "use crate::b::B; pub mod inner { pub struct Globbed; }"),
            TrackedFile::new("x/src/b.rs", b),
            TrackedFile::new("x/src/b/child.rs", child),
            TrackedFile::new("x/src/c.rs", "use crate::a;"),
        ];
        let roots = BTreeSet::from(["x/src/lib.rs".to_owned()]);
        let found = check_cycles(&files, &roots);
        found.into_iter().map(|finding| finding.text).collect()
    }

    #[test]
    fn cycle_is_found_in_every_import_syntax() {
        for b in [
            "use crate::a::A;",
            "use crate::{Foreign, b::{self, B}, a::{A, Z}};",
            "fn f() { crate::a::g::<u8>() }",
            "use super::a;",
            "mod inline { use super::super::a; }",
            "use crate::Renamed;",
            "use crate::inner;",
            "use crate::Globbed;",
            "#[cfg(test)] use std::fmt; use crate::a;",
            "struct S { #[cfg(test)] x: u8, y: crate::a::A }",
        ] {
            let expected = ["import cycle: a (x/src/a.rs) -> b (x/src/b.rs) -> a"];
            assert_eq!(findings(b, ""), expected, "{b}");
        }
    }

    #[test]
    fn longer_cycle_is_reported_once_with_files() {
        let expected = ["import cycle: a (x/src/a.rs) -> b (x/src/b/child.rs) -> c (x/src/c.rs) -> a"];
        assert_eq!(findings("mod child;", "use super::super::c;"), expected);
    }

    #[test]
    fn comments_and_tests_are_ignored() {
        for b in [
            "/// [`crate::a`]\nconst S: &str = \"crate::a\";",
            "#[cfg(test)] mod child;",
            "#[cfg(test)] mod tests { fn f() {} use crate::a; }",
            "#[cfg(test)] fn f<T, U>() { crate::a::g() }",
            "mod inline { use super::a; }",
            "pub(crate) use crate::Foreign;",
        ] {
            assert_eq!(findings(b, "use crate::a;"), [""; 0], "{b}");
        }
    }

    #[test]
    fn cycle_between_nested_modules_is_found() {
        let b = "mod child; use child::Child; mod other { use super::Child; }";
        let expected = ["import cycle: child (x/src/b/child.rs) -> other (x/src/b.rs) -> child"];
        assert_eq!(findings(b, "use crate::b::other::Other;"), expected);
        assert_eq!(findings(b, "use super::Parent;"), [""; 0]);
    }

    #[test]
    fn source_included_by_path_is_found() {
        for (text, expected) in [
            ("#[path = \"../a.rs\"] mod a;", 1),
            ("#[cfg_attr(unix, path = \"a.rs\")] mod a;", 1),
            ("include!(\"a.rs\");", 1),
            ("include!(concat!(env!(\"OUT_DIR\"), \"/a.rs\"));", 0),
            ("// #[path = \"a.rs\"]\nfn f() { warn!(error, path = \"/\"); }", 0),
        ] {
            let files = [TrackedFile::new("a.rs", text)];
            assert_eq!(check_includes(&files).len(), expected, "{text}");
        }
    }
}
