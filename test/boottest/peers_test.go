package boottest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"

	"github.com/underlay/underlay/test/itest"
)

// api returns a URL of the instance's private API.
func (i *instance) api(path string) string { return "http://" + i.addr + ":9095" + path }

func (i *instance) gateway(path string) string { return "http://" + i.addr + ":8080" + path }

// statusError is a response with the status of an error.
type statusError struct {
	status int
	body   string
}

func (e *statusError) Error() string { return fmt.Sprintf("status %d: %s", e.status, e.body) }

// statusOf returns the status of a statusError, or 0.
func statusOf(err error) int {
	if answer, ok := errors.AsType[*statusError](err); ok {
		return answer.status
	}
	return 0
}

// get returns the body of a successful response.
func (c *cluster) get(url string) ([]byte, error) { return c.do(http.MethodGet, url, "", nil) }

func (c *cluster) do(method, url, contentType string, body io.Reader) ([]byte, error) {
	req, err := http.NewRequest(method, url, body)
	if err != nil {
		return nil, err
	}
	if contentType != "" {
		req.Header.Set("Content-Type", contentType)
	}
	res, err := c.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	answer, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode/100 != 2 {
		err = &statusError{res.StatusCode, string(answer)}
	}
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", method, url, err)
	}
	return answer, nil
}

// add adds a file through the RPC API at a URL. Without an error, the pin is acknowledged and must
// never be lost.
func (c *cluster) add(at string, content []byte) (cid string, err error) {
	body, contentType := itest.FileForm(content)
	answer, err := c.do(http.MethodPost, at+"/api/v0/add?cid-version=1&quieter=true",
		contentType, body)
	if err != nil {
		return "", err
	}
	var added struct{ Hash string }
	if err := json.Unmarshal(answer, &added); err != nil {
		return "", fmt.Errorf("add: %w: %s", err, answer)
	}
	c.pins.Lock()
	defer c.pins.Unlock()
	c.contents[added.Hash] = content
	return added.Hash, nil
}

// acknowledged returns the contents of all acknowledged pins by CID.
func (c *cluster) acknowledged() map[string][]byte {
	c.pins.Lock()
	defer c.pins.Unlock()
	return maps.Clone(c.contents)
}

// member is a member of the cluster in the REST API.
type member struct {
	ID       string `json:"id"`
	Peername string `json:"peername"`
	Error    string `json:"error"`
}

// members returns the members according to an instance.
func (c *cluster) members(i *instance) (found []member, err error) {
	raw, err := c.get(i.api("/peers"))
	if err != nil {
		return nil, err
	}
	for dec := json.NewDecoder(bytes.NewReader(raw)); ; {
		var m member
		if err := dec.Decode(&m); errors.Is(err, io.EOF) {
			return found, nil
		} else if err != nil {
			return nil, fmt.Errorf("read the members from %s: %w", i.id, err)
		}
		found = append(found, m)
	}
}

// self returns the peer of an instance.
func (c *cluster) self(i *instance) (me member, err error) {
	raw, err := c.get(i.api("/id"))
	if err == nil {
		err = json.Unmarshal(raw, &me)
	}
	return me, err
}

// replicated returns nil if an instance holds all acknowledged pins.
func (c *cluster) replicated(i *instance) error {
	want := c.acknowledged() // before the request, because later pins may be missing in its response
	raw, err := c.get(i.api("/pins?local=true"))
	if err != nil {
		return err
	}
	held := make(map[string]bool)
	for dec := json.NewDecoder(bytes.NewReader(raw)); ; {
		var pin struct {
			Cid     string                                    `json:"cid"`
			PeerMap map[string]struct{ Status, Error string } `json:"peer_map"`
		}
		if err := dec.Decode(&pin); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return fmt.Errorf("read the pins of %s: %w", i.id, err)
		}
		for _, at := range pin.PeerMap {
			if at.Status == "pinned" {
				held[pin.Cid] = true
			}
		}
	}
	absent := 0
	for cid := range want {
		if !held[cid] {
			absent++
		}
	}
	if absent > 0 {
		return fmt.Errorf("%s lacks %d of %d pins", i.id, absent, len(want))
	}
	return nil
}

// isOneCluster waits until the instances of all slots have the same members and hold all
// acknowledged pins. Then it reads all pins through each gateway.
func (c *cluster) isOneCluster() {
	c.t.Helper()
	var first map[string]bool
	for _, i := range c.has {
		itest.Eventually(c.t, waitTimeout, func() error {
			seen, err := c.members(i)
			if err != nil {
				return err
			}
			ids := make(map[string]bool)
			for _, m := range seen {
				if m.Error != "" {
					return fmt.Errorf("%s reports an error of %s: %s", i.id, m.Peername, m.Error)
				}
				ids[m.ID] = true
			}
			if first == nil && len(ids) == len(c.has) { // otherwise some are still joining
				first = ids
			}
			if len(ids) != len(c.has) || !maps.Equal(ids, first) {
				return fmt.Errorf("got members %v from %s and %v from another one, want the same %d", ids, i.id,
					first, len(c.has))
			}
			return c.replicated(i)
		})
		for cid, content := range c.acknowledged() {
			if got, err := c.get(i.gateway("/ipfs/" + cid)); err != nil || !bytes.Equal(got, content) {
				c.t.Errorf("read %s through the gateway of %s: got %d bytes, want %d: %v", cid, i.id, len(got),
					len(content), err)
			}
		}
	}
}
