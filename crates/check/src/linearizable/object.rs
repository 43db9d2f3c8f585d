//! The interface between the linearizability search and a sequential object: apply and undo operations, and compare states by
//! fingerprint.

use super::fingerprint::salt_fingerprint as salted;
use crate::history::ValueTable;

/// A sequential object with its current state.
///
/// An operation includes its answer: a read that returned 5 can be applied only while the object holds 5. An operation with an
/// unknown outcome can be applied whenever it could take effect.
pub(super) trait Object {
    /// An operation with its answer.
    type Op: PartialEq;
    /// The data needed to undo an operation.
    type Undo;

    /// Whether the object implements [`Object::needed_change`].
    const HAS_NEEDED_CHANGES: bool = false;

    /// Applies an operation. Returns `None` and changes nothing if the object would have answered differently.
    fn apply(&mut self, op: &Self::Op) -> Option<Self::Undo>;

    /// Undoes the latest operation.
    fn undo(&mut self, op: &Self::Op, undo: Self::Undo);

    /// A hash of the state. Equal states have equal fingerprints; collisions are negligible.
    fn fingerprint(&self) -> u128;

    /// Whether the operation never changes the state.
    fn is_read_only(op: &Self::Op) -> bool;

    /// Whether `op` applies in every state and erases every effect of `before`, the operation applied just before it.
    fn overwrites(_op: &Self::Op, _before: &Self::Op) -> bool {
        false
    }

    /// Whether two successive operations can be swapped in every state.
    fn commutes(_op: &Self::Op, _other: &Self::Op) -> bool {
        false
    }

    /// The first of the operations with unknown outcomes that must take effect before `op` applies, in a fixed order of the
    /// object's choice. The search tries no other such operation, so every valid order must remain valid if each of them is either
    /// dropped, or delayed until just before an answered operation that needs it.
    fn needed_change(&self, _op: &Self::Op) -> Option<Self::Op> {
        None
    }

    /// Appends a (cell index, footprint) pair for each access of the operation, in order. Returns `None` unless the object
    /// consists of cells with one value each.
    fn add_footprints(_op: &Self::Op, _footprints: &mut Vec<(u32, Footprint)>) -> Option<()> {
        None
    }

    /// The current value of each cell, if the object consists of cells with one value each.
    fn values(&self) -> Option<Vec<u32>> {
        None
    }

    /// Describes the state for evidence: `the register holds 8`.
    fn describe(&self, names: &ValueTable) -> String;
}

/// How an operation depends on and changes a cell that holds a single value.
#[derive(Clone, Copy, Default)]
pub(super) struct Footprint {
    /// The value that the cell must hold, as for a read or a successful compare-and-set.
    pub(super) needs: Option<u32>,
    /// The value that the cell must not hold, as for a failed compare-and-set.
    pub(super) avoids: Option<u32>,
    /// The value afterwards; `None` if it does not change.
    pub(super) writes: Option<u32>,
    /// Whether the operation changes the object without changing the cell's value. A string append does this, because the cell of
    /// a string only identifies the put that wrote its beginning.
    pub(super) extends: bool,
}

/// Combines several objects of one type into a single object. An operation on the group is an atomic sequence of (member index,
/// operation) pairs.
pub(super) struct ObjectGroup<O> {
    objects: Vec<O>,
    /// The members' names, for use in evidence; empty if there is only one member.
    names: Vec<String>,
    /// The XOR of the members' fingerprints, each salted with the member's index.
    fingerprint: u128,
}

/// The data needed to undo an operation on a group. `One` avoids an allocation in the common case.
pub(super) enum GroupUndo<U> {
    One(U),
    Several(Vec<U>),
}

impl<O: Object> ObjectGroup<O> {
    pub(super) fn new(objects: Vec<O>, names: Vec<String>) -> ObjectGroup<O> {
        let fingerprint =
            objects.iter().zip(0..).fold(0, |combined, (object, index)| combined ^ salted(index, object.fingerprint()));
        ObjectGroup { objects, names, fingerprint }
    }

