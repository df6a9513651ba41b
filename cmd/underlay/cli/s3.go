package cli

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/textfile"
)

func s3Command(g *globals) *cobra.Command {
	k := grants{g, client.S3Keys, "key", []string{"ID", "NAME", "BUCKET"},
		func(c client.Grant) []string { return []string{c.ID, c.Name, cmp.Or(c.Bucket, "all")} }}
	keys := commandGroup(&cobra.Command{Use: "key", Short: "Create, list, change and revoke S3 keys"},
		s3KeyCommand(g), k.listCommand(column{"KIND", kindOfKey}, column{"LIMIT", limitOfKey}),
		keyUpdateCommand(k), k.removeCommand())
	return commandGroup(&cobra.Command{
		Use:   "s3",
		Short: "Manage the keys and buckets of the S3 API",
		Long: "Manage the keys and buckets of the S3 API. Objects are for S3 clients such as aws, " +
			"rclone and restic; \"underlay s3 key create\" prints their settings.",
	}, keys, bucketsCommand(g), privateCommand(g), onIPFSCommand(g), snapshotCommand(g),
		giveBucketCommand(g))
}

func bucketName(arg string) string {
	return strings.TrimSuffix(strings.TrimPrefix(arg, "s3://"), "/")
}

func snapshotCommand(g *globals) *cobra.Command {
	return g.command(&cobra.Command{
		Use:   "snapshot BUCKET",
		Short: "Pin the objects of a bucket as a folder, and print its CID",
		Long: "Pin the objects of a bucket as a folder, and print its CID. The folder does not follow " +
			"later changes, and keeps its content until \"underlay pin rm\" removes it.",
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
		Short: "Transfer a bucket to another account",
	}, func(ctx context.Context, s *session, args []string) error {
		b, err := s.api.GiveBucket(ctx, bucketName(args[0]), args[1])
		if err != nil {
			return err
		}
		return s.result(b, "", b.Name+" belongs to "+args[1])
	})
}

func s3KeyCommand(g *globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "create [NAME]",
		Short: "Create a key, and print the settings for aws, rclone and restic",
		Long: "Create a key, and print the settings for aws, rclone and restic. The secret is not " +
			"shown again. The key acts for your account, for the owner of --bucket, or for the account " +
			"of --for. All keys of an account have the same buckets, so a new one replaces a lost one. " +
			"Without --private or --on-ipfs, a terminal is asked; elsewhere the setting s3.buckets " +
			"decides. --quiet prints only the variables.",
		Example: "  eval \"$(underlay s3 key create --private -q)\"\n" +
			"  underlay s3 key create --private --for backups --max-bytes 2TB\n" +
			"  underlay s3 key create --bucket uploads --no-delete shop\n" +
			"  underlay s3 key create --bucket photos --read-only viewer\n" +
			"  underlay s3 key create --import OLDACCESSKEY < secret.txt",
	}
	var r wire.S3KeyRequest
	flags, own := addGrantFlags(cmd, false), addKeyFlags(cmd)
	readOnly := cmd.Flags().Bool("read-only", false, "allow only reads")
	cmd.Flags().StringVar(&r.Bucket, "bucket", "", "allow only the bucket with this `name`")
	cmd.Flags().StringVar(&r.ID, "import", "", "use an access `key` that clients already have; its "+
		"secret is read from standard input")
	return g.command(cmd, func(ctx context.Context, s *session, args []string) (err error) {
		switch {
		case *readOnly && len(flags.scopes) > 0:
			return usagef("--read-only and --scope exclude each other")
		case *readOnly:
			flags.scopes = []string{"read"}
		case len(flags.scopes) == 0:
			flags.scopes = []string{"add", "pin"}
		}
		r.GrantRequest, err = flags.request(strings.Join(args, ""))
		if err != nil {
			return err
		}
		if err := own.apply(&r.GrantRequest); err != nil {
			return err
		}
		return createS3Key(ctx, s, r, own.createsBuckets(r.Scopes))
	})
}

