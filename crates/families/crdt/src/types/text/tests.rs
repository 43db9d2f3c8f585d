//! Compares the text CRDT with a slow oracle that follows the definitions in the RGA and Fugue papers, and tests known examples
//! in which concurrently typed passages interleave.

use super::*;
use crate::types::laws::tests::{differing_pieces, random_choices};
use crate::types::{Mistake, Origin, TextEdit, TextOrder};
use quorate_effort::effort;
use quorate_engine::{NodeId, Wire};

const TEXT_ORDERS: [TextOrder; 2] = [TextOrder::Rga, TextOrder::Fugue];

fn config_ordered_by(order: TextOrder) -> CrdtConfig {
    CrdtConfig { text_order: order, ..CrdtConfig::default() }
}

fn edit(position: u32, deleted: u32, inserted: &str) -> TextEdit {
    TextEdit { place: Some(position), deleted, inserted: inserted.to_string() }
}

fn visible_text(text: &Text) -> String {
    text.characters().map(|(_, character)| character).collect()
}

/// A character as a node of the trees in the RGA and Fugue papers.
struct TreeNode {
    timestamp: u64,
    id: CharacterId,
    parent: Option<CharacterId>,
    side: Side,
    character: char,
}

/// All characters of a text, including deleted ones.
fn tree_nodes(text: &Text) -> Vec<TreeNode> {
    let mut nodes = Vec::new();
    for (dot, inserted) in &text.content.inserted {
        for (first, run) in inserted.runs_with_ids(*dot) {
            for (character, offset) in run.text.chars().zip(0..) {
                let (parent, side) =
                    if offset == 0 { (run.parent, run.side) } else { (Some(first.offset_by(offset - 1)), Side::Right) };
                nodes.push(TreeNode { timestamp: inserted.timestamp, id: first.offset_by(offset), parent, side, character });
            }
        }
    }
    nodes
}

/// The descendants on one side of `parent`, in document order.
fn descendants(order: TextOrder, nodes: &[TreeNode], parent: Option<CharacterId>, side: Side) -> Vec<(CharacterId, char)> {
    let mut children: Vec<&TreeNode> = nodes.iter().filter(|node| (node.parent, node.side) == (parent, side)).collect();
    match order {
        TextOrder::Rga => children.sort_by_key(|node| std::cmp::Reverse((node.timestamp, node.id))),
        TextOrder::Fugue => children.sort_by_key(|node| node.id),
    }
    let subtree = |node: &TreeNode| {
        let [left, right] = [Side::Left, Side::Right].map(|side| descendants(order, nodes, Some(node.id), side));
        [left, vec![(node.id, node.character)], right].concat()
    };
    children.into_iter().flat_map(subtree).collect()
}

/// The visible characters in the order that the papers define.
fn oracle_characters(order: TextOrder, text: &Text) -> Vec<(CharacterId, char)> {
    let mut visited = descendants(order, &tree_nodes(text), None, Side::Right);
    let deleted: Vec<Span> = text.content.deleted_spans().collect();
    let is_deleted = |id: CharacterId| {
        deleted.iter().any(|span| span.first <= id && id.dot == span.first.dot && id < span.first.offset_by(span.length))
    };
    visited.retain(|(id, _)| !is_deleted(*id));
    visited
}

/// Replicas that edit a text, and the log of all operations in an order that respects causality.
struct EditingSession {
    config: CrdtConfig,
    replicas: Vec<Text>,
    /// `(id, operation, version vector of the source replica just before the operation)`.
    log: Vec<(Dot, Change, Vec<u32>)>,
    /// `applied_counts[replica][origin]` is the number of operations from `origin` that `replica` has applied.
    applied_counts: Vec<Vec<u32>>,
}

impl EditingSession {
    fn new(config: CrdtConfig, replica_count: usize) -> EditingSession {
        let applied_counts = vec![vec![0; replica_count]; replica_count];
        EditingSession { config, replicas: vec![Text::default(); replica_count], log: Vec::new(), applied_counts }
    }

    /// Prepares and applies edits at a replica, and logs the resulting operation.
    fn edit(&mut self, replica: usize, edits: Vec<TextEdit>) {
        let dot = Origin::initial(NodeId(replica as u32)).dot(self.applied_counts[replica][replica] + 1);
        let text = &mut self.replicas[replica];
        let mut context = PrepareContext { dot, wall_clock: 0, random_below: &mut |_| 0 };
        let change = text.prepare(&self.config, &Request::Edit(edits), &mut context).expect("the edits lie within the text");
        let counts_before = self.applied_counts[replica].clone();
        text.apply(&self.config, dot, &change);
        self.applied_counts[replica][replica] += 1;
        self.log.push((dot, change, counts_before));
    }

