package pins

import (
	"cmp"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit"
)

// The receiver pays for the whole DAG only with a recursive claim, whatever other accounts pay.
func TestHandOverChargesByMode(t *testing.T) {
	const direct, recursive = clusterapi.PinModeDirect, clusterapi.PinModeRecursive
	type claims map[string]clusterapi.PinMode
	r, ctx := start(t), authz.AsOperator(t.Context())
	for name, c := range map[string]struct {
		claims    claims
		uncharged string
		want      clusterapi.PinMode
	}{
		"recursive onto direct":   {claims{"giver": recursive, "heir": direct}, "", recursive},
		"direct onto recursive":   {claims{"giver": direct, "heir": recursive}, "", recursive},
		"direct beside recursive": {claims{"giver": direct, "other": recursive}, "", direct},
		"uncharged direct":        {claims{"giver": direct, "other": recursive}, "giver", direct},
		"uncharged recursive":     {claims{"giver": recursive, "other": direct}, "giver", recursive},
	} {
		root, _ := r.addTree(name)
		whole, err := root.Size()
		testkit.Must(t, err)
		sizes := map[clusterapi.PinMode]uint64{direct: uint64(len(root.RawData())), recursive: whole}
		entry := pinset.Entry{Cid: clusterapi.NewCid(root.Cid())}
		var charges []pinset.StoredCharge
		for role, mode := range c.claims {
			pin := clusterapi.PinWithOpts(entry.Cid,
				clusterapi.PinOptions{Mode: mode, ReplicationFactorMin: -1, ReplicationFactorMax: -1})
			entry = entry.With(pinset.Claim{Owner: name + role, Account: name + role, Pin: pin})
			if role != c.uncharged {
				charges = append(charges, pinset.StoredCharge{Account: name + role, Bytes: sizes[mode]})
			}
		}
		testkit.Must(t, records.Commit(ctx, r.o.Consensus, entry.OpsWithCharges(charges)...))
		heir := authz.Owner{Name: name + "heir", MaxBytes: 1}
		moved, err := r.Accounts.HandOver(ctx, name+"giver", heir)
		testkit.Must(t, err)
		used, err := r.o.Consensus.Usage(ctx, heir.Name)
		if err != nil || moved != 1 || used.Pins != 1 || used.Bytes != sizes[c.want] {
			t.Errorf("%s: moved %d, usage %+v, %v; want one pin of %d bytes", name, moved, used, err,
				sizes[c.want])
		}
	}
}

// A provisional charge may cover only the root, so the receiver must not inherit its size.
func TestHandOverMeasuresProvisionalCharges(t *testing.T) {
	r, ctx := start(t), authz.AsOperator(t.Context())
	for _, payer := range []string{"giver", "other"} {
		root, _ := r.addTree(payer)
		whole, err := root.Size()
		testkit.Must(t, err)
		entry := pinset.Entry{Cid: clusterapi.NewCid(root.Cid())}
		claim := func(owner, role string, mode clusterapi.PinMode) {
			entry = entry.With(pinset.Claim{Owner: payer + owner, Account: payer + role,
				Pin: clusterapi.PinWithOpts(entry.Cid,
					clusterapi.PinOptions{Mode: mode, ReplicationFactorMin: -1, ReplicationFactorMax: -1})})
		}
		claim(payer, payer, clusterapi.PinModeDirect)
		paid := pinset.StoredCharge{Account: payer + payer, Bytes: uint64(len(root.RawData()))}
		testkit.Must(t, records.Commit(ctx, r.o.Consensus,
			entry.OpsWithCharges([]pinset.StoredCharge{paid})...))

		entry, err = r.o.Consensus.Local().Entry(ctx, entry.Cid)
		testkit.Must(t, err)
		claim("giver", "giver", clusterapi.PinModeRecursive)
		claim(payer, payer, clusterapi.PinModeRecursive)
		claim("third", "third", clusterapi.PinModeDirect)
		options := consensus.CommitOptions{Payer: &authz.Owner{Name: paid.Account, MaxBytes: whole}}
		done, err := r.o.Consensus.Commit(ctx, options, entry.Op().WithKnownSize(whole))
		testkit.Must(t, cmp.Or(err, done.Err()))

		heir := authz.Owner{Name: payer + "heir", MaxBytes: 1}
		_, err = r.Accounts.HandOver(ctx, payer+"giver", heir)
		testkit.Must(t, err)
		if used, err := r.o.Consensus.Usage(ctx, heir.Name); err != nil || used.Bytes != whole {
			t.Errorf("provisional charge of the %s: usage %+v, %v; want %d bytes", payer, used, err, whole)
		}
	}
}
