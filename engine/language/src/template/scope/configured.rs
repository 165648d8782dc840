//! Settings of Ansible's configuration that change what templates say.

use crate::locks::{read, write};
use crate::python::datetime::{MICROS_PER_SECOND, strftime};
use std::path::Path;
use std::sync::RwLock;

/// The settings. They hold for the whole program.
#[derive(Debug, Clone, Default)]
pub struct Configured {
    /// `allow_broken_conditionals`: conditions may be something else than true or false.
    pub broken_conditions: bool,
    /// `ansible_managed`: the text of that variable, with `{file}`, `{host}`, `{uid}` and the signs of `strftime`.
    pub managed: Option<String>,
}

static CONFIGURED: RwLock<Configured> = RwLock::new(Configured { broken_conditions: false, managed: None });

/// Sets what the configuration says.
pub fn configure(settings: Configured) {
    *write(&CONFIGURED) = settings;
}

/// Returns true if conditions may be something else than true or false.
pub(crate) fn allows_broken_conditions() -> bool {
    read(&CONFIGURED).broken_conditions
}

/// Returns the value of `ansible_managed` for a template: `name` is what the task calls it, `path` where it lies.
pub fn managed(name: &str, path: &Path) -> String {
    let Some(text) = read(&CONFIGURED).managed.clone() else { return "Ansible managed".to_owned() };
    use std::os::unix::fs::MetadataExt;
    let about = path.metadata().ok();
    let owner = about.as_ref().map(MetadataExt::uid).unwrap_or_default();
    let host = rustix::system::uname().nodename().to_string_lossy().into_owned();
    let text = text.replace("{file}", name).replace("{host}", &host).replace("{uid}", &user_name(owner));
    if !text.contains('%') {
        return text;
    }
    let changed = about.map(|about| about.mtime()).unwrap_or_default();
    strftime::local(i128::from(changed) * MICROS_PER_SECOND, &text)
}

/// Returns the name of a user of this machine, or the number if there is none.
fn user_name(uid: u32) -> String {
    let accounts = std::fs::read_to_string("/etc/passwd").unwrap_or_default();
    let named = accounts.lines().find(|line| line.split(':').nth(2) == Some(&uid.to_string()));
    named.and_then(|line| line.split(':').next()).map_or_else(|| uid.to_string(), str::to_owned)
}
