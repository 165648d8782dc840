//! What `plan` predicts, prints and saves.

mod barriers;
mod checkmode;
mod comment;
mod covers;
mod diff;
mod legible;
mod order;
mod prediction;
mod refusals;
mod reviewed;
mod rules;
mod saved_plans;
mod target;
mod waves;
