package sitescli

import (
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/boxo/files"

	"github.com/underlay/underlay/test/testkit"
)

// textsOf returns the text of the files that a scan publishes, by path.
func textsOf(t *testing.T, site *siteFiles) map[string]string {
	t.Helper()
	texts := make(map[string]string)
	err := files.Walk(site.root.open().Node(), func(path string, node files.Node) error {
		file := files.ToFile(node)
		if file == nil {
			return nil
		}
		defer file.Close()
		text, err := io.ReadAll(file)
		texts[filepath.ToSlash(path)] = string(text)
		return err
	})
	testkit.Must(t, err)
	return texts
}

func TestScanSite(t *testing.T) {
	dir := testkit.TempTree(t, map[string]string{"private.txt": "private", "site/index.html": "home",
		"site/v2/a.txt": "a", "site/.env": "key", "site/.git/config": "git",
		"site/.well-known/security.txt": "contact", "site/.well-known/.swp": "swap"})
	for link, target := range map[string]string{
		"current": "site", "site/home.html": "index.html", "site/latest": "v2",
		"site/absolute": filepath.Join(dir, "site", "v2", "a.txt"), "site/back": "../site/index.html",
		"site/v2/up": "..", "site/self": "self", "site/dangling": "missing", "site/env": ".env",
		"site/indirect": "env", "site/config": ".git/config", "site/out": "../private.txt",
		"site/parent": "..", "site/.alias": "index.html",
	} {
		testkit.Must(t, os.Symlink(target, filepath.Join(dir, link)))
	}
	site, err := scanSite(filepath.Join(dir, "current"), false)
	testkit.Must(t, err)
	want := map[string]string{"index.html": "home", "home.html": "home", "back": "home",
		"v2/a.txt": "a", "latest/a.txt": "a", "absolute": "a", ".well-known/security.txt": "contact"}
	if got := textsOf(t, site); !maps.Equal(got, want) || site.size != 22 {
		t.Errorf("published %d bytes: %q, want %q", site.size, got, want)
	}
	if want := []string{".alias", ".env", ".git", ".well-known/.swp"}; !slices.Equal(site.hidden,
		want) {
		t.Errorf("hidden: %q, want %q", site.hidden, want)
	}
	for path, reason := range map[string]string{"v2/up": "itself", "latest/up": "itself",
		"self": "nowhere", "dangling": "nowhere", "env": "hidden", "indirect": "hidden",
		"config": "hidden", "out": "out of", "parent": "out of"} {
		if !slices.ContainsFunc(site.skipped, func(text string) bool {
			return strings.HasPrefix(text, path+": ") && strings.Contains(text, reason)
		}) {
			t.Errorf("%s is not reported with %q: %q", path, reason, site.skipped)
		}
	}

	all, err := scanSite(filepath.Join(dir, "site"), true)
	testkit.Must(t, err)
	if got := textsOf(t, all); got[".env"] != "key" || got["env"] != "key" || got["out"] != "" {
		t.Errorf("with hidden files: %q", got)
	}
}
