package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestParseSpace(t *testing.T) {
	for text, want := range map[string]Space{
		"200GB": {Bytes: 200e9}, "1.5 TiB": {Bytes: 3 << 39}, " 10MB ": {Bytes: 10e6},
		"5kB": {Bytes: 5000}, "7B": {Bytes: 7},
		"90%": {Share: 0.9}, "100%": {Share: 1}, "0.5 %": {Share: 0.005},
	} {
		if got, err := ParseSpace(text); err != nil || got != want {
			t.Errorf("%q is %+v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "200", "10,5GB", "0%", "101%", "-1GB", "0GB", "GB", "1 XB",
		"1e3GB", "9999999PB", "90 % of it"} {
		if got, err := ParseSpace(text); err == nil {
			t.Errorf("%q is %+v", text, got)
		}
	}
}

func TestColdSettings(t *testing.T) {
	const bucket, key = "storage.cold: s3://b/p\n", "storage.s3_key: k\nstorage.s3_secret: s\n"
	backupAt := func(endpoint string) string {
		return "backup: {to: 's3://b/p', s3_key: k, s3_secret: s, s3_endpoint: '" + endpoint + "'}\n"
	}
	const own = "storage.s3_endpoint: http://minio:9000\n"
	for text, want := range map[string]string{
		bucket + "storage.cold_max: 8TB":                    "",
		bucket + key + own + "storage.s3_region: r":         "",
		"storage.cold: /mnt/a\nbackup.to: /mnt/ab":          "",
		bucket + "backup.to: s3://bb/p":                     "",
		bucket + backupAt("https://s3.example.org"):         "",
		"storage.cold_max: 10TB":                            "",
		bucket + "backup.to: s3://b/pp":                     "warning: storage.cold and backup.to are both",
		"storage.cold: hdd/cold":                            "storage.cold: must be an absolute path",
		"storage.cold: s3:///p":                             "storage.cold: must be an absolute path",
		"storage.cold: s3://k:s@b/p":                        "use storage.s3_key and storage.s3_secret",
		"storage.cold: ~/.underlay/cold":                    "storage.cold: must be outside data_dir",
		key:                                                 "storage.cold: must be s3://BUCKET/PREFIX",
		"storage.cold: /mnt/a\nstorage.s3_region: r":        "storage.cold: must be s3://BUCKET/PREFIX",
		bucket + "storage.s3_key: k":                        "must be set together",
		bucket + own:                                        "storage.s3_endpoint: needs storage.s3_key",
		"storage.cold_max: 8TB":                             "storage.cold_max: needs storage.cold",
		bucket + "storage.cold_max: 90%":                    "storage.cold_max: must be a size",
		bucket + "storage.cold_max: ''":                     "storage.cold_max: must be a size",
		bucket + "ipfs: {Datastore.Spec: {type: mem}}":      "together with ipfs.Datastore.Spec",
		bucket + "backup.to: s3://b":                        "must not overlap",
		bucket + "backup.to: s3://b/p/":                     "must not overlap",
		bucket + "backup.to: s3://b/p/backups":              "must not overlap",
		bucket + backupAt("https://s3.amazonaws.com"):       "must not overlap",
		bucket + key + own + backupAt("http://minio:9000/"): "must not overlap",
		"storage.cold: /mnt/a/cold\nbackup.to: /mnt//a/":    "must not overlap",
	} {
		c, err := loadFile(t, text)
		got := ""
		if err != nil {
			got = err.Error()
		} else if warnings := c.Warnings(); len(warnings) > 0 {
			got = "warning: " + warnings[0]
		}
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s\ngives %q, want %q", text, got, want)
		}
	}
}

func TestBucketInHost(t *testing.T) {
	for section, setting := range map[string]string{"storage": "cold", "backup": "to"} {
		for _, c := range []struct{ place, endpoint, want string }{
			{"s3://my-bucket/p", "https://s3.example.org:9000", ""},
			{"s3://my-bucket/p", "", section + ".s3_bucket_in_host: needs the endpoint"},
			{"s3://my-bucket/p", "http://10.0.0.1:9000", "is an address"},
			{"s3://my-bucket/p", "http://[::1]:9000", "is an address"},
			{"s3://my.bucket/p", "https://s3.example.org", "lower-case letters"},
			{"s3://My_Bucket/p", "https://s3.example.org", "lower-case letters"},
			{"/mnt/a", "", "must be s3://BUCKET/PREFIX"},
		} {
			text := fmt.Sprintf("%s: {%s: '%s', s3_bucket_in_host: true", section, setting, c.place)
			if c.endpoint != "" {
				text += ", s3_key: k, s3_secret: s, s3_endpoint: '" + c.endpoint + "'"
			}
			_, err := loadFile(t, text+"}")
			if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("%s} gives %v, want %q", text, err, c.want)
			}
		}
	}
}

// A limit that arrives together with the place must not make a reload invalid.
func TestColdMaxWaitsForItsPlace(t *testing.T) {
	plain, _ := loadFile(t, "")
	small, _ := loadFile(t, "storage: {cold: /mnt/a, cold_max: 1TB}")
	large, _ := loadFile(t, "storage: {cold: /mnt/a, cold_max: 2TB}")
	if now, _, waiting := plain.Reload(small); now.Validate() != nil || len(waiting) != 2 {
		t.Errorf("%v wait for a restart: %v", waiting, now.Validate())
	}
	if now, _, waiting := small.Reload(large); now.Storage.ColdMax != "2TB" || len(waiting) != 0 {
		t.Errorf("the limit is %s, and %v wait for a restart", now.Storage.ColdMax, waiting)
	}
}
