//! Keeps the books of each node: the mass that it holds in gossip, and the members that it may count in a tree.

use super::mass::Mass;
use super::options::{Method, Options};
use super::{AggregationNode, FIRST_EPOCH, Message};
use crate::call_log::CallLog;
use crate::rpc::CallId;
use quorate::invariants::{Input, Step};
use quorate::prelude::*;

pub(super) const COUNTED_ONCE: &str = "counted-once";
pub(super) const CHECK: ActionCheck<AggregationNode> = ActionCheck::invariant::<Accounts>(
    COUNTED_ONCE,
    "in gossip, a node holds the mass that it had and received in this epoch, less what it gave; in a tree, it counts only itself \
     and the children that have reported recently",
);

const ROUNDING: f64 = 1e-9;

#[derive(Default)]
struct Account {
    epoch: u32,
    calls: CallLog,
    /// The node's [`conserved`] amount without the shares that it has taken back, if that is known.
    held: Option<f64>,
    /// The weight of the shares that the node may have taken back, because they have no attempt left.
    returnable: f64,
    /// The unanswered shares, and whether each has had its last attempt.
    shares: ChunkMap<CallId, (Mass, bool)>,
    acks: ChunkMap<(NodeId, CallId), Option<Mass>>,
    /// The number of partial sums that the node has sent. A root sends none, so it may have had more rounds.
    round: u64,
    /// The count of each child, and the round in which it came.
    children: ChunkMap<NodeId, (u32, u64)>,
}

/// Push-sum starts each epoch with a known weight. Averaging never moves weight.
fn conserved(options: &Options, mass: Mass) -> f64 {
    if options.method == Method::PushSum { mass.weight.get() } else { mass.sum.get() }
}

impl Account {
    fn advance_to(&mut self, options: &Options, epoch: u32) {
        if epoch > self.epoch {
            let held = (options.method == Method::PushSum).then_some(1.0);
            *self = Account { epoch, held, calls: self.calls.abandoned(), ..Account::default() };
        }
    }

    fn note_ack(&mut self, step: &Step<'_, AggregationNode>, mass: Option<Mass>, call: CallId) {
        let is_timely = self.calls.note_answer(step.options.rpc(), call, step.at);
        let Some((is_timely, (share, is_exhausted))) = is_timely.zip(self.shares.remove(&call)) else { return };
        if step.options.method == Method::Averaging {
            self.held = self.held.filter(|_| is_timely).map(|held| held + mass.map_or(0.0, |mass| mass.sum.get()));
        } else if is_timely && is_exhausted {
            self.returnable -= share.weight.get();
        }
    }

    fn check_share(&mut self, step: &Step<'_, AggregationNode>, mass: Mass, call: CallId) -> Result<(), String> {
        let (options, amount) = (step.options, conserved(step.options, mass));
        let attempt = self.calls.check_request(options.rpc(), call, step.at)?;
        let (is_exhausted, is_push_sum) = (attempt == options.rpc().attempts, options.method == Method::PushSum);
        if let Some((first, _)) = self.shares.insert(call, (mass, is_exhausted)) {
            if first != mass {
                return Err(format!("its first attempt had {first:?}"));
            }
        } else if let Some(held) = self.held.replace(amount) {
            // Push-sum gives half away, and averaging shows all.
            let shown = if is_push_sum { 2.0 * amount } else { amount };
            let rounding = ROUNDING * (1.0 + held.abs());
            if !(held - rounding..=held + self.returnable + rounding).contains(&shown) {
                let quantity = if is_push_sum { "weight" } else { "sum" };
                return Err(format!("its exchanges have left it a {quantity} of {}, not {}", held as f32, shown as f32));
            }
            self.returnable -= shown - held;
        }
        self.returnable += if is_push_sum && is_exhausted { amount } else { 0.0 };
        Ok(())
    }

    fn check_ack(
        &mut self,
        options: &Options,
        share: (NodeId, CallId),
        given: Mass,
        returned: Option<Mass>,
    ) -> Result<(), String> {
        match self.acks.insert(share, returned) {
            Some(first) if first != returned => return Err(format!("its first ack of that share returned {first:?}")),
            Some(_) => {}
            None => {
                let gain = returned.map_or(conserved(options, given), |returned| -conserved(options, returned));
                self.held = self.held.map(|held| held + gain);
            }
        }
        Ok(())
    }

    fn check_partial(&mut self, options: &Options, count: u32) -> Result<(), String> {
        self.round += 1;
        self.children.retain(|_, (_, round)| self.round - *round <= options.silent_rounds.into());
        let count_max = self.children.values().map(|(count, _)| *count).fold(1, u32::saturating_add);
        if count <= count_max { Ok(()) } else { Err(format!("it and the children that still report count only {count_max}")) }
    }
}

#[derive(Default)]
struct Accounts {
    by_node: Vec<Account>,
    /// The mass and the epoch of the share that is being answered.
    share: Option<(Mass, u32)>,
}

fn account_of<'a>(by_node: &'a mut Vec<Account>, step: &Step<'_, AggregationNode>) -> &'a mut Account {
    by_node.resize_with(step.nodes as usize, Account::default);
    let account = &mut by_node[step.node.index()];
    account.advance_to(step.options, FIRST_EPOCH);
    account
}

impl Invariant<AggregationNode> for Accounts {
    fn note(&mut self, step: &Step<'_, AggregationNode>, input: &Input<'_, AggregationNode>) {
        let account = account_of(&mut self.by_node, step);
        match *input {
            Input::Restart { .. } => *account = Account { calls: account.calls.abandoned(), ..Account::default() },
            Input::Message(from, &Message::Partial { count, .. }) => _ = account.children.insert(from, (count, account.round)),
            Input::Message(_, &Message::Share { mass, epoch, .. }) => {
                account.advance_to(step.options, epoch);
                self.share = Some((mass, epoch));
            }
            Input::Message(_, &Message::Ack { mass, epoch, call }) => {
                account.advance_to(step.options, epoch);
                account.note_ack(step, mass, call);
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, AggregationNode>, to: NodeId, message: &Message) -> Result<(), String> {
        let (options, account) = (step.options, account_of(&mut self.by_node, step));
        match *message {
            _ if !step.byzantine.is_empty() => Ok(()),
            _ if options.groups.index_of(to) != options.groups.index_of(step.node) => Err(format!("{to} is in another group")),
            Message::Share { epoch, .. } | Message::Ack { epoch, .. } if epoch < account.epoch => {
                Err(format!("it has seen epoch {}", account.epoch))
            }
            Message::Share { mass, epoch, call } => {
                account.advance_to(options, epoch);
                account.check_share(step, mass, call)
            }
            Message::Ack { mass, call, .. } => match self.share.take().ok_or("it has received no share")? {
                (given, epoch) if epoch == account.epoch => account.check_ack(options, (to, call), given, mass),
                _ if mass.is_some() => Err("the share belongs to an earlier epoch".to_string()),
                _ => Ok(()),
            },
            Message::Partial { .. } if to >= step.node => Err("a parent has a lower number than its child".to_string()),
            Message::Partial { count, .. } => account.check_partial(options, count),
            Message::Result(_) | Message::Probe => Ok(()),
        }
    }
}
