//! Code shared by the Homebrew modules, for macOS and Linux.

pub mod cask;
pub mod formula;
pub mod tap;

use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use serde_json::Value as Json;

/// The `brew` executable on a host.
struct Brew {
    program: String,
}

/// The state of a formula or cask, from `brew info`.
struct PackageInfo {
    /// The installed version, if any.
    installed: Option<String>,
    /// The version that would be installed.
    newest: String,
    /// True if a newer version is available.
    outdated: bool,
    /// True if it is linked into Homebrew's prefix.
    linked: bool,
}

/// The desired state of a package.
#[derive(Clone, Copy, PartialEq, Eq)]
enum DesiredState {
    Present,
    Latest,
    Absent,
    Linked,
    Unlinked,
}

impl Brew {
    fn find(path: &str, host: &mut Host) -> Result<Brew, ModuleError> {
        let candidates = path
            .split(':')
            .filter(|dir| !dir.is_empty())
            .map(|dir| format!("{}/brew", dir.trim_end_matches('/')));
        match candidates.chain(["brew".to_owned()]).find(|program| host.has_program(program)) {
            Some(program) => Ok(Brew { program }),
            None => {
                Err(host.missing_program_error("brew", "to install Homebrew, see https://brew.sh"))
            }
        }
    }

    /// Builds a `brew` command for a query, with auto-update turned off.
    fn query_command(&self, arguments: &[&str]) -> Command {
        let mut command = self.command(arguments);
        command.environment.push(("HOMEBREW_NO_AUTO_UPDATE".into(), "1".into()));
        command
    }

    /// Builds a `brew` command with these arguments.
    fn command(&self, arguments: &[&str]) -> Command {
        Command::new([self.program.as_str()].into_iter().chain(arguments.iter().copied()))
    }

    /// Queries `brew info` for a package. Returns `None` if there is no such package. `kind_flag`
    /// is `--cask` or `--formula`.
    fn package_info(
        &self,
        kind_flag: &str,
        name: &str,
        host: &mut Host,
    ) -> Result<Option<PackageInfo>, ModuleError> {
        let output = host.query(&self.query_command(&["info", "--json=v2", kind_flag, name]))?;
        if !output.success() && String::from_utf8_lossy(&output.stderr).contains("No available ") {
            return Ok(None);
        }
        let output =
            output.require_success(&format!("brew cannot show information about {name}"))?;
        let json: Json = serde_json::from_slice(&output.stdout)
            .map_err(|e| ModuleError::failed(format!("brew's output is not valid JSON: {e}")))?;
        let first = |list: &str| json.get(list).and_then(|list| list.get(0)).cloned();
        Ok(match kind_flag {
            "--cask" => first("casks").map(|cask| parse_cask(&cask)),
            _ => first("formulae").map(|formula| parse_formula(&formula)),
        })
    }

    /// Converges one package. `kind_flag` is `--cask` or `--formula`. Returns true if something
    /// changed.
    fn converge(
        &self,
        kind_flag: &str,
        name: &str,
        wanted: DesiredState,
        options: &Options<'_>,
        host: &mut Host,
    ) -> Result<bool, ModuleError> {
        let resource = if kind_flag == "--cask" { "cask" } else { "formula" };
        let planned = host.planned_state(resource, name);
        let info = self.package_info(kind_flag, name, host)?;
        let Some(info) = info else {
            if wanted == DesiredState::Absent {
                return Ok(false);
            }
            let failure = Failure::new(format!("there is no {resource} called {name}"));
            return Err(failure
                .hint(format!("`brew search {name}` finds similar ones; its tap may be missing"))
                .into());
        };
        let is_planned = planned.is_some();
        let before = match planned {
            Some(version) => version,
            None => info.installed.as_deref().map_or(Value::Null, Value::str),
        };
        let exists = before != Value::Null;
        let (verb, action, after) = match wanted {
            DesiredState::Present | DesiredState::Latest if !exists => {
                ("install", Action::Create, Value::str(&info.newest))
            }
            DesiredState::Latest if info.outdated && !is_planned => {
                ("upgrade", Action::Update, Value::str(&info.newest))
            }
            DesiredState::Absent if exists => ("uninstall", Action::Delete, Value::Null),
            DesiredState::Linked | DesiredState::Unlinked => {
                return self.set_linked(name, wanted == DesiredState::Linked, exists, &info, host);
            }
            _ => return Ok(false),
        };
        let verb_options = match verb {
            "install" => options.install,
            "upgrade" => options.upgrade,
            _ => &[],
        };
        let mut arguments = vec![verb, kind_flag];
        arguments.extend(verb_options.iter().map(String::as_str));
        arguments.push(name);
        let command = self.command(&arguments);
        let change = Change::new(action, resource, name).field("version", before, after.clone());
        host.perform_change(change, after, |host| host.run_unrecorded(&[command]))?;
        Ok(true)
    }

