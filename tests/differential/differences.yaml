# Known differences between ansible-core and engine in the tables of `modules/`, with their reasons.
# An entry lists the keys that differ. README.md describes its fields.
- module: "*"
  keys: ["*.exception"]
  reason: A failure's Python traceback; engine has no Python.
- module: "*"
  keys: ["*.start", "*.end", "*.delta", "*.atime", "*.mtime", "*.ctime", "*.inode", "*.dev", "*.elapsed"]
  reason: These values depend on when and where the task ran.
- module: "*"
  keys: ["*.diff", "*.diff.*"]
  reason: Diffs are for display. engine returns `diff` in its own format, if `--diff` or the keyword requests it.
- module: "*"
  keys: ["*.msg", "*.stdout", "*.stderr", "*.stdout_lines*", "*.stderr_lines*", "*.rc", "*.cmd", "*.cmd.*"]
  failing: true
  reason: engine uses its own error messages and includes the program's output; the test only checks that both fail.
- module: "*"
  keys: ["check.*"]
  failing: true
  reason: A plan predicts failures for which ansible-core's check mode reports success or stops earlier.
- module: "*"
  keys: ["check.*"]
  only: engine
  reason: A plan predicts values that ansible-core's check mode omits.
- module: "*"
  keys: ["*.warnings*"]
  only: ansible
  reason: Warnings about Python interpreters, other users' temporary directories and task syntax.
- module: "*"
  keys: ["check.gid", "check.group", "check.mode", "check.owner", "check.size", "check.state", "check.uid"]
  reason: A plan reports a file's future state; ansible-core's check mode reports its current state.
- module: "*"
  keys: ["*.gid", "*.group", "*.mode", "*.owner", "*.size", "*.state", "*.uid", "*.details", "*.path", "*.dest", "*.checksum", "*.exit_status"]
  failing: true
  only: ansible
  reason: The error message gives the location; the file's previous state is not returned.
- module: "*"
  keys: ["*.md5sum", "*.msg", "*.path"]
  only: engine
  reason: engine returns these keys whether or not something changed, ansible-core only sometimes.
- module: "*"
  keys: ["*.src"]
  reason: The controller's temporary file; engine creates none.
- module: "stat"
  keys: ["*.stat.mimetype", "*.stat.charset"]
  reason: ansible-core runs `file`, which the hosts do not have; engine inspects the file itself.
- module: "stat"
  keys: ["*.stat.attr_flags", "*.stat.attributes*", "*.stat.version"]
  reason: ansible-core runs `lsattr`, which does not work on the hosts' overlay; engine queries the kernel. `version` is not looked up.
- module: "apt"
  keys: ["*.stdout*", "*.stderr*", "*.cache_update_time", "*.cache_updated"]
  reason: apt's output includes sizes and times; ansible-core fetches package lists through Python.
- module: "apt"
  keys: ["*.msg"]
  only: ansible
  reason: ansible-core repeats apt's output as `msg` after an upgrade.
- module: "*"
  keys: ["*.gid", "*.group", "*.mode", "*.owner", "*.size", "*.state", "*.uid"]
  only: engine
  reason: engine returns the file's attributes even if ansible-core returns none.
- module: "package"
  keys: ["*.stdout*", "*.stderr*", "*.cache_update_time", "*.cache_updated"]
  reason: apt's output includes sizes and times; ansible-core fetches package lists through Python.
- module: "apt"
  case: 22
  keys: ["*.failed", "host"]
  fails: ansible
  reason: engine also accepts the path of a .deb as a name, as apt-get does; ansible-core requires `deb`.
- module: "apt"
  case: 23
  keys: ["check.changed", "plan"]
  reason: A plan cannot know whether an update will fetch new package lists.
- module: "debconf"
  case: 14
  keys: ["check.current.*"]
  reason: A plan returns the text that debconf will store; ansible-core's check mode returns the number as given.
- module: "assemble"
  case: 5
  keys: ["check.backup_file"]
  reason: ansible-core writes the backup even in check mode.
- module: "cron"
  case: 15
  keys: ["*.backup_file"]
  reason: A temporary name.
- module: "apt"
  case: 20
  keys: ["host"]
  reason: A local package's dependencies are marked as automatically installed, as apt-get does.
- module: "role ssh_hardening"
  keys: ["after.*/etc/ssh/ssh_host_rsa_key*"]
  reason: The role generates a new key.
- module: "role ssh_hardening"
  keys: ["after.*/etc/pam.d/sshd*"]
  reason: engine leaves other rules' lines unchanged, and writes no timestamp to the file.
- module: "role hardening"
  keys: ["after.*/etc/ssh/ssh_host_*_key*", "after.*/var/lib/rkhunter/db/*", "after.*/etc/pam.d/sshd*"]
  reason: The role generates new keys; rkhunter records times and inodes; `pamd` writes a timestamp to its file, which engine does not.
- module: "role hardening"
  keys: ["after.*/etc/postfix/main.cf: 100644 0:0 *", "after.*/var/lib/postfix/*", "after.*/var/spool/postfix/*", "after.*/etc/aliases.db*"]
  reason: Postfix is configured with the host name, and its certificate, databases and PIDs differ between hosts.
- module: "role postfix"
  keys: ["after.*/etc/postfix/main.cf: 100644 0:0 *", "after.*/var/lib/postfix/*", "after.*/var/spool/postfix/*", "after.*/etc/aliases.db*"]
  reason: Postfix is configured with the host name, and its certificate, databases and PIDs differ between hosts.
- module: "role samba"
  keys: ["after.*/var/lib/samba/private/secrets.tdb*"]
  reason: Samba generates new keys.
- module: "role fail2ban"
  keys: ["after.*/var/lib/fail2ban/fail2ban.sqlite3*"]
  reason: The database contains timestamps.
- module: "role users"
  keys: ["after.*/etc/shadow-*"]
  reason: engine sets passwords in a separate step, so that no hash appears on a command line; the backup file predates that step.
- module: "role ntp"
  keys: ["after.*/etc/timezone*"]
  reason: engine updates /etc/timezone to match the time zone; timedatectl does not.
- module: "apt"
  case: 35
  keys: ["*.changed"]
  reason: engine checks whether there is anything to clean; ansible-core always reports changed.
- module: "apt_repository"
  case: 9
  keys: ["*.changed"]
  failing: true
  reason: Both fail to fetch package lists; engine reports that it added the repository and removed it again.
- module: "blockinfile"
  case: 17
  keys: ["check.*"]
  reason: A plan validates what it would write; ansible-core's check mode does not.
- module: "blockinfile"
  case: 14
  keys: ["*.msg"]
  reason: engine does not report a new file's initial attributes as a change.
- module: "community.general.timezone"
  keys: ["host", "*.changed", "*.msg"]
  reason: engine updates /etc/timezone to match the time zone, which timedatectl does not, and runs no program to do so.
- module: "community.general.filesystem"
  keys: ["*.msg", "*.err"]
  only: ansible
  reason: The output of the programs that create and resize file systems.
- module: "community.general.modprobe"
  keys: ["*.failed"]
  fails: ansible
  reason: The hosts have no kernel modules and no /proc/modules, without which Ansible fails.
- module: "community.general.modprobe"
  keys: ["*.params"]
  failing: true
  only: ansible
  reason: engine's failures do not repeat the arguments.
- module: "community.general.pamd"
  keys: ["host"]
  reason: engine leaves other rules' lines unchanged, and writes no timestamp to the file.
- module: "community.general.archive"
  keys: ["check.archived*", "check.dest_state"]
  reason: A plan reports what will be archived; ansible-core's check mode does not.
- module: "community.general.archive"
  keys: ["*.archived.*", "*.expanded_paths.*", "*.size"]
  reason: engine archives in name order, ansible-core in directory order; Python's tar pads to 10 KiB.
- module: "community.general.xml"
  keys: ["*.actions.*"]
  only: engine
  reason: engine always returns the requested actions; ansible-core omits them if only the formatting changes.
- module: "community.general.xml"
  case: 25
  keys: ["*.failed", "host"]
  fails: ansible
  reason: engine accepts prefixes from `namespaces` in child names, which Ansible rejects.
- module: "community.general.xml"
  case: 27
  keys: ["check.*"]
  reason: A string is not host state; the task reports the modified string only when it runs.
- module: "add_host"
  case: 2
  keys: ["*.host_vars*"]
  reason: ansible-core leaves the argument alias `group` in the host's variables.
- module: "async_status"
  keys: ["*.results_file", "*.erased"]
  only: ansible
  reason: engine stores job results in its own single location, and returns no file name.
- module: "community.crypto.openssh_keypair"
  keys: ["*.fingerprint", "*.public_key"]
  reason: Keys are random.
- module: "community.crypto.openssh_keypair"
  keys: ["check.comment"]
  reason: A plan reports the key's future comment; Ansible's check mode reports the current comment.
- module: "community.crypto.openssh_keypair"
  case: 1
  keys: ["*.failed"]
  fails: ansible
  reason: Ansible cannot reread a key that it has made readable by others; engine can.
- module: "community.crypto.openssh_keypair"
  case: 12
  keys: ["*.failed", "host"]
  fails: ansible
  reason: Ansible gives the new key the mode of the replaced file, and then refuses to read it; engine restricts the mode.
- module: "community.crypto.openssh_keypair"
  case: 16
  keys: ["*.name"]
  reason: The error message names the directory.
- module: "community.general.filesize"
  keys: ["*.cmd", "*.rc", "*.stderr*", "*.stdout*"]
  reason: The output of `dd`, which engine runs only if there is data to write.
