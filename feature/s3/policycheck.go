package s3

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/versity/versitygw/auth"
)

// versitygw skips the parts of a policy that it does not know. This file finds those parts.

// jsonObject lists the members of a JSON object, in order and with duplicates. Names match in any
// case, as they do in versitygw.
type jsonObject []jsonMember

type jsonMember struct {
	name  string
	value json.RawMessage
}

// errNotObject reports malformed JSON, or a value of another type.
var errNotObject = errors.New("a JSON object is malformed or missing")

func parseObject(object []byte) (all jsonObject, err error) {
	in := json.NewDecoder(bytes.NewReader(object))
	if first, err := in.Token(); err != nil || first != json.Delim('{') || !json.Valid(object) {
		return nil, errNotObject
	}
	for in.More() {
		name, err := in.Token()
		if err != nil {
			return nil, errNotObject
		}
		m := jsonMember{name: fmt.Sprint(name)}
		if err := in.Decode(&m.value); err != nil {
			return nil, errNotObject
		}
		all = append(all, m)
	}
	return all, nil
}

// get returns the value of the first member with a name, or nil.
func (all jsonObject) get(name string) json.RawMessage {
	for _, m := range all {
		if strings.EqualFold(m.name, name) {
			return m.value
		}
	}
	return nil
}

// checkUnique refuses duplicate names. versitygw would use only the last one.
func (all jsonObject) checkUnique() error {
	seen := make(map[string]bool)
	for _, m := range all {
		folded := strings.ToLower(strings.ToUpper(m.name))
		if seen[folded] {
			return fmt.Errorf("the element %.64q appears twice", m.name)
		}
		seen[folded] = true
	}
	return nil
}

// checkNames refuses duplicates, and names other than the known ones.
func (all jsonObject) checkNames(known ...string) error {
	for _, m := range all {
		if !slices.ContainsFunc(known, func(k string) bool { return strings.EqualFold(k, m.name) }) {
			return fmt.Errorf("the element %.64q is not supported; use only %s", m.name,
				strings.Join(known, ", "))
		}
	}
	return all.checkUnique()
}

// listOf returns the items of a JSON array. Any other value is a list of one.
func listOf(value json.RawMessage) []json.RawMessage {
	var items []json.RawMessage
	if json.Unmarshal(value, &items) != nil {
		return []json.RawMessage{value}
	}
	return items
}

// textOf returns the content of a JSON string, or the literal of another value.
func textOf(value json.RawMessage) string {
	var text string
	if json.Unmarshal(value, &text) != nil {
		return string(value)
	}
	return text
}

// statementsOf returns the statements of a policy whose top level has no fault.
func statementsOf(policy []byte) ([]json.RawMessage, error) {
	top, err := parseObject(policy)
	if err != nil {
		return nil, err
	}
	if err := top.checkNames("Version", "Id", "Statement"); err != nil {
		return nil, err
	}
	return listOf(top.get("Statement")), nil
}

// eachStatement returns the first fault of a policy's top level, or that check finds.
func eachStatement(policy []byte, check func(json.RawMessage) error) error {
	all, err := statementsOf(policy)
	if err != nil {
		return err
	}
	for i, statement := range all {
		if err := check(statement); err != nil {
			return fmt.Errorf("statement %d: %w", i+1, err)
		}
	}
	return nil
}

// checkPolicy returns the first part of a policy that versitygw would not apply as written.
func checkPolicy(policy []byte) error {
	if err := eachStatement(policy, checkStatement); err != nil {
		return err
	}
	_, err := auth.ParsePolicyDocument(policy)
	return err
}

// checkElements checks only the names of a statement's elements.
func checkElements(statement json.RawMessage) error {
	s, err := parseObject(statement)
	if err != nil {
		return err
	}
	if err := s.checkNames("Sid", "Effect", "Principal", "Action", "Resource", "Condition"); err != nil {
		return err
	}
	for _, name := range []string{"Effect", "Principal", "Action", "Resource"} {
		if s.get(name) == nil {
			return fmt.Errorf("the element %s is missing", name)
		}
	}
	return nil
}

