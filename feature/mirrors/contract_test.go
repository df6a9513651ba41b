package mirrors_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/contract"
	"github.com/underlay/underlay/test/testkit"
)

func TestContract(t *testing.T) {
	t.Parallel()
	complete := func(c *contract.Caller) (names []string, err error) {
		var all []api.Mirror
		testkit.Await(t, "the refreshes end", func() bool {
			all, err = c.Client.Mirrors(c.Context)
			return !slices.ContainsFunc(all, func(m api.Mirror) bool {
				return m.State == api.MirrorRefreshing
			})
		})
		for _, m := range all {
			if m.State == api.MirrorComplete {
				names = append(names, m.Name)
			}
		}
		return names, err
	}
	remove := func(c *contract.Caller, name, _ string) error {
		_, err := c.Client.RemoveMirror(c.Context, name)
		return err
	}
	contract.Run(t, contract.Subject{
		Kind: "mirrors", List: complete, Delete: remove,
		Create: func(c *contract.Caller, name string, content []byte) (string, error) {
			cid, err := c.Store(content)
			if err != nil {
				return "", err
			}
			if _, err := c.Client.StartMirror(c.Context,
				api.MirrorRequest{Name: name, Source: cid}); err != nil {
				return "", err
			}
			names, err := complete(c)
			if err == nil && !slices.Contains(names, name) { // it would take the next free quota
				failed, err := c.Client.RemoveMirror(c.Context, name)
				return "", errors.Join(err, errors.New(failed.Problem))
			}
			return cid, err
		},
	})
}
