//! The Ansible-compatible commands and their output settings.

mod ansible_commands;
mod callbacks;
mod completion;
mod documentation;
mod everyday_jobs;
mod output_settings;
mod pulling;
mod switching;
mod terraform;
mod vars_plugins;