- module: "include_vars"
  keys: ["*.ansible_facts.three"]
  reason: engine returns variables as written in the file; their templates are rendered on use.
- module: "include_vars"
  keys: ["*.ansible_facts.inside"]
  failing: true
  reason: A failed task includes no variables.
- module: "include_vars"
  keys: ["*.message"]
  failing: true
  reason: The searched directories are listed in engine's order, without duplicates.
- module: "mount_facts"
  keys: ["*.warnings*"]
  reason: engine words its warnings about duplicate mount points differently.
- module: "pause"
  keys: ["*.stop", "*.stdout*", "*.stderr_lines"]
  reason: The end time and duration; ansible-core waits one second if zero is requested.
- module: "pause"
  keys: ["check.*"]
  only: ansible
  reason: A plan does not wait.
- module: "raw"
  keys: ["*.stdout", "*.stderr*"]
  reason: ansible-core uses a terminal, which adds carriage returns and a message that the connection was closed.
- module: "setup"
  keys: ["*.ansible_virtualization_tech_guest.*"]
  reason: ansible-core also detects systemd-nspawn, which the hosts run in, from a systemd file.
- module: "subversion"
  keys: ["check.*"]
  reason: A plan queries the repository and reports what would change; ansible-core's check mode guesses from the revisions.
- module: "subversion"
  case: 6
  keys: ["*.changed"]
  reason: ansible-core reports no change after switching to another directory at the same revision.
- module: "subversion"
  case: 11
  keys: ["*.failed"]
  fails: ansible
  reason: ansible-core treats files that existed before `in_place` as modifications to the working copy.
- module: "subversion"
  case: 12
  keys: ["first.changed"]
  reason: ansible-core reports no change although it turned the directory into a working copy.
- module: "subversion"
  case: 16
  keys: ["*.failed"]
  fails: ansible
  reason: ansible-core does not recognise its own working copy in a directory with an @ in its name.
- module: "subversion"
  case: 12
  keys: ["first.before*"]
  reason: engine reports that there was no working copy; ansible-core reports the one that it has just created.
- module: "wait_for_connection"
  keys: ["check.skipped", "check.msg"]
  only: ansible
  reason: A plan has connected already.
- module: "yum_repository"
  case: 13
  keys: ["*.failed", "host"]
  fails: ansible
  reason: ansible-core checks `failovermethod`, which dnf ignores; engine writes it as it is.
- module: "yum_repository"
  case: 15
  keys: ["*.state"]
  reason: ansible-core redacts a one-letter password wherever that letter appears.
- module: "yum_repository"
  case: 16
  keys: ["second.changed"]
  reason: ansible-core sets attributes on every run if the file system does not store them.
- module: "yum_repository"
  case: 18
  keys: ["*.failed", "host"]
  fails: ansible
  reason: engine still accepts the options that ansible-core 2.22 has removed.
- module: "dnf"
  keys: ["check.msg"]
  reason: ansible-core returns a check mode notice in this key.
- module: "dnf"
  keys: ["*.failures.0"]
  failing: true
  reason: The message includes the error from the host's dnf.
- module: "dnf"
  case: 31
  keys: ["*.results*"]
  reason: ansible-core also lists what `skip_broken` left out.
- module: "dnf"
  case: 40
  keys: ["*.results*"]
  reason: ansible-core also lists groups, whether or not it installed any of their packages.
- module: "dnf"
  case: 46
  keys: ["*.results*"]
  reason: ansible-core names its temporary file.
- module: "dnf"
  case: 56
  keys: ["second.changed", "second.msg", "second.results*"]
  reason: engine downloads a package to a directory once; ansible-core reports a download on every run.
- module: "*"
  keys: ["*.changed"]
  failing: true
  reason: engine reports changed if it fails after a partial change.
- module: "*"
  keys: ["*.name", "*.url", "*.checksum_dest", "*.checksum_src", "*.after", "*.before", "*.age"]
  failing: true
  only: ansible
  reason: A failed result does not repeat the arguments.
- module: "get_url"
  keys: ["check.checksum_src"]
  reason: ansible-core's check mode requests only the headers, and returns the checksum of empty content.
- module: "get_url"
  keys: ["check.changed", "check.failed", "check.dest", "check.checksum_dest", "check.url"]
  reason: A plan does not fail if a server is not responding yet.
- module: "uri"
  keys: ["check.*"]
  reason: A plan sends read-only requests and displays the others; ansible-core's check mode sends none.
- module: "uri"
  keys: ["second.changed"]
  reason: ansible-core reports changed for every download, even if the file is identical.
- module: "uri"
  keys: ["*.cookies", "*.cookies_string"]
  only: engine
  reason: ansible-core omits these keys for an expected error status.
- module: "uri"
  case: 3
  keys: ["*.json.body", "*.json.headers.content-length", "*.content_length", "*.msg"]
  reason: engine writes JSON without spaces.
- module: "copy"
  keys: ["check.changed", "check.failed"]
  reason: A plan validates what it would write, and detects missing directories; ansible-core's check mode does not.
- module: "copy"
  keys: ["*.checksum", "*.md5sum"]
  only: ansible
  reason: For directories, ansible-core returns these keys without a value.
- module: "copy"
  case: 25
  keys: ["second.changed", "host"]
  reason: ansible-core skips symlinks next to the files of a directory that it copies on the host, and always reports changed.
- module: "copy"
  case: 28
  keys: ["host"]
  reason: ansible-core writes the file before it parses the invalid mode.
- module: "copy"
  case: 32
  keys: ["second.changed"]
  reason: ansible-core sets attributes each time, as `lsattr` does not work on the hosts.
- module: "find"
  keys: ["*.warnings*", "*.msg", "*.skipped_paths*"]
  reason: engine words its read errors differently.
- module: "git"
  keys: ["*.submodules_changed"]
  only: ansible
  reason: Submodules are reported as separate changes.
- module: "git"
  keys: ["check.*"]
  reason: A plan queries the repository for the version.
- module: "git"
  case: 4
  keys: ["host"]
  reason: engine clones nothing if the version is unavailable.
- module: "git"
  keys: ["after.*known_hosts*"]
  reason: Each host has its own keys.
- module: "copy"
  keys: ["*.dest"]
  reason: For directories, ansible-core returns the path as given in the task; engine returns the actual destination.
- module: "pip"
  keys: ["*.cmd*", "*.stdout*", "*.stderr*"]
  reason: engine runs pip only if a change is needed, as pip instead of pip3, and from a different directory.
- module: "s*"
  keys: ["*.status.*Timestamp*", "*.status.*PID", "*.status.ExecStart*", "*.status.ControlGroupId", "*.status.InvocationID"]
  reason: The service's start time and PID.
- module: "s*"
  keys: ["*.status.After", "*.status.Before", "*.status.Requires", "*.status.Wants*"]
  reason: systemd lists these values in a different order each time.
- module: "service"
  case: 11
  keys: ["*.failed"]
  fails: engine
  reason: engine fails if a service exits immediately after starting; ansible-core reports it as running.
- module: "lineinfile"
  keys: ["check.*", "*.found", "*.msg"]
  reason: A plan validates and names the backup it would create; a new file's initial attributes are not a change.
- module: "systemd"
  case: 21
  keys: ["*.status.Job"]
  reason: Job IDs differ between hosts.
- module: "command"
  case: 18
  keys: ["*.warnings.0"]
  reason: The same warning, worded differently.
- module: "blockinfile"
  case: 20
  keys: ["*.changed", "*.failed", "*.msg", "host"]
  reason: With identical markers, ansible-core inserts the block again on every run; engine rejects them.
- module: "blockinfile"
  case: 21
  keys: ["check.msg"]
  reason: Rewriting another user's file makes the writer its owner; a plan reports this.
- module: "template"
  keys: ["check.changed", "check.failed"]
  reason: A plan validates what it would write, and detects missing directories; ansible-core's check mode does not.
- module: "gather_facts"
  keys: ["*.ansible_facts._ansible_facts_gathered"]
  only: ansible
  reason: ansible-core's internal marker for `gathering = smart`.
- module: "gather_facts"
  keys: ["*.failed_modules*", "*.ansible_facts"]
  failing: true
  reason: engine runs no other module for facts.
- module: "gather_facts"
  case: 2
  keys: ["*.failed"]
  fails: ansible
  reason: With `parallel`, ansible-core gives its job a time limit of 0 whatever `gather_timeout` is, so it fails on a busy host.
- module: "cron"
  case: 9
  keys: ["first.envs", "first.jobs", "first.state"]
  reason: After removing a crontab's last job, engine lists what remains; ansible-core reports that the file was removed.
- module: "iptables"
  keys: ["*.wait"]
  only: ansible
  reason: The key has no value unless the argument is given.
- module: "iptables"
  case: 11
  keys: ["second.changed"]
  reason: An empty chain is not flushed again.
- module: "iptables"
  case: 26
  keys: ["check.*"]
  reason: iptables errors appear only when the task runs.
- module: "community.docker.docker_container"
  keys: ["*.container", "*.container.*"]
  reason: The output of `docker inspect` is compared on the host, excluding names and times.
- module: "community.docker.docker_container"
  keys: ["check.*"]
  reason: Ansible's check mode lists what it would send to the Docker daemon.
- module: "reboot"
  keys: ["*.rebooted", "*.reboot"]
  failing: true
  reason: engine reports a host as rebooted only once it is reachable again.
- module: "reboot"
  case: 11
  keys: ["*.failed", "host"]
  fails: ansible
  reason: engine accepts the older names of these arguments, which ansible-core rejects.
