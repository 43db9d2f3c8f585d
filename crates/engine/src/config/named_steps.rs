//! Steps that a scenario takes by name: it loses or delays messages of some kind, and fires timers.

use crate::base::collections::CompactSort;
use crate::base::id::{NodeId, NodeSet};
use crate::base::link::{DropCause, Endpoints};
use crate::base::route::{LinkFault, Route};
use crate::base::time::{Nanos, Time};
use crate::config::script::Fate;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NamedStep {
    pub at: Time,
    pub action: StepAction,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum StepAction {
    Lose(MessageChoice),
    Delay(MessageChoice, Nanos),
    Fire { node: NodeId, timer: String },
}

/// The first `count` messages between replicas that match, from the time of the step.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MessageChoice {
    /// `None` for any kind.
    pub kind: Option<&'static str>,
    pub from: NodeSet,
    pub to: NodeSet,
    pub until: Time,
    /// `None` for all.
    pub count: Option<u32>,
    /// Chooses one message by its position from 1 among all that match, also those that are lost anyway or have another step.
    pub nth: Option<u32>,
}

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct StepEffect {
    /// The number of messages or timers.
    pub count: u32,
    /// The number of messages that matched.
    seen: u32,
    /// The timers that the step could have fired.
    pub armed_timers: Vec<String>,
}

impl NamedStep {
    fn choice(&self) -> Option<&MessageChoice> {
        match &self.action {
            StepAction::Lose(choice) | StepAction::Delay(choice, _) => Some(choice),
            StepAction::Fire { .. } => None,
        }
    }
}

/// The steps of a run under way. A message meets only those that are due and not used up.
#[derive(Clone, Debug)]
pub(crate) struct StepProgress {
    pub(crate) effects: Vec<StepEffect>,
    /// The times and indices of the steps that are not due yet, the latest first.
    waiting: Vec<(Time, usize)>,
    /// Indices, in ascending order.
    active: Vec<usize>,
}

impl StepProgress {
    pub(crate) fn new(steps: &[NamedStep]) -> StepProgress {
        let mut waiting: Vec<(Time, usize)> = steps.iter().map(|step| step.at).zip(0..).collect();
        waiting.compact_sort();
        waiting.reverse();
        StepProgress { effects: vec![StepEffect::default(); steps.len()], waiting, active: Vec::new() }
    }

    fn advance(&mut self, steps: &[NamedStep], now: Time) {
        while let Some((_, index)) = self.waiting.pop_if(|(at, _)| *at <= now) {
            self.active.insert(self.active.partition_point(|other| *other < index), index);
        }
        self.active.retain(|index| steps[*index].choice().is_some_and(|choice| choice.is_open(&self.effects[*index], now)));
    }

    /// Applies the first step that chooses a message which is about to cross `link`, and all that name it by its position.
    /// `route` is set for the last hop of a relayed message.
    #[cold]
    pub(crate) fn decide_fate(
        &mut self,
        steps: &[NamedStep],
        now: Time,
        kind: &str,
        link: Endpoints,
        route: Option<&Route>,
        mut fate: Fate,
    ) -> Fate {
        self.advance(steps, now);
        let mut is_taken = false;
        for &index in &self.active {
            let (step, effect) = (&steps[index], &mut self.effects[index]);
            let Some(choice) = step.choice() else { continue };
            if !choice.matches(kind, link) && !route.is_some_and(|route| choice.names_ends(index, kind, route, link)) {
                continue;
            }
            effect.seen = effect.seen.saturating_add(1);
            let is_chosen = choice.nth.map_or(!is_taken, |nth| nth == effect.seen);
            let (true, Ok(transit)) = (is_chosen, &mut fate) else { continue };
            effect.count = effect.count.saturating_add(1);
            is_taken |= choice.nth.is_none();
            match step.action {
                StepAction::Delay(_, extra) => transit.add_delay(extra),
                _ => fate = Err(DropCause::Loss),
            }
        }
        fate
    }
}

/// Adds the steps that name a link to the route of a message that crosses it.
pub(crate) fn meet_steps(steps: &[NamedStep], kind: &str, route: &mut Route, link: Endpoints) {
    for (index, step) in steps.iter().enumerate() {
        if step.choice().is_some_and(|choice| choice.matches(kind, link)) {
            route.meet(LinkFault::Step(index));
        }
    }
}

/// See [`Route::is_named_by_ends`]. Includes the steps that are used up, because a replay does not count their messages.
pub(crate) fn any_step_names_ends(steps: &[NamedStep], now: Time, kind: &str, route: &Route, last_link: Endpoints) -> bool {
    steps.iter().enumerate().any(|(index, step)| {
        let due = step.choice().filter(|choice| (step.at..choice.until).contains(&now));
        due.is_some_and(|choice| choice.names_ends(index, kind, route, last_link))
    })
}

impl MessageChoice {
    /// `index` is that of the step.
    fn names_ends(&self, index: usize, kind: &str, route: &Route, last_link: Endpoints) -> bool {
        route.is_named_by_ends(LinkFault::Step(index), last_link, |pair| self.matches(kind, pair))
    }

    fn matches(&self, kind: &str, (from, to): Endpoints) -> bool {
        self.from.contains(from) && self.to.contains(to) && self.kind.is_none_or(|chosen| chosen == kind)
    }

    fn is_open(&self, effect: &StepEffect, now: Time) -> bool {
        let wants_more = match self.nth {
            Some(nth) => effect.seen < nth,
            None => self.count.is_none_or(|count| effect.count < count),
        };
        wants_more && now < self.until
    }
}

impl StepEffect {
    /// The index of the earliest of the `armed` timers that has this name.
    pub(crate) fn choose_timer(&mut self, name: &str, armed: Vec<(u8, String, Time)>) -> Option<u8> {
        let named = armed.iter().filter(|(_, timer, _)| names_timer(name, timer));
        let index = named.min_by_key(|(.., deadline)| *deadline).map(|(index, ..)| *index);
        self.count = index.is_some().into();
        self.armed_timers = armed.into_iter().map(|(_, timer, _)| timer).collect();
        index
    }
}

/// Ignores case and punctuation. `proposer` also names `Proposer(3)`.
fn names_timer(written: &str, timer: &str) -> bool {
    let letters = |name: &str| name.chars().filter(|letter| letter.is_alphanumeric()).collect::<String>().to_lowercase();
    [timer, timer.split('(').next().unwrap_or(timer)].into_iter().any(|name| letters(name) == letters(written))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::link::Transit;

    #[test]
    fn a_message_meets_no_step_that_is_used_up_or_not_due() {
        let nodes = || NodeSet::range(0, 2);
        let choice = MessageChoice { kind: None, from: nodes(), to: nodes(), until: Time::NEVER, count: Some(1), nth: None };
        let step = |index: u64| NamedStep { at: Time(2 * index), action: StepAction::Lose(choice.clone()) };
        let steps: Vec<NamedStep> = (0..100).rev().map(step).collect();
        let mut progress = StepProgress::new(&steps);
        for now in 0..200 {
            let fate = progress.decide_fate(&steps, Time(now), "ping", (NodeId(0), NodeId(1)), None, Ok(Transit::after(1)));
            assert_eq!((fate.is_err(), progress.active.len()), if now % 2 == 0 { (true, 1) } else { (false, 0) });
        }
    }
}
