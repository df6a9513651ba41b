package deploy

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/underlay/underlay/test/testkit"
)

// root is the folder of the repository.
const root = "../.."

// template is a CloudFormation template.
type template struct {
	body       string
	Parameters map[string]struct {
		Type           string   `yaml:"Type"`
		Default        any      `yaml:"Default"`
		AllowedValues  []string `yaml:"AllowedValues"`
		AllowedPattern string   `yaml:"AllowedPattern"`
	} `yaml:"Parameters"`
	Rules      map[string]any      `yaml:"Rules"`
	Conditions map[string]any      `yaml:"Conditions"`
	Resources  map[string]resource `yaml:"Resources"`
	Outputs    map[string]any      `yaml:"Outputs"`
}

type resource struct {
	Type                string         `yaml:"Type"`
	Condition           string         `yaml:"Condition"`
	DependsOn           any            `yaml:"DependsOn"`
	DeletionPolicy      string         `yaml:"DeletionPolicy"`
	UpdateReplacePolicy string         `yaml:"UpdateReplacePolicy"`
	CreationPolicy      map[string]any `yaml:"CreationPolicy"`
	UpdatePolicy        map[string]any `yaml:"UpdatePolicy"`
	Properties          map[string]any `yaml:"Properties"`
}

func readTemplate(t *testing.T, name string) template {
	t.Helper()
	return readTemplateFile(t, filepath.Join(root, "deploy/aws", name))
}

func readTemplateFile(t *testing.T, file string) template {
	t.Helper()
	body := testkit.ReadFile(t, file)
	tmpl := template{body: string(body)}
	decode(t, body, &tmpl)
	return tmpl
}

// decode decodes a template, with its functions in their long form.
func decode(t *testing.T, body []byte, into any) {
	t.Helper()
	var node yaml.Node
	if err := yaml.Unmarshal(body, &node); err != nil {
		t.Fatal(err)
	}
	spellOut(&node)
	if err := node.Decode(into); err != nil {
		t.Fatal(err)
	}
}

// spellOut replaces the short forms of functions, such as !Ref X, with the long form {Ref: X}.
func spellOut(n *yaml.Node) {
	for _, inner := range n.Content {
		spellOut(inner)
	}
	name, short := strings.CutPrefix(n.Tag, "!")
	if !short || strings.HasPrefix(name, "!") {
		return
	}
	if name != "Ref" && name != "Condition" {
		name = "Fn::" + name
	}
	inner := *n
	inner.Tag = ""
	if inner.Kind == yaml.ScalarNode {
		inner.Tag = "!!str"
	}
	*n = yaml.Node{Kind: yaml.MappingNode, Tag: "!!map",
		Content: []*yaml.Node{{Kind: yaml.ScalarNode, Tag: "!!str", Value: name}, &inner}}
}

// of returns the resources of a type by name.
func (t template) of(kind string) map[string]resource {
	found := make(map[string]resource)
	for name, r := range t.Resources {
		if r.Type == kind {
			found[name] = r
		}
	}
	return found
}

// at returns the value at a path of keys and list indices, or nil.
func at(v any, path ...any) any {
	for _, step := range path {
		switch inner := v.(type) {
		case map[string]any:
			key, _ := step.(string)
			v = inner[key]
		case []any:
			i, isIndex := step.(int)
			if !isIndex || i >= len(inner) {
				return nil
			}
			v = inner[i]
		default:
			return nil
		}
	}
	return v
}

// list returns the elements of a list, or none for another value.
func list(v any) []any {
	l, _ := v.([]any)
	return l
}

// ref returns the long form of !Ref name.
func ref(name string) map[string]any { return map[string]any{"Ref": name} }

// equal compares two values as text, because templates may have numbers in quotes.
func equal(a, b any) bool { return fmt.Sprint(a) == fmt.Sprint(b) }

// tagsOf returns the tags of a resource as text.
func tagsOf(r resource) map[string]string {
	tags := make(map[string]string)
	for _, tag := range list(r.Properties["Tags"]) {
		tags[fmt.Sprint(at(tag, "Key"))] = fmt.Sprint(at(tag, "Value"))
	}
	return tags
}

func TestTemplatesAreRead(t *testing.T) {
	tmpl := readTemplate(t, "cluster.yaml")
	if got := at(tmpl.Resources["PeersGroup"].Properties, "VpcId"); !equal(got, ref("VpcId")) {
		t.Errorf("read !Ref VpcId: got %v, want %v", got, ref("VpcId"))
	}
	if got := at(tmpl.Resources["VolumeB"].Properties, "AvailabilityZone", "Fn::Select"); !equal(got,
		[]any{1, ref("Zones")}) {
		t.Errorf("read !Select [1, !Ref Zones]: got %v", got)
	}
	if n := len(tmpl.Resources); n <= 10 {
		t.Errorf("read cluster.yaml: got %d resources, want more than 10", n)
	}
}
