//! The Ansible-compatible commands and their output settings.

mod callbacks;
mod called;
mod documentation;
mod output_settings;
mod pulling;
mod terraform;
