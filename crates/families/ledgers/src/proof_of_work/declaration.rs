//! The registry entry and the report of proof of work.

use super::{Miner, Options};
use crate::chain::report::{
    CHAIN_GROWTH, CHAIN_METRICS, CHAIN_QUALITY, COMMON_PREFIX, Chains, VALID_CHAIN, measure_chains, note_empty_blocks,
};
use crate::chain::seal::Work;
use crate::chain::{BEST_CHAIN, Block, ChainMonitor, Fact};
use crate::common::{BlockFate, CONFIRMED_ANSWERS, Conditions, RACE_METRICS, blocks_as_json, check_answers, measure_races};
use quorate::judge::FALSE_ALARM_RATE;
use quorate::liveness::count_unanswered;
use quorate::options::OptionRules;
use quorate::prelude::*;
use quorate::run::DIGESTS_MATCH_STATES;
use quorate_engine::topology::Topology;

/// Nakamoto consensus, with double spending and selfish mining.
pub const PROOF_OF_WORK: Protocol = Protocol::on_shared_engine::<Miner>();

/// An announcement, a request and the block.
const DELAYS_PER_HOP: f64 = 3.0;

impl Monitor<Miner> for ChainMonitor {
    const PROPERTIES: &'static [&'static str] = &[BEST_CHAIN.name];

    fn fact_at(&mut self, options: &Options, now: Time, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        if options.attacker == Some(node) {
            self.distrust(node);
        }
        if let Fact::Stored { tip, .. } | Fact::Started { tip } = fact {
            self.confirm(now, node, tip.buried(options.confirmations));
        }
        self.observe(&options.chain, now, node, fact)
    }

    fn byzantine(&mut self, node: NodeId) {
        self.distrust(node);
    }
}

impl Declaration for Miner {
    type Actor = Miner;
    type Object = objects::Jobs;

    const NAME: &'static str = "proof-of-work";
    const FAMILY: &'static str = "ledgers";
    const UPDATES_WAIT_FOR_TIMER: bool = true;
    const SUMMARY: &'static str = "miners find blocks at random times and follow the chain with the most work, as in Bitcoin";
    const SOURCE: &'static str = "Nakamoto 2008; Rosenfeld on double spending; Eyal and Sirer on selfish mining";
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("chance decides who mines each block");
    const CHECKS: &'static [CheckInfo] =
        &[BEST_CHAIN, COMMON_PREFIX, CHAIN_GROWTH, CHAIN_QUALITY, VALID_CHAIN, CONFIRMED_ANSWERS, DIGESTS_MATCH_STATES];
    const TIMED_CHECKS: &'static [&'static str] = &["chain-growth"];
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Facts(&["produced"]), &["best-chain", "common-prefix", "chain-quality", "valid-chain", "chain-stored"]),
        (Cases::Requests, &["transactions-included"]),
        (Cases::Answers, &["confirmed-answers"]),
    ];
    const METRICS: &'static [MetricInfo] = METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "ledgers/work-forks.toml",
        "ledgers/work-world.toml",
        "ledgers/work-difficulty.toml",
        "ledgers/work-double-spend.toml",
        "ledgers/work-selfish.toml",
        "ledgers/work-swarm.toml",
        "ledgers/work-reorg-swarm.toml",
        "ledgers/compare.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        rules.allow_any_topology();
    }

    fn report(run: &RunView<'_, Miner>, report: &mut Report) {
        let (options, monitor) = (run.options, run.monitor);
        let conditions = &Conditions::new(&report.outcome, options.attacker);
        let tips = run.live().map(|(node, miner)| (NodeId(node), &miner.replica.tip));
        let tips = tips.filter(|(node, _)| !conditions.dishonest.contains(*node)).collect();
        let chains = Chains { options: &options.chain, monitor, conditions, tips };
        let (fates, best) = (chains.fates(), chains.best());

        let honest_share = chains.tips.iter().map(|(node, _)| options.shares[node.index()]).sum();
        let difficulties = || best.chain().map(|block| options.difficulty_after(block));
        let [difficulty_min, difficulty_max] =
            [u64::min, u64::max].map(|pick| difficulties().fold(Work::GENESIS.difficulty, pick));
        let conflict = monitor.conflict.as_ref().map(|conflict| conflict.finding("confirmed", ""));
        let natural_fork = natural_fork_excuse(run, conditions, options.mining_time(1.0, difficulty_min));
        let (honest_interval, spread) =
            (options.mining_time(honest_share, difficulty_max), spread_time(run, conditions.delay_median));
        report.judge_all([
            (COMMON_PREFIX, conflict.into_finding().unless(conditions.excuse_for_chance()).unless(natural_fork)),
            (CHAIN_GROWTH, chains.check_growth(honest_interval, spread, None)),
            (CHAIN_QUALITY, chains.check_quality()),
            (VALID_CHAIN, chains.check_validity(&|block| find_defect(options, block))),
            (CONFIRMED_ANSWERS, check_answers(&fates, &report.outcome, conditions)),
        ]);

        report.add_metrics(measure(run, report, &chains, &fates));
        note_empty_blocks(report);
        report.evidence = run.details_if_requested(|| blocks_as_json(&fates, conditions));
    }
}

#[metrics(METRICS)]
fn measure(run: &RunView<'_, Miner>, report: &Report, chains: &Chains<'_>, fates: &[BlockFate<'_>]) -> MetricSet {
    group!(CHAIN_METRICS, measure_chains(chains, fates, &report.outcome, count_unanswered(run, report, |_, _| true)));
    group!(RACE_METRICS, measure_races(fates));
    /// The difficulty at the end of the best chain, as a multiple of the first
    number!("chain.difficulty", run.options.difficulty_after(&chains.best()) as f64 / Work::GENESIS.difficulty as f64);
}

/// The nanoseconds until a block has reached every miner, if each message takes `delay`.
fn spread_time(run: &RunView<'_, Miner>, delay: Nanos) -> f64 {
    let setup = run.job.setup;
    let hop_count = if setup.network.topology == Topology::Mesh { 1 } else { setup.nodes };
    DELAYS_PER_HOP * f64::from(hop_count) * delay as f64
}

/// Two miners may find a block before either hears of the other. Both branches get confirmed if that happens once per confirmation.
fn natural_fork_excuse(run: &RunView<'_, Miner>, conditions: &Conditions, interval_ns: f64) -> Option<String> {
    let confirmations = run.options.confirmations;
    let collision = (spread_time(run, conditions.delay_max) / interval_ns).min(1.0);
    let probability = run.monitor.blocks.len() as f64 * libm::pow(collision, confirmations.into());
    (probability > FALSE_ALARM_RATE).then(|| format!("with confirmations = {confirmations}, a natural fork can undo a block"))
}

fn find_defect(options: &Options, block: &Block) -> Option<String> {
    let (Work { difficulty, is_solved, .. }, required) = (block.work(), options.difficulty_after(block.parent()));
    if !is_solved {
        return Some("its hash does not meet its difficulty".to_string());
    }
    (difficulty != required).then(|| format!("its difficulty is {difficulty} instead of {required}"))
}
