package folder

import (
	"encoding/xml"
	"slices"
	"strings"
)

// This file judges lifecycle rules. In doubt, a rule applies.

// element is any element of an XML document.
type element struct {
	XMLName  xml.Name
	Text     string    `xml:",chardata"`
	Children []element `xml:",any"`
}

func (e element) name() string { return e.XMLName.Local }

// all returns the elements with a name, at any depth below e.
func (e element) all(name string) (found []element) {
	for _, child := range e.Children {
		if child.name() == name {
			found = append(found, child)
		}
		found = append(found, child.all(name)...)
	}
	return found
}

// value returns the text of the first element with a name below e, or "".
func (e element) value(name string) string {
	if found := e.all(name); len(found) > 0 {
		return strings.TrimSpace(found[0].Text)
	}
	return ""
}

// isUnderstood reports whether all elements below e have a known meaning at their place.
func (e element) isUnderstood() bool {
	var known string
	switch e.name() {
	case "LifecycleConfiguration":
		known = "Rule ExpiryUpdatedAt" // the latter is MinIO's
	case "Rule":
		known = "ID Status Prefix Filter Expiration Transition NoncurrentVersionExpiration " +
			"NoncurrentVersionTransition AbortIncompleteMultipartUpload"
	case "Filter", "And":
		known = "And Prefix Tag ObjectSizeGreaterThan ObjectSizeLessThan"
	case "Tag":
		known = "Key Value"
	case "Expiration":
		known = "Days Date ExpiredObjectDeleteMarker"
	case "Transition":
		known = "Days Date StorageClass"
	case "NoncurrentVersionExpiration", "NoncurrentVersionTransition":
		known = "NoncurrentDays NewerNoncurrentVersions StorageClass"
	case "AbortIncompleteMultipartUpload":
		known = "DaysAfterInitiation"
	}
	return !slices.ContainsFunc(e.Children, func(child element) bool {
		return !slices.Contains(strings.Fields(known), child.name()) || !child.isUnderstood()
	})
}

// judgeRules judges a LifecycleConfiguration for the keys with a prefix and an extension. Rules
// overrule a header only if one is about old versions, which is the known cause of wrong headers.
func judgeRules(all element, prefix, extension string) Expiry {
	understood, oldVersions := all.isUnderstood(), false
	for _, rule := range all.all("Rule") {
		status := rule.value("Status")
		if status == "Disabled" {
			continue
		}
		understood = understood && status == "Enabled"
		oldVersions = oldVersions || len(rule.all("NoncurrentVersionExpiration")) > 0
		switch {
		case !deletesCurrent(rule) || !overlaps(rule, prefix) || sparesExtension(rule, extension):
		case rule.value("Key") != "" && len(rule.all("Not")) == 0:
			understood = false // our objects have no tags, unless somebody adds them
		default:
			return ExpiryDue
		}
	}
	if understood && oldVersions {
		return ExpiryNever
	}
	return ExpiryUnclear
}

// deletesCurrent reports whether a rule deletes current objects. Any size may be ours, and any date
// may come.
func deletesCurrent(rule element) bool {
	for _, action := range rule.Children {
		switch action.name() {
		case "Expiration", "AllVersionsExpiration": // the latter is MinIO's
			markers := action.value("ExpiredObjectDeleteMarker") == "true"
			if slices.ContainsFunc(action.Children, func(when element) bool {
				unset := markers && when.name() == "Days" && action.value("Days") == "0"
				return when.name() != "ExpiredObjectDeleteMarker" && !unset
			}) {
				return true
			}
		case "Action": // Google's form
			if len(action.all("Delete")) > 0 && !sparesLive(rule) {
				return true
			}
		}
	}
	return false
}

// sparesLive reports whether a rule in Google's form has a condition that our current objects never
// meet.
func sparesLive(rule element) bool {
	newer := rule.value("NumberOfNewerVersions")
	return strings.EqualFold(rule.value("IsLive"), "false") || newer != "" && newer != "0" ||
		rule.value("DaysSinceNoncurrentTime")+rule.value("NoncurrentTimeBefore")+
			rule.value("DaysSinceCustomTime")+rule.value("CustomTimeBefore") != ""
}

// sparesExtension reports whether a rule in Google's form is limited to other suffixes.
func sparesExtension(rule element, extension string) bool {
	var suffixes []element
	for _, condition := range rule.all("MatchesSuffix") {
		if len(condition.Children) == 0 {
			suffixes = append(suffixes, condition)
		}
		suffixes = append(suffixes, condition.Children...)
	}
	return len(suffixes) > 0 && !slices.ContainsFunc(suffixes, func(e element) bool {
		suffix := strings.TrimSpace(e.Text)
		return strings.HasSuffix(suffix, extension) || strings.HasSuffix(extension, suffix)
	})
}

// overlaps reports whether the prefixes of a rule match some key with a prefix.
func overlaps(rule element, prefix string) bool {
	theirs := prefixesIn(rule)
	return len(theirs) == 0 || slices.ContainsFunc(theirs, func(p string) bool {
		return strings.HasPrefix(p, prefix) || strings.HasPrefix(prefix, p)
	})
}

// prefixesIn returns the prefixes to which a rule is limited. It skips unknown elements, whose
// prefixes may be exceptions.
func prefixesIn(e element) (prefixes []string) {
	for _, child := range e.Children {
		switch child.name() {
		case "Filter", "And", "Condition", "Prefix", "MatchesPrefix":
			text := strings.TrimSpace(child.Text)
			if strings.HasSuffix(child.name(), "Prefix") && text != "" {
				prefixes = append(prefixes, text)
			}
			prefixes = append(prefixes, prefixesIn(child)...)
		}
	}
	return prefixes
}
