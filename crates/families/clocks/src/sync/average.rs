//! The fault-tolerant mean of the Berkeley algorithm.

use super::actor::Ctx;
use super::message::Fact;
use super::round::Sample;
use crate::ns::Ns;
use quorate::prelude::*;

/// The mean of the largest group of clocks that are within the tolerance of each other. `own` is this node's time.
pub(super) fn tolerant_mean(ctx: &mut Ctx<'_>, own: Ns, samples: &ChunkMap<NodeId, Sample>) -> Ns {
    let (now, tolerance) = (Ns::monotonic(ctx), Ns::of(ctx.options().tolerance));
    let mut times: Vec<(Ns, NodeId)> = samples.iter().map(|(node, sample)| (now + sample.estimate.offset(), *node)).collect();
    times.push((own, ctx.node()));
    times.compact_sort();
    let groups = (0..times.len()).map(|first| first..times.partition_point(|(time, _)| *time <= times[first].0 + tolerance));
    // Among groups of one size, prefer the one nearest to the median, so that an outlier cannot win a tie.
    let rank = |group: &std::ops::Range<usize>| (times.len() - group.len(), (group.start + group.end).abs_diff(times.len()));
    let group = groups.min_by_key(rank).expect("the node's own time forms a group");
    for &(_, source) in times[..group.start].iter().chain(&times[group.end..]) {
        ctx.fact(Fact::Discarded { source });
    }
    Ns::weighted_mean(times[group].iter().map(|(time, _)| (*time, 1)))
}
