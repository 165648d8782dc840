cases:
  - {_raw: "tell.sh one two"}
  - {cmd: "tell.sh one", chdir: /srv/m}
  - {cmd: "tell.sh", creates: /etc/passwd}
  - {cmd: "tell.sh", removes: /etc/none}
  - {cmd: "tell.sh x", executable: "/bin/sh -e"}
  - {cmd: "none.sh"}
  - {cmd: "tell.sh", creates: /etc/none}
