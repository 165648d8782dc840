before: |
  mkdir d; printf '[old]\nasync = 1\nbaseurl = http://old\nname = Old\n\n' >d/old.repo; printf '[a]\nname = A\nbaseurl = http://a\n\n[b]\nname = B\nbaseurl = http://b\n\n' >d/two.repo
look: |
  for f in d/*; do ls -l $f | awk '{print $1, $3, $4, $9}'; cat $f; done
cases:
  - {name: new, description: New, baseurl: "http://x/$basearch/", reposdir: /srv/m/d}
  - {name: new, description: New, baseurl: ["http://x/", "http://y/"], gpgcheck: true, gpgkey: [a, b], enabled: false, reposdir: /srv/m/d}
  - {name: new, description: New, mirrorlist: "http://m", file: other, mode: "0600", reposdir: /srv/m/d}
  - {name: new, description: New, metalink: "http://m", exclude: [a, "b*"], includepkgs: c, priority: 5, cost: 9, reposdir: /srv/m/d}
  - {name: new, description: New, baseurl: "http://x", username: me, password: hidden, sslverify: false, proxy: "http://p", timeout: 4, reposdir: /srv/m/d}
  - {name: old, description: Old, baseurl: "http://old", reposdir: /srv/m/d}
  - {name: old, description: Older, baseurl: "http://older", reposdir: /srv/m/d}
  - {name: a, file: two, state: absent, reposdir: /srv/m/d}
  - {name: old, state: absent, reposdir: /srv/m/d}
  - {name: none, state: absent, reposdir: /srv/m/d}
  - {name: new, description: New, reposdir: /srv/m/d}
  - {name: new, baseurl: "http://x", reposdir: /srv/m/d}
  - {name: new, description: New, baseurl: "http://x", reposdir: /srv/m/none}
  - {name: new, description: New, baseurl: "http://x", failovermethod: nonsense, reposdir: /srv/m/d, _wrong: true}
  - {name: new, description: New, baseurl: "http://x", repo_gpgcheck: true, bandwidth: "9", countme: true, deltarpm_percentage: "6", enablegroups: false, include: "http://i", ip_resolve: "4", reposdir: /srv/m/d}
  - {name: new, description: New, baseurl: "http://x", metadata_expire: 6h, module_hotfixes: true, proxy: "http://p", proxy_username: u, proxy_password: p, retries: "3", s3_enabled: true, reposdir: /srv/m/d}
  - {name: new, description: New, baseurl: "http://x", skip_if_unavailable: true, sslcacert: /a, sslclientcert: /b, sslclientkey: /c, throttle: 9k, attributes: "+A", reposdir: /srv/m/d}
  - {name: new, description: New, baseurl: "http://x", reposdir: /srv/m/d, _task: {become: true, become_user: carol}}
  - {name: new, description: New, baseurl: "http://x", gpgcakey: k, async: false, deltarpm_metadata_percentage: "5", http_caching: packages, keepalive: true, keepcache: "1", metadata_expire_filter: never, mirrorlist_expire: "7", protect: true, ssl_check_cert_permissions: false, ui_repoid_vars: a b, reposdir: /srv/m/d}
