//! Lets an editor work on plaintext without it touching the disk: the file lives in a private
//! in-memory directory that is removed when the editor exits. macOS has no such file system, so it uses
//! the user's temporary directory.

use language::diagnostic::{Diagnostic, Kind, Result};
use std::fs;
use std::io::Write;
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use tokio::signal::unix::{SignalKind, signal};

/// The statfs(2) magic numbers of tmpfs and ramfs.
const IN_MEMORY_FS_TYPES: [u64; 2] = [0x0102_1994, 0x8584_58f6];

/// Opens `before` in the user's editor, in a private in-memory directory, and returns the edited
/// text. The temporary file has the same name as `path`, so that the editor can detect the
/// language.
pub(super) fn edit_in_editor(path: &Path, before: &[u8]) -> Result<Vec<u8>> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|e| system_error("cannot start the async runtime", &e))?;
    // Handle signals, so that one sent to the terminal's process group cannot kill this process
    // before it cleans up.
    runtime.block_on(async {
        let mut ignored_signals = [signal(SignalKind::interrupt()), signal(SignalKind::quit())];
        let mut fatal_signals = [signal(SignalKind::terminate()), signal(SignalKind::hangup())];
        let ([Ok(interrupt), Ok(quit)], [Ok(terminate), Ok(hangup)]) = (&mut ignored_signals, &mut fatal_signals) else {
            return Err(Box::new(Diagnostic::new(Kind::System, "cannot watch for signals")));
        };
        let directory = private_memory_dir()?;
        let file = directory.path().join(path.file_name().unwrap_or("vault".as_ref()));
        create_private_file(&file, before).map_err(|e| system_error("cannot write the text to edit", &e))?;
        let mut argv = editor_command()?.into_iter();
        let program = argv.next().unwrap_or_else(|| "vi".into());
        let started = tokio::process::Command::new(&program).args(argv).arg(&file).kill_on_drop(true).spawn();
        let mut editor = started.map_err(|e| {
            let error = Diagnostic::new(Kind::System, format!("cannot start the editor `{program}`")).note(e.to_string());
            Box::new(error.hint("set $EDITOR to your editor"))
        })?;
        let status = loop {
            tokio::select! {
                status = editor.wait() => break status.map_err(|e| system_error("cannot wait for the editor", &e))?,
                _ = interrupt.recv() => {}
                _ = quit.recv() => {}
                _ = terminate.recv() => return Err(Box::new(Diagnostic::new(Kind::System, "terminated by a signal; nothing was changed"))),
                _ = hangup.recv() => return Err(Box::new(Diagnostic::new(Kind::System, "the terminal was closed; nothing was changed"))),
            }
        };
        if !status.success() {
            return Err(Box::new(
                Diagnostic::new(Kind::System, format!("the editor `{program}` failed; nothing was changed")).note(status.to_string()),
            ));
        }
        fs::read(&file).map_err(|e| system_error("cannot read the edited text", &e))
    })
}

/// Returns a system error with `summary`, and the I/O error as its note.
fn system_error(summary: &str, error: &std::io::Error) -> Box<Diagnostic> {
    Box::new(Diagnostic::new(Kind::System, summary).note(error.to_string()))
}

/// Creates a new file with mode 0600 containing `bytes`. Fails if it exists.
fn create_private_file(file: &Path, bytes: &[u8]) -> std::io::Result<()> {
    fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(file)?.write_all(bytes)
}

/// Creates a private temporary directory (0700) on a tmpfs or ramfs, in `$XDG_RUNTIME_DIR` or else
/// `/dev/shm`.
fn private_memory_dir() -> Result<tempfile::TempDir> {
    let runtime = std::env::var_os("XDG_RUNTIME_DIR").map(PathBuf::from);
    let candidates: Vec<PathBuf> = runtime.into_iter().chain([PathBuf::from("/dev/shm")]).collect();
    // Set the mode regardless of the umask, because editors create extra files in the directory
    // with their own permissions.
    let owner_only = fs::Permissions::from_mode(0o700);
    let create_in = |parent: &PathBuf| {
        tempfile::Builder::new()
            .prefix("vault-")
            .permissions(owner_only.clone())
            .tempdir_in(parent)
            .ok()
    };
    let created = if cfg!(target_os = "macos") {
        create_in(&std::env::temp_dir())
    } else {
        candidates.iter().filter(|p| is_in_memory(p)).find_map(create_in)
    };
    created.ok_or_else(|| {
        let error = Diagnostic::new(
            Kind::System,
            "there is no in-memory directory for the decrypted text, which must not be written to disk",
        );
        let error = candidates.iter().fold(error, |e, p| {
            e.note(format!("`{}` is not a writable tmpfs", p.display()))
        });
        Box::new(error.hint("mount a tmpfs on /dev/shm, or point $XDG_RUNTIME_DIR to one"))
    })
}

fn is_in_memory(path: &Path) -> bool {
    rustix::fs::statfs(path)
        .is_ok_and(|s| u64::try_from(s.f_type).is_ok_and(|kind| IN_MEMORY_FS_TYPES.contains(&kind)))
}

/// Returns the editor's command line, split into words: `$VISUAL`, else `$EDITOR`, else `vi`.
fn editor_command() -> Result<Vec<String>> {
    let configured = ["VISUAL", "EDITOR"]
        .iter()
        .find_map(|name| std::env::var(name).ok().filter(|v| !v.trim().is_empty()));
    transport::split_args(configured.as_deref().unwrap_or("vi"))
}
