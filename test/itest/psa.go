package itest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// PinRequest is a request of the pinning service, as its API shows it.
type PinRequest struct {
	RequestID string
	Status    string
	Created   time.Time
	Pin       struct {
		Cid, Name string
		Origins   []string
		Meta      map[string]string
	}
	Delegates []string
	Info      map[string]string
}

// PinList is a list of requests.
type PinList struct {
	Count   int
	Results []PinRequest
}

// RequestPin requests a pin from the peer's pinning service.
func (p *Peer) RequestPin(cid, name string) (made PinRequest, err error) {
	answer, err := p.post(p.PSA+"/pins", fmt.Sprintf(`{"cid":%q,"name":%q}`, cid, name))
	if err != nil {
		return made, err
	}
	err = json.Unmarshal(answer, &made)
	return made, err
}

// PinRequest returns a request as this peer shows it.
func (p *Peer) PinRequest(id string) (found PinRequest, err error) {
	err = p.get(p.PSA+"/pins/"+id, &found)
	return found, err
}

// DeleteRequest deletes a request through this peer.
func (p *Peer) DeleteRequest(id string) error {
	_, err := p.Do(http.MethodDelete, p.PSA+"/pins/"+id)
	return err
}

// PinRequests lists requests. Filters have the form name=value.
func (p *Peer) PinRequests(filters ...string) (list PinList, err error) {
	query := make(url.Values)
	for _, f := range filters {
		key, value, _ := strings.Cut(f, "=")
		query.Add(key, value)
	}
	err = p.get(p.PSA+"/pins?"+query.Encode(), &list)
	return list, err
}

// anyStatus is the filter for requests of every status.
const anyStatus = "status=queued,pinning,pinned,failed"
