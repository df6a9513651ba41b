package rpc

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	cmds "github.com/ipfs/go-ipfs-cmds"
	cmdshttp "github.com/ipfs/go-ipfs-cmds/http"
	"github.com/ipfs/kubo/commands"
	"github.com/ipfs/kubo/core"
	corecommands "github.com/ipfs/kubo/core/commands"
)

// quietTime has room for two spaces.
const quietTime = 5 * keepAliveInterval / 2

// callOnVirtualClock returns the response to a command of a tree.
func callOnVirtualClock(t *testing.T, root *cmds.Command, env cmds.Environment,
	command string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	synctest.Test(t, func(t *testing.T) {
		cmdshttp.NewHandler(env, root, cmdshttp.NewServerConfig()).ServeHTTP(w,
			httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/"+command, nil))
	})
	return w
}

func TestKeepAliveLeavesValidJSON(t *testing.T) {
	run := func(_ *cmds.Request, res cmds.ResponseEmitter, _ cmds.Environment) error {
		time.Sleep(quietTime)
		err := res.Emit("news")
		time.Sleep(keepAliveInterval)
		return err
	}
	root := &cmds.Command{Subcommands: map[string]*cmds.Command{"sub": {Run: keepAlive(run)}}}
	w := callOnVirtualClock(t, root, nil, "sub")
	if w.Body.String() != "  \"news\"\n " || w.Header().Get("Content-Type") != "application/json" {
		t.Errorf("got %q with %v", w.Body, w.Header())
	}
}

// The commands are quiet because they wait for their node.
func TestQuietCommandsAreKeptAlive(t *testing.T) {
	patchCommands()
	for command, want := range map[string]bool{
		"pubsub/sub?arg=uY2hhdA":                                             true,
		"pubsub/sub?arg=uY2hhdA&encoding=text":                               false,
		"p2p/listen?foreground=true&arg=/x/a&arg=/ip4/127.0.0.1":             true,
		"p2p/forward?foreground=true&arg=/x/a&arg=/ip4/127.0.0.1&arg=/p2p/a": true,
	} {
		env := kubo{log: &commands.ReqLog{}}.context(func() (*core.IpfsNode, error) {
			time.Sleep(quietTime)
			return nil, errors.New("no node")
		})
		w := callOnVirtualClock(t, corecommands.Root, env, command)
		if strings.HasPrefix(w.Body.String(), "  ") != want {
			t.Errorf("%s: status %d, %q", command, w.Code, w.Body)
		}
	}
}
