//! Plays a team's random history with `--prune` on every apply: joiners and leavers, releases, squash
//! merges, wrong clocks, a failing host, and keys that Ansible installs.
//!
//! After each command, the hosts' files must show that an exit code of 0 means done.

use super::playbook::Rng;
use crate::support::team::{HOSTS, PRUNE, Team};
use std::collections::BTreeSet;

const SEEDS: u64 = 3;
const STEPS: usize = 10;

struct Model {
    team: Team,
    people: Vec<String>,
    /// The keys that `engine` did not install.
    foreign: BTreeSet<String>,
    /// The leavers whose keys the team has decided to keep.
    accepted: BTreeSet<String>,
    version: usize,
    log: String,
}

impl Model {
    fn run(&mut self, command: &str) -> i32 {
        let (code, output) = self.team.try_run(command, &[]);
        self.log += &format!("== {command}: {code:?}\n{output}");
        code.unwrap()
    }

    fn leavers_with_access(&self) -> BTreeSet<String> {
        let people = HOSTS.iter().flat_map(|host| self.team.people_on(host));
        people.filter(|name| !self.people.contains(name) && !self.accepted.contains(name)).collect()
    }

    fn deployed(&self) -> [String; 2] {
        ["web1", "web2"].map(|host| self.team.lines(&format!("hosts/{host}/version")).concat())
    }

    fn deploy(&mut self, is_broken: bool) {
        let version = if is_broken { "broken".to_owned() } else { self.version.to_string() };
        self.team.commit(&version, &self.people);
        let (code, leavers) = (self.run(PRUNE), self.leavers_with_access());
        assert!(leavers.is_subset(&self.foreign), "{leavers:?}\n{}", self.log);
        let expected = [(is_broken, 3), (!leavers.is_empty(), 2), (true, 0)];
        assert_eq!(code, expected.iter().find(|(applies, _)| *applies).unwrap().1, "{}", self.log);
        assert_eq!(self.run("drift") == 0, code == 0, "{}", self.log);
        for host in HOSTS {
            let present = self.team.people_on(host);
            assert!(self.people.iter().all(|name| present.contains(name)), "{}", self.log);
        }
        if !is_broken {
            let releases = self.team.path("hosts/web1/releases").read_dir().unwrap().count();
            assert_eq!(
                (self.deployed(), releases),
                ([version.clone(), version], 1),
                "{}",
                self.log
            );
        }
    }

    fn step(&mut self, rng: &mut Rng, newcomer: String) {
        match rng.below(8) {
            0 => self.people.push(newcomer),
            1 => {
                self.team.add_key_by_hand(&newcomer);
                self.foreign.insert(newcomer.clone());
                self.people.push(newcomer);
            }
            2 | 3 if self.people.len() > 1 => {
                self.people.remove(rng.below(self.people.len()));
                if rng.below(2) == 0 {
                    self.deploy(true);
                }
            }
            4 => {
                self.team.git("checkout -q -b topic");
                self.version += 1;
                self.deploy(false);
                self.team.git("checkout -q main");
                self.team.squash_topic();
                self.version += 1;
            }
            5 => {
                self.team.move_recorded_times_ahead();
                let before = self.deployed();
                self.version += 1;
                self.deploy(false);
                assert_eq!(self.run("undo --yes --continue"), 0, "{}", self.log);
                assert_eq!(self.deployed(), before, "{}", self.log);
            }
            6 => {
                let (leavers, keeps) = (self.leavers_with_access(), rng.below(2) == 0);
                let verdict = if keeps { "--keep" } else { "--drop" };
                assert_eq!(self.run(&format!("project settle --yes --resource=*\t* {verdict}")), 0);
                self.foreign.retain(|name| !leavers.contains(name));
                self.accepted.extend(leavers.into_iter().filter(|_| keeps));
            }
            _ => self.version += 1,
        }
        self.deploy(false);
    }
}

fn check(seed: u64) {
    let mut model = Model {
        team: Team::new(),
        people: vec!["ann".to_owned(), "bob".to_owned()],
        foreign: BTreeSet::from(["ann".to_owned()]),
        accepted: BTreeSet::new(),
        version: 1,
        log: format!("ENGINE_SEED={seed}\n"),
    };
    model.team.add_key_by_hand("ann");
    model.deploy(false);
    let mut rng = Rng(seed);
    (0..STEPS).for_each(|number| model.step(&mut rng, format!("new{number}")));
}

#[test]
fn exit_code_0_means_done() {
    let number = |name: &str| std::env::var(name).ok().map(|text| text.parse::<u64>().unwrap());
    match number("ENGINE_SEED") {
        Some(seed) => check(seed),
        None => (0..number("ENGINE_SEEDS").unwrap_or(SEEDS)).for_each(check),
    }
}
