//! Data on real hosts is kept unless a task explicitly allows removing it: devices with data,
//! nested mounts and home directories.

use tests::tasks::HostFixture;

/// Asserts that both plan and apply refuse the tasks with this message.
#[track_caller]
fn assert_refused(fixture: &HostFixture, tasks: &str, message: &str) {
    for run in [["plan", "--verbose"], ["apply", "--yes"]] {
        let run = fixture.engine(&run, tasks).expect_exit(3);
        let output = format!("{}{}", run.out, run.err);
        assert!(output.contains(message), "{message}: {output}");
    }
}

#[test]
#[ignore = "needs test hosts"]
fn devices_with_data_are_used_only_with_force() {
    let fixture = HostFixture::new(&["lvm2", "parted", "e2fsprogs"]);
    // Loop devices are shared with this machine, so an interrupted test may have left one attached.
    fixture.sh("losetup -d /dev/loop7 2>/dev/null || true");
    fixture.sh("truncate -s 64M /var/a.img /var/b.img; mkfs.ext4 -q /var/a.img; losetup /dev/loop7 /var/a.img; ln -s loop7 /dev/second");
    let group =
        |more: &str| format!("- community.general.lvg: {{vg: data, pvs: [/dev/second]{more}}}\n");
    assert_refused(&fixture, &group(""), "/dev/loop7 is not empty: it contains ext4");
    assert_refused(
        &fixture,
        "- filesystem: {dev: /dev/second, fstype: xfs}\n",
        "already used as ext4",
    );
    assert_refused(
        &fixture,
        "- parted: {device: /dev/second, number: 1, state: present}\n",
        "is not empty",
    );
    fixture.sh("mkdir -p /mnt/a; mount /dev/loop7 /mnt/a");
    assert_refused(&fixture, &group(", force: true"), "it is mounted at /mnt/a");
    assert_refused(
        &fixture,
        "- filesystem: {dev: /var/a.img, fstype: ext4, force: true}\n",
        "it is mounted at /mnt/a",
    );
    fixture.sh("umount /mnt/a");
    let plan = fixture.converge(&group(", force: true"));
    assert!(plan.out.contains("ext4"), "{}", plan.out);
    assert_eq!(fixture.sh("pvs --noheadings -o vg_name"), "data");
    // LVM may report the device under either name.
    fixture.converge(&group(""));
    assert_refused(
        &fixture,
        "- filesystem: {dev: /dev/loop7, fstype: ext4}\n",
        "already used as LVM2_member",
    );
    fixture.converge("- community.general.lvg: {vg: data, state: absent}\n");
    fixture.sh("losetup -d /dev/loop7; parted -s /var/b.img mklabel gpt mkpart x 1MiB 100%");
    assert_refused(
        &fixture,
        "- filesystem: {dev: /var/b.img, fstype: ext4}\n",
        "a table of partitions (gpt)",
    );
    assert_refused(
        &fixture,
        "- parted: {device: /var/b.img, number: 1, state: present, label: msdos}\n",
        "with 1 partition",
    );
    fixture.converge(
        "- parted: {device: /var/b.img, number: 1, state: present, label: msdos, force: true}\n",
    );
    assert_eq!(fixture.sh("blkid -p -o value -s PTTYPE /var/b.img"), "dos");
}