// findBucket returns the bucket with a name, or the zero value.
func findBucket(ctx context.Context, s *session, name string) (wire.Bucket, error) {
	if name == "" {
		return wire.Bucket{}, nil
	}
	all, err := s.api.Buckets(ctx)
	if err != nil {
		return wire.Bucket{}, err
	}
	for _, b := range all {
		if b.Name == name {
			return b, nil
		}
	}
	return wire.Bucket{}, nil
}

func createS3Key(ctx context.Context, s *session, r wire.S3KeyRequest, createsBuckets bool) error {
	if line := textfile.Lines(s.Stdin); r.ID != "" && line.Scan() {
		r.Secret = strings.TrimSpace(line.Text())
	}
	r.Bucket = bucketName(r.Bucket)
	existing, err := findBucket(ctx, s, r.Bucket)
	if err != nil {
		return err
	}
	r.For = cmp.Or(r.For, existing.Account)
	if createsBuckets && existing.Name == "" && r.Kind == "" {
		r.Kind, err = s.askKind()
		if err != nil {
			return err
		}
	}
	key, err := s.api.CreateS3Key(ctx, r)
	if err != nil {
		return err
	}
	switch missing := r.Bucket != "" && existing.Name == ""; {
	case missing && !createsBuckets:
		s.warn("the bucket %s does not exist, and this key cannot create it", r.Bucket)
	case missing && r.For == "":
		s.warn("the bucket %s does not exist. If this key creates it, it belongs to your account; "+
			"--for names another one", r.Bucket)
	}
	noteLimits(ctx, s, key, existing.Account)
	s.noteKind(key, existing)
	return printS3Key(ctx, s, key)
}

func printS3Key(ctx context.Context, s *session, key wire.S3Key) error {
	if key.Endpoint == "" { // without one, clients would send their data to Amazon
		s.warn("this peer does not serve S3; set s3.listen to 127.0.0.1:9098 and restart it")
		key.Endpoint = "http://127.0.0.1:9098"
	}
	if there, everywhere := reachedFrom(s.api.URL(), key.Endpoint); everywhere {
		if strings.HasPrefix(s.api.URL(), "https:") { // a balancer may add TLS
			there.Scheme = "https"
		}
		key.Endpoint = there.String()
	}
	if s.json {
		return s.object(key)
	}
	text := s3Variables
	if !s.quiet {
		text = "# For aws, restic, Hugo and the SDKs, in this shell:\n" + text + s3Settings
	}
	s.printf("%s", strings.NewReplacer("{id}", key.ID, "{endpoint}", key.Endpoint,
		"{region}", key.Region, "{secret}", shellQuote(key.Secret),
		"{bucket}", cmp.Or(key.Bucket, "restic")).Replace(text))
	s.note("this key acts for the account %q; its secret is not shown again",
		s.accountNames(ctx)(key.Account))
	return nil
}

// noteLimits warns if a key can do less than its flags suggest.
func noteLimits(ctx context.Context, s *session, key wire.S3Key, bucketOwner string) {
	if slices.Contains(key.Scopes, "admin") {
		return
	}
	if slices.Contains(key.Scopes, "add") && !slices.Contains(key.Scopes, "pin") {
		s.warn("this key can only read; writing objects needs the scope pin")
	}
	if bucketOwner != "" && bucketOwner != key.Account {
		s.warn("the bucket %s belongs to %q; this key works only if a policy or an ACL allows it",
			key.Bucket, s.accountNames(ctx)(bucketOwner))
	}
}

const s3Variables = `export AWS_ACCESS_KEY_ID={id}
export AWS_SECRET_ACCESS_KEY={secret}
export AWS_ENDPOINT_URL_S3={endpoint}
export AWS_REGION={region} AWS_DEFAULT_REGION={region}`

const s3Settings = `

# For restic, also:
export RESTIC_REPOSITORY=s3:{endpoint}/{bucket}

# For "aws --profile underlay":
aws configure set --profile underlay aws_access_key_id {id}
aws configure set --profile underlay aws_secret_access_key {secret}
aws configure set --profile underlay endpoint_url {endpoint}
aws configure set --profile underlay region {region}

# For "rclone lsd underlay:":
rclone config create underlay s3 provider=Other endpoint={endpoint} region={region} \
  acl=bucket-owner-full-control bucket_acl=private \
  access_key_id={id} secret_access_key={secret}`
