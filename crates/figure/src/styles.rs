//! Implements the style traits of the `plotters` SVG backend for this crate's colours, strokes and fonts.

use crate::canvas::{Anchor, TextStyle};
use crate::palette::Colour;
use crate::text::FONT_FAMILY;
use plotters_backend::text_anchor::{HPos, Pos, VPos};
use plotters_backend::{BackendColor, BackendCoord, BackendStyle, BackendTextStyle, FontFamily, FontStyle};
use std::fmt;

pub(crate) fn opaque(Colour(red, green, blue): Colour) -> BackendColor {
    BackendColor { alpha: 1.0, rgb: (red, green, blue) }
}

pub(crate) struct Stroke {
    pub(crate) colour: Colour,
    pub(crate) width: u32,
}

impl BackendStyle for Stroke {
    fn color(&self) -> BackendColor {
        opaque(self.colour)
    }

    fn stroke_width(&self) -> u32 {
        self.width
    }
}

pub(crate) struct Font {
    pub(crate) text_style: TextStyle,
    pub(crate) anchor: Anchor,
}

/// Only backends that rasterise call `layout_box` and `draw`. Both return an error, because this crate has no glyphs.
impl BackendTextStyle for Font {
    type FontError = fmt::Error;

    fn color(&self) -> BackendColor {
        opaque(self.text_style.colour)
    }

    /// The backend divides font sizes by 1.24, so compensate for that.
    fn size(&self) -> f64 {
        (f64::from(self.text_style.size) * 1.24).trunc()
    }

    fn style(&self) -> FontStyle {
        if self.text_style.is_bold { FontStyle::Bold } else { FontStyle::Normal }
    }

    fn anchor(&self) -> Pos {
        let horizontal = match self.anchor {
            Anchor::Start => HPos::Left,
            Anchor::Middle => HPos::Center,
            Anchor::End => HPos::Right,
        };
        Pos::new(horizontal, VPos::Top)
    }

    fn family(&self) -> FontFamily<'_> {
        FontFamily::Name(FONT_FAMILY)
    }

    fn layout_box(&self, _: &str) -> Result<(BackendCoord, BackendCoord), fmt::Error> {
        Err(fmt::Error)
    }

    fn draw<E, DrawPixel: FnMut(i32, i32, BackendColor) -> Result<(), E>>(
        &self,
        _: &str,
        _: BackendCoord,
        _: DrawPixel,
    ) -> Result<Result<(), E>, fmt::Error> {
        Err(fmt::Error)
    }
}
