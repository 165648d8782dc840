//! Fault injection for runs over a three-server bus, with two sites of two workers each. A second
//! controller resumes where the first stopped, automatically if the first died, and each task runs
//! exactly once on every host.
//!
//! By default, the test uses a fixed sample of fault points. Set `ENGINE_FAULTS` to `all` or to a
//! comma-separated list such as `7,12`.

use std::process::{Child, Stdio};
use std::time::{Duration, Instant};
use tests::bus::{Bus, RunningProcess};
use tests::program::engine_command;
use tests::{Hosts, Program};

const FAULT_POINTS: usize = 60;
/// Spread over the run, with each of the `FAULTS`.
const DEFAULT_SAMPLE: [usize; 5] = [5, 16, 27, 38, 49];
const TASK_COUNT: usize = 10;
const WORKERS: [(&str, &str); 4] =
    [("west-1", "west"), ("west-2", "west"), ("east-1", "east"), ("east-2", "east")];
const CONTROLLERS: [&str; 2] = ["desk", "other"];

/// The components that can fail.
const FAULTS: [&str; 5] = [
    "a worker",
    "the controller",
    "a server of the bus",
    "the way to a host",
    "the way to a host, for long",
];

struct Fleet {
    hosts: Hosts,
    bus: Bus,
    workers: Vec<Option<RunningProcess>>,
    /// The second controller, which waits for runs to take over.
    _standby: RunningProcess,
}

/// The standby controller's jobs.
const JOBS: &str = "jobs:\n  - {name: others, every: 5s, take_over: true}\n";

impl Fleet {
    fn new() -> Fleet {
        let hosts = Hosts::for_test(4, &[]);
        let bus = Bus::cluster("127.0.0.1", 3);
        bus.exchange_keys(&CONTROLLERS, &WORKERS.map(|(name, _)| name));
        let mut inventory = hosts.inventory("root");
        for (index, (_, site)) in WORKERS.iter().enumerate() {
            let name = format!("    node-{index}:\n");
            inventory = inventory.replace(&name, &format!("{name}      engine_site: {site}\n"));
        }
        // A running command dies with its connection and is restarted, so it writes its mark only
        // at the end.
        let mark = |number: usize| format!("    - shell: sleep 0.3; echo {number} >>/srv/marks\n");
        let tasks: String = (0..TASK_COUNT).map(mark).collect();
        // Each controller has a clone of the same repository.
        for directory in CONTROLLERS.map(|controller| bus.path(controller).join("shop")) {
            std::fs::create_dir(&directory).unwrap();
            std::fs::write(directory.join("hosts.yaml"), &inventory).unwrap();
            std::fs::write(
                directory.join("site.yaml"),
                format!("- hosts: all\n  gather_facts: false\n  tasks:\n{tasks}"),
            )
            .unwrap();
        }
        let workers = WORKERS.iter().map(|_| None).collect();
        let home = bus.path(CONTROLLERS[1]);
        std::fs::write(home.join("shop/serve.yaml"), JOBS).unwrap();
        let standby = bus.spawn_engine(CONTROLLERS[1], "shop", &["serve", "--listen", "off"]);
        let mut fleet = Fleet { hosts, bus, workers, _standby: standby };
        (0..WORKERS.len()).for_each(|number| fleet.start_worker(number));
        fleet
    }

    fn start_worker(&mut self, number: usize) {
        let (name, site) = WORKERS[number];
        self.workers[number] = Some(self.bus.start_worker(name, &["worker", "--site", site]));
    }

    fn apply_args(&self) -> [String; 7] {
        ["apply", "--yes", "--bus", &self.bus.url(), "-i", "hosts.yaml", "site.yaml"]
            .map(str::to_owned)
    }

    fn start_apply(&self) -> Child {
        let home = self.bus.path(CONTROLLERS[0]);
        let mut command = engine_command(&home, &home.join("shop"));
        command
            .args(self.apply_args())
            .env_remove("XDG_CONFIG_HOME")
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(std::fs::File::create(home.join("said")).unwrap())
            .spawn()
            .unwrap()
    }

    fn marks(&self, index: usize) -> String {
        std::fs::read_to_string(self.hosts.root(index).join("srv/marks")).unwrap_or_default()
    }

