//! A Ristretto point that counts its multiplications. The library of range proofs is generic over its group, so the count is
//! measured inside its verifier.

use super::Block;
use curve25519_dalek::ristretto::CompressedRistretto;
use curve25519_dalek::traits::{Identity, IsIdentity, MultiscalarMul, VartimeMultiscalarMul, VartimePrecomputedMultiscalarMul};
use curve25519_dalek::{RistrettoPoint, Scalar};
use std::borrow::Borrow;
use std::cell::Cell;
use std::ops::{Add, AddAssign, Mul};
use tari_bulletproofs_plus::protocols::curve_point_protocol::CurvePointProtocol;
use tari_bulletproofs_plus::traits::{Compressable, Decompressable, FixedBytesRepr, FromUniformBytes, Precomputable};

thread_local! {
    /// The traits of the library take no context. Only differences within one call are used, so runs stay independent.
    static MULTIPLICATIONS: Cell<u64> = const { Cell::new(0) };
}

/// Returns the result of `work`, and how many products of a scalar and a point it computed.
pub(super) fn count_multiplications<T>(work: impl FnOnce() -> T) -> (T, u64) {
    let before = MULTIPLICATIONS.get();
    let result = work();
    (result, MULTIPLICATIONS.get() - before)
}

/// All products go through this function, which also keeps the curve's generic code from being compiled for each caller.
fn sum_of_products(scalars: &[Scalar], points: &[RistrettoPoint]) -> Point {
    MULTIPLICATIONS.set(MULTIPLICATIONS.get() + scalars.len() as u64);
    // A simulated secret needs no protection against timing attacks.
    Point(RistrettoPoint::vartime_multiscalar_mul(scalars, points))
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct Point(pub(super) RistrettoPoint);

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct Encoded(pub(super) CompressedRistretto);

/// The generators, without the library's tables of multiples. Those take 10 kB a point, or 650 MB for 1,024 participants.
pub(super) struct Generators(Vec<Point>);

impl CurvePointProtocol for Point {}

impl Identity for Point {
    fn identity() -> Point {
        Point(RistrettoPoint::identity())
    }
}

impl Add for Point {
    type Output = Point;

    fn add(self, other: Point) -> Point {
        Point(self.0 + other.0)
    }
}

impl Add for &Point {
    type Output = Point;

    fn add(self, other: &Point) -> Point {
        *self + *other
    }
}

impl AddAssign for Point {
    fn add_assign(&mut self, other: Point) {
        self.0 += other.0;
    }
}

impl Mul<Scalar> for &Point {
    type Output = Point;

    fn mul(self, scalar: Scalar) -> Point {
        sum_of_products(&[scalar], &[self.0])
    }
}

impl MultiscalarMul for Point {
    type Point = Point;

    fn multiscalar_mul<I, J>(scalars: I, points: J) -> Point
    where
        I: IntoIterator<Item: Borrow<Scalar>>,
        J: IntoIterator<Item: Borrow<Point>>,
    {
        Point::vartime_multiscalar_mul(scalars, points)
    }
}

impl VartimeMultiscalarMul for Point {
    type Point = Point;

    fn optional_multiscalar_mul<I, J>(scalars: I, points: J) -> Option<Point>
    where
        I: IntoIterator<Item: Borrow<Scalar>>,
        J: IntoIterator<Item = Option<Point>>,
    {
        let scalars: Vec<Scalar> = scalars.into_iter().map(|scalar| *scalar.borrow()).collect();
        let points: Option<Vec<RistrettoPoint>> = points.into_iter().map(|point| Some(point?.0)).collect();
        Some(sum_of_products(&scalars, &points?))
    }
}

impl Precomputable for Point {
    type Precomputation = Generators;
}

impl VartimePrecomputedMultiscalarMul for Generators {
    type Point = Point;

    fn new<I: IntoIterator<Item: Borrow<Point>>>(points: I) -> Generators {
        Generators(points.into_iter().map(|point| *point.borrow()).collect())
    }

    fn len(&self) -> usize {
        self.0.len()
    }

    fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn optional_mixed_multiscalar_mul<I, J, K>(&self, scalars: I, more_scalars: J, more_points: K) -> Option<Point>
    where
        I: IntoIterator<Item: Borrow<Scalar>>,
        J: IntoIterator<Item: Borrow<Scalar>>,
        K: IntoIterator<Item = Option<Point>>,
    {
        let scalars = scalars.into_iter().map(|scalar| *scalar.borrow());
        let more_scalars = more_scalars.into_iter().map(|scalar| *scalar.borrow());
        Point::optional_multiscalar_mul(scalars.chain(more_scalars), self.0.iter().copied().map(Some).chain(more_points))
    }
}

impl FromUniformBytes for Point {
    fn from_uniform_bytes(bytes: &[u8; 64]) -> Point {
        Point(RistrettoPoint::from_uniform_bytes(bytes))
    }
}

impl Compressable for Point {
    type Compressed = Encoded;

    fn compress(&self) -> Encoded {
        Encoded(self.0.compress())
    }
}

impl Decompressable for Encoded {
    type Decompressed = Point;

    fn decompress(&self) -> Option<Point> {
        self.0.decompress().map(Point)
    }
}

impl FixedBytesRepr for Encoded {
    fn as_fixed_bytes(&self) -> &[u8; 32] {
        self.0.as_bytes()
    }

    fn from_fixed_bytes(bytes: [u8; 32]) -> Encoded {
        Encoded(CompressedRistretto(bytes))
    }
}

impl Identity for Encoded {
    fn identity() -> Encoded {
        Encoded(CompressedRistretto::identity())
    }
}

impl IsIdentity for Encoded {
    fn is_identity(&self) -> bool {
        self.0.is_identity()
    }
}

impl From<Block> for Encoded {
    fn from(block: Block) -> Encoded {
        Encoded::from_fixed_bytes(block.0)
    }
}

impl From<Encoded> for Block {
    fn from(encoded: Encoded) -> Block {
        Block(encoded.0.to_bytes())
    }
}
