//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

mod methods;

pub use crate::CONTENT_NOT_RECORDED as ONLY_ITS_PLAYBOOK;
pub use crate::accounts::lookup as names;
pub use crate::clients::docker::{self, build_context as context};
pub use crate::clients::{http as web, zookeeper};
pub use crate::files::attributes::described as attributes;
pub use crate::files::edit::{crontabs, temporary, whole_file as edit};
pub use crate::formats::digest;
pub use crate::processes::{background as jobs, prompts as dialogue, shell_words as words, wait};
pub use crate::services::{init_scripts as init, systemd as units};
pub use crate::system::{kernel, mounts, settings};
pub use protocol::messages::RollbackState as Guarded;

pub(crate) mod large_content {
    pub use crate::large_content::LargeContent as Bulk;
    pub use crate::large_content::MAX_IN_MEMORY_BYTES as HELD;
}

pub(crate) mod processes_effects {
    pub use crate::processes::effects::CommandEffects as Left;
    pub use crate::processes::effects::predict_for_command as left_by;
    pub use crate::processes::effects::predict_for_task as left_by_task;
}

pub(crate) mod clients_docker_rehearsal {
    pub use crate::clients::docker::rehearsal::InterceptedRequest as Wish;
}

pub(crate) mod clients_http {
    pub use crate::clients::http::HttpError as Trouble;
    pub use crate::clients::http::matches_no_proxy as spares;
    pub use crate::clients::http::may_forward_credentials as same_place;
    pub use crate::clients::http::tls_handshake as secured;
}

pub(crate) mod command {
    pub use crate::command::MAX_OUTPUT_BYTES as KEPT;
}

pub(crate) mod files_content_wanted {
    pub use crate::files::content::wanted::MAX_DISPLAYED_BYTES as SHOWN;
    pub use crate::files::content::wanted::describe_by_digest as told_by_digest;
}

pub(crate) mod files_edit_lines {
    pub use crate::files::edit::lines::with_argument_name as blamed;
    pub use crate::files::edit::lines::without_final_newlines as unended;
}

pub(crate) mod files_encoding {
    pub use crate::files::encoding::EncodingError as Trouble;
    pub use crate::files::encoding::encoding_failure as misread;
}

pub(crate) mod firewall {
    pub use crate::firewall::OpenPorts as Opening;
}

pub(crate) mod firewall_published {
    pub use crate::firewall::published::PUBLISHED_PORT_HINT as WHO_DECIDES;
}

pub(crate) mod formats_digest {
    pub use crate::formats::digest::ContentHasher as Naming;
}

pub(crate) mod formats_xml_tree {
    pub use crate::formats::xml::tree::ParseOptions as Reading;
}

pub(crate) mod processes_wait {
    pub use crate::processes::wait::Polling as Patience;
}

pub(crate) mod rollback {
    pub use crate::rollback::check_timer as look;
    pub use crate::rollback::restart_timer as count_anew;
}

pub(crate) mod rollback_access {
    pub use crate::rollback::access::expect_heartbeats as expect;
    pub use crate::rollback::access::handle_lost_session as left;
    pub use crate::rollback::access::may_affect_logins as may_decide;
    pub use crate::rollback::access::open_ssh_port as let_in;
    pub use crate::rollback::access::predicted_lockout as would_shut;
    pub use crate::rollback::access::record_heartbeat as hear;
    pub use crate::rollback::access::roll_back as put_back;
    pub use crate::rollback::access::settle_earlier_rollbacks as come_in;
}

pub(crate) mod state_files_applied_plans {
    pub use crate::state_files::applied_plans::claim_plan as use_up;
}

pub(crate) mod state_files_run_lock {
    pub use crate::state_files::run_lock::record_heartbeat as hear;
}

pub(crate) mod test_support {
    pub use crate::test_support::SeededRandom as Chance;
    pub use crate::test_support::TestContent as Stock;
}

pub(crate) mod system_mount_table {
    pub use crate::system::mount_table::is_same_file as is_one;
}

pub(crate) mod processes_background {
    pub use crate::processes::background::is_valid_job_id as is_name;
}

pub(crate) mod state_files_leftovers {
    pub use crate::state_files::leftovers::remove_tracking_directory as leave;
}
