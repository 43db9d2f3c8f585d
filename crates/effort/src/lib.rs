//! Tests have two sizes. The small one is the default, because `cargo test` does not optimise. `QUORATE_THOROUGH=1`, which
//! `scripts/test-thoroughly` sets, selects the full one.

pub fn is_thorough() -> bool {
    std::env::var_os("QUORATE_THOROUGH").is_some_and(|value| value == "1")
}

/// Selects the size of a test, such as its number of seeds.
pub fn effort<T>(small: T, full: T) -> T {
    if is_thorough() { full } else { small }
}

/// All `cases` at the full size. Otherwise at most `small_count` of them, evenly spaced and beginning with the first.
pub fn sample<T>(small_count: usize, cases: impl IntoIterator<Item = T>) -> Vec<T> {
    assert!(small_count > 0, "a test without cases asserts nothing; mark it with #[ignore] instead");
    let cases = Vec::from_iter(cases);
    let total = cases.len();
    let count = effort(small_count, total);
    cases.into_iter().enumerate().filter(|(index, _)| index * count % total < count).map(|(_, case)| case).collect()
}
