use crate::model::{Config, Node, Output};

/// Single-decree Paxos. Nodes 0 to 2 are acceptors, 3 and 4 proposers.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Paxos {
    Acceptor { promised: u8, accepted: (u8, u8) },
    Proposer { ballot: u8, phase: u8, answered: u8, best: (u8, u8), decided: u8 },
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum PaxosMessage {
    Prepare(u8),
    Promise(u8, (u8, u8)),
    Accept(u8, u8),
    Accepted(u8),
}

impl Node for Paxos {
    type Message = PaxosMessage;
    const NODES: u8 = 5;

    fn new(id: u8) -> Self {
        if id < 3 {
            Paxos::Acceptor { promised: 0, accepted: (0, 0) }
        } else {
            Paxos::Proposer { ballot: 0, phase: 0, answered: 0, best: (0, 0), decided: 0 }
        }
    }

    fn starts_armed(id: u8, _: &Config) -> bool {
        id >= 3
    }

    fn message(&mut self, id: u8, from: u8, message: PaxosMessage, out: &mut Output<PaxosMessage>) {
        use PaxosMessage::*;
        match (self, message) {
            (Paxos::Acceptor { promised, accepted }, Prepare(b)) if b > *promised => {
                *promised = b;
                out.sends.push((from, Promise(b, *accepted)));
            }
            (Paxos::Acceptor { promised, accepted }, Accept(b, value)) if b >= *promised => {
                *promised = b;
                *accepted = (b, value);
                out.sends.push((from, Accepted(b)));
            }
            (Paxos::Proposer { ballot, phase: phase @ 1, answered, best, .. }, Promise(b, accepted)) if b == *ballot => {
                *answered |= 1 << from;
                *best = accepted.max(*best);
                if answered.count_ones() == 2 {
                    let value = if best.0 == 0 { id - 2 } else { best.1 };
                    (*phase, *answered, *best) = (2, 0, (b, value));
                    out.sends.extend((0..3).map(|to| (to, Accept(b, value))));
                }
            }
            (Paxos::Proposer { ballot, phase: phase @ 2, answered, best, decided }, Accepted(b)) if b == *ballot => {
                *answered |= 1 << from;
                if answered.count_ones() == 2 {
                    (*phase, *answered) = (3, 0);
                    *decided |= best.1;
                }
            }
            _ => {}
        }
    }

    fn timer(&mut self, id: u8, config: &Config, out: &mut Output<PaxosMessage>) {
        let Paxos::Proposer { ballot, phase, answered, best, .. } = self else { return };
        *ballot = if *ballot == 0 { id - 2 } else { *ballot + 2 };
        (*phase, *answered, *best) = (1, 0, (0, 0));
        out.sends.extend((0..3).map(|to| (to, PaxosMessage::Prepare(*ballot))));
        out.arms_timer = ballot.div_ceil(2) < config.limits[usize::from(id - 3)];
    }

    fn decided(&self) -> u64 {
        if let Paxos::Proposer { decided, .. } = self { u64::from(*decided) } else { 0 }
    }

    fn ignores_forever(&self, message: &PaxosMessage) -> bool {
        match (self, *message) {
            (Paxos::Acceptor { promised, .. }, PaxosMessage::Prepare(b)) => b <= *promised,
            (Paxos::Acceptor { promised, .. }, PaxosMessage::Accept(b, _)) => b < *promised,
            (Paxos::Proposer { ballot, phase, .. }, PaxosMessage::Promise(b, _)) => (b, 1) < (*ballot, *phase),
            (Paxos::Proposer { ballot, phase, .. }, PaxosMessage::Accepted(b)) => (b, 2) < (*ballot, *phase),
            _ => false,
        }
    }
}
