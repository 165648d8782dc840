//! Tests the agent over pipes, with purpose-built modules.

use super::*;
use contract::module::Effects;
use host::Command;
use host::files::{Content, Desired, Entry};
use protocol::messages::{QueuePosition, Request, Response, Status};
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::io::{PipeReader, PipeWriter};
use std::path::Path;

const HELLO: &str = "ea8f163db38682925e4491c5e58d4bb3506ef8c14eb78a86e908c5624a67200f";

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
            Ok(Outcome::new()
                .with("said", host.execute(&Command::new(["sh", "-c", &line]))?.map(|o| o.text())))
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
            let desired = Desired {
                entry: Some(Entry::File(Content::Blob(text("hash")))),
                ..Desired::default()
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
                host.record(protocol::change::Change::new(
                    protocol::change::Action::Create,
                    "file",
                    format!("/{number}"),
                ));
                host.stream_changes();
            }
            // Simulates a plan that discovers late that it has to guess.
            match args.get("doubts").is_some() && !host.is_guessing() {
                true => Err(ModuleError::Unknown("what is there".into())),
                false => Ok(Outcome::new().with("changed", host.changed())),
            }
        }),
        module("break", |_, _| panic!("at the seams")),
        module("shrug", |_, _| Err(ModuleError::Unknown("who knows".into()))),
        module("much", |_, _| {
            Ok(Outcome::new().with("text", "x".repeat(protocol::messages::FRAME_LIMIT)))
        }),
    ];
    MODULES.iter().find(|m| m.name == name)
}

/// A fake controller.
struct Engine {
    to: PipeWriter,
    from: PipeReader,
    agent: thread::JoinHandle<io::Result<()>>,
}

impl Engine {
    fn start() -> Engine {
        Engine::start_with(false)
    }