    /// Links an installed formula if `wanted` is true, else unlinks it. Returns true if something
    /// changed.
    fn set_linked(
        &self,
        name: &str,
        wanted: bool,
        exists: bool,
        info: &PackageInfo,
        host: &mut Host,
    ) -> Result<bool, ModuleError> {
        if !exists {
            return Err(Failure::new(format!("{name} is not installed"))
                .hint("`state: present` installs it")
                .into());
        }
        let linked = host
            .planned_state("link of the formula", name)
            .map_or(info.linked, |planned| planned.truthy());
        if linked == wanted {
            return Ok(false);
        }
        let command = self.command(&[if wanted { "link" } else { "unlink" }, name]);
        let change =
            Change::new(Action::Update, Kind::FormulaLink, name).field("linked", linked, wanted);
        host.perform_change(change, Value::Bool(wanted), |host| host.run_unrecorded(&[command]))?;
        Ok(true)
    }

    /// Upgrades all outdated packages and returns their names.
    fn upgrade_all(
        &self,
        kind_flag: &str,
        options: &[String],
        host: &mut Host,
    ) -> Result<Vec<String>, ModuleError> {
        let greedy: Vec<&str> = options
            .iter()
            .map(String::as_str)
            .filter(|option| option.starts_with("--greedy"))
            .collect();
        let output = host.query(
            &self.query_command(&[&["outdated", "--json=v2", kind_flag], &greedy[..]].concat()),
        )?;
        let output = output.require_success("brew cannot list the outdated packages")?;
        let json: Json = serde_json::from_slice(&output.stdout)
            .map_err(|e| ModuleError::failed(format!("brew's output is not valid JSON: {e}")))?;
        let (list, resource) =
            if kind_flag == "--cask" { ("casks", "cask") } else { ("formulae", "formula") };
        let text = |json: Option<&Json>| json.and_then(Json::as_str).unwrap_or_default().to_owned();
        let mut names = Vec::new();
        for package in json.get(list).and_then(Json::as_array).into_iter().flatten() {
            let name = text(package.get("name"));
            if package.get("pinned").and_then(Json::as_bool) == Some(true)
                || host.planned_state(resource, &name).is_some()
            {
                continue;
            }
            let installed = text(
                package.get("installed_versions").and_then(|versions| versions.as_array()?.last()),
            );
            let newest = text(package.get("current_version"));
            host.record_change(Change::new(Action::Update, resource, name.as_str()).field(
                "version",
                installed,
                newest.as_str(),
            ));
            host.set_planned_state(resource, &name, Value::str(&newest));
            names.push(name);
        }
        if !names.is_empty() {
            let arguments: Vec<&str> = ["upgrade", kind_flag]
                .into_iter()
                .chain(options.iter().map(String::as_str))
                .collect();
            host.run_unrecorded(&[self.command(&arguments)])?;
        }
        Ok(names)
    }

    /// Runs `brew update`. Does nothing in a plan.
    fn update(&self, host: &mut Host) -> Result<(), ModuleError> {
        host.run_unrecorded(&[self.command(&["update"])])
    }
}

/// Options for `brew`.
struct Options<'a> {
    install: &'a [String],
    upgrade: &'a [String],
}

/// Returns the string at a JSON pointer.
fn string_at(json: &Json, path: &str) -> Option<String> {
    json.pointer(path).and_then(Json::as_str).map(str::to_owned)
}

