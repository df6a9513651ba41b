package ipns

import (
	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/ipfs/boxo/namesys"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
)

// storedUse selects how a name system resolves a name whose record a client has stored. The network
// may have a newer record, but no cached result may be older than the stored one.
type storedUse int

const (
	cacheByRecord storedUse = iota // search the network, and cache the result; see searches
	searchAlways                   // use upstream, which has no cache
	trustRecord                    // do not search
)

// spellings is the number of cached results for one record. Boxo caches each spelling of a name
// separately.
const spellings = 4

// searches has one of kubo's name systems for each stored record that is in use. Boxo cannot remove
// a name from its cache, so a new record gets a new cache. That needs no message between peers.
type searches struct {
	byRecord *lru.Cache[string, namesys.NameSystem]
	create   func() (namesys.NameSystem, error)
}

func newSearches(conf *kuboconfig.Config, node *core.IpfsNode) (searches, error) {
	size := cacheSize(conf)
	byRecord, err := lru.New[string, namesys.NameSystem](max(size, 1))
	each := spellings
	if size < 0 {
		each = 0
	}
	create := func() (namesys.NameSystem, error) { return upstreamNames(conf, node, each) }
	return searches{byRecord, create}, err
}

// of returns the name system for a stored record.
func (s searches) of(record []byte) (namesys.NameSystem, error) {
	if known, ok := s.byRecord.Get(string(record)); ok {
		return known, nil
	}
	system, err := s.create()
	if err == nil {
		s.byRecord.Add(string(record), system)
	}
	return system, err
}
