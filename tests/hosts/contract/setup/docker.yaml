# Local images and a read-only registry.
- hosts: all
  gather_facts: false
  tasks:
    - name: Create images and a build context
      shell: |
        set -e
        mkdir -p /srv/box/bin /srv/build
        cp /bin/busybox /srv/box/bin/sleep
        for name in box:1 old:1; do tar -C /srv/box -c . | docker import -c 'CMD ["sleep", "1000"]' -c "LABEL name=$name" - $name; done
        printf 'FROM box:1\nLABEL built=yes\n' >/srv/build/Dockerfile
        docker volume create --label prune unused
    - name: Serve the image pulled:1 as static files, the way a registry does
      shell: |
        set -e
        mkdir -p /srv/registry/v2/pulled/blobs /srv/registry/v2/pulled/manifests
        cd /srv/registry/v2
        echo '{}' >index.html
        # Stores a file as a blob and prints its descriptor.
        blob() {
          digest=sha256:$(sha256sum <"$2" | cut -d' ' -f1)
          cp "$2" "pulled/blobs/$digest"
          printf '{"mediaType": "application/vnd.docker.%s", "size": %s, "digest": "%s"}' "$1" "$(stat -c %s "$2")" "$digest"
        }
        tar -c -T /dev/null -f layer
        printf '{"architecture": "%s", "os": "linux", "config": {}, "rootfs": {"type": "layers", "diff_ids": ["sha256:%s"]}}' \
          "$(dpkg --print-architecture)" "$(sha256sum <layer | cut -d' ' -f1)" >config
        gzip layer
        type=application/vnd.docker.distribution.manifest.v2+json
        printf '{"schemaVersion": 2, "mediaType": "%s", "config": %s, "layers": [%s]}' \
          $type "$(blob container.image.v1+json config)" "$(blob image.rootfs.diff.tar.gzip layer.gz)" >pulled/manifests/1
        cp pulled/manifests/1 "pulled/manifests/sha256:$(sha256sum <pulled/manifests/1 | cut -d' ' -f1)"
        echo "server { listen 127.0.0.1:5005; root /srv/registry; default_type $type; }" >/etc/nginx/conf.d/registry.conf
        systemctl restart nginx
