//! The breadth-first search. Of a visited state, it keeps the fingerprint and the step that led there.

use super::moments::Moments;
use super::moves::{Input, Move};
use super::outcomes::Decisions;
use super::space::{CLIENTS, HAS_BEGUN, Space, TIME, slot_of};
use super::transitions::{COMBINATIONS_MAX, Start, Transition};
use super::walk::Walk;
use super::{PathStep, SearchResult};
use crate::base::collections::{HashMap, HashSet};
use crate::base::time::{MILLISECOND, Nanos};
use crate::base::violation::Violation;
use crate::config::exploration::{Coverage, Judgement, SearchBounds, SearchStop, SupervisorRef};
use crate::drivers::erased::ErasedJob;
use crate::protocol::choices::ChoiceScript;

/// The least times between two steps of a run that are tried. The first is easier to read, and the second changes clocks less.
const STEP_GAPS: [Nanos; 2] = [MILLISECOND, 1];
/// The number of paths to a history or a final state that are run before it counts as unjudged.
const JUDGING_ATTEMPTS_MAX: u8 = 8;
const UNCONFIRMED_MAX: u64 = 1_000;
/// The search reports its progress after it has handled this many words of states. Large states thus make no longer pauses.
const WORDS_PER_REPORT: usize = 1 << 16;

/// How the search reached a state: by an outcome of a move of the parent. Without a parent, `outcome` selects an initial state.
#[derive(Clone, Copy)]
struct Origin {
    parent: u32,
    step: u32,
    outcome: u32,
}

const NO_PARENT: u32 = u32::MAX;

/// `Err` ends the search.
type Flow = Result<(), SearchStop>;

struct Search<'a> {
    job: &'a ErasedJob,
    bounds: SearchBounds,
    supervisor: Option<SupervisorRef>,
    space: Space,
    starts: Vec<Start>,
    fingerprints: HashSet<u64>,
    /// Indexed by the number of the state.
    origins: Vec<Origin>,
    /// The states of the next depth, each preceded by its length.
    frontier: Vec<u32>,
    /// For each history and final state, the failed attempts to judge it; `None` once it holds.
    attempts: HashMap<u64, Option<u8>>,
    coverage: Coverage,
    decisions: Decisions,
    moments: Option<Moments>,
    /// The confirmed violation, or else the first that only the supervisor could not confirm.
    violation: Option<(Violation, Vec<PathStep>)>,
    words_since_report: usize,
    /// Buffers for one state: its moves, the transitions of the first moves, and a successor.
    moves: Vec<Move>,
    transitions: Vec<Transition>,
    next: Vec<u32>,
}

impl ErasedJob {
    #[inline(never)]
    pub fn explore(&self, bounds: &SearchBounds) -> SearchResult {
        let space = Space::new(self);
        let mut search = Search {
            job: self,
            // States are numbered with 32 bits.
            bounds: SearchBounds { states: bounds.states.min(1 << 31), ..*bounds },
            supervisor: space.settings.supervisor.clone(),
            coverage: Coverage {
                reads_clocks: space.world.reads_clocks(),
                monitored_checks: self.protocol.monitored_checks.clone(),
                ..Coverage::default()
            },
            moments: space.settings.watcher.clone().map(Moments::new),
            space,
            starts: Vec::new(),
            fingerprints: HashSet::default(),
            origins: Vec::new(),
            frontier: Vec::new(),
            attempts: HashMap::default(),
            decisions: Decisions::default(),
            violation: None,
            words_since_report: 0,
            moves: Vec::new(),
            transitions: Vec::new(),
            next: Vec::new(),
        };
        search.coverage.stop = Some(search.run().err().unwrap_or(SearchStop::Exhausted));
        if search.has_found_clock_read() {
            return self.explore(bounds);
        }
        _ = search.report_progress();
        let Coverage { states, transitions, unjudged, unconfirmed, has_untried_choices, stop, .. } = search.coverage;
        let complete = stop == Some(SearchStop::Exhausted) && unjudged + unconfirmed == 0 && !has_untried_choices;
        SearchResult { states, transitions, complete, violation: search.violation }
    }
}

