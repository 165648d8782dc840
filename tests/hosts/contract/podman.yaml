# Podman and Flatpak. Test hosts lack the system calls that Podman needs to start containers, so they are only created.
- hosts: all
  gather_facts: false
  tasks:
    - name: Build an image
      podman_image: {name: built, path: /srv/build}
    - name: Create a pod
      podman_pod: {name: shop, state: created}
    - name: Create a container
      podman_container: {name: web, image: 'app:1', state: created}
    - name: Inspect an image
      podman_image_info: {name: app}
    - name: Inspect the container
      podman_container_info: {name: [web]}
    - name: Install a Flatpak application
      flatpak: {name: org.example.App, remote: own}
    - name: Add a Flatpak remote
      flatpak_remote: {name: more, flatpakrepo_url: /root/more.flatpakrepo}
