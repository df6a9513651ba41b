package kubetest

import "testing"

// builtImage is the name that buildah gives the image.
const builtImage = "localhost/underlay:latest"

// TestImage runs one peer directly under containerd, with the image's own user, command and
// variables. Everything but its volume is read-only.
func TestImage(t *testing.T) {
	s := newShell(t)
	// The client needs the files of the node.
	const (
		onNode = "nsenter --mount --target $(cat /run/kubernetes/node-a.pid) "
		ctr    = onNode + "ctr --address /run/kubernetes/node-a.sock --namespace k8s.io "
		inside = ctr + "tasks exec --exec-id $RANDOM single "
	)
	s.Run(onNode + "install -d -o 999 -g 999 /var/lib/single")
	defer s.Background(ctr + `run --rm --read-only --net-host --runc-binary /var/lib/runc \
		--cgroup "" --cpu-shares 0 \
		--mount type=bind,src=/var/lib/single,dst=/var/lib/underlay,options=rbind:rw \
		` + builtImage + ` single &>~/log && echo exit code 0 >>~/log`)()
	s.Await("cat ~/log", "the cluster has a leader")
	s.Await(inside+"underlay health", "takes part")
	s.Prints(inside+"id", "uid=999(underlay) gid=999(underlay) groups=999(underlay)")
	s.Fails(inside+"touch /tmp/file", "Read-only file system")

	// The peer keeps this request in a temporary file.
	s.Run(`head -c 48M /dev/urandom >~/file
		files=http://127.0.0.1:9095/api/v0/files
		curl -sS --fail-with-body -F file=@$HOME/file "$files/write?arg=/file&create=true"
		cid=$(curl -fsS -X POST "$files/stat?arg=/file" | jq -r .Hash)
		curl -fsS http://$KUBETEST_ADDRESS:8080/ipfs/$cid | cmp ~/file`)

	s.Run(ctr + "tasks kill single")
	s.Await("cat ~/log", "exit code 0")
}
