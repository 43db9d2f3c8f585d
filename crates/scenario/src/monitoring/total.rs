//! Aggregates the values of consecutive intervals.

use quorate_engine::observations::Summary;

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Aggregate {
    Count,
    Sum,
    Mean,
    Max,
    /// In thousandths.
    Quantile(u32),
}

/// The values of one or more intervals.
#[derive(Clone, Default)]
pub(super) struct Total {
    count: u64,
    sum: f64,
    max: f64,
    /// Empty unless a quantile is wanted, because it is far more expensive than the rest.
    distribution: Summary,
}

impl Total {
    pub(super) fn of_value(value: u64) -> Total {
        Total { count: 1, sum: value as f64, max: value as f64, distribution: Summary::default() }
    }

    pub(super) fn of_summary(summary: &Summary, wanted: Aggregate) -> Total {
        let distribution = if matches!(wanted, Aggregate::Quantile(_)) { summary.clone() } else { Summary::default() };
        Total { count: summary.count(), sum: summary.sum(), max: summary.quantile(1_000).unwrap_or(0.0), distribution }
    }

    pub(super) fn plus(mut self, other: &Total) -> Total {
        self.distribution.add(&other.distribution);
        Total { count: self.count + other.count, sum: self.sum + other.sum, max: self.max.max(other.max), ..self }
    }

    fn get(&self, aggregate: Aggregate) -> Option<f64> {
        match aggregate {
            Aggregate::Count => Some(self.count as f64),
            Aggregate::Sum => Some(self.sum),
            _ if self.count == 0 => None,
            Aggregate::Mean => Some(self.sum / self.count as f64),
            Aggregate::Max => Some(self.max),
            Aggregate::Quantile(permille) => self.distribution.quantile(permille),
        }
    }
}

/// For each interval, the aggregate of the `width` intervals that end with it; `None` until there are that many. The time does not
/// depend on `width`: a window is the end of one block of that width, plus the start of the next.
pub(super) fn slide(intervals: &[Total], width: usize, aggregate: Aggregate) -> Vec<Option<f64>> {
    let mut values = Vec::with_capacity(intervals.len());
    let mut previous_block: &[Total] = &[];
    for block in intervals.chunks(width) {
        // Entry `n` is the total of the last `n` intervals of the previous block.
        let mut tails = vec![Total::default()];
        for (index, interval) in previous_block.iter().rev().enumerate() {
            tails.push(tails[index].clone().plus(interval));
        }
        let mut head = Total::default();
        for (index, interval) in block.iter().enumerate() {
            head = head.plus(interval);
            values.push(tails.get(width - 1 - index).and_then(|tail| tail.clone().plus(&head).get(aggregate)));
        }
        previous_block = block;
    }
    values
}
