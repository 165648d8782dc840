//! Packages that later tasks ask for, simulated along with those of the first: apt takes as long for one package as for twenty.
//!
//! A simulation tells what comes, but not for whose sake. That follows from what the packages say they need (deb-control(5)). Where apt could
//! have decided otherwise for one task alone, that task is simulated by itself.

use crate::packages::apt::plain;
use crate::packages::dpkg::{Installed, parse_simulation};
use crate::packages::spec::Spec;
use crate::packages::{KIND, Packages, Step};
use crate::{Command, Output};
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::collections::{BTreeSet, HashMap, HashSet};

/// How many packages are simulated at once.
const MOST: usize = 200;

/// What one simulation told of the packages of several tasks.
#[derive(Debug, Default)]
pub(crate) struct Simulated {
    /// The command without its packages.
    command: Vec<String>,
    /// The packages that tasks asked for.
    asked: HashSet<String>,
    /// What was installed then.
    installed: HashMap<String, String>,
    /// When the package lists were fetched.
    lists: u64,
    /// What comes, in apt's order; nothing where it is of no use.
    coming: Vec<Coming>,
    /// Whether recommended packages come too.
    recommends: bool,
    /// How the line ends that counts: `3 not upgraded.`
    count: String,
    /// Whether apt only listed what comes: that tells an apply enough, but not a plan.
    is_listed: bool,
}

/// A package that comes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Coming {
    name: String,
    version: String,
    /// The lines that tell of it.
    lines: Vec<String>,
    needs: Vec<Need>,
    provides: Vec<String>,
}

/// Packages of which one is enough, the preferred first.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Need {
    any: Vec<String>,
    /// Whether it is only recommended.
    recommended: bool,
}

impl Simulated {
    /// Parses the output of `apt-get --simulate`. The result is empty if the transaction does anything but install new packages.
    fn read(said: &str) -> Simulated {
        let mut found = Simulated::default();
        for line in said.lines() {
            let words: Vec<&str> = line.split_whitespace().collect();
            match words[..] {
                ["Inst", name, version, ..] if version.starts_with('(') && !name.contains(':') => {
                    let version = version.trim_matches(['(', ')']).to_string();
                    found.coming.push(Coming { name: name.into(), version, lines: vec![line.into()], ..Coming::default() });
                }
                ["Inst" | "Remv" | "Purg", ..] => return Simulated::default(),
                ["Conf", name, ..] => {
                    found.coming.iter_mut().filter(|coming| coming.name == name).for_each(|coming| coming.lines.push(line.into()));
                }
                [.., "not", "upgraded."] => found.count = line.rsplit(" and ").next().unwrap_or_default().to_string(),
                _ => {}
            }
        }
        found
    }

    /// Parses the list of new packages from `apt-get --print-uris -V`. The result is empty if the transaction does anything but install new
    /// packages.
    fn read_lists(said: &str) -> Simulated {
        let mut found = Simulated { is_listed: true, ..Simulated::default() };
        let mut are_new = false;
        for line in said.lines() {
            match line.strip_prefix("   ").and_then(|entry| entry.split_once(' ')) {
                Some((name, version)) if are_new && !name.contains(':') => {
                    let version = version.trim_matches(['(', ')']).to_string();
                    let lines = ["Inst", "Conf"].map(|step| format!("{step} {name} ({version})")).into();
                    found.coming.push(Coming { name: name.into(), version, lines, ..Coming::default() });
                }
                Some(_) => {}
                None => are_new = line == "The following NEW packages will be installed:",
            }
            if line.ends_with(" not upgraded.") {
                let alone = format!("0 upgraded, {} newly installed, 0 to remove and ", found.coming.len());
                let Some(count) = line.strip_prefix(&alone) else { return Simulated::default() };
                found.count = count.into();
            }
        }
        if found.count.is_empty() { Simulated::default() } else { found }
    }

