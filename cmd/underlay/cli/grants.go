package cli

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/human"
)

// grants has the commands that tokens and users share.
type grants struct {
	*globals
	kind client.Credentials
	noun string // in the singular
	// heads are the first columns of the list, and cells their contents. The first one identifies the
	// credential in commands.
	heads []string
	cells func(client.Grant) []string
}

func tokens(g *globals) grants {
	return grants{g, client.Tokens, "token", []string{"ID", "NAME"},
		func(c client.Grant) []string { return []string{c.ID, c.Name} }}
}

func users(g *globals) grants {
	return grants{g, client.Users, "user", []string{"NAME"},
		func(c client.Grant) []string { return []string{c.Name} }}
}

func (k grants) listCommand() *cobra.Command {
	return k.reading(&cobra.Command{
		Use:   "ls",
		Short: "List " + k.noun + "s with their scopes, expiry and usage",
		Args:  cobra.NoArgs,
	}, func(ctx context.Context, s *session, _ []string) error {
		all, err := s.api.Grants(ctx, k.kind)
		if err != nil {
			return err
		}
		l, now := s.list(append(k.heads, "SCOPES", "CREATED", "BY", "EXPIRES", "PINS", "BYTES")...),
			time.Now()
		for _, grant := range all {
			pins, bytes := quotaCells(grant.Quota)
			row := append(k.cells(grant), strings.Join(grant.Scopes, ","), human.Ago(grant.Created, now),
				cmp.Or(grant.Parent, grant.CreatedBy), expiry(grant.Expires, now), pins, bytes)
			l.add(grant, row[0], row...)
		}
		return l.end()
	})
}

func expiry(at, now time.Time) string {
	if at.IsZero() {
		return "never"
	}
	return human.Within(at, now)
}

// revoked is the JSON output of token rm and user rm.
type revoked struct {
	ID      string `json:"id,omitempty"`   // of a token
	Name    string `json:"name,omitempty"` // of a user
	Revoked bool   `json:"revoked"`
}

func (k grants) removeCommand() *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use:               "rm " + k.heads[0] + "...",
		Short:             "Revoke " + k.noun + "s on all peers at once; their pins stay",
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: k.completing(k.offer),
	}
	cmd.Flags().BoolVar(&force, "force", false, "also revoke the last credential with the scope admin")
	return k.command(cmd, func(ctx context.Context, s *session, args []string) error {
		for _, id := range args {
			if err := s.api.Revoke(ctx, k.kind, id, force); err != nil {
				return err // it names the credential
			}
			gone := revoked{ID: id, Revoked: true}
			if k.kind == client.Users {
				gone.ID, gone.Name = "", id
			}
			if err := s.result(gone, "", "revoked "+id); err != nil {
				return err
			}
		}
		return nil
	})
}

func (k grants) updateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:               "update " + k.heads[0],
		Short:             "Change the scopes, expiry or quota of a " + k.noun,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: k.completing(k.offer),
	}
	flags := addGrantFlags(cmd, true)
	return k.command(cmd, func(ctx context.Context, s *session, args []string) error {
		change, err := flags.change()
		if err != nil {
			return err
		}
		return k.put(ctx, s, args[0], change)
	})
}

func (k grants) put(ctx context.Context, s *session, id string, change client.GrantRequest) error {
	changed, err := s.api.Change(ctx, k.kind, id, change)
	if err != nil {
		return err // it names the credential
	}
	return s.result(changed, "", "changed "+id)
}

// offer offers the IDs of tokens and keys, or the names of users.
func (k grants) offer(ctx context.Context, s *session, _ string) (offers []cobra.Completion) {
	all, _ := s.api.Grants(ctx, k.kind)
	for _, grant := range all {
		offers = append(offers, cobra.CompletionWithDesc(k.cells(grant)[0], printable(grant.Name)))
	}
	return offers
}
