package main

import (
	"cmp"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/underlay/underlay/cli"
)

// describe prints the addresses of the peers and of the endpoint, and on a terminal also some
// commands to try.
func (c *devCluster) describe() {
	hasEndpoint := c.endpoint != devEndpoint{}
	gateway, api := cmp.Or(c.endpoint.Gateway, "none"), cmp.Or(c.endpoint.API, "none")
	if !cli.IsTerminal(c.env.stdout) {
		for _, p := range c.peers {
			fmt.Fprintf(c.env.stdout, "%s (process %d): gateway %s, API %s\n", p.Name, p.PID,
				p.Gateway, p.API)
		}
		if hasEndpoint {
			fmt.Fprintf(c.env.stdout, "endpoint: %s for the gateway, %s for the API\n", gateway, api)
		}
		return
	}
	table := tabwriter.NewWriter(c.env.stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "\nPEER\tPROCESS\tGATEWAY\tAPI\n")
	for _, p := range c.peers {
		fmt.Fprintf(table, "%s\t%d\t%s\t%s\n", p.Name, p.PID, p.Gateway, p.API)
	}
	if hasEndpoint {
		fmt.Fprintf(table, "endpoint\t\t%s\t%s\n", gateway, api)
	}
	table.Flush()
	if hasEndpoint {
		fmt.Fprintln(c.env.stdout, "\nThe endpoint passes each request to the next ready peer.")
	}
	c.suggestCommands()
}

func (c *devCluster) suggestCommands() {
	first, last := c.peers[0], c.peers[len(c.peers)-1]
	api := cmp.Or(c.endpoint.API, first.API)
	network := "The cluster is private and stays on this machine."
	if c.public {
		network = "The cluster is part of the public IPFS network."
	}
	c.env.printf(`
The console is at %[1]s/ui/
%[7]s

Try this in another terminal:
%[2]s  echo "Hello" > hello.txt
  underlay add --name=hello hello.txt
  underlay status
Stop a peer and look again:
  kill %[3]d
  underlay status
Clients of kubo and IPFS Cluster also work:
  curl -F file=@hello.txt '%[8]s/api/v0/add?cid-version=1'
  ipfs --api /ip4/127.0.0.1/tcp/%[4]s add hello.txt
  ipfs-cluster-ctl --host /ip4/127.0.0.1/tcp/%[5]d status
So do clients of S3, with the settings from:
  underlay s3 key create

Data, settings and logs are in %[6]s.
`, first.API, cli.UseHint(c.env.lookup, first.API), last.PID, api[strings.LastIndex(api, ":")+1:],
		first.rest, c.dir, network, api)
}
