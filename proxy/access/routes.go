package access

import (
	"fmt"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strconv"
	"strings"
)

// open is the empty set of scopes that public routes require.
const open Scopes = 0

// apiPath is the path of kubo's commands.
const apiPath = "/api/v0/"

// Paths of a peer's metrics and their history.
const (
	metricsPath     = "/metrics"
	historyPath     = "/metrics/history"
	kuboMetricsPath = "/debug/metrics/prometheus"
)

// endless reports whether a request may run for a very long time.
func endless(r *http.Request) bool {
	if command, ok := strings.CutPrefix(r.URL.Path, apiPath); ok {
		switch strings.TrimSuffix(command, "/") {
		case "log/tail", "pubsub/sub", "stats/bw", "ping", "diag/profile":
			return true
		}
		return false
	}
	if r.Method != http.MethodGet {
		return false
	}
	switch strings.TrimSuffix(r.URL.Path, "/") {
	case "/events", "/pins", "/allocations", "/debug/pprof/profile", "/debug/pprof/trace",
		"/debug/diag":
		return true
	}
	return false
}

// routeIndex looks up the table row for a request.
type routeIndex struct {
	commands map[string]Row
	known    *http.ServeMux
	routes   map[string]Row
}

func newNeeds() *routeIndex {
	n := &routeIndex{commands: make(map[string]Row), known: http.NewServeMux(),
		routes: make(map[string]Row)}
	for _, group := range commandTable() {
		for command := range strings.FieldsSeq(group.names) {
			n.commands[command] = group.Row
		}
	}
	for _, group := range routeTable() {
		for line := range strings.Lines(group.names) {
			if pattern := strings.TrimSpace(line); pattern != "" {
				n.routes[pattern] = group.Row
				n.known.Handle(pattern, http.NotFoundHandler()) // only used to match patterns
			}
		}
	}
	return n
}

// unlisted is the row of unknown requests.
func unlisted() Row { return Row{Needs: Admin} }

// of returns the row of a request. Non-canonical paths are unknown, because another spelling of a
// route must not require fewer scopes. Handlers redirect them.
func (n *routeIndex) of(r *http.Request) (row Row, known bool) {
	p := r.URL.Path
	if clean := path.Clean("/" + p); clean != p && clean+"/" != p {
		return unlisted(), false
	}
	if command, ok := strings.CutPrefix(p, apiPath); ok {
		if command, known = n.command(command); !known {
			return unlisted(), false
		}
		row = n.commands[variant(command, r)]
		row.adds = n.commands[command].Needs == Add
		return row, true
	}
	if p != "/" {
		p = strings.TrimSuffix(p, "/")
	}
	// The path is decoded, as for the router.
	_, pattern := n.known.Handler(&http.Request{Method: r.Method, URL: &url.URL{Path: p}})
	if row, known = n.routes[pattern]; !known {
		return unlisted(), false
	}
	row.adds = row.Needs == Add
	// The status of one peer covers the pins of all tenants.
	if pattern == "GET /pins" || pattern == "GET /pins/{hash}" {
		local, err := strconv.ParseBool(r.URL.Query().Get("local"))
		row.Shared = local || err != nil && r.URL.Query().Has("local")
	}
	return row, true
}

// variant returns the name of a command in the table. Some options need their own row.
func variant(command string, r *http.Request) string {
	switch command {
	case "add":
		query := r.URL.Query()
		if refer, err := strconv.ParseBool(query.Get("nocopy")); query.Has("nocopy") &&
			(refer || err != nil) {
			return "add?nocopy"
		}
		if query.Has("to-files") {
			return "add?to-files"
		}
	case "ping":
		for _, arg := range r.URL.Query()["arg"] {
			if strings.HasPrefix(arg, "/") && !strings.HasPrefix(arg, "/p2p/") &&
				!strings.HasPrefix(arg, "/ipfs/") {
				return "ping?address"
			}
		}
	}
	return command
}

// Check returns an error if a route or command has no row. The peer then refuses to start.
func Check(routes []string) error {
	n, parameter := newNeeds(), regexp.MustCompile(`{[^}]*}`)
	var missing []string
	for _, route := range routes {
		method, pattern, isRoute := strings.Cut(route, " ")
		if !isRoute {
			method, pattern = http.MethodPost, apiPath+route
		}
		example, err := http.NewRequest(method, parameter.ReplaceAllString(pattern, "x"), http.NoBody)
		if err != nil {
			return fmt.Errorf("route %s: %w", route, err)
		}
		if _, known := n.of(example); !known {
			missing = append(missing, route)
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("proxy/access/table.go has no row for %s", strings.Join(missing, ", "))
	}
	return nil
}

// Route returns the name of a request in the tables: a command of kubo, or a path with parameters
// in braces. It is empty for unknown requests.
func (g *Guard) Route(method, path string) string {
	n := g.needs
	if command, ok := strings.CutPrefix(path, apiPath); ok {
		name, _ := n.command(command)
		return name
	}
	_, pattern := n.known.Handler(&http.Request{Method: method, URL: &url.URL{Path: path}})
	_, route, _ := strings.Cut(pattern, " ")
	return route
}

// command finds the longest matching command, as kubo does. The rest of the path is an argument.
func (n *routeIndex) command(p string) (name string, known bool) {
	p = strings.TrimSuffix(p, "/")
	for {
		if _, ok := n.commands[p]; ok {
			return p, true
		}
		cut := strings.LastIndexByte(p, '/')
		if cut < 0 {
			return "", false
		}
		p = p[:cut]
	}
}
