//! The declaration of `chsh`, and the statistical tests on the referees' records.

use super::options::{Settings, Strategy};
use super::{ALICE, BOB, Fact, Node};
use crate::judging::NO_LEADER;
use quorate::options::OptionRules;
use quorate::options::conditions::is_not;
use quorate::prelude::*;

pub(super) const NO_SIGNALLING: CheckInfo = CheckInfo::new(
    "no-signalling",
    "neither player's answers depend on the other's question by more than chance explains, which is signal.margin",
);
pub(super) const WINS_BOUNDED: CheckInfo = CheckInfo::new(
    "wins-bounded",
    "the players win no more than chance explains beyond 3/4 of the games, or beyond 0.854 with an entangled pair",
);

/// Each check accuses a correct run with at most this probability.
const LEVEL: f64 = 1e-9;
const CLASSICAL_BOUND: f64 = 0.75;
/// Tsirelson's bound, cos²(π/8).
const QUANTUM_BOUND: f64 = 0.5 + std::f64::consts::SQRT_2 / 4.0;
const PLAYERS: [&str; 2] = ["Alice", "Bob"];

impl Declaration for Node {
    type Actor = Node;
    type Object = objects::Jobs;

    const NAME: &'static str = "chsh";
    const FAMILY: &'static str = "trust";
    const SUMMARY: &'static str =
        "a Bell test: entangled players win more, but pass no signal; the correlation is sampled centrally";
    const SOURCE: &'static str = "Clauser, Horne, Shimony and Holt 1969; Tsirelson 1980";
    const CHECKS: &'static [CheckInfo] = &[NO_SIGNALLING, WINS_BOUNDED];
    const METRICS: &'static [MetricInfo] = METRICS;
    const FIRST_LEADER_REFUSAL: Option<&'static str> = NO_LEADER;
    const SCENARIOS: &'static [&'static str] = &["trust/chsh.toml", "trust/chsh-signal.toml", "trust/chsh-swarm.toml"];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Settings>();
        rules.assume(is_not("strategy", "signalling"));
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        let (tally, strategy) = (Tally::of(run), run.options.strategy);
        let shifts = [(BOB, 1), (BOB, 0), (ALICE, 1), (ALICE, 0)].map(|(side, question)| tally.shift(side, question));
        let signal =
            shifts.iter().flatten().find(|shift| (shift.rates[1] - shift.rates[0]).abs() > shift.margin).map(Shift::describe);
        let bound = if strategy == Strategy::Quantum { QUANTUM_BOUND } else { CLASSICAL_BOUND };
        let could_see_signal = shifts.iter().flatten().any(|shift| shift.margin < 1.0);
        let could_see_excess = Tally { won: tally.played, ..tally }.excess_wins(bound).is_some();
        for (check, violation, could_fail) in
            [(NO_SIGNALLING, signal, could_see_signal), (WINS_BOUNDED, tally.excess_wins(bound), could_see_excess)]
        {
            let finding = match violation {
                None if !could_fail => Finding::nothing_seen("no result of so few games could refute it; play 200 or more"),
                violation => violation.into_finding().with_cases(tally.played as usize),
            };
            report.judge(check, finding.unless((strategy == Strategy::Signalling).then_some("Alice sends messages to Bob")));
        }
        report.metrics.extend(measure(&tally, &shifts));
        report.evidence = run.details_if_requested(|| {
            let sampling = match strategy {
                Strategy::Quantum => "The simulator samples the correlation centrally, from both questions. No node could.",
                _ => "The players use only their own state and their messages.",
            };
            let answers: Vec<String> = shifts.iter().flatten().map(Shift::describe).collect();
            json!({ "sampling": sampling, "answers": answers.join("; ") })
        });
    }
}

#[metrics(METRICS)]
fn measure(tally: &Tally, shifts: &[Option<Shift>]) -> Measurements {
    /// Games in which the referee got both answers
    count!("games.played", tally.played);
    /// Share of the played games that Alice and Bob won
    share!("games.won", tally.won / tally.played);
    let [(games_if_0, ones_if_0), (games_if_1, ones_if_1)] = tally.cells[BOB][1];
    /// Share of Bob's answers to the question 1 that equal Alice's question; without a signal, half of them do
    share!("signal.revealed", (games_if_0 - ones_if_0 + ones_if_1) / (games_if_0 + games_if_1));
    let margins = shifts.iter().map(|shift| shift.as_ref().map_or(1.0, |shift| shift.margin.min(1.0)));
    /// The largest change in a player's share of 1s that no-signalling puts down to chance; it is 1 with too few games
    share!("signal.margin", margins.fold(0.0, f64::max));
}

#[derive(Default)]
struct Tally {
    played: f64,
    won: f64,
    /// The games, and the answers of 1 among them, by player, own question and the other's question.
    cells: [[[(f64, f64); 2]; 2]; 2],
}

/// How the answers of one player to one question depend on the other's question.
struct Shift {
    side: usize,
    question: usize,
    /// The share of answers that are 1, by the other's question.
    rates: [f64; 2],
    margin: f64,
}

impl Tally {
    /// A client's retry repeats a game with the same outcomes, so each game counts once.
    fn of(run: &RunView<'_, Node>) -> Tally {
        let (mut tally, mut seen) = (Tally::default(), ChunkSet::new());
        for &(_, _, Fact::Judged { game, x, y, a, b, is_won }) in run.facts {
            if seen.insert(game) {
                tally.played += 1.0;
                tally.won += f64::from(is_won);
                for (side, own, other, answer) in [(ALICE, x, y, a), (BOB, y, x, b)] {
                    let (games, ones) = &mut tally.cells[side][usize::from(own)][usize::from(other)];
                    (*games, *ones) = (*games + 1.0, *ones + f64::from(answer));
                }
            }
        }
        tally
    }

    /// The margin is Hoeffding's bound for a difference of two means. Four shifts with two signs share the level.
    fn shift(&self, side: usize, question: usize) -> Option<Shift> {
        let cells = Some(self.cells[side][question]).filter(|cells| cells.iter().all(|(games, _)| *games > 0.0))?;
        let margin = (libm::log(8.0 / LEVEL) / 2.0 * (1.0 / cells[0].0 + 1.0 / cells[1].0)).sqrt();
        Some(Shift { side, question, rates: cells.map(|(games, ones)| ones / games), margin })
    }

    /// Applies Chernoff's bound, in its form with the relative entropy.
    fn excess_wins(&self, bound: f64) -> Option<String> {
        let Tally { played, won, .. } = *self;
        let term = |count: f64, share: f64| if count > 0.0 { count * libm::log(count / played / share) } else { 0.0 };
        let is_excess = won > played * bound && term(won, bound) + term(played - won, 1.0 - bound) > -libm::log(LEVEL);
        is_excess.then(|| format!("the players won {won} of {played} games, but can expect at most {:.1} %", 100.0 * bound))
    }
}

impl Shift {
    fn describe(&self) -> String {
        let (player, other, [if_zero, if_one]) =
            (PLAYERS[self.side], PLAYERS[1 - self.side], self.rates.map(|rate| 100.0 * rate));
        format!(
            "asked {}, {player} answers 1 in {if_zero:.1} % of the games if {other} is asked 0, and in {if_one:.1} % if 1",
            self.question
        )
    }
}
