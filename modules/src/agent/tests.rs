//! Tests the agent over pipes, with purpose-built modules.

use super::work::failure_response;
use super::*;
use contract::module::Effects;
use host::Command;
use host::files::{Content, DesiredPath, Entry};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use protocol::wire::{Mode, Permission, ProcessSettings, QueuePosition, Request, Response, Status};
use std::io::{PipeReader, PipeWriter};
use std::path::Path;

const HELLO_HASH: &str = "ea8f163db38682925e4491c5e58d4bb3506ef8c14eb78a86e908c5624a67200f";

/// Looks up a test module. Each does one thing, and is named after it.
fn find(name: &str) -> Option<&'static Module> {
    const fn module(
        name: &'static str,
        converge: fn(&Map, &mut Host) -> Result<Outcome, ModuleError>,
    ) -> Module {
        Module {
            name,
            collection: "engine",
            aliases: &[],
            doc: "",
            examples: &[],
            effects: Effects::World,
            arguments: || &[],
            check: |_| Ok(()),
            converge,
            foresight: contract::module::Foresight::Declares,
            tells_facts: false,
        }
    }
    const MODULES: &[Module] = &[
        module("echo", |args, host| {
            Ok(Outcome { returns: args.clone(), ..Outcome::new() }.with("live", host.is_live()))
        }),
        module("sh", |args, host| {
            let line = args.get("line").map(Value::to_string).unwrap_or_default();
            Ok(Outcome::new().with(
                "said",
                host.run_and_record(&Command::new(["sh", "-c", &line]))?.map(|o| o.stdout_text()),
            ))
        }),
        module("look", |args, host| {
            host.query(&Command::new([
                "sh",
                "-c",
                &args.get("line").map(Value::to_string).unwrap_or_default(),
            ]))?;
            Ok(Outcome::new())
        }),
        module("put", |args, host| {
            let text = |name: &str| args.get(name).map(Value::to_string).unwrap_or_default();
            let desired = DesiredPath {
                entry: Some(Entry::File(Content::Blob(text("hash")))),
                ..DesiredPath::default()
            };
            host.files().converge(Path::new(&text("path")), &desired)?;
            Ok(Outcome::new())
        }),
        module("read", |args, host| {
            let text = |name: &str| args.get(name).map(Value::to_string).unwrap_or_default();
            let read = host.files().read(Path::new(&text("path")))?;
            Ok(Outcome::new()
                .with("content", read.map(|bytes| String::from_utf8_lossy(&bytes).into_owned())))
        }),
        module("many", |args, host| {
            for number in 0..5000 {
                host.record_change(protocol::change::Change::new(
                    protocol::change::Action::Create,
                    Kind::File,
                    format!("/{number}"),
                ));
                host.stream_changes();
            }
            // Simulates a plan that discovers late that it has to guess.
            match args.get("doubts").is_some() && !host.allows_assumptions() {
                true => Err(ModuleError::Unknown("what is there".into())),
                false => Ok(Outcome::new().with("changed", host.has_changes())),
            }
        }),
        module("break", |_, _| panic!("at the seams")),
        module("shrug", |_, _| Err(ModuleError::Unknown("who knows".into()))),
        module("much", |_, _| {
            Ok(Outcome::new().with("text", "x".repeat(protocol::wire::frames::FRAME_LIMIT)))
        }),
    ];
    MODULES.iter().find(|m| m.name == name)
}

fn mode(live: bool) -> Mode {
    if live { Mode::Apply } else { Mode::PLAN }
}

fn request(module: &str, mode: Mode) -> Request {
    Request::for_module(7, module, Map::default(), mode, Permission::Any)
}

/// A fake controller.
struct FakeController {
    to_agent: PipeWriter,
    from_agent: PipeReader,
    agent: thread::JoinHandle<io::Result<()>>,
}

impl FakeController {
    fn start() -> FakeController {
        FakeController::start_with(false)
    }

