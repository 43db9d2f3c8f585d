//! Applies the user's own texts, scales, ranges and bounds to a figure of any kind.

use super::sweep::keys::Amount;
use quorate_figure::{Axis, Bound, Chart, Plot, Scale, Unit};

/// Entries of a legend that depend on the results. Renaming one that is absent is no mistake.
const OPTIONAL_ENTRIES: [&str; 6] = [Chart::OVERLOADED, "failed", "undecided", "bound", "measured", "fitted law"];

/// What the user asks of a figure beyond its data. Unset fields change nothing.
#[derive(Clone, PartialEq, Default, Debug)]
#[non_exhaustive]
pub struct Appearance {
    pub title: Option<String>,
    pub note: Option<String>,
    pub x: AxisAppearance,
    pub y: AxisAppearance,
    /// Texts `OLD=NEW`, which rename entries of the legend, and panels. An empty text removes the legend.
    pub legend: Vec<String>,
    pub bounds: Vec<BoundRequest>,
}

#[derive(Clone, PartialEq, Default, Debug)]
#[non_exhaustive]
pub struct AxisAppearance {
    /// The labels of the plots from top to bottom, where panels with shared axes count as one. The horizontal axes of all plots take the first.
    pub labels: Vec<String>,
    pub is_logarithmic: Option<bool>,
    /// Each range applies to the axes that have its unit.
    pub ranges: Vec<AxisRange>,
}

/// `LOW..HIGH`, of which one end may be missing.
#[derive(Clone, PartialEq, Debug)]
pub struct AxisRange {
    text: String,
    ends: [Option<Amount>; 2],
}

/// `VALUE`, `LABEL=VALUE`, or the name of an expectation.
#[derive(Clone, PartialEq, Debug)]
pub struct BoundRequest {
    text: String,
    /// `None` for an expectation.
    value: Option<(String, Amount)>,
}

impl AxisRange {
    /// # Errors
    /// Fails unless the ends are numbers that ascend.
    pub fn parse(text: &str) -> Result<AxisRange, String> {
        let ends = text.split_once("..").filter(|_| text.trim() != "..");
        let (low, high) = ends.ok_or("write LOW..HIGH, such as 0..500ms, or only one end, such as ..500ms")?;
        let [low, high] = [low, high].map(|end| Some(end.trim()).filter(|end| !end.is_empty()).map(Amount::parse).transpose());
        match [low?, high?] {
            [Some(low), Some(high)] if low.value >= high.value => {
                Err("the first end must be below the second; write each with its unit, such as 100ms..2s".to_string())
            }
            ends => Ok(AxisRange { text: text.to_string(), ends }),
        }
    }
}

impl BoundRequest {
    /// # Errors
    /// Fails if a value is malformed.
    pub fn parse(text: &str) -> Result<BoundRequest, String> {
        let is_number = text.starts_with(|first: char| first.is_ascii_digit() || matches!(first, '-' | '.'));
        let value = text.rsplit_once('=').or(is_number.then_some(("bound", text)));
        if value.is_some_and(|(label, _)| label.trim().is_empty() || label.ends_with(['<', '>', '='])) {
            return Err(
                "write a value such as 200ms, a label and a value such as SLO=200ms, or an expectation's name".to_string()
            );
        }
        if value.is_some_and(|(_, value)| value.contains(['*', '('])) {
            return Err("a bound is a single value; draw a formula of the varied keys as a second --y".to_string());
        }
        let value = value.map(|(label, value)| Amount::parse(value.trim()).map(|amount| (label.trim().to_string(), amount)));
        Ok(BoundRequest { text: text.to_string(), value: value.transpose()? })
    }
}

impl Appearance {
    /// The names of the expectations whose bounds are requested. Only the figure of a sweep can draw these.
    pub fn expectation_bounds(&self) -> impl Iterator<Item = &str> {
        self.bounds.iter().filter(|bound| bound.value.is_none()).map(|bound| bound.text.as_str())
    }

