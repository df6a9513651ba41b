package config

import (
	"fmt"
	"strings"
	"time"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/weburl"
)

// Backup configures the backups with content.
type Backup struct {
	To                               string
	Every                            time.Duration
	Rate                             string
	KeepLast, KeepDaily, KeepMonthly int
	CheckEvery                       time.Duration
	S3Endpoint                       weburl.URL
	S3Region, S3Key                  string
	S3Secret                         Secret
	S3BucketInHost                   bool
}

func (b *Backup) rows() []Setting {
	return []Setting{
		live(&b.To, "backup.to", "", optional(placeProblem("backup")),
			"Destination: a directory on another machine's disk, or s3://BUCKET/PREFIX; empty: no backups."),
		live(&b.Every, "backup.every", "1h0m0s", checkNotNegative,
			"Time between two backups; 0s: only on request."),
		live(&b.Rate, "backup.rate", "", optional(rateProblem),
			"Maximum bytes that a backup copies per second, such as 10MB; 0: no limit; empty: 50MiB "+
				"for scheduled backups, and no limit for requested ones."),
		live(&b.KeepLast, "backup.keep_last", "24", atLeast(1), "Number of latest snapshots to keep."),
		live(&b.KeepDaily, "backup.keep_daily", "30", atLeast(0),
			"Number of days for which one snapshot is kept."),
		live(&b.KeepMonthly, "backup.keep_monthly", "0", atLeast(0),
			"Number of months for which one snapshot is kept."),
		live(&b.CheckEvery, "backup.check_every", "720h0m0s", checkNotNegative,
			"Period in which scheduled backups read all saved content once; 0s: only on request."),
		live(&b.S3Endpoint, "backup.s3_endpoint", "", optional(urlProblem),
			"URL of the S3 service; empty: AWS."),
		live(&b.S3Region, "backup.s3_region", "", checkPrintable, "Region of the bucket."),
		live(&b.S3Key, "backup.s3_key", "", checkPrintable,
			"ID of the key for the bucket; empty: the machine's AWS credentials, such as its role."),
		live(&b.S3Secret, "backup.s3_secret", "", nil, "Secret of that key."),
		live(&b.S3BucketInHost, "backup.s3_bucket_in_host", "false", nil,
			"Send the requests of backups to BUCKET.HOST, and not to HOST/BUCKET."),
	}
}

// scheduledRate is the default limit of scheduled backups, in bytes a second.
const scheduledRate = 50 << 20

// Rates returns the limits in bytes a second; 0: none.
func (b Backup) Rates() (scheduled, requested uint64) {
	if b.Rate == "" {
		return scheduledRate, 0
	}
	rate, _ := human.ParseSize(strings.TrimSuffix(b.Rate, "/s")) // validated when loaded
	return rate, rate
}

func rateProblem(text string) string {
	return unless(text == "0" || sizeProblem(strings.TrimSuffix(text, "/s")) == "",
		fmt.Sprintf("must be a size such as 10MB, or 0, is %q", text))
}

func (b Backup) place() place {
	return place{section: "backup", setting: "backup.to", name: b.To, endpoint: b.S3Endpoint,
		region: b.S3Region, key: b.S3Key, secret: b.S3Secret, bucketInHost: b.S3BucketInHost}
}
