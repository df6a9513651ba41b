package pinset

import (
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/underlay/underlay/internal/database"
)

// Reply is the machine's response to a proposed entry.
type Reply struct {
	// Index of the entry whose operations took effect. If this entry repeats an earlier one, it is the
	// earlier one's index.
	Index uint64
	// Packed holds the results, see UnpackResults.
	Packed []byte
	// Forgotten means that the outcome of this sequence number is no longer known. The entry may be a
	// duplicate, so it was not applied.
	Forgotten bool
	// Err is the error that stopped the machine. It is unknown whether the entry was applied.
	Err error
}

// Apply implements raft.FSM.
func (m *Machine) Apply(l *raft.Log) any { return m.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch implements raft.BatchingFSM. All entries and the applied index become visible together
// and reach the disk together. It returns a Reply for each new entry that holds operations.
func (m *Machine) ApplyBatch(logs []*raft.Log) []any {
	replies := make([]any, len(logs))
	a := batchApplier{Machine: m, batch: m.db.NewBatch(), slots: make(map[string]*slot),
		index: m.Applied(), totalsDelta: make(groups)}
	defer a.batch.Close()
	for i, l := range logs {
		if !HasOperations(l) || l.Index <= a.index { // raft repeats entries after a restart
			continue
		}
		if m.failure != nil {
			break
		}
		r, err := a.apply(l)
		if err != nil {
			m.fail(fmt.Errorf("apply entry %d: %w", l.Index, err))
		}
		replies[i] = r
	}
	if m.failure == nil {
		if err := a.commit(); err != nil {
			m.fail(fmt.Errorf("apply up to entry %d: %w", a.index, err))
		}
	}
	if m.failure != nil {
		for i := range replies {
			replies[i] = Reply{Err: m.failure}
		}
	}
	return replies
}

// HasOperations reports whether an entry advances Machine.Applied. Leaders of releases before 0.3
// append empty commands to announce a commit.
func HasOperations(l *raft.Log) bool { return l.Type == raft.LogCommand && len(l.Data) > 0 }

// batchApplier is one ApplyBatch in progress. Operations change only slots, the in-memory copies of
// keys; commit writes the changed slots.
type batchApplier struct {
	*Machine
	batch database.Batch
	index uint64           // index of the last entry applied
	term  uint64           // term of the entry at index
	slots map[string]*slot // the keys read or changed so far
	undo  []undo           // the current call's changes, to undo if it fails

	totalsDelta groups // the batch's changes to the Totals

	events []Event
	first  int       // a.events[first:] are the events of the current log entry
	time   time.Time // when the leader appended the current entry
	by     string    // account that made the current call
	source string    // Event.Source of the current call
	detail string    // Event.Detail of the current call
}

func (a *batchApplier) apply(l *raft.Log) (Reply, error) {
	e, err := decodeEntry(l.Data)
	if err != nil {
		return Reply{}, err
	}
	a.index, a.term = l.Index, l.Term
	a.first = len(a.events)
	a.time = l.AppendedAt.UTC()
	switch o, v := a.clients.lookup(e.client, e.seq); v {
	case entryRepeated:
		return Reply{Index: o.index, Packed: o.packed}, nil
	case entryForgotten:
		return Reply{Forgotten: true}, nil
	}
	var codes []byte
	for _, call := range e.calls {
		results, err := a.applyCall(call)
		if err != nil {
			return Reply{}, err
		}
		codes = append(codes, results...)
	}
	o := outcome{index: l.Index, packed: packResults(codes)}
	if err := a.clients.record(a.batch, e.client, e.seq, o); err != nil {
		return Reply{}, fmt.Errorf("record outcome: %w", err)
	}
	return Reply{Index: o.index, Packed: o.packed}, nil
}

// applyCall applies the operations in order; each sees the effects of the earlier ones. If one
// operation of an atomic call fails, all are undone.
func (a *batchApplier) applyCall(call entryCall) ([]byte, error) {
	a.undo = a.undo[:0]
	before := len(a.events)
	a.by = call.attribution(0)
	a.source = call.attribution(1)
	a.detail = call.attribution(2)
	codes := make([]byte, len(call.ops))
	failed := false
	for i := range call.ops {
		op := &call.ops[i]
		code, err := a.applyOp(op)
		if err != nil {
			return nil, fmt.Errorf("operation %d on %s: %w", i, op.describe(), err)
		}
		codes[i] = code
		failed = failed || code != resultOK
	}
	if !call.atomic || !failed {
		for i := before; a.detail != "" && i < len(a.events)-1; i++ {
			a.events[i].Folded = true
		}
		return codes, nil
	}
	for _, u := range slices.Backward(a.undo) {
		u.slot.version = u.before
	}
	a.events = a.events[:before]
	for i, code := range codes {
		if code == resultOK {
			codes[i] = resultNotApplied
		}
	}
	return codes, nil
}

func (a *batchApplier) applyOp(op *Op) (byte, error) {
	switch op.Kind {
	case OpSetMember, OpDelMember:
		return resultOK, a.applyMember(op)
	case OpRequire:
		return a.require(op)
	}
	s, err := a.slot(op.storeKey())
	if err != nil {
		return 0, err
	}
	if op.hasCondition && op.revision != s.revision {
		return resultConflict, nil
	}
	switch {
	case op.Kind == OpSettle:
		return a.settle(op, s)
	case op.Removes():
		return a.remove(op, s)
	case op.recount:
		if code, err := a.recount(op); err != nil || code != resultOK {
			return code, err
		}
	case op.charge != nil:
		if code, err := a.charge(op, s); err != nil || code != resultOK {
			return code, err
		}
	}
	v := version{revision: a.index, touched: true}
	data := op.Value.Data
	if op.Kind == OpPin {
		v.index = allKeys(op.Pin, op.claims)
		v.pin = &op.Pin
		data = op.encoded
	}
	v.value = appendStored(nil, a.index, data)
	err = a.addEvent(op, s.value)
	a.change(s, v)
	return resultOK, err
}

// remove removes the pin or value of the operation, if there is one.
func (a *batchApplier) remove(op *Op, s *slot) (byte, error) {
	if s.value == nil {
		return resultNotFound, nil
	}
	err := a.addEvent(op, s.value)
	a.change(s, version{touched: true})
	if err != nil || op.Kind != OpUnpin {
		return resultOK, err
	}
	return resultOK, a.setCharges(op.Pin.Cid)
}

// addEvent records the event of a pin or unpin operation. The parameter stored is the encoded pin
// before the change.
func (a *batchApplier) addEvent(op *Op, stored []byte) error {
	if !op.ChangesPin() {
		return nil
	}
	shares, err := accountChanges(stored, op, a.by)
	if err != nil {
		return err
	}
	at := Position{a.index, uint64(len(a.events)-a.first) + 1}
	a.events = append(a.events, Event{At: at, Kind: op.Kind, Cid: op.Pin.Cid, Name: op.Pin.Name,
		Time: a.time, By: a.by, Source: a.source, Detail: a.detail, Accounts: shares})
	return nil
}

// attribution returns the data that the call's operation i writes to the reserved key ByKey. It
// returns "" for any other operation.
func (call entryCall) attribution(i int) string {
	if i < len(call.ops) && call.ops[i].Kind == OpSetValue && call.ops[i].Value.Key == ByKey {
		return string(call.ops[i].Value.Data)
	}
	return ""
}

// storeKey returns the store's key of the operation's pin or value.
func (o *Op) storeKey() []byte {
	if o.Kind == OpSetValue || o.Kind == OpDelValue {
		return valueKey(o.Value.Key)
	}
	return pinKey(o.Pin.Cid)
}

func (a *batchApplier) applyMember(op *Op) error {
	var record []byte
	if op.Kind == OpSetMember {
		// An empty record must not be nil, because set would delete the key.
		record = append([]byte{}, op.Member.Record...)
	}
	return a.set(append([]byte{keyMember}, op.Member.ID...), record)
}
