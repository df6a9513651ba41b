package config

import (
	"fmt"
	"time"

	"github.com/underlay/underlay/internal/weburl"
)

// Storage bounds the stored blocks, and names the place of the cold packs.
type Storage struct {
	Max         string
	Cache       string
	VerifyEvery time.Duration

	Cold            string
	ColdMax         string
	S3Endpoint      weburl.URL
	S3Region, S3Key string
	S3Secret        Secret
	S3BucketInHost  bool
}

const defaultColdMax = "10TB"

func (s *Storage) rows() []Setting {
	return []Setting{
		live(&s.Max, "storage.max", "90%", checkSpace,
			"Space for stored content: a size such as 200GB, or how full the volume may get, such as 90%."),
		live(&s.Cache, "storage.cache", "", optional(sizeProblem),
			"Space for content that is only cached for the gateway, such as 50GB; empty: all that pins and "+
				"files leave."),
		live(&s.VerifyEvery, "storage.verify_every", "720h0m0s", checkNotNegative,
			"Period in which every stored block is checked once; 0s: only on request."),
		fixed(&s.Cold, "storage.cold", "", optional(placeProblem("storage")),
			"Place to which this peer moves older content: s3://BUCKET/PREFIX, or a directory on a "+
				"large volume; empty: all content stays on the disk. See docs/operate/cold.md."),
		live(&s.ColdMax, "storage.cold_max", defaultColdMax, checkSize,
			"Most content of this peer with storage.cold, if the place has the room; storage.max then "+
				"bounds only the disk."),
		fixed(&s.S3Endpoint, "storage.s3_endpoint", "", optional(urlProblem),
			"URL of the S3 service of storage.cold; empty: AWS."),
		fixed(&s.S3Region, "storage.s3_region", "", checkPrintable, "Region of that bucket."),
		fixed(&s.S3Key, "storage.s3_key", "", checkPrintable,
			"ID of the key for that bucket; empty: the machine's AWS credentials, such as its role."),
		fixed(&s.S3Secret, "storage.s3_secret", "", nil, "Secret of storage.s3_key."),
		fixed(&s.S3BucketInHost, "storage.s3_bucket_in_host", "false", nil,
			"Send the requests of storage.cold to BUCKET.HOST, and not to HOST/BUCKET."),
	}
}

func checkSize(fs *faults, path, text string) {
	if problem := sizeProblem(text); problem != "" {
		fs.note(path, problem)
	}
}

func (s Storage) place() place {
	return place{section: "storage", setting: "storage.cold", name: s.Cold, endpoint: s.S3Endpoint,
		region: s.S3Region, key: s.S3Key, secret: s.S3Secret, bucketInHost: s.S3BucketInHost}
}

func (c Config) checkCold(fs *faults) {
	cold := c.Storage.place()
	cold.check(fs, c.DataDir)
	switch {
	case cold.name == "" && c.Storage.ColdMax != defaultColdMax:
		fs.note("storage.cold_max", "needs storage.cold; storage.max bounds the disk")
	case cold.name == "":
	case valueAt(c.IPFS, "Datastore.Spec") != nil:
		fs.note("storage.cold", "cannot be set together with ipfs.Datastore.Spec, because only the "+
			"peer's own block store has packs")
	case cold.overlaps(c.Backup.place()):
		fs.note("storage.cold", "must not overlap backup.to; use another bucket or directory")
	}
}

// Warnings lists the settings that are valid but unsafe.
func (c Config) Warnings() (warnings []string) {
	if cold := c.Storage.place(); cold.sharesBucket(c.Backup.place()) {
		warnings = append(warnings, fmt.Sprintf("storage.cold and backup.to are both in the bucket "+
			"%s, so its loss would take the content and its backups; use another bucket for backup.to",
			cold.bucket()))
	}
	return warnings
}
