//! Draws publication-quality figures as SVG, and exports their data. A [`Chart`] has plots with axes and curves.
//! [`Chart::to_svg`] draws it one or two columns wide, and [`Chart::to_csv`] writes its data. The crate does no I/O, measures
//! text with a table of character widths instead of fonts, and uses integer coordinates. The output is therefore byte-identical
//! on every machine.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

mod area;
mod axis;
mod canvas;
mod chart;
mod columns;
mod csv;
mod grid;
mod layout;
mod legend;
mod marks;
mod number;
mod palette;
mod panel;
mod styles;
mod text;
pub mod wrap;

pub use chart::{Axis, Basis, Bound, Caption, Chart, Curve, Lane, Mark, Panel, Plot, Point, Scale, Width};
pub use number::{Unit, format_value};
pub use palette::NEUTRAL;

/// CSS that adapts the figures within elements of this class to dark pages.
pub fn dark_page_css(class: &str) -> String {
    palette::dark_page_css(&format!(".{class} "))
}
