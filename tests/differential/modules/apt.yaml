once: |
  sh repository.sh
before: |
  DEBIAN_FRONTEND=noninteractive apt-get -yq purge one two three broken; apt-mark unhold one; apt-get -q update
look: |
  dpkg-query -W -f '${Package} ${Version} ${Status}\n' one two three broken | sort; apt-mark showauto | grep -x -e one -e two; apt-mark showhold; ls /etc/one.conf; true
without: [var/lib/dpkg, var/lib/apt, var/cache]
cases:
  - {name: one}
  - {name: [one, two], state: present}
  - {name: two}
  - {name: one=1.0}
  - {name: one=1.*}
  - {name: one=3.0}
  - {name: "one>=2.0"}
  - {name: one, state: latest, _before: apt-get -yq install one=1.0}
  - {name: one, state: present, _before: apt-get -yq install one=1.0}
  - {name: one=1.0, _before: apt-get -yq install one=2.0}
  - {name: one=1.0, allow_downgrade: true, _before: apt-get -yq install one=2.0}
  - {name: one, state: absent, _before: apt-get -yq install one}
  - {name: one, state: absent, purge: true, _before: apt-get -yq install one}
  - {name: one, state: absent, purge: true, _before: "apt-get -yq install one; apt-get -yq remove one"}
  - {name: two, state: absent, autoremove: true, _before: apt-get -yq install two}
  - {autoremove: true, _before: "apt-get -yq install two; apt-get -yq remove two"}
  - {name: none}
  - {name: none, state: absent}
  - {name: broken}
  - {deb: /root/repo/three_1.0_all.deb}
  - {deb: /root/repo/two_1.0_all.deb}
  - {deb: /root/repo/none.deb}
  - {name: /root/repo/three_1.0_all.deb}
  - {update_cache: true}
  - {update_cache: true, cache_valid_time: 3600}
  - {name: one, update_cache: true}
  - {upgrade: dist, _before: apt-get -yq install one=1.0}
  - {upgrade: safe, _before: apt-get -yq install one=1.0}
  - {name: "*", state: latest, only_upgrade: true, _before: apt-get -yq install one=1.0}
  - {name: one, only_upgrade: true, state: latest}
  - {name: one, install_recommends: false, default_release: tests}
  - {name: one, state: build-dep}
  - {name: one, state: fixed}
  - {name: one, state: latest, _before: "apt-get -yq install one=1.0; apt-mark hold one"}
  - {autoclean: true}
  - {clean: true}
  - {name: one, deb: x, _wrong: true}
  - {pkg: "one,three"}
  - {name: one, dpkg_options: "force-confdef"}
  - {name: one, force: true, _before: apt-get -yq install one=2.0}
  - {name: one=1.0, force: true, _before: apt-get -yq install one=2.0}
  - {name: one, force_apt_get: true, lock_timeout: 5, auto_install_module_deps: false, allow_unauthenticated: true}
  - {name: one, state: absent, _before: "apt-get -yq install one=1.0; apt-mark hold one"}
  - {name: one, state: latest, allow_change_held_packages: true, _before: "apt-get -yq install one=1.0; apt-mark hold one"}
  - {name: three, state: absent, autoremove: true, fail_on_autoremove: true, _before: "apt-get -yq install two three; apt-get -yq remove two"}
  - {name: three, fail_on_autoremove: true}
  - {name: served, policy_rc_d: 101, _before: apt-get -yq purge served, _look: "cat /run/policy; cat /usr/sbin/policy-rc.d; apt-get -yq purge served >/dev/null"}
  - {update_cache: true, update_cache_retries: 1, update_cache_retry_max_delay: 1, _before: "echo 'deb http://127.0.0.1:9/x ./' >/etc/apt/sources.list.d/bad.list", _look: rm /etc/apt/sources.list.d/bad.list}
  - {name: one, _task: {become: true, become_user: carol}}
  - {name: one=2.0, state: absent, _before: apt-get -yq install one=1.0}
  - {name: one=1.*, state: absent, _before: apt-get -yq install one=1.0}
  - {name: one=*.0, _before: apt-get -yq install one=1.0}
