package deploy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// attempt is one run of `deploy/aws/up prod`.
type attempt struct {
	before    string // commands of the user
	env, args string
	reply     string // to the question; empty: yes
	answers   answers
	statuses  string // the coming ones of the stack prod
	foreign   string // a bucket of another account

	succeeds bool
	says     string // a regular expression
	changes  string // all requests that change something, in their order
}

// TestUp runs deploy/aws/up with the real command line. `make test-aws` adds the whole table.
func TestUp(t *testing.T) {
	t.Setenv("MOTO_EC2_LOAD_DEFAULT_AMIS", "false")
	emulatorURL, cli := testkit.EmulateAWS(t), startCLI(t)
	story := func(name string, tell func(l *laptop)) {
		t.Run(name, func(t *testing.T) { tell(newLaptop(t, newAccount(t, emulatorURL), cli)) })
	}
	story("a new account", (*laptop).firstCluster)
	if !testkit.FaultMode() {
		return
	}
	story("the manual's bucket for backups", (*laptop).backupBucket)
	story("the secret for Terraform", (*laptop).secretByHand)
	story("the cold bucket of a new stack", (*laptop).coldBucketAgain)
	story("a second upload", (*laptop).secondUpload)
	for _, table := range []map[string][]attempt{failedChecks(), passedChecks(), failedReads(),
		wrongArguments(), unfinishedSteps(), stackStates(), earlierData(), ownResources(),
		coldBuckets()} {
		for name, attempts := range table {
			story(name, func(l *laptop) {
				for _, a := range attempts {
					l.up(a)
				}
			})
		}
	}
}

// up makes an attempt, checks its result and the rules for secrets, and returns its output.
func (l *laptop) up(a attempt) string {
	l.t.Helper()
	l.byHand(a.before)
	l.log()
	earlier := l.secret()
	l.locked(func() {
		l.answers, l.foreign, l.changes = a.answers, a.foreign, nil
		if a.statuses != "" {
			l.statuses["prod"] = strings.Fields(a.statuses)
		}
	})
	out, err := l.shell("cd tmp; "+a.env+" ../deploy/aws/up prod "+a.args, cmp.Or(a.reply, "yes\n"))
	var changes string
	l.locked(func() { l.answers, changes = nil, strings.Join(append(l.changes, ""), ";") })
	if (err == nil) != a.succeeds || changes != a.changes ||
		!regexp.MustCompile("(?s)"+a.says).MatchString(out) || strings.Count(out, "[y/N]") > 1 ||
		strings.Contains(out, "The gateway is at http://") != a.succeeds ||
		strings.Contains(out, ": line ") {
		l.t.Fatalf("got %v and the changes %q, want %+v\n%s", err, changes, a, out)
	}
	secret := l.secret()
	if earlier != "" && secret != earlier {
		l.t.Error("the secret was replaced")
	}
	if secret != "" && (len(secret) != 64 || strings.Contains(out+l.log(), secret)) {
		l.t.Errorf("got the secret %q, want 64 digits that are in no output or command line", secret)
	}
	if left, err := os.ReadDir(filepath.Join(l.home, "tmp")); err != nil || len(left) > 0 {
		l.t.Errorf("got the temporary files %v, want none: %v", left, err)
	}
	return out
}

// secret returns the cluster's secret, if it exists.
func (l *laptop) secret() string {
	var got struct{ Parameters [1]struct{ Value string } }
	testkit.Must(l.t, json.Unmarshal(l.emulator.send("ssm", "application/x-amz-json-1.1",
		"AmazonSSM.GetParameters", "/",
		`{"Names": ["/underlay/prod/secret"], "WithDecryption": true}`), &got))
	return got.Parameters[0].Value
}

