# A local pacman repository.
- hosts: all
  gather_facts: false
  tasks:
    - name: Create the repository
      shell: |
        set -e
        mkdir -p /srv/packages /var/lib/pacman
        cd /srv/packages
        printf 'pkgname = web\npkgver = 1-1\narch = any\nsize = 0\n' >.PKGINFO
        bsdtar -czf web-1-1-any.pkg.tar.gz .PKGINFO
        repo-add -q own.db.tar.gz web-1-1-any.pkg.tar.gz
        printf '[options]\nArchitecture = auto\nSigLevel = Never\n[own]\nServer = file:///srv/packages\n' >/etc/pacman.conf
        pacman -Sy
