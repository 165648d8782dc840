# A local Podman image and a local Flatpak repository.
- hosts: all
  gather_facts: false
  tasks:
    - name: Create the image app:1 and use it for pods
      shell: "{{ (lookup('file', '../../../differential/modules/containers.podman.podman_pod.yaml') | from_yaml).once }}"
      args: {chdir: /root}
    - name: Create the Flatpak remote own
      shell: "{{ (lookup('file', '../../../differential/modules/community.general.flatpak.yaml') | from_yaml).once }}"
      args: {chdir: /root}
    - name: Create a build context and a Flatpak remote file
      shell: |
        set -e
        mkdir /srv/build
        printf 'FROM localhost/app:1\nLABEL built=yes\n' >/srv/build/Containerfile
        printf '[Flatpak Repo]\nTitle=More\nUrl=file:///root/repo\n' >/root/more.flatpakrepo
