//! Items that the command line needs. They are not part of the public API.

pub use crate::apply::maintenance::projects::Adoptable;
pub use crate::apply::maintenance::test_hosts::TestHosts;
pub use crate::apply::maintenance::work_left::{WorkKind, WorkLeft};
pub use crate::apply::run::allowed_hosts::AllowedHosts;
pub use crate::apply::run::mode::Mode;
pub use crate::apply::run::options::RunOptions;
pub use crate::apply::run::pruning::{PruneDecision, PruneSelection};
pub use crate::apply::run::selection::ROLE_TARGET;
pub use crate::apply::run::{RunParts, has_abandoned_wave, new_run, options_of};
