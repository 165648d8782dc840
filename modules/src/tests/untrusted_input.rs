//! Fuzzes the parsers of untrusted data. They must accept or reject any input without panicking,
//! hanging or allocating more memory than the input warrants.
//!
//! By default, the inputs are the same on every run. Set `ENGINE_FUZZ_SECONDS=1800` to continue
//! with new inputs for that long.

use certificates::x509::{certificate, crl, csr, public_key};
use contract::test_support::{ModuleHarness, SeededRandom};
use host::ModuleRun;
use host::accounts::{parse_group, parse_passwd};
use host::clients::zookeeper;
use host::overlay::Overlay;
use protocol::value::Value;
use protocol::wire::frames::{compress_frame, encode, read_frame};
use protocol::wire::{FromAgent, Mode, Permission, Request, Response, Status, ToAgent};
use serde_json::json;
use std::io::{self, Read, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::{Duration, Instant};

/// A parser and its sample inputs.
struct Target {
    name: &'static str,
    read: fn(&[u8], &mut ModuleHarness),
    samples: Vec<Vec<u8>>,
}

fn plan_module(
    harness: &mut ModuleHarness,
    module: &contract::module::Module,
    args: &serde_json::Value,
) {
    let args = Value::from_json(args).as_map().cloned().unwrap_or_default();
    harness.host.begin_module_run(ModuleRun::default());
    let _ = (module.converge)(&args, &mut harness.host);
    harness.host.finish_module_run();
}

/// A fake ZooKeeper server that repeats the same bytes in response to every request, up to 32 MiB.
struct FakeZooKeeper {
    reply: Vec<u8>,
    position: usize,
    remaining_bytes: usize,
}

impl FakeZooKeeper {
    fn new(reply: &[u8]) -> FakeZooKeeper {
        FakeZooKeeper { reply: reply.to_vec(), position: 0, remaining_bytes: 32 << 20 }
    }
}

impl Read for FakeZooKeeper {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let (mut filled, wanted) = (0, buffer.len().min(self.remaining_bytes));
        while filled < wanted && !self.reply.is_empty() {
            let length = (self.reply.len() - self.position).min(wanted - filled);
            buffer[filled..filled + length]
                .copy_from_slice(&self.reply[self.position..self.position + length]);
            self.position = (self.position + length) % self.reply.len();
            filled += length;
        }
        self.remaining_bytes -= filled;
        Ok(filled)
    }
}

