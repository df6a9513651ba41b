package itest

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// TestStoredBefore starts peers with the data of each past release, and restores their backups.
// Every peer must give the responses of that release.
func TestStoredBefore(t *testing.T) {
	t.Parallel()
	for release, ports := range map[string]int{"0.1": 46000, "0.2": 14000, "0.3": 0} {
		t.Run(release, func(t *testing.T) {
			archive := "stored-by-" + commitOf(t, release) + ".tar.gz"
			c := startStored(t, filepath.Join("testdata", archive), ports)
			want := readAnswers(t, filepath.Join(c.Dir, "answers.txt"))
			keys := readStoredKeys(t, filepath.Join(c.Dir, "credentials.json"))
			for _, p := range c.Peers {
				Eventually(t, time.Minute, func() error { return p.answersAsBefore(want, keys) })
			}
			Eventually(t, time.Minute, func() error { return c.movedToPacks() })
			for _, p := range c.Peers {
				if err := p.answersAsBefore(want, keys); err != nil {
					t.Errorf("after the move of the blocks into packs: %v", err)
				}
			}
		})
	}
	for release, warnings := range map[string][]string{"0.8": nil, "0.7": nil, "0.6": nil,
		"0.5": nil, "0.4": {"is not authenticated", "Its administrators are: token "}} {
		// One archive has the cluster and its backup, because their blocks then compress to one copy.
		archive := filepath.Join("testdata", "stored-by-"+commitOf(t, release)+".tar.zst")
		t.Run(release, func(t *testing.T) {
			c := startStored(t, archive, 0)
			c.expectAnswers(t)
			mustToken(t, c.Peers[2], `"read"`) // requirements work before the finish
			c.awaitUpgrade(c.Peers[0], func(u api.Upgrade) bool { return !u.RollbackUntil.IsZero() })
			c.must(c.Peers[0].post("/upgrade/finish", ""))
			c.awaitUpgrade(c.Peers[1], func(u api.Upgrade) bool { return u.Finished })
		})
		t.Run("backup of "+release, func(t *testing.T) {
			dir := t.TempDir()
			unpack(t, archive, dir)
			dir = filepath.Join(dir, "backup")
			c := Start(t, "--dir", dir, "--peers", "1") // with the archive's secret
			c.shell().says("restore "+filepath.Join(dir, "backups")+"/", warnings...)
			c.useStoredToken()
			c.expectAnswers(t)
		})
	}
	t.Run("cold packs of 0.8", func(t *testing.T) { startStoredCold(t, "0.8").useStoredCold(t) })
}

// expectAnswers waits until each peer gives the responses in the cluster's directory.
func (c *Cluster) expectAnswers(t *testing.T) {
	t.Helper()
	want := readAnswers(t, filepath.Join(c.Dir, "answers.txt"))
	keys := readStoredKeys(t, filepath.Join(c.Dir, "credentials.json"))
	for _, p := range c.Peers {
		Eventually(t, time.Minute, func() error { return p.answersAsBefore(want, keys) })
	}
}

// startStored starts the three peers of an archive on free ports. Its own began at ports, which is
// 0 if the archive has no settings.
func startStored(t *testing.T, archive string, ports int) *Cluster {
	t.Helper()
	c := unpackStored(t, archive, ports)
	c.RestartReady(c.Peers...)
	c.useStoredToken()
	return c
}

// unpackStored is startStored without the start.
func unpackStored(t *testing.T, archive string, ports int) *Cluster {
	t.Helper()
	c := &Cluster{t: t, Dir: t.TempDir(), acked: make(map[string]bool)}
	unpack(t, archive, c.Dir)
	if ports != 0 {
		c.prepareStored(t, ports)
	} else {
		for _, p := range c.prepareThree() {
			addr := freeAddress(t)
			p.S3, p.env = "http://"+addr, []string{"UNDERLAY_S3_LISTEN=" + addr}
		}
	}
	t.Cleanup(c.close)
	return c
}

