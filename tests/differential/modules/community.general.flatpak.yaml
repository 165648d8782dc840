packages: [flatpak, rsync]
once: |
  cd /root; export FLATPAK_SYSTEM_CACHE_DIR=/root/cache
  for id in org.example.App org.example.Other; do
    mkdir -p $id/files/bin $id/export; printf '[Application]\nname=%s\nruntime=org.example.Base/x86_64/stable\nsdk=org.example.Base/x86_64/stable\ncommand=true\n' $id >$id/metadata; echo 1 >$id/files/x
    flatpak build-export --timestamp=2020-01-01T00:00:00Z repo $id stable
  done
  mkdir -p base/files base/usr; printf '[Runtime]\nname=org.example.Base\nruntime=org.example.Base/x86_64/stable\nsdk=org.example.Base/x86_64/stable\n' >base/metadata; flatpak build-export --runtime repo base stable
  flatpak build-update-repo repo
  for way in --system --user; do flatpak remote-add $way --no-gpg-verify own file:///root/repo; done
before: |
  for way in --system --user; do flatpak uninstall $way -y --noninteractive --all; done
look: |
  flatpak list --system --columns=application,branch,origin; echo; flatpak list --user --columns=application,branch,origin
without: [var/lib/flatpak, root/repo, root/cache, var/tmp]
cases:
  - {name: org.example.App, remote: own}
  - {name: [org.example.App, org.example.Other], remote: own, method: user, no_dependencies: true}
  - {name: org.example.App, remote: own, no_dependencies: true, executable: /usr/bin/flatpak}
  - {name: org.example.App, remote: own, _before: "flatpak install -y --noninteractive own org.example.App"}
  - {name: org.example.App, remote: own, state: latest, _before: "flatpak install -y --noninteractive own org.example.App"}
  - {name: org.example.App, remote: own, state: latest}
  - {name: org.example.App, state: absent, _before: "flatpak install -y --noninteractive own org.example.App"}
  - {name: org.example.App, state: absent, method: user, _before: "flatpak install -y --noninteractive own org.example.App"}
  - {name: org.example.App, state: absent}
  - {name: org.example.None, remote: own}
  - {name: org.example.App, remote: none}
