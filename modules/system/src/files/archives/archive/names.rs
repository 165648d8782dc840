//! Fuzz tests with malformed archives: for any input, the readers terminate and nothing is written
//! outside the destination.

use super::{Unpacked, unpack};
use contract::test_support::{ModuleHarness, tarball};
use serde_json::json;
use std::io::Write;

/// A deterministic pseudo-random number generator (SplitMix64).
struct Rng(u64);

impl Rng {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }
    /// Returns a pseudo-random number in `0..end`, or 0 if `end` is 0.
    fn below(&mut self, end: usize) -> usize {
        (self.next() % end.max(1) as u64) as usize
    }
    /// Picks a pseudo-random item of `all`.
    fn choose<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.below(all.len())]
    }
}

const NAMES: [&[u8]; 14] = [
    b"a",
    b"a/b",
    b"../out",
    b"/out",
    b"a/../../out",
    b"l",
    b"l/out",
    b"l/../out",
    b"./a/./c",
    b"caf\xe9",
    b"a//b/",
    b"..",
    b"h",
    b"long/long/long/long/long",
];

/// Builds a random tar archive with escaping member names, links to other places and wrong sizes.
fn random_hostile_tar(rng: &mut Rng) -> Vec<u8> {
    let mut bytes = Vec::new();
    for _ in 0..=rng.below(5) {
        let mut header = tar::Header::new_gnu();
        let name = rng.choose(&NAMES);
        header.as_old_mut().name[..name.len()].copy_from_slice(name);
        let target = rng.choose(&NAMES);
        header.as_old_mut().linkname[..target.len()].copy_from_slice(target);
        header.as_old_mut().linkflag = [rng.choose(b"0125340SLKxg7V")];
        let content = vec![b'x'; rng.below(700)];
        header.set_size(if rng.below(4) == 0 {
            rng.next() >> rng.below(60)
        } else {
            content.len() as u64
        });
        header.set_mode(rng.next() as u32 & 0o7777);
        header.set_uid(0);
        header.set_gid(0);
        header.set_mtime(rng.next() >> 30);
        header.set_cksum();
        bytes.extend_from_slice(header.as_bytes());
        bytes.extend_from_slice(&content);
        bytes.resize(bytes.len().next_multiple_of(512), 0);
    }
    bytes.extend([0; 1024]);
    bytes
}

/// Builds a random zip archive with hostile member names and symlinks that point outside it.
fn random_hostile_zip(rng: &mut Rng) -> Vec<u8> {
    let mut writer = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
    for at in 0..=rng.below(4) {
        let name = format!("{}{at}", String::from_utf8_lossy(rng.choose(&NAMES)));
        let options = zip::write::SimpleFileOptions::default();
        let added = match rng.below(3) {
            0 => writer.add_symlink(name, "../..", options),
            1 => writer.add_directory(name, options),
            _ => writer.start_file(name, options).and_then(|()| Ok(writer.write_all(b"content")?)),
        };
        // The writer refuses some names.
        let _ = added;
    }
    writer.finish().expect("an archive").into_inner()
}

/// Randomly changes, duplicates or truncates some bytes.
fn corrupt(bytes: &mut Vec<u8>, rng: &mut Rng) {
    for _ in 0..rng.below(4) {
        let at = rng.below(bytes.len());
        match rng.below(6) {
            0 => bytes.truncate(at),
            1 => bytes.extend_from_within(at..),
            _ => {
                let byte = rng.next() as u8;
                bytes.get_mut(at).into_iter().for_each(|old| *old = byte);
            }
        }
    }
}

#[test]
fn readers_terminate_and_stay_inside() {
    let mut rng = Rng(7);
    let good = tarball(&[("d/", "", 0o755), ("d/f", "text", 0o600)]);
    for round in 0..400 {
        let mut bytes = match round % 3 {
            0 => random_hostile_tar(&mut rng),
            1 => random_hostile_zip(&mut rng),
            _ => good.clone(),
        };
        corrupt(&mut bytes, &mut rng);
        let mut harness = ModuleHarness::new();
        if let Ok(Unpacked::Archive(archive)) = unpack(bytes.clone().into(), "x", &mut harness.host)
        {
            let escapes_root = |path: &std::path::Path| {
                path.is_absolute()
                    || path.components().any(|part| part == std::path::Component::ParentDir)
            };
            assert!(
                archive.members.iter().all(|member| !escapes_root(&member.path)),
                "round {round}: {archive:?}"
            );
        }
        if round % 4 < 2 {
            harness.write("a", &bytes);
            harness.write("in/kept", "kept");
            let args = json!({"src": "/scratch/a", "remote_src": true, "dest": "/scratch/in"});
            // Whether it succeeds does not matter here.
            let _ = harness.run(true, &crate::files::archives::unarchive::MODULE, args);
            let outside: Vec<String> = harness
                .tree()
                .into_iter()
                .filter(|line| !line.starts_with("in/") && !line.starts_with("a "))
                .collect();
            assert_eq!(outside, [""; 0], "round {round}");
        }
    }
}