    /// Draws each value across the plots whose vertical axis has its unit, or else across those whose horizontal axis has it.
    ///
    /// # Errors
    /// Fails if no axis has the unit of a bound.
    pub fn add_bounds(&self, chart: &mut Chart) -> Result<(), String> {
        for BoundRequest { text, value } in &self.bounds {
            let Some((label, amount)) = value else { continue };
            let is_vertical = !chart.plots.iter().any(|plot| fits(*amount, &plot.y));
            // A plain number is more likely a value of the vertical axis that lacks its unit.
            let fits_x = |plot: &Plot| fits(*amount, &plot.x) && (!is_plain(*amount) || plot.y.has_names());
            let takes_bound = |plot: &Plot| if is_vertical { fits_x(plot) } else { fits(*amount, &plot.y) };
            if !chart.plots.iter().any(takes_bound) {
                let axes = chart.plots.iter().map(|plot| if plot.y.has_names() { &plot.x } else { &plot.y });
                return Err(format!("--bound {text}: {}", describe_units(axes)));
            }
            for plot in chart.plots.iter_mut().filter(|plot| takes_bound(plot)) {
                plot.bounds.push(Bound::new(label.clone(), amount.value, is_vertical));
            }
        }
        Ok(())
    }

    /// Applies everything but the bounds.
    ///
    /// # Errors
    /// Fails if a scale or range does not suit its axis, or if the figure lacks a plot or an entry of the legend that is named.
    pub fn restyle(&self, chart: &mut Chart) -> Result<(), String> {
        self.title.iter().for_each(|title| chart.title.clone_from(title));
        self.note.iter().for_each(|note| chart.note.clone_from(note));
        let axes_indices = chart.axes_indices();
        let (labels, plots) = (self.y.labels.len(), axes_indices.iter().max().map_or(0, |last| last + 1));
        if labels > plots {
            return Err(format!(
                "--y-label: there are {labels} labels, but the figure has only {plots}; give one for each vertical axis. Panels share theirs; --legend renames them"
            ));
        }
        let (mut x_axes, mut y_axes): (Vec<_>, Vec<_>) = chart.plots.iter_mut().map(|plot| (&mut plot.x, &mut plot.y)).unzip();
        self.x.apply("--x", &mut x_axes)?;
        self.y.apply("--y", &mut y_axes)?;
        let x_labels = x_axes.into_iter().zip(self.x.labels.iter().cycle());
        let y_labels = y_axes.into_iter().zip(axes_indices).filter_map(|(axis, index)| Some((axis, self.y.labels.get(index)?)));
        x_labels.chain(y_labels).for_each(|(axis, label)| axis.label.clone_from(label));
        let mut entries = chart.legend();
        let legend_length = entries.len();
        for panel in chart.plots.iter().filter_map(|plot| plot.panel.as_ref()) {
            entries.extend((!entries.contains(&panel.caption.label)).then(|| panel.caption.label.clone()));
        }
        for text in &self.legend {
            // Removing the legend leaves the captions.
            chart.renamed.extend(renamings(text, &entries[..if text.is_empty() { legend_length } else { entries.len() }])?);
        }
        for caption in chart.plots.iter_mut().filter_map(|plot| Some(&mut plot.panel.as_mut()?.caption)) {
            if let Some((_, new)) =
                chart.renamed.iter().rfind(|(old, _)| *old == caption.label).filter(|(_, new)| !new.is_empty())
            {
                caption.label.clone_from(new);
            }
        }
        Ok(())
    }
}

impl AxisAppearance {
    /// Sets the scale and the ranges. `flag` is `--x` or `--y`.
    fn apply(&self, flag: &str, axes: &mut [&mut Axis]) -> Result<(), String> {
        if self.is_logarithmic.is_none() && self.ranges.is_empty() {
            return Ok(());
        }
        for axis in axes.iter_mut() {
            if matches!(axis.scale, Scale::Names(_) | Scale::Nines) {
                return Err(format!(
                    "{flag}-scale and {flag}-range need an axis of numbers, but this one has names or percentiles"
                ));
            }
            axis.ticks.clear();
            self.is_logarithmic.into_iter().for_each(|is_log| axis.scale = if is_log { Scale::Log } else { Scale::Linear });
        }
        for AxisRange { text, ends } in &self.ranges {
            let is_zero = |end: &Amount| end.value == 0.0 && is_plain(*end);
            let takes_range = |axis: &Axis| ends.iter().flatten().all(|end| is_zero(end) || fits(*end, axis));
            if !axes.iter().any(|axis| takes_range(axis)) {
                return Err(format!("{flag}-range {text}: {}", describe_units(axes.iter().map(|axis| &**axis))));
            }
            for axis in axes.iter_mut().filter(|axis| takes_range(axis)) {
                if axis.scale == Scale::Log && ends.iter().flatten().any(|end| end.value <= 0.0) {
                    if self.is_logarithmic.is_some() {
                        return Err(format!("{flag}-range {text}: the ends of a logarithmic axis must be above 0"));
                    }
                    axis.scale = Scale::Linear;
                }
                axis.limits = ends.map(|end| end.map(|end| end.value));
            }
        }
        Ok(())
    }
}

