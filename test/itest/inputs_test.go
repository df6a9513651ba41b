package itest

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/internal/textfile"
	"github.com/underlay/underlay/test/testkit"
)

// All ways to name content accept all forms in which users paste it.
func testContentInAllForms(t *testing.T, c *Cluster) {
	p, user := c.Peers[0], c.shell()
	cid := p.mustAdd(t, []byte("pasted in many forms"), "cid-version=1&pin=false")
	json := func(url, format string) func(string) error {
		return func(form string) error {
			body, err := p.post(url, fmt.Sprintf(format, form))
			if err == nil && bytes.Contains(body, []byte(`"status":4`)) {
				err = fmt.Errorf("%s", body)
			}
			return err
		}
	}
	places := map[string]func(form string) error{
		"POST /pins/{cid}": func(form string) error {
			_, err := p.Do(http.MethodPost, "/pins/"+url.PathEscape(form))
			return err
		},
		"GET /pins?cids=": func(form string) error {
			_, err := p.Do(http.MethodGet, "/pins?cids="+url.QueryEscape(form))
			return err
		},
		"GET /psa/pins?cid=": func(form string) error {
			_, err := p.Do(http.MethodGet, p.PSA+"/pins?cid="+url.QueryEscape(form))
			return err
		},
		"POST /pins":     json(p.REST+"/pins", `{"cid":%q}`),
		"POST /psa/pins": json(p.PSA+"/pins", `{"cid":%q}`),
		"POST /deny":     json(p.REST+"/deny", `{"rule":%q}`),
		"pin add": func(form string) error {
			if out := user.run("", "pin", "add", form); out.code != 0 {
				return fmt.Errorf("%s", out.stderr)
			}
			return nil
		},
		"pin add -": func(form string) error {
			if out := user.run(form+"\n", "pin", "add", "-"); out.code != 0 {
				return fmt.Errorf("%s", out.stderr)
			}
			return nil
		},
	}
	for _, form := range []string{cid, strings.ToUpper(cid), " " + cid + " ",
		`"` + cid + `"`, cid + "/",
		"/ipfs/" + cid, "ipfs://" + cid, "https://ipfs.example.org/ipfs/" + cid + "?download=true",
		"https://" + cid + ".ipfs.example.org/", cid + " recursive"} {
		for place, give := range places {
			if strings.Contains(form, "/") && place == "POST /pins/{cid}" {
				continue // paths have a route of their own
			}
			if err := give(form); err != nil {
				t.Errorf("%s refuses %q: %v", place, form, err)
			}
		}
	}
}

// All ways to give a duration or a time accept the usual forms, and refuse ambiguous ones.
func testTimesInAllForms(t *testing.T, c *Cluster) {
	p, user := c.Peers[0], c.shell()
	cid := InlineCID("timed")
	places := map[string]func(form string) bool{
		"POST /pins/{cid}": func(form string) bool {
			_, err := p.Do(http.MethodPost, "/pins/"+cid+"?expire-in="+url.QueryEscape(form))
			return err == nil
		},
		"pin add": func(form string) bool {
			return user.run("", "pin", "add", "--expire-in", form, cid).code == 0
		},
		"--timeout": func(form string) bool { return user.run("", "id", "--timeout", form).code == 0 },
		"settings": func(form string) bool {
			return user.run("", "config", "--cluster-dead-after", form).code == 0
		},
	}
	for form, valid := range map[string]bool{"72h": true, "30d": true, "2 weeks": true, "1d 12h": true,
		"30": false, "1,5d": false, "1 month": false, "soon": false} {
		for place, give := range places {
			if give(form) != valid {
				t.Errorf("%s accepts %q: %t, want %t", place, form, !valid, valid)
			}
		}
	}
	for form, valid := range map[string]bool{"2040-01-31": true, "2040-01-31 12:00": true,
		"2040-01-31T12:00:00+02:00": true, "01/02/2040": false, "2040-02-31": false} {
		_, err := p.Do(http.MethodPost, "/pins/"+cid+"?expire-at="+url.QueryEscape(form))
		if (err == nil) != valid {
			t.Errorf("expire-at=%s: %v; valid: %t", form, err, valid)
		}
	}
}

