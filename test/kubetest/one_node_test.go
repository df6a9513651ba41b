package kubetest

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/underlay/underlay/test/docs"
)

const (
	// spreadAlerts counts the overview's warnings about nodes and zones.
	spreadAlerts = `[.alerts[]? | select(.kind == "spread")] | length`
	// assignedUser runs the pods as OpenShift does, with a user that the image does not know.
	assignedUser = ` --set-json 'podSecurityContext={"runAsUser": 1000650000, "runAsGroup": 0,
		"fsGroup": 1000650000}'`
)

// TestOneNode runs all peers on one tainted node, with a short grace period.
func TestOneNode(t *testing.T) {
	r := newRelease(t, 4)
	r.Run("kubectl taint node node-b storage:NoSchedule")
	defer r.Run("kubectl taint node node-b storage-")
	r.Run(`helm install underlay deploy/kubernetes --wait \
		--set peers=4,terminationGracePeriodSeconds=45 \
		--set-json 'nodeSelector={"kubernetes.io/hostname": "node-b"}' \
		--set-json 'tolerations=[{"key": "storage", "operator": "Exists"}]'`)
	r.connect()
	r.unnoticed("update on one node, to another user", func() { r.Run(change + assignedUser) })
	r.Prints("kubectl exec underlay-0 -- id -u", "1000650000")
	r.volunteer()
	r.outlastGracePeriod()
	r.Prints(r.overview(spreadAlerts), "1")
	r.T.Log(r.Run(underlay + "status | grep node-b"))
}

// volunteer installs a single peer that mirrors one of the cluster's files, and updates it.
func (r *release) volunteer() {
	cid := r.writer.files[0].cid
	notes := docs.ParsePage(r.T, "NOTES.txt", r.Run("helm install v deploy/kubernetes --wait "+
		"--set peers=1,settings.mirror.source="+cid+",settings.fetch.gateways={"+gatewayURL+"}"+
		assignedUser))
	r.Await(notes.Take("mirrors ls"), "complete")
	r.Run(`helm upgrade v deploy/kubernetes --reset-then-reuse-values --set settings.fetch=null
		kubectl rollout status statefulset/v-underlay`)
	r.Await("curl -fsS -m 5 v-underlay-gateway.default.svc:8080/ipfs/"+cid+" | sha256sum",
		fmt.Sprintf("%x", sha256.Sum256(r.writer.files[0].content())))
}

// outlastGracePeriod removes a pod that cannot hand over the only copy of a file in time. Meanwhile
// the API begins to reject the pod's token, which must not cancel the drain.
func (r *release) outlastGracePeriod() {
	id := r.awaitWhole().Peers[3].ID
	last := r.overview(".peers[3] | [.draining, .error == null]")
	r.Run(fmt.Sprintf("head -c 20M /dev/urandom >~/large; curl -fsS -u :%s -F file=@$HOME/large "+
		"'%s/add?name=large&replication-min=1&replication-max=1&user-allocations=%s'",
		r.writer.token, apiURL, id))
	r.Run(underlay + "balance --drain-rate 1KiB")
	r.Run(change + "--set peers=3")
	r.Await(last, "[true,true]")
	r.Run("kubectl delete serviceaccount underlay")
	r.Run("kubectl wait --for delete --timeout 5m pod/underlay-3")
	r.Prints(last, "[true,false]")
	r.Prints("kubectl get pvc data-underlay-3 -o jsonpath={.status.phase}", "Bound")

	r.Run(change + "--set peers=4")
	r.Await(last, "[true,true]")
	r.Await(underlay+"cat large | cmp ~/large", "")
	r.Run(underlay + "pin rm large")
	r.Run(underlay + "peers drain --cancel " + id)
	r.awaitWhole()
	r.checkContent()
}
