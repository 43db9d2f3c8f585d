//! Continues long lists of categories in the next column, as a newspaper does with text.

use crate::area::axis_values;
use crate::canvas::{Canvas, POINT};
use crate::panel::{draw_panel, label_width, row_height};
use crate::{Plot, Scale};
use std::ops::Range;

/// The space above and below a panel together.
pub(crate) const PANEL_GAP: i32 = 5 * POINT;

/// A plot begins at the foot of a column only with this many rows.
const FIRST_ROWS_MIN: usize = 4;

/// A plot without categories has one row.
struct Size {
    frame: i32,
    row: i32,
    row_count: usize,
}

/// Distributes the plots over at most `count` columns of about equal height. The parts of a plot have the same horizontal axis.
pub(crate) fn fill_columns(plots: &[Plot], count: usize, width: i32, pitch: i32) -> Vec<Vec<Plot>> {
    let sizes = Vec::from_iter(plots.iter().map(|plot| measure(plot, width, pitch)));
    let total: i32 = sizes.iter().map(|size| size.frame + size.row * size.row_count as i32).sum();
    let heights = (total / count as i32..).step_by(POINT as usize);
    let columns = heights.map(|height| split(&sizes, height)).find(|columns| columns.len() <= count);
    let columns = columns.expect("one column of the total height holds all plots");
    columns.into_iter().map(|parts| parts.into_iter().map(|(index, rows)| select_rows(&plots[index], rows)).collect()).collect()
}

fn measure(plot: &Plot, width: i32, pitch: i32) -> Size {
    let height = draw_panel(&mut Canvas::new(width), plot, 0, label_width(plot), pitch) + PANEL_GAP;
    match &plot.y.scale {
        Scale::Names(names) if !names.is_empty() => {
            let row = row_height(plot, width, pitch);
            Size { frame: height - row * names.len() as i32, row, row_count: names.len() }
        }
        _ => Size { frame: 0, row: height, row_count: 1 },
    }
}

/// For each column, the indices of its plots with their rows. A column takes at least one row.
fn split(sizes: &[Size], height: i32) -> Vec<Vec<(usize, Range<usize>)>> {
    let mut columns: Vec<Vec<_>> = Vec::new();
    let mut room = 0;
    for (index, size) in sizes.iter().enumerate() {
        let mut first = 0;
        while first < size.row_count {
            if room < size.frame + size.row * FIRST_ROWS_MIN.min(size.row_count - first) as i32 {
                columns.push(Vec::new());
                room = height;
            }
            let count = ((room - size.frame) / size.row).clamp(1, (size.row_count - first) as i32);
            let end = first + count as usize;
            columns.last_mut().expect("the first row opens a column").push((index, first..end));
            room -= size.frame + count * size.row;
            first = end;
        }
    }
    columns
}

fn select_rows(plot: &Plot, rows: Range<usize>) -> Plot {
    let mut part = plot.clone();
    let Scale::Names(names) = &mut part.y.scale else { return part };
    *names = names.get(rows.clone()).unwrap_or_default().to_vec();
    part.x.included_values.extend(axis_values(plot, true).into_iter().filter(|value| value.is_finite()));
    for curve in &mut part.curves {
        let is_kept = Vec::from_iter(curve.points.iter().map(|point| rows.contains(&(libm::round(point.y) as usize))));
        retain_marked(&mut curve.points, &is_kept);
        retain_marked(&mut curve.bases, &is_kept);
        curve.points.iter_mut().for_each(|point| point.y -= rows.start as f64);
    }
    part
}

/// Items beyond the marks stay.
fn retain_marked<T>(items: &mut Vec<T>, is_kept: &[bool]) {
    let mut marks = is_kept.iter();
    items.retain(|_| marks.next() != Some(&false));
}