    /// Applies the next operation of `origin` at a replica, if the replica has all of that operation's causal dependencies.
    fn deliver(&mut self, replica: usize, origin: usize) {
        let number = self.applied_counts[replica][origin] + 1;
        let next = self.log.iter().find(|(dot, ..)| dot.origin.node.0 as usize == origin && dot.number == number);
        let Some((dot, change, causal_past)) = next else { return };
        if causal_past.iter().zip(&self.applied_counts[replica]).all(|(required, applied)| required <= applied) {
            self.replicas[replica].apply(&self.config, *dot, change);
            self.applied_counts[replica][origin] += 1;
        }
    }

    fn deliver_all(&mut self) {
        let replica_count = self.replicas.len();
        for _ in 0..self.log.len() {
            (0..replica_count * replica_count).for_each(|pair| self.deliver(pair / replica_count, pair % replica_count));
        }
    }

    /// Makes random edits at a random replica, and asserts that the same edits to a plain string give the same result.
    fn random_edit(&mut self, choose: &mut dyn FnMut(u64) -> u64) {
        let replica = choose(self.replicas.len() as u64) as usize;
        let mut expected_chars: Vec<char> = visible_text(&self.replicas[replica]).chars().collect();
        let mut edits = Vec::new();
        for _ in 0..1 + choose(3) / 2 {
            let position = choose(expected_chars.len() as u64 + 1);
            let deleted = choose(4).saturating_sub(1).min(expected_chars.len() as u64 - position);
            let inserted: String = (0..choose(4)).map(|_| char::from(b'a' + choose(26) as u8)).collect();
            expected_chars.splice(position as usize..(position + deleted) as usize, inserted.chars());
            edits.push(edit(position as u32, deleted as u32, &inserted));
        }
        self.edit(replica, edits);
        assert_eq!(visible_text(&self.replicas[replica]), expected_chars.into_iter().collect::<String>());
    }

    /// A session of three replicas with random edits and deliveries.
    fn random(config: CrdtConfig, seed: u64) -> EditingSession {
        let (mut session, mut choose) = (EditingSession::new(config, 3), random_choices(seed, 0));
        for _ in 0..40 {
            match choose(4) {
                0 | 1 => session.random_edit(&mut choose),
                _ => session.deliver(choose(3) as usize, choose(3) as usize),
            }
        }
        session
    }
}

/// Asserts that two texts have the same characters, state and digests, and that their incremental digests are correct.
fn assert_same(a: &Text, b: &Text, case: &str) {
    assert_eq!(visible_text(a), visible_text(b), "{case}");
    assert_eq!((a, a.wire_digest(), a.digest()), (b, b.wire_digest(), b.digest()), "{case}");
    assert_eq!(a.digest(), a.recompute_digest(), "{case}");
    assert_eq!(b.digest(), b.recompute_digest(), "{case}");
}

#[test]
fn all_replication_styles_match_the_oracle() {
    for (order, seed) in TEXT_ORDERS.into_iter().flat_map(|order| (0..effort(4, 150)).map(move |seed| (order, seed))) {
        let config = &config_ordered_by(order);
        let mut session = EditingSession::random(config.clone(), seed);
        let case = format!("{order:?}, seed {seed}");
        // Build the reference text by applying all operations. Merging an operation's delta must have the same effect.
        let mut text = Text::default();
        for (dot, change, _) in &session.log {
            let with_delta = text.merged(config, &text.delta(config, *dot, change));
            text.apply(config, *dot, change);
            assert_same(&text, &with_delta, &case);
        }
        for text in session.replicas.iter().chain([&text]) {
            assert_eq!(text.characters().collect::<Vec<_>>(), oracle_characters(order, text), "{case}");
        }
        // Merge full states in two orders, then minimal deltas, then only the differing pieces.
        let [a, b, c] = &session.replicas[..] else { panic!("expected three replicas") };
        let mut results = [[a, b, c], [c, a, b]]
            .map(|texts| texts.into_iter().fold(Text::default(), |merged, text| merged.merged(config, text)))
            .to_vec();
        let (mut by_minimal_deltas, mut by_pieces) = (a.clone(), a.clone());
        for text in [c, b] {
            if let Some(difference) = text.minimal_delta(config, &by_minimal_deltas) {
                by_minimal_deltas.merge(config, &difference);
            }
            assert_eq!(text.minimal_delta(config, &by_minimal_deltas), None, "{case}");
            let differing = differing_pieces(&by_pieces, text);
            let is_wanted = |id| differing.contains(&id);
            by_pieces.merge_pieces(config, &text.extract_pieces(&is_wanted), &is_wanted);
        }
        // Merge deltas in random order, some twice, without causal delivery.
        let mut choose = random_choices(seed, 1);
        let mut deltas: Vec<Text> = session.log.iter().map(|(dot, change, _)| a.delta(config, *dot, change)).collect();
        (1..deltas.len()).rev().for_each(|last| deltas.swap(last, choose(last as u64 + 1) as usize));
        let mut by_deltas = Text::default();
        for delta in deltas.iter().chain(deltas.first()) {
            by_deltas.merge(config, delta);
            assert_eq!(by_deltas.digest(), by_deltas.recompute_digest(), "{case}");
        }
        results.extend([by_minimal_deltas, by_pieces, by_deltas]);
        // Deliver the operations to all replicas.
        session.deliver_all();
        results.extend(session.replicas);
        for other in &results {
            assert_same(&text, other, &case);
            assert!(differing_pieces(&text, other).is_empty(), "{case}");
        }
    }
}

