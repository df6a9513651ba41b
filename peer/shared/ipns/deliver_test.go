package ipns

import (
	"bytes"
	"errors"
	"log/slog"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipns"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p"
	dht "github.com/libp2p/go-libp2p-kad-dht"
	dhtpb "github.com/libp2p/go-libp2p-kad-dht/pb"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/trial"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/shared/keys"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/hosttest"
	"github.com/underlay/underlay/test/testkit/ipfstest"
)

// externalNode is a DHT server outside the cluster, which can refuse all records.
type externalNode struct {
	ipns.Validator
	dht     *dht.IpfsDHT
	refuses atomic.Bool
	refused atomic.Int32
}

func (n *externalNode) Validate(key string, rec []byte) error {
	if n.refuses.Load() {
		n.refused.Add(1)
		return errors.New("refused")
	}
	return n.Validator.Validate(key, rec)
}

func newExternalNode(t *testing.T) *externalNode {
	h := hosttest.New(t, libp2p.DisableMetrics())
	o := new(externalNode)
	var err error
	o.dht, err = dht.New(h, dht.Mode(dht.ModeServer), dht.ProtocolPrefix("/ipfs/lan"),
		dht.Validator(o))
	testkit.Must(t, err)
	t.Cleanup(func() { _ = o.dht.Close() })
	return o
}

func (n *externalNode) address() peer.AddrInfo {
	return peer.AddrInfo{ID: n.dht.PeerID(), Addrs: n.dht.Host().Addrs()}
}

// has reports whether a node's DHT has stored the cluster's value as the record of a name.
func has(t *testing.T, s *Service, node peer.ID, prefix string, name ipns.Name) bool {
	want, err := s.appliedValue(t.Context(), prefix+name.String())
	testkit.Must(t, err)
	messenger, err := dhtpb.NewProtocolMessenger(s.network().MessageSender())
	testkit.Must(t, err)
	got, _, _ := messenger.GetValue(t.Context(), node, string(name.RoutingKey()))
	return got != nil && bytes.Equal(got.GetValue(), want.Data)
}

// lead runs the deliveries of a leader until the test ends, with shorter pauses.
func lead(t *testing.T, s shared, n *Service) {
	d := n.DeliveryTask()
	d.Every = 20 * time.Millisecond
	done := make(chan error, 1)
	logger := slog.New(slog.DiscardHandler)
	go func() { done <- leadertask.Serve(t.Context(), fakeLeadership{s, always}, logger, d) }()
	t.Cleanup(func() { testkit.Must(t, <-done) })
}

// nodeInDHT opens a node whose bootstrapper is gone. Another node has its address.
func nodeInDHT(t *testing.T, at *externalNode) *core.IpfsNode {
	_, gone := newKey(t)
	return ipfstest.Open(t, filepath.Join(t.TempDir(), "ipfs"), func(c *kuboconfig.Config) error {
		c.Bootstrap = []string{at.address().Addrs[0].String() + "/p2p/" + gone.Peer().String()}
		return nil
	})
}

// publishEveryWay publishes one name in each way, and returns the places of their records.
func publishEveryWay(t *testing.T, s shared, n *Service) map[ipns.Name]string {
	ctx, to := authz.AsOperator(t.Context()), newPath(t, "content")
	record := func(key keys.Key) []byte {
		raw, err := sign(key.Private, to, 3, time.Now().Add(time.Hour), time.Minute)
		testkit.Must(t, err)
		return raw
	}
	command := func(key keys.Key) error { return n.Node().Namesys.Publish(ctx, key.Private, to) }
	unannounced := func(key keys.Key) error { // the peer dies after the commit
		op, err := n.PublishOp(ctx, key, newPath(t, "next"))
		return errors.Join(err, records.Commit(ctx, s, op))
	}
	prefixes := make(map[ipns.Name]string)
	for _, way := range []struct {
		prefix  string
		publish func(keys.Key) error
	}{
		{publishedPrefix, command},
		{publishedPrefix, unannounced},
		{publishedPrefix, func(key keys.Key) error {
			return errors.Join(command(key),
				unannounced(key))
		}},
		{publishedPrefix, func(key keys.Key) error {
			old, _ := ipns.UnmarshalRecord(record(key))
			_, err := n.Adopt(ctx, key.Name, key.Private, old, false)
			return err
		}},
		{storedPrefix, func(key keys.Key) error {
			return n.Node().Routing.PutValue(ctx, string(key.Name.RoutingKey()), record(key))
		}},
	} {
		key, err := keys.Generate(string(rune('a' + len(prefixes))))
		testkit.Must(t, err)
		testkit.Must(t, errors.Join(records.Commit(ctx, s, s.keys.Add(key)), way.publish(key)))
		prefixes[key.Name] = way.prefix
	}
	return prefixes
}

