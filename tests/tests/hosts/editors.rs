//! An oracle for the modules that edit a file in place, over Debian's files and generated ones. A
//! second apply changes nothing, all other lines are kept byte for byte, and the program that reads
//! the file sees the new value.

use host::test_support::SeededRandom;
use tests::tasks::HostFixture;

const PACKAGES: [&str; 7] =
    ["apache2-utils", "cron", "git", "pamtester", "procps", "python3", "samba-common-bin"];
const GENERATED_FILES: usize = 10;
const KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIKPbpMDtcJgmI8XRUSwXMxbVo5ep5CkGdNz1tQhMBM3c";
const OTHER_KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJNpXQLsuSoLFThzU+fEXPhMtXUrKbV/pCnF7QE8WcdI";

/// A task, the files to try it on, and their reader. In all strings, `NAME` stands for a word that
/// is unique to a file, `FILE` for its path, and `KEY` and `OTHER_KEY` for public keys.
#[derive(Default)]
struct Editor {
    task: &'static str,
    path: &'static str,
    /// Files of the host to edit copies of.
    real_files: &'static [&'static str],
    /// The start and the end of a generated file.
    frame: (&'static str, &'static str),
    /// Unrelated entries, in which `%` stands for a word that occurs nowhere else.
    others: &'static [&'static str],
    /// Ways to write the task's entry before the edit.
    spellings: &'static [&'static str],
    /// Text that only the lines of the task's entry contain.
    marks: &'static [&'static str],
    /// A shell command that prints the entry as the file's real reader sees it.
    reader: &'static str,
    expected: &'static str,
}

const PYTHON_INI: &str = "python3 -c 'import configparser as c; p = c.ConfigParser(strict=False); p.read(\"FILE\"); print(p[\"s\"][\"probe\"])'";
const SSHD: &str = "sshd -T -f FILE | grep maxauthtries";

