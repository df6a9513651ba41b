package rpc

import (
	"fmt"
	"net/http"
	"reflect"

	cmds "github.com/ipfs/go-ipfs-cmds"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/ipfs"
)

// oneNodeHeader marks a request that the agreed member serves for the whole cluster.
const oneNodeHeader = "X-Underlay-One-Node"

func asOneNode(r *http.Request) *http.Request {
	r = r.Clone(r.Context())
	r.Header.Set(oneNodeHeader, "yes")
	return r
}

// nodeLists returns the commands that list other nodes.
func nodeLists() []string {
	return []string{"swarm/peers", "swarm/addrs", "swarm/peering/ls", "pubsub/peers"}
}

// hideMembers removes the other members from the lists of a cluster that acts as one node.
func hideMembers(node *core.IpfsNode, next http.Handler) http.Handler {
	hidden := func(entry reflect.Value) bool {
		id, err := peer.Decode(idOfEntry(entry))
		return err == nil && id != node.Identity && ipfs.IsMember(node, id)
	}
	hide := func(original cmds.Function) cmds.Function {
		return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
			return original(req, listEditor{res, func(list reflect.Value) {
				deleteEntries(list, hidden)
				if list.Len() == 0 && commandIn(req) == "swarm/peers" {
					list.SetZero() // kubo sends null
				}
			}}, env)
		}
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(oneNodeHeader) != "" {
			r = withWrapper(r, hide)
		}
		next.ServeHTTP(w, r)
	})
}

// idOfEntry returns the ID of the node in an entry of one of kubo's lists.
func idOfEntry(entry reflect.Value) string {
	for _, name := range []string{"Peer", "ID"} {
		if entry.Kind() == reflect.Struct && entry.FieldByName(name).IsValid() {
			entry = entry.FieldByName(name)
		}
	}
	return fmt.Sprint(entry.Interface())
}

// deleteEntries deletes the matching elements of a slice, or the matching keys of a map.
func deleteEntries(list reflect.Value, matches func(reflect.Value) bool) {
	if list.Kind() == reflect.Map {
		for _, key := range list.MapKeys() {
			if matches(key) {
				list.SetMapIndex(key, reflect.Value{})
			}
		}
		return
	}
	kept := list.Slice(0, 0)
	for _, entry := range list.Seq2() {
		if !matches(entry) {
			kept = reflect.Append(kept, entry)
		}
	}
	list.Set(kept)
}

// listEditor changes the result of a command that emits one struct with a list as its only field.
// It needs reflection, because kubo does not export these types, and its encoders accept no others.
type listEditor struct {
	cmds.ResponseEmitter
	edit func(list reflect.Value)
}

// Emit implements cmds.ResponseEmitter.
func (e listEditor) Emit(v any) error {
	if single, ok := v.(cmds.Single); ok {
		v = single.Value
	}
	result := reflect.Indirect(reflect.ValueOf(v))
	edited := reflect.New(result.Type())
	edited.Elem().Set(result)
	e.edit(edited.Elem().Field(0))
	return cmds.EmitOnce(e.ResponseEmitter, edited.Interface())
}
