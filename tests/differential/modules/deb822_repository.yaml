before: |
  rm -f /etc/apt/sources.list.d/* /etc/apt/keyrings/*
look: |
  head -50 /etc/apt/sources.list.d/*; ls -l /etc/apt/sources.list.d /etc/apt/keyrings | awk '{print $1,$3,$9}'; sha1sum /etc/apt/keyrings/*; true
without: [etc/apt]
cases:
  - {name: x, types: deb, uris: "http://example.com/a", suites: stable, components: main}
  - {name: x y, types: [deb, deb-src], uris: ["http://example.com/a", "http://example.com/b"], suites: [stable, testing], components: [main, contrib], architectures: [amd64], mode: "0600"}
  - {name: x, uris: "http://example.com/a", suites: ./, trusted: true, enabled: false, languages: [en], pdiffs: false}
  - {name: x, uris: "http://example.com/a", suites: stable, components: main, signed_by: /usr/share/keyrings/debian-archive-keyring.gpg}
  - {name: x, uris: "http://example.com/a", suites: stable, components: main, check_date: false, allow_insecure: true, by_hash: true, check_valid_until: false, date_max_future: 5, inrelease_path: x, targets: [a]}
  - {name: x, state: absent}
  - {name: x, state: absent, _before: "touch /etc/apt/sources.list.d/x.sources; mkdir -p /etc/apt/keyrings; touch /etc/apt/keyrings/x.asc"}
  - {name: x, uris: "http://example.com/a", suites: stable, components: main, allow_weak: true, allow_downgrade_to_insecure: true, signed_by: /root/files/key.asc}
  - {name: x, uris: "http://example.com/a", suites: stable, components: main, _task: {become: true, become_user: carol}}
  - {name: x, uris: "http://example.com/a", suites: stable, components: main, signed_by: /b.gpg, _before: "echo 'deb [signed-by=/a.gpg] http://example.com/a stable main' >/etc/apt/sources.list.d/a.list"}
