package itest

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
)

// storedKeys are the credentials that an archive's cluster has issued.
type storedKeys struct {
	Anna, CI                string // tokens
	Own, Key, Reader, Later string // S3 keys, as ID:secret
	Keeper                  string // an S3 key for objects only, which may not delete
	Audit                   string // ID of the last entry in the audit log
}

// readStoredKeys reads the credentials of an archive. The early archives have none.
func readStoredKeys(t *testing.T, path string) (keys storedKeys) {
	t.Helper()
	raw, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(raw, &keys)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	return keys
}

// storedPeer asks a peer about the accounts, names and buckets of an archive.
type storedPeer struct {
	*Peer
	keys storedKeys
}

func (p storedPeer) checks() map[string]sectionCheck {
	return map[string]sectionCheck{
		"accounts":        p.hasAccounts,
		"claims":          p.hasClaims,
		"names":           p.hasNames,
		"sealed keys":     p.signs,
		"audit":           p.hasAudit,
		"buckets":         p.hasBuckets,
		"bucket plain":    p.hasObjects("plain"),
		"bucket versions": p.hasObjects("versions"),
		"bucket locked":   p.hasObjects("locked"),
		"bucket website":  p.hasObjects("website"),
		"bucket secret":   p.hasObjects("secret"),
		"bucket settings": p.hasBucketSettings,
		"parts":           p.hasParts,
		"locks":           p.keepsLocks,
		"private":         p.keepsPrivate,
		"editors":         p.hasEditors,
		"mirrors":         p.hasMirror,
	}
}

// partition separates the lines that contain a text from the others.
func partition(lines []string, text string) (with, without []string) {
	for _, line := range lines {
		if strings.Contains(line, text) {
			with = append(with, line)
		} else {
			without = append(without, line)
		}
	}
	return with, without
}

