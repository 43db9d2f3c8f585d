//! Keeps the time for a file with many cases linear. Each case is parsed several times, and the functions that parse take only text.
//! So the last such file stays parsed, and a case gets a tree without the cases that cannot concern it.

use super::axes::{AXES, AxisSyntax, CASE, CASES, axes_of, chooses_case, is_key_of_axes};
use super::cases::{apply_cases_and_overrides, declared_classes};
use super::tree::{Entry, SyntaxNode};
use super::{Errors, Override, Source, parse_tree};
use quorate_engine::collections::{ChunkMap, ChunkSet};
use std::cell::RefCell;

struct ParsedFile {
    bytes: Vec<u8>,
    /// The tables of its axes are empty.
    root: SyntaxNode,
    axes: Vec<ParsedAxis>,
}

struct ParsedAxis {
    key: String,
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
    let mut root = LAST.with_borrow_mut(|last| {
        if last.as_ref().is_none_or(|file| file.bytes != source.bytes) {
            if !may_choose_case(source, overrides) {
                return None;
            }
            *last = ParsedFile::of(source);
        }
        last.as_ref()?.tree_for(overrides)
    })?;
    apply_cases_and_overrides(&mut root, overrides).is_empty().then_some(root)
}

/// Spares most scenarios a further parse.
fn may_choose_case(source: &Source<'_>, overrides: &[Override]) -> bool {
    let mentions_axes = || source.bytes.windows(AXES.len()).any(|window| window == AXES.as_bytes());
    overrides.iter().any(|set| set.key.trim() == CASE) || !overrides.is_empty() && mentions_axes()
}

fn cases_mut<'a>(root: &'a mut SyntaxNode, axis: &str) -> Option<&'a mut Vec<Entry>> {
    let table = if axis == CASE { root.get_mut(CASES) } else { root.get_mut(AXES)?.get_mut(axis) };
    table?.entries_mut()
}

/// The cases that the expectations of a table name.
fn named_by(table: &SyntaxNode, cases: &[Entry]) -> Vec<usize> {
    let sections = table.entries().iter().filter(|entry| entry.key.starts_with("expect"));
    sections.flat_map(|section| (0..cases.len()).filter(|index| section.node.mentions(&cases[*index].key))).collect()
}

impl ParsedAxis {
    fn of(root: &SyntaxNode, axis: AxisSyntax<'_>) -> ParsedAxis {
        let cases = Vec::from_iter(axis.cases().cloned());
        let mut shared: ChunkSet<usize> = named_by(root, &cases).into_iter().collect();
        // One case is enough to show that a parameter is used, or that a class is declared.
        let parameters = root.get("parameters").into_iter().flat_map(SyntaxNode::entries);
        shared.extend(parameters.filter_map(|parameter| cases.iter().position(|case| case.node.mentions(&parameter.key))));
        let mut classes = ChunkSet::new();
        for (index, case) in axis.cases().enumerate() {
            shared.extend(declared_classes(&case.node).filter(|name| classes.insert(*name)).map(|_| index));
        }
        let indices = cases.iter().map(|case| case.key.clone()).zip(0..).collect();
        ParsedAxis { key: axis.key.to_string(), cases, indices, shared }
    }

    fn chosen_index(&self, overrides: &[Override]) -> Option<usize> {
        let choice = overrides.iter().find(|set| chooses_case(set, &self.key))?;
        self.indices.get(choice.value.trim()).copied()
    }
}

impl ParsedFile {
    fn of(source: &Source<'_>) -> Option<ParsedFile> {
        let mut root = parse_tree(source, &[]).ok()?;
        let written = axes_of(&root);
        // The file's own choice would be applied already.
        if written.is_empty() || written.iter().any(|axis| axis.choice.is_some()) {
            return None;
        }
        let axes = Vec::from_iter(written.into_iter().map(|axis| ParsedAxis::of(&root, axis)));
        for axis in &axes {
            cases_mut(&mut root, &axis.key)?.clear();
        }
        Some(ParsedFile { bytes: source.bytes.to_vec(), root, axes })
    }

    /// `None` unless the overrides choose a case of each axis, and define none.
    fn tree_for(&self, overrides: &[Override]) -> Option<SyntaxNode> {
        let is_choice = |set: &Override| self.axes.iter().any(|axis| chooses_case(set, &axis.key));
        if overrides.iter().any(|set| is_key_of_axes(&set.key) && !is_choice(set)) {
            return None;
        }
        let chosen = self.axes.iter().map(|axis| axis.chosen_index(overrides)).collect::<Option<Vec<usize>>>()?;
        let chosen_cases = Vec::from_iter(self.axes.iter().zip(&chosen).map(|(axis, index)| &axis.cases[*index].node));
        let mut root = self.root.clone();
        for (axis, index) in self.axes.iter().zip(chosen) {
            let mut kept = axis.shared.clone();
            kept.insert(index);
            kept.extend(chosen_cases.iter().flat_map(|case| named_by(case, &axis.cases)));
            for set in overrides.iter().filter(|set| set.key.trim().starts_with("expect")) {
                kept.extend((0..axis.cases.len()).filter(|index| set.value.contains(&axis.cases[*index].key)));
            }
            cases_mut(&mut root, &axis.key)?.extend(kept.into_iter().map(|index| axis.cases[index].clone()));
        }
        Some(root)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_case_gets_only_the_cases_that_concern_it() {
        for (table, key) in [("cases", CASE), ("axes.size", "size")] {
            let mut text = format!("duration = '1s'\nexpect.less = 'x of c3 < c4'\n[{table}]\nown.expect.more = 'x > c7'\n");
            text.extend((0..100).map(|index| format!("c{index}.nodes = {index}\n")));
            for (case, kept) in [("c50", &["c3", "c4", "c50"][..]), ("own", &["own", "c3", "c4", "c7"])] {
                let source = Source { name: String::new(), bytes: text.as_bytes() };
                let root = narrow_tree(&source, &[Override { key: key.into(), value: case.into() }]).unwrap();
                assert_eq!(axes_of(&root)[0].names(), kept);
            }
        }
    }
}
