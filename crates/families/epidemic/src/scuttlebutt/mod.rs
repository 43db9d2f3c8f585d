//! Scuttlebutt (van Renesse, Dumitriu, Gough and Thomas, "Efficient reconciliation and flow control for anti-entropy protocols",
//! LADIS 2008). Each node *owns* a row of keys, gives its writes rising versions, and keeps a copy of all other rows. In each
//! round, it exchanges a *digest* with one neighbour: the highest version that it has of each row. Each side then sends the
//! *deltas* above the other's digest. If they do not fit, it leaves out the highest versions of a row, so that the receiver's next
//! digest hides nothing.
//!
//! Versions are Lamport times here, so that a read can return the latest value of a key among all rows. As in `gossip`, a node
//! logs only its own writes. A restart therefore lowers its digest, and it must ignore the answers to earlier digests.
//!
//! Not implemented: flow control, and the paper's precise reconciliation.

mod checks;
mod costs;
mod message;
mod node;
pub(crate) mod options;
mod selection;
mod store;

use crate::gossip::options::Rounds;
use checks::NO_GAPS;
use node::Node;
use options::Options;
use quorate::judge::without_promise;
use quorate::objects::register::Register;
use quorate::prelude::*;
use quorate::run::CONVERGES;

pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<Scuttlebutt>();

struct Scuttlebutt;

impl Declaration for Scuttlebutt {
    type Actor = Node;
    type Object = Register;

    const NAME: &'static str = "scuttlebutt";
    const FAMILY: &'static str = "epidemic";
    const SUMMARY: &'static str = "replicas exchange digests of versions, and then a limited number of the missing writes";
    const SOURCE: &'static str = "van Renesse, Dumitriu, Gough and Thomas 2008";
    const GUARANTEES: &'static [&'static str] = &[];
    const CONVERGES: bool = true;
    const CHECKS: &'static [CheckInfo] =
        &[CheckInfo::new(NO_GAPS, "a node that has a write also has all earlier writes of its owner, except overwritten ones")];
    const CASES: &'static [CasesOfChecks] = &[(Cases::Facts(&["learned"]), &[NO_GAPS])];
    const SCENARIOS: &'static [&'static str] =
        &["gossip/scuttlebutt.toml", "gossip/scuttlebutt-load.toml", "gossip/scuttlebutt-swarm.toml"];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        rules.promise(&[CONVERGES.name], Rounds::suffice_to_converge());
        rules.allow_any_topology();
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        // A full message may skip an overwritten value and omit its successor. If only the owner has that successor, copies with
        // equal digests differ until the owner sends it.
        let is_gone = |owner: NodeId| run.replicas[owner.index()].as_ref().is_none_or(Node::has_lost_disk);
        let live_nodes = Vec::from_iter(run.live().map(|(node, _)| NodeId(node)));
        if run.monitor.owners_of_unspread_overwrites(&live_nodes).any(is_gone) {
            let reason = "a node failed before its overwrite had spread, and digests do not show who has the old value";
            report.revise(CONVERGES.name, |finding| without_promise(finding, reason));
        }
        report.set_closed_form(costs::closed_form(run, report));
    }

    fn counts_values(_: &Options) -> bool {
        true
    }
}
