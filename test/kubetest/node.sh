#!/usr/bin/env bash
# node.sh NUMBER ZONE runs one node for cluster.sh, which gives it a mount namespace of its own.
# The node has containerd, a kubelet, and volumes that cannot leave its zone. It enforces no
# resource limits, because the control groups are read-only.
set -euo pipefail
number=$1 zone=$2 name=node-$2
socket=/run/kubernetes/$name.sock
echo $$ >"/run/kubernetes/$name.pid"

mkdir -p "$DISK/$name"
mount --bind "$DISK/$name" /var/lib
for dir in /run/containerd /run/netns /var/log; do
	mount --mkdir -t tmpfs tmpfs $dir
done
mount --make-rshared /
cd /var/lib

# Each volume is used once. It is smaller than it claims.
for volume in "$name"-{1..12}; do
	mkfs.ext4 -q "$volume.disk" 4G >&2
	mount --mkdir -o loop "$volume.disk" "volumes/$volume"
	cat <<-END
		---
		apiVersion: v1
		kind: PersistentVolume
		metadata: {name: $volume}
		spec:
		  capacity: {storage: 1Ti}
		  accessModes: [ReadWriteOnce]
		  storageClassName: disks
		  local: {path: /var/lib/volumes/$volume}
		  nodeAffinity:
		    required:
		      nodeSelectorTerms:
		        - matchExpressions: [{key: topology.kubernetes.io/zone, operator: In, values: [$zone]}]
	END
done | kubectl apply -f -

# The range is small, so that pods soon get the addresses of earlier ones.
mkdir networks
cat >networks/pods.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{
  "type": "bridge", "bridge": "pods", "hairpinMode": true,
  "ipam": {"type": "host-local", "routes": [{"dst": "0.0.0.0/0"}], "ranges": [[{
    "subnet": "10.88.0.0/16", "gateway": "$KUBETEST_ADDRESS",
    "rangeStart": "10.88.$number.1", "rangeEnd": "10.88.$number.8"}]]}}]}
END

# With this flag, runc tolerates read-only control groups.
printf '#!/bin/sh\nexec runc --rootless=true "$@"\n' >runc
chmod +x runc
cat >containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
grpc.address = "$socket"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "pause:latest"
disable_cgroup = true
disable_apparmor = true
restrict_oom_score_adj = true
cni = {bin_dir = "/usr/lib/cni", conf_dir = "/var/lib/networks"}
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
options.BinaryName = "/var/lib/runc"
END
containerd --config containerd.toml &
until ctr --address "$socket" version; do sleep 0.5; done
for image in "$IMAGES"/*.tar; do
	ctr --address "$socket" --namespace k8s.io images import "$image"
done

cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix://$socket
port: $((10300 + number))
healthzPort: 0
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
clusterDNS: [$KUBETEST_ADDRESS]
clusterDomain: cluster.local
resolvConf: ""
volumePluginDir: /run/plugins
cgroupsPerQOS: false
enforceNodeAllocatable: []
makeIPTablesUtilChains: false
failSwapOn: false
oomScoreAdj: 0
featureGates: {KubeletInUserNamespace: true}
imageGCHighThresholdPercent: 100
evictionHard: {nodefs.available: 0%}
END
exec kubelet --config kubelet.yaml --kubeconfig "$KUBECONFIG" --hostname-override "$name" \
	--node-ip "$KUBETEST_ADDRESS" --node-labels "topology.kubernetes.io/zone=$zone"
