package rpc

import (
	"fmt"
	"net"
	"net/http"
	"strings"

	"github.com/ipfs/kubo/commands"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/corehttp"
	"github.com/ipfs/kubo/repo"

	"github.com/underlay/underlay/peer/ipfs"
)

// kubo serves kubo's own commands on any node.
type kubo struct {
	handler  http.Handler // has no node; each request brings one, see callOptions
	repo     string       // directory of the node's repository
	listener net.Listener
	log      *commands.ReqLog // for diag/cmds
}

// newKubo reads the configuration of the HTTP API once, as kubo does. It removes kubo's
// authorizations, because package access has checked them.
func newKubo(o Options) (kubo, error) {
	own, err := o.Node.Repo.Config()
	if err != nil {
		return kubo{}, fmt.Errorf("read configuration of the RPC API: %w", err)
	}
	conf := *own
	conf.API.Authorizations = nil
	settings := ipfs.CopyNode(o.Node)
	settings.Repo = fixedRepo{o.Node.Repo, &conf}
	patchCommands()
	k := kubo{repo: o.Repo, listener: o.Listener, log: &commands.ReqLog{}}
	k.handler, err = corehttp.MakeHandler(settings, o.Listener, corehttp.CheckVersionOption(),
		corehttp.CommandsOption(*k.context(nil)))
	if err != nil {
		return kubo{}, fmt.Errorf("serve RPC API: %w", err)
	}
	k.handler = withDenylists(ipfs.DenylistsOf(o.Node), k.handler)
	return k, nil
}

// fixedRepo is a repository with a fixed configuration.
type fixedRepo struct {
	repo.Repo
	conf *kuboconfig.Config
}

// Config implements repo.Repo.
func (r fixedRepo) Config() (*kuboconfig.Config, error) { return r.conf, nil }

// commands serves all commands on one node.
func (k kubo) commands(node *core.IpfsNode) (http.Handler, error) {
	env := k.context(func() (*core.IpfsNode, error) { return node, nil })
	if _, err := env.GetAPI(); err != nil { // fills a cache that has no lock
		return nil, err
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { k.serve(w, r, env) }), nil
}

// onNodeOf serves all commands on a node that it makes for each request, after kubo's checks.
func (k kubo) onNodeOf(node func(*http.Request) (*core.IpfsNode, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		k.serve(w, r, k.context(func() (*core.IpfsNode, error) { return node(r) }))
	})
}

// onRepo serves commands that open the repository by its path, on another repository.
func (k kubo) onRepo(repo string, node *core.IpfsNode) http.Handler {
	k.repo = repo
	return k.onNodeOf(func(*http.Request) (*core.IpfsNode, error) { return node, nil })
}

func (k kubo) context(node func() (*core.IpfsNode, error)) *commands.Context {
	return &commands.Context{ConfigRoot: k.repo, ReqLog: k.log, ConstructNode: node}
}

// serve runs the command of a request in an environment, which supplies its node.
func (k kubo) serve(w http.ResponseWriter, r *http.Request, env *commands.Context) {
	k.handler.ServeHTTP(w, withOptions(k.sameOrigin(r), func(o *callOptions) { o.env = env }))
}

// sameOrigin lets a page on loopback use the API that has served it. Kubo allows such pages only on
// the port of its listener. The browser sees another port behind a tunnel, or when a peer forwards
// the request.
func (k kubo) sameOrigin(r *http.Request) *http.Request {
	origin := r.Header.Get("Origin")
	if origin != "http://"+r.Host && origin != "https://"+r.Host {
		return r
	}
	host, port, _ := net.SplitHostPort(r.Host)
	_, own, _ := net.SplitHostPort(k.listener.Addr().String())
	if port == own || host != "localhost" && host != "127.0.0.1" && host != "::1" {
		return r
	}
	r = r.Clone(r.Context())
	r.Header.Set("Origin", strings.TrimSuffix(origin, port)+own)
	r.Header.Del("Referer") // kubo would check its port too
	return r
}
