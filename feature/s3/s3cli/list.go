package s3cli

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
)

func bucketsCommand(g *cli.Globals) *cobra.Command {
	return g.ReadCommand(&cobra.Command{
		Use:   "ls",
		Short: "List buckets with their owners, sizes, websites, kinds and readers",
	}, listBuckets)
}

func listBuckets(ctx context.Context, s *cli.Session, _ []string) error {
	all, err := s.API.Buckets(ctx)
	if err != nil {
		return err
	}
	copies := cli.CopiesColumn(slices.ContainsFunc(all,
		func(b api.Bucket) bool { return b.Copies != nil }))
	s.BeginTable(append(copies.Cells("BUCKET", "ACCOUNT", "OBJECTS", "SIZE", "VERSIONING", "COPIES",
		"WEBSITE"), "KIND", "READERS")...)
	accounts := s.AccountNames(ctx)
	for _, listed := range all {
		objects, size := "-", "-" // the dashes remain if the bucket's policy denies a listing
		b, err := s.API.Bucket(ctx, listed.Name)
		switch {
		case cli.IsStatus(err, http.StatusForbidden):
			b = listed
		case err != nil:
			return err
		default:
			objects = strconv.FormatUint(*b.Objects, 10)
			size = human.Size(*b.Bytes)
		}
		warnOfBucket(s, b)
		cells := copies.Cells(b.Name, cli.AccountCell(accounts, b.Account), objects, size,
			cmp.Or(strings.ToLower(b.Versioning), "off"), cli.FormatCopies(b.Copies), websiteCell(ctx, s, b))
		s.Row(b, b.Name, append(cells, kindCell(b), readersCell(b))...)
	}
	s.EndTable()
	for _, advice := range exposedAmong(all).advice() {
		if s.HumanOutput() {
			s.Note("%s", advice)
		}
	}
	return nil
}

func readersCell(b api.Bucket) string {
	return cmp.Or(strings.Join(human.OtherReaders(b), "; "), "only the owner")
}

func warnOfBucket(s *cli.Session, b api.Bucket) {
	for _, fault := range b.Faults {
		s.Warn("bucket %s: %s", b.Name, cli.Printable(fault))
	}
	if b.Omitted != "" {
		s.Note("bucket %s: its website leaves out hidden objects, such as %s", b.Name,
			cli.Printable(b.Omitted))
	}
	if c := b.Changing; c != nil && c.Problem != "" {
		s.Warn("bucket %s: cannot rewrite %s", b.Name, cli.Printable(c.Problem))
	}
}

func websiteCell(ctx context.Context, s *cli.Session, b api.Bucket) string {
	if b.Problem != "" {
		return "outdated: " + b.Problem
	}
	if b.Website != "" {
		if n, err := s.API.Name(ctx, b.Website); err == nil {
			return s.AddressOf(n)
		}
	}
	return "-"
}
