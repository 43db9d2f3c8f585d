//! Generates client requests for the tests of the CRDT laws. The choices are either random or enumerated exhaustively.

use crate::types::{Request, TextEdit};
use quorate_engine::random::{Draw, StreamKey};

/// A source of choices: given `bound`, returns a number in `0..bound`.
pub(super) type ChoiceSource<'a> = dyn FnMut(u64) -> u64 + 'a;

/// A variant of [`Request`], without its fields. Each data type supports only some kinds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RequestKind {
    Add,
    Remove,
    Clear,
    Write,
    TransferRights,
    Edit,
    Move,
}

/// Generates a request of one of the given kinds. Uses only two keys and three tree nodes, so that requests often conflict.
pub(super) fn choose_request(kinds: &[RequestKind], choose: &mut ChoiceSource<'_>) -> Request {
    let kind = kinds[choose(kinds.len() as u64) as usize];
    let key = match kind {
        RequestKind::TransferRights | RequestKind::Edit | RequestKind::Move => 0,
        _ => choose(2) as u32,
    };
    let mut choose_amount = || 1 + choose(2) as i64;
    match kind {
        RequestKind::Add => {
            let amount = choose_amount();
            Request::Add { key, amount, value: amount as u64 }
        }
        RequestKind::Remove => Request::Remove { key, amount: choose_amount() },
        RequestKind::Clear => Request::Clear { key },
        RequestKind::Write => {
            let value = choose_amount() as u64;
            // Pretend that the client has read up to two earlier values, which this write replaces.
            let replaced = (0..choose(3)).map(|_| 1 + choose(2)).collect();
            Request::Write { key, value, replaced }
        }
        RequestKind::TransferRights => Request::TransferRights,
        RequestKind::Edit => {
            // An insertion, a deletion or a replacement, as (characters to delete, text to insert).
            let (deleted, inserted) = [(0, "a"), (1, ""), (1, "bc")][choose(3) as usize];
            Request::Edit(vec![TextEdit { place: None, deleted, inserted: inserted.to_string() }])
        }
        RequestKind::Move => {
            let (node, parent) = (1 + choose(3) as u32, choose(5) as u32);
            // Choices 0 (the root) to 3 name the new parent. Choice 4 lets the replica pick the parent.
            Request::Move { node, parent: (parent < 4).then_some(parent) }
        }
    }
}

/// A pseudorandom source of choices. Each `(seed, stream_number)` pair gives a different sequence.
pub(in crate::types) fn random_choices(seed: u64, stream_number: u64) -> impl FnMut(u64) -> u64 {
    let key = StreamKey::new(seed, stream_number);
    let mut draw_count = 0;
    move |bound| {
        draw_count += 1;
        Draw(key.draw(0, draw_count)).below(bound)
    }
}

/// Enumerates all sequences of choices in lexicographic order, like an odometer.
#[derive(Default)]
pub(super) struct ChoiceEnumerator {
    /// The current sequence, as `(choice, bound)` pairs.
    choices: Vec<(u64, u64)>,
    /// The position in `choices` of the next choice to return.
    position: usize,
}

impl ChoiceEnumerator {
    pub(super) fn choose(&mut self, bound: u64) -> u64 {
        if self.position == self.choices.len() {
            self.choices.push((0, bound));
        }
        self.position += 1;
        self.choices[self.position - 1].0
    }

    /// Advances to the next sequence. Returns `false` if all sequences have been enumerated.
    pub(super) fn advance(&mut self) -> bool {
        self.position = 0;
        while let Some((choice, bound)) = self.choices.pop() {
            if choice + 1 < bound {
                self.choices.push((choice + 1, bound));
                return true;
            }
        }
        false
    }
}
