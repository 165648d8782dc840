//! Kernel settings: parameters and the hostname.

use crate::{Command, Host, Output};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::ModuleError;
use protocol::value::Value;

impl Host {
    /// Sets a kernel parameter with `sysctl -w` and returns the output; `None` in a plan. With
    /// `record`, records the change from `before`.
    pub fn set_sysctl(
        &mut self,
        name: &str,
        before: &str,
        value: &str,
        record: bool,
    ) -> Result<Option<Output>, ModuleError> {
        const KIND: &str = Kind::Parameter.name();
        if self.planned_state(KIND, name).is_some_and(|v| v == Value::str(value)) {
            return Ok(None);
        }
        if record {
            self.record_change(
                Change::new(Action::Update, Kind::Parameter, name).field("value", before, value),
            );
        }
        if !self.is_live() {
            self.overlay().set_state(KIND, name, Value::str(value));
        }
        self.before_parameter_change(name);
        self.run_mutating(&Command::new([
            "sysctl".to_string(),
            "-w".into(),
            format!("{name}={value}"),
        ]))
    }

    /// Sets the kernel's hostname if it differs.
    pub fn converge_hostname(&mut self, name: &str) -> Result<(), ModuleError> {
        const KIND: &str = Kind::Hostname.name();
        let kernel = || rustix::system::uname().nodename().to_string_lossy().into_owned();
        let current = self.planned_state(KIND, "").map_or_else(kernel, |v| v.to_string());
        if current == name {
            return Ok(());
        }
        self.record_change(
            Change::new(Action::Update, Kind::Hostname, name).field("name", current, name),
        );
        if !self.is_live() {
            self.overlay().set_state(KIND, "", Value::str(name));
            return Ok(());
        }
        self.require_approval()?;
        rustix::system::sethostname(name.as_bytes())
            .map_err(|e| ModuleError::failed(format!("cannot set the hostname to {name}: {e}")))
    }
}
