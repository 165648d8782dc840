//! Asks systemd for single properties at the socket that it keeps for root, in the protocol of D-Bus: a hundredth of what a run of
//! `systemctl` takes, which has systemd tell all that it knows.

use super::Unit;
use std::io::{self, Read, Write};
use std::os::unix::net::UnixStream;
use std::time::Duration;

const SOCKET: &str = "/run/systemd/private";
/// The manager's own object.
pub(super) const MANAGER: &str = "/org/freedesktop/systemd1";
/// Longer than systemd takes where a host is busy.
const PATIENCE: Duration = Duration::from_secs(5);
/// More than any property holds.
const MOST: usize = 1 << 20;
/// Kinds of messages.
const RETURN: u8 = 2;
const ERROR: u8 = 3;

/// Reads the named properties of a systemd D-Bus object through the manager's private socket.
///
/// # Errors
/// For other users than root, and where no systemd runs.
pub(super) fn ask(object: &str, interface: &str, names: &[&str]) -> io::Result<Unit> {
    let mut bus = Bus::greet(UnixStream::connect(SOCKET)?)?;
    let mut told = Unit::default();
    for name in names {
        told.properties.insert((*name).to_string(), bus.property(object, interface, name)?);
    }
    Ok(told)
}

/// A connection to the system's manager.
struct Bus {
    stream: UnixStream,
}

impl Bus {
    /// Authenticates on a new D-Bus connection as the effective user.
    fn greet(mut stream: UnixStream) -> io::Result<Bus> {
        stream.set_read_timeout(Some(PATIENCE))?;
        stream.set_write_timeout(Some(PATIENCE))?;
        let user = rustix::process::geteuid().as_raw().to_string();
        let user: String = user.bytes().map(|digit| format!("{digit:02x}")).collect();
        stream.write_all(format!("\0AUTH EXTERNAL {user}\r\nBEGIN\r\n").as_bytes())?;
        let mut said = Vec::new();
        while !said.ends_with(b"\r\n") && said.len() < 256 {
            let mut byte = [0];
            stream.read_exact(&mut byte)?;
            said.push(byte[0]);
        }
        if said.starts_with(b"OK") { Ok(Bus { stream }) } else { Err(io::Error::other("systemd refuses the connection")) }
    }

    /// A property as `systemctl show` would print it, as far as texts, numbers, switches and lists of texts go; empty where the object does
    /// not have it.
    fn property(&mut self, object: &str, interface: &str, name: &str) -> io::Result<String> {
        let interface = format!("org.freedesktop.systemd1.{interface}");
        self.stream.write_all(&call(object, &interface, name))?;
        loop {
            let mut head = [0; 16];
            self.stream.read_exact(&mut head)?;
            let number = |at: usize| u32::from_le_bytes([head[at], head[at + 1], head[at + 2], head[at + 3]]) as usize;
            let (body, fields) = (number(4), number(12).next_multiple_of(8));
            if head[0] != b'l' || body + fields > MOST {
                return Err(io::Error::other("systemd's answer cannot be read"));
            }
            let mut rest = vec![0; fields + body];
            self.stream.read_exact(&mut rest)?;
            match head[1] {
                RETURN => return text(&rest[fields..]).ok_or_else(|| io::Error::other("systemd's answer cannot be read")),
                ERROR => return Ok(String::new()),
                // What it tells everybody.
                _ => {}
            }
        }
    }
}

/// Returns the D-Bus object path of a unit.
pub(super) fn unit(name: &str) -> String {
    let escaped = name.bytes().enumerate().map(|(at, byte)| match byte {
        b'a'..=b'z' | b'A'..=b'Z' => char::from(byte).to_string(),
        b'0'..=b'9' if at > 0 => char::from(byte).to_string(),
        _ => format!("_{byte:02x}"),
    });
    format!("{MANAGER}/unit/{}", escaped.collect::<String>())
}

/// Encodes the D-Bus message that calls `Properties.Get` for one property.
fn call(object: &str, interface: &str, name: &str) -> Vec<u8> {
    let mut fields = Vec::new();
    for (code, kind, value) in [
        (1, "o", object),
        (2, "s", "org.freedesktop.DBus.Properties"),
        (3, "s", "Get"),
        (6, "s", "org.freedesktop.systemd1"),
        (8, "g", "ss"),
    ] {
        pad(&mut fields, 8);
        fields.push(code);
        signature(&mut fields, kind);
        if kind == "g" { signature(&mut fields, value) } else { string(&mut fields, value) }
    }
    let mut body = Vec::new();
    string(&mut body, interface);
    string(&mut body, name);
    let mut message = vec![b'l', 1, 0, 1];
    for number in [body.len(), 1, fields.len()] {
        message.extend((number as u32).to_le_bytes());
    }
    message.extend(fields);
    pad(&mut message, 8);
    message.extend(body);
    message
}

