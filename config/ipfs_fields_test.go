package config

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	kubo "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/test/docs"
)

// fieldsOf lists the paths of the values below a type of kubo's configuration.
func fieldsOf(t reflect.Type, path string) (paths []string) {
	switch t = deref(t); {
	case t.Kind() == reflect.Struct && !isLeaf(t) && t.NumField() > 0:
		for field := range t.Fields() {
			paths = append(paths, fieldsOf(field.Type, path+"."+field.Name)...)
		}
		return paths
	case t.Kind() == reflect.Map && deref(t.Elem()).Kind() == reflect.Struct:
		return fieldsOf(t.Elem(), path+".*")
	}
	return []string{path[1:]}
}

// covers reports whether a verdict is about the field at a path.
func (f kuboField) covers(path string) bool {
	return f.path == path || f.verdict != applied && strings.HasPrefix(path, f.path+".")
}

func TestEveryFieldOfKuboIsJudged(t *testing.T) {
	paths, rows := fieldsOf(reflect.TypeFor[kubo.Config](), ""), kuboFields()
	counts := make(map[verdict]int)
	for _, path := range paths {
		found := slices.DeleteFunc(slices.Clone(rows), func(f kuboField) bool { return !f.covers(path) })
		if len(found) != 1 {
			t.Errorf("%s has %d verdicts; find out whether the code that reads it runs in a peer, and "+
				"give it one row in ipfs_fields.go", path, len(found))
			continue
		}
		counts[found[0].verdict]++
	}
	t.Logf("%d fields, by verdict: %v", len(paths), counts)
	for _, f := range rows {
		if !slices.ContainsFunc(paths, f.covers) {
			t.Errorf("%s has a verdict, but kubo has no such field", f.path)
		}
		if (f.note == "") != (f.verdict == applied) {
			t.Errorf("%s has the note %q; only an applied field has none", f.path, f.note)
		}
	}
}

// sampleOf returns nested settings in which a field has a value that is not its default.
func sampleOf(t *testing.T, path string) map[string]any {
	t.Helper()
	special := map[string]string{"Identity": "{PeerID: x}", "Provider": "{Strategy: roots}",
		"Reprovider": "{Interval: 1h}", "Plugins.Plugins": "{nopfs: {Disabled: true}}",
		"Swarm.ResourceMgr.Limits": "{System: {Conns: 1}}", "AutoConf.URL": "https://example.org"}
	for _, text := range []string{special[path], "true", "7", "7m", "[HTTPS]"} {
		settings, _ := expandDotted(fromYAML(t, path+": "+text))
		_, err := kubo.FromMap(settings)
		if text != "" && (err == nil || strings.Contains(err.Error(), "removed") ||
			strings.Contains(err.Error(), "moved to")) {
			return settings
		}
	}
	t.Fatalf("%s has no sample", path)
	return nil
}

// Each verdict holds for the section ipfs and for a change through the API.
func TestVerdictsHold(t *testing.T) {
	for _, f := range slices.Concat(refusedFields(), ignoredFields()) {
		sample := sampleOf(t, f.path)
		if err := ipfsFaults(sample); (err == nil) != (f.verdict == ignored) {
			t.Errorf("%s in the section ipfs: %v", f.path, err)
		}
		if f.verdict == managed { // package settings locks these
			continue
		}
		node := kuboDefault(t)
		raw, _ := json.Marshal(sample)
		refused := json.Unmarshal(raw, node) != nil || MergeIPFS(node, nil) != nil ||
			len(CheckIPFSValues(node)) > 0
		if refused != (f.verdict == unusable) {
			t.Errorf("%s through the API: refused is %t", f.path, refused)
		}
		want := "[ipfs." + f.path + ": " + f.note + "]"
		if f.verdict == unusable || f.path == "Version.SwarmCheckEnabled" { // true is kubo's default
			want = "[]"
		}
		if got := fmt.Sprint(Default(nil).IPFSWarnings(node)); got != want {
			t.Errorf("%s: the warnings are %s, want %s", f.path, got, want)
		}
	}
}

func TestKuboSettingsPage(t *testing.T) {
	var b strings.Builder
	table := func(title string, verdicts ...verdict) {
		fmt.Fprintf(&b, "\n## %s\n\n| setting | remark |\n|---|---|\n", title)
		for _, f := range kuboFields() {
			if slices.Contains(verdicts, f.verdict) {
				fmt.Fprintf(&b, "| `%s` | %s |\n", f.path, strings.TrimPrefix(f.note, "has no effect: "))
			}
		}
	}
	table("Settings without effect", ignored)
	table("Refused settings", managed, renamed, unusable)
	sections := make(map[string][]string)
	for _, f := range kuboFields() {
		if section, name, nested := strings.Cut(f.path, "."); f.verdict == applied && nested {
			sections[section] = append(sections[section], "`"+name+"`")
		} else if f.verdict == applied {
			sections[section] = []string{"the list"}
		}
	}
	b.WriteString("\n## Settings that apply\n\n| section | settings |\n|---|---|\n")
	for _, section := range sortedKeys(sections) {
		fmt.Fprintf(&b, "| `%s` | %s |\n", section, strings.Join(sortedSet(sections[section]), ", "))
	}
	docs.Generated(t, "../docs/reference/kubo-settings.md", b.String(), *update,
		"go test ./config -run TestKuboSettingsPage -update")
}
