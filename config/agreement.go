package config

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/internal/weburl"
)

// agreement says which members need the same value of a setting.
type agreement int

const (
	mayDiffer agreement = iota
	allMembers
	allButEdges // an edge may be a gateway of its own, under another address
)

// sameOn marks a row of the table as a setting that must agree.
func (s Setting) sameOn(members agreement) Setting {
	s.agreement = members
	return s
}

// MustAgree reports whether all members need the same value. An edge needs fewer.
func (s Setting) MustAgree(edge bool) bool {
	return s.agreement == allMembers || s.agreement == allButEdges && !edge
}

// Digests returns, by path, a digest of each setting that this peer must share with the other
// members. It is "" for an empty value. Credentials do not enter it. Members of different releases
// compare the digests, so their form must not change.
func (c Config) Digests() map[string]string {
	digests := make(map[string]string)
	for _, s := range c.table() {
		switch {
		case !s.MustAgree(c.Cluster.Edge):
		case strings.HasPrefix(s.Path, "cluster.replication_"): // the members compare the numbers
		case s.Path == "s3.buckets": // its default has changed, so release 0.8 must not compare it
			digests[s.Path+" (or its default)"] = digestOf(s.canonicalValue())
		default:
			digests[s.Path] = digestOf(s.canonicalValue())
		}
	}
	return digests
}

func digestOf(parts []string) string {
	if len(parts) == 0 {
		return ""
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
	return fmt.Sprintf("%x", sum[:6])
}

// SharedDigest returns one digest of public_network and of all settings that must agree.
func (c Config) SharedDigest() string {
	sum := sha256.Sum256(fmt.Append(nil, c.Digests(), c.PublicNetwork, c.Cluster.ReplicationMin,
		c.Cluster.ReplicationMax))
	return fmt.Sprintf("%x", sum[:6])
}

// canonicalValue returns the parts of the value, in a form that does not depend on their order.
func (s Setting) canonicalValue() (parts []string) {
	if s.value().IsZero() {
		if s.Path == "s3.buckets" { // the settings of many members spell this default out
			return []string{"private"}
		}
		return nil
	}
	switch value := s.fileValue().(type) {
	case weburl.URL:
		parts = append(parts, strings.TrimSuffix(value.Bare(), "/"))
	case []weburl.URL:
		for _, u := range value {
			parts = append(parts, u.Bare())
		}
	case []string:
		parts = value
	case map[string]string:
		for key, words := range value {
			parts = append(parts, fmt.Sprintf("%s %s", key, sortedSet(strings.Fields(words))))
		}
	case map[string]Host:
		for name, h := range value {
			if len(h.Paths) == 0 {
				h.Paths = gatewayconf.Paths()
			}
			parts = append(parts,
				fmt.Sprintf("%s %s %t %s", name, h.Kind, h.ServesDNSLink(), sortedSet(h.Paths)))
		}
	default:
		parts = append(parts, fmt.Sprint(value))
	}
	return sortedSet(parts)
}

func sortedSet(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }
