package cli

import (
	"cmp"
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/human"
)

func s3Command(g *globals) *cobra.Command {
	k := grants{g, client.S3Keys, "key", []string{"ID", "NAME", "BUCKET"},
		func(c client.Grant) []string { return []string{c.ID, c.Name, cmp.Or(c.Bucket, "all")} }}
	keys := family(&cobra.Command{Use: "key", Short: "Create, list, change and revoke S3 keys"},
		s3KeyCommand(g), k.listCommand(), k.updateCommand(), k.removeCommand())
	return family(&cobra.Command{
		Use:   "s3",
		Short: "Manage the keys and buckets of the S3 API",
		Long: "Manage the keys and buckets of the S3 API. Objects are for S3 clients such as aws, rclone " +
			"and restic; \"underlay s3 key create\" prints their settings.",
	}, keys, bucketsCommand(g), snapshotCommand(g), giveBucketCommand(g))
}

func bucketName(arg string) string {
	return strings.TrimSuffix(strings.TrimPrefix(arg, "s3://"), "/")
}

func bucketsCommand(g *globals) *cobra.Command {
	return g.reading(&cobra.Command{
		Use:   "ls",
		Short: "List buckets with their owners, sizes and websites",
		Args:  cobra.NoArgs,
	}, func(ctx context.Context, s *session, _ []string) error {
		all, err := s.api.Buckets(ctx)
		if err != nil {
			return err
		}
		l := s.list("BUCKET", "ACCOUNT", "OBJECTS", "SIZE", "VERSIONING", "WEBSITE")
		called := s.accountNames(ctx)
		for _, listed := range all {
			b, err := s.api.Bucket(ctx, listed.Name)
			if err != nil {
				return err
			}
			site := "-"
			if b.Problem != "" {
				site = "outdated: " + b.Problem
			} else if b.Website != "" {
				if n, err := s.api.Name(ctx, b.Website); err == nil {
					site = n.Address(s.gatewayURL(ctx))
				}
			}
			l.add(b, b.Name, b.Name, called(b.Account), strconv.FormatUint(*b.Objects, 10),
				human.Size(*b.Bytes), cmp.Or(strings.ToLower(b.Versioning), "off"), site)
		}
		return l.end()
	})
}

func snapshotCommand(g *globals) *cobra.Command {
	return g.command(&cobra.Command{
		Use:   "snapshot BUCKET",
		Short: "Pin the objects of a bucket as a folder, and print its CID",
		Long: "Pin the objects of a bucket as a folder, and print its CID. The folder does not follow " +
			"later changes, and keeps its content until \"underlay pin rm\" removes it.",
		Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, s *session, args []string) error {
		b, err := s.api.SnapshotBucket(ctx, bucketName(args[0]))
		if err != nil {
			return err
		}
		return s.result(b, b.Cid, b.Cid)
	})
}

func giveBucketCommand(g *globals) *cobra.Command {
	return g.command(&cobra.Command{
		Use:   "give BUCKET ACCOUNT",
		Short: "Hand a bucket over to another account",
		Args:  cobra.ExactArgs(2),
	}, func(ctx context.Context, s *session, args []string) error {
		b, err := s.api.GiveBucket(ctx, bucketName(args[0]), args[1])
		if err != nil {
			return err
		}
		return s.result(b, "", b.Name+" belongs to "+args[1])
	})
}
