//! What `plan` predicts, prints and saves.

mod barriers;
mod checkmode;
mod covers;
mod legible;
mod order;
mod prediction;
mod refusals;
mod reviewed;
mod saved_plans;
mod target;
mod waves;
