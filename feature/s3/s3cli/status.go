package s3cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
)

// bucketFields are the fields about buckets in the JSON of "underlay status".
type bucketFields struct {
	Buckets []string `json:"buckets,omitempty"` // their names
	exposedBuckets
}

// s3Status lists the buckets, with advice about the exposed ones.
func s3Status(ctx context.Context, s *cli.Session, o api.Overview) cli.Status {
	if o.Leader == "" {
		return cli.Status{}
	}
	all, _ := s.API.Buckets(ctx) // on an error, no buckets are listed
	fields := bucketFields{exposedBuckets: exposedAmong(all)}
	for _, b := range all {
		fields.Buckets = append(fields.Buckets, b.Name)
	}
	var lines []string
	if n := len(all); n > 5 {
		lines = []string{fmt.Sprintf("Buckets %d: %s, ...", n, strings.Join(fields.Buckets[:5], ", "))}
	} else if n > 0 {
		lines = []string{fmt.Sprintf("Buckets %d: %s", n, strings.Join(fields.Buckets, ", "))}
	}
	for _, advice := range fields.advice() {
		advice = cli.ExpandCommands(s.Program, advice)
		lines = append(lines, "        "+strings.ToUpper(advice[:1])+advice[1:]+".")
	}
	return cli.Status{Content: cli.StatusSection{Lines: lines, Fields: fields}}
}

// exposedBuckets names the buckets that are more public than their owners may think.
type exposedBuckets struct {
	// Unchosen lists the buckets that are on IPFS because nobody has chosen their kind.
	Unchosen []string `json:"unchosen_buckets,omitempty"`
	// Uncollected lists the private buckets whose old, unencrypted blocks may still exist.
	Uncollected []string `json:"uncollected_buckets,omitempty"`
}

func exposedAmong(all []api.Bucket) (e exposedBuckets) {
	for _, b := range all {
		if b.Unchosen {
			e.Unchosen = append(e.Unchosen, b.Name)
		}
		if b.Uncollected {
			e.Uncollected = append(e.Uncollected, b.Name)
		}
	}
	return e
}

// advice returns a sentence with the remedy for each kind of exposed bucket.
func (e exposedBuckets) advice() (all []string) {
	if len(e.Unchosen) > 0 {
		all = append(all, "everybody can read these buckets through IPFS, and nobody has chosen that: "+
			someOf(e.Unchosen)+`. Run "underlay s3 private BUCKET" or "underlay s3 on-ipfs BUCKET"`)
	}
	if len(e.Uncollected) > 0 {
		all = append(all, "these buckets have become private: "+someOf(e.Uncollected)+". But "+
			oldBlocksWarning)
	}
	return all
}

// someOf lists the first five names, and counts the rest.
func someOf(names []string) string {
	const shown = 5
	list := strings.Join(names[:min(len(names), shown)], ", ")
	if len(names) > shown {
		list += fmt.Sprintf(" and %d more", len(names)-shown)
	}
	return list
}
