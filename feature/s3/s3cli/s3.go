package s3cli

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/feature/accounts/accountscli"
	"github.com/underlay/underlay/internal/textfile"
)

func s3Command(g *cli.Globals) *cobra.Command {
	k := accountscli.Credentials{Globals: g, Kind: client.S3Keys, Noun: "key",
		Headings: []string{"ID", "NAME", "BUCKET"},
		Cells:    func(c client.Grant) []string { return []string{c.ID, c.Name, cmp.Or(c.Bucket, "all")} }}
	keys := cli.CommandGroup(&cobra.Command{Use: "key",
		Short: "Create, list, change and revoke S3 keys"},
		s3KeyCommand(g), k.ListCommand(accountscli.Column{Heading: "KIND", Cell: kindOfKey},
			accountscli.Column{Heading: "LIMIT", Cell: limitOfKey}),
		keyUpdateCommand(k), k.RemoveCommand())
	return cli.CommandGroup(&cobra.Command{
		Use:   "s3",
		Short: "Manage the keys and buckets of the S3 API",
		Long: "Manage the keys and buckets of the S3 API. Objects are for S3 clients such as aws, " +
			"rclone and restic; \"underlay s3 key create\" prints their settings.",
	}, keys, bucketsCommand(g), privateCommand(g), onIPFSCommand(g), snapshotCommand(g),
		giveBucketCommand(g))
}

func snapshotCommand(g *cli.Globals) *cobra.Command {
	return g.WriteCommand(&cobra.Command{
		Use:   "snapshot BUCKET",
		Short: "Pin the objects of a bucket as a folder, and print its CID",
		Long: "Pin the objects of a bucket as a folder, and print its CID. The folder does not follow " +
			"later changes, and keeps its content until \"underlay pin rm\" removes it.",
	}, func(ctx context.Context, s *cli.Session, args []string) error {
		b, err := s.API.SnapshotBucket(ctx, cli.BucketName(args[0]))
		if err != nil {
			return err
		}
		return s.Result(b, b.Cid, b.Cid)
	})
}

func giveBucketCommand(g *cli.Globals) *cobra.Command {
	return g.WriteCommand(&cobra.Command{
		Use:   "give BUCKET ACCOUNT",
		Short: "Transfer a bucket to another account",
	}, func(ctx context.Context, s *cli.Session, args []string) error {
		b, err := s.API.GiveBucket(ctx, cli.BucketName(args[0]), args[1])
		if err != nil {
			return err
		}
		return s.Result(b, "", b.Name+" belongs to "+args[1])
	})
}

func s3KeyCommand(g *cli.Globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "create [NAME]",
		Short: "Create a key, and print the settings for aws, rclone and restic",
		Long: "Create a key, and print the settings for aws, rclone and restic. The secret is not " +
			"shown again. The key acts for your account, for the owner of --bucket, or for the account " +
			"of --for. All keys of an account have the same buckets, so a new one replaces a lost one. " +
			"Its new buckets are private, unless --on-ipfs or the setting s3.buckets says otherwise. " +
			"--quiet prints only the variables.",
		Example: "  eval \"$(underlay s3 key create -q)\"\n" +
			"  underlay s3 key create --for backups --max-bytes 2TB\n" +
			"  underlay s3 key create --on-ipfs --for websites\n" +
			"  underlay s3 key create --bucket uploads --no-delete shop\n" +
			"  underlay s3 key create --bucket photos --read-only viewer\n" +
			"  underlay s3 key create --import OLDACCESSKEY < secret.txt",
	}
	var r api.S3KeyRequest
	flags, own := accountscli.AddCredentialFlags(cmd, false), addKeyFlags(cmd)
	readOnly := cmd.Flags().Bool("read-only", false, "allow only reads")
	cmd.Flags().StringVar(&r.Bucket, "bucket", "", "allow only the bucket with this `name`")
	cmd.Flags().StringVar(&r.ID, "import", "", "use an access `key` that clients already have; its "+
		"secret is read from standard input")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) (err error) {
		switch {
		case *readOnly && len(flags.Scopes) > 0:
			return cli.Usagef("--read-only and --scope exclude each other")
		case *readOnly:
			flags.Scopes = []string{"read"}
		case len(flags.Scopes) == 0:
			flags.Scopes = []string{"add", "pin"}
		}
		r.GrantRequest, err = flags.Request(strings.Join(args, ""))
		if err != nil {
			return err
		}
		if err := own.apply(&r.GrantRequest); err != nil {
			return err
		}
		return createS3Key(ctx, s, r, own.createsBuckets(r.Scopes))
	})
}

