//! What a class declares, as the worker states it in JSON (`_declaration.py`), and the parts of a registry entry that follow.

use crate::objects::Offer;
use quorate_check::checks::{CHECKS, Check};
use quorate_engine::nemesis::{FaultClass, FaultModel};
use quorate_engine::time::{Nanos, SECOND};
use quorate_engine::{FactKind, MessageKind, MessagePurpose};
use quorate_harness::body_template::{OPERATION_BODY, OPERATION_READ_ONLY, OPERATION_WEIGHT};
use quorate_harness::check_info::CheckInfo;
use quorate_harness::hosted::{CHECK, FOLDER, INVARIANTS, PYTHON, PYTHON_CONDUCT, intern};
use quorate_harness::metric_info::{MetricInfo, Nature, ObservedMetrics};
use quorate_harness::mistakes::Variant;
use quorate_harness::options::{Choice, Field, OptionType};
use quorate_harness::problems::kind::ProblemKind;
use quorate_harness::run::{CONVERGES, DIGESTS_MATCH_STATES};
use serde::Deserialize;

#[derive(Deserialize)]
pub(crate) struct Description {
    /// The name of the class, as in `push-gossip` for `PushGossip`.
    pub(crate) name: String,
    pub(crate) summary: String,
    pub(crate) offers: Offer,
    /// `None` for those of the object.
    guarantees: Option<Vec<String>>,
    options: Vec<DeclaredOption>,
    mistakes: Vec<Mistake>,
    messages: Vec<String>,
    heartbeats: Vec<String>,
    /// `None` if the class does not say.
    pub(crate) is_quiescent: Option<bool>,
    /// "majority" or "none", if the class says.
    pub(crate) leader_quorum: Option<String>,
    /// The number of the first kinds of message at which the nemesis aims. The class may never send the others.
    pub(crate) aimed_message_count: usize,
    pub(crate) facts: Vec<DeclaredFact>,
    metrics: Vec<Metric>,
    pub(crate) invariants: Vec<Property>,
    pub(crate) eventually: Vec<Property>,
    not_tolerated: Vec<String>,
    pub(crate) has_state: bool,
    pub(crate) declared_state: Vec<String>,
    pub(crate) tracks_updates: bool,
    pub(crate) has_log: bool,
    pub(crate) counts_values: bool,
    pub(crate) has_summary: bool,
    pub(crate) wants_synced: bool,
    /// The files of the class, and of the user's modules that it imports.
    pub(crate) files: Vec<std::path::PathBuf>,
    pub(crate) checksum: u32,
    /// In seconds.
    pub(crate) handler_limit: f64,
}

#[derive(Deserialize)]
struct DeclaredOption {
    name: String,
    help: String,
    #[serde(flatten)]
    values: OptionValues,
}

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "lowercase")]
enum OptionValues {
    Flag { default: bool },
    Integer { default: u64, low: u64, high: u64 },
    Float { default: f64, low: f64, high: f64 },
    Duration { default: f64, low: f64, high: f64 },
    Choice { default: String, choices: Vec<String> },
    Text { default: String },
}

#[derive(Deserialize)]
struct Mistake {
    name: String,
    help: String,
    caught_by: String,
}

#[derive(Deserialize)]
pub(crate) struct DeclaredFact {
    name: String,
    pub(crate) story: String,
    pub(crate) leadership: Option<Change>,
}

#[derive(Deserialize, Clone, Copy, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Change {
    Begins,
    Ends,
}

#[derive(Deserialize)]
struct Metric {
    name: String,
    help: String,
    unit: String,
}

#[derive(Deserialize)]
pub(crate) struct Property {
    pub(crate) name: String,
    help: String,
    /// Whether it also takes the nodes that are down.
    #[serde(default)]
    pub(crate) sees_down: bool,
}

const LOCATION: [Field; 2] = [
    Field::text(PYTHON, "", "The file and the class, as \"FILE.py:CLASS\"."),
    Field::text(FOLDER, ".", "The folder of that file, relative to the scenario."),
];

const INVARIANTS_FILE: Field = Field::text(INVARIANTS, "", "A file in that folder with further `invariants` and `eventually`.");

