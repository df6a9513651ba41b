package access

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strconv"
	"strings"
)

// CommandPath is the path of kubo's commands.
const CommandPath = "/api/v0/"

// Paths of a peer's metrics and their history.
const (
	MetricsPath     = "/metrics"
	HistoryPath     = "/metrics/history"
	KuboMetricsPath = "/debug/metrics/prometheus"
)

// IsLongRunning reports whether a request may run for a very long time.
func IsLongRunning(r *http.Request) bool {
	if command, ok := strings.CutPrefix(r.URL.Path, CommandPath); ok {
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

// IsListing reports whether a request with this row needs a credential, has a response that ends,
// and holds no lock while it writes that.
func IsListing(r *http.Request, row Row) bool {
	path := strings.TrimSuffix(r.URL.Path, "/")
	command, isCommand := strings.CutPrefix(path, CommandPath)
	switch {
	case row.Needs == Public:
		return false
	case !isCommand:
		return r.Method == http.MethodGet && path != "/events" && !strings.HasPrefix(path, "/debug/")
	case r.Method != http.MethodPost || IsLongRunning(r):
		return false
	}
	return row.Needs == Read || command == "repo/gc" || command == "pin/remote/ls"
}

// Table looks up the row of a request. It does not change after NewTable.
type Table struct {
	commands map[string]Row
	known    *http.ServeMux
	routes   map[string]Row
}

// NewTable returns the rows of the core together with those of routes. It fails if one of routes
// has no row, or two.
func NewTable(routes []Route) (*Table, error) {
	t := &Table{commands: make(map[string]Row), known: http.NewServeMux(),
		routes: make(map[string]Row)}
	for _, group := range commandTable() {
		for command := range strings.FieldsSeq(group.names) {
			t.commands[command] = group.Row
		}
	}
	for _, route := range append(routeTable(), routes...) {
		if err := t.add(route); err != nil {
			return nil, fmt.Errorf("route %s: %w", route.Pattern, err)
		}
	}
	if err := t.check(routes); err != nil {
		return nil, err
	}
	return t, nil
}

// add adds the row of a route, if it has one.
func (t *Table) add(route Route) error {
	if route.Row == (Row{}) {
		return nil
	}
	if route.Row.Needs == 0 {
		return errors.New("its row needs no scope; set Needs, if need be to access.Public")
	}
	if _, exists := t.routes[route.Pattern]; exists {
		return errors.New("it has two rows")
	}
	t.routes[route.Pattern] = route.Row
	t.known.Handle(route.Pattern, http.NotFoundHandler()) // only used to match patterns
	return nil
}

// defaultRow is the row of unknown requests.
func defaultRow() Row { return Row{Needs: Admin} }

// Row returns the row of a request. Non-canonical paths are unknown, because another spelling of a
// route must not require fewer scopes. Handlers redirect them.
func (t *Table) Row(r *http.Request) (row Row, known bool) {
	p := r.URL.Path
	if clean := path.Clean("/" + p); clean != p && clean+"/" != p {
		return defaultRow(), false
	}
	if command, ok := strings.CutPrefix(p, CommandPath); ok {
		command, known = t.command(command)
		if !known {
			return defaultRow(), false
		}
		row = t.commands[variant(command, r)]
		row.Adds = t.commands[command].Needs == Add
		return row, true
	}
	if p != "/" {
		p = strings.TrimSuffix(p, "/")
	}
	// The path is decoded, as for the router.
	_, pattern := t.known.Handler(&http.Request{Method: r.Method, URL: &url.URL{Path: p}})
	row, known = t.routes[pattern]
	if !known {
		return defaultRow(), false
	}
	row.Adds = row.Needs == Add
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

// check returns an error if no row covers one of the routes.
func (t *Table) check(routes []Route) error {
	parameter := regexp.MustCompile(`{[^}]*}`)
	var missing []string
	for _, route := range routes {
		method, pattern, _ := strings.Cut(route.Pattern, " ")
		example, err := http.NewRequest(method, parameter.ReplaceAllString(pattern, "x"), http.NoBody)
		if err != nil {
			return fmt.Errorf("route %s: %w", route.Pattern, err)
		}
		if _, known := t.Row(example); !known {
			missing = append(missing, route.Pattern)
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("no access row covers %s; set Route.Row, or add a row to "+
			"proxy/access/table.go for the core", strings.Join(missing, ", "))
	}
	return nil
}

// CommandRoutes returns the routes of kubo's commands, such as pin/ls, without rows or handlers.
func CommandRoutes(names []string) []Route {
	routes := make([]Route, len(names))
	for i, name := range names {
		routes[i] = Route{Pattern: http.MethodPost + " " + CommandPath + name}
	}
	return routes
}

// Name returns the name of a request in the tables: a command of kubo, or a path with parameters
// in braces. It is empty for unknown requests.
func (t *Table) Name(method, path string) string {
	if command, ok := strings.CutPrefix(path, CommandPath); ok {
		name, _ := t.command(command)
		return name
	}
	_, pattern := t.known.Handler(&http.Request{Method: method, URL: &url.URL{Path: path}})
	_, route, _ := strings.Cut(pattern, " ")
	return route
}

// CommandWrites reports whether the command of kubo at a path changes the cluster's state or adds
// content. The method does not show that, because all commands use POST.
func (t *Table) CommandWrites(path string) bool {
	row := t.commands[t.Name(http.MethodPost, path)]
	return row.Audited || row.Needs&(Add|Pin) != 0
}

// command finds the longest matching command, as kubo does. The rest of the path is an argument.
func (t *Table) command(p string) (name string, known bool) {
	p = strings.TrimSuffix(p, "/")
	for {
		if _, ok := t.commands[p]; ok {
			return p, true
		}
		parent, _, found := strings.CutLast(p, "/")
		if !found {
			return "", false
		}
		p = parent
	}
}
