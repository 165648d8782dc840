//! Runs each stand-in. `cargo test` builds a package's programs only if it has an integration test,
//! and the tests of other packages need these programs.

use std::process::Command;

#[test]
fn unknown_options_are_rejected() {
    for program in
        [env!("CARGO_BIN_EXE_bootnode"), env!("CARGO_BIN_EXE_geth"), env!("CARGO_BIN_EXE_loom")]
    {
        let output = Command::new(program).arg("--no-such-option").output().unwrap();
        let message = String::from_utf8_lossy(&output.stderr);
        assert!(
            !output.status.success() && message.contains("no-such-option"),
            "{program}: {message}"
        );
    }
}
