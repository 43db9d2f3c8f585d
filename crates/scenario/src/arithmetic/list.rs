//! Lists of expressions, as flags take them.

/// Splits a list of expressions at the commas outside parentheses.
pub fn split_list(text: &str) -> impl Iterator<Item = &str> {
    let mut depth = 0;
    let items = text.split(move |character| {
        depth += i32::from(character == '(') - i32::from(character == ')');
        depth == 0 && character == ','
    });
    items.map(str::trim)
}
