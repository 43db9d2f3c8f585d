//! Chooses one field of a message, and changes it.

use super::search::{Choices, ITEM, Likeness, Search};
use super::text::{Change, Lie};
use super::{FieldVisitor, ListEdit, SignedField, Signers, WireField};
use crate::base::id::NodeId;
use crate::base::message::Message;
use crate::base::signature::{Forger, SeenMessages};

/// An attempt may change nothing, as when it swaps in an equal value.
const ATTEMPTS_MAX: usize = 8;

/// The number of messages in which to look for a value to swap in.
const SEARCHES_MAX: usize = 6;

/// The greatest change of a number in a mild lie.
const MILD_STEP_MAX: usize = 1_000;

/// Shows a copy of a seen message to a visitor. The arguments are a random number, and whether the message must be of the kind
/// that is being falsified.
type VisitSeen<'a> = &'a dyn Fn(u64, bool, &mut dyn FieldVisitor);

/// Returns `genuine` with one field changed, or `None` if no attempt changed it. `seen` must include `genuine`. Without `is_bold`,
/// the lie has no huge number, no node that does not exist, and no unsigned value from a field of another name.
pub(crate) fn falsify<M: Message>(
    genuine: &M,
    seen: &SeenMessages<M>,
    forger: &Forger<'_>,
    is_bold: bool,
    choice: u64,
) -> Option<(M, Lie)> {
    let visit_seen = |choice: u64, is_same_kind: bool, visitor: &mut dyn FieldVisitor| {
        seen.pick(is_same_kind.then(|| genuine.kind()), choice).clone().wire_fields(visitor);
    };
    let mut choices = Choices(choice);
    for _ in 0..ATTEMPTS_MAX {
        let mut liar = Liar::new(forger, &visit_seen, is_bold, choices.next());
        let mut message = genuine.clone();
        message.wire_fields(&mut liar);
        if message != *genuine {
            return Some((message, liar.lie));
        }
    }
    None
}

/// Descends to one random field. A field that has no parts to change is swapped.
struct Liar<'a> {
    forger: &'a Forger<'a>,
    visit_seen: VisitSeen<'a>,
    is_bold: bool,
    choices: Choices,
    /// Its path leads to the current field, and stays there after the change.
    lie: Lie,
    /// Whether the current field is a signed part, which may come from a field of any name.
    is_at_signed_part: bool,
}

