package rpc

import (
	"net/http"
	"strconv"
)

// traits describe how a kubo command runs on a cluster. The zero value runs on this peer's node.
type traits struct {
	blocks   blocksUse
	files    filesUse
	settings settingsUse
	reads    bool   // only reads content, so it works on a full peer, and its client may pause
	walks    bool   // reads the blocks below its arguments in order; see scopeOf
	bulk     bool   // reads its content once, so cold blocks do not enter the cache
	links    bool   // needs only the links and sizes of blocks; see withPlaceholders
	stores   bool   // stores or fetches content, on another member if this peer is full
	creates  bool   // stores new blocks, and pins them only with an option
	keys     bool   // uses the cluster's keys
	dials    bool   // connects to an address in the request
	items    bool   // reports errors for each argument; see requirePinset
	locks    bool   // others wait for it, so its output must not wait for the client
	flush    bool   // accepts flush=false; see withFlush
	upload   string // option that pins the stored blocks, on by default
}

// blocksUse selects which blocks are local to a command.
type blocksUse int

const (
	ownBlocks     blocksUse = iota // this peer's
	allBlocks                      // all peers'
	offlineBlocks                  // all peers' if the request is offline, otherwise this peer's
	inputsOfAll                    // all peers' for reads, this peer's for writes; see inputBlocks
)

// filesUse describes how a command uses the cluster's files.
type filesUse int

const (
	filesUnused    filesUse = iota
	filesRead               // runs here
	filesChanged            // runs on the leader, as one operation
	filesIfToFiles          // an upload; runs on the leader if the option to-files is set
	filesReplaced           // runs on the leader, without reading the tree
)

// settingsUse describes how a command uses the settings that all peers share.
type settingsUse int

const (
	settingsUnused settingsUse = iota
	settingsRead
	settingsChanged
	settingsSet    // reads with one argument, changes with two
	settingsDryRun // reads with the option dry-run, otherwise changes
)

// traitsOf is the table of all commands that run differently than on a plain node. [New] lists the
// commands with their own implementation.
func traitsOf(command string) traits {
	switch command {
	case "add":
		return traits{files: filesIfToFiles, upload: "pin", stores: true}
	case "dag/import":
		return traits{blocks: inputsOfAll, upload: "pin-roots", stores: true}
	case "object/patch/add-link", "object/patch/rm-link":
		return traits{blocks: inputsOfAll, stores: true, creates: true}
	case "block/put", "dag/put":
		return traits{stores: true, creates: true}
	case "pin/update":
		return traits{stores: true}

	case "repo/gc":
		return traits{locks: true}
	case "refs/local", "repo/ls":
		return traits{blocks: allBlocks}
	case "block/rm":
		return traits{blocks: allBlocks, items: true}
	case "pin/verify":
		return traits{blocks: allBlocks, items: true, links: true}
	case "provide/once", "routing/provide":
		return traits{links: true}
	case "block/stat":
		return traits{blocks: offlineBlocks, reads: true, links: true}
	case "block/get", "dag/get", "dag/resolve", "object/diff", "resolve":
		return traits{blocks: offlineBlocks, reads: true}
	case "cat", "get", "ls":
		return traits{blocks: offlineBlocks, reads: true, walks: true}
	case "dag/export":
		return traits{blocks: offlineBlocks, reads: true, walks: true, bulk: true}
	case "dag/stat", "refs":
		return traits{blocks: offlineBlocks, reads: true, walks: true, links: true}
	case "pin/add":
		return traits{blocks: offlineBlocks, stores: true}

	case "files/ls", "files/read", "files/stat":
		return traits{files: filesRead, reads: true}
	case "files/mkdir", "files/write", "files/cp", "files/mv", "files/chcid":
		return traits{files: filesChanged, flush: true}
	case "files/rm", "files/chmod", "files/touch", "files/flush":
		return traits{files: filesChanged}
	case "files/chroot":
		return traits{files: filesReplaced}

	case "key/gen", "key/import", "key/list", "key/ls", "key/rename", "key/rm", "key/sign",
		"key/verify", "name/resolve":
		return traits{keys: true}
	case "name/publish":
		return traits{keys: true, stores: true}

	case "ping", "swarm/connect", "swarm/peering/add":
		return traits{dials: true}

	case "config/show", "bootstrap", "bootstrap/list", "pin/remote/add", "pin/remote/ls",
		"pin/remote/rm", "pin/remote/service/ls":
		return traits{settings: settingsRead}
	case "config/replace", "bootstrap/add", "bootstrap/rm", "bootstrap/rm/all",
		"pin/remote/service/add", "pin/remote/service/rm", "swarm/filters/add", "swarm/filters/rm":
		return traits{settings: settingsChanged}
	case "config":
		return traits{settings: settingsSet}
	case applyProfile:
		return traits{settings: settingsDryRun}
	}
	return traits{}
}

// nodeRule selects the nodes for a command about a node's identity, connections or own work. It
// applies to requests through a balancer; see ruleFor.
type nodeRule int

