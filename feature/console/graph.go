package console

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/link"
)

// The graph has the peers on an outer circle, and their IPFS nodes on an inner one.
const (
	graphWidth, graphHeight = 560, 420
	peerRadius, nodeRadius  = 150, 62
	nameDistance            = 20 // the distance between a peer and its caption in the drawing
	maxNameLength           = 13
)

// graphData is the drawing of the connections between all peers, and between their IPFS nodes.
type graphData struct {
	Width, Height int
	Summary       string // describes the graph in words
	Missing       bool   // some connections are missing, or reported by one side only
	Peers         []graphPeer
	Links         []graphLink
}

// graphPeer is a peer with its IPFS node.
type graphPeer struct {
	ID, Label, Short   string
	Node               string // the ID of the peer's IPFS node; empty if unknown
	Answers            bool
	At, NodeAt, NameAt point
	Anchor             string // the SVG text-anchor of the peer's caption
	Others, Nodes      string // in words: the connections to other peers, and between nodes
}

type point struct{ X, Y int }

// graphLink is a line in the graph. It shows an existing or missing connection.
type graphLink struct {
	Kind     string // betweenPeers, betweenNodes or ownNode
	State    string // "good" if connected, "warn" if only one side reports it, "bad" if missing
	Text     string
	From, To point
}

// The values of graphLink.Kind.
const (
	betweenPeers = "peers"
	betweenNodes = "nodes"
	ownNode      = "own" // the link between a peer and its own IPFS node
)

// newGraph draws the links between all pairs of peers, and between all pairs of nodes.
func newGraph(links link.Replies[api.Links]) graphData {
	g := graphData{Width: graphWidth, Height: graphHeight}
	for i := range links.All {
		g.Peers = append(g.Peers, withPosition(newGraphPeer(links, i), i, len(links.All)))
	}
	var missing []string
	add := func(kind, state, text string, from, to point) {
		g.Links = append(g.Links, graphLink{Kind: kind, State: state, Text: text, From: from, To: to})
		if state != "good" && kind != ownNode {
			missing = append(missing, text)
		}
	}
	for i, p := range g.Peers {
		state := "good"
		if !p.Answers {
			state = "bad"
		}
		add(ownNode, state, p.Label+" and its node", p.At, p.NodeAt)
		for j, q := range g.Peers[:i] {
			pair := q.Label + " and " + p.Label
			add(betweenPeers, linkState(peersConnected(links, i, j), peersConnected(links, j, i)), pair,
				p.At, q.At)
			add(betweenNodes, linkState(nodesConnected(links, i, j), nodesConnected(links, j, i)),
				"nodes of "+pair, p.NodeAt, q.NodeAt)
		}
	}
	switch {
	case len(g.Peers) < 2:
		g.Summary = "There are no other peers."
	case len(missing) == 0:
		g.Summary = fmt.Sprintf("All %d peers and their IPFS nodes are connected.",
			len(g.Peers))
	default:
		g.Missing = true
		g.Summary = fmt.Sprintf("%d of %d connections are missing, or reported by one side only: %s.",
			len(missing), len(g.Peers)*(len(g.Peers)-1), strings.Join(missing, "; "))
	}
	return g
}

// newGraphPeer describes a peer and its connections.
func newGraphPeer(links link.Replies[api.Links], i int) graphPeer {
	a := links.All[i]
	p := graphPeer{ID: a.ID.String(), Label: a.Label(), Short: a.Label(), Node: a.Value.Node,
		Answers: a.Err == nil, Others: unknownValue, Nodes: unknownValue}
	if name := []rune(p.Label); len(name) > maxNameLength {
		p.Short = string(name[:maxNameLength]) + "…"
	}
	if !p.Answers {
		return p
	}
	var noPeer, noNode []string
	for j, other := range links.All {
		if j != i && !peersConnected(links, i, j) {
			noPeer = append(noPeer, other.Label())
		}
		if j != i && !nodesConnected(links, i, j) {
			noNode = append(noNode, other.Label())
		}
	}
	others := len(links.All) - 1
	p.Others = connectionText(others, noPeer)
	p.Nodes = connectionText(others, noNode)
	if beyond := len(a.Value.Swarm) - (others - len(noNode)); beyond > 0 {
		p.Nodes += fmt.Sprintf("; %d outside the cluster", beyond)
	}
	return p
}

// connectionText returns a text such as "2 of 3; missing: peer4" about the connections of a peer or
// node.
func connectionText(others int, missing []string) string {
	text := fmt.Sprintf("%d of %d", others-len(missing), others)
	if len(missing) > 0 {
		text += "; missing: " + strings.Join(missing, ", ")
	}
	return text
}

// peersConnected reports whether a peer says that it is connected to another.
func peersConnected(links link.Replies[api.Links], i, other int) bool {
	return links.All[i].Err == nil && slices.Contains(links.All[i].Value.Peers,
		links.All[other].ID.String())
}

// nodesConnected reports whether a peer says that its node is connected to another peer's node.
func nodesConnected(links link.Replies[api.Links], i, other int) bool {
	node := links.All[other].Value.Node
	return links.All[i].Err == nil && node != "" && slices.Contains(links.All[i].Value.Swarm, node)
}

func linkState(one, other bool) string {
	switch {
	case one && other:
		return "good"
	case one || other:
		return "warn"
	}
	return "bad"
}

// withPosition returns peer i of n with its coordinates in the drawing. The inner circle of IPFS
// nodes is rotated a little, so that links do not cover each other.
func withPosition(p graphPeer, i, n int) graphPeer {
	step := 2 * math.Pi / float64(n)
	angle := float64(i)*step - math.Pi/2
	inner := angle + min(0.3, step/3)
	on := func(radius, angle float64) point {
		return point{int(math.Round(graphWidth/2 + radius*math.Cos(angle))),
			int(math.Round(graphHeight/2 + radius*math.Sin(angle)))}
	}
	p.At = on(peerRadius, angle)
	p.NodeAt = on(nodeRadius, inner)
	p.NameAt = on(peerRadius+nameDistance, angle)
	p.NameAt.Y += 5 // center the caption vertically: 5 is half the height of a letter
	switch x := math.Cos(angle); {
	case x > 0.3:
		p.Anchor = "start"
	case x < -0.3:
		p.Anchor = "end"
	default:
		p.Anchor = "middle"
	}
	return p
}
