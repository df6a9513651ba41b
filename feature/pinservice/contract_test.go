package pinservice_test

import (
	"fmt"
	"testing"

	"github.com/underlay/underlay/test/contract"
)

func TestContract(t *testing.T) {
	contract.Run(t, contract.Subject{
		Kind: "requests",
		Create: func(c *contract.Caller, name string, content []byte) (string, error) {
			cid, err := c.Store(content)
			if err != nil {
				return "", err
			}
			_, err = c.RequestPin(cid, name)
			return cid, err
		},
		List: func(c *contract.Caller) (names []string, err error) {
			list, err := c.PinRequests("status=queued,pinning,pinned")
			for _, r := range list.Results {
				names = append(names, r.Pin.Name)
			}
			return names, err
		},
		Delete: func(c *contract.Caller, name, _ string) error {
			list, err := c.PinRequests("status=queued,pinning,pinned", "name="+name)
			if err != nil {
				return err
			}
			if len(list.Results) != 1 {
				return fmt.Errorf("%d requests are called %s", len(list.Results), name)
			}
			return c.DeleteRequest(list.Results[0].RequestID)
		},
	})
}
