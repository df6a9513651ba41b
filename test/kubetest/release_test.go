package kubetest

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/docs"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/shelltest"
)

const (
	underlay = "kubectl exec underlay-0 -- underlay "
	change   = "helm upgrade underlay deploy/kubernetes --reset-then-reuse-values "
	registry = "registry.test"
)

// release is an installation of the chart, with the page that its operator follows.
type release struct {
	shelltest.Shell
	page   *docs.Page
	writer *writer
	peers  int // the number that the cluster should have now
}

// newRelease prepares the default namespace for an installation, and empties it after the test.
func newRelease(t *testing.T, peers int) *release {
	r := &release{Shell: newShell(t), page: docs.ReadPage(t, "docs/operate/kubernetes.md"),
		writer: &writer{t: t}, peers: peers}
	r.Run("kubectl label namespace default pod-security.kubernetes.io/enforce=restricted")
	t.Cleanup(func() {
		r.explainFailure()
		// With their service account, the pods see at once that they may stop.
		r.Run(`kubectl delete statefulsets --all
			kubectl delete pods --all --now
			helm list --short | xargs -r helm uninstall
			kubectl delete pvc,secrets --all
			kubectl uncordon -l kubernetes.io/hostname`)
	})
	return r
}

// connect gives the writer the token of a new installation, and waits for its peers.
func (r *release) connect() {
	r.T.Helper()
	r.writer.token = r.Run(r.page.Take("TOKEN=") + "; echo $TOKEN")
	r.awaitWhole()
}

// follow runs the page's first block that contains a text. The pairs of old and new texts fill in
// its placeholders.
func (r *release) follow(text string, oldNew ...string) string {
	r.T.Helper()
	return r.Run(strings.NewReplacer(oldNew...).Replace(r.page.Take(text)))
}

// disturb runs an action under the writer, and then checks all content. It returns the errors of
// the failed requests.
func (r *release) disturb(name string, action func()) []error {
	r.T.Helper()
	began := time.Now()
	requests, failures := r.writer.during(func() {
		action()
		r.awaitWhole()
	})
	r.T.Logf("FIGURE %s: %s, %d of %d requests failed", name, time.Since(began).Round(time.Second),
		len(failures), requests)
	r.checkContent()
	return failures
}

// unnoticed is disturb for an action during which no request may fail.
func (r *release) unnoticed(name string, action func()) {
	r.T.Helper()
	if failures := r.disturb(name, action); len(failures) > 0 {
		r.T.Errorf("%s: %v", name, errors.Join(failures[:min(5, len(failures))]...))
	}
}

// checkContent reads every acknowledged file, and checks that it is pinned. It collects the garbage
// first, so that no cache hides a lost copy.
func (r *release) checkContent() {
	r.T.Helper()
	r.Run(underlay + "gc --quiet")
	pins := r.Run(underlay + "pin ls --quiet")
	for _, f := range r.writer.files {
		if err := r.writer.read(f); err != nil {
			r.T.Fatalf("file %d: %v", f.number, err)
		}
		if !strings.Contains(pins, f.cid) {
			r.T.Fatalf("file %d, %s, is not pinned", f.number, f.cid)
		}
	}
}

// awaitWhole waits until all pods are ready, all are voters of one cluster with a leader, and no
// copy is missing.
func (r *release) awaitWhole() (o api.Overview) {
	r.T.Helper()
	r.Await(`kubectl get statefulset underlay -o json | jq -c '[.metadata.generation -
		.status.observedGeneration, (.status | .replicas, .readyReplicas, .updatedReplicas)]'`,
		fmt.Sprintf("[0,%d,%[1]d,%[1]d]", r.peers))
	// After an installation, DNS may still have the address of an earlier service, or none.
	r.Await("curl -fsS -m 5 "+gatewayURL+"/readyz", "ok")
	itest.Eventually(r.T, shelltest.Timeout, func() error {
		answer, err := r.Try(r.overview("."))
		if err != nil {
			return err
		}
		o = api.Overview{}
		if err := json.Unmarshal([]byte(answer), &o); err != nil {
			return err
		}
		isWhole := len(o.Peers) == r.peers && o.Leader != "" && o.Copies != nil &&
			*o.Copies == api.Copies{}
		for _, p := range o.Peers {
			isWhole = isWhole && p.Answers() && p.Consensus.Voter && !p.Draining
		}
		if !isWhole {
			return fmt.Errorf("want %d healthy peers, got %s", r.peers, answer)
		}
		return nil
	})
	return o
}

// overview returns a script that prints the cluster's overview through a filter of jq.
func (r *release) overview(filter string) string {
	return fmt.Sprintf("curl -fsS -m 20 -u :%s %s/overview | jq -c '%s'",
		r.writer.token, apiURL, filter)
}

// field returns a field of a pod, such as .spec.nodeName.
func (r *release) field(pod, path string) string {
	r.T.Helper()
	return r.Run("kubectl get pod " + pod + " -o jsonpath='{" + path + "}'")
}

// explainFailure logs the state of the pods if the test has failed.
func (r *release) explainFailure() {
	if !r.T.Failed() {
		return
	}
	for _, script := range []string{"kubectl get pods -o wide", underlay + "status",
		"kubectl events --types Warning | tail -n 30",
		"kubectl logs --prefix --tail 30 -l app.kubernetes.io/name=underlay"} {
		out, err := r.Try(script)
		r.T.Log(out, err)
	}
}

// newShell skips the test outside cluster.sh, where kubectl might reach somebody's real cluster.
func newShell(t *testing.T) shelltest.Shell {
	t.Helper()
	if os.Getenv("KUBETEST_ADDRESS") == "" {
		t.Skip("this test needs its own Kubernetes: run make test-kubernetes")
	}
	return shelltest.New(t, "../..")
}
