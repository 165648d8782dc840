//! `uri` against OpenSSL servers with the certificates that private authorities issue.

use tests::program::repository_root;
use tests::tasks::HostFixture;

#[test]
#[ignore = "needs test hosts"]
fn servers_are_trusted_as_by_ansible() {
    let host = HostFixture::new(&[]);
    let directory = repository_root().join("tests/tests/hosts/private_certificates");
    let read = |name| std::fs::read_to_string(directory.join(name)).unwrap();
    host.sh(&read("servers.sh"));
    host.engine(&["apply", "--yes"], &read("tasks.yaml")).expect_exit(0);
}
