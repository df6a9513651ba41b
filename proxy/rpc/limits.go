package rpc

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	cmds "github.com/ipfs/go-ipfs-cmds"
	corecommands "github.com/ipfs/kubo/core/commands"

	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/proxy/fault"
)

// checkIDs refuses arguments that are too long to be decoded as IDs, in the address and in a body
// that has arguments. The values of settings may have any words.
func checkIDs(next http.Handler) http.Handler {
	var inBody []string // the commands that read arguments from the body
	for _, command := range Commands() {
		c, _ := corecommands.Root.Get(strings.Split(command, "/")) // the command exists
		if slices.ContainsFunc(c.Arguments, func(a cmds.Argument) bool {
			return a.Type == cmds.ArgString && a.SupportsStdin
		}) {
			inBody = append(inBody, command)
		}
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		command := commandOf(r)
		if err := fault.CheckIDs(r); err != nil && command != "config" {
			writeFailure(w, err)
			return
		}
		if r.ContentLength != 0 && slices.Contains(inBody, command) {
			r = r.Clone(r.Context())
			r.Body = struct {
				io.Reader
				io.Closer
			}{parse.WordReader(r.Body), r.Body}
		}
		next.ServeHTTP(w, r)
	})
}

// checkNesting refuses a change of settings that is nested too deeply. It must run before kubo,
// which indents its file, so that the size grows with the square of the depth.
func checkNesting(r *http.Request, body []byte) error {
	err := parse.CheckJSONDepth(body)
	args := r.URL.Query()["arg"]
	if _, inPath := commandAndArgument(r); inPath {
		args = slices.Insert(args, 0, r.URL.Path)
	}
	for i, arg := range args {
		if err == nil && i == 0 { // the name of the setting
			err = parse.CheckNesting(strings.Count(arg, ".")+1, 0)
		}
		if err == nil {
			err = parse.CheckJSONDepth(arg)
		}
	}
	if err != nil {
		return fault.With(http.StatusBadRequest, fmt.Errorf("a setting %w", err))
	}
	return nil
}
