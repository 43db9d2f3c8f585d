//! The false certificates of `cheat = "forge-evidence"`. Each has one flaw, so that each test of the verifier is needed.

use super::Ctx;
use super::certificate::{Acceptance, Certificate, Evidence};
use super::dealing::seeded_generator;
use super::proofs::Opening;
use quorate::prelude::*;

/// `openings` has the order of the acceptances, and `own` is the organiser's place among them.
pub(super) fn forge(ctx: &mut Ctx<'_>, mut evidence: Evidence, mut openings: Vec<Opening>, mut own: usize) -> Certificate {
    let mut acceptance = Acceptance::clone(&evidence.acceptances[own]);
    match ctx.choose(8) {
        0 => {
            let root = Evidence { value: evidence.value.wrapping_add(1), ..evidence.clone() }.root();
            return Certificate { evidence, root };
        }
        1 => evidence.previous = evidence.previous.xor(Some(evidence.value)),
        2 => acceptance.price.cpu += 1,
        3 => acceptance.deal.number += 1,
        4 => openings[own].share.memory += 1,
        5 => {
            openings[own].share.cpus += 1;
            evidence.supply.cpus += 1;
        }
        // The organiser takes the place of a neighbour too.
        6 => {
            let other = if own == 0 { 1 } else { own - 1 };
            evidence.acceptances[other] = ctx.sign(Acceptance::clone(&evidence.acceptances[other]));
        }
        // It takes the shares of others, until one signature is missing for a majority.
        _ => {
            while openings.len() >= majority(ctx.nodes()) as usize {
                let other = usize::from(own == 0);
                own -= usize::from(other < own);
                evidence.acceptances.remove(other);
                let taken = openings.remove(other);
                openings[own].absorb(&taken);
            }
        }
    }
    let proofs = ctx.options().proofs;
    evidence.acceptances[own] = ctx.sign(Acceptance { commitments: proofs.commit(&openings[own]), ..acceptance });
    evidence.proof = proofs.prove(&openings, evidence.supply, false, &mut seeded_generator(ctx));
    evidence.compose()
}
