//! Reads individual systemd properties over D-Bus. This takes a fraction of the time of
//! `systemctl`, which fetches all properties.
//!
//! The system bus is faster than systemd's private socket, because systemd sets up all of its
//! interfaces again for each private connection. The private socket is the fallback.

use super::Unit;
use std::io::{self, Read, Write};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::Duration;

/// systemd's private socket, for root only.
const PRIVATE_SOCKET: &str = "/run/systemd/private";
const SYSTEM_BUS: &str = "/run/dbus/system_bus_socket";
/// Links that systemd maintains while the bus is running. Without one, connecting would start the
/// bus, or reach the bus of a container's host.
const BUS_INVOCATION_LINKS: [&str; 2] = [
    "/run/systemd/units/invocation:dbus.service",
    "/run/systemd/units/invocation:dbus-broker.service",
];
/// The object path of the systemd manager.
pub(super) const MANAGER_OBJECT_PATH: &str = "/org/freedesktop/systemd1";
/// Long enough for systemd to respond on a busy host.
const PRIVATE_SOCKET_TIMEOUT: Duration = Duration::from_secs(5);
/// If the bus takes longer, the private socket is used instead.
const BUS_TIMEOUT: Duration = Duration::from_secs(1);
/// Larger than any property.
const MAX_MESSAGE_BYTES: usize = 1 << 20;
/// Message types.
const METHOD_RETURN: u8 = 2;
const ERROR: u8 = 3;
/// The flag that prevents the bus from starting a message's recipient.
const NO_AUTO_START: u8 = 2;

/// Reads the named properties of a systemd D-Bus object. Missing properties are empty.
///
/// # Errors
/// Fails for users other than root, and if systemd is not running.
pub(super) fn read_properties(object: &str, interface: &str, names: &[&str]) -> io::Result<Unit> {
    let has_bus = rustix::process::geteuid().is_root()
        && BUS_INVOCATION_LINKS.iter().any(|link| Path::new(link).is_symlink());
    read_properties_at(
        has_bus.then_some(Path::new(SYSTEM_BUS)),
        Path::new(PRIVATE_SOCKET),
        (object, interface),
        names,
    )
}

/// Queries the system `bus` if there is one. Falls back to systemd's `private` socket unless the
/// bus returns every property.
fn read_properties_at(
    bus: Option<&Path>,
    private: &Path,
    (object, interface): (&str, &str),
    names: &[&str],
) -> io::Result<Unit> {
    let over_bus = |socket| {
        let mut bus =
            DbusConnection::authenticate(UnixStream::connect(socket).ok()?, BUS_TIMEOUT).ok()?;
        bus.call(&encode_hello()).ok()??;
        // An error may come from the bus itself, for example if systemd has disconnected, so it
        // does not prove that the property is missing.
        names
            .iter()
            .map(|name| Some(((*name).to_owned(), bus.property(object, interface, name).ok()??)))
            .collect()
    };
    if let Some(properties) = bus.and_then(over_bus) {
        return Ok(Unit { properties });
    }
    let mut manager =
        DbusConnection::authenticate(UnixStream::connect(private)?, PRIVATE_SOCKET_TIMEOUT)?;
    let properties = names.iter().map(|name| {
        Ok(((*name).to_owned(), manager.property(object, interface, name)?.unwrap_or_default()))
    });
    Ok(Unit { properties: properties.collect::<io::Result<_>>()? })
}

/// A connection to the systemd manager, directly or through the bus.
struct DbusConnection {
    stream: UnixStream,
}

impl DbusConnection {
    /// Authenticates on a new D-Bus connection as the effective user.
    fn authenticate(mut stream: UnixStream, timeout: Duration) -> io::Result<DbusConnection> {
        stream.set_read_timeout(Some(timeout))?;
        stream.set_write_timeout(Some(timeout))?;
        let user = rustix::process::geteuid().as_raw().to_string();
        let user: String = user.bytes().map(|digit| format!("{digit:02x}")).collect();
        stream.write_all(format!("\0AUTH EXTERNAL {user}\r\nBEGIN\r\n").as_bytes())?;
        let mut reply = Vec::new();
        while !reply.ends_with(b"\r\n") && reply.len() < 256 {
            let mut byte = [0];
            stream.read_exact(&mut byte)?;
            reply.push(byte[0]);
        }
        if reply.starts_with(b"OK") {
            Ok(DbusConnection { stream })
        } else {
            Err(io::Error::other("systemd refused the connection"))
        }
    }

