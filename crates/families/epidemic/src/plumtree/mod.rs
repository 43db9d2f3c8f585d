//! Plumtree (Leitão, Pereira and Rodrigues, "Epidemic broadcast trees", SRDS 2007). A node sends the payload of a new message to
//! its *eager* neighbours, and only the id to its *lazy* ones. All links start eager. A duplicate payload *prunes* its link, so
//! the first broadcast leaves a spanning tree. A node that has an id and waits in vain for the payload *grafts* the link on which
//! the id came, which repairs the tree.
//!
//! The paper relies on TCP and on a membership service. Here, the topology gives the neighbours, and heartbeats do the rest: a
//! silent neighbour counts as down, and a heartbeat has a digest of the delivered messages. If that differs from its own, a node
//! asks for the neighbour's ids, which repairs any loss. As in flooding, a node delivers and forwards a message only once it is on disk.
//!
//! Not implemented: the optimisation by hop counts, a tree for each sender, batches of announcements, and garbage collection.

mod actions;
mod costs;
mod id_set;
mod message;
mod node;
pub(crate) mod options;
mod overlay;
mod summary;

use message::Measure;
use node::Node;
use options::Options;
use quorate::objects::broadcast::Broadcast;
use quorate::prelude::*;

pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<Plumtree>();

struct Plumtree;

impl Declaration for Plumtree {
    type Actor = Node;
    type Object = Broadcast;

    const NAME: &'static str = "plumtree";
    const FAMILY: &'static str = "epidemic";
    const SUMMARY: &'static str = "payloads follow a spanning tree, and their ids on all other links let the nodes repair it";
    const SOURCE: &'static str = "Leitão, Pereira and Rodrigues 2007";
    // The check of `Broadcast` needs final reads. `CONVERGES` checks delivery under any workload.
    const GUARANTEES: &'static [&'static str] = &[];
    const CONVERGES: bool = true;
    const UNTARGETED_EVENTS: &'static [&'static str] = message::REPAIR_KINDS;
    const OBSERVED: &'static [&'static [ObservedMetrics]] = &[Measure::METRICS];
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const SCENARIOS: &'static [&'static str] =
        &["gossip/plumtree.toml", "gossip/plumtree-repair.toml", "gossip/plumtree-swarm.toml"];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        rules.allow_any_topology();
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        if let Some(closed_form) = costs::closed_form(run, report) {
            report.set_closed_form(closed_form);
        }
    }

    fn counts_values(_: &Options) -> bool {
        true
    }
}