- module: "user"
  keys: ["*.stderr*", "*.stdout*"]
  only: ansible
  reason: The output of useradd, usermod and userdel.
- module: "user"
  keys: ["check.comment", "check.groups", "check.home", "check.shell"]
  reason: A plan reports the user's future state; ansible-core's check mode reports the current state.
- module: "user"
  keys: ["*.ssh_fingerprint", "*.ssh_public_key"]
  reason: Keys are random, and their comment names the tool that generated them.
- module: "user"
  case: 27
  keys: ["*.failed", "host"]
  fails: ansible
  reason: ansible-core needs the libuser tools for `local`; engine always writes the host's local files.
- module: "user"
  case: 29
  keys: ["second.changed"]
  reason: ansible-core sets the days each time.
- module: "file"
  case: 6
  keys: ["check.changed"]
  reason: Linux stores no mode for a symlink; ansible-core's check mode reports a change.
- module: "file"
  case: 15
  keys: ["check.*"]
  reason: A plan detects missing directories; ansible-core's check mode does not.
- module: "file"
  case: 31
  keys: ["*.failed", "host"]
  fails: ansible
  reason: engine creates the symlink's target; ansible-core fails to touch a missing target.
- module: "file"
  case: 35
  keys: ["*.changed"]
  reason: ansible-core sets attributes on every run, as `lsattr` does not report them on the hosts' overlay.
- module: "community.docker.docker_network"
  keys: ["*.network", "*.network.*", "*.actions", "*.actions.*"]
  reason: The output of `docker network inspect` is compared on the host, excluding names and times.
- module: "blockinfile"
  case: 36
  keys: ["host", "*.msg"]
  reason: Rewriting another group's file gives it the writer's group, which a plan reports; ansible-core also removes read access for others.
- module: "lineinfile"
  case: 21
  keys: ["second.changed", "host"]
  reason: engine recognises an existing multi-line string; ansible-core adds it on every run.
- module: "lineinfile"
  case: 46
  keys: ["host"]
  reason: ansible-core removes read access for others when the group changes.
- module: "lineinfile"
  case: 45
  keys: ["first.backup"]
  reason: The backup is created next to the symlink's target.
- module: "lineinfile"
  case: 48
  keys: ["host"]
  reason: engine looks the owner up before it writes.
- module: "copy"
  case: 49
  keys: ["host", "*.mode"]
  reason: ansible-core changes the permissions for others when the file's group changes.
- module: "copy"
  case: 53
  keys: ["host"]
  reason: engine looks the group up before it writes.
- module: "file"
  case: 47
  keys: ["second.changed"]
  reason: ansible-core sets attributes on every run, as `lsattr` does not report them on the hosts' overlay.
- module: "file"
  case: 49
  keys: ["second.changed"]
  reason: ansible-core sets attributes on every run, as `lsattr` does not report them on the hosts' overlay.
- module: "file"
  case: 50
  keys: ["second.changed"]
  reason: ansible-core sets attributes on every run, as `lsattr` does not report them on the hosts' overlay.
- module: "file"
  case: 51
  keys: ["second.changed"]
  reason: ansible-core sets attributes on every run, as `lsattr` does not report them on the hosts' overlay.
- module: "file"
  case: 52
  keys: ["check.*"]
  reason: A plan validates attribute letters.
- module: "find"
  case: 21
  keys: ["*.examined"]
  reason: engine has examined one more file when it reaches the limit.
- module: "find"
  case: 36
  keys: ["*.failed", "plan"]
  fails: engine
  reason: ansible-core finds nothing for an invalid expression; engine reports the error.
- module: "cron"
  case: 31
  keys: ["*.backup_file"]
  reason: A temporary name.
- module: "apt_repository"
  case: 12
  keys: ["check.*"]
  reason: A plan does not fail if a server is not responding yet.
- module: "debconf"
  case: 6
  keys: ["*.current.*"]
  reason: engine does not return passwords.
- module: "debconf"
  case: 14
  keys: ["*.failed", "host"]
  fails: ansible
  reason: ansible-core fails to write a number.
- module: "get_url"
  keys: ["check.msg"]
  reason: A plan reports the server's response, and does not fail because of it yet.
- module: "get_url"
  case: 10
  keys: ["second.checksum*"]
  reason: An unchanged file is not read again.
- module: "get_url"
  case: 18
  keys: ["*.checksum_*", "*.md5sum", "host"]
  reason: The server echoes header names as received; engine sends them as written.
- module: "get_url"
  case: 26
  keys: ["*.checksum_*", "*.md5sum", "host"]
  reason: The server echoes header names as received; engine sends them as written.
- module: "get_url"
  keys: ["*.response"]
  failing: true
  reason: Without a response, the value is the error message, which engine words itself.
- module: "git"
  case: 12
  keys: ["first.msg"]
  reason: engine reports what it discarded as changes.
- module: "group"
  case: 9
  keys: ["*.failed", "host"]
  fails: ansible
  reason: ansible-core needs the libuser tools for `local`; engine always writes the host's local files.
- module: "group"
  case: 17
  keys: ["check.*"]
  reason: A plan checks the existing GIDs.
- module: "group"
  case: 20
  keys: ["*.failed", "host"]
  fails: ansible
  reason: ansible-core needs the libuser tools for `local`; engine always writes the host's local files.
- module: "group"
  case: 21
  keys: ["*.failed", "host"]
  fails: ansible
  reason: ansible-core needs the libuser tools for `local`; engine always writes the host's local files.
- module: "s*"
  keys: ["*.status.ExecReload*"]
  reason: The time of the service's reload.
- module: "systemd"
  case: 16
  keys: ["*.failed"]
  fails: engine
  reason: engine fails if a service exits immediately after starting; ansible-core reports it as running.
- module: "hostname"
  keys: ["check.*"]
  reason: A plan reports the host's future names, and detects invalid names.
- module: "hostname"
  case: 4
  keys: ["*.failed", "host"]
  fails: ansible
  reason: engine always sets the name the same way, regardless of `use`; ansible-core's generic strategy cannot set it.
- module: "hostname"
  case: 5
  keys: ["host"]
  reason: engine rejects an invalid name; systemd strips its spaces.
- module: "replace"
  keys: ["check.*"]
  reason: A plan validates what it would write, and reports that the user will own the rewritten file.
- module: "replace"
  case: 26
  keys: ["first.msg", "host"]
  reason: Rewriting another group's file gives it the writer's group; ansible-core also removes read access for others.
- module: "stat"
  case: 15
  keys: ["*.failed"]
  fails: ansible
  reason: A path below a regular file does not exist.
- module: "template"
  case: 16
  keys: ["second.changed"]
  reason: ansible-core sets attributes on every run, as `lsattr` does not report them on the hosts' overlay.
- module: "template"
  case: 20
  keys: ["host"]
  reason: ansible-core writes the file before it parses the invalid mode.
- module: "template"
  case: 24
  keys: ["*.mode", "host"]
  reason: ansible-core changes the permissions for others when the file's group changes.
- module: "expect"
  keys: ["check.*", "*.stderr*"]
  reason: A plan reports that it runs nothing, and why, in its own wording.
- module: "debconf"
  case: 11
  keys: ["check.current*"]
  reason: A plan reports multiple choices as debconf stores them.
- module: "unarchive"
  keys: ["*.extract_results*", "*.handler"]
  reason: engine extracts archives itself, and returns their format.
- module: "unarchive"
  keys: ["check.*"]
  reason: A plan reports what would be extracted; ansible-core's check mode skips tar archives.
- module: "unarchive"
  case: 9
  keys: ["second.changed"]
  reason: ansible-core extracts on every run, even if nothing is newer.
- module: "iptables"
  case: 39
  keys: ["*.failed", "host"]
  fails: ansible
  reason: With `chain_management`, engine creates a rule's chain; ansible-core does so only if no rule is given.
- module: "iptables"
  case: 41
  keys: ["check.*"]
  reason: A chain that does not exist has no policy yet.
- module: "iptables"
  case: 42
  keys: ["second.changed"]
  reason: An empty chain or table is not flushed again.
- module: "iptables"
  case: 43
  keys: ["second.changed"]
  reason: An empty chain or table is not flushed again.
- module: "known_hosts"
  case: 4
  keys: ["host"]
  reason: Names are hashed with random salt.
- module: "known_hosts"
  case: 13
  keys: ["host"]
  reason: Names are hashed with random salt.
- module: "known_hosts"
  case: 11
  keys: ["check.*"]
  reason: A plan detects missing directories; ansible-core's check mode does not.
- module: "known_hosts"
  case: 12
  keys: ["host", "*.mode", "*.size", "*.state"]
  reason: engine writes to the symlink's target; ansible-core replaces the symlink with a file.
- module: "uri"
  case: 25
  keys: ["*.msg"]
  reason: A connection failure is reported with the operating system's error message.
- module: "uri"
  case: 48
  keys: ["*.status", "*.redirected", "*.cookies*", "*.content-*", "*.last-modified"]
  failing: true
  only: ansible
  reason: engine does not return the response if it cannot save it.
- module: "community.crypto.x509_certificate"
  keys: ["*.notAfter", "*.notBefore", "*.serial_number", "*.certificate"]
  reason: The creation time and a random number.
- module: "community.crypto.openssl_privatekey"
  keys: ["*.fingerprint*", "*.privatekey"]
  reason: Keys are random.
- module: "script"
  keys: ["*.rc"]
  only: engine
  reason: engine reports success for a script that does not need to run; ansible-core omits this.
- module: "script"
  keys: ["*.stdout*", "*.stderr*", "*.cmd"]
  reason: ansible-core uses a terminal, which adds carriage returns and a message that the connection was closed.
