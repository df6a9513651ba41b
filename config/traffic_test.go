package config

import (
	"testing"

	"github.com/underlay/underlay/internal/traffic"
)

func TestTrafficSettings(t *testing.T) {
	for given, want := range map[Traffic]traffic.Limits{
		{}:                                      {},
		{Rate: "1MB", Monthly: "2TB"}:           {Rate: 1e6, Monthly: 2e12},
		{Rate: "1.5 MiB/s"}:                     {Rate: 3 << 19},
		{Rate: "500kb", Monthly: "20 GB/month"}: {Rate: 5e5, Monthly: 2e10},
	} {
		c := Default(nil)
		c.DataDir, c.Traffic = "/data", given
		if err := c.Validate(); err != nil || given.Limits() != want {
			t.Errorf("%+v: %+v, %v", given, given.Limits(), err)
		}
	}
	for _, given := range []Traffic{{Rate: "0"}, {Rate: "10"}, {Rate: "10Mb/s"}, {Rate: "10 Mbit"},
		{Rate: "1MB/h"}, {Rate: "-1MB"}, {Monthly: "0"}, {Monthly: "500"}, {Monthly: "1TB/s"}} {
		c := Default(nil)
		c.DataDir, c.Traffic = "/data", given
		if c.Validate() == nil {
			t.Errorf("%+v is accepted", given)
		}
	}
}
