//! Predicts apt-get's steps from the package lists that `--print-uris -V` prints (apt-get(8)).
//!
//! `--simulate` makes the same decisions, but then scans all known packages for each step, which
//! takes three to ten times as long. So the lists are requested instead and converted to simulation
//! format. If they are ambiguous, a real simulation is run.

use super::apt::untranslated_locale;
use super::dpkg::DpkgDatabase;
use crate::packages::{PackageStep, Packages};
use crate::{Command, Output};
use protocol::outcome::ModuleError;
use std::collections::HashMap;

/// The arguments that replace `--simulate`. The cache directory is hidden, because apt would remove
/// damaged archives from it.
const LISTING_ARGS: [&str; 4] = ["--print-uris", "-V", "-o", "Dir::Cache::archives=/nonexistent/"];
/// The end of apt's summary line.
const SUMMARY_SUFFIX: &str = " not upgraded.";

/// apt's error if the installed packages already have broken dependencies.
const BROKEN_DEPENDENCIES: &str = "E: Unmet dependencies. Try";

/// apt's parsed listing.
#[derive(Debug, Default, PartialEq, Eq)]
struct AptListing {
    /// The output up to the summary line, as it would be without `-V`.
    output_text: String,
    /// The removals, each with its simulation verb, followed by installations and upgrades. Names
    /// keep their architecture.
    steps: Vec<(&'static str, PackageStep)>,
}

impl AptListing {
    /// Parses apt's output. Returns `None` unless every package in the summary is new, upgraded or
    /// removed, and was found in the lists.
    fn parse(apt_output: &str, installed: &DpkgDatabase) -> Option<AptListing> {
        let (mut listing, mut heading, mut is_in_list) = (AptListing::default(), "", false);
        let installed_versions = installed.versions_including_unfinished();
        for line in apt_output.lines() {
            let Some(entry) = line.strip_prefix("   ") else {
                listing.output_text +=
                    &format!("{}{line}\n", if std::mem::take(&mut is_in_list) { "\n" } else { "" });
                if line.ends_with(SUMMARY_SUFFIX) {
                    return listing.matches_summary(line).then_some(listing);
                }
                heading = line;
                continue;
            };
            let (marked, versions) = entry.split_once(" (").unwrap_or((entry, ""));
            listing.output_text += &format!(
                "{}{marked}",
                if std::mem::replace(&mut is_in_list, true) { " " } else { "  " }
            );
            let name = marked.trim_end_matches('*');
            let verb = match heading {
                "The following packages will be REMOVED:" if marked.ends_with('*') => "Purg",
                "The following packages will be REMOVED:" => "Remv",
                "The following NEW packages will be installed:"
                | "The following packages will be upgraded:" => "Inst",
                _ => continue,
            };
            let versions = versions.trim_end_matches(')');
            let (before, after) = match versions.split_once(" => ") {
                _ if verb != "Inst" => (installed_versions.get(name).cloned(), None),
                Some((before, after)) => (Some(before.to_owned()), Some(after.to_owned())),
                None => (None, Some(versions.to_owned())),
            };
            listing.steps.push((
                verb,
                PackageStep { name: name.to_owned(), before, after, ..PackageStep::default() },
            ));
        }
        None
    }

    /// Returns true if the summary `line` counts exactly these steps, with no reinstalls or
    /// downgrades.
    fn matches_summary(&self, line: &str) -> bool {
        let count = |predicate: fn(&PackageStep) -> bool| {
            self.steps.iter().filter(|(_, step)| predicate(step)).count()
        };
        let upgraded = count(|step| step.before.is_some() && step.after.is_some());
        let (new, removed) = (
            count(|step| step.before.is_none() && step.after.is_some()),
            count(|step| step.after.is_none()),
        );
        line.starts_with(&format!(
            "{upgraded} upgraded, {new} newly installed, {removed} to remove and "
        ))
    }

