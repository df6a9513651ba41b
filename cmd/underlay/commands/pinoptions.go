package commands

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
)

// pinOptions are the flags that add and pin add share.
type pinOptions struct {
	flags    *pflag.FlagSet
	name     string
	on, meta []string
	expireIn time.Duration
	amends   bool           // the command can take options back, see addResets
	copies   *api.CopyRange // nil without --copies
}

// replicationFlags returns IPFS Cluster's spellings of --copies, which are also the parameters of
// the API.
func replicationFlags() []string {
	return []string{"replication", "replication-min", "replication-max"}
}

func pinFlags(g *cli.Globals, cmd *cobra.Command) *pinOptions {
	flags := cmd.Flags()
	o := &pinOptions{flags: flags}
	flags.StringVarP(&o.name, "name", "n", "", "`name` of the pin")
	flags.Func("copies", "keep this `number` of copies, such as 2, 2-3 or all (default: the "+
		"cluster's)", func(s string) (err error) {
		o.copies, err = parseCopiesArgument([]string{s})
		return err
	})
	for _, name := range replicationFlags() {
		flags.Int(name, 0, "")
		flags.Lookup(name).Hidden = true
	}
	flags.StringSliceVar(&o.on, "on", nil, "`peers` that hold the copies, by name or ID; repeatable")
	flags.Func("expire-in", "unpin after this `time`, such as 72h or 30d",
		func(s string) (err error) {
			if o.expireIn = 0; s != "never" || !o.amends {
				o.expireIn, err = human.ParseLifetime(s)
			}
			return err
		})
	flags.StringArrayVar(&o.meta, "meta", nil, "metadata as `key=value`; repeatable")
	cli.CompleteFlag(cmd, "on", g.Completion(completePeers))
	return o
}

// copyFlags copies the named flags to query parameters. It skips flags that have their default
// value.
func copyFlags(query url.Values, flags *pflag.FlagSet, names ...string) {
	for _, name := range names {
		if f := flags.Lookup(name); f.Value.String() != f.DefValue {
			query.Set(name, f.Value.String())
		}
	}
}

// query returns the options as parameters of the API.
func (o *pinOptions) query(ctx context.Context, s *cli.Session) (url.Values, error) {
	q := url.Values{}
	copyFlags(q, o.flags, append(replicationFlags(), "name")...)
	if o.copies != nil {
		if slices.ContainsFunc(replicationFlags(), q.Has) {
			return nil, cli.Usagef("--copies and --replication mean the same; use only --copies")
		}
		if *o.copies != (api.CopyRange{}) { // "default" is the same as no flag
			q.Set("replication-min", strconv.Itoa(o.copies.Min))
			q.Set("replication-max", strconv.Itoa(o.copies.Max))
		}
	}
	if o.expireIn != 0 {
		q.Set("expire-in", o.expireIn.String())
	}
	meta, err := parseMetaFlags(o.meta)
	if err != nil {
		return nil, err
	}
	for key, value := range meta {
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
		// Ask for one copy per listed peer, because the cluster's default may be all peers.
		if !slices.ContainsFunc(replicationFlags(), q.Has) {
			q.Set("replication", strconv.Itoa(len(ids)))
		}
	}
	return q, nil
}

// addResets adds the options that the flags set back to their defaults to the result of query.
func (o *pinOptions) addResets(q url.Values) {
	reset := func(option string, isDefault bool, flags ...string) {
		if isDefault && slices.ContainsFunc(flags, o.flags.Changed) {
			q.Add("reset", option)
		}
	}
	reset("name", o.name == "", "name")
	reset("expiry", o.expireIn == 0, "expire-in")
	reset("copies", !slices.ContainsFunc(replicationFlags(), q.Has), "copies", "replication")
	reset("peers", len(o.on) == 0, "on")
	for _, pair := range o.meta {
		if key, value, _ := strings.Cut(pair, "="); value == "" {
			q.Del("meta-" + key)
			q.Add("reset", "meta-"+key)
		}
	}
}