/// Reads the state of a formula from its entry in `brew info --json=v2`.
fn parse_formula(formula: &Json) -> PackageInfo {
    let last_installed = formula
        .get("installed")
        .and_then(Json::as_array)
        .and_then(|all| all.last())
        .and_then(|last| string_at(last, "/version"));
    let linked = string_at(formula, "/linked_keg");
    // A formula that changed without a new upstream version has a revision.
    let revision = formula.get("revision").and_then(Json::as_u64).filter(|revision| *revision > 0);
    let newest = string_at(formula, "/versions/stable").unwrap_or_else(|| "HEAD".into());
    PackageInfo {
        newest: revision.map_or_else(|| newest.clone(), |revision| format!("{newest}_{revision}")),
        outdated: formula.get("outdated").and_then(Json::as_bool) == Some(true),
        linked: linked.is_some(),
        installed: linked.or(last_installed),
    }
}

/// Reads the state of a cask from its entry in `brew info --json=v2`.
fn parse_cask(cask: &Json) -> PackageInfo {
    PackageInfo {
        installed: string_at(cask, "/installed"),
        newest: string_at(cask, "/version").unwrap_or_default(),
        outdated: cask.get("outdated").and_then(Json::as_bool) == Some(true),
        linked: true,
    }
}

/// Builds the result, which lists the changed and unchanged packages.
fn build_outcome(changed: Vec<String>, unchanged: Vec<String>) -> Outcome {
    let message = format!("{} changed, {} unchanged", changed.len(), unchanged.len());
    Outcome::new()
        .with("msg", message)
        .with("changed_pkgs", changed)
        .with("unchanged_pkgs", unchanged)
}

#[cfg(test)]
pub(super) mod tests {
    /// A mock `brew`. Each package is a file with its installed and available versions, and calls
    /// are logged.
    pub(crate) const BREW: &str = r#"#!/bin/sh
here=$(dirname "$0")
for name; do :; done
file="$here/packages/$name"
case "$1" in
  info)
    [ "$HOMEBREW_NO_AUTO_UPDATE" = 1 ] || exit 9
    [ -e "$file" ] || { echo "Error: No available formula with the name \"$name\"." >&2; exit 1; }
    read -r is newest linked <"$file"
    old=false; [ "$is" = - ] || [ "$is" = "$newest" ] || old=true
    keg=null; [ "$linked" = yes ] && keg="\"$is\""
    one="[{\"version\": \"$is\"}]"; cask="\"$is\""
    [ "$is" = - ] && { one='[]'; cask=null; keg=null; }
    echo "{\"formulae\": [{\"versions\": {\"stable\": \"$newest\"}, \"revision\": 0, \"installed\": $one, \"linked_keg\": $keg, \"outdated\": $old}],
           \"casks\": [{\"version\": \"$newest\", \"installed\": $cask, \"outdated\": $old}]}"
    exit ;;
  outdated)
    found=; for file in "$here"/packages/*; do
      read -r is newest linked <"$file"
      [ "$is" = - ] || [ "$is" = "$newest" ] ||
        found="$found${found:+,}{\"name\": \"${file##*/}\", \"installed_versions\": [\"$is\"], \"current_version\": \"$newest\", \"pinned\": false}"
    done
    echo "{\"formulae\": [$found], \"casks\": [$found]}"; exit ;;
  tap) [ $# = 1 ] && { cat "$here/taps"; exit; } ;;
esac
echo "$*" >>"$here/log"
[ -e "$file" ] && read -r is newest linked <"$file"
case "$1" in
  install) echo "$newest $newest yes" >"$file" ;;
  uninstall) echo "- $newest no" >"$file" ;;
  link) echo "$is $newest yes" >"$file" ;;
  unlink) echo "$is $newest no" >"$file" ;;
  upgrade) for file in "$here"/packages/*; do
      read -r is newest linked <"$file"; case "$*" in *" ${file##*/}" | "upgrade --formula" | "upgrade --cask") ;; *) continue ;; esac
      [ "$is" = - ] || echo "$newest $newest $linked" >"$file"
    done ;;
  tap) echo "$2" >>"$here/taps" ;;
  untap) grep -vx "$2" "$here/taps" >"$here/left"; cat "$here/left" >"$here/taps" ;;
esac
"#;
}