- module: "tempfile"
  keys: ["check.*", "*.path"]
  reason: Names are random, and a plan reports that a path will be created.
- module: "wait_for"
  keys: ["check.*"]
  reason: A plan checks once, and reports the condition that is still unmet.
- module: "*"
  keys: ["*.deprecations*"]
  only: ansible
  reason: ansible-core's deprecation warnings.
- module: "community.docker.docker_network"
  case: 16
  keys: ["host"]
  reason: With `appends`, containers are reconnected to a recreated network.
- module: "community.docker.docker_network"
  case: 26
  keys: ["*.warnings*"]
  reason: engine warns about missing containers.
- module: "community.docker.docker_network"
  case: 14
  keys: ["host"]
  reason: A recreated network keeps the settings that the task omits; Ansible drops its labels.
- module: "community.docker.docker_container"
  keys: ["after.*.mount*"]
  reason: Mount names differ between hosts.
- module: "community.docker.docker_container"
  case: 25
  keys: ["*.failed", "host", "plan"]
  fails: engine
  reason: With `image_label_mismatch`, engine also rejects labels inherited from the image when it creates the container.
- module: "community.docker.docker_container"
  case: 49
  keys: ["*.warnings*"]
  reason: The Docker daemon's warnings, in its own order.
- module: "community.general.composer"
  keys: ["check.*", "host"]
  reason: A plan queries composer for what it would do; engine runs it directly, not through PHP.
- module: "community.docker.docker_container"
  case: 1
  keys: ["host"]
  reason: The runtime values that Docker fills in before a container first starts.
- module: "community.docker.docker_container"
  case: 18
  keys: ["second.changed"]
  reason: Ansible recreates the container on every run.
- module: "iptables"
  case: 49
  keys: ["second.changed"]
  reason: engine deletes every occurrence of a rule, ansible-core one per run.
- module: "community.crypto.openssl_csr"
  keys: ["*.ocsp_must_staple"]
  only: engine
  reason: Documented under this name but returned under another; engine returns both.
- module: "community.crypto.openssl_csr"
  case: 27
  keys: ["*.changed"]
  reason: The regenerated request is byte-identical, because RSA signatures are deterministic.
- module: "community.crypto.openssl_csr"
  case: 23
  keys: ["*.csr"]
  reason: Signed by a random key.
- module: "community.mysql.mysql_db"
  keys: ["*.executed_commands*", "*.msg"]
  reason: Each tool reports its own commands, and ansible-core also their output.
- module: "community.mysql.mysql_db"
  keys: ["check.*"]
  reason: A plan reports that dumps and imports will run, as it does for commands, and detects a missing import file.
- module: "community.mysql.mysql_user"
  keys: ["*.attributes"]
  only: ansible
  reason: Only MySQL 8 supports these values; they are returned if the task sets any.
- module: "community.mysql.mysql_user"
  keys: ["*.msg"]
  reason: engine reports that the user was modified; ansible-core names the last change.
- module: "community.mysql.mysql_user"
  case: 20
  keys: ["*.changed", "host"]
  reason: engine keeps the connection requirements if the task omits them; ansible-core then allows connections without TLS.
- module: "community.postgresql.postgresql_db"
  keys: ["*.executed_commands*", "*.cmd", "*.db"]
  reason: Each tool reports its own commands; engine always names the database.
- module: "sysvinit"
  keys: ["*.results*"]
  only: engine
  reason: Documented in this place, returned in another; engine returns both.
- module: "sysvinit"
  case: 1
  keys: ["*.changed", "*.status.stopped.*", "host", "plan"]
  reason: engine uses the script's status exit code; ansible-core searches the output for keywords, which this script does not print.
- module: "sysvinit"
  case: 6
  keys: ["*.status.enabled.*", "host"]
  reason: engine first creates the links that `update-rc.d` enables; without them it fails, which ansible-core ignores.
- module: "systemd"
  keys: ["*.status*"]
  case: 22
  reason: A global user unit has no running instance; ansible-core returns the system manager's status for an unknown unit.
- module: "systemd"
  keys: ["*.status*"]
  case: 23
  reason: A global user unit has no running instance; ansible-core returns the system manager's status for an unknown unit.
- module: "community.crypto.x509_certificate"
  case: 2
  keys: ["*.failed", "host", "plan"]
  fails: engine
  reason: engine rejects a CSR for a different private key; ansible-core regenerates the certificate on every run.
- module: "community.mysql.mysql_db"
  case: 19
  keys: ["*.warnings.0"]
  reason: engine warns about the errors that a forced import skips, and Ansible about its support for MariaDB.
- module: "community.mysql.mysql_db"
  case: 22
  keys: ["host"]
  reason: engine checks for the import file before it creates the database.
- module: "community.mysql.mysql_user"
  keys: ["check.password_changed"]
  reason: A plan reports that a password will be set.
- module: "community.mysql.mysql_user"
  case: 12
  keys: ["*.password_changed"]
  reason: engine reports the password as set, even though it already exists for another host.
- module: "community.mysql.mysql_user"
  case: 15
  keys: ["*.failed", "host"]
  fails: ansible
  reason: ansible-core writes this statement in MySQL syntax, which MariaDB rejects.
- module: "community.mysql.mysql_user"
  case: 27
  keys: ["*.changed"]
  reason: ansible-core creates the user but reports no change.
- module: "community.mysql.mysql_user"
  case: 29
  keys: ["host"]
  reason: engine validates the arguments first; ansible-core creates the user, and then fails.
- module: "community.mysql.mysql_user"
  case: 27
  keys: ["first.password_changed"]
  reason: Only the expiry changes, which Ansible reports as a changed password.
- module: "community.postgresql.postgresql_db"
  case: 31
  keys: ["*.msg"]
  reason: The client's output, which ansible-core omits if the file is compressed.
- module: "sysvinit"
  keys: ["second.changed", "second.status.started.*"]
  reason: engine detects from the exit code that the service is already running; ansible-core starts it again.
- module: "containers.podman.*"
  keys: ["*.container.*", "*.pod.*"]
  reason: IDs, times and Podman's command line; the resulting state is compared on the host.
- module: "containers.podman.*"
  keys: ["*.podman_actions*", "*.actions*"]
  reason: Each tool reports its own commands.
- module: "containers.podman.*"
  keys: ["*.podman_systemd*", "*.podman_quadlet*", "*.stdout*", "*.stderr*"]
  only: ansible
  reason: engine returns units and quadlets if the task requests them.
- module: "containers.podman.*"
  keys: ["*.podman_quadlet"]
  only: engine
  reason: "With `state: quadlet`, engine returns the file's text."
- module: "containers.podman.podman_container"
  case: 6
  keys: ["second.changed"]
  reason: ansible-core treats labels from a file as a difference, and recreates the container on every run.
- module: "containers.podman.podman_container"
  case: 13
  keys: ["*.failed", "host"]
  fails: ansible
  reason: ansible-core fails on the documented form of this argument.
- module: "containers.podman.podman_container"
  case: 22
  keys: ["host"]
  reason: An anonymous volume has a random name.
- module: "containers.podman.podman_container"
  case: 49
  keys: ["*.failed", "host", "plan"]
  fails: engine
  reason: ansible-core writes a quadlet without an image, which systemd cannot use.
- module: "containers.podman.podman_container"
  case: 48
  keys: ["host"]
  reason: Ansible writes a blank line before a section that `quadlet_options` adds.
- module: "containers.podman.podman_pod"
  case: 3
  keys: ["*.failed", "host"]
  fails: ansible
  reason: ansible-core recreates the pod although nothing differs, and then fails because its ID file exists.
- module: "containers.podman.podman_pod"
  case: 5
  keys: ["*.failed", "host"]
  fails: ansible
  reason: ansible-core fails on the documented form of this argument.
- module: "containers.podman.podman_pod"
  case: 7
  keys: ["second.changed"]
  reason: ansible-core recreates the pod although nothing differs.
- module: "containers.podman.podman_pod"
  case: 8
  keys: ["*.failed", "host"]
  fails: ansible
  reason: ansible-core fails on the documented form of this argument.
- module: "containers.podman.podman_pod"
  case: 12
  keys: ["*.changed"]
  reason: ansible-core ignores `recreate` if nothing differs.
- module: "containers.podman.podman_pod"
  case: 16
  keys: ["host"]
  reason: The first container of a pod has a random name.
- module: "community.general.npm"
  keys: ["check.changed"]
  reason: A plan reports that `npm ci` will run, as it does for commands.
- module: "community.general.npm"
  case: 12
  keys: ["host"]
  reason: engine explicitly requests the latest version; ansible-core requests any version.
- module: "community.general.gem"
  case: 15
  keys: ["second.changed", "host"]
  reason: ansible-core reports that it installed the latest version, but runs nothing.
- module: "community.general.gem"
  case: 17
  keys: ["second.changed", "host"]
  reason: ansible-core reports that it installed the latest version, but runs nothing.
- module: "community.general.gem"
  case: 18
  keys: ["host"]
  reason: "`--executable` is an abbreviation of `--executables`."
- module: "community.general.gem"
  case: 19
  keys: ["*.failed"]
  fails: ansible
  reason: ansible-core removes the version and then fails, because another version is still installed.
- module: "community.general.gem"
  case: 20
  keys: ["host"]
  reason: "`--executable` is an abbreviation of `--executables`."
- module: "community.general.nmcli"
  keys: ["*.Connection", "*.Exists", "*.stdout*"]
  only: ansible
  reason: These keys hold progress messages; engine reports its actions as changes.
