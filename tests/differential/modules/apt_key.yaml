once: |
  export GNUPGHOME=/root/gpg; mkdir -p -m 700 $GNUPGHOME
  [ -s /root/files/key.asc ]
before: |
  rm -f /etc/apt/trusted.gpg /etc/apt/trusted.gpg.d/x.gpg*
look: |
  apt-key list 2>/dev/null | grep -A1 -B1 example; ls /etc/apt/trusted.gpg.d; true
without: [etc/apt]
cases:
  - {file: /root/files/key.asc}
  - {file: /root/files/key.asc, keyring: /etc/apt/trusted.gpg.d/x.gpg}
  - {file: /root/files/key.asc, id: nonsense}
  - {file: /root/none}
  - {id: DEADBEEF, state: absent}
