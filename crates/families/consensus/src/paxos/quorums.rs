//! The sizes of the quorums of both phases. Paxos is safe if every quorum of phase 1 intersects every quorum of phase 2 (Howard,
//! Malkhi and Spiegelman, "Flexible Paxos: quorum intersection revisited", 2016). Majorities are one such choice.

use super::initial::{Given, Instances};
use crate::paxos::options::Mistake;
use quorate::job::Job;
use quorate::options::conditions::{custom, is_zero};
use quorate::options::{Field, OptionError, OptionRules, Options};

const SIZE_MAX: u64 = 1_000_000;

const QUORUM: Field =
    Field::integer("quorum", 0, SIZE_MAX, 0, "Number of acceptors that each phase waits for; 0 means a majority.");
const PHASE_1_QUORUM: Field = Field::integer(
    "phase-1-quorum",
    0,
    SIZE_MAX,
    0,
    "Number of promises that a ballot needs, the proposer's included. With 0, `quorum` applies.",
);
const PHASE_2_QUORUM: Field = Field::integer(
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

impl Options for Quorums {
    const FIELDS: &'static [Field] = &[QUORUM, PHASE_1_QUORUM, PHASE_2_QUORUM];

    fn from_job(job: &Job<'_>) -> Result<Quorums, OptionError> {
        let size = |phase: Field| match job.options.integer(phase.name) {
            0 => job.options.integer(QUORUM.name) as u32,
            size => size as u32,
        };
        Ok(Quorums { phase_1: size(PHASE_1_QUORUM), phase_2: size(PHASE_2_QUORUM) })
    }
}

impl Quorums {
    pub(super) fn check_sizes(self, job: &Job<'_>, instances: Instances) -> Result<(), OptionError> {
        let nodes = job.setup.nodes;
        for Field { name, .. } in [QUORUM, PHASE_1_QUORUM, PHASE_2_QUORUM] {
            let size = job.options.integer(name);
            if size > u64::from(nodes) {
                let message = format!("a quorum of {size} needs more than the {nodes} nodes; write at most {nodes}");
                return Err(OptionError { field: name, message });
            }
        }
        let Some(initial) = &job.setup.settings.initial else { return Ok(()) };
        let checked = Given::read(instances, &initial.states(nodes)).and_then(|given| given.check(self));
        checked.map_err(|error| OptionError { field: "initial", message: error.to_string() })
    }

    /// The number of acceptors that both phases can do without.
    pub(super) fn spare_count(self, acceptor_count: u32) -> u32 {
        acceptor_count - self.phase_1(acceptor_count).max(self.phase_2(acceptor_count)) as u32
    }

    pub(super) fn phase_1(self, acceptor_count: u32) -> usize {
        size_or_majority(self.phase_1, acceptor_count)
    }

    /// The number of acceptances for which a proposer waits.
    pub(super) fn awaited_acceptances(self, acceptor_count: u32, mistake: Option<Mistake>) -> usize {
        let extra_count = usize::from(mistake == Some(Mistake::WaitForExtraAcceptor));
        (self.phase_2(acceptor_count) + extra_count).min(acceptor_count as usize)
    }

    pub(super) fn phase_2(self, acceptor_count: u32) -> usize {
        size_or_majority(self.phase_2, acceptor_count)
    }
}

fn size_or_majority(size: u32, acceptor_count: u32) -> usize {
    (if size > 0 { size } else { acceptor_count / 2 + 1 }) as usize
}

pub(super) fn declare_rules(rules: &mut OptionRules) {
    rules.require(QUORUM.name, is_zero(PHASE_1_QUORUM.name).or(is_zero(PHASE_2_QUORUM.name)));
    rules.add_caution(find_disjoint_quorums);
    rules.assume(custom("quorums of both phases that add up to more than the number of nodes", |scope| {
        find_disjoint_quorums(scope.job).is_none()
    }));
}

fn find_disjoint_quorums(job: &Job<'_>) -> Option<OptionError> {
    let (quorums, nodes) = (Quorums::from_job(job).ok()?, job.setup.nodes);
    let (phase_1, phase_2) = (quorums.phase_1(nodes), quorums.phase_2(nodes));
    if phase_1 + phase_2 > nodes as usize {
        return None;
    }
    let field = [PHASE_2_QUORUM.name, PHASE_1_QUORUM.name, QUORUM.name].into_iter().find(|name| job.options.integer(name) > 0)?;
    let message = format!(
        "quorums of {phase_1} in phase 1 and {phase_2} in phase 2 need not intersect among {nodes} nodes, so two values may be \
         chosen; safe sizes add up to at least {}",
        nodes + 1
    );
    Some(OptionError { field, message })
}