func (l *laptop) firstCluster() {
	out := l.up(attempt{answers: answers{"GetRole": "!NoSuchEntity"}, succeeds: true,
		says: manualPrice(l.t) + `.*\[y/N\]`, changes: makesRole + makesAll})
	l.t.Log(out)
	if gateway := l.emulator.read("prod", "CREATE_COMPLETE").outputs["GatewayUrl"]; !strings.Contains(
		out, gateway+"\n") || strings.Contains(out, "unknown") {
		l.t.Errorf("want the gateway %s, and a result of each check", gateway)
	}
	const zones = "us-east-1b,us-east-1c,us-east-1d"
	if got := l.emulator.read("prod-network", "CREATE_COMPLETE").outputs["Zones"]; got != zones {
		l.t.Errorf("got the zones %s, want %s", got, zones)
	}
	sum := sha256Of(string(testkit.ReadFile(l.t, filepath.Join(l.dir, "underlay_0.6.0_amd64.deb"))))
	url := "s3://" + packages + "/" + sum + "/underlay_0.6.0_amd64.deb"
	l.up(attempt{before: "aws s3 ls " + url, args: "PackageUrl=" + url + " PackageSha256=" + sum,
		succeeds: true, says: "nothing was changed"})

	// The emulator has no Session Manager, and its stacks create no secrets.
	name := at(readTemplate(l.t, "cluster.yaml").Resources["AdminToken"].Properties, "Name", "Fn::Sub")
	l.byHand("aws secretsmanager create-secret --secret-string token --name " +
		strings.Replace(fmt.Sprint(name), "${AWS::StackName}", "prod", 1))
	_, next, _ := strings.Cut(out, "private API:")
	next, _, _ = strings.Cut(strings.Replace(next, "aws ssm start-session", "echo", 1), "&")
	got := l.byHand(next + "\necho $UNDERLAY_TOKEN")
	if !regexp.MustCompile(`--target i-\w+\ntoken$`).MatchString(got) {
		l.t.Errorf("the next commands: got %q, want a machine and the token", got)
	}
}

// manualPrice returns the sum of the manual's fixed costs. The manual must name that sum too.
func manualPrice(t *testing.T) string {
	t.Helper()
	page, sum := source(t, "docs/operate/aws.md"), 0
	for _, row := range regexp.MustCompile(`(?m)^\| \d.* \| (\d+) \|$`).FindAllStringSubmatch(page, -1) {
		cost, err := strconv.Atoi(row[1])
		testkit.Must(t, err)
		sum += cost
	}
	price := fmt.Sprintf("about %d dollars a month", (sum+5)/10*10)
	if !strings.Contains(page, price) {
		t.Errorf("the manual does not say %q", price)
	}
	return price
}

// backupBucket runs the manual's commands, which must use only a bucket of this account.
func (l *laptop) backupBucket() {
	commands := regexp.MustCompile(`(?s)## Backups\n.*?\n\n(    .*?)\n\n`).FindStringSubmatch(
		source(l.t, "docs/operate/aws.md"))[1]
	for _, foreign := range []string{"", "", saved} { // new, existing, taken
		l.locked(func() { l.foreign = foreign })
		out := l.byHand("set +e; CLUSTER=prod ACCOUNT=" + accountID + "; change() { echo $1; }\n" +
			commands + "; true")
		if strings.Contains(out, "BackupTo=s3://"+saved+"/prod") != (foreign == "") {
			l.t.Errorf("with the foreign bucket %q: got\n%s", foreign, out)
		}
	}
}

func (l *laptop) secretByHand() {
	command := regexp.MustCompile(`aws ssm put-parameter.*\n.*`)
	l.byHand(command.FindString(source(l.t, module+"/README.md")))
	if secret := l.secret(); len(secret) != 64 || strings.Contains(l.log(), secret) {
		l.t.Errorf("got the secret %q, want 64 digits that are on no command line", secret)
	}
}

// secondUpload checks that another build of a version keeps the package of existing machines.
func (l *laptop) secondUpload() {
	l.byHand(`first=$(deploy/aws/upload amd64) && export $first
		deploy/aws/upload amd64
		aws s3 cp $PackageUrl first.deb
		echo "$PackageSha256  first.deb" | shasum -a 256 -c`)
}
