package rest

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/proxy/fault"
)

// This file parses and checks the options of a pin.

// maxName limits a pin's name, in bytes. Every peer loads each pin, and listings include it.
const maxName = 4 << 10

// ParsePinOptions parses and checks a pin's parameters, named as in the REST API. now is the
// cluster time, against which pins expire. Its errors have status 400.
func ParsePinOptions(q url.Values, now time.Time) (clusterapi.PinOptions, error) {
	var o clusterapi.PinOptions
	if err := NormalizeExpiry(q, now); err != nil {
		return o, err
	}
	if err := o.FromQuery(q); err != nil {
		return o, fault.With(http.StatusBadRequest, err)
	}
	if err := CheckPinOptions(q, o); err != nil {
		return o, fault.With(http.StatusBadRequest, err)
	}
	return o, nil
}

// NormalizeExpiry rewrites a pin's expiry in q to the form that IPFS Cluster parses. It refuses an
// expiry in the past.
func NormalizeExpiry(q url.Values, now time.Time) error {
	if text := q.Get("expire-in"); text != "" {
		d, err := human.ParseLifetime(text)
		if err != nil {
			return fault.Errorf(http.StatusBadRequest, "parameter expire-in invalid: %w", err)
		}
		q.Set("expire-in", d.String())
		if d >= time.Second && q.Get("expire-at") == "" { // IPFS Cluster refuses a shorter duration
			q.Set("expire-at", now.Add(d).Format(time.RFC3339Nano))
		}
	}
	if text := q.Get("expire-at"); text != "" {
		at, err := human.ParseTime(text)
		if err == nil && at.Before(now) && !at.IsZero() {
			err = fmt.Errorf("%s is in the past", at.Format(time.RFC3339))
		}
		if err != nil {
			return fault.Errorf(http.StatusBadRequest, "parameter expire-at invalid: %w", err)
		}
		q.Set("expire-at", at.Format(time.RFC3339Nano))
	}
	return nil
}

// CheckPinOptions refuses options that IPFS Cluster accepts or reports too late. For example, it
// would take a misspelt mode for recursive.
func CheckPinOptions(q url.Values, o clusterapi.PinOptions) error {
	if mode := q.Get("mode"); mode != "" && mode != "recursive" && mode != "direct" {
		return fmt.Errorf("parameter mode invalid: %q is neither recursive nor direct", mode)
	}
	if allocations := q.Get("user-allocations"); allocations != "" {
		for s := range strings.SplitSeq(allocations, ",") {
			if _, err := peer.Decode(s); err != nil {
				return fmt.Errorf("parameter user-allocations invalid: peer ID %q: %w", s, err)
			}
		}
	}
	if len(o.Name) > maxName {
		return fmt.Errorf("parameter name invalid: %d bytes, at most %d", len(o.Name), maxName)
	}
	if n := pins.MetadataBytes(o); n > pins.MaxMetadata {
		return fmt.Errorf("parameters meta- invalid: %d bytes of metadata, at most %d", n,
			pins.MaxMetadata)
	}
	return CheckReplication(o.ReplicationFactorMin, o.ReplicationFactorMax)
}

// CheckReplication checks a pair of replication factors. It does not compare a 0, which means the
// default of the cluster.
func CheckReplication(low, high int) error {
	switch {
	case low < -1 || high < -1:
		return errors.New("replication factors must be -1 (everywhere), 0 (the default) or positive")
	case low == 0 || high == 0:
		return nil
	case (low == -1) != (high == -1):
		return errors.New("replication-min and replication-max must both be -1 when one of them is")
	case low > high:
		return fmt.Errorf("replication-min %d is larger than replication-max %d", low, high)
	}
	return nil
}
