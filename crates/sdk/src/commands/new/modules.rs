//! Reduces the source of a family to one protocol and the top-level modules that it needs. `scripts/check-copies` builds the result.

use super::copy::Files;

const ROOT: &str = "src/lib.rs";
const FAMILY_FILE: &str = "src/family.rs";
const LIST_START: &str = "#[cfg(not(test))]\nconst PROTOCOLS";
const LIST_END: &str = "const PROTOCOLS: &[Protocol] = &[];\n";

/// `index` is the place of `original` in the family's list. The copy is called `name`.
pub(super) fn only_protocol(mut files: Files, name: &str, original: &str, index: usize) -> Files {
    for (_, text) in &mut files {
        *text = text.replace("\r\n", "\n");
    }
    let list = files.iter().find(|(path, _)| path == FAMILY_FILE).expect("each family has this file").1.clone();
    let (head, rest) = list.split_once(LIST_START).expect("each family lists its protocols");
    let (entries, tail) = rest.split_once(LIST_END).expect("the list for unit tests comes last");
    let entry = entries.split("crate::").nth(index + 1).expect("the list names each protocol by its path");
    let entry = entry.split([',', ']']).next().unwrap_or(entry);
    let needed = needed_modules(&files, first_word(entry));
    let is_dropped = |module: &str| !needed.iter().any(|kept| kept == module);
    files.retain(|(path, _)| !is_dropped(module_of(path)));
    // The planted runs name scenarios of the original.
    let head = without_lines(head, |line| line.contains(".with_planted_runs(") || names_after(line, "crate::").any(is_dropped));
    let copy = format!("Protocol {{ name: {name:?}, scenarios: &[], ..crate::{entry} }}");
    let list = format!("{head}/// The copy of `{original}`.\nconst PROTOCOLS: &[Protocol] = &[{copy}];\n{tail}");
    for (path, text) in &mut files {
        match path.as_str() {
            FAMILY_FILE => *text = list.replace(&format!("{original:?}"), &format!("{name:?}")),
            ROOT => *text = without_modules(text, is_dropped),
            _ => {}
        }
    }
    files
}

fn module_of(path: &str) -> &str {
    first_word(path.strip_prefix("src/").unwrap_or(path))
}

fn first_word(text: &str) -> &str {
    text.split(|character: char| !character.is_alphanumeric() && character != '_').next().unwrap_or(text)
}

/// The first segment of each path that starts with `prefix`, also within braces.
fn names_after<'t>(text: &'t str, prefix: &'t str) -> impl Iterator<Item = &'t str> {
    text.match_indices(prefix).flat_map(move |(start, _)| {
        let rest = &text[start + prefix.len()..];
        let mut names = vec![first_word(rest)];
        let mut depth = 0;
        for (position, character) in rest.char_indices() {
            depth += i32::from(character == '{') - i32::from(character == '}');
            match (depth, character) {
                (..=0, _) => break,
                (1, '{' | ',') => names.push(first_word(rest[position + 1..].trim_start())),
                _ => {}
            }
        }
        names
    })
}

fn needed_modules(files: &Files, protocol: &str) -> Vec<String> {
    let mut needed = ["family", "lib", protocol].map(String::from).to_vec();
    // The first one names all protocols, so it is not followed.
    let mut next = 1;
    while let Some(module) = needed.get(next).cloned() {
        for (path, text) in files.iter().filter(|(path, _)| module_of(path) == module) {
            let code = without_lines(text, |line| line.trim_start().starts_with("//"));
            let to_root = "super::".repeat(path.matches('/').count() - usize::from(path.ends_with("/mod.rs")));
            let mut names = Vec::from_iter(names_after(&code, "crate::").chain(names_after(&code, &to_root)));
            if path == ROOT {
                names.extend(files.iter().map(|(path, _)| module_of(path)).filter(|name| code.contains(&format!("{name}::"))));
            }
            for name in names {
                if !needed.iter().any(|known| known == name) {
                    needed.push(name.to_string());
                }
            }
        }
        next += 1;
    }
    needed
}

fn without_lines(text: &str, is_dropped: impl Fn(&str) -> bool) -> String {
    text.lines().filter(|line| !is_dropped(line)).flat_map(|line| [line, "\n"]).collect()
}

/// Also allows dead code, since the shared modules have parts that only other protocols use.
fn without_modules(root: &str, is_dropped: impl Fn(&str) -> bool) -> String {
    let mut lines = vec!["#![allow(dead_code, unused_imports)]"];
    for line in root.lines() {
        let module = line.trim_start_matches("pub ").strip_prefix("mod ").map(first_word);
        if module.is_some_and(&is_dropped) {
            while lines.pop_if(|attribute| attribute.starts_with("#[")).is_some() {}
        } else {
            lines.push(line);
        }
    }
    lines.join("\n") + "\n"
}