/// Two users concurrently type between two parentheses, letter by letter.
#[test]
fn only_rga_interleaves_text_that_is_typed_backwards() {
    let assert_merged_text = |order, backwards: bool, expected: &str| {
        let mut session = EditingSession::new(config_ordered_by(order), 2);
        session.edit(0, vec![edit(0, 0, "()")]);
        session.deliver_all();
        for (replica, text) in [(0, "milk"), (1, "eggs")] {
            for step in 0..text.len() {
                // When typing backwards, the cursor stays at position 1, so each letter lands before the previous one.
                let (position, index) = if backwards { (1, text.len() - 1 - step) } else { (1 + step as u32, step) };
                session.edit(replica, vec![edit(position, 0, &text[index..=index])]);
            }
        }
        session.deliver_all();
        let texts: Vec<String> = session.replicas.iter().map(visible_text).collect();
        assert_eq!(texts, [expected; 2], "{order:?}, backwards {backwards}");
    };
    assert_merged_text(TextOrder::Rga, false, "(eggsmilk)");
    assert_merged_text(TextOrder::Rga, true, "(emgiglsk)");
    assert_merged_text(TextOrder::Fugue, false, "(milkeggs)");
    assert_merged_text(TextOrder::Fugue, true, "(milkeggs)");
}

#[test]
fn edits_outside_the_text_are_refused() {
    let mut session = EditingSession::new(CrdtConfig::default(), 1);
    session.edit(0, vec![edit(0, 0, "abc")]);
    let dot = Origin::initial(NodeId(0)).dot(2);
    let mut random_bounds = Vec::new();
    let mut prepare = |place: Option<u32>, deleted| {
        let request = Request::Edit(vec![TextEdit { place, deleted, inserted: "x".to_string() }]);
        let mut choose = |bound| {
            random_bounds.push(bound);
            bound - 1
        };
        let mut context = PrepareContext { dot, wall_clock: 0, random_below: &mut choose };
        session.replicas[0].prepare(&session.config, &request, &mut context)
    };
    assert_eq!(prepare(Some(4), 0), Err("the position is beyond the end of the text"));
    assert_eq!(prepare(Some(2), 2), Err("the deletion extends beyond the end of the text"));
    assert!(prepare(Some(3), 0).is_ok() && prepare(None, 1).is_ok() && prepare(None, 9).is_ok());
    // Deleting 1 of 3 characters leaves 3 possible positions; deleting all leaves 1.
    assert_eq!(random_bounds, [3, 1]);
    session.edit(0, vec![TextEdit { place: None, deleted: 9, inserted: "x".to_string() }]);
    assert_eq!(visible_text(&session.replicas[0]), "x");
}

/// Two users concurrently insert at the same position. A third replica receives the second user's operation first.
fn session_with_mistake(mistake: Mistake) -> EditingSession {
    let mut session = EditingSession::new(CrdtConfig { mistake: Some(mistake), ..CrdtConfig::default() }, 3);
    session.edit(0, vec![edit(0, 0, "a")]);
    session.edit(1, vec![edit(0, 0, "b")]);
    session.deliver(2, 1);
    session.deliver_all();
    session
}

#[test]
fn ignoring_concurrent_inserts_makes_texts_differ() {
    let session = session_with_mistake(Mistake::IgnoreConcurrentInserts);
    let [first, _, last] = &session.replicas[..] else { panic!("expected three replicas") };
    assert_eq!((visible_text(first), visible_text(last)), ("ba".to_string(), "ab".to_string()));
    assert_eq!(first, last, "both replicas must have the same operations");
    assert_ne!(first.digest(), last.digest(), "the digest must depend on the character order");
    assert_eq!(first.digest(), first.recompute_digest());
}

#[test]
fn sorting_by_id_converges_on_a_wrong_text() {
    let mut session = session_with_mistake(Mistake::SortById);
    session.replicas.iter().for_each(|text| assert_eq!(visible_text(text), "ab"));
    // The second user inserts "c" at the beginning, but sorting by id moves it to the end.
    session.edit(1, vec![edit(0, 0, "c")]);
    session.deliver_all();
    session.replicas.iter().for_each(|text| assert_eq!(visible_text(text), "abc"));
}