    fn start_with(panics_end: bool) -> Engine {
        let (input, to) = io::pipe().expect("a pipe");
        let (mut from, output) = io::pipe().expect("a pipe");
        let agent = thread::spawn(move || {
            serve_modules(
                Capabilities { find, ..FULL },
                Start::Full(None),
                input,
                output,
                panics_end,
            )
        });
        let hello = protocol::messages::read_frame(&mut from).expect("a message");
        assert!(matches!(hello, Some(FromAgent::Hello { user, .. }) if !user.is_empty()));
        Engine { to, from, agent }
    }
    fn tell(&mut self, message: &ToAgent) {
        protocol::messages::write_frame(&mut self.to, message).expect("sent");
    }
    fn ask(&mut self, module: &str, args: &[(&str, &str)], live: bool, timeout: u64) {
        self.request(module, args, live, timeout, false);
    }
    fn ask_aside(&mut self, module: &str, args: &[(&str, &str)]) {
        self.request(module, args, true, 0, true);
    }
    fn request(
        &mut self,
        module: &str,
        args: &[(&str, &str)],
        live: bool,
        timeout: u64,
        aside: bool,
    ) {
        let args = args.iter().map(|(k, v)| (Value::str(k), Value::str(v))).collect();
        let environment = vec![("E".into(), "env".into())];
        self.tell(&ToAgent::Run(Box::new(Request {
            id: 7,
            module: module.into(),
            args,
            live,
            aside,
            environment,
            timeout,
            ..Request::default()
        })));
    }
    fn hear(&mut self) -> FromAgent {
        protocol::messages::read_frame(&mut self.from).expect("a message").expect("not the end")
    }
    fn done(&mut self) -> Response {
        match self.hear() {
            FromAgent::Done(response) => response,
            other => panic!("{other:?}"),
        }
    }
    fn failure(&mut self) -> String {
        match self.done().status {
            Status::Failed(failure) => failure.message,
            other => panic!("{other:?}"),
        }
    }
    fn stop(mut self) {
        self.tell(&ToAgent::Stop);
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
    forward_events(&mut Output::new(&mut writes), &events, &Children::default())
        .expect("a clean end");
    let frames = |ids: &[u64]| {
        ids.iter()
            .flat_map(|id| messages::encode(&done(*id)).expect("a frame"))
            .collect::<Vec<u8>>()
    };
    assert_eq!(writes.0, [frames(&[1, 2, 3]), frames(&[4])]);
}

#[test]
fn responses_are_flushed_on_changes_and_before_programs() {
    let next = |module: &str, live| {
        ToAgent::Run(Box::new(Request { module: module.into(), live, ..Request::default() }))
    };
    let (quiet, file) = (Response::default(), next("file", true));
    let change = protocol::change::Change::new(protocol::change::Action::Create, "file", "/a");
    let changed = Response { changes: vec![change], ..Response::default() };
    assert!(
        runner::can_batch(&quiet, true, Some(&file))
            && runner::can_batch(&changed, false, Some(&next("shell", false)))
    );
    for (response, next) in [
        (&changed, Some(&file)),
        (&failed(1, Failure::new("no"), Vec::new()), Some(&file)),
        (&quiet, Some(&next("shell", true))),
        (&quiet, Some(&ToAgent::Stop)),
        (&quiet, None),
    ] {
        assert!(!runner::can_batch(response, true, next), "{response:?} {next:?}");
    }
}

#[test]
fn response_does_not_wait_for_a_slow_later_task() {
    let folder = tempfile::tempdir().expect("a folder");
    let [sent, received] = ["sent", "heard"].map(|name| folder.path().join(name));
    let awaiting = |file: &Path| format!("until [ -e {} ]; do sleep 0.01; done", file.display());
    let mut engine = Engine::start();
    // The first task keeps the agent busy until the others have arrived.
    engine.ask("sh", &[("line", &awaiting(&sent))], true, 20);
    engine.ask("echo", &[("word", "quick")], true, 0);
    // Modules may be slow in a plan too.
    engine.ask("look", &[("line", &awaiting(&received))], false, 20);
    std::fs::write(&sent, "").expect("written");
    engine.done();
    assert_eq!(engine.done().returns.get("word"), Some(&Value::str("quick")));
    std::fs::write(&received, "").expect("written");
    assert!(matches!(engine.done().status, Status::Done));
    engine.stop();
}

#[test]
fn pipelined_requests_are_answered_in_order() {
    let mut engine = Engine::start();
    for word in ["a", "b", "c"] {
        engine.ask("echo", &[("word", word)], false, 0);
    }
    for word in ["a", "b", "c"] {
        let done = engine.done();
        assert_eq!((done.id, done.returns.get("word")), (7, Some(&Value::str(word))));
    }
    engine.stop();
}

#[test]
fn pipelined_requests_are_refused_after_a_failure() {
    let mut engine = Engine::start();
    let mut ask = |module: &str, number, failures, ahead| {
        let args = [(Value::str("word"), Value::str("a"))].into_iter().collect();
        let turn = Some(QueuePosition { number, failures, ahead });
        engine.tell(&ToAgent::Run(Box::new(Request {
            id: 7,
            module: module.into(),
            args,
            live: true,
            turn,
            ..Request::default()
        })));
        engine.done().status
    };
    assert!(matches!(ask("break", 1, 0, false), Status::Failed(_)));
    assert!(matches!(ask("echo", 1, 0, true), Status::Done), "another item of the same step");
    assert!(matches!(ask("echo", 2, 0, true), Status::Refused));
    assert!(matches!(ask("echo", 2, 1, false), Status::Done), "asked for again, in its turn");
    assert!(matches!(ask("echo", 3, 0, true), Status::Refused), "it was on its way all the time");
    assert!(matches!(ask("echo", 3, 1, true), Status::Done));
    engine.tell(&ToAgent::Hold);
    let turn = Some(QueuePosition { number: 4, failures: 1, ahead: true });
    engine.tell(&ToAgent::Run(Box::new(Request {
        id: 7,
        module: "echo".into(),
        turn,
        ..Request::default()
    })));
    assert!(matches!(engine.done().status, Status::Refused), "the run was stopped");
    engine.stop();
}

#[test]
fn runs_live_and_planned() {
    let mut engine = Engine::start();
    engine.ask("sh", &[("line", "printf $E; cat")], true, 0);
    let done = engine.done();
    assert_eq!(
        done.returns.get("said"),
        Some(&Value::str("env")),
        "a program reads nothing of the wire"
    );
    assert_eq!(done.changes.len(), 1);
    engine.ask("sh", &[("line", "exit 1")], false, 0);
    assert_eq!(engine.done().returns.get("said"), Some(&Value::Null));
    engine.stop();
}

#[test]
fn every_failure_produces_a_response() {
    let mut engine = Engine::start();
    for (module, live, expected) in [
        ("no-such", true, "the agent has no module `no-such`"),
        ("break", true, "the module `break` crashed: at the seams"),
        ("shrug", true, "`shrug` cannot continue: who knows"),
        ("much", true, "the module's result is too large to send"),
    ] {
        engine.ask(module, &[], live, 0);
        let message = engine.failure();
        assert!(message.starts_with(expected), "{message}");
    }
    engine.ask("shrug", &[], false, 0);
    assert!(matches!(engine.done().status, Status::Unknown(why) if why == "who knows"));
    engine.stop();
}

#[test]
fn fatal_panic_fails_the_running_task() {
    let mut engine = Engine::start_with(true);
    engine.ask("break", &[], true, 0);
    engine.ask("echo", &[], true, 0);
    let output: Vec<FromAgent> =
        std::iter::from_fn(|| protocol::messages::read_frame(&mut engine.from).ok().flatten())
            .collect();
    let [FromAgent::BreaksOff, FromAgent::Done(Response { status: Status::Failed(failure), .. })] =
        &output[..]
    else {
        panic!("{output:?}");
    };
    assert_eq!(failure.message, "the module `break` crashed: at the seams");
    assert!(engine.agent.join().unwrap().is_err());
}

#[test]
fn task_that_fails_live_may_succeed_after_planned_changes() {
    let mut engine = Engine::start();
    engine.ask_aside("break", &[]);
    assert!(engine.failure().contains("crashed"), "nothing is planned yet");
    engine.ask("sh", &[("line", "install")], false, 0);
    engine.done();
    engine.ask_aside("break", &[]);
    let status = engine.done().status;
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
    let mut engine = Engine::start();
    let piece = |data: &[u8], last| ToAgent::Blob { hash: HELLO.into(), data: data.to_vec(), last };
    engine.ask("put", &[("path", &at("a")), ("hash", HELLO)], true, 0);
    assert!(matches!(engine.hear(), FromAgent::NeedBlob { hash, .. } if hash == HELLO));
    engine.tell(&piece(b"damaged", true));
    assert!(engine.failure().starts_with("the content of the file arrived damaged"));
    engine.ask("put", &[("path", &at("a")), ("hash", HELLO)], true, 0);
    assert!(matches!(engine.hear(), FromAgent::NeedBlob { .. }));
    engine.tell(&ToAgent::NoBlob { hash: HELLO.into(), why: "it is gone".into() });
    assert!(engine.failure().ends_with("cannot fetch the file's content: it is gone"));
    engine.ask("put", &[("path", &at("a")), ("hash", HELLO)], true, 0);
    assert!(matches!(engine.hear(), FromAgent::NeedBlob { .. }));
    engine.tell(&piece(b"hel", false));
    engine.tell(&piece(b"lo", true));
    assert_eq!(engine.done().changes.len(), 1);
    engine.ask("put", &[("path", &at("b")), ("hash", HELLO)], true, 0);
    assert_eq!(engine.done().changes.len(), 1, "no second question");
    assert_eq!(std::fs::read_to_string(dir.path().join("b")).expect("written"), "hello");
    engine.stop();
}

#[test]
fn package_file_lists_are_delivered_during_a_task() {
    let mut engine = Engine::start();
    engine.ask("sh", &[("line", "sleep 60")], true, 1);
    engine.tell(&ToAgent::FindPackageFiles(vec!["no-such-package".into()]));
    assert!(matches!(engine.hear(), FromAgent::PackageFiles(found) if found.is_empty()));
    assert!(engine.failure().contains("was terminated after 1 s"));
    engine.stop();
}

#[test]
fn plan_continues_in_another_agent() {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("f").display().to_string();
    let (mut one, mut two) = (Engine::start(), Engine::start());
    one.ask("put", &[("path", &path), ("hash", HELLO)], false, 0);
    one.hear();
    one.tell(&ToAgent::Blob { hash: HELLO.into(), data: b"hello".to_vec(), last: true });
    one.done();
    one.tell(&ToAgent::TakeOverlay);
    let FromAgent::Overlay(bytes) = one.hear() else { panic!("no overlay") };
    two.tell(&ToAgent::PutOverlay(bytes));
    two.ask("read", &[("path", &path)], false, 0);
    assert_eq!(two.done().returns.get("content"), Some(&Value::str("hello")));
    two.ask_aside("read", &[("path", &path)]);
    assert_eq!(
        two.done().returns.get("content"),
        Some(&Value::Null),
        "a task set aside sees the host"
    );
    two.ask("read", &[("path", &path)], false, 0);
    assert_eq!(
        two.done().returns.get("content"),
        Some(&Value::str("hello")),
        "and leaves the plan as it is"
    );
    two.ask("read", &[("path", &path)], true, 0);
    assert_eq!(two.done().returns.get("content"), Some(&Value::Null), "live runs see the host");
    two.ask("read", &[("path", &path)], false, 0);
    assert_eq!(two.done().returns.get("content"), Some(&Value::Null), "and end the plan");
    one.stop();
    two.stop();
}

#[test]
fn kills_programs_on_timeout_and_continues() {
    let mut engine = Engine::start();
    engine.ask("sh", &[("line", "sleep 60")], true, 1);
    assert!(engine.failure().contains("was terminated after 1 s"));
    engine.ask("echo", &[], true, 1);
    engine.done();
    engine.stop();
}

#[test]
fn a_dead_connection_ends_the_program_and_the_agent() {
    let dir = tempfile::tempdir().expect("a directory");
    let (begun, after) = (dir.path().join("begun"), dir.path().join("after"));
    let mut engine = Engine::start();
    let line = format!("touch {}; sleep 3; touch {}", begun.display(), after.display());
    engine.ask("sh", &[("line", &line)], true, 0);
    while !begun.exists() {
        thread::sleep(Duration::from_millis(5));
    }
    let Engine { to, agent, .. } = engine;
    drop(to);
    agent.join().expect("no panic").expect("a clean end");
    thread::sleep(Duration::from_millis(3500));
    assert!(!after.exists(), "the program went on");
}

#[test]
fn garbage_is_refused() {
    for garbage in [&[0xff_u8; 8][..], &[1, 0, 0, 0, 0xc1][..]] {
        let mut engine = Engine::start();
        engine.to.write_all(garbage).expect("sent");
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
        let mut engine = Engine::start();
        engine.ask("many", if doubts { &[("doubts", "yes")] } else { &[] }, live, 0);
        let (mut early, mut reported) = (Vec::new(), 0);
        let response = loop {
            match engine.hear() {
                FromAgent::Changes { id: 7, after, changes } => {
                    reported += changes.len();
                    early.truncate(after);
                    early.extend(changes);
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
        early.extend(response.changes);
        let names: Vec<&str> = early.iter().map(|change| change.name.as_str()).collect();
        assert_eq!((names.len(), names[0], names[4999]), (5000, "/0", "/4999"));
        assert_eq!(response.returns.get("changed"), Some(&Value::Bool(true)));
        engine.stop();
    }
}
