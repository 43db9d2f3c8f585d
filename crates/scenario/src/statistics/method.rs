//! Names the method behind the 95 % interval of a mean, so that every output marks the same intervals in the same words.

/// How [`super::Moments::interval`] computed a 95 % interval.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MeanMethod {
    Student,
    /// Student's t from so few runs that it covers less than 95 % unless the values are normally distributed.
    RoughStudent,
    /// Clopper-Pearson, for a count of runs.
    Exact,
    Hoeffding,
    /// All runs have one value, so only the metric's range bounds the mean.
    EqualValues,
}

impl MeanMethod {
    /// The name in JSON.
    pub fn name(self) -> &'static str {
        match self {
            MeanMethod::Student | MeanMethod::RoughStudent => "student",
            MeanMethod::Exact => "clopper-pearson",
            MeanMethod::Hoeffding => "hoeffding",
            MeanMethod::EqualValues => "equal-values",
        }
    }

    /// The text that follows an interval in a table.
    pub fn mark(self) -> &'static str {
        match self {
            MeanMethod::Student | MeanMethod::EqualValues => "",
            MeanMethod::RoughStudent => "?",
            MeanMethod::Exact => " exact",
            MeanMethod::Hoeffding => " Hoeffding",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::statistics::{Moments, Summary, Support};

    #[test]
    fn wider_methods_are_used_only_where_the_values_need_them() {
        let even: Vec<f64> = (0..41).map(|index| 0.3 + f64::from(index) / 100.0).collect();
        let outage = [vec![1.0; 99], vec![0.2]].concat();
        for (values, method, low, high) in [
            (&[0.418, 0.418, 0.421][..], MeanMethod::RoughStudent, 0.4147, 0.4233),
            (&[1.0, 1.0, 0.997], MeanMethod::RoughStudent, 0.9947, 1.0),
            (&even, MeanMethod::Student, 0.4622, 0.5378),
            (&[1.0, 0.0, 1.0], MeanMethod::Exact, 0.0943, 0.9916),
            (&outage, MeanMethod::Hoeffding, 0.9403, 1.0),
        ] {
            let summary = Summary::of(values, Support::Share).unwrap();
            assert_eq!(summary.method, Some(method), "{values:?}");
            assert_eq!(Moments::in_passes(values.iter().copied()).1.method(Support::Share), Some(method), "{values:?}");
            assert_eq!(summary.runs_needed.is_some(), method == MeanMethod::RoughStudent, "{values:?}");
            assert!((summary.ci95.low - low).abs() < 1e-3 && (summary.ci95.high - high).abs() < 1e-3, "{summary:?}");
        }
        assert_eq!(Summary::of(&[0.1; 3], Support::Share).unwrap().method, Some(MeanMethod::EqualValues));
        assert_eq!(Summary::of(&[0.1], Support::Share).unwrap().method, None);
    }
}
