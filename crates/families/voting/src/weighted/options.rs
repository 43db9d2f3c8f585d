//! The options and planted mistakes of `weighted-voting`.

use super::monitor::QUORUM_VOTED;
use super::weights::Weights;
use quorate::options::conditions::{Condition, Scope, custom, is};
use quorate::options::{Choices, OptionRules};
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;

#[derive(Clone, Debug, Options)]
#[options(finalize = finalize)]
pub(crate) struct Settings {
    /// What gives a vote its weight.
    #[option(default = Basis::Stake)]
    pub(super) weigh_by: Basis,
    /// A motion passes with more than this share of the weight.
    #[option(default = 2.0 / 3.0, range = 0.5..=0.9999)]
    pub(super) quorum: f64,
    #[option(group)]
    pub(super) holdings: Holdings,
    /// The reputation that each further identity of the attacker gets for free, relative to an average honest node.
    #[option(default = 0.1, range = 0.0..=1.0, when = above("attackers", 1).and(weighs_reputation()))]
    pub(super) newcomer_reputation: f64,
    /// The number of puzzles that are solved before the run. With few, luck decides much of the weight by work.
    #[option(default = 1_000, range = 1..=1_000_000, when = weighs_work())]
    pub(super) puzzles: u32,
    /// The number of identities of the attacker. They are the last nodes, and divide its resources evenly.
    #[option(default = 0, range = 0..=1_000_000)]
    pub(super) attackers: u32,
    /// What the attacker's identities do.
    #[option(default = Attack::Withhold, when = above("attackers", 0))]
    pub(super) attack: Attack,
    /// The attacker's share of the earned reputation.
    #[option(default = 0.1, range = 0.0..=0.999, when = above("attackers", 0).and(weighs_reputation()))]
    pub(super) attacker_reputation: f64,
    /// The attacker's share of the stake.
    #[option(default = 0.1, range = 0.0..=0.999, when = above("attackers", 0).and(weighs_stake()))]
    pub(super) attacker_stake: f64,
    /// The attacker's share of the computing power.
    #[option(default = 0.1, range = 0.0..=0.999, when = above("attackers", 0).and(weighs_work()))]
    pub(super) attacker_work: f64,
    /// How long a proposer waits at least before it asks again for missing votes.
    #[option(default = "200ms", tunes = ResendInterval)]
    pub(super) resend: Nanos,
    #[option(field = ADAPTIVE_RESEND)]
    pub(super) adaptive_resend: bool,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
    #[option(computed)]
    pub(super) honest_count: u32,
    #[option(computed)]
    pub(super) weights: Weights,
}

impl Settings {
    pub(super) fn is_attacker(&self, node: NodeId) -> bool {
        node.0 >= self.honest_count
    }
}

fn weighs_stake() -> Condition {
    is("weigh-by", "stake").or(custom("a mix with \"stake\"", |scope| mixes(scope, "stake")))
}

fn weighs_reputation() -> Condition {
    is("weigh-by", "reputation").or(custom("a mix with \"reputation\"", |scope| mixes(scope, "reputation")))
}

fn weighs_work() -> Condition {
    is("weigh-by", "work").or(custom("a mix with \"work\"", |scope| mixes(scope, "work")))
}

fn mixes(scope: &Scope<'_>, basis: &str) -> bool {
    is("weigh-by", "mix").is_met(scope) && scope.values.words("mix").iter().any(|name| name == basis)
}

