//! Supports Jepsen's transactions on independent keys, written `[key [accesses]]`. Each independent key is a *key space* with its
//! own registers or lists. Renaming these to `key/name` gives checkers a single store in which key spaces never conflict.

use crate::history::{Access, Init, Scalar, Value, ValueTable};
use quorate_collections::ChunkMap;

/// Maps (independent key, original name) to the new name of a register or list.
#[derive(Default)]
pub(super) struct KeySpaces(ChunkMap<(Value, Value), Value>);

impl KeySpaces {
    /// Moves the accesses of a transaction into the space of its independent key.
    pub(super) fn rename(&mut self, names: &mut ValueTable, space: Value, accesses: &mut [Access]) {
        for access in accesses {
            let name = access.key;
            access.key = *self.0.entry((space, name)).or_insert_with(|| {
                let joined = join(text(names, space), text(names, name));
                names.text(&joined)
            });
        }
    }

    /// Copies the initial values, which `init` may give under the original names, into every key space.
    pub(super) fn copy_initial_values(&self, init: &mut Init) {
        let Init::Keyed(pairs) = init else { return };
        if self.0.is_empty() {
            return;
        }
        let given: ChunkMap<Value, Value> = pairs.iter().copied().collect();
        *pairs = self.0.iter().filter_map(|((_, old), new)| Some((*new, *given.get(new).or(given.get(old))?))).collect();
        pairs.sort_unstable();
    }
}

fn text(names: &ValueTable, key: Value) -> &str {
    match names.scalar(key) {
        Scalar::Text(text) => text,
        _ => unreachable!("keys are strings"),
    }
}

/// Builds the name `space/name`. Quotes a `space` that contains the separator, so that different pairs never collide.
fn join(space: &str, name: &str) -> String {
    if space.contains(['/', '"']) { format!("{space:?}/{name}") } else { format!("{space}/{name}") }
}
