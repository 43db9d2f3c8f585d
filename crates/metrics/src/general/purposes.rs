//! The costs that the headline measures leave over: those of reads, and those of nothing in particular.

use crate::analysis::headlines::HeadlineRun;
use crate::meaning::{Kind, Meaning};
use crate::metric::Metric;
use quorate_harness::metric_info::MetricInfo;

const TRAFFIC: Meaning = Meaning::of(Kind::Traffic);
const SYNCS: Meaning = Meaning::of(Kind::Cost);

pub(super) const METRICS: &[Metric] = &[
    Metric::of_number(MetricInfo::number("reads.messages", "Like cost.messages, per successful read"), TRAFFIC, |run| run.headlines()?.cost_of_read(|amount| amount.messages)).minor(),
    Metric::of_number(MetricInfo::bytes("reads.bytes", "Size of the messages of reads.messages"), TRAFFIC, |run| run.headlines()?.cost_of_read(|amount| amount.bytes)).minor(),
    Metric::of_number(MetricInfo::number("reads.syncs", "Forced writes (fsync) per successful read"), SYNCS, |run| run.headlines().filter(HeadlineRun::sees_forced_writes)?.cost_of_read(|amount| amount.syncs)).minor(),
    Metric::of_number(MetricInfo::count("other.messages", "Messages between replicas that neither cost.messages, reads.messages nor the rate idle.messages accounts for, such as a burst at the start"), TRAFFIC, |run| Some(run.headlines()?.other_traffic(|amount| amount.messages))).minor().with_idle_rate(),
    Metric::of_number(MetricInfo::bytes("other.bytes", "Bytes that neither cost.bytes, reads.bytes nor the rate idle.bytes accounts for"), TRAFFIC, |run| Some(run.headlines()?.other_traffic(|amount| amount.bytes))).minor().with_idle_rate(),
    Metric::of_number(MetricInfo::count("other.syncs", "Forced writes (fsync) that neither cost.syncs nor reads.syncs accounts for"), SYNCS, |run| Some(run.headlines()?.outside_costs().syncs as f64)).minor().with_idle_rate(),
];
