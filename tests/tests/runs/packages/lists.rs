//! Updates of apt's package lists.

use tests::tasks::HostFixture;

const REPOSITORY: &str = r#"set -e; cd /srv
printf 'Package: tiny\nVersion: 1\nArchitecture: all\n' >Packages
printf 'Date: %s\nSHA256:\n %s %s Packages\n' "$(date -Ru)" "$(sha256sum Packages | cut -c1-64)" "$(stat -c %s Packages)" >Release
echo 'deb [trusted=yes] http://127.0.0.1:8000/ ./' >/etc/apt/sources.list
systemd-run -q python3 -m http.server -b 127.0.0.1 -d /srv
timeout 120 sh -c 'until curl -fsI 127.0.0.1:8000; do sleep 0.2; done'"#;

#[test]
#[ignore = "needs test hosts"]
fn an_update_is_a_change_only_if_it_fetches_something() {
    let host = HostFixture::new(&["python3"]);
    host.sh(REPOSITORY);
    let tasks = "
- {apt: {update_cache: true}, loop: [1, 2], register: updates}
- assert:
    that:
      - updates.results | map(attribute='changed') | list == [true, false]
      - updates.results | map(attribute='cache_updated') | list == [true, false]";
    host.engine(&["apply", "--yes"], tasks).expect_exit(0);
}
