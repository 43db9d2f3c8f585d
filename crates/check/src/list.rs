//! Checks a replicated list, such as a text, against the strong list specification (Attiya, Burckhardt, Gotsman, Morrison, Yang
//! and Zawirski, "Specification and complexity of collaborative text editing", PODC 2016):
//!
//! - **content**: a replica's list contains exactly the elements that its delivered edits inserted and did not delete, each once;
//! - **intention**: right after its own edit, a replica shows the new elements at the requested position;
//! - **total order**: there is a total order of all elements, including deleted ones, that every list respects.
//!
//! These properties imply that replicas with the same edits have the same list. [`crate::strong_eventual`] checks delivery and
//! equal states. [`ListMonitor::count_interleaving`] also counts interleaving anomalies, which the specification allows but users
//! dislike: text that two users typed concurrently at the same position ends up mixed (Kleppmann et al. 2019).

#[cfg(test)]
mod tests;
mod typing;

use crate::budget::Budget;
use crate::traces::graph::shortest_path;
use crate::verdict::Verdict;
use quorate_collections::{ChunkMap, ChunkSet};
pub use typing::Interleaving;
use typing::TypingRuns;

/// An insertion or deletion at one position of a list, as seen by its author.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Change {
    /// The index at which the change begins.
    pub index: u32,
    /// The element before that position; `None` at the beginning.
    pub previous: Option<u64>,
    /// The element at that position; `None` at the end.
    pub next: Option<u64>,
    /// The deleted elements, starting at the position.
    pub deleted: Vec<u64>,
    /// The inserted elements, each identified by a unique number.
    pub inserted: Vec<u64>,
}

/// Checks the edits, deliveries and list contents that replicas report. Elements, edits and replicas are identified by numbers.
#[derive(Clone, Debug, Default)]
pub struct ListMonitor {
    edits: ChunkMap<u64, EditEffect>,
    replicas: ChunkMap<u32, Replica>,
    /// For each pair of adjacent elements, the first list in which they occurred.
    adjacent_pairs: ChunkMap<(u64, u64), ListReference>,
    typing_runs: TypingRuns,
    list_count: u64,
    violation: Option<String>,
}

/// The elements that an edit inserted and deleted.
#[derive(Clone, Debug, Default)]
struct EditEffect {
    inserted: Vec<u64>,
    deleted: Vec<u64>,
}

/// The edits that a replica has delivered, and the elements that they inserted and deleted.
#[derive(Clone, Debug, Default)]
struct Replica {
    delivered: ChunkSet<u64>,
    inserted: ChunkSet<u64>,
    deleted: ChunkSet<u64>,
    /// The replica's last recorded list, unless it has delivered an edit since.
    list: Option<Vec<u64>>,
    /// The last list whose adjacent pairs were recorded. The next one usually differs in one place.
    paired_list: Vec<u64>,
    /// The elements that deliveries have made visible since `paired_list`, and those that they have hidden.
    shown_since: Vec<u64>,
    hidden_since: Vec<u64>,
    /// The expected result of the replica's own edit, to be compared with its next list.
    expected: Option<ExpectedList>,
}

/// The list that a replica must have right after its own edit.
#[derive(Clone, Debug)]
enum ExpectedList {
    /// The complete list, known because the list before the edit was recorded.
    Whole(Vec<u64>),
    /// Only the inserted elements, as (start index, elements).
    Part(u32, Vec<u64>),
}

/// Identifies a recorded list by its replica and its sequence number.
#[derive(Clone, Copy, Debug)]
struct ListReference {
    replica: u32,
    list: u64,
}

impl ListMonitor {
    /// Records that a replica applied its own edit, which consists of these changes in sequence.
    pub fn record_edit(&mut self, replica: u32, edit: u64, changes: &[Change]) {
        let author = self.replicas.entry(replica).or_default();
        changes.iter().for_each(|change| self.typing_runs.record(replica, edit, change, &author.delivered));
        let previous_list = author.list.take();
        let effect = EditEffect {
            inserted: changes.iter().flat_map(|change| change.inserted.iter().copied()).collect(),
            deleted: changes.iter().flat_map(|change| change.deleted.iter().copied()).collect(),
        };
        self.edits.insert(edit, effect);
        self.record_delivery(replica, edit);
        let expected = match previous_list {
            Some(list) => match apply_changes(list, changes) {
                Some(list) => Some(ExpectedList::Whole(list)),
                None => {
                    let text = format!("n{replica} edited a position that does not exist in its list");
                    self.violation.get_or_insert(text);
                    return;
                }
            },
            None => changes.last().map(|last| ExpectedList::Part(last.index, last.inserted.clone())),
        };
        self.replicas.entry(replica).or_default().expected = expected;
    }

