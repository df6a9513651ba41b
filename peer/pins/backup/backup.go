// Package backup is the file format of a saved cluster state: one JSON object per line.
//
// The first line identifies the file. Then come the values that the peers share, such as keys and
// settings, ordered by key. Then come the pins in the form of the REST API, with the claims of
// their owners, ordered by the bytes of their CIDs. The last line has the counts of both and a
// checksum of everything before it, so that a truncated or damaged file is detected. Secrets among
// the values are sealed, and need the cluster's secret. So do the values about private objects,
// which are sealed together with their keys.
//
// Read also accepts the output of `ipfs-cluster-service state export`, which has only pins in any
// order, and the first version of this format, which had no values. Both may be in UTF-16 with
// Windows line endings, because a redirect in PowerShell writes them that way. Any of them may be
// compressed with zstd or gzip.
package backup

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"maps"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/internal/textfile"
)

// version is the version that Write produces. Read also accepts earlier ones.
const version = 2

var (
	// ErrDamaged reports a file that is truncated, was changed, or is not a backup.
	ErrDamaged = errors.New("the backup is damaged or incomplete")
	// ErrVersion reports a file of a newer format.
	ErrVersion = errors.New("the backup was made by a newer version of this program")
	// ErrIncomplete reports a line of a stock export that is not a complete pin, for example only a
	// pin's status.
	ErrIncomplete = errors.New("not a complete pin")
)

// magic begins every backup.
const magic = `{"underlay_backup":`

// HasHeader reports whether r begins like a backup of any version. The rest may be damaged.
func HasHeader(r io.Reader) bool {
	const enough = 64                                         // also for UTF-16
	start, _ := io.ReadAll(io.LimitReader(unpack(r), enough)) // unreadable data is not a backup
	return bytes.HasPrefix(textfile.ToUTF8(start), []byte(magic))
}

// header is the first line.
type header struct {
	Version int       `json:"underlay_backup"`
	Taken   time.Time `json:"taken"`
	Seal    []byte    `json:"seal,omitempty"`
	// Used is Source.Used. Releases before 0.6 neither write nor read it.
	Used map[string]uint64 `json:"used,omitempty"`
	// Private is Source.Private. Releases before 0.9 neither write nor read it.
	Private bool `json:"private,omitempty"`
}

// Value is a value that the peers share under a key.
type Value struct {
	Key  string `json:"value"`
	Data []byte `json:"data"`
	// Sealed replaces both fields if the key is confidential too.
	Sealed []byte `json:"sealed,omitempty"`
	// Batch replaces them for several confidential values.
	Batch []byte `json:"batch,omitempty"`
	// With is the key that decrypts Sealed and Batch, and is itself sealed. Only the first such value
	// of a file has it.
	With []byte `json:"with,omitempty"`
}

// sealedValue is the line of a Value with Sealed or Batch. Releases before 0.4 refuse a file with
// the first, and releases before 0.7 a file with the second.
type sealedValue struct {
	Sealed []byte `json:"sealed,omitempty"`
	Batch  []byte `json:"batch,omitempty"`
	With   []byte `json:"with,omitempty"`
}

// footer is the last line.
type footer struct {
	Pins   *int   `json:"pins"`
	Values int    `json:"values"`
	SHA256 string `json:"sha256"`
}

// Summary describes the content of a file.
type Summary struct {
	Values int // a batch counts as one
	// Placement is the number of values that only say where pins are kept. Every cluster has some,
	// and none is sealed.
	Placement int
	Seal      []byte // shows whether a cluster's secret can decrypt the values
	Pins      int
	Stock     bool      // written by stock IPFS Cluster, so it may be incomplete
	Sorted    bool      // by the bytes of the CIDs
	Taken     time.Time // zero for a stock export
	Holders   Holders   // empty for a stock export, which has no sizes
	// Members are those of the cluster that wrote the file, if its header lists them.
	Members []peer.ID
	Private bool // see Source
}