    /// Waits for the standby to take over and finish a run. Returns the exit code and the standby's
    /// output after the prefix `earlier_output`.
    fn wait_for_takeover(&self, earlier_output: &str) -> (Option<i32>, String) {
        let began = Instant::now();
        loop {
            let output = self.bus.output(CONTROLLERS[1])[earlier_output.len()..].to_owned();
            let code = output
                .split_once("others: exited with code ")
                .and_then(|(_, rest)| rest.split(' ').next()?.parse().ok());
            if code.is_some() || began.elapsed() > Duration::from_secs(300) {
                return (code, output);
            }
            std::thread::sleep(Duration::from_millis(200));
        }
    }

    /// Injects a fault during a run, and returns a description of anything that went wrong.
    fn fail_at(&mut self, fault_point: usize) -> Option<String> {
        let began = Instant::now();
        (0..4).for_each(|index| drop(self.hosts.sh(index, "rm -f /srv/marks")));
        let earlier_output = self.bus.output(CONTROLLERS[1]);
        let mut run = self.start_apply();
        let (fault, which) = (FAULTS[fault_point % FAULTS.len()], fault_point / FAULTS.len());
        while self.marks(which % 4).lines().count() <= which % (TASK_COUNT - 1) {
            assert!(
                began.elapsed() < Duration::from_secs(90) && run.try_wait().unwrap().is_none(),
                "the run has not started"
            );
            std::thread::sleep(Duration::from_millis(50));
        }
        match fault_point % FAULTS.len() {
            0 => self.workers[which % 4] = None,
            1 => run.kill().unwrap(),
            2 => {
                self.bus.stop_server(which % 3);
                std::thread::sleep(Duration::from_secs(2));
                self.bus.start_server(which % 3);
            }
            length => {
                self.hosts.unplug(which % 4).unwrap();
                std::thread::sleep(Duration::from_secs(if length == 3 { 3 } else { 50 }));
                self.hosts.plug(which % 4).unwrap();
            }
        }
        let code = run.wait().unwrap().code();
        let mut output =
            std::fs::read_to_string(self.bus.path(CONTROLLERS[0]).join("said")).unwrap();
        let mut final_code = code;
        if fault_point % FAULTS.len() == 1 {
            let taken = self.wait_for_takeover(&earlier_output);
            output += &format!("\nthen, by itself:\n{}", taken.1);
            final_code = taken.0;
        } else if code != Some(0) {
            let home = self.bus.path(CONTROLLERS[1]);
            let args = self.apply_args().into_iter().chain(["--resume".to_owned()]);
            let again = Program::engine(args, &home, &home.join("shop")).run();
            output += &format!("\nthen:\n{}{}", again.err, again.out);
            final_code = Some(again.code);
        }
        if fault_point.is_multiple_of(FAULTS.len()) {
            self.start_worker(which % 4);
        }
        let expected_marks: String = (0..TASK_COUNT).map(|number| format!("{number}\n")).collect();
        let wrong: Vec<String> = (0..4)
            .map(|index| self.marks(index))
            .filter(|marks| *marks != expected_marks)
            .map(|marks| marks.replace('\n', " "))
            .collect();
        eprintln!(
            "fault point {fault_point}, {fault}: exit {code:?}, then {final_code:?}, {} wrong, {:.0} s",
            wrong.len(),
            began.elapsed().as_secs_f64()
        );
        // The other faults must need neither intervention nor a takeover.
        let recovered_unaided = code == Some(0) || matches!(fault_point % FAULTS.len(), 1 | 4);
        let recovered_unaided = recovered_unaided
            && (fault_point % FAULTS.len() == 1
                || !self.bus.output(CONTROLLERS[1])[earlier_output.len()..]
                    .contains("is gone; resuming its run"));
        (final_code != Some(0) || !recovered_unaided || !wrong.is_empty()).then(|| {
            format!("fault point {fault_point}, {fault}: {final_code:?} {wrong:?}\n{output}")
        })
    }
}

#[test]
#[ignore = "needs test hosts"]
fn each_task_runs_once_despite_bus_faults() {
    let mut fleet = Fleet::new();
    let fault_points = super::fault_points("ENGINE_FAULTS", FAULT_POINTS, &DEFAULT_SAMPLE);
    eprintln!("fault points (ENGINE_FAULTS): {fault_points:?}");
    let failures: Vec<String> =
        fault_points.into_iter().filter_map(|fault_point| fleet.fail_at(fault_point)).collect();
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}