// Records are retried until an outside node has stored them, whichever peer has published them.
func TestDeliveryAfterAnOutage(t *testing.T) {
	s := newState(t)
	ctx := authz.AsOperator(t.Context())
	outside := newExternalNode(t)
	leader, member := namesOn(t, s, nodeInDHT(t, outside)), newNames(t, s)
	unpublished := func(what string, want int) {
		t.Helper()
		testkit.Eventually(t, maxWait, what, func() bool { return leader.Unpublished() == want })
	}
	node, other := leader.o.Node, member.o.Node
	members, err := ipfs.Members(node)
	testkit.Must(t, err)
	members.Admit(other.Identity, "")
	testkit.Must(t, node.PeerHost.Connect(ctx, peer.AddrInfo{ID: other.Identity,
		Addrs: other.PeerHost.Addrs()}))
	testkit.Eventually(t, maxWait, "the members know each other", func() bool {
		return node.DHT.LAN.RoutingTable().Size() > 0 && other.DHT.LAN.RoutingTable().Size() > 0
	})
	prefixes := publishEveryWay(t, s, member)
	key, removed := newKey(t)
	testkit.Must(t, member.Node().Namesys.Publish(ctx, key, newPath(t, "removed")))
	lead(t, s, leader)
	unpublished("members are not the network", len(prefixes)+1)
	testkit.Must(t, records.Commit(ctx, s, pinset.DelValueOp(RecordKey(removed))))
	unpublished("a removed record does not count", len(prefixes))

	outside.refuses.Store(true)
	testkit.Must(t, node.PeerHost.Connect(ctx, outside.address()))
	testkit.Eventually(t, maxWait, "each record is refused", func() bool {
		return int(outside.refused.Load()) >= len(prefixes)
	})
	unpublished("a refused record is not published", len(prefixes))
	outside.refuses.Store(false)
	delivered := func() bool {
		for name, prefix := range prefixes {
			if !has(t, leader, outside.dht.PeerID(), prefix, name) {
				return false
			}
		}
		return true
	}
	testkit.Eventually(t, maxWait, "the outside node has all records", delivered)
	unpublished("all names are published", 0)
	testkit.Must(t, leader.republish(ctx))
	testkit.Eventually(t, maxWait, "it has the renewed records", delivered)
}

// A cluster without a wider DHT has nothing to deliver. A record that has lost to that of another
// publisher is not retried.
func TestDeliveriesThatEnd(t *testing.T) {
	s := newState(t)
	ctx := authz.AsOperator(t.Context())
	n, outside := newNames(t, s), newExternalNode(t)
	key, name := newKey(t)
	testkit.Must(t, n.Node().Namesys.Publish(ctx, key, newPath(t, "here")))
	if err := n.deliver(ctx); err != nil || n.Unpublished() != 0 || n.deliveries.byName != nil {
		t.Errorf("a private cluster has %d unpublished names, %v", n.Unpublished(), err)
	}
	better, err := sign(key, newPath(t, "elsewhere"), 7, time.Now().Add(time.Hour), time.Minute)
	testkit.Must(t, err)
	// It knows no other node, so it only stores the record.
	_ = outside.dht.PutValue(ctx, string(name.RoutingKey()), better)
	testkit.Must(t, n.o.Node.PeerHost.Connect(ctx, outside.address()))
	lead(t, s, n)
	testkit.Eventually(t, maxWait, "the delivery ends", func() bool {
		n.deliveries.mu.Lock()
		defer n.deliveries.mu.Unlock()
		d := n.deliveries.byName[name.String()]
		return d != nil && d.done
	})
}

func TestFailingRecordsLetOthersPass(t *testing.T) {
	failing, renewal := &delivery{changed: true, failures: 1}, &delivery{}
	if failing.before(renewal) || !renewal.before(failing) {
		t.Error("a retry goes before the first attempt at another record")
	}
}

// A trial refuses requests to publish, and sends no record until it has taken over.
func TestTrialPublishesNothing(t *testing.T) {
	s, ctx, outside := newState(t), authz.AsOperator(t.Context()), newExternalNode(t)
	n, to := namesOn(t, s, nodeInDHT(t, outside)), newPath(t, "content")
	testkit.Must(t, n.o.Node.PeerHost.Connect(ctx, outside.address()))
	testkit.Eventually(t, maxWait, "the node is in the DHT",
		func() bool { return n.hasExternalNodes(ctx) })
	key, err := keys.Generate("restored")
	testkit.Must(t, err)
	op, err := n.PublishOp(ctx, key, to)
	testkit.Must(t, err)
	testkit.Must(t, records.Commit(ctx, s, s.keys.Add(key), op, trial.BeginOp(time.Now())))

	_, err = n.PublishOp(authz.WithAction(ctx, new(authz.Action)), key, to)
	for way, err := range map[string]error{"a name's version": err,
		"name publish": n.Node().Namesys.Publish(ctx, key.Private, to),
		"routing put":  n.Node().Routing.PutValue(ctx, string(key.Name.RoutingKey()), op.Value.Data),
	} {
		if !errors.Is(err, trial.ErrTrial) {
			t.Errorf("%s: %v", way, err)
		}
	}
	testkit.Must(t, errors.Join(n.republish(ctx), n.deliver(ctx)))
	renewed, err := n.appliedValue(ctx, RecordKey(key.Name))
	testkit.Must(t, err)
	n.send(ctx, key.Name, renewed.Data)
	if has(t, n, outside.dht.PeerID(), publishedPrefix, key.Name) || n.deliveries.byName != nil {
		t.Fatal("the trial sends its record")
	}

	mark, err := trial.Read(ctx, s)
	testkit.Must(t, err)
	announce, err := n.Outrank(ctx, mark.Value.Taken)
	testkit.Must(t, errors.Join(err, records.Commit(ctx, s, trial.EndOp(mark)), s.Barrier(ctx)))
	announce()
	testkit.Eventually(t, maxWait, "the outside node has the record",
		func() bool { return has(t, n, outside.dht.PeerID(), publishedPrefix, key.Name) })
	if got := sequence(t, s.record(t, key.Name)); got < uint64(mark.Value.Taken.UnixMicro()) {
		t.Errorf("the sequence number %d may not outrank the original's", got)
	}
}