// Source is the content of a new backup. Values and Pins call their argument for each item, in
// order.
type Source struct {
	Taken  time.Time
	Seal   []byte
	Used   map[string]uint64 // the measured use of each member in bytes, by its ID
	Values func(func(Value) error) error
	Pins   func(func(Pin) error) error

	Private bool // the writing peer stays out of the public IPFS network
}

// Write writes a backup.
func Write(w io.Writer, s Source) error {
	out := bufio.NewWriterSize(w, 64<<10)
	sum := sha256.New()
	lines := json.NewEncoder(io.MultiWriter(out, sum))
	end := footer{Pins: new(0)}
	err := lines.Encode(header{Version: version, Taken: s.Taken.UTC(), Seal: s.Seal, Used: s.Used,
		Private: s.Private})
	if err == nil {
		err = s.Values(func(v Value) error {
			end.Values++
			if v.Sealed != nil || v.Batch != nil {
				return lines.Encode(sealedValue{v.Sealed, v.Batch, v.With})
			}
			return lines.Encode(v)
		})
	}
	if err == nil {
		convert := newConverter()
		err = s.Pins(func(p Pin) error {
			*end.Pins++
			return lines.Encode(convert.lineOf(p))
		})
	}
	if err == nil {
		end.SHA256 = hex.EncodeToString(sum.Sum(nil))
		err = cmp.Or(lines.Encode(end), out.Flush())
	}
	if err != nil {
		return fmt.Errorf("write backup: %w", err)
	}
	return nil
}

// Visitor receives the content of a file in file order. Items whose function is nil are skipped.
type Visitor struct {
	Value func(Value) error
	Pin   func(Pin) error
	// Verified says that an earlier Read has accepted the file. Skipped items are then not decoded,
	// and the Summary only counts them.
	Verified bool
}

