package accountscli

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/human"
)

// CredentialFlags are the scopes, account, expiry and quota of a credential.
type CredentialFlags struct {
	account           string
	Scopes            []string
	expireIn          time.Duration
	maxPins, maxBytes string
	forever           bool  // the flag --no-expiry, which only updates have
	files             *bool // the flag --files, which only tokens have; nil: not given
}

func scopes() []string { return []string{"read", "pin", "add", "admin"} }

// AddCredentialFlags adds the flags to cmd, which creates or changes a credential.
func AddCredentialFlags(cmd *cobra.Command, change bool) *CredentialFlags {
	f := &CredentialFlags{}
	none := ""
	flags := cmd.Flags()
	flags.StringSliceVar(&f.Scopes, "scope", nil, "allow these `scopes`: read, pin, add, admin; "+
		"repeatable. publish:NAME limits a token or user to publishing that name")
	flags.StringVar(&f.account, "for", "", "act for the `account` with this name or ID; a new name "+
		"creates an account")
	if change {
		none = "; none removes the limit"
		cli.DurationVar(flags, &f.expireIn, "expire-in", "expire after this `time` from now, such as 30d")
		flags.BoolVar(&f.forever, "no-expiry", false, "never expire")
	} else {
		cli.DurationVar(flags, &f.expireIn, "expire-in", "expire after this `time`, such as 30d "+
			"(default: never)")
	}
	flags.StringVar(&f.maxPins, "max-pins", "", "maximum `number` of pins at a time"+none)
	flags.StringVar(&f.maxBytes, "max-bytes", "", "maximum total `size` of the pinned content, such "+
		"as 500MiB or 2TB"+none)
	cli.CompleteFlag(cmd, "scope", cli.OneOf(scopes()...))
	return f
}

// addFilesFlag adds the flag --files to cmd, which creates or changes a token.
func (f *CredentialFlags) addFilesFlag(cmd *cobra.Command) {
	cmd.Flags().BoolFunc("files", "allow changing the ipfs files, and publishing under the key "+
		"self, which all accounts share; --files=false forbids it", func(text string) error {
		allowed, err := strconv.ParseBool(text)
		f.files = &allowed
		return err
	})
}

// Request returns the request for a new credential.
func (f *CredentialFlags) Request(name string) (r client.GrantRequest, err error) {
	if len(f.Scopes) == 0 {
		return r, cli.Usagef("--scope is missing; choose from %s", strings.Join(scopes(), ", "))
	}
	r, err = f.fields()
	if err != nil {
		return r, err
	}
	r.Name = name
	return r, nil
}

// fields returns a request with the fields that the flags set.
func (f *CredentialFlags) fields() (r client.GrantRequest, err error) {
	for _, scope := range f.Scopes {
		if !slices.Contains(scopes(), scope) && !strings.HasPrefix(scope, "publish:") {
			return r, cli.Usagef("--scope: unknown scope %q; choose from %s", scope,
				strings.Join(scopes(), ", "))
		}
	}
	r.Scopes = f.Scopes
	r.For = f.account
	r.Files = f.files
	if f.expireIn != 0 {
		r.ExpireIn = new(f.expireIn.String())
	}
	if f.forever {
		r.Expires = json.RawMessage("null")
	}
	r.MaxPins, err = limit(f.maxPins, parsePins)
	if err == nil {
		r.MaxBytes, err = limit(f.maxBytes, parseBytes)
	}
	return r, err
}

// limit converts the value of a quota flag for a request. "none" removes the quota.
func limit(value string, parse func(string) (uint64, error)) (json.RawMessage, error) {
	switch value {
	case "":
		return nil, nil
	case "none":
		return api.Limit(0), nil
	}
	n, err := parse(value)
	if err != nil {
		return nil, err
	}
	return api.Limit(n), nil
}

// Change returns the request that updates a credential. It fails if there is nothing to change.
// Pass true for others if the user has set a flag outside CredentialFlags.
func (f *CredentialFlags) Change(others bool) (r client.GrantRequest, err error) {
	if f.forever && f.expireIn != 0 {
		return r, cli.Usagef("--expire-in and --no-expiry exclude each other")
	}
	if len(f.Scopes) == 0 && f.expireIn == 0 && !f.forever && f.maxPins == "" && f.maxBytes == "" &&
		f.account == "" && f.files == nil && !others {
		return r, cli.Usagef("nothing to change; use --scope, --for, --expire-in, --no-expiry, " +
			"--max-pins or --max-bytes")
	}
	return f.fields()
}

func parsePins(s string) (uint64, error) {
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil || n == 0 {
		return 0, cli.Usagef("--max-pins must be a number above 0, not %q", s)
	}
	return n, nil
}

func parseBytes(s string) (uint64, error) {
	n, err := human.ParseSize(s)
	if err != nil || n == 0 {
		return 0, cli.Usagef("--max-bytes must be a size such as 1000000, 500MiB or 2TB, not %q", s)
	}
	return n, nil
}

// quotaCells describes the usage of a credential, and its limits.
func quotaCells(q client.Quota) (pins, bytes string) {
	if q.Used == nil {
		return "-", "-"
	}
	pins = strconv.FormatUint(q.Used.Pins, 10)
	bytes = human.Size(q.Used.Bytes)
	if q.MaxPins > 0 {
		pins = fmt.Sprintf("%s of %d", pins, q.MaxPins)
	}
	if q.MaxBytes > 0 {
		bytes = fmt.Sprintf("%s of %s", bytes, human.Size(q.MaxBytes))
	}
	return pins, bytes
}
