package rpc

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	cmds "github.com/ipfs/go-ipfs-cmds"
	corecommands "github.com/ipfs/kubo/core/commands"
	"github.com/ipfs/kubo/core/corehttp"

	"github.com/underlay/underlay/proxy"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
)

// Commands lists the commands of the API.
func Commands() (names []string) {
	patchCommands()
	var walk func(path string, c *cmds.Command)
	walk = func(path string, c *cmds.Command) {
		if c.NoRemote {
			return
		}
		if path != "" && c.Run != nil {
			names = append(names, path)
		}
		for name, sub := range c.Subcommands {
			walk(strings.TrimPrefix(path+"/"+name, "/"), sub)
		}
	}
	walk("", corecommands.Root)
	slices.Sort(names)
	return names
}

// commandOf returns the command of a request, or "" without one. An argument may follow in the
// path, so /api/v0/block/get/CID is the command "block/get".
func commandOf(r *http.Request) string {
	command, _ := commandAndArgument(r)
	return command
}

// commandIn returns the command of a request that kubo has parsed.
func commandIn(req *cmds.Request) string { return strings.Join(req.Path, "/") }

// commandAndArgument returns the command, and whether the path has an argument after it.
func commandAndArgument(r *http.Request) (command string, argument bool) {
	path := strings.TrimPrefix(r.URL.Path, corehttp.APIPath+"/")
	at, end := corecommands.Root, 0 // end is behind the slash after the last name
	for name := range strings.SplitSeq(path, "/") {
		at = at.Subcommands[name]
		if at == nil {
			argument = true
			break
		}
		end += len(name) + 1
	}
	return path[:max(0, end-1)], argument
}

// arguments counts the arguments of a command that takes no files.
func arguments(r *http.Request) int {
	n := len(r.URL.Query()["arg"])
	if _, argument := commandAndArgument(r); argument {
		n++
	}
	return n
}

// option reports whether a boolean option is set, by kubo's rules.
func option(r *http.Request, name string) bool {
	if !proxy.HasParameter(r, name) {
		return false
	}
	value := r.URL.Query().Get(name)
	set, err := strconv.ParseBool(value)
	return value == "" || err == nil && set
}

// withQuery returns a copy of the request with another query.
func withQuery(r *http.Request, query url.Values) *http.Request {
	r = r.Clone(r.Context())
	r.URL.RawQuery = query.Encode()
	return r
}

// optionsOfCommands returns the names of each command's options. Kubo would build a command's list
// again for each request.
func optionsOfCommands() map[string][]string {
	names := make(map[string][]string)
	for _, command := range Commands() {
		options, _ := corecommands.Root.GetOptions(strings.Split(command, "/")) // the command exists
		names[command] = slices.Collect(maps.Keys(options))
		if unpins(command) {
			names[command] = append(names[command], access.ParamAllOwners)
		}
	}
	return names
}

// checkOptions refuses misspelled options, which kubo ignores: with cid_version=1 it would add a
// file as version 0. The list of pins also refuses the filters of the other APIs.
func checkOptions(known map[string][]string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		command := commandOf(r)
		err := fault.CheckNames(r, known[command])
		if err == nil && command == "pin/ls" {
			err = fault.CheckFilters(r, "name", "type", "local")
		}
		if err != nil {
			writeFailure(w, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// writeFailure sends a command's error in kubo's form.
func writeFailure(w http.ResponseWriter, err error) {
	status := fault.Status(err)
	if status == http.StatusConflict { // another peer's change won; a retry may succeed
		status = http.StatusServiceUnavailable
	}
	fault.WriteKubo(w, status, err)
}
