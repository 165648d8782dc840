#!/bin/sh
# Serves the domain `corp` from a local LDAP server through SSSD. Names are case-insensitive, as in Active Directory.
# Users: ann (the login, with sudo through the group admins), bob and cat. Groups: "Domain Users", admins (ann) and devs (ann, bob).
set -eu
systemctl stop slapd
rm -rf /etc/ldap/slapd.d /var/lib/ldap/*
cat >/etc/ldap/slapd.conf <<END
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/nis.schema
pidfile /run/slapd/slapd.pid
modulepath /usr/lib/ldap
moduleload back_mdb
database mdb
suffix dc=corp
directory /var/lib/ldap
END
user() { # NAME UID
  printf 'dn: uid=%s,dc=corp\nobjectClass: account\nobjectClass: posixAccount\nuid: %s\ncn: %s\n' "$1" "$1" "$1"
  printf 'uidNumber: %s\ngidNumber: 70000\ngecos: %s of corp\nhomeDirectory: /home/corp/%s\nloginShell: /bin/bash\n\n' "$2" "$1" "$1"
  install -d -m 700 -o "$2" -g 70000 "/home/corp/$1" "/home/corp/$1/.ssh"
  install -m 600 -o "$2" -g 70000 /root/.ssh/authorized_keys "/home/corp/$1/.ssh"
}
group() { # NAME GID MEMBER...
  printf 'dn: cn=%s,dc=corp\nobjectClass: posixGroup\ncn: %s\ngidNumber: %s\n' "$1" "$1" "$2"
  shift 2
  for member; do echo "memberUid: $member"; done
  echo
}
{
  printf 'dn: dc=corp\nobjectClass: domain\ndc: corp\n\n'
  user ann 70001
  user bob 70002
  user cat 70003
  group 'Domain Users' 70000
  group admins 70010 ann
  group devs 70011 ann bob
} | slapadd -q -f /etc/ldap/slapd.conf
chown -R openldap: /var/lib/ldap
install -m 600 /dev/stdin /etc/sssd/sssd.conf <<END
[sssd]
domains = corp
services = nss, pam
[domain/corp]
id_provider = ldap
ldap_uri = ldap://127.0.0.1
ldap_search_base = dc=corp
ldap_id_use_start_tls = false
case_sensitive = false
END
echo '%admins ALL=(ALL) NOPASSWD:ALL' | install -m 440 /dev/stdin /etc/sudoers.d/admins
systemctl start slapd
systemctl restart sssd
timeout 60 sh -c 'until id ann; do sleep 0.2; done'
