package rpcdiff

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/itest"
)

// importChanges returns changes of Import.*. Each of them replaces the one before it.
func importChanges() []testCase {
	set := func(name, fields string) testCase {
		return testCase{name, []step{rpc("config", "arg=Import", "arg={"+fields+"}", "json=true")}}
	}
	profile := func(name string) testCase {
		return testCase{name, []step{rpc("config/profile/apply", "arg="+name).only("^$")}}
	}
	const threshold, order = `"UnixFSHAMTDirectorySizeThreshold":`,
		`"UnixFSPBNodeFieldOrder":"data-first"`
	return []testCase{
		set("low threshold", threshold+`"200B"`),
		set("high threshold", threshold+`"1MiB"`),
		set("no threshold", threshold+`"0"`),
		set("width", `"UnixFSHAMTDirectoryMaxFanout":16,"UnixFSChunker":"size-64"`),
		set("links only", `"UnixFSHAMTDirectorySizeEstimation":"disabled","UnixFSDirectoryMaxLinks":70`),
		set("data first", order+`,"UnixFSChunker":"size-4"`),
		set("all at once", order+","+threshold+`"200B","UnixFSHAMTDirectoryMaxFanout":8,`+
			`"UnixFSHAMTDirectorySizeEstimation":"block","CidVersion":1,"HashFunction":"sha2-512",`+
			`"UnixFSRawLeaves":false,"UnixFSChunker":"size-32","UnixFSFileMaxLinks":3,`+
			`"UnixFSDAGLayout":"trickle"`),
		profile("unixfs-v1-2025"), profile("unixfs-v0-2015"),
		set("back", ""),
	}
}

// wideFolder returns a folder with n files and a folder. With CIDs of version 1, 64 files are below
// the default threshold by the sizes of their links, and above it by the size of their block.
func wideFolder(n int) []part {
	parts := []part{dir("d"), dir("d/in"), file("d/in/f", "inside"), symlink("d/link", "in/f")}
	for i := range n {
		parts = append(parts, file(fmt.Sprintf("d/%04055d", i), "x"))
	}
	return parts
}

// importSteps use each command that builds UnixFS. They leave the files as they find them.
func importSteps() []step {
	const top = `"Name":"d","Hash":"\w+"`
	text := content(strings.Repeat("0123456789", 100))
	add := func(n int, params ...string) step {
		return rpc("add", params...).with(form(wideFolder(n)...)).only(top).
			named(fmt.Sprint("add ", n, params))
	}
	stat := func(path, when string) step {
		return rpc("files/stat", "arg="+path).named("stat " + when)
	}
	steps := []step{
		stat("/", "first"),
		add(64), add(66), add(72), add(64, "only-hash=true"), add(66, "only-hash=true"),
		add(66, "mode=493", "mtime=1000", "pin=false"), add(66, "max-hamt-fanout=32", "offline=true"),
		rpc("add", "preserve-mode=true").only(top).with(form(append([]part{dir("d", "mode", "0750")},
			wideFolder(66)[1:]...)...)).named("add with its own mode"),
		rpc("add", "nocopy=true").with(text).named("without a filestore"),
		rpc("add", "inline=true", "progress=true").with(text).capture("f", `"Hash":"(\w+)"`),
		rpc("cat", "arg=$f"), rpc("block/get", "arg=$f"),
		rpc("add", "max-directory-links=9").with(form(dir("d"), dir("d/in"), file("d/in/f", "1"))).
			capture("d", `"d","Hash":"(\w+)"`).named("add small"),
		rpc("object/patch/add-link", "arg=$d", "arg=in/new/f", "arg=$f", "create=true").
			capture("p", `"Hash":"(\w+)"`),
		rpc("object/patch/rm-link", "arg=$p", "arg=in/f"),
		rpc("files/write", "arg=/m/in/f", "create=true", "parents=true").with(text),
		rpc("files/write", "arg=/m/in/f", "offset=990").with(text).named("append"),
		rpc("files/read", "arg=/m/in/f"), stat("/m", "written"),
		rpc("files/mkdir", "arg=/m/one", "cid-version=1"),
		rpc("files/cp", "arg=/ipfs/$d", "arg=/m/one/d"),
		rpc("files/cp", "arg=/ipfs/$f", "arg=/m/f").named("cp a file"),
		rpc("files/chmod", "arg=0600", "arg=/m/in/f"), rpc("files/touch", "arg=/m/in", "mtime=1000"),
		rpc("files/mv", "arg=/m/in", "arg=/m/moved"), rpc("files/chcid", "arg=/m/moved", "cid-version=1"),
		rpc("files/ls", "arg=/m", "long=true"), add(64, "to-files=/m/"),
	}
	for i := range 3 { // they pass the low threshold in /m, and the default one in /m/d
		for _, folder := range []string{"/m/", "/m/d/"} {
			steps = append(steps, rpc("files/cp", "arg=/ipfs/$f",
				fmt.Sprintf("arg=%s%0200d", folder, i)).named(fmt.Sprint("cp ", folder, i)))
		}
	}
	return append(steps, stat("/m/d", "wide"), rpc("files/flush", "arg=/m"), stat("/", "last"),
		rpc("files/rm", "arg=/m", "recursive=true"),
		rpc("files/write", "arg=/kept", "create=true", "truncate=true").with(text).named("keep"),
		stat("/", "kept"), stat("/", "kept, second peer"), stat("/", "kept, third peer"))
}

// Our peers follow a change of Import.* at once, as kubo does after a restart. One peer restarts
// too, with settings that it must forget later.
func TestImportSettings(t *testing.T) {
	three := itest.Start(t)
	var bases []string
	for _, p := range three.Peers {
		bases = append(bases, p.API)
	}
	ours := []*target{peersTarget(t, threePeers, three, newTurns(bases...))}
	kubo, host := kuboHost(t,
		readConfig(t, filepath.Join(nodeRepo(three, three.Peers[0]), "config")), nil)
	for _, change := range importChanges() {
		check(t, change, kubo, ours, differences())
		host.Stop()
		host.StartKubo()
		if change.name == "all at once" {
			restarted := three.Leader()
			three.Stop(restarted)
			three.RestartReady(restarted)
		}
		host.AwaitKubo()
		t.Run(change.name, func(t *testing.T) {
			check(t, testCase{change.name, importSteps()}, kubo, ours, differences())
		})
	}
}