- module: "community.general.nmcli"
  case: 1
  keys: ["*.failed"]
  fails: ansible
  reason: ansible-core activates a new connection itself, for which the hosts have no device; NetworkManager does so if a device exists.
- module: "community.general.nmcli"
  case: 2
  keys: ["*.failed"]
  fails: ansible
  reason: ansible-core activates a new connection itself, for which the hosts have no device; NetworkManager does so if a device exists.
- module: "community.general.nmcli"
  case: 3
  keys: ["*.failed"]
  fails: ansible
  reason: ansible-core activates a new connection itself, for which the hosts have no device; NetworkManager does so if a device exists.
- module: "community.general.nmcli"
  keys: ["second.changed"]
  reason: ansible-core finds differences where there are none, and changes the connection each time.
- module: "community.general.flatpak*"
  keys: ["*.command", "*.rc", "*.stdout*", "*.stderr*"]
  reason: Each tool reports its own commands, and ansible-core also their output.
- module: "community.general.flatpak_remote"
  case: 7
  keys: ["*.failed", "host", "plan"]
  fails: engine
  reason: engine requires a URL for a new remote; ansible-core lets Flatpak use the working directory.
- module: "community.postgresql.postgresql_db"
  case: 20
  keys: ["*.failed", "host"]
  fails: ansible
  reason: "The collection has removed `state: rename`, which engine keeps."
- module: "community.postgresql.postgresql_db"
  case: 28
  keys: ["second.failed"]
  fails: ansible
  reason: engine replaces a directory that holds an earlier dump, as both programs do with a file.
- module: "community.postgresql.postgresql_db"
  case: 33
  keys: ["*.failed"]
  fails: engine
  reason: A restore stops at the first error; Ansible reports success although statements have failed.
- module: "community.postgresql.postgresql_db"
  case: 30
  keys: ["*.stderr*"]
  reason: engine asks the server for warnings and errors, not for notices.
- module: "community.postgresql.postgresql_db"
  case: 31
  keys: ["*.stderr*"]
  reason: engine asks the server for warnings and errors, not for notices.
- module: "*"
  keys: ["after.*NetworkManager-dispatcher.service*", "after.*systemd-hostnamed.service*", "after.*polkit.service*"]
  reason: These services start on demand, and keep running for a while afterwards.
- module: "containers.podman.*"
  keys: ["*.podman_systemd.*"]
  reason: Units that Podman generates contain a timestamp and random IDs.
- module: "ansible.posix.mount"
  case: 8
  keys: ["second.changed"]
  reason: ansible-core remounts on every run; engine only if the options differ.
- module: "ansible.posix.synchronize"
  keys: ["*.cmd", "*.msg", "*.stdout_lines*"]
  reason: The same options in a different order; engine returns only the changes from rsync's output.
- module: "ansible.posix.sysctl"
  keys: ["*.name", "*.value"]
  only: engine
  reason: engine's result identifies the parameter.
- module: "ansible.posix.sysctl"
  case: 6
  keys: ["second.changed"]
  reason: A parameter that the kernel lacks is skipped, as requested; ansible-core always reports that it set it.
- module: "ansible.posix.mount"
  case: 14
  keys: ["host"]
  reason: The directory created for a failed mount remains.
- module: "ansible.posix.mount"
  case: 15
  keys: ["check.backup_file"]
  reason: A plan reports the backup that it would create.
- module: "ansible.posix.sysctl"
  case: 5
  keys: ["host"]
  reason: engine reverts a line that the kernel rejected, so that the next run retries it.
- module: "community.general.deploy_helper"
  case: 9
  keys: ["*.failed", "host"]
  fails: ansible
  reason: engine supports keeping zero old releases; ansible-core rejects that.
- module: "community.general.deploy_helper"
  case: 13
  keys: ["host"]
  reason: ansible-core removes the current release too.
- module: "community.general.haproxy"
  keys: ["*.command*", "*.output*"]
  reason: Each tool reports its own HAProxy commands; engine has none for a server that is already in the desired state.
- module: "community.general.haproxy"
  case: 6
  keys: ["*.state_before.*.status", "*.state_after.*.status"]
  reason: Checks enabled after the server stay paused, as HAProxy's state shows; engine enables them before the server.
- module: "community.general.lvg"
  case: 8
  keys: ["*.failed", "host"]
  fails: ansible
  reason: engine resets the UUIDs of the group's current devices; ansible-core also requires their names.
- module: "community.general.lvg"
  keys: ["after.*/root/*"]
  reason: LVM writes random UUIDs to the disks.
- module: "community.docker.docker_*"
  keys: ["*.config_id", "*.secret_id", "*.swarm_service.networks.*.id"]
  reason: Each swarm assigns its own IDs.
- module: "community.docker.docker_swarm_service"
  keys: ["*.msg"]
  only: ansible
  reason: Ansible also returns a message that describes its action.
- module: "community.docker.docker_swarm_service"
  keys: ["*.swarm_service.force_update"]
  reason: A random number that Ansible uses to recreate the tasks.
- module: "community.docker.docker_*"
  keys: ["*.Id", "*.Created", "*.GraphDriver.*", "*.Container", "*.ContainerConfig.*", "*.Config.Image", "*.Parent", "*.LastTagTime", "*.deleted.*"]
  reason: The IDs, directories and times of images and containers differ between Docker daemons.
- module: "community.docker.docker_image_tag"
  keys: ["*.actions.*"]
  reason: The names that changed are in `tagged_images`.
- module: "ansible.posix.firewalld"
  keys: ["*.msg"]
  only: ansible
  reason: engine reports its actions as changes.
- module: "community.general.ufw"
  keys: ["*.commands*", "*.msg"]
  only: ansible
  reason: The commands that were run, and ufw's output.
- module: "community.general.ufw"
  case: 5
  keys: ["first.changed"]
  reason: While ufw is inactive, Ansible changes the policy but reports no change.
- module: "community.general.ufw"
  case: 10
  keys: ["second.changed"]
  reason: While ufw is inactive, Ansible reports `logging` as changed on every run.
- module: "community.general.ufw"
  case: 12
  keys: ["*.failed"]
  fails: ansible
  reason: ufw names its backups after the current second, so Ansible's reset fails within a second of another.
- module: "community.docker.docker_host_info"
  keys: ["*.host_info.ID", "*.SystemTime", "*.NGoroutines", "*.NFd", "*.Status", "*.ImageID", "*.EndpointID", "*.NetworkID", "*.CreatedAt", "*.disk_usage.Volumes.*"]
  reason: IDs and times differ between Docker daemons; volumes are unordered.
- module: "community.docker.docker_image"
  keys: ["*.actions*", "*.push_status", "*.RepoDigests*", "check.image"]
  reason: engine reports its actions as changes, and image digests differ between Docker daemons.
- module: "community.docker.docker_image"
  case: 0
  keys: ["first.changed"]
  reason: The image got another tag, which ansible-core does not report as a change if the image is also pushed.
- module: "community.docker.docker_image"
  case: 6
  keys: ["*.image.*"]
  reason: engine returns the removed image's details; ansible-core only reports the removal.
- module: "community.docker.docker_image"
  case: 7
  keys: ["*.image.*"]
  reason: engine returns the removed image's details; ansible-core only reports the removal.
- module: "community.docker.docker_login"
  keys: ["check.login_result.*"]
  only: ansible
  reason: A plan does not log in.
- module: "community.docker.docker_prune"
  keys: ["check.msg", "*.containers.*", "*.images.*.Deleted", "*.builder_cache_caches_deleted*", "after.*buildNodeID*"]
  reason: The IDs of pruned objects differ; if nothing was pruned, engine returns an empty list.
- module: "community.docker.docker_prune"
  keys: ["check.changed", "check.skipped"]
  reason: A plan lists what would be removed; Ansible's check mode skips the task.
- module: "community.docker.docker_prune"
  case: 6
  keys: ["plan"]
  reason: A plan cannot tell which build cache records Docker would remove, and lists a command that will run.
- module: "community.docker.docker_prune"
  case: 7
  keys: ["plan"]
  reason: A plan cannot tell which build cache records Docker would remove, and lists a command that will run.
- module: "community.docker.docker_prune"
  case: 8
  keys: ["plan"]
  reason: A plan cannot tell which build cache records Docker would remove, and lists a command that will run.
- module: "community.docker.docker_swarm"
  keys: ["*.swarm_facts*"]
  reason: IDs, keys and times differ between swarms, and Ansible clears settings that the task omits; the settings are compared on the host.
- module: "community.docker.docker_swarm"
  keys: ["*.JoinTokens*", "*.UnlockKey", "*.result", "*.actions.0", "after.*netns*"]
  reason: Each swarm has its own tokens, key, ID and networks; `result` is empty.
- module: "community.docker.docker_swarm"
  keys: ["host"]
  reason: engine keeps settings that the task omits; Ansible clears them, including the managers' heartbeat.
- module: "community.docker.docker_swarm"
  case: 14
  keys: ["second.changed"]
  reason: Ansible sets the signing certificate on every run.
- module: "community.docker.docker_swarm_info"
  keys: ["*.ID", "*.CreatedAt", "*.UpdatedAt", "*.Timestamp", "*.NetworkID", "*.NodeID", "*.ServiceID", "*.TLSInfo.*", "*.JoinTokens.*", "*.swarm_unlock_key", "*.Index"]
  reason: IDs, keys and times differ between swarms.
- module: "community.docker.docker_volume"
  keys: ["*.actions*", "*.volume.CreatedAt", "check.volume*"]
  reason: engine reports its actions as changes; a volume's details are unknown until it is created.