    /// Fills in the dependencies and `Provides` of the packages to be installed, from the output of `apt-cache show`.
    fn learn(&mut self, shown: &str) {
        for paragraph in shown.split("\n\n") {
            let field =
                |name: &str| paragraph.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": ")).unwrap_or_default().to_string();
            let (name, version) = (field("Package"), field("Version"));
            let Some(coming) = self.coming.iter_mut().find(|coming| coming.name == name && coming.version == version) else { continue };
            coming.provides = field("Provides").split(',').map(bare).filter(|name| !name.is_empty()).collect();
            coming.needs.clear();
            for (kind, recommended) in [("Pre-Depends", false), ("Depends", false), ("Recommends", true)] {
                let all = field(kind);
                let groups = all.split(',').filter(|group| !group.trim().is_empty());
                coming.needs.extend(groups.map(|group| Need { any: group.split('|').map(bare).collect(), recommended }));
            }
        }
    }

    /// Returns the indices in `self.coming` of the packages `own` and of the dependencies that they pull in, given what `is_there`. Returns
    /// `None` if the batch simulation does not show what apt would choose for them alone.
    fn brought_by(&self, own: &[&str], is_there: impl Fn(&str) -> bool) -> Option<BTreeSet<usize>> {
        let place = |name: &str| self.coming.iter().position(|coming| coming.name == name);
        let mut come: BTreeSet<usize> = own.iter().map(|name| place(name)).collect::<Option<_>>()?;
        let mut left: Vec<usize> = come.iter().copied().collect();
        while let Some(at) = left.pop() {
            for need in self.coming[at].needs.iter().filter(|need| self.recommends || !need.recommended) {
                let has = |coming: &Coming, name: &String| coming.name == *name || coming.provides.contains(name);
                let is_met = |name: &String| is_there(name) || come.iter().any(|at| has(&self.coming[*at], name));
                if need.any.iter().any(is_met) {
                    continue;
                }
                let able = |name: &String| (0..self.coming.len()).filter(|at| has(&self.coming[*at], name)).collect::<Vec<_>>();
                let Some((rank, found)) = need.any.iter().map(able).enumerate().find(|(_, found)| !found.is_empty()) else {
                    // What is recommended may not be there to be had.
                    if need.recommended { continue } else { return None }
                };
                let direct = place(&need.any[rank]);
                let chosen = direct.or(if let [only] = found[..] { Some(only) } else { None })?;
                // Without the task that asks for it by name, apt might have taken another one.
                let is_preferred = rank == 0 && direct.is_some();
                if !is_preferred && self.asked.contains(&self.coming[chosen].name) {
                    return None;
                }
                come.insert(chosen);
                left.push(chosen);
            }
        }
        Some(come)
    }

    /// Derives from the batch simulation the steps and the apt output of installing only the packages `own`. Returns `None` if they cannot
    /// be derived.
    pub(in crate::packages) fn told(&self, own: &[&str], is_there: impl Fn(&str) -> bool) -> Option<(Vec<Step>, String)> {
        let said = self.printed(&self.brought_by(own, is_there)?, own);
        Some((parse_simulation(&said), said))
    }

    /// Builds the output that `apt-get --simulate` would print for the packages at the indices `come`, of which `own` were requested.
    fn printed(&self, come: &BTreeSet<usize>, own: &[&str]) -> String {
        let listed = |title: &str, names: BTreeSet<&str>| {
            let names: Vec<&str> = names.into_iter().collect();
            if names.is_empty() {
                String::new()
            } else {
                format!("The following {title} packages will be installed:\n  {}\n", names.join(" "))
            }
        };
        let names = || come.iter().map(|at| self.coming[*at].name.as_str());
        let lines = |verb: &str| {
            let of_verb = |line: &&String| line.starts_with(verb);
            come.iter().flat_map(|at| &self.coming[*at].lines).filter(of_verb).map(|line| format!("{line}\n")).collect::<String>()
        };
        format!(
            "{}{}0 upgraded, {} newly installed, 0 to remove and {}\n{}{}",
            listed("additional", names().filter(|name| !own.contains(name)).collect()),
            listed("NEW", names().collect()),
            come.len(),
            self.count,
            lines("Inst"),
            lines("Conf")
        )
    }
}

