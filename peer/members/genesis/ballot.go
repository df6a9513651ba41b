package genesis

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Ballot is a peer's vote for the first members, together with the known votes of the others. Its
// methods may be called from any goroutine.
type Ballot struct {
	self  peer.ID
	file  string
	write func(file string, data []byte) error

	mu     sync.Mutex
	own    Set // empty: no vote yet
	others map[peer.ID]Set
}

// voteFile is the format of the file.
type voteFile struct {
	Members []string `json:"members"`
}

// Open reads the peer's vote from a file, which may be absent. write must be atomic and synced:
// after a crash the file has the old content or the new.
func Open(file string, self peer.ID, write func(file string, data []byte) error) (*Ballot, error) {
	b := &Ballot{self: self, file: file, write: write, others: make(map[peer.ID]Set)}
	raw, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return b, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the first members of the cluster: %w", err)
	}
	b.own, err = decode(raw)
	if err != nil {
		return nil, fmt.Errorf("read the first members of the cluster from %s: %w", file, err)
	}
	return b, nil
}

func decode(raw []byte) (Set, error) {
	var in voteFile
	if err := json.Unmarshal(raw, &in); err != nil {
		return nil, err
	}
	return parse(in.Members)
}

func (s Set) encode() ([]byte, error) { return json.Marshal(voteFile{s.texts()}) }

// Vote returns the set that this peer has voted for, or an empty set.
func (b *Ballot) Vote() Set {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.own
}

// Cast votes for a set, unless this peer has voted already. It returns the set it voted for.
func (b *Ballot) Cast(set Set) (Set, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.own) > 0 {
		return b.own, nil
	}
	err := b.cast(set)
	return b.own, err
}

func (b *Ballot) cast(set Set) error {
	raw, err := set.encode()
	if err == nil {
		err = b.write(b.file, raw)
	}
	if err != nil {
		return fmt.Errorf("save the first members of the cluster: %w", err)
	}
	b.own = set
	return nil
}

// Receive records another peer's vote. This peer adopts the set if it has not voted yet. It also
// adopts it if its own set can no longer be founded, because the other peer is in that set and has
// voted for a lower one.
func (b *Ballot) Receive(from peer.ID, theirs Set) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(theirs) == 0 || from == b.self {
		return nil
	}
	b.others[from] = theirs
	lost := b.own.Has(from) && theirs.before(b.own)
	if (len(b.own) == 0 || lost) && theirs.Has(b.self) {
		return b.cast(theirs)
	}
	return nil
}

// Missing lists the members of this peer's set whose vote for it is not known. The cluster may be
// founded when this peer has voted and no member is missing.
func (b *Ballot) Missing() (missing []peer.ID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, id := range b.own {
		if id != b.self && !b.others[id].Equal(b.own) {
			missing = append(missing, id)
		}
	}
	return missing
}
