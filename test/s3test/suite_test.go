package s3test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/versity/versitygw/tests/integration"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/testkit"
)

const rootKey, rootSecret = "suite", "secret-of-the-suite"

// TestMain makes this program the command versitygw when it has that name. The suite prints its
// results, and runs that command to manage accounts.
func TestMain(m *testing.M) {
	switch {
	case filepath.Base(os.Args[0]) != "versitygw":
		m.Run()
	case os.Args[1] == "test":
		runSuite(os.Args[2], os.Args[3])
	default:
		if err := manage(os.Getenv("API"), os.Args[8:]...); err != nil { // after the credentials
			fmt.Println(err)
			os.Exit(1)
		}
	}
}

// manage does with the REST API what a command of `versitygw admin` does.
func manage(url string, args ...string) error {
	restClient, err := client.New(client.Options{URL: url})
	if err != nil {
		return err
	}
	defer restClient.Close()
	flag := func(name string) string { return args[slices.Index(args, name)+1] }
	switch args[0] {
	case "create-user":
		key := api.S3KeyRequest{ID: flag("-a"), Secret: flag("-s")}
		key.Scopes = map[string][]string{"user": {"pin"}, "admin": {"admin"}}[flag("-r")]
		_, err = restClient.CreateS3Key(context.Background(), key)
	case "change-bucket-owner":
		_, err = restClient.GiveBucket(context.Background(), flag("-b"), flag("-o"))
	case "list-buckets":
		_, err = restClient.Buckets(context.Background())
	default:
		err = fmt.Errorf("%s has no counterpart", args[0])
	}
	return err
}

func runSuite(url, selection string) {
	conf := integration.NewS3Conf(integration.WithAccess(rootKey), integration.WithSecret(rootSecret),
		integration.WithRegion(region), integration.WithEndpoint(url),
		integration.WithVersioningEnabled())
	state := integration.NewTestState(context.Background(), conf, false)
	defer state.Wait()
	if selection == "all" {
		integration.TestFullFlow(state)
		return
	}
	all, selected := integration.GetIntTests(), regexp.MustCompile(selection)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if selected.MatchString(name) {
			state.Run(all[name])
		}
	}
}

// sample selects tests of each area that send little content.
const sample = `^(Authentication_(sig|incorrect)|SignedStreaming|UnsignedStreaming.*success|` +
	`ListObjectVersions_(with|containing)|ListObjectsV2_(trunc|both)|ListMultipartUploads_max|` +
	`PreflightOPTIONS_access|PostObject_success_with|AccessControl_(default|bucket_o|.*n_ip_)|` +
	`Versioning_(DeleteObjects|PutGet|CopyObject_from|WORM_obj.*hold))`

// TestSuite runs the client suite of versitygw. S3_SUITE is "all", or a pattern for its tests.
func TestSuite(t *testing.T) {
	for _, kind := range []string{api.OnIPFS, api.Private} {
		t.Run(kind, func(t *testing.T) { passSuite(t, kind) })
	}
}

func passSuite(t *testing.T, kind string) {
	c, dir := start(t, fmt.Sprintf("s3: {region: %s, buckets: %s}", region, kind)), t.TempDir()
	testkit.Must(t,
		manage(c.Peers[0].API, "create-user", "-a", rootKey, "-s", rootSecret, "-r", "admin"))
	testkit.Must(t, os.Symlink(must(os.Executable())(t), filepath.Join(dir, "versitygw")))
	t.Chdir(dir)
	out := must(run(t, []string{"API=" + c.Peers[0].API}, "./versitygw", "test", c.balance(t, true),
		cmp.Or(os.Getenv("S3_SUITE"), sample)))(t)
	out = regexp.MustCompile("\x1b[^m]*m").ReplaceAllString(out, "")
	known := differences(kind)
	passed, tests := 0, strings.Split(out, "RUN ")[1:]
	for _, report := range tests {
		name, passes := strings.Fields(report)[0], strings.Contains(report, "\nPASS ")
		if passes {
			passed++
		}
		if passes == known[name] && !varies(name) {
			t.Errorf("listed as a difference: %t, but got %.700s", known[name], report)
		}
	}
	if t.Logf("%d of %d tests pass", passed, len(tests)); passed == 0 {
		t.Fatal(out)
	}
}
