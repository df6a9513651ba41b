package config

import (
	"fmt"
	"path"
	"path/filepath"
	"strings"

	"github.com/underlay/underlay/internal/weburl"
)

// place has the settings of a directory, or of a prefix in a bucket, that the peer writes to.
type place struct {
	section      string // has the settings s3_*
	setting      string // the path of name
	name         string // a path, or s3://BUCKET/PREFIX; empty: none
	endpoint     weburl.URL
	region, key  string
	secret       Secret
	bucketInHost bool
}

// placeProblem returns the check of a place's name, for a section with the settings s3_*.
func placeProblem(section string) func(string) string {
	return func(name string) string {
		bucket := place{name: name}.bucket()
		if strings.Contains(bucket, "@") {
			return fmt.Sprintf("must not have a key; use %[1]s.s3_key and %[1]s.s3_secret", section)
		}
		return unless(bucket != "" || filepath.IsAbs(name),
			fmt.Sprintf("must be an absolute path or s3://BUCKET/PREFIX, is %q", weburl.URL(name)))
	}
}

// bucket returns the name of the bucket, or "" for a directory.
func (p place) bucket() string {
	rest, isBucket := strings.CutPrefix(p.name, "s3://")
	if !isBucket {
		return ""
	}
	bucket, _, _ := strings.Cut(rest, "/")
	return bucket
}

func (p place) check(fs *faults, dataDir string) {
	data, _ := filepath.Abs(dataDir) // an empty result matches nothing
	below, err := filepath.Rel(data, p.name)
	s3 := p.section + ".s3_"
	switch {
	case filepath.IsAbs(p.name) && err == nil && filepath.IsLocal(below):
		fs.note(p.setting, "must be outside data_dir, or it is lost together with this peer")
	case (p.key == "") != (p.secret == ""):
		fs.note(s3+"secret", "and "+s3+"key must be set together")
	case p.endpoint != "" && p.key == "":
		fs.note(s3+"endpoint", "needs "+s3+"key; the machine's credentials go only to AWS")
	case (string(p.endpoint)+p.region+p.key != "" || p.bucketInHost) &&
		!strings.HasPrefix(p.name, "s3://"):
		fs.note(p.setting, "must be s3://BUCKET/PREFIX for the settings "+s3+"*")
	case p.bucketInHost:
		if err := p.endpoint.CheckBucketInHost(p.bucket()); err != nil {
			fs.note(s3+"bucket_in_host", err.Error())
		}
	}
}

// service identifies the provider of a bucket. It is "" for AWS, whose regions share their names of
// buckets.
func (p place) service() string {
	if strings.HasSuffix(p.endpoint.Host(), ".amazonaws.com") {
		return ""
	}
	return strings.ToLower(strings.TrimSuffix(p.endpoint.Bare(), "/"))
}

func (p place) sharesBucket(other place) bool {
	return p.bucket() != "" && p.bucket() == other.bucket() && p.service() == other.service()
}

// overlaps reports whether one of two places contains the other.
func (p place) overlaps(other place) bool {
	if !p.sharesBucket(other) && !(filepath.IsAbs(p.name) && filepath.IsAbs(other.name)) {
		return false
	}
	a := strings.TrimSuffix(path.Clean(p.name), "/") + "/"
	b := strings.TrimSuffix(path.Clean(other.name), "/") + "/"
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}
