package deploy

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/test/testkit"
)

// TestBackupToReachesThePeer follows the parameter through the user data and the boot script.
func TestBackupToReachesThePeer(t *testing.T) {
	tmpl := readTemplate(t, "cluster.yaml")
	for _, to := range []string{"s3://saved/prod", ""} {
		m := newMachine(t)
		params := map[string]string{"BackupTo": to, "AdminTokenParameter": "/token"}
		env := cloudConfig(t, evaluate(t, tmpl, params).userData())[bootFile]
		m.write(bootFile, env+m.read(bootFile))
		inOrder(t, m.mustBoot(), "enable --quiet --now underlay-backup.timer")
		conf, err := config.Load(config.LoadOptions{
			File: filepath.Join(m.dir, "etc/underlay/underlay.yaml")})
		if err != nil || conf.Backup.To != to {
			t.Errorf("got backup.to %q, %v, want %q", conf.Backup.To, err, to)
		}
	}
}

// TestBackupPermissions checks that the machines reach only the prefix, and delete no versions.
func TestBackupPermissions(t *testing.T) {
	tmpl := readTemplate(t, "cluster.yaml")
	params := map[string]string{"BackupTo": "s3://saved/prod", "BackupKeyArn": "arn:key"}
	e := evaluate(t, tmpl, params)
	if got := changed(evaluate(t, tmpl, nil), e); !equal(got, "[Machine]") {
		t.Errorf("the update changes %v, want only Machine", got)
	}
	got := statements(e.resources()["BackupPolicy"])
	want := [][]any{
		{"[s3:GetObject s3:PutObject s3:DeleteObject s3:AbortMultipartUpload]",
			"arn:<AWS::Partition>:s3:::saved/prod/*", nil},
		{"s3:ListBucket", "arn:<AWS::Partition>:s3:::saved",
			"map[StringLikeIfExists:map[s3:prefix:prod/*]]"},
		{"[kms:GenerateDataKey kms:Decrypt]", "arn:key", "map[StringLike:map[kms:ViaService:s3.*]]"},
	}
	for i := range want {
		s := at(got, i)
		found := []any{at(s, "Action"), at(s, "Resource"), at(s, "Condition")}
		if !equal(found, want[i]) || len(got) != len(want) {
			t.Errorf("statement %d of %d: got %v, want %v", i, len(got), found, want[i])
		}
	}
	if !e.accepted() || evaluate(t, tmpl, map[string]string{"BackupKeyArn": "arn:key"}).accepted() {
		t.Error("want BackupKeyArn accepted only with BackupTo")
	}
}

// TestBackupToIsAPlainPrefix checks the values that would widen the policy or break boot.env.
func TestBackupToIsAPlainPrefix(t *testing.T) {
	allowed := regexp.MustCompile(
		"^" + readTemplate(t, "cluster.yaml").Parameters["BackupTo"].AllowedPattern + "$")
	for to, want := range map[string]bool{"": true, "s3://a.b-c/prod": true, "s3://abc/x/y": false,
		"s3://abc": false, "s3://abc/": false, "s3://abc/x/": false, "s3://abc//x": false,
		"s3://abc/*": false, "s3://abc/it's": false, "/srv/backups": false} {
		if got := allowed.MatchString(to); got != want {
			t.Errorf("%q: got it accepted: %t, want %t", to, got, want)
		}
	}
}

// TestManualDescribesTheStack checks that the manual has the descriptions that the template has no
// space for.
func TestManualDescribesTheStack(t *testing.T) {
	page := testkit.ReadFile(t, filepath.Join(root, "docs/operate/aws.md"))
	tmpl := readTemplate(t, "cluster.yaml")
	check := func(name string) {
		if !strings.Contains(string(page), "`"+name+"`") {
			t.Errorf("docs/operate/aws.md does not describe %s", name)
		}
	}
	for name := range tmpl.Parameters {
		check(name)
	}
	for name := range tmpl.Outputs {
		check(name)
	}
}
