before: |
  rm -f /etc/apt/sources.list.d/*; echo 'deb http://example.com/a stable main' >/etc/apt/sources.list.d/a.list; echo '# empty' >/etc/apt/sources.list
look: |
  head -50 /etc/apt/sources.list /etc/apt/sources.list.d/*; ls -l /etc/apt/sources.list.d | awk '{print $1,$3,$9}'
without: [etc/apt]
cases:
  - {repo: "deb http://example.com/b stable main", update_cache: false}
  - {repo: "deb http://example.com/b stable main contrib", update_cache: false, filename: b, mode: "0600"}
  - {repo: "deb http://example.com/a stable main", update_cache: false}
  - {repo: "deb http://example.com/a stable main", update_cache: false, state: absent}
  - {repo: "deb http://example.com/none stable main", update_cache: false, state: absent}
  - {repo: "deb [arch=amd64 signed-by=/x.gpg] https://example.com/c/d stable main", update_cache: false}
  - {repo: "deb-src http://example.com/b stable main", update_cache: false}
  - {repo: "http://example.com/b stable main", update_cache: false}
  - {repo: "nonsense", update_cache: false}
  - {repo: "deb http://127.0.0.1:9/b stable main", update_cache: true, update_cache_retries: 1}
  - {repo: "deb http://example.com/flat ./", update_cache: false}
  - {repo: "deb http://127.0.0.1:9/b stable main", update_cache_retries: 1, update_cache_retry_max_delay: 1, validate_certs: false, install_python_apt: false}
  - {repo: "ppa:someone/none", update_cache: false, codename: jammy}
  - {repo: "deb http://example.com/b stable main", update_cache: false, _task: {become: true, become_user: carol}}
  - {repo: "deb http://example.com/a stable main", update_cache: false, state: absent, _before: "sed -i 's/deb /deb [arch=amd64] /' /etc/apt/sources.list.d/a.list"}
