package s3cli

import (
	"cmp"
	"context"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/feature/accounts/accountscli"
)

// keyFlags are the flags that only S3 keys have.
type keyFlags struct {
	set                   *pflag.FlagSet
	private, onIPFS       bool
	objectsOnly, noDelete bool
}

func addKeyFlags(cmd *cobra.Command) *keyFlags {
	f := &keyFlags{set: cmd.Flags()}
	f.set.BoolVar(&f.private, "private", false, "make its new buckets private: encrypted, and "+
		"without CIDs")
	f.set.BoolVar(&f.onIPFS, "on-ipfs", false, "put its new buckets on IPFS: everybody who learns "+
		"a CID can read the object")
	f.set.BoolVar(&f.objectsOnly, "objects-only", false, "forbid creating, changing and deleting "+
		"buckets, and lifting locks")
	f.set.BoolVar(&f.noDelete, "no-delete", false, "like --objects-only, and forbid deleting or "+
		"overwriting objects")
	return f
}

// apply copies the flags that the user has given into a request.
func (f *keyFlags) apply(r *client.GrantRequest) error {
	switch {
	case f.private && f.onIPFS:
		return cli.Usagef("--private and --on-ipfs exclude each other")
	case f.private:
		r.Kind = api.Private
	case f.onIPFS:
		r.Kind = api.OnIPFS
	case f.set.Changed("private") || f.set.Changed("on-ipfs"):
		return cli.Usagef("choose --private or --on-ipfs, without =false")
	}
	if f.set.Changed("objects-only") {
		r.ObjectsOnly = &f.objectsOnly
	}
	if f.set.Changed("no-delete") {
		r.NoDelete = &f.noDelete
	}
	return nil
}

func (f *keyFlags) given() bool {
	return slices.ContainsFunc([]string{"private", "on-ipfs", "objects-only", "no-delete"},
		f.set.Changed)
}

// createsBuckets reports whether a key with these flags and scopes may create buckets.
func (f *keyFlags) createsBuckets(scopes []string) bool {
	return api.Grant{Scopes: scopes, ObjectsOnly: f.objectsOnly || f.noDelete}.CreatesBuckets()
}

func keyUpdateCommand(k accountscli.Credentials) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "update ID",
		Short: "Change the scopes, limits, expiry or quota of a key, or the kind of its new buckets",
		Example: "  underlay s3 key update ID --private\n" +
			"  underlay s3 key update ID --no-delete=false --objects-only=false",
		ValidArgsFunction: k.Completion(k.Completions),
	}
	flags, own := accountscli.AddCredentialFlags(cmd, true), addKeyFlags(cmd)
	return k.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		change, err := flags.Change(own.given())
		if err != nil {
			return err
		}
		if err := own.apply(&change); err != nil {
			return err
		}
		return k.Put(ctx, s, args[0], change)
	})
}

// kindOfKey returns the table cell for the kind of the buckets that an S3 key creates.
func kindOfKey(key client.Grant) string {
	if !key.CreatesBuckets() {
		return "-"
	}
	return cmp.Or(key.Kind, "default")
}

// limitOfKey returns the table cell with the flag that restricts an S3 key.
func limitOfKey(key client.Grant) string {
	switch {
	case key.NoDelete:
		return "no-delete"
	case key.ObjectsOnly:
		return "objects-only"
	}
	return "-"
}

// noteKind warns if a new key asks for another kind than its bucket has. existing is the bucket
// that the key is limited to, or zero if there is no such bucket.
func noteKind(s *cli.Session, key api.S3Key, existing api.Bucket) {
	if existing.Name != "" && key.Kind != "" && key.Kind != existing.Kind {
		s.Warn("the bucket %s exists, and keeps its kind; \"underlay s3 %s %[1]s\" changes it",
			existing.Name, key.Kind)
	}
}