impl Search<'_> {
    /// Whether a handler has read a clock unexpectedly. The states so far lack the time, so the search must start again.
    fn has_found_clock_read(&self) -> bool {
        self.coverage.reads_clocks != self.space.world.reads_clocks()
    }

    /// Adds an initial state for each combination of the nodes' choices. Without an exploration, every choice is 0.
    fn add_starts(&mut self) -> Flow {
        let (bounds, settings, unstarted) = (self.bounds, &self.space.settings, self.space.world.clone());
        let budgets = [bounds.losses, bounds.duplications, bounds.crashes, settings.timers, settings.lies];
        let count_max = if self.job.run.settings.exploration.is_some() { COMBINATIONS_MAX } else { 1 };
        let mut next_script = Some(ChoiceScript::default());
        while let Some(script) = next_script.take_if(|_| self.starts.len() < count_max) {
            let mut start;
            (start, next_script) = self.space.start(&unstarted, script);
            start.state[..HAS_BEGUN].copy_from_slice(&budgets);
            self.space.apply_hints(&mut start.state);
            self.next.clone_from(&start.state);
            let (origin, is_violation) =
                (Origin { parent: NO_PARENT, step: 0, outcome: self.starts.len() as u32 }, start.is_violation);
            self.starts.push(start);
            if is_violation {
                self.confirm_violation(origin)?;
            } else {
                self.add_state(self.space.fingerprint(&self.next), origin)?;
            }
            self.report_progress()?;
        }
        self.space.has_untried_choices |= next_script.is_some();
        Ok(())
    }

    fn run(&mut self) -> Flow {
        self.add_starts()?;
        let mut number = 0;
        for depth in 0.. {
            let level = std::mem::take(&mut self.frontier);
            let mut rest = level.as_slice();
            while let Some((&length, words)) = rest.split_first() {
                let state;
                (state, rest) = words.split_at(length as usize);
                self.coverage.depth = depth;
                self.visit(number, state)?;
                number += 1;
            }
            if self.frontier.is_empty() {
                break;
            }
        }
        Ok(())
    }

    fn visit(&mut self, number: usize, state: &[u32]) -> Flow {
        let is_at_depth_bound = self.coverage.depth >= self.bounds.depth;
        if is_at_depth_bound && self.supervisor.is_none() {
            return Ok(());
        }
        self.space.list_moves(state, &mut self.moves);
        if self.moments.is_some() {
            self.show_moment(number, state)?;
        }
        if let Some(outcome) = self.decisions.fixed_outcome(&self.space, state)
            && !self.moves.iter().any(|step| step.is_urgent)
        {
            return self.judge_once(outcome, number, |coverage| &mut coverage.final_states);
        }
        self.transitions.clear();
        let (fingerprint, mut is_final) = (self.space.fingerprint(state), true);
        for index in 0..self.moves.len() {
            let step = self.moves[index];
            self.find_transitions(state, index + 1)?;
            let is_skippable = self.is_skippable(index)?;
            is_final &= is_skippable || step.is_optional();
            if is_skippable && !self.is_last_chance_to_ignore(state, index)? {
                continue;
            }
            self.coverage.has_reached_depth_bound |= is_at_depth_bound;
            for outcome in self.transitions[index].outcomes().filter(|_| !is_at_depth_bound) {
                let origin = Origin { parent: number as u32, step: index as u32, outcome: outcome as u32 };
                self.follow(state, fingerprint, &step, origin)?;
            }
        }
        if self.supervisor.is_none() || self.moves.iter().any(|step| step.is_urgent) {
            return Ok(());
        }
        if let Some(history) = self.space.parts.clients(state[CLIENTS]).history {
            self.judge_once(history, number, |coverage| &mut coverage.histories)?;
        }
        if is_final && self.space.settings.judges_final_states {
            let parts = state[TIME..self.space.first_message].iter().map(|part| self.space.fingerprint_of(*part));
            self.judge_once(parts.fold(0, u64::wrapping_add), number, |coverage| &mut coverage.final_states)?;
        }
        Ok(())
    }

    /// Gives the watcher the path to a state, if it needs one. `self.moves` must be those of the state.
    fn show_moment(&mut self, number: usize, state: &[u32]) -> Flow {
        let is_lasting = !self.moves.iter().any(|step| step.is_urgent);
        for gap in STEP_GAPS {
            if !self.moments.as_mut().is_some_and(|moments| moments.needs_path(&self.space, state, is_lasting)) {
                break;
            }
            if let (Some(walk), Some(moments)) = (self.walk_to(self.origins[number]), &self.moments) {
                moments.watcher.0.take_path(&walk.timetable(gap));
            }
            self.report_progress()?;
        }
        Ok(())
    }

    /// Finds the transitions of the first `count` moves. Those of all moves of a large system may cost more than the limits allow.
    #[inline]
    fn find_transitions(&mut self, state: &[u32], count: usize) -> Flow {
        for index in self.transitions.len()..count {
            self.transitions.push(self.space.transition(state, self.moves[index].input));
            if self.has_found_clock_read() {
                return Err(SearchStop::Interrupted);
            }
            self.count_work(state.len())?;
        }
        Ok(())
    }

    /// Whether a move changes nothing and blocks nothing. Without it, the same states remain reachable.
    fn is_skippable(&self, index: usize) -> Result<bool, SearchStop> {
        let may_skip = self.transitions[index].is_idle && self.space.settings.skips_idle_deliveries;
        let Input::Deliver(id) = self.moves[index].input else {
            return Ok(may_skip && matches!(self.moves[index].input, Input::Timer(..)));
        };
        let message = self.space.parts.message(id);
        if message.is_under_test && !self.transitions[index].is_idle {
            let (from, to, content) = (message.sent.from, message.sent.to, &message.sent.message);
            return Err(SearchStop::WrongHint(format!("{to} calls {content:?} from {from} obsolete, but does not ignore it")));
        }
        Ok(message.is_under_test || (may_skip && !message.is_ordered))
    }

    /// Whether the receiver of an idle delivery may stop ignoring the message after the next step. The message cannot wait then:
    /// the final states in which it came too early, or while its receiver was down, would be missed.
    fn is_last_chance_to_ignore(&mut self, state: &[u32], index: usize) -> Result<bool, SearchStop> {
        let Move { input: input @ Input::Deliver(id), consumes: Some(_), .. } = self.moves[index] else { return Ok(false) };
        let message = self.space.parts.message(id);
        if self.supervisor.is_none() || !self.space.settings.judges_final_states || message.is_under_test {
            return Ok(false);
        }
        let (receiver, is_local) = (slot_of(message.sent.to), self.transitions[index].is_local);
        let may_matter = |&(slot, _): &(u32, u32)| !is_local || [receiver, TIME].contains(&(slot as usize));
        for other in 0..self.moves.len() {
            self.find_transitions(state, other + 1)?;
            for outcome in self.transitions[other].outcomes() {
                if self.space.outcomes[outcome].changes.iter().any(may_matter) {
                    self.space.build_successor(state, &self.moves[other], outcome, &mut self.next);
                    if !self.space.transition(&self.next, input).is_idle {
                        return Ok(true);
                    }
                }
            }
        }
        Ok(false)
    }

    #[inline]
    fn follow(&mut self, state: &[u32], fingerprint: u64, step: &Move, origin: Origin) -> Flow {
        let outcome = origin.outcome as usize;
        self.coverage.transitions += 1;
        if self.space.outcomes[outcome].is_violation {
            return self.confirm_violation(origin);
        }
        let derived = self.space.next_fingerprint(state, fingerprint, step, outcome);
        if derived.is_some_and(|fingerprint| self.fingerprints.contains(&fingerprint)) {
            return Ok(());
        }
        self.space.build_successor(state, step, outcome, &mut self.next);
        debug_assert!(derived.is_none_or(|derived| derived == self.space.fingerprint(&self.next)), "{step:?} in {state:?}");
        let has_obsolete_messages = self.space.apply_hints(&mut self.next);
        let fingerprint = derived.filter(|_| !has_obsolete_messages).unwrap_or_else(|| self.space.fingerprint(&self.next));
        self.add_state(fingerprint, origin)
    }

    /// Adds `self.next`, unless it has been visited.
    fn add_state(&mut self, mut fingerprint: u64, origin: Origin) -> Flow {
        if self.moments.as_mut().is_some_and(|moments| moments.mark_beginning(&self.space, &mut self.next)) {
            fingerprint = self.space.fingerprint(&self.next);
        }
        if self.fingerprints.insert(fingerprint) {
            if self.origins.len() as u64 >= self.bounds.states {
                return Err(SearchStop::StateLimit);
            }
            self.origins.push(origin);
            self.frontier.push(self.next.len() as u32);
            self.frontier.extend_from_slice(&self.next);
        }
        self.count_work(self.next.len())
    }

    #[inline]
    fn count_work(&mut self, word_count: usize) -> Flow {
        self.words_since_report += word_count;
        if self.words_since_report < WORDS_PER_REPORT { Ok(()) } else { self.report_progress() }
    }

    /// Executes the path that ends with `last` in a world of its own. `None` if that world cannot follow the path.
    fn walk_to(&mut self, last: Origin) -> Option<Walk> {
        let parent_of = |origin: &Origin| (origin.parent != NO_PARENT).then(|| self.origins[origin.parent as usize]);
        let mut origins: Vec<Origin> = std::iter::successors(Some(last), parent_of).collect();
        let start = &self.starts[origins.pop()?.outcome as usize];
        let mut walk = Walk::start(self.job, &start.choices);
        let (mut state, mut next, mut moves) = (start.state.clone(), Vec::new(), Vec::new());
        for origin in origins.into_iter().rev() {
            self.space.list_moves(&state, &mut moves);
            let (step, outcome) = (&moves[origin.step as usize], origin.outcome as usize);
            let action = self.space.action_in(&walk.world, step)?;
            walk.step(PathStep { action, choices: self.space.outcomes[outcome].choices.to_vec() }, step.is_urgent)?;
            self.space.build_successor(&state, step, outcome, &mut next);
            self.space.apply_hints(&mut next);
            std::mem::swap(&mut state, &mut next);
        }
        Some(walk)
    }

    /// The supervisor's verdict on a path. Without a supervisor, a violation needs no confirmation.
    fn judge(&self, walk: &Walk) -> Judgement {
        let Some(supervisor) = &self.supervisor else { return Judgement::Fails };
        let mut judgements = STEP_GAPS.iter().map(|gap| supervisor.0.judge(&walk.timetable(*gap), walk.world.violations.first()));
        judgements.find(|judgement| *judgement != Judgement::Unknown).unwrap_or(Judgement::Unknown)
    }

    /// Ends the search if the violation recurs. Otherwise the search goes on, in the hope of another path.
    #[cold]
    fn confirm_violation(&mut self, origin: Origin) -> Flow {
        if let Some(walk) = self.walk_to(origin).filter(|walk| !walk.world.violations.is_empty()) {
            let found = (walk.world.violations[0].clone(), walk.path());
            if self.judge(&walk) == Judgement::Fails {
                self.violation = Some(found);
                return Err(SearchStop::Violation);
            }
            self.violation.get_or_insert(found);
        }
        self.coverage.unconfirmed += 1;
        if self.coverage.unconfirmed >= UNCONFIRMED_MAX { Err(SearchStop::Unconfirmed) } else { self.report_progress() }
    }

    /// Lets the supervisor judge the path to a state, unless it has judged the history or the final state with this key.
    fn judge_once(&mut self, key: u64, number: usize, counter: fn(&mut Coverage) -> &mut u64) -> Flow {
        let Some(attempts @ ..JUDGING_ATTEMPTS_MAX) = *self.attempts.entry(key).or_insert(Some(0)) else { return Ok(()) };
        // The run may be long, and a caller that stops waiting for it reports this count of states.
        self.report_progress()?;
        let judgement = self.walk_to(self.origins[number]).map_or(Judgement::Unknown, |walk| self.judge(&walk));
        self.attempts.insert(key, (judgement == Judgement::Unknown).then_some(attempts + 1));
        match judgement {
            Judgement::Fails => return Err(SearchStop::Violation),
            Judgement::Unknown => self.coverage.unjudged += u64::from(attempts == 0),
            Judgement::Holds => {
                *counter(&mut self.coverage) += 1;
                self.coverage.unjudged -= u64::from(attempts > 0);
            }
        }
        self.report_progress()
    }

    fn report_progress(&mut self) -> Flow {
        self.words_since_report = 0;
        let counts = [self.origins.len(), self.space.parts.fingerprints.len(), self.space.memos.len()];
        let pairs: f64 = counts.iter().map(|count| *count as f64 * *count as f64 / 2.0).sum();
        self.coverage.collision_chance = (pairs / u64::MAX as f64).min(1.0);
        self.coverage.states = self.origins.len() as u64;
        self.coverage.has_coarse_draws = self.space.has_coarse_draws;
        self.coverage.has_untried_choices = self.space.has_untried_choices;
        let proceeds = self.supervisor.as_ref().is_none_or(|supervisor| supervisor.0.proceed(&self.coverage));
        if proceeds { Ok(()) } else { Err(SearchStop::Interrupted) }
    }
}
