package main

import (
	"errors"
	"fmt"
	"net"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/httpserver"
)

// listenerSet holds a peer's HTTP listeners; tls, rest, psa and s3 are nil when they are off.
type listenerSet struct{ gateway, tls, api, rest, psa, s3 net.Listener }

func listen(conf config.Config) (set *listenerSet, err error) {
	set = &listenerSet{}
	for _, l := range []struct {
		setting, addr string
		to            *net.Listener
	}{
		{"gateway.listen", conf.Gateway.Listen, &set.gateway},
		{"gateway.tls_listen", conf.Gateway.TLSListen, &set.tls},
		{"api.listen", conf.API.Listen, &set.api},
		{"api.rest_listen", conf.API.RESTListen, &set.rest},
		{"psa.listen", conf.PSA.Listen, &set.psa},
		{"s3.listen", conf.S3.Listen, &set.s3},
	} {
		if l.addr == "" {
			continue
		}
		*l.to, err = httpserver.Listen(l.addr)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("%s: %w", l.setting, err), set.Close())
		}
	}
	return set, nil
}

// Close closes all listeners. The servers may have closed some already.
func (s *listenerSet) Close() error {
	var errs []error
	for _, l := range []net.Listener{s.gateway, s.tls, s.api, s.rest, s.psa, s.s3} {
		if l == nil {
			continue
		}
		if err := l.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
