#!/usr/bin/env bash
# cluster.sh COMMAND... starts Kubernetes, and runs the command with KUBECONFIG set. Try it with bash.
#
# The control plane, kube-proxy, CoreDNS and three nodes in three zones are the real programs. They
# run in new namespaces, without a route to the outside, and end with the command. The nodes have
# the images in bin/images. The logs are in /var/log. It needs root.
set -euo pipefail
here=$(realpath "$(dirname "$0")")
export PATH=$PATH:/usr/sbin

# The command, the control plane and the nodes share this address. Pods are in 10.88.0.0/16.
export KUBETEST_ADDRESS=10.88.0.1
export IMAGES=$here/../../bin/images
export KUBECONFIG=/run/kubernetes/admin.conf
zones=(a b c)

if [ $$ != 1 ]; then
	for tool in containerd coredns etcd helm iptables jq kubeadm kubelet minio runc /usr/lib/cni/bridge; do
		command -v $tool >/dev/null || {
			echo "$tool is not installed; see \"Kubernetes\" in CONTRIBUTING.md" >&2
			exit 1
		}
	done
	DISK=$(mktemp -d /var/tmp/underlay-kubernetes-XXXXXX)
	trap 'rm -rf "$DISK"' EXIT
	DISK=$DISK unshare --mount --net --uts --ipc --pid --mount-proc --kill-child "$0" "$@"
	exit
fi

# start PROGRAM ARGUMENT... runs a program in the background.
start() { "$@" &>"/var/log/$1.log" & }

# await COMMAND... repeats a command until it succeeds, for three minutes at most.
await() {
	local deadline=$((SECONDS + 180))
	until "$@" &>/var/log/await.log; do
		if ((SECONDS > deadline)); then
			tail -n 15 /var/log/*.log >&2
			echo "Kubernetes did not start; this command keeps failing: $*" >&2
			exit 1
		fi
		sleep 0.5
	done
}

# cover FILE TEXT gives a file other content, in this mount namespace only.
cover() {
	local copy
	copy=$(mktemp -p /run)
	echo "$2" >"$copy"
	mount --bind "$copy" "$1"
}

# isolate keeps Kubernetes from changing the machine's files, control groups and kernel settings.
isolate() {
	local dir
	for dir in /run /var/log /var/lib; do
		mount -t tmpfs -o mode=755 tmpfs $dir
	done
	for dir in $(findmnt --submounts --list --noheadings --output TARGET /sys/fs/cgroup); do
		mount -o remount,bind,ro "$dir"
	done
	mount --bind /proc/sys /proc/sys
	mount --bind /proc/sys/net /proc/sys/net
	mount -o remount,bind,ro /proc/sys
	# The kubelet would write these values.
	cover /proc/sys/vm/overcommit_memory 1
	cover /proc/sys/kernel/panic 10
	cover /proc/sys/kernel/panic_on_oops 1
}

make_network() {
	ip link set lo up
	ip link add pods address 02:00:00:00:00:01 type bridge
	ip address add $KUBETEST_ADDRESS/16 dev pods
	ip link set pods up
	ip route add 10.96.0.0/12 dev pods # the services
	sysctl -q net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-iptables=1
	# The file may be a link into /run, which is empty now.
	[ -e /etc/resolv.conf ] || install -D /dev/null "$(realpath -m /etc/resolv.conf)"
	cover /etc/resolv.conf "nameserver $KUBETEST_ADDRESS"$'\nsearch cluster.local'
}

start_control_plane() {
	local keys=/run/kubernetes/keys common
	common=(--cert-dir "$keys" --apiserver-advertise-address "$KUBETEST_ADDRESS"
		--kubernetes-version "$(kubeadm version -o short)")
	kubeadm init phase certs all "${common[@]}" >/dev/null
	kubeadm init phase kubeconfig super-admin --kubeconfig-dir /run/kubernetes "${common[@]}" >/dev/null
	mv /run/kubernetes/super-admin.conf $KUBECONFIG

	start etcd --data-dir /var/lib/etcd
	# The feature gate copies a node's zone to its pods. It is on by default since Kubernetes 1.35.
	start kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $KUBETEST_ADDRESS \
		--service-cluster-ip-range 10.96.0.0/12 --authorization-mode RBAC --client-ca-file $keys/ca.crt \
		--tls-cert-file $keys/apiserver.crt --tls-private-key-file $keys/apiserver.key \
		--service-account-issuer https://kubernetes.default.svc --service-account-key-file $keys/sa.pub \
		--service-account-signing-key-file $keys/sa.key --kubelet-preferred-address-types InternalIP \
		--feature-gates PodTopologyLabelsAdmission=true
	await kubectl get --raw /readyz
	start kube-controller-manager --kubeconfig $KUBECONFIG --leader-elect=false --root-ca-file $keys/ca.crt \
		--service-account-private-key-file $keys/sa.key --flex-volume-plugin-dir /run/plugins
	start kube-scheduler --kubeconfig $KUBECONFIG --leader-elect=false
}

start_services() {
	start kube-proxy --kubeconfig $KUBECONFIG --hostname-override "node-${zones[0]}" --conntrack-max-per-core 0 \
		--oom-score-adj 0
	# Answers may be 30 seconds old, as in a cluster that kubeadm has set up.
	cat >/run/Corefile <<-END
		. {
		  kubernetes cluster.local {
		    kubeconfig $KUBECONFIG $(kubectl config current-context)
		    ttl 30
		  }
		  cache 30
		}
	END
	start coredns -conf /run/Corefile
}

isolate
make_network
start_control_plane
kubectl apply -f - >/dev/null <<-END
	apiVersion: storage.k8s.io/v1
	kind: StorageClass
	metadata: {name: disks, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
	provisioner: kubernetes.io/no-provisioner
	volumeBindingMode: WaitForFirstConsumer
END
for i in "${!zones[@]}"; do
	unshare --mount "$here/node.sh" $((i + 1)) "${zones[i]}" &>"/var/log/node-${zones[i]}.log" &
done
await kubectl wait --for condition=Ready "${zones[@]/#/node/node-}"
start_services
await curl --insecure --fail --max-time 2 --noproxy '*' https://kubernetes.default.svc/readyz
# This shell stays the first process, and collects the ended processes of containers.
"$@"
exit
