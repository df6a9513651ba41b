package itest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"text/tabwriter"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// budget bounds the cost of an operation.
type budget struct {
	name string
	most cost
	// do performs the operation through a peer. n differs in each call.
	do func(w *costWork, p *Peer, n int) error
	// batch is the number of operations in one sample. Cheap ones need several.
	batch int
}

// budgets returns the table of all budgets. Those of operations hold for three peers together and
// one client, on average over the peers that the client may choose. The first row is for one peer
// and one second.
//
// Lower a budget when its operation becomes cheaper. A message is one write to a stream, so a round
// trip has at least two.
func budgets() []budget {
	return []budget{
		// The costs are syncs, messages, database reads, database writes, allocations, bytes written.
		{"idle", cost{0, 11, 9, 0, 1550, 3500}, nil, 0},
		{"pin", cost{3, 10, 20, 6, 1800, 4800}, (*costWork).pin, 1},
		{"add", cost{6, 12.5, 29, 10, 3000, 28000}, (*costWork).add, 1},
		{"dag put and pin rm", cost{9, 22, 54, 16, 4400, 11000}, (*costWork).putAndUnpin, 1},
		{"S3 PUT", cost{6, 12.5, 43, 9, 2900, 31000}, (*costWork).put, 1},
		// A second holder syncs the content before the commit, and the old pin is removed.
		{"S3 overwrite", cost{6, 23, 64, 15, 4300, 33500}, (*costWork).overwrite, 1},
		{"S3 GET", cost{0, 3.3, 2.5, 0, 850, 6000}, (*costWork).get, 5},
		// Each peer also saves the new root, at most twice a second. Quick writes share that cost.
		{"files write", cost{9, 17, 76, 12, 5500, 36000}, (*costWork).writeFile, 1},
		{"files mkdir", cost{9, 15, 51, 9, 4100, 15000}, (*costWork).mkdir, 1},
		{"new key and name", cost{9, 41, 62, 9, 7000, 28000}, (*costWork).publishFirst, 1},
		{"publication", cost{6, 25, 38, 6, 6200, 21000}, (*costWork).publish, 1},
		{"cached gateway request", cost{0, 0.2, 0.5, 0, 60, 5600}, (*costWork).visit, 50},
	}
}

const (
	// costPins is the size of the pinset, so that costs which grow with it show.
	costPins = 3000
	// costKeys is the number of keys, for the same reason.
	costKeys = 50
	// costBytes is the size of each file and object.
	costBytes = 4 << 10
)

// TestCosts counts the work of small operations and of an idle peer. It has no time limits.
func TestCosts(t *testing.T) {
	t.Parallel()
	w := startCostWork(t)
	rows := budgets()
	m := &costMeter{Cluster: w.Cluster}
	measured := []cost{m.idle()}

	// Raft's periodic messages look like those of an operation, so they are made rare. No leader is
	// deposed either on a busy machine.
	w.KillAll(w.Peers...)
	for _, p := range w.Peers {
		p.env = append(p.env, "UNDERLAY_CLUSTER_HEARTBEAT=10s")
	}
	w.RestartReady(w.Peers...)
	m.calibrate(measured[0])
	n := 0
	for _, row := range rows[1:] {
		measured = append(measured, m.operation(row, func(p *Peer) {
			n++
			w.must(nil, row.do(w, p, n))
		}))
	}

	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(table, "count/budget\t%s\t\n", strings.Join(costNames(), "\t"))
	for i, row := range rows {
		fmt.Fprintf(table, "%s\t", row.name)
		for kind, count := range measured[i] {
			fmt.Fprintf(table, "%.1f/%g\t", count, row.most[kind])
			if count > row.most[kind] {
				t.Errorf("%s: %.1f %s, but the budget is %g", row.name, count, costNames()[kind],
					row.most[kind])
			}
		}
		fmt.Fprintln(table)
	}
	w.must(nil, table.Flush())
	t.Log("\n" + text.String())
	w.checkLargeWrites(m)
}

