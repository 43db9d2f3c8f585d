//! The log's operator, and its attacks.

use super::options::{Attack, CoverUp, Settings};
use super::tree::Tree;
use super::{Ctx, Entry, Fact, LOG, Message, Mistake, Proofs, Query, Record};
use crate::requests::Response;
use quorate::prelude::*;

/// One version of the log's content.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct View {
    tree: Tree<Entry>,
    indexes: ChunkMap<Entry, u64>,
}

impl View {
    fn new() -> View {
        View { tree: Tree::new(), indexes: ChunkMap::new() }
    }

    fn push(&mut self, entry: Entry, facts: &mut Vec<Fact>) {
        let parent = self.tree.head();
        self.indexes.insert(entry, parent.size);
        self.tree.push(entry);
        facts.push(Fact::Appended { entry, parent: parent.root, root: self.tree.head().root });
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Log {
    /// An honest log has one view. After a split, the victims have a second.
    views: Vec<View>,
    is_attacking: bool,
    pub(super) outbox: Outbox<Message, Response>,
}

fn is_victim(auditor: NodeId) -> bool {
    auditor.0 % 2 == 1
}

fn falsify(entry: Entry) -> Entry {
    Entry { value: entry.value.wrapping_add(100), ..entry }
}

impl Log {
    pub(super) fn new() -> Log {
        Log { views: vec![View::new()], is_attacking: false, outbox: Outbox::default() }
    }

    pub(super) fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        let (settings, mut facts) = (ctx.options(), Vec::new());
        for number in 0..settings.initial_entries {
            self.views[0].push(Entry { operation: OpId(number), auditor: LOG, value: number.into() }, &mut facts);
        }
        facts.extend((settings.attack == Attack::Tamper).then_some(Fact::Attacked));
        for record in records {
            if let Record::Entry(entry) = record {
                self.apply(settings, *entry, &mut facts);
            }
        }
        facts.into_iter().for_each(|fact| ctx.fact(fact));
        self.outbox = Outbox::recovered(records);
    }

    fn view_index(&self, auditor: NodeId) -> usize {
        if is_victim(auditor) { self.views.len() - 1 } else { 0 }
    }

    /// The views depend only on the sequence of entries, so a restarted log continues its attack.
    fn apply(&mut self, settings: &Settings, entry: Entry, facts: &mut Vec<Fact>) {
        let is_waiting = !self.is_attacking && !matches!(settings.attack, Attack::None | Attack::Tamper);
        if is_waiting && self.views[0].tree.leaves().len() >= settings.attack_after as usize {
            self.begin_attack(settings.attack, facts);
        }
        if !(self.is_attacking && settings.attack == Attack::Omit && is_victim(entry.auditor)) {
            let index = self.view_index(entry.auditor);
            self.views[index].push(entry, facts);
        }
    }

    fn begin_attack(&mut self, attack: Attack, facts: &mut Vec<Fact>) {
        self.is_attacking = true;
        facts.push(Fact::Attacked);
        if attack == Attack::SplitView {
            self.views.push(self.views[0].clone());
        } else if attack == Attack::Rewrite {
            let original = std::mem::replace(&mut self.views[0], View::new());
            for (index, entry) in original.tree.leaves().iter().enumerate() {
                self.views[0].push(if index == 0 { falsify(*entry) } else { *entry }, facts);
            }
        }
    }

    pub(super) fn handle_query(&mut self, ctx: &mut Ctx<'_>, auditor: NodeId, query: Query) {
        let mut facts = Vec::new();
        for entry in &query.entries {
            if !self.views[self.view_index(auditor)].indexes.contains_key(entry) {
                self.apply(ctx.options(), *entry, &mut facts);
                self.outbox.append(ctx, Record::Entry(*entry));
            }
        }
        facts.into_iter().for_each(|fact| ctx.fact(fact));
        let proofs = self.prove(ctx, auditor, query);
        let answer = Message::Proofs(ctx.sign(proofs));
        if ctx.options().mistake == Some(Mistake::AnswersBeforeSync) {
            return ctx.send(auditor, answer);
        }
        self.outbox.send(ctx, auditor, answer);
    }

    /// A log that has cheated cannot prove all that is asked. It sends the proofs that its tree gives, in the hope that nobody checks.
    fn prove(&self, ctx: &mut Ctx<'_>, auditor: NodeId, query: Query) -> Proofs {
        let (settings, View { tree, indexes }) = (ctx.options(), &self.views[self.view_index(auditor)]);
        let submitted = query.entries.iter().map(|entry| (*entry, indexes.get(entry).copied().unwrap_or(0)));
        let is_forged = |index: u64| settings.attack == Attack::Tamper && index.is_multiple_of(settings.tamper_every);
        let sampled = query.spot_checks.iter().filter_map(|&index| {
            let entry = *tree.leaves().get(index as usize)?;
            let next = (index + 1) % tree.leaves().len() as u64;
            match settings.cover_up {
                _ if !is_forged(index) => Some((entry, index)),
                CoverUp::None => Some((falsify(entry), index)),
                CoverUp::Swap => Some((tree.leaves()[next as usize], next)),
                CoverUp::Omit | CoverUp::Deny => None,
            }
        });
        let is_admitted = |index: &u64| settings.cover_up != CoverUp::Deny || !is_forged(*index);
        Proofs {
            head: ctx.sign(tree.head()),
            includes: submitted.chain(sampled).map(|(entry, index)| (entry, index, tree.prove_inclusion(index))).collect(),
            extends: query.heads.iter().map(|old| (old.clone(), tree.prove_consistency(old.size))).collect(),
            spot_checks: query.spot_checks.iter().copied().filter(is_admitted).collect(),
        }
    }
}
