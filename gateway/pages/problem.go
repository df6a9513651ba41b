package pages

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/gatewayconf"
)

// problem explains an error to people. As JSON it is a problem document (RFC 9457).
type problem struct {
	Title     string   `json:"title"`
	Status    int      `json:"status"`
	What      string   `json:"detail"`
	Try       []advice `json:"try,omitempty"`
	Detail    string   `json:"message,omitempty"` // the handler's message, if visitors may see it
	RequestID string   `json:"request_id,omitempty"`
}

// advice is advice to the reader.
type advice struct {
	Text string `json:"text"`
	Link *link  `json:"link,omitempty"`
}

type link struct {
	URL  string `json:"url"`
	Name string `json:"name"`
	Away bool   `json:"-"` // points to another host
}

// StatusText returns the short name of the status.
func (p problem) StatusText() string { return http.StatusText(p.Status) }

// text returns the problem as plain text. It begins with the handler's message, if that is public,
// because programs may match it.
func (p problem) text() string {
	var b strings.Builder
	if p.Detail != "" {
		fmt.Fprintf(&b, "%s\n\n", p.Detail)
	}
	fmt.Fprintf(&b, "%d %s: %s. %s\n", p.Status, p.StatusText(), p.Title, p.What)
	for _, s := range p.Try {
		if s.Link == nil {
			fmt.Fprintf(&b, "- %s\n", s.Text)
		} else {
			fmt.Fprintf(&b, "- %s %s\n", s.Text, s.Link.URL)
		}
	}
	if p.RequestID != "" {
		fmt.Fprintf(&b, "Request number %s\n", p.RequestID)
	}
	return b.String()
}

// Cause is an error with more detail for a visitor than its status. It is not a gateway failure.
type Cause struct {
	error
	status  int
	problem problem
}

// Unwrap returns the technical error.
func (c *Cause) Unwrap() error { return c.error }

// HTTPStatus returns the status of the response.
func (c *Cause) HTTPStatus() int { return c.status }

// Missing explains that the directory at the path above has no entry with the given name.
func Missing(err error, name, above string) error {
	out := newProblem("There is no “"+name+"” here",
		above+"/ exists, but has no entry with this name.",
		"Check the spelling. Upper and lower case are different.")
	out.Try = append(out.Try, advice{Text: "Open",
		Link: &link{URL: Escape(above + "/"), Name: "the existing part of the path"}})
	return &Cause{err, http.StatusNotFound, out}
}

// WebsiteMistake explains an invalid line in a website's rules. Visitors see the text of err,
// because the rules are public.
func WebsiteMistake(err error) error {
	out := newProblem("This website has a mistake",
		"The page does not exist, and the website's file _redirects is invalid.",
		"If it is your website, correct the named line and publish it again.",
		"Otherwise tell its owner. The gateway's operator cannot correct it.")
	out.Detail = err.Error()
	return &Cause{err, http.StatusInternalServerError, out}
}

// DamagedFile explains that the blocks of a file do not determine its content.
func DamagedFile(err error) error {
	out := newProblem("This file is damaged", "The gateway cannot tell which bytes belong to it.",
		"If it is your file, store it again.", "Otherwise tell its owner.")
	out.Detail = err.Error()
	return &Cause{err, http.StatusUnprocessableEntity, out}
}

// Unpublished explains that a name does not resolve.
func Unpublished(err error) *Cause {
	return &Cause{err, http.StatusNotFound, newProblem("Nothing is published at this address",
		"The name does not exist, or was removed.", "Check the spelling.",
		"Ask the person who sent you the link.")}
}

// InvalidLink explains that a private link is not valid.
func InvalidLink(err error) *Cause {
	return &Cause{err, http.StatusNotFound, newProblem("This link does not work",
		"It has expired or was revoked, or a part of it is missing.",
		"Ask the person who sent you the link for a new one.")}
}

// NeedsKey explains that the gateway serves nothing without a key.
func NeedsKey(err error) *Cause {
	return &Cause{err, http.StatusForbidden, newProblem("This gateway needs a key",
		"It serves only its owners' applications.", keyAdvice, "Otherwise try another gateway.")}
}

// NotPinned explains that the gateway serves only its pins without a key.
func NotPinned(err error) *Cause {
	return &Cause{err, http.StatusForbidden, newProblem("This gateway serves only its own content",
		"The address does not begin with one of its pins, and the request has no valid key.",
		"A file in a pinned folder needs its path, as in /ipfs/FOLDER/FILE.", keyAdvice,
		"If it is your gateway, pin the content. To link files in folders by their own CIDs, set "+
			"gateway.pinned_only instead of gateway.without_key.",
		"Otherwise try another gateway.")}
}

// keyAdvice says how to send a gateway key.
const keyAdvice = "If you have a key, send it in the header " + gatewayconf.KeyHeader +
	", or add ?" + gatewayconf.KeyParameter + "=KEY to the address."

// TakenDown explains that a name was taken down.
func TakenDown(err error) error {
	return &Cause{err, http.StatusGone, newProblem("This is no longer shared",
		"The content at this address was taken down.", "Ask the person who sent you the link.")}
}

// explain returns the explanation of a status.
func (p *Pages) explain(r *http.Request, h http.Header, status int, message string) problem {
	switch status {
	case http.StatusBadRequest:
		return explainAddress(r, message)
	case http.StatusNotFound:
		return explainMissing(r)
	case http.StatusGatewayTimeout:
		return p.explainTimeout(r)
	}
	return explainStatus(r, h, status)
}

