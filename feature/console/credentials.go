package console

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/proxy/access"
)

// The routes of the credentials API.
const tokensRoute, usersRoute = "/access/tokens", "/access/users"

// quotaData is one quota of a credential with its usage, as a text and a bar.
type quotaData struct {
	Text string
	Bar  bar
}

func quotasOf(c api.Quota) (all []quotaData) {
	used := cmp.Or(c.Used, new(api.Usage))
	if c.MaxBytes > 0 {
		all = append(all, quotaData{human.Size(used.Bytes) + " of " +
			human.Size(c.MaxBytes), barOf(used.Bytes, c.MaxBytes)})
	}
	if c.MaxPins > 0 {
		all = append(all, quotaData{count(used.Pins) + " of " + count(c.MaxPins) +
			" pins", barOf(used.Pins, c.MaxPins)})
	}
	return all
}

// scopeOptions lists the permissions that a form offers. Each value is a comma-separated list of
// scopes.
func scopeOptions() []option {
	return []option{
		{"add", "add content"},
		{"add,pin", "publish, add and remove content"},
		{"read", "read everything"},
		{"admin", "do everything"},
	}
}

// rightsText describes scopes in words.
func rightsText(scopes []string) string {
	sorted := strings.Join(slices.Sorted(slices.Values(scopes)), ",")
	for _, r := range scopeOptions() {
		if r.Value == sorted {
			return r.Title
		}
	}
	return strings.Join(scopes, " and ")
}

// createCredential creates the token or user that the form describes.
func createCredential(c *call, route string) (created api.Grant, err error) {
	wanted, err := grantRequest(c)
	if err != nil {
		return created, err
	}
	wanted.Scopes = strings.Split(c.form.Get("may"), ",")
	err = c.callAPI(http.MethodPost, route, wanted, &created)
	return created, err
}

// grantRequest returns the credential that the form describes, without its scopes.
func grantRequest(c *call) (api.GrantRequest, error) {
	wanted := api.GrantRequest{Name: c.field("name"), Password: c.form.Get("password"),
		For: c.field("for")}
	if c.field("files") != "" {
		wanted.Files = new(true)
	}
	if text := c.field("bytes"); text != "" {
		bytes, err := human.ParseSize(text)
		if err != nil {
			return wanted, badRequest("the size %s", err)
		}
		wanted.MaxBytes = api.Limit(bytes)
	}
	if text := c.field("pins"); text != "" {
		pins, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			return wanted, badRequest("the number of pins must be a whole number, not %q", text)
		}
		wanted.MaxPins = api.Limit(pins)
	}
	if text := c.field("days"); text != "" {
		days, err := strconv.Atoi(text)
		if err != nil || days < 1 {
			return wanted, badRequest("%q is not a number of days", text)
		}
		wanted.ExpireIn = new(fmt.Sprintf("%dd", days))
	}
	return wanted, nil
}

// snippet returns shell commands that use a new token. apiURL is Options.APIURL.
func snippet(r *http.Request, apiURL string, c api.Grant) string {
	text := fmt.Sprintf("export UNDERLAY_API=%s\nexport UNDERLAY_TOKEN=%s\n",
		cmp.Or(apiURL, access.Scheme(r)+"://"+r.Host), c.Token)
	if slices.Contains(c.Scopes, "add") || slices.Contains(c.Scopes, "admin") {
		return text + "underlay add -r --name website public/"
	}
	return text + "underlay status"
}
