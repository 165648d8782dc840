//! What `plan` predicts, prints and saves.

mod barriers;
mod calls;
mod checkmode;
mod comment;
mod default_playbook;
mod delegates;
mod diff;
mod escaping;
mod guesses;
mod literal_text;
mod observe;
mod order;
mod prediction;
mod python_modules;
mod redaction;
mod refusals;
mod requests;
mod reviewed;
mod rules;
mod saved_plans;
mod target;
mod unknown_hosts;
mod unknown_includes;
mod url_passwords;
mod waves;
mod withheld;
