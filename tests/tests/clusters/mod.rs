//! Playbooks that deploy clusters on real hosts.

mod chains;
mod cluster;
mod cometbft;
mod engines;
mod ethereum;
mod geth;
mod helm;
mod jubatus;
mod jubatus_client;
mod kubernetes;
mod machine_lifecycle;
mod machines;
mod public_playbooks;
mod quorum;
mod redhat;
mod swarm;
mod vagrant;
mod variables;
