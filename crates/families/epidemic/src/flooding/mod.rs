//! Broadcast by flooding: a node that receives a message for the first time forwards it to all its neighbours in the topology,
//! except the sender. On a connected graph of n nodes and e links, a broadcast takes 2e - (n - 1) messages, and as
//! many acknowledgements.
//!
//! A node delivers, forwards and acknowledges a message only once the message is on disk. The node retransmits until each
//! neighbour has acknowledged. Acknowledgements are not logged, so a restarted node sends its whole log again.
//!
//! Not implemented: batching, garbage collection of the log, and catching up a node that has lost its disk or gained a link.

mod actions;
mod costs;
mod message;
mod node;
pub(crate) mod options;

use node::Node;
use quorate::objects::broadcast::Broadcast;
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;

pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<Flooding>();

struct Flooding;

impl Declaration for Flooding {
    type Actor = Node;
    type Object = Broadcast;

    const NAME: &'static str = "flooding-broadcast";
    const FAMILY: &'static str = "epidemic";
    const SUMMARY: &'static str = "a node forwards each new message to its neighbours in the topology until they acknowledge it";
    const SOURCE: &'static str = "Kingsbury, Maelstrom guide, chapter 3";
    // Omit the check that `Broadcast` provides, because it needs final reads. `CONVERGES` checks delivery under any workload.
    const GUARANTEES: &'static [&'static str] = &[];
    const CONVERGES: bool = true;
    const IS_QUIESCENT: bool = true;
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const SCENARIOS: &'static [&'static str] = &[
        "gossip/flooding.toml",
        "gossip/flooding-swarm.toml",
        "gossip/flooding-cost-swarm.toml",
        "gossip/flooding-stress-swarm.toml",
        "gossip/flooding-loss-swarm.toml",
        "gossip/waku.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<options::Options>();
        rules.tunes(ADAPTIVE_RESEND.name, Tuning::AdaptiveResend);
        rules.tunes("resend", Tuning::ResendInterval);
        rules.allow_any_topology();
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        if let Some(closed_form) = costs::closed_form(run, report) {
            report.set_closed_form(closed_form);
        }
    }

    fn counts_values(_: &options::Options) -> bool {
        true
    }
}
