//! The orders of delivery that a broadcast can promise, and the names of their checks.

use crate::jobs::check_info::CheckInfo;
use quorate_check::order::{Property, Scope};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DeliveryOrder {
    Fifo,
    Causal,
    Total,
}

pub(crate) const CHECKS: &[CheckInfo] = &[
    CheckInfo::new("fifo-order", "a node delivers a message only after all earlier ones of its sender"),
    CheckInfo::new("causal-order", "a node delivers a message only after all that its sender had broadcast or delivered before"),
    CheckInfo::new("total-order", "any two nodes that both deliver two messages do so in the same order"),
];

impl DeliveryOrder {
    pub const ALL: [DeliveryOrder; 3] = [DeliveryOrder::Fifo, DeliveryOrder::Causal, DeliveryOrder::Total];

    pub fn check(self) -> &'static str {
        CHECKS[self as usize].name
    }

    pub fn adjective(self) -> &'static str {
        ["FIFO", "causal", "total"][self as usize]
    }

    pub(crate) fn property(self) -> Property {
        [Property::Fifo, Property::Causal, Property::TotalOrder][self as usize](Scope::All)
    }
}
