//! Ansible configuration settings that affect template output.

use crate::locks::{read, write};
use crate::python::datetime::{MICROS_PER_SECOND, strftime};
use protocol::name_service::{self, Key};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Mutex, RwLock};

/// The process-wide template settings.
#[derive(Debug, Clone, Default)]
pub struct TemplateSettings {
    /// `allow_broken_conditionals`: if true, conditions may evaluate to non-boolean values.
    pub broken_conditions: bool,
    /// `ansible_managed`: the format of that variable, with `{file}`, `{host}`, `{uid}` and
    /// `strftime` directives.
    pub managed: Option<String>,
}

static SETTINGS: RwLock<TemplateSettings> =
    RwLock::new(TemplateSettings { broken_conditions: false, managed: None });

/// Sets the process-wide template settings.
pub fn configure(settings: TemplateSettings) {
    *write(&SETTINGS) = settings;
}

/// Returns true if conditions may evaluate to non-boolean values.
pub(crate) fn allows_broken_conditions() -> bool {
    crate::core_version::is_before_2_19() || read(&SETTINGS).broken_conditions
}

/// Returns the value of `ansible_managed` for a template. `name` is the name given in the task, and
/// `path` is the resolved path.
pub fn ansible_managed(name: &str, path: &Path) -> String {
    let Some(text) = read(&SETTINGS).managed.clone() else { return "Ansible managed".to_owned() };
    use std::os::unix::fs::MetadataExt;
    let metadata = path.metadata().ok();
    let owner = metadata.as_ref().map(MetadataExt::uid).unwrap_or_default();
    let host = rustix::system::uname().nodename().to_string_lossy().into_owned();
    let text =
        text.replace("{file}", name).replace("{host}", &host).replace("{uid}", &user_name(owner));
    if !text.contains('%') {
        return text;
    }
    let mtime = metadata.map(|metadata| metadata.mtime()).unwrap_or_default();
    strftime::format_local_time(i128::from(mtime) * MICROS_PER_SECOND, &text)
}

/// Returns the name of a user, or the numeric uid if there is no such user.
pub fn user_name(uid: u32) -> String {
    // Every template asks for its owner, and a directory lookup starts a program.
    static NAMES: Mutex<BTreeMap<u32, String>> = Mutex::new(BTreeMap::new());
    let look_up =
        || name_service::user(Key::Id(uid)).map_or_else(|| uid.to_string(), |user| user.name);
    crate::locks::lock(&NAMES).entry(uid).or_insert_with(look_up).clone()
}
