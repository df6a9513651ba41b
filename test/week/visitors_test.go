package week

// visitors read the worker's content through every gateway. Peers thus cache blocks of pins that
// they may hold later.
type visitors struct {
	stateless
	caller
}

func newVisitors(a *account) feature { return &visitors{caller: caller{a.worker, a.anonymous}} }

func (f *visitors) steps() []step { return []step{{5, f.visit}} }

func (f *visitors) visit() {
	file, ok := f.held()
	if !ok {
		return
	}
	for range f.peers {
		f.expectServed("as a visitor", "/ipfs/"+file.cid, file)
	}
}
