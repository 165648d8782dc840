//! Tests for `agent.rs`.

use super::*;
use protocol::wire::frames::MAX_CONTENT_CHUNK_BYTES;
use protocol::wire::{Mode, Permission, Response, Status};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};
use transport::Tail;

fn request(id: u64) -> Box<Request> {
    Box::new(Request::for_module(id, "file", Default::default(), Mode::Apply, Permission::Any))
}

fn response(id: u64) -> Response {
    Response { id, ..Response::default() }
}

/// The agent's end of the connection.
struct FakeAgent {
    stdin: DuplexStream,
    stdout: DuplexStream,
    stderr: DuplexStream,
}

impl FakeAgent {
    async fn respond(&mut self, response: Response) {
        self.send(&FromAgent::Done(response)).await;
    }
    async fn send(&mut self, message: &FromAgent) {
        self.stdout.write_all(&protocol::wire::frames::encode(message).unwrap()).await.unwrap();
    }
    async fn receive(&mut self) -> ToAgent {
        let mut frame = vec![0; 4];
        self.stdin.read_exact(&mut frame).await.unwrap();
        let length = u32::from_le_bytes([frame[0], frame[1], frame[2], frame[3] & 0x7f]) as usize;
        frame.resize(4 + length, 0);
        self.stdin.read_exact(&mut frame[4..]).await.unwrap();
        protocol::wire::frames::read_frame(&mut frame.as_slice()).unwrap().unwrap()
    }
}

async fn connect_to_fake(contents: ContentStore, exit_code: i32) -> (Agent, FakeAgent) {
    let hello = Hello::new("app".into(), String::new());
    let (agent, fake) = connect_with_hello(hello, contents, exit_code).await;

    (agent.unwrap(), fake)
}

async fn connect_with_hello(
    hello: Hello,
    contents: ContentStore,
    exit_code: i32,
) -> (Result<Agent>, FakeAgent) {
    let ((stdin, from), (to, stdout), (errors, stderr)) =
        (tokio::io::duplex(4096), tokio::io::duplex(4096), tokio::io::duplex(4096));
    let mut fake = FakeAgent { stdin: from, stdout: to, stderr: errors };
    fake.send(&FromAgent::Hello(hello)).await;
    let started = AgentProcess {
        stdin: Box::new(stdin),
        stdout: Box::new(stdout),
        stderr_tail: Tail::follow(stderr, 1024),
        exit_code: Box::pin(async move { exit_code }),
        full_agent: None,
        offered_keys: None,
    };
    let packages = Arc::default();
    (
        Agent::wait_until_ready("web", started, Arc::new(contents), packages, Callbacks::default())
            .await,
        fake,
    )
}

#[tokio::test]
async fn an_agent_of_another_version_is_refused() {
    let hello = Hello { version: "9.9.9".into(), ..Hello::new("app".into(), String::new()) };
    let error = connect_with_hello(hello, ContentStore::default(), 0).await.0.err().unwrap();
    assert_eq!(
        error.summary,
        format!("the agent on web has version 9.9.9, not {}", protocol::wire::VERSION)
    );
}

#[tokio::test]
async fn a_rollback_overtakes_an_unanswered_query() {
    let (agent, mut fake) = connect_to_fake(ContentStore::default(), 0).await;
    let handlers = agent.send_query(&ToAgent::QueryHandlers(HandlerQuery::List)).await.unwrap();
    let answer_rollback_first = async {
        assert!(matches!(fake.receive().await, ToAgent::QueryHandlers(_)));
        assert!(matches!(fake.receive().await, ToAgent::RollBackAccess(_)));
        fake.send(&FromAgent::AccessRolledBack(RollbackState::Disarmed)).await;
        fake.send(&FromAgent::Handlers(Ok(Vec::new()))).await;
    };
    let (state, ()) = tokio::join!(agent.roll_back_access("run"), answer_rollback_first);
    assert_eq!(state.unwrap(), RollbackState::Disarmed);
    assert!(matches!(handlers.receive().await, Ok(FromAgent::Handlers(_))));
}

#[tokio::test]
async fn responses_are_matched_to_requests() {
    let (agent, mut fake) = connect_to_fake(ContentStore::default(), 0).await;
    assert_eq!(agent.user, "app");
    // Use the same ID twice, since each caller picks its own IDs.
    let (first, second) = (
        agent.send_request(request(7)).await.unwrap(),
        agent.send_request(request(7)).await.unwrap(),
    );
    let mut ids = Vec::new();
    for _ in 0..2 {
        match fake.receive().await {
            ToAgent::Run(request) => ids.push(request.id),
            other => panic!("{other:?}"),
        }
    }
    let mut late = response(ids[0]);
    late.warnings.push("first".into());
    fake.respond(response(ids[1])).await;
    fake.respond(late).await;
    assert_eq!(await_response(second).await.unwrap().id, 7);
    assert_eq!(await_response(first).await.unwrap().warnings, ["first"]);
}

