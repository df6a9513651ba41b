package itest

import (
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/proxy/member"
	"github.com/underlay/underlay/test/testkit"
)

// idRefusals returns, for each place that takes an ID, what a peer says about a word.
func idRefusals(t *testing.T, p *Peer, word string) map[string]string {
	send := func(method, address, body string, header ...string) string {
		req, err := http.NewRequest(method, address, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		for i := 0; i < len(header); i += 2 {
			req.Header.Set(header[i], header[i+1])
		}
		resp, err := p.http.Do(req)
		if err != nil {
			t.Fatalf("%s %s: %v", method, abridge(address), err)
		}
		answer, err := ReadResponse(resp)
		return fmt.Sprint(string(answer), err)
	}
	rpc, pin := p.API+"/api/v0/", InlineCID("limited")
	part := "--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a\"\r\n\r\n" + word +
		"\r\n--b--\r\n"
	return map[string]string{
		"argument":         send("POST", rpc+"block/stat?offline=true&arg="+word, ""),
		"argument in path": send("POST", rpc+"block/stat/"+word+"?offline=true", ""),
		"argument in body": send("POST", rpc+"block/stat?offline=true", part, "Content-Type",
			"multipart/form-data; boundary=b"),
		"name of a peer":  send("POST", rpc+"id", "", member.Header, word),
		"REST path":       send("GET", p.REST+"/allocations/"+word, ""),
		"REST option":     send("POST", p.REST+"/pins/"+pin+"?user-allocations="+word, ""),
		"CID in a line":   send("POST", p.REST+"/pins", `{"cid":"`+word+`"}`),
		"peer in a line":  send("POST", p.REST+"/pins", `{"cid":"`+pin+`","origins":["/p2p/`+word+`"]}`),
		"pinning service": send("GET", p.PSA+"/pins?cid="+word, ""),
	}
}

// acceptsID reports whether a word of this size is decoded. All places must agree.
func acceptsID(t *testing.T, p *Peer, size int) bool {
	word := "k" + strings.Repeat("2", size-1)
	answers := idRefusals(t, p, word)
	refused := strings.Contains(answers["argument"], "too long")
	for place, answer := range answers {
		if strings.Contains(answer, "too long for a CID") != refused {
			t.Errorf("%s, %d bytes: %.200s", place, size, answer)
		}
	}
	// Free text has its own limits.
	if _, err := p.Do(http.MethodPost,
		"/pins/"+InlineCID("limited")+"?name="+word+"&meta-a="+word); err != nil {
		t.Errorf("name and metadata of %d bytes: %.200v", size, err)
	}
	list := testkit.TempFile(t, "a.deny", "/ipns/"+word+".example\n")
	if faults := policy.Open(policy.Options{Dirs: []string{filepath.Dir(list)}}).Faults(); refused !=
		(faults > 0) {
		t.Errorf("denylist, %d bytes: %d faults", size, faults)
	}
	return !refused
}

// acceptsSetting reports whether a free-form setting accepts a value. All sources must agree.
func acceptsSetting(t *testing.T, p *Peer, user *commandLine, value string) bool {
	const name = "Plugins.Plugins.a.Config"
	nested := `{"Plugins":{"Plugins":{"a":{"Config":` + value + `}}}}`
	file := testkit.TempFile(t, "u.yaml", "ipfs: "+nested)
	accepted := user.run("", "config", "--config", file).code == 0
	if out := user.run("", "config", "--ipfs", `Plugins={"Plugins":{"a":{"Config":`+value+
		`}}}`); (out.code == 0) != accepted {
		t.Errorf("the file is accepted: %t; the flag: %.200s", accepted, out.stderr)
	}
	_, err := p.post(p.API+"/api/v0/config?json=true&arg="+name+"&arg="+url.QueryEscape(value), "")
	if (err == nil) != accepted {
		t.Errorf("the file is accepted: %t; the API: %.200v", accepted, err)
	}
	return accepted
}

// costlyChecks are the checks of the limits that keep decoding quick.
func costlyChecks(t *testing.T, p *Peer, user *commandLine) map[string]limitCheck {
	const sections = 5 // those above the value; the API does not count the first, which is ipfs
	return map[string]limitCheck{
		"CID, peer ID or key": {accepts: func(size int) bool { return acceptsID(t, p, size) }},
		"nesting of a setting": {slack: 1, accepts: func(size int) bool {
			return acceptsSetting(t, p, user,
				strings.Repeat(`{"a":`, size-sections)+"1"+strings.Repeat("}", size-sections))
		}},
		"name of a setting, with its sections": {slack: 40, accepts: func(size int) bool {
			return acceptsSetting(t, p, user, `{"`+strings.Repeat("a", size)+`":1}`)
		}},
	}
}

// A value that kubo would fail on is refused, and the cluster keeps answering.
func testUnusableSettings(t *testing.T, c *Cluster) {
	p := c.Peers[0]
	for name, value := range map[string]string{"Datastore.StorageMax": `"10 gigabytes"`,
		"Swarm.AddrFilters": `["10.0.0.0/8"]`, "Internal.BackupBootstrapInterval": `"0s"`} {
		_, err := p.post(p.API+"/api/v0/config?json=true&arg="+name+"&arg="+url.QueryEscape(value), "")
		if err == nil || !strings.Contains(err.Error(), name+": must be") {
			t.Errorf("%s=%s: %v", name, value, err)
		}
	}
	if _, err := p.post(p.API+"/api/v0/repo/stat?size-only=true", ""); err != nil {
		t.Error(err)
	}
}
