//! Packages of waiting tasks, installed in one transaction by managers other than apt. These tell what a transaction brings, but not for whose
//! sake. Of rpm's packages that follows afterwards from what they need; apk and pacman answer so fast that they are asked before, task by task.

use super::dnf::{DnfOptions, Row, command};
use super::others::{Program, bare};
use super::together::{CameAlong, Together, Waiting};
use super::{Manager, Packages, Step, Wanted};
use crate::Output;
use protocol::outcome::ModuleError;
use std::collections::{BTreeSet, HashMap};

/// Whether a task names a package and nothing else: no version, group, file, address or pattern.
pub(super) fn is_plain(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphanumeric()) && name.chars().all(|c| c.is_ascii_alphanumeric() || "+-._".contains(c))
}

/// A waiting task, and those of its packages that are new.
type Along = (Waiting, Vec<String>);

/// What a package provides, and what it needs or recommends.
#[derive(Debug, Default)]
struct Relations {
    provides: BTreeSet<String>,
    needs: Vec<String>,
}

/// How rpm is asked for them.
const RELATIONS: &str = "=%{NAME}\\n[+%{PROVIDENAME}\\n][-%{REQUIRENAME}\\n][-%{RECOMMENDNAME}\\n]";

/// Parses rpm's output in the `RELATIONS` query format into what each package provides and requires or recommends.
fn parse_relations(text: &str) -> HashMap<String, Relations> {
    let mut all: HashMap<String, Relations> = HashMap::new();
    let mut name = String::new();
    for line in text.lines() {
        let Some((sign, word)) = line.split_at_checked(1) else { continue };
        match sign {
            "=" => name = word.to_owned(),
            "+" => _ = all.entry(name.clone()).or_default().provides.insert(word.to_owned()),
            "-" => all.entry(name.clone()).or_default().needs.push(word.to_owned()),
            _ => {}
        }
    }
    all
}

/// Removes from `left`, and returns, the packages that provide `names` together with their transitive dependencies.
fn take_with_dependencies<T>(
    names: &[String],
    left: &mut Vec<T>,
    name_of: fn(&T) -> &str,
    relations: &HashMap<String, Relations>,
) -> Vec<T> {
    let provides =
        |row: &T, what: &String| name_of(row) == what || relations.get(name_of(row)).is_some_and(|own| own.provides.contains(what));
    let mut wanted = names.to_vec();
    let mut claimed = Vec::new();
    while let Some(what) = wanted.pop() {
        for row in left.extract_if(.., |row| provides(row, &what)) {
            wanted.extend(relations.get(name_of(&row)).into_iter().flat_map(|own| own.needs.iter().cloned()));
            claimed.push(row);
        }
    }
    claimed
}

