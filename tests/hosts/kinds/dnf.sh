#!/bin/sh
# Gives dnf RHEL's settings, a repository and a history. `dnf-restore` returns the host to this state.
#
# Installed: kernel 1, 2 and 3; ssl-libs, ssl-tools, db, curl-minimal and legacy, all at version 1.
# Available: kernel 4; ssl-libs 2 (a security update); ssl-tools 2; ssl-devel; db 2 (a bug fix) and 3; curl, which conflicts with
# curl-minimal; modern, which obsoletes legacy; app, which needs lib; the group tools (app); the module streams node:18 and node:20.
set -eu
mkdir -p /etc/rpm /var/lib/rpm /var/lib/dnf /srv/corp /etc/yum.repos.d /etc/dnf/vars /etc/dnf/modules.d
echo '%_dbpath /var/lib/rpm' >/etc/rpm/macros
rpm --initdb
echo 9 >/etc/dnf/vars/releasever
printf '[main]\ninstallonly_limit=3\nbest=True\nclean_requirements_on_remove=True\nmodule_platform_id=platform:el9\n' >/etc/dnf/dnf.conf
printf '[corp]\nname=corp\nbaseurl=file:///srv/corp\ngpgcheck=0\n' >/etc/yum.repos.d/corp.repo
work=$(mktemp -d)
cd "$work"
package() { # NAME VERSION [TAGS]
  printf 'Name: %s\nVersion: %s\nRelease: 1\nSummary: x\nLicense: MIT\nBuildArch: noarch\n%b\n%%description\nx\n%%files\n' \
    "$1" "$2" "${3:-}" >"$1-$2.spec"
}
for version in 1 2 3 4; do package kernel $version; done
for version in 1 2 3; do package db $version 'Provides: database'; done
for version in 1 2; do
  package ssl-libs $version
  package ssl-tools $version
done
package ssl-devel 2
package curl-minimal 1 'Provides: curl = 1\nConflicts: curl'
package curl 1
package legacy 1
package modern 2 'Obsoletes: legacy < 2'
package lib 1
package app 1 'Requires: lib'
for stream in 18 20; do
  package node $stream
  cat >>modules.yaml <<END
---
document: modulemd
version: 2
data:
  name: node
  stream: "$stream"
  version: 1
  context: corp
  arch: noarch
  summary: x
  description: x
  license: {module: [MIT]}
  profiles: {default: {rpms: [node]}}
  artifacts: {rpms: ["node-0:$stream-1.noarch"]}
...
END
done
cat >>modules.yaml <<END
---
document: modulemd-defaults
version: 1
data: {module: node, profiles: {"18": [default], "20": [default]}}
...
END
rpmbuild --quiet -bb --define "_topdir $work" --define '_rpmdir /srv/corp' ./*.spec
advisory() { # TYPE PACKAGE
  echo "<update type='$1'><id>CORP-$2</id><title>x</title><pkglist><collection>"
  echo "<package name='$2' epoch='0' version='2' release='1' arch='noarch'/></collection></pkglist></update>"
}
echo "<updates>$(advisory security ssl-libs)$(advisory bugfix db)</updates>" >updateinfo.xml
echo '<comps><group><id>tools</id><name>Corp Tools</name><packagelist><packagereq type="mandatory">app</packagereq></packagelist></group></comps>' >groups.xml
createrepo_c -q -g "$work/groups.xml" /srv/corp
modifyrepo_c updateinfo.xml /srv/corp/repodata
modifyrepo_c --mdtype=modules modules.yaml /srv/corp/repodata
cd /srv/corp/noarch
rm -r "$work"
rpm -i kernel-[123]-* ssl-*-1-1.* db-1-* curl-minimal-* legacy-*
state='var/lib/rpm var/lib/dnf etc/dnf/modules.d'
# shellcheck disable=SC2086 # A list of paths.
tar -C / -cf /var/cache/dnf-state.tar $state
printf '#!/bin/sh\ncd / && rm -rf %s && tar -xf /var/cache/dnf-state.tar\n' "$state" | install /dev/stdin /usr/local/bin/dnf-restore