func createS3Key(ctx context.Context, s *cli.Session, r api.S3KeyRequest,
	createsBuckets bool) error {
	if line := textfile.Lines(s.Stdin); r.ID != "" && line.Scan() {
		r.Secret = strings.TrimSpace(line.Text())
	}
	r.Bucket = cli.BucketName(r.Bucket)
	existing, err := listedBucket(ctx, s, r.Bucket)
	if err != nil {
		return err
	}
	r.For = cmp.Or(r.For, existing.Account)
	key, err := s.API.CreateS3Key(ctx, r)
	if err != nil {
		return err
	}
	switch missing := r.Bucket != "" && existing.Name == ""; {
	case missing && !createsBuckets:
		s.Warn("the bucket %s does not exist, and this key cannot create it", r.Bucket)
	case missing && r.For == "":
		s.Warn("the bucket %s does not exist. If this key creates it, it belongs to your account; "+
			"--for names another one", r.Bucket)
	}
	noteLimits(ctx, s, key, existing.Account)
	noteKind(s, key, existing)
	return printS3Key(ctx, s, key)
}

// endpointFor converts the URL that a peer reports for S3 into the one for S3 clients.
func endpointFor(s *cli.Session, reported string) string {
	there, everywhere := cli.ReachableURL(s.API.URL(), reported)
	switch {
	case reported == "": // never print an empty endpoint: clients would default to Amazon
		s.Warn("this peer does not serve S3; set s3.listen to 127.0.0.1:9098 and restart it")
		return "http://127.0.0.1:9098"
	case there == nil:
		s.Note("the endpoint works only on the peer's machine; set s3.listen or s3.public_url")
		return reported
	case !everywhere:
		return reported
	case strings.HasPrefix(s.API.URL(), "https:"):
		// Assume that S3 has the API's certificate, which may be valid for no other host.
		there.Scheme = "https"
	default:
		s.ReplaceLoopback(there)
	}
	return there.String()
}

func printS3Key(ctx context.Context, s *cli.Session, key api.S3Key) error {
	key.Endpoint = endpointFor(s, key.Endpoint)
	if s.JSON {
		return s.PrintJSON(key)
	}
	text := s3Variables
	if !s.Quiet {
		text = "# For aws, restic, Hugo and the SDKs, in this shell:\n" + text + s3Settings
	}
	s.Printf("%s", strings.NewReplacer("{id}", key.ID, "{endpoint}", key.Endpoint,
		"{region}", key.Region, "{secret}", cli.ShellQuote(key.Secret),
		"{bucket}", cmp.Or(key.Bucket, "restic")).Replace(text))
	s.Note("this key acts for the account %q; its secret is not shown again",
		s.AccountNames(ctx)(key.Account))
	return nil
}

// noteLimits warns if a key can do less than its flags suggest.
func noteLimits(ctx context.Context, s *cli.Session, key api.S3Key, bucketOwner string) {
	if slices.Contains(key.Scopes, "admin") {
		return
	}
	if slices.Contains(key.Scopes, "add") && !slices.Contains(key.Scopes, "pin") {
		s.Warn("this key can only read; writing objects needs the scope pin")
	}
	if bucketOwner != "" && bucketOwner != key.Account {
		s.Warn("the bucket %s belongs to %q; this key works only if a policy or an ACL allows it",
			key.Bucket, s.AccountNames(ctx)(bucketOwner))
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
