//! Runs real commands in the sandbox, as any user. On a kernel without Landlock, each test asserts
//! instead that its commands are refused.

use crate::{Access, Hindrance, Observation, Options, observe};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

pub(super) fn has_landlock() -> bool {
    const QUERY_VERSION: libc::c_long = 1;
    // SAFETY: with this flag, the call reads no memory.
    unsafe { libc::syscall(libc::SYS_landlock_create_ruleset, 0_usize, 0_usize, QUERY_VERSION) > 0 }
}

/// A working directory that contains `file`.
struct Fixture {
    path: PathBuf,
    options: Options,
    _directory: tempfile::TempDir,
}

impl Fixture {
    fn new() -> Fixture {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().canonicalize().unwrap();
        std::fs::write(path.join("file"), "one\ntwo\n").unwrap();
        let options = Options { timeout: Duration::from_secs(100), ..Options::default() };
        Fixture { path, options, _directory: directory }
    }

    fn command(&self, line: &str) -> Command {
        let mut command = Command::new("bash");
        command.args(["-c", line]).current_dir(&self.path).env_clear();
        command.env("PATH", "/usr/local/bin:/usr/bin:/bin").env("HOME", &self.path);
        command.env("SHELL", "/bin/sh").envs(self.options.scratch.iter().map(|at| ("TMPDIR", at)));
        command
    }