    /// Returns what a simulation would print, except for the order of steps: the packages that
    /// `command` names come last, after their dependencies. `servers` maps `name version` to the
    /// server for packages from unnamed repositories.
    fn into_simulation(mut self, command: &[String], servers: &HashMap<String, String>) -> String {
        let is_named = |step: &PackageStep| {
            command.iter().any(|word| word.split('=').next() == Some(&step.name))
        };
        self.steps.sort_by_cached_key(|(_, step)| (step.after.is_some(), is_named(step)));
        let mut configured = String::new();
        for (verb, PackageStep { name, before, after, .. }) in &self.steps {
            let before = before.as_ref().map(|version| format!(" [{version}]")).unwrap_or_default();
            let after =
                after.as_ref().map(|version| match servers.get(&format!("{name} {version}")) {
                    Some(server) => format!(" ({version} {server})"),
                    None => format!(" ({version})"),
                });
            self.output_text +=
                &format!("{verb} {name}{before}{}\n", after.as_deref().unwrap_or_default());
            configured.extend(after.map(|after| format!("Conf {name}{after}\n")));
        }
        self.output_text + &configured
    }
}

/// Parses the output of `apt-cache policy` for package lists whose `Release` file has neither a
/// label nor an archive. Maps apt's description of each list to its server.
fn parse_unnamed_repositories(policy: &str) -> HashMap<String, String> {
    let mut found = HashMap::new();
    let mut lines =
        policy.lines().skip(1).take_while(|line| line.starts_with(' ')).map(str::trim).peekable();
    while let Some((_priority, list)) = lines.next().and_then(|line| line.split_once(' ')) {
        let mut detail = |word: &str| {
            lines.next_if(|line| line.starts_with(word)).map(|line| line[word.len()..].trim())
        };
        let has_name = detail("release").is_some_and(|fields| {
            fields.split(',').any(|field| matches!(field.get(..2), Some("l=" | "a=")))
        });
        let server = detail("origin").filter(|server| !server.is_empty()).unwrap_or("localhost");
        if !has_name {
            found.insert(list.to_owned(), server.to_owned());
        }
    }
    found
}

impl Packages<'_> {
    /// Returns what the command `simulation`, which includes `--simulate`, would print after the
    /// earlier tasks of a plan.
    pub(in crate::packages) fn predict_apt(
        &mut self,
        simulation: &Command,
    ) -> Result<Output, ModuleError> {
        if let Some(status) = self.write_planned_status()? {
            let mut with_planned_status = simulation.clone();
            with_planned_status.argv.splice(1..1, status.options.iter().cloned());
            let expected = self.predicted_database()?;
            let apt_output = self.list_steps(&with_planned_status, &expected)?;
            // The planned status omits packages that are not in apt's lists, and other packages may
            // depend on them.
            if !apt_output.stderr_text().contains(BROKEN_DEPENDENCIES) {
                return Ok(apt_output);
            }
        }
        let installed = self.dpkg_database()?;
        self.list_steps(simulation, &installed)
    }

    /// Returns what `simulation` would print on a host with the packages `installed`, usually
    /// without running a real simulation.
    fn list_steps(
        &mut self,
        simulation: &Command,
        installed: &DpkgDatabase,
    ) -> Result<Output, ModuleError> {
        // Only a real simulation shows that a package comes from a file.
        if simulation.argv.iter().skip_while(|word| *word != "--").any(|word| word.starts_with('/'))
        {
            return self.host.query(simulation);
        }
        let argv = simulation.argv.iter().flat_map(|word| {
            if word == "--simulate" {
                LISTING_ARGS.map(String::from).to_vec()
            } else {
                vec![word.clone()]
            }
        });
        let listed = self.host.query(&Command { argv: argv.collect(), ..simulation.clone() })?;
        let apt_output = listed.stdout_text();
        if !listed.success() && !apt_output.lines().any(|line| line.ends_with(SUMMARY_SUFFIX)) {
            // The command failed before the point at which a simulation would differ.
            return Ok(listed);
        }
        let Some(listing) = AptListing::parse(&apt_output, installed).filter(|_| listed.success())
        else {
            return self.host.query(simulation);
        };
        let servers = if self.host.is_live() {
            HashMap::new()
        } else {
            self.unnamed_repository_servers(&listing)?
        };
        Ok(Output {
            stdout: listing.into_simulation(&simulation.argv, &servers).into_bytes(),
            ..listed
        })
    }

