package contract_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/contract"
)

// This file has the resources of the core.

func TestContractOfPins(t *testing.T) {
	t.Parallel()
	contract.Run(t, contract.Subject{
		Kind: "pins",
		Create: func(c *contract.Caller, name string, content []byte) (string, error) {
			return c.Add(content, "cid-version=1&pin-name="+name)
		},
		List: func(c *contract.Caller) (names []string, err error) {
			err = c.Client.Allocations(c.Context, client.Selection{}, func(p clusterapi.Pin) error {
				names = append(names, p.Name)
				return nil
			})
			return names, err
		},
		Delete: func(c *contract.Caller, _, cid string) error {
			_, err := c.RPC("pin/rm", cid)
			return err
		},
		RestorePart: func(_, cid string) api.RestorePart { return api.RestorePart{Pin: cid} },
	})
}

func TestContractOfFiles(t *testing.T) {
	t.Parallel()
	contract.Run(t, contract.Subject{
		Kind: "files", Shared: true,
		Create: func(c *contract.Caller, name string, content []byte) (string, error) {
			return c.Add(content, "cid-version=1&pin=false&to-files=/"+name)
		},
		List: func(c *contract.Caller) ([]string, error) {
			var list struct{ Entries []named }
			err := c.JSON(http.MethodPost, "/api/v0/files/ls", nil, &list)
			return namesOf(list.Entries), err
		},
		Delete: func(c *contract.Caller, name, _ string) error {
			_, err := c.RPC("files/rm", "/"+name)
			return err
		},
	})
}

func TestContractOfKeys(t *testing.T) {
	t.Parallel()
	contract.Run(t, contract.Subject{
		Kind: "keys", NoContent: true,
		Create: func(c *contract.Caller, name string, _ []byte) (string, error) {
			_, err := c.RPC("key/gen", name)
			return "", err
		},
		List: func(c *contract.Caller) ([]string, error) {
			var list struct{ Keys []named }
			err := c.JSON(http.MethodPost, "/api/v0/key/ls", nil, &list)
			// Every tenant has the key self, which a hand-over turns into self-2.
			isSelf := func(k named) bool { return strings.HasPrefix(k.Name, "self") }
			return namesOf(slices.DeleteFunc(list.Keys, isSelf)), err
		},
		Delete: func(c *contract.Caller, name, _ string) error {
			_, err := c.RPC("key/rm", name)
			return err
		},
	})
}

// named is an item in a list of kubo's.
type named struct{ Name string }

func namesOf(items []named) (names []string) {
	for _, it := range items {
		names = append(names, it.Name)
	}
	return names
}
