//! Prune, destroy and undo remove the mounts that a project created, and no others.

use tests::tasks::HostFixture;

/// Runs `engine` successfully, and returns all its output.
#[track_caller]
fn output(fixture: &HostFixture, command: &[&str], tasks: &str) -> String {
    let run = fixture.engine(command, tasks).expect_exit(0);
    format!("{}{}", run.out, run.err)
}

/// Returns the mount points below `/srv`, then those in fstab.
fn mounts(fixture: &HostFixture) -> String {
    fixture.sh("echo $(findmnt -rno TARGET | grep ^/srv/ | sort) / $(awk '$2 ~ \"^/srv/\" {print $2}' /etc/fstab | sort)")
}

fn tmpfs(name: &str, state: &str) -> String {
    format!("- mount: {{path: /srv/{name}, src: tmpfs, fstype: tmpfs, state: {state}}}\n")
}

#[test]
#[ignore = "needs test hosts"]
fn destroy_removes_only_the_mounts_that_the_project_created() {
    let fixture = HostFixture::new(&[]);
    fixture.sh("echo 'tmpfs /srv/listed tmpfs defaults 0 0' >>/etc/fstab");
    let tasks = [
        tmpfs("listed", "mounted"),
        tmpfs("new", "mounted"),
        tmpfs("new/inner", "ephemeral"),
        tmpfs("later", "present"),
        tmpfs("used", "mounted"),
        "- copy: {dest: /srv/new/file, content: x}\n".into(),
    ]
    .concat();
    fixture.converge(&tasks);
    fixture.sh("echo data >/srv/used/unmanaged");
    let destroyed = fixture.engine(&["destroy", "--yes"], &tasks).expect_exit(2).printed();
    assert_eq!(mounts(&fixture), "/srv/listed /srv/used / /srv/listed /srv/used", "{destroyed}");
    assert_eq!(fixture.sh("ls -m /srv; cat /srv/used/unmanaged"), "listed, used\ndata");
    assert!(destroyed.contains("unmanaged, which unmounting would destroy"), "{destroyed}");
    let mut existing = destroyed.lines().filter(|line| line.contains("already existed"));
    assert!(existing.all(|line| line.contains("/srv/listed")), "{destroyed}");
}

#[test]
#[ignore = "needs test hosts"]
fn a_moved_bind_mount_is_pruned_and_keeps_its_data() {
    let fixture = HostFixture::new(&[]);
    fixture.sh("mkdir -p /var/chain /srv/full; echo 1 >/var/chain/block; touch /srv/full/notes");
    let bind = |name: &str| {
        format!(
            "- mount: {{path: /srv/{name}, src: /var/chain, fstype: none, opts: bind, state: mounted}}\n"
        )
    };
    let warning = "hides the files that are already there";
    assert!(!output(&fixture, &["plan"], &bind("old")).contains(warning));
    fixture.converge(&bind("old"));

    let plan = output(&fixture, &["plan", "--prune", "--out", "saved.plan"], &bind("full"));
    assert!(plan.contains(&format!("at /srv/full {warning}: notes")), "{plan}");
    assert!(plan.contains("- mount /srv/old") && plan.contains("- directory /srv/old"), "{plan}");
    tests::Program::engine(["apply", "saved.plan"], fixture.path(), fixture.path())
        .run()
        .expect_exit(0);
    assert_eq!(mounts(&fixture), "/srv/full / /srv/full");
    assert_eq!(fixture.sh("ls -m /srv; cat /var/chain/block"), "full\n1");
    assert!(!output(&fixture, &["plan", "--detailed-exitcode"], &bind("full")).contains(warning));

    output(&fixture, &["undo", "--yes"], &bind("full"));
    assert_eq!(mounts(&fixture), "/srv/old / /srv/old");
    assert_eq!(fixture.sh("cat /srv/old/block"), "1");
    fixture.converge(&bind("full"));

    // A task that writes into the mount keeps it.
    let writer = "- copy: {dest: /srv/full/settings, content: x}\n";
    let pruned = fixture.engine(&["apply", "--yes", "--prune"], writer).expect_exit(2).err;
    assert!(pruned.contains("relies on it"), "{pruned}");
    assert_eq!(fixture.sh("cat /var/chain/settings; mountpoint -q /srv/full"), "x");
}

#[test]
#[ignore = "needs test hosts"]
fn an_edited_task_does_not_destroy_the_files_in_a_tmpfs() {
    let fixture = HostFixture::new(&[]);
    let task = |options: &str| {
        format!(
            "- mount: {{path: /srv/data, src: tmpfs, fstype: tmpfs, opts: '{options}', state: mounted}}\n"
        )
    };
    fixture.converge(&task("size=8m"));
    fixture.sh("head -c 4M /dev/zero >/srv/data/file");
    let bind = "- mount: {path: /srv/data, src: /opt, fstype: none, opts: bind, state: mounted}\n";
    for edited in [&task("size=1m"), &task("size=8m,noatim"), bind] {
        fixture.engine(&["apply", "--yes"], edited).expect_exit(3);
        let state = "wc -c </srv/data/file; awk '$2 == \"/srv/data\" {print $4}' /etc/fstab";
        assert_eq!(fixture.sh(state), "4194304\nsize=8m", "{edited}");
    }
}

#[test]
#[ignore = "needs test hosts"]
fn a_mount_is_found_through_a_symlink_and_follows_its_options() {
    let fixture = HostFixture::new(&[]);
    fixture.sh("mkdir /srv/real; ln -s real /srv/link");
    for (mounted, removed) in [("real", "link"), ("link", "real")] {
        fixture.converge(&tmpfs(mounted, "mounted"));
        fixture.engine(&["plan", "--detailed-exitcode"], &tmpfs(removed, "mounted")).expect_exit(0);
        fixture.converge(&tmpfs(removed, "absent"));
        assert_eq!(mounts(&fixture), "/");
        assert_eq!(fixture.sh("readlink /srv/link"), "real");
    }

    for (name, fstab) in [("first", "/etc/fstab"), ("second", "/etc/other.fstab")] {
        let task = |options: &str| {
            format!(
                "- mount: {{path: /srv/{name}, src: tmpfs, fstype: tmpfs, opts: {options}, fstab: {fstab}, state: mounted}}\n"
            )
        };
        let access = || fixture.sh(&format!("findmnt -no OPTIONS /srv/{name} | cut -d, -f1"));
        fixture.converge(&task("ro"));
        fixture.converge(&task("defaults"));
        assert_eq!(access(), "rw", "{fstab}");
        // The kernel does the same to a damaged file system.
        fixture.sh(&format!("mount -o remount,ro /srv/{name}"));
        let applied = output(&fixture, &["apply", "--yes"], &task("defaults"));
        assert!(applied.contains("is mounted with `ro`") && access() == "ro", "{applied}");
        fixture.converge(&task("rw"));
        assert_eq!(access(), "rw", "{fstab}");
    }
}
