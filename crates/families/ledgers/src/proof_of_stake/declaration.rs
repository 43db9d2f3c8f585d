//! The registry entry and the report of proof of stake.

use super::checks::{ACCOUNTABLE_SAFETY, FINALITY_ADVANCES, HONEST_NOT_SLASHED, convict, find_unproven_finality};
use super::{Options, Validator};
use crate::chain::BEST_CHAIN;
use crate::chain::report::{
    CHAIN_GROWTH, CHAIN_METRICS, CHAIN_QUALITY, COMMON_PREFIX, Chains, VALID_CHAIN, measure_chains, note_empty_blocks,
};
use crate::common::{BlockFate, CONFIRMED_ANSWERS, Conditions, blocks_as_json, check_answers};
use crate::stakes::few_liars;
use quorate::liveness::count_unanswered;
use quorate::measurements::ratio;
use quorate::options::OptionRules;
use quorate::prelude::*;
use quorate::run::DIGESTS_MATCH_STATES;
use quorate_engine::fault::Fault;

/// Leaders by stake, with Casper FFG and slashing.
pub const PROOF_OF_STAKE: Protocol = Protocol::on_shared_engine::<Validator>();

const FINALITY_EPOCHS_MAX: u64 = 16;
/// An announcement, a request and the block must fit into a slot.
const DELAYS_PER_SLOT: u64 = 3;

impl Declaration for Validator {
    type Actor = Validator;
    type Object = objects::Jobs;

    const NAME: &'static str = "proof-of-stake";
    const FAMILY: &'static str = "ledgers";
    const UPDATES_WAIT_FOR_TIMER: bool = true;
    const SUMMARY: &'static str = "leaders by stake extend a chain, votes make it final, and conflicting votes are slashed";
    const SOURCE: &'static str = "Casper FFG, the finality gadget of Ethereum";
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("the stakes decide who leads each slot");
    const CHECKS: &'static [CheckInfo] = &[
        BEST_CHAIN,
        COMMON_PREFIX,
        ACCOUNTABLE_SAFETY,
        HONEST_NOT_SLASHED,
        CHAIN_GROWTH,
        FINALITY_ADVANCES,
        CHAIN_QUALITY,
        VALID_CHAIN,
        CONFIRMED_ANSWERS,
        DIGESTS_MATCH_STATES,
    ];
    const TIMED_CHECKS: &'static [&'static str] = &["chain-growth", "finality-advances"];
    const CASES: &'static [CasesOfChecks] = &[
        (
            Cases::Facts(&["produced"]),
            &[
                "best-chain",
                "common-prefix",
                "accountable-safety",
                "honest-not-slashed",
                "finality-advances",
                "chain-quality",
                "valid-chain",
                "chain-stored",
            ],
        ),
        (Cases::Requests, &["transactions-included"]),
        (Cases::Answers, &["confirmed-answers"]),
    ];
    const METRICS: &'static [MetricInfo] = METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "ledgers/stake-finality.toml",
        "ledgers/stake-partition.toml",
        "ledgers/stake-slashing.toml",
        "ledgers/stake-swarm.toml",
    ];

    fn fault_model(options: &Options, _: u32) -> FaultModel {
        FaultModel::CRASH_RECOVERY.without(FaultClass::ClockJumps).with_byzantine(options.stakes.liars_max())
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        rules.promise(&[COMMON_PREFIX.name, FINALITY_ADVANCES.name, CHAIN_GROWTH.name], few_liars());
    }

    fn report(run: &RunView<'_, Validator>, report: &mut Report) {
        let (options, conditions) = (run.options, &Conditions::new(&report.outcome, None));
        let tips = run.live().map(|(node, validator)| (NodeId(node), &validator.replica.tip)).collect();
        let chains = Chains { options: &options.chain, monitor: &run.monitor.chain, conditions, tips };
        let (fates, guilty) = (chains.fates(), convict(&chains));
        report.judge_all(check_safety(run, &chains, &guilty));
        report.judge_all(check_liveness(run, &chains));
        report.judge_all([
            (CHAIN_QUALITY, chains.check_quality()),
            (VALID_CHAIN, chains.check_validity(&|block| run.monitor.find_defect(options, &conditions.dishonest, block))),
            (CONFIRMED_ANSWERS, check_answers(&fates, &report.outcome, conditions)),
        ]);

        report.add_metrics(measure(run, report, &chains, &fates));
        note_empty_blocks(report);
        report.evidence = run.details_if_requested(|| blocks_as_json(&fates, conditions));
    }
}

