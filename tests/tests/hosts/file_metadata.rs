//! Extended attributes, capabilities, ACLs and owners, through plan, apply and undo.

use tests::Program;
use tests::tasks::HostFixture;

const SETUP: &str = "set -e; cd /srv
mkdir team gone app tree release
for file in team/plain gone/file outside release/file; do echo old >$file; done
for file in edited chowned listed; do echo old >$file; setcap cap_net_raw+ep $file; done
for file in edited gone gone/file outside; do setfattr -n user.tier -v gold $file; done
setfattr -n security.selinux -v system_u:object_r:bin_t:s0 edited gone/file
setfacl -m u:daemon:r edited gone/file
setfacl -d -m u:daemon:rwx,o::- team gone
ln -s ../outside tree/link
tar -cf /opt/release.tar release";

const FILE_TASKS: &str = "
- lineinfile: {path: /srv/edited, line: new}
- lineinfile: {path: /srv/team/plain, line: new}
- file: {path: /srv/chowned, owner: daemon}
- file: {path: /srv/team/a/b, state: directory}
- file: {path: /srv/team/a/touched, state: touch, access_time: preserve, modification_time: preserve}
- copy: {src: /srv/outside, dest: /srv/copied, remote_src: true}
- file: {path: /srv/gone, state: absent}
- file: {path: /srv/tree, recurse: true, owner: daemon}
- unarchive: {src: /opt/release.tar, remote_src: true, dest: /srv/app, group: adm, extra_opts: [--strip-components=1]}
";

/// Each task depends on metadata that an earlier one changes.
const DEPENDENT_TASKS: &str = "
- file: {path: /srv/shared, state: directory}
- acl: {path: /srv/shared, entry: 'default:group:adm:rwx', state: present}
- file: {path: /srv/shared/inbox, state: directory}
- file: {path: /srv/chowned, owner: daemon}
- capabilities: {path: /srv/chowned, capability: cap_net_raw=+pe}
- capabilities: {path: /srv/listed, capability: 'cap_kill,cap_chown+ep'}
- copy: {dest: /srv/names.json, content: [Zoë 😀]}
";

const STATE: &str = "cd /srv; for path in $(find * | LC_ALL=C sort); do
  echo $(stat -c '%n %a %U:%G' $path; getcap $path | cut -d' ' -f2-; getfacl -cEsP $path
    getfattr -hd -m '^user|selinux' $path | grep =)
done";

#[test]
#[ignore = "needs test hosts"]
fn metadata_is_kept_inherited_and_restored() {
    let host = HostFixture::new(&["acl", "attr", "libcap2-bin"]);
    let apply_saved_plan = |tasks| {
        let plan = host.engine(&["plan", "--out", "plan.json"], tasks).expect_exit(0);
        Program::engine(["apply", "plan.json"], host.path(), host.path()).run().expect_exit(0);
        host.engine(&["plan", "--detailed-exitcode"], tasks).expect_exit(0);
        plan.out + &plan.err
    };
    host.sh(SETUP);
    let before = host.sh(STATE);
    let plan = apply_saved_plan(FILE_TASKS);
    assert!(plan.contains("/srv/chowned loses its capabilities"), "{plan}");
    insta::assert_snapshot!("applied", host.sh(STATE));

    // An attribute that someone else has set neither prevents the undo nor is reverted by it.
    host.sh("setfattr -n user.later -v 1 /srv/edited /srv/copied");
    host.engine(&["undo", "--yes"], FILE_TASKS).expect_exit(0);
    assert_eq!(host.sh("setfattr -x user.later /srv/edited && cat /srv/edited"), "old");
    assert_eq!(host.sh(STATE), before);

    apply_saved_plan(DEPENDENT_TASKS);
    let state = host.sh("cd /srv; stat -c %a shared/inbox; getcap chowned listed; cat names.json");
    insta::assert_snapshot!("dependent", state);
}

