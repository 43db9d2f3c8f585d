//! A plain search over whole states, which shares no code with the engine.

use super::random_actor::{RandomActor, Rules, TIMER_EVENT};
use super::{bounds, seeds};
use quorate_engine::exploration::SearchBounds;
use quorate_engine::explore::{explore, follow};
use std::collections::BTreeSet;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct State {
    /// Each actor, and whether its timer is armed. `None` while the node is down.
    nodes: Vec<Option<(RandomActor, bool)>>,
    /// (from, to, kind), sorted by link.
    messages: Vec<(u32, u32, u8)>,
    seen: u16,
    /// Losses, duplications and crashes.
    budgets: [u32; 3],
}

impl State {
    fn after_event(&self, rules: &Rules, node: u32, event: u8) -> Vec<State> {
        let Some((actor, _)) = &self.nodes[node as usize] else { return vec![self.clone()] };
        let after_choice = |choice| {
            let mut next = self.clone();
            let (actor, is_armed) = next.nodes[node as usize].as_mut().unwrap();
            let reaction = actor.react(rules, event, choice);
            *is_armed = reaction.timer.unwrap_or(*is_armed && event != TIMER_EVENT);
            next.seen |= reaction.announces;
            next.messages.extend(reaction.sends.iter().map(|(to, kind)| (node, *to, *kind)));
            next.messages.sort_by_key(|&(from, to, kind)| (from, to, (!rules.has_ordered_links() || from == to).then_some(kind)));
            next
        };
        (0..actor.choice_count(rules, event)).map(after_choice).collect()
    }

    fn after_spending(&self, budget: usize) -> Option<State> {
        let mut next = self.clone();
        next.budgets[budget] = next.budgets[budget].checked_sub(1)?;
        Some(next)
    }

    fn successors(&self, rules: &Rules) -> Vec<State> {
        let mut successors = Vec::new();
        for (index, &(from, to, kind)) in self.messages.iter().enumerate() {
            if rules.has_ordered_links()
                && from != to
                && self.messages[..index].iter().any(|other| (other.0, other.1) == (from, to))
            {
                continue;
            }
            let mut without = self.clone();
            without.messages.remove(index);
            successors.extend(without.after_event(rules, to, kind));
            if from != to {
                successors.extend(without.after_spending(0));
                successors.extend(self.after_spending(1).iter().flat_map(|state| state.after_event(rules, to, kind)));
            }
        }
        for (id, node) in (0..).zip(&self.nodes) {
            if matches!(node, Some((_, true))) {
                successors.extend(self.after_event(rules, id, TIMER_EVENT));
            }
            let Some(mut next) = (if node.is_some() { self.after_spending(2) } else { Some(self.clone()) }) else { continue };
            next.nodes[id as usize] = node.is_none().then(|| (RandomActor::initial(id), true));
            next.messages.retain(|message| (message.0, message.1) != (id, id));
            successors.push(next);
        }
        successors
    }
}

/// The number of states, or the length of the shortest path to a violation.
fn plain_search(rules: &Rules, bounds: &SearchBounds) -> Result<u64, usize> {
    let nodes = (0..rules.nodes()).map(|node| Some((RandomActor::initial(node), true))).collect();
    let budgets = [bounds.losses, bounds.duplications, bounds.crashes];
    let mut level = vec![State { nodes, messages: Vec::new(), seen: 0, budgets }];
    let mut visited = BTreeSet::from_iter(level.clone());
    for depth in 1..=bounds.depth as usize {
        level = level.iter().flat_map(|state| state.successors(rules)).filter(|state| visited.insert(state.clone())).collect();
        if level.iter().any(|state| rules.is_violation(state.seen)) {
            return Err(depth);
        }
    }
    Ok(visited.len() as u64)
}

#[test]
fn the_search_has_the_states_and_the_shortest_violations_of_a_plain_search() {
    let mut violation_count = 0;
    for seed in seeds() {
        let (rules, bounds) = (Rules { seed, may_fail: true, ..Rules::default() }, SearchBounds { depth: 7, ..bounds(seed) });
        let result = explore::<RandomActor>(&rules.setup(), &rules, Vec::new(), &bounds);
        let found = result.violation.as_ref().map_or(Ok(result.states), |(_, path)| Err(path.len()));
        assert_eq!(found, plain_search(&rules, &bounds), "seed {seed}");
        if let Some((violation, path)) = result.violation {
            assert_eq!(follow::<RandomActor>(&rules.setup(), &rules, Vec::new(), &path), Some(violation), "seed {seed}");
            violation_count += 1;
        }
    }
    println!("{violation_count} of {} actors have a violation", seeds().end);
    assert!((seeds().end / 10..seeds().end * 9 / 10).contains(&violation_count), "{violation_count}");
}
