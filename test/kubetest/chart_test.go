package kubetest

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/docs"
	"github.com/underlay/underlay/test/testkit"
)

// TestChart follows the page "On Kubernetes" and the chart's notes, with their own commands, in a
// namespace that enforces the restricted security profile.
func TestChart(t *testing.T) {
	r := newRelease(t, 3)
	r.install()
	r.unnoticed("delete the leader's pod", r.deleteLeader)
	r.disturb("delete all pods", func() { r.Run("kubectl delete pods --all") })
	r.unnoticed("lose a volume", r.loseVolume)
	r.disturb("reinstall on the old volumes", r.reinstall)
	r.unnoticed("rolling upgrade", r.upgrade)
	r.unnoticed("wrong setting", r.wrongSetting)
	r.unnoticed("update while a node is drained", r.updateWithoutMargin)
	r.disturb("force such an update", r.forceUpdate)
	r.unnoticed("3 to 5", r.grow)
	r.unnoticed("5 to 3", func() { r.scale(3, r.page.Take("peers drain")) })
	r.unnoticed("3 to 5 on the old volumes", func() { r.scale(5, r.page.Take("peers add")) })
	r.disturb("cancel a scale-down", r.cancelScaleDown)
	r.unnoticed("5 to 3, undrained", func() { r.scale(3, change+"--force-conflicts --set peers=3") })
	r.backUpAndRestore()
	r.loseMajority()
	t.Logf("FIGURE %d acknowledged files, none lost", len(r.writer.files))
	for _, command := range r.page.Rest() {
		t.Errorf("the test does not run this command of the page: %s", command)
	}
}

func (r *release) install() {
	r.page.Skip("images.sh has built the image, and there is no registry", "docker build")
	r.Run("for node in /run/kubernetes/node-?.sock; do ctr -a $node -n k8s.io images tag " +
		builtImage + " " + registry + "/underlay:{1,2}; done")

	notes := docs.ParsePage(r.T, "NOTES.txt", r.Run("helm install underlay deploy/kubernetes"))
	r.Run(notes.Take("rollout status"))
	r.writer.token = r.Run(notes.Take("admin-token"))
	defer r.Background(notes.Take("port-forward"))()
	r.Await("curl -fsSL -u :"+r.writer.token+" http://127.0.0.1:9095/ui/", "underlay-2")
	r.Prints(notes.Take("underlay add"), "Hello")

	r.follow("underlay status")
	r.follow("for key in")
	r.Prints(r.page.Take("TOKEN=")+"\n"+r.page.Take("api/v0/add"), "Hello")
	r.Fails("curl -fsS "+apiURL+"/pins", "401")
	r.Fails("curl -fsS -X POST "+rpcURL+"/api/v0/id", "401")
	r.Run("for port in 8080 9094 9097 9098; do curl -fsS underlay-api.default.svc:$port/readyz; done")
	r.Prints(r.overview(`[.peers[].tags | .zone + " " + .node] | sort`),
		`["a node-a","b node-b","c node-c"]`)
	// The Secret's annotation makes a forced sync of Argo CD use the second form.
	for _, apply := range []string{"apply", "apply --server-side --force-conflicts"} {
		r.Fails("helm template underlay deploy/kubernetes -s templates/secret.yaml | kubectl "+apply+
			" -f -", "immutable")
	}
}

func (r *release) deleteLeader() {
	o := r.awaitWhole()
	leader, _ := o.Peer(o.Leader)
	r.Run("kubectl delete pod " + leader.Name)
}

func (r *release) loseVolume() {
	const id = "kubectl exec underlay-1 -- underlay id --quiet"
	before := r.Run(id)
	r.follow("pvc/data-underlay-1")
	r.Await("kubectl get pod underlay-1", "1/1")
	// A ready pod lets Kubernetes stop the next one.
	r.Prints("kubectl exec underlay-1 -- underlay health --json | "+
		"jq -c '.consensus | [.voter, .caution]'", "[true,null]")
	if r.Run(id) == before {
		r.T.Fatal("the peer has kept its volume")
	}
}

func (r *release) reinstall() {
	r.follow("helm uninstall")
	r.follow("helm install", "REGISTRY", registry)
}

func (r *release) upgrade() {
	r.follow("image.tag=2")
	r.Prints("kubectl get pods -o jsonpath='{.items[*].spec.containers[0].image}'",
		strings.TrimSpace(strings.Repeat(registry+"/underlay:2 ", 3)))
	r.Prints("kubectl logs underlay-0 | jq -rs '.[0].level'", "INFO")
	r.Prints("kubectl exec underlay-0 -- cat /var/lib/underlay/cluster/secret",
		r.Run("cat ~/underlay-secret"))
}

func (r *release) wrongSetting() {
	before := r.field("underlay-1", ".metadata.uid")
	r.Run(change + "--set settings.log.levle=debug")
	r.Await("kubectl logs --previous underlay-2", "log.levle: unknown setting")
	if r.field("underlay-1", ".metadata.uid}{.metadata.deletionTimestamp") != before {
		r.T.Fatal("the update went on after a broken pod")
	}
	r.Run(change + "--set settings.log.levle=null")
}

