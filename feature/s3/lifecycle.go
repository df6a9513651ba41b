package s3

import (
	"cmp"
	"encoding/xml"
	"net/http"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/s3err"
	"github.com/versity/versitygw/s3response"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// minimumHeader says which objects are too small for transitions. Rules cannot have those, but
// Terraform's provider always sends it, and waits until it reads it back.
const minimumHeader = "x-amz-transition-default-minimum-object-size"

// lifecycle returns the setting with the rules by which objects expire.
func (c *call) lifecycle() customSetting {
	return customSetting{
		readAction:  auth.GetLifecycleConfigurationAction,
		writeAction: auth.PutLifecycleConfigurationAction,
		get:         c.getLifecycle, put: c.putLifecycle,
		remove: func(b *buckets.Bucket) error { return c.storeRules(b, nil, "", "") },
	}
}

func (c *call) getLifecycle(b *buckets.Bucket) (string, error) {
	get := storedDocument(docLifecycle, "NoSuchLifecycleConfiguration", "The bucket has no rules.")
	document, err := get(b)
	if err == nil {
		c.showMinimum(b.Documents[docMinimum])
	}
	return document, err
}

func (c *call) putLifecycle(b *buckets.Bucket, document []byte) error {
	rules, err := parseRules(document)
	if err != nil {
		return err
	}
	minimum := types.TransitionDefaultMinimumObjectSize(c.r.Header.Get(minimumHeader))
	if minimum != "" && !slices.Contains(minimum.Values(), minimum) {
		return refusal(http.StatusBadRequest, "InvalidArgument", "The header %s must be one of %s.",
			minimumHeader, minimum.Values())
	}
	if err := c.storeRules(b, rules, string(document), string(minimum)); err != nil {
		return err
	}
	c.showMinimum(string(minimum))
	return nil
}

func (c *call) showMinimum(given string) {
	c.setHeader(minimumHeader,
		cmp.Or(given, string(types.TransitionDefaultMinimumObjectSizeAllStorageClasses128k)))
}

func (c *call) storeRules(b *buckets.Bucket, rules []buckets.Rule, document, minimum string) error {
	err := b.Change(c.ctx, func(s *buckets.Settings) error {
		s.Rules, s.Documents[docLifecycle], s.Documents[docMinimum] = rules, document, minimum
		return nil
	})
	if err != nil {
		return err
	}
	return b.ExpireSoon(c.ctx)
}

// checkLifecycle refuses unsupported elements. Ignoring one might delete too much.
func checkLifecycle(document []byte) error {
	const limits = "Prefix Tag* ObjectSizeGreaterThan ObjectSizeLessThan"
	return schema{
		"": "Rule*",
		"Rule": "ID Status Prefix Filter Expiration NoncurrentVersionExpiration " +
			"AbortIncompleteMultipartUpload",
		"Filter":                         limits + " And",
		"And":                            limits,
		"Tag":                            "Key Value",
		"Expiration":                     "Days Date ExpiredObjectDeleteMarker",
		"NoncurrentVersionExpiration":    "NoncurrentDays NewerNoncurrentVersions",
		"AbortIncompleteMultipartUpload": "DaysAfterInitiation",
	}.check(document)
}

type filter struct {
	Prefix                string           `xml:"Prefix"`
	Tag                   []s3response.Tag `xml:"Tag"`
	ObjectSizeGreaterThan *int64           `xml:"ObjectSizeGreaterThan"`
	ObjectSizeLessThan    *int64           `xml:"ObjectSizeLessThan"`
	And                   *filter          `xml:"And"`
}

type lifecycleRule struct {
	ID         string `xml:"ID"`
	Status     string `xml:"Status"`
	Prefix     string `xml:"Prefix"`
	Filter     filter `xml:"Filter"`
	Expiration struct {
		Days                      *int      `xml:"Days"`
		Date                      time.Time `xml:"Date"`
		ExpiredObjectDeleteMarker bool      `xml:"ExpiredObjectDeleteMarker"`
	} `xml:"Expiration"`
	NoncurrentVersionExpiration struct {
		NoncurrentDays          *int `xml:"NoncurrentDays"`
		NewerNoncurrentVersions *int `xml:"NewerNoncurrentVersions"`
	} `xml:"NoncurrentVersionExpiration"`
	AbortIncompleteMultipartUpload struct {
		DaysAfterInitiation *int `xml:"DaysAfterInitiation"`
	} `xml:"AbortIncompleteMultipartUpload"`
}

// parseRules returns the enabled rules of a document.
func parseRules(document []byte) (rules []buckets.Rule, err error) {
	if err := checkLifecycle(document); err != nil {
		return nil, err
	}
	var all struct {
		Rule []lifecycleRule `xml:"Rule"`
	}
	if xml.Unmarshal(document, &all) != nil || len(all.Rule) == 0 {
		return nil, s3err.GetAPIError(s3err.ErrMalformedXML)
	}
	named := make(map[string]bool)
	for _, given := range all.Rule {
		rule, err := given.parse()
		switch {
		case err != nil:
			return nil, err
		case len(given.ID) > 255 || named[given.ID]:
			return nil, given.invalid("an ID of its own, with at most 255 bytes")
		case given.Status == "Enabled":
			rules = append(rules, rule)
		case given.Status != "Disabled":
			return nil, s3err.GetAPIError(s3err.ErrMalformedXML)
		}
		named[given.ID] = given.ID != ""
	}
	return rules, nil
}

func (l lifecycleRule) invalid(need string) error {
	return refusal(http.StatusBadRequest, "InvalidArgument", "The rule %q needs %s.", l.ID, need)
}

func (l lifecycleRule) parse() (r buckets.Rule, err error) {
	number := func(n *int) int {
		if n == nil {
			return 0
		}
		if *n < 1 || *n > 1e6 {
			err = l.invalid("days and versions from 1 to 1000000")
		}
		return *n
	}
	r = buckets.Rule{
		ID: l.ID, Prefix: l.Prefix, Tags: make(map[string]string), Days: number(l.Expiration.Days),
		Date: l.Expiration.Date.UTC(), Markers: l.Expiration.ExpiredObjectDeleteMarker,
		EarlierDays: number(l.NoncurrentVersionExpiration.NoncurrentDays),
		EarlierKept: number(l.NoncurrentVersionExpiration.NewerNoncurrentVersions),
		UploadDays:  number(l.AbortIncompleteMultipartUpload.DaysAfterInitiation),
	}
	for f := &l.Filter; f != nil; f = f.And {
		if !f.narrow(&r) {
			return r, l.invalid("one prefix, one limit of each kind, and tags with different keys")
		}
	}
	switch {
	case r.EarlierKept != 0 && r.EarlierDays == 0:
		return r, l.invalid("NoncurrentDays beside NewerNoncurrentVersions")
	case r.UploadDays != 0 && (len(r.Tags) > 0 || r.LargerThan != nil || r.SmallerThan != nil):
		return r, l.invalid("a filter without tags and sizes to abort uploads")
	case r.Markers && len(r.Tags) > 0:
		return r, l.invalid("a filter without tags to expire delete markers")
	case !r.Date.Truncate(24*time.Hour).Equal(r.Date) || r.Days != 0 && !r.Date.IsZero():
		return r, l.invalid("either days or a date at midnight UTC")
	case r.Days+r.EarlierDays+r.UploadDays == 0 && r.Date.IsZero() && !r.Markers:
		return r, l.invalid("an action")
	}
	return r, err
}

// narrow adds a filter to a rule. It returns false if that would replace a part of the rule.
func (f filter) narrow(r *buckets.Rule) bool {
	if f.Prefix != "" && r.Prefix != "" && f.Prefix != r.Prefix ||
		f.ObjectSizeGreaterThan != nil && r.LargerThan != nil ||
		f.ObjectSizeLessThan != nil && r.SmallerThan != nil {
		return false
	}
	r.Prefix = cmp.Or(f.Prefix, r.Prefix)
	r.LargerThan = cmp.Or(f.ObjectSizeGreaterThan, r.LargerThan)
	r.SmallerThan = cmp.Or(f.ObjectSizeLessThan, r.SmallerThan)
	for _, tag := range f.Tag {
		if _, repeated := r.Tags[tag.Key]; repeated {
			return false
		}
		r.Tags[tag.Key] = tag.Value
	}
	return true
}
