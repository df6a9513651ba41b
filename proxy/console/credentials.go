package console

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
)

// The routes of the credentials API.
const tokensRoute, usersRoute = "/access/tokens", "/access/users"

// credentialRow is a row in the list of credentials.
type credentialRow struct {
	Kind, ID, Name, Rights, Created, Expires string
	Quotas                                   []quotaData
}

// quotaData is a limit of a credential, with its usage.
type quotaData struct {
	Text string
	Bar  bar
}

func newCredentialRow(kind string, c wire.Grant, now time.Time) credentialRow {
	row := credentialRow{Kind: kind, ID: cmp.Or(c.ID, c.Name), Name: c.Name,
		Rights: rightsText(c.Scopes), Created: human.Ago(c.Created, now)}
	if !c.Expires.IsZero() {
		row.Expires = human.Within(c.Expires, now)
	}
	row.Quotas = quotasOf(c.Quota)
	return row
}

func quotasOf(c wire.Quota) (all []quotaData) {
	used := cmp.Or(c.Used, new(wire.Usage))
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

// right is a choice of permissions. Value has the scopes, separated by commas.
type right struct{ Value, Title string }

func rights() []right {
	return []right{
		{"add", "add content"},
		{"add,pin", "publish, add and remove content"},
		{"read", "read everything"},
		{"admin", "do everything"},
	}
}

// rightsText describes scopes in words.
func rightsText(scopes []string) string {
	sorted := strings.Join(slices.Sorted(slices.Values(scopes)), ",")
	for _, r := range rights() {
		if r.Value == sorted {
			return r.Title
		}
	}
	return strings.Join(scopes, " and ")
}

// credentialForm is the user's input for a new credential.
type credentialForm struct {
	Name, Password, Rights, Bytes, Pins, Days string
	For, Fault                                string
}

func readCredentialForm(v url.Values) credentialForm {
	return credentialForm{Name: strings.TrimSpace(v.Get("name")), Password: v.Get("password"),
		Rights: v.Get("may"), Bytes: strings.TrimSpace(v.Get("bytes")),
		Pins: strings.TrimSpace(v.Get("pins")), Days: v.Get("days"),
		For: strings.TrimSpace(v.Get("for"))}
}

// request converts the input to a request of the credentials API.
func (f credentialForm) request() (wire.GrantRequest, error) {
	wanted := wire.GrantRequest{Name: f.Name, Password: f.Password, For: f.For,
		Scopes: strings.Split(f.Rights, ",")}
	if f.Bytes != "" {
		bytes, err := human.ParseSize(f.Bytes)
		if err != nil {
			return wanted, badRequest("the size %s", err)
		}
		wanted.MaxBytes = wire.Limit(bytes)
	}
	if f.Pins != "" {
		pins, err := strconv.ParseUint(f.Pins, 10, 64)
		if err != nil {
			return wanted, badRequest("the number of pins must be a whole number, not %q", f.Pins)
		}
		wanted.MaxPins = wire.Limit(pins)
	}
	if f.Days != "" {
		days, err := strconv.Atoi(f.Days)
		if err != nil || days < 1 {
			return wanted, badRequest("%q is not a number of days", f.Days)
		}
		end := fmt.Sprintf("%dd", days)
		wanted.ExpireIn = &end
	}
	return wanted, nil
}

// snippet returns shell commands that use a new token.
func snippet(r *http.Request, c wire.Grant) string {
	scheme := "http"
	if r.TLS != nil {
		scheme = "https"
	}
	text := fmt.Sprintf("export UNDERLAY_API=%s://%s\nexport UNDERLAY_TOKEN=%s\n", scheme, r.Host,
		c.Token)
	if slices.Contains(c.Scopes, "add") || slices.Contains(c.Scopes, "admin") {
		return text + "underlay add -r --name website public/"
	}
	return text + "underlay status"
}
