//! The messages that the adversary has seen, and those that it adds. A [`super::Forger`] does not know the protocol's message
//! type, and on the shared engine the protocol does not know the engine's, so both pass through [`Any`].

use crate::base::collections::ChunkMap;
use crate::base::erased_values::ErasedMessage;
use crate::base::message::Message;
use crate::base::random::{Draw, StableHasherBuilder, lane};
use std::any::Any;
use std::collections::VecDeque;
use std::hash::BuildHasher;

/// The limit applies to each kind, so that heartbeats do not displace the rare messages of a view change.
const MESSAGES_PER_KIND_MAX: usize = 32;

/// The latest distinct messages of each kind, most recent first. Each has its hash, which is quicker to compare.
#[derive(Clone)]
pub(crate) struct SeenMessages<M>(ChunkMap<usize, VecDeque<(u64, M)>>);

impl<M: Message> SeenMessages<M> {
    pub(crate) fn new() -> SeenMessages<M> {
        SeenMessages(ChunkMap::new())
    }

    pub(crate) fn add(&mut self, message: &M) {
        let of_kind = self.0.entry(message.kind()).or_default();
        let hash = StableHasherBuilder.hash_one(message);
        if !of_kind.iter().any(|seen| seen.0 == hash && seen.1 == *message) {
            of_kind.truncate(MESSAGES_PER_KIND_MAX - 1);
            of_kind.push_front((hash, message.clone()));
        }
    }

    /// A random message, of this kind if one is given. Recent messages are more likely.
    ///
    /// # Panics
    /// If there is none.
    pub(crate) fn pick(&self, kind: Option<usize>, choice: u64) -> &M {
        let below = |number: u32, count: usize| Draw(lane(choice, number)).below(count as u64) as usize;
        let of_kind = kind.map_or_else(|| self.0.values().nth(below(0, self.0.len())), |kind| self.0.get(&kind));
        let of_kind = of_kind.expect("a message of the kind has been seen");
        &of_kind[below(1, of_kind.len()).min(below(2, 2 * of_kind.len()))].1
    }
}

pub(crate) trait AnySeenMessages {
    /// Visits the messages, as values of the protocol's own type.
    fn for_each<'m>(&'m self, visit: &mut dyn FnMut(&'m dyn Any));
}

impl<M: Message> AnySeenMessages for SeenMessages<M> {
    fn for_each<'m>(&'m self, visit: &mut dyn FnMut(&'m dyn Any)) {
        let messages = self.0.values().flatten().map(|(_, message)| message as &dyn Any);
        messages.for_each(|message| visit(message.downcast_ref().map_or(message, ErasedMessage::as_any)));
    }
}

/// A message that [`super::Forger::also_send`] adds.
pub(crate) struct Addition {
    erased: ErasedMessage,
}

impl Addition {
    pub(super) fn new<M: Message>(message: M) -> Addition {
        Addition { erased: ErasedMessage::new(message) }
    }

    /// Converts to the type of `original`, the message that was forged. `None` if the protocol has another message type.
    pub(crate) fn into_type_of<M: Message>(self, original: &M) -> Option<M> {
        let Some(original) = (original as &dyn Any).downcast_ref::<ErasedMessage>() else {
            return self.erased.as_any().downcast_ref().cloned();
        };
        let has_same_type = original.as_any().type_id() == self.erased.as_any().type_id();
        (&self.erased as &dyn Any).downcast_ref().filter(|_| has_same_type).cloned()
    }
}