#[test]
#[ignore = "needs test hosts"]
fn mounts_match_their_declarations() {
    let fixture = HostFixture::new(&["e2fsprogs"]);
    fixture.sh("mkdir -p /mnt/data /srv/old /srv/new/in; touch /srv/old/old /srv/new/new");
    let data = |source: &str| {
        format!(
            "- mount: {{path: /mnt/data, src: {source}, fstype: none, opts: bind, state: mounted}}\n"
        )
    };
    fixture.converge(&data("/srv/old"));
    assert_refused(&fixture, &data("/srv/none"), "it does not exist");
    fixture.converge(&data("/srv/new"));
    assert_eq!(fixture.sh("ls -m /mnt/data; grep -c /mnt/data /etc/fstab"), "in, new\n1");
    fixture.sh("mount -t tmpfs none /mnt/data");
    fixture.engine(&["apply", "--yes"], &data("/srv/new")).expect_exit(0);
    // A busy mount cannot be replaced, and fstab keeps the entry that matches it.
    fixture
        .sh("cd /mnt/data && { setsid sleep 600 >/dev/null 2>&1 & echo $! >/run/user-of-data; }");
    fixture.engine(&["apply", "--yes"], &data("/srv/old")).expect_exit(3);
    assert_eq!(fixture.sh("grep -c '^/srv/new /mnt/data' /etc/fstab"), "1");
    fixture.sh("kill $(cat /run/user-of-data)");
    fixture.sh("truncate -s 32M /var/d.img; mkfs.ext4 -q -U 11111111-2222-3333-4444-555555555555 /var/d.img; losetup /dev/loop6 /var/d.img");
    let disk = |source: &str| {
        format!("- mount: {{path: /mnt/disk, src: {source}, fstype: ext4, state: mounted}}\n")
    };
    fixture.converge(&disk("/dev/loop6"));
    let before = fixture.sh("findmnt -no ID /mnt/disk");
    fixture.converge(&disk("UUID=11111111-2222-3333-4444-555555555555"));
    assert_eq!(
        fixture.sh("findmnt -no ID /mnt/disk"),
        before,
        "two names refer to the same device"
    );
    // The file system is unmounted for options that a remount rejects, and must come back.
    let invalid = disk("/dev/loop6").replace("state:", "opts: nosuchoption, state:");
    fixture.engine(&["apply", "--yes"], &invalid).expect_exit(3);
    assert_eq!(fixture.sh("findmnt -no SOURCE /mnt/disk; ! grep nosuch /etc/fstab"), "/dev/loop6");
    fixture.sh("umount /mnt/disk; losetup -d /dev/loop6");
}

#[test]
#[ignore = "needs test hosts"]
fn trees_are_removed_without_their_nested_mounts() {
    let fixture = HostFixture::new(&["rsync"]);
    fixture.sh("mkdir -p /srv/app/releases/1/uploads /srv/share /srv/from; echo precious >/srv/share/photo; useradd -m dora");
    fixture.sh("mkdir -p /home/dora/share; chown dora: /home/dora/share");
    fixture.sh("mount --bind /srv/share /srv/app/releases/1/uploads; mount --bind /srv/share /home/dora/share");
    for (tasks, message) in [
        (
            "- file: {path: /srv/app, state: absent}\n",
            "/srv/app/releases/1/uploads is mounted below it",
        ),
        (
            "- file: {path: /srv/app/releases/1/uploads, state: absent}\n",
            "something is mounted there",
        ),
        (
            "- user: {name: dora, state: absent, remove: true}\n",
            "/home/dora/share is mounted below it",
        ),
        (
            "- community.general.archive: {path: /srv/app, dest: /srv/a.tgz, remove: true}\n",
            "is mounted below it",
        ),
    ] {
        assert_refused(&fixture, tasks, message);
    }
    assert_eq!(
        fixture.sh("cat /srv/share/photo; id -un dora; ls /srv/a.tgz 2>&1 | grep -c 'No such'"),
        "precious\ndora\n1"
    );
    fixture.sh("umount /srv/app/releases/1/uploads; umount /home/dora/share; mount -t tmpfs none /srv/app; echo x >/srv/app/file");
    fixture.sh("mkdir -p /srv/all; mkdir /srv/all/in; mount -t tmpfs none /srv/all/in; echo kept >/srv/all/in/file; echo old >/srv/all/old");
    let synchronize_task = |more: &str| {
        format!(
            "- synchronize: {{src: /srv/from/, dest: /srv/all, delete: true{more}}}\n  delegate_to: \"{{{{ inventory_hostname }}}}\"\n"
        )
    };
    assert_refused(&fixture, &synchronize_task(""), "something is mounted at /srv/all/in");
    fixture
        .engine(&["apply", "--yes"], &synchronize_task(", rsync_opts: [--exclude=/in]"))
        .expect_exit(0);
    assert_eq!(fixture.sh("cat /srv/all/in/file; ls /srv/all"), "kept\nin");
    fixture.converge("- user: {name: dora, state: absent, remove: true}\n");
    assert_eq!(fixture.sh("ls -d /home/dora 2>/dev/null; cat /srv/share/photo"), "precious");
}

#[test]
#[ignore = "needs test hosts"]
fn a_mistyped_option_leaves_an_image_mounted() {
    let fixture = HostFixture::new(&["e2fsprogs"]);
    fixture.sh("truncate -s 16M /var/a.img; mkfs.ext4 -q /var/a.img");
    let task = |options: &str| {
        format!(
            "- mount: {{path: /mnt/a, src: /var/a.img, fstype: ext4, opts: '{options}', state: mounted}}\n"
        )
    };
    fixture.converge(&task("loop"));
    fixture.engine(&["apply", "--yes"], &task("loop,noatiem")).expect_exit(3);
    fixture.sh("umount /mnt/a");
}
