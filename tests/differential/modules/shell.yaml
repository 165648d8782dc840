check: false
before: |
  echo x >f; mkdir d
cases:
  - {_raw: "echo hi | tr h H"}
  - {cmd: "echo $HOME; exit 2"}
  - {cmd: "echo ${BASH_VERSION:+bash}", executable: /bin/bash}
  - {cmd: "echo x > made", chdir: /srv/m, creates: made}
  - {cmd: "rm f", chdir: /srv/m, removes: f}
  - {argv: [echo, "a  b", "$HOME;", 1]}
  - {cmd: "cat", stdin: "typed"}
  - {cmd: "echo a\necho b >&2\n"}
  - {cmd: "printf 'no newline'"}
  - {cmd: "printf 'a\\r\\nb\\r\\n'"}
  - {cmd: "printf '\\377\\376'"}
  - {_raw: "umask; id -un"}
