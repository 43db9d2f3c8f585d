//! The options of Raft that the scenario of a protocol on top of it can set.

use super::options::{self, ELECTION_MAX, ELECTION_MIN, FIELDS, HEARTBEAT, Options};
use crate::tuning::{self, NETWORK, NETWORK_AND_DISKS};
use quorate::job::Job;
use quorate::options::{Field, OptionError, OptionRules, OptionValue, Values, join_fields};

const TIMEOUTS: &[Field] = &[ELECTION_MIN, ELECTION_MAX, HEARTBEAT];

/// A group of options of a replicated log.
pub struct LogOptions {
    pub fields: &'static [Field],
}

impl LogOptions {
    pub const WITHOUT_SNAPSHOTS: LogOptions = LogOptions { fields: &join_fields::<6>(&[TIMEOUTS, NETWORK]) };
    pub const ALL: LogOptions = LogOptions { fields: &join_fields::<7>(&[TIMEOUTS, NETWORK_AND_DISKS]) };

    /// Raft's default options without a planted mistake, except for the job's values of this group and the `fixed` values.
    ///
    /// # Errors
    /// If the options contradict each other.
    pub fn read(&self, job: &Job<'_>, fixed: &[(&'static str, OptionValue)]) -> Result<Options, OptionError> {
        let mut values = Values::defaults(FIELDS);
        for field in self.fields {
            values.set_value(field.name, job.options.get(field.name).expect("the host declares the group"));
        }
        fixed.iter().for_each(|(name, value)| values.set_value(name, value.clone()));
        options::options(&Job { options: &values, variant: "right", ..job.clone() })
    }

    pub fn declare_rules(&self, rules: &mut OptionRules) {
        tuning::declare_rules(self.fields, rules);
    }
}
