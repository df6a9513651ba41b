package itest

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/test/testkit"
)

// missingCID is the CID of a block that no peer has. Its pin stays in status "pinning".
const missingCID = "bafkreih7uy2yhx5gobvypuuexbvq22j2cypeqqfk2lc46225e7b3syq7pu"

// missingCIDOf is like missingCID, with another CID for each label.
func missingCIDOf(label string) string { return testkit.BlockCID(label) }

// InlineCID returns a CID that contains its content, so that every peer can pin it at once.
func InlineCID(content string) string {
	return testkit.RawBlock(multihash.IDENTITY, []byte(content)).Cid().String()
}

// Allocations returns the pinset as the peer reports it: the JSON of each pin, by CID.
func (p *Peer) Allocations() (map[string]string, error) {
	body, err := p.Do(http.MethodGet, "/allocations")
	if err != nil {
		return nil, err
	}
	pins := make(map[string]string)
	dec := json.NewDecoder(bytes.NewReader(body))
	for {
		var raw json.RawMessage
		if err := dec.Decode(&raw); errors.Is(err, io.EOF) {
			return pins, nil
		} else if err != nil {
			return nil, fmt.Errorf("decode allocations of %s: %w", p.Name, err)
		}
		var pin clusterapi.Pin
		if err := json.Unmarshal(raw, &pin); err != nil {
			return nil, fmt.Errorf("decode pin of %s: %w", p.Name, err)
		}
		pins[pin.Cid.String()] = string(raw)
	}
}

// Allocation returns one pin of the pinset as the peer reports it.
func (p *Peer) Allocation(cid string) (pin clusterapi.Pin, err error) {
	err = p.get("/allocations/"+cid, &pin)
	return pin, err
}

// Status returns the status of a pin on every peer, as this peer reports it.
func (p *Peer) Status(cid string) (info clusterapi.GlobalPinInfo, err error) {
	err = p.get("/pins/"+cid, &info)
	return info, err
}

// PinnedOn returns nil if exactly n peers hold the pin.
func (p *Peer) PinnedOn(cid string, n int) error {
	info, err := p.Status(cid)
	if err != nil {
		return err
	}
	pinned := 0
	for _, peer := range info.PeerMap {
		if peer.Status == clusterapi.TrackerStatusPinned {
			pinned++
		}
	}
	if pinned != n {
		return fmt.Errorf("%s is pinned on %d peers, want %d: %v", cid, pinned, n, info)
	}
	return nil
}

// PinMany sends the pins that next returns in one bulk request, and returns when the last one is
// committed. Each is a line of the body of POST /pins.
func (p *Peer) PinMany(next func() (pin string, more bool)) error {
	from, to := io.Pipe()
	go func() {
		out := bufio.NewWriter(to)
		for pin, more := next(); more; pin, more = next() {
			if _, err := fmt.Fprintln(out, pin); err != nil {
				break // the request has failed, and returns the reason
			}
		}
		to.CloseWithError(out.Flush())
	}()
	defer from.Close()
	req, err := http.NewRequest(http.MethodPost, p.REST+"/pins", from)
	if err != nil {
		return err
	}
	resp, err := p.http.Transport.RoundTrip(req) // without the client's timeout
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	answers := json.NewDecoder(resp.Body)
	for answers.More() {
		var a struct {
			Status int
			Error  string
		}
		if err := answers.Decode(&a); err != nil {
			return fmt.Errorf("pin in bulk: %w", err)
		}
		if a.Status != http.StatusOK {
			return fmt.Errorf("pin in bulk: status %d: %s", a.Status, a.Error)
		}
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("pin in bulk: status %d", resp.StatusCode)
	}
	return nil
}