- module: "community.docker.docker_volume"
  keys: ["*.volume"]
  only: engine
  reason: A removed volume is returned as an empty value.
- module: "community.docker.docker_*"
  keys: ["*.warnings.*"]
  reason: engine warns more often, and in its own wording, about a retained secret, config or volume that may not match the task.
- module: "community.docker.docker_node"
  keys: ["check.node*", "*.node.ManagerStatus.*"]
  reason: A node's state after a pending change is unknown; a role change takes a moment.
- module: "community.docker.docker_swarm_service"
  case: 16
  keys: ["second.change*"]
  reason: Ansible treats "no limit" as a changed limit on every run.
- module: "community.docker.docker_swarm_service"
  case: 18
  keys: ["host"]
  reason: Restart settings that the task omits keep Docker's values; Ansible clears the delay.
- module: "community.docker.docker_swarm_service"
  case: 21
  keys: ["*.mounts.2.source"]
  reason: A tmpfs mount has no source.
- module: "community.docker.docker_swarm_service"
  case: 26
  keys: ["*.secrets.0.*"]
  reason: engine also returns the defaults that it applies to omitted arguments.
- module: "community.docker.docker_swarm_service"
  case: 6
  keys: ["host", "*.swarm_service.cap_*"]
  reason: Like the Docker CLI, engine sends capabilities under the names that Docker returns, so that they match later.
- module: "community.docker.docker_swarm_service"
  keys: ["check.swarm_service.replicas", "second.swarm_service.replicas"]
  reason: Ansible returns 1 or -1 for a global service.
- module: "community.docker.docker_swarm_service"
  case: 33
  keys: ["host"]
  reason: engine counts how often the tasks were recreated; Ansible uses a random number.
- module: "community.docker.docker_node*"
  keys: ["*.ID", "*.CreatedAt", "*.UpdatedAt", "*.TLSInfo.*", "*.Index"]
  reason: IDs, keys and times differ between swarms.
- module: "community.docker.docker_container_exec"
  keys: ["*.exec_id"]
  reason: Each execution has its own ID.
- module: "community.docker.docker_container_exec"
  case: 6
  keys: ["*.stdout", "*.stdout_lines.*"]
  reason: With `tty` the program has a terminal; Ansible gives it none.
- module: "community.mysql.mysql_replication"
  keys: ["*.queries*"]
  reason: engine sends a replica only the changed settings, so that it resumes from its position, in syntax that old servers also support.
- module: "community.mysql.mysql_replication"
  keys: ["second.changed", "second.msg"]
  reason: engine detects that nothing needs to change; ansible-core always reports changed.
- module: "community.postgresql.*"
  keys: ["*.queries*"]
  reason: Each tool generates different statements; their effect is compared on the host.
- module: "community.postgresql.postgresql_user"
  case: 4
  keys: ["second.changed"]
  reason: engine recognises the value without its quotes; ansible-core sets it on every run.
- module: "community.postgresql.postgresql_user"
  case: 8
  keys: ["*.warnings*"]
  only: engine
  reason: engine reports why the role was not removed.
- module: "community.postgresql.postgresql_user"
  case: 8
  keys: ["plan"]
  reason: A plan shows the attempt to drop a role that owns objects, because an earlier task may remove or reassign them.
- module: "community.postgresql.postgresql_privs"
  case: 4
  keys: ["*.warnings*"]
  reason: The warning quotes the name.
- module: "community.*sql.*_query"
  keys: ["*.execution_time_ms.*"]
  reason: The execution time.
- module: "community.postgresql.postgresql_query"
  case: 1
  keys: ["*.m", "*.m.0"]
  reason: engine returns bytes in the server's format, ansible-core as a list of strings.
- module: "community.postgresql.postgresql_query"
  case: 6
  keys: ["*.failed"]
  fails: ansible
  reason: ansible-core writes the row, and then fails to return a statement that it sent in another encoding.
- module: "community.mysql.mysql_query"
  keys: ["*.executed_queries.*"]
  reason: A quote within a string is doubled, which is valid in every server mode.
- module: "community.mysql.mysql_query"
  case: 2
  keys: ["*.query_result.0.0.h"]
  reason: engine returns a time as the server prints it; Ansible omits the leading zero.
- module: "community.postgresql.postgresql_ping"
  keys: ["*.conn_err_msg"]
  reason: engine omits the trailing newline.
- module: "community.postgresql.postgresql_ping"
  keys: ["check.*"]
  reason: A plan does not report a server as unavailable, because it may be up by the time of the apply.
- module: "community.general.parted"
  keys: ["*.script*"]
  reason: Each element is a whole parted command, whereas ansible-core returns single words. Commands that only print are omitted.
- module: "community.general.parted"
  keys: ["*.partition_info.*"]
  only: engine
  reason: The disk and its partitions are documented under this key; ansible-core returns them one level higher, and engine in both places.
- module: "community.general.parted"
  keys: ["*.disk.unit", "*.partitions.*.unit"]
  reason: With `compact`, each size has its own unit; ansible-core reports one unit for all.
- module: "community.general.parted"
  keys: ["*.err", "*.out"]
  only: ansible
  reason: The error message includes parted's output.
- module: "community.general.parted"
  case: 12
  keys: ["second.changed"]
  reason: ansible-core resizes a partition that already ends at the requested position.
- module: "community.general.parted"
  case: 16
  keys: ["check.changed"]
  reason: ansible-core would remove a partition that does not exist.
- module: "community.general.parted"
  case: 14
  keys: ["*.failed", "host"]
  fails: engine
  reason: engine refuses to replace a partition table that has partitions; Ansible destroys them.
- module: "community.mysql.mysql_variables"
  keys: ["check.*"]
  reason: Ansible has no check mode.
- module: "community.mysql.mysql_variables"
  keys: ["*.queries*"]
  reason: engine quotes string values.
- module: "community.postgresql.postgresql_ext"
  case: 1
  keys: ["check.*"]
  reason: Ansible's check mode fails if the extension has not been created yet.
- module: "community.postgresql.postgresql_ext"
  case: 6
  keys: ["check.changed", "first.changed", "host", "plan"]
  reason: engine moves an extension into the schema that the task names; Ansible leaves it where it is.
- module: "community.postgresql.postgresql_ext"
  case: 12
  keys: ["*.failed"]
  fails: ansible
  reason: An extension that is unavailable on the server is treated as absent; Ansible fails.
- module: "community.general.locale_gen"
  keys: ["*.mechanism", "*.name*", "*.ubuntu_mode"]
  reason: Ansible returns the library that it uses, and its arguments.
- module: "community.general.locale_gen"
  keys: ["check.changed"]
  reason: Ansible's check mode always reports no change.
- module: "community.general.locale_gen"
  case: 4
  keys: ["first.changed", "host", "plan"]
  reason: Ansible does not remove a locale if another locale in the list is already absent.
- module: "community.general.dpkg_divert"
  keys: ["*.commands*", "*.messages*"]
  reason: engine runs dpkg-divert only for a change, and with every option explicit; the result is compared on the host.
- module: "community.general.dpkg_divert"
  keys: ["*.diversion.*"]
  failing: true
  reason: The error message names the conflicting file.
- module: "ansible.posix.mount"
  keys: ["after.*/etc/fstab.*"]
  reason: A backup has the time in its name.
- module: "ansible.posix.mount"
  case: 16
  keys: ["*.opts"]
  reason: engine redacts `opts` in the result, as ansible-core did before 2.22, which redacts only its output.

# Through symlinks.
- module: "*"
  table: links
  keys: ["*.backup", "*.backup_file"]
  reason: The backup is created next to the symlink's target.
- module: "*"
  table: links
  keys: ["*.warnings.0"]
  reason: engine warns if another user's symlink points to a path that they do not own, and words dangling symlink warnings differently.
- module: "lineinfile"
  table: links
  case: 64
  keys: ["host", "metadata"]
  reason: The backup is created next to the symlink's target.
- module: "copy"
  table: links
  case: 2
  keys: ["*.gid", "*.group", "*.owner", "*.uid", "*.mode", "*.failed", "second.path", "host", "plan"]
  reason: In a directory such as /tmp, engine replaces a symlink that it may not follow; ansible-core follows it, or fails if the kernel forbids that.
- module: "file"
  table: links
  case: 3
  keys: ["*.failed", "host", "plan"]
  fails: engine
  reason: Like the kernel, engine does not follow other users' symlinks in a directory such as /tmp; ansible-core sets the target's mode.
- module: "file"
  table: links
  case: 4
  keys: ["*.failed", "host", "plan"]
  fails: engine
  reason: Like the kernel, engine does not follow other users' symlinks in a directory such as /tmp; ansible-core changes the target's owner.
# Test hosts share the machine's kernel. The next seven cases differ only if its `fs.protected_symlinks` is off.
- module: "lineinfile"
  table: links
  case: 0
  keys: ["*.failed", "host", "plan"]
  fails: engine
  reason: engine never follows another user's symlink in a directory such as /tmp; ansible-core leaves that to the kernel.
- module: "replace"
  table: links
  case: 5
  keys: ["*.failed", "host", "plan"]
  fails: engine
  reason: engine never follows another user's symlink in a directory such as /tmp; ansible-core leaves that to the kernel.
- module: "blockinfile"
  table: links
  case: 6
  keys: ["*.failed", "host", "plan"]
  fails: engine
  reason: engine never follows another user's symlink in a directory such as /tmp; ansible-core leaves that to the kernel.
- module: "slurp"
  table: links
  case: 7
  keys: ["*.failed", "plan"]
  fails: engine
  reason: engine never follows another user's symlink in a directory such as /tmp; ansible-core leaves that to the kernel.
