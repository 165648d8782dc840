//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

mod http_error;
// Only Clippy warns, so that other programs that deny warnings still build.
#[cfg_attr(clippy, deprecated)]
mod methods;
pub(crate) mod possible_effects;
pub(crate) mod requests;

pub use crate::accounts::lookup as names;
pub use crate::clients::docker::{self, build_context as context};
pub use crate::clients::{http as web, zookeeper};
pub use crate::files::attributes::path_info as attributes;
pub use crate::files::edit::{crontabs, temporary, whole_file as edit};
pub use crate::processes::{background as jobs, prompts as dialogue, shell_words as words, wait};
pub use crate::services::{init_scripts as init, systemd as units};
pub use crate::system::{kernel, mounts, settings};
pub use crate::{
    AccountResolver as Names, BlobSource as Blobs, CONTENT_NOT_RECORDED as ONLY_ITS_PLAYBOOK,
    CivilTime as Moment, load_or_create_key as own_key, root_filesystem_id as tree,
};
pub use ::formats::digest;
pub use protocol::messages::RollbackState as Guarded;

/// Data formats used on hosts.
pub mod formats {
    pub use ::formats::{
        authorized_keys, calendar, command_line, digest, ini, openpgp, percent, python_regex,
        shell, xml,
    };

    /// Parses the user and group files, passwd(5) and group(5).
    pub mod passwd {
        pub use protocol::unstable::name_service::{
            GroupEntry, PasswdEntry, parse_group, parse_passwd,
        };
    }

    /// Has no public items.
    pub mod path_serialization {}
}

pub(crate) mod large_content {
    pub use crate::large_content::{
        LargeContent as Bulk, LargeContentWriter as Gathering, MAX_IN_MEMORY_BYTES as HELD,
    };
}

pub(crate) mod processes_effects {
    pub use crate::processes::effects::{
        CommandEffects as Left, predict_for_command as left_by, predict_for_task as left_by_task,
    };
}

pub(crate) mod clients_docker_rehearsal {
    pub use crate::clients::docker::dry_run::InterceptedRequest as Wish;
}

pub(crate) mod clients_http {
    pub use crate::clients::http::{
        ConnectionPool as Connections, HttpError as Trouble, RedirectPolicy as Redirects,
        join_url as joined, matches_no_proxy as spares, may_forward_credentials as same_place,
        send_request as ask, tls_handshake as secured, url_credentials as login_in,
        without_credentials as without_password,
    };
}

pub(crate) mod command {
    pub use crate::command::{
        ChildProcesses as Children, MAX_OUTPUT_BYTES as KEPT, split_words as words,
        systemd_scope as scope,
    };
}

pub(crate) mod files_content_wanted {
    pub use crate::files::content::desired::{
        DesiredContent as Written, MAX_DISPLAYED_BYTES as SHOWN,
        describe_by_digest as told_by_digest, display_content as shown_bytes,
        display_digest as shown_digest, display_path as shown_path,
        is_displayed_digest as is_shown_digest, parse_displayed_digest as parse_shown_digest,
    };
}

pub(crate) mod files_edit_lines {
    pub use crate::files::edit::lines::{
        detect_line_ending as end_of, invalid_value_error as refused,
        require_single_field as field, require_single_line as one, require_single_word as word,
        strip_line_ending as bare, with_argument_name as blamed, without_final_newlines as unended,
    };
}

pub(crate) mod files_encoding {
    pub use crate::files::encoding::{
        EncodingError as Trouble, decode_lossless as lossless, display_if_text as readable,
        encode_to_lossless_text as among, encoding_failure as misread,
        escape_for_display as legible, to_raw_bytes as restored,
    };
}

pub(crate) mod firewall {
    pub use crate::firewall::{OpenPorts as Opening, PortState as State};
}

pub(crate) mod firewall_published {
    pub use crate::firewall::published::PUBLISHED_PORT_HINT as WHO_DECIDES;
}

pub(crate) mod processes_wait {
    pub use crate::processes::wait::PollSettings as Patience;
}

pub(crate) mod rollback {
    pub use crate::rollback::{
        check_timer as look, remove_finished_timers as clean_up, restart_timer as count_anew,
    };
}

pub(crate) mod rollback_access {
    pub use crate::rollback::access::{
        LockoutTracker as Access, expect_heartbeats as expect, handle_lost_session as left,
        may_affect_logins as may_decide, open_ssh_port as let_in, predicted_lockout as would_shut,
        record_heartbeat as hear, resolve_pending_rollbacks as come_in, roll_back as put_back,
    };
}

pub(crate) mod state_files_applied_plans {
    pub use crate::state_files::applied_plans::{
        claim_plan as use_up, mark_fully_applied as finish,
    };
}

pub(crate) mod state_files_run_lock {
    pub use crate::state_files::run_lock::{
        acquire as take, bind_liveness_socket as show, disable_heartbeat_timeout as finish,
        record_heartbeat as hear,
    };
}

pub(crate) mod test_support {
    pub use crate::test_support::{
        ARMORED_KEY as ARMORED, SeededRandom as Chance, TestContent as Stock,
    };
}

pub(crate) mod system_mount_table {
    pub use crate::system::mount_table::is_same_file as is_one;
}