func checkStatement(statement json.RawMessage) error {
	if err := checkElements(statement); err != nil {
		return err
	}
	s, err := parseObject(statement)
	if err != nil {
		return err
	}
	if kinds, err := parseObject(s.get("Principal")); err == nil {
		if err := kinds.checkNames("AWS"); err != nil {
			return err
		}
	}
	if err := checkActions(s.get("Action")); err != nil {
		return err
	}
	if err := checkLiterals(s.get("Resource")); err != nil {
		return err
	}
	return checkConditions(s.get("Condition"))
}

// checkActions refuses the actions of some unsupported operations. A member of 0.8 would take a
// stored policy with them for a faulty one.
func checkActions(actions json.RawMessage) error {
	for _, action := range listOf(actions) {
		for part := range strings.FieldsSeq("Annotation Incomplete ListObject") {
			if strings.Contains(textOf(action), part) {
				return fmt.Errorf("the action %.64s is not supported", action)
			}
		}
	}
	return nil
}

// checkLiterals refuses policy variables in a value or a list.
func checkLiterals(values json.RawMessage) error {
	for _, value := range listOf(values) {
		if strings.Contains(textOf(value), "${") {
			return fmt.Errorf("%.200s has a policy variable, which is not supported", value)
		}
	}
	return nil
}

func checkConditions(block json.RawMessage) error {
	if block == nil || string(block) == "null" {
		return nil
	}
	operators, err := parseObject(block)
	if err != nil {
		return err
	}
	for _, operator := range operators {
		keys, err := parseObject(operator.value)
		if err != nil || len(keys) == 0 {
			return fmt.Errorf("the condition %.64q has no key", operator.name)
		}
		for _, key := range keys {
			if err := checkCondition(operator.name, key); err != nil {
				return err
			}
		}
		if err := keys.checkUnique(); err != nil {
			return err
		}
	}
	return operators.checkUnique()
}

// comparisons returns the families of operators that can compare the value of a condition key,
// besides those for text. It returns false for a key that requests do not have, such as identities.
func comparisons(key string) (families []string, known bool) {
	switch strings.ToLower(key) {
	case "aws:useragent", "aws:referer", "s3:prefix", "s3:delimiter", "s3:x-amz-acl", "s3:versionid":
		return nil, true
	case "aws:sourceip":
		return []string{"IpAddress"}, true
	case "aws:securetransport":
		return []string{"Bool"}, true
	case "aws:currenttime":
		return []string{"Date"}, true
	case "aws:epochtime":
		return []string{"Date", "Numeric"}, true
	case "s3:max-keys":
		return []string{"Numeric"}, true
	}
	return nil, false
}

// checkCondition refuses a comparison whose result cannot depend on the request.
func checkCondition(operator string, key jsonMember) error {
	families, known := comparisons(key.name)
	if !known {
		return fmt.Errorf("the condition key %.64q is not supported", key.name)
	}
	families = append(families, "String", "Arn", "Binary", "Null")
	i := slices.IndexFunc(families, func(f string) bool { return strings.Contains(operator, f) })
	if i < 0 {
		return fmt.Errorf("the condition %.64q cannot compare %s", operator, key.name)
	}
	values := listOf(key.value)
	if len(values) == 0 {
		return fmt.Errorf("the condition on %s has no value", key.name)
	}
	for _, value := range values {
		if !isOperand(families[i], textOf(value)) {
			return fmt.Errorf("the condition %.64q cannot compare the value %.64s", operator, value)
		}
	}
	return checkLiterals(key.value)
}

// isOperand reports whether versitygw can read a value for a family of operators. It checks
// addresses itself.
func isOperand(family, value string) bool {
	_, notNumber := strconv.ParseFloat(value, 64)
	switch family {
	case "Numeric":
		return notNumber == nil
	case "Date":
		_, notTime := time.Parse(time.RFC3339, value)
		return notTime == nil || notNumber == nil
	case "Bool":
		_, err := strconv.ParseBool(value)
		return err == nil
	case "Null":
		return strings.EqualFold(value, "true") || strings.EqualFold(value, "false")
	}
	return true
}
