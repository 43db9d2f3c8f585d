//! Finds the fault model of a protocol with given options. The registry does not list it, but the nemesis's preset injects exactly
//! the faults that it allows.

use quorate_engine::fault::Fault;
use quorate_engine::nemesis::{FaultClass, ReactiveNemesis};
use quorate_engine::setup::Setup;
use quorate_scenario::plan::Plan;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// The faults that the generator may inject.
#[derive(Clone)]
pub(super) struct Tolerance {
    pub(super) classes: Vec<FaultClass>,
    pub(super) liar_count: u64,
    /// Whether that includes the faults of no class, such as lost disks.
    pub(super) is_unlimited: bool,
}

impl Tolerance {
    pub(super) fn unlimited(plan: &Plan) -> Tolerance {
        let classes = FaultClass::NAMES.iter().map(|(_, class)| *class).collect();
        Tolerance { classes, liar_count: plan.nodes.into(), is_unlimited: true }
    }

    /// `nemesis` has the preset and nothing else. The plan has no faults.
    pub(super) fn of(plan: &Plan, nemesis: &ReactiveNemesis) -> Tolerance {
        let mut tolerance = Tolerance { classes: Vec::new(), liar_count: 0, is_unlimited: false };
        for (_, class) in FaultClass::NAMES {
            // A seed may draw no timed pattern, but it always has the liars.
            let seed_count = if *class == FaultClass::Byzantine { 1 } else { 4 };
            let Some(fault) = (1..=seed_count).find_map(|seed| first_fault(plan, nemesis, *class, seed)) else { continue };
            tolerance.classes.push(*class);
            if let Fault::Byzantine(nodes, _) = fault {
                tolerance.liar_count = nodes.len();
            }
        }
        tolerance
    }

    pub(super) fn has(&self, class: FaultClass) -> bool {
        self.classes.contains(&class)
    }
}

/// The first fault that the preset plans for a run of 1 ns, if it may use only this class.
fn first_fault(plan: &Plan, nemesis: &ReactiveNemesis, class: FaultClass, seed: u64) -> Option<Fault> {
    let (mut setup, mut nemesis) = (Setup { duration: 1, ..plan.setup(seed) }, nemesis.clone());
    nemesis.preset.as_mut()?.without =
        FaultClass::NAMES.iter().map(|(_, other)| *other).filter(|other| *other != class).collect();
    setup.settings.nemesis = Some(nemesis);
    // The run of the scenario will report a panic.
    let report = catch_unwind(AssertUnwindSafe(|| (plan.protocol.run)(&plan.job(&setup, &plan.options)))).ok()?.ok()?;
    report.outcome.strikes.into_iter().next().map(|record| record.planned.fault)
}
