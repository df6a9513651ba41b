package bench

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/datastore/dshelp"
	blocks "github.com/ipfs/go-block-format"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/stock"
	"github.com/underlay/underlay/test/testkit"
)

// sampledLeaves is the number of kubo's files with leaves that are watched for reads.
const sampledLeaves = 200

// stockStore is a kubo daemon. Its blocks and pins are written into its repository directly.
type stockStore struct {
	b      *testing.B
	side   *side
	host   *stock.Host
	pinned []string
	sample []string
	shards map[string]bool // the folders of flatfs that exist
}

func newStockStore(b *testing.B, s *side) *stockStore {
	return &stockStore{b: b, side: s, host: newKubo(b), shards: make(map[string]bool)}
}

// newKubo returns a host whose kubo announces nothing, as our peers here. It is not started.
func newKubo(b *testing.B) *stock.Host {
	h := stock.New(b, 1).Hosts[0]
	h.InitKubo()
	h.IPFS("config", "--json", "Provide.Enabled", "false")
	return h
}

func (s *stockStore) pid() int { return s.host.Kubo.PID() }

func (s *stockStore) fill(c *content) {
	s.litter(c.eachLeaf)
	s.litter(c.eachFileRoot)
	for i := range sampledLeaves {
		s.sample = append(s.sample, s.fileOf(c.leaf(i*c.leaves()/sampledLeaves)))
	}
}

func (s *stockStore) leafFiles() []string { return s.sample }

// fileOf returns the path of a block in flatfs, with kubo's default shards.
func (s *stockStore) fileOf(b blocks.Block) string {
	key := dshelp.MultihashToDsKey(b.Cid().Hash()).String()[1:]
	return filepath.Join(s.host.Repo(), "blocks", key[len(key)-3:len(key)-1], key+".data")
}

func (s *stockStore) litter(each blockSource) {
	each(func(b blocks.Block) {
		file := s.fileOf(b)
		if dir := filepath.Dir(file); !s.shards[dir] {
			s.shards[dir] = os.MkdirAll(dir, 0o700) == nil // the write reports a failure
		}
		testkit.WriteFile(s.b, file, b.RawData())
	})
}

func (s *stockStore) pin(cids []string) {
	s.host.Stop()
	pins := stock.New(s.b, 1).Hosts[0]
	pins.Dir = memoryDir(s.b)
	pins.InitKubo()
	pinOffline(s.b, pins.Repo(), cids)
	copyPins(s.b, pins.Dir, s.host.Dir)
	s.pinned = cids
	s.start(s.host)
}

func (s *stockStore) start(h *stock.Host) {
	h.StartKubo()
	h.AwaitKubo()
	itest.Eventually(s.b, settleLimit, func() error {
		_, err := s.side.request(http.MethodPost, h.RPC()+"/api/v0/id")
		return err
	})
}

func (s *stockStore) restart() (ready, checked time.Duration) {
	s.host.Stop()
	began := time.Now()
	s.start(s.host)
	return time.Since(began), time.Since(began)
}

func (s *stockStore) collect() (int, error) { return s.side.repoGC(s.host.RPC(), "") }

func (s *stockStore) writeURLs() []string { return []string{s.host.RPC()} }

func (s *stockStore) fetch(started func(pid int), done func()) {
	var source struct{ Addresses []string }
	id, err := s.side.request(http.MethodPost, s.host.RPC()+"/api/v0/id")
	if err != nil || json.Unmarshal(id, &source) != nil || len(source.Addresses) == 0 {
		s.b.Fatalf("kubo has no address: %s: %v", id, err)
	}
	h := newKubo(s.b)
	s.start(h)
	started(h.Kubo.PID())
	commands := []string{"swarm/connect?arg=" + source.Addresses[0]}
	for some := range slices.Chunk(s.pinned, statusBatch) {
		commands = append(commands, "pin/add?arg="+strings.Join(some, "&arg="))
	}
	untimed := &side{client: &http.Client{Transport: s.side.client.Transport}}
	for _, command := range commands {
		if _, err := untimed.request(http.MethodPost, h.RPC()+"/api/v0/"+command); err != nil {
			s.b.Fatal(err)
		}
	}
	done()
	h.Stop()
	if err := os.RemoveAll(h.Repo()); err != nil {
		s.b.Fatal(err)
	}
}