// Inputs up to the limits in docs/reference/limits.md are accepted, and larger ones refused within
// a second. Each row of the table has a check here.
func testLimitsOfInputs(t *testing.T, c *Cluster) {
	checks := limitChecks(t, c.Peers[0], c.shell())
	maps.Copy(checks, costlyChecks(t, c.Peers[0], c.shell()))
	page := testkit.ReadFile(t, filepath.Join(root(), "docs", "reference", "limits.md"))
	_, table, _ := strings.Cut(string(page), "| input | largest |\n|---|---|\n")
	for row := range strings.Lines(table) {
		cells := strings.Split(row, " | ")
		if len(cells) != 2 {
			break
		}
		input := strings.TrimPrefix(cells[0], "| ")
		check, ok := checks[input]
		if delete(checks, input); !ok {
			t.Errorf("%s: limits.md names a limit without a check in this test", input)
			continue
		}
		number, unit, _ := strings.Cut(strings.Trim(cells[1], "| \n"), " ")
		most, err := strconv.Atoi(number)
		if err != nil {
			t.Fatal(err)
		}
		most *= map[string]int{"KiB": 1 << 10, "MiB": 1 << 20, "characters": 1, "bytes": 1,
			"levels": 1}[unit]
		if !check.beyond && !check.accepts(most-check.slack) {
			t.Errorf("%s: an input of %s is refused", input, cells[1])
		}
		began := time.Now()
		if check.accepts(most + 1 + check.slack) {
			t.Errorf("%s: an input larger than %s is accepted", input, cells[1])
		}
		c.expectWithin("the refusal of "+input, began, TimeLimit(refusalLimit))
	}
	for input := range checks {
		t.Errorf("%s: limits.md does not name this limit", input)
	}
}

// refusalLimit allows for a busy machine. An idle one refuses within a second.
const refusalLimit = 5 * time.Second

type limitCheck struct {
	accepts func(size int) bool
	slack   int  // tolerance of the limit
	beyond  bool // checks only larger inputs, because an input of the limit's size takes too long
}

func limitChecks(t *testing.T, p *Peer, user *commandLine) map[string]limitCheck {
	cid := InlineCID("limited")
	send := func(method, url, body string) bool {
		req, err := http.NewRequest(method, url, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		resp, err := p.http.Do(req)
		if err != nil {
			t.Errorf("%s %s: no answer: %v", method, abridge(url), err)
			return false
		}
		answer, err := ReadResponse(resp)
		return err == nil && !bytes.Contains(answer, []byte(`"status":4`))
	}
	// padded sends a JSON object with spaces up to the given size.
	padded := func(url, object string) limitCheck {
		return limitCheck{accepts: func(size int) bool {
			return send("POST", url, object[:len(object)-1]+strings.Repeat(" ", size-len(object))+"}")
		}}
	}
	write := func(name string, size int, text string) string {
		name = filepath.Join(t.TempDir(), name)
		if err := errors.Join(os.WriteFile(name, []byte(text), 0o600),
			os.Truncate(name, int64(max(size, len(text))))); err != nil {
			t.Fatal(err)
		}
		return name
	}
	denies := func(size int, text string) bool {
		file := write("a.deny", size, text)
		return policy.Open(policy.Options{Dirs: []string{filepath.Dir(file)}}).Faults() == 0
	}
	pin := p.REST + "/pins/" + cid
	return map[string]limitCheck{
		"address and header of a request to a private API": {slack: 8 << 10,
			accepts: func(size int) bool {
				return send("GET", p.REST+"/id?a="+strings.Repeat("x", size), "")
			}},
		"JSON body: token, user, rule": padded(p.REST+"/deny", `{"rule":"/ipns/a.example"}`),
		"JSON body: pinning service":   padded(p.PSA+"/pins", `{"cid":"`+cid+`"}`),
		"line of `POST /pins`; there may be any number": {slack: 1,
			accepts: padded(p.REST+"/pins", `{"cid":"`+cid+`"}`).accepts},
		"name of a pin": {accepts: func(size int) bool {
			return send("POST", pin+"?name="+strings.Repeat("x", size), "")
		}},
		"name of a pin in the pinning service": {accepts: func(size int) bool {
			return send("POST", p.PSA+"/pins", `{"cid":"`+cid+`","name":"`+strings.Repeat("ü", size)+`"}`)
		}},
		"metadata of a pin": {accepts: func(size int) bool {
			return send("POST", pin+"?meta-a="+strings.Repeat("x", size-1), "")
		}},
		"settings file": {accepts: func(size int) bool {
			file := write("u.yaml", 0, strings.Repeat("#\n", size/2)+strings.Repeat("\n", size%2))
			return user.run("", "config", "--config", file).code == 0
		}},
		"file with a secret, a token, peers or a page": {accepts: func(size int) bool {
			_, err := textfile.Read(write("page.html", size, "a"))
			return err == nil
		}},
		"denylist": {beyond: true, accepts: func(size int) bool {
			return denies(size, "/ipfs/"+cid+"\n")
		}},
		"rule of a denylist": {accepts: func(size int) bool {
			rule := "/ipfs/" + cid + "/"
			return denies(0, rule+strings.Repeat("x", size-len(rule))+"\n")
		}},
		"rule of the cluster's own denylist": {accepts: func(size int) bool {
			rule := "/ipns/a.example/"
			return send("POST", p.REST+"/deny", `{"rule":"`+rule+strings.Repeat("x", size-len(rule))+`"}`)
		}},
	}
}
