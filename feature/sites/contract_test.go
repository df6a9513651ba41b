package sites_test

import (
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/contract"
)

func TestContract(t *testing.T) {
	contract.Run(t, contract.Subject{
		Kind: "names",
		Create: func(c *contract.Caller, name string, content []byte) (string, error) {
			cid, err := c.Store(content)
			if err != nil {
				return "", err
			}
			_, err = c.Client.ChangeName(c.Context, name, api.NameRequest{Cid: cid})
			return cid, err
		},
		List: func(c *contract.Caller) (labels []string, err error) {
			names, err := c.Client.Names(c.Context)
			for _, n := range names {
				labels = append(labels, n.Label)
			}
			return labels, err
		},
		Delete: func(c *contract.Caller, name, _ string) error {
			return c.Client.RemoveName(c.Context, name)
		},
		RestorePart: func(name, _ string) api.RestorePart { return api.RestorePart{Name: name} },
	})
}
