//! The events (*facts*) that the ledger node reports, and a monitor that checks that no payment is charged twice.

use super::message::Charge;
use super::node::PaymentNode;
use super::options::Options;
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// The ledger node wrote a charge to disk.
    #[story("charged {amount} to account {account} for {payment_id}")]
    Charged(Charge),
    /// The ledger node recognised a duplicate payment by its id and did not charge it.
    #[fact("turned-away")]
    #[story("recognised a duplicate of {0}")]
    Duplicate(OpId),
    /// The ledger node loaded the ledger from disk and started to serve requests.
    #[fact("opened", becomes_leader)]
    #[story("loaded the ledger from disk")]
    Recovered(Vec<Charge>),
}

#[derive(Clone, Copy, Checks)]
#[checks(of = PaymentNode)]
pub enum Rule {
    /// No payment is charged more than once, however often it is delivered.
    #[check(monitor, facts = [Fact::Charged])]
    ChargedOnce,
    /// At the end every acknowledged payment is in the ledger, and every charge belongs to a requested payment.
    #[check(report, facts = [Fact::Charged])]
    PaidIsCharged,
    #[check(durable_state = super::actions::OnDisk)]
    DurablePromises,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct ChargeMonitor {
    /// How often each payment has been charged, by payment id.
    charge_counts: ChunkMap<OpId, u32>,
    /// The number of duplicate deliveries that the ledger recognised and did not charge.
    pub(super) duplicate_count: u64,
}

impl ChargeMonitor {
    /// Counts a charge, and reports a violation if the payment was already charged.
    fn count_charge(&mut self, charge: &Charge) -> Result<(), PropertyViolation> {
        let charge_count = self.charge_counts.entry(charge.payment_id).or_default();
        *charge_count += 1;
        if *charge_count < 2 {
            return Ok(());
        }
        let Charge { payment_id, account, amount, .. } = charge;
        let evidence = format!("payment {} (amount {amount}, account {account}) was charged {charge_count} times", payment_id.0);
        Err(Rule::ChargedOnce.violated(evidence))
    }
}

impl Monitor<PaymentNode> for ChargeMonitor {
    fn fact(&mut self, _: &Options, _: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        match fact {
            Fact::Charged(charge) => self.count_charge(charge)?,
            Fact::Duplicate(_) => self.duplicate_count += 1,
            // Recount from the recovered ledger, because a crash may have prevented a durable charge from being reported.
            Fact::Recovered(charges) => {
                self.charge_counts.clear();
                charges.iter().try_for_each(|charge| self.count_charge(charge))?;
            }
        }
        Ok(())
    }
}
