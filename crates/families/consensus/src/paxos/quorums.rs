//! The sizes of the quorums of both phases. Paxos is safe if every quorum of phase 1 intersects every quorum of phase 2 (Howard,
//! Malkhi and Spiegelman, "Flexible Paxos: quorum intersection revisited", 2016). Majorities are one such choice.

use super::initial::{Given, Instances};
use super::options::Waste;
use quorate::compat::mistakes::is_planted;
use quorate::options::conditions::{custom, is_zero};
use quorate::options::{Field, OptionError, OptionRules};
use quorate::registry::Job;
use quorate_engine::state::initial::Initial;
use quorate_engine::{Actor, Context, RunDescription};

const SIZE_MAX: u64 = 1_000_000;

pub(super) const QUORUM: Field =
    Field::integer("quorum", 0, SIZE_MAX, 0, "Number of acceptors that each phase waits for; 0 means a majority.");
pub(super) const PHASE_1_QUORUM: Field = Field::integer(
    "phase-1-quorum",
    0,
    SIZE_MAX,
    0,
    "Number of promises that a ballot needs, the proposer's included. With 0, `quorum` applies.",
);
pub(super) const PHASE_2_QUORUM: Field = Field::integer(
    "phase-2-quorum",
    0,
    SIZE_MAX,
    0,
    "Number of acceptances that choose a value. With 0, `quorum` applies. Paxos is safe if the sizes of both phases add up to more than `nodes`.",
);

/// The sizes that the options set. 0 stands for a majority.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Quorums {
    phase_1: u32,
    phase_2: u32,
}

impl Quorums {
    fn new(value_of: impl Fn(&'static str) -> Option<u64>) -> Quorums {
        let size = |field: Field| value_of(field.name).filter(|size| *size > 0).or_else(|| value_of(QUORUM.name)).unwrap_or(0);
        Quorums { phase_1: size(PHASE_1_QUORUM) as u32, phase_2: size(PHASE_2_QUORUM) as u32 }
    }

    pub(super) fn of_actor<A: Actor>(ctx: &Context<'_, A>) -> Quorums {
        Quorums::new(|name| ctx.added_option(name))
    }

    pub(super) fn of_run(run: &RunDescription) -> Quorums {
        Quorums::new(|name| run.added_option(name))
    }

    pub(super) fn phase_1(self, acceptor_count: u32) -> usize {
        size_or_majority(self.phase_1, acceptor_count)
    }

    /// The number of acceptances for which a proposer waits.
    pub(super) fn awaited_acceptances<A: Actor>(self, ctx: &Context<'_, A>) -> usize {
        (self.phase_2(ctx.nodes()) + usize::from(is_planted(ctx, Waste::WaitForExtraAcceptor))).min(ctx.nodes() as usize)
    }

    pub(super) fn phase_2(self, acceptor_count: u32) -> usize {
        size_or_majority(self.phase_2, acceptor_count)
    }
}

fn size_or_majority(size: u32, acceptor_count: u32) -> usize {
    (if size > 0 { size } else { acceptor_count / 2 + 1 }) as usize
}

/// A program that builds a job from the fields of the options type sets none of these options.
fn value_in(job: &Job<'_>, name: &str) -> Option<u64> {
    job.options.get(name).map(|_| job.options.integer(name))
}

pub(super) fn check_sizes(job: &Job<'_>, instances: Instances) -> Result<(), OptionError> {
    let nodes = job.setup.nodes;
    for Field { name, .. } in [QUORUM, PHASE_1_QUORUM, PHASE_2_QUORUM] {
        if let Some(size) = value_in(job, name).filter(|size| *size > u64::from(nodes)) {
            let message = format!("a quorum of {size} needs more than the {nodes} nodes; write at most {nodes}");
            return Err(OptionError { field: name, message });
        }
    }
    let Some(initial) = Initial::of(job.setup.settings()) else { return Ok(()) };
    let checked =
        Given::read(instances, &initial.states(nodes)).and_then(|given| given.check(Quorums::new(|name| value_in(job, name))));
    checked.map_err(|error| OptionError { field: "initial", message: error.to_string() })
}

pub(super) fn declare_rules(rules: &mut OptionRules) {
    rules.require(QUORUM.name, is_zero(PHASE_1_QUORUM.name).or(is_zero(PHASE_2_QUORUM.name)));
    rules.add_caution(find_disjoint_quorums);
    rules.assume(custom("quorums of both phases that add up to more than the number of nodes", |scope| {
        find_disjoint_quorums(scope.job).is_none()
    }));
}

fn find_disjoint_quorums(job: &Job<'_>) -> Option<OptionError> {
    let (quorums, nodes) = (Quorums::new(|name| value_in(job, name)), job.setup.nodes);
    let (phase_1, phase_2) = (quorums.phase_1(nodes), quorums.phase_2(nodes));
    if phase_1 + phase_2 > nodes as usize {
        return None;
    }
    let field = [PHASE_2_QUORUM.name, PHASE_1_QUORUM.name, QUORUM.name].into_iter().find(|name| value_in(job, name) > Some(0))?;
    let message = format!(
        "quorums of {phase_1} in phase 1 and {phase_2} in phase 2 need not intersect among {nodes} nodes, so two values may be \
         chosen; safe sizes add up to at least {}",
        nodes + 1
    );
    Some(OptionError { field, message })
}
