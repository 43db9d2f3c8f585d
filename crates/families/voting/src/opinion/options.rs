//! The options and planted mistakes of `opinion-dynamics`.

use super::Opinion;
use super::monitor::DECISIONS_CONFIRMED;
use super::report::TERMINATION;
use quorate::prelude::*;
use quorate_engine::time::MICROSECOND;

const MEAN_WAIT_MIN: Nanos = 100 * MICROSECOND;

#[derive(Clone, Debug, Options)]
#[options(finalize = finalize)]
pub(crate) struct Settings {
    /// How a poll changes a node's opinion.
    #[option(default = Rule::Snowball)]
    pub(super) rule: Rule,
    /// The share of the honest nodes that begin with opinion 1. The others begin with 0.
    #[option(default = 0.5, range = 0.0..=1.0)]
    pub(super) ones: f64,
    /// If true, each node draws its first opinion with the probability `ones`. Otherwise the lowest nodes begin with 1.
    #[option(default = false)]
    pub(super) random_start: bool,
    /// The majority rule's sample size.
    #[option(default = 3, range = 1..=1_000, when = is("rule", "majority"))]
    pub(super) sample: u32,
    /// Snowball's sample size.
    #[option(default = 20, range = 1..=1_000, when = is("rule", "snowball"))]
    pub(super) k: u32,
    /// In Snowball, this many equal answers strengthen an opinion.
    #[option(default = 15, range = 1..=1_000, when = is("rule", "snowball"))]
    pub(super) alpha_preference: u32,
    /// In Snowball, this many equal answers make a poll count towards a decision.
    #[option(default = 15, range = 1..=1_000, when = is("rule", "snowball"))]
    pub(super) alpha_confidence: u32,
    /// Snowball decides after this many such polls in a row.
    #[option(default = 20, range = 1..=1_000_000, when = is("rule", "snowball"))]
    pub(super) beta: u32,
    /// The time from the end of a node's poll to its next one.
    #[option(default = exponential("10ms"))]
    pub(super) poll_wait: RandomDuration,
    /// A poll ends after this time at the latest. Missing answers support neither opinion.
    #[option(default = "500ms", tunes = Timeout)]
    pub(super) poll_timeout: Nanos,
    /// The number of nodes that always answer 0. They follow the honest nodes.
    #[option(default = 0, range = 0..=100_000_000)]
    pub(super) stubborn_zeros: u32,
    /// The number of nodes that always answer 1. They follow those that answer 0.
    #[option(default = 0, range = 0..=100_000_000)]
    pub(super) stubborn_ones: u32,
    /// The number of nodes whose answer depends on who asks. They are the last nodes.
    #[option(default = 0, range = 0..=100_000_000)]
    pub(super) liars: u32,
    /// What liars answer.
    #[option(default = Lie::Echo, when = above("liars", 0))]
    pub(super) lie: Lie,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
    #[option(computed)]
    pub(super) honest_count: u32,
}

impl Settings {
    pub(super) fn is_honest(&self, node: NodeId) -> bool {
        node.0 < self.honest_count
    }

    /// The answer of a stubborn or lying node, or `None` for an honest one.
    pub(super) fn dishonest_answer(&self, node: NodeId, askers_opinion: Opinion) -> Option<Opinion> {
        let position = node.0.checked_sub(self.honest_count)?;
        Some(match self.lie {
            _ if position < self.stubborn_zeros => 0,
            _ if position < self.stubborn_zeros + self.stubborn_ones => 1,
            Lie::Echo => askers_opinion,
            Lie::Contradict => 1 - askers_opinion,
        })
    }

    pub(super) fn sample_size(&self) -> u32 {
        match self.rule {
            Rule::Voter => 1,
            Rule::Majority => self.sample,
            Rule::Snowball => self.k,
        }
    }

    /// With this many equal answers, the remaining ones cannot change the result of a poll.
    pub(super) fn conclusive_count(&self) -> u32 {
        if self.rule == Rule::Snowball { self.alpha_confidence } else { majority(self.sample_size()) }
    }

    /// The dishonest nodes that Snowball must withstand: their share of an average sample neither blocks a poll, nor fills more
    /// than half of the overlap of two successful polls.
    pub(super) fn tolerated_count(&self, nodes: u32) -> u32 {
        let per_sample = (self.k - self.alpha_confidence).min((2 * self.alpha_confidence - self.k) / 2);
        (u64::from(nodes) * u64::from(per_sample) / u64::from(self.k)) as u32
    }
}

fn finalize(settings: &mut Settings, job: &Job<'_>) -> Result<(), OptionError> {
    let invalid = |field, message| Err(OptionError { field, message });
    let Settings { k, alpha_preference, alpha_confidence, stubborn_zeros, stubborn_ones, liars, .. } = *settings;
    settings.honest_count = job.setup.nodes;
    for (field, count) in [("stubborn-zeros", stubborn_zeros), ("stubborn-ones", stubborn_ones), ("liars", liars)] {
        if count >= settings.honest_count {
            return invalid(field, format!("no honest node is left; write at most {}, or add nodes", settings.honest_count - 1));
        }
        settings.honest_count -= count;
    }
    if !(majority(k)..=k).contains(&alpha_preference) {
        return invalid("alpha-preference", format!("this must be a majority of k = {k}; write {} to {k}", majority(k)));
    }
    if !(alpha_preference..=k).contains(&alpha_confidence) {
        return invalid("alpha-confidence", format!("this must lie from alpha-preference to k; write {alpha_preference} to {k}"));
    }
    if settings.poll_wait.distribution().mean() < MEAN_WAIT_MIN as f64 {
        return invalid("poll-wait", "the polls would flood the network; write a mean of at least 100us".to_string());
    }
    Ok(())
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Rule {
    /// Copy one random neighbour.
    Voter,
    /// Take the opinion of more than half of a sample, if there is one.
    Majority,
    /// Prefer the opinion that has won the most polls, and decide after `beta` clear wins in a row.
    Snowball,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Lie {
    /// The asker's own opinion, which keeps two camps apart.
    Echo,
    /// The opposite of the asker's opinion, which keeps it from gaining confidence.
    Contradict,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// In Snowball, an unclear poll does not end a streak, so lucky polls add up to a decision.
    #[variant(caught_by = DECISIONS_CONFIRMED.name)]
    #[exempt(search = "needs many polls")]
    KeepsStreak,
    /// Snowball's thresholds apply to the answers that arrived instead of the whole sample, so each side of a partition decides.
    #[variant(caught_by = DECISIONS_CONFIRMED.name)]
    #[exempt(search = "needs many polls")]
    IgnoresMissingAnswers,
    /// A node stops answering when it decides, so the polls of the others fail.
    #[variant(caught_by = TERMINATION.name)]
    #[exempt(worlds = "lossy links excuse undecided nodes", search = "shows only at the end of a run")]
    HaltsAtDecision,
    /// A node ignores its disk when it restarts, so it returns to its first opinion and polls again.
    #[variant(caught_by = "opinions-polled")]
    #[exempt(search = "needs many polls")]
    ForgetsDecision,
}
