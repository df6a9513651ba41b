package deploy

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// evaluation resolves the functions of a template for some parameters. Unlike the emulator it
// covers rules, policies and all types of resources. A reference to a resource becomes <NAME>.
type evaluation struct {
	t      *testing.T
	tmpl   template
	params map[string]string
}

// evaluate gives omitted parameters their defaults, or else an example.
func evaluate(t *testing.T, tmpl template, given map[string]string) evaluation {
	params := map[string]string{"Zones": "zone0,zone1,zone2", "SubnetIds": "net0,net1,net2",
		"PackageUrl": "s3://packages/underlay.deb"}
	for name, p := range tmpl.Parameters {
		if p.Default != nil {
			params[name] = fmt.Sprint(p.Default)
		}
	}
	maps.Copy(params, given)
	return evaluation{t, tmpl, params}
}

// accepted reports whether the parameters have allowed values and obey the rules.
func (e evaluation) accepted() bool {
	for name, p := range e.tmpl.Parameters {
		if p.AllowedValues != nil && !slices.Contains(p.AllowedValues, e.params[name]) {
			return false
		}
	}
	for _, rule := range e.tmpl.Rules {
		if e.resolve(at(rule, "RuleCondition")) == false {
			continue
		}
		for _, assertion := range list(at(rule, "Assertions")) {
			if e.resolve(at(assertion, "Assert")) != true {
				return false
			}
		}
	}
	return true
}

func (e evaluation) holds(condition any) bool {
	return e.resolve(e.tmpl.Conditions[fmt.Sprint(condition)]).(bool)
}

// resources returns the properties of the resources that the stack has.
func (e evaluation) resources() map[string]any {
	found := make(map[string]any)
	for name, r := range e.tmpl.Resources {
		if r.Condition == "" || e.holds(r.Condition) {
			found[name] = e.resolve(r.Properties)
		}
	}
	return found
}

func (e evaluation) output(name string) any { return e.resolve(at(e.tmpl.Outputs[name], "Value")) }

func (e evaluation) userData() string {
	return fmt.Sprint(at(e.resources()["Machine"], "LaunchTemplateData", "UserData", "Fn::Base64"))
}

func (e evaluation) resolve(v any) any {
	switch v := v.(type) {
	case []any:
		resolved := make([]any, 0, len(v))
		for _, element := range v {
			if value := e.resolve(element); value != "<AWS::NoValue>" {
				resolved = append(resolved, value)
			}
		}
		return resolved
	case map[string]any:
		resolved := make(map[string]any)
		for key, value := range v {
			if len(v) == 1 {
				return e.call(key, value)
			}
			resolved[key] = e.resolve(value)
		}
		return resolved
	}
	return v
}

// call returns the result of a function. Any other map with one key stays a map.
func (e evaluation) call(function string, argument any) any {
	switch function {
	case "Ref", "Fn::GetAtt":
		return e.ref(argument.(string))
	case "Condition":
		return e.holds(argument)
	case "Fn::If":
		if e.holds(at(argument, 0)) {
			return e.resolve(at(argument, 1))
		}
		return e.resolve(at(argument, 2))
	case "Fn::Sub":
		return e.sub(anyList(argument))
	}
	resolved := e.resolve(argument)
	first, second := at(resolved, 0), at(resolved, 1)
	switch function {
	case "Fn::Equals":
		return equal(first, second)
	case "Fn::Not":
		return !first.(bool)
	case "Fn::And":
		return !slices.Contains(list(resolved), false)
	case "Fn::Or":
		return slices.Contains(list(resolved), true)
	case "Fn::Contains":
		return slices.Contains(list(first), second)
	case "Fn::Select":
		return list(second)[first.(int)]
	case "Fn::Split":
		return split(second.(string), first.(string))
	case "Fn::Join":
		var parts []string
		for _, part := range list(second) {
			parts = append(parts, fmt.Sprint(part))
		}
		return strings.Join(parts, first.(string))
	}
	return map[string]any{function: resolved}
}

func (e evaluation) ref(name string) any {
	if r := e.tmpl.Resources[name]; r.Condition != "" && !e.holds(r.Condition) {
		e.t.Errorf("got a reference to %s, which the stack lacks with %v", name, e.params)
	}
	value, given := e.params[name]
	switch {
	case !given:
		return "<" + name + ">"
	case strings.Contains(e.tmpl.Parameters[name].Type, "List"):
		return split(value, ",")
	}
	return value
}

// sub resolves the arguments of Fn::Sub: a text, and perhaps a map of variables. It also resolves a
// variable inside an escape, because the machines of earlier templates boot only then.
func (e evaluation) sub(arguments []any) string {
	variable := regexp.MustCompile(`\$\{(!|[^}]*\})`)
	return variable.ReplaceAllStringFunc(arguments[0].(string), func(found string) string {
		if found == "${!" {
			return "${"
		}
		name := found[2 : len(found)-1]
		if value := at(arguments, 1, name); value != nil {
			return fmt.Sprint(e.resolve(value))
		}
		return fmt.Sprint(e.ref(name))
	})
}

func split(text, separator string) (parts []any) {
	for part := range strings.SplitSeq(text, separator) {
		parts = append(parts, part)
	}
	return parts
}
