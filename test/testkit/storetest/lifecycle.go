package storetest

import (
	"io"
	"net/http"
)

// Rule is the lifecycle rule of a bucket with versions. The store shows it, and deletes nothing.
type Rule int

// The rules.
const (
	NoRule Rule = iota
	ExpireCurrent
	ExpireOldVersions
)

// SetRule replaces the lifecycle rule.
func (s *Store) SetRule(r Rule) { s.locked(func() { s.rule = r }) }

func (s *Store) lifecycle() reply {
	const enabled = "<ID>rule</ID><Status>Enabled</Status><Filter/>"
	const deletes = "<Action><Delete/></Action>"
	forms := map[Rule]string{
		ExpireCurrent: enabled + "<Expiration><Days>30</Days></Expiration>",
		ExpireOldVersions: enabled + "<NoncurrentVersionExpiration><NoncurrentDays>30" +
			"</NoncurrentDays></NoncurrentVersionExpiration>"}
	if s.provider.OwnLifecycle {
		forms = map[Rule]string{ExpireCurrent: deletes + "<Condition><Age>30</Age></Condition>",
			ExpireOldVersions: deletes + "<Condition><Age>30</Age><IsLive>false</IsLive></Condition>"}
	}
	text := "<LifecycleConfiguration/>"
	if s.rule != NoRule {
		text = "<LifecycleConfiguration><Rule>" + forms[s.rule] + "</Rule></LifecycleConfiguration>"
	} else if !s.provider.OwnLifecycle {
		return refuse(http.StatusNotFound, "NoSuchLifecycleConfiguration", "the bucket has no rules")
	}
	return func(w http.ResponseWriter) { _, _ = io.WriteString(w, text) } // the client may be gone
}

// expiryHeader returns the headers with which an object announces its deletion.
func (s *Store) expiryHeader() http.Header {
	const date = "Fri, 23 Dec 2050 00:00:00 GMT"
	switch {
	case s.rule == NoRule, (s.rule == ExpireOldVersions) != s.provider.AnnouncesWrongRule:
		return nil
	case s.provider.OwnLifecycle:
		return http.Header{"X-Goog-Expiration": {date}}
	}
	return http.Header{"X-Amz-Expiration": {`expiry-date="` + date + `", rule-id="rule"`}}
}
