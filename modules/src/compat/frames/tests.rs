//! Drives the agent as a program that was written against a release does.

use host::ledger::{DeclaredAccounts, Query};
use protocol::messages::{FromAgent, Request, Response, Status, ToAgent, read_frame, write_frame};
use protocol::review::{APPROVAL_REQUEST, APPROVED, Review};
use protocol::value::Value;
use std::io::{self, PipeReader, PipeWriter};
use std::path::Path;
use std::thread::{self, JoinHandle};

struct ReleasedController {
    to_agent: PipeWriter,
    from_agent: PipeReader,
    agent: JoinHandle<io::Result<()>>,
}

impl ReleasedController {
    fn start() -> ReleasedController {
        let ((input, to_agent), (from_agent, output)) = (io::pipe().unwrap(), io::pipe().unwrap());
        let agent = thread::spawn(move || crate::agent::serve(None, input, output));
        let mut controller = ReleasedController { to_agent, from_agent, agent };
        let hello = controller.receive();
        assert!(matches!(&hello, FromAgent::Hello { tree, .. } if !tree.is_empty()), "{hello:?}");
        controller
    }

    fn receive(&mut self) -> FromAgent {
        read_frame(&mut self.from_agent).unwrap().unwrap()
    }

    fn ask(&mut self, message: &ToAgent) -> FromAgent {
        write_frame(&mut self.to_agent, message).unwrap();
        self.receive()
    }

    fn run(&mut self, request: Request) -> Response {
        match self.ask(&ToAgent::Run(Box::new(request))) {
            FromAgent::Done(response) => response,
            other => panic!("{other:?}"),
        }
    }

    fn stop(mut self) {
        write_frame(&mut self.to_agent, &ToAgent::Stop).unwrap();
        self.agent.join().unwrap().unwrap();
    }
}

fn create_directory(path: &Path, review: Option<Review>) -> Request {
    let args = [("path", path.to_str().unwrap()), ("state", "directory")];
    let args = args.into_iter().map(|(name, value)| (Value::str(name), Value::str(value)));
    let mut request = Request {
        id: 3,
        module: "file".into(),
        args: args.collect(),
        live: true,
        ..Request::default()
    };
    review.iter().for_each(|review| review.attach_to(&mut request));
    request
}

#[test]
fn the_first_message_may_be_shorter_than_begin() {
    ReleasedController::start().stop();
}

#[test]
fn requests_are_planned_probed_and_applied() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("new");
    let mut controller = ReleasedController::start();
    let planned = controller.run(Request { live: false, ..create_directory(&path, None) });
    assert_eq!((planned.id, planned.changes.len(), path.exists()), (3, 1, false));
    let probed = controller.run(create_directory(&path, Some(Review::read_only())));
    assert!(matches!(probed.status, Status::Refused) && !path.exists(), "{probed:?}");
    let applied = controller.run(create_directory(&path, None));
    assert_eq!((applied.changes.len(), path.exists()), (1, true));
    controller.stop();
}

#[test]
fn an_unreviewed_change_needs_approval() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("new");
    let mut controller = ReleasedController::start();
    let verdicts = [
        (ToAgent::NoBlob { hash: APPROVAL_REQUEST.into(), why: "unknown".into() }, false),
        (ToAgent::Blob { hash: APPROVAL_REQUEST.into(), data: Vec::new(), last: true }, false),
        (ToAgent::Blob { hash: APPROVAL_REQUEST.into(), data: APPROVED.into(), last: true }, true),
    ];
    for (verdict, is_approved) in verdicts {
        let request = create_directory(&path, Some(Review::new("key".into(), Vec::new())));
        let submitted = controller.ask(&ToAgent::Run(Box::new(request)));
        assert!(
            matches!(&submitted, FromAgent::Changes { id: 3, changes, .. } if changes.len() == 1),
            "{submitted:?}"
        );
        let question = controller.receive();
        assert!(matches!(question, FromAgent::NeedBlob { hash, .. } if hash == APPROVAL_REQUEST));
        let FromAgent::Done(response) = controller.ask(&verdict) else { panic!("no response") };
        assert_eq!(matches!(response.status, Status::Done), is_approved, "{response:?}");
        assert_eq!(path.exists(), is_approved);
    }
    controller.stop();
}

#[test]
fn queries_are_answered() {
    let mut controller = ReleasedController::start();
    let response = controller.run(Query::Accounts.request(5, false));
    let accounts: DeclaredAccounts = Query::answer(&response).unwrap();
    assert!(response.id == 5 && !accounts.contains("no-such-user"));
    let runs = controller.ask(&ToAgent::FindBroken("no-such-project".into()));
    assert!(matches!(&runs, FromAgent::Broken(runs) if runs.is_empty()), "{runs:?}");
    controller.stop();
}