// updateWithoutMargin keeps the first pod down, because its volume cannot leave its zone. Neither
// an eviction nor an update may stop another peer meanwhile.
func (r *release) updateWithoutMargin() {
	first, second := r.field("underlay-0", ".spec.nodeName"), r.field("underlay-1", ".spec.nodeName")
	r.Run("kubectl drain " + first)
	r.Run(change + "--set swarm.enabled=true,swarm.domain=peers.test " +
		"--set ingress.enabled=true,ingress.hosts={gateway.test}")
	r.Await("kubectl get pod underlay-2", "Terminating")
	// This takes longer than the stop of a peer.
	r.Fails("kubectl drain --timeout 25s "+second, "disruption budget")
	r.Prints("kubectl exec underlay-2 -- sh -c 'echo ${UNDERLAY_IPFS:-old pod}'", "old pod")
	r.Run("kubectl uncordon " + first + " " + second)
	r.awaitWhole()

	r.Await("kubectl exec underlay-1 -- underlay id --json", "/dns/underlay-1.peers.test/tcp/4001")
	r.Await(`exec 3<>/dev/tcp/underlay-1-swarm.default.svc/4001
		printf '\x13/multistream/1.0.0\n' >&3
		head -c 20 <&3`, "multistream")
}

func (r *release) forceUpdate() {
	first := r.field("underlay-0", ".spec.nodeName")
	r.Run("kubectl drain " + first)
	// No cloud gives the balancers an address, for which Helm would wait in the later steps.
	r.Run(change + "--set swarm.enabled=false")
	r.Await("kubectl exec underlay-2 -- sh -c 'cat /proc/[0-9]*/cmdline'", "stopping")
	r.follow("kill 1")
	r.Await("kubectl exec underlay-2 -- sh -c 'echo ${UNDERLAY_IPFS:-new pod}'", "new pod")
	r.Run("kubectl uncordon " + first)
}

// scale runs a script that changes the number of peers.
func (r *release) scale(peers int, script string) {
	r.peers = peers
	r.Run(script)
}

func (r *release) grow() {
	before := r.awaitWhole().Room.Size
	r.scale(5, r.page.Take("peers=5"))
	if after := r.awaitWhole().Room.Size; after <= before {
		r.T.Errorf("got room for %d bytes, want more than %d", after, before)
	}
}

// cancelScaleDown removes two pods with kubectl, although they have all copies of a file and cannot
// hand it over. They must keep serving it. The file stays on them for the next step.
func (r *release) cancelScaleDown() {
	o := r.awaitWhole()
	r.Run("head -c 20M /dev/urandom >~/large")
	r.Run(fmt.Sprintf("curl -fsS -u :%s -F file=@$HOME/large "+
		"'%s/add?name=large&user-allocations=%s,%s'",
		r.writer.token, apiURL, o.Peers[3].ID, o.Peers[4].ID))
	r.Run(underlay + "balance --drain-rate 1KiB")
	r.Run("kubectl scale statefulset underlay --replicas 3")
	r.Fails("kubectl wait --for delete --timeout 30s pod/underlay-4", "timed out")
	r.Prints(r.overview("[.peers[] | .draining and .error == null]"),
		"[false,false,false,true,true]")
	r.Run(underlay + "cat large | cmp ~/large")
	r.Run("kubectl scale statefulset underlay --replicas 5")
	r.awaitWhole()
	r.Run(underlay + "balance --drain-rate 0")
}

// backUpAndRestore runs without the writer, because a backup is missing later writes.
func (r *release) backUpAndRestore() {
	store := testkit.StartMinIOAt(r.T, os.Getenv("KUBETEST_ADDRESS")+":9000")
	store.CreateLockedBucket(r.T, "backups")
	r.follow("underlay backup", "KEY", store.Key, "SECRET", store.Secret, "BUCKET", "backups",
		"https://s3.example.org", store.Endpoint)
	r.follow("helm uninstall")
	r.follow("kubectl delete pvc,secret")
	r.Prints("kubectl get pods,pvc,secrets -o name", "secret/bucket")
	r.follow("underlay restore")
	r.Fails(change+"--set existingSecret=", "a new secret would replace")
	r.awaitWhole()
	r.checkContent()
	r.Run(underlay + "cat large | cmp ~/large")
}

// loseMajority runs without the writer, because the survivor may be missing the latest changes.
func (r *release) loseMajority() {
	r.Run(underlay + "copies all")
	r.Await(r.overview(".may_lose.content"), "2")
	r.Run("kubectl delete pvc/data-underlay-{1,2} pod/underlay-{1,2}")
	r.Await("kubectl exec underlay-1 -- underlay health 2>&1 || true", "recover-majority")
	if err := r.writer.read(r.writer.files[0]); err != nil {
		r.T.Errorf("the gateway must serve without a majority: %v", err)
	}
	r.follow("recover-majority")
	r.awaitWhole()
	r.checkContent()
}