pub(crate) mod processes_background {
    pub use crate::processes::background::{
        ASYNC_WRAPPER_MODULE as STARTER, BundledContent as Content, DEFAULT_ASYNC_DIR as FOLDER,
        JobStatus as Progress, is_valid_job_id as is_name,
    };
}

pub(crate) mod state_files_leftovers {
    pub use crate::state_files::leftovers::{
        enable_tracking as watch, remove_stale as clear, remove_tracking_directory as leave,
    };
}

pub(crate) mod accounts_lookup {
    pub use crate::accounts::lookup::AccountResolver as Names;
}

pub(crate) mod accounts {
    pub use crate::accounts::{DesiredKeyPair as KeyPair, SshKeyInfo as KeyFound};
}

pub(crate) mod clients_docker {
    pub use crate::clients::docker::{
        DockerRequest as Call, DockerResponse as Answer, demultiplex_output as streams,
        dry_run as rehearsal, url_encode as escaped,
    };
}

pub(crate) mod facts {
    pub use crate::facts::{
        FactSelection as Choice, INTERPRETER_FACT as DISCOVERED, mount_facts as mounted,
    };
}

pub(crate) mod files_attributes {
    pub use crate::files::attributes::path_info as described;
}

pub(crate) mod files_attributes_flags {
    pub use crate::files::attributes::flags::{ChattrFlags as Flags, letters_to_names as names};
}

pub(crate) mod files_content {
    pub use crate::files::content::{desired as wanted, stamp as fingerprint};
}

pub(crate) mod files_edit_temporary {
    pub use crate::files::edit::temporary::{
        dump_to_directory_script as into_folder, dump_to_file_script as into_file,
    };
}

pub(crate) mod files_edit_whole_file {
    pub use crate::files::edit::whole_file::normalise_path as normal;
}

pub(crate) mod files {
    pub use crate::files::{
        AssumptionLog as Guesses, ChattrFlags as Flags, DesiredPath as Desired, FileStamp as Stamp,
        display_path as shown_path,
    };
}

pub(crate) mod overlay {
    pub use crate::overlay::{
        AssumedAttributes as Supposed, assumptions as guesses, creators as makers,
    };
}

pub(crate) mod packages {
    pub use crate::packages::{
        PackageManager as Manager, PackageManagerCli as Program, PackageState as Wanted,
        PackageStep as Step, RetryPolicy as Retries, SELECTION_KIND as SELECTION,
        UNREVIEWED_PACKAGES_KEY as UNREVIEWED, UpgradeMode as Upgrade,
    };
}

pub(crate) mod processes_environment {
    pub use crate::processes::environment::{
        CivilTime as Moment, PrivateDirectory as PrivateFolder, civil_from_days as civil,
    };
}

pub(crate) mod processes_external_program {
    pub use crate::processes::external_program::ExternalModule as Program;
}

pub(crate) mod processes_prompts {
    pub use crate::processes::prompts::{
        InteractiveResult as Ended, InteractiveSettings as Dialogue, Prompt as Question,
    };
}

pub(crate) mod processes {
    pub use crate::processes::{CivilTime as Moment, civil_from_days as civil};
}

pub(crate) mod replacement {
    pub use crate::replacement::{
        HostHandover as HostMemory, read_inherited_state as inherited,
        replace_process as replace_with,
    };
}

pub(crate) mod services_init_scripts {
    pub use crate::services::init_scripts::{DesiredService as Service, InitSystem as Init};
}

pub(crate) mod services_systemd {
    pub use crate::services::systemd::{
        ConvergedUnit as Converged, RunState as Run, full_unit_name as full_name,
    };
}

pub(crate) mod ledger_journal {
    pub use crate::ledger::journal::{
        JournalledResult as Finished, PendingJournalEntry as Beginning, RunJournals as Steps,
        StepEffects as StepTraces, interrupted_runs as broken, load_or_create_key as own_key,
    };
}

pub(crate) mod state_files_pending_handlers {
    pub use crate::state_files::pending_handlers::{
        file_path as place, load as known, remove as settle,
    };
}

pub(crate) mod state {
    pub use crate::state::private_directory as private_folder;
}

pub(crate) mod system_devices {
    pub use crate::system::devices::{
        describe_signatures as described, is_partition_table as is_table,
    };
}

pub(crate) mod system_mounts {
    pub use crate::system::mounts::{ActiveMount as Mounted, FstabEntry as Line};
}

pub(crate) mod system_settings {
    pub use crate::system::settings::ConvergedSetting as Settled;
}

pub(crate) mod files_attributes_path_info {
    pub use crate::files::attributes::path_info::format_mode as mode_text;
}

pub(crate) mod command_systemd_scope {
    pub use crate::command::systemd_scope::mark_as_agent as allow;
}

pub(crate) mod facts_mount_facts {
    pub use crate::facts::mount_facts::{
        size_facts_with_timeout as sizes_within, uuids_by_device as uuids,
    };
}

pub(crate) mod files_content_stamp {
    pub use crate::files::content::stamp::FileStamp as Stamp;
}

pub(crate) mod overlay_assumptions {
    pub use crate::overlay::assumptions::AssumptionLog as Guesses;
}

pub(crate) mod state_files_private_directory {
    pub use crate::state_files::private_directory::PrivateDirectory as PrivateFolder;
}
