use crate::files::{Content, DesiredPath, Entry, Mode};
use crate::records::ledger::generations::EndedRun;
use crate::records::ledger::model::{Ledger, RunOutcome};
use crate::records::ledger::tracker::{Declaration, tracked_task};
use crate::records::ledger::{FilePart, RunReport, TaskSecrets};
use crate::test_support::{SeededRandom, TestHost};
use crate::traits::ModuleTraits;
use crate::{Host, ModuleRun};
use protocol::ledger::{HostRun, Run, TaskMetadata, TaskOwner};
use protocol::value::Map;
use protocol::wire::{self, Permission, Request};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

const COPY: ModuleTraits = ModuleTraits { owns_files: true, ..ModuleTraits::NONE };
const DIRECTORIES: [&str; 3] = ["a", "b", "b/c"];
const FILES_PER_DIRECTORY: usize = 3;

/// One run of a random history.
struct Scenario<'a> {
    host: &'a mut Host,
    random: &'a mut SeededRandom,
    root: &'a Path,
    owner: TaskOwner,
    declarations: Vec<Declaration>,
}

impl Scenario<'_> {
    fn one_in(&mut self, count: usize) -> bool {
        self.random.below(count) == 0
    }

    fn any_file(&mut self) -> PathBuf {
        let directory = self.root.join(DIRECTORIES[self.random.below(DIRECTORIES.len())]);
        std::fs::create_dir_all(&directory).unwrap();
        directory.join(self.random.below(FILES_PER_DIRECTORY).to_string())
    }

    fn run_task(&mut self, name: &str, identity: String, work: impl FnOnce(&mut Host)) {
        let (args, mode) = (Map::default(), wire::Mode::Apply);
        let mut request = Request::for_module(0, "copy", args, mode, Permission::Any);
        let TaskOwner { project, host } = self.owner.clone();
        let (name, place) = (name.to_owned(), format!("site.yaml:{name}"));
        request.recording.task =
            Some(TaskMetadata { project, host, name, place, identity, secret: false });
        self.host.begin_module_run(ModuleRun::new(true, Vec::new()));
        self.host.track(tracked_task(&request, &COPY, TaskSecrets::default()).unwrap());
        work(self.host);
        let tracked = self.host.take_tracked().unwrap();
        self.declarations.extend(tracked.finish(self.host, &request.args, false, false));
    }

    fn copy_tree(&mut self, name: &str) {
        let [omitted, rewritten] = [(); 2].map(|()| self.one_in(6).then(|| self.any_file()));
        let mode = self.one_in(6).then_some(0o640);
        let directories = DIRECTORIES[..if self.one_in(8) { 1 } else { 3 }].iter();
        let directories: Vec<PathBuf> = directories.map(|name| self.root.join(name)).collect();
        // As with `creates`, the task may find nothing to do and name no files.
        let is_idle = self.one_in(10);
        let identity = format!("{omitted:?} {rewritten:?} {mode:?} {}", directories.len());
        self.run_task(name, identity, |host| {
            for directory in directories.iter().filter(|_| !is_idle) {
                converge(host, directory, Entry::Directory, None);
                let files = (0..FILES_PER_DIRECTORY).map(|name| directory.join(name.to_string()));
                for file in files.filter(|file| Some(file) != omitted.as_ref()) {
                    let text = if Some(&file) == rewritten.as_ref() { "new\n" } else { "line\n" };
                    converge(host, &file, Entry::File(Content::of(text)), mode);
                }
            }
        });
    }

    fn touch_one_file(&mut self) {
        let file = self.any_file();
        let identity = file.display().to_string();
        match self.random.below(3) {
            0 => self.run_task("remove", identity, |host| {
                converge(host, &file, Entry::Absent, None);
            }),
            1 => self.run_task("write", identity, |host| {
                converge(host, &file, Entry::File(Content::of("line\n")), None);
            }),
            _ => self.run_task("line", identity, |host| {
                host.declare_part(&file, "line\n", &FilePart::lines("line")).unwrap();
            }),
        }
    }

    fn tamper(&mut self) {
        let file = self.any_file();
        std::fs::write(&file, "edited\n").unwrap();
        match self.random.below(2) {
            0 => std::fs::remove_file(&file).unwrap(),
            _ => std::fs::set_permissions(&file, PermissionsExt::from_mode(0o600)).unwrap(),
        }
    }

    fn play(&mut self, number: usize) -> RunReport {
        type Step = fn(&mut Scenario<'_>);
        // Each step has its chance out of twelve.
        let steps: [(usize, Step); 7] = [
            (1, |run| std::fs::write(run.any_file(), "line\n").unwrap()),
            (1, |run| run.tamper()),
            (10, |run| run.copy_tree("tree")),
            (1, |run| run.copy_tree("same tree")),
            (2, |run| run.touch_one_file()),
            (1, |run| run.tamper()),
            (1, |run| {
                let mode = PermissionsExt::from_mode(0o604);
                let file = run.any_file();
                file.exists().then(|| std::fs::set_permissions(file, mode).unwrap());
            }),
        ];
        for (chance, step) in steps {
            if self.random.below(12) < chance {
                step(self);
            }
        }
        let TaskOwner { project, host } = self.owner.clone();
        let other = TaskOwner { project: "other".into(), host: host.clone() };
        let formerly = Vec::from_iter(self.one_in(4).then_some(other));
        let hosts =
            vec![HostRun { host, complete: !self.one_in(5), formerly, ..HostRun::default() }];
        RunReport::of(Run { id: number.to_string(), project, hosts, ..Run::default() })
    }
}

