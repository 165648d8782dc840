//! What `plan` predicts, prints and saves.

mod barriers;
mod checkmode;
mod comment;
mod covers;
mod diff;
mod legible;
mod order;
mod prediction;
mod python_modules;
mod refusals;
mod reviewed;
mod rules;
mod saved_plans;
mod target;
mod waves;
