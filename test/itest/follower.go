package itest

// Follower waits until there is a leader, and returns another running peer.
func (c *Cluster) Follower() *Peer {
	c.t.Helper()
	return c.Others(c.Leader())[0]
}