#[tokio::test]
async fn streamed_changes_come_first() {
    let (agent, mut fake) = connect_to_fake(ContentStore::default(), 0).await;
    let answer = agent.send_request(request(3)).await.unwrap();
    let ToAgent::Run(request) = fake.receive().await else { panic!("no request") };
    let changes = |names: &[&str]| {
        names
            .iter()
            .map(|name| {
                Change::new(protocol::change::Action::Create, protocol::kind::Kind::File, *name)
            })
            .collect()
    };
    fake.send(&FromAgent::Changes { id: request.id, after: 0, changes: changes(&["a", "wrong"]) })
        .await;
    fake.send(&FromAgent::Changes { id: request.id, after: 1, changes: changes(&["b"]) }).await;
    fake.respond(Response { changes: changes(&["c"]), ..response(request.id) }).await;
    let names: Vec<String> = await_response(answer)
        .await
        .unwrap()
        .changes
        .into_iter()
        .map(|change| change.name)
        .collect();
    assert_eq!(names, ["a", "b", "c"]);
}

#[tokio::test]
async fn small_blobs_are_batched() {
    let contents = ContentStore::default();
    let small = ["a", "b"].map(|text| contents.store(text.into()));
    let large = contents.store(vec![0; protocol::wire::MAX_BATCHED_BLOB_BYTES as usize + 1]);
    let (_agent, mut fake) = connect_to_fake(contents, 0).await;
    fake.send(&FromAgent::NeedSmallBlobs(vec![
        small[0].clone(),
        "none".into(),
        large,
        small[1].clone(),
    ]))
    .await;
    let ToAgent::SmallBlobs(all) = fake.receive().await else { panic!("no content") };
    let all: Vec<_> = all.into_iter().map(|blob| (blob.hash, blob.data)).collect();
    assert_eq!(all, [(small[0].clone(), b"a".to_vec()), (small[1].clone(), b"b".to_vec())]);
}

#[tokio::test]
async fn content_is_sent_in_chunks() {
    let contents = ContentStore::default();
    let sizes =
        [0, 1, MAX_CONTENT_CHUNK_BYTES, MAX_CONTENT_CHUNK_BYTES + 1, 2 * MAX_CONTENT_CHUNK_BYTES];
    let hashes: Vec<String> = sizes.iter().map(|size| contents.store(vec![b'x'; *size])).collect();
    let (_agent, mut fake) = connect_to_fake(contents, 0).await;
    for (size, wanted) in sizes.iter().zip(&hashes) {
        fake.send(&FromAgent::NeedBlob { hash: wanted.clone(), max_bytes: u64::MAX }).await;
        let mut received = 0;
        loop {
            let ToAgent::Blob { hash, data, last } = fake.receive().await else {
                panic!("no content")
            };
            assert_eq!(&hash, wanted);
            received += data.len();
            if last {
                break;
            }
        }
        assert_eq!(received, *size);
    }
    fake.send(&FromAgent::NeedBlob { hash: "none".into(), max_bytes: u64::MAX }).await;
    assert!(matches!(fake.receive().await, ToAgent::NoBlob { .. }));
}

#[tokio::test]
async fn lost_connection_fails_all_waiters() {
    for (code, summary) in [
        (255, "connection to web lost"),
        (137, "the agent on web was killed"),
        (101, "the agent on web exited unexpectedly with exit code 101"),
    ] {
        let (agent, mut fake) = connect_to_fake(ContentStore::default(), code).await;
        let (one, two) = (
            agent.send_request(request(1)).await.unwrap(),
            agent.send_request(request(2)).await.unwrap(),
        );
        fake.stderr.write_all(b"last words\n").await.unwrap();
        drop(fake);
        for pending in [one, two] {
            let error = await_response(pending).await.unwrap_err();
            assert_eq!((error.summary.as_str(), error.kind), (summary, Kind::Unreachable));
            assert_eq!(error.notes[0], "last words");
        }
        assert!(!agent.is_alive());
        assert!(agent.send_request(request(3)).await.is_err());
    }
}

#[tokio::test]
async fn unstarted_requests_of_a_dead_agent_can_be_retried() {
    let (agent, mut fake) = connect_to_fake(ContentStore::default(), 1).await;
    let (one, two) = (
        agent.send_request(request(7)).await.unwrap(),
        agent.send_request(request(8)).await.unwrap(),
    );
    let ToAgent::Run(running) = fake.receive().await else { panic!("no request") };
    fake.send(&FromAgent::Aborting).await;
    fake.respond(Response { status: Status::Skipped, ..response(running.id) }).await;
    assert!(matches!(await_response(one).await.unwrap().status, Status::Skipped));
    assert!(!agent.is_alive(), "nobody asks it for what comes next");
    drop(fake);
    let again = await_response(two).await.unwrap();
    assert!(again.id == 8 && matches!(again.status, Status::Refused), "{again:?}");
}

#[tokio::test]
async fn stop_kills_running_programs() {
    let (agent, mut fake) = connect_to_fake(ContentStore::default(), 0).await;
    let _answer = agent.send_request(request(1)).await.unwrap();
    fake.receive().await;
    let fake_exit = async {
        assert!(matches!(fake.receive().await, ToAgent::Abort));
        assert_eq!(fake.stdin.read(&mut [0]).await.unwrap(), 0, "the input ends without `Stop`");
        drop(fake);
    };
    tokio::join!(agent.stop(), fake_exit);
}

#[tokio::test]
async fn dropped_agent_receives_end_of_input() {
    let (agent, mut fake) = connect_to_fake(ContentStore::default(), 0).await;
    drop(agent);
    assert!(matches!(fake.receive().await, ToAgent::Abort));
    assert_eq!(fake.stdin.read(&mut [0]).await.unwrap(), 0);
}
