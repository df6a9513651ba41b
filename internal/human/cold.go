package human

import (
	"slices"
	"strings"

	"github.com/underlay/underlay/api"
)

// Cold sums up the cold packs of all members, from their last reports. It returns "" if no member
// has a place for them.
func Cold(o api.Overview) string {
	var bytes, retired uint64
	var places []string
	listed := o.At
	for _, p := range o.Peers {
		if p.Cold == nil {
			continue
		}
		bytes += p.Cold.Bytes
		retired += p.Cold.Retired
		places = append(places, p.Cold.Place)
		if p.Answers() && p.Cold.Listed.Before(listed) {
			listed = p.Cold.Listed
		}
	}
	slices.Sort(places)
	places = slices.Compact(places)
	if len(places) == 0 {
		return ""
	}
	text := Size(bytes) + " in " + places[0]
	if len(places) > 1 {
		text = Size(bytes) + " in " + Plural(len(places), "place")
	}
	if listed.IsZero() {
		text += ", not listed yet"
	} else {
		text += ", listed " + Ago(listed, o.At)
	}
	if retired > 0 {
		text += "; " + Size(retired) + " wait for deletion"
	}
	return text
}

// OneBucket returns a sentence if all storing members keep their cold packs in the same bucket.
func OneBucket(o api.Overview) string {
	buckets := make(map[[2]string]bool)
	for _, p := range o.Peers {
		if p.Edge || p.Seen.IsZero() {
			continue
		}
		if p.Cold == nil || !strings.HasPrefix(p.Cold.Place, "s3://") {
			return ""
		}
		bucket, _, _ := strings.Cut(strings.TrimPrefix(p.Cold.Place, "s3://"), "/")
		buckets[[2]string{p.Cold.Endpoint, bucket}] = true
	}
	if len(buckets) != 1 {
		return ""
	}
	return "All copies are in one bucket. Keep versioning on, and a backup elsewhere."
}