    fn run_freely(&self, line: &str) -> String {
        let output = self.command(line).output().unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// Asserts what `view` makes of a command's observation, or why it was hindered.
    #[track_caller]
    fn check<T: PartialEq + std::fmt::Debug>(
        &self,
        line: &str,
        view: impl FnOnce(Observation) -> T,
        expected: Result<T, Hindrance>,
    ) {
        let refusal = Hindrance::Unavailable("its kernel lacks Landlock".into());
        let expected = if has_landlock() { expected } else { Err(refusal) };
        assert_eq!(observe(self.command(line), &self.options).map(view), expected, "{line}");
    }

    #[track_caller]
    fn check_output(&self, line: &str, expected: &str) {
        self.check(line, |seen| String::from_utf8(seen.stdout).unwrap(), Ok(expected.to_owned()));
    }

    #[track_caller]
    fn check_hindered(&self, line: &str, expected: Hindrance) {
        self.check(line, |seen| String::from_utf8(seen.stderr), Err(expected));
    }
}

#[test]
fn read_only_commands_behave_as_outside() {
    let fixture = Fixture::new();
    std::fs::write(fixture.path.join("local.py"), "name = 'local'\n").unwrap();
    fixture.run_freely("git init -q . && git add file && touch -d 2001-01-01 file");
    for line in [
        "cat file | sort -r | head -1; echo error >/dev/stderr; exit 3",
        "cat missing 2>/dev/null; test -t 1; echo $?",
        "cat <<END\n$HOME\nEND",
        "diff <(cat file) <(tac file)",
        "find . -name file; ls -n file; stat -c %s file; mkdir -p .",
        "timeout 0.1 sleep 5; echo $?",
        "yes | head -1",
        "env | sort; umask",
        "python3 -c 'import local, threading; threading.Thread(target=print, args=[local.name]).start()'",
        "python3 -c 'import subprocess; print(subprocess.check_output([\"uname\"]))'",
        "git status --short file",
    ] {
        let seen = observe(fixture.command(line), &fixture.options);
        let text = |bytes| String::from_utf8(bytes).unwrap();
        let seen = seen.map(|seen| (Some(seen.code), text(seen.stdout), text(seen.stderr)));
        let real = fixture.command(line).output().unwrap();
        let expected = (real.status.code(), text(real.stdout), text(real.stderr));
        assert_eq!(seen.as_ref().ok(), has_landlock().then_some(&expected), "{line}: {seen:?}");
    }
}

#[test]
fn writes_are_detected_even_if_ignored() {
    let fixture = Fixture::new();
    fixture.run_freely("git init -q . && ln -s file link");
    let state = || {
        let file = fixture.path.join("file").metadata().unwrap();
        (fixture.run_freely("find . | sort; cat file"), file.ctime(), file.ctime_nsec())
    };
    let before = state();
    for (line, path) in [
        ("touch new", "new"),
        ("echo x >>link", "file"),
        ("(sh -c ': >file') & wait", "file"),
        ("exec 3<file; echo x >/dev/fd/3", "file"),
        ("rm file", "file"),
        ("mv file new", "new"),
        ("mkdir new", "new"),
        ("mkdir __pycache__", "__pycache__"),
        ("mkfifo new", "new"),
        ("ln file new", "new"),
        ("ln -s file new", "new"),
        ("chmod 600 file", "file"),
        ("chown $UID file", "file"),
        ("touch -c -d 2001-01-01 file", "file"),
        ("git add file", ".git/index.lock"),
        ("python3 -c 'import os; os.truncate(\"file\", 0)'", "file"),
        ("python3 -c 'import os; os.open(\"file\", os.O_TRUNC)'", "file"),
        ("python3 -c 'import os; os.setxattr(\"file\", \"user.a\", b\"\")'", "file"),
    ] {
        let line = format!("{{ {line}; }} 2>/dev/null; true");
        fixture.check_hindered(&line, Hindrance::Write(fixture.path.join(path)));
    }
    assert_eq!(state(), before);
}

#[test]
fn other_processes_and_their_data_are_out_of_reach() {
    let fixture = Fixture::new();
    fixture.run_freely("mkfifo fifo");
    let listener = std::os::unix::net::UnixListener::bind(fixture.path.join("socket")).unwrap();
    listener.set_nonblocking(true).unwrap();
    let mut other = Command::new("sleep").arg("100").spawn().unwrap();
    let python = |code: &str| format!("python3 -c 'import fcntl, socket; {code}'");
    for (line, expected) in [
        (format!("kill {}", other.id()), Hindrance::Action("signal another process")),
        (format!("cat /proc/{}/environ", other.id()), Hindrance::Action("inspect another process")),
        ("cat fifo".into(), Hindrance::SpecialFile(fixture.path.join("fifo"))),
        ("head -c1 /dev/full".into(), Hindrance::SpecialFile("/dev/full".into())),
        (python("socket.socket()"), Hindrance::Action("use a socket")),
        (python("fcntl.flock(open(\"file\"), fcntl.LOCK_EX)"), Hindrance::Action("lock a file")),
        (
            python("socket.socket(socket.AF_UNIX).connect(\"socket\")"),
            Hindrance::Connection(fixture.path.join("socket")),
        ),
    ] {
        fixture.check_hindered(&line, expected);
    }
    assert!(listener.accept().is_err() && other.try_wait().unwrap().is_none());
    other.kill().and_then(|()| other.wait()).unwrap();
}

#[test]
fn limits_stop_the_command() {
    let mut fixture = Fixture::new();
    fixture.options.max_memory_bytes = 32 << 20;
    fixture.options.max_processes = 8;
    for (line, expected) in [
        ("yes", Hindrance::Limit("output")),
        ("for _ in {1..9}; do sleep 100 & done; wait", Hindrance::Limit("process")),
        (
            "python3 -c 'import time; x = b\"x\" * 2**26; time.sleep(100)'",
            Hindrance::Limit("memory"),
        ),
        ("kill -SEGV $$", Hindrance::Signal(libc::SIGSEGV)),
        ("ulimit -f", Hindrance::Action("access a resource limit")),
    ] {
        fixture.check_hindered(line, expected);
    }
    fixture.options.timeout = Duration::from_millis(100);
    fixture.check_hindered("sleep 100", Hindrance::Limit("time"));
}

#[test]
fn no_process_is_left_behind() {
    let fixture = Fixture::new();
    fixture.check_hindered("setsid sleep 100 >/dev/null 2>&1 &", Hindrance::LeftProcess);
    let is_inside =
        |process: &Path| process.join("cwd").read_link().is_ok_and(|at| at == fixture.path);
    assert!(!Path::new("/proc").read_dir().unwrap().any(|entry| is_inside(&entry.unwrap().path())));
}

#[test]
fn a_missing_program_is_not_started() {
    let result = observe(Command::new("/no/such/program"), &Options::default());
    assert_eq!(result.unwrap_err() == Hindrance::NotStarted, has_landlock());
}

#[test]
fn scratch_files_and_stdin_work() {
    let (mut fixture, scratch) = (Fixture::new(), Fixture::new());
    fixture.options.scratch = Some(scratch.path.clone());
    fixture.options.stdin = Some(b"input".to_vec());
    fixture.check_output("f=$(mktemp); cat >$f; mv $f $f.2; cat $f.2; rm $f.2", "input");
    fixture.check_output("wc -c <<END\n$(seq 20000)\nEND", "108894\n");
    fixture
        .check_hindered("echo >$TMPDIR/../x", Hindrance::Write(scratch.path.with_file_name("x")));
}

#[test]
fn reads_are_recorded_with_their_links() {
    let fixture = Fixture::new();
    fixture.run_freely("mkdir listed unused; ln -s ../file listed/link; ln -s /bin/sh shell");
    fixture.run_freely("echo \"#!$PWD/shell\" >script; chmod +x script");
    let inside = |seen: Observation| -> Vec<(String, Access)> {
        let relative = |(path, access): (PathBuf, Access)| {
            Some((path.strip_prefix(&fixture.path).ok()?.to_str()?.to_owned(), access))
        };
        seen.reads.into_iter().filter_map(relative).collect()
    };
    let expected = [
        ("", Access::Metadata),
        ("file", Access::Content),
        ("listed", Access::Entries),
        ("listed/link", Access::Metadata),
        ("missing/deep", Access::Metadata),
        ("script", Access::Content),
        ("shell", Access::Metadata),
    ];
    let expected = expected.map(|(path, access)| (path.to_owned(), access)).to_vec();
    fixture.check("test -e missing/deep; ./script; cd listed; cat *", inside, Ok(expected));
}

#[test]
fn the_clock_can_be_set_ahead() {
    const OFFSET: Duration = Duration::from_secs(1_000_000);
    let mut fixture = Fixture::new();
    fixture.options.clock_offset = OFFSET;
    let earliest = (std::time::UNIX_EPOCH.elapsed().unwrap() + OFFSET).as_secs();
    for clock in
        ["date +%s", "printf '%(%s)T'", "python3 -c 'import time; print(int(time.time()))'"]
    {
        fixture.check_output(&format!("echo $(( $({clock}) >= {earliest} ))"), "1\n");
    }
}
