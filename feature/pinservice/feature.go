package pinservice

import (
	"log/slog"
	"net/http"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/feature"
	"github.com/underlay/underlay/peer"
)

// Options configure the pinning service.
type Options struct {
	// HTTPHeaders are kubo's API.HTTPHeaders, which select the sites whose pages may read responses.
	// Without them no site may.
	HTTPHeaders map[string][]string
	// Owner returns the account with an ID, with its quota.
	Owner func(account string) authz.Owner
	// AllPins shows the caller's pins from other APIs as read-only requests.
	AllPins bool
	Logger  *slog.Logger
}

// Open returns the pinning service of a peer.
func Open(p *peer.Peer, o Options) (*Service, error) {
	return newService(p.Replicated(), p.API(), p.Pinset().Allocator, o), nil
}

// Feature describes the pinning service to the daemon.
func (s *Service) Feature() feature.Feature {
	return feature.Feature{
		Routes: s.routes(), Path: Path + "/", Handler: http.StripPrefix(Path, s.Handler()),
		LeaderTasks: []leadertask.Task{s.SettleTask()}, Resource: s,
	}
}
