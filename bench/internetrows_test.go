package bench

import (
	"slices"
	"strings"
	"testing"
)

// internetRow is a kind of work of BenchmarkInternet.
type internetRow struct {
	name, what string
	content    contentShape
	work       func(*trial) // calls trial.timed once, and checks the result
	network    networkShape
	// kubo names the row that kubo runs instead, which has the same content. It may be noKubo.
	kubo string
}

const noKubo = "none"

// on returns the row that a side runs for this one, and false if there is none.
func (r internetRow) on(side string) (internetRow, bool) {
	if side != "kubo" || r.kubo == "" {
		return r, true
	}
	for _, other := range slices.Concat(mainRows(), furtherRows()) {
		if other.name == r.kubo {
			return other, true
		}
	}
	return internetRow{}, false
}

func mainRows() []internetRow {
	folder, car := deepFolder(3000), gatewayRead("?format=car", sameAsSource)
	return []internetRow{
		{name: "burst", what: "3,000 cold files through the gateway, 128 at once",
			content: contentShape{files: 3000}, work: readBurst},
		{name: "serve", what: "an outside node fetches 200 MiB",
			content: contentShape{mib: 200}, work: pinByRPC, network: outsideFetches},
		{name: "folder", what: "pin a folder of 3,000 files", content: folder, work: pinByRPC},
		{name: "folder3", what: "pin a folder of 3,000 files, three peers",
			content: folder, work: pinByRPC, network: threePeers, kubo: "folder"},
		{name: "car-file", what: "a cold CAR of 50 MiB", content: contentShape{mib: 50}, work: car},
		{name: "car-folder", what: "a cold CAR of 150 files", content: deepFolder(150), work: car},
		{name: "post-file", what: "`POST /pins` of 50 MiB, three peers",
			content: contentShape{mib: 50}, work: pinByREST, network: threePeers, kubo: noKubo},
		{name: "post-folder", what: "`POST /pins` of 3,000 files, three peers",
			content: folder, work: pinByREST, network: threePeers, kubo: "folder"},
	}
}

func furtherRows() []internetRow {
	file, read := contentShape{mib: 50}, gatewayRead("", sameAsSource)
	folder, flat := contentShape{files: 40, fanouts: []int{4}}, contentShape{files: 50}
	return []internetRow{
		{name: "file", what: "a cold file of 50 MiB by Bitswap", content: file, work: read},
		{name: "file-gateway", what: "a cold file of 50 MiB by `fetch.gateways`",
			content: file, work: read, network: gatewayOnly, kubo: "file"},
		{name: "file-both", what: "a cold file of 50 MiB with both sources",
			content: file, work: read, network: bothSources, kubo: "file"},
		{name: "folder-gateway", what: "pin a folder of 3,000 files by `fetch.gateways`",
			content: deepFolder(3000), work: pinByRPC, network: gatewayOnly, kubo: "folder"},
		{name: "folder-both", what: "pin a folder of 3,000 files by both",
			content: deepFolder(3000), work: pinByRPC, network: bothSources, kubo: "folder"},
		{name: "tar", what: "a cold TAR of 40 files",
			content: folder, work: gatewayRead("?format=tar", checkTAR)},
		{name: "zip", what: "a cold ZIP of 40 files",
			content: folder, work: gatewayRead("/?download=zip", checkZIP), kubo: noKubo},
		{name: "listing", what: "a cold listing of 50 files",
			content: flat, work: gatewayRead("/", checkListing)},
		{name: "listing-sharded", what: "a cold listing of 300 files, sharded",
			content: contentShape{files: 300, sharded: true}, work: gatewayRead("/", checkListing)},
		{name: "car-entity", what: "a cold CAR of 8 MiB with `dag-scope=entity`",
			content: contentShape{mib: 8},
			work:    gatewayRead("?format=car&dag-scope=entity", sameAsSource)},
		{name: "car-range", what: "a cold CAR of 8 of 32 MiB with `entity-bytes`",
			content: contentShape{mib: 32}, work: readCARRange},
		{name: "export", what: "`dag export` of 40 files",
			content: folder, work: rpcRead("dag/export?", sameAsSource)},
		{name: "get", what: "`get` of 40 files", content: folder, work: rpcRead("get?", checkTAR)},
		{name: "refs", what: "`refs -r` of 40 files",
			content: folder, work: rpcRead("refs?recursive=true&", sameAsSource)},
		{name: "ls", what: "`ls` of 50 files", content: flat, work: rpcRead("ls?", sameAsSource)},
		{name: "members", what: "copy a folder of 3,000 files to a distant member",
			content: deepFolder(3000), work: pinByREST, network: distantMembers, kubo: noKubo},
	}
}

func selectInternetRows(b *testing.B) (rows []internetRow) {
	choices := map[string][]internetRow{"main": mainRows(), "further": furtherRows()}
	names := []string{"main", "further"}
	for _, row := range slices.Concat(mainRows(), furtherRows()) {
		choices[row.name], names = []internetRow{row}, append(names, row.name)
	}
	for name := range strings.SplitSeq(setting(workVariable, "main,further"), ",") {
		if choices[name] == nil {
			b.Fatalf("%s: got %q, want some of %s", workVariable, name, strings.Join(names, ","))
		}
		rows = append(rows, choices[name]...)
	}
	return rows
}
