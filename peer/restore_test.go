package peer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/peer/restore"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// plainAccounts have no quotas, and are restored in one commit.
type plainAccounts struct{}

func (plainAccounts) RestoreRules(context.Context, restore.Source) (restore.Rules, error) {
	return restore.Rules{Spaces: []string{space.Access}, Atomic: true,
		Decide: func(context.Context, *restore.Change) error { return nil }}, nil
}

func (plainAccounts) HasQuota(context.Context, string) (bool, error) { return false, nil }
func (plainAccounts) HasAccount(string) bool                         { return true }

// inlinePin returns the n-th pin whose CID contains its content. Thousands of fetches of missing
// content would starve a peer under the race detector.
func inlinePin(n int) clusterapi.Pin {
	pin := pintest.Plain(n)
	pin.Cid = clusterapi.NewCid(testkit.RawBlock(multihash.IDENTITY, fmt.Appendf(nil, "%032d", n)).Cid())
	return pin
}

// fillForRestore commits a credential, a value and a pin for each number in a range.
func (r *runningPeer) fillForRestore(ctx context.Context, from, to, step int) {
	var ops []pinset.Op
	for n := from; n < to; n += step {
		ops = append(ops, pinset.PinOp(inlinePin(n)),
			pinset.SetValueOp(fmt.Sprint("access/token/", n), nil),
			pinset.SetValueOp(fmt.Sprint("album/", n), fmt.Append(nil, from)))
	}
	testkit.Must(r.t, records.Commit(ctx, r.consensus, ops...))
}

// saved returns a backup, and a description of its albums and pins.
func (r *runningPeer) saved(ctx context.Context) (file []byte, summary backup.Summary,
	state string) {
	var out, text bytes.Buffer
	write, err := r.Backup(ctx)
	if err == nil {
		err = write(&out)
	}
	if err == nil {
		summary, err = backup.Read(bytes.NewReader(out.Bytes()), backup.Visitor{
			Value: func(v backup.Value) error {
				if name := space.Of(v.Key).Name; name == "album" || name == space.Access {
					fmt.Fprintln(&text, v.Key, v.Data)
				}
				return nil
			},
			Pin: func(p backup.Pin) error { fmt.Fprintln(&text, p.Cid); return nil }})
	}
	testkit.Must(r.t, err)
	return out.Bytes(), summary, text.String()
}

// An interrupted restore is repeated as it was, and ends with the state of the backup. A dry run
// and a refusal change nothing.
func TestInterruptedRestore(t *testing.T) {
	t.Parallel()
	const n = 1050 // several batches
	ctx := authz.AsOperator(t.Context())
	lost, p := startPeer(t, testOptions(t.TempDir(), "127.0.0.1:0")),
		startPeer(t, testOptions(t.TempDir(), "127.0.0.1:0"))
	lost.awaitReady()
	lost.fillForRestore(ctx, 0, 2*n, 2)
	file, summary, want := lost.saved(ctx)
	p.awaitReady()
	errCut, checks := errors.New("cut off"), 0
	run := func(r RestoreRequest, length int) (removed int, err error) {
		r.Summary, r.Accounts = summary, plainAccounts{}
		r.OnChecked = func(context.Context) error { checks++; return nil }
		if r.Open = func() io.Reader { return bytes.NewReader(file) }; length < len(file) {
			end := bytes.LastIndexByte(file[:length], '\n') + 1
			r.Open = func() io.Reader {
				return io.MultiReader(bytes.NewReader(file[:end]), iotest.ErrReader(errCut))
			}
		}
		done, err := p.Restore(ctx, r)
		return done.Removed, err
	}
	for _, force := range []bool{false, true} {
		for _, percent := range []int{6, 14, 95} {
			if _, err := run(RestoreRequest{Force: force}, len(file)*percent/100); !errors.Is(err, errCut) {
				t.Fatalf("force %t, cut at %d %%: %v", force, percent, err)
			}
			if tokens, err := p.consensus.Values(ctx, "access/token/"); !force && len(tokens)%n != 0 {
				t.Errorf("cut at %d %%: %d of %d credentials, %v", percent, len(tokens), n, err)
			}
		}
		_, err := run(RestoreRequest{Force: force}, len(file))
		if _, _, got := p.saved(ctx); err != nil || got != want {
			t.Fatalf("force %t: %v; the state has %d bytes, want %d", force, err, len(got), len(want))
		}
		p.fillForRestore(ctx, 1, 3*n, 3)
		_, _, before := p.saved(ctx)
		checks = 0
		if _, err := run(RestoreRequest{}, len(file)); httperr.Status(err) != http.StatusConflict {
			t.Errorf("a further restore without force: %v, want the status 409", err)
		}
		removed, err := run(RestoreRequest{Force: true, DryRun: true}, len(file))
		if _, _, got := p.saved(ctx); err != nil || got != before || checks > 0 || removed != 2*n/3 {
			t.Errorf("a dry run: %v, %d removed, %d checks, changed %t", err, removed, checks, got != before)
		}
	}
}

