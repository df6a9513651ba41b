package rpc

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/files"
	cmds "github.com/ipfs/go-ipfs-cmds"
	"github.com/ipfs/kubo/core"
	corecommands "github.com/ipfs/kubo/core/commands"

	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/test/proxytest"
	"github.com/underlay/underlay/test/testkit"
)

func TestInputOfOneBlockIsBounded(t *testing.T) {
	r := newRPCRig(t)
	for _, command := range []string{"block/put", "dag/put?input-codec=raw&store-codec=raw"} {
		form := files.NewMultiFileReader(files.NewMapDirectory(map[string]files.Node{
			"f": files.NewReaderFile(bytes.NewReader(make([]byte, maxInput+1)))}), true, false)
		got := proxytest.Do(t, http.MethodPost, r.URL+"/api/v0/"+command, form,
			"Content-Type", "multipart/form-data; boundary="+form.Boundary())
		if !strings.Contains(got.Text, "the input for one block is over 16 MiB") {
			t.Errorf("%s: %d %s", command, got.StatusCode, got.Text)
		}
	}
}

// countedLocks counts the held pin locks.
type countedLocks struct {
	blockstore.GCBlockstore
	held atomic.Int32
}

func (c *countedLocks) PinLock(context.Context) blockstore.Unlocker { c.held.Add(1); return c }
func (c *countedLocks) Unlock(context.Context)                      { c.held.Add(-1) }

type brokenEmitter struct{ cmds.ResponseEmitter }

func (brokenEmitter) Emit(any) error { return http.ErrAbortHandler }

func TestAddWithoutAClientReleasesItsPinLock(t *testing.T) {
	node := ipfs.CopyNode(newRPCRig(t).node)
	locks := &countedLocks{GCBlockstore: node.Blockstore}
	node.Blockstore = locks
	entries := make(map[string]files.Node)
	for i := range 50 {
		entries[fmt.Sprint(i)] = files.NewBytesFile([]byte{byte(i)})
	}
	req, err := cmds.NewRequest(t.Context(), []string{"add"}, cmds.OptMap{"pin": true}, nil,
		files.NewMapDirectory(map[string]files.Node{"folder": files.NewMapDirectory(entries)}),
		corecommands.Root)
	if err != nil {
		t.Fatal(err)
	}
	env := kubo{}.context(func() (*core.IpfsNode, error) { return node, nil })
	if err := req.Command.Run(req, brokenEmitter{}, env); !errors.Is(err, http.ErrAbortHandler) {
		t.Fatalf("the add ends with %v", err)
	}
	testkit.Await(t, "the pin lock is released", func() bool { return locks.held.Load() == 0 })
}