// useStoredToken sends all further requests with the admin token of the archive.
func (c *Cluster) useStoredToken() {
	c.t.Helper()
	token := testkit.ReadFile(c.t, filepath.Join(c.Dir, "admin.token"))
	c.As(string(bytes.TrimSpace(token)))
}

// prepareStored adds three peers with their stored settings, whose ports began at ports.
func (c *Cluster) prepareStored(t *testing.T, ports int) {
	t.Helper()
	base := FreePorts(t)
	for i := range 3 {
		p := &Peer{Name: fmt.Sprintf("peer%d", i+1), http: newClient()}
		port := base + 100*i
		p.dir, p.Gateway, p.REST, p.API, p.PSA = filepath.Join(c.Dir, p.Name), localURL(port+80),
			localURL(port+94), localURL(port+95), localURL(port+97)
		p.env = []string{"UNDERLAY_STORAGE_MAX=" + StorageMax}
		c.Peers = append(c.Peers, p)
		file := filepath.Join(p.dir, "underlay.yaml")
		settings := testkit.ReadFile(t, file)
		testkit.WriteFile(t, file, relocate(settings, p.dir, ports, base))
	}
}

// relocate changes the directory and the ports in stored settings.
func relocate(settings []byte, dir string, from, base int) []byte {
	var out []string
	for line := range strings.Lines(string(settings)) {
		if strings.HasPrefix(line, "data_dir:") {
			line = "data_dir: " + filepath.Join(dir, "data") + "\n"
		}
		for i := range 3 {
			old, now := fmt.Sprint(from/100+i), fmt.Sprint(base/100+i)
			line = strings.NewReplacer(":"+old, ":"+now, "tcp/"+old, "tcp/"+now, "udp/"+old,
				"udp/"+now).Replace(line)
		}
		out = append(out, line)
	}
	return []byte(strings.Join(out, ""))
}

// readAnswers reads a file with sections of lines. A section begins with "# " and its name.
func readAnswers(t *testing.T, path string) map[string][]string {
	t.Helper()
	raw := testkit.ReadFile(t, path)
	answers := make(map[string][]string)
	section := ""
	for line := range strings.Lines(string(raw)) {
		line = strings.TrimSpace(line)
		if name, ok := strings.CutPrefix(line, "# "); ok {
			section = name
			answers[section] = nil // a section without lines needs a check too
		} else if line != "" {
			answers[section] = append(answers[section], line)
		}
	}
	if len(answers["allocations"]) == 0 || len(answers["content"]) == 0 {
		t.Fatalf("%s lacks the answers of a section", path)
	}
	return answers
}

// answersAsBefore returns nil if a peer gives the stored answers of a past release. A section
// without a check is an error.
func (p *Peer) answersAsBefore(want map[string][]string, keys storedKeys) error {
	checks := p.basicChecks(want["keys"])
	maps.Copy(checks, storedPeer{p, keys}.checks())
	var errs []error
	for _, section := range slices.Sorted(maps.Keys(want)) {
		err := errors.New("the test has no check for this section")
		if check, ok := checks[section]; ok {
			err = check(want[section])
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s of %s: %w", section, p.Name, err))
		}
	}
	return errors.Join(errs...)
}

// sectionCheck returns nil if a peer answers with the lines of a section.
type sectionCheck func(want []string) error

// basicChecks returns the checks of the sections that every archive has. keys is one of them.
func (p *Peer) basicChecks(keys []string) map[string]sectionCheck {
	rpc := func(within, command string, args ...string) sectionCheck {
		return func(want []string) error {
			answer, err := p.RPC(command, args...)
			if err != nil {
				return err
			}
			return holds([]byte(answer), within, want)
		}
	}
	get := func(within, url string) sectionCheck {
		return func(want []string) error { return p.answerHolds(url, within, want) }
	}
	var blog struct{ ID string }
	for _, key := range keys {
		if strings.Contains(key, `"blog"`) {
			_ = json.Unmarshal([]byte(key), &blog) // holds reports a broken line
		}
	}
	return map[string]sectionCheck{
		"allocations": get("", "/allocations"),
		"pins":        rpc("", "pin/ls", "type=recursive", "stream=true", "names=true"),
		"keys":        rpc("Keys", "key/list"),
		"name":        rpc("", "name/resolve", blog.ID),
		"files":       rpc("", "files/stat", "/"),
		"setting":     rpc("", "config", "Import.CidVersion"),
		"denied":      get("", "/deny"),
		"service":     get("results", p.PSA+"/pins"),
		"tokens":      get("", "/access/tokens"),
		"content":     p.hasContent,
	}
}