// costWork is a filled cluster with the operations of the budgets.
type costWork struct {
	*Cluster
	key  api.S3Key
	page string // a CID that every peer holds
}

func startCostWork(t *testing.T) *costWork {
	t.Helper()
	w := &costWork{Cluster: newCluster(t)}
	for _, p := range w.prepareThree() {
		addr := freeAddress(t)
		p.S3 = "http://" + addr
		p.env = []string{"UNDERLAY_S3_LISTEN=" + addr, "UNDERLAY_API_ADMIN_TOKEN=" + adminToken}
	}
	t.Cleanup(w.close)
	w.RestartReady(w.Peers...)
	w.As(adminToken)
	p, n := w.Peers[0], 0
	w.must(nil, p.PinMany(func() (string, bool) {
		n++
		return fmt.Sprintf(`{"op":"pin","cid":%q}`, InlineCID(fmt.Sprint("filler ", n))), n <= costPins
	}))
	p.postFor(t, "/access/s3keys", `{"kind": "on-ipfs"}`, &w.key)
	w.must(nil, w.s3(p, "PUT /costs", nil))
	w.must(nil, w.put(p, 0))
	w.must(p.RPC("key/gen", "costs"))
	for i := range costKeys {
		w.must(p.RPC("key/gen", fmt.Sprint("filler-", i)))
	}
	w.page = p.mustAdd(t, testkit.Noise(0, costBytes), "cid-version=1")
	return w
}

func (w *costWork) pin(p *Peer, n int) error {
	_, err := p.Do(http.MethodPost, "/pins/"+InlineCID(fmt.Sprint("pin ", n)))
	return err
}

func (w *costWork) add(p *Peer, n int) error {
	_, err := p.Add(testkit.Noise(uint64(n), costBytes), "")
	return err
}

func (w *costWork) putAndUnpin(p *Peer, n int) error {
	node, err := p.putDAG("pin=true", fmt.Sprintf(`{"number": %d}`, n))
	if err != nil {
		return err
	}
	_, err = p.RPC("pin/rm", node)
	return err
}

func (w *costWork) put(p *Peer, n int) error {
	return w.s3(p, fmt.Sprint("PUT /costs/", n), testkit.Noise(uint64(n), costBytes))
}

func (w *costWork) overwrite(p *Peer, n int) error {
	return w.s3(p, "PUT /costs/0", testkit.Noise(uint64(n), costBytes))
}

func (w *costWork) get(p *Peer, _ int) error { return w.s3(p, "GET /costs/0", nil) }

func (w *costWork) s3(p *Peer, request string, body []byte) error {
	answer, err := p.signedS3(w.key, request, body)
	if err == nil && answer.status != http.StatusOK {
		err = fmt.Errorf("%s: %w", request, &StatusError{answer.status, answer.body})
	}
	return err
}

// writeFile replaces one file, so that its directory does not grow.
func (w *costWork) writeFile(p *Peer, n int) error {
	return p.WriteFile("/costs", testkit.Noise(uint64(n), costBytes))
}

func (w *costWork) mkdir(p *Peer, n int) error {
	_, err := p.RPC("files/mkdir", fmt.Sprint("/folder-", n))
	return err
}

func (w *costWork) publishFirst(p *Peer, n int) error {
	key := fmt.Sprint("key-", n)
	if _, err := p.RPC("key/gen", key); err != nil {
		return err
	}
	return w.publishWith(p, key, n)
}

func (w *costWork) publish(p *Peer, n int) error { return w.publishWith(p, "costs", n) }

func (w *costWork) publishWith(p *Peer, key string, n int) error {
	_, err := p.RPC("name/publish", "/ipfs/"+InlineCID(fmt.Sprint("version ", n)), "key="+key,
		"resolve=false", "allow-offline=true")
	return err
}

func (w *costWork) visit(p *Peer, _ int) error {
	_, err := p.Fetch("/ipfs/" + w.page)
	return err
}