fn finalize(settings: &mut Settings, job: &Job<'_>) -> Result<(), OptionError> {
    let nodes = job.setup.nodes;
    if settings.attackers >= nodes {
        let message = format!("no honest node is left among the {nodes} nodes; write at most {}, or add nodes", nodes - 1);
        return Err(OptionError { field: "attackers", message });
    }
    let defaults = Values::defaults(Settings::FIELDS);
    let mut attack_fields = ["attack", "attacker-reputation", "attacker-stake", "attacker-work"].into_iter();
    if settings.attackers == 0
        && let Some(field) = attack_fields.find(|field| job.options.get(field) != defaults.get(field))
    {
        return Err(OptionError { field, message: "the attacker has no node; write attackers = 1 or more".to_string() });
    }
    settings.honest_count = nodes - settings.attackers;
    let Holdings { reputation, stake, work, .. } = &mut settings.holdings;
    for (field, amounts) in [("reputation", reputation), ("stake", stake), ("work", work)] {
        let count = settings.honest_count as usize;
        if amounts.len() > count {
            let message = format!("there are {} amounts for {count} honest nodes; remove some, or add nodes", amounts.len());
            return Err(OptionError { field, message });
        }
        amounts.resize(count, amounts[amounts.len() - 1]);
    }
    settings.weights = Weights::new(settings, job.setup.seed);
    Ok(())
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Basis {
    /// Each identity has one vote.
    Heads,
    /// The earned reputation, and a little for each new identity.
    Reputation,
    /// The deposit.
    Stake,
    /// The solved puzzles, which are drawn in proportion to the computing power.
    Work,
    /// The mean of the shares that `mix` names.
    Mix,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Attack {
    /// They do not vote.
    Withhold,
    /// In their own motions, they tell one value to half of the honest weight, and another to the rest.
    Equivocate,
    /// They vote for a value that was not proposed.
    Falsify,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// A node counts the voters instead of adding their weights, so false identities can pass a motion.
    #[variant(caught_by = QUORUM_VOTED.name)]
    #[exempt(worlds = "needs unequal weights", search = "needs unequal weights")]
    CountsHeads,
    /// A node adds the weight of a vote again if the vote arrives twice.
    #[variant(caught_by = QUORUM_VOTED.name)]
    CountsDuplicates,
    /// A node passes a motion with more than half of the weight, which is safe against crashes but not against liars.
    #[variant(caught_by = QUORUM_VOTED.name)]
    #[exempt(search = "a majority of two nodes is a quorum")]
    SimpleMajority,
    /// A node forgets its votes when it restarts, so a lying proposer can get its vote for a second value.
    #[variant(caught_by = "durable-promises")]
    #[exempt(worlds = "needs a lying proposer", search = "needs a lying proposer")]
    VoteAmnesia,
}

/// The resources of each honest node, and those that count in a mix.
#[derive(Clone, Debug)]
pub(super) struct Holdings {
    pub(super) stake: Vec<f64>,
    pub(super) reputation: Vec<f64>,
    pub(super) work: Vec<f64>,
    pub(super) mix: Vec<Basis>,
}

impl Options for Holdings {
    const FIELDS: &'static [Field] = &[
        Field::text("stake", "1", "The stakes of the honest nodes, such as \"5 2 1\". The last applies to all further nodes."),
        Field::text("reputation", "1", "The reputations of the honest nodes, written like `stake`."),
        Field::text("work", "1", "The computing power of the honest nodes, written like `stake`."),
        Field::words(
            "mix",
            &["heads", "reputation", "stake", "work"],
            "The shares that a mix averages. A repeated name counts twice.",
        ),
    ];

    fn from_job(job: &Job<'_>) -> Result<Holdings, OptionError> {
        let amounts = |field| parse_amounts(field, &job.options.text(field));
        let mix = parse_mix(&job.options.words("mix"))?;
        Ok(Holdings { stake: amounts("stake")?, reputation: amounts("reputation")?, work: amounts("work")?, mix })
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.require("stake", weighs_stake());
        rules.require("reputation", weighs_reputation());
        rules.require("work", weighs_work());
        rules.require("mix", is("weigh-by", "mix"));
    }
}

fn parse_amounts(field: &'static str, text: &str) -> Result<Vec<f64>, OptionError> {
    let amounts: Option<Vec<f64>> = text.split_whitespace().map(|word| Some(word.parse::<u64>().ok()? as f64)).collect();
    let message = "write whole numbers between spaces, at least one of them above 0, such as \"5 2 1\"";
    amounts.filter(|amounts| amounts.iter().any(|amount| *amount > 0.0)).ok_or(OptionError { field, message: message.into() })
}

fn parse_mix(names: &[String]) -> Result<Vec<Basis>, OptionError> {
    let mix: Option<Vec<Basis>> = names.iter().map(|name| <Basis as Choices>::from_name(name)).collect();
    let message = "list one or more of \"heads\", \"reputation\", \"stake\" and \"work\"";
    mix.filter(|mix| !mix.is_empty() && !mix.contains(&Basis::Mix)).ok_or(OptionError { field: "mix", message: message.into() })
}
