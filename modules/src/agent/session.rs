//! Gives root's agent the environment, umask and limits that a new `become` session would have.
//!
//! This agent cannot simply restart, because it holds the host's lock and guards against lockouts.

use super::{Event, announcement};
use protocol::wire::{FromAgent, Session, ToAgent};
use rustix::process::{Resource, Rlimit, setrlimit};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::os::unix::fs::MetadataExt;
use std::sync::mpsc::{Receiver, Sender};

/// The files, and directories of files, from which PAM and the become programs set up a session.
const SETTINGS: [&str; 10] = [
    "/etc/default/locale",
    "/etc/doas.conf",
    "/etc/environment",
    "/etc/login.defs",
    "/etc/pam.d",
    "/etc/security/limits.conf",
    "/etc/security/limits.d",
    "/etc/security/pam_env.conf",
    "/etc/sudoers",
    "/etc/sudoers.d",
];

/// The rows of `/proc/PID/limits`.
const LIMITS: &[(&str, Resource)] = &[
    ("Max cpu time", Resource::Cpu),
    ("Max file size", Resource::Fsize),
    ("Max data size", Resource::Data),
    ("Max stack size", Resource::Stack),
    ("Max core file size", Resource::Core),
    ("Max processes", Resource::Nproc),
    ("Max open files", Resource::Nofile),
    ("Max locked memory", Resource::Memlock),
    ("Max address space", Resource::As),
    #[cfg(target_os = "linux")]
    ("Max pending signals", Resource::Sigpending),
    #[cfg(target_os = "linux")]
    ("Max msgqueue size", Resource::Msgqueue),
    #[cfg(target_os = "linux")]
    ("Max nice priority", Resource::Nice),
    #[cfg(target_os = "linux")]
    ("Max realtime priority", Resource::Rtprio),
];

#[derive(Default, Serialize, Deserialize)]
pub(super) struct RenewedSession {
    /// `None` while the agent's own session is current.
    pub(super) session: Option<Box<Session>>,
    settings_stamp: Option<u64>,
    /// True if the settings may have changed in another way than through this process.
    pub(super) needs_check: bool,
}

impl RenewedSession {
    /// Asks the controller for a new session if its settings have changed. Other messages that
    /// arrive in the meantime are added to `waiting`.
    pub(super) fn renew(
        &mut self,
        events: &Sender<Event>,
        jobs: &Receiver<ToAgent>,
        waiting: &mut VecDeque<ToAgent>,
    ) {
        if !self.have_settings_changed()
            || events.send(Event::send(FromAgent::NeedSession)).is_err()
        {
            return;
        }
        for message in jobs {
            match message {
                ToAgent::Session(Some(session)) => {
                    set_limits(&session.limits);
                    self.session = Some(session);
                    return;
                }
                ToAgent::Session(None) => return,
                other => waiting.push_back(other),
            }
        }
    }

    fn have_settings_changed(&mut self) -> bool {
        let may_differ = announcement::take_has_changed() | std::mem::take(&mut self.needs_check);
        if !may_differ && self.settings_stamp.is_some() {
            return false;
        }
        let stamp = settings_stamp();
        self.settings_stamp.replace(stamp).is_some_and(|previous| previous != stamp)
    }
}

#[expect(clippy::disallowed_methods, reason = "a session reads real files, not planned ones")]
fn settings_stamp() -> u64 {
    let mut hasher = DefaultHasher::new();
    for path in SETTINGS {
        let entries = fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.path());
        for file in entries.chain([path.into()]).flat_map(fs::metadata) {
            (file.ino(), file.size(), file.ctime(), file.ctime_nsec()).hash(&mut hasher);
        }
    }
    hasher.finish()
}

fn set_limits(table: &str) {
    for (name, resource) in LIMITS {
        let Some(row) = table.lines().find_map(|line| line.strip_prefix(name)) else { continue };
        // `None` stands for "unlimited".
        let mut values = row.split_whitespace().map(|value| value.parse().ok());
        if let (Some(current), Some(maximum)) = (values.next(), values.next())
            && let Err(error) = setrlimit(*resource, Rlimit { current, maximum })
        {
            tracing::debug!(limit = name, %error, "cannot take over a limit of the new session");
        }
    }
}
