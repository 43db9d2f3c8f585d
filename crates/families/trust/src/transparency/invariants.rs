//! What an auditor must have verified before it trusts, confirms or accuses. Unlike the monitor's checks, this holds among liars.

use super::options::Attack;
use super::tree::Head;
use super::{Entry, LOG, Message, Node, Proofs, Record};
use crate::judging::{ensure, is_signed_by};
use crate::requests::{Request, Response};
use quorate::invariants::{Input, NeverFalls, Reply, Step};
use quorate::prelude::*;

pub(super) const CHECKS: &[ActionCheck<Node>] = &[ActionCheck::invariant::<Audits>(
    "proofs-verified",
    "an auditor stores, confirms and passes on only what the log has signed and proved, and stops at a false proof; the log signs only what is on its disk",
)];

#[derive(Default)]
struct Audits {
    auditors: ChunkMap<NodeId, Knowledge>,
    durable_entry_count: u64,
    has_log_lost_records: bool,
    /// The sizes that reads have returned.
    sizes: NeverFalls<NodeId, u64>,
}

#[derive(Default)]
struct Knowledge {
    /// The digests of an old head and a new one, for each valid proof of consistency.
    extensions: ChunkSet<(u64, u64)>,
    /// The auditor's own entries with a valid proof of inclusion.
    included: ChunkSet<Entry>,
    durable_head: Option<Head>,
    largest_durable_size: u64,
    has_stored_unproven_head: bool,
    has_evidence: bool,
    has_durable_evidence: bool,
}

fn is_log_honest(step: &Step<'_, Node>) -> bool {
    step.options.attack == Attack::None && !step.byzantine.contains(&LOG)
}

impl Knowledge {
    fn examine(&mut self, step: &Step<'_, Node>, proofs: &Signed<Proofs>) {
        let Proofs { head, extends, includes, spot_checks } = &**proofs;
        // Where nobody cheats, hashing again would only cost time.
        let is_unchecked = !step.options.verify_proofs || is_log_honest(step) && step.byzantine.is_empty();
        let is_head_signed = is_signed_by(step, head, LOG);
        let served: ChunkSet<u64> = includes.iter().map(|(_, index, _)| *index).collect();
        let mut has_flaw = spot_checks.iter().any(|index| *index < head.size && !served.contains(index));
        for (old, proof) in extends {
            if !is_unchecked && !head.extends(**old, proof) {
                has_flaw |= is_signed_by(step, old, LOG);
            } else if old != head {
                self.extensions.insert(((**old).wire_digest(), (**head).wire_digest()));
            }
        }
        for (entry, index, proof) in includes {
            if !is_unchecked && !head.includes(entry, *index, proof) {
                has_flaw = true;
            } else if is_head_signed && entry.auditor == step.node {
                self.included.insert(*entry);
            }
        }
        self.has_evidence |= has_flaw && !is_unchecked && is_signed_by(step, proofs, LOG);
    }

    fn store(&mut self, step: &Step<'_, Node>, head: &Signed<Head>) {
        let is_extended = |old: Head| old == **head || self.extensions.contains(&(old.wire_digest(), (**head).wire_digest()));
        self.has_stored_unproven_head |= !is_signed_by(step, head, LOG) || !self.durable_head.is_none_or(is_extended);
        self.durable_head = Some(**head);
        self.largest_durable_size = self.largest_durable_size.max(head.size);
    }

    fn check_heads(&self, step: &Step<'_, Node>, heads: &[Signed<Head>]) -> Result<(), String> {
        ensure(!self.has_evidence, "it has a signed answer with a false or missing proof, and must stop using the log")?;
        ensure(!self.has_stored_unproven_head, "it has stored a head without a signature, or a proof that it extends the last")?;
        ensure(heads.iter().all(|head| is_signed_by(step, head, LOG)), "the log has not signed that head")
    }
}

impl Invariant<Node> for Audits {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        if step.node == LOG {
            self.durable_entry_count += u64::from(matches!(input, Input::Durable(_)));
            self.has_log_lost_records |= matches!(input, Input::Restart { has_lost_records: true });
            return;
        }
        let auditor = self.auditors.entry(step.node).or_default();
        match input {
            Input::Message(_, Message::Proofs(proofs) | Message::Evidence(proofs)) if !auditor.has_evidence => {
                auditor.examine(step, proofs);
            }
            Input::Durable(Record::Head(head)) => auditor.store(step, head),
            Input::Durable(Record::Evidence(_)) => auditor.has_durable_evidence = true,
            Input::Restart { has_lost_records } => {
                if *has_lost_records {
                    (auditor.durable_head, auditor.has_durable_evidence) = (None, false);
                    self.sizes.forget(&step.node);
                }
                auditor.has_evidence = auditor.has_durable_evidence;
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Node>, _: NodeId, message: &Message) -> Result<(), String> {
        let auditor = self.auditors.entry(step.node).or_default();
        match message {
            Message::Proofs(proofs) => {
                let count = u64::from(step.options.initial_entries) + self.durable_entry_count;
                ensure(proofs.head.size <= count, format_args!("only {count} entries are on its disk"))
            }
            Message::Query(query) => auditor.check_heads(step, &query.heads),
            Message::Gossip(head) => auditor.check_heads(step, std::slice::from_ref(head)),
            Message::Evidence(proofs) => {
                ensure(is_signed_by(step, proofs, LOG), "the log has not signed that answer")?;
                ensure(!is_log_honest(step) || self.has_log_lost_records, "the log is honest")
            }
        }
    }

    fn check_reply(&mut self, step: &Step<'_, Node>, reply: &Reply<'_, Node>) -> Result<(), String> {
        let auditor = self.auditors.entry(step.node).or_default();
        match (*reply.request, *reply.response) {
            (Request::Update { amount, .. }, _) => {
                let entry = Entry { operation: reply.operation, auditor: step.node, value: amount };
                ensure(auditor.included.contains(&entry), "it has no valid proof that a signed head includes the entry")
            }
            (_, Response::Value(size)) if step.options.verify_proofs => {
                ensure(size <= auditor.largest_durable_size, "no head of that size is on its disk")?;
                self.sizes.check(step.node, size, step.at, "the size that it trusts")
            }
            _ => Ok(()),
        }
    }
}
