# shellcheck shell=sh
# Makes a repository of dnf in /srv/rpms whose packages are named and laid out as those for RHEL 9, out of this Debian host's own programs.
set -e
rm -rf /srv/rpms /tmp/rpms
mkdir -p /srv/rpms /tmp/rpms
cd /tmp/rpms

# NAME PROGRAM…: puts programs of this host into /usr/bin of a package.
bring() {
  name=$1
  shift
  mkdir -p "$name/usr/bin" "$name/usr/lib/systemd/system"
  cp -a "$@" "$name/usr/bin"
}

# NAME REQUIRES PRE PROVIDES: makes the package NAME out of the folder of that name. PRE is run before it is installed; it brings the folders
# that NAME.folders lists, for postgres.
package() {
  {
    printf 'Name: %s\nVersion: 1\nRelease: 1\nSummary: x\nLicense: x\nAutoReqProv: no\n' "$1"
    [ -z "$2" ] || echo "Requires: $2"
    [ -z "$4" ] || echo "Provides: $4"
    printf '%%description\nx\n'
    [ -z "$3" ] || printf '%%pre\n%s\n' "$3"
    services=$(cd "$1" && find . -name '*.service' -printf '%f ')
    [ -z "$services" ] || printf '%%preun\nsystemctl disable -q --now %s\n' "$services"
    echo %files
    (cd "$1" && find . ! -type d -printf '/%P\n')
    [ ! -e "$1.folders" ] || sed 's/^/%attr(0700,postgres,postgres) %dir /' "$1.folders"
  } >"$1.spec"
  [ ! -e "$1.folders" ] || (cd "$1" && sed 's,^/,,' "../$1.folders" | xargs mkdir -p)
  rpmbuild -bb --quiet --buildroot "$PWD/$1" --define '_rpmdir /srv/rpms' --define '_binary_payload w.ufdio' --define 'debug_package %{nil}' \
    --define '__os_install_post %{nil}' --define '_build_id_links none' "$1.spec" >"$1.log" 2>&1 || { cat "$1.log"; exit 1; }
}

# What runs a package's script.
mkdir bash
package bash '' '' /bin/sh

postgres='getent passwd postgres >/dev/null || useradd -r -M -d /var/lib/pgsql -s /bin/bash postgres'
units=/lib/systemd/system

bring containerd.io /usr/bin/containerd /usr/bin/containerd-shim-runc-v2 /usr/sbin/runc
cp $units/containerd.service containerd.io/usr/lib/systemd/system
package containerd.io
bring docker-ce-cli /usr/bin/docker
package docker-ce-cli
bring docker-ce /usr/sbin/dockerd /usr/sbin/docker-proxy /usr/bin/docker-init
cp $units/docker.socket docker-ce/usr/lib/systemd/system
sed s,/usr/sbin/dockerd,/usr/bin/dockerd, $units/docker.service >docker-ce/usr/lib/systemd/system/docker.service
package docker-ce 'containerd.io docker-ce-cli' 'getent group docker >/dev/null || groupadd -r docker'

mkdir -p glusterfs-fuse/usr/sbin glusterfs-server/usr/sbin glusterfs-server/usr/lib/systemd/system glusterfs-server/etc/glusterfs
cp -a /usr/sbin/mount.glusterfs /usr/sbin/glusterfs glusterfs-fuse/usr/sbin
package glusterfs-fuse
cp -a /usr/sbin/glusterd /usr/sbin/gluster glusterfs-server/usr/sbin
cp $units/glusterd.service glusterfs-server/usr/lib/systemd/system
cp /etc/glusterfs/glusterd.vol glusterfs-server/etc/glusterfs
package glusterfs-server glusterfs-fuse

# The programs look for the rest of theirs where Debian has it.
bin=/usr/lib/postgresql/15/bin
mkdir -p postgresql15$bin postgresql15/usr/bin postgresql15-server$bin postgresql15-server/usr/lib/systemd/system
cp -a $bin/psql $bin/pg_basebackup postgresql15$bin
ln -s lib/postgresql/15 postgresql15/usr/pgsql-15
ln -s /usr/pgsql-15/bin/psql postgresql15/usr/bin/psql
package postgresql15
cp -a $bin/postgres $bin/postmaster $bin/initdb $bin/pg_ctl postgresql15-server$bin
cat >postgresql15-server$bin/postgresql-15-setup <<'SETUP'
#!/bin/sh
[ "$1" = initdb ] || exit 2
exec runuser -u postgres -- /usr/pgsql-15/bin/initdb --pgdata=/var/lib/pgsql/15/data --auth=ident >/var/lib/pgsql/15/initdb.log
SETUP
chmod 755 postgresql15-server$bin/postgresql-15-setup
cat >postgresql15-server/usr/lib/systemd/system/postgresql-15.service <<'UNIT'
[Service]
Type=notify
User=postgres
ExecStart=/usr/pgsql-15/bin/postmaster -D /var/lib/pgsql/15/data/
ExecReload=/bin/kill -HUP $MAINPID
KillMode=mixed
KillSignal=SIGINT
[Install]
WantedBy=multi-user.target
UNIT
printf '%s\n' /var/lib/pgsql /var/lib/pgsql/15 /var/lib/pgsql/15/data /run/postgresql >postgresql15-server.folders
package postgresql15-server postgresql15 "$postgres"
mkdir postgresql15-contrib
package postgresql15-contrib postgresql15-server

bring pgpool-II /usr/sbin/pgpool /usr/sbin/pcp_*
cat >pgpool-II/usr/lib/systemd/system/pgpool-II.service <<'UNIT'
[Service]
User=postgres
ExecStart=/usr/bin/pgpool -f /etc/pgpool-II/pgpool.conf
ExecStop=/usr/bin/pgpool -f /etc/pgpool-II/pgpool.conf -m fast stop
KillMode=mixed
KillSignal=SIGINT
[Install]
WantedBy=multi-user.target
UNIT
printf '%s\n' /run/pgpool-II /var/log/pgpool-II >pgpool-II.folders
package pgpool-II '' "$postgres"

mkdir -p iputils/usr/sbin
cp -a /usr/bin/arping iputils/usr/sbin
package iputils
bring openssl /usr/bin/openssl
package openssl

createrepo_c -q /srv/rpms
rm -rf /tmp/rpms
