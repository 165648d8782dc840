//! The Homebrew formula, generated from the per-target archives in a directory.

use crate::{LICENCE, Result, SUMMARY, VERSION, sha256_hex};
use std::fmt::Write;
use std::path::Path;

/// Homebrew's operating system and CPU names, with the matching Rust targets.
const PLATFORMS: [(&str, [(&str, &str); 2]); 2] = [
    ("macos", [("arm", "aarch64-apple-darwin"), ("intel", "x86_64-apple-darwin")]),
    ("linux", [("arm", "aarch64-unknown-linux-gnu"), ("intel", "x86_64-unknown-linux-gnu")]),
];

/// Writes a formula that covers every archive present in `directory`.
pub(crate) fn write(directory: &Path, base_url: &str) -> Result<()> {
    let mut text = format!(
        "class Engine < Formula\n  desc \"{SUMMARY}\"\n  homepage \"{base_url}\"\n  version \"{VERSION}\"\n"
    );
    // Homebrew takes a single licence or an `any_of` list.
    let licences: Vec<String> =
        LICENCE.split(" OR ").map(|licence| format!("\"{licence}\"")).collect();
    writeln!(text, "  license any_of: [{}]", licences.join(", "))?;
    for (system, processors) in PLATFORMS {
        let mut cpu_blocks = String::new();
        for (processor, target) in processors {
            let name = format!("engine-{VERSION}-{target}.tar.gz");
            if let Ok(archive) = std::fs::read(directory.join(&name)) {
                let url = format!("{base_url}/releases/download/v{VERSION}/{name}");
                let sum = sha256_hex(&archive);
                write!(
                    cpu_blocks,
                    "\n    on_{processor} do\n      url \"{url}\"\n      sha256 \"{sum}\"\n    end"
                )?;
            }
        }
        if !cpu_blocks.is_empty() {
            writeln!(text, "\n  on_{system} do{cpu_blocks}\n  end")?;
        }
    }
    text.push_str(
        "\n  def install\n    bin.install \"bin/engine\"\n    man1.install Dir[\"share/man/man1/*\"]\n    \
         generate_completions_from_executable(bin/\"engine\", \"completions\")\n  end\n\n  test do\n    \
         assert_match version.to_s, shell_output(\"#{bin}/engine --version\")\n  end\nend\n",
    );
    Ok(std::fs::write(directory.join("engine.rb"), text)?)
}

#[cfg(test)]
mod tests {
    #[test]
    fn lists_only_existing_archives() {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(
            directory.path().join(format!("engine-{}-aarch64-apple-darwin.tar.gz", crate::VERSION)),
            "x",
        )
        .unwrap();
        super::write(directory.path(), "https://example.org/engine").unwrap();
        let text = std::fs::read_to_string(directory.path().join("engine.rb")).unwrap();
        assert!(text.contains("on_macos do\n    on_arm do\n      url \"https://example.org/engine/releases/download/v"), "{text}");
        assert!(!text.contains("on_linux") && !text.contains("on_intel"), "{text}");
    }
}