#[metrics(METRICS)]
fn measure(run: &RunView<'_, Validator>, report: &Report, chains: &Chains<'_>, fates: &[BlockFate<'_>]) -> MetricSet {
    let (stakes, state) = (&run.options.stakes, chains.best().finality());
    /// Share of the stake that signed conflicting justifications in blocks of honest nodes
    share!("stake.guilty", ratio(stakes.sum(convict(chains).iter()), stakes.total));
    /// Share of the stake that the best chain has slashed
    share!("stake.slashed", ratio(stakes.sum(state.slashed.iter()), stakes.total));
    /// Final blocks in the best chain
    count!("stake.final_height", state.finalised.block.height);
    group!(CHAIN_METRICS, measure_chains(chains, fates, &report.outcome, count_unanswered(run, report, |_, _| true)));
}

fn check_safety(run: &RunView<'_, Validator>, chains: &Chains<'_>, guilty: &NodeSet) -> [(CheckInfo, Finding); 3] {
    let (stakes, conditions) = (&run.options.stakes, chains.conditions);
    let (guilty_stake, total) = (stakes.sum(guilty.iter()), stakes.total);
    let conflict = chains.monitor.conflict.as_ref().map(|conflict| {
        let names = Vec::from_iter(guilty.iter().map(|node| node.to_string())).join(", ");
        conflict
            .finding("finalised", &format!("; conflicting votes convict {{{names}}}, with a stake of {guilty_stake} of {total}"))
    });
    let unaccounted =
        conflict.clone().filter(|_| 3 * guilty_stake < total).or_else(|| find_unproven_finality(chains).map(Finding::violated));
    let amnesia = conditions.has_lost_disk.then_some("a validator lost the votes on its disk");
    let liars = (3 * stakes.sum(conditions.dishonest.iter()) >= total).then_some("a third of the stake is byzantine");
    [
        (COMMON_PREFIX, conflict.into_finding().unless(liars.or(amnesia))),
        (ACCOUNTABLE_SAFETY, unaccounted.into_finding()),
        (HONEST_NOT_SLASHED, run.monitor.find_honest_offender(chains).into_finding().unless(amnesia)),
    ]
}

fn check_liveness(run: &RunView<'_, Validator>, chains: &Chains<'_>) -> [(CheckInfo, Finding); 2] {
    let (options, conditions, setup) = (run.options, chains.conditions, run.job.setup);
    let (live_stake, total) = (options.stakes.sum(chains.tips.iter().map(|(node, _)| *node)), options.stakes.total);
    let has_clock_faults = setup.faults.iter().any(|planned| matches!(planned.fault, Fault::ClockJump(..) | Fault::Drift(..)));
    let broken_assumptions = [
        (3 * live_stake <= 2 * total, "a third of the stake is down or byzantine"),
        (!conditions.dishonest.is_empty(), "byzantine leaders can split the votes"),
        (conditions.has_lost_disk, "a validator lost the votes on its disk"),
        (DELAYS_PER_SLOT * conditions.delay_max > options.slot, "a block could take longer than a slot"),
        (has_clock_faults || !setup.clocks.is_empty(), "the clocks may disagree about the slot"),
    ];
    let excuse = broken_assumptions.into_iter().find_map(|(is_broken, reason)| is_broken.then_some(reason));

    let limit = FINALITY_EPOCHS_MAX * options.slots_per_epoch * options.slot;
    let stall = run.live().find_map(|(node, validator)| {
        let block = &validator.replica.confirmed;
        let proposed = Time(block.slot() * options.slot);
        (conditions.ended.since(proposed) > limit)
            .then(|| format!("the last final block of n{node} is {block:?}, from {proposed}"))
    });
    [
        (CHAIN_GROWTH, chains.check_growth(options.slot as f64 * total as f64 / live_stake as f64, 0.0, excuse)),
        (
            FINALITY_ADVANCES,
            conditions
                .lacks_period(limit)
                .unwrap_or_else(|| conditions.allow_for_loss(Finding::stalled_if(stall).unless(excuse))),
        ),
    ]
}