- module: "stat"
  table: links
  case: 8
  keys: ["*.failed", "plan"]
  fails: engine
  reason: engine never follows another user's symlink in a directory such as /tmp; ansible-core leaves that to the kernel.
- module: "copy"
  table: links
  case: 12
  keys: ["*.failed", "host", "plan"]
  fails: engine
  reason: engine never follows another user's symlink in a directory such as /tmp; ansible-core leaves that to the kernel.
- module: "assemble"
  table: links
  case: 10
  keys: ["*.gid", "*.group", "*.owner", "*.uid", "*.mode", "host"]
  reason: Both replace the symlink. ansible-core gives the new file the owner and mode of the target, which engine does not follow.
- module: "community.general.ini_file"
  table: links
  case: 9
  keys: ["*.failed", "host", "plan"]
  fails: engine
  reason: engine refuses to read a symlink that it may not follow; Ansible treats it as a missing file.
- module: "lineinfile"
  table: links
  case: 20
  keys: ["host", "plan"]
  reason: Owner and mode apply to the edited file; ansible-core sets them on the symlink, where they have no effect.
- module: "replace"
  table: links
  case: 27
  keys: ["host", "plan"]
  reason: Owner and mode apply to the edited file; ansible-core sets them on the symlink, where they have no effect.
- module: "blockinfile"
  table: links
  case: 30
  keys: ["host", "*.msg", "plan"]
  reason: Owner and mode apply to the edited file; ansible-core sets them on the symlink, where they have no effect.
- module: "template"
  table: links
  keys: ["second.md5sum"]
  only: ansible
  reason: engine returns this value for the file that it writes.
- module: "community.general.ini_file"
  table: links
  case: 49
  keys: ["*.mode", "*.size", "*.state"]
  reason: With `follow`, engine describes the file, Ansible the link.
- module: "file"
  table: links
  case: 57
  keys: ["*.failed", "host"]
  fails: ansible
  reason: ansible-core resolves a relative link's target in the wrong directory.
- module: "file"
  table: links
  case: 60
  keys: ["*.failed", "host", "metadata"]
  fails: ansible
  reason: engine also creates the symlink's target directory.
- module: "file"
  table: links
  case: 61
  keys: ["*.path"]
  reason: The path as given in the task.
- module: "copy"
  table: links
  case: 66
  keys: ["*.mode", "host", "metadata", "plan"]
  reason: For a file with an ACL, engine preserves the group's permissions, but not the ACL.
- module: "ansible.posix.authorized_key"
  table: links
  keys: ["*.failed", "host", "plan"]
  fails: engine
  reason: Ansible reads and writes the target of a user's symlink in their home, which exposes root-only files to them; engine refuses.
- module: "user"
  table: links
  case: 71
  keys: ["*.failed", "host", "plan"]
  fails: engine
  reason: engine generates no keys if a user's symlink in their home points to a path that they do not own.
- module: "user"
  case: 1
  keys: ["*.groups"]
  reason: engine sorts the groups by name; ansible-core lists them in the order of /etc/group.
- module: "user"
  case: 7
  keys: ["*.groups"]
  reason: engine sorts the groups by name; ansible-core lists them in the order of /etc/group.
- module: "known_hosts"
  table: links
  case: 73
  keys: ["*.gid", "*.group", "*.owner", "*.uid", "*.mode", "*.size", "*.state", "host"]
  reason: engine writes to the symlink's target; ansible-core replaces the symlink with a file.
- module: "ansible.posix.acl"
  table: links
  case: 75
  keys: ["*.changed"]
  reason: Without `follow` nothing changes, which Ansible does not notice.
- module: "community.crypto.openssh_keypair"
  table: links
  case: 79
  keys: ["*.failed", "second.changed", "host"]
  fails: ansible
  reason: engine creates the key at a dangling symlink's target; Ansible fails.
- module: "community.general.archive"
  table: links
  case: 80
  keys: ["*.failed", "host"]
  fails: ansible
  reason: Ansible fails on an existing file that is not yet an archive.
- module: "community.general.pam_limits"
  table: links
  case: 89
  keys: ["host"]
  reason: engine writes to the symlink's target; Ansible replaces the symlink with a file.
- module: "community.general.sudoers"
  table: links
  case: 91
  keys: ["host", "plan"]
  reason: engine replaces the symlink with the rule file; Ansible writes to the target and restricts its mode.
- module: "community.general.crypttab"
  keys: ["*.gid", "*.group", "*.mode", "*.owner", "*.size", "*.state", "*.uid"]
  reason: engine describes the target file, Ansible the symlink.
- module: "community.general.crypttab"
  keys: ["second.msg"]
  reason: engine reports nothing for an unchanged entry.
- module: "git"
  table: links
  keys: ["*.after", "*.before"]
  reason: A commit's hash depends on its timestamp.
- module: "systemd"
  table: links
  keys: ["*.status.*", "second.changed"]
  reason: engine reports the unit in the file; ansible-core reports a mount named after the path, so it enables the unit on every run.
- module: "unarchive"
  table: links
  case: 105
  keys: ["host", "plan"]
  reason: engine replaces the symlink with the file, as tar does; ansible-core treats it as already extracted.
- module: "links"
  keys: ["after.* /root/secret*"]
  reason: Ansible changes the owner of the target of a user's symlink.

# As another user.
- module: "*"
  table: users
  keys: ["*.filesize.*", "*.size_diff", "*.cmd.*", "*.ansible_facts.pkg_mgr", "*.msg.*"]
  failing: true
  only: ansible
  reason: The error message describes the problem; the intended actions are not returned.
- module: "community.general.ini_file"
  table: users
  case: 30
  keys: ["*.mode", "host"]
  reason: engine keeps the mode of a file that another user owned.
- module: "mount_facts"
  keys: ["*.block_*", "*.inode_*", "*.size_available"]
  reason: The amount of free space.
- module: "sysvinit"
  table: users
  case: 54
  keys: ["*.failed"]
  fails: engine
  reason: engine reports the failure of `update-rc.d`; ansible-core ignores it.
- module: "lineinfile"
  table: users
  case: 57
  keys: ["host"]
  reason: engine keeps the mode of a file that another user owned.
- module: "lineinfile"
  table: users
  case: 58
  keys: ["host"]
  reason: engine keeps existing read access for others when the group changes; ansible-core removes it.
- module: "copy"
  table: users
  case: 61
  keys: ["host"]
  reason: engine fails before it writes; ansible-core has written by then.
- module: "file"
  table: users
  case: 65
  keys: ["host"]
  reason: Both stop at the first path that the user may not change; engine proceeds in name order.
- module: "file"
  table: links
  case: 15
  keys: ["*.failed", "host"]
  fails: engine
  reason: engine does not follow a user's symlink to a file of another user; ansible-core sets the target's mode.
- module: "file"
  table: links
  case: 58
  keys: ["second.changed", "host"]
  reason: ansible-core links again on every run, and leaves its temporary link behind.

# Keys and certificates.
- module: "community.crypto.*"
  table: users-crypto
  keys: ["*.public_data.*", "*.public_key*", "*.fingerprints.*", "*.fingerprint.*", "*_identifier", "*.extensions_by_oid.*", "*.not_*", "*.serial_number", "*_update", "*.csr", "*.signature", "*.revocation_date"]
  reason: Each tool generates its own keys, at another time.
- module: "community.crypto.*"
  table: users-crypto
  keys: ["*.backup_file", "*.filename", "host"]
  reason: engine writes to the symlink's target; Ansible replaces the symlink with a file.
- module: "community.crypto.openssl_publickey"
  table: users-crypto
  keys: ["check.fingerprint"]
  reason: A plan reports fingerprints only for existing keys.
- module: "community.crypto.openssl_csr_pipe"
  table: users-crypto
  keys: ["*.ocsp_must_staple"]
  only: engine
  reason: engine returns this value as `openssl_csr` does.
- module: "community.crypto.openssl_p*_info"
  keys: ["*.key_is_consistent", "*.can_load_key", "*.can_parse_key"]
  only: ansible
  reason: Ansible also returns fields that it has not checked.
- module: "community.crypto.openssl_pkcs12"
  keys: ["check.mode"]
  only: engine
  reason: A plan reports the file's future mode.
- module: "community.crypto.openssl_pkcs12"
  keys: ["*.pkcs12"]
  reason: Keys are random, and a plan does not report a new file's contents.
- module: "community.crypto.openssl_pkcs12"
  case: 11
  keys: ["second.changed"]
  reason: Ansible exports a certificate without a key again on every run.
- module: "community.crypto.openssl_pkcs12"
  case: 12
  keys: ["second.changed"]
  reason: Ansible exports a key without a certificate again on every run.
- module: "community.crypto.openssl_signature"
  keys: ["*.signature"]
  reason: Keys are random.
- module: "community.crypto.openssl_privatekey_pipe"
  keys: ["*.fingerprint*", "*.privatekey"]
  reason: Keys are random, and a plan generates none.
- module: "community.crypto.openssl_privatekey_pipe"
  keys: ["*.invocation.*"]
  only: ansible
  reason: Ansible returns the task's arguments, including the private key.
- module: "community.crypto.x509_certificate_pipe"
  keys: ["*.certificate", "*.notAfter", "*.notBefore", "*.serial_number"]
  reason: Keys and serial numbers are random, and a plan generates no certificate.
- module: "community.crypto.x509_crl"
  keys: ["check.*"]
  reason: A plan does not report a new CRL's contents; Ansible returns the task's values.