func sameLines(got, want []string) error {
	if !slices.Equal(got, want) {
		return fmt.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	return nil
}

// hasAccounts checks the list of accounts, what two tokens learn about themselves, and the users.
// The archive has no password, so a user cannot ask for itself.
func (p storedPeer) hasAccounts(want []string) error {
	accounts, rest := partition(want, `"credentials":`)
	users, tokens := partition(rest, `"kind":"user",`)
	for i := range users {
		users[i] = strings.Replace(users[i], `"kind":"user",`, "", 1) // the route tells the kind
	}
	var selves string
	for _, token := range []string{p.keys.Anna, p.keys.CI} {
		_, self, err := p.tryBody(http.MethodGet, "/access/self", token)
		if err != nil {
			return err
		}
		selves += self
	}
	return errors.Join(p.answerHolds("/access/accounts", "", accounts),
		p.answerHolds("/access/users", "", users), holds([]byte(selves), "", tokens))
}

// hasMirror checks the only mirror, and the hashes of its files, whose names are 1, 2 and so on.
func (p storedPeer) hasMirror(want []string) error {
	var mirror struct{ Root string }
	if err := json.Unmarshal([]byte(want[0]), &mirror); err != nil {
		return err
	}
	var files []string
	for i, hash := range want[1:] {
		files = append(files, fmt.Sprintf("%s/%d %s", mirror.Root, i+1, hash))
	}
	return errors.Join(p.answerHolds("/mirrors", "", want[:1]), p.hasContent(files))
}

// hasClaims checks lines with a CID and the list of its claims.
func (p storedPeer) hasClaims(want []string) error {
	for _, line := range want {
		cid, list, _ := strings.Cut(line, " ")
		var wanted []any
		if err := json.Unmarshal([]byte(list), &wanted); err != nil {
			return err
		}
		var claims []map[string]any
		if err := p.get("/pins/"+cid+"/claims", &claims); err != nil {
			return err
		}
		slices.SortFunc(claims, func(a, b map[string]any) int { // as in the stored answers
			return strings.Compare(fmt.Sprint(a["owner"]), fmt.Sprint(b["owner"]))
		})
		same := slices.EqualFunc(claims, wanted, func(claim map[string]any, want any) bool {
			metadata, _ := claim["metadata"].(map[string]any)
			claim["uses"] = metadata["uses"]
			return includes(claim, want)
		})
		if !same {
			return fmt.Errorf("%s has the claims %v, want %s", cid, claims, list)
		}
	}
	return nil
}

// hasNames checks the published names, their history, and what the gateway serves for them.
func (p storedPeer) hasNames(want []string) error {
	names, rest := partition(want, `"versions":`)
	history, pages := partition(rest, `"did":`)
	var got []string
	for _, line := range pages {
		page, err := p.visit(strings.Fields(line)[1])
		if err != nil {
			return err
		}
		got = append(got, page)
	}
	return errors.Join(p.answerHolds("/names", "", names),
		p.answerHolds("/history/names", "", history), sameLines(got, pages))
}

// hasEditors checks the editors of one name, and that another is a single-page app. That one serves
// a page without a file.
func (p storedPeer) hasEditors(want []string) error {
	var shop, app struct {
		Editors json.RawMessage
		SPA     bool
	}
	if err := errors.Join(p.get("/names/shop", &shop), p.get("/names/app", &app)); err != nil {
		return err
	}
	if !app.SPA {
		return errors.New("the name app is no single-page app")
	}
	page, err := p.visit("app/no/file")
	if err != nil {
		return err
	}
	return sameLines([]string{string(shop.Editors), strings.Fields(page)[0]}, want)
}

// visit asks the gateway for a page, which is a path below /ipns or a word for another address.
func (p storedPeer) visit(page string) (string, error) {
	const domain = "www.example.org"
	host, path := "", "/ipns/"+page
	switch page {
	case "domain":
		host, path = domain, "/"
	case "redirect":
		host, path = domain, "/old"
	case "denied":
		path = "/ipfs/bafkreihwte5y5sqqob6f2evhpyuel6rs4h3ao5jenzrxvbscmhnxpows54"
	case "down":
		path = "/ipns/withdrawn"
	}
	req, err := http.NewRequest(http.MethodGet, p.Gateway+path, nil)
	if err != nil {
		return "", err
	}
	req.Host = host
	answer, err := p.exchange(req)
	if err != nil {
		return "", err
	}
	return answer.summary(page), nil
}

// storedResponse is a response with any status.
type storedResponse struct {
	status int
	header http.Header
	body   string
}

// summary returns the status, a label, and the hash of any content.
func (r storedResponse) summary(label string) string {
	if r.status != http.StatusOK {
		return fmt.Sprintf("%d %s", r.status, label)
	}
	return fmt.Sprintf("%d %s %s", r.status, label, shortHash(r.body))
}

// exchange sends a request as it is, without the test's token, and follows no redirect.
func (storedPeer) exchange(req *http.Request) (storedResponse, error) {
	client := http.Client{Timeout: requestTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	resp, err := client.Do(req)
	if err != nil {
		return storedResponse{}, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return storedResponse{resp.StatusCode, resp.Header, string(body)}, err
}

// signs checks that private keys open, although the cluster's secret has changed since their
// creation. An Ed25519 key always gives the same signature for a text.
func (p storedPeer) signs(want []string) error {
	var got []string
	for _, key := range []string{"blog", "store"} {
		answer, err := p.Upload("key/sign?key="+key, []byte("text\n"))
		if err != nil {
			return err
		}
		var signed struct{ Signature json.RawMessage }
		if err := json.Unmarshal(answer, &signed); err != nil {
			return err
		}
		got = append(got, string(signed.Signature))
	}
	return sameLines(got, want)
}

// hasAudit checks the audit log without the changes of pins, and the hash of the whole log. The
// filter no-pins also leaves out the entries of frequent actions.
func (p storedPeer) hasAudit(want []string) error {
	filtered, err := p.auditLines("&no-pins=true")
	if err != nil {
		return err
	}
	all, err := p.auditLines("")
	if err != nil {
		return err
	}
	total := fmt.Sprintf("%d entries with those of pins: %s", len(all),
		shortHash(strings.Join(all, "\n")+"\n"))
	got, _ := partition(all, "-00000000-") // the ID of a pin's change has a position there
	_, rare := partition(want, `-frequent"`)
	return errors.Join(sameLines(append(got, total), want), sameLines(append(filtered, total), rare))
}

// auditLines returns the entries of the audit log that are as old as the archive.
func (p storedPeer) auditLines(filter string) (lines []string, err error) {
	answer, err := p.Do(http.MethodGet, "/audit?since=0"+filter)
	if err != nil {
		return nil, err
	}
	entries, err := objects(answer, "")
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		fields := make(map[string]any)
		for _, name := range []string{"account", "at", "credential", "detail", "id", "what"} {
			fields[name] = entry[name]
		}
		line, err := json.Marshal(fields)
		if err != nil {
			return nil, err
		}
		lines = append(lines, string(line))
		if entry["id"] == p.keys.Audit {
			break
		}
	}
	return lines, nil
}
