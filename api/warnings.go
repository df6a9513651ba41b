package api

import "fmt"

// The values of Warning.Kind.
const (
	// WarnAbsolutePaths: the website has paths such as /app.js, but no host name of its own.
	WarnAbsolutePaths = "absolute_paths"
	// WarnGatewayPaths: the website loads files from /ipns/..., but has a host name of its own.
	WarnGatewayPaths = "gateway_paths"
	// WarnSPA suggests NameRequest.SPA for a website that looks like a single-page app.
	WarnSPA = "spa"
	// WarnEmpty: the folder has no files.
	WarnEmpty = "empty"
	// WarnNoHomePage: a folder without index.html replaces a website.
	WarnNoHomePage = "no_home_page"
	// WarnOtherProject: the current version seems to come from another project.
	WarnOtherProject = "other_project"
	// WarnFollowsBucket: the next change of a bucket replaces the version.
	WarnFollowsBucket = "follows_bucket"
	// WarnPlaceholderHost: the home page loads its own files from a host such as example.org.
	WarnPlaceholderHost = "placeholder_host"
	// WarnUnreadableRules: none of the rules in _redirects or _headers applies.
	WarnUnreadableRules = "unreadable_rules"
	// WarnUnprotected: a rule asks for a password or a role, but everybody could read the files.
	WarnUnprotected = "unprotected"
)

// Warning is a problem of a website, such as a mistake in its _redirects or _headers file.
type Warning struct {
	File string `json:"file"`           // empty: the whole website
	Line int    `json:"line,omitempty"` // 0: the whole file
	Text string `json:"text"`
	// Kind identifies the problem for programs. It is empty for most mistakes in a rule file.
	Kind string `json:"kind,omitempty"`
	// Breaks says that publishing would break the website. Interactive clients prompt first.
	Breaks bool `json:"breaks,omitempty"`
}

// String returns the warning with its location.
func (w Warning) String() string {
	if w.File == "" {
		return w.Text
	}
	if w.Line == 0 {
		return w.File + ": " + w.Text
	}
	return fmt.Sprintf("%s, line %d: %s", w.File, w.Line, w.Text)
}
