package rpcdiff

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/apidiff"
	"github.com/underlay/underlay/test/itest"
)

// checkWorkflows compares kubo with a cluster behind a balancer, as applications use them together
// with a node outside. That node has no routing, so only a connection leads to its content.
func checkWorkflows(t *testing.T, kubo, cluster *target) {
	like := readConfig(t, filepath.Join(kubo.repo, "config"))
	like["Routing"] = map[string]any{"Type": "none"}
	outside := kuboTarget(t, like, settings())
	for _, c := range []struct {
		name string
		run  func(*workflow)
	}{{"connections", useConnections}, {"subscriptions", useSubscriptions}, {"peering", usePeering},
		{"tunnels", useTunnels}, {"remote pins", useRemotePins}} {
		t.Run(c.name, func(t *testing.T) {
			want, got := runWorkflow(t, kubo, outside, c.run), runWorkflow(t, cluster, outside, c.run)
			apidiff.Report(t, differences(), c.name, apidiff.Compare(cluster.name, c.name, want.labels,
				cluster.visible(want.responses), cluster.visible(got.responses)))
		})
	}
}

func useConnections(w *workflow) {
	w.doThrice(rpc("config", "arg=Identity.PeerID"))
	w.doThrice(rpc("swarm/peers"))
	w.connect()
	w.do(rpc("swarm/connect", "encoding=text").with(content("$address\n")))
	w.doThrice(rpc("swarm/peers"))
	w.doThrice(rpc("ping", "arg=$outside", "count=1").only("PING"))
	w.doThrice(rpc("id", "arg=$outside").mask(maskID...))
	for i := range 3 {
		w.call(w.outside, rpc("add").with(content(fmt.Sprint("outside ", i))).capture("c",
			`"Hash":"(\w+)"`))
		w.do(rpc("pin/add", "arg=$c"))
	}
	w.open(w.target, rpc("pin/add", "arg="+absentCID, "progress=true"))
	w.await(w.target, rpc("bitswap/wantlist"), absentCID)
	w.doThrice(rpc("bitswap/wantlist").mask(`\{"Keys":.*` + absentCID + `.*`))
}

func useSubscriptions(w *workflow) {
	const topic, outsideTopic = "uY2hhdA", "ub3V0"
	w.connect()
	messages := w.open(w.target, rpc("pubsub/sub", "arg="+topic))
	w.doThrice(rpc("pubsub/ls"))
	w.doThrice(rpc("pubsub/peers", "arg="+topic))
	for range 3 {
		w.do(rpc("pubsub/pub", "arg="+topic).with(content("own")))
		w.receive(messages)
	}
	w.await(w.outside, rpc("pubsub/peers", "arg="+topic), "$me")
	w.call(w.outside, rpc("pubsub/pub", "arg="+topic).with(content("inbound")))
	w.receive(messages)
	w.open(w.outside, rpc("pubsub/sub", "arg="+outsideTopic))
	w.await(w.target, rpc("pubsub/peers", "arg="+outsideTopic), "$outside")
	w.doThrice(rpc("pubsub/peers"))
}

func usePeering(w *workflow) {
	w.do(rpc("swarm/peering/add", "arg=$address"))
	w.doThrice(rpc("swarm/peering/ls"))
	w.do(rpc("swarm/peering/rm", "arg=$outside"))
	w.doThrice(rpc("swarm/peering/ls"))
	w.connect()
	w.do(rpc("swarm/disconnect", "arg=/p2p/$outside"))
	w.do(rpc("swarm/disconnect", "arg=/p2p/"+strangerID, "encoding=text"))
}

func useTunnels(w *workflow) {
	w.do(rpc("p2p/listen", "arg=/x/in", "arg=/ip4/127.0.0.1/tcp/9"))
	w.do(rpc("p2p/listen", "arg=/x/in", "arg=/ip4/127.0.0.1/tcp/9"))
	w.doThrice(rpc("p2p/ls"))
	w.do(rpc("p2p/forward", "arg=/x/out", "arg=/ip4/127.0.0.1/tcp/0", "arg=/p2p/$outside"))
	w.doThrice(rpc("p2p/stream/ls"))
	w.doThrice(rpc("p2p/close", "protocol=/x/in"))
	w.doThrice(rpc("p2p/close", "all=true"))
}

