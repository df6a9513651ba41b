package console

import (
	"fmt"
	"net/http"
	"time"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/pause"
	"github.com/underlay/underlay/proxy/fault"
)

// electionTimeout is how long a page waits for a leader. An election takes about a second.
const electionTimeout = 2 * time.Second

// withLeader calls handle if the cluster has a leader, and fails soon if it has none. Without this
// check, handle would wait much longer for one.
func (c *Console) withLeader(handle handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		for begin := time.Now(); ; {
			o, err := c.o.Overview.Overview(r.Context())
			if err != nil {
				return err
			}
			if o.Leader != "" {
				return handle(w, r)
			}
			if time.Since(begin) > electionTimeout || !pause.For(r.Context(), electionTimeout/8) {
				return noLeader(o)
			}
		}
	}
}

// noLeader is the error of requests that need a leader while there is none.
func noLeader(o wire.Overview) error {
	return fault.With(http.StatusServiceUnavailable, fmt.Errorf("the cluster has no leader, so this "+
		"is not possible now. %d of %s answer; a leader needs more than half of them", o.Answering(),
		human.Plural(len(o.Peers), "peer")))
}
