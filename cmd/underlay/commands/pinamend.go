package commands

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinmerge"
)

// This file lets "pin add" work with members of the previous release, which cannot amend a claim.
// The command then merges the options itself. A balancer may send each request to another release.

// amend pins a CID, and keeps the other options of the caller's claim.
func amend(ctx context.Context, c *client.Client, cid string,
	query url.Values) (clusterapi.Pin, error) {
	joined := maps.Clone(query)
	if query.Has("reset") {
		joined.Set("reset", strings.Join(query["reset"], ","))
	}
	pin, err := c.Amend(ctx, cid, joined)
	if client.CodeOf(err) != api.CodeUnknownRoute && !cli.IsStatus(err, http.StatusMethodNotAllowed) {
		return pin, err
	}
	old, err := ownOptions(ctx, c, cid)
	if err != nil {
		return pin, fmt.Errorf("read the options of the pin: %w", err)
	}
	var given clusterapi.PinOptions
	if err := given.FromQuery(query); err != nil {
		return pin, cli.UsageError{Err: err}
	}
	merged, err := queryOf(pinmerge.Amend(old, given, query["reset"]))
	if err != nil {
		return pin, err
	}
	return c.Pin(ctx, cid, merged)
}

// ownOptions returns the options of the caller's claim on a CID. They are zero without a claim.
func ownOptions(ctx context.Context, c *client.Client,
	cid string) (none clusterapi.PinOptions, _ error) {
	claims, err := c.Claims(ctx, cid)
	if cli.IsStatus(err, http.StatusNotFound) {
		return none, nil
	} else if err != nil {
		return none, err
	}
	self, err := c.Self(ctx)
	i := slices.IndexFunc(claims, func(claim api.Claim) bool {
		return claim.Owner == cmp.Or(self.Account, authz.ByCluster) &&
			(claim.ExpireAt.IsZero() || claim.ExpireAt.After(time.Now()))
	})
	if err != nil || i < 0 {
		return none, err
	}
	// A claim does not show whether it follows the default number of copies, so assume that it does
	// if it has that number. Tenants cannot read the default, and keep their number.
	own := claims[i].PinOptions
	usual, err := c.Replication(ctx)
	if err != nil && !cli.IsStatus(err, http.StatusForbidden) {
		return none, err
	}
	if usual.Copies == (api.CopyRange{Min: own.ReplicationFactorMin, Max: own.ReplicationFactorMax}) {
		own.ReplicationFactorMin, own.ReplicationFactorMax = 0, 0
	}
	return own, nil
}

func queryOf(o clusterapi.PinOptions) (url.Values, error) {
	text, err := o.ToQuery()
	if err != nil {
		return nil, err
	}
	return url.ParseQuery(text)
}

// amendSender returns a sender that passes each line to amend, if the peer refuses it as invalid.
func amendSender(c *client.Client) bulkSender {
	return func(ctx context.Context, in io.Reader, report func(client.BulkResult) error) error {
		var sent sentLines
		return c.Bulk(ctx, io.TeeReader(in, &sent), func(result client.BulkResult) error {
			line := sent.take(result.Line)
			if result.Status != http.StatusBadRequest || result.Cid == "" {
				return report(result)
			}
			err := amendLine(ctx, c, line)
			result.Status, result.Error = http.StatusOK, ""
			if refusal, ok := errors.AsType[*client.Error](err); ok {
				result.Status, result.Error = refusal.Status, err.Error()
			} else if err != nil {
				return fmt.Errorf("line %d: %w", result.Line, err)
			}
			return report(result)
		})
	}
}

// amendLine calls amend for a line with a bulkChange.
func amendLine(ctx context.Context, c *client.Client, line []byte) error {
	var change bulkChange
	if err := json.Unmarshal(line, &change); err != nil {
		return err
	}
	query, err := queryOf(change.PinOptions)
	if err != nil {
		return err
	}
	query["reset"] = change.Reset
	_, err = amend(ctx, c, change.Cid, query)
	return err
}

// sentLines keeps the lines of a request until their results arrive, which they do in order.
type sentLines struct {
	mu    sync.Mutex
	text  bytes.Buffer
	taken int // the number of the last line that has left text
}

// Write implements io.Writer.
func (s *sentLines) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.Write(p)
}

// take returns the line with a number, and forgets it and all earlier ones.
func (s *sentLines) take(number int) (line []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for ; s.taken < number; s.taken++ {
		line, _ = s.text.ReadBytes('\n') // a line that was never sent is empty
	}
	return line
}
