package config

import (
	"strings"
	"testing"
)

func TestKubosBitswapServerBesideALimit(t *testing.T) {
	for _, name := range []string{"TaskWorkerCount", "MaxOutstandingBytesPerPeer"} {
		path := "Internal.Bitswap." + name
		file := writeFile(t, "ipfs: {Internal: {Bitswap: {"+name+": 8}}}\n")
		for _, limit := range []string{"--traffic-rate=1MB", "--traffic-monthly=1TB"} {
			for way, o := range map[string]LoadOptions{
				"file": {File: file, Getenv: env(nil), Flags: flags(t, limit)},
				"flag": {Getenv: env(nil), Flags: flags(t, limit, "--ipfs", path+"=8")},
				"environment": {Flags: flags(t, limit),
					Getenv: env(map[string]string{"UNDERLAY_IPFS": `{"` + path + `": 8}`})},
			} {
				if _, err := Load(o); err == nil ||
					!strings.HasPrefix(err.Error(), "ipfs."+path+": "+bypassesLimits+" (") {
					t.Errorf("%s from the %s beside %s: %v", name, way, limit, err)
				}
			}
		}
		if _, err := Load(LoadOptions{File: file, Getenv: env(nil)}); err != nil {
			t.Errorf("%s without a limit: %v", name, err)
		}
	}
	if _, err := loadFile(t, "traffic: {rate: 1MB}\n"+
		"ipfs: {Internal: {Bitswap: {EngineTaskWorkerCount: 2, TaskWorkerCount: null}}}\n"); err != nil {
		t.Errorf("other settings of Bitswap beside a limit: %v", err)
	}
}
