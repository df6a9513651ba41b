package moves

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/peer/pins/replication"
)

// readCluster reads the pins of an IPFS Cluster. A member that has adopted the repository of an old
// holder is preferred as a new holder. IPFS Cluster writes its default number of copies into each
// pin, so a number equal to this cluster's default is treated as "use the default".
func (r *run) readCluster(ctx context.Context) error {
	source := &webSource{run: r}
	successors, err := r.connectCluster(ctx, source)
	if err != nil {
		return fmt.Errorf("list the peers of the IPFS Cluster: %w", err)
	}
	rules, err := r.o.Pinset.Policy.RulesFor(ctx, "")
	if err != nil {
		return err
	}
	// Remember the reported problems, because a retry reads the list of pins from its start again.
	reported := make(map[string]bool)
	take := func(e pinlist.Entry) error {
		c, err := e.Root()
		if err != nil {
			if key := e.Cid + " " + err.Error(); !reported[key] {
				reported[key] = true
				return r.report(ctx, fmt.Sprintf("pin %d", e.Number), e.Name, err)
			}
			return ctx.Err()
		}
		pin := pinOf(c, e)
		if replication.CopiesOf(pin.PinOptions) == rules.Default {
			replication.Copies{}.SetIn(&pin.PinOptions)
		}
		for _, old := range e.Allocations {
			if successor := successors[old]; successor != "" {
				pin.Allocations = append(pin.Allocations, successor)
			}
		}
		return r.pinRemote(ctx, pin)
	}
	err = source.readAPI(ctx, "/allocations", "filter=all", func(body io.Reader) error {
		return pinlist.Read(body, clusterapi.PinOptions{}, take)
	})
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = fmt.Errorf("the list of pins was cut off; repeat the move: %w", err)
	}
	return err
}

// connectCluster connects to the nodes of an IPFS Cluster. It returns a map from that cluster's
// peers to the members of this cluster that have adopted their repositories.
func (r *run) connectCluster(ctx context.Context, source *webSource) (map[string]peer.ID, error) {
	earlier, err := r.all(ctx)
	if err != nil {
		return nil, err
	}
	var peers []clusterPeer
	err = source.readAPI(ctx, "/peers", "", func(body io.Reader) (err error) {
		peers, err = readPeers(body)
		return err
	})
	if err != nil {
		return nil, err
	}
	successors := make(map[string]peer.ID)
	for _, old := range peers {
		for _, m := range earlier {
			if old.IPFS.ID != "" && m.Value.Identity == old.IPFS.ID {
				// Decode cannot fail, because the move's record has a peer ID that this program has encoded.
				successors[old.ID], _ = peer.Decode(m.Value.Peer)
			}
		}
		if err := r.addNodeOf(ctx, old); err != nil {
			r.note("no blocks come from the node of %s: %v", cmp.Or(old.Peername, old.ID), err)
		}
	}
	return successors, nil
}

// clusterPeer is an item in the response of an IPFS Cluster to GET /peers.
type clusterPeer struct {
	ID       string `json:"ID"`
	Peername string `json:"Peername"`
	IPFS     struct {
		ID        string   `json:"ID"`
		Addresses []string `json:"Addresses"`
	} `json:"IPFS"`
}

func readPeers(body io.Reader) (peers []clusterPeer, err error) {
	for in := json.NewDecoder(body); ; {
		var old clusterPeer
		if err := in.Decode(&old); errors.Is(err, io.EOF) {
			return peers, nil
		} else if err != nil {
			return nil, err
		}
		peers = append(peers, old)
	}
}

// addNodeOf makes the members connect to the TCP addresses of an IPFS Cluster peer's node. It fails
// only if no address is usable.
func (r *run) addNodeOf(ctx context.Context, old clusterPeer) error {
	added := false
	failure := errors.New("it has no TCP address")
	for _, addr := range old.IPFS.Addresses {
		// Only TCP addresses are used, because a node has dozens of addresses for other transports.
		if !strings.Contains(addr, "/tcp/") || parse.CheckIDLength(addr) != nil {
			continue
		}
		if err := r.addNode(ctx, addr); err != nil {
			failure = err
			continue
		}
		added = true
	}
	if !added {
		return failure
	}
	return nil
}
