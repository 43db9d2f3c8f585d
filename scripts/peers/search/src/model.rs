//! The interface of a model: plain functions that both checkers call.

use std::fmt::Debug;
use std::hash::Hash;

#[derive(Clone, Copy, Debug)]
pub struct Config {
    /// Paxos: the ballots of each proposer. Raft: the highest term of node 0 and 1, and of node 2.
    pub limits: [u8; 2],
}

pub struct Output<M> {
    pub sends: Vec<(u8, M)>,
    pub arms_timer: bool,
}

impl<M> Output<M> {
    pub fn new() -> Self {
        Output { sends: Vec::new(), arms_timer: false }
    }
}

pub trait Node: Clone + Eq + Hash + Debug + Send + Sync + 'static {
    type Message: Copy + Ord + Hash + Debug + Send + Sync + 'static;
    const NODES: u8;
    fn new(id: u8) -> Self;
    fn starts_armed(id: u8, config: &Config) -> bool;
    fn message(&mut self, id: u8, from: u8, message: Self::Message, out: &mut Output<Self::Message>);
    fn timer(&mut self, id: u8, config: &Config, out: &mut Output<Self::Message>);
    /// One byte for each slot: the values that this node has ever decided there, one bit each.
    fn decided(&self) -> u64;
    /// Whether this node ignores the message now and in every later state.
    fn ignores_forever(&self, message: &Self::Message) -> bool;
}

/// Whether some slot has two values.
pub fn disagrees(decided: u64) -> bool {
    decided.to_le_bytes().iter().any(|slot| slot & slot.wrapping_sub(1) != 0)
}