    /// Reads a string, number, boolean or string list property, formatted as by `systemctl show`;
    /// `None` if the reply is an error.
    fn property(
        &mut self,
        object: &str,
        interface: &str,
        name: &str,
    ) -> io::Result<Option<String>> {
        let body = self.call(&encode_get_property(
            object,
            &format!("org.freedesktop.systemd1.{interface}"),
            name,
        ))?;
        body.map(|body| {
            decode_variant(&body).ok_or_else(|| io::Error::other("cannot parse systemd's reply"))
        })
        .transpose()
    }

    /// Sends a method call and returns the body of its reply; `None` for an error.
    fn call(&mut self, message: &[u8]) -> io::Result<Option<Vec<u8>>> {
        self.stream.write_all(message)?;
        loop {
            let mut head = [0; 16];
            self.stream.read_exact(&mut head)?;
            let number = |at: usize| {
                u32::from_le_bytes([head[at], head[at + 1], head[at + 2], head[at + 3]]) as usize
            };
            let (body, fields) = (number(4), number(12).next_multiple_of(8));
            if head[0] != b'l' || body + fields > MAX_MESSAGE_BYTES {
                return Err(io::Error::other("cannot parse systemd's reply"));
            }
            let mut rest = vec![0; fields + body];
            self.stream.read_exact(&mut rest)?;
            match head[1] {
                METHOD_RETURN => return Ok(Some(rest.split_off(fields))),
                ERROR => return Ok(None),
                // Ignore signals.
                _ => {}
            }
        }
    }
}

/// Returns the D-Bus object path of a unit.
pub(super) fn unit_object_path(name: &str) -> String {
    let escaped = name.bytes().enumerate().map(|(at, byte)| match byte {
        b'a'..=b'z' | b'A'..=b'Z' => char::from(byte).to_string(),
        b'0'..=b'9' if at > 0 => char::from(byte).to_string(),
        _ => format!("_{byte:02x}"),
    });
    format!("{MANAGER_OBJECT_PATH}/unit/{}", escaped.collect::<String>())
}

/// Encodes the call that a bus expects before any other.
fn encode_hello() -> Vec<u8> {
    encode_method_call(
        "org.freedesktop.DBus",
        "/org/freedesktop/DBus",
        ("org.freedesktop.DBus", "Hello"),
        &[],
    )
}

/// Encodes the call of `Properties.Get` for one property.
fn encode_get_property(object: &str, interface: &str, name: &str) -> Vec<u8> {
    encode_method_call(
        "org.freedesktop.systemd1",
        object,
        ("org.freedesktop.DBus.Properties", "Get"),
        &[interface, name],
    )
}

/// Encodes a method call with string arguments.
fn encode_method_call(
    destination: &str,
    object: &str,
    (interface, method): (&str, &str),
    arguments: &[&str],
) -> Vec<u8> {
    let mut fields = Vec::new();
    let signature = "s".repeat(arguments.len());
    for (code, kind, value) in [
        (1, "o", object),
        (2, "s", interface),
        (3, "s", method),
        (6, "s", destination),
        (8, "g", &signature),
    ] {
        pad(&mut fields, 8);
        fields.push(code);
        push_signature(&mut fields, kind);
        if kind == "g" {
            push_signature(&mut fields, value)
        } else {
            push_string(&mut fields, value)
        }
    }
    let mut body = Vec::new();
    arguments.iter().for_each(|argument| push_string(&mut body, argument));
    let mut message = vec![b'l', 1, NO_AUTO_START, 1];
    for number in [body.len(), 1, fields.len()] {
        message.extend((number as u32).to_le_bytes());
    }
    message.extend(fields);
    pad(&mut message, 8);
    message.extend(body);
    message
}

fn pad(bytes: &mut Vec<u8>, alignment: usize) {
    bytes.resize(bytes.len().next_multiple_of(alignment), 0);
}

/// Appends `text` encoded as a D-Bus signature.
fn push_signature(bytes: &mut Vec<u8>, text: &str) {
    bytes.push(text.len() as u8);
    bytes.extend(text.as_bytes());
    bytes.push(0);
}

/// Appends `text` encoded as a D-Bus string.
fn push_string(bytes: &mut Vec<u8>, text: &str) {
    pad(bytes, 4);
    bytes.extend((text.len() as u32).to_le_bytes());
    bytes.extend(text.as_bytes());
    bytes.push(0);
}

