//! A *group* is the runs behind one line of one panel.

use quorate_figure::{Caption, Curve, Mark, Point};

/// Where a group stands in its figure. A caption is empty if the figure has only one line, or only one panel.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Place {
    pub line: Caption,
    pub panel: Caption,
}

/// A figure takes its groups panel by panel, and all panels have the same lines.
#[derive(Clone, PartialEq, Debug)]
pub struct Group<T> {
    pub place: Place,
    pub runs: T,
}

impl<T> Group<T> {
    /// The only group of a figure.
    pub fn alone(runs: T) -> Group<T> {
        Group { place: Place::default(), runs }
    }
}

/// The caption and the groups of each panel.
pub(super) fn panels<T>(groups: &[Group<T>]) -> impl Iterator<Item = (&Caption, &[Group<T>])> {
    groups.chunk_by(|one, other| one.place.panel == other.place.panel).map(|groups| (&groups[0].place.panel, groups))
}

/// A curve that is called `sole_name` if its caption is empty.
pub(super) fn captioned_curve(caption: &Caption, sole_name: &str, style: usize, mark: Mark, points: Vec<Point>) -> Curve {
    let Caption { name, label } = if caption.name.is_empty() { Caption::plain(sole_name) } else { caption.clone() };
    Curve::new(name, style, mark, points).with_legend(Some(label))
}
