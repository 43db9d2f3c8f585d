//! Computes the 128-bit fingerprints by which the linearizability search recognises states that it has visited: the set of
//! operations ordered so far, and the object's state. Each operation updates a fingerprint in constant time, by Zobrist hashing
//! (Zobrist, 1970) or a polynomial rolling hash (Karp and Rabin, 1987).

/// Provides domain separation: the same index hashes differently in each domain.
#[derive(Clone, Copy)]
pub(super) enum HashDomain {
    Operation = 0,
    State = 1,
    Member = 2,
    Flag = 3,
}

/// Returns a pseudo-random number for an index. Uses the finalizer of splitmix64 (Steele, Lea and Flood, 2014) once for each
/// half.
pub(super) fn zobrist(domain: HashDomain, index: u64) -> u128 {
    let input = index << 2 | domain as u64;
    u128::from(mix(input.wrapping_mul(2).wrapping_add(1))) << 64 | u128::from(mix(input.wrapping_mul(2).wrapping_add(2)))
}

/// Mixes an index into a fingerprint, so that equal states of different objects hash differently.
pub(super) fn salt_fingerprint(salt_index: u32, fingerprint: u128) -> u128 {
    let salt = zobrist(HashDomain::Member, u64::from(salt_index));
    let (high, low) = (mix((fingerprint >> 64) as u64 ^ (salt >> 64) as u64), mix(fingerprint as u64 ^ salt as u64));
    u128::from(mix(high.wrapping_add(low.rotate_left(32)))) << 64 | u128::from(mix(low ^ high.rotate_left(17)))
}

/// Mixes all bits of a word, like splitmix64.
pub(super) fn mix(input: u64) -> u64 {
    let mut word = input.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    word = (word ^ word >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    word = (word ^ word >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    word ^ word >> 31
}

/// The Mersenne prime 2^61 - 1, modulo which the polynomials are computed.
const PRIME: u64 = (1 << 61) - 1;
/// Random bases below the prime, one for each of the two independent hash lanes.
const BASES: [u64; 2] = [0x0f3c_9a5b_71d2_e846, 0x1b64_02c7_d95e_8a33];

/// The rolling hash of a sequence: a polynomial with the elements as coefficients, for two bases.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct RollingHash {
    sums: [u64; 2],
    length: u64,
}

/// The bases raised to the power of a sequence's length.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Power([u64; 2]);

impl RollingHash {
    /// Hashes the bytes of a string.
    pub(super) fn of_text(text: &str) -> RollingHash {
        text.bytes().fold(RollingHash::default(), |hash, byte| hash.with_element(u64::from(byte) + 1))
    }

    pub(super) fn with_element(self, element: u64) -> RollingHash {
        let lane =
            |lane: usize| mod_prime(u128::from(self.sums[lane]) * u128::from(BASES[lane]) + u128::from(coefficient(element)));
        RollingHash { sums: [lane(0), lane(1)], length: self.length + 1 }
    }

    /// Appends the sequence whose hash is `other`. `power` must be the [`Power`] for the length of `other`.
    pub(super) fn followed_by(self, other: RollingHash, power: Power) -> RollingHash {
        let lane =
            |lane: usize| mod_prime(u128::from(self.sums[lane]) * u128::from(power.0[lane]) + u128::from(other.sums[lane]));
        RollingHash { sums: [lane(0), lane(1)], length: self.length + other.length }
    }

    /// Removes `element` from the front. `power` must be the [`Power`] for the remaining length.
    pub(super) fn without_first(self, element: u64, power: Power) -> RollingHash {
        let lane = |lane: usize| {
            let first = mod_prime(u128::from(coefficient(element)) * u128::from(power.0[lane]));
            mod_prime(u128::from(self.sums[lane]) + u128::from(PRIME - first))
        };
        RollingHash { sums: [lane(0), lane(1)], length: self.length - 1 }
    }

    pub(super) fn fingerprint(self) -> u128 {
        let length = self.length.wrapping_mul(0x9e37_79b9_7f4a_7c15);
        u128::from(mix(self.sums[0] ^ length)) << 64 | u128::from(mix(self.sums[1].wrapping_add(length)))
    }
}

impl Power {
    pub(super) fn for_length(length: usize) -> Power {
        (0..length).fold(Power([1, 1]), |power, _| power.next())
    }

    /// The power for a sequence that is one element longer.
    pub(super) fn next(self) -> Power {
        let lane = |lane: usize| mod_prime(u128::from(self.0[lane]) * u128::from(BASES[lane]));
        Power([lane(0), lane(1)])
    }
}

/// Maps an element to a number below the prime.
fn coefficient(element: u64) -> u64 {
    mix(element + 1) >> 3
}

/// Computes `number % PRIME` without a division, using 2^61 = 1 (mod `PRIME`).
fn mod_prime(number: u128) -> u64 {
    let reduced = (number & u128::from(PRIME)) as u64 + (number >> 61) as u64;
    let folded = (reduced & PRIME) + (reduced >> 61);
    if folded >= PRIME { folded - PRIME } else { folded }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_collections::ChunkSet;

    #[test]
    fn hashes_of_different_indices_differ() {
        let domains = [HashDomain::Operation, HashDomain::State, HashDomain::Member, HashDomain::Flag];
        let hashes: ChunkSet<u128> = (0..10_000).flat_map(|index| domains.map(|domain| zobrist(domain, index))).collect();
        assert_eq!(hashes.len(), 40_000);
    }

    #[test]
    fn incremental_hashes_equal_hashes_computed_from_scratch() {
        let (left, right) = ("some text, ", "and then more");
        let joined = RollingHash::of_text(left).followed_by(RollingHash::of_text(right), Power::for_length(right.len()));
        assert_eq!(joined, RollingHash::of_text("some text, and then more"));
        let numbers = |from: u64, to: u64| (from..to).fold(RollingHash::default(), RollingHash::with_element);
        assert_eq!(numbers(3, 50).without_first(3, Power::for_length(46)), numbers(4, 50));
        assert_ne!(numbers(0, 2).fingerprint(), numbers(0, 3).fingerprint());
    }
}
