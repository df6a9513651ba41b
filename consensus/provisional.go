package consensus

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
)

// The state machine removes a whole pin if its size turns out to exceed a quota. It therefore
// leaves a charge unsettled only while the pin has one claim. With more claims it settles unknown
// sizes at 0 bytes. A value marks each such charge as provisional, until a peer has measured the
// pin and corrected the charge.

const (
	// provisionalKeys is the key prefix of the values that mark provisional charges. Each value is the
	// text "CID ACCOUNT", and its key ends with a hash of that text.
	provisionalKeys = space.Quota + "/provisional/"
	// RefusedKeys is the key prefix of empty marker values. Each one records that a resource, such as
	// a pinning request, has lost its claim by exceeding a quota. The key ends with the claim's Owner.
	RefusedKeys = pinset.RefusedKeys
)

// ProvisionalCharge is a charge that may be missing the size of its pin.
type ProvisionalCharge struct {
	Cid     clusterapi.Cid
	Account string
	marker  pinset.Value
}

// ClearOp returns the operation that removes the charge's provisional mark. The operation fails if
// the mark was set again since ProvisionalCharges read it.
func (p ProvisionalCharge) ClearOp() pinset.Op {
	return pinset.DelValueOp(p.marker.Key).IfRevision(p.marker.Revision)
}

// ProvisionalCharges returns up to limit provisional charges from this peer's applied state. To get
// the next page, pass the last charge of the previous page as after; the zero value starts at the
// beginning.
func (q *Quotas) ProvisionalCharges(ctx context.Context, after ProvisionalCharge,
	limit int) ([]ProvisionalCharge, error) {
	from := max(provisionalKeys, after.marker.Key+"\x00")
	notes, err := q.machine.ValuesBetween(ctx, from, provisionalKeys+"\x7f", limit)
	if err != nil {
		return nil, err
	}
	all := make([]ProvisionalCharge, len(notes))
	for i, note := range notes {
		text, account, _ := strings.Cut(string(note.Data), " ")
		pinned, err := clusterapi.DecodeCid(text)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", note.Key, err)
		}
		all[i] = ProvisionalCharge{Cid: pinned, Account: account, marker: note}
	}
	return all, nil
}

// markProvisionalOp returns the operation that marks an account's charge for a pin as provisional.
func markProvisionalOp(c clusterapi.Cid, account string) pinset.Op {
	data := []byte(c.String() + " " + account)
	return pinset.SetValueOp(fmt.Sprintf("%s%x", provisionalKeys, sha256.Sum256(data)), data)
}

func (q *Quotas) isProvisional(ctx context.Context, pinned clusterapi.Cid,
	account string) (bool, error) {
	_, err := q.machine.Value(ctx, markProvisionalOp(pinned, account).Value.Key)
	if errors.Is(err, state.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// HasProvisional reports whether an account with a claim on a pin has a provisional charge for it.
func (q *Quotas) HasProvisional(ctx context.Context, e pinset.Entry) (bool, error) {
	for _, claim := range e.Claims {
		if marked, err := q.isProvisional(ctx, e.Cid, claim.Account); marked || err != nil {
			return marked, err
		}
	}
	return false, nil
}

// provisionalOps returns the operations that mark the unsettled charges of a pin as provisional,
// for accounts with a limit on bytes.
func (q *Quotas) provisionalOps(pinned clusterapi.Cid,
	counted []pinset.StoredCharge) ([]pinset.Op, error) {
	var ops []pinset.Op
	for _, charge := range counted {
		if charge.Settled {
			continue
		}
		usage, err := q.machine.Account(charge.Account)
		if err != nil {
			return nil, err
		}
		if usage.MaxBytes > 0 {
			ops = append(ops, markProvisionalOp(pinned, charge.Account))
		}
	}
	return ops, nil
}
