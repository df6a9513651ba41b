// Package apirecords stores types of package api in each way that the lint must find.
package apirecords

import (
	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/records"
)

type alias = api.Outage

type record struct {
	api.DenyRule
	Deep map[string][]*struct{ Version api.Version }
	Next *record
}

func tableOf[T any]() records.Table[T] { return records.NewTable[T](nil, "") }

var (
	_ records.Table[api.Name]
	_ = records.NewTable[record](nil, "")
	_ = records.JSON[alias](1)
	_ = tableOf[api.Warning]()
	_ api.Domain // not stored
)
