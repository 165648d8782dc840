//! A point at which an uninterruptible program stops before it changes anything, tells what it is about to do, and waits to be let through.
//!
//! A hook of the program talks over two pipes. It finds them among the open files of its parent, since apt closes all but the standard
//! streams for its hooks. Standard input is not used: whatever else reads it would wait for ever. If this process ends, the gate stays shut.

use super::unbreakable::{self, Started};
use super::{Command, Output, Surroundings, words_of};
use protocol::outcome::ModuleError;
use rustix::io::{FdFlags, fcntl_dupfd_cloexec, fcntl_setfd};
use std::io::{self, PipeReader, PipeWriter, Read, Write};
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::path::Path;

/// The lowest number that the program's ends of the pipes get. Should a wrapper close them, the program is unlikely to use these again.
const FIRST_NUMBER: i32 = 100;

/// The pipes of a gate.
#[derive(Debug)]
pub(crate) struct Gate {
    told: PipeReader,
    answer: PipeWriter,
    /// The ends that the program inherits: where its hook writes, and where it reads.
    inherited: [OwnedFd; 2],
}

/// How far a program came.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Passage {
    /// It ended before it came to the gate.
    NotReached,
    /// It was sent back at the gate.
    Refused,
    /// It was let through.
    Passed,
}

/// A program that waits at its gate, or has ended before it.
pub(crate) struct AtGate {
    started: Started,
    answer: PipeWriter,
    /// The lines that it is about to act on; `None` if it has ended.
    pub(crate) told: Option<String>,
}

impl Gate {
    /// Makes the pipes; `None` where a hook could not find them.
    pub(crate) fn new() -> Option<Gate> {
        Path::new("/proc/self/fd").is_dir().then_some(())?;
        let ((told, tells), (hears, answer)) = (io::pipe().ok()?, io::pipe().ok()?);
        let inherited = [fcntl_dupfd_cloexec(tells, FIRST_NUMBER).ok()?, fcntl_dupfd_cloexec(hears, FIRST_NUMBER).ok()?];
        Some(Gate { told, answer, inherited })
    }

    /// Returns the shell line for the hook. It tells what `teller` prints, which has no empty lines, and succeeds if it is let through.
    pub(crate) fn script(&self, teller: &str) -> String {
        let [tells, hears] = self.inherited.each_ref().map(|end| format!("/proc/$PPID/fd/{}", end.as_raw_fd()));
        format!("test -p {tells} && {{ {teller} && echo; }} >{tells} && read -r answer <{hears}")
    }

    /// Starts the program, and waits until it has come to the gate or has ended.
    pub(crate) fn start(self, command: &Command, around: &Surroundings<'_>) -> Result<AtGate, ModuleError> {
        let Gate { mut told, answer, inherited } = self;
        let broken = |e: io::Error| ModuleError::failed(format!("cannot hear from `{}`: {}", command.line(), words_of(&e)));
        super::scope::enter();
        inherited.iter().try_for_each(|end| fcntl_setfd(end, FdFlags::empty())).map_err(|e| broken(e.into()))?;
        let mut started = unbreakable::start(command, around)?;
        drop(inherited);
        let heard = listen(&mut started, &mut told);
        around.children.leave();
        let mut waiting = AtGate { started, answer, told: None };
        match heard {
            Ok(heard) => waiting.told = heard,
            Err(e) => return waiting.finish(false, command, around).and_then(|_| Err(broken(e))),
        }
        Ok(waiting)
    }
}

/// Reads what the hook tells, up to the empty line that ends it. Returns `None` if the program ends before that.
fn listen(started: &mut Started, pipe: &mut PipeReader) -> io::Result<Option<String>> {
    let (mut heard, mut buffer) = (Vec::new(), [0; 4096]);
    while heard != b"\n" && !heard.ends_with(b"\n\n") {
        if !started.await_input(pipe.as_fd())? {
            return Ok(None);
        }
        match pipe.read(&mut buffer) {
            Ok(0) => return Ok(None),
            Ok(length) => heard.extend_from_slice(&buffer[..length]),
            Err(e) if e.kind() == io::ErrorKind::Interrupted => {}
            Err(e) => return Err(e),
        }
    }
    Ok(Some(String::from_utf8_lossy(&heard).into_owned()))
}

impl AtGate {
    /// Lets the program through if `opens`, else sends it back, and waits for its end.
    pub(crate) fn finish(self, opens: bool, command: &Command, around: &Surroundings<'_>) -> Result<(Passage, Output), ModuleError> {
        let AtGate { started, mut answer, told } = self;
        // It counts as running before it is let through, so that `Children::end` either waits for it or has kept the gate shut.
        started.count_as_running(around.children);
        let is_cut_off = around.children.are_ended();
        let has_passed = opens && !is_cut_off && answer.write_all(b"\n").is_ok();
        drop(answer);
        let output = started.finish(command, around, None)?;
        match told {
            Some(_) if has_passed => Ok((Passage::Passed, output)),
            _ if is_cut_off => Err(ModuleError::failed("the connection to this host has ended")),
            Some(_) => Ok((Passage::Refused, output)),
            None => Ok((Passage::NotReached, output)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::Children;

    /// Runs `program`, in which `$0` is the hook, and answers with `opens`. Returns what the hook told, how far it came and its output.
    fn go(program: &str, teller: &str, opens: impl FnOnce(&Children) -> bool) -> Option<(Option<String>, Passage, String)> {
        let (gate, children) = (Gate::new().expect("pipes"), Children::default());
        let around = Surroundings { environment: &[], deadline: None, children: &children };
        let command = Command::new(["sh", "-c", program, &gate.script(teller)]).whole();
        let waiting = gate.start(&command, &around).expect("starts");
        let told = waiting.told.clone();
        let (passage, output) = waiting.finish(opens(&children), &command, &around).ok()?;
        Some((told, passage, output.text()))
    }

    const PROGRAM: &str = r#"cat; echo before; sh -c "$0" && echo after; true"#;

    #[test]
    fn a_program_goes_on_only_if_it_is_let_through() {
        let told = Some("1\n2\n\n".to_string());
        assert_eq!(go(PROGRAM, "seq 2", |_| true), Some((told.clone(), Passage::Passed, "before\nafter\n".into())));
        assert_eq!(go(PROGRAM, "seq 2", |_| false), Some((told, Passage::Refused, "before\n".into())));
        assert_eq!(go(PROGRAM, "true", |_| true), Some((Some("\n".into()), Passage::Passed, "before\nafter\n".into())));
        let (much, ..) = go(PROGRAM, "seq 100000", |_| true).expect("ends");
        assert_eq!(much.map(|told| told.lines().count()), Some(100_001), "more than a pipe holds");
    }

    #[test]
    fn a_program_may_end_before_the_gate() {
        assert_eq!(go(PROGRAM, "false", |_| true), Some((None, Passage::NotReached, "before\n".into())));
        let leaves_a_daemon = "sleep 5 & echo early";
        assert_eq!(go(leaves_a_daemon, "true", |_| true), Some((None, Passage::NotReached, "early\n".into())));
    }

    #[test]
    fn the_gate_stays_shut_once_the_connection_has_ended() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("done");
        let program = format!(r#"sh -c "$0" && touch {}"#, file.display());
        assert_eq!(go(&program, "seq 2", |children| !children.end()), None);
        assert!(!file.exists());
    }
}
