package restdiff

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/api/rest/client"

	"github.com/underlay/underlay/test/apidiff"
)

// The clients that come with IPFS Cluster.
const (
	plainClient = "client"
	failover    = "failover client" // its first peer does not answer
	roundRobin  = "round-robin client"
)

// call is an action that calls a method of the Go client.
type call struct {
	client, method string
	run            func(ctx context.Context, c client.Client, vars variables) (any, error)
}

// method returns a step that calls a method of a kind of client.
func method(kind, name string,
	do func(ctx context.Context, c client.Client, vars variables) (any, error)) step {
	return step{label: name, action: call{kind, name, do}}
}

func (cl call) uses() []string { return []string{cl.client + "." + cl.method} }

// do calls the method. The fields of the response are "body", which is the result in JSON, and
// "error".
func (cl call) do(ctx context.Context, t *target, vars variables) (apidiff.Response, error) {
	c, err := t.client(cl.client)
	if err != nil {
		return nil, err
	}
	result, err := cl.run(ctx, c, vars)
	a := make(apidiff.Response)
	if err != nil {
		a["error"] = err.Error()
		if status, ok := errors.AsType[clusterapi.Error](err); ok {
			a["error"] = fmt.Sprintf("%d: %s", status.Code, status.Message)
		}
	}
	raw, err := json.Marshal(result)
	if err != nil {
		return nil, fmt.Errorf("encode the result: %w", err)
	}
	a[apidiff.Body] = string(raw)
	return a, nil
}

// client returns a client of the given kind. It keeps no connections, so that peers can stop.
func (tg *target) client(kind string) (client.Client, error) {
	at, err := url.Parse(tg.rest)
	if err != nil {
		return nil, err
	}
	reachable := func() *client.Config {
		return &client.Config{Host: at.Hostname(), Port: at.Port(), DisableKeepAlives: true,
			LogLevel: "fatal"}
	}
	unreachable := reachable()
	unreachable.Port = "1"
	switch kind {
	case failover:
		return client.NewLBClient(&client.Failover{}, []*client.Config{unreachable, reachable()}, 2)
	case roundRobin:
		return client.NewLBClient(&client.RoundRobin{}, []*client.Config{reachable(), reachable()}, 2)
	}
	return client.NewDefaultClient(reachable())
}

// collect runs a method that streams, and returns all items.
func collect[T any](stream func(chan<- T) error) (any, error) {
	out := make(chan T)
	failed := make(chan error, 1)
	go func() { failed <- stream(out) }()
	all := []T{}
	for item := range out {
		all = append(all, item)
	}
	return all, <-failed
}