    /// Records that a replica delivered an edit. This is idempotent.
    pub fn record_delivery(&mut self, replica: u32, edit: u64) {
        let replica = self.replicas.entry(replica).or_default();
        let Some(effect) = self.edits.get(&edit) else { return };
        if replica.delivered.insert(edit) {
            let is_shown = |element: &&u64| replica.inserted.insert(**element) && !replica.deleted.contains(element);
            replica.shown_since.extend(effect.inserted.iter().filter(is_shown));
            let is_hidden = |element: &&u64| replica.deleted.insert(**element) && replica.inserted.contains(element);
            replica.hidden_since.extend(effect.deleted.iter().filter(is_hidden));
            (replica.list, replica.expected) = (None, None);
        }
    }

    /// Records that a replica restarted and recovered only `edits`.
    pub fn record_restart(&mut self, replica: u32, edits: impl IntoIterator<Item = u64>) {
        self.replicas.insert(replica, Replica::default());
        self.typing_runs.end_run(replica);
        edits.into_iter().for_each(|edit| self.record_delivery(replica, edit));
    }

    /// Records a replica's list and checks content and intention. Returns `false` only for the first violation; later violations
    /// are ignored. The cost is linear in the length of the list, so large lists should be recorded rarely.
    pub fn record_list(&mut self, replica: u32, list: &[u64]) -> bool {
        self.list_count += 1;
        if self.violation.is_some() {
            return true;
        }
        let list_number = self.list_count;
        let state = self.replicas.entry(replica).or_default();
        let previous = std::mem::replace(&mut state.paired_list, list.to_vec());
        let prefix = previous.iter().zip(list).take_while(|(old, new)| old == new).count();
        let (old_rest, new_rest) = (previous[prefix..].iter().rev(), list[prefix..].iter().rev());
        let suffix = old_rest.zip(new_rest).take_while(|(old, new)| old == new).count();
        let changed = prefix..list.len() - suffix;
        let is_explained = state.deliveries_explain(&previous[prefix..previous.len() - suffix], &list[changed.clone()]);
        let wrong_content = if is_explained { None } else { state.find_wrong_content(list) };
        let violation = wrong_content.or_else(|| state.find_wrong_position(list));
        state.list = Some(list.to_vec());
        state.expected = None;
        if let Some(text) = violation {
            self.violation = Some(format!("list {list_number} of n{replica} {text}"));
            return false;
        }
        for pair in list[changed.start.saturating_sub(1)..list.len().min(changed.end + 1)].windows(2) {
            self.adjacent_pairs.entry((pair[0], pair[1])).or_insert(ListReference { replica, list: list_number });
        }
        true
    }

    pub fn list_count(&self) -> u64 {
        self.list_count
    }

    /// Checks that no list violated content or intention, and that a single total order explains all lists.
    pub fn judge(&self) -> Verdict {
        if let Some(text) = &self.violation {
            return Verdict::Violation(text.clone());
        }
        if self.list_count == 0 {
            return Verdict::Unknown("no list was observed".to_string());
        }
        match find_cycle(&self.adjacent_pairs) {
            Some(cycle) => Verdict::Violation(format!("no order explains all lists: {}", self.describe_cycle(&cycle))),
            None => Verdict::Ok,
        }
    }

    /// Counts the interleaved typing runs in a list, usually the final list.
    pub fn count_interleaving(&self, list: &[u64]) -> Interleaving {
        self.typing_runs.count_interleaving(list)
    }

    /// Describes a cycle of elements. Consecutive edges from the same list are merged into one statement.
    fn describe_cycle(&self, cycle: &[u64]) -> String {
        let mut statements: Vec<(u64, u64, ListReference)> = Vec::new();
        for (&before, &after) in cycle.iter().zip(cycle.iter().cycle().skip(1)) {
            let reference = self.adjacent_pairs[&(before, after)];
            match statements.last_mut() {
                // Never merge the whole cycle into a single statement.
                Some((first, last, merged)) if merged.list == reference.list && *first != after => *last = after,
                _ => statements.push((before, after, reference)),
            }
        }
        let describe = |(before, after, ListReference { replica, list }): &(u64, u64, ListReference)| {
            format!("{before} precedes {after} in list {list} of n{replica}")
        };
        statements.iter().map(describe).collect::<Vec<_>>().join(", ")
    }
}