// explainAddress explains a 400.
func explainAddress(r *http.Request, message string) problem {
	root := rootOf(r)
	switch _, err := cid.Decode(root); {
	case strings.Contains(message, "DNS label length"): // Foreign text of boxo: it has no type
		return newProblem("This CID or name is too long for a host name",
			"This gateway puts it into a host name, which allows 63 characters.",
			"Use a gateway that serves content by path, such as this one under its IP address.",
			"If it is your content, add it with the default hash function, or within a directory.")
	case err == nil, root != "" && strings.HasPrefix(r.URL.Path, "/ipns/"):
		return newProblem("The gateway does not understand this request",
			"The address is valid, but another part of the request is not.")
	case len(root) == 46 && strings.HasPrefix(root, "qm"):
		return newProblem("This CID has lost its capital letters",
			"A CID that begins with Qm needs them, but browsers write host names in lower case.",
			"Put the original CID into the path, as in /ipfs/Qm…, and not into the host name.",
			"Or convert the original to base32: ipfs cid base32 Qm…")
	}
	return newProblem("This address is incomplete or incorrect",
		"It contains neither a valid CID nor a valid name.",
		"Compare the address with the original. A CID with a single wrong or missing character is "+
			"invalid.")
}

func newProblem(title, what string, try ...string) problem {
	out := problem{Title: title, What: what}
	for _, text := range try {
		out.Try = append(out.Try, advice{Text: text})
	}
	return out
}

func explainStatus(r *http.Request, h http.Header, status int) problem {
	switch status {
	case http.StatusForbidden, http.StatusGone:
		return newProblem("This gateway does not serve this content",
			"Its operator has denied the content, or the content exceeds a limit.", deniedAdvice)
	case http.StatusUnavailableForLegalReasons:
		return newProblem("This gateway does not serve this content",
			"Its operator is not allowed to serve it, for legal reasons.", deniedAdvice)
	case http.StatusMethodNotAllowed:
		return newProblem("This gateway is read-only", "You cannot add, change or delete content here.")
	case http.StatusNotAcceptable:
		return newProblem("This format is not available",
			"The gateway serves this content only in other formats.",
			"Request blocks that you can verify yourself: add ?format=raw or ?format=car to the address.")
	case http.StatusPreconditionFailed:
		if r.Header.Get("If-Match") != "" || r.Header.Get("If-Unmodified-Since") != "" {
			return newProblem("The content has changed", "It is not the version that the request requires.")
		}
		return newProblem("This content is not cached",
			"The request accepts only cached content, and the gateway would have to fetch it.",
			"Repeat the request without “Cache-Control: only-if-cached”.")
	case http.StatusRequestedRangeNotSatisfiable:
		return newProblem("The file has no such part",
			"The requested range begins after the end of the file.")
	case http.StatusTooManyRequests:
		return newProblem("Too many requests", "The gateway has reached a limit on requests.",
			"Try again "+retryText(h)+".")
	case http.StatusServiceUnavailable, http.StatusBadGateway:
		return newProblem("Not available at the moment",
			"The gateway cannot answer this request now.", "Try again "+retryText(h)+".")
	case http.StatusInternalServerError:
		return newProblem("Something went wrong", "The gateway failed. It is not your fault.",
			"Try again.", "If it happens again, send the request number below to the gateway's operator.")
	}
	return newProblem("The request failed", "The gateway does not support this request.")
}

// deniedAdvice is the advice for denied content.
const deniedAdvice = "If you think that this is a mistake, contact the operator of this gateway."

// explainMissing explains a 404.
func explainMissing(r *http.Request) problem {
	if rootOf(r) == "" {
		out := newProblem("There is nothing at this address",
			"Content has addresses such as /ipfs/CID and /ipns/NAME.")
		out.Try = []advice{{Text: "See", Link: &link{URL: "/", Name: "what this gateway serves"}}}
		return out
	}
	return newProblem("This content was not found",
		"No peer of this gateway has it, or the path does not exist.", "Check the address.",
		"Try another gateway. This one may serve only the content of its owners.")
}

func (p *Pages) explainTimeout(r *http.Request) problem {
	out := newProblem("The content was not found in time",
		"No peer has sent it. It may still exist.",
		"Try again in a few minutes. The peers that have it may be offline.",
		"If it is your content, make sure that your node runs, is reachable from the internet and "+
			"announces it.")
	root := rootOf(r)
	if _, err := cid.Decode(root); p.Diagnostics != "" && err == nil { // that service knows no labels
		out.Try = append(out.Try, advice{Text: "Find out which peers have it:", Link: &link{
			URL:  strings.TrimSuffix(p.Diagnostics, "/") + "/?cid=" + url.QueryEscape(root),
			Name: hostOf(p.Diagnostics), Away: true,
		}})
	}
	return out
}

// retryText returns the time of the next attempt in words.
func retryText(h http.Header) string {
	switch seconds := h.Get("Retry-After"); seconds {
	case "":
		return "a little later"
	case "1":
		return "in a second"
	default:
		return "in " + seconds + " seconds"
	}
}

// rootOf returns the CID or name in a request's path, or "".
func rootOf(r *http.Request) string {
	parts := strings.SplitN(r.URL.Path, "/", 4)
	if len(parts) < 3 || parts[1] != "ipfs" && parts[1] != "ipns" {
		return ""
	}
	return parts[2]
}

func hostOf(rawURL string) string {
	u, err := url.Parse(rawURL)
	if err != nil || u.Host == "" {
		return rawURL
	}
	return u.Host
}

// NotReady explains that this peer's state does not allow a request. Visitors see the text of why,
// so it must have no details about the cluster.
func NotReady(why error) *Cause {
	out := newProblem("Not available at the moment", "The gateway cannot answer this request now.",
		"Try again in a second.")
	out.Detail = why.Error()
	return &Cause{why, http.StatusServiceUnavailable, out}
}
