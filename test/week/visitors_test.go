package week

// gatewayReaders read the worker's content through every gateway. Peers thus cache blocks of pins
// that they may hold later.
type gatewayReaders struct {
	stateless
	caller
}

func newGatewayReaders(a *account) feature {
	return &gatewayReaders{caller: caller{a.worker, a.anonymous}}
}

func (f *gatewayReaders) steps() []step { return []step{{5, f.visit}} }

func (f *gatewayReaders) visit() {
	file, ok := f.held()
	if !ok {
		return
	}
	for range f.peers {
		f.expectServed("as a visitor", "/ipfs/"+file.cid, file)
	}
}