fn editors() -> Vec<Editor> {
    let base =
        || Editor { path: "/srv/NAME", marks: &["probe"], expected: "new", ..Editor::default() };
    let sshd = || Editor {
        real_files: &["/etc/ssh/sshd_config"],
        others: &["AcceptEnv %", "\tAllowUsers  %", "# %"],
        spellings: &["MaxAuthTries 9", "#MaxAuthTries\t9"],
        marks: &["MaxAuthTries"],
        reader: SSHD,
        expected: "maxauthtries 2",
        ..base()
    };
    vec![
        Editor {
            task: "ini_file: {path: FILE, section: s, option: probe, value: new}",
            frame: ("[s]\n", "[t]\nother = 1\n"),
            others: &["% = %", "%: %", "% =\n  %\n  %>=1", "% = %=1\n  %=2", "; %", "[s]"],
            spellings: &["probe=old", "probe: old", ";probe = old", "probe =\n  probe1\n  probe2", "probe = 1\n[s]\nprobe = 2"],
            reader: PYTHON_INI,
            ..base()
        },
        Editor {
            task: "ini_file: {path: FILE, section: global, option: workgroup, value: NEW}",
            real_files: &["/usr/share/samba/smb.conf"],
            frame: ("[global]\n", "[homes]\n   browseable = no\n"),
            others: &["   idmap config % : range = 1-9", "   %:% = %", "%:% = %", "\t%:% =", "# %"],
            spellings: &["   workgroup = OLD", "workgroup = OLD", ";   workgroup = OLD"],
            marks: &["workgroup ="],
            reader: "testparm -s --parameter-name workgroup FILE",
            expected: "NEW",
            ..base()
        },
        Editor {
            task: "git_config: {scope: file, file: FILE, name: s.probe, value: new}",
            frame: ("[s]\n", ""),
            others: &["\t% = %", "\t%", "[s \"%\"]\n\t% = %\n[s]", "# %"],
            spellings: &["\tprobe = old", "probe=old"],
            reader: "git config -f FILE s.probe",
            ..base()
        },
        Editor {
            task: "yum_repository: {reposdir: /srv, file: NAME, name: probe, description: probe, baseurl: 'file:///probe'}",
            path: "/srv/NAME.repo",
            others: &["[%]\nname=%\nbaseurl=file:///%\n  file:///%"],
            spellings: &["[probe]\nname = probe old"],
            // The module ends its section with a blank line.
            marks: &["probe", ""],
            reader: "python3 -c 'import configparser as c; p = c.ConfigParser(); p.read(\"FILE\"); print(p[\"probe\"][\"baseurl\"])'",
            expected: "file:///probe",
            ..base()
        },
        Editor {
            task: "config_keys: {path: FILE, format: toml, set: {s.probe: [new]}}",
            frame: ("[s]\n", "[t]\nother = 1\n"),
            others: &["% = '%'  # %", "% = [\n  1,\n]", "  %={ % = 1_000 }", "# %"],
            spellings: &["probe = ['old']", "\"probe\"=[]"],
            reader: "python3 -c 'import tomllib; print(*tomllib.load(open(\"FILE\", \"rb\"))[\"s\"][\"probe\"])'",
            ..base()
        },
        Editor {
            task: "xml: {path: FILE, xpath: /s/probe, value: new}",
            frame: ("<?xml version='1.0' encoding='UTF-8'?>\n<s>\n  <probe>old</probe>\n", "</s>\n"),
            others: &["  <a b=\"%\">% &amp; %</a>", "<!-- % -->", "\t<a/>", "<a><![CDATA[%]]></a>"],
            reader: "python3 -c 'import xml.etree.ElementTree as t; print(t.parse(\"FILE\").findtext(\"probe\"))'",
            ..base()
        },
        Editor { task: "lineinfile: {path: FILE, regexp: '^#?MaxAuthTries', line: MaxAuthTries 2}", ..sshd() },
        Editor {
            task: "blockinfile: {path: FILE, marker: '# {mark} MaxAuthTries', block: MaxAuthTries 2}",
            spellings: &["# BEGIN MaxAuthTries\nMaxAuthTries 9\n# END MaxAuthTries"],
            ..sshd()
        },
        Editor {
            task: "replace: {path: FILE, regexp: '^#?(MaxAuthTries).*$', replace: '\\1 2'}",
            frame: ("MaxAuthTries 8\n", ""),
            ..sshd()
        },
        Editor {
            task: "cron: {cron_file: FILE, name: probe, user: root, minute: '0', hour: '4', job: probe}",
            real_files: &["/etc/crontab"],
            others: &["%=%", "# %", "#Ansible: %\n@daily root %"],
            spellings: &["0 4\t* * *\troot probe", "#Ansible: probe", "#Ansible: probe\n#1 1 * * * root probe old"],
            reader: "crontab -u daemon FILE && crontab -u daemon -l | grep '^[^#].*probe'",
            expected: "0 4 * * * root probe",
            ..base()
        },
        Editor {
            task: "known_hosts: {path: FILE, name: probe, key: probe KEY}",
            others: &["% OTHER_KEY", "@revoked * OTHER_KEY", "@cert-authority prob?,% OTHER_KEY", "# %"],
            spellings: &["probe OTHER_KEY", "10.0.0.1,PROBE,probe\tOTHER_KEY old", "probe KEY"],
            reader: "ssh-keygen -F probe -f FILE | grep '^[^#@]'",
            expected: "probe KEY",
            ..base()
        },
        Editor {
            task: "authorized_key: {path: FILE, user: root, manage_dir: false, key: KEY probe}",
            others: &["OTHER_KEY %", "command=\"% %\",no-pty OTHER_KEY", "# %"],
            spellings: &["KEY probe-old", "no-pty  KEY\tprobe"],
            reader: "ssh-keygen -l -f FILE | grep -o 'probe.*'",
            expected: "probe (ED25519)",
            ..base()
        },
        Editor {
            task: "mount: {fstab: FILE, path: /mnt/NAME, src: probe, fstype: tmpfs, opts: 'noauto,ro', state: present}",
            real_files: &["/etc/fstab"],
            others: &["LABEL=%\t/mnt/%\\040x  ext4 defaults 0 2", "/% none swap sw", "# %"],
            spellings: &["probe /mnt/NAME/ tmpfs rw", "/dev/a /mnt/NAME ext4 noauto\nprobe\t/mnt/NAME tmpfs rw 0 0"],
            reader: "findmnt -n -F FILE -S probe -o OPTIONS",
            expected: "noauto,ro",
            ..base()
        },
        Editor {
            task: "crypttab: {path: FILE, name: probe, backing_device: /dev/new, state: present}",
            others: &["% /dev/% none luks", "%\t/dev/%", "# %"],
            spellings: &["probe  /dev/old none luks"],
            reader: "d=$(mktemp -d); SYSTEMD_CRYPTTAB=FILE /lib/systemd/system-generators/systemd-cryptsetup-generator $d $d $d
                grep -o \"attach 'probe' '[^']*\" $d/*probe.service",
            expected: "attach 'probe' '/dev/new",
            ..base()
        },
        Editor {
            task: "sysctl: {sysctl_file: FILE, name: net.ipv4.ip_default_ttl, value: '77', reload: false}",
            real_files: &["/etc/sysctl.conf"],
            others: &["-%.% = 1", "; %", "# %"],
            spellings: &["net.ipv4.ip_default_ttl=1", "net/ipv4/ip_default_ttl = 1\n net.ipv4.ip_default_ttl = 2"],
            marks: &["ip_default_ttl"],
            reader: "unshare -n sh -c 'sysctl -qe -p FILE; sysctl -n net.ipv4.ip_default_ttl'",
            expected: "77",
            ..base()
        },
        Editor {
            task: "htpasswd: {path: FILE, name: probe, password: new, hash_scheme: ldap_sha1}",
            others: &["%:{SHA}%", "# %"],
            spellings: &["probe:{SHA}old"],
            reader: "htpasswd -vb FILE probe new 2>&1",
            expected: "Password for user probe correct.",
            ..base()
        },
        Editor {
            task: "pam_limits: {dest: FILE, domain: daemon, limit_type: soft, limit_item: nofile, value: '77'}",
            real_files: &["/etc/security/limits.conf"],
            others: &["% soft nofile 10", "@%\t-\tnproc\t5 # %", "# %"],
            spellings: &["daemon soft nofile 9", "daemon\tsoft  nofile\t9 # old"],
            marks: &["daemon"],
            reader: "printf 'session required pam_limits.so conf=FILE\\nsession required pam_exec.so stdout /bin/sh -c [ulimit -n]\\n' >/etc/pam.d/limits
                pamtester limits daemon open_session | head -1",
            expected: "77",
            ..base()
        },
        Editor {
            task: "pamd: {name: NAME, type: session, control: required, module_path: pam_permit.so, state: after, new_type: session, \
                   new_control: optional, new_module_path: pam_exec.so, module_arguments: stdout /bin/echo probe}",
            path: "/etc/pam.d/NAME",
            real_files: &["/etc/pam.d/common-session"],
            frame: ("session\trequired  pam_permit.so\n", ""),
            others: &["auth [success=1 default=ignore] pam_unix.so %", "session optional pam_umask.so \\\n  %", "# %"],
            reader: "pamtester NAME daemon open_session | head -1",
            expected: "probe",
            ..base()
        },
        Editor {
            task: "selinux: {configfile: FILE, state: disabled}",
            frame: ("SELINUXTYPE=default\n", ""),
            others: &["%=%", "# %"],
            spellings: &["SELINUX=enforcing"],
            marks: &["SELINUX="],
            reader: ". FILE; echo $SELINUX",
            expected: "disabled",
            ..base()
        },
        Editor {
            task: "apt_repository: {repo: 'deb http://127.0.0.1/NAME probe main', filename: NAME, update_cache: false}",
            path: "/etc/apt/sources.list.d/NAME.list",
            others: &["deb [arch=amd64] http://127.0.0.1/NAME % main # %", "#deb-src http://127.0.0.1/% % main"],
            spellings: &["# deb http://127.0.0.1/NAME probe main", "deb\thttp://127.0.0.1/NAME/ probe main#old"],
            reader: "apt-get indextargets --no-release-info --format '$(SOURCESENTRY) $(RELEASE)' | sort -u | grep -c '^FILE:.* probe'",
            expected: "1",
            ..base()
        },
    ]
}

