//! Temporary degradations of links: extra delay, loss, duplication, reordering and corruption.

use crate::base::id::NodeSet;
use crate::base::latency::RandomDuration;
use crate::base::random::Probability;
use crate::config::setup::Reordering;
use std::fmt;

/// Extra effects on the messages of some links, on top of the links' own loss and delay.
#[derive(Clone, PartialEq, Debug)]
pub struct Degradation {
    pub from: NodeSet,
    pub to: NodeSet,
    /// Whether messages in the reverse direction, from `to` to `from`, are affected too.
    pub both_ways: bool,
    /// Added to the latency of each message.
    pub delay: Option<RandomDuration>,
    pub loss: Probability,
    /// Correlated loss, in addition to the independent `loss`.
    pub bursts: Option<BurstLoss>,
    pub duplication: Probability,
    pub reordering: Option<Reordering>,
    pub corruption: Option<Corruption>,
}

impl Degradation {
    /// A degradation with no effects, for use with struct update syntax.
    pub fn without_effect(from: NodeSet, to: NodeSet) -> Degradation {
        Degradation {
            from,
            to,
            both_ways: true,
            delay: None,
            loss: Probability::never(),
            bursts: None,
            duplication: Probability::never(),
            reordering: None,
            corruption: None,
        }
    }
}

/// The Gilbert-Elliott model of correlated loss: a link is in a good or a bad state and may switch after each message (E. N.
/// Gilbert, "Capacity of a burst-noise channel", Bell System Technical Journal 39, 1960; E. O. Elliott, ibid. 42, 1963). Each
/// ordered pair of nodes starts in the good state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BurstLoss {
    /// Probability, per message, of changing from good to bad.
    pub good_to_bad: Probability,
    /// Probability, per message, of changing from bad to good.
    pub bad_to_good: Probability,
    /// Loss probability in the good state.
    pub loss_good: Probability,
    /// Loss probability in the bad state.
    pub loss_bad: Probability,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Corruption {
    /// Probability that a message is corrupted in transit.
    pub probability: Probability,
    /// Probability that the checksum misses the corruption, in which case the receiver gets a forged message
    /// ([`crate::Message::forge`]). A message whose corruption is detected is dropped on arrival.
    pub undetected: Probability,
}

impl fmt::Display for Degradation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let arrow = if self.both_ways { "--" } else { "->" };
        write!(f, "degrade {} {arrow} {}{}", super::format_set(&self.from, f), super::format_set(&self.to, f), self.effects())
    }
}

impl Degradation {
    /// Whether every message still arrives, unchanged and as soon as usual.
    pub(crate) fn only_duplicates(&self) -> bool {
        let Degradation { delay, loss, bursts, reordering, corruption, .. } = self;
        delay.is_none() && loss.is_never() && bursts.is_none() && reordering.is_none() && corruption.is_none()
    }

    /// Describes the effects, such as `, 30.0 ms later, 20.0 % lost`.
    pub fn effects(&self) -> impl fmt::Display {
        Effects(self)
    }
}

struct Effects<'a>(&'a Degradation);

impl fmt::Display for Effects<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Effects(degradation) = self;
        let percent = |probability: Probability| probability.to_f64() * 100.0;
        if let Some(delay) = &degradation.delay {
            write!(f, ", {:.1} ms later", delay.distribution().quantile(0.5) / 1e6)?;
        }
        if !degradation.loss.is_never() {
            write!(f, ", {:.1} % lost", percent(degradation.loss))?;
        }
        if degradation.bursts.is_some() {
            f.write_str(", lost in bursts")?;
        }
        if !degradation.duplication.is_never() {
            write!(f, ", {:.1} % duplicated", percent(degradation.duplication))?;
        }
        if let Some(reordering) = &degradation.reordering {
            write!(f, ", {:.1} % reordered", percent(reordering.probability))?;
        }
        if let Some(corruption) = &degradation.corruption {
            write!(f, ", {:.1} % corrupted", percent(corruption.probability))?;
        }
        Ok(())
    }
}