    fn apply_one(&mut self, index: u32, op: &O::Op) -> Option<O::Undo> {
        let object = &mut self.objects[index as usize];
        let fingerprint_before = object.fingerprint();
        let undo = object.apply(op)?;
        let fingerprint_after = object.fingerprint();
        if fingerprint_before != fingerprint_after {
            self.fingerprint ^= salted(index, fingerprint_before) ^ salted(index, fingerprint_after);
        }
        Some(undo)
    }

    fn undo_one(&mut self, index: u32, op: &O::Op, undo: O::Undo) {
        let object = &mut self.objects[index as usize];
        let fingerprint_after = object.fingerprint();
        object.undo(op, undo);
        let fingerprint_before = object.fingerprint();
        if fingerprint_before != fingerprint_after {
            self.fingerprint ^= salted(index, fingerprint_before) ^ salted(index, fingerprint_after);
        }
    }

    fn undo_all(&mut self, ops: &[(u32, O::Op)], undos: Vec<O::Undo>) {
        for (undo, (index, op)) in undos.into_iter().zip(ops).rev() {
            self.undo_one(*index, op, undo);
        }
    }
}

impl<O: Object> Object for ObjectGroup<O> {
    type Op = Box<[(u32, O::Op)]>;
    type Undo = GroupUndo<O::Undo>;

    const HAS_NEEDED_CHANGES: bool = O::HAS_NEEDED_CHANGES;

    fn apply(&mut self, ops: &Self::Op) -> Option<Self::Undo> {
        if let [(member, op)] = &**ops {
            return self.apply_one(*member, op).map(GroupUndo::One);
        }
        let mut undos = Vec::with_capacity(ops.len());
        for (member, op) in ops {
            match self.apply_one(*member, op) {
                Some(undo) => undos.push(undo),
                None => {
                    let applied_count = undos.len();
                    self.undo_all(&ops[..applied_count], undos);
                    return None;
                }
            }
        }
        Some(GroupUndo::Several(undos))
    }

    fn undo(&mut self, ops: &Self::Op, undo: Self::Undo) {
        match undo {
            GroupUndo::One(undo) => self.undo_one(ops[0].0, &ops[0].1, undo),
            GroupUndo::Several(undos) => self.undo_all(ops, undos),
        }
    }

    fn fingerprint(&self) -> u128 {
        self.fingerprint
    }

    fn is_read_only(ops: &Self::Op) -> bool {
        ops.iter().all(|(_, op)| O::is_read_only(op))
    }

    fn overwrites(ops: &Self::Op, before: &Self::Op) -> bool {
        match (&**ops, &**before) {
            ([(member, op)], [(member_before, op_before)]) => member == member_before && O::overwrites(op, op_before),
            _ => false,
        }
    }

    fn commutes(ops: &Self::Op, others: &Self::Op) -> bool {
        ops.iter().all(|(member, op)| others.iter().all(|(other_member, other)| member != other_member || O::commutes(op, other)))
    }

    fn needed_change(&self, ops: &Self::Op) -> Option<Self::Op> {
        let [(member, op)] = &**ops else { unreachable!("objects with needed changes have no transactions") };
        Some(Box::new([(*member, self.objects[*member as usize].needed_change(op)?)]))
    }

    fn add_footprints(ops: &Self::Op, footprints: &mut Vec<(u32, Footprint)>) -> Option<()> {
        // Each member is a single cell.
        for (member, op) in ops {
            let first = footprints.len();
            O::add_footprints(op, footprints)?;
            footprints[first..].iter_mut().for_each(|(cell, _)| *cell = *member);
        }
        Some(())
    }

    fn values(&self) -> Option<Vec<u32>> {
        let mut values = Vec::with_capacity(self.objects.len());
        for object in &self.objects {
            values.extend(object.values()?);
        }
        Some(values)
    }

    fn describe(&self, names: &ValueTable) -> String {
        if let ([object], true) = (&self.objects[..], self.names.is_empty()) {
            return object.describe(names);
        }
        let descriptions: Vec<String> =
            self.objects.iter().zip(&self.names).map(|(object, name)| format!("{name}: {}", object.describe(names))).collect();
        if descriptions.is_empty() { "the state is empty".to_string() } else { descriptions.join(", ") }
    }
}
