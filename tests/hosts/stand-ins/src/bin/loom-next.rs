//! A later version of Loom's stand-in, which the demo upgrades to.

fn main() -> std::process::ExitCode {
    stand_ins::loom::main("1.1.0")
}