/// Returns the package name of a dependency such as `python3:any (>= 3.9)`, without architecture and version.
fn bare(text: &str) -> String {
    text.split_whitespace().next().unwrap_or_default().split(':').next().unwrap_or_default().to_string()
}

/// Whether a task names a package and nothing else of it (Debian Policy 5.6.1).
fn is_plain(name: &str) -> bool {
    name.len() > 1 && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '+' | '-' | '.'))
}

impl Packages<'_> {
    /// Returns the output of the simulation `command`, which ends with the packages `todo`, derived from a cached simulation that also
    /// covers later tasks' packages; runs that first if needed. Returns `None` if the task needs a simulation of its own.
    pub(in crate::packages) fn simulated_ahead(&mut self, command: &Command, todo: &[Spec]) -> Result<Option<Output>, ModuleError> {
        let later = self.host.packages_later.clone();
        let known = self.host.kept.get::<Simulated>().map(|simulated| simulated.asked.clone()).unwrap_or_default();
        let own: Vec<&str> = todo.iter().map(|spec| spec.name.as_str()).collect();
        let is_known = own.iter().all(|name| known.contains(*name));
        if (later.is_empty() && !is_known) || todo.iter().any(|spec| spec.version.is_some() || !is_plain(&spec.name)) {
            return Ok(None);
        }
        let (installed, lists) = (self.dpkg()?, self.lists_fetched());
        // What is there and only has to be configured is no step of a simulation: it is the matter of the task that names it.
        if own.iter().any(|name| installed.is_unfinished(name)) {
            return Ok(None);
        }
        let there = installed.with_unfinished();
        let words = &command.argv[..command.argv.len() - own.len()];
        let is_live = self.host.is_live();
        let holds = |simulated: &Simulated| {
            let came = |name: &String, version: &String| {
                let name = name.split(':').next().unwrap_or_default();
                simulated.coming.iter().any(|coming| coming.name == name && coming.version == *version)
            };
            let is_as_before = |(name, version): (&String, &String)| simulated.installed.get(name) == Some(version) || came(name, version);
            simulated.command == words
                && (is_live || !simulated.is_listed)
                && simulated.lists == lists
                && simulated.installed.keys().all(|name| there.contains_key(name))
                && there.iter().all(is_as_before)
        };
        if !is_known || !self.host.kept.get::<Simulated>().is_some_and(holds) {
            if later.is_empty() {
                return Ok(None);
            }
            let simulated = self.simulate_all(words, &own, &later, &installed, lists)?;
            self.host.kept.set(simulated);
        }
        let planned: HashSet<String> =
            self.host.overlay().states_of(KIND).filter(|(_, state)| **state != Value::Null).map(|(name, _)| name.to_string()).collect();
        let is_there = |name: &str| planned.contains(name) || installed.versions.contains_key(name) || installed.provided.contains(name);
        let Some(simulated) = self.host.kept.get::<Simulated>() else { return Ok(None) };
        let told = simulated.told(&own, is_there);
        Ok(told.map(|(_, said)| Output { stdout: said.into_bytes(), ..Output::default() }))
    }

    /// Simulates one apt transaction for `own` and up to `MOST` missing packages of `later` tasks, and reads their dependencies. `words` is
    /// the command without packages; `lists` is when the package lists were fetched.
    fn simulate_all(
        &mut self,
        words: &[String],
        own: &[&str],
        later: &[String],
        installed: &Installed,
        lists: u64,
    ) -> Result<Simulated, ModuleError> {
        let is_there =
            |name: &str| installed.versions.contains_key(name) || installed.provided.contains(name) || installed.is_unfinished(name);
        let is_new = |name: &&str| is_plain(name) && !is_there(name);
        let mut asked: Vec<&str> = own.to_vec();
        for name in later.iter().map(String::as_str).filter(is_new).take(MOST) {
            if !asked.contains(&name) {
                asked.push(name);
            }
        }
        // To list what comes takes apt half as long as to go through all steps, which only a plan shows (apt-get(8)).
        let (instead, read): (&[&str], fn(&str) -> Simulated) =
            if self.host.is_live() { (&["--print-uris", "-V"], Simulated::read_lists) } else { (&["--simulate"], Simulated::read) };
        let argv = words.iter().flat_map(|word| if word == "--simulate" { instead.to_vec() } else { vec![word.as_str()] });
        let argv = argv.chain(asked.iter().copied()).map(str::to_string);
        let said = self.host.query(&Command { environment: plain(), ..Command::new(argv) })?;
        let mut simulated = if said.success() { read(&said.text()) } else { Simulated::default() };
        if !simulated.coming.is_empty() {
            let names = simulated.coming.iter().map(|coming| format!("{}={}", coming.name, coming.version));
            let lists = self.lists_of_apt()?;
            let argv = ["apt-cache".to_string()].into_iter().chain(lists).chain(["show".into(), "--".into()]).chain(names);
            let shown = self.host.query(&Command { environment: plain(), ..Command::new(argv) })?;
            simulated.learn(&shown.text());
            let are_recommended = simulated.coming.iter().flat_map(|coming| &coming.needs).any(|need| need.recommended);
            simulated.recommends = are_recommended && self.takes_recommended(words)?;
        }
        let asked = asked.into_iter().map(str::to_string).collect();
        Ok(Simulated { command: words.to_vec(), asked, installed: installed.with_unfinished(), lists, ..simulated })
    }

    /// Whether recommended packages come too: as the command says, else as the host is configured.
    fn takes_recommended(&mut self, words: &[String]) -> Result<bool, ModuleError> {
        if words.iter().any(|word| word == "--no-install-recommends") {
            return Ok(false);
        }
        if words.iter().any(|word| word == "APT::Install-Recommends=yes") {
            return Ok(true);
        }
        let command = Command::new(["apt-config", "shell", "RECOMMENDS", "APT::Install-Recommends/b"]);
        // It is on unless configured otherwise: then nothing is printed.
        Ok(!self.host.query(&Command { environment: plain(), ..command })?.text().contains("'false'"))
    }
}

