//! Steps that a scenario takes by name: it loses or delays messages of some kind, and fires timers.

use crate::id::{NodeId, NodeSet};
use crate::ledger::DropCause;
use crate::network::Endpoints;
use crate::script::Fate;
use crate::setup::Settings;
use crate::time::{Nanos, Time};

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
    pub fn all(settings: &Settings) -> &[NamedStep] {
        &settings.steps
    }

    pub fn set(settings: &mut Settings, steps: Vec<NamedStep>) {
        settings.steps = steps;
    }
}

/// Applies the first step that chooses a message which is about to cross `link`, and all that name it by its position.
#[cold]
pub(crate) fn decide_fate(
    steps: &[NamedStep],
    effects: &mut [StepEffect],
    now: Time,
    kind: &str,
    link: Endpoints,
    mut fate: Fate,
) -> Fate {
    let mut is_taken = false;
    for (step, effect) in steps.iter().zip(effects) {
        let (StepAction::Lose(choice) | StepAction::Delay(choice, _)) = &step.action else { continue };
        let is_on_link = choice.from.contains(link.0) && choice.to.contains(link.1);
        if !is_on_link || !(step.at..choice.until).contains(&now) || choice.kind.is_some_and(|chosen| chosen != kind) {
            continue;
        }
        effect.seen = effect.seen.saturating_add(1);
        let is_chosen = match choice.nth {
            Some(nth) => nth == effect.seen,
            None => !is_taken && choice.count.is_none_or(|count| effect.count < count),
        };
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
