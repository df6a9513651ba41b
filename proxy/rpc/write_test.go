package rpc

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/underlay/underlay/peer/pins"
)

// lastWrite records the options of a write.
type lastWrite struct{ pins.WriteOptions }

func (l *lastWrite) BeginWrite(ctx context.Context,
	o pins.WriteOptions) (context.Context, pins.Write) {
	l.WriteOptions = o
	return ctx, pins.Write{}
}

// Only commands that add content keep the options of an existing pin.
func TestAddsMerge(t *testing.T) {
	for command, want := range map[string]bool{
		"add": true, "add?to-files=/a": true, "block/put": true, "dag/put": true, "dag/import": true,
		"pin/add": false, "pin/update": false,
	} {
		var write lastWrite
		withWrite(&write, http.NotFoundHandler()).ServeHTTP(httptest.NewRecorder(),
			httptest.NewRequest(http.MethodPost, "/api/v0/"+command, nil))
		if write.Merge != want {
			t.Errorf("%s merges: %t", command, write.Merge)
		}
	}
}

// A command that pins its roots offers them to the holders, which saves each of those a request.
func TestCostOfSmallPins(t *testing.T) {
	for command, want := range map[string]bool{
		"pin/add": true, "block/put?pin=true": true, "dag/put?pin=true": true, "add": true,
		"block/put": false, "dag/put?pin=false": false, "add?pin=false": false,
	} {
		var write lastWrite
		withWrite(&write, http.NotFoundHandler()).ServeHTTP(httptest.NewRecorder(),
			httptest.NewRequest(http.MethodPost, "/api/v0/"+command, nil))
		if write.Announce != want {
			t.Errorf("%s offers its root: %t", command, write.Announce)
		}
	}
}
