package deploy

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/test/testkit"
)

// coldAccess is all that the peers may do in the bucket for cold packs. They delete no versions.
const coldAccess = "[s3:GetObject s3:PutObject s3:DeleteObject s3:AbortMultipartUpload] on %s/*; " +
	"[s3:ListBucket s3:GetLifecycleConfiguration] on %s; "

func describeAccess(policy any) (access string) {
	for _, s := range statements(policy) {
		access += fmt.Sprintf("%v on %v; ", at(s, "Action"), at(s, "Resource"))
	}
	return access
}

func TestColdBucket(t *testing.T) {
	tmpl := readTemplate(t, "cold.yaml")
	for name, r := range tmpl.Resources {
		if !strings.HasPrefix(r.DeletionPolicy, "Retain") || r.UpdateReplacePolicy != "Retain" {
			t.Errorf("%s would be deleted with its stack", name)
		}
	}
	const deleted = "map[AbortIncompleteMultipartUpload:map[DaysAfterInitiation:2] " +
		"ExpiredObjectDeleteMarker:true Id:deleted " +
		"NoncurrentVersionExpiration:map[NoncurrentDays:30] Status:Enabled]"
	const tiering = "map[Id:tiering Status:%s " +
		"Transitions:[map[StorageClass:INTELLIGENT_TIERING TransitionInDays:0]]]"
	for class, status := range map[string]string{"standard": "Disabled", "tiering": "Enabled"} {
		made := evaluate(t, tmpl, map[string]string{"Class": class, "PeerRoleArn": "role"}).resources()
		for what, tt := range map[string]struct{ got, want any }{
			"versions": {at(made["Bucket"], "VersioningConfiguration", "Status"), "Enabled"},
			"public": {at(made["Bucket"], "PublicAccessBlockConfiguration", "BlockPublicPolicy"),
				true},
			"archive": {at(made["Bucket"], "IntelligentTieringConfigurations"), nil},
			"rules": {at(made["Bucket"], "LifecycleConfiguration", "Rules"),
				[]string{deleted, fmt.Sprintf(tiering, status)}},
			"access": {describeAccess(made["Access"]),
				fmt.Sprintf(coldAccess, "<Bucket.Arn>", "<Bucket.Arn>")},
		} {
			if !equal(tt.got, tt.want) {
				t.Errorf("%s, %s: got %v, want %v", class, what, tt.got, tt.want)
			}
		}
		for _, s := range statements(made["Access"]) {
			if got := at(s, "Principal"); !equal(got, "map[AWS:role]") {
				t.Errorf("the bucket is open to %v", got)
			}
		}
	}
}

// A restored snapshot needs the objects that were in use when it was taken. The oldest snapshot
// goes when the next one is complete, which may take hours.
func TestRetiredPacksOutlastSnapshots(t *testing.T) {
	const spareHours = 12
	policy := readTemplate(t, "cluster.yaml").Resources["Snapshots"].Properties
	schedules := list(at(policy, "PolicyDetails", "Schedules"))
	if len(schedules) == 0 {
		t.Fatal("the stack has no schedule of snapshots")
	}
	for _, s := range schedules {
		every, _ := at(s, "CreateRule", "Interval").(int)
		count, _ := at(s, "RetainRule", "Count").(int)
		if at(s, "CreateRule", "IntervalUnit") != "HOURS" || every*count == 0 ||
			every*count+spareHours > packs.RetiredRounds {
			t.Errorf("the snapshots of %v may outlast the %d hours of a retired pack", s,
				packs.RetiredRounds)
		}
	}
}

// coldBucketAgain checks that the bucket follows the role when the cluster's stack is created again.
func (l *laptop) coldBucketAgain() {
	l.up(attempt{args: "Cold=tiering", succeeds: true, changes: makesAll + makesCold})
	first := l.emulator.read("prod-cold", "CREATE_COMPLETE").outputs["Place"]
	l.up(attempt{before: "aws cloudformation delete-stack --stack-name prod",
		args: "Volumes=new,new,new", answers: answers{"UpdateStack prod-cold": denied},
		says: "open the bucket.*AccessDenied", changes: uploads + makesCluster})
	l.up(attempt{reply: no, says: "open the bucket" + declined})
	l.up(attempt{succeeds: true, says: first, changes: opensCold})
	l.up(attempt{args: "Cold=tiering", succeeds: true, says: "nothing was changed"})
	role := "arn:aws:iam::" + accountID + ":role/" +
		l.emulator.read("prod", "CREATE_COMPLETE").resources["PeerRole"]
	if got := l.byHand("aws cloudformation describe-stacks --stack-name prod-cold"); !strings.Contains(
		got, role+"\n") {
		l.t.Errorf("got the stack\n%s\nwant the role %s", got, role)
	}
}

// mayUseCold checks the access that the Terraform module gives to a role for s3://mine/prod.
func (e example) mayUseCold(role string) {
	var got struct {
		Document string `xml:"GetRolePolicyResult>PolicyDocument"`
	}
	e.call("iam", "2010-05-08", "GetRolePolicy", &got, "RoleName", role, "PolicyName", "cold")
	document, err := url.QueryUnescape(got.Document)
	testkit.Must(e.t, err)
	var policy any
	testkit.Must(e.t, json.Unmarshal([]byte(document), &policy))
	want := fmt.Sprintf(coldAccess, "arn:aws:s3:::mine/prod", "arn:aws:s3:::mine")
	if got := describeAccess(policy); got != want {
		e.t.Errorf("got the access %s, want %s", got, want)
	}
}
