package pinservice

import (
	"context"
	"log/slog"
	"net/http"

	"github.com/ipfs/go-cid"
	libp2p "github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/feature"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/proxy/upload"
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

	// Accounts checks the credentials behind upload links.
	Accounts *accounts.Guard
	// Gateway is the URL of the gateway for those links; empty: there is none.
	Gateway string
	// Uploads is the memory for uploads through links; nil: no limit.
	Uploads *upload.Budget
	// Denies reports whether an uploaded block is denied.
	Denies func(cid.Cid) bool
}

// uploadParts are the parts of a Service that only uploads use.
type uploadParts struct {
	self     libp2p.ID
	writes   *pins.Pinset
	denies   func(cid.Cid) bool
	maxEqual int // see maxEqualUploads

	accounts *accounts.Guard
	gateway  string
	budget   *upload.Budget
	upgrade  func(context.Context) (api.Upgrade, error)
	links    *linkStore
	tries    tryCounter
}

// Open returns the pinning service of a peer.
func Open(p *peer.Peer, o Options) (*Service, error) {
	s := newService(p.Replicated(), p.API(), p.Pinset().Allocator, o)
	s.uploadParts = uploadParts{self: p.ID(), writes: p.Pinset(), denies: o.Denies,
		maxEqual: maxEqualUploads, accounts: o.Accounts, gateway: o.Gateway, budget: o.Uploads,
		upgrade: p.API().Upgrade, links: newLinkStore(p.Replicated(), p.Secrets(), p.Now)}
	return s, nil
}

// Feature describes the pinning service to the daemon.
func (s *Service) Feature() feature.Feature {
	return feature.Feature{
		Routes: append(s.routes(), s.uploadRoutes()...),
		Path:   Path + "/", Handler: http.StripPrefix(Path, s.Handler()),
		Gateway:     map[string]http.Handler{gatewayconf.UploadPath: http.HandlerFunc(s.serveLink)},
		LeaderTasks: []leadertask.Task{s.SettleTask(), s.links.sweepTask()}, Resource: s,
	}
}
