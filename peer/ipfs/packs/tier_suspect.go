package packs

import (
	"context"
	"errors"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/internal/disk"
)

// Damage seldom comes alone. Once some is known, no write relies on a cold block that it has not
// read, and no file goes before its whole object was read.

// suspectName is an empty file in the directory of the store. It exists unless the store is sound.
const suspectName = "suspect"

// storeState says whether the objects of a store may have unknown damage.
//
//	from      to        when
//	any       suspect   an object has wrong bytes, is missing, or has returned
//	suspect   verified  a check has read all objects
//	verified  sound     no damaged block and no absent pack is left
type storeState uint8

const (
	// storeSound: writes rely on an object that exists.
	storeSound storeState = iota
	// storeSuspect: writes read the blocks that they rely on.
	storeSuspect
	// storeVerified is storeSuspect while the known damage awaits its repair. A restart makes the
	// store suspect again.
	storeVerified
)

// suspicion is the state of a store.
type suspicion struct {
	// state is a storeState. It is changed only by becomeStore, and is read without mu.
	state atomic.Uint32

	mu sync.Mutex // guards the fields below and the file; it is taken before packTable.mu
	// saved says that the file exists.
	saved bool
	// unread has the objects that no check has read since their damage was found.
	unread map[*object]bool
}

func (s *suspicion) current() storeState { return storeState(s.state.Load()) }

// becomeStore changes the state, and its file. The caller holds suspicion.mu. If the file cannot be
// changed, the next call tries again.
func (c *Tier) becomeStore(to storeState) {
	s, path := &c.suspicion, filepath.Join(c.store.Dir(), suspectName)
	s.state.Store(uint32(to))
	if to != storeSuspect {
		s.unread = nil
	}
	if s.saved == (to != storeSound) {
		return
	}
	err := c.volume.Write(func() error {
		if to != storeSound {
			return disk.WritePrivate(path, nil)
		}
		// The damaged objects that were given up must stay so after a crash.
		if err := disk.SyncDir(c.store.Dir()); err != nil {
			return err
		}
		return os.Remove(path)
	})
	if err != nil && (to != storeSound || !errors.Is(err, fs.ErrNotExist)) {
		c.logger.Warn("cannot record the state of the cold store; retrying", "error", err)
		return
	}
	s.saved = to != storeSound
}

// loadSuspicion finds the state at a start. The index counts too, because an earlier release
// records damage only there. c may be nil.
func (c *Tier) loadSuspicion() error {
	if c == nil {
		return nil
	}
	lost, err := c.hasLostBlocks()
	if err != nil {
		return err
	}
	c.suspicion.mu.Lock()
	defer c.suspicion.mu.Unlock()
	_, err = os.Stat(filepath.Join(c.store.Dir(), suspectName))
	c.suspicion.saved = err == nil
	if lost || !errors.Is(err, fs.ErrNotExist) {
		c.becomeStore(storeSuspect)
	}
	return nil
}

// hasLostBlocks reports whether some blocks of uploaded packs are damaged or absent.
func (c *Tier) hasLostBlocks() (bool, error) {
	damaged, _, err := c.local.damagedCopies(nil, math.MaxInt)
	return len(damaged) > 0 || c.sum().absent > 0, err
}

// Suspect reports whether the store is not sound. c may be nil.
func (c *Tier) Suspect() bool { return c != nil && c.suspicion.current() != storeSound }

// mayHaveDamage is Suspect, but also true if only an earlier release or another disk would know.
// That is reason enough to read the blocks of a write, but not to read back each new object.
func (c *Tier) mayHaveDamage() bool { return c.Suspect() || c != nil && !c.store.Watched() }

// noteDamage makes the store suspect because of an object.
func (c *Tier) noteDamage(o *object) {
	s := &c.suspicion
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unread == nil {
		s.unread = make(map[*object]bool)
	}
	s.unread[o] = true
	c.becomeStore(storeSuspect)
}

// noteRead records that a check has read all needed blocks of an object.
func (c *Tier) noteRead(o *object) {
	c.suspicion.mu.Lock()
	defer c.suspicion.mu.Unlock()
	delete(c.suspicion.unread, o)
}

// noteAllRead records the end of a check of all objects. Damage that others have found behind the
// check keeps the store suspect.
func (c *Tier) noteAllRead() {
	s := &c.suspicion
	s.mu.Lock()
	defer s.mu.Unlock()
	unread := c.packs.matching(func(e tierEntry) bool {
		return e.hasLiveObject() && s.unread[e.object]
	})
	if s.current() == storeSuspect && len(unread) == 0 {
		c.becomeStore(storeVerified)
	}
}

// settle makes a verified store sound once its damage is repaired. It also repeats a failed change
// of the file.
func (c *Tier) settle() (err error) {
	s := &c.suspicion
	repaired := false
	if s.current() == storeVerified {
		lost := false
		lost, err = c.hasLostBlocks()
		repaired = !lost && err == nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	state := s.current()
	if repaired && state == storeVerified {
		state = storeSound
	}
	c.becomeStore(state)
	return err
}

// mayRelyOn reports whether a put may rely on the cold copy of a block. Otherwise the put stores
// the block again.
func (c *Tier) mayRelyOn(o *object, f packEntry) bool {
	if confirmed := c.confirm(o); !confirmed || !c.mayHaveDamage() {
		return confirmed
	}
	if time.Since(c.currentHealth().unanswered) < c.retryEvery() {
		return false
	}
	ctx, cancel := context.WithTimeout(c.ctx, askTimeout)
	defer cancel()
	_, err := c.readObject(ctx, o, f)
	if err != nil && !errors.Is(err, ErrNotFound) {
		c.setHealth(func(h *placeHealth) { h.unanswered = time.Now() })
	}
	return err == nil
}