/// Decodes the variant in a D-Bus reply as `systemctl show` would print it. Returns `None` unless
/// it is a string, boolean, `u64` or string array.
fn decode_variant(body: &[u8]) -> Option<String> {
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

    /// Builds a reply: a header without fields, followed by the body.
    fn answer(kind: u8, body: &[u8]) -> Vec<u8> {
        let mut message = vec![b'l', kind, 0, 1];
        for number in [body.len() as u32, 1, 0] {
            message.extend(number.to_le_bytes());
        }
        message.extend(body);
        message
    }

    /// Accepts one connection on a socket and replies to its calls with `answers`, each preceded by
    /// a signal.
    fn serve(socket: &Path, answers: Vec<(u8, Vec<u8>)>) -> std::thread::JoinHandle<()> {
        let listener = std::os::unix::net::UnixListener::bind(socket).unwrap();
        std::thread::spawn(move || {
            let (mut stream, mut received) = (listener.accept().unwrap().0, [0; 512]);
            let greeting = stream.read(&mut received).unwrap();
            assert!(received[..greeting].starts_with(b"\0AUTH EXTERNAL 3"), "{received:?}");
            stream.write_all(b"OK 0123\r\n").unwrap();
            for (kind, body) in answers {
                let length = stream.read(&mut received).unwrap();
                assert!(received[..length].starts_with(b"l\x01"), "a call");
                stream.write_all(&[answer(4, b"a signal"), answer(kind, &body)].concat()).unwrap();
            }
        })
    }

    fn word(text: &str) -> (u8, Vec<u8>) {
        let mut body = vec![1, b's', 0];
        push_string(&mut body, text);
        (METHOD_RETURN, body)
    }

    #[test]
    fn properties_are_queried_individually() {
        let directory = tempfile::tempdir().unwrap();
        let private = directory.path().join("private");
        let mut list = vec![2, b'a', b's', 0];
        list.extend(19u32.to_le_bytes());
        push_string(&mut list, "/a");
        push_string(&mut list, "/run/b");
        let number = [[1, b't', 0, 0, 0, 0, 0, 0], 7u64.to_le_bytes()].concat();
        let systemd = serve(
            &private,
            vec![word("active"), (METHOD_RETURN, number), (ERROR, vec![]), (METHOD_RETURN, list)],
        );
        let reported = read_properties_at(
            None,
            &private,
            (&unit_object_path("a.service"), "Unit"),
            &["ActiveState", "Number", "None", "List"],
        )
        .unwrap();
        assert_eq!(
            reported.properties.values().collect::<Vec<_>>(),
            ["active", "7", "", "/a /run/b"]
        );
        systemd.join().unwrap();
    }

    #[test]
    fn bus_is_used_only_if_it_returns_all_properties() {
        for (answers, expected) in [
            (vec![word(":1.7"), word("a"), word("b")], ["a", "b"]),
            (vec![word(":1.7"), word("a"), (ERROR, vec![])], ["A", "B"]),
            (vec![word(":1.7")], ["A", "B"]),
            (vec![(ERROR, vec![])], ["A", "B"]),
        ] {
            let directory = tempfile::tempdir().unwrap();
            let [bus, private] = ["bus", "private"].map(|name| directory.path().join(name));
            let _servers = (serve(&bus, answers), serve(&private, vec![word("A"), word("B")]));
            let reported = read_properties_at(
                Some(&bus),
                &private,
                (MANAGER_OBJECT_PATH, "Manager"),
                &["One", "Two"],
            )
            .unwrap();
            assert_eq!(reported.properties.values().collect::<Vec<_>>(), expected);
        }
    }

    #[test]
    fn names_of_units_are_escaped() {
        assert_eq!(
            unit_object_path("getty@tty1.service"),
            "/org/freedesktop/systemd1/unit/getty_40tty1_2eservice"
        );
        assert_eq!(
            unit_object_path("3proxy.service"),
            "/org/freedesktop/systemd1/unit/_33proxy_2eservice"
        );
    }

    #[test]
    fn calls_are_aligned() {
        let message = encode_get_property("/o", "i", "n");
        let fields = u32::from_le_bytes(message[12..16].try_into().unwrap()) as usize;
        let body = u32::from_le_bytes(message[4..8].try_into().unwrap()) as usize;
        assert_eq!(message.len(), 16 + fields.next_multiple_of(8) + body);
        assert!(message.ends_with(b"\x01\0\0\0i\0\0\0\x01\0\0\0n\0"));
    }
}
