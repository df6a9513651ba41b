package deploy

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	text "text/template"

	"go.yaml.in/yaml/v3"
)

var update = flag.Bool("update", false, "write deploy/aws/cluster.yaml from its source")

const (
	// firstSlots is the number of slots that every stack has, one in each zone.
	firstSlots = 3
	// maxTemplate is the size of the largest template that CloudFormation takes without a bucket.
	maxTemplate = 51200
)

// slots returns all possible slots of a cluster.
func slots() []string { return strings.Split("abcdefghijkl", "") }

// slot is a slot in the source of the template.
type slot struct {
	Name               string // in tags
	ID, Previous, Next string // in the names of resources; empty if there is none
	Index, Number      int    // counted from 0 and from 1
	Zone               int    // the index in Zones and SubnetIds
	Added              bool   // it is not among the first slots
	// These extend a list of the first slots' volumes up to this slot, with "new" and with "".
	News, Blanks string
}

func newSlot(i int) slot {
	name := slots()[i]
	s := slot{Name: name, ID: strings.ToUpper(name), Index: i, Number: i + 1, Zone: i % firstSlots,
		Added: i >= firstSlots}
	if i > 0 {
		s.Previous = strings.ToUpper(slots()[i-1])
	}
	if s.Number < len(slots()) {
		s.Next = strings.ToUpper(slots()[i+1])
	}
	if s.Added {
		s.Blanks = strings.Repeat("/", s.Number-firstSlots)
		s.News = strings.ReplaceAll(s.Blanks, "/", "/new")[1:]
	}
	return s
}

// TestTemplateIsCurrent checks that cluster.yaml is made from its source, and is small enough.
func TestTemplateIsCurrent(t *testing.T) {
	file := filepath.Join(root, "deploy/aws/cluster.yaml")
	source := expand(t, file+".tmpl")
	want := compact(t, source)
	if *update {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got := readTemplate(t, "cluster.yaml").body
	if got != want {
		t.Error("cluster.yaml is outdated; run go test ./test/deploy -run TestTemplateIsCurrent -update")
	}
	if len(got) > maxTemplate {
		t.Errorf("got a template of %d bytes, want at most %d", len(got), maxTemplate)
	}
	var short, long any
	decode(t, []byte(got), &short)
	decode(t, source, &long)
	if fmt.Sprintf("%#v", short) != fmt.Sprintf("%#v", long) {
		t.Error("cluster.yaml has other values than its source")
	}
}

// expand returns the source of a template with all slots.
func expand(t *testing.T, file string) []byte {
	t.Helper()
	source, err := text.ParseFiles(file)
	if err != nil {
		t.Fatal(err)
	}
	var all []slot
	for i := range slots() {
		all = append(all, newSlot(i))
	}
	var out bytes.Buffer
	err = source.Execute(&out,
		map[string][]slot{"All": all, "First": all[:firstSlots], "Added": all[firstSlots:]})
	if err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// compact returns a template without comments, and with one line for each entry of a section.
func compact(t *testing.T, source []byte) string {
	t.Helper()
	var doc yaml.Node
	if err := yaml.Unmarshal(source, &doc); err != nil {
		t.Fatal(err)
	}
	out := "# Generated from cluster.yaml.tmpl, which is the file to read and to edit.\n"
	for section := range slices.Chunk(doc.Content[0].Content, 2) {
		name, entries := section[0].Value, section[1]
		if entries.Kind != yaml.MappingNode {
			out += name + ": " + flow(entries) + "\n"
			continue
		}
		out += name + ":\n"
		for entry := range slices.Chunk(entries.Content, 2) {
			out += " " + flow(entry[0]) + ": " + flow(entry[1]) + "\n"
		}
	}
	return out
}

// flow returns a node on one line, without optional spaces. A text with a colon keeps its quotes,
// because some YAML parsers in tools for AWS need them there.
func flow(n *yaml.Node) string {
	tag := ""
	if n.Style&yaml.TaggedStyle != 0 {
		tag = n.Tag + " "
	}
	var parts []string
	switch n.Kind {
	case yaml.MappingNode:
		for pair := range slices.Chunk(n.Content, 2) {
			parts = append(parts, flow(pair[0])+": "+flow(pair[1]))
		}
		return tag + "{" + strings.Join(parts, ",") + "}"
	case yaml.SequenceNode:
		for _, element := range n.Content {
			parts = append(parts, flow(element))
		}
		return tag + "[" + strings.Join(parts, ",") + "]"
	}
	if n.Style&^yaml.TaggedStyle != 0 || strings.ContainsAny(n.Value, ",:?[]{}") {
		return fmt.Sprintf("%s%q", tag, n.Value) // YAML has the same escapes as Go
	}
	return tag + n.Value
}
