package main

import (
	"cmp"
	"log/slog"
	"net"
	"net/http"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/health"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/buckets"
	"github.com/underlay/underlay/proxy/s3"
)

func newBuckets(p *peer.Peer, accounts *access.Registry) *buckets.Store {
	return buckets.New(buckets.Options{State: p.Replicated(), Pins: p.API(), Names: p.Published(),
		DAG: p.Node().DAG, Owner: accounts.Owner})
}

func s3Keys(conf config.Config, p *peer.Peer) access.S3 {
	own := ""
	if host, port, err := net.SplitHostPort(conf.S3.Listen); err == nil {
		address := net.JoinHostPort(cmp.Or(host, "0.0.0.0"), port)
		if own = "http://" + address; conf.API.TLSCert != "" {
			own = "https://" + address
		}
	}
	return access.S3{Sealer: p.API().Secrets, Region: conf.S3.Region,
		Endpoint: cmp.Or(conf.S3.PublicURL.Bare(), own)}
}

// openS3 returns the S3 API with health checks, or nil if it is off.
func openS3(conf config.S3, door *entrance, ready func() error, env environment,
	logger *slog.Logger) (http.Handler, error) {
	if conf.Listen == "" {
		return nil, nil
	}
	api, err := s3.New(s3.Options{Buckets: door.buckets, Keys: door.guard, Region: conf.Region,
		Domain: conf.Domain, Logger: logging.Named(logger, logging.API)})
	if err != nil {
		return nil, err
	}
	counted := env.figures.S3(api.Target, api)
	checked := health.Handler(ready, counted)
	return env.requests("s3", true, logger,
		http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if api.Target(r) == "object" { // on the host of a bucket, /healthz is a key
				counted.ServeHTTP(w, r)
			} else {
				checked.ServeHTTP(w, r)
			}
		})), nil
}