- module: "community.crypto.x509_crl"
  keys: ["*.crl"]
  reason: Keys are random.
- module: "community.crypto.x509_crl"
  keys: ["*_update"]
  reason: The creation time.
- module: "community.crypto.x509_crl"
  case: 13
  keys: ["second.changed"]
  reason: engine's second run finishes within the same second.
- module: "community.crypto.x509_crl"
  case: 14
  keys: ["second.changed", "second.backup_file", "host"]
  reason: The regenerated CRL is byte-identical, because RSA signatures are deterministic.
- module: "community.crypto.x509_crl"
  case: 17
  keys: ["host"]
  reason: The creation time.
- module: "community.crypto.x509_crl"
  case: 27
  keys: ["*.digest", "*.format", "*issuer*", "*_update", "*.revoked_certificates*", "*.crl", "*.privatekey"]
  only: ansible
  reason: Ansible reports a removed CRL like an empty CRL.
- module: "community.crypto.x509_crl"
  case: 1
  keys: ["*.digest", "*.issuer*", "*_update"]
  reason: Ansible returns nothing for an empty CRL.
- module: "community.crypto.x509_certificate_convert"
  case: 7
  keys: ["*.failed", "host", "plan"]
  fails: engine
  reason: Ansible wraps a private key in certificate markers; engine rejects input that is not a certificate.

# Databases.
- module: "community.mysql.mysql_variables"
  table: users-databases
  case: 8
  keys: ["*.failed"]
  fails: ansible
  reason: engine needs no database to read a variable; Ansible needs the server's system database.
- module: "community.mysql.mysql_db"
  table: users-databases
  case: 21
  keys: ["host"]
  reason: engine creates dumps that only their owner can read.
- module: "community.mysql.mysql_db"
  table: users-databases
  case: 22
  keys: ["host"]
  reason: engine creates dumps that only their owner can read.

# Docker.
- module: "community.docker.docker_image"
  table: users-docker
  keys: ["*.image.RootFS.Layers.*", "host"]
  reason: Each host has its own image, and service containers have random names.
- module: "community.docker.docker_image"
  case: 0
  keys: ["plan"]
  reason: A plan does not ask the registry whether it has the image, and lists the push as a command that will run.
- module: "community.docker.docker_image_build"
  table: users-docker
  case: 29
  keys: ["*.failed", "host"]
  fails: ansible
  reason: Ansible needs the buildx plugin; engine calls Docker directly.

# Modules that run programs on the host.
- module: "make"
  table: users-programs
  keys: ["*.command", "check.*"]
  reason: engine runs `make` by name, and its plan reports that it will run.
- module: "community.general.composer"
  table: users-programs
  keys: ["*.failed", "host"]
  fails: ansible
  reason: Ansible runs composer through PHP, which the hosts do not have.
- module: "community.general.composer"
  case: 1
  keys: ["plan"]
  reason: A plan looks for the package in composer.json, which the stand-in for Composer does not write.
- module: "community.general.composer"
  case: 7
  keys: ["plan"]
  reason: A plan looks for the package in composer.json, which the stand-in for Composer does not write.
- module: "community.general.composer"
  case: 8
  keys: ["plan"]
  reason: A plan cannot predict `dump-autoload`, and lists it as a command that will run.
- module: "community.general.gem"
  table: users-programs
  keys: ["host"]
  reason: engine lists the gems before it installs.
- module: "community.general.htpasswd"
  table: users-programs
  keys: ["*.msg"]
  reason: engine uses its own wording.
- module: "community.general.htpasswd"
  table: users-programs
  case: 13
  keys: ["*.failed", "host"]
  fails: ansible
  reason: engine preserves lines that are not password entries; Ansible rejects them.
- module: "community.general.haproxy"
  table: users-programs
  keys: ["check.*"]
  reason: Ansible has no check mode.
- module: "containers.podman.podman_*"
  table: users-programs
  keys: ["*.failed", "host", "plan"]
  fails: engine
  reason: Podman does not work for this user, which Ansible reports only in info modules.
- module: "cron"
  case: 26
  keys: ["*.failed", "host", "plan"]
  fails: engine
  reason: engine rejects a two-line job, because cron would read the second line as a separate entry.
- module: "lineinfile"
  case: 42
  keys: ["host"]
  reason: engine uses the file's existing line endings.
- module: "blockinfile"
  case: 39
  keys: ["*.failed", "host", "plan"]
  fails: engine
  reason: engine rejects identical markers; ansible-core adds the block again on every run.
- module: "community.general.xml"
  keys: ["host"]
  reason: engine preserves content outside the root element, including the final newline and a declaration that matches the output.
- module: "*"
  keys: ["*.ansible_parsed"]
  only: ansible
  reason: ansible-core's internal marker that a module printed valid JSON.
- module: dnf
  table: kind-dnf
  case: 10
  keys: ["second.results*"]
  reason: ansible-core lists a module as upgraded even if nothing changed.
- module: dnf
  table: kind-dnf
  case: 12
  keys: ["*.results*"]
  reason: ansible-core also lists groups, whether or not it installed any of their packages.
- module: "dnf"
  case: 30
  keys: ["*.results*"]
  failing: true
  reason: Ansible lists a package as installed, although the failed task installed nothing.
- module: "dnf"
  case: 41
  keys: ["second.results*"]
  reason: Ansible also lists a group that is already absent.
- module: "dnf"
  case: 43
  keys: ["*.results.1", "*.results.2"]
  reason: engine lists the packages in alphabetical order.
- module: "dnf"
  case: 50
  keys: ["check.results*"]
  reason: A plan reads only cached package lists, and the disabled repository has none.
- module: "dnf"
  case: 57
  keys: ["*.failed", "host", "metadata"]
  fails: ansible
  reason: engine lets dnf create a missing `installroot`; Ansible rejects it.
- module: ansible.posix.firewalld
  table: kind-firewalld
  case: 5
  keys: ["*.warnings.0"]
  reason: engine warns that the task has no effect.
- module: apt_key
  keys: ["*.before.*", "*.after.*"]
  reason: engine lists primary keys by fingerprint, also if nothing changed; ansible-core lists the IDs of keys and subkeys.
- module: apt_key
  keys: ["*.failed", host]
  fails: ansible
  reason: "`apt-key add` fails on the hosts, which have only a part of GnuPG; engine writes the keyring itself."
- module: apt_key
  keys: ["*.id"]
  failing: true
  reason: A failed result does not repeat the arguments.
- module: apt_key
  keys: ["after.* /root/.gnupg*"]
  reason: ansible-core runs gpg, which creates its home directory.
- module: "apt_key"
  keys: ["*.keyfile"]
  failing: true
  only: ansible
  reason: engine's failures do not repeat the arguments.
- module: "shell"
  case: 10
  keys: ["*.failed"]
  fails: ansible
  reason: ansible-core rejects output that is not UTF-8; engine keeps the bytes.
- module: "community.postgresql.postgresql_membership"
  keys: ["*.grants*", "*.effective_options*"]
  only: ansible
  reason: engine does not report who granted a membership, or its options.
- module: "community.postgresql.postgresql_membership"
  case: 3
  keys: ["second.granted*"]
  reason: With `exact`, engine lists only the groups that gained members; Ansible adds empty lists.
- module: "community.rabbitmq.rabbitmq_user"
  case: 2
  keys: ["*.failed", "host"]
  fails: ansible
  reason: Ansible crashes if an entry in `permissions` omits a privilege; engine grants none.
- module: "community.rabbitmq.rabbitmq_user"
  case: 4
  keys: ["*.failed", "host"]
  fails: ansible
  reason: Ansible crashes if an entry in `permissions` omits a privilege; engine grants none.

# Where nobody can want Ansible's result.
- module: "ansible.posix.mount"
  case: 17
  keys: ["host"]
  reason: engine keeps the mount point's other entry; Ansible overwrites it with a copy of the task's.
- module: "apt_repository"
  case: 14
  keys: ["*.changed", "*.sources_removed*", "host", "plan"]
  reason: engine removes a source whose line has further options; ansible-core reports it as absent and leaves it.
- module: "community.general.ini_file"
  case: 20
  keys: ["second.changed", "second.msg", "second.size", "host"]
  reason: The task replaces the value that selects its section. Ansible then adds another section in every run.
- module: "community.general.ini_file"
  case: 22
  keys: ["*.size", "host"]
  reason: engine keeps the option's indentation.
- module: "community.general.ini_file"
  case: 24
  keys: ["host", "plan"]
  reason: engine also sets the option in the later part of the section, which would override the first.
- module: "cron"
  case: 37
  keys: ["host"]
  reason: engine escapes a percent sign at which cron would end the command.
- module: "cron"
  case: 38
  keys: ["*.envs*", "host"]
  reason: engine keeps a variable below the job's comment; ansible-core overwrites it.
- module: "deb822_repository"
  case: 9
  keys: ["*.failed", "host", "plan"]
  fails: engine
  reason: engine refuses a source after which apt could not read its sources.
- module: "deb822_repository"
  case: 9
  keys: ["check.*"]
  reason: A plan does not fail yet, because an earlier task may remove the conflicting source.
- module: "iptables"
  case: 50
  keys: ["*.failed", "host"]
  fails: engine
  reason: engine refuses a rule with a policy; ansible-core ignores the rule and opens the whole chain.
- module: "known_hosts"
  case: 19
  keys: ["second.changed"]
  reason: Both keep the revocation, for which ansible-core reports a change on every run.
- module: "unarchive"
  case: 19
  keys: ["host"]
  reason: engine does not give files to a UID whose name the host lacks.