impl<'a> Liar<'a> {
    fn new(forger: &'a Forger<'a>, visit_seen: VisitSeen<'a>, is_bold: bool, choice: u64) -> Liar<'a> {
        Liar { forger, visit_seen, is_bold, choices: Choices(choice), lie: Lie::default(), is_at_signed_part: false }
    }

    fn change(&mut self, field: &mut dyn WireField) {
        let depth = self.lie.path.len();
        if !self.choices.one_in(8) {
            field.accept(self);
        }
        if !self.has_changed() {
            self.lie.path.truncate(depth);
            if self.swap(field) {
                self.lie.change = Change::Swapped;
            }
        }
    }

    /// Replaces the field by one of a seen message. Returns whether it has found one.
    fn swap(&mut self, target: &mut dyn WireField) -> bool {
        let target_path: Vec<&str> = self.lie.path.iter().map(|(name, _)| *name).collect();
        let has_name = target_path.last().is_some_and(|name| name.starts_with(char::is_alphabetic));
        let is_signed = std::mem::take(&mut self.is_at_signed_part);
        let likeness = match self.choices.below(4) {
            0 if self.is_bold => Likeness::TypeOnly,
            0 | 1 if is_signed => Likeness::TypeOnly,
            0 | 1 if has_name => Likeness::Name,
            _ => Likeness::Path,
        };
        (0..SEARCHES_MAX).any(|_| {
            let (choice, choices) = (self.choices.next(), &mut self.choices);
            let (target_path, path) = (&target_path, Vec::new());
            let mut search = Search { target, target_path, likeness, choices, path, visit_count: 0, has_swapped: false };
            (self.visit_seen)(choice, likeness == Likeness::Path, &mut search);
            search.has_swapped
        })
    }

    fn random_replica(&mut self) -> NodeId {
        NodeId(self.choices.below(self.forger.nodes() as usize) as u32)
    }

    fn change_signers(&mut self, signers: Signers<'_>) {
        match signers {
            Signers::One(signer) => {
                let other = if self.choices.one_in(2) { self.forger.sender() } else { self.other_node(*signer) };
                self.lie.change = Change::Value(signer.to_string(), other.to_string());
                self.lie.path.push(("signer", 0));
                *signer = other;
            }
            Signers::Many(signers) => {
                let (before, node) = (format!("{signers:?}"), self.random_replica());
                match signers.binary_search(&node) {
                    Ok(index) => _ = signers.remove(index),
                    Err(index) => signers.insert(index, node),
                }
                self.lie.change = Change::Value(before, format!("{signers:?}"));
                self.lie.path.push(("signers", 0));
            }
        }
    }

    fn other_node(&mut self, node: NodeId) -> NodeId {
        match self.choices.below(16) {
            0 if self.is_bold => NodeId(self.forger.nodes()),
            1 if self.is_bold && node.0 != u32::MAX => NodeId(u32::MAX),
            _ => self.random_replica(),
        }
    }
}

impl FieldVisitor for Liar<'_> {
    fn fields(&mut self, names: &[&'static str], fields: &mut [&mut dyn WireField]) {
        assert!(names.len() == fields.len(), "`wire_fields` gives the names {names:?} to {} fields", fields.len());
        if !fields.is_empty() && !self.has_changed() {
            let index = self.choices.below(fields.len());
            self.lie.path.extend((!names[index].is_empty()).then_some((names[index], 0)));
            self.change(fields[index]);
        }
    }

    fn unit_variant(&mut self, current: usize, count: usize) -> Option<usize> {
        let chosen = match current == count {
            true => self.choices.one_in(4).then(|| self.choices.below(count)),
            // The last choice leaves the field to a swap, which may bring a variant with data.
            false => Some((current + 1 + self.choices.below(count)) % count).filter(|chosen| *chosen != current),
        };
        self.lie.change = chosen.map_or(Change::None, |_| Change::Replaced);
        chosen
    }

    fn number(&mut self, value: i128, min: i128, max: i128) -> i128 {
        let sign = if self.choices.one_in(2) { 1 } else { -1 };
        let changed = match self.choices.below(32) {
            0..14 => value + sign,
            14..18 => value + sign * (2 + self.choices.below(7) as i128),
            18..22 => 0,
            22 if self.is_bold => [max, max - 1, max / 2 + 1, if min < 0 { min } else { max }][self.choices.below(4)],
            22 | 23 => value + 1 + self.choices.below(MILD_STEP_MAX) as i128,
            // Leaves the field to a swap.
            _ => value,
        };
        let changed = changed.clamp(min, max);
        if changed != value {
            self.lie.change = Change::Value(value.to_string(), changed.to_string());
        }
        changed
    }

    fn node(&mut self, node: NodeId) -> NodeId {
        let other = self.other_node(node);
        if other != node {
            self.lie.change = Change::Value(node.to_string(), other.to_string());
        }
        other
    }

    fn list(&mut self, length: usize, _: char) -> ListEdit {
        if length == 0 {
            return ListEdit::Keep;
        }
        // Checks tend to miss the ends of a list.
        let index = [0, length - 1, self.choices.below(length)][self.choices.below(3)];
        let (edit, change) = match self.choices.below(12) {
            0 | 1 => (ListEdit::Drop(index), Change::Dropped(index)),
            2..5 => (ListEdit::Repeat(index), Change::Repeated(index)),
            5 => (ListEdit::Clear, Change::Cleared(length)),
            _ => (ListEdit::Visit(index), Change::None),
        };
        self.lie.change = change;
        edit
    }

    fn item(&mut self, index: usize, item: &mut dyn WireField) {
        self.lie.path.push((ITEM, index));
        if !self.has_changed() {
            self.change(item);
        } else if self.choices.one_in(2) && self.swap(item) {
            self.lie.change = Change::Added;
        } else {
            self.lie.path.pop();
        }
    }

    fn signed(&mut self, signers: Signers<'_>, content: &mut dyn SignedField) -> Option<&Forger<'_>> {
        match self.choices.below(8) {
            0 => {
                self.is_at_signed_part = true;
                return None;
            }
            1 => {
                self.change_signers(signers);
                return Some(self.forger);
            }
            _ => {}
        }
        let digest = content.content_digest();
        self.change(content);
        if content.content_digest() == digest {
            return None;
        }
        // Honest signatures no longer verify. A receiver that forgets to ask who signed may accept those of the liars.
        let forger = self.forger;
        match signers {
            _ if self.choices.one_in(2) => {}
            Signers::One(signer) if !forger.has_key_of(*signer) => {
                self.lie.replaced_signers.push(*signer);
                *signer = forger.sender();
            }
            Signers::One(_) => {}
            Signers::Many(signers) => {
                self.lie.replaced_signers.extend(signers.iter().filter(|signer| !forger.has_key_of(**signer)));
                *signers = (0..forger.nodes()).map(NodeId).filter(|node| forger.has_key_of(*node)).collect();
            }
        }
        Some(forger)
    }

    fn has_changed(&self) -> bool {
        !matches!(self.lie.change, Change::None)
    }
}