impl Packages<'_> {
    /// Takes the queued package tasks and returns those with missing packages, each with the names that are neither in `own` nor installed
    /// according to `has`. Stops at the first task that asks for more than plain package names.
    fn waiting_with_missing(
        &mut self,
        own: &[String],
        mut has: impl FnMut(&mut Self, &str) -> Result<bool, ModuleError>,
    ) -> Result<Vec<Along>, ModuleError> {
        let mut along = Vec::new();
        for task in self.take_waiting() {
            if !task.names.iter().all(|name| is_plain(name)) {
                break;
            }
            let mut new = Vec::new();
            for name in task.names.iter().filter(|name| !own.contains(name)) {
                if !has(self, name)? {
                    new.push(name.clone());
                }
            }
            if !new.is_empty() {
                along.push((task, new));
            }
        }
        Ok(along)
    }

    /// Installs `names` with dnf in one transaction with the packages of queued tasks. `rows` is dnf's transaction for `names` alone.
    /// Returns false if the caller still has to install `names` by themselves.
    pub(super) fn install_by_dnf_along(
        &mut self,
        manager: Manager,
        names: &[String],
        rows: &[Row],
        options: &DnfOptions,
    ) -> Result<bool, ModuleError> {
        let mut along = self.waiting_with_missing(names, |packages, name| packages.has(name, options))?;
        let (all, found) = loop {
            if along.is_empty() {
                return Ok(false);
            }
            let mut all = names.to_vec();
            all.extend(along.iter().flat_map(|(_, new)| new).filter(|name| !names.contains(name)).cloned());
            match self.foresee(manager, "install", &all, options) {
                Ok(Some(found)) => break (all, found),
                // A package that is not to be had is the matter of the task that names it.
                Err(ModuleError::Failed(failure)) => {
                    let is_named = |name: &String| failure.message.contains(&format!("'{name}'"));
                    along.truncate(along.iter().position(|(_, new)| new.iter().any(is_named)).unwrap_or(0));
                }
                _ => return Ok(false),
            }
        };
        if !found.iter().all(Row::is_new_and_native) || !rows.iter().all(|row| found.contains(row)) {
            return Ok(false);
        }
        let (tasks, wanted): (Vec<Waiting>, Vec<Vec<String>>) = along.into_iter().unzip();
        let asked: Vec<Vec<String>> = tasks.iter().map(|task| task.names.clone()).collect();
        self.begin(tasks.into_iter());
        let output = self.host.perform(&command(manager, "install", &all, options, &["-y"]).whole())?.unwrap_or_default();
        let there = self.versions(&found, options)?;
        let has_come = |row: &Row| there.contains_key(&row.name);
        self.host.kept.of::<Together>().has_failed = !output.success();
        let mut left: Vec<Row> = found.iter().filter(|row| !rows.contains(row) && has_come(row)).cloned().collect();
        let names_come: Vec<&str> = ["-q", "--qf", RELATIONS, "--"].into_iter().chain(left.iter().map(|row| row.name.as_str())).collect();
        let relations = if left.is_empty() { HashMap::new() } else { parse_relations(&self.rpm(&names_come, options)?.text()) };
        let mut came = Vec::new();
        for (names, new) in asked.into_iter().zip(wanted) {
            let own = take_with_dependencies(&new, &mut left, |row| &row.name, &relations);
            if new.iter().all(|name| there.contains_key(name)) {
                let step = |row: &Row| Step { name: row.name.clone(), after: Some(row.version.clone()), ..Step::default() };
                let said = own.iter().map(|row| format!("Installed: {}\n", row.full())).collect();
                came.push(CameAlong { names, steps: own.iter().map(step).collect(), said, marked: Vec::new() });
            }
        }
        self.host.kept.of::<Together>().came_along = came;
        Ok(rows.iter().all(has_come))
    }

    /// Installs `names` with zypper, apk or pacman in one transaction with the packages of queued tasks, for which only the packages that
    /// they name are reported. Returns `None` if the caller still has to install `names` by themselves.
    pub(super) fn install_along(&mut self, program: &Program, names: &[String]) -> Result<Option<Output>, ModuleError> {
        let mut along =
            self.waiting_with_missing(names, |packages, name| Ok(!packages.installed(program, &[name.to_owned()])?.is_empty()))?;
        if !along.is_empty() && program.manager != Manager::Zypper {
            along = self.not_brought_earlier(program, names, along)?;
        }
        if along.is_empty() {
            return Ok(None);
        }
        let mut all = names.to_vec();
        for name in along.iter().flat_map(|(_, new)| new) {
            if !all.contains(name) {
                all.push(name.clone());
            }
        }
        let (tasks, wanted): (Vec<Waiting>, Vec<Vec<String>>) = along.into_iter().unzip();
        let asked: Vec<Vec<String>> = tasks.iter().map(|task| task.names.clone()).collect();
        self.begin(tasks.into_iter());
        let before = self.relations_for(program)?;
        let output = self.host.perform(&program.command(program.verb(Wanted::Present, &all)).whole())?.unwrap_or_default();
        self.host.kept.of::<Together>().has_failed = !program.did_it(&output);
        let there = self.installed(program, &all)?;
        let mut relations = self.relations_for(program)?;
        relations.retain(|name, _| !before.contains_key(name));
        let mut left: Vec<String> = relations.keys().cloned().collect();
        let mut told = names.to_vec();
        let mut earlier = names.to_vec();
        let mut came = Vec::new();
        for (names, new) in asked.into_iter().zip(wanted) {
            // What an earlier task has brought is there already when it is this one's turn.
            for brought in take_with_dependencies(&earlier, &mut left, String::as_str, &relations) {
                told.extend(relations.get(&brought).into_iter().flat_map(|own| own.provides.iter().cloned()));
            }
            earlier = new.into_iter().filter(|name| !told.contains(name)).collect();
            if !earlier.is_empty() && earlier.iter().all(|name| there.contains_key(name)) {
                let step = |name: &String| Step { name: bare(program.manager, name).to_owned(), unknown: true, ..Step::default() };
                came.push(CameAlong { names, steps: earlier.iter().map(step).collect(), said: output.text(), marked: Vec::new() });
                told.extend(earlier.iter().cloned());
            }
        }
        self.host.kept.of::<Together>().came_along = came;
        Ok(names.iter().all(|name| there.contains_key(name)).then_some(output))
    }

    /// Returns what each installed package provides and requires if the manager is zypper; otherwise an empty map.
    fn relations_for(&mut self, program: &Program) -> Result<HashMap<String, Relations>, ModuleError> {
        if program.manager != Manager::Zypper {
            return Ok(HashMap::new());
        }
        Ok(parse_relations(&self.rpm(&["-qa", "--qf", RELATIONS], &DnfOptions::default())?.text()))
    }

    /// Returns the queued tasks without the packages that earlier tasks pull in anyway, since naming those would mark them as manually
    /// installed. Stops before the first task that cannot be installed, or that would change which packages an earlier one gets.
    fn not_brought_earlier(&mut self, program: &Program, own: &[String], along: Vec<Along>) -> Result<Vec<Along>, ModuleError> {
        let mut all = own.to_vec();
        let Some(mut coming) = self.simulate(program, &all)? else { return Ok(Vec::new()) };
        let mut kept = Vec::new();
        for (task, mut new) in along {
            new.retain(|name| !coming.contains(name));
            if new.is_empty() {
                continue;
            }
            let Some(more) = self.simulate(program, &[&all[..], &new[..]].concat())?.filter(|more| more.is_superset(&coming)) else {
                break;
            };
            // Else its names stand for packages that come anyway.
            if more.len() > coming.len() {
                all.extend(new.iter().cloned());
                kept.push((task, new));
                coming = more;
            }
        }
        Ok(kept)
    }

    /// The packages that apk or pacman would install or upgrade for these; `None` where it would refuse.
    fn simulate(&mut self, program: &Program, names: &[String]) -> Result<Option<BTreeSet<String>>, ModuleError> {
        let mut words = program.verb(Wanted::Present, names);
        let is_apk = program.manager == Manager::Apk;
        words.insert(1, if is_apk { "--simulate" } else { "--print-format=%n" }.to_owned());
        let output = self.host.query(&program.command(words))?;
        // `(1/2) Installing musl (1.2.5-r0)`, with blanks before short numbers; pacman prints names alone.
        let name = |line: &str| match is_apk {
            true => line.strip_prefix('(')?.split_once(") ")?.1.split(' ').nth(1).map(str::to_owned),
            false => Some(line.to_owned()).filter(|name| !name.contains(' ')),
        };
        Ok(output.success().then(|| output.text().lines().filter_map(name).collect()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::change::Action;

    #[test]
    fn each_task_has_what_its_packages_brought() {
        let row =
            |name: &str| Row { action: Action::Create, older: false, name: name.into(), arch: "noarch".into(), version: "1-1".into() };
        let mut left = ["web", "libweb", "fonts", "mail", "libmail"].map(row).to_vec();
        let relations = parse_relations(
            "=web\n+web\n-libweb.so.1()(64bit)\n-/bin/sh\n-fonts\n=libweb\n+libweb.so.1()(64bit)\n=fonts\n+fonts\n=mail\n+smtp-server\n-libmail\n-libweb.so.1()(64bit)\n=libmail\n(none)\n",
        );
        let mut claimed = |name: &str| {
            let mut names: Vec<String> = take_with_dependencies(&[name.to_owned()], &mut left, |row| &row.name, &relations)
                .into_iter()
                .map(|row| row.name)
                .collect();
            names.sort();
            names
        };
        assert_eq!(claimed("web"), ["fonts", "libweb", "web"]);
        assert_eq!(claimed("smtp-server"), ["libmail", "mail"]);
        assert_eq!(claimed("fonts"), Vec::<String>::new(), "it came with the first");
    }

    #[test]
    fn only_plain_names_come_along() {
        for (name, is) in [("vim-enhanced", true), ("gcc-c++", true), ("@web", false), ("/srv/a.rpm", false), ("a=1", false), ("a*", false)]
        {
            assert_eq!(is_plain(name), is, "{name}");
        }
    }
}
