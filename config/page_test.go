package config

import (
	"flag"
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/test/docs"
)

var update = flag.Bool("update", false, "write the tables of docs/reference/settings.md")

var pages = regexp.MustCompile(`docs/([a-z]+/)([a-z-]+)\.md`)

// The tables of the settings page must match the program.
func TestSettingsPage(t *testing.T) {
	docs.Generated(t, "../docs/reference/settings.md", settingsTables(), *update,
		"go test ./config -run TestSettingsPage -update")
}

func settingsTables() string {
	var b strings.Builder
	section := "-"
	for _, s := range Settings() {
		of, _, inSection := strings.Cut(s.Path, ".")
		if !inSection && s.Path != pathIPFS {
			of = ""
		}
		if of != section {
			section = of
			if b.WriteString("\n"); of != "" {
				fmt.Fprintf(&b, "## %s\n\n%s\n\n", of, sectionDoc(of))
			}
			b.WriteString("| setting | kind | default | meaning |\n|---|---|---|---|\n")
		}
		def := s.Default
		switch s.Path {
		case pathName:
			def = "the host name"
		case pathDataDir:
			def = "~/.underlay"
		}
		if def != "" {
			def = "`" + def + "`"
		}
		mark := ""
		if s.Live {
			mark = " *"
		}
		mark += map[agreement]string{allMembers: " =", allButEdges: " (=)"}[s.agreement]
		doc := pages.ReplaceAllString(strings.ReplaceAll(s.Doc, "*", `\*`), "[$2](../$1$2.md)")
		fmt.Fprintf(&b, "| `%s`%s | %s | %s | %s |\n", s.Path, mark, kindOfSetting(s), def, doc)
	}
	return b.String()
}

// kindOfSetting returns the kind of a setting's values, in a word or two.
func kindOfSetting(s Setting) string {
	switch s.field.(type) {
	case *time.Duration:
		return "duration"
	case *KuboSettings:
		return "object"
	case *kuboconfig.Flag:
		return "true, false or empty"
	case *Secret:
		return "secret"
	}
	return map[reflect.Kind]string{reflect.Bool: "true or false", reflect.Int: "number",
		reflect.Slice: "list", reflect.Map: "map", reflect.String: "text"}[s.value().Kind()]
}
