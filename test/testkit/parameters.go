package testkit

import (
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
)

// ParameterStore answers like the Parameter Store of AWS Systems Manager, with its versions, tiers
// and errors. The zero value is an empty store. Any goroutine may call its methods.
type ParameterStore struct {
	mu     sync.Mutex
	stored map[string][]Parameter // all versions, by name
}

// Parameter is one version of a parameter.
type Parameter struct {
	Value, Type string
	KeyID       string `json:"KeyId"`
}

// PutPlain adds a version of a String.
func (s *ParameterStore) PutPlain(name, value string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.add(name, Parameter{Value: value, Type: "String"})
}

// Put adds a version of a SecureString, and returns its number.
func (s *ParameterStore) Put(name, value string) (version int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.add(name, Parameter{Value: value, Type: "SecureString"})
}

func (s *ParameterStore) add(name string, p Parameter) int {
	if s.stored == nil {
		s.stored = make(map[string][]Parameter)
	}
	s.stored[name] = append(s.stored[name], p)
	return len(s.stored[name])
}

// Versions returns the versions of a parameter, the oldest first.
func (s *ParameterStore) Versions(name string) []Parameter {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stored[name]
}

// Delete removes a parameter with all its versions.
func (s *ParameterStore) Delete(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.stored, name)
}

type parameterRequest struct {
	Parameter
	Name, Tier                string
	Overwrite, WithDecryption bool
}

// ServeHTTP answers GetParameter and PutParameter.
func (s *ParameterStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	response, code := s.dispatch(r.Header.Get("X-Amz-Target"), r.Body)
	w.Header().Set("Content-Type", "application/x-amz-json-1.1")
	if code != "" {
		w.WriteHeader(http.StatusBadRequest)
		response = map[string]string{"__type": code}
	}
	_ = json.NewEncoder(w).Encode(response) // the client reports a broken response
}

func (s *ParameterStore) dispatch(target string, body io.Reader) (response any, code string) {
	var in parameterRequest
	if json.NewDecoder(body).Decode(&in) != nil {
		return nil, "SerializationException"
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch target {
	case "AmazonSSM.GetParameter":
		return s.get(in)
	case "AmazonSSM.PutParameter":
		return s.put(in)
	}
	return nil, "UnknownOperationException"
}

func (s *ParameterStore) get(in parameterRequest) (response any, code string) {
	name, selector, _ := strings.Cut(in.Name, ":")
	versions := s.stored[name]
	version := len(versions)
	if selector != "" {
		version, _ = strconv.Atoi(selector) // a label becomes 0, which does not exist
	}
	switch {
	case len(versions) == 0:
		return nil, "ParameterNotFound"
	case version < 1 || version > len(versions):
		return nil, "ParameterVersionNotFound"
	}
	p := versions[version-1]
	if p.Type == "SecureString" && !in.WithDecryption {
		p.Value = "AQICAHciphertext"
	}
	return map[string]any{"Parameter": map[string]any{"Name": name, "Type": p.Type, "Value": p.Value,
		"Version": version}}, ""
}

func (s *ParameterStore) put(in parameterRequest) (response any, code string) {
	limit := 4 << 10
	if in.Tier == "Advanced" || in.Tier == "Intelligent-Tiering" {
		limit *= 2
	}
	_, nested, _ := strings.Cut(in.Value, "{{")
	switch {
	case in.Value == "" || len(in.Value) > limit || strings.Contains(nested, "}}"):
		return nil, "ValidationException"
	case len(s.stored[in.Name]) > 0 && !in.Overwrite:
		return nil, "ParameterAlreadyExists"
	}
	return map[string]int{"Version": s.add(in.Name, in.Parameter)}, ""
}