    fn start_with(panics_are_fatal: bool) -> FakeController {
        let (input, to_agent) = io::pipe().expect("a pipe");
        let (mut from_agent, output) = io::pipe().expect("a pipe");
        let agent = thread::spawn(move || {
            serve_modules(
                Capabilities { find_module: find, ..FULL },
                StartMode::Full(None),
                input,
                output,
                panics_are_fatal,
            )
        });
        let hello = protocol::wire::frames::read_frame(&mut from_agent).expect("a message");
        assert!(matches!(hello, Some(FromAgent::Hello(Hello { user, .. })) if !user.is_empty()));
        FakeController { to_agent, from_agent, agent }
    }
    fn send(&mut self, message: &ToAgent) {
        protocol::wire::frames::write_frame(&mut self.to_agent, message).expect("sent");
    }
    fn send_task(&mut self, module: &str, args: &[(&str, &str)], live: bool, timeout: u64) {
        self.request(module, args, mode(live), timeout);
    }
    fn send_live_task_in_plan(&mut self, module: &str, args: &[(&str, &str)]) {
        self.request(module, args, Mode::ApplyDuringPlan, 0);
    }
    fn request(&mut self, module: &str, args: &[(&str, &str)], mode: Mode, timeout_seconds: u64) {
        let args = args.iter().map(|(k, v)| (Value::str(k), Value::str(v))).collect();
        let environment = vec![("E".into(), "env".into())];
        self.send(&ToAgent::Run(Box::new(Request {
            args,
            process: ProcessSettings { environment, timeout_seconds, ..ProcessSettings::default() },
            ..request(module, mode)
        })));
    }
    fn receive(&mut self) -> FromAgent {
        protocol::wire::frames::read_frame(&mut self.from_agent)
            .expect("a message")
            .expect("not the end")
    }
    fn receive_response(&mut self) -> Response {
        match self.receive() {
            FromAgent::Done(response) => response,
            other => panic!("{other:?}"),
        }
    }
    fn receive_failure(&mut self) -> String {
        match self.receive_response().status {
            Status::Failed(failure) => failure.message,
            other => panic!("{other:?}"),
        }
    }
    fn stop(mut self) {
        self.send(&ToAgent::Stop);
        self.agent.join().expect("no panic").expect("a clean end");
    }
}

#[test]
fn consecutive_responses_share_one_write() {
    struct Writes(Vec<Vec<u8>>);
    impl Write for Writes {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.push(bytes.to_vec());
            Ok(bytes.len())
        }
        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }
    let done = |id| Box::new(FromAgent::Done(Response { id, ..Response::default() }));
    let (to_main, events) = channel();
    for event in [
        Event::SendBatched(done(1)),
        Event::SendBatched(done(2)),
        Event::Send(done(3)),
        Event::SendBatched(done(4)),
        Event::Stopped,
    ] {
        to_main.send(event).expect("sent");
    }
    let mut writes = Writes(Vec::new());
    let link = &link::Link::new(std::sync::mpsc::sync_channel(1).0, to_main);
    let children = &host::processes::command::ChildProcesses::default();
    forwarder::Forwarder { events: &events, children, link, running: None }
        .forward_events(&mut MessageWriter::new(&mut writes))
        .expect("a clean end");
    let frames = |ids: &[u64]| {
        ids.iter().flat_map(|id| done(*id).to_frame().expect("a frame")).collect::<Vec<u8>>()
    };
    assert_eq!(writes.0, [frames(&[1, 2, 3]), frames(&[4])]);
}

#[test]
fn responses_are_flushed_on_changes_and_before_programs() {
    let next = |module: &str, live| ToAgent::Run(Box::new(request(module, mode(live))));
    let (quiet, file) = (Response::default(), next("file", true));
    let change = protocol::change::Change::new(protocol::change::Action::Create, Kind::File, "/a");
    let changed = Response { changes: vec![change], ..Response::default() };
    assert!(
        runner::can_batch(&quiet, true, Some(&file))
            && runner::can_batch(&changed, false, Some(&next("shell", false)))
    );
    for (response, next) in [
        (&changed, Some(&file)),
        (&failure_response(1, Failure::new("no"), Vec::new()), Some(&file)),
        (&quiet, Some(&next("shell", true))),
        (&quiet, Some(&ToAgent::Stop)),
        (&quiet, None),
    ] {
        assert!(!runner::can_batch(response, true, next), "{response:?} {next:?}");
    }
}