const (
	noRule         nodeRule = iota // the command has the same effect through every peer
	thisPeer                       // the peer that receives the request
	everyMember                    // all reachable members
	agreedMember                   // the agreed member; this peer if there is no leader
	agreedOnly                     // the agreed member; a change of it ends the response
	agreedForNames                 // like agreedMember if names use pubsub, otherwise this peer
)

// ruleOf is the table's column for the commands about a node.
func ruleOf(command string) nodeRule {
	switch command {
	case "swarm/connect", "swarm/disconnect", "swarm/peering/add", "swarm/peering/rm",
		"bitswap/wantlist":
		return everyMember
	case "id", "ping", "routing/findpeer", "swarm/addrs", "swarm/addrs/autonat", "swarm/addrs/listen",
		"swarm/addrs/local", "swarm/peering/ls", "swarm/peers",
		"config", "config/show": // they show the identity and the addresses
		return agreedMember
	case "pubsub/ls", "pubsub/peers", "pubsub/pub", "pubsub/reset", "pubsub/sub",
		"name/pubsub/cancel", "name/pubsub/state", "name/pubsub/subs":
		return agreedOnly
	// A tunnel belongs to the node that id shows, and its addresses to that node's host.
	case "p2p/close", "p2p/forward", "p2p/listen", "p2p/ls", "p2p/stream/close", "p2p/stream/ls":
		return agreedOnly
	case "name/get", "name/publish", "name/put", "name/resolve", "routing/get", "routing/put":
		return agreedForNames

	// They act on the files or the disk of one host.
	case "mount", "filestore/dups", "filestore/ls", "filestore/verify", "repo/verify":
		return thisPeer
	// They describe or control one process.
	case "diag/cmds", "diag/cmds/clear", "diag/cmds/set-time", "diag/healthy", "diag/profile",
		"diag/sys", "log/level", "log/ls", "log/tail", "repo/version", "shutdown", "swarm/filters",
		"swarm/resources", "version", "version/check", "version/deps":
		return thisPeer
	// Each node transfers and announces its own blocks.
	case "bitswap/ledger", "bitswap/reprovide", "bitswap/stat", "provide/clear", "provide/stat",
		"routing/reprovide", "stats/bitswap", "stats/bw", "stats/dht", "stats/provide",
		"stats/reprovide":
		return thisPeer
	// Any node can search the network. Kubo has removed all commands of dht but query.
	case "dht/findpeer", "dht/findprovs", "dht/get", "dht/provide", "dht/put", "dht/query",
		"routing/findprovs":
		return thisPeer
	}
	return noRule
}

// seesCluster reports whether the blocks of all peers are local to a request. Commands that write
// must see this peer's blocks, and online commands fetch the others.
func seesCluster(r *http.Request) bool {
	switch traitsOf(commandOf(r)).blocks {
	case allBlocks:
		return true
	case offlineBlocks:
		return isOffline(r) || option(r, "local-only")
	}
	return false
}

func usesFiles(r *http.Request) filesUse {
	use := traitsOf(commandOf(r)).files
	if use == filesIfToFiles && !r.URL.Query().Has("to-files") {
		return filesUnused
	}
	return use
}

// pinsUpload reports whether a request pins the blocks that it stores.
func pinsUpload(r *http.Request) bool {
	option := traitsOf(commandOf(r)).upload
	pins, err := strconv.ParseBool(r.URL.Query().Get(option))
	return option != "" && (pins || err != nil)
}

func onlyReads(r *http.Request) bool { return traitsOf(commandOf(r)).reads }

func walks(r *http.Request) bool { return traitsOf(commandOf(r)).walks }

func readsInBulk(r *http.Request) bool { return traitsOf(commandOf(r)).bulk }

func needsOnlyLinks(r *http.Request) bool { return traitsOf(commandOf(r)).links }

// verifiesBlocks reports whether a request looks for damage, which a cached copy would hide.
func verifiesBlocks(r *http.Request) bool {
	command := commandOf(r)
	return command == "repo/verify" || command == "pin/verify"
}

// storesUnpinned reports whether a request stores blocks that neither a pin nor the files keep, and
// may contact the network.
func storesUnpinned(r *http.Request) bool {
	t := traitsOf(commandOf(r))
	unpinned := t.upload != "" && !pinsUpload(r) || t.creates && !option(r, "pin")
	return unpinned && usesFiles(r) == filesUnused && !isOffline(r)
}

// changesSettings reports whether a request changes the shared settings.
func changesSettings(r *http.Request) bool {
	switch traitsOf(commandOf(r)).settings {
	case settingsChanged:
		return true
	case settingsSet:
		return arguments(r) > 1
	case settingsDryRun:
		return !option(r, "dry-run")
	}
	return false
}

// usesKeys reports whether a request needs the cluster's keys. name/resolve does so only without an
// argument, because it then resolves the name of the key self.
func usesKeys(r *http.Request) bool {
	command := commandOf(r)
	if command == "name/resolve" && arguments(r) > 0 {
		return false
	}
	return traitsOf(command).keys
}