// answerHolds is holds for the response to a GET request.
func (p *Peer) answerHolds(url, within string, want []string) error {
	answer, err := p.Do("GET", url)
	if err != nil {
		return err
	}
	return holds(answer, within, want)
}

// holds checks the objects in a response, which is a list or lines of JSON. There must be as many
// as wanted, each with the wanted fields. Wanted lines that are no objects are values in the
// response. within is the field with the list of objects, if any.
func holds(answer []byte, within string, want []string) error {
	var wanted []string
	for _, line := range want {
		if line[0] == '{' {
			wanted = append(wanted, line)
		} else if !bytes.Contains(answer, []byte(":"+line)) {
			return fmt.Errorf("the answer lacks %s: %s", line, answer)
		}
	}
	if len(wanted) == 0 {
		return nil
	}
	got, err := objects(answer, within)
	if err != nil {
		return err
	}
	if len(got) != len(wanted) {
		return fmt.Errorf("%d entries, want %d:\n%.2000s", len(got), len(wanted), answer)
	}
	for _, line := range wanted {
		var fields map[string]any
		if err := json.Unmarshal([]byte(line), &fields); err != nil {
			return err
		}
		if !slices.ContainsFunc(got, func(g map[string]any) bool { return includes(g, fields) }) {
			return fmt.Errorf("no entry with the fields %s", line)
		}
	}
	return nil
}

func objects(answer []byte, within string) (all []map[string]any, err error) {
	for lines := json.NewDecoder(bytes.NewReader(answer)); ; {
		var value any
		if err := lines.Decode(&value); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		if object, ok := value.(map[string]any); ok && within != "" {
			value = object[within]
		}
		list, ok := value.([]any)
		if !ok {
			list = []any{value}
		}
		for _, entry := range list {
			object, ok := entry.(map[string]any)
			if !ok {
				return nil, fmt.Errorf("%v is no object", entry)
			}
			all = append(all, object)
		}
	}
}

// includes reports whether a JSON value is the wanted one. Its objects may have further fields.
func includes(got, want any) bool {
	switch want := want.(type) {
	case map[string]any:
		object, ok := got.(map[string]any)
		for name, field := range want {
			ok = ok && includes(object[name], field)
		}
		return ok
	case []any:
		list, ok := got.([]any)
		return ok && slices.EqualFunc(list, want, includes)
	default:
		return got == want
	}
}

// hasContent reads CIDs through the peer. Each line has a CID and the beginning of its SHA-256.
func (p *Peer) hasContent(want []string) error {
	for _, line := range want {
		cid, hash, _ := strings.Cut(line, " ")
		content, err := p.RPC("cat", cid)
		if err != nil {
			return err
		}
		if shortHash(content) != hash {
			return fmt.Errorf("%s through %s has the wrong hash", cid, p.Name)
		}
	}
	return nil
}

// shortHash returns the beginning of a SHA-256, as the stored answers have it.
func shortHash(content string) string {
	sum := sha256.Sum256([]byte(content))
	return hex.EncodeToString(sum[:8])
}

// movedToPacks returns an error while a peer still has blocks in the format of 0.1.
func (c *Cluster) movedToPacks() error {
	for _, p := range c.Peers {
		for _, old := range []string{"underlay-blocks", "blocks"} {
			path := filepath.Join(p.dir, "data", "ipfs", old)
			if _, err := os.Lstat(path); !errors.Is(err, os.ErrNotExist) {
				return fmt.Errorf("%s still exists", path)
			}
		}
	}
	return nil
}
