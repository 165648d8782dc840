//! Tests for `zookeeper.rs`.

use super::*;

/// A mock server that reports two children for every node.
#[derive(Default)]
struct DeepTreeServer(std::collections::VecDeque<u8>);

impl Read for DeepTreeServer {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        self.0.read(buffer)
    }
}

impl Write for DeepTreeServer {
    fn write(&mut self, request: &[u8]) -> std::io::Result<usize> {
        let mut fields = RecordReader(&request[4..]);
        let (xid, kind) = (fields.int().expect("a number"), fields.int().expect("a kind"));
        let path = fields.buffer().unwrap_or_default();
        let mut answer = RecordWriter::default();
        answer.int(xid).long(0).int(0);
        if kind == 8 {
            let names: &[&str] = if path.len() < 100 { &["a", "b"] } else { &[] };
            answer.int(names.len() as i32);
            for name in names {
                answer.text(name);
            }
        }
        self.0.extend((answer.0.len() as u32).to_be_bytes().into_iter().chain(answer.0));
        Ok(request.len())
    }
    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

impl Stream for DeepTreeServer {
    fn begin(&mut self, _: Duration) {}
}

#[test]
fn removal_terminates_for_any_server_response() {
    let Err(ModuleError::Failed(failure)) =
        Session::from_stream(DeepTreeServer::default()).remove("/a", true)
    else {
        panic!("removed")
    };
    assert!(failure.message.contains("too many nodes"), "{}", failure.message);
}

/// Starts a mock server with the nodes `/apps` and `/apps/shop`. The client may create nodes only
/// below `/apps/shop`.
fn start_server() -> u16 {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    let port = listener.local_addr().expect("bound").port();
    std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().expect("a client");
        let mut nodes = vec!["/apps".to_string(), "/apps/shop".to_string()];
        let mut greeted = false;
        loop {
            let mut length = [0; 4];
            if stream.read_exact(&mut length).is_err() {
                return;
            }
            let mut bytes = vec![0; u32::from_be_bytes(length) as usize];
            stream.read_exact(&mut bytes).expect("a request");
            let mut answer = RecordWriter::default();
            if std::mem::replace(&mut greeted, true) {
                let mut fields = RecordReader(&bytes);
                let (xid, kind) = (fields.int().expect("a number"), fields.int().expect("a kind"));
                if kind == -11 {
                    return;
                }
                let path = String::from_utf8(fields.buffer().expect("a path")).expect("text");
                let parent = path.rsplit_once('/').expect("a path").0;
                // Check in the same order as a real server: the parent's existence, permission,
                // then the node's existence.
                let code = match parent {
                    above if !above.is_empty() && !nodes.contains(&above.to_string()) => NO_NODE,
                    above if !above.starts_with("/apps/shop") => -102,
                    _ if nodes.contains(&path) => NODE_EXISTS,
                    _ => 0,
                };
                nodes.extend((code == 0).then_some(path));
                answer.int(xid).long(0).int(code);
            }
            let mut framed = (answer.0.len() as u32).to_be_bytes().to_vec();
            framed.extend(answer.0);
            stream.write_all(&framed).expect("a reader");
        }
    });
    port
}

#[test]
fn nodes_are_made_below_those_that_others_own() {
    let mut session = Session::open("127.0.0.1", start_server(), None)
        .map_err(|trouble| trouble.to_string())
        .expect("a session");
    session.create("/apps/shop/web/port", b"80").expect("it may make both");
    session.create("/apps/shop/web/port", b"80").expect("somebody else was faster");
    let refused = session
        .create("/apps/other", b"")
        .err()
        .map(|error| format!("{error:?}"))
        .unwrap_or_default();
    assert!(refused.contains("permission denied"), "{refused}");
}

/// Starts a mock server that writes `reply` repeatedly, with `pause` in between, until the client
/// disconnects.
fn repeating_server(reply: &'static [u8], pause: Duration) -> u16 {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    let port = listener.local_addr().expect("bound").port();
    std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().expect("a client");
        while stream.write_all(reply).is_ok() {
            std::thread::sleep(pause);
        }
    });
    port
}

#[test]
fn stalling_server_is_abandoned() {
    let began = Instant::now();
    let event = b"\0\0\0\x10\xff\xff\xff\xff\0\0\0\0\0\0\0\0\0\0\0\0";
    let mut session = Session::open("127.0.0.1", repeating_server(event, Duration::ZERO), None)
        .map_err(|t| t.to_string())
        .expect("a session");
    let output = session.read("/a").map_err(|error| format!("{error:?}")).expect_err("no answer");
    assert!(output.contains("the reply is not a valid ZooKeeper message"), "{output}");

    let stream =
        TcpStream::connect(("127.0.0.1", repeating_server(b"\0", Duration::from_millis(50))))
            .expect("a connection");
    let mut slow = Connection { stream, deadline: Instant::now() + Duration::from_millis(400) };
    let error = slow.read_exact(&mut [0; 1000]).expect_err("it takes too long");
    assert!(
        matches!(error.kind(), std::io::ErrorKind::TimedOut | std::io::ErrorKind::WouldBlock),
        "{error}"
    );
    assert!(began.elapsed() < REPLY_TIMEOUT);
}

#[test]
fn records() {
    let mut record = RecordWriter::default();
    record.int(1).text("/a").long(-1).byte(0);
    assert_eq!(record.0, *b"\0\0\0\x01\0\0\0\x02/a\xff\xff\xff\xff\xff\xff\xff\xff\0");
    let mut fields = RecordReader(&record.0);
    assert_eq!(
        (fields.int(), fields.buffer(), fields.long(), fields.long()),
        (Some(1), Some(b"/a".to_vec()), Some(-1), None)
    );
    assert_eq!(RecordReader(b"\xff\xff\xff\xff").buffer(), Some(Vec::new()));
    assert_eq!(RecordReader(b"\0\0\0\x09ab").buffer(), None);
}
