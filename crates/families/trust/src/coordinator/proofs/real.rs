//! Pedersen commitments and Bulletproofs+ on Ristretto255, from the crate `tari_bulletproofs_plus`.

use super::counted::{Encoded, Point, count_multiplications};
use super::{Block, Opening, Pair, Shape, Share, Verification};
use curve25519_dalek::Scalar;
use curve25519_dalek::constants::RISTRETTO_BASEPOINT_POINT;
use curve25519_dalek::traits::Identity;
use rand_chacha::ChaCha20Rng;
use tari_bulletproofs_plus::commitment_opening::CommitmentOpening;
use tari_bulletproofs_plus::generators::pedersen_gens::ExtensionDegree;
use tari_bulletproofs_plus::range_parameters::RangeParameters;
use tari_bulletproofs_plus::range_proof::{RangeProof, VerifyAction};
use tari_bulletproofs_plus::range_statement::RangeStatement;
use tari_bulletproofs_plus::range_witness::RangeWitness;
use tari_bulletproofs_plus::traits::{Compressable, Decompressable};
use tari_bulletproofs_plus::{PedersenGens, Transcript, ristretto};

const TRANSCRIPT_LABEL: &[u8] = b"quorate global-coordinator";
/// The generator that a commitment multiplies by its value.
const H: Point = Point(RISTRETTO_BASEPOINT_POINT);

fn generators() -> PedersenGens<Point> {
    let extension_degree = ExtensionDegree::DefaultPedersen;
    let plain = ristretto::create_pedersen_gens_with_extension_degree(extension_degree);
    PedersenGens {
        h_base: Point(plain.h_base),
        h_base_compressed: Encoded(plain.h_base_compressed),
        g_base_vec: vec![Point(plain.g_base_vec[0])],
        g_base_compressed_vec: vec![Encoded(plain.g_base_compressed_vec[0])],
        extension_degree,
    }
}

fn scalar(value: i64) -> Scalar {
    let magnitude = Scalar::from(value.unsigned_abs());
    if value < 0 { -magnitude } else { magnitude }
}

fn commitment(value: i64, blinding: Block) -> Point {
    generators().commit(&scalar(value), &[Scalar::from_bytes_mod_order(blinding.0)]).expect("there is one blinding factor")
}

pub(super) fn commit(value: i64, blinding: Block) -> Block {
    commitment(value, blinding).compress().into()
}

pub(super) fn unblinded_commitments() -> impl Iterator<Item = Block> {
    std::iter::successors(Some(Point::identity()), |point| Some(*point + H)).map(|point| point.compress().into())
}

fn statement(shape: Shape, commitments: &[Point]) -> RangeStatement<Point> {
    let parameters = RangeParameters::init(shape.bits, shape.slots, generators()).expect("the shape has powers of two");
    let padded = commitments.iter().copied().cycle().take(shape.slots).collect();
    RangeStatement::init(parameters, padded, vec![None; shape.slots], None).expect("the commitments fill the slots")
}

/// No proof exists for a value out of range, so a cheater can only send the proof for the nearest value in range.
pub(super) fn prove(shape: Shape, openings: &[Opening], random: &mut ChaCha20Rng) -> Vec<u8> {
    let secrets =
        openings.iter().flat_map(|Opening { share, blindings }| [(share.cpus, blindings.0), (share.memory, blindings.1)]);
    let secrets: Vec<(i64, Block)> = secrets.map(|(value, blinding)| (value.clamp(0, (1 << shape.bits) - 1), blinding)).collect();
    let commitments: Vec<Point> = secrets.iter().map(|(value, blinding)| commitment(*value, *blinding)).collect();
    let opening =
        |(value, blinding): &(i64, Block)| CommitmentOpening::new(*value as u64, vec![Scalar::from_bytes_mod_order(blinding.0)]);
    let witness = RangeWitness::init(secrets.iter().cycle().take(shape.slots).map(opening).collect()).expect("there is a share");
    let proof =
        RangeProof::prove_with_rng(&mut Transcript::new(TRANSCRIPT_LABEL), &statement(shape, &commitments), &witness, random);
    proof.expect("the witness opens the commitments, and is in range").to_bytes()
}

pub(super) fn verify(shape: Shape, commitments: &[Pair], supply: Share, proof: &[u8]) -> Verification {
    let blocks = commitments.iter().flat_map(|(cpus, memory)| [*cpus, *memory]);
    let Some(points) = blocks.map(|block| Encoded::from(block).decompress()).collect::<Option<Vec<Point>>>() else {
        return Verification { adds_up: false, is_in_range: false, multiplications: 0 };
    };
    let ((adds_up, is_in_range), multiplications) = count_multiplications(|| {
        let [cpus, memory] = [(0, supply.cpus), (1, supply.memory)].map(|(first, total)| {
            points[first..].iter().step_by(2).fold(Point::identity(), |sum, point| sum + *point) == &H * scalar(total)
        });
        let masks = RangeProof::from_bytes(proof).and_then(|proof| {
            let transcripts = &mut [Transcript::new(TRANSCRIPT_LABEL)];
            RangeProof::verify_batch(transcripts, &[statement(shape, &points)], &[proof], VerifyAction::VerifyOnly)
        });
        (cpus && memory, masks.is_ok())
    });
    Verification { adds_up, is_in_range, multiplications }
}
