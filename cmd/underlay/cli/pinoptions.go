package cli

import (
	"context"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// pinOptions are the flags that add and pin add share.
type pinOptions struct {
	name                                 string
	replication, replicationMin, replMax int
	on                                   []string
	expireIn                             time.Duration
	meta                                 []string
}

func pinFlags(g *globals, cmd *cobra.Command) *pinOptions {
	o := &pinOptions{}
	flags := cmd.Flags()
	flags.StringVarP(&o.name, "name", "n", "", "`name` of the pin")
	flags.IntVar(&o.replication, "replication", 0, "make this `number` of copies; -1: one on each "+
		"peer (default: the cluster's setting)")
	flags.IntVar(&o.replicationMin, "replication-min", 0, "minimum `number` of copies, if it differs")
	flags.IntVar(&o.replMax, "replication-max", 0, "maximum `number` of copies, if it differs")
	flags.StringSliceVar(&o.on, "on", nil, "`peers` that hold the copies, by name or ID; repeatable")
	durationVar(flags, &o.expireIn, "expire-in", "unpin after this `time`, such as 72h or 30d")
	flags.StringArrayVar(&o.meta, "meta", nil, "metadata as `key=value`; repeatable")
	// Fails only for an unknown flag.
	_ = cmd.RegisterFlagCompletionFunc("on", g.completing(offerPeers))
	return o
}

// query returns the options as parameters of the API.
func (o *pinOptions) query(ctx context.Context, s *session) (url.Values, error) {
	q := url.Values{}
	if o.name != "" {
		q.Set("name", o.name)
	}
	for _, number := range []struct {
		name  string
		value int
	}{{"replication", o.replication}, {"replication-min", o.replicationMin},
		{"replication-max", o.replMax}} {
		if number.value != 0 {
			q.Set(number.name, strconv.Itoa(number.value))
		}
	}
	if o.expireIn != 0 {
		q.Set("expire-in", o.expireIn.String())
	}
	for _, pair := range o.meta {
		key, value, ok := strings.Cut(pair, "=")
		if !ok || key == "" {
			return nil, usagef("--meta must have the form key=value, not %q", pair)
		}
		q.Set("meta-"+key, value)
	}
	var ids []string
	for _, name := range o.on {
		id, err := findPeer(ctx, s, name)
		if err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	if len(ids) > 0 {
		q.Set("user-allocations", strings.Join(ids, ","))
		// The default may be all peers.
		if o.replication == 0 && o.replicationMin == 0 && o.replMax == 0 {
			q.Set("replication", strconv.Itoa(len(ids)))
		}
	}
	return q, nil
}