#[cfg(test)]
pub(in crate::packages) mod tests {
    use super::*;

    const SAID: &str = "Reading package lists...\n2 upgraded, 6 newly installed, 0 to remove and 3 not upgraded.\n\
        Inst libx (1.0 Debian:12/stable [amd64])\nInst shop (2.0 Debian:12/stable [amd64])\nInst post (3 Debian:12/stable [amd64])\n\
        Inst shop-doc (2.0 Debian:12/stable [all])\nInst blog (1 Debian:12/stable [all])\nInst tool (1 Debian:12/stable [all])\n\
        Conf libx (1.0 Debian:12/stable [amd64])\nConf shop (2.0 Debian:12/stable [amd64])\n";
    const SHOWN: &str = "Package: shop\nVersion: 2.0\nDepends: libx (>= 1), libc6 (>= 2.3)\nRecommends: shop-doc, none-such\n\n\
        Package: libx\nVersion: 1.0\n\nPackage: shop-doc\nVersion: 2.0\n\nPackage: post\nVersion: 3\nProvides: mail-transport-agent\n\n\
        Package: blog\nVersion: 1\nDepends: libx | liby, default-mta | mail-transport-agent\n\nPackage: tool\nVersion: 1\nDepends: libx:any\n\n";

    /// What a simulation of `shop`, `post`, `blog` and `tool` told.
    pub(in crate::packages) fn simulated() -> Simulated {
        let mut simulated = Simulated::read(SAID);
        simulated.learn(SHOWN);
        let asked = ["shop", "post", "blog", "tool"].map(String::from).into();
        Simulated { recommends: true, asked, ..simulated }
    }

