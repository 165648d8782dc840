//! The check for failed units in `engine test --from`.

use std::process::Command;
use tests::tasks::HostFixture;

#[test]
#[ignore = "needs test hosts"]
fn only_units_that_fail_during_the_test_count() {
    let host = HostFixture::new(&[]);
    host.sh("systemd-run --wait --unit earlier false; true");
    host.engine(&["check"], "- ping:");
    for line in ["init -q", "add site.yaml", "-c user.name=a -c user.email=a@b commit -qm old"] {
        let status = Command::new("git").current_dir(host.path()).args(line.split(' ')).status();
        assert!(status.unwrap().success());
    }
    let test = ["test", "--yes", "--from", "HEAD"];
    let run = host.engine(&test, "- ping:").expect_exit(0);
    assert!(run.out.contains("earlier.service"), "{}", run.out);
    let tasks = "
- shell: |
    systemd-run --unit looping -p Restart=always -p RestartSec=1h false
    systemd-run --wait --unit crashed sh -c 'until systemctl show looping | grep -q =auto-restart; do :; done; false'
    touch /srv/started
  args: {creates: /srv/started}";
    let run = host.engine(&test, tasks).expect_exit(3);
    let units = run.out.split_once("failed  no systemd unit has failed").unwrap().1;
    assert!(units.contains("crashed.service") && units.contains("looping.service"), "{units}");
    assert!(!units.contains("earlier.service"), "{units}");
}
