package ipfs

import (
	"reflect"

	"github.com/ipfs/kubo/core"
)

// This file copies kubo's node, so that a request can use a node with some parts replaced.

// CopyNode returns a shallow copy of a node. Unexported fields stay with the original: a lock, and
// the context of work that outlives the request.
func CopyNode(node *core.IpfsNode) *core.IpfsNode {
	var made core.IpfsNode
	from, to := reflect.ValueOf(node).Elem(), reflect.ValueOf(&made).Elem()
	for i := range from.NumField() {
		if field := to.Field(i); field.CanSet() {
			field.Set(from.Field(i))
		}
	}
	made.Context() // the first call sets it, which would be a race between requests
	return &made
}
