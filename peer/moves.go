package peer

import (
	"path/filepath"

	"github.com/underlay/underlay/peer/moves"
)

// NewMoves returns this peer's adoptions and exports. Its one caller serves them beside Serve.
func (p *Peer) NewMoves(buckets moves.Buckets) *moves.Moves {
	return moves.New(moves.Options{
		ID: p.ID(), Name: p.opts.Name, Dir: filepath.Join(p.opts.Dir, "moves"), Public: p.opts.Public,
		Dials: p.opts.Dials, State: p.consensus, Sealer: p.secrets, Node: p.node, Local: p.pins,
		Pinset: p.pinset, Keys: p.keys, Names: p.names, Published: p.published, Files: p.files,
		Settings: p.settings, Logger: p.logger, Recover: p.API().Recover,
		Account: p.opts.Sites.Account, Buckets: buckets,
	})
}
