package deploy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"

	"github.com/underlay/underlay/config"
)

// TestExposure prints what each way to start a peer exposes (go test -v), and fails on any change.
// Where plain HTTP may come from anywhere, the comment says what keeps public addresses out.
func TestExposure(t *testing.T) {
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "\nWAY\tOPEN LISTENERS\tAPI WITHOUT A CREDENTIAL\tPLAIN HTTP FROM\t",
		"PUBLIC NETWORK\tGATEWAY SERVES\tNEW BUCKETS\tTRUSTED HEADERS")
	for _, way := range []struct {
		name     string
		settings func(*testing.T) config.Config
		want     string
	}{
		{"daemon", byDaemon, "cluster | this machine | this machine | by default | everything"},
		{"dev", byDev, "none | this machine | this machine | no | everything"},
		{"package", byPackage, "gateway,cluster | nobody | this machine | by default | everything"},
		{"init", byInit, "gateway,api,s3,cluster | nobody | private addresses | no | pins"},
		{"join", byJoin, "gateway,api,s3,cluster | nobody | private addresses | no | pins"},
		{"image", byImage, "gateway,cluster | this machine | this machine | by default | everything"},
		{"compose", byCompose("container/compose.yaml", "peer1"), // ports on loopback
			"gateway,api,s3,cluster | nobody | anywhere | by default | everything"},
		{"compose for kubo", byCompose("container/ipfs.yaml", "ipfs-peer1"), // no published port
			"gateway,api,cluster | the network | anywhere | by default | everything"},
		{"Umbrel", byCompose("umbrel/underlay/docker-compose.yml", "peer"), // no published port
			"gateway,api,cluster | nobody | anywhere | by default | everything"},
		{"chart", byChart, // an internal service
			"gateway,api,api.rest,psa,s3,cluster | nobody | anywhere | by default | everything"},
		{"AWS", byStack, // security groups
			"gateway,api,s3,cluster | nobody | anywhere | by default | everything"},
	} {
		t.Run(way.name, func(t *testing.T) {
			c := way.settings(t)
			row := exposure(c)
			fmt.Fprint(table, "\n", way.name, "\t", strings.Join(row, "\t"))
			if got, want := strings.Join(row, " | "), way.want+" | private | For,Proto"; got != want {
				t.Errorf("got  %s\nwant %s", got, want)
			}
			// The chart repeats the program's defaults, because its image may be an older one.
			if way.name != "chart" && slices.ContainsFunc([]string{"s3.buckets",
				"gateway.trusted_headers"}, c.IsSet) {
				t.Error("an installer sets the kind of buckets or the trusted headers")
			}
		})
	}
	if err := table.Flush(); err != nil {
		t.Fatal(err)
	}
	t.Log(text.String())
}

// exposure returns the cells of a row.
func exposure(c config.Config) []string {
	var open []string
	for _, l := range c.Listeners() {
		if l.Addr != "" && !strings.HasPrefix(l.Addr, "127.") {
			open = append(open, strings.TrimRight(strings.TrimSuffix(l.Setting, "listen"), "._"))
		}
	}
	anonymous, plain, network := "this machine", "this machine", "no"
	switch api := c.API; {
	case api.RequireToken || api.AdminToken != "" || api.AdminTokenFile != "":
		anonymous = "nobody"
	case len(c.ExposedListeners()) > 0:
		anonymous = "the network"
	}
	switch {
	case len(c.ExposedListeners()) == 0 && !slices.Contains(open, "s3"):
	case c.API.PublicHTTP:
		plain = "anywhere"
	default:
		plain = "private addresses"
	}
	switch {
	case c.IsPublicByDefault():
		network = "by default"
	case c.PublicNetwork: // this would publish a peer that has been private
		network = "always"
	}
	return []string{cmp.Or(strings.Join(open, ","), "none"), anonymous, plain, network,
		c.Gateway.WithoutKey, cmp.Or(c.S3.Buckets, "private"),
		strings.ReplaceAll(strings.Join(c.Gateway.TrustedHeaders, ","), "X-Forwarded-", "")}
}
