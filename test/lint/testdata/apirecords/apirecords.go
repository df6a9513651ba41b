// Package apirecords stores types of package api in each way that the lint must find.
package apirecords

import (
	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/records"
)

type alias = wire.Outage

type record struct {
	wire.DenyRule
	Deep map[string][]*struct{ Version wire.Version }
	Next *record
}

func tableOf[T any]() records.Table[T] { return records.NewTable[T](nil, "") }

var (
	_ records.Table[wire.Name]
	_ = records.NewTable[record](nil, "")
	_ = records.JSON[alias](1)
	_ = tableOf[wire.Warning]()
	_ wire.Domain // not stored
)