impl Replica {
    /// Whether the deliveries since the last list turn the elements of `old` into those of `new`, the parts in which the two lists
    /// differ. The last list had the right content, so the new one then has it too.
    fn deliveries_explain(&mut self, old: &[u64], new: &[u64]) -> bool {
        let sorted_with = |since: &mut Vec<u64>, part: &[u64]| {
            let mut elements = std::mem::take(since);
            elements.extend(part);
            elements.sort_unstable();
            elements
        };
        sorted_with(&mut self.shown_since, old) == sorted_with(&mut self.hidden_since, new)
    }

    /// Finds an element that the list should not contain, contains twice, or lacks.
    fn find_wrong_content(&self, list: &[u64]) -> Option<String> {
        let mut seen_elements = ChunkSet::new();
        for element in list {
            if !seen_elements.insert(*element) {
                return Some(format!("contains element {element} twice"));
            }
            if !self.inserted.contains(element) {
                return Some(format!("contains element {element}, but the replica has not delivered its insertion"));
            }
            if self.deleted.contains(element) {
                return Some(format!("contains element {element}, but the replica has delivered its deletion"));
            }
        }
        let missing = self.inserted.iter().find(|element| !seen_elements.contains(element) && !self.deleted.contains(element));
        missing.map(|element| format!("is missing element {element}, which was inserted and not deleted"))
    }

    /// Finds an element that is not where the replica's own edit put it.
    fn find_wrong_position(&self, list: &[u64]) -> Option<String> {
        match self.expected.as_ref()? {
            ExpectedList::Whole(expected) => {
                let (index, (actual, expected_element)) =
                    list.iter().zip(expected).enumerate().find(|(_, (actual, wanted))| actual != wanted)?;
                Some(format!("has element {actual} at index {index}, but the replica has just put {expected_element} there"))
            }
            ExpectedList::Part(from, inserted) => {
                let (element, index) =
                    inserted.iter().zip(*from as usize..).find(|(element, position)| list.get(*position) != Some(element))?;
                Some(format!("lacks element {element} at index {index}, where the replica has just inserted it"))
            }
        }
    }
}

/// Applies the changes to a list. Returns `None` if a position is out of range or the deleted elements do not match.
fn apply_changes(mut list: Vec<u64>, changes: &[Change]) -> Option<Vec<u64>> {
    for change in changes {
        let index = change.index as usize;
        let end = index + change.deleted.len();
        if list.get(index..end)? != change.deleted {
            return None;
        }
        list.splice(index..end, change.inserted.iter().copied());
    }
    Some(list)
}

/// The maximum number of start elements tried in the search for the shortest cycle.
const CYCLES_SEARCHED_MAX: usize = 200;

/// Finds a short cycle in the graph whose edges are the pairs of adjacent elements.
fn find_cycle(pairs: &ChunkMap<(u64, u64), ListReference>) -> Option<Vec<u64>> {
    let elements: ChunkSet<u64> = pairs.keys().flat_map(|(before, after)| [*before, *after]).collect();
    let elements: Vec<u64> = elements.into_iter().collect();
    let number_of = |element: &u64| elements.binary_search(element).expect("all elements of the pairs were collected");
    let mut successors: Vec<Vec<u32>> = vec![Vec::new(); elements.len()];
    let mut predecessor_counts = vec![0; elements.len()];
    for (before, after) in pairs.keys() {
        successors[number_of(before)].push(number_of(after) as u32);
        predecessor_counts[number_of(after)] += 1;
    }
    // Remove elements in topological order (Kahn's algorithm). The remaining elements lie on a cycle or are reachable from one.
    let mut ready: Vec<usize> = (0..elements.len()).filter(|element| predecessor_counts[*element] == 0).collect();
    while let Some(element) = ready.pop() {
        for next in successors[element].iter().map(|next| *next as usize) {
            predecessor_counts[next] -= 1;
            if predecessor_counts[next] == 0 {
                ready.push(next);
            }
        }
    }
    let remaining = || (0..elements.len()).filter(|element| predecessor_counts[*element] > 0);
    let shortest_cycle = |element: usize| {
        let mut unlimited_budget = Budget::new(u64::MAX, u64::MAX);
        shortest_path(&successors, element, element, &mut unlimited_budget).expect("the budget is unlimited")
    };
    let mut cycle = remaining()
        .take(CYCLES_SEARCHED_MAX)
        .filter_map(shortest_cycle)
        .min_by_key(Vec::len)
        .or_else(|| remaining().skip(CYCLES_SEARCHED_MAX).find_map(shortest_cycle))?;
    // The path repeats its first element at the end.
    cycle.pop();
    Some(cycle.into_iter().map(|element| elements[element]).collect())
}