fn is_plain(amount: Amount) -> bool {
    amount.unit == Unit::Count && !amount.is_per_second
}

/// Whether an amount is in the unit of an axis. A plain number may also be a rate, or a share up to 1.
fn fits(amount: Amount, axis: &Axis) -> bool {
    match axis.unit {
        _ if axis.has_names() => false,
        Unit::Count if is_plain(amount) => true,
        Unit::Share if is_plain(amount) => (0.0..=1.0).contains(&amount.value),
        unit => (unit, axis.per_second.is_some()) == (amount.unit, amount.is_per_second),
    }
}

/// Says which values the axes take.
fn describe_units<'a>(axes: impl Iterator<Item = &'a Axis>) -> String {
    let example = |axis: &Axis| match (axis.unit, axis.per_second) {
        (Unit::Seconds, _) => "a duration such as 200ms",
        (Unit::Bytes, None) => "a size such as 10KB",
        (Unit::Bytes, Some(_)) => "a bandwidth such as 10MB/s",
        (Unit::Share, _) => "a share such as 99%",
        (Unit::Count, None) => "a plain number",
        (Unit::Count, Some(_)) => "a rate such as 500/s",
    };
    let axes: Vec<String> = axes.map(|axis| format!("\"{}\" takes {}", axis.label, example(axis))).collect();
    format!("the unit does not fit; the axis {}", axes.join(", and "))
}

/// Parses `OLD=NEW`, or several of these with commas. `OLD` is an entry, or its part before a colon.
fn renamings(text: &str, entries: &[String]) -> Result<Vec<(String, String)>, String> {
    if text.is_empty() {
        return Ok(entries.iter().map(|entry| (entry.clone(), String::new())).collect());
    }
    let heads = entries.iter().filter_map(|entry| Some(entry.split_once(": ")?.0));
    let names: Vec<&str> = entries.iter().map(String::as_str).chain(heads).chain(OPTIONAL_ENTRIES).collect();
    // Entries and new texts may themselves contain commas and equals signs, so only a known name starts a renaming.
    let split = |rest: &str| {
        let rest = rest.trim_start();
        let verdict =
            rest.split_once('=').map(|(old, _)| old).filter(|old| old.starts_with("failed: ") || old.starts_with("undecided: "));
        let new_text = |old: &str| Some((old.to_string(), rest.strip_prefix(old)?.trim_start().strip_prefix('=')?.to_string()));
        names.iter().copied().chain(verdict).find_map(new_text)
    };
    let (mut renamed, mut rest) = (Vec::new(), Some(text.to_string()));
    while let Some(text_left) = rest {
        let Some((old, new)) = split(&text_left) else {
            let (listed, example) = (entries.join("\", \""), entries.first().map_or("OLD", String::as_str));
            return Err(format!(
                "--legend {text}: write OLD=NEW, such as --legend \"{example}=My name\"; the entries are \"{listed}\""
            ));
        };
        let starts_renaming =
            |after: &str| split(after).is_some() || after.split_once('=').is_some_and(|(word, _)| !word.contains(' '));
        let end = new.match_indices(',').map(|(comma, _)| comma).find(|comma| starts_renaming(&new[comma + 1..]));
        rest = end.map(|comma| new[comma + 1..].to_string());
        let new = new[..end.unwrap_or(new.len())].trim();
        for entry in entries {
            let tail = entry.strip_prefix(&old).filter(|tail| tail.is_empty() || tail.starts_with(": "));
            renamed.extend(tail.map(|tail| (entry.clone(), if new.is_empty() { String::new() } else { format!("{new}{tail}") })));
        }
    }
    Ok(renamed)
}