// Read passes the content of a backup or a stock export to v. The content is valid only if Read
// returns without an error, because v also receives the valid part of a damaged file.
func Read(r io.Reader, v Visitor) (Summary, error) {
	in := reader{sum: sha256.New(), visitor: v, summary: Summary{Sorted: true, Holders: Holders{}},
		convert: newConverter()}
	lines := textfile.Lines(unpack(r))
	for lines.Scan() {
		in.number++
		if err := in.take(lines.Bytes()); err != nil {
			return in.summary, fmt.Errorf("line %d: %w", in.number, err)
		}
	}
	err := lines.Err()
	if _, ok := errors.AsType[*textfile.LineError](err); ok {
		err = fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if err == nil && !in.summary.Stock && !in.ended {
		err = fmt.Errorf("%w: it ends after line %d", ErrDamaged, in.number)
	}
	return in.summary, err
}

// reader is one Read in progress.
type reader struct {
	number  int // number of the current line, from 1
	sum     hash.Hash
	visitor Visitor
	convert converter
	last    string // bytes of the last pin's CID
	ended   bool   // the footer has been read
	used    map[string]uint64
	summary Summary
}

func (r *reader) take(line []byte) error {
	switch {
	case r.ended:
		return fmt.Errorf("%w: lines after the end", ErrDamaged)
	case r.number == 1 && bytes.HasPrefix(line, []byte(magic)):
		return r.header(line)
	case r.number == 1:
		r.summary.Stock = true
	}
	if !r.summary.Stock && bytes.HasPrefix(line, []byte(`{"pins":`)) {
		var end footer
		if json.Unmarshal(line, &end) == nil && end.Pins != nil {
			return r.finish(end)
		}
	}
	if r.summary.Stock && len(bytes.TrimSpace(line)) == 0 {
		return nil
	}
	r.add(line)
	isValue := bytes.HasPrefix(line, []byte(`{"value":`)) ||
		bytes.HasPrefix(line, []byte(`{"sealed":`)) || bytes.HasPrefix(line, []byte(`{"batch":`))
	if !r.summary.Stock && isValue {
		return r.value(line)
	}
	return r.pin(line)
}

func (r *reader) header(line []byte) error {
	var h header
	if err := json.Unmarshal(line, &h); err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if h.Version < 1 || h.Version > version {
		return fmt.Errorf("%w: format %d", ErrVersion, h.Version)
	}
	r.summary.Taken = h.Taken
	r.summary.Seal = h.Seal
	r.summary.Private = h.Private
	r.used = h.Used
	for _, text := range slices.Sorted(maps.Keys(h.Used)) {
		if id, err := peer.Decode(text); err == nil {
			r.summary.Members = append(r.summary.Members, id)
		}
	}
	r.add(line)
	return nil
}

// add adds a line to the checksum, with the line ending that Write uses.
func (r *reader) add(line []byte) {
	r.sum.Write(line)
	r.sum.Write([]byte{'\n'})
}

func (r *reader) finish(end footer) error {
	r.ended = true
	if *end.Pins != r.summary.Pins {
		return fmt.Errorf("%w: the end counts %d pins, read %d", ErrDamaged, *end.Pins, r.summary.Pins)
	}
	if end.Values != r.summary.Values {
		return fmt.Errorf("%w: the end counts %d values, read %d", ErrDamaged, end.Values,
			r.summary.Values)
	}
	if end.SHA256 != hex.EncodeToString(r.sum.Sum(nil)) {
		return fmt.Errorf("%w: the checksum does not match", ErrDamaged)
	}
	for id, h := range r.summary.Holders {
		h.Used = r.used[id.String()]
	}
	return nil
}

func (r *reader) value(line []byte) error {
	if r.visitor.Verified && r.visitor.Value == nil {
		r.summary.Values++
		return nil
	}
	var v Value
	if err := json.Unmarshal(line, &v); err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	r.summary.Values++
	if IsPlacement(v.Key) {
		r.summary.Placement++
	}
	if r.visitor.Value == nil {
		return nil
	}
	return r.visitor.Value(v)
}

func (r *reader) pin(line []byte) error {
	if r.visitor.Verified && r.visitor.Pin == nil {
		r.summary.Pins++
		return nil
	}
	p, err := r.decodePin(line)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if !p.Defined() {
		return fmt.Errorf("%w: not a pin", ErrDamaged)
	}
	if r.summary.Stock {
		if err := checkComplete(p.Pin); err != nil {
			return err
		}
	} else {
		r.summary.Holders.Add(p)
	}
	key := p.Cid.KeyString()
	r.summary.Sorted = r.summary.Sorted && key > r.last
	r.last = key
	r.summary.Pins++
	if r.visitor.Pin == nil {
		return nil
	}
	return r.visitor.Pin(p)
}

func (r *reader) decodePin(line []byte) (p Pin, err error) {
	if r.summary.Stock { // its own types know all forms that IPFS Cluster writes
		if err := parse.CheckPinLine(line); err != nil {
			return p, err
		}
		err = json.Unmarshal(line, &p)
		return p, err
	}
	var plain pinLine
	if err := json.Unmarshal(line, &plain); err != nil {
		return p, err
	}
	return r.convert.pinOf(&plain)
}

// checkComplete refuses a pin that is missing a required field.
func checkComplete(p clusterapi.Pin) error {
	low, high := p.ReplicationFactorMin, p.ReplicationFactorMax
	switch p.Type {
	case clusterapi.DataType:
		if p.MaxDepth != p.Mode.ToPinDepth() {
			return fmt.Errorf("%w: max_depth is missing or does not fit the mode %s", ErrIncomplete, p.Mode)
		}
	case clusterapi.MetaType:
		if p.Reference == nil || !p.Reference.Defined() {
			return fmt.Errorf("%w: reference is missing", ErrIncomplete)
		}
	case clusterapi.ClusterDAGType, clusterapi.ShardType:
	default:
		return fmt.Errorf("%w: type is missing or unknown", ErrIncomplete)
	}
	if everywhere := low == -1 && high == -1; !everywhere && (low < 1 || high < low) {
		return fmt.Errorf("%w: replication_factor_min and replication_factor_max are missing or "+
			"impossible", ErrIncomplete)
	}
	return nil
}

// IsPlacement reports whether a value only says where pins are kept.
func IsPlacement(key string) bool {
	name := space.Of(key).Name
	return name == space.Policy || name == space.Member
}