#[test]
#[ignore = "needs test hosts"]
fn modes_and_link_targets_match_those_of_chown_tar_and_ln() {
    const TASKS: &str = "
- file: {path: /srv/owned, owner: root}
- copy: {dest: /srv/copied, content: new, group: adm}
- file: {path: /srv/declared, owner: root, mode: u+s}
- file: {path: /srv/soft, src: ~carol/.profile, state: link}
- file: {path: /srv/hard, src: ~/key, state: hard}
- unarchive: {src: ~carol/open.tar, remote_src: true, dest: '/srv/{{ item.0 }}', extra_opts: ['{{ item.1 }}']}
  loop: [[masked, -v], [kept, -p]]
  become: true
  become_user: carol
";
    let host = HostFixture::new(&["acl", "attr", "libcap2-bin"]);
    host.sh(
        "set -e; cd /srv; echo key >~/key; touch ~carol/.profile; install -d -o carol masked kept
        for file in owned copied declared; do install -o carol -m 6755 /dev/null $file; done
        install -m 646 /dev/null open; tar -cf ~carol/open.tar open",
    );
    let modes = |files: &str| host.sh(&format!("cd /srv; stat -c %a {files} | xargs"));
    host.engine(&["apply", "--yes"], TASKS).expect_exit(0);
    assert_eq!(modes("owned copied declared masked/open kept/open"), "755 755 4755 644 646");
    assert_eq!(host.sh("readlink /srv/soft; cat /srv/hard"), "/home/carol/.profile\nkey");
    host.engine(&["plan", "--detailed-exitcode"], TASKS).expect_exit(0);
    host.engine(&["undo", "--yes"], TASKS).expect_exit(0);
    assert_eq!(modes("owned copied declared"), "6755 6755 6755");
}

/// carol owns the setgid directories, but is not in their group.
const SETGID_SETUP: &str = "set -e; cd /opt; mkdir -p a/b; echo x >a/b/f; chmod 4755 a/b/f
python3 -m zipfile -c tree.zip a; tar -cf tree.tar a
cd /srv; install -d -o carol -g adm -m 2775 zip zip-mode tar tar-carol copy carol
touch target; ln -s target link";

const SETGID_TASKS: &str = "
- unarchive: {src: /opt/tree.zip, remote_src: true, dest: /srv/zip}
- unarchive: {src: /opt/tree.zip, remote_src: true, dest: /srv/zip-mode, mode: '0750'}
- unarchive: {src: /opt/tree.tar, remote_src: true, dest: /srv/tar, extra_opts: [--no-same-owner]}
- copy: {src: /opt/a, remote_src: true, dest: /srv/copy}
- file: {path: /srv/hard, src: /srv/link, state: hard}
- file: {path: /srv/hard-symlink, src: /srv/link, state: hard, follow: false}
- become: true
  become_user: carol
  block:
    - unarchive: {src: /opt/tree.tar, remote_src: true, dest: /srv/tar-carol}
    - file: {path: /srv/carol/a/b, state: directory}
";

#[test]
#[ignore = "needs test hosts"]
fn whole_trees_inherit_the_group_of_a_setgid_directory() {
    let host = HostFixture::new(&["python3"]);
    host.sh(SETGID_SETUP);
    host.engine(&["plan", "--out", "plan.json"], SETGID_TASKS).expect_exit(0);
    Program::engine(["apply", "plan.json"], host.path(), host.path()).run().expect_exit(0);
    host.engine(&["plan", "--detailed-exitcode"], SETGID_TASKS).expect_exit(0);
    assert_eq!(host.sh("stat -c '%F %h' /srv/hard*"), "regular empty file 2\nsymbolic link 2");
    assert_eq!(host.sh("find /srv -mindepth 2 ! -group adm"), "");
    assert_eq!(
        host.sh("cd /srv; stat -c '%n %a' carol/a/b tar/a/b tar-carol/a/b zip-mode/a/b zip/a/b zip/a/b/f"),
        "carol/a/b 2755\ntar/a/b 755\ntar-carol/a/b 2755\nzip-mode/a/b 750\nzip/a/b 2755\nzip/a/b/f 755"
    );
}

#[test]
#[ignore = "needs test hosts"]
fn a_snapshot_with_a_sparse_file_is_unpacked_like_tar_does() {
    let host = HostFixture::new(&["lz4"]);
    host.sh("set -e; mkdir /opt/data /srv/gnu /srv/pax; cd /opt/data
        echo first >blocks; truncate -s 100M blocks; echo last >>blocks; truncate -s 200M blocks
        for format in gnu pax; do tar --sparse --format $format -I lz4 -cf ../$format.tar.lz4 blocks; done");
    host.converge(
        "- unarchive: {src: '/opt/{{ item }}.tar.lz4', remote_src: true, dest: '/srv/{{ item }}'}\n  loop: [gnu, pax]",
    );
    for format in ["gnu", "pax"] {
        let copy = format!("/srv/{format}/blocks");
        let used_kib = host.sh(&format!("cmp /opt/data/blocks {copy} && du -k {copy} | cut -f1"));
        assert!(used_kib.parse::<u32>().unwrap() < 1024, "{format}: {used_kib} KiB");
    }
}
