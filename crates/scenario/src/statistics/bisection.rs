//! Bisection on a monotonic condition, which must be true at `holds_at` and false at `fails_at`. The two may be in either order.
//! Both functions return the narrowed pair `(holds_at, fails_at)`.

/// Halves the interval 60 times, to about 1e-18 of its initial width.
pub(super) fn bisect(mut holds_at: f64, mut fails_at: f64, condition: impl Fn(f64) -> bool) -> (f64, f64) {
    for _ in 0..60 {
        let middle = (holds_at + fails_at) / 2.0;
        (holds_at, fails_at) = if condition(middle) { (middle, fails_at) } else { (holds_at, middle) };
    }
    (holds_at, fails_at)
}

/// Narrows the interval to two adjacent integers.
pub(super) fn bisect_integers(mut holds_at: u64, mut fails_at: u64, condition: impl Fn(u64) -> bool) -> (u64, u64) {
    while holds_at.abs_diff(fails_at) > 1 {
        let middle = holds_at.midpoint(fails_at);
        (holds_at, fails_at) = if condition(middle) { (middle, fails_at) } else { (holds_at, middle) };
    }
    (holds_at, fails_at)
}