// useRemotePins uses a service that reports whether a pin has origins, in the pin's name. Its final
// status is the name that the client has sent.
func useRemotePins(w *workflow) {
	service := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		var pin struct {
			Name    string
			Origins []string
		}
		status := "queued"
		if json.NewDecoder(r.Body).Decode(&pin) != nil {
			pin.Name = path.Base(r.URL.Path)
			status = pin.Name
		}
		out.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(out, `{"requestid":%q,"status":%q,"created":"2026-01-01T00:00:00Z","delegates":[],`+
			`"pin":{"cid":%q,"name":"origins: %t"}}`, pin.Name, status, absentCID, len(pin.Origins) > 0)
	}))
	defer service.Close()
	add := func(params ...string) step { return rpc("pin/remote/add", append(params, "service=s")...) }
	w.do(rpc("pin/remote/service/add", "arg=s", "arg="+service.URL, "arg=key"))
	w.do(chain("remote pins"))
	w.doThrice(add("arg=$d", "background=true"))
	w.do(add("arg="+absentCID, "background=true", "encoding=text", "cid-base=base36"))
	for _, name := range []string{"pinned", "failed", strings.Repeat("n", 256)} {
		w.do(add("arg=/ipfs/$d/f", "name="+name))
	}
	w.do(add("arg=/ipfs/$d/none"))
	w.do(add("arg=nonsense"))
	w.do(rpc("pin/remote/service/rm", "arg=s"))
}

// workflow records the responses of one target. Its variables are $me, the target's ID, and
// $outside and $address, the ID and the address of the node outside.
type workflow struct {
	t               *testing.T
	ctx             context.Context // ends the open streams
	target, outside *target
	vars            variables
	labels          []string
	responses       []apidiff.Response
}

func runWorkflow(t *testing.T, tg, outside *target, run func(*workflow)) *workflow {
	ctx, cancel := context.WithTimeout(t.Context(), 2*responseTimeout)
	defer cancel()
	w := &workflow{t: t, ctx: ctx, target: tg, outside: outside, vars: make(variables)}
	w.call(tg, rpc("id").capture("me", `"ID":"(\w+)"`))
	w.call(outside, rpc("id").capture("outside", `"ID":"(\w+)"`).capture("address",
		`"(/ip4/127.0.0.1/tcp/\d+/p2p/\w+)"`))
	run(w)
	return w
}

// call sends a step without recording it.
func (w *workflow) call(tg *target, s step) apidiff.Response {
	got, err := tg.send(w.ctx, s, w.vars)
	if err != nil {
		w.t.Fatalf("%s on %s: %v", s.label, tg.name, err)
	}
	return tg.normalise(s, got, w.vars)
}

func (w *workflow) record(label string, a apidiff.Response) {
	w.labels = append(w.labels, fmt.Sprintf("%d %s", len(w.labels)+1, label))
	w.responses = append(w.responses, a)
}

func (w *workflow) do(s step) { w.record(s.label, w.call(w.target, s)) }

// doThrice repeats a step, so that the balancer gives it to each peer.
func (w *workflow) doThrice(s step) {
	for range 3 {
		w.do(s)
	}
}

// connect connects the target to the node outside. On a busy machine, some members may be late.
func (w *workflow) connect() {
	w.do(rpc("swarm/connect", "arg=$address").omit("header X-Underlay-Unreachable",
		"header Access-Control-Expose-Headers"))
	w.await(w.target, rpc("swarm/peers"), "$outside")
}

// await repeats a step until its response contains a text.
func (w *workflow) await(tg *target, s step, text string) {
	itest.Eventually(w.t, responseTimeout, func() error {
		if got := w.call(tg, s)["body"]; !strings.Contains(got, text) {
			return fmt.Errorf("%s on %s returns %s, want %s", s.label, tg.name, got, text)
		}
		return nil
	})
}

// open starts an endless command, and returns its lines.
func (w *workflow) open(tg *target, s step) *bufio.Scanner {
	req, err := tg.request(w.ctx, s, w.vars)
	if err != nil {
		w.t.Fatal(err)
	}
	resp, err := tg.front.client().Do(req)
	if err != nil {
		w.t.Fatalf("%s on %s: %v", s.label, tg.name, err)
	}
	w.t.Cleanup(func() { resp.Body.Close() })
	return bufio.NewScanner(resp.Body)
}

// receive records the next message of a subscription.
func (w *workflow) receive(messages *bufio.Scanner) {
	if !messages.Scan() {
		w.t.Fatalf("the subscription on %s has ended: %v", w.target.name, messages.Err())
	}
	w.record("message", apidiff.Response{
		"body": apidiff.Mask([]string{`"seqno":"[^"]*"`}, w.vars.Names(messages.Text()))})
}
