//! Lists packages and repositories for the `list` argument of the `dnf` module.

use super::{DnfOptions, dnf_command, lacks_fresh_cache};
use crate::packages::{PackageManager, Packages};
use protocol::outcome::ModuleError;
use protocol::value::Value;

impl Packages<'_> {
    /// Lists the packages or repositories for the `dnf` module's `list` argument, in the format of
    /// its results.
    pub fn list_dnf(
        &mut self,
        manager: PackageManager,
        selector: &str,
        options: &DnfOptions,
    ) -> Result<Vec<Value>, ModuleError> {
        const FIELDS: [&str; 6] = ["name", "epoch", "version", "release", "arch", "repoid"];
        let to_strings =
            |words: &[&str]| words.iter().map(|word| (*word).to_string()).collect::<Vec<_>>();
        if matches!(selector, "repos" | "repositories") {
            let names = self.dnf_repositories(manager, "--enabled", options)?;
            return Ok(names
                .iter()
                .map(|name| {
                    Value::map([("repoid", Value::str(name)), ("state", Value::str("enabled"))])
                })
                .collect());
        }
        let mut lines: Vec<String> = Vec::new();
        if !matches!(selector, "available" | "updates" | "upgrades") {
            let format = "%{NAME}|%{EPOCHNUM}|%{VERSION}|%{RELEASE}|%{ARCH}|@System\\n";
            let args: Vec<&str> = ["-qa", "--qf", format]
                .into_iter()
                .chain((selector != "installed").then_some(selector))
                .collect();
            let text = self.query_rpm(&args, options)?.stdout_text();
            let mut found: Vec<String> = text
                .lines()
                .filter(|line| !line.starts_with("gpg-pubkey|"))
                .map(str::to_owned)
                .collect();
            found.sort();
            lines.append(&mut found);
        }
        if selector != "installed" {
            let format =
                format!("--qf={}\\n", FIELDS.map(|field| format!("%{{{field}}}")).join("|"));
            let args = match selector {
                "available" => to_strings(&[&format, "--available"]),
                "updates" | "upgrades" => to_strings(&[&format, "--upgrades"]),
                name => to_strings(&[&format, "--available", "--", name]),
            };
            let output = self.run_dnf_query(manager, |extra_args| {
                dnf_command(manager, "repoquery", &args, options, &[&["-q"], extra_args].concat())
            })?;
            if !self.host.is_live() && lacks_fresh_cache(&output.stderr_text()) {
                return Err(ModuleError::Unknown(
                    "the available packages, because the repository metadata is missing or outdated".into(),
                ));
            }
            lines.extend(
                output
                    .require_success(&format!("{} cannot list packages", manager.name()))?
                    .stdout_text()
                    .lines()
                    .map(str::to_owned),
            );
        }
        let package = |line: &String| {
            let values: Vec<&str> = line.split('|').collect();
            let [name, epoch, version, release, arch, repository] = values[..] else { return None };
            let nevra = Value::from(format!("{epoch}:{name}-{version}-{release}.{arch}"));
            let state = if repository == "@System" { "installed" } else { "available" };
            let fields = ["name", "epoch", "version", "release", "arch", "repo"]
                .into_iter()
                .zip(values.iter().copied().map(Value::str));
            Some(Value::map(fields.chain([
                ("envra", nevra.clone()),
                ("nevra", nevra),
                ("yumstate", Value::str(state)),
            ])))
        };
        Ok(lines.iter().filter_map(package).collect())
    }
}