impl Write for FakeZooKeeper {
    /// Copies the request ID into the response.
    fn write(&mut self, request: &[u8]) -> io::Result<usize> {
        if let (Some(number), Some(to)) =
            (request.get(4..8), self.reply.get_mut(4..8).filter(|to| to[0] == 0))
        {
            to.copy_from_slice(number);
        }
        self.position = 0;
        Ok(request.len())
    }
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl zookeeper::Stream for FakeZooKeeper {
    fn begin(&mut self, _: Duration) {}
}

/// Builds a ZooKeeper response: a header with request ID, transaction ID and error code, followed
/// by `fields`.
fn zookeeper_response(code: i32, fields: &[u8]) -> Vec<u8> {
    let length = (16 + fields.len()) as u32;
    [&length.to_be_bytes()[..], &[0; 12], &code.to_be_bytes(), fields].concat()
}

fn targets() -> Vec<Target> {
    let args = json!({"dest": "/x", "content": ["a", {"b": [1, 2.5, null, true]}]});
    let args = Value::from_json(&args).as_map().cloned().expect("a map");
    let request = Request::for_module(7, "copy", args, Mode::Apply, Permission::Any);
    let response = Response {
        id: 7,
        status: Status::Unknown("why".into()),
        warnings: vec!["x".repeat(9000)],
        ..Response::default()
    };
    let frames = [
        encode(&ToAgent::Run(Box::new(request))),
        encode(&ToAgent::Stop),
        encode(&FromAgent::Done(response)),
    ];
    let frames = frames.into_iter().flat_map(|frame| {
        let frame = frame.expect("encoded");
        [compress_frame(frame.clone()), frame]
    });
    let plan = {
        let mut harness = ModuleHarness::new();
        plan_module(
            &mut harness,
            &system::files::file::MODULE,
            &json!({"path": "/scratch/a", "state": "directory"}),
        );
        harness.host.export_overlay()
    };
    let texts =
        |texts: &[&str]| texts.iter().map(|text| text.as_bytes().to_vec()).collect::<Vec<_>>();
    vec![
        Target {
            name: "messages",
            read: |bytes, _| {
                let (mut to, mut from) = (bytes, bytes);
                while let Ok(Some(_)) = read_frame::<ToAgent>(&mut to) {}
                while let Ok(Some(_)) = read_frame::<FromAgent>(&mut from) {}
            },
            samples: frames.collect(),
        },
        Target {
            name: "the memory of a plan",
            read: |bytes, _| drop(Overlay::parse(bytes)),
            samples: vec![plan],
        },
        Target {
            name: "certificates",
            read: |bytes, _| {
                drop((
                    certificate::parse_certificate(bytes),
                    csr::parse_csr(bytes),
                    crl::parse_crl(bytes, true),
                    public_key::parse_public_key(bytes),
                ));
            },
            samples: ["CERTIFICATE", "CERTIFICATE REQUEST", "X509 CRL"]
                .iter()
                .zip([
                    &include_bytes!("../../certificates/src/x509/samples/all.crt")[..],
                    include_bytes!("../../certificates/src/x509/samples/all.csr"),
                    include_bytes!("../../certificates/src/x509/samples/a.crl"),
                ])
                .flat_map(|(label, pem)| {
                    [
                        certificates::x509::asn1::decode::extract_der(pem, &[label])
                            .expect("a sample"),
                        pem.to_vec(),
                    ]
                })
                .collect(),
        },
        Target {
            name: "answers of ZooKeeper",
            read: |bytes, _| {
                let mut session = zookeeper::Session::from_stream(FakeZooKeeper::new(bytes));
                drop((
                    session.read("/a"),
                    session.children("/a"),
                    session.create("/a/b", b"1"),
                    session.remove("/a", true),
                ));
            },
            samples: vec![
                zookeeper_response(0, &[&b"\0\0\0\x02on"[..], &[1; 68]].concat()),
                zookeeper_response(0, b"\0\0\0\x02\0\0\0\x04shop\0\0\0\x03web"),
                zookeeper_response(-101, b""),
                [&b"\0\0\0\x10\xff\xff\xff\xff"[..], &[0; 12], &zookeeper_response(0, b"")]
                    .concat(),
            ],
        },
        Target {
            name: "accounts",
            read: |bytes, _| {
                let text = String::from_utf8_lossy(bytes);
                drop((parse_passwd(&text), parse_group(&text)));
            },
            samples: texts(&[
                "root:x:0:0:root:/root:/bin/bash\n+::::::\nweb:x:33:33::/var/www:\n",
                "root:x:0:\nadm:x:4:a,b\n",
            ]),
        },
        Target {
            name: "XML",
            read: |bytes, harness| {
                let (document, path) = (String::from_utf8_lossy(bytes), "/a/b[@c='1']/text()");
                plan_module(
                    harness,
                    &system::files::edit::xml::MODULE,
                    &json!({"xmlstring": document, "xpath": path, "value": "2"}),
                );
            },
            samples: texts(&[
                "<?xml version='1.0'?>\n<!DOCTYPE a [<!ENTITY e 'x'>]>\n<a xmlns:n='u'><!-- c --><b c=\"1\">&e;&#65;<![CDATA[<]]></b><n:d/></a>\n",
            ]),
        },
        Target {
            name: "XPath",
            read: |bytes, harness| {
                let path = String::from_utf8_lossy(bytes);
                plan_module(
                    harness,
                    &system::files::edit::xml::MODULE,
                    &json!({"xmlstring": "<a><b c='1'>x</b><b/></a>", "xpath": path, "count": true}),
                );
            },
            samples: texts(&[
                "//b[@c='1' and position() < last()]/../b[not(text())]|/a/*[2]",
                "/a/b[contains(concat(' ', ., ' '), 'x')]/@c",
            ]),
        },
        Target {
            name: "tables of what is mounted, and of what runs when",
            read: |bytes, harness| {
                harness.write("f", bytes);
                let mount = json!({"fstab": "/scratch/f", "path": "/mnt/x", "src": "/dev/x", "fstype": "ext4", "state": "present"});
                plan_module(harness, &system::storage::mount::MODULE, &mount);
                plan_module(
                    harness,
                    &system::services::cron::MODULE,
                    &json!({"cron_file": "/scratch/f", "name": "x", "user": "root", "job": "true"}),
                );
            },
            samples: texts(&[
                "UUID=1 /mnt/a\\040b ext4 rw,noauto 0 2 # x\n/dev/x /mnt/x xfs\n",
                "#Ansible: x\n@daily root false\nA=\"b\"\n5 * * * * web /x\n",
            ]),
        },
    ]
}

/// Randomly changes, deletes and duplicates bytes, and inserts bytes that look like lengths or
/// delimiters.
fn mutate(rng: &mut SeededRandom, sample: &[u8]) -> Vec<u8> {
    const PIECES: [&[u8]; 16] = [
        b"\0",
        b"\xff",
        b"\xff\xff\xff\x7f",
        b"\x80",
        b"\x30\x84\xff\xff\xff\xff",
        b"\xdd\xff\xff\xff\xff",
        b"\x9f",
        b"\xc1",
        b"<",
        b"&",
        b"]]>",
        b"(((((((",
        b"\n",
        b":",
        b"\\",
        b"\xc3",
    ];
    let mut bytes = sample.to_vec();
    for _ in 0..=rng.below(5) {
        let (at, other) = (rng.below(bytes.len() + 1), rng.below(bytes.len() + 1));
        let (from, to) = (at.min(other), at.max(other).min(at.min(other) + 64));
        match rng.below(5) {
            0 => drop(bytes.drain(from..to)),
            1 => drop(bytes.splice(at..at, bytes[from..to].to_vec()).collect::<Vec<_>>()),
            2 if at < bytes.len() => bytes[at] = rng.below(256) as u8,
            _ => drop(
                bytes
                    .splice(at..at, PIECES[rng.below(PIECES.len())].iter().copied())
                    .collect::<Vec<_>>(),
            ),
        }
    }
    bytes
}

/// Returns this thread's CPU time, which other load on the machine does not affect.
fn thread_cpu_time() -> Duration {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
    Duration::new(time.tv_sec.unsigned_abs(), time.tv_nsec as u32)
}

#[test]
fn parsers_survive_untrusted_input() {
    let seconds = std::env::var("ENGINE_FUZZ_SECONDS")
        .ok()
        .and_then(|s| s.parse().ok())
        .map(Duration::from_secs);
    let (started, targets, mut harness) = (Instant::now(), targets(), ModuleHarness::new());
    let mut seed = 0;
    while seed < 400 || seconds.is_some_and(|s| started.elapsed() < s) {
        for target in &targets {
            let mut rng = SeededRandom(seed);
            let sample = &target.samples[rng.below(target.samples.len())];
            let bytes = mutate(&mut rng, sample);
            let began = thread_cpu_time();
            let read = catch_unwind(AssertUnwindSafe(|| (target.read)(&bytes, &mut harness)));
            let shown = || String::from_utf8_lossy(&bytes).into_owned();
            assert!(read.is_ok(), "{}, seed {seed}: panicked at {:?}", target.name, shown());
            assert!(
                thread_cpu_time() - began < Duration::from_secs(20),
                "{}, seed {seed}: {:?} took too long",
                target.name,
                shown()
            );
        }
        seed += 1;
    }
    println!("{seed} inputs for each of {} readers", targets.len());
}
