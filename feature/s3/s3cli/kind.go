package s3cli

import (
	"context"
	"fmt"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
)

const stillPublicWarning = "going private cannot recall what has been public: other nodes and caches " +
	"keep what they have fetched, and whoever knows a CID can read it there. Bucket snapshots, " +
	"versions of its website and other pins of the same content stay public here too, and " +
	"earlier backups and events keep the names of the objects. Those backups no longer restore " +
	"this bucket, so take a new one afterwards"

const oldBlocksWarning = `the gateway serves the old blocks until all peers have collected ` +
	`garbage; if one has missed that, run "underlay gc" while all are up`

func privateCommand(g *cli.Globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "private BUCKET",
		Short: "Make a bucket private, and encrypt its objects",
		Long: "Make a bucket private. New objects are encrypted at once. The cluster rewrites the " +
			"others and then collects garbage, even if this command ends. Their CIDs go away. A bucket " +
			"with objects needs an administrator. But " + stillPublicWarning + ".",
	}
	wait := addRewriteWait(cmd)
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		b, err := s.API.PrivatizeBucket(ctx, cli.BucketName(args[0]))
		if err != nil {
			return err
		}
		if b.OpenToEverybody() {
			s.Warn(`warning: its policy or ACL still lets everybody read objects; see "underlay s3 ls"`)
		}
		if b.Changing == nil { // there are no objects to convert
			s.Note(`the gateway serves objects that were deleted from it until "underlay gc"`)
			return s.Result(b, "", b.Name+" is private")
		}
		s.Warn("%s", stillPublicWarning)
		if !*wait {
			return s.Result(b, "", b.Name+" is becoming private")
		}
		if b, err = awaitKind(ctx, s, b); err != nil {
			return err
		}
		if err := removeOldBlocks(ctx, s); err != nil {
			return err
		}
		return s.Result(b, "", b.Name+" is private")
	})
}

func onIPFSCommand(g *cli.Globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "on-ipfs BUCKET",
		Short: "Put a bucket on IPFS, where everybody can read its objects by their CIDs",
		Long: "Put a bucket on IPFS, or confirm that it is. Each object and earlier version gets a " +
			"CID, by which everybody can read it, and that cannot be recalled. Objects that were uploaded " +
			"with the encryption AES256 stay private. The cluster rewrites the others, even if this " +
			"command ends.",
	}
	wait := addRewriteWait(cmd)
	yes := cmd.Flags().Bool("yes", false, "confirm that the objects of a private bucket become public")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		name := cli.BucketName(args[0])
		if err := checkPublishing(ctx, s, name, *yes); err != nil {
			return err
		}
		b, err := s.API.SetBucketKind(ctx, name, api.OnIPFS)
		if err != nil {
			return err
		}
		if b.Changing != nil && !*wait {
			return s.Result(b, "", b.Name+" is going on IPFS")
		}
		if b, err = awaitKind(ctx, s, b); err != nil {
			return err
		}
		return s.Result(b, "", b.Name+" is on IPFS")
	})
}

func addRewriteWait(cmd *cobra.Command) *bool {
	return cmd.Flags().Bool("wait", true, "wait until all objects are rewritten")
}

// listedBucket finds a bucket in the caller's list of buckets, or returns the zero Bucket. It does
// not ask for a count of the objects, which the bucket's policy may deny.
func listedBucket(ctx context.Context, s *cli.Session, name string) (api.Bucket, error) {
	if name == "" {
		return api.Bucket{}, nil
	}
	all, err := s.API.Buckets(ctx)
	for _, b := range all {
		if b.Name == name {
			return b, nil
		}
	}
	return api.Bucket{}, err
}

// checkPublishing refuses to move a private bucket to IPFS unless the user has confirmed that.
func checkPublishing(ctx context.Context, s *cli.Session, name string, confirmed bool) error {
	b, err := listedBucket(ctx, s, name)
	if err != nil || confirmed || b.Kind != api.Private {
		return err
	}
	return cli.Usagef("the bucket %s is private. On IPFS everybody can read its objects, and "+
		"that cannot be recalled; confirm with --yes", name)
}

// awaitKind shows the progress until all objects of a bucket have its kind.
func awaitKind(ctx context.Context, s *cli.Session, b api.Bucket) (api.Bucket, error) {
	if b.Changing == nil {
		return b, nil
	}
	err := cli.Follow(ctx, cli.FastPoll, func() (bool, error) {
		latest, err := listedBucket(ctx, s, b.Name)
		switch {
		case cli.IsStatus(err, http.StatusServiceUnavailable): // the next leader resumes the conversion
			return false, nil
		case err != nil:
			return false, err
		case latest.Kind != b.Kind:
			return false, fmt.Errorf("somebody has changed or removed the bucket %s meanwhile", b.Name)
		}
		b = latest
		c := b.Changing
		switch {
		case c == nil:
			return true, nil
		case c.Problem != "":
			return false, fmt.Errorf("cannot rewrite %s; the cluster keeps trying, and "+
				"\"underlay s3 ls\" shows the progress", cli.Printable(c.Problem))
		}
		s.Progress.Show("rewriting", c.DoneBytes, c.Bytes, fmt.Sprintf("%d of %d objects, %s of %s",
			c.DoneVersions, c.Versions, human.Size(c.DoneBytes), human.Size(c.Bytes)))
		return false, nil
	})
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("the cluster goes on rewriting the objects: %w", context.Cause(ctx))
	}
	return b, err
}

// removeOldBlocks collects garbage on all peers, to delete a bucket's unencrypted blocks. The
// leader would do that a little later, but could report no failure to the user.
func removeOldBlocks(ctx context.Context, s *cli.Session) error {
	const until = "all objects are encrypted, but " + oldBlocksWarning
	s.Progress.Show("collecting garbage", 0, 0, "")
	done, err := s.API.CollectGarbage(ctx, false)
	if err != nil {
		return fmt.Errorf("%s: %w", until, err)
	}
	for _, one := range done.PeerMap {
		if _, fault := cli.RemovedBlocks(one); fault != "" {
			return fmt.Errorf("%s: %s: %s", until, one.Peername, fault)
		}
	}
	return nil
}

// kindCell describes the kind of a bucket in a table.
func kindCell(b api.Bucket) string {
	switch c := b.Changing; {
	case b.Unchosen:
		return api.OnIPFS + "?"
	case b.Uncollected:
		return b.Kind + "!"
	case c != nil:
		return fmt.Sprintf("%s (%d%%)", b.Kind, min(99, 100*c.DoneBytes/max(c.Bytes, 1)))
	}
	return b.Kind
}
