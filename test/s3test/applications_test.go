package s3test

import (
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// restic and rclone work with a key for objects only, and rclone uploads without deletions.
func TestToolsWithApplicationKeys(t *testing.T) {
	c := start(t, "")
	c.newUser(t, "--private").makeBucket(t, "app")
	dir := testkit.TempTree(t, map[string][]byte{"small": []byte("small"),
		"large": testkit.RandomBytes(6 << 20)})
	withKey := func(flag, program string) func(...string) (string, error) {
		key := c.newUser(t, "--bucket=app", flag).key
		env := []string{"AWS_ACCESS_KEY_ID=" + key.ID, "AWS_SECRET_ACCESS_KEY=" + key.Secret,
			"RCLONE_S3_PROVIDER=Other", "RCLONE_S3_ENV_AUTH=true", "RCLONE_S3_ENDPOINT=" + c.url,
			"RCLONE_S3_UPLOAD_CUTOFF=5M", "RCLONE_RETRIES=1", "RESTIC_PASSWORD=password",
			"RESTIC_REPOSITORY=s3:" + c.url + "/app/restic"}
		path := testkit.Program(t, program, program)
		return func(args ...string) (string, error) { return run(t, env, path, args...) }
	}
	restic := withKey("--objects-only", "restic")
	must(restic("init"))(t)
	must(restic("backup", dir))(t)
	must(restic("prune"))(t)

	uploader := withKey("--no-delete", "rclone")
	must(uploader("copyto", dir+"/small", ":s3:app/files/surplus"))(t)
	must(uploader("copy", dir, ":s3:app/files"))(t)
	if out, err := uploader("sync", dir, ":s3:app/files"); err == nil {
		t.Errorf("a key without deletions has removed an object: %s", out)
	}
	rclone := withKey("--objects-only", "rclone")
	must(rclone("sync", dir, ":s3:app/files"))(t)
	must(rclone("check", dir, ":s3:app/files"))(t)
}
