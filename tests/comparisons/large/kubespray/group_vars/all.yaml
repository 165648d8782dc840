kube_network_plugin: cni
kube_proxy_mode: iptables
resolvconf_mode: none
enable_nodelocaldns: false
kubelet_fail_swap_on: false
download_container: false
skip_kubeadm_images: true
etcd_version: 3.5.21
containerd_version: 1.7.27
containerd_runc_runtime: {name: runc, type: io.containerd.runc.v2, engine: "", root: "", base_runtime_spec: cri-base.json, options: {}}