fn pad(bytes: &mut Vec<u8>, to: usize) {
    bytes.resize(bytes.len().next_multiple_of(to), 0);
}

/// Appends `text` encoded as a D-Bus signature.
fn signature(bytes: &mut Vec<u8>, text: &str) {
    bytes.push(text.len() as u8);
    bytes.extend(text.as_bytes());
    bytes.push(0);
}

/// Appends `text` encoded as a D-Bus string.
fn string(bytes: &mut Vec<u8>, text: &str) {
    pad(bytes, 4);
    bytes.extend((text.len() as u32).to_le_bytes());
    bytes.extend(text.as_bytes());
    bytes.push(0);
}

/// Decodes the variant in a D-Bus reply as `systemctl show` would print it. Returns `None` unless it is a string, boolean, `u64` or string
/// array.
fn text(body: &[u8]) -> Option<String> {
    let length = usize::from(*body.first()?);
    let kind = body.get(1..1 + length)?;
    let mut at = length + 2;
    let number = |at: &mut usize| {
        *at = at.next_multiple_of(4);
        let number = u32::from_le_bytes(body.get(*at..*at + 4)?.try_into().ok()?) as usize;
        *at += 4;
        Some(number)
    };
    let string = |at: &mut usize| {
        let length = number(at)?;
        let text = body.get(*at..*at + length)?;
        *at += length + 1;
        Some(String::from_utf8_lossy(text).into_owned())
    };
    match kind {
        b"s" => string(&mut at),
        b"b" => Some(if number(&mut at)? == 0 { "no" } else { "yes" }.to_string()),
        b"t" => {
            let at = at.next_multiple_of(8);
            Some(u64::from_le_bytes(body.get(at..at + 8)?.try_into().ok()?).to_string())
        }
        b"as" => {
            let end = number(&mut at)? + at;
            let mut all = Vec::new();
            while at < end {
                all.push(string(&mut at)?);
            }
            Some(all.join(" "))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A message that returns a value: a head without fields, and the body.
    fn answer(kind: u8, body: &[u8]) -> Vec<u8> {
        let mut message = vec![b'l', kind, 0, 1];
        for number in [body.len() as u32, 1, 0] {
            message.extend(number.to_le_bytes());
        }
        message.extend(body);
        message
    }

    #[test]
    fn properties_are_asked_one_by_one() {
        let (own, mut systemd) = UnixStream::pair().unwrap();
        let told = std::thread::spawn(move || {
            let mut heard = [0; 512];
            let greeting = systemd.read(&mut heard).unwrap();
            assert!(heard[..greeting].starts_with(b"\0AUTH EXTERNAL 3"), "{heard:?}");
            systemd.write_all(b"OK 0123\r\n").unwrap();
            let mut list = vec![2, b'a', b's', 0];
            list.extend(19u32.to_le_bytes());
            string(&mut list, "/a");
            string(&mut list, "/run/b");
            let (mut number, mut word) = (vec![1, b't', 0, 0, 0, 0, 0, 0], vec![1, b's', 0]);
            number.extend(7u64.to_le_bytes());
            string(&mut word, "active");
            for (kind, body) in [(RETURN, word), (RETURN, number), (ERROR, vec![]), (RETURN, list)] {
                let length = systemd.read(&mut heard).unwrap();
                assert!(heard[..length].starts_with(b"l\x01"), "a call");
                systemd.write_all(&answer(4, b"a signal")).unwrap();
                systemd.write_all(&answer(kind, &body)).unwrap();
            }
        });
        let mut bus = Bus::greet(own).unwrap();
        let mut ask = |name| bus.property(&unit("a.service"), "Unit", name).unwrap();
        assert_eq!([ask("ActiveState"), ask("Number"), ask("None"), ask("List")], ["active", "7", "", "/a /run/b"]);
        told.join().unwrap();
    }

    #[test]
    fn names_of_units_are_escaped() {
        assert_eq!(unit("getty@tty1.service"), "/org/freedesktop/systemd1/unit/getty_40tty1_2eservice");
        assert_eq!(unit("3proxy.service"), "/org/freedesktop/systemd1/unit/_33proxy_2eservice");
    }

    #[test]
    fn calls_are_aligned() {
        let message = call("/o", "i", "n");
        let fields = u32::from_le_bytes(message[12..16].try_into().unwrap()) as usize;
        let body = u32::from_le_bytes(message[4..8].try_into().unwrap()) as usize;
        assert_eq!(message.len(), 16 + fields.next_multiple_of(8) + body);
        assert!(message.ends_with(b"\x01\0\0\0i\0\0\0\x01\0\0\0n\0"));
    }
}
