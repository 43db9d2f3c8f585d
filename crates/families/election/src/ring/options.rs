//! Options of the Chang-Roberts ring election, and the assignment of the ids that it compares. The highest id wins.

use crate::report::{LEADER_AGREED, ONE_LEADER};
use crate::timing::TimingOptions;
use quorate::job::Job;
use quorate::options::OptionError;
use quorate::prelude::*;
use quorate_engine::random::{StreamKey, mix};

#[derive(Clone, Debug, Options)]
#[options(finalize = Options::assign_ids)]
pub struct Options {
    #[option(group)]
    pub timing: TimingOptions,
    /// The order of the node ids around the ring, in the direction in which messages travel.
    #[option(name = "ids", default = IdOrder::Random)]
    id_order: IdOrder,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
    /// The election id of each node, indexed by node number.
    #[option(computed)]
    pub ids: Vec<u32>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
enum IdOrder {
    /// A uniformly random order, determined by the seed.
    Random,
    /// The best case: every id except the highest is discarded after one hop.
    Ascending,
    /// The worst case: every id travels until it reaches the node with the highest id.
    Descending,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// Pairs of nodes share an id, so a candidate mistakes the other node's id for its own and declares itself leader.
    #[variant(caught_by = ONE_LEADER.name)]
    #[exempt(worlds = "judged only without loss; all nodes restart", search = "shows only at the end of a run")]
    DuplicateIds,
    /// A node keeps resending to a silent successor instead of skipping it, so one crash breaks the ring.
    #[variant("no-skip", caught_by = LEADER_AGREED.name)]
    #[exempt(worlds = "judged only without loss; all nodes restart", search = "shows only at the end of a run")]
    NeverSkips,
    /// A leader ignores the heartbeats of a newer leader, so both keep leading after a partition heals.
    #[variant(caught_by = LEADER_AGREED.name)]
    #[exempt(search = "shows only at the end of a run")]
    IgnoresRival,
}

/// Keeps the random stream for ids independent of the engine's streams for the same seed.
const IDS_STREAM: u64 = u64::from_be_bytes(*b"ring-ids");

impl Options {
    fn assign_ids(&mut self, job: &Job<'_>) -> Result<(), OptionError> {
        self.ids = (0..job.setup.nodes).collect();
        match self.id_order {
            IdOrder::Ascending => {}
            IdOrder::Descending => self.ids.reverse(),
            IdOrder::Random => {
                // A Fisher-Yates shuffle. The shuffle must be unbiased to reproduce the expected cost of an election:
                // n H(n) messages, where H(n) is the n-th harmonic number.
                let random_stream = StreamKey::new(mix(job.setup.seed, IDS_STREAM), mix(IDS_STREAM, job.setup.seed));
                for last in 1..job.setup.nodes {
                    self.ids.swap(last as usize, random_stream.below(0, last, u64::from(last) + 1) as usize);
                }
            }
        }
        if self.mistake == Some(Mistake::DuplicateIds) {
            // Halving gives each id to two nodes. With an odd node count, add 1 first, so that the unpaired id is the lowest
            // and the highest id always has a duplicate.
            self.ids.iter_mut().for_each(|id| *id = (*id + job.setup.nodes % 2) / 2);
        }
        Ok(())
    }

    /// How long a node waits for the result of an election: the leader timeout, plus one answer timeout per hop of the ring.
    pub fn election_timeout(&self) -> Nanos {
        self.timing.leader_timeout + self.ids.len() as u64 * self.timing.answer_timeout
    }
}