    /// Returns the server of each listed package from an unnamed repository, by `name version`.
    fn unnamed_repository_servers(
        &mut self,
        listing: &AptListing,
    ) -> Result<HashMap<String, String>, ModuleError> {
        let names: Vec<&str> = listing
            .steps
            .iter()
            .filter(|(verb, _)| *verb == "Inst")
            .map(|(_, step)| step.name.as_str())
            .collect();
        if names.is_empty() {
            return Ok(HashMap::new());
        }
        let lists = self.private_apt_list_options()?;
        let apt_cache = |args: &[&str]| {
            let argv = ["apt-cache"]
                .into_iter()
                .chain(lists.iter().map(String::as_str))
                .chain(args.iter().copied());
            Command { environment: untranslated_locale(), ..Command::new(argv) }
        };
        let unnamed = parse_unnamed_repositories(
            &self.host.query_cached(&apt_cache(&["policy"]))?.stdout_text(),
        );
        if unnamed.is_empty() {
            return Ok(HashMap::new());
        }
        let madison_output =
            self.host.query(&apt_cache(&[&["madison", "--"], &names[..]].concat()))?.stdout_text();
        let mut servers = HashMap::new();
        for line in madison_output.lines() {
            if let [name, version, list] =
                line.splitn(3, " | ").map(str::trim).collect::<Vec<_>>()[..]
            {
                // If several lists have a version, the first one wins.
                servers
                    .entry(format!("{name} {version}"))
                    .or_insert_with(|| unnamed.get(list).cloned());
            }
        }
        Ok(servers.into_iter().filter_map(|(package, server)| Some((package, server?))).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LISTED: &str = "Building dependency tree...\nSuggested packages:\n   doc (2.0)\n   | manual\n\
        The following packages will be REMOVED:\n   clock (9)\n   gone* (4)\n\
        The following NEW packages will be installed:\n   a-shop (2.0)\n   libx:i386 (1:1.0)\n\
        The following packages will be upgraded:\n   lib (1 => 2)\n1 upgraded, 2 newly installed, 2 to remove and 3 not upgraded.\n\
        Need to get 1 kB of archives.\n'http://example.org/lib_2_all.deb' lib_2_all.deb 10 SHA256:00\n";

    fn installed() -> DpkgDatabase {
        DpkgDatabase { versions: [("clock".into(), "1".into())].into(), ..DpkgDatabase::default() }
    }

    #[test]
    fn lists_match_a_simulation() {
        let servers = [("a-shop 2.0".into(), "localhost".into())].into();
        assert_eq!(
            AptListing::parse(LISTED, &installed())
                .expect("plain")
                .into_simulation(&["--".into(), "a-shop=2.0".into()], &servers),
            "Building dependency tree...\nSuggested packages:\n  doc | manual\nThe following packages will be REMOVED:\n  clock gone*\n\
             The following NEW packages will be installed:\n  a-shop libx:i386\nThe following packages will be upgraded:\n  lib\n\
             1 upgraded, 2 newly installed, 2 to remove and 3 not upgraded.\nRemv clock [1]\nPurg gone\nInst libx:i386 (1:1.0)\n\
             Inst lib [1] (2)\nInst a-shop (2.0 localhost)\nConf libx:i386 (1:1.0)\nConf lib (2)\nConf a-shop (2.0 localhost)\n"
        );
    }

    #[test]
    fn inconsistent_lists_are_rejected() {
        for (what, other) in [
            ("1 upgraded", "2 upgraded"),
            ("installed, 2", "installed, 1 downgraded, 2"),
            ("NEW", "NEUE"),
            (SUMMARY_SUFFIX, "."),
        ] {
            assert_eq!(
                AptListing::parse(&LISTED.replace(what, other), &installed()),
                None,
                "{other}"
            );
        }
    }

    #[test]
    fn repositories_without_a_name() {
        let policy = "Package files:\n 100 /var/lib/dpkg/status\n     release a=now\n 500 file:/srv/own ./ Packages\n     release c=\n\
            \x20500 http://deb.debian.org/debian bookworm/main amd64 Packages\n     release v=12,o=Debian,a=stable,l=Debian,c=main\n\
            \x20    origin deb.debian.org\n 500 http://own.example.org ./ Packages\n     origin own.example.org\n\
            Pinned packages:\n     shop -> 1 with priority 900\n";
        let own = [
            ("file:/srv/own ./ Packages", "localhost"),
            ("http://own.example.org ./ Packages", "own.example.org"),
        ];
        assert_eq!(
            parse_unnamed_repositories(policy),
            own.map(|(list, server)| (list.into(), server.into())).into()
        );
    }
}
