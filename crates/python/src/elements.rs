//! Follows the updates of a class that does not list them. An update is known by an *element* that its request has added to the
//! replicated state: an item of a set or a list, or else an entry of a dict.

use crate::value::{Collection, Value};
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::random::mix;
use quorate_engine::{NodeId, OpId};

/// Both are digests, which include the place within the state.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Element {
    /// For an entry of a dict, its key. Items have none, and so come first.
    key: Option<u64>,
    content: u64,
}

/// A node has got an update, perhaps in the place of another.
pub(crate) type Sighting = (OpId, Option<OpId>);

#[derive(Default)]
pub(crate) struct Elements {
    /// Those of each node's last whole state.
    by_node: ChunkMap<NodeId, ChunkSet<Element>>,
    /// `None` if several requests have added the element, so that it stands for none of them.
    owners: ChunkMap<Element, Option<OpId>>,
    /// The update whose `on_request` is running.
    pub(crate) request: Option<OpId>,
    /// For each key of a dict, the node whose request has written it last.
    last_writers: ChunkMap<u64, NodeId>,
    /// The entries that a request has overwritten, after another node had written the same key.
    contested: ChunkSet<OpId>,
    /// The updates that have changed the state of a node without a request.
    spread: ChunkSet<OpId>,
}

/// If one update in so many may have arrived unseen, the others say too little about propagation.
const UNSEEN_SHARE_DIVISOR: u64 = 20;

fn collect(value: &Value, place: u64, found: &mut ChunkSet<Element>) {
    match value {
        Value::Items(Collection::Tuple, _) | Value::Record(..) => {
            (0..).zip(value.parts()).for_each(|(index, part)| collect(part, mix(place, index), found));
        }
        Value::Items(_, items) => {
            found.extend(items.iter().map(|item| Element { key: None, content: mix(place, item.digest()) }))
        }
        Value::Dict(entries) => {
            for (key, value) in entries {
                let key = mix(place, key.digest());
                found.insert(Element { key: Some(key), content: value.digest() });
                collect(value, key, found);
            }
        }
        _ => {}
    }
}

fn elements_of(state: &Value) -> ChunkSet<Element> {
    let mut found = ChunkSet::new();
    collect(state, 0, &mut found);
    found
}

impl Elements {
    pub(crate) fn forget(&mut self, node: NodeId) {
        self.by_node.remove(&node);
    }

    /// Takes a node's whole new state.
    pub(crate) fn replace(&mut self, node: NodeId, state: &Value) -> Vec<Sighting> {
        let (new, old) = (elements_of(state), self.by_node.remove(&node).unwrap_or_default());
        let sightings = self.sight(new.iter().filter(|element| !old.contains(element)).copied().collect(), &old);
        self.note_overwrites(node, &sightings, new.iter().filter(|element| !old.contains(element)));
        self.by_node.insert(node, new);
        sightings
    }

    fn note_overwrites<'e>(&mut self, node: NodeId, sightings: &[Sighting], mut gained: impl Iterator<Item = &'e Element>) {
        if self.request.is_none() {
            return self.spread.extend(sightings.iter().map(|(update, _)| *update));
        }
        let Some(key) = gained.next().and_then(|element| element.key) else { return };
        if self.last_writers.insert(key, node).is_some_and(|last| last != node) {
            self.contested.extend(sightings.iter().filter_map(|(_, overwritten)| *overwritten));
        }
    }

    /// A write that loses to a concurrent one changes no state where it arrives. If its own node has overwritten it by then, no
    /// state ever shows that it has lost. Returns whether that may have happened to a notable share of `update_count` updates.
    pub(crate) fn hide_lost_writes(&self, update_count: u64) -> bool {
        let hidden = self.contested.iter().filter(|update| !self.spread.contains(update));
        hidden.count() as u64 * UNSEEN_SHARE_DIVISOR >= update_count.max(1)
    }

    /// Takes what a state that is a set has gained.
    pub(crate) fn add(&mut self, gained: &Value) -> Vec<Sighting> {
        self.sight(elements_of(gained).into_iter().collect(), &ChunkSet::new())
    }

    fn sight(&mut self, gained: Vec<Element>, old: &ChunkSet<Element>) -> Vec<Sighting> {
        if let Some((request, element)) = self.request.zip(gained.first()) {
            let owner = self.owners.entry(*element).or_insert(Some(request));
            *owner = owner.filter(|owner| *owner == request);
        }
        let owner_of = |element: &Element| *self.owners.get(element)?;
        let sighting = |element: &Element| {
            let of_same_key = old.range(Element { content: 0, ..*element }..).next().filter(|former| former.key == element.key);
            Some((owner_of(element)?, element.key.and(of_same_key).and_then(owner_of)))
        };
        gained.iter().filter_map(sighting).collect()
    }
}
