//! [`Setup`] is exhaustive, so its [`Network`] carries the [`Settings`] until a driver converts it to a [`RunDescription`].

use crate::description::RunDescription;
use crate::network::LinkTables;
use crate::setup::{Network, Settings, Setup};
use std::sync::Arc;

/// Declares both conversions, given the fields that the types share.
macro_rules! convert_fields {
    ($($field:ident)*) => {
        impl From<&Setup> for RunDescription {
            fn from(setup: &Setup) -> RunDescription {
                let Setup { mut network, $($field),* } = setup.clone();
                let settings = std::mem::take(&mut network.prepared.settings);
                RunDescription { network, settings,  has_bold_lies: false, is_quiescent: false, storm_queue_max: None, timer_storm_limits: None, $($field),* }
            }
        }

        impl From<RunDescription> for Setup {
            fn from(mut run: RunDescription) -> Setup {
                run.network.prepared.settings = run.settings;
                Setup { network: run.network, $($field: run.$field),* }
            }
        }
    };
}
convert_fields!(seed nodes clients populations duration until ties hosts disks clocks faults script records round verify);

/// The type of [`Network::prepared`]: the only part of a [`Setup`] with private fields, and so the only one that can grow.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct SetupExtension {
    /// Takes the settings across the released signatures. Only this file reads the field.
    settings: Arc<Settings>,
    pub(crate) link_tables: LinkTables,
}

impl Network {
    pub fn settings(&self) -> &Settings {
        &self.prepared.settings
    }

    #[doc(hidden)]
    pub fn settings_mut(&mut self) -> &mut Settings {
        Arc::make_mut(&mut self.prepared.settings)
    }

    #[must_use]
    pub fn with_settings(mut self, settings: Settings) -> Network {
        self.prepared.settings = Arc::new(settings);
        self
    }
}
