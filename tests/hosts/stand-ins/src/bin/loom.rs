//! The stand-in for Loom's node.

fn main() -> std::process::ExitCode {
    stand_ins::loom::main("1.0.0")
}