/// In the order of [`ObservedMetrics`].
const STATISTICS: [(&str, &str); 8] = [
    ("", "mean"),
    ("_p50", "median"),
    ("_p90", "90th percentile"),
    ("_p99", "99th percentile"),
    ("_p999", "99.9th percentile"),
    ("_max", "maximum"),
    ("_count", "number of observations"),
    ("_sum", "sum"),
];

impl Description {
    pub(crate) fn fields(&'static self, has_invariants_file: bool) -> Vec<Field> {
        let nanos = |seconds: &f64| (seconds * SECOND as f64).round() as Nanos;
        let field = |DeclaredOption { name, help, values }: &'static DeclaredOption| match values {
            OptionValues::Flag { default } => Field::flag(name, *default, help),
            OptionValues::Integer { default, low, high } => Field::integer(name, *low, *high, *default, help),
            OptionValues::Float { default, low, high } => Field::float(name, *low, *high, *default, help),
            OptionValues::Duration { default, low, high } => Field {
                name,
                kind: OptionType::Duration { low: nanos(low), high: nanos(high), default: nanos(default) },
                doc: help,
            },
            OptionValues::Choice { default, choices } => {
                let choices = choices.iter().map(|name| Choice { name, doc: "" }).collect::<Vec<_>>().leak();
                Field { name, kind: OptionType::Choice { choices, default }, doc: help }
            }
            OptionValues::Text { default } => Field::text(name, default, help),
        };
        let operations =
            [OPERATION_BODY, OPERATION_WEIGHT, OPERATION_READ_ONLY].into_iter().filter(|_| self.offers == Offer::Own);
        let checks =
            crate::scenario_checks::FIELDS.into_iter().filter(|_| self.options.iter().all(|option| option.name != CHECK));
        // Stored plans list every option, so those without the key must not gain it.
        let invariants = has_invariants_file.then_some(INVARIANTS_FILE);
        self.options.iter().map(field).chain(LOCATION).chain(invariants).chain(operations).chain(checks).collect()
    }

    fn properties(&self) -> impl Iterator<Item = &Property> {
        self.invariants.iter().chain(&self.eventually)
    }

    fn history_checks(&self) -> impl Iterator<Item = &'static Check> {
        let (model, _) = self.offers.model_and_guarantees();
        CHECKS.iter().filter(move |check| self.offers.has_history() && check.models.contains(&model))
    }

    fn problem_checks(&self) -> &'static [CheckInfo] {
        self.offers.problem().map_or(&[], ProblemKind::checks)
    }

    /// The names of the built-in checks that can judge this class.
    pub(crate) fn applicable_checks(&self) -> Vec<&'static str> {
        let others = self.problem_checks().iter().copied().chain(self.has_state.then_some(CONVERGES)).chain(PYTHON_CONDUCT);
        self.history_checks().map(|check| check.name).chain(others.map(|check| check.name)).collect()
    }

    /// The properties that have the name of a built-in check, each with whether that check can judge this class.
    pub(crate) fn namesakes(&self) -> Vec<(&str, bool)> {
        let of_problems = ProblemKind::ALL.into_iter().flat_map(ProblemKind::checks).map(|check| check.name);
        let known: Vec<&str> = CHECKS.iter().map(|check| check.name).chain(of_problems).chain([CONVERGES.name]).collect();
        let applicable = self.applicable_checks();
        let names = self.properties().map(|own| own.name.as_str()).filter(|name| known.contains(name));
        names.map(|name| (name, applicable.contains(&name))).collect()
    }

    /// The checks of histories: those that the class names, also as the name of a property.
    pub(crate) fn guarantees(&self) -> Result<Vec<CheckInfo>, String> {
        let (_, usual) = self.offers.model_and_guarantees();
        let find = |name: &str| {
            let check = self.history_checks().find(|check| check.name == name).ok_or_else(|| {
                let names = self.history_checks().map(|check| check.name).collect::<Vec<_>>().join(", ");
                match names.is_empty() {
                    true => "guarantees needs an object with a history; set offers, such as offers = \"register\"".to_string(),
                    false => format!("guarantees names {name:?}, but the checks of this object are: {names}"),
                }
            })?;
            Ok(quorate_harness::judge::info_of_history_check(check))
        };
        let mut names =
            self.guarantees.as_ref().map_or_else(|| usual.to_vec(), |names| names.iter().map(String::as_str).collect());
        for check in self.history_checks() {
            if !names.contains(&check.name) && self.properties().any(|own| own.name == check.name) {
                names.push(check.name);
            }
        }
        names.into_iter().map(find).collect()
    }

    pub(crate) fn checks(&'static self) -> Result<Vec<CheckInfo>, String> {
        let mut checks = if self.has_state { vec![CONVERGES, DIGESTS_MATCH_STATES] } else { Vec::new() };
        checks.extend(self.guarantees()?);
        checks.extend(self.problem_checks());
        // A property shares the entry of the built-in check whose name it has.
        let shared: Vec<&str> = checks.iter().map(|check| check.name).filter(|name| *name != DIGESTS_MATCH_STATES.name).collect();
        let namesakes = self.namesakes();
        for Property { name, help, .. } in self.properties().filter(|own| !shared.contains(&own.name.as_str())) {
            let is_namesake = namesakes.contains(&(name, false));
            checks.push(CheckInfo::new(name, if is_namesake { intern(&format!("the class's own: {help}")) } else { help }));
        }
        checks.extend(PYTHON_CONDUCT);
        for (index, check) in checks.iter().enumerate() {
            if check.name == "answered" || checks[..index].iter().any(|other| other.name == check.name) {
                return Err(format!("two checks are called {}; rename the function, or list it once", check.name));
            }
        }
        Ok(checks)
    }

    pub(crate) fn variants(&'static self) -> Vec<Variant> {
        self.mistakes.iter().map(|Mistake { name, help, caught_by }| Variant { name, summary: help, caught_by }).collect()
    }

    pub(crate) fn kinds(&'static self) -> Vec<MessageKind> {
        let role = |name| if self.heartbeats.contains(name) { MessagePurpose::Heartbeat } else { MessagePurpose::Protocol };
        self.messages.iter().map(|name| MessageKind { name, role: role(name) }).collect()
    }

    pub(crate) fn fact_kinds(&'static self) -> Result<Vec<FactKind>, String> {
        let leads = |fact: &DeclaredFact| fact.leadership == Some(Change::Begins);
        let steps = self.offers.problem().map_or(&[][..], ProblemKind::steps);
        if let Some(step) = steps.iter().find(|step| self.facts.iter().any(|fact| fact.name == step.name)) {
            return Err(format!("what the class offers already has the fact {}; remove or rename yours", step.name));
        }
        let own = self.facts.iter().map(|fact| FactKind { name: &fact.name, summary: &fact.story, leads: leads(fact) });
        Ok(own.chain(steps.iter().copied()).collect())
    }

    pub(crate) fn observed_metrics(&self) -> Vec<ObservedMetrics> {
        let statistics = |Metric { name, help, unit }: &Metric| {
            STATISTICS.map(|(suffix, statistic)| {
                let declare = match (suffix, unit.as_str()) {
                    ("_count", _) | ("_sum", "") => MetricInfo::count,
                    (_, "s") => MetricInfo::seconds,
                    (_, "bytes") => MetricInfo::bytes,
                    _ => MetricInfo::number,
                };
                declare(intern(&format!("{name}{suffix}")), intern(&format!("{help} ({statistic})"))).observed()
            })
        };
        self.metrics.iter().map(statistics).collect()
    }

    /// For each eventual property: since when it holds, and how often it ceased to.
    pub(crate) fn stability_metrics(&self) -> Vec<[MetricInfo; 2]> {
        let metrics = |Property { name, .. }: &Property| {
            let metric = |suffix| intern(&format!("{}.{suffix}", name.replace('-', "_")));
            [
                MetricInfo::seconds(metric("since"), intern(&format!("Time from which {name} held until the end"))),
                MetricInfo::harm(
                    Nature::Count,
                    metric("relapses"),
                    intern(&format!("How often {name} ceased to hold after the last fault and operation")),
                ),
            ]
        };
        self.eventually.iter().map(metrics).collect()
    }

    pub(crate) fn fault_model(&self) -> Result<FaultModel, String> {
        self.not_tolerated.iter().try_fold(FaultModel::CRASH_RECOVERY, |model, name| {
            let class = FaultClass::NAMES.iter().find(|(known, _)| known == name).ok_or_else(|| {
                let names = FaultClass::NAMES.iter().map(|(name, _)| *name).collect::<Vec<_>>().join(", ");
                format!("not_tolerated names {name:?}, but the classes of faults are: {names}")
            })?;
            Ok(model.without(class.1))
        })
    }
}