    fn brought(own: &str, there: &[&str]) -> Option<Vec<String>> {
        let simulated = simulated();
        let come = simulated.brought_by(&[own], |name| name == "libc6" || there.contains(&name))?;
        Some(come.into_iter().map(|at| simulated.coming[at].name.clone()).collect())
    }

    #[test]
    fn each_task_brings_what_its_own_packages_need() {
        let names = |names: &[&str]| Some(names.iter().map(ToString::to_string).collect::<Vec<_>>());
        assert_eq!(brought("shop", &[]), names(&["libx", "shop", "shop-doc"]));
        assert_eq!(brought("tool", &["libx"]), names(&["tool"]), "after the task that brought it");
        assert_eq!(brought("post", &[]), names(&["post"]));
        assert_eq!(brought("blog", &[]), None, "alone, apt would have taken another mail server");
        assert_eq!(brought("blog", &["libx", "mail-transport-agent"]), names(&["blog"]));
        assert_eq!(brought("none-such", &[]), None);
    }

    #[test]
    fn each_task_is_told_what_apt_says_of_it() {
        let simulated = simulated();
        let come = simulated.brought_by(&["shop"], |name| name == "libc6").expect("told");
        assert_eq!(
            simulated.printed(&come, &["shop"]),
            "The following additional packages will be installed:\n  libx shop-doc\nThe following NEW packages will be installed:\n  \
             libx shop shop-doc\n0 upgraded, 3 newly installed, 0 to remove and 3 not upgraded.\n\
             Inst libx (1.0 Debian:12/stable [amd64])\nInst shop (2.0 Debian:12/stable [amd64])\nInst shop-doc (2.0 Debian:12/stable [all])\n\
             Conf libx (1.0 Debian:12/stable [amd64])\nConf shop (2.0 Debian:12/stable [amd64])\n"
        );
    }

    const LISTED: &str = "Building dependency tree...\nThe following additional packages will be installed:\n   libx (1.0)\n\
        Suggested packages:\n   shop-doc (2.0)\nThe following NEW packages will be installed:\n   libx (1.0)\n   shop (2.0)\n\
        0 upgraded, 2 newly installed, 0 to remove and 3 not upgraded.\n'http://example.org/libx_1.0_all.deb' libx_1.0_all.deb 10 SHA256:00\n";

    #[test]
    fn a_list_tells_as_much_as_an_apply_needs() {
        let mut simulated = Simulated::read_lists(LISTED);
        simulated.learn(SHOWN);
        let (steps, _) = simulated.told(&["shop"], |name| name == "libc6").expect("told");
        let steps: Vec<_> = steps.iter().map(|step| (step.name.as_str(), step.after.as_deref())).collect();
        assert_eq!(steps, [("libx", Some("1.0")), ("shop", Some("2.0"))]);
        for (what, other) in
            [("0 upgraded", "1 upgraded"), ("0 to remove", "1 to remove"), ("   libx (1.0)\n   shop", "   libx:i386 (1.0)\n   shop")]
        {
            assert!(Simulated::read_lists(&LISTED.replace(what, other)).coming.is_empty(), "{other}");
        }
        assert!(Simulated::read_lists("").coming.is_empty());
    }

    #[test]
    fn what_changes_more_than_new_packages_is_of_no_use() {
        for line in
            ["Remv nano [7.2-1]", "Inst curl [7.88.1-10] (7.88.1-11 Debian:12/stable [amd64])", "Inst libc6:i386 (2.36 Debian:12 [i386])"]
        {
            assert!(Simulated::read(&format!("{SAID}{line}\n")).coming.is_empty(), "{line}");
        }
    }
}