#[test]
fn response_does_not_wait_for_a_slow_later_task() {
    let directory = tempfile::tempdir().expect("a directory");
    let [sent, received] = ["sent", "heard"].map(|name| directory.path().join(name));
    let awaiting = |file: &Path| format!("until [ -e {} ]; do sleep 0.01; done", file.display());
    let mut engine = FakeController::start();
    // The first task keeps the agent busy until the others have arrived.
    engine.send_task("sh", &[("line", &awaiting(&sent))], true, 20);
    engine.send_task("echo", &[("word", "quick")], true, 0);
    // Modules may be slow in a plan too.
    engine.send_task("look", &[("line", &awaiting(&received))], false, 20);
    std::fs::write(&sent, "").expect("written");
    engine.receive_response();
    assert_eq!(engine.receive_response().returns.get("word"), Some(&Value::str("quick")));
    std::fs::write(&received, "").expect("written");
    assert!(matches!(engine.receive_response().status, Status::Done));
    engine.stop();
}

#[test]
fn pipelined_requests_are_answered_in_order() {
    let mut engine = FakeController::start();
    for word in ["a", "b", "c"] {
        engine.send_task("echo", &[("word", word)], false, 0);
    }
    for word in ["a", "b", "c"] {
        let done = engine.receive_response();
        assert_eq!((done.id, done.returns.get("word")), (7, Some(&Value::str(word))));
    }
    engine.stop();
}

#[test]
fn pipelined_requests_are_refused_after_a_failure() {
    let mut engine = FakeController::start();
    let mut run_task = |module: &str, number, failures, ahead| {
        let args = [(Value::str("word"), Value::str("a"))].into_iter().collect();
        let queue_position = Some(QueuePosition { number, failures, ahead });
        engine.send(&ToAgent::Run(Box::new(Request {
            args,
            queue_position,
            ..request(module, Mode::Apply)
        })));
        engine.receive_response().status
    };
    assert!(matches!(run_task("break", 1, 0, false), Status::Failed(_)));
    assert!(matches!(run_task("echo", 1, 0, true), Status::Done), "another item of the same step");
    assert!(matches!(run_task("echo", 2, 0, true), Status::Refused));
    assert!(matches!(run_task("echo", 2, 1, false), Status::Done), "asked for again, in its turn");
    assert!(
        matches!(run_task("echo", 3, 0, true), Status::Refused),
        "it was on its way all the time"
    );
    assert!(matches!(run_task("echo", 3, 1, true), Status::Done));
    engine.send(&ToAgent::HoldPipelinedRequests);
    let queue_position = Some(QueuePosition { number: 4, failures: 1, ahead: true });
    engine.send(&ToAgent::Run(Box::new(Request { queue_position, ..request("echo", Mode::PLAN) })));
    assert!(matches!(engine.receive_response().status, Status::Refused), "the run was stopped");
    engine.stop();
}

#[test]
fn runs_live_and_planned() {
    let mut engine = FakeController::start();
    engine.send_task("sh", &[("line", "printf $E; cat")], true, 0);
    let done = engine.receive_response();
    assert_eq!(
        done.returns.get("said"),
        Some(&Value::str("env")),
        "a program reads nothing of the wire"
    );
    assert_eq!(done.changes.len(), 1);
    engine.send_task("sh", &[("line", "exit 1")], false, 0);
    assert_eq!(engine.receive_response().returns.get("said"), Some(&Value::Null));
    engine.stop();
}

#[test]
fn every_failure_produces_a_response() {
    let mut engine = FakeController::start();
    for (module, live, expected) in [
        ("no-such", true, "the agent has no module `no-such`"),
        ("break", true, "the module `break` crashed: at the seams"),
        ("shrug", true, "`shrug` cannot continue: who knows"),
        ("much", true, "the module's result is too large to send"),
    ] {
        engine.send_task(module, &[], live, 0);
        let message = engine.receive_failure();
        assert!(message.starts_with(expected), "{message}");
    }
    engine.send_task("shrug", &[], false, 0);
    assert!(matches!(engine.receive_response().status, Status::Unknown(why) if why == "who knows"));
    engine.stop();
}

