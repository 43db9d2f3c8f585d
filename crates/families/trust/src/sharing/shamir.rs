//! Shamir's scheme over GF(2^8), byte by byte. A secret is the value at 0 of a random polynomial, and a share is another point.

/// The powers of 3, twice over, and the logarithms, in the field of AES.
const TABLES: ([u8; 510], [u8; 256]) = {
    let (mut powers, mut logarithms) = ([0; 510], [0; 256]);
    let (mut exponent, mut power) = (0, 1u8);
    while exponent < 510 {
        powers[exponent] = power;
        logarithms[power as usize] = (exponent % 255) as u8;
        power ^= (power << 1) ^ if power & 0x80 == 0 { 0 } else { 0x1b };
        exponent += 1;
    }
    (powers, logarithms)
};
static POWERS: [u8; 510] = TABLES.0;
static LOGARITHMS: [u8; 256] = TABLES.1;

fn logarithm(element: u8) -> usize {
    LOGARITHMS[usize::from(element)].into()
}

fn multiply(a: u8, b: u8) -> u8 {
    if a == 0 || b == 0 { 0 } else { POWERS[logarithm(a) + logarithm(b)] }
}

/// Maps 0 to 1, so that equal points give a wrong secret and no panic.
fn invert(element: u8) -> u8 {
    POWERS[255 - logarithm(element)]
}

/// The share at `x` of the polynomials with these coefficients. The first coefficient is the secret.
pub(super) fn evaluate(coefficients: &[Vec<u8>], x: u8) -> Vec<u8> {
    let mut values = vec![0; coefficients[0].len()];
    for coefficient in coefficients.iter().rev() {
        values.iter_mut().zip(coefficient).for_each(|(value, byte)| *value = multiply(*value, x) ^ byte);
    }
    values
}

/// The value at 0 of the polynomials of the lowest degree through the points, by Lagrange's formula.
pub(super) fn interpolate(points: &[(u8, Vec<u8>)], length: usize) -> Vec<u8> {
    let mut secret = vec![0; length];
    for (index, (x, values)) in points.iter().enumerate() {
        let others = points.iter().enumerate().filter(|(other_index, _)| *other_index != index);
        let weight = others.fold(1, |weight, (_, (other, _))| multiply(weight, multiply(*other, invert(other ^ x))));
        secret.iter_mut().zip(values).for_each(|(byte, value)| *byte ^= multiply(weight, *value));
    }
    secret
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_effort::sample;

    #[test]
    fn the_field_is_that_of_aes() {
        assert_eq!((multiply(0x57, 0x83), multiply(0x57, 0x13)), (0xc1, 0xfe));
        assert!((1..=255).all(|element| multiply(element, invert(element)) == 1));
    }

    /// Enumerates the coefficient of 2-of-3 sharing over one byte.
    #[test]
    fn two_shares_give_the_secret_and_one_share_excludes_none() {
        for (secret, x) in sample(15, 0..=255).into_iter().flat_map(|secret| (1..=3).map(move |x| (secret, x))) {
            let mut is_possible = [false; 256];
            for slope in 0..=255 {
                let points = [x, x % 3 + 1].map(|x| (x, evaluate(&[vec![secret], vec![slope]], x)));
                assert_eq!(interpolate(&points, 1), [secret]);
                is_possible[usize::from(points[0].1[0])] = true;
            }
            assert_eq!(is_possible, [true; 256], "share {x} of the secret {secret}");
        }
    }
}
