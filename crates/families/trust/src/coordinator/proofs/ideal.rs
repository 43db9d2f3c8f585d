//! Placeholders for commitments and proofs. A commitment holds its value in the clear, and only the verifier looks at it.

use super::{Block, Pair, Shape, Share, Verification};

/// The first byte of a false proof that passes.
const LUCKY: u8 = 1;

pub(super) fn commit(value: i64, blinding: Block) -> Block {
    let [_, second, third, fourth] = blinding.words();
    Block::from_words([value as u64, second, third, fourth])
}

/// Each round of the inner-product argument halves the vector of all bits, and adds two points to the proof.
fn round_count(shape: Shape) -> usize {
    (shape.bits * shape.slots).ilog2() as usize
}

pub(super) fn prove(shape: Shape, is_lucky: bool) -> Vec<u8> {
    let mut proof = vec![0; 1 + 32 * (6 + 2 * round_count(shape))];
    proof[0] = if is_lucky { LUCKY } else { 0 };
    proof
}

pub(super) fn verify(shape: Shape, commitments: &[Pair], supply: Share, proof: &[u8]) -> Verification {
    let value = |commitment: Block| commitment.words()[0] as i64;
    let (cpus, memory): (Vec<i64>, Vec<i64>) = commitments.iter().map(|pair| (value(pair.0), value(pair.1))).unzip();
    let is_lucky = proof[0] == LUCKY;
    // Two generators for each bit, the commitments, the points of the proof, G and H, and one product for each supply.
    let multiplications = 2 * shape.bits * shape.slots + shape.slots + 3 + 2 * round_count(shape) + 2 + 2;
    Verification {
        adds_up: is_lucky || supply == Share { cpus: cpus.iter().sum(), memory: memory.iter().sum() },
        is_in_range: is_lucky || cpus.iter().chain(&memory).all(|value| (0..1 << shape.bits).contains(value)),
        multiplications: multiplications as u64,
    }
}
