# Modules that no contract playbook uses, and why they cannot run on a test host.
# Test hosts are Debian 12 containers without internet access.

apk: Debian 12 has no apk-tools package
cloudflare_dns: needs a Cloudflare account; the API URL is not configurable
consul_kv: Debian 12 has no Consul package
docker_compose_v2: Debian 12 has no Compose plugin; `clusters::engines` tests it with conda-forge's
ec2_metadata_facts: needs the metadata service of an EC2 instance; its address is not configurable
helm: needs a Kubernetes cluster, and Debian 12 has no Helm package; `clusters::helm` tests it with conda-forge's
helm_repository: Debian 12 has no Helm package
homebrew: Debian 12 has no Homebrew package, and Homebrew downloads its formulae from the internet
homebrew_cask: needs macOS
homebrew_tap: Debian 12 has no Homebrew package
k8s_cluster_info: needs a Kubernetes cluster; the mock API server does not serve /version, /api or /apis
launchd: needs macOS
mongodb_user: Debian 12 has no MongoDB package
osx_defaults: needs macOS
rhsm_repository: needs Red Hat's subscription-manager and a subscription
snap: snapd downloads its base snaps from the Snap Store
