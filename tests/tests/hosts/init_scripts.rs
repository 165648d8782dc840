//! Services that only have an init script.

use tests::tasks::HostFixture;

const SCRIPTS: &str = r"set -e
script() {
  printf '#!/bin/sh\n### BEGIN INIT INFO\n# Provides: %s\n# Default-Start: %s\n# Default-Stop: 0 6\n### END INIT INFO\n' $1 $2 >/etc/init.d/$1
  chmod +x /etc/init.d/$1
}
script shop 2; script 3shop 2; script earlyshop S";

#[test]
#[ignore = "needs test hosts"]
fn service_enables_and_disables_init_scripts() {
    let host = HostFixture::new(&[]);
    host.sh(SCRIPTS);
    for (enabled, letter) in [(true, 'S'), (false, 'K'), (true, 'S')] {
        host.converge(&format!(
            "- service: {{name: '{{{{ item }}}}', enabled: {enabled}, use: sysvinit}}\n  loop: [3shop, shop, earlyshop]"
        ));
        assert_eq!(
            host.sh("cd /etc; echo rc[2S].d/*shop"),
            format!("rc2.d/{letter}013shop rc2.d/{letter}01shop rcS.d/{letter}01earlyshop")
        );
    }
}