impl Editor {
    fn generate(&self, random: &mut SeededRandom) -> String {
        let pick = |random: &mut SeededRandom, all: &[&'static str]| {
            all.get(random.below(all.len() + 1)).copied()
        };
        let mut entries: Vec<&str> =
            (0..random.below(8)).map(|_| pick(random, self.others).unwrap_or_default()).collect();
        if let Some(spelling) = pick(random, self.spellings) {
            entries.insert(random.below(entries.len() + 1), spelling);
        }
        let body: String = entries.iter().flat_map(|entry| [entry, "\n"]).collect();
        let mut text = self.frame.0.to_owned();
        for (number, piece) in body.split('%').enumerate() {
            text += &if number == 0 { piece.to_owned() } else { format!("w{number}{piece}") };
        }
        text += self.frame.1;
        if random.below(4) == 0 { text.trim_end().to_owned() } else { text }
    }

    /// Returns the lines that are not the task's. The last one may gain a line ending.
    fn other_lines<'a>(&self, text: &'a str) -> Vec<&'a str> {
        let is_own = |line: &str| {
            self.marks
                .iter()
                .any(|mark| if mark.is_empty() { line.is_empty() } else { line.contains(mark) })
        };
        text.split_terminator('\n').filter(|line| !is_own(line)).collect()
    }
}