#[test]
fn fatal_panic_fails_the_running_task() {
    let mut engine = FakeController::start_with(true);
    engine.send_task("break", &[], true, 0);
    engine.send_task("echo", &[], true, 0);
    let output: Vec<FromAgent> = std::iter::from_fn(|| {
        protocol::wire::frames::read_frame(&mut engine.from_agent).ok().flatten()
    })
    .collect();
    let [FromAgent::Aborting, FromAgent::Done(response)] = &output[..] else {
        panic!("{output:?}");
    };
    let Status::Failed(failure) = &response.status else { panic!("{response:?}") };
    assert_eq!(failure.message, "the module `break` crashed: at the seams");
    assert!(engine.agent.join().unwrap().is_err());
}

#[test]
fn task_that_fails_live_may_succeed_after_planned_changes() {
    let mut engine = FakeController::start();
    engine.send_live_task_in_plan("break", &[]);
    assert!(engine.receive_failure().contains("crashed"), "nothing is planned yet");
    engine.send_task("sh", &[("line", "install")], false, 0);
    engine.receive_response();
    engine.send_live_task_in_plan("break", &[]);
    let status = engine.receive_response().status;
    assert!(
        matches!(&status, Status::Unknown(why) if why.contains("install") && why.contains("is still pending")),
        "{status:?}"
    );
    engine.stop();
}

#[test]
fn content_is_requested_once_verified_and_cached() {
    let dir = tempfile::tempdir().expect("a directory");
    let at = |name: &str| dir.path().join(name).display().to_string();
    let mut engine = FakeController::start();
    let piece =
        |data: &[u8], last| ToAgent::Blob { hash: HELLO_HASH.into(), data: data.to_vec(), last };
    engine.send_task("put", &[("path", &at("a")), ("hash", HELLO_HASH)], true, 0);
    assert!(matches!(engine.receive(), FromAgent::NeedBlob { hash, .. } if hash == HELLO_HASH));
    engine.send(&piece(b"damaged", true));
    assert!(engine.receive_failure().starts_with("the content of the file arrived damaged"));
    engine.send_task("put", &[("path", &at("a")), ("hash", HELLO_HASH)], true, 0);
    assert!(matches!(engine.receive(), FromAgent::NeedBlob { .. }));
    engine.send(&ToAgent::NoBlob { hash: HELLO_HASH.into(), why: "it is gone".into() });
    assert!(engine.receive_failure().ends_with("cannot fetch the file's content: it is gone"));
    engine.send_task("put", &[("path", &at("a")), ("hash", HELLO_HASH)], true, 0);
    assert!(matches!(engine.receive(), FromAgent::NeedBlob { .. }));
    engine.send(&piece(b"hel", false));
    engine.send(&piece(b"lo", true));
    assert_eq!(engine.receive_response().changes.len(), 1);
    engine.send_task("put", &[("path", &at("b")), ("hash", HELLO_HASH)], true, 0);
    assert_eq!(engine.receive_response().changes.len(), 1, "no second question");
    assert_eq!(std::fs::read_to_string(dir.path().join("b")).expect("written"), "hello");
    engine.stop();
}

