package website

import (
	"errors"
	"net/http"
	"net/url"
	gopath "path"
	"strings"
)

const (
	// maxHops is the number of redirects after which browsers give up.
	maxHops = 20
	// maxPath is the length of a path beyond which a chain of redirects counts as endless.
	maxPath = 8 << 10
	// maxSkipped bounds the bytes in the targets of rules that match a path but do not apply to it.
	maxSkipped = 64 << 10
)

// Site describes a website to its rules. Paths are decoded, and relative to the website's root.
type Site interface {
	// Lookup reports whether a path has a file. Without a rule the gateway redirects the path to
	// moved, unless that is empty.
	Lookup(path string) (hasFile bool, moved string)
	// IsSameSite reports whether a host leads to the same address of the website as the request.
	IsSameSite(host string) bool
}

// Match is a rule that applies to a path. The zero value means that none does.
type Match struct {
	Line   int
	Status int    // 3xx redirects; any other serves the target's file with this status
	To     string // encoded
	// CatchAll is set for a rule that only fills gaps: it matches many paths, and hides no file.
	CatchAll bool
}

// Redirects reports whether the rule sends the client to its target.
func (m Match) Redirects() bool { return m.Status/100 == 3 }

// Choose returns the first rule that applies to a decoded path. Only a forced rule hides a file.
// Under a published name, a path whose redirect would never end gets no redirect at all.
func (all *Redirects) Choose(path string, hasFile bool, site Site) Match {
	m := all.first(path, hasFile, true, site)
	if m.Redirects() && all.dialect == Published && all.loops(m, path, site) {
		return all.first(path, hasFile, false, site)
	}
	return m
}

// first is Choose without looking ahead. A redirect does not apply to its own target.
func (all *Redirects) first(path string, hasFile, mayRedirect bool, site Site) Match {
	skipped := 0
	for _, i := range all.index.candidates(path) {
		r := all.rules[i]
		redirects := r.status/100 == 3
		if redirects && !mayRedirect || hasFile && !r.forced && r.status != http.StatusOK {
			continue
		}
		to, ok := r.target(path, all.dialect)
		if !ok {
			continue
		}
		stays := all.dialect == Published && pathOf(to, site.IsSameSite) == path
		// A rule such as "/assets/* /assets/:splat 200" exempts files from the later ones.
		exempts := stays && r.status == http.StatusOK
		if redirects && stays || hasFile && !r.forced && !exempts {
			if skipped += len(to); skipped > maxSkipped {
				break
			}
			continue
		}
		return Match{r.line, r.status, to, !r.from.isExact() && (!r.forced || exempts)}
	}
	return Match{}
}

// loops follows redirects as a browser would, and reports whether the one for start is part of an
// endless chain. A redirect that merely leads into such a chain is not.
func (all *Redirects) loops(begin Match, start string, site Site) bool {
	recurs := false
	path := pathOf(begin.To, site.IsSameSite)
	for hops := 0; path != ""; hops++ {
		if path == start {
			return true
		}
		if hops == maxHops || len(path) > maxPath {
			return recurs
		}
		hasFile, moved := site.Lookup(path)
		switch m := all.first(path, hasFile, true, site); {
		case m.Redirects():
			recurs = recurs || m.Line == begin.Line
			path = pathOf(m.To, site.IsSameSite)
		case m.Line == 0 || pathOf(m.To, site.IsSameSite) == path:
			path = moved
		default:
			return false
		}
	}
	return false
}

// pathOf returns the decoded and cleaned path of a target, or "" if it is on another host.
func pathOf(target string, isHere func(host string) bool) string {
	u, err := url.Parse(target)
	if err != nil || (u.Scheme != "" || u.Host != "") && !isHere(u.Hostname()) {
		return ""
	}
	path := gopath.Clean("/" + u.Path)
	if strings.HasSuffix(u.Path, "/") && path != "/" {
		path += "/"
	}
	return path
}

var errLoop = errors.New("this redirect would never end, so the gateway skips it; " +
	"choose a target that does not lead back here")

// findLoops reports the redirects that are endless whichever files the website has: circles of
// exact paths, and forced rules that match their own targets.
func (all *Redirects) findLoops(found *mistakes) {
	next := make(map[string]string) // for exact paths without their final slash
	for _, r := range all.rules {
		from, to := r.from.folder(), pathOf(r.to, noHost)
		if _, known := next[from]; !known && r.status/100 == 3 && r.from.isExact() && to != "" &&
			strings.TrimSuffix(to, "/") != from {
			next[from] = strings.TrimSuffix(to, "/")
		}
	}
	for _, r := range all.rules {
		to := pathOf(r.to, noHost)
		switch {
		case r.status/100 != 3 || to == "":
		case r.from.isExact() && leadsBack(next, r.from.folder(), to), r.isEndless():
			found.add(r.line, errLoop)
		}
	}
}

// leadsBack reports whether the redirects in next lead from the target of start to start again.
func leadsBack(next map[string]string, start, target string) bool {
	path, ok := strings.TrimSuffix(target, "/"), true
	if path == start { // the rule adds or removes the final slash
		return false
	}
	for hops := 0; ok && hops < maxHops; hops++ {
		if path, ok = next[path]; ok && path == start {
			return true
		}
	}
	return false
}

// isEndless reports whether a rule leads a path to itself, or is forced and makes it longer each
// time, as "/* /en/:splat 302!" does.
func (r Redirect) isEndless() bool {
	path := strings.Replace(string(r.from), "*", "any page", 1)
	for hops := range 2 {
		to, ok := r.Target(path)
		to = pathOf(to, noHost)
		if !ok || !r.forced || len(to) <= len(path) || len(to) > maxPath {
			return ok && hops == 0 && to == path
		}
		path = to
	}
	return true
}

func noHost(string) bool { return false }