#[test]
#[ignore = "needs test hosts"]
fn only_the_named_entry_changes_and_its_reader_sees_it() {
    let host = HostFixture::new(&PACKAGES);
    let on_host = |path: &str| host.hosts.root(0).join(path.trim_start_matches('/'));
    let read = |path: &str| {
        std::fs::read_to_string(on_host(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
    };
    let (editors, mut random) = (editors(), SeededRandom(1));
    let (mut trials, mut tasks) = (Vec::new(), String::new());
    for editor in &editors {
        let generated: Vec<String> =
            (0..GENERATED_FILES).map(|_| editor.generate(&mut random)).collect();
        for text in editor.real_files.iter().map(|path| read(path)).chain(generated) {
            let name = format!("file{}", trials.len());
            let fill = |text: &str| {
                let text = text.replace("FILE", editor.path).replace("NAME", &name);
                text.replace("OTHER_KEY", OTHER_KEY).replace("KEY", KEY)
            };
            let [path, before, reader, expected] =
                [editor.path, &text, editor.reader, editor.expected].map(fill);
            std::fs::write(on_host(&path), &before).unwrap();
            tasks += &format!("- {}\n", fill(editor.task));
            trials.push((editor, path, before, reader, expected));
        }
    }
    host.converge(&tasks);
    let script: String = trials
        .iter()
        .map(|(.., reader, _)| format!("({reader}) 2>/dev/null; echo ---\n"))
        .collect();
    let output = host.sh(&script);
    let mut failures = Vec::new();
    assert_eq!(output.matches("---").count(), trials.len());
    for ((editor, path, before, _, expected), seen) in trials.iter().zip(output.split("---")) {
        let after = read(path);
        if seen.trim() != expected || editor.other_lines(before) != editor.other_lines(&after) {
            failures.push(format!(
                "{}\n  before: {before:?}\n  after: {after:?}\n  read: {seen:?}",
                editor.task
            ));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
