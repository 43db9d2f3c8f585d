//! Keeps the time for a file with many cases linear. Each case is parsed several times, and the functions that parse take only text.
//! So the last such file stays parsed, and a case gets a tree without the cases that cannot concern it.

use super::cases::{CASE, CASES, apply_case_and_overrides};
use super::tree::{Entry, SyntaxNode};
use super::{Errors, Override, Source, parse_tree};
use quorate_engine::collections::{ChunkMap, ChunkSet};
use std::cell::RefCell;

struct ParsedFile {
    bytes: Vec<u8>,
    /// Its table of cases is empty.
    root: SyntaxNode,
    cases: Vec<Entry>,
    indices: ChunkMap<String, usize>,
    /// The cases that concern all others.
    shared: ChunkSet<usize>,
}

thread_local! {
    static LAST: RefCell<Option<ParsedFile>> = const { RefCell::new(None) };
}

/// Like [`parse_tree`], but if an override chooses a case, others may be missing.
pub(crate) fn parse_tree_of_case(source: &Source<'_>, overrides: &[Override]) -> Result<SyntaxNode, Errors> {
    narrow_tree(source, overrides).map_or_else(|| parse_tree(source, overrides), Ok)
}

/// `None` also for any error, whose message may need all cases.
pub(super) fn narrow_tree(source: &Source<'_>, overrides: &[Override]) -> Option<SyntaxNode> {
    let chosen = overrides.iter().find(|set| set.key.trim() == CASE)?;
    if overrides.iter().any(|set| set.key.trim().starts_with(CASES)) {
        return None;
    }
    let mut root = LAST.with_borrow_mut(|last| {
        if last.as_ref().is_none_or(|file| file.bytes != source.bytes) {
            *last = ParsedFile::of(source);
        }
        last.as_ref()?.tree_for(chosen.value.trim(), overrides)
    })?;
    apply_case_and_overrides(&mut root, overrides).is_empty().then_some(root)
}

fn cases_mut(root: &mut SyntaxNode) -> Option<&mut Vec<Entry>> {
    root.get_mut(CASES)?.entries_mut()
}

/// The cases that the expectations of a table name.
fn named_by(table: &SyntaxNode, cases: &[Entry]) -> Vec<usize> {
    let sections = table.entries().iter().filter(|entry| entry.key.starts_with("expect"));
    sections.flat_map(|section| (0..cases.len()).filter(|index| section.node.mentions(&cases[*index].key))).collect()
}

impl ParsedFile {
    fn of(source: &Source<'_>) -> Option<ParsedFile> {
        // The file's own choice would be applied already.
        let mut root = parse_tree(source, &[]).ok().filter(|root| root.get(CASE).is_none())?;
        let cases = std::mem::take(cases_mut(&mut root)?);
        let mut shared: ChunkSet<usize> = named_by(&root, &cases).into_iter().collect();
        // One case is enough to show that a parameter is used, or that a class is declared.
        let parameters = root.get("parameters").into_iter().flat_map(SyntaxNode::entries);
        shared.extend(parameters.filter_map(|parameter| cases.iter().position(|case| case.node.mentions(&parameter.key))));
        let mut classes = ChunkSet::new();
        for (index, case) in cases.iter().enumerate() {
            shared.extend(super::cases::declared_classes(&case.node).filter(|name| classes.insert(*name)).map(|_| index));
        }
        let indices = cases.iter().map(|case| case.key.clone()).zip(0..).collect();
        drop(classes);
        Some(ParsedFile { bytes: source.bytes.to_vec(), root, cases, indices, shared })
    }

    fn tree_for(&self, case: &str, overrides: &[Override]) -> Option<SyntaxNode> {
        let chosen = *self.indices.get(case)?;
        let mut kept = self.shared.clone();
        kept.insert(chosen);
        kept.extend(named_by(&self.cases[chosen].node, &self.cases));
        for set in overrides.iter().filter(|set| set.key.trim().starts_with("expect")) {
            kept.extend((0..self.cases.len()).filter(|index| set.value.contains(&self.cases[*index].key)));
        }
        let mut root = self.root.clone();
        cases_mut(&mut root)?.extend(kept.into_iter().map(|index| self.cases[index].clone()));
        Some(root)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::cases::case_names;

    #[test]
    fn a_case_gets_only_the_cases_that_concern_it() {
        let mut text = "duration = '1s'\nexpect.less = 'x of c3 < c4'\n[cases]\nown.expect.more = 'x > c7'\n".to_string();
        text.extend((0..100).map(|index| format!("c{index}.nodes = {index}\n")));
        for (case, kept) in [("c50", &["c3", "c4", "c50"][..]), ("own", &["own", "c3", "c4", "c7"])] {
            let source = Source { name: String::new(), bytes: text.as_bytes() };
            let root = narrow_tree(&source, &[Override { key: CASE.into(), value: case.into() }]).unwrap();
            assert_eq!(case_names(&root), kept);
        }
    }
}