fn converge(host: &mut Host, path: &Path, entry: Entry, mode: Option<u32>) {
    let desired =
        DesiredPath { entry: Some(entry), mode: mode.map(Mode::Bits), ..Default::default() };
    host.files().converge(path, &desired).unwrap();
}

fn record(ledger: &mut Ledger, host: &mut Host, report: &RunReport, declarations: &[Declaration]) {
    let outcome = RunOutcome::Succeeded;
    let (handled_orphans, reverted) = (&[][..], &[][..]);
    let ended =
        EndedRun { report, declarations, handled_orphans, reverted, outcome, modules: None };
    ledger.record_run(host, &ended);
    ledger.moved_owners.clear();
}

#[test]
fn a_ledger_with_groups_records_the_same_as_one_without() {
    let mut runs_that_kept_groups = 0;
    for seed in 0..30 {
        let (mut harness, mut random) = (TestHost::new(), SeededRandom(seed));
        let root = harness.dir.path().canonicalize().unwrap();
        let (mut plain, mut folded) = (Ledger::default(), Ledger::default());
        for number in 0..15 {
            let project = if random.below(10) == 0 { "other" } else { "shop" }.to_owned();
            let mut scenario = Scenario {
                host: &mut harness.host,
                random: &mut random,
                root: &root,
                owner: TaskOwner { project, host: "web".into() },
                declarations: Vec::new(),
            };
            let report = scenario.play(number);
            let Scenario { host, mut declarations, .. } = scenario;
            record(&mut plain, host, &report, &declarations);
            declarations.iter_mut().for_each(|declaration| declaration.fold(1));
            let journalled = rmp_serde::to_vec_named(&declarations).unwrap();
            let declarations: Vec<Declaration> = rmp_serde::from_slice(&journalled).unwrap();
            record(&mut folded, host, &report, &declarations);
            runs_that_kept_groups += usize::from(folded.has_groups());
            folded.fold(1);
            folded = serde_json::from_str(&serde_json::to_string(&folded).unwrap()).unwrap();
            let mut unfolded = folded.clone();
            unfolded.unfold();
            assert_eq!(unfolded, plain, "seed {seed}, run {number}");
        }
    }
    assert!(runs_that_kept_groups > 100, "{runs_that_kept_groups}");
}

#[test]
fn a_stored_group_keeps_its_meaning() {
    let stored = |claims: &str, resources: &str| -> Ledger {
        let deployment = format!(
            r#"{{"project": "", "host": "", "tasks": [{{"claims": [{claims}]}}], "resources": [{resources}]}}"#
        );
        serde_json::from_str(&format!(r#"{{"version": 3, "deployments": [{deployment}]}}"#))
            .unwrap()
    };
    let mut grouped = stored(
        r#"{"id": {"files": "1f"}, "aspects": {"content": true}}"#,
        r#"[{"files": "1f"}, {"files": {"directory": "/usr/lib/", "prefix": "/lib/",
            "files": [["a", "5 7.000000001", "2e", 420, 1, 2, "created"]]}}]"#,
    );
    grouped.unfold();
    let plain = stored(
        r#"{"id": {"path": "/usr/lib/a"}, "aspects": {"content": true}}"#,
        r#"[{"path": "/usr/lib/a"}, {"kind": "file", "name": "/lib/a", "origin": "created",
            "removal": "if_unchanged", "content": {"digest": "2e", "mark": "5 7.000000001"},
            "mark": "5 7.000000001", "permissions": {"mode": 420, "uid": 1, "gid": 2}}]"#,
    );
    assert_eq!(grouped, plain);
}
