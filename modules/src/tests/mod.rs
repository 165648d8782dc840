//! Tests of the module contract, and tests that involve several modules.

pub(crate) mod bench;
mod contract;
mod expected;
#[expect(unreachable_pub, reason = "it is written as modules are, which others reach")]
mod motd;
mod permitted;
mod released_paths;
mod removal;
mod symlinks;
mod text_edits;
mod untrusted_input;

/// The README's example module must be identical to `motd.rs`, which is compiled and tested.
#[test]
fn the_readme_has_the_example_as_it_is() {
    assert!(
        include_str!("../../README.md")
            .contains(&format!("```rust\n{}```\n", include_str!("motd.rs")))
    );
}