#[test]
fn plan_continues_in_another_agent() {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("f").display().to_string();
    let (mut one, mut two) = (FakeController::start(), FakeController::start());
    one.send_task("put", &[("path", &path), ("hash", HELLO_HASH)], false, 0);
    one.receive();
    one.send(&ToAgent::Blob { hash: HELLO_HASH.into(), data: b"hello".to_vec(), last: true });
    one.receive_response();
    one.send(&ToAgent::TakeOverlay);
    let FromAgent::Overlay(bytes) = one.receive() else { panic!("no overlay") };
    two.send(&ToAgent::PutOverlay(bytes));
    two.send_task("read", &[("path", &path)], false, 0);
    assert_eq!(two.receive_response().returns.get("content"), Some(&Value::str("hello")));
    two.send_live_task_in_plan("read", &[("path", &path)]);
    assert_eq!(
        two.receive_response().returns.get("content"),
        Some(&Value::Null),
        "a task set aside sees the host"
    );
    let line = Map::from_iter([("line".into(), "true".into())]);
    let probe = Request::for_module(7, "sh", line, Mode::ApplyDuringPlan, Permission::ReadOnly);
    two.send(&ToAgent::Run(Box::new(probe)));
    assert!(matches!(two.receive_response().status, Status::Refused), "it is not yet its turn");
    two.send_task("read", &[("path", &path)], false, 0);
    assert_eq!(
        two.receive_response().returns.get("content"),
        Some(&Value::str("hello")),
        "and leaves the plan as it is"
    );
    two.send_task("read", &[("path", &path)], true, 0);
    assert_eq!(
        two.receive_response().returns.get("content"),
        Some(&Value::Null),
        "live runs see the host"
    );
    two.send_task("read", &[("path", &path)], false, 0);
    assert_eq!(
        two.receive_response().returns.get("content"),
        Some(&Value::Null),
        "and end the plan"
    );
    one.stop();
    two.stop();
}

#[test]
fn kills_programs_on_timeout_and_continues() {
    let mut engine = FakeController::start();
    engine.send_task("sh", &[("line", "sleep 60")], true, 1);
    assert!(engine.receive_failure().contains("was terminated after 1 s"));
    engine.send_task("echo", &[], true, 1);
    engine.receive_response();
    engine.stop();
}

#[test]
fn a_dead_connection_ends_the_program_and_the_agent() {
    let dir = tempfile::tempdir().expect("a directory");
    let (begun, after) = (dir.path().join("begun"), dir.path().join("after"));
    let mut engine = FakeController::start();
    let line = format!("touch {}; sleep 3; touch {}", begun.display(), after.display());
    engine.send_task("sh", &[("line", &line)], true, 0);
    while !begun.exists() {
        thread::sleep(Duration::from_millis(5));
    }
    let FakeController { to_agent, agent, .. } = engine;
    drop(to_agent);
    agent.join().expect("no panic").expect("a clean end");
    thread::sleep(Duration::from_millis(3500));
    assert!(!after.exists(), "the program went on");
}

#[test]
fn garbage_is_refused() {
    for garbage in [&[0xff_u8; 8][..], &[1, 0, 0, 0, 0xc1][..]] {
        let mut engine = FakeController::start();
        engine.to_agent.write_all(garbage).expect("sent");
        assert!(engine.agent.join().expect("no panic").is_err());
    }
}

#[test]
fn names_are_looked_up_after_pinning() {
    pin_name_service();
    let mut found = std::net::ToSocketAddrs::to_socket_addrs("localhost:80").expect("resolves");
    assert!(found.any(|address| address.ip().is_loopback()));
}

#[test]
fn large_plans_stream_their_changes() {
    for (live, doubts) in [(false, false), (false, true), (true, false)] {
        let mut engine = FakeController::start();
        engine.send_task("many", if doubts { &[("doubts", "yes")] } else { &[] }, live, 0);
        let (mut streamed, mut reported) = (Vec::new(), 0);
        let response = loop {
            match engine.receive() {
                FromAgent::Changes { id: 7, after, changes } => {
                    reported += changes.len();
                    streamed.truncate(after);
                    streamed.extend(changes);
                }
                FromAgent::Done(response) => break response,
                other => panic!("{other:?}"),
            }
        };
        assert_eq!(
            reported,
            if live {
                0
            } else if doubts {
                8000
            } else {
                4000
            }
        );
        streamed.extend(response.changes);
        let names: Vec<&str> = streamed.iter().map(|change| change.name.as_str()).collect();
        assert_eq!((names.len(), names[0], names[4999]), (5000, "/0", "/4999"));
        assert_eq!(response.returns.get("changed"), Some(&Value::Bool(true)));
        engine.stop();
    }
}
