//! The released `Actor::message_kinds` returns a static list, but a program's kinds depend on the scenario.

use quorate_engine::MessageKind;
use std::sync::{Mutex, PoisonError};

/// Stores each distinct list once, until the process ends.
pub(crate) fn intern_kinds(kinds: Vec<MessageKind>) -> &'static [MessageKind] {
    static LISTS: Mutex<Vec<&[MessageKind]>> = Mutex::new(Vec::new());
    let mut lists = LISTS.lock().unwrap_or_else(PoisonError::into_inner);
    let index = lists.iter().position(|list| *list == kinds).unwrap_or_else(|| {
        lists.push(kinds.leak());
        lists.len() - 1
    });
    lists[index]
}