// The plan names a key that differs from the backup, but not one that is only sealed anew.
func TestPlanComparesKeysUnsealed(t *testing.T) {
	const place = space.Key + "/site"
	ctx := authz.AsOperator(t.Context())
	p := startPeer(t, testOptions(t.TempDir(), "127.0.0.1:0"))
	p.awaitReady()
	set := func(content string) {
		op := pinset.SetValueOp(place, p.secrets.Seal(place, []byte(content)))
		testkit.Must(t, records.Commit(ctx, p.consensus, op))
	}
	set("saved")
	file, summary, _ := p.saved(ctx)
	for content, want := range map[string]int{"saved": 0, "changed": 1} {
		set(content)
		done, err := p.Restore(ctx, RestoreRequest{Summary: summary, Accounts: plainAccounts{},
			Force: true, DryRun: true, Open: func() io.Reader { return bytes.NewReader(file) }})
		if err != nil || len(done.Plan.Reverts) != want {
			t.Errorf("the %s key: the plan is %+v, %v", content, done.Plan, err)
		}
	}
}

// A peer that is public only by default does not publish the content of a private cluster.
func TestPrivateBackupStaysPrivate(t *testing.T) {
	ctx := authz.AsOperator(t.Context())
	p := startPeer(t, testOptions(t.TempDir(), "127.0.0.1:0"))
	p.awaitReady()
	file, summary, _ := p.saved(ctx)
	o := testOptions(t.TempDir(), "127.0.0.1:0")
	o.PublicByDefault = true
	public := startPeer(t, o)
	public.awaitReady()
	r := RestoreRequest{Summary: summary, Accounts: plainAccounts{}, PinsOnly: true,
		Open: func() io.Reader { return bytes.NewReader(file) }}
	if _, err := public.Restore(ctx, r); !strings.Contains(fmt.Sprint(err), "public_network") {
		t.Errorf("restore a private cluster's backup: %v, want a refusal that names the setting", err)
	}
	r.Summary.Private = false
	if _, err := public.Restore(ctx, r); err != nil {
		t.Errorf("restore a public cluster's backup: %v", err)
	}
}

// The repeat of an interrupted restore keeps the pins and the revocations since the interruption.
func TestRepeatedRestoreKeepsChanges(t *testing.T) {
	const n, revoked = 600, "access/token/0"
	ctx := authz.AsOperator(t.Context())
	lost, p := startPeer(t, testOptions(t.TempDir(), "127.0.0.1:0")),
		startPeer(t, testOptions(t.TempDir(), "127.0.0.1:0"))
	lost.awaitReady()
	lost.fillForRestore(ctx, 0, n, 1)
	file, summary, _ := lost.saved(ctx)
	p.awaitReady()
	cut := file[:bytes.LastIndexByte(file[:len(file)*99/100], '\n')+1]
	r := RestoreRequest{Summary: summary, Accounts: plainAccounts{}}
	r.Open = func() io.Reader {
		return io.MultiReader(bytes.NewReader(cut), readerFunc(func([]byte) (int, error) {
			eventually(t, "the credentials are restored", func() bool {
				_, err := p.consensus.Value(ctx, revoked)
				return err == nil
			})
			return 0, errors.New("cut off")
		}))
	}
	if _, err := p.Restore(ctx, r); err == nil {
		t.Fatal("the restore was not interrupted")
	}
	pin := inlinePin(1)
	eventually(t, "bob's claim is committed", func() bool { // the peer may change the pin too
		entry, err := p.consensus.Local().Entry(ctx, pin.Cid)
		if err == nil {
			err = records.Commit(ctx, p.consensus, pinset.DelValueOp(revoked),
				entry.With(pinset.Claim{Owner: "bob", Pin: pin}).Op())
		}
		if err != nil && !errors.Is(err, pinset.ErrConflict) {
			t.Fatal(err)
		}
		return err == nil
	})
	r.Open = func() io.Reader { return bytes.NewReader(file) }
	for _, r.Resumed = range []bool{false, true} { // a job may repeat a restore that has ended
		if _, err := p.Restore(ctx, r); err != nil {
			t.Fatal(err)
		}
		entry, err := p.consensus.Local().Entry(ctx, pin.Cid)
		if err != nil || !entry.PinOf("bob").Defined() || !entry.PinOf("").Defined() {
			t.Errorf("the claims are %v, %v, want the saved one and that of bob", entry.Claims, err)
		}
		if tokens, err := p.consensus.Values(ctx, "access/token/"); len(tokens) != n-1 {
			t.Errorf("got %d credentials, %v, want %d", len(tokens), err, n-1)
		}
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(b []byte) (int, error) { return f(b) }
